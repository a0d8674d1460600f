/** The result of a test of a suite, from its attempts. Pure. */

import { formatCount } from "../../../checker/base/text.js";
import { NOT_MEASURED, type Result } from "../../result/diagnosis/result.js";
import { describeOutline, listExcuses, listLogged, type TestResult } from "./test-result.js";

export const STATUSES = { pass: "valid", fail: "invalid", unknown: "unknown" } as const;
const MARKS = { pass: "pass", fail: "FAIL", unknown: "UNKNOWN" } as const;

const ANY_DEFECT =
  "This test passes with any defect, and stops at the first. To accept only this one and search on, list it under known in place of expected.";

/** Such as `1 new defect, 2 known`. Returns null unless a violation has failed a test that has known defects. */
export function countNewAndKnown({ outcome, attempts }: TestResult): string | null {
  const { outline: { known = [] } = {}, verdict, defects } = attempts.at(-1)!;
  if (outcome !== "fail" || verdict !== "invalid" || known.length === 0) return null;

  const shown = known.filter(({ count }) => count > 0).length;
  return `${formatCount(defects.length, "new defect")}, ${shown} known`;
}

/** The last attempt decides. A retry takes back neither what was logged nor what was excused before. */
export function describeTest(test: TestResult): Result {
  const { name, outcome, because, expected, flaky, attempts } = test;
  const attempt = attempts.at(-1)!;
  const { outline, verdict, defects, violations } = attempt;
  const isViolation = outcome === "fail" && verdict === "invalid";
  const isAnyDefect = expected === "invalid" && outcome === "pass" && verdict === "invalid";
  const lastNotPassed = attempts.findLast((one) => one.outcome !== "pass");

  // A suite may accept an unknown verdict as a pass. The reason is then shown, because the database has
  // not really passed.
  const isPlainPass = outcome === "pass" && !flaky && outline?.reason === "";
  const novelty = countNewAndKnown(test);
  const isUnmeasured = defects.some(({ baseline, rerun }) => !baseline && rerun !== null);
  const step = (outline ?? attempt).nextStep;
  const ofVerdict = step ? { step } : null;
  return {
    status: STATUSES[outcome],
    mark: flaky ? "FLAKY" : MARKS[outcome],
    subject: outline ? `${name} (${outline.subject})` : name,
    title: outline ? `${describeOutline(test, outline)}${novelty ? ` (${novelty})` : ""}` : "",
    verdict,
    reason: isViolation || isPlainPass ? "" : outline?.reason || because,
    defects,
    violations,
    outline: {
      ...outline,
      excuses: listExcuses(attempts),
      notes: [...(outline?.notes ?? []), ...(isAnyDefect ? [ANY_DEFECT] : [])],
    },
    logged: listLogged(attempts),
    advice: isViolation && isUnmeasured ? { text: NOT_MEASURED } : ofVerdict,
    // For a test that has passed, the page of its suite is enough.
    dir: outcome === "pass" ? null : (defects[0]?.dir ?? attempt.dir),
    command: lastNotPassed?.command ?? null,
    test: {
      because,
      flaky: flaky
        ? `It passed only at attempt ${attempts.length}. Before: ${lastNotPassed?.because}`
        : "",
      canAccept: isViolation && expected === "valid" && defects.length > 0,
    },
  };
}
