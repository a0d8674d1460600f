/**
 * Checks the four session guarantees as constraints on the order in which replicas apply the writes
 * to one key.
 *
 * As in Terry et al. 1994, all replicas are assumed to apply the writes to a key in the same,
 * unknown order. If a read had to see write a but returned write b, then a precedes b. A guarantee
 * is violated if the constraints of a key have a cycle, or if a read that had to see a write
 * returned the initial value.
 *
 * Monotonic writes and writes-follow-reads describe what several reads see, so they are checked
 * together with monotonic reads. If monotonic reads alone is violated, they cannot be decided.
 */

import { countBelow } from "../base/lists.js";
import { clientOf } from "../history/operation.js";
import { type Clock, Clocks, EDGES_MAX, EMPTY } from "./clocks.js";
import { addEdge, BY_SESSION, createEdges, type EdgeList, sortTopologically } from "./cycle.js";
import {
  createCycleViolation,
  createViolation,
  describeNode,
  HOLDS,
  listCycleSteps,
  type OrderStep,
  OUT_OF_BUDGET,
  type RuleFinding,
  type StepBudget,
  spend,
} from "./finding.js";
import { computeCausalOrder, computePasts } from "./past.js";
import { FROM_INITIAL, groupByKey, IS_WRITE, type Sessions } from "./sessions.js";

/** A read of the initial value although it had to see a write. */
interface MissedWrite {
  readonly read: number;
  readonly write: number;
}

interface Constraints {
  /** The first read that missed a write, which is a violation by itself. */
  readonly edges: EdgeList;
  readonly missed: MissedWrite | null;
  /** Number of nodes including auxiliary ones, which stand for several writes. */
  readonly nodes?: number;
}

/**
 * Read your writes: all earlier writes of the session to the key precede the write that a read
 * returned.
 *
 * One edge for each pair of a write and a read would be quadratic. So each write of the session
 * gets an auxiliary node, which follows that write and the session's earlier writes to the key. One
 * edge from the auxiliary node then stands for edges from all those writes. If a read returns an
 * older write of its own session, the newer writes are linked to that write one by one, once each.
 */
export const checkReadYourWrites = (sessions: Sessions, budget: StepBudget): RuleFinding => {
  const edges = createEdges();
  let missed: MissedWrite | null = null;
  let nodes = sessions.writer.length;
  /** The session's writes to each key. `upTo[i]` is the auxiliary node for the first i + 1. */
  const ownWritesByKey = new Map<number, { readonly writes: number[]; readonly upTo: number[] }>();
  /** For a write that its own session read: the position up to which newer writes are linked. */
  const linkedUpTo = new Map<number, number>();
  let session = -1;

  for (const [node, writer] of sessions.writer.entries()) {
    if (sessions.session[node] !== session) {
      session = sessions.session[node]!;
      ownWritesByKey.clear();
    }

    const key = sessions.key[node]!;
    const ownWrites = ownWritesByKey.get(key) ?? { writes: [], upTo: [] };
    if (writer === IS_WRITE) {
      const auxiliary = nodes++;
      const before = ownWrites.upTo.at(-1);
      if (before !== undefined) addEdge(edges, before, auxiliary, BY_SESSION);
      addEdge(edges, node, auxiliary, BY_SESSION);
      ownWrites.writes.push(node);
      ownWrites.upTo.push(auxiliary);
      ownWritesByKey.set(key, ownWrites);
      continue;
    }

    const [first] = ownWrites.writes;
    if (first === undefined) continue;
    if (writer === FROM_INITIAL) missed ??= { read: node, write: first };
    if (writer < 0) continue;

    // Link the session's writes that come before the returned write, or all of them if the returned
    // write belongs to another session.
    const place =
      sessions.session[writer] === session
        ? countBelow(ownWrites.writes, writer)
        : ownWrites.writes.length;
    const before = ownWrites.upTo[place - 1];
    if (before !== undefined) addEdge(edges, before, writer, node);

    // Link the session's writes that are newer than the returned write.
    const firstUnlinked = Math.max(place + 1, linkedUpTo.get(writer) ?? 0);
    if (!spend(budget, Math.max(0, ownWrites.writes.length - firstUnlinked) + 1)) {
      return OUT_OF_BUDGET;
    }
    for (const write of ownWrites.writes.slice(firstUnlinked)) addEdge(edges, write, writer, node);
    if (place < ownWrites.writes.length) linkedUpTo.set(writer, ownWrites.writes.length);
  }
  return checkConstraints(sessions, "read-your-writes", { edges, missed, nodes });
};

export const checkMonotonicReads = (sessions: Sessions): RuleFinding =>
  checkConstraints(sessions, "monotonic-reads", monotonicReadConstraints(sessions));

/**
 * Each read of a key constrains the next one of the same session; the rest follows transitively.
 */
const monotonicReadConstraints = (sessions: Sessions): Constraints => {
  const edges = createEdges();
  let missed: MissedWrite | null = null;
  const lastReadByKey = new Map<number, number>();
  let session = -1;
  for (const [node, writer] of sessions.writer.entries()) {
    if (sessions.session[node] !== session) {
      session = sessions.session[node]!;
      lastReadByKey.clear();
    }
    if (writer === IS_WRITE) continue;
    const key = sessions.key[node]!;
    const before = lastReadByKey.get(key);
    if (before !== undefined && writer === FROM_INITIAL) missed ??= { read: node, write: before };
    else if (before !== undefined && before !== writer) addEdge(edges, before, writer, node);
    if (writer >= 0) lastReadByKey.set(key, writer);
  }
  return { edges, missed };
};

/** A read that sees a write must also see the earlier writes of that write's session. */
export const checkMonotonicWrites = (sessions: Sessions, budget: StepBudget): RuleFinding => {
  const monotonicReads = checkMonotonicReads(sessions);
  if (monotonicReads.kind !== "holds") return undecidable(monotonicReads);

  const { edges } = monotonicReadConstraints(sessions);
  let missed: MissedWrite | null = null;

  // The writes of one session to one key are applied in the order of the session.
  const writes = groupByKey(sessions, "writes");
  for (let key = 0; key < sessions.keys; key++) {
    const ofKey = writes(key);
    for (let i = 1; i < ofKey.length; i++) {
      const isSameSession = sessions.session[ofKey[i - 1]!] === sessions.session[ofKey[i]!];
      if (isSameSession) addEdge(edges, ofKey[i - 1]!, ofKey[i]!, BY_SESSION);
    }
  }

  // A session that has read a write must see everything up to that write in the writer's session.
  const clocks = new Clocks(sessions, budget);
  const constrainSession = (session: number): void => {
    // What the previous read of a key had to see precedes its value, and so the next read's value.
    const knownByKey = new Map<number, Clock>();
    let past = EMPTY;
    for (let read = sessions.start[session]!; read < sessions.start[session + 1]!; read++) {
      const writer = sessions.writer[read]!;
      if (writer === IS_WRITE) continue;
      if (writer >= 0) past = clocks.including(past, writer);

      const key = sessions.key[read]!;
      clocks.visitLast(writes(key), { past, known: knownByKey.get(key) ?? EMPTY }, (write) => {
        if (writer === FROM_INITIAL) missed ??= { read, write };
        else if (write !== writer) addEdge(edges, write, writer, read);
      });
      knownByKey.set(key, past);
    }
  };
  for (const session of sessions.processes.keys()) {
    clocks.temporarily(() => constrainSession(session));
    if (clocks.isExhausted) return OUT_OF_BUDGET;
  }
  return checkConstraints(sessions, "monotonic-writes", { edges, missed });
};

/**
 * A read that sees a write w must also see the writes that w's session had read before w. The
 * guarantee also orders w after those writes. That needs no edges of its own: it matters only if w
 * is read, and then the read implies it.
 */
export const checkWritesFollowReads = (sessions: Sessions, budget: StepBudget): RuleFinding => {
  const monotonicReads = checkMonotonicReads(sessions);
  if (monotonicReads.kind !== "holds") return undecidable(monotonicReads);

  const causal = computeCausalOrder(sessions);
  if (causal.found.kind === "cycle") {
    return createCausalCycleViolation(sessions, causal.edges, causal.found.edges);
  }

  const { edges } = monotonicReadConstraints(sessions);
  let missed: MissedWrite | null = null;
  const clocks = new Clocks(sessions, budget);
  const pasts = computePasts(sessions, causal.found.nodes, clocks);
  if (pasts === null) return OUT_OF_BUDGET;

  const reads = groupByKey(sessions, "reads");
  const pastOf = (node: number): Clock => pasts[node]!;
  for (const read of causal.found.nodes) {
    const writer = sessions.writer[read]!;
    if (writer === IS_WRITE) continue;

    // What an earlier read had to see precedes its value, so such a read stands for its past.
    const follow = (earlier: number): void => {
      const write = sessions.writer[earlier]!;
      if (writer === FROM_INITIAL) missed ??= { read, write };
      else if (write !== writer) addEdge(edges, write, writer, read);
    };
    const everything = { past: pastOf(read), known: EMPTY };
    clocks.temporarily(() =>
      clocks.visitLatest(reads(sessions.key[read]!), everything, pastOf, follow),
    );
    if (clocks.isExhausted || edges.from.length > EDGES_MAX) return OUT_OF_BUDGET;
  }
  return checkConstraints(sessions, "writes-follow-reads", { edges, missed });
};

/** Reads-from and session order have a cycle: some write was read before it was made. */
export const createCausalCycleViolation = (
  sessions: Sessions,
  edges: EdgeList,
  cycle: readonly number[],
): RuleFinding =>
  createCycleViolation(
    sessions,
    "circular causality",
    listCycleSteps(sessions, edges, cycle),
    (step) => describeGivenStep(sessions, step),
  );

/** Describes a step by session order, or from a write to a read of it. */
export const describeGivenStep = (sessions: Sessions, { from, to, by }: OrderStep): string =>
  by < 0
    ? `client ${clientOf(sessions.operation(from))} did ${eventReference(sessions, from)} before ${eventReference(sessions, to)}`
    : `${describeNode(sessions, to)} returned the value of ${eventReference(sessions, from)}`;

const undecidable = (monotonicReads: RuleFinding): RuleFinding => {
  const example = monotonicReads.kind === "broken" ? ` (${monotonicReads.why})` : "";
  return {
    kind: "undecidable",
    why: `reads are not monotonic${example}, so the order in which writes became visible is unknown`,
  };
};

/** Reports a missed write or a cycle of the constraints as a violation of the kind `pattern`. */
const checkConstraints = (
  sessions: Sessions,
  pattern: string,
  { edges, missed, nodes }: Constraints,
): RuleFinding => {
  if (missed !== null) {
    const { read, write } = missed;
    const why = `${describeNode(sessions, read)} should have seen ${describeNode(sessions, write)}`;
    return createViolation(sessions, pattern, why, [write, read]);
  }

  const found = sortTopologically(nodes ?? sessions.writer.length, edges);
  if (found.kind === "order") return HOLDS;

  const steps = listCycleSteps(sessions, edges, found.edges);
  return createCycleViolation(sessions, pattern, steps, ({ from, to, by }) => {
    const write = describeNode(sessions, from);
    const later = eventReference(sessions, to);
    if (by < 0) return `${write} precedes ${later} in its session`;
    return `${describeNode(sessions, by)} had to see ${write}, so ${eventReference(sessions, from)} precedes ${later}`;
  });
};

/** Refers to a node by the event index of its invocation, such as `#12`. */
export const eventReference = (sessions: Sessions, node: number): string =>
  `#${sessions.invoked[node]}`;
