/**
 * What is kept of a rerun: whether it refuted an expectation, and the violation in words and as a
 * drawing.
 */

import { isObject } from "../../../checker/base/json.js";
import { wrap } from "../../../checker/base/text.js";
import type { CheckerName } from "../../../checker/checker-names.js";
import { findDetails } from "../../../checker/checks.js";
import type { RunVerdict } from "../../../checker/judge.js";
import { listTrials } from "../../../checker/run/run-record.js";
import type { Reached } from "../../../checker/run/situation-count.js";
import { describeExample, describeRest, drawFinding } from "../../diagnosis/diagnosis-text.js";
import { escapeInvisible } from "../../diagnosis/format.js";
import { findReached } from "../../diagnosis/outline.js";
import { explainPattern } from "../../diagnosis/patterns.js";
import { diagnose, type Violation } from "../../diagnosis/violations.js";
import type { JudgedHistory } from "../../run/result.js";

export interface FoundViolation {
  /** The checker that found it. */
  readonly checker: CheckerName;
  /** The kind of the violation, such as "not serializable: write skew". */
  readonly title: string;
  /** Its kind, such as "lost write", and then those that followed from it in this history. */
  readonly symptoms: readonly string[];
  readonly cause: string;
  readonly picture: readonly string[];
  /** Index of the trial in which it showed. */
  readonly trial: number;
  /** For each operation of the counterexample, the id of the last fault that began before it. */
  readonly lastFaults?: readonly string[];
}

export interface RunOutcome extends Pick<RunVerdict, "status" | "because"> {
  /** There is one violation for each distinct defect. */
  readonly violations: readonly FoundViolation[];
  /** The kinds of faults that were injected, and never took effect. */
  readonly idle: readonly string[];
  /** Whether a takeover or another situation is all that keeps the run from passing. */
  readonly lacksOnlyAims: boolean;
  /** Null if there were no faults. */
  readonly reached: Reached | null;
}

const PICTURE_COLUMNS = 80;

/** Formats a violation for the terminal, followed by an empty line. */
export const formatFound = ({ cause, picture }: FoundViolation): readonly string[] =>
  [wrap(cause, PICTURE_COLUMNS), picture]
    .filter((lines) => lines.length > 0)
    .flatMap((lines) => [...lines.map(escapeInvisible), ""]);

export function summarizeOutcome(run: JudgedHistory): RunOutcome {
  const { history, verdict } = run;
  const listKinds = (isEffective: boolean): readonly string[] =>
    history.faults
      .filter(({ value }) => isObject(value) && value["effective"] === isEffective)
      .map(({ f }) => f);
  const effective = listKinds(true);
  const open = verdict.verdicts.filter(
    ({ status, checker }) => status !== "valid" && verdict.expectedChecks.includes(checker),
  );

  return {
    status: verdict.status,
    because: verdict.because,
    violations: describeViolations(run),
    idle: listKinds(false).filter((kind) => !effective.includes(kind)),
    lacksOnlyAims: open.length === 1 && findDetails(open, "completed")?.hasMissedAim === true,
    reached: findReached([verdict]),
  };
}

function describeViolations({
  history,
  verdict,
  config,
}: JudgedHistory): readonly FoundViolation[] {
  if (verdict.status !== "invalid") return [];

  // A violation without a time is about the whole run, and so shows in the last trial.
  const findTrial = ({ time }: Violation): number =>
    Math.max(
      0,
      listTrials(history).findLastIndex(({ fromMs }) => time === 0 || fromMs <= time / 1e6),
    );

  const findLastFault = (operation: number): string | undefined =>
    history.faults.findLast(({ phase, index }) => phase === "begin" && index < operation)?.fault;

  const { violations, symptoms } = diagnose({ history, verdict, config });
  return violations.map(({ violation, picture, story }, i) => ({
    checker: violation.checker,
    // Findings are grouped by title, so the title must not depend on the counts of one run.
    title: explainPattern(violation.pattern).title,
    symptoms: [...symptoms[i]!],
    cause: `${describeExample(violation)} ${describeRest(violation)}`,
    picture: [...drawFinding({ violation, picture, story }, PICTURE_COLUMNS)],
    trial: findTrial(violation),
    lastFaults: [...new Set(violation.operations.flatMap((one) => findLastFault(one) ?? []))],
  }));
}
