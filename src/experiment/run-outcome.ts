/** What a campaign keeps of a run: whether it refuted a claim, and the violation in words and as a drawing. */

import * as z from "zod";
import type { History } from "../../checker/history/operation.js";
import { isEvidence, type RunVerdict } from "../../checker/judge.js";
import { describeFinding } from "../report/finding.js";
import { describeViolations } from "../report/violations.js";

export const violation = z.object({
  /** The checker that found it. Texts may differ between two violations of the same kind, this does not. */
  checker: z.string(),
  title: z.string(),
  cause: z.string(),
  picture: z.array(z.string()),
});
type FoundViolation = Readonly<z.output<typeof violation>>;

export interface RunOutcome {
  readonly status: RunVerdict["status"];
  /** Why the run proves nothing although no claim is refuted: a fault had no effect, or no operation succeeded. */
  readonly vacuous: string | null;
  readonly because: string;
  /** One for each refuted claim. */
  readonly violations: readonly FoundViolation[];
}

const PICTURE_COLUMNS = 80;

export function summarizeOutcome({
  history,
  verdict,
}: {
  readonly history: History;
  readonly verdict: RunVerdict;
}): RunOutcome {
  const claimed = verdict.verdicts.filter(({ checker }) => verdict.claims.includes(checker));
  const coverage = claimed.find((one) => isEvidence(one) && one.status === "unknown");
  return {
    status: verdict.status,
    vacuous: verdict.status === "unknown" && coverage?.status === "unknown" ? coverage.because : null,
    because: verdict.because,
    violations: claimed
      .filter(({ status }) => status === "invalid")
      .map(({ checker }) => {
        const only = { ...verdict, claims: [checker] };
        // Every refuted claim has a violation.
        const first = describeViolations({ config: null, schedule: null, history, verdict: only, title: "" })[0]!;
        const { title, cause, picture } = describeFinding(first, claimed, PICTURE_COLUMNS);
        return { checker, title, cause, picture: [...picture] };
      }),
  };
}
