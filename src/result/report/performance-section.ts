/**
 * The section on latency and availability: room for the plots, and a table that needs no script.
 */

import {
  type Figures,
  OPERATION_KINDS,
  type PerformanceDetails,
  type PlaceFigures,
} from "../../../checker/run/performance-details.js";
import {
  describeAvailability,
  describeLag,
  describeUnsent,
  FEW_SAMPLES_NOTE,
  findDoubt,
  formatLatency,
  hidesOutage,
  NOT_MEASURED,
  STALLED,
} from "../../../checker/run/performance-text.js";
import { formatDuration, formatPercent, formatRate, truncate } from "../diagnosis/format.js";
import { EMPTY_HTML, type Html, html } from "./chart/html.js";
import { OUTCOMES, PERCENTILES } from "./plot-legend.js";

const NAMES = { read: "Reads", write: "Writes" } as const;
const STATISTICS = ["p50", "p95", "p99", "max"] as const;

/**
 * The table has rows for at most this many nodes, because histories of
 * other tools may have thousands of nodes.
 */
const PLACES_MAX = 100;

const UNSENT_NOTE =
  "In the percentiles, each one that a timeout held up counts as if it had been as slow as that timeout.";

export function renderPerformance(details: PerformanceDetails): Html {
  if (details.span === null) return EMPTY_HTML;

  const kinds = OPERATION_KINDS.flatMap((kind) => {
    const figures = details[kind];
    return figures === null ? [] : { kind, name: NAMES[kind], figures };
  });
  const hasDueTimes = kinds.some(({ figures }) => figures.unsent !== null);
  const unsent = describeUnsent(details);

  const plots = kinds.map(
    ({ kind, name, figures }, i) =>
      html`<h3>${name} <span class="note">${figures.duringFaults && figures.outsideFaults ? `outside faults: ${describeSpeed(figures.outsideFaults)}` : describeSpeed(figures)}</span></h3>${i === 0 ? html`<div id="plots-names" class="names"></div>` : null}<div id="${kind}-latency" class="latency" role="img" aria-label="Latency of ${kind}s over time"></div><div id="${kind}-throughput" class="throughput" role="img" aria-label="${name} per second over time"></div>`,
  );
  const rows = kinds.flatMap(({ name, figures }) => {
    const isDoubtful = findDoubt(figures) !== null;
    return [
      renderRow(name, figures, isDoubtful),
      renderRow(`${name} during faults`, figures.duringFaults, isDoubtful),
      renderRow(`${name} outside faults`, figures.outsideFaults, isDoubtful),
      // A single node would repeat the first row.
      ...(figures.nodes.length < 2 ? [] : figures.nodes.slice(0, PLACES_MAX)).map((place) =>
        renderRow(`${name}, ${truncate(place.name, 40)}`, place, isDoubtful),
      ),
    ];
  });
  const doubts = new Set([STALLED, ...kinds.flatMap(({ figures }) => findDoubt(figures) ?? [])]);

  return html`<section id="performance" aria-labelledby="performance-title">
<div class="bar"><h2 id="performance-title">Latency and throughput</h2><output id="plots-range"></output><span class="grow"></span><span class="group" role="group" aria-label="Zoom of the plots" id="plots-zoom"></span></div>
<div id="plots">${plots}<div id="plots-cursor" hidden></div></div>
<p id="plots-names-key" class="names-key"></p>
<ul class="legend">${OUTCOMES.filter(({ name }) => hasDueTimes || name !== "not sent").map(({ name, colour, symbol }) => html`<li><span class="swatch ${colour}" data-symbol="${symbol}"></span>${name}</li>`)}${PERCENTILES.map(({ name, colour }) => html`<li><span class="swatch rule ${colour}"></span>${name}</li>`)}<li><span class="swatch rule dashed"></span>at least, because of timeouts</li><li>pale: too few samples</li></ul>
<p class="service">${describeAvailability(details)} <span class="note">${unsent && `Not sent: ${unsent} ${UNSENT_NOTE}`} ${describeLag(details)}</span></p>
<details><summary>Figures during and outside faults, and by node</summary>
<div class="scroll" tabindex="0" role="group" aria-label="Figures"><table class="figures"><thead><tr><td></td>${["available", "longest downtime", ...STATISTICS, "throughput"].map((head) => html`<th scope="col">${head}</th>`)}</tr></thead><tbody>${rows}</tbody></table></div>
<p class="note">A downtime is a time in which some or all keys were not served, and “available” is the share of the time without one. ? means that ${[...doubts].join(", or that ")}. &gt; means “at least”, because operations timed out. ${FEW_SAMPLES_NOTE}.</p></details>
</section>`;
}

/**
 * Describes speed, as in `134/s; p50 4.2 ms, p99 31 ms`. The text has no counts, which would
 * contradict the verdict: the figures cover only the trials, while the verdict counts all
 * operations.
 */
function describeSpeed({ throughput, latency }: Figures): string {
  const rate = throughput === null ? "" : `${formatRate(throughput)}; `;
  if (latency === null) return `${rate}latency ${NOT_MEASURED}`;
  return `${rate}p50 ${formatLatency(latency.p50)}, p99 ${formatLatency(latency.p99)}`;
}

/**
 * Renders a row of the table. The figures of a place have no throughput, so that cell stays empty.
 */
function renderRow(
  name: string,
  figures: Figures | PlaceFigures | null,
  isDoubtful: boolean,
): Html {
  if (figures === null) return EMPTY_HTML;

  const { availability, longestOutageMs, latency } = figures;
  const show = (value: number | null, format: (value: number) => string): string =>
    value === null ? NOT_MEASURED : format(value);
  const isUnknown = isDoubtful && longestOutageMs === 0;
  const cells = [
    figures.stall || isUnknown ? "?" : show(availability, formatPercent),
    hidesOutage([figures]) || isUnknown ? "?" : show(longestOutageMs, formatDuration),
    ...STATISTICS.map((statistic) =>
      latency === null ? NOT_MEASURED : formatLatency(latency[statistic]),
    ),
    "throughput" in figures ? show(figures.throughput, formatRate) : "",
  ];
  return html`<tr><th scope="row">${name}</th>${cells.map((cell) => html`<td>${cell}</td>`)}</tr>`;
}
