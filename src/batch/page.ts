/** The frame of the pages about many runs: self-contained, without scripts, in the style of the report. */

import { createHash } from "node:crypto";
import type { Validity } from "../../checker/verdict.js";
import { renderHead, renderHeader } from "../report/head.js";
import { type Content, html, type Html } from "../report/chart/html.js";
import { renderVerdictIcon } from "../report/chart/verdict-icon.js";
import { STYLE } from "../report/style.js";

const PAGE_STYLE = `${STYLE}
.none{color:var(--muted)}
pre.diagram{white-space:pre;overflow-x:auto}
pre+p,pre+pre,.scroll+details{margin-top:10px}
.scroll+details summary{font-size:inherit;color:var(--muted)}
table.cards tbody th{color:var(--ink);font-size:inherit;font-weight:600;vertical-align:top;white-space:normal}
table.cards th small{font-weight:400}
table.cards th.number{text-align:right}
table.cards td.number{text-align:right}
table.cards summary{font-size:inherit;margin:0;white-space:nowrap}
table.cards details[open]{min-width:min(480px,75vw)}
.because p{margin-bottom:6px}.because .more{font-size:1rem}
.charts{display:grid;grid-template-columns:1fr 1fr;gap:0 48px}
.charts figure{margin-top:18px;min-width:0}.charts h3{margin-bottom:6px}
mark{background:var(--card);color:var(--ink);border:1px solid var(--muted);border-radius:4px;padding:0 6px;font-size:.75rem;white-space:nowrap}
table.cards td{overflow-wrap:normal}
table.cards tbody th:has(small){min-width:13em}
table.cards a:has(.verdict){color:var(--invalid)}table.cards a .verdict{text-decoration:underline}
@media (max-width:900px){.charts{grid-template-columns:1fr}}
@media (max-width:620px){
table.cards tbody th{display:block;border:0;padding:2px 0}
table.cards td.number{text-align:left}
table.cards td{grid-template-columns:112px minmax(0,1fr)}}
`;

export interface ExperimentPage {
  /** The command, such as "campaign". */
  readonly kind: string;
  readonly name: string;
  /** The result in one or two words, with the icon of a verdict; null: there is nothing to decide. */
  readonly status: Validity | null;
  readonly title: Content;
  readonly cause: Content;
  /** Numbers below the result, such as the number of runs. */
  readonly facts: readonly Content[];
  readonly sections: readonly Html[];
}

export function renderExperimentPage(page: ExperimentPage): string {
  const { kind, name, status, title, cause, facts, sections } = page;
  const hash = createHash("sha256").update(PAGE_STYLE, "utf8").digest("base64");
  const policy = `default-src 'none'; style-src 'sha256-${hash}'; base-uri 'none'; form-action 'none'`;
  return html`${renderHead({ title: `${name} (kvtest ${kind})`, policy, style: PAGE_STYLE })}
<body>
${renderHeader(html`${kind} · ${name}`)}
<main>
<header>
<h1${status === null ? null : html` class="${status}"`}>${status === null ? null : renderVerdictIcon(status)}<span>${title}</span></h1>
<div class="because">${cause}</div>
<p class="tested">${facts.map((fact, i) => html`${i === 0 ? "" : " · "}${fact}`)}</p>
</header>
${sections}
</main>
</body>
</html>
`.markup;
}

/** `id`: unique within the page. */
export const renderSection = (id: string, title: string, note: Content, content: Content): Html =>
  html`<section aria-labelledby="${id}"><h2 id="${id}">${title}</h2>
${note === null ? null : html`<p class="note">${note}</p>`}
${content}</section>
`;

/** Lines of text that belong below each other, so they are not wrapped. */
export const renderDiagram = (lines: readonly string[]): Html =>
  html`<pre class="diagram" tabindex="0">${lines.join("\n")}</pre>`;

export interface Column {
  readonly title: string;
  readonly isNumber?: boolean;
}

/** A cell without a value. */
export const NONE = html`<span class="none">–</span>`;

/**
 * The first cell of each row names it. Columns without any value are left out. On narrow screens each row becomes a card.
 */
export const renderExperimentTable = (
  label: string,
  allColumns: readonly Column[],
  allRows: readonly (readonly Content[])[],
): Html => {
  const isUsed = (_: unknown, i: number): boolean => i === 0 || allRows.some((row) => row[i] !== NONE);
  const columns = allColumns.filter(isUsed);
  const rows = allRows.map((row) => row.filter(isUsed));
  const classOf = ({ isNumber }: Column): Html | null => (isNumber === true ? html` class="number"` : null);
  return html`<div class="scroll" tabindex="0" role="region" aria-label="${label}"><table class="cards">
<thead><tr>${columns.map((column) => html`<th scope="col"${classOf(column)}>${column.title}</th>`)}</tr></thead>
<tbody>${rows.map(
    ([first = null, ...cells]) =>
      html`<tr><th scope="row">${first}</th>${cells.map((cell, i) => {
        const column = columns[i + 1] ?? { title: "" };
        return html`<td${classOf(column)} data-label="${column.title}">${html`<div>${cell}</div>`}</td>`;
      })}</tr>\n`,
  )}</tbody>
</table></div>`;
};
