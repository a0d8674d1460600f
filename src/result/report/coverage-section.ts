/** Renders what a database went through in many runs: its faults and situations, and how long it took to recover. */

import { sortBy } from "es-toolkit";
import type { TopLevelSpec } from "vega-lite";
import {
  formatCount,
  formatDuration,
  formatList,
  formatNumber,
} from "../../../checker/base/text.js";
import { quantile, sortNumbers } from "../../../checker/quantile.js";
import type { Untested } from "../../../checker/run/completion.js";
import type { Reached } from "../../../checker/run/situation-count.js";
import { groupSituations } from "../../../checker/run/situations.js";
import { listGaps } from "../diagnosis/outline.js";
import { type Content, type Html, html } from "./chart/html.js";
import { CHART_CONFIG, renderChart } from "./chart/svg-chart.js";
import { renderProse } from "./sentence.js";

/** Renders a heading that fits into the outline of its page. */
export type RenderHeading = (title: Content) => Html;

interface Coverage {
  /** A name that is unique within the page. */
  readonly id: string;
  /** Null if no run had a fault. */
  readonly reached: Reached | null;
  readonly untested: readonly Untested[];
}

export async function renderCoverageOfRuns(
  { id, reached, untested }: Coverage,
  renderHeading: RenderHeading,
): Promise<Html> {
  const renderPart = (title: string, content: Content): Html =>
    html`<div>${renderHeading(title)}${content}</div>`;
  const gaps = renderUntested(untested, reached);
  const ofGaps = gaps && renderPart("Not tested", gaps);
  if (reached === null) return html`<div class="columns">${ofGaps}</div>`;

  const { faults = [], takeoversMs = [], restartsMs = [], situations } = reached;
  const takeovers =
    takeoversMs.length === 0
      ? html`<p>No failover was timed: ${renderProse(explainNoFailover(reached))}.</p>`
      : await renderTimes(`${id}-takeovers`, "failover", takeoversMs);
  const restarts =
    restartsMs.length === 0
      ? html`<p>No restart was timed: ${explainNoRestart(reached)}.</p>`
      : await renderTimes(`${id}-restarts`, "restart", restartsMs);
  return html`<div class="columns three">
${renderPart("Faults", [renderNote("How often each kind took effect."), renderCounts(faults)])}
${renderPart("Failovers", [renderNote("From the loss of a node until every key was served."), takeovers])}
${renderPart("Restarts", [renderNote("From the start of a killed node until it was ready."), restarts])}
</div>
<div class="columns">
${renderPart("Situations", [renderNote("Sequences of events in which bugs tend to show, and how often each came about."), renderCounts(situations)])}
${ofGaps}
</div>`;
}

function explainNoFailover({ situations }: Reached): string {
  const find = (wanted: string) => situations.find(({ id }) => id === wanted);
  const served = find("all-served")?.count ?? 0;
  if (served > 0) {
    return `the other nodes served every key in ${formatCount(served, "outage")}, but had not failed it first, and reported no new leader`;
  }
  return find("failover")?.obstacle ?? "in no outage were the other nodes seen to serve every key";
}

const explainNoRestart = ({ totals }: Reached): string =>
  totals?.restarts === 0 ? "no node was killed" : "no killed node was seen to become ready";

const renderNote = (text: string): Html => html`<p class="note">${text}</p>`;

/** Lists what has happened, the most frequent first, each with a bar for its count. */
function renderCounts(all: readonly { readonly name: string; readonly count: number }[]): Html {
  const items = sortBy(
    all.filter(({ count }) => count > 0),
    [({ count }) => -count],
  );
  if (items.length === 0) return html`<p>None was seen.</p>`;

  const rows = items.map(({ name, count }) => {
    const percent = Math.max(1, Math.round((100 * count) / items[0]!.count));
    return html`<li><b>${formatNumber(count)}</b><svg aria-hidden="true"><rect width="${percent}%" height="100%" rx="2"/></svg><span>${name}</span></li>`;
  });
  return html`<ul class="counts">${rows}</ul>`;
}

/** Renders the median and the longest of some times, and their histogram. */
async function renderTimes(id: string, noun: string, timesMs: readonly number[]): Promise<Html> {
  const sorted = sortNumbers(timesMs);
  const median = formatDuration(quantile(sorted, 0.5));
  const longest = formatDuration(sorted.at(-1)!);
  const count = formatCount(timesMs.length, noun);
  if (sorted[0] === sorted.at(-1)) return html`<p>${count} timed: <b>${longest}</b></p>`;

  const spec = (width: number): TopLevelSpec => ({
    width,
    height: 90,
    config: CHART_CONFIG,
    data: { values: timesMs.map((ms) => ({ ms })) },
    mark: { type: "bar", color: "var(--write)" },
    encoding: {
      x: {
        field: "ms",
        bin: { maxbins: 24, extent: [0, sorted.at(-1)! + 1] },
        axis: {
          title: null,
          tickCount: 4,
          format: "f",
          labelExpr: "datum.value < 1000 ? datum.value + ' ms' : datum.value / 1000 + ' s'",
          labelSeparation: 14,
        },
      },
      y: { aggregate: "count", axis: { title: null, tickCount: 3, tickMinStep: 1, format: "d" } },
    },
  });
  const chart = { id, label: `How long each of ${count} took`, spec };
  return html`<p>${count} timed: median <b>${median}</b>, longest <b>${longest}</b></p>
${await renderChart(chart, { wide: 310, narrow: 310 })}`;
}

/** Lists what the runs have left out, and the situations that never came about. Null if there is neither. */
function renderUntested(untested: readonly Untested[], reached: Reached | null): Html | null {
  const leftOut = listGaps(untested, [reached]).map(
    ({ what, why }) =>
      html`<li>${formatList(what)} <span class="note">(${renderProse(why)})</span></li>`,
  );
  // The first group has the situations that did come about.
  const missed = groupSituations(reached)
    .slice(1)
    .map(
      ({ title, situations }) =>
        html`<li><details><summary>${formatCount(situations.length, "situation")} ${renderProse(title)}</summary>
<ul class="items">${situations.map(({ name }) => html`<li>${name}</li>`)}</ul></details></li>`,
    );
  return leftOut.length + missed.length === 0
    ? null
    : html`<ul class="gaps">${leftOut}${missed}</ul>`;
}
