/**
 * Checks causal consistency (CC) and causal convergence (CCv) by bad patterns, for histories in
 * which every value identifies its write. Bouajjani, Enea, Guerraoui and Hamza, POPL 2017. As in
 * AWDIT (PLDI 2025), only the last visible write of each session to a key is compared.
 */

import { addEdge, sortTopologically } from "./cycle.js";
import {
  createCycleViolation,
  createViolation,
  describeNode,
  HOLDS,
  listCycleSteps,
  OUT_OF_BUDGET,
  type RuleFinding,
  type StepBudget,
} from "./finding.js";
import {
  type Clock,
  computeCausalOrder,
  forEachLastVisible,
  visitReads,
  type WriteClocks,
} from "./past.js";
import {
  createCausalCycleViolation,
  describeGivenStep,
  eventReference,
} from "./session-guarantees.js";
import { collectSessionWrites, FROM_INITIAL, type Sessions } from "./sessions.js";

/**
 * CC: the causal order has no cycle, and no read returns a value that was overwritten in its causal
 * past. Keeps a clock per write, which takes writes times sessions of memory.
 */
export const checkCausal = (sessions: Sessions, budget: StepBudget): RuleFinding => {
  const { edges, found } = computeCausalOrder(sessions);
  if (found.kind === "cycle") return createCausalCycleViolation(sessions, edges, found.edges);
  if (sessions.writes * sessions.processes.length > CLOCK_ENTRIES_MAX) return OUT_OF_BUDGET;

  const writesByKey = collectSessionWrites(sessions, "own");
  let finding: RuleFinding = HOLDS;
  const visit = (read: number, past: Clock, pasts: WriteClocks): void => {
    const writer = sessions.writer[read] ?? FROM_INITIAL;
    forEachLastVisible(writesByKey[sessions.key[read]!] ?? [], past, (visibleWrite) => {
      if (finding.kind === "broken" || visibleWrite === writer) return;
      if (writer === FROM_INITIAL) {
        finding = overwrittenInitial(sessions, read, visibleWrite);
        return;
      }

      // The value was overwritten if its write is in the causal past of the visible write.
      const seenUntil = pasts.ofWrite(visibleWrite)?.[sessions.session[writer]!] ?? 0;
      if (seenUntil > writer) {
        finding = overwritten(sessions, read, { writer, overwriter: visibleWrite });
      }
    });
  };

  if (!visitReads(sessions, found.nodes, { budget, keep: true, visit })) return OUT_OF_BUDGET;
  return finding;
};

/** This many entries take 400 MB. */
const CLOCK_ENTRIES_MAX = 1e8;

/** CCv: CC, and one order of all writes explains every read. */
export const checkCausalConvergence = (sessions: Sessions, budget: StepBudget): RuleFinding => {
  const { edges, found } = computeCausalOrder(sessions);
  if (found.kind === "cycle") return createCausalCycleViolation(sessions, edges, found.edges);

  const writesByKey = collectSessionWrites(sessions, "own");
  const givenEdgeCount = edges.from.length;

  // A write that is visible to a read must precede the write that the read returned.
  let finding: RuleFinding = HOLDS;
  const visit = (read: number, past: Clock): void => {
    const writer = sessions.writer[read] ?? FROM_INITIAL;
    forEachLastVisible(writesByKey[sessions.key[read]!] ?? [], past, (visibleWrite) => {
      if (visibleWrite === writer) return;
      if (writer !== FROM_INITIAL) addEdge(edges, visibleWrite, writer, read);
      else if (finding.kind === "holds") finding = overwrittenInitial(sessions, read, visibleWrite);
    });
  };

  if (!visitReads(sessions, found.nodes, { budget, keep: false, visit })) return OUT_OF_BUDGET;
  if (finding.kind !== "holds") return finding;

  const arbitration = sortTopologically(sessions.writer.length, edges);
  if (arbitration.kind === "order") return HOLDS;
  const steps = listCycleSteps(sessions, edges, arbitration.edges);
  return createCycleViolation(sessions, "conflicting arbitration", steps, (step) => {
    if (step.edge < givenEdgeCount) return describeGivenStep(sessions, step);
    const { from, to, by } = step;
    const earlier = eventReference(sessions, from);
    const later = eventReference(sessions, to);
    return `${describeNode(sessions, by)} had ${describeNode(sessions, from)} in its causal past, so ${earlier} precedes ${later}`;
  });
};

const overwrittenInitial = (sessions: Sessions, read: number, overwriter: number): RuleFinding =>
  createViolation(
    sessions,
    "initial value after a causally earlier write",
    `${describeNode(sessions, read)} has ${describeNode(sessions, overwriter)} in its causal past`,
    [overwriter, read],
  );

const overwritten = (
  sessions: Sessions,
  read: number,
  { writer, overwriter }: { readonly writer: number; readonly overwriter: number },
): RuleFinding =>
  createViolation(
    sessions,
    "causally overwritten value",
    `${describeNode(sessions, read)} has ${describeNode(sessions, overwriter)} in its causal past, which causally follows the write of the value (${eventReference(sessions, writer)})`,
    [writer, overwriter, read],
  );
