/** The icon of a verdict. */

import type { Validity } from "../../../../checker/verdict.js";
import { type Html, html } from "./html.js";

/** Draws the icon. Each verdict has its own shape, so that readers do not depend on its colour. */
export const renderVerdictIcon = (status: Validity): Html => {
  const inner = {
    valid: html`<circle cx="12" cy="12" r="11"/><path d="M6.5 12.5l3.8 3.8 7.4-8.2"/>`,
    invalid: html`<path class="face" d="M7.5 1h9L23 7.500v9L16.500 23h-9L1 16.500v-9z"/><path d="M8 8l8 8M16 8l-8 8"/>`,
    unknown: html`<path class="face" d="M12 .8L23.200 12 12 23.200.8 12z"/><path d="M9.300 9.800a2.700 2.700 0 1 1 3.900 2.500c-.9.4-1.200.9-1.200 1.900M12 17.200v.2"/>`,
  }[status];
  return html`<svg class="glyph ${status}" viewBox="0 0 24 24" aria-hidden="true">${inner}</svg>`;
};
