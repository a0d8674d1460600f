/** What the beginning of a history proves, whatever follows. */

import type { History } from "../../../checker/history/operation.js";
import { type EarlyVerdict } from "../../../checker/judge.js";
import { listSymptoms, type Symptom } from "../diagnosis/symptoms.js";

/** The symptoms that no later event can take back. A crash is one of them. */
export function listProvenSymptoms(
  history: History,
  { verdict, proven }: EarlyVerdict,
): readonly Symptom[] {
  if (verdict.status !== "invalid") return [];

  return listSymptoms({ history, verdict })
    .filter(({ isRequired }) => isRequired)
    .filter(
      ({ checker, pattern }) =>
        pattern === "crash" || proven.some((one) => one.checker === checker),
    );
}
