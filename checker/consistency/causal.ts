/**
 * Checks causal consistency (CC) and causal convergence (CCv) by bad patterns, for histories in
 * which every value identifies its write. Bouajjani, Enea, Guerraoui and Hamza, POPL 2017. As in
 * AWDIT (PLDI 2025), only the last visible write of each session to a key is compared.
 */

import { type Clock, Clocks, EDGES_MAX, EMPTY } from "./clocks.js";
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
import { computeCausalOrder, computePasts } from "./past.js";
import {
  createCausalCycleViolation,
  describeGivenStep,
  eventReference,
} from "./session-guarantees.js";
import { FROM_INITIAL, groupByKey, IS_WRITE, type Sessions } from "./sessions.js";

/**
 * CC: the causal order has no cycle, and no read returns a value that was overwritten in its causal
 * past.
 */
export const checkCausal = (sessions: Sessions, budget: StepBudget): RuleFinding => {
  const { edges, found } = computeCausalOrder(sessions);
  if (found.kind === "cycle") return createCausalCycleViolation(sessions, edges, found.edges);

  return visitRivals(sessions, found.nodes, budget, ({ read, writer, rival, followsWriter }) =>
    followsWriter ? overwritten(sessions, read, { writer, overwriter: rival }) : HOLDS,
  );
};

/** A write to the key of a read that is in the causal past of the read, but not in that of its value. */
interface Rival {
  readonly read: number;
  /** The write that the read returned. */
  readonly writer: number;
  readonly rival: number;
  /** Whether `writer` is in the causal past of the rival. */
  readonly followsWriter: boolean;
}

/**
 * Calls `visit` with the rivals of each read, until it returns anything but `HOLDS`. A rival in the
 * past of another one may be left out. A read of the initial value must have no rival.
 */
function visitRivals(
  sessions: Sessions,
  topological: Int32Array,
  budget: StepBudget,
  visit: (rival: Rival) => RuleFinding,
): RuleFinding {
  const clocks = new Clocks(sessions, budget);
  const pasts = computePasts(sessions, topological, clocks);
  if (pasts === null) return OUT_OF_BUDGET;

  const writes = groupByKey(sessions, "writes");
  const pastOf = (node: number): Clock => pasts[node]!;
  let finding = HOLDS;
  for (let i = 0; i < topological.length && finding === HOLDS; i++) {
    const read = topological[i]!;
    const writer = sessions.writer[read]!;
    if (writer === IS_WRITE) continue;

    const visitRival = (rival: number): boolean => {
      finding =
        writer === FROM_INITIAL
          ? overwrittenInitial(sessions, read, rival)
          : visit({ read, writer, rival, followsWriter: clocks.contains(pastOf(rival), writer) });
      return finding !== HOLDS;
    };
    const difference = {
      past: pastOf(read),
      known: writer === FROM_INITIAL ? EMPTY : pastOf(writer),
    };
    clocks.temporarily(() =>
      clocks.visitLatest(writes(sessions.key[read]!), difference, pastOf, visitRival),
    );
    if (finding === HOLDS && clocks.isExhausted) return OUT_OF_BUDGET;
  }
  return finding;
}

/** CCv: CC, and one order of all writes explains every read. */
export const checkCausalConvergence = (sessions: Sessions, budget: StepBudget): RuleFinding => {
  const { edges, found } = computeCausalOrder(sessions);
  if (found.kind === "cycle") return createCausalCycleViolation(sessions, edges, found.edges);
  const givenEdgeCount = edges.from.length;

  // A write that is visible to a read must precede the write that the read returned.
  const finding = visitRivals(sessions, found.nodes, budget, ({ read, writer, rival }) => {
    addEdge(edges, rival, writer, read);
    return edges.from.length > EDGES_MAX ? OUT_OF_BUDGET : HOLDS;
  });
  if (finding !== HOLDS) return finding;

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
