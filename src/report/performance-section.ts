/** The section on latency and availability: room for the plots, and tables that need no script. */

import {
  type FaultImpact,
  type Figures,
  type KindFigures,
  type Latency,
  OPERATION_KINDS,
  type PerformanceDetails,
  type PlaceFigures,
  type Service,
} from "../../checker/run/performance-details.js";
import {
  describeFigures,
  describeUnsent,
  FEW_SAMPLES_NOTE,
  formatLatency,
  NOT_MEASURED,
} from "../../checker/run/performance-text.js";
import {
  formatDuration,
  formatNumber,
  formatPercent,
  formatRate,
  truncate,
} from "../diagnosis/format.js";
import { type Content, EMPTY_HTML, html, type Html } from "./chart/html.js";
import { OUTCOMES, PERCENTILES } from "./plot-legend.js";

const NAMES = { read: "Reads", write: "Writes" } as const;

export function renderPerformance(details: PerformanceDetails): {
  readonly plots: Html;
  readonly tables: Html;
} {
  if (details.span === null) return { plots: EMPTY_HTML, tables: EMPTY_HTML };
  const kinds = OPERATION_KINDS.flatMap((kind) => {
    const figures = details[kind];
    return figures === null ? [] : { kind, name: NAMES[kind], figures };
  });
  const hasDueTimes = kinds.some(({ figures }) => figures.unsent !== null);
  const renderPlaces = (
    title: string,
    of: (figures: KindFigures) => readonly PlaceFigures[],
  ): Html =>
    kinds.every(({ figures }) => of(figures).length < 2)
      ? EMPTY_HTML
      : renderTable(
          title,
          ["Available", "Longest outage", ...STATISTICS],
          kinds.flatMap(({ name, figures }) => of(figures).map((place) => listPlace(name, place))),
        );
  const plots = html`<section id="performance" aria-labelledby="performance-title">
<div class="bar"><h2 id="performance-title">Latency and availability</h2><output id="plots-range"></output><span class="grow"></span><span class="group" role="group" aria-label="Zoom of the plots" id="plots-zoom"></span></div>
<ul class="legend">${OUTCOMES.filter(({ name }) => hasDueTimes || name !== "not sent").map(({ name, colour, symbol }) => html`<li><span class="swatch ${colour}" data-symbol="${symbol}"></span>${name}</li>`)}${PERCENTILES.map(({ name, colour }) => html`<li><span class="swatch rule ${colour}"></span>${name}</li>`)}<li><span class="swatch rule dashed"></span>at least, because of timeouts</li><li>pale: too few samples</li></ul>
<p class="note">${describeUnsent(details) && `Not sent: ${describeUnsent(details)}`}</p>
<div id="plots">${kinds.map(
    ({ kind, name, figures }) =>
      html`<h3>${name} <span class="note">${describeFigures(figures)}</span></h3><div id="${kind}-latency" class="latency" role="img" aria-label="Latency of ${kind}s over time"></div><div id="${kind}-throughput" class="throughput" role="img" aria-label="${name} per second over time"></div>`,
  )}<div id="plots-cursor" hidden></div></div>
</section>`;
  const tables = html`<section id="figures" aria-labelledby="figures-title"><h2 id="figures-title">Latency and availability in figures</h2>
${kinds.map(({ name, figures }) => renderTrials(name, figures))}
${renderTable(
  "During and outside faults",
  [
    "Time",
    "Available",
    "Longest outage",
    ...STATISTICS,
    "Throughput",
    "OK",
    "Rejected",
    "Failed",
    "Unknown",
    "Not sent",
  ],
  kinds.flatMap(({ name, figures }) => [
    ...listPeriod(name, figures),
    ...listPeriod(`${name} during faults`, figures.duringFaults),
    ...listPeriod(`${name} outside faults`, figures.outsideFaults),
  ]),
)}
<p class="note">An outage is a time in which no node served, and “available” is the share of the time without one. An operation is not sent if no client is free when it is due. &gt; means “at least”: operations timed out, or the next fault began before the database had recovered. ${FEW_SAMPLES_NOTE}.</p>
${renderTable(
  "By fault",
  [
    "Began",
    "Lasted",
    ...kinds.flatMap(({ name }) => [`${name}: outage`, `${name}: time to recover`]),
  ],
  details.faults.map((fault) => [
    `${truncate(fault.f, 14)} ${truncate(fault.id, 12)}`,
    formatDuration(fault.fromMs),
    formatDuration(fault.toMs - fault.fromMs),
    ...kinds.flatMap(({ kind }) => listImpact(fault[kind])),
  ]),
)}
${renderPlaces("By data centre of the client", ({ datacenters }) => datacenters)}
${renderPlaces("By node", ({ nodes }) => nodes)}
</section>`;
  return { plots, tables };
}

const STATISTICS = ["p50", "p95", "p99", "max"] as const;

const orUnmeasured = (value: number | null, format: (value: number) => string): string =>
  value === null ? NOT_MEASURED : format(value);

const listLatency = (latency: Latency | null): readonly string[] =>
  STATISTICS.map((name) => (latency === null ? NOT_MEASURED : formatLatency(latency[name])));

function listPeriod(name: string, figures: Figures | null): readonly (readonly string[])[] {
  if (figures === null) return [];
  const {
    durationMs,
    availability,
    longestOutageMs,
    latency,
    throughput,
    ok,
    fail,
    rejected,
    info,
    unsent,
  } = figures;
  return [
    [
      name,
      orUnmeasured(durationMs, formatDuration),
      orUnmeasured(availability, formatPercent),
      orUnmeasured(longestOutageMs, formatDuration),
      ...listLatency(latency),
      orUnmeasured(throughput, formatRate),
      ...[ok, rejected, fail - rejected, info, unsent].map((count) =>
        orUnmeasured(count, formatNumber),
      ),
    ],
  ];
}

const listPlace = (
  kind: string,
  { name, longestOutageMs, availability, latency }: PlaceFigures,
): readonly string[] => [
  `${kind}, ${truncate(name, 40)}`,
  orUnmeasured(availability, formatPercent),
  orUnmeasured(longestOutageMs, formatDuration),
  ...listLatency(latency),
];

/** A row for each trial, with a column for each node. */
function renderTrials(kind: string, { trials, nodes }: KindFigures): Html {
  const names = nodes.slice(0, NODES_MAX).map(({ name }) => name);
  const format = (service: Service | undefined): string => {
    if (service === undefined || service.longestOutageMs === null) return "not asked";
    return service.longestOutageMs === 0 ? "none" : formatDuration(service.longestOutageMs);
  };
  return renderTable(
    `${kind} by trial: longest outage`,
    ["Database", ...names.map((name) => truncate(name, 20))],
    (trials.length < 2 ? [] : trials).map((trial) => [
      truncate(trial.name, 60),
      format(trial),
      ...names.map((name) => format(trial.nodes.find((node) => node.name === name))),
    ]),
  );
}

const NODES_MAX = 12;

/** The outage, and the time to recover. */
export const listImpact = (impact: FaultImpact | null): readonly [string, string] =>
  impact === null
    ? [NOT_MEASURED, NOT_MEASURED]
    : [formatDuration(impact.outageMs), formatRecovery(impact)];

function formatRecovery({ recoveryMs, isCut }: FaultImpact): string {
  if (recoveryMs === null) return "not recovered";
  if (isCut !== true) return formatDuration(recoveryMs);
  return recoveryMs === 0 ? NOT_MEASURED : `> ${formatDuration(recoveryMs)}`;
}

/** Histories of other tools may have thousands of faults or nodes. */
const ROWS_MAX = 200;

/** The first cell of a row is its name. */
function renderTable(
  title: string,
  heads: readonly string[],
  rows: readonly (readonly string[])[],
): Html {
  if (rows.length === 0) return EMPTY_HTML;
  const renderRow = ([name = "", ...cells]: readonly string[]): Content =>
    html`<tr><th scope="row">${name}</th>${cells.map((cell) => html`<td>${cell}</td>`)}</tr>`;
  return html`<h3>${title}${rows.length > ROWS_MAX ? `, the first ${ROWS_MAX} rows` : ""}</h3><div class="scroll" tabindex="0" role="group" aria-label="${title}"><table class="figures"><thead><tr><td></td>${heads.map((head) => html`<th scope="col">${head}</th>`)}</tr></thead><tbody>${rows.slice(0, ROWS_MAX).map(renderRow)}</tbody></table></div>`;
}
