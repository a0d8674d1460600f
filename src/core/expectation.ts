/**
 * Parses `--expect`, and `expect` in a suite: checks ("converges"), models ("serializable") and
 * limits ("p99 < 50ms during partition").
 */

import { CONSISTENCY_NAMES, parseConsistencyName } from "../../checker/consistency/models.js";
import { levelNamed } from "../../checker/isolation/levels.js";
import { CHECK_NAMES, type CheckName } from "../../checker/judge.js";
import type { OperationKind } from "../../checker/run/performance-details.js";
import { FAULT_KINDS } from "../../nemesis/fault-kinds.js";
import { spell } from "./option.js";

const COMPARISONS = ["<=", ">=", "<", ">", "="] as const;

/** What can be limited, with the unit of `Limit.bound`. */
export const METRICS = {
  p50: "ms",
  p95: "ms",
  p99: "ms",
  max: "ms",
  mean: "ms",
  /** Share of all reads, 0 to 1. */
  "stale reads": "share",
  /** Share of all reads that missed only what another read had returned. */
  inversions: "share",
  /** For the stalest read: how long its value had been overwritten. */
  staleness: "ms",
  /** Share of the time in which some node served. */
  availability: "share",
  /** Successful operations per second. */
  throughput: "per second",
  /** The longest period in which no node served. */
  outage: "ms",
  /** The longest time from the end of a fault until all clients were served. */
  recovery: "ms",
  /** Share of the operations that were due but had no free client. */
  unsent: "share",
  /** Acknowledged writes that are missing on all replicas. */
  "lost writes": "count",
  /** Time from the last fault or write until all replicas agree. */
  "converges within": "ms",
} as const;
type Metric = keyof typeof METRICS;

/** A bound on a measurement, such as "p99 < 50ms". */
export interface Limit {
  readonly kind: "limit";
  readonly text: string;
  readonly metric: Metric;
  /**
   * "read", "write" (all that can change something) or the name of another operation; null: reads
   * and writes each.
   */
  readonly f: string | null;
  readonly comparison: (typeof COMPARISONS)[number];
  readonly bound: number;
  /**
   * Restricts the limit to the time of a fault kind, of any fault ("faults") or of none ("calm");
   * null: the whole run.
   */
  readonly during: string | null;
}

interface CheckExpectation {
  readonly kind: "check";
  readonly text: string;
  readonly check: CheckName;
  /**
   * With the check "consistency": the model or isolation level that is required, such as "causal".
   */
  readonly model?: string;
}

export type Expectation = CheckExpectation | Limit;

/**
 * Metrics that have one value for the whole run, with the kind of operation that they are about.
 */
const METRICS_OF_RUN: { readonly [metric in Metric]?: OperationKind } = {
  "stale reads": "read",
  inversions: "read",
  staleness: "read",
  "lost writes": "write",
  "converges within": "write",
};

/** METRIC [of OPERATION] COMPARISON AMOUNT UNIT [during|outside FAULT] */
const LIMIT =
  /^([a-z][a-z0-9 ]*?)(?: of ([\w-]+))? ?(<=|>=|<|>|=) ?([\d.]+) ?([a-z%/ ]*?)(?: (during|outside) ([\w-]+))?$/;

const LIMIT_EXAMPLES =
  'such as "linearizable", "converges within 5s", "stale reads < 1 %", "p99 < 50ms during partition", "p95 of reads < 20 ms", "availability > 99 % during faults", "throughput > 200/s", "downtime < 2s", "lost writes = 0"';

/** Parses one expectation. A wrong text gives a `problem` that says what is wrong with it. */
export function parseExpectation(
  text: string,
): Expectation | { readonly kind: "problem"; readonly problem: string } {
  const words = text.trim().replace(/\s+/g, " ");
  const check = CHECK_NAMES.find((checkName) => checkName === words);
  if (check !== undefined) return { kind: "check", text: words, check };
  if (parseConsistencyName(words).kind !== "problem" || levelNamed(words).kind !== "unknown") {
    return { kind: "check", text: words, check: "consistency", model: words };
  }

  const problem = (why: string) => ({
    kind: "problem" as const,
    problem: `${JSON.stringify(text)}: ${why}`,
  });

  const within = /^converges within (.+)$/.exec(words);
  const match = LIMIT.exec(within === null ? words : `converges within <= ${within[1]}`);
  if (match === null) {
    return problem(
      `expected a check (${[...new Set([...CHECK_NAMES, ...CONSISTENCY_NAMES])].join(", ")}), an isolation level such as serializable or snapshot-isolation, or a limit, ${LIMIT_EXAMPLES}`,
    );
  }

  const [, name = "", operation, comparison = "<", amount = "", unit = "", when, whichFault] =
    match;

  const metric = findMetric(name);
  if (metric === null) {
    return problem(
      `unknown metric "${name}" (expected one of ${METRIC_KEYS.map(nameMetric).join(", ")})`,
    );
  }
  const bound = parseAmount(Number(amount), unit, METRICS[metric]);
  if (bound === null) {
    return problem(`invalid limit "${amount}${unit}" (expected ${UNITS[METRICS[metric]]})`);
  }

  let during: string | null;
  if (when === undefined) during = null;
  else if (when === "outside") during = "calm";
  else during = parseFaultKind(whichFault ?? "");

  if (when === "outside" && whichFault !== "faults") {
    return problem(`invalid period "outside ${whichFault}" (expected "outside faults")`);
  }
  if (when !== undefined && during === null) {
    return problem(
      `invalid period "during ${whichFault}" (expected during faults, outside faults, or during ${FAULT_KINDS.join(", ")})`,
    );
  }
  if (during !== null && metric in METRICS_OF_RUN) {
    return problem(`"${name}" is measured over the whole run and cannot be limited to a period`);
  }
  if (metric === "recovery" && during === "calm") {
    return problem('"recovery" is measured after faults, not outside them');
  }

  let f: string | null;
  if (operation === undefined) f = null;
  else if (operation === "cas") f = operation;
  else f = operation.replace(/s$/, "");

  const only = METRICS_OF_RUN[metric];
  if (f !== null && only !== undefined && f !== only) {
    return problem(
      `invalid operations "of ${operation}" (expected "of ${only}s" or nothing: "${name}" is about them)`,
    );
  }
  return {
    kind: "limit",
    text: words,
    metric,
    f,
    comparison: COMPARISONS.find((known) => known === comparison) ?? "<",
    bound,
    during,
  };
}

export interface Expected {
  /** The checks that decide the verdict, besides the limits. */
  readonly expectedChecks: readonly CheckName[];
  /**
   * Models of registers, or isolation levels. Whether the workload has them is not checked here.
   */
  readonly models: readonly string[];
  readonly limits: readonly string[];
}

/**
 * Parses the value of `--expect`, and adds what is wrong with it to `problems`. With `hasLevels`, a
 * model is taken for an isolation level.
 */
export function readExpected(text: string, hasLevels: boolean, problems: string[]): Expected {
  const expectations = text.split(",").flatMap((part) => {
    const expectation = parseExpectation(part);
    if (expectation.kind !== "problem") return expectation;
    problems.push(`${spell("expect")} ${expectation.problem}`);
    return [];
  });

  const expectedChecks = expectations.flatMap((expectation): CheckName | [] => {
    if (expectation.kind === "limit") {
      return expectation.metric === "converges within" ? "converges" : [];
    }
    return hasLevels && expectation.model !== undefined ? "isolation" : expectation.check;
  });
  return {
    expectedChecks: [...new Set(expectedChecks)],
    models: expectations.flatMap((expectation) =>
      expectation.kind === "check" ? (expectation.model ?? []) : [],
    ),
    limits: expectations.flatMap((expectation) =>
      expectation.kind === "limit" ? expectation.text : [],
    ),
  };
}

/** The metric with this name, or null. "p99 latency" means the same as "p99". */
/** An outage is a time in which nodes are away, so users read another word for one without service. */
export const nameMetric = (metric: Metric): string => (metric === "outage" ? "downtime" : metric);

/** The keys of a constant table. */
const METRIC_KEYS = Object.keys(METRICS) as readonly Metric[];

const findMetric = (name: string): Metric | null =>
  METRIC_KEYS.find((metric) => [metric, nameMetric(metric), `${metric} latency`].includes(name)) ??
  null;

const UNITS = {
  ms: "a time, such as 50ms, 1.5s or 2m",
  share: "a share, such as 1 %",
  "per second": "a rate, such as 200/s",
  count: "an integer",
} as const;

/** Converts an amount to the unit of `Limit.bound`. Returns null if it does not suit the metric. */
function parseAmount(
  amount: number,
  unit: string,
  wanted: (typeof METRICS)[Metric],
): number | null {
  const compact = unit.replaceAll(" ", "");
  if (!Number.isFinite(amount)) return null;

  if (wanted === "ms") {
    const factor = { ms: 1, s: 1000, m: 60_000 }[compact];
    return factor === undefined ? null : amount * factor;
  }
  if (wanted === "share") return compact === "%" && amount <= 100 ? amount / 100 : null;
  if (wanted === "per second") return ["/s", "ops/s", ""].includes(compact) ? amount : null;
  return compact === "" && Number.isInteger(amount) ? amount : null;
}

const parseFaultKind = (name: string): string | null =>
  name === "faults" || name === "fault"
    ? "faults"
    : (FAULT_KINDS.find((kind) => kind === name || `${kind}s` === name) ?? null);

/** The longest time that these limits allow for any of the metrics, ms; null: none is about them. */
export function findLongestLimit(
  limits: readonly string[],
  metrics: readonly Metric[],
): number | null {
  const bounds = limits
    .map(parseExpectation)
    .flatMap((one) => (one.kind === "limit" && metrics.includes(one.metric) ? one.bound : []));
  return bounds.length === 0 ? null : Math.max(...bounds);
}

export const findConvergenceLimit = (limits: readonly string[]): number | null =>
  findLongestLimit(limits, ["converges within"]);

/** Whether the expectation is a limit that says something only under a steady load, as on latency. */
export function needsLoad(text: string): boolean {
  const parsed = parseExpectation(text);
  return parsed.kind === "limit" && !["lost writes", "converges within"].includes(parsed.metric);
}
