/** The parts of the pages about many runs: suites, sweeps and campaigns. They need no script. */

import { formatStart } from "../diagnosis/format.js";
import { type Content, type Html, html } from "./chart/html.js";
import { renderVerdictIcon } from "./chart/verdict-icon.js";
import { renderDocument } from "./document.js";
import { type PageLink, renderHeader } from "./header.js";
import type { PageSummary } from "./page-summary.js";

/** The content of a page. Its `title` is the result in a few words, and `because` the reason. */
export interface ExperimentPage extends PageSummary {
  /** Paragraphs after the reason. */
  readonly more?: readonly string[];
  /** Numbers below the result, such as the number of runs. */
  readonly facts: readonly Content[];
  readonly sections: readonly Html[];
  readonly above: readonly PageLink[];
}

export function renderExperimentPage(page: ExperimentPage): string {
  const { kind, tested, startedAt, status, title, because, more = [], facts, sections } = page;
  const body = html`${renderHeader({ ...page, title: [kind, tested].filter(Boolean).join(" · ") })}
<main class="runs">
<header>
<h1 class="${status}">${renderVerdictIcon(status)}<span>${title}</span></h1>
<div class="because"><p>${because}</p>${more.map((text) => html`<p class="more">${text}</p>`)}</div>
<p class="note">${formatStart(startedAt)}${facts.map((fact) => html` · ${fact}`)}</p>
</header>
${sections}
</main>`;
  return renderDocument({ title: `${tested} (kvtest ${kind})`, body, summary: page });
}

/** The page of a search that has not written its own. */
export const renderUnfinishedPage = (
  { kind, startedAt, commit }: Pick<PageSummary, "kind" | "startedAt" | "commit">,
  above: readonly PageLink[],
): string =>
  renderExperimentPage({
    kind,
    startedAt,
    commit,
    above,
    isUnfinished: true,
    status: "unknown",
    title: "Not finished",
    because: `The ${kind} is still running, or was killed. The reports of its clusters are in its folder, under clusters.`,
    tested: "",
    settings: "",
    faults: [],
    facts: [],
    sections: [],
  });

/** Renders a section. Its `id` must be unique within the page. */
export const renderSection = (id: string, title: string, note: Content, content: Content): Html =>
  html`<section aria-labelledby="${id}"><h2 id="${id}">${title}</h2>
${note === null ? null : html`<p class="note">${note}</p>`}
${content}</section>
`;

export interface Column {
  readonly title: string;
  readonly isNumber?: boolean;
}

/** A cell without a value. */
export const NONE = html`<span class="note">–</span>`;

/** A scorecard as one cell of a table. */
export const renderScores = (scorecard: PageSummary["scorecard"] = []): Content =>
  scorecard.length === 0
    ? NONE
    : scorecard.map(
        ({ name, answer }) => html`<div class="score">${name}: <b>${answer}</b></div> `,
      );

/**
 * Renders a table in which the first cell of each row names the row. Columns in which every cell is
 * `NONE` are left out. On narrow screens each row becomes a card.
 */
export const renderExperimentTable = (
  label: string,
  allColumns: readonly Column[],
  allRows: readonly (readonly Content[])[],
): Html => {
  const isUsed = (_: unknown, i: number): boolean =>
    i === 0 || allRows.some((row) => row[i] !== NONE);
  const columns = allColumns.filter(isUsed);
  const rows = allRows.map((row) => row.filter(isUsed));
  const classOf = ({ isNumber }: Column): Html | null =>
    isNumber === true ? html` class="number"` : null;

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
