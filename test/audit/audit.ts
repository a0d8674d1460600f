/**
 * The audit holds what kvtest says about simulated runs against what the simulator knows, and counts
 * the false statements by kind. To repeat an example, pass its scenario to `observeRun`.
 */

import { auditAvailability } from "./availability.js";
import { auditScorecard, auditTable } from "./cells.js";
import { auditDiagnosis } from "./diagnosis.js";
import { auditOutages } from "./outages.js";
import { type Output, produceOutput, type Statement } from "./output.js";
import { drawScenarios } from "./scenario.js";
import { auditStories } from "./stories.js";
import { observeRun, type Truth } from "./truth.js";
import { auditRenamed, auditTwinRuns } from "./twins.js";

const AUDITS = [
  auditScorecard,
  auditTable,
  auditAvailability,
  auditOutages,
  auditDiagnosis,
  auditStories,
  auditRenamed,
];

export const auditOutput = (truth: Truth, output: Output): readonly Statement[] =>
  AUDITS.flatMap((audit) => [...audit(truth, output)]);

/** The statements of one kind. */
interface Tally {
  readonly kind: string;
  checked: number;
  wrong: number;
  /** The first false statement, and the run that it is about. */
  example?: string;
}

/** Audits so many drawn runs, and so many sets of twins. */
export async function auditRuns({
  runs,
  twins,
  seed,
}: Record<"runs" | "twins" | "seed", number>): Promise<readonly Tally[]> {
  const tallies = new Map<string, Tally>();
  const add = (statements: readonly Statement[], run: object): void => {
    for (const { kind, isTrue, facts } of statements) {
      const tally = tallies.get(kind) ?? { kind, checked: 0, wrong: 0 };
      tallies.set(kind, tally);
      tally.checked++;
      if (isTrue) continue;

      tally.wrong++;
      tally.example ??= JSON.stringify({ facts, run });
    }
  };

  for (const scenario of drawScenarios(runs, seed)) {
    const truth = await observeRun(scenario);
    add(auditOutput(truth, produceOutput(truth)), scenario);
  }
  for (let i = 0; i < twins; i++) add(await auditTwinRuns(seed + i), { seed: seed + i });

  return [...tallies.values()].sort((a, b) => a.kind.localeCompare(b.kind));
}
