/**
 * Checks causal consistency (CC) and causal convergence (CCv) by bad patterns, for histories in
 * which every value identifies its write. Bouajjani, Enea, Guerraoui and Hamza, POPL 2017. As in
 * AWDIT (PLDI 2025), only the last visible write of each session to a key is compared.
 */

import { addEdge, sortTopologically } from "./cycle.js";
import {
  type StepBudget,
  createViolation,
  createCycleViolation,
  type RuleFinding,
  HOLDS,
  describeNode,
  OUT_OF_BUDGET,
  listCycleSteps,
} from "./finding.js";
import {
  type Clock,
  computeCausalOrder,
  forEachLastVisible,
  type WriteClocks,
  visitReads,
} from "./past.js";
import { FROM_INITIAL, type Sessions, collectSessionWrites } from "./sessions.js";
import {
  createCausalCycleViolation,
  describeGivenStep,
  eventReference,
} from "./session-guarantees.js";

/**
 * CC: the causal order has no cycle, and no read returns a value that was overwritten in its causal
 * past. Keeps a clock per write, which takes writes times sessions of memory.
 */
export const checkCausal = (sessions: Sessions, budget: StepBudget): RuleFinding => {
  const { edges, found } = computeCausalOrder(sessions);
  if (found.kind === "cycle") return createCausalCycleViolation(sessions, edges, found.edges);
  if (sessions.writes * sessions.processes.length > CLOCK_ENTRIES_MAX) return OUT_OF_BUDGET;

  const streams = collectSessionWrites(sessions, "own");
  let bad: RuleFinding = HOLDS;
  const visit = (read: number, past: Clock, pasts: WriteClocks): void => {
    const writer = sessions.writer[read] ?? FROM_INITIAL;
    forEachLastVisible(streams[sessions.key[read]!] ?? [], past, (over) => {
      if (bad.kind === "broken" || over === writer) return;
      if (writer === FROM_INITIAL) bad = overwrittenInitial(sessions, read, over);
      else if ((pasts.ofWrite(over)?.[sessions.session[writer]!] ?? 0) > writer) {
        bad = overwritten(sessions, read, { writer, over });
      }
    });
  };

  if (!visitReads(sessions, found.nodes, { budget, keep: true, visit })) return OUT_OF_BUDGET;
  return bad;
};

/** This many entries take 400 MB. */
const CLOCK_ENTRIES_MAX = 1e8;

/** CCv: CC, and one order of all writes explains every read. */
export const checkCausalConvergence = (sessions: Sessions, budget: StepBudget): RuleFinding => {
  const { edges, found } = computeCausalOrder(sessions);
  if (found.kind === "cycle") return createCausalCycleViolation(sessions, edges, found.edges);

  const streams = collectSessionWrites(sessions, "own");
  const readsFromAndSessionOrder = edges.from.length;
  let bad: RuleFinding = HOLDS;
  const visit = (read: number, past: Clock): void => {
    const writer = sessions.writer[read] ?? FROM_INITIAL;
    forEachLastVisible(streams[sessions.key[read]!] ?? [], past, (over) => {
      if (over === writer) return;
      if (writer !== FROM_INITIAL) addEdge(edges, over, writer, read);
      else if (bad.kind === "holds") bad = overwrittenInitial(sessions, read, over);
    });
  };

  if (!visitReads(sessions, found.nodes, { budget, keep: false, visit })) return OUT_OF_BUDGET;
  if (bad.kind !== "holds") return bad;

  const arbitration = sortTopologically(sessions.writer.length, edges);
  if (arbitration.kind === "order") return HOLDS;
  const steps = listCycleSteps(sessions, edges, arbitration.edges);
  return createCycleViolation(sessions, "conflicting arbitration", steps, (step) => {
    if (step.edge < readsFromAndSessionOrder) return describeGivenStep(sessions, step);
    const { from, to, by } = step;
    const earlier = eventReference(sessions, from);
    const later = eventReference(sessions, to);
    return `${describeNode(sessions, by)} had ${describeNode(sessions, from)} in its causal past, so ${earlier} precedes ${later}`;
  });
};

const overwrittenInitial = (sessions: Sessions, read: number, over: number): RuleFinding =>
  createViolation(
    sessions,
    "initial value after a causally earlier write",
    `${describeNode(sessions, read)} has ${describeNode(sessions, over)} in its causal past`,
    [over, read],
  );

const overwritten = (
  sessions: Sessions,
  read: number,
  { writer, over }: { readonly writer: number; readonly over: number },
): RuleFinding =>
  createViolation(
    sessions,
    "causally overwritten value",
    `${describeNode(sessions, read)} has ${describeNode(sessions, over)} in its causal past, which causally follows the write of the value (${eventReference(sessions, writer)})`,
    [writer, over, read],
  );
