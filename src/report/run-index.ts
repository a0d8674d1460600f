/**
 * The page that lists the runs, suites, sweeps and campaigns of a directory. Its links are
 * relative, so it works without a server.
 */

import { formatStart } from "../diagnosis/format.js";
import { type Content, html, trusted } from "./chart/html.js";
import { renderVerdictIcon } from "./chart/verdict-icon.js";
import { renderDocument } from "./document.js";
import { renderHeader } from "./header.js";
import { PAGE_FILES, type PageSummary } from "./page-summary.js";
import { NONE, renderExperimentTable, renderScores } from "./runs-page.js";

export interface IndexEntry extends PageSummary {
  /** The name of the directory that has the page. */
  readonly id: string;
  readonly hasPage: boolean;
}

/** An attribute that only this page has. It tells kvtest's index from any other index.html. */
export const INDEX_MARK = 'id="kvtest-runs"';

/** The script of the page. It hides the rows that do not match the filters and the search. */
const SCRIPT = `
const form = document.querySelector("form");
const rows = [...document.querySelectorAll("tbody tr")];
const filter = () => {
  const words = form.elements.search.value.toLowerCase().split(" ");
  const chosen = [...form.querySelectorAll("select")].filter((select) => select.value !== "");
  for (const row of rows) {
    const text = row.textContent.toLowerCase();
    const { dataset } = row.querySelector("a");
    row.hidden = !(
      chosen.every(({ name, value }) => dataset[name].split("\\n").includes(value)) &&
      words.every((word) => text.includes(word))
    );
  }
  form.elements.count.value = rows.filter((row) => !row.hidden).length + " of " + rows.length;
};
form.addEventListener("input", filter);
form.addEventListener("submit", (event) => event.preventDefault());
addEventListener("pageshow", filter);`;

/** The filters above the table, each with the values under which an entry is found. */
const FILTERS: { readonly [name: string]: (entry: IndexEntry) => readonly string[] } = {
  kind: ({ kind }) => [kind],
  verdict: ({ status }) => [status],
  tested: ({ tested }) => (tested === "" ? [] : [tested]),
  fault: ({ faults }) => faults,
};

const COLUMNS = ["Result", "Summary", "Tested", "Faults", "Kind", "Started"].map((title) => ({
  title,
}));

export function renderRunIndex(entries: readonly IndexEntry[]): string {
  const selects = Object.entries(FILTERS).map(([name, listValues]) => {
    const values = [...new Set(entries.flatMap(listValues))].toSorted();
    const options = values.map((value) => html`<option value="${value}">${value}</option>`);
    return html`<label>${name}<select name="${name}"><option value="">all</option>${options}</select></label>`;
  });
  const body = html`${renderHeader("")}
<main class="runs index" ${trusted(INDEX_MARK)}>
<h1>Runs</h1>
<form>${selects}<label>search<input type="search" name="search"></label><output name="count" class="note"></output></form>
${renderExperimentTable("Runs", COLUMNS, entries.map(listCells))}
</main>`;
  return renderDocument({ title: "Runs (kvtest)", body, script: SCRIPT });
}

function listCells(entry: IndexEntry): readonly Content[] {
  const { id, hasPage, kind, startedAt, status, title, because, tested, settings, faults } = entry;
  const link = `./${encodeURIComponent(id)}/${hasPage ? PAGE_FILES[kind] : ""}`;
  const data = Object.entries(FILTERS).map(
    ([name, listValues]) => html` data-${name}="${listValues(entry).join("\n")}"`,
  );
  return [
    html`<a href="${link}" class="${status}"${data}>${renderVerdictIcon(status)}${title}</a> <small>${because}</small> `,
    renderScores(entry.scorecard),
    tested === "" ? NONE : html`${tested} <small>${settings}</small> `,
    faults.length === 0 ? NONE : `${faults.join(", ")} `,
    `${kind} `,
    html`<time>${formatStart(startedAt)}</time> <small>${id}</small>`,
  ];
}
