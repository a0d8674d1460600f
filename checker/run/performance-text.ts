/** The measurements in words, for the terminal, the report and limits. */

import { formatDuration, formatList, formatNumber, formatPercent, formatRate } from "../base/text.js";
import { lengthOf, sumLengths } from "./outages.js";
import {
  type FaultFigures,
  type Figures,
  type KindFigures,
  type LatencyValue,
  OPERATION_KINDS,
  type OperationKind,
  type PerformanceDetails,
} from "./performance-details.js";

export const NOT_MEASURED = "not measured";
/** Explains the mark of `formatLatency`. */
export const FEW_SAMPLES_NOTE = "* too few samples";

/** `4.2 ms`; `> 500 ms` among timeouts; `4.2 ms*` with too few samples. */
export const formatLatency = ({ ms, isLowerBound, hasFewSamples }: LatencyValue): string =>
  `${isLowerBound ? ">\u00a0" : ""}${formatDuration(ms)}${hasFewSamples ? "*" : ""}`;

/** `2,010 ok (134/s), 40 unknown, 950 not sent; p50 4.2 ms, p99 > 500 ms` */
export function describeFigures({ ok, fail, rejected, info, unsent, throughput, latency }: Figures): string {
  const all = { rejected, failed: fail - rejected, unknown: info, "not sent": unsent ?? 0 };
  const others = Object.entries(all).filter(([, count]) => count > 0);
  const counts = [
    `${formatNumber(ok)} ok${throughput === null ? "" : ` (${formatRate(throughput)})`}`,
    ...others.map(([name, count]) => `${formatNumber(count)} ${name}`),
  ].join(", ");
  if (latency === null) return `${counts}; latency ${NOT_MEASURED}`;
  const note = latency.p99.hasFewSamples ? ` (${FEW_SAMPLES_NOTE})` : "";
  return `${counts}; p50 ${formatLatency(latency.p50)}, p99 ${formatLatency(latency.p99)}${note}`;
}

export function describePerformance(details: PerformanceDetails): string {
  const kinds = OPERATION_KINDS.flatMap((kind) => {
    const figures = details[kind];
    return figures === null ? [] : `${NAMES[kind]}: ${describeFigures(figures)}.`;
  });
  return kinds.length === 0 ? "No client operations." : [describeAvailability(details), ...kinds].join(" ").trim();
}

const NAMES = { read: "Reads", write: "Writes" } as const;

/** `Writes were unavailable for 4.7 of 15 s, during both partitions. Reads were always available.` Empty if not measured. */
export function describeAvailability(details: PerformanceDetails): string {
  const [writes, reads] = [describeKind(details, "write"), describeKind(details, "read")];
  if (writes === reads) return writes === null ? "" : `Reads and writes ${writes}.`;
  return [writes === null ? [] : `Writes ${writes}.`, reads === null ? [] : `Reads ${reads}.`].flat().join(" ");
}

/** A smaller loss of availability, beyond the outages, is not worth a second figure. */
const PARTIAL_MIN = 0.01;

function describeKind(details: PerformanceDetails, kind: OperationKind): string | null {
  const figures = details[kind];
  if (figures === null) return null;
  const { availability, unavailableMs, durationMs } = figures;
  if (availability === null || unavailableMs === null || durationMs === null) return null;
  if (availability === 1) return "were always available";
  const share = `${formatPercent(availability)} of the time`;
  if (unavailableMs === 0) return `were available to the average client ${share}${describeWorstPlaces(figures)}`;
  const total = `for ${formatSeconds(unavailableMs)} of ${formatSeconds(durationMs)}\u00a0s`;
  const isPartial = 1 - unavailableMs / durationMs - availability >= PARTIAL_MIN;
  const partial = isPartial ? `, and longer for some clients (available ${share})` : "";
  const pieces = isStuttering(figures)
    ? `, in ${figures.outages.length} outages of at most ${formatSeconds(figures.longestOutageMs ?? 0)}\u00a0s`
    : "";
  return `were unavailable ${total}${pieces}${describeCauses(details.faults, figures, kind)}${partial}`;
}

const SHORT_OUTAGE_MS = 1000;
const SHORT_OUTAGES_MIN = 5;
const SHORT_SHARE_MIN = 0.25;

/** Whether much of the time without service is many short outages. Their sum alone would suggest a database that was down. */
export function isStuttering({ outages, unavailableMs }: KindFigures): boolean {
  const short = outages.filter((one) => lengthOf(one) < SHORT_OUTAGE_MS);
  return short.length >= SHORT_OUTAGES_MIN && sumLengths(short) >= SHORT_SHARE_MIN * (unavailableMs ?? 0);
}

const formatSeconds = (ms: number): string => formatNumber(Number((ms / 1000).toFixed(ms < 100 ? 3 : 1)));

const NAMED_MAX = 3;

function describeWorstPlaces({ nodes, datacenters }: KindFigures): string {
  const places = datacenters.length > 0 ? datacenters : nodes;
  const [worst] = places.toSorted((a, b) => (a.availability ?? 1) - (b.availability ?? 1));
  if (places.length < 2 || worst === undefined || (worst.availability ?? 1) > 1 - PARTIAL_MIN) return "";
  return ` (${formatPercent(worst.availability!)} ${datacenters.length > 0 ? "in" : "on"} ${worst.name})`;
}

/** A fault with less of an outage only happened to touch it. */
const CAUSE_MIN_MS = 100;

function describeCauses(faults: readonly FaultFigures[], { outages }: KindFigures, kind: OperationKind): string {
  if (faults.length === 0) return "";
  const causes = faults.filter((fault) => (fault[kind]?.outageMs ?? 0) >= CAUSE_MIN_MS);
  const [first] = causes;
  if (first === undefined) return ", outside faults";
  const noun = causes.every(({ f }) => f === first.f) && /^(partition|kill|pause)$/.test(first.f) ? first.f : "fault";
  const all = faults.filter(({ f }) => noun === "fault" || f === noun).length;
  const which =
    causes.length === all && all > 1
      ? `${all === 2 ? "both" : `all ${all}`} ${noun}s`
      : causes.length <= NAMED_MAX
        ? formatList(causes.map(({ f, id }) => `${f} ${id}`))
        : `${causes.length} of ${all} ${noun}s`;
  const hasOther = outages.some((one) => !faults.some(({ fromMs, toMs }) => one.fromMs <= toMs && one.toMs > fromMs));
  return `, during ${which}${hasOther ? " and outside faults" : ""}`;
}
