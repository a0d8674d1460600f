/** Measures the metric of a limit in a run, and compares it with the bound. */

import { overlapsAny, faultIntervals, mergeIntervals } from "../../checker/run/fault-times.js";
import { measurePerformance as performanceOf } from "../../checker/run/performance.js";
import { quantile, sortNumbers } from "../../checker/quantile.js";
import type { History, Operation } from "../../checker/history/operation.js";
import type { Checker, RunVerdict } from "../../checker/judge.js";
import { listMainOperations } from "../../checker/run/run-record.js";
import { type Limit, METRICS, parseExpectation } from "../config/expectation.js";
import { readCheckerDetails } from "../report/findings.js";
import { formatNumber, formatDuration, formatPercent, formatRate } from "../report/chart/format.js";

interface LimitResult {
  /** null: the metric could not be measured. */
  readonly holds: boolean | null;
  /** In the unit of the bound; null: not measured. */
  readonly value: number | null;
  /** The measured value ("p99: 61 ms"), or why it could not be measured. */
  readonly explanation: string;
}

type Findings = Pick<RunVerdict, "verdicts" | "lostWrites">;

/** A checker that is named after the limit, such as "p99 < 50ms". @throws if the text is no limit */
export function createLimitChecker(text: string): Checker {
  const limit = parseExpectation(text);
  if (limit.kind !== "limit")
    throw new Error(limit.kind === "problem" ? limit.problem : `"${text}" is a claim, not a limit`);
  return {
    name: limit.text,
    check(history, found) {
      const { holds, value, explanation } = measureLimit(limit, history, found);
      const status = holds === null ? "unknown" : holds ? "valid" : "invalid";
      return {
        status,
        because: holds === false ? `${explanation}, expected ${limit.text}` : explanation,
        details: { value },
      };
    },
  };
}

function measureLimit(limit: Limit, history: History, verdict: Findings): LimitResult {
  if (limit.metric === "converges within") return measureConvergence(limit, verdict);
  const found = measureValue(limit, history, verdict);
  if (typeof found === "string") return { holds: null, value: null, explanation: found };
  return { holds: isWithin(limit, found), value: found, explanation: describeValue(limit, found) };
}

/** Replicas are read in rounds, so they agreed at some time between the last round that differed and the next one. */
function measureConvergence(limit: Limit, verdict: Findings): LimitResult {
  const { timeToAgreeMs: value = null, differedForMs = 0 } = readCheckerDetails(verdict).converges ?? {};
  if (value !== null && (isWithin(limit, value) || !isWithin(limit, differedForMs)))
    return { holds: isWithin(limit, value), value, explanation: describeValue(limit, value) };
  const differed = `the replicas still differed after ${formatDuration(differedForMs)}`;
  if (!isWithin(limit, differedForMs)) return { holds: false, value: null, explanation: differed };
  const explanation =
    value === null
      ? "the replicas were not seen to agree"
      : `the replicas were first seen to agree after ${formatDuration(value)}`;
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

/** Returns the value in the unit of the bound, or why it could not be measured. */
function measureValue(limit: Limit, history: History, verdict: Findings): number | string {
  const { fresh } = readCheckerDetails(verdict);
  const { metric } = limit;
  if (metric === "stale reads") return fresh?.share ?? "no read could be judged";
  if (metric === "staleness") {
    return fresh === null || fresh.reads === 0 ? "no read could be judged" : (fresh.staleForMs?.max ?? 0);
  }
  if (metric === "lost writes" || metric === "converges within") {
    if (verdict.lostWrites === null) return "lost writes were not measured";
    const least = verdict.lostWrites.count;
    const most = least + verdict.lostWrites.possibly;
    return isWithin(limit, least) === isWithin(limit, most)
      ? least
      : `${least} to ${most} lost writes (${most - least} disappeared in later reads, but were overwritten at the end)`;
  }
  return measureOperations(limit, metric, history);
}

type Statistic = Exclude<Limit["metric"], "stale reads" | "staleness" | "converges within" | "lost writes">;

function measureOperations(limit: Limit, metric: Statistic, history: History): number | string {
  const operations = selectOperations(limit, history);
  if (typeof operations === "string") return operations;
  const part = performanceOf({ faults: history.faults, events: history.events, operations });
  if (metric === "throughput") return part.rate;
  if (metric === "outage") return part.longestOutageMs;
  if (metric === "availability") return operations.length === 0 ? "no operation was under way" : part.availability;
  const latencies = sortNumbers(listLatencies(operations));
  if (latencies.length === 0) return "no operation succeeded";
  if (metric === "mean") return latencies.reduce((sum, ms) => sum + ms, 0) / latencies.length;
  return quantile(latencies, { p50: 0.5, p95: 0.95, p99: 0.99, max: 1 }[metric]);
}

/** Selects the operations of the limit's kind that were in progress during its period. */
function selectOperations({ f, during }: Limit, history: History): readonly Operation[] | string {
  const ofKind = listMainOperations(history).filter((op) => f === null || op.f === f);
  if (during === null) return ofKind;
  const end = ofKind.reduce((latest, op) => Math.max(latest, op.invokedTime, op.completedTime ?? 0), 0);
  const faults = history.faults.filter((event) => during === "faults" || during === "calm" || event.f === during);
  const spans = mergeIntervals(faultIntervals(faults, end, ({ time }) => time));
  if (during !== "calm" && spans.length === 0) return `there was no ${during === "faults" ? "fault" : during}`;
  const underFault = (op: Operation): boolean => overlapsAny(spans, op.invokedTime, op.completedTime ?? end);
  return ofKind.filter((op) => underFault(op) !== (during === "calm"));
}

const listLatencies = (operations: readonly Operation[]): readonly number[] =>
  operations.flatMap(({ type, completedTime, invokedTime }) =>
    type === "ok" && completedTime !== null ? [(completedTime - invokedTime) / 1e6] : [],
  );

function describeValue({ metric, f, during }: Limit, value: number): string {
  const shown = {
    ms: () => formatDuration(value),
    share: () => formatPercent(value),
    "per second": () => formatRate(value),
    count: () => formatNumber(value),
  }[METRICS[metric]]();
  const of = f === null ? "" : ` of ${f}`;
  const when = during === null ? "" : during === "calm" ? " outside faults" : ` during ${during}`;
  const what = metric === "converges within" ? "time until the replicas agreed" : metric;
  return `${what}${of}${when}: ${shown.replaceAll("\u00a0", " ")}`;
}
