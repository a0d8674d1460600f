/** The bar at the top of every page. */

import { type Commit, nameCommit } from "../../core/commit.js";
import { formatStart } from "../diagnosis/format.js";
import { type Content, EMPTY_HTML, type Html, html } from "./chart/html.js";

export interface PageLink {
  readonly name: string;
  readonly href: string;
}

export interface Header {
  readonly title: Content;
  /** The pages above this one, from the top. */
  readonly above?: readonly PageLink[];
  readonly startedAt?: string;
  readonly commit?: Commit;
}

/** Renders the bar. `controls` are the buttons at its end. */
export function renderHeader(header: Header, controls: Content = EMPTY_HTML): Html {
  const { title, above = [], startedAt, commit } = header;
  const links = above.map(({ name, href }) => html`<a href="${href}">${name}</a>`);
  const facts = [
    startedAt === undefined ? null : html` · <time>${formatStart(startedAt)}</time>`,
    commit === undefined ? null : html` · commit ${renderCommit(commit)}`,
  ];
  return html`<header class="top"><strong>kvtest</strong>${links.length === 0 ? null : html`<nav aria-label="Pages above">${links}</nav>`}<span>${title}${facts}</span>${controls}</header>`;
}

export const renderCommit = (commit: Commit): Html =>
  html`<code title="${commit.id} ${commit.subject ?? ""}">${nameCommit(commit)}</code>`;
