/** Renders the comparison of two runs, as sections for any page and as a standalone page without scripts. */

import { OPERATION_KINDS, type OperationKind } from "../../checker/run/performance-details.js";
import { renderHead, renderHeader } from "./head.js";
import {
  formatChange,
  type ComparedFigure,
  type ComparedRun,
  compareRuns,
  formatFigure,
  type CheckerAnswer,
} from "./compare.js";
import { type CheckerDetails, readCheckerDetails } from "./findings.js";
import { type Content, html, type Html } from "./chart/html.js";
import { type Chart, CHART_COLOURS, CHART_CONFIG, renderChart } from "./chart/svg-chart.js";
import { renderVerdictIcon } from "./chart/verdict-icon.js";
import { renderNumber, renderTable } from "./table-section.js";
import { digest } from "./report.js";
import { STYLE } from "./style.js";
import { truncate } from "./chart/format.js";

/** What these sections need in addition to the shared style. */
const COMPARE_STYLE = `
.better{font-weight:600}
.better::before{content:"✓ ";color:var(--valid)}
.pair{list-style:none;padding:0;display:grid;gap:6px}
.pair li{overflow-wrap:anywhere}
.pair b{display:inline-block;width:1.6em}
`;

export const renderComparison = async (a: ComparedRun, b: ComparedRun): Promise<string> => {
  const style = `${STYLE}${COMPARE_STYLE}`;
  const policy = `default-src 'none'; style-src 'sha256-${digest(style)}'; base-uri 'none'; form-action 'none'`;
  return html`${renderHead({ title: "Comparison of two runs (kvtest)", policy, style })}
<body>
${renderHeader("Comparison of two runs")}
<main>
${await renderComparisonBody(a, b, (name) => html`<code>${name}</code>`)}
</main></body>
</html>
`.markup;
};

/** `nameRun` renders the name of a run, for example as a link. */
const renderComparisonBody = async (a: ComparedRun, b: ComparedRun, nameRun: (name: string) => Html): Promise<Html> => {
  const { settings, figures, checkers } = compareRuns(a, b);
  return html`<h1>Comparison of two runs</h1>
<ul class="pair">${[a, b].map(
    ({ name, verdict }, i) =>
      html`<li><b>${i === 0 ? "A" : "B"}</b>${renderValidity(verdict.status)} ${nameRun(name)}</li>`,
  )}</ul>
<section aria-labelledby="settings-title"><h2 id="settings-title">Settings that differ</h2>
${
  settings.length === 0
    ? html`<p class="note">None. Both runs have the same settings.</p>`
    : renderTable(
        "Settings",
        ["", "A", "B"],
        settings.map((row) => [html`<code>${truncate(row.name, 60)}</code>`, row.a ?? "–", row.b ?? "–"]),
        "cards",
      )
}</section>
<section aria-labelledby="figures-title"><h2 id="figures-title">Measurements</h2>
<p class="hint">✓ marks the better value; values of an invalid run are not marked. Single runs vary by chance: use <code>kvtest sweep --runs</code> to measure.</p>
${renderTable(
  "Measurements",
  ["", "A", "B", "B compared with A"],
  figures.map((row) => [
    html`<b>${truncate(row.name, 60)}</b>`,
    renderValue(row, "a"),
    renderValue(row, "b"),
    renderNumber(formatChange(row)),
  ]),
)}</section>
<section aria-labelledby="latency-title"><h2 id="latency-title">Latency over time</h2>
<p class="hint">Successful operations: median and 99th percentile.</p>
${await renderLatencies([readCheckerDetails(a.verdict), readCheckerDetails(b.verdict)])}</section>
<section aria-labelledby="checkers-title"><h2 id="checkers-title">Checks</h2>
${renderTable(
  "Checks",
  ["", "A", "B"],
  checkers.map((row) => [html`<b>${truncate(row.name, 60)}</b>`, renderAnswer(row.a), renderAnswer(row.b)]),
  "cards",
)}</section>`;
};

const renderValidity = (status: CheckerAnswer["status"]): Html =>
  html`<span class="verdict ${status}">${renderVerdictIcon(status)}${status}</span>`;

const renderAnswer = (each: CheckerAnswer | null): Content =>
  each === null ? "–" : html`${renderValidity(each.status)}<br>${truncate(each.because, 400)}`;

const renderValue = (row: ComparedFigure, side: "a" | "b"): Html => {
  const words = formatFigure(row, side);
  return row.better === side
    ? html`<span class="number better">${words}<span class="sr"> (better)</span></span>`
    : renderNumber(words);
};

/** One chart for each kind of operation, with the lines of both runs since their start. */
const renderLatencies = async (runs: readonly [CheckerDetails, CheckerDetails]): Promise<Content> => {
  const charts = OPERATION_KINDS.flatMap((f, i) => {
    const points = runs.flatMap((details, run) => listLatencies(details, f, run === 0 ? "A" : "B"));
    return points.length === 0 ? [] : [createLatencyChart(`${f}s`, `latency${i}`, points)];
  });
  if (charts.length === 0) return html`<p class="note">Latency was not measured.</p>`;
  return Promise.all(charts.map(async (chart) => html`<figure>${await renderChart(chart)}</figure>`));
};

interface LatencyPoint {
  readonly run: "A" | "B";
  readonly quantile: "p50" | "p99";
  /** Seconds since the start of the run. */
  readonly s: number;
  readonly ms: number;
}

const listLatencies = ({ statistics }: CheckerDetails, f: OperationKind, run: "A" | "B"): readonly LatencyPoint[] =>
  (statistics?.[f]?.windows ?? []).flatMap((window) =>
    (["p50", "p99"] as const).map((quantile) => ({
      run,
      quantile,
      s: (window.fromMs + window.toMs) / 2000,
      ms: Math.max(1e-3, window.latency[quantile].ms),
    })),
  );

const createLatencyChart = (f: string, id: string, points: readonly LatencyPoint[]): Chart => ({
  id,
  label: `Latency of ${truncate(f, 40)} in both runs over time`,
  spec: (width) => ({
    width,
    height: 150,
    title: { text: truncate(f, 40), anchor: "start", color: "var(--ink)", fontSize: 13 },
    config: CHART_CONFIG,
    data: { values: [...points] },
    mark: { type: "line", strokeWidth: 1.8 },
    encoding: {
      x: { field: "s", type: "quantitative", axis: { title: "seconds", grid: false, tickCount: width < 400 ? 4 : 10 } },
      y: { field: "ms", type: "quantitative", scale: { type: "log" }, axis: { title: "ms", tickCount: 4 } },
      color: {
        field: "run",
        type: "nominal",
        scale: { domain: ["A", "B"], range: [CHART_COLOURS[0], CHART_COLOURS[1]] },
        legend: { title: null, orient: "top" },
      },
      strokeDash: {
        field: "quantile",
        type: "nominal",
        scale: {
          domain: ["p50", "p99"],
          range: [
            [1, 0],
            [5, 3],
          ],
        },
        legend: { title: null, orient: "top" },
      },
    },
  }),
});
