/**
 * Decides for each setting of a sweep whether a property is guaranteed, was violated, or was only
 * not seen.
 */

import {
  formatCount,
  formatDuration,
  formatNumber,
  formatPercent,
} from "../../../checker/base/text.js";
import { parseConsistencyName } from "../../../checker/consistency/models.js";
import { describeLostWrites } from "../../../checker/run/lost-writes.js";
import { parseExpectation } from "../../core/expectation.js";
import type { Guarantees } from "../../core/guarantees.js";
import type { MeasuredRun } from "./figures.js";
import type { SweepPlan, SweepTask } from "./sweep-plan.js";

export const STALE = "stale reads";
export const LOST = "lost writes";

export interface Property {
  /**
   * `stale reads`, `lost writes`, or what a run checked, such as `linearizable` or `p99 < 50ms`.
   */
  readonly name: string;
  /** Whether the recommended setting must have it. */
  readonly isExpected: boolean;
  /** met: a limit on speed or availability, which only a measurement can decide. */
  readonly state: "guaranteed" | "violated" | "not seen" | "met" | "not measured";
  /** Such as `not seen in 4,120 reads`, or `12.4 % of reads`. */
  readonly text: string;
  /** Why it is guaranteed, or more about what was seen. May be empty. */
  readonly detail: string;
  /**
   * The share of stale reads, or the number of lost writes; null for other properties, and if it
   * was not measured.
   */
  readonly amount: number | null;
  /** A run that violates it. `dir`: its folder within `runs/`, if it has one. */
  readonly example: (SweepTask & { readonly dir: string | null }) | null;
}

export interface SettingRuns {
  readonly runs: readonly MeasuredRun[];
  /** One for each choice of faults. */
  readonly guarantees: readonly Guarantees[];
}

/** What the runs of a setting show of a property. */
interface Evidence extends Pick<Property, "name" | "isExpected" | "amount" | "detail"> {
  readonly violating: readonly MeasuredRun[];
  /** Describes the violations. */
  readonly found: string;
  /** What was checked, such as `4,120 reads`; null: nothing. */
  readonly checked: string | null;
  /** What would guarantee it. "limit": a measurement is enough. Null: nothing that kvtest knows. */
  readonly needs: "fresh" | "durable" | "linearizable" | "limit" | null;
}

/** All settings get the same properties, in the same order. */
export function judgeProperties(
  plan: SweepPlan,
  settings: readonly SettingRuns[],
): readonly (readonly Property[])[] {
  const all = settings.flatMap(({ runs }) => runs);
  const isDefault = plan.fixed["expect"] === undefined;
  const hasRegisters = all.some(({ stale }) => stale !== null);
  const checks = new Map<string, boolean>();
  for (const { name, checker, isClaimed } of all.flatMap((run) => run.checks)) {
    // Other workloads than registers have no stale reads, but a check of their own.
    const isBuiltIn = ["linearizable", "consistency", "converges", "durable"].includes(checker);
    const isExpected =
      isClaimed && (!isDefault || !isBuiltIn || (!hasRegisters && checker !== "converges"));
    const isViolated = all.some((run) =>
      run.checks.some((one) => one.name === name && one.status === "invalid"),
    );
    if (isExpected || checker === "linearizable" || (checker === "converges" && isViolated)) {
      checks.set(name, isExpected || checks.get(name) === true);
    }
  }
  const hasLosses = hasRegisters || checks.size === 0 || all.some(({ lost }) => lost !== null);
  const evidence = settings.map(({ runs }) => [
    ...(hasRegisters ? [collectStaleReads(runs, isDefault)] : []),
    ...(hasLosses ? [collectLostWrites(runs, isDefault)] : []),
    ...[...checks]
      .filter(([name]) => name !== STALE && name !== LOST)
      .map(([name, isExpected]) => collectChecks(runs, name, isExpected)),
  ]);
  const reasonOf = ({ needs }: Evidence, i: number): string | null => {
    const reasons = settings[i]!.guarantees.map((one) =>
      needs === null || needs === "limit" ? undefined : one[needs],
    );
    return reasons.includes(undefined) ? null : (reasons[0] ?? null);
  };
  // A promise that one setting broke is worth nothing for the others.
  const broken = new Set(
    evidence.flatMap((own, i) =>
      own.filter(({ violating }) => violating.length > 0).map((one) => reasonOf(one, i)),
    ),
  );
  return evidence.map((own, i) =>
    own.map((one) => judgeProperty(one, broken.has(reasonOf(one, i)) ? null : reasonOf(one, i))),
  );
}

function judgeProperty(evidence: Evidence, guarantee: string | null): Property {
  const { name, isExpected, amount, detail, violating, found, checked, needs } = evidence;
  const common = { name, isExpected, amount, detail, example: null };
  const run = violating.find(({ dir }) => dir !== null) ?? violating[0];
  if (run !== undefined) {
    return {
      ...common,
      state: "violated",
      text: found,
      example: { setting: run.setting, repeat: run.repeat, dir: run.dir },
    };
  }
  const promise = name === STALE || name === LOST ? "ruled out" : "guaranteed";
  if (guarantee !== null) {
    return { ...common, state: "guaranteed", text: promise, detail: guarantee };
  }
  if (checked === null) return { ...common, state: "not measured", text: "not measured" };
  if (needs === "limit") return { ...common, state: "met", text: `met in ${checked}` };
  return { ...common, state: "not seen", text: `not seen in ${checked}` };
}

const sum = (values: readonly number[]): number =>
  values.reduce((total, value) => total + value, 0);

function collectStaleReads(runs: readonly MeasuredRun[], isExpected: boolean): Evidence {
  const all = runs.flatMap(({ stale }) => stale ?? []);
  const reads = sum(all.map((one) => one.reads));
  const count = sum(all.map((one) => one.count));
  const inversions = sum(all.map((one) => one.inversions));
  const maxMs = Math.max(0, ...all.map((one) => one.maxMs ?? 0));
  let detail = "";
  if (count > 0) {
    detail = `${formatNumber(count)} of ${formatNumber(reads)}, up to ${formatDuration(maxMs)} out of date`;
  } else if (inversions > 0) {
    detail = `but ${formatCount(inversions, "read")} missed a write in progress that another read had returned`;
  }

  return {
    name: STALE,
    isExpected,
    needs: "fresh",
    amount: reads === 0 ? null : count / reads,
    violating: runs.filter(({ stale }) => (stale?.count ?? 0) > 0),
    found: `${formatPercent(count / Math.max(1, reads))} of reads`,
    checked: reads === 0 ? null : formatCount(reads, "read"),
    detail,
  };
}

function collectLostWrites(runs: readonly MeasuredRun[], isExpected: boolean): Evidence {
  const measured = runs.filter(({ lost }) => lost !== null);
  const count = sum(measured.map(({ lost }) => lost!.count));
  const possibly = sum(measured.map(({ lost }) => lost!.possibly));
  const writes = sum(measured.map(({ write }) => write?.ok ?? 0));
  let detail: string;
  if (possibly === 0) detail = "";
  else if (count > 0) detail = `${formatNumber(possibly)} more may be lost`;
  else detail = describeLostWrites({ count, possibly });

  return {
    name: LOST,
    isExpected,
    needs: "durable",
    amount: measured.length === 0 ? null : count,
    violating: measured.filter(({ lost }) => lost!.count > 0),
    found: formatCount(count, "write"),
    checked: writes === 0 ? null : formatCount(writes, "write"),
    detail,
  };
}

function collectChecks(runs: readonly MeasuredRun[], name: string, isExpected: boolean): Evidence {
  const checkOf = ({ checks }: MeasuredRun) => checks.find((one) => one.name === name);
  const violating = runs.filter((run) => checkOf(run)?.status === "invalid");
  const valid = runs.filter((run) => checkOf(run)?.status === "valid");
  const operations = sum(valid.map(({ read, write }) => (read?.ok ?? 0) + (write?.ok ?? 0)));
  const [first] =
    violating.length > 0 ? violating : runs.filter((run) => checkOf(run)?.status === "unknown");
  return {
    name,
    isExpected,
    needs: findNeeded(name),
    amount: null,
    violating,
    found: `violated in ${violating.length} of ${formatCount(runs.length, "run")}`,
    // A run that could not be decided may hide a violation.
    checked:
      runs.length === 0 || valid.length < runs.length ? null : formatCount(operations, "operation"),
    detail: first === undefined ? "" : checkOf(first)!.because,
  };
}

function findNeeded(name: string): Evidence["needs"] {
  const expected = parseExpectation(name);
  if (expected.kind === "limit") {
    if (expected.metric === "lost writes") return "durable";
    const isAboutStaleness = expected.metric === "stale reads" || expected.metric === "staleness";
    return isAboutStaleness && expected.bound === 0 ? "fresh" : "limit";
  }
  if (name === "fresh" || name === "durable") return name;
  // Linearizability implies every model of registers.
  return name.split(", ").every((model) => parseConsistencyName(model).kind !== "problem")
    ? "linearizable"
    : null;
}
