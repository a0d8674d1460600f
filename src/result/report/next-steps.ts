/** The ways from a defect to its cause that a page offers. */

import { type Html, html } from "./chart/html.js";
import type { DefectOnPage } from "./payload.js";

export function renderNextSteps({
  shell,
  bugReport,
}: Pick<DefectOnPage, "shell" | "bugReport">): Html {
  return html`${shell === null ? null : html`<p class="note next">To stop at it and look inside: <code>${shell}</code></p>`}${bugReport === undefined ? null : html`<p class="next"><a href="${bugReport}">Bug report</a></p>`}`;
}
