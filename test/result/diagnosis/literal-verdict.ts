/** Verdicts in which a test writes only the fields that matter to it. */

import type { CheckerName } from "../../../checker/checker-names.js";
import type { RunVerdict } from "../../../checker/judge.js";
import type { Validity } from "../../../checker/verdict.js";

export type Check = RunVerdict["verdicts"][number];

export const check = (
  checker: CheckerName,
  status: Validity,
  more: Partial<Check> = {},
): Check => ({
  checker,
  status,
  because: "It took 1.5 s.",
  witness: [],
  details: undefined,
  ...more,
});

export const toVerdict = (
  verdicts: readonly Check[],
  more: Partial<RunVerdict> = {},
): RunVerdict => ({
  format: 1,
  status: "valid",
  because: "",
  expectedChecks: [],
  lostWrites: null,
  verdicts,
  ...more,
});
