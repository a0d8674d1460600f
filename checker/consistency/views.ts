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

import { addTo } from "../base/lists.js";
import { clientOf } from "../history/operation.js";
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
  spend,
} from "./finding.js";
import {
  buildSessionAndReadEdges,
  type Clock,
  computeCausalOrder,
  forEachLastVisible,
  mergeClock,
} from "./past.js";
import {
  createCausalCycleViolation,
  describeGivenStep,
  eventReference,
} from "./session-guarantees.js";
import {
  collectSessionWrites,
  FROM_INITIAL,
  IS_WRITE,
  type Sessions,
  type SessionWrites,
} from "./sessions.js";
import { type AddGivenOrder, checkView } from "./view.js";

export const checkPram = (sessions: Sessions, budget: StepBudget): RuleFinding => {
  // A node follows the earlier nodes of its session, and a read follows the write that it returned.
  const given = (node: number, clock: Clock): void => {
    const writer = sessions.writer[node] ?? FROM_INITIAL;
    include(clock, sessions.session[node]!, node);
    if (writer >= 0) include(clock, sessions.session[writer]!, writer + 1);
  };
  return checkEachView(sessions, { given, budget }, (viewer) =>
    buildSessionAndReadEdges(sessions, (node) => sessions.session[node] === viewer),
  );
};

export const checkCausalMemory = (sessions: Sessions, budget: StepBudget): RuleFinding => {
  const { edges, found } = computeCausalOrder(sessions);
  if (found.kind === "cycle") return createCausalCycleViolation(sessions, edges, found.edges);

  const width = sessions.processes.length;
  if (sessions.writer.length * width > CLOCK_ENTRIES_MAX) return OUT_OF_BUDGET;
  if (!spend(budget, sessions.writer.length * width)) return OUT_OF_BUDGET;

  // Compute the causal past of every node, without the node itself, in topological order.
  const pasts = new Int32Array(sessions.writer.length * width);
  const pastOf = (node: number): Clock => pasts.subarray(node * width, (node + 1) * width);
  // For each session, a clock names the first node that is not in the past. So the clock that names
  // the start of every session is empty.
  const emptyPast = sessions.start.subarray(0, width);
  for (const node of found.nodes) {
    const past = pastOf(node);
    const session = sessions.session[node]!;
    const writer = sessions.writer[node] ?? FROM_INITIAL;
    past.set(node === sessions.start[session] ? emptyPast : pastOf(node - 1));
    include(past, session, node);
    if (writer < 0) continue;
    mergeClock(past, pastOf(writer));
    include(past, sessions.session[writer]!, writer + 1);
  }

  const given = (node: number, clock: Clock): void => mergeClock(clock, pastOf(node));
  return checkEachView(sessions, { given, budget }, () => ({
    from: [...edges.from],
    to: [...edges.to],
    by: [...edges.by],
  }));
};

/** Extends a clock so that it contains the nodes of `session` before `until`. */
const include = (clock: Clock, session: number, until: number): void => {
  if (clock[session]! < until) clock[session] = until;
};

/** Checks the view of every process. Repeats a failed check with edges, to find the reason. */
const checkEachView = (
  sessions: Sessions,
  { given, budget }: { readonly given: AddGivenOrder; readonly budget: StepBudget },
  edgesOf: (viewer: number) => EdgeList,
): RuleFinding => {
  const streams = collectSessionWrites(sessions, "own");
  for (let viewer = 0; viewer < sessions.processes.length; viewer++) {
    const first = sessions.start[viewer]!;
    const end = sessions.start[viewer + 1]!;
    const hasReads = sessions.writer.subarray(first, end).some((writer) => writer !== IS_WRITE);
    if (!hasReads) continue;

    const answer = checkView({ sessions, streams, given, budget }, viewer);
    if (answer === "budget") return OUT_OF_BUDGET;
    if (answer === "broken") {
      return saturateView(sessions, { viewer, edges: edgesOf(viewer), streams, budget });
    }
  }
  return HOLDS;
};

export interface ViewEdges {
  readonly viewer: number;
  readonly edges: EdgeList;
  /** For each key, the writes that each session made to it. */
  readonly streams: readonly (readonly SessionWrites[])[];
  readonly budget: StepBudget;
}

/** Like `checkView`, but with explicit edges: slower, and able to explain a violation. */
export const saturateView = (
  sessions: Sessions,
  { viewer, edges, streams, budget }: ViewEdges,
): RuleFinding => {
  const count = sessions.writer.length;
  const width = sessions.processes.length;
  if (count * width > CLOCK_ENTRIES_MAX) return OUT_OF_BUDGET;

  const clocks = new Int32Array(count * width);
  const clockOf = (node: number): Clock => clocks.subarray(node * width, (node + 1) * width);
  for (;;) {
    const found = sortTopologically(count, edges);
    if (found.kind === "cycle") {
      return circularView(sessions, edges, { viewer, cycle: found.edges });
    }
    if (!spend(budget, (count + edges.from.length) * width)) return OUT_OF_BUDGET;
    fillClocks(sessions, edges, found.nodes, clockOf);

    // Each other write that a read sees must precede the write that the read returned. An edge is
    // added only if the clock of the returned write does not show this yet.
    const edgesBefore = edges.from.length;
    let missedWrite: { readonly read: number; readonly write: number } | null = null;
    for (let read = sessions.start[viewer]!; read < sessions.start[viewer + 1]!; read++) {
      const writer = sessions.writer[read]!;
      if (writer === IS_WRITE) continue;
      forEachLastVisible(streams[sessions.key[read]!] ?? [], clockOf(read), (write) => {
        if (write === writer) return;
        if (writer === FROM_INITIAL) missedWrite ??= { read, write };
        else if (clockOf(writer)[sessions.session[write]!]! <= write) {
          addEdge(edges, write, writer, read);
        }
      });
    }
    if (missedWrite !== null) return initialInView(sessions, missedWrite);
    if (edges.from.length === edgesBefore) return HOLDS;
  }
};

/** This many entries take 400 MB. */
const CLOCK_ENTRIES_MAX = 1e8;

/** Sets the clock of each node to its past, including itself. */
const fillClocks = (
  sessions: Sessions,
  edges: EdgeList,
  topological: Int32Array,
  clockOf: (node: number) => Clock,
): void => {
  const outgoing = new Map<number, number[]>();
  for (const [edge, from] of edges.from.entries()) {
    const to = edges.to[edge]!;
    addTo(outgoing, from, to);
  }
  for (const node of topological) clockOf(node).fill(0);
  for (const node of topological) {
    const clock = clockOf(node);
    const session = sessions.session[node]!;
    clock[session] = Math.max(clock[session]!, node + 1);
    for (const to of outgoing.get(node) ?? []) mergeClock(clockOf(to), clock);
  }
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
    `no order of the writes explains the reads of client ${clientOf(sessions.op[sessions.start[viewer]!]!)}`,
    listCycleSteps(sessions, edges, cycle),
    (step) => {
      const { from, to, by } = step;
      // The order of a session is given, and so is the edge from a write to a read that returned it.
      if (by === BY_SESSION || by === to) return describeGivenStep(sessions, step);
      return `${describeNode(sessions, by)} follows ${describeNode(sessions, from)}, so ${eventReference(sessions, from)} precedes ${eventReference(sessions, to)}`;
    },
  );
