/** The measurements in words, for the terminal, the report and limits. */

import { formatCount, formatDuration, formatList, formatNumber, formatRate } from "../base/text.js";
import { nameFaultByTime } from "./fault-names.js";
import {
  type FaultFigures,
  type Figures,
  type KindFigures,
  type LatencyValue,
  OPERATION_KINDS,
  type PerformanceDetails,
  type Service,
  type TrialFigures,
} from "./performance-details.js";
import { WALK } from "./run-record.js";

export const NOT_MEASURED = "not measured";
export const STALLED = "kvtest itself was stalled";
export const NOT_RETRIED = "a key that failed was not asked for again";

/** The words that follow "reads" or "writes" if other keys were served meanwhile. */
export const nameKeys = (isPartial: boolean | undefined): string =>
  isPartial ? " of some keys" : "";

/** Whether a stall of kvtest may hide a longer outage than the longest that these figures have. */
export function hidesOutage(services: readonly Omit<Service, "availability">[]): boolean {
  const seenMs = Math.max(0, ...services.flatMap(({ longestOutageMs }) => longestOutageMs ?? []));
  return services.some(({ stall }) => stall !== undefined && stall.longestOutageMs > seenMs);
}

/** Why the lack of an outage does not show that requests were always served. Null if it does. */
export function findDoubt({ trials }: Pick<KindFigures, "trials">): string | null {
  if (trials.some(({ hasStopped }) => hasStopped === null)) return NOT_RETRIED;
  const isUnmeasured = trials.some(
    ({ name, longestOutageMs }) => name !== WALK && longestOutageMs === null,
  );
  return isUnmeasured ? "a trial had too few of them" : null;
}

/** The workload leaves keys that fail, so it may not have seen the whole of their wait. */
const mayBeLonger = (figures: KindFigures): boolean =>
  figures.isPartial ?? figures.isLowerBound ?? false;

const FEW_SAMPLES = "too few samples";
/** Explains the mark of `formatLatency`. */
export const FEW_SAMPLES_NOTE = `* ${FEW_SAMPLES}`;

/** Such as `4.2 ms`, or `> 500 ms` among timeouts, or `4.2 ms*` with too few samples. */
export const formatLatency = ({ ms, isLowerBound, hasFewSamples }: LatencyValue): string =>
  `${isLowerBound ? ">\u00a0" : ""}${formatDuration(ms)}${hasFewSamples ? "*" : ""}`;

/** Such as `2,010 ok (134/s), 40 unknown; p50 4.2 ms, p99 > 500 ms`. */
function describeFigures({ ok, fail, rejected, info, throughput, latency }: Figures): string {
  const all = { rejected, failed: fail - rejected, unknown: info };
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
  return kinds.length === 0
    ? "No client operations."
    : [describeAvailability(details), ...kinds].join(" ").trim();
}

const NAMES = { read: "Reads", write: "Writes" } as const;

/**
 * Such as `Writes were unavailable for 4.2 s in all, at most 3.0 s at a time (leader isolated).
 * Reads were always available.` Empty if nothing was measured.
 */
export const describeAvailability = (details: PerformanceDetails): string =>
  (describeOutages(details) + describeSlowest(details)).trim();

/** Like `describeAvailability`, with only the longest outages, so that it fits into a line. */
export function summarizeAvailability(details: PerformanceDetails): string {
  if ([details.write, details.read].every((figures) => figures && hidesOutage([figures]))) {
    return `The longest downtime is unknown, because ${STALLED}.${describeSlowest(details)}`;
  }

  const outages = (["write", "read"] as const).flatMap((kind) => {
    const figures = details[kind];
    if (figures && hidesOutage([figures])) return `${kind}s ? (${STALLED})`;
    if (figures?.longestOutageMs === 0 && findDoubt(figures)) {
      return `${kind}s ? (${findDoubt(figures)})`;
    }
    if (!figures?.longestOutageMs) return [];
    return `${kind}s${nameKeys(figures.isPartial)} ${mayBeLonger(figures) ? "at least " : ""}${formatDuration(figures.longestOutageMs)}${locateOutage(figures, details.faults)}`;
  });
  if (outages.length === 0) return describeAvailability(details);

  return `Longest downtime: ${outages.join(", ")}.${describeSlowest(details)}`;
}

/** A sentence about a service that took longer to return than the fault and any outage lasted. */
function describeSlowest({ slowest, faults, read, write }: PerformanceDetails): string {
  if (slowest === undefined) return "";

  const { node, kind, isWrite, fromMs, toMs } = slowest;
  const faultMs = fromMs - (faults.find((one) => one.toMs === fromMs)?.fromMs ?? fromMs);
  const outageMs = (isWrite ? write : read)?.longestOutageMs ?? 0;
  if (toMs - fromMs <= Math.max(faultMs, outageMs)) return "";

  return ` After the end of a fault, ${node ?? "the cluster"} served no ${kind} for ${formatDuration(toMs - fromMs)}.`;
}

function describeOutages(details: PerformanceDetails): string {
  const isFlawless = (one: KindFigures | null) =>
    one?.longestOutageMs === 0 && !one.stall && !findDoubt(one);
  if (isFlawless(details.read) && isFlawless(details.write)) {
    return "Reads and writes were always available.";
  }

  const sentences = (["write", "read"] as const).flatMap((kind) => {
    const figures = details[kind];
    if (figures === null || figures.availability === null) return [];
    const { totalOutageMs, longestOutageMs, stall } = figures;
    if (hidesOutage([figures])) return `Longest downtime of ${kind}s: ? (${STALLED}).`;
    if (longestOutageMs === 0 && findDoubt(figures)) {
      return `Longest downtime of ${kind}s: ? (${findDoubt(figures)}).`;
    }
    if (longestOutageMs === 0) return `${NAMES[kind]} were always available.`;

    const all = formatDuration(totalOutageMs);
    const longest = formatDuration(longestOutageMs!);
    const time = all === longest ? all : `${all} in all, at most ${longest} at a time`;
    return `${NAMES[kind]}${nameKeys(figures.isPartial)} were unavailable for ${stall || mayBeLonger(figures) ? "at least " : ""}${time}${locateOutage(figures, details.faults)}.`;
  });
  return sentences.join(" ");
}

/**
 * The load that kvtest did not send, which says nothing about availability. Empty if it sent
 * everything.
 */
export function describeUnsent({ read, write }: PerformanceDetails): string {
  const count = (read?.unsent ?? 0) + (write?.unsent ?? 0);
  if (count === 0) return "";
  return `${formatCount(count, "operation")} found no free client, because all were waiting for replies. That is not counted as downtime.`;
}

/**
 * A delay that lasts a smaller share of the time cannot reach p99, the highest percentile shown.
 */
const LATE_SHARE_MIN = 0.01;

/** Whether kvtest's timers were overdue for long enough to distort the latencies. */
export const wasMachineBusy = ({ read, write, lateMs }: PerformanceDetails): boolean =>
  lateMs > LATE_SHARE_MIN * ((read ?? write)?.durationMs ?? 0);

/** Warns if a busy machine has distorted the latencies. Returns an empty text otherwise. */
export function describeLag(details: PerformanceDetails): string {
  if (!wasMachineBusy(details)) return "";
  return `This machine was too busy to run kvtest for ${formatDuration(details.lateMs)}, which adds to the latencies. Lower --rate, or stop other programs.`;
}

/** What the runs of one trial show of reads or of writes. */
export type TrialServices = readonly Pick<
  TrialFigures,
  "longestOutageMs" | "hasStopped" | "isPartial" | "stall"
>[];

/**
 * Answers "was it available?" with the worst of the runs: `yes`, `after 350 ms`, `writes stop`.
 * Empty: not measured.
 */
export const describeTrialService = (reads: TrialServices, writes: TrialServices): string =>
  assessTrialService(reads, writes).available;

/** The answer of `describeTrialService`, and whether it names a pause or a stop. */
export function assessTrialService(
  reads: TrialServices,
  writes: TrialServices,
): { available: string; hasPause?: true; hasStop?: true } {
  const kinds = Object.entries({ reads, writes }).flatMap(([name, runs]) => {
    const outages = runs.flatMap(({ longestOutageMs }) => longestOutageMs ?? []);
    const hasStopped = runs.some((run) => run.hasStopped);
    if (outages.length === 0) return [];

    const ms = outages.reduce((a, b) => Math.max(a, b));
    const worst = runs.filter((run) => (hasStopped ? run.hasStopped : run.longestOutageMs === ms));
    const isPartial = worst.every((run) => run.isPartial);
    const isUnknown = !hasStopped && runs.some((run) => run.hasStopped === null);
    return { name: name + nameKeys(isPartial), hasStopped, isUnknown, isPartial, ms };
  });
  if (kinds.length === 0) return { available: "" };
  const isOpen = (runs: TrialServices): boolean =>
    hidesOutage(runs) && !runs.some(({ hasStopped }) => hasStopped);
  if (isOpen(reads) || isOpen(writes)) return { available: `? (${STALLED})` };

  const stopped = kinds.filter(({ hasStopped }) => hasStopped).map(({ name }) => name);
  const undecided = [...reads, ...writes].find(({ hasStopped }) => hasStopped === null);
  if (undecided && stopped.length === 0) {
    return { available: `? (${undecided.stall ? STALLED : NOT_RETRIED})` };
  }

  const paused = kinds.filter(
    ({ hasStopped, isUnknown, ms }) => !hasStopped && !isUnknown && ms > 0,
  );
  const after = `after ${formatDuration(Math.max(0, ...paused.map(({ ms }) => ms)))}`;

  const parts: string[] = [];
  if (kinds.filter(({ hasStopped, isPartial }) => hasStopped && isPartial).length === 2) {
    parts.push(`reads and writes${nameKeys(true)} stop`);
  } else if (stopped.length > 0) {
    parts.push(
      `${stopped.join(kinds.some(({ isPartial }) => isPartial) ? " stop, " : " and ")} stop`,
    );
  }
  parts.push(...kinds.filter(({ isUnknown }) => isUnknown).map(({ name }) => `${name} ?`));
  if (paused.length === 1) parts.push(`${paused[0]!.name} resume ${after}`);
  if (paused.length === 2) {
    parts.push(paused.every(({ isPartial }) => isPartial) ? `${after} for some keys` : after);
  }
  if (parts.length > 0) {
    return {
      available: parts.join(", "),
      ...(paused.length > 0 && { hasPause: true }),
      ...(stopped.length > 0 && { hasStop: true }),
    };
  }

  if (kinds.length === 2) return { available: "yes" };
  return { available: kinds[0]!.name === "reads" ? "reads yes, writes ?" : "reads ?, writes yes" };
}

/** The trial of the longest outage, or in a single trial the faults that it overlaps. */
function locateOutage(
  { outages, longestOutageMs, trials }: KindFigures,
  faults: readonly FaultFigures[],
): string {
  const outage = outages.find(({ fromMs, toMs }) => toMs - fromMs === longestOutageMs);
  if (outage === undefined) return "";

  const during = faults.filter(({ fromMs, toMs }) => fromMs < outage.toMs && toMs > outage.fromMs);
  const trial =
    trials.length > 1 ? trials.find((one) => one.longestOutageMs === longestOutageMs) : undefined;
  const where =
    trial?.name ??
    formatList(during.slice(0, 3).map(({ f, fromMs }) => nameFaultByTime(f, fromMs)));
  return where === "" ? "" : ` (${where})`;
}
