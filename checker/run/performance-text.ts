/** The measurements in words, for the terminal, the report and limits. */

import { formatDuration, formatList, formatNumber, formatPercent, formatRate } from "../base/text.js";
import {
  type FaultFigures,
  type Figures,
  type KindFigures,
  type LatencyValue,
  OPERATION_KINDS,
  type PerformanceDetails,
  type Service,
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

/** `Writes: 64.3 % served, longest outage 3.0 s (leader isolated). Reads: ...`. Empty if nothing was measured. */
export const describeAvailability = (details: PerformanceDetails): string =>
  (["write", "read"] as const)
    .flatMap((kind) => {
      const figures = details[kind];
      const text = figures === null ? "" : describeService(figures);
      return figures === null || text === "" ? [] : `${NAMES[kind]}: ${text}${locateOutage(figures, details.faults)}.`;
    })
    .join(" ");

/** `64.3 % served, longest outage 3.0 s`. */
const describeService = ({ availability, longestOutageMs }: Service): string =>
  [
    ...(availability === null ? [] : [`${formatPercent(availability)} served`]),
    ...(longestOutageMs === null ? [] : [`longest outage ${formatDuration(longestOutageMs)}`]),
  ].join(", ");

/** The trial of the longest outage, or in a single trial the faults that it overlaps. Nothing if no operation failed in it. */
function locateOutage({ outages, longestOutageMs, trials }: KindFigures, faults: readonly FaultFigures[]): string {
  const outage = outages.find(({ fromMs, toMs }) => toMs - fromMs === longestOutageMs);
  if (outage === undefined) return "";
  const during = faults.filter(({ fromMs, toMs }) => fromMs < outage.toMs && toMs > outage.fromMs);
  const trial = trials.length > 1 ? trials.find((one) => one.longestOutageMs === longestOutageMs) : undefined;
  const where = trial?.name ?? formatList(during.slice(0, 3).map(({ f, id }) => `${f} ${id}`));
  return where === "" ? "" : ` (${where})`;
}
