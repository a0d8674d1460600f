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

import { clientOf } from "../history/operation.js";
import { addEdge, BY_SESSION, type EdgeList, createEdges, sortTopologically } from "./cycle.js";
import {
  type StepBudget,
  createViolation,
  createCycleViolation,
  type OrderStep,
  type RuleFinding,
  HOLDS,
  describeNode,
  OUT_OF_BUDGET,
  spend,
  listCycleSteps,
} from "./finding.js";
import { computeCausalOrder, type Clock, forEachLastVisible, visitReads } from "./past.js";
import { FROM_INITIAL, IS_WRITE, type Sessions, collectSessionWrites } from "./sessions.js";
import { countBelow } from "../base/lists.js";

/** A read of the initial value although it had to see a write. */
interface MissedWrite {
  readonly read: number;
  readonly write: number;
}

interface Constraints {
  readonly edges: EdgeList;
  readonly missed: MissedWrite | null;
  /** Number of nodes including auxiliary ones, which stand for several writes. */
  readonly nodes?: number;
}

/**
 * All earlier writes of the session to the key precede the returned write. To save edges, each own
 * write has an auxiliary node that stands for it and the earlier ones. Newer own writes are linked
 * one by one, and only once, if a read returns an older own write.
 */
export const checkReadYourWrites = (sessions: Sessions, budget: StepBudget): RuleFinding => {
  const edges = createEdges();
  let missed: MissedWrite | null = null;
  let nodes = sessions.writer.length;
  /** Own writes to each key; `upTo[i]` is the auxiliary node for the first i + 1 of them. */
  const own = new Map<number, { readonly writes: number[]; readonly upTo: number[] }>();
  const doneUpTo = new Map<number, number>();
  let session = -1;

  for (const [node, writer] of sessions.writer.entries()) {
    if (sessions.session[node] !== session) {
      session = sessions.session[node]!;
      own.clear();
    }

    const key = sessions.key[node]!;
    const mine = own.get(key) ?? { writes: [], upTo: [] };
    if (writer === IS_WRITE) {
      const before = mine.upTo.at(-1);
      if (before !== undefined) addEdge(edges, before, nodes, BY_SESSION);
      addEdge(edges, node, nodes, BY_SESSION);
      mine.writes.push(node);
      mine.upTo.push(nodes++);
      own.set(key, mine);
      continue;
    }

    const [first] = mine.writes;
    if (first === undefined) continue;
    if (writer === FROM_INITIAL) missed ??= { read: node, write: first };
    if (writer < 0) continue;

    // Own writes are sorted, so the position of the returned one can be found by binary search.
    const place =
      sessions.session[writer] === session ? countBelow(mine.writes, writer) : mine.writes.length;
    const before = mine.upTo[place - 1];
    if (before !== undefined) addEdge(edges, before, writer, node);

    const done = Math.max(place + 1, doneUpTo.get(writer) ?? 0);
    if (!spend(budget, Math.max(0, mine.writes.length - done) + 1)) return OUT_OF_BUDGET;
    for (const write of mine.writes.slice(done)) addEdge(edges, write, writer, node);
    if (place < mine.writes.length) doneUpTo.set(writer, mine.writes.length);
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
  const last = new Map<number, number>();
  let session = -1;
  for (const [node, writer] of sessions.writer.entries()) {
    if (sessions.session[node] !== session) {
      session = sessions.session[node]!;
      last.clear();
    }
    if (writer === IS_WRITE) continue;
    const key = sessions.key[node]!;
    const before = last.get(key);
    if (before !== undefined && writer === FROM_INITIAL) missed ??= { read: node, write: before };
    else if (before !== undefined && before !== writer) addEdge(edges, before, writer, node);
    if (writer >= 0) last.set(key, writer);
  }
  return { edges, missed };
};

/** A read that sees a write must also see the earlier writes of that write's session. */
export const checkMonotonicWrites = (sessions: Sessions, budget: StepBudget): RuleFinding => {
  const alone = checkMonotonicReads(sessions);
  if (alone.kind !== "holds") return undecidable(alone);

  const { edges } = monotonicReadConstraints(sessions);
  let missed: MissedWrite | null = null;
  const streams = collectSessionWrites(sessions, "own");
  for (const perSession of streams) {
    for (const { write } of perSession) {
      for (const [i, node] of write.entries()) {
        const before = write[i - 1];
        if (before !== undefined) addEdge(edges, before, node, BY_SESSION);
      }
    }
  }

  const count = sessions.processes.length;
  const seen: Clock = new Int32Array(count);
  let session = -1;
  for (const [node, writer] of sessions.writer.entries()) {
    if (sessions.session[node] !== session) {
      session = sessions.session[node]!;
      seen.set(sessions.start.subarray(0, count));
    }
    if (writer === IS_WRITE) continue;

    const perSession = streams[sessions.key[node]!] ?? [];
    if (!spend(budget, perSession.length + 1)) return OUT_OF_BUDGET;
    if (writer >= 0) {
      const by = sessions.session[writer]!;
      seen[by] = Math.max(seen[by]!, writer + 1);
    }
    forEachLastVisible(perSession, seen, (write) => {
      if (writer === FROM_INITIAL) missed ??= { read: node, write };
      else if (write !== writer) addEdge(edges, write, writer, node);
    });
  }
  return checkConstraints(sessions, "monotonic-writes", { edges, missed });
};

/**
 * A read that sees a write must also see the writes that the write's session had read before. (The
 * constraint that the write itself comes after them matters only if it is read, and then it
 * follows.)
 */
export const checkWritesFollowReads = (sessions: Sessions, budget: StepBudget): RuleFinding => {
  const alone = checkMonotonicReads(sessions);
  if (alone.kind !== "holds") return undecidable(alone);

  const causal = computeCausalOrder(sessions);
  if (causal.found.kind === "cycle") {
    return createCausalCycleViolation(sessions, causal.edges, causal.found.edges);
  }

  const { edges } = monotonicReadConstraints(sessions);
  let missed: MissedWrite | null = null;
  const streams = collectSessionWrites(sessions, "read");
  const visit = (node: number, past: Clock): void => {
    const writer = sessions.writer[node] ?? FROM_INITIAL;
    forEachLastVisible(streams[sessions.key[node]!] ?? [], past, (write) => {
      if (writer === FROM_INITIAL) missed ??= { read: node, write };
      else if (write !== writer) addEdge(edges, write, writer, node);
    });
  };
  if (!visitReads(sessions, causal.found.nodes, { budget, keep: false, visit })) {
    return OUT_OF_BUDGET;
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
    ? `client ${clientOf(sessions.op[from]!)} did ${eventReference(sessions, from)} before ${eventReference(sessions, to)}`
    : `${describeNode(sessions, to)} returned the value of ${eventReference(sessions, from)}`;

const undecidable = (alone: RuleFinding): RuleFinding => {
  const example = alone.kind === "broken" ? ` (${alone.why})` : "";
  return {
    kind: "undecidable",
    why: `reads are not monotonic${example}, so the order in which writes became visible is unknown`,
  };
};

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
  `#${sessions.op[node]?.invoked ?? "?"}`;
