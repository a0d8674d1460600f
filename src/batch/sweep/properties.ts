/**
 * Joins the scorecards of the runs of each setting, and adds what no run can show: whether the
 * setting guarantees a property.
 */

import { formatPercent } from "../../../checker/base/text.js";
import { parseExpectation } from "../../core/expectation.js";
import type { Guarantees } from "../../core/guarantees.js";
import { joinScores, LOST, type Score, STALE } from "../../diagnosis/scorecard.js";
import type { MeasuredRun } from "./figures.js";
import type { SweepPlan, SweepTask } from "./sweep-plan.js";

/**
 * A row of the scorecard, for all runs of a setting. Here `isExpected` means that a setting needs
 * the property to be recommended.
 */
export interface Property extends Score {
  /** "met" is for a limit on speed or availability, which only a measurement can decide. */
  readonly state: "guaranteed" | "violated" | "not seen" | "met" | "not measured";
  /** Why it is guaranteed; null if it is not. */
  readonly guarantee: string | null;
  /** A run that violates the property, with its folder within `runs/` if it has one. */
  readonly example: (SweepTask & { readonly dir: string | null }) | null;
}

/** What a row is about. The name of a limit is the text of the user. */
type Subject = Pick<Score, "name" | "checker">;

export interface SettingRuns {
  readonly runs: readonly MeasuredRun[];
  /** What the setting guarantees under each choice of faults. */
  readonly guarantees: readonly Guarantees[];
}

/** Returns the properties of each setting. All get the same ones, in the same order. */
export function judgeProperties(
  plan: SweepPlan,
  settings: readonly SettingRuns[],
): readonly (readonly Property[])[] {
  const rows = settings.flatMap(({ runs }) => runs.flatMap(({ scorecard }) => scorecard));
  const expected = listExpected(plan, rows);

  // A weaker model that only some settings promise was not checked for the others.
  const compared = rows.filter(
    ({ name, checker }) =>
      checker !== "consistency" || name === "linearizable" || expected.includes(name),
  );
  const names = [...new Set([...compared.map(({ name }) => name), ...expected])];

  const findRow = (name: string): Subject => rows.find((row) => row.name === name) ?? { name };

  // A promise that one setting broke is worth nothing for the others.
  const broken = settings.flatMap((setting) =>
    names
      .filter((name) => setting.runs.some((run) => violates(run, name)))
      .map((name) => findGuarantee(findRow(name), setting)),
  );

  return settings.map((setting) =>
    names.map((name) => {
      const guarantee = findGuarantee(findRow(name), setting);
      const property = judgeProperty(name, setting, broken.includes(guarantee) ? null : guarantee);
      return { ...property, checker: findRow(name).checker, isExpected: expected.includes(name) };
    }),
  );
}

/**
 * Lists the properties that a setting needs to be recommended. Without `--expect`, each run expects
 * what its setting promises. All settings are then measured by stale reads and lost writes, and by
 * the check of their workload unless that has registers.
 */
function listExpected(plan: SweepPlan, rows: readonly Score[]): readonly string[] {
  const hasRegisters = rows.some(({ name }) => name === STALE);
  const isNeeded = ({ name, checker, isExpected }: Score): boolean => {
    if (plan.fixed["expect"] !== undefined) return isExpected;
    if (name === STALE || name === LOST) return true;
    return isExpected && checker !== "converges" && !(hasRegisters && isModel(checker));
  };

  const names = rows.filter(isNeeded).map(({ name }) => name);
  return names.length === 0 ? [LOST] : names;
}

const violates = ({ scorecard }: MeasuredRun, name: string): boolean =>
  scorecard.some((row) => row.name === name && row.status === "invalid");

const countOperations = ({ read, write }: MeasuredRun): number =>
  (read?.ok ?? 0) + (write?.ok ?? 0);

function judgeProperty(name: string, { runs }: SettingRuns, guarantee: string | null): Property {
  const score = joinScores(
    name,
    runs.filter((run) => !run.isPartial || violates(run, name)).map(({ scorecard }) => scorecard),
  );

  // The report of the shortest run is the easiest to read, and the quickest to write.
  const violating = runs
    .filter((run) => violates(run, name))
    .sort((a, b) => countOperations(a) - countOperations(b));
  const run = violating.find(({ dir }) => dir !== null) ?? violating[0];
  if (run !== undefined) {
    const example = { setting: run.setting, repeat: run.repeat, dir: run.dir };
    return { ...score, state: "violated", guarantee: null, example };
  }

  let state: Property["state"] = "not seen";
  if (guarantee !== null) state = "guaranteed";
  else if (score.status !== "valid") state = "not measured";
  else if (findNeeded(score) === "limit") state = "met";

  return { ...score, state, guarantee, example: null };
}

/** Whether a setting has violated something that it needs to be recommended. */
export const missesGoal = (properties: readonly Property[]): boolean =>
  properties.some(({ isExpected, state }) => isExpected && state === "violated");

/** Walks are worth their time while a setting may be recommended, or has a "yes" to refute. */
export const needsWalks = (properties: readonly Property[]): boolean =>
  !missesGoal(properties) ||
  properties.some(({ status, count }) => status === "valid" && count === undefined);

/**
 * What the runs showed. Stale reads are a share, because the settings may have answered different
 * numbers of reads. They stay a number if all of them came outside the trials.
 */
export const formatProperty = (property: Property): string =>
  property.name === STALE && property.among
    ? formatPercent(measureHarm(property))
    : property.answer;

/** The share of stale reads, or the number of lost writes. It is 0 for other properties. */
export const measureHarm = ({ name, count = 0, among, total = 1 }: Property): number => {
  if (name !== STALE) return count;
  return among ? among / total : 0;
};

/** What theory guarantees, in the words of `--expect`. Linearizability includes the others. */
export function formatGuarantees(properties: readonly Property[]): string {
  const guaranteed = properties.filter(({ guarantee }) => guarantee !== null);
  const words = new Set(guaranteed.map(findNeeded));
  return words.has("linearizable") ? "linearizable" : [...words].join(", ") || "nothing";
}

/** Returns why the setting guarantees the property under each choice of faults, or else null. */
function findGuarantee(subject: Subject, { guarantees, runs }: SettingRuns): string | null {
  // A definition makes the same promise for all settings, so each must at least have been tried.
  if (runs.length === 0) return null;

  const needed = findNeeded(subject);
  if (needed === null || needed === "limit") return null;

  const reasons = guarantees.map((one) => one[needed]);
  return reasons.includes(undefined) ? null : (reasons[0] ?? null);
}

/**
 * Returns the guarantee that implies a property, "limit" if a measurement is enough, or null if
 * kvtest knows no such guarantee.
 */
function findNeeded({
  name,
  checker,
}: Subject): "fresh" | "durable" | "linearizable" | "limit" | null {
  if (name === STALE) return "fresh";
  if (name === LOST) return "durable";

  const expected = parseExpectation(name);
  if (expected.kind === "limit") {
    if (expected.metric === "lost writes") return "durable";
    const isAboutStaleness = expected.metric === "stale reads" || expected.metric === "staleness";
    return isAboutStaleness && expected.bound === 0 ? "fresh" : "limit";
  }

  // Linearizability implies every model of registers.
  return isModel(checker) ? "linearizable" : null;
}

/** Whether a checker decides consistency models of registers. */
const isModel = (checker: Score["checker"]): boolean =>
  checker === "linearizable" || checker === "consistency";
