/** Renders the history of each test as a table, with a row for each commit and a plot for each figure. */

import { formatCount, formatDuration } from "../../../checker/base/text.js";
import { type Content, EMPTY_HTML, type Html, html } from "./chart/html.js";
import { renderVerdictIcon } from "./chart/verdict-icon.js";
import { renderCommit } from "./header.js";
import { NONE, renderExperimentTable } from "./runs-page.js";
import {
  type CommitRow,
  FIGURES,
  type Figure,
  formatChange,
  formatSpread,
  type Spread,
  type TestHistory,
} from "./test-history.js";

const COLOURS = {
  seen: "invalid",
  new: "invalid",
  "still there": "invalid",
  "no longer seen": "valid",
} as const;

/** `links` has the address of each result that still has a page. */
export function renderHistories(
  histories: readonly TestHistory[],
  links: ReadonlyMap<string, string>,
): Html {
  if (histories.length === 0) return EMPTY_HTML;

  return html`<section id="history" aria-labelledby="history-title"><h2 id="history-title">From commit to commit</h2>
<p class="note">The newest commit comes first. In a plot, the dot is the median, and the bar reaches from the least to the most: of all failovers, or of the median latencies of all clusters outside of faults. The thin line ends at the 99th percentile. A defect that is no longer seen may only be rare; its line to reproduce confirms a fix.</p>
${histories.map((history, i) => html`<details${i < OPEN_MAX ? html` open` : null}><summary>${history.name}</summary>${renderHistory(history, links)}</details>`)}</section>`;
}

/** The tests that have not run for longest are folded. */
const OPEN_MAX = 5;

function renderHistory({ name, rows }: TestHistory, links: ReadonlyMap<string, string>): Html {
  // `Object.keys` does not keep the types of the keys.
  const figures = Object.keys(FIGURES) as readonly Figure[];
  const findEnd = (figure: Figure): number =>
    Math.max(
      ...rows.map(({ figures: { [figure]: spread } }) =>
        Math.max(spread?.most ?? 0, spread?.p99 ?? 0),
      ),
    );
  const ends = figures.map(findEnd);

  const columns = [
    "Commit",
    "Results",
    "Defects",
    ...figures.map((figure, i) => `${FIGURES[figure]}, 0 to ${formatDuration(ends[i]!)}`),
  ];
  const cells = rows.map((row) => [
    row.commit === undefined
      ? html`<span class="note">no commit</span>`
      : html`${renderCommit(row.commit)} <small>${row.commit.subject ?? null}</small>`,
    renderResults(row, links),
    row.defects.length === 0
      ? NONE
      : row.defects.map(
          (defect) => html`<div class="${COLOURS[defect.change]}">${formatChange(defect)}</div>`,
        ),
    ...figures.map((figure, i) => drawSpread(row.figures[figure], ends[i]!)),
  ]);
  return renderExperimentTable(
    `Trend of ${name}`,
    columns.map((title) => ({ title })),
    cells,
  );
}

function renderResults(
  { status, results }: CommitRow,
  links: ReadonlyMap<string, string>,
): Content {
  const items = results.map((id) =>
    links.has(id) ? html`<a href="${links.get(id)!}">${id}</a> ` : `${id} (removed) `,
  );
  const list =
    items.length === 1
      ? html`<small>${items}</small>`
      : html`<details><summary>${formatCount(items.length, "result")}</summary><small>${items}</small></details>`;
  return html`<span class="verdict ${status}">${renderVerdictIcon(status)}${status}</span>${list}`;
}

const WIDTH = 170;

/** All plots of a column have the same scale, so that they read as one plot from top to bottom. */
function drawSpread(spread: Spread | null, endMs: number): Html {
  if (spread === null) return NONE;

  const { least, median, most, p99 = median } = spread;
  const x = (ms: number): number => Math.round(5 + ((WIDTH - 10) * ms) / (endMs || 1));
  return html`<svg class="spread" width="${WIDTH}" height="14" aria-hidden="true"><path d="M5 7H${WIDTH - 5}" class="row"/><path d="M${x(median)} 7H${x(p99)}" class="tail"/><path d="M${x(least)} 7H${x(most)}" class="range"/><circle cx="${x(median)}" cy="7" r="3.5"/></svg><small>${formatSpread(spread)}</small>`;
}
