/** Measures the metric of a limit in a run, and compares it with the bound. */

import { findDetails } from "../../../checker/checks.js";
import type { History } from "../../../checker/history/operation.js";
import type { Checker, RunVerdict } from "../../../checker/judge.js";
import { measurePerformance, selectOperations } from "../../../checker/run/performance.js";
import {
  OPERATION_KINDS,
  type OperationKind,
  type SlowService,
} from "../../../checker/run/performance-details.js";
import { nameKeys, STALLED } from "../../../checker/run/performance-text.js";
import { listUnconfirmedServices } from "../../../checker/run/slow-services.js";
import { toValidity, type Validity, worstValidity } from "../../../checker/verdict.js";
import { type Limit, METRICS, nameMetric, parseExpectation } from "../../core/expectation.js";
import { formatDuration, formatNumber, formatPercent, formatRate } from "../diagnosis/format.js";

interface LimitResult {
  /** Whether the limit is met, or null if that is undecided. */
  readonly holds: boolean | null;
  /** The value in the unit of the bound, or null if it was not measured. */
  readonly value: number | null;
  /** The measured value ("p99: 61 ms"), or why it could not be measured. */
  readonly explanation: string;
}

type Judged = Pick<RunVerdict, "verdicts" | "lostWrites">;

/**
 * A checker that is named after the limit, such as "p99 < 50ms".
 * @throws if the text is no limit
 */
export function createLimitChecker(text: string): Checker {
  const limit = parseExpectation(text);
  if (limit.kind !== "limit") {
    throw new Error(limit.kind === "problem" ? limit.problem : `"${text}" is a check, not a limit`);
  }
  return {
    name: limit.text,
    check(history, found) {
      const { holds, value, explanation } = measureLimit(limit, history, found);
      const status = toValidity({ isViolated: holds === false, isUndecided: holds === null });
      return {
        status,
        role: "limit",
        because: holds === false ? `${explanation}, expected ${limit.text}` : explanation,
        details: { value },
      };
    },
  };
}

export function measureLimit(limit: Limit, history: History, verdict: Judged): LimitResult {
  const { metric } = limit;
  if (metric === "converges within") return measureConvergence(limit, verdict);
  if (metric === "lost writes") return compare(limit, countLostWrites(limit, verdict));
  if (metric !== "stale reads" && metric !== "inversions" && metric !== "staleness") {
    return measureEachKind({ ...limit, metric }, history);
  }

  const fresh = findDetails(verdict.verdicts, "fresh");
  if (fresh === null || fresh.reads === 0) return undecided("no read could be judged");
  if (metric === "staleness" && fresh.stale > 0 && fresh.staleForMs?.max === 0) {
    return undecided("reads were stale, but the times of the history do not show for how long");
  }
  // The share is that of the reads within the trials, but a bound of 0 forbids any stale read.
  if (metric === "stale reads" && limit.bound === 0 && fresh.readBacks > 0) {
    return { holds: isWithin(limit, 1), value: null, explanation: `stale reads: ${fresh.stale}` };
  }
  const count = metric === "inversions" ? fresh.inversions : fresh.stale - fresh.readBacks;
  return compare(
    limit,
    metric === "staleness" ? (fresh.staleForMs?.max ?? 0) : count / fresh.reads,
  );
}

const undecided = (explanation: string): LimitResult => ({ holds: null, value: null, explanation });

/** `measured` is the value in the unit of the bound, or the reason why it could not be measured. */
const compare = (limit: Limit, measured: number | string): LimitResult =>
  typeof measured === "string"
    ? undecided(measured)
    : {
        holds: isWithin(limit, measured),
        value: measured,
        explanation: describeValue(limit, measured),
      };

/** Compares the bound with a value of which it is only known that it is higher than `least`. */
function compareLowerBound(limit: Limit, least: number, why: string): LimitResult {
  const isUpperLimit = limit.comparison !== ">" && limit.comparison !== ">=";
  const holds = least < limit.bound ? null : !isUpperLimit;
  return { holds, value: least, explanation: `${describeValue(limit, least, "> ")} (${why})` };
}

/**
 * Replicas are read in rounds, so they agreed at some time between the last round that differed and
 * the next one.
 */
function measureConvergence(limit: Limit, verdict: Judged): LimitResult {
  const { timeToAgreeMs: value = null, differedForMs = 0 } =
    findDetails(verdict.verdicts, "converges") ?? {};
  if (value !== null && (isWithin(limit, value) || !isWithin(limit, differedForMs))) {
    return { holds: isWithin(limit, value), value, explanation: describeValue(limit, value) };
  }

  const differed = `the nodes still differed after ${formatDuration(differedForMs)}`;
  if (!isWithin(limit, differedForMs)) return { holds: false, value: null, explanation: differed };
  const explanation =
    value === null
      ? "the nodes were not seen to agree"
      : `the nodes were first seen to agree after ${formatDuration(value)}`;
  return { holds: null, value: null, explanation };
}

const isWithin = ({ comparison, bound }: Limit, value: number): boolean =>
  ({
    "<": value < bound,
    "<=": value <= bound,
    ">": value > bound,
    ">=": value >= bound,
    "=": value === bound,
  })[comparison];

function countLostWrites(limit: Limit, { lostWrites }: Judged): number | string {
  if (lostWrites === null || lostWrites.total === 0) return "lost writes were not measured";
  const least = lostWrites.count;
  const most = least + lostWrites.possibly;
  return isWithin(limit, least) === isWithin(limit, most)
    ? least
    : `${least} to ${most} lost writes (${most - least} disappeared in later reads, which may only have been stale)`;
}

type OperationLimit = Limit & {
  readonly metric: Exclude<
    Limit["metric"],
    "stale reads" | "inversions" | "staleness" | "converges within" | "lost writes"
  >;
};

/**
 * The limit must hold for reads and for writes, as far as the history has them. The result has the
 * worse of the two values.
 */
function measureEachKind(limit: OperationLimit, history: History): LimitResult {
  const named = OPERATION_KINDS.find((kind) => kind === limit.f);
  const f = named === undefined ? (limit.f ?? undefined) : undefined;
  const results = (named === undefined ? OPERATION_KINDS : [named]).flatMap(
    (kind) => measureKind({ ...limit, f: f ?? `${kind}s` }, history, { kind, f }) ?? [],
  );
  if (results.length === 0) return undecided(`there was no ${limit.f ?? "operation"}`);

  let holds: boolean | null = null;
  if (results.some((result) => result.holds === false)) holds = false;
  else if (results.every((result) => result.holds)) holds = true;

  const deciding = results.filter((result) => result.holds === holds);
  const values = deciding.flatMap(({ value }) => value ?? []);
  const findWorst = limit.comparison.startsWith(">") ? Math.min : Math.max;
  const value = values.length === 0 ? null : findWorst(...values);
  return {
    holds,
    value,
    explanation: [...new Set(deciding.map(({ explanation }) => explanation))].join("; "),
  };
}

/**
 * Measures the metric for one kind of operation. Returns null if the history has no such operation.
 */
function measureKind(
  limit: OperationLimit,
  history: History,
  { kind, f }: { readonly kind: OperationKind; readonly f: string | undefined },
): LimitResult | null {
  const { metric, during } = limit;
  const limitMs = metric === "outage" ? limit.bound : undefined;
  const selection = selectOperations(history, kind, { f, limitMs });
  if (selection === null) return null;
  const { span, faults } = measurePerformance(history);
  if (span === null) return undecided("the history has no times");

  const faultName = during === "faults" ? "fault" : (during ?? "fault");
  const noPeriod = `there was no ${during === "calm" ? "time outside faults" : faultName}`;
  const notMeasured = `${describeMetric(limit)} was not measured`;

  if (metric === "recovery") {
    const impacts = faults
      .filter((fault) => [null, "faults", fault.f].includes(during))
      .flatMap((fault) => ({ fault, impact: selection.measureFault(fault) }));
    if (impacts.length === 0) return undecided(noPeriod);

    // Of overlapping faults, only the last to end is followed by time to recover.
    const known = impacts.flatMap(({ fault, impact }) =>
      impact === null || (impact.isCut === true && impact.recoveryMs === 0)
        ? []
        : { ...impact, endMs: fault.toMs },
    );
    if (known.length === 0) return undecided(notMeasured);

    const longest = Math.max(
      ...known.map(({ recoveryMs, endMs }) => recoveryMs ?? Math.max(0, span.toMs - endMs)),
    );
    if (known.some(({ recoveryMs }) => recoveryMs === null)) {
      return compareLowerBound(limit, longest, "not all clients were served again");
    }
    if (known.some(({ isCut }) => isCut === true)) {
      return compareLowerBound(limit, longest, "not all clients were served before the next fault");
    }

    const unconfirmed = listUnconfirmedServices(history).find(
      (service) =>
        selection.isOwnService(service) && known.some(({ endMs }) => endMs === service.fromMs),
    );
    return compareRecovery(limit, longest, unconfirmed);
  }

  const figures = selection.measure(during);
  if (figures === null) return undecided(noPeriod);
  const { ok, fail, info, unsent, latency, stall } = figures;
  if (stall !== undefined && (metric === "availability" || metric === "outage")) {
    const field = metric === "outage" ? "longestOutageMs" : metric;
    if (isWithin(limit, stall[field]) !== isWithin(limit, figures[field]!)) {
      return undecided(`${notMeasured}: ${STALLED}`);
    }
  }
  if (metric === "availability" || metric === "outage") {
    const seen = metric === "outage" ? figures.longestOutageMs : figures.availability;
    const result = compare(
      { ...limit, f: `${limit.f}${nameKeys(figures.isPartial)}` },
      seen ?? notMeasured,
    );
    const worst = selection.measureWorstCase(during)[metric];
    const isUnearned = result.holds === true && !isWithin(limit, worst);
    return isUnearned
      ? undecided(
          `${describeValue(limit, worst, "possibly ")} (requests waited, and were not repeated at the nodes that served)`,
        )
      : result;
  }
  if (metric === "unsent") {
    if (unsent === null) {
      return undecided(`${notMeasured}: the history does not record when operations were due`);
    }
    if (f !== undefined) return undecided("unsent operations are counted only as reads and writes");
    const due = ok + fail + info + unsent;
    return compare(limit, due === 0 ? notMeasured : unsent / due);
  }
  if (metric === "throughput") return compare(limit, figures.throughput ?? notMeasured);
  if (latency === null) return undecided(`${notMeasured}: none succeeded or timed out`);

  const { ms, isLowerBound, hasFewSamples } = latency[metric];
  const result = isLowerBound
    ? compareLowerBound(limit, ms, "the slowest operations timed out")
    : compare(limit, ms);
  // A few slow operations refute a percentile, but a few fast ones do not confirm it.
  const isUnconfirmed = hasFewSamples && result.holds === true && metric.startsWith("p");
  return isUnconfirmed
    ? {
        ...result,
        holds: null,
        explanation: `${result.explanation}, but ${latency.samples} samples are too few to be sure`,
      }
    : result;
}

/**
 * Compares the time of recovery with its bound. A limit is undecided if it depends on whether
 * conflicts count as failures.
 */
function compareRecovery(
  limit: Limit,
  leastMs: number,
  unconfirmed: SlowService | undefined,
): LimitResult {
  const result = compare(limit, leastMs);
  if (unconfirmed === undefined) return result;

  const { node, kind, fromMs, toMs } = unconfirmed;
  const mostMs = toMs - fromMs;
  if (mostMs < leastMs) return result;

  const lack = `${node ?? "the cluster"} served no ${kind}`;
  if (result.holds === isWithin(limit, mostMs)) {
    return { ...result, explanation: `${result.explanation} (${lack})` };
  }
  return undecided(
    `${lack} for ${formatDuration(mostMs)} after the end of a fault, but it reported conflicts, which other clients may have caused`,
  );
}

function describeMetric({ metric, f, during }: Limit): string {
  const of = f === null ? "" : ` of ${f}`;
  let when: string;
  if (during === null) when = "";
  else if (during === "calm") when = " outside faults";
  else when = ` during ${during}`;

  return metric === "converges within"
    ? "time until the nodes agreed"
    : `${nameMetric(metric)}${of}${when}`;
}

function describeValue(limit: Limit, value: number, prefix = ""): string {
  const format = {
    ms: formatDuration,
    share: formatPercent,
    "per second": formatRate,
    count: formatNumber,
  };
  return `${describeMetric(limit)}: ${prefix}${format[METRICS[limit.metric]](value).replaceAll("\u00a0", " ")}`;
}

/**
 * The status of a verdict without its limits. A missed limit is a measurement, which a busy machine
 * or a short run may explain, and no proof.
 */
export const judgeWithoutLimits = ({ verdicts, expectedChecks }: RunVerdict): Validity =>
  worstValidity(
    verdicts.filter(({ checker, role }) => expectedChecks.includes(checker) && role !== "limit"),
  );
