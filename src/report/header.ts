/** The bar at the top of every page. */

import { type Content, EMPTY_HTML, type Html, html } from "./chart/html.js";

/** Renders the bar. `actions` are the links and buttons at its end. */
export const renderHeader = (title: Content, actions: Content = EMPTY_HTML): Html =>
  html`<header class="top"><strong>kvtest</strong><span>${title}</span>${actions}</header>`;
