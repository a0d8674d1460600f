/**
 * Checks PRAM and causal memory (CM): every process must be able to order all writes and its own
 * reads. This order is the *view* of the process, and the process is the *viewer*.
 *
 * For each process, start from the given order (PRAM: session order, and each write before this
 * process's reads of it; CM: causal order). If a write w1 precedes a read of this process that
 * returned another write w2 of the same key, then w1 must precede w2. Apply this until nothing
 * changes. A cycle, or a write before a read of the initial value, is a violation. Otherwise an
 * order exists, because the reads of one process are totally ordered. (Bouajjani et al., POPL 2017,
 * patterns CyclicHB and WriteHBInitRead; PRAM by the same argument.)
 */

import { groupRows } from "../history/int-columns.js";
import { clientOf } from "../history/operation.js";
import { type Clock, Clocks, EMPTY } from "./clocks.js";
import { addEdge, BY_SESSION, type EdgeList, sortTopologically } from "./cycle.js";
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
import { buildSessionAndReadEdges, computeCausalOrder, computePasts } from "./past.js";
import {
  createCausalCycleViolation,
  describeGivenStep,
  eventReference,
} from "./session-guarantees.js";
import { FROM_INITIAL, groupByKey, IS_WRITE, type Sessions } from "./sessions.js";
import { checkView, type ViewInput } from "./view.js";

export const checkPram = (sessions: Sessions, budget: StepBudget): RuleFinding =>
  checkEachView(createPramInput(sessions, budget), (viewer) =>
    buildSessionAndReadEdges(sessions, (node) => sessions.session[node] === viewer),
  );

/** A node follows the earlier nodes of its session, and a read follows the write that it returned. */
export function createPramInput(sessions: Sessions, budget: StepBudget): ViewInput {
  const clocks = new Clocks(sessions, budget);
  const given = (node: number): Clock => {
    const writer = sessions.writer[node]!;
    const past = writer < 0 ? EMPTY : clocks.including(EMPTY, writer);
    return isFirst(sessions, node) ? past : clocks.including(past, node - 1);
  };
  return { sessions, writes: groupByKey(sessions, "writes"), clocks, given };
}

export const checkCausalMemory = (sessions: Sessions, budget: StepBudget): RuleFinding => {
  const { edges, found } = computeCausalOrder(sessions);
  if (found.kind === "cycle") return createCausalCycleViolation(sessions, edges, found.edges);

  const clocks = new Clocks(sessions, budget);
  const pasts = computePasts(sessions, found.nodes, clocks);
  if (pasts === null) return OUT_OF_BUDGET;

  // The clock of a write has the write itself, which the given order must leave out.
  const given = (node: number): Clock => {
    if (sessions.writer[node] !== IS_WRITE) return pasts[node]!;
    return isFirst(sessions, node) ? EMPTY : pasts[node - 1]!;
  };
  const writes = groupByKey(sessions, "writes");
  return checkEachView({ sessions, writes, clocks, given }, () => edges);
};

const isFirst = ({ start, session }: Sessions, node: number): boolean =>
  node === start[session[node]!];

/** Checks the view of every process. Repeats a failed check with edges, to find the reason. */
const checkEachView = (input: ViewInput, edgesOf: (viewer: number) => EdgeList): RuleFinding => {
  const { start, processes, writer } = input.sessions;
  for (let viewer = 0; viewer < processes.length; viewer++) {
    const sources = writer.subarray(start[viewer], start[viewer + 1]);
    if (sources.every((source) => source === IS_WRITE)) continue;

    const answer = checkView(input, viewer);
    if (answer === "budget") return OUT_OF_BUDGET;
    if (answer === "broken") return saturateView(input, viewer, edgesOf(viewer));
  }
  return HOLDS;
};

/**
 * Like `checkView`, but with explicit edges, which it adds to the given ones: slower, and able to
 * explain a violation.
 */
export const saturateView = (
  { sessions, writes, clocks }: Omit<ViewInput, "given">,
  viewer: number,
  edges: EdgeList,
): RuleFinding => {
  // Each other write that a read sees must precede the write that the read returned. Returns null
  // if that has added edges.
  const addEdges = (topological: Int32Array): RuleFinding | null => {
    const pasts = followEdges(sessions, { edges, topological }, clocks);
    if (pasts === null) return OUT_OF_BUDGET;

    const edgesBefore = edges.from.length;
    let finding = HOLDS;
    for (let read = sessions.start[viewer]!; read < sessions.start[viewer + 1]!; read++) {
      const writer = sessions.writer[read]!;
      if (writer === IS_WRITE) continue;

      const known = writer === FROM_INITIAL ? EMPTY : pasts[writer]!;
      clocks.visitLast(writes(sessions.key[read]!), { past: pasts[read]!, known }, (write) => {
        if (writer === FROM_INITIAL) finding = initialInView(sessions, { read, write });
        else addEdge(edges, write, writer, read);
      });
      if (finding !== HOLDS) return finding;
    }
    return edges.from.length === edgesBefore ? HOLDS : null;
  };

  for (;;) {
    const found = sortTopologically(sessions.writer.length, edges);
    if (found.kind === "cycle") {
      return circularView(sessions, edges, { viewer, cycle: found.edges });
    }
    const finding = clocks.temporarily(() => addEdges(found.nodes));
    if (finding !== null) return finding;
  }
};

/** The writes that each node follows, or is. Returns null if the budget is exhausted. */
const followEdges = (
  { writer }: Sessions,
  { edges, topological }: { readonly edges: EdgeList; readonly topological: Int32Array },
  clocks: Clocks,
): Int32Array | null => {
  const incoming = groupRows(Int32Array.from(edges.to), writer.length);
  const pasts = new Int32Array(writer.length);
  for (const node of topological) {
    let past = EMPTY;
    for (let i = incoming.start[node]!; i < incoming.start[node + 1]!; i++) {
      past = clocks.merge(past, pasts[edges.from[incoming.rows[i]!]!]!);
    }
    pasts[node] = writer[node] === IS_WRITE ? clocks.including(past, node) : past;
    if (clocks.isExhausted) return null;
  }
  return pasts;
};

const initialInView = (
  sessions: Sessions,
  { read, write }: { readonly read: number; readonly write: number },
): RuleFinding =>
  createViolation(
    sessions,
    "initial value after a visible write",
    `${describeNode(sessions, read)} should have seen ${describeNode(sessions, write)}`,
    [write, read],
  );

const circularView = (
  sessions: Sessions,
  edges: EdgeList,
  { viewer, cycle }: { readonly viewer: number; readonly cycle: readonly number[] },
): RuleFinding =>
  createCycleViolation(
    sessions,
    `no order of the writes explains the reads of client ${clientOf(sessions.operation(sessions.start[viewer]!))}`,
    listCycleSteps(sessions, edges, cycle),
    (step) => {
      const { from, to, by } = step;
      // The order of a session is given, and so is the edge from a write to a read that returned it.
      if (by === BY_SESSION || by === to) return describeGivenStep(sessions, step);
      return `${describeNode(sessions, by)} follows ${describeNode(sessions, from)}, so ${eventReference(sessions, from)} precedes ${eventReference(sessions, to)}`;
    },
  );
