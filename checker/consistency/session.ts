/** Checks session guarantees, PRAM and causal consistency. */

import { formatValue } from "../history/canonical.js";
import { clientOf, eventsOf, type History, type Operation } from "../history/operation.js";
import { valueRead } from "../model/register.js";
import type { CheckResult } from "../verdict.js";
import { checkCausal, checkCausalConvergence } from "./causal.js";
import { completeProof } from "./complete-proof.js";
import type { RuleFinding, StepBudget } from "./finding.js";
import type { SessionDetails, SessionGuarantee } from "./session-details.js";
import {
  checkMonotonicReads,
  checkMonotonicWrites,
  checkReadYourWrites,
  checkWritesFollowReads,
} from "./session-guarantees.js";
import { groupBySession, type Sessions } from "./sessions.js";
import { checkCausalMemory, checkPram } from "./views.js";

export interface SessionOptions {
  /**
   * Maximum number of visited clock entries; beyond it the verdict is unknown. The default is a
   * billion, plus ten thousand for each operation.
   */
  readonly stepsMax?: number;
}

const STEPS_MAX = 1e9;
const OPERATION_STEPS = 1e4;

/**
 * Checks one session guarantee, PRAM or a causal model.
 *
 * A session is a process. After an operation of unknown outcome its successor starts a new session.
 * Only session order and reads-from matter, not real time.
 *
 * Sound: `invalid` is a proof by the definition of the guarantee (see each file). Complete within
 * the budget if every value identifies its write. Otherwise ambiguous reads are left out, which can
 * hide a violation but not cause one, and the verdict is at best `unknown`. A read of a phantom
 * value violates PRAM and causal consistency, and leaves the four session guarantees unknown. A
 * successful cas is a read followed by a write; their atomicity is not checked.
 *
 * @param history Reads, writes and cas of registers.
 * @param guarantee The main name of the model. `checkConsistency` also accepts aliases.
 */
export const checkSession = (
  history: History,
  guarantee: SessionGuarantee,
  options: SessionOptions = {},
): CheckResult<SessionDetails> => {
  const sessions = groupBySession(history);
  const { stepsMax = STEPS_MAX + OPERATION_STEPS * sessions.writer.length } = options;
  const budget: StepBudget = { steps: 0, stepsMax };
  const [thinAir] = sessions.unwritten;
  const found =
    thinAir !== undefined && VIOLATED_BY_PHANTOMS.has(guarantee)
      ? createThinAirViolation(thinAir)
      : CHECKS[guarantee](sessions, budget);

  const base = { checker: guarantee, details: detailsOf(guarantee, sessions, found, budget) };
  if (found.kind === "broken") {
    return {
      ...base,
      status: "invalid",
      because: describeViolation(found),
      witness: eventsOf(found.ops),
    };
  }

  const why = explainUnknown(sessions, found, budget);
  if (why !== null) return { ...base, status: "unknown", because: why, witness: [] };

  const because = `Holds for ${sessions.reads} reads in ${sessions.processes.length} sessions.`;
  return { ...base, status: "valid", because, witness: [] };
};

/**
 * Adds to the witness of a violated model the operations that connect its parts. That takes many
 * checks, so it is done only for a violation that is shown. Returns null if it takes too many.
 */
export function completeWitness(
  history: History,
  model: string,
  witness: readonly Operation[],
): readonly Operation[] | null {
  const sessions = groupBySession(history);
  const check = new Map(Object.entries(CHECKS)).get(model);
  // The witnesses of other models are complete, and so is a read of a value that nobody wrote.
  const isPhantom = witness.every(({ invoked }) => invoked === sessions.unwritten[0]?.invoked);
  if (check === undefined || isPhantom) return witness;

  return completeProof(sessions, witness, (part) => check(part, { steps: 0, stepsMax: STEPS_MAX }));
}

const CHECKS: {
  readonly [guarantee in SessionGuarantee]: (sessions: Sessions, budget: StepBudget) => RuleFinding;
} = {
  "read-your-writes": checkReadYourWrites,
  "monotonic-reads": checkMonotonicReads,
  "monotonic-writes": checkMonotonicWrites,
  "writes-follow-reads": checkWritesFollowReads,
  pram: checkPram,
  causal: checkCausal,
  "causal-convergence": checkCausalConvergence,
  "causal-memory": checkCausalMemory,
};

/** The models that a read of a phantom value violates. */
const VIOLATED_BY_PHANTOMS: ReadonlySet<SessionGuarantee> = new Set<SessionGuarantee>([
  "pram",
  "causal",
  "causal-convergence",
  "causal-memory",
]);

const createThinAirViolation = (read: Operation): RuleFinding & { readonly kind: "broken" } => ({
  kind: "broken",
  pattern: "thin air",
  why: `client ${clientOf(read)} read ${formatValue(valueRead(read))} (#${read.invoked}), which was never written`,
  ops: [read],
});

/** Why a check that found no violation still proves nothing. Null if the guarantee holds. */
const explainUnknown = (
  sessions: Sessions,
  found: RuleFinding,
  budget: StepBudget,
): string | null => {
  const { ambiguous, unwritten, reads } = sessions;
  if (found.kind === "undecidable") return `Not decided: ${found.why}.`;
  if (found.kind === "budget") {
    return budget.steps > budget.stepsMax
      ? `Not decided within the budget of ${budget.stepsMax} steps.`
      : "Not decided within the limit of memory (more steps would not help).";
  }
  if (ambiguous > 0) {
    return `No violation found, but ${ambiguous} of ${reads + ambiguous + unwritten.length} reads are ambiguous (values must be written once per key).`;
  }
  const [phantom] = unwritten;
  if (phantom !== undefined) {
    return `No violation found, but client ${clientOf(phantom)} read a value that was never written (#${phantom.invoked}).`;
  }
  return reads === 0 ? "No read succeeded, so there is nothing to check." : null;
};

const describeViolation = ({ pattern, why }: RuleFinding & { readonly kind: "broken" }): string =>
  `Violated (${pattern}): ${why}.`;

const detailsOf = (
  guarantee: SessionGuarantee,
  sessions: Sessions,
  found: RuleFinding,
  budget: StepBudget,
): SessionDetails => ({
  guarantee,
  sessions: sessions.processes.length,
  reads: sessions.reads,
  writes: sessions.writes,
  ambiguous: sessions.ambiguous,
  unwritten: sessions.unwritten.length,
  pattern: found.kind === "broken" ? found.pattern : null,
  steps: budget.steps,
  stepsMax: budget.stepsMax,
});
