/**
 * Searches for an order of commits that explains what transactions read. This decides
 * serializability, snapshot isolation, prefix consistency and parallel snapshot isolation
 * completely.
 *
 * Each level says what must happen before what, once it is known which version of a key came after
 * which. Let the transaction u write a version, v write the next one, and r read that of u:
 *
 * | level                       | the two writers            | the reader and the next writer |
 * | --------------------------- | -------------------------- | ------------------------------ |
 * | serializable                | u before v                 | r before v                     |
 * | snapshot isolation          | u commits before v begins  | r begins before v commits      |
 * | prefix                      | u commits before v commits | r begins before v commits      |
 * | parallel snapshot isolation | v sees u                   | r sees nothing that saw v      |
 *
 * The history has the level exactly if the versions can be ordered so that this is acyclic (Cerone
 * and Gotsman, "Analysing snapshot isolation", JACM 2018; for registers that is the polygraph of
 * Papadimitriou, JACM 1979). The problem is NP-complete, but the order in which transactions
 * completed is nearly right. So `firstOrder` guesses an order from the completions, and `Search`
 * replays it. Only pairs of versions that the replay finds in the way of a read become questions
 * for the solver. The solver repairs the order, which is then replayed again.
 *
 * Terms of this file:
 * - An *event* is the begin or the commit of a transaction, and a node of the graph. For
 *   serializability and parallel snapshot isolation, the two are a single event.
 * - A version is *open* if the history does not show its place among the versions of its key.
 * - A *pair* is two open versions of one key, and a *choice* is one of their two orders.
 * - A *knot* is an extra node for a key. Edges from the readers to the knot and from the knot to
 *   the writers stand for an edge from each reader to each writer.
 */

import { type Digraph, EdgeList } from "../graph/digraph.js";
import { Heap } from "../graph/heap.js";
import { type Cycle, IncrementalOrder, PERMANENT } from "../graph/incremental-order.js";
import { Reach } from "../graph/reach.js";
import { shortCycle } from "../graph/short-cycle.js";
import { countRows, pickRows } from "../history/int-columns.js";
import { type Committed, INITIAL_VERSION, OPEN_END } from "./committed.js";
import { addGivenOrder, linksOf, sortedBy } from "./given-order.js";
import type { CommitRule, Order } from "./levels.js";
import { type Choice, OrderSolver, opposite } from "./order-solver.js";
import { type Readers, readersOf } from "./readers.js";

export type CommitOrder =
  /**
   * `events` are in an order that explains the history. 2t stands for the begin of transaction t,
   * and 2t + 1 for its commit.
   */
  | { readonly kind: "order"; readonly events: Int32Array }
  /** No order explains these transactions, whatever else the history contains. Not minimal. */
  | { readonly kind: "contradiction"; readonly txns: readonly number[] }
  | { readonly kind: "out of budget" };

/** Visits at most about `workMax` edges. `work` in the result says how many it visited. */
export const findCommitOrder = (
  committed: Committed,
  rule: CommitRule,
  order: Order,
  workMax: number,
): CommitOrder & { readonly work: number } => {
  const events = new Events(committed, rule, order);
  const position = firstOrder(events);
  if (position === null) {
    return { kind: "contradiction", txns: events.txnsOf(shortCycle(events.forwards)), work: 0 };
  }

  const search = new Search(events, position, workMax);
  return { ...search.run(), work: search.work };
};

/** The graph of events that must precede each other in any case. */
class Events {
  readonly committed: Committed;
  readonly rule: CommitRule;
  /** Whether the begin and the commit of a transaction are separate events. */
  readonly split: boolean;
  readonly nodes: number;
  readonly forwards: Digraph;
  /** The graph in the opposite direction, created on demand. */
  readonly backwards: () => Digraph;
  readonly readers: Readers;

  constructor(committed: Committed, rule: CommitRule, order: Order) {
    this.committed = committed;
    this.rule = rule;
    this.split = rule === "snapshot" || rule === "prefix";
    this.readers = readersOf(committed);

    // The nodes are the events of transactions, then the links of the given order (see
    // given-order.ts), then the knots. `link` and `knot` are the first node of their kind.
    const { txns, keys } = committed;
    const link = this.split ? 2 * txns : txns;
    const knot = link + linksOf(committed, order);
    this.nodes = knot + (rule === "parallel-snapshot" ? 0 : keys);

    const { readVersion, versionWriter } = committed;
    const edges = new EdgeList(3 * txns + 2 * readVersion.length + versionWriter.length);
    const begin = (txn: number) => this.begin(txn);
    const end = (txn: number) => this.end(txn);
    if (this.split) for (let txn = 0; txn < txns; txn++) edges.add(begin(txn), end(txn));
    addGivenOrder(committed, order, { begin, end, link }, edges);
    this.#addReads(edges);
    if (committed.cumulative) this.#addKnownVersions(edges);
    if (rule !== "parallel-snapshot") this.#addFirstOpenVersions(edges, knot);
    this.forwards = edges.forwards(this.nodes);
    this.backwards = () => edges.backwards(this.nodes);
  }

  #addReads(edges: EdgeList): void {
    const { txns, readStart, readWriter } = this.committed;
    for (let txn = 0; txn < txns; txn++) {
      for (let read = readStart[txn]!; read < readStart[txn + 1]!; read++) {
        const writer = readWriter[read]!;
        if (writer >= 0 && writer !== txn) edges.add(this.end(writer), this.begin(txn));
      }
    }
  }

  /**
   * Connects the versions with a known order, and the last of them with the versions whose order is
   * open.
   */
  #addKnownVersions(edges: EdgeList): void {
    const { versionWriter, versionKey, versionStart, ordered } = this.committed;
    const add = (from: number, to: number): void => edges.add(from, to);
    for (let version = 0; version < versionWriter.length; version++) {
      const key = versionKey[version]!;
      const writer = versionWriter[version]!;
      const first = versionStart[key]!;
      const known = ordered[key]!;
      if (known === 0) continue;

      // A version with a known place follows the previous version. An open version follows the last
      // version with a known place.
      const before = Math.min(version, first + known) - 1;
      if (version > first) this.follow(versionWriter[before]!, writer, add);
      if (version >= first + known || this.rule === "parallel-snapshot") continue;

      // The readers of the previous version must begin before this version replaces it.
      this.readers.each(key, version === first ? INITIAL_VERSION : before, (reader) => {
        if (reader !== writer) edges.add(this.begin(reader), this.end(writer));
      });
    }
  }

  /**
   * Transactions that read the last ordered version of a key (usually the initial one) precede all
   * versions whose order is open.
   */
  #addFirstOpenVersions(edges: EdgeList, knot: number): void {
    const { txns, keys, versionWriter, versionStart, ordered } = this.committed;
    const lastKeyWritten = new Int32Array(txns).fill(-1);
    for (let key = 0; key < keys; key++) {
      const first = versionStart[key]! + ordered[key]!;
      const last = versionStart[key + 1]!;
      if (first === last) continue;
      for (let version = first; version < last; version++) {
        lastKeyWritten[versionWriter[version]!] = key;
      }

      // A transaction that replaced this version must not precede itself if its begin and its
      // commit are one event.
      const updaters: number[] = [];
      let readers = 0;
      this.readers.each(key, ordered[key] === 0 ? INITIAL_VERSION : first - 1, (reader) => {
        if (!this.split && lastKeyWritten[reader] === key) {
          updaters.push(reader);
        } else {
          readers++;
          edges.add(this.begin(reader), knot + key);
        }
      });

      for (let version = first; version < last; version++) {
        const writer = versionWriter[version]!;
        if (readers > 0) edges.add(knot + key, this.end(writer));
        if (updaters.length > 0) edges.add(updaters[0]!, writer);
      }
      // Two updaters must each precede the other, which is a lost update.
      if (updaters.length > 1) edges.add(updaters[1]!, updaters[0]!);
    }
  }

  begin(txn: number): number {
    return this.split ? 2 * txn : txn;
  }

  end(txn: number): number {
    return this.split ? 2 * txn + 1 : txn;
  }

  /** Adds the edges for two successive versions of a key. */
  follow<T>(writer: number, next: number, add: (from: number, to: number) => T): T {
    return add(this.end(writer), this.rule === "prefix" ? this.end(next) : this.begin(next));
  }

  txnOf(node: number): number {
    return this.split ? node >> 1 : node;
  }

  txnsOf(nodes: Iterable<number>): readonly number[] {
    const found = new Set<number>();
    for (const node of nodes) {
      if (this.txnOf(node) < this.committed.txns) found.add(this.txnOf(node));
    }
    return [...found].sort((a, b) => a - b);
  }
}

/**
 * Builds an order that satisfies all required edges, and probably most reads. Returns the position
 * of each node, or null if there is a cycle.
 *
 * Of the events whose predecessors have happened, the one with the earliest deadline comes next.
 * But an event is held back while it has an obstacle: while it would replace a version that others
 * have yet to read, or would come before an older version.
 */
const firstOrder = (events: Events): Int32Array | null => {
  const { committed, nodes, forwards } = events;
  const { txns } = committed;
  const { start, to } = forwards;
  const predecessorsLeft = new Int32Array(nodes);
  countRows(to, predecessorsLeft);
  const position = new Int32Array(nodes).fill(-1);
  const obstacles = new Obstacles(events, position);

  const rank = new Int32Array(nodes).fill(-1);
  for (let txn = 0; txn < txns; txn++) {
    rank[events.begin(txn)] = obstacles.deadline[txn]!;
    rank[events.end(txn)] = obstacles.deadline[txn]!;
  }

  const ready = new Heap(rank);
  const held = new Heap(rank);
  // The events that wait for another one, as linked lists.
  const firstWaiting = new Int32Array(nodes).fill(-1);
  const nextWaiting = new Int32Array(nodes);
  for (let node = 0; node < nodes; node++) if (predecessorsLeft[node] === 0) ready.push(node);

  let placed = 0;
  while (true) {
    let node = ready.pop();
    if (node >= 0) {
      const obstacle = obstacles.of(node);
      if (obstacle >= 0) {
        nextWaiting[node] = firstWaiting[obstacle]!;
        firstWaiting[obstacle] = node;
        held.push(node);
        continue;
      }
    } else {
      // All remaining events wait for each other. One is placed anyway, and the search repairs the
      // resulting conflicts.
      do {
        node = held.pop();
      } while (node >= 0 && position[node]! >= 0);
      if (node < 0) return placed === nodes ? position : null;
    }

    position[node] = placed++;
    obstacles.pass(node);
    for (let edge = start[node]!; edge < start[node + 1]!; edge++) {
      if (--predecessorsLeft[to[edge]!]! === 0) ready.push(to[edge]!);
    }
    for (
      let waitingNode = firstWaiting[node]!;
      waitingNode >= 0;
      waitingNode = nextWaiting[waitingNode]!
    ) {
      if (position[waitingNode]! < 0) ready.push(waitingNode);
    }
  }
};

/**
 * Finds *obstacles*: events that should happen before a given event, although no edge says so. In a
 * strictly serializable history this guess is nearly always right, because versions are ordered by
 * when they were observed (Gibbons and Korach, 1997).
 */
class Obstacles {
  /**
   * For each transaction, the time by which it must have taken effect: its own completion, or the
   * deadline of a transaction that read from it if that is earlier.
   */
  readonly deadline: Int32Array;
  readonly #events: Events;
  readonly #position: Int32Array;
  /** For each version, the last begin of a transaction that observed it. */
  readonly #lastReadAt: Int32Array;
  /** For each key, the current version. */
  readonly #current: Int32Array;
  /** For each key, the first version that was not written yet. */
  readonly #firstUnwritten: Int32Array;
  /** For each version, the first of its readers that has not begun. */
  readonly #firstUnread: Int32Array;
  /** For each key, the latest transaction that began and writes it. */
  readonly #latestWriter: Int32Array;

  constructor(events: Events, position: Int32Array) {
    this.#events = events;
    this.#position = position;
    const {
      txns,
      keys,
      begun,
      ended,
      versionStart,
      versionWriter,
      readStart,
      readVersion,
      readWriter,
    } = events.committed;

    this.deadline = ended.map((end, txn) => (end === OPEN_END ? begun[txn]! : end));
    this.#lastReadAt = pickRows(begun, versionWriter);

    // The loop runs backwards, so that the deadline of a reader is usually final before it becomes
    // that of the writer.
    for (let txn = txns - 1; txn >= 0; txn--) {
      for (let read = readStart[txn]!; read < readStart[txn + 1]!; read++) {
        const version = readVersion[read]!;
        const writer = readWriter[read]!;
        if (version < 0) continue;
        if (this.deadline[txn]! < this.deadline[writer]!) {
          this.deadline[writer] = this.deadline[txn]!;
        }
        if (begun[txn]! > this.#lastReadAt[version]!) this.#lastReadAt[version] = begun[txn]!;
      }
    }

    this.#current = new Int32Array(keys).fill(INITIAL_VERSION);
    this.#firstUnwritten = versionStart.slice();
    this.#firstUnread = events.readers.start.slice();
    this.#latestWriter = new Int32Array(keys).fill(-1);
  }

  /** Records that an event has happened. */
  pass(node: number): void {
    const { txns, writeStart, writeKey, writeVersion } = this.#events.committed;
    const txn = this.#events.txnOf(node);
    if (txn >= txns) return;
    const isCommit = node === this.#events.end(txn);
    for (let i = writeStart[txn]!; i < writeStart[txn + 1]!; i++) {
      if (isCommit) this.#current[writeKey[i]!] = writeVersion[i]!;
      else this.#latestWriter[writeKey[i]!] = txn;
    }
  }

  /** An event that should happen before this one; -1 if there is none. */
  of(node: number): number {
    const { txns, versionStart, ordered, writeStart, writeKey, writeVersion } =
      this.#events.committed;
    const txn = this.#events.txnOf(node);
    if (txn >= txns) return -1;
    const isCommit = node === this.#events.end(txn);
    if (!isCommit && this.#events.rule !== "snapshot") return -1;

    for (let i = writeStart[txn]!; i < writeStart[txn + 1]!; i++) {
      const key = writeKey[i]!;
      const version = writeVersion[i]!;
      // The required edges contain the known order.
      if (version < versionStart[key]! + ordered[key]!) continue;
      let obstacle = this.#olderVersion(key, version);
      if (obstacle < 0) obstacle = isCommit ? this.#pendingReader(key, txn) : this.#openWriter(key);
      if (obstacle >= 0) return obstacle;
    }
    return -1;
  }

  /**
   * The commit of an unwritten version that should precede `version`, or -1. Such a version had to
   * exist before `version` was last read, and was observed earlier on the whole.
   */
  #olderVersion(key: number, version: number): number {
    const { begun, versionStart, versionWriter } = this.#events.committed;
    const end = (other: number): number => this.#events.end(versionWriter[other]!);
    const last = versionStart[key + 1]!;
    let first = this.#firstUnwritten[key]!;
    while (this.#position[end(first)]! >= 0) first++;
    this.#firstUnwritten[key] = first;

    const deadline = this.deadline[versionWriter[version]!]!;
    const lastReadAt = this.#lastReadAt[version]!;
    // Versions are in the order in which their writers began. The closest obstacle comes first, so
    // that those who wait form a chain.
    let other = version;
    while (other + 1 < last && begun[versionWriter[other + 1]!]! <= deadline) other++;
    for (; other >= first; other--) {
      const before = this.deadline[versionWriter[other]!]!;
      if (other === version || before >= lastReadAt || this.#position[end(other)]! >= 0) continue;
      // Each version was observed from its deadline to its last read. Comparing the sums compares
      // the midpoints of these two periods.
      const isObservedEarlier = before + this.#lastReadAt[other]! < deadline + lastReadAt;
      if (isObservedEarlier) return end(other);
    }
    return -1;
  }

  /**
   * The commit of a writer of the key that has begun but not committed, or -1. With snapshot
   * isolation, transactions that write the same key do not overlap.
   */
  #openWriter(key: number): number {
    const latestWriter = this.#latestWriter[key]!;
    if (latestWriter < 0) return -1;
    const commit = this.#events.end(latestWriter);
    return this.#position[commit]! < 0 ? commit : -1;
  }

  /** The begin of another transaction that has yet to read the key's current version, or -1. */
  #pendingReader(key: number, writer: number): number {
    const { begun, ended } = this.#events.committed;
    const { start, txn, slot } = this.#events.readers;
    const at = slot(key, this.#current[key]!);
    const hasBegun = (reader: number): boolean => this.#position[this.#events.begin(reader)]! >= 0;
    const last = start[at + 1]!;
    let first = this.#firstUnread[at]!;
    while (first < last && hasBegun(txn[first]!)) first++;
    this.#firstUnread[at] = first;

    // Ignores readers that began later, because they would move half of the history before this
    // transaction.
    for (; first < last && begun[txn[first]!]! <= ended[writer]!; first++) {
      if (txn[first] !== writer && !hasBegun(txn[first]!)) return this.#events.begin(txn[first]!);
    }
    return -1;
  }
}

/** After this many repairs without progress, all pairs are given to the solver. */
const STALLED_ROUNDS = 3;
/** How often one-step lookahead runs at most when the repairs have stalled. */
const LOOKAHEADS_MAX = 3;
/** The lookahead runs again after the solver has had this many conflicts. */
const CONFLICTS_PER_LOOKAHEAD = 300;
/** A new pair takes as long as visiting this many edges. */
const PAIR_STEPS = 200;
/** A node on the way to a reader takes as long as visiting this many edges. */
const PATH_NODE_STEPS = 20;

/** Replays the order, gives the conflicts to the solver, and repeats until there are none. */
class Search {
  readonly #events: Events;
  readonly #position: Int32Array;
  readonly #workMax: number;
  #repair: { readonly order: IncrementalOrder; readonly solver: OrderSolver } | null = null;
  /** The solver's number of each pair, by `lower version * number of versions + higher version`. */
  readonly #pairs = new Map<number, number>();
  /** For each pair, its version with the lower number. */
  readonly #pairLow: number[] = [];
  /** For each pair, its version with the higher number. */
  readonly #pairHigh: number[] = [];
  /** The versions by key, in the current order. */
  readonly #inOrder: Int32Array;
  /** For each version, the next one of its key in the current order. */
  readonly #nextVersion: Int32Array;
  /**
   * For each key, whether to check its reads: it has conflicts, or transactions that access it were
   * moved.
   */
  readonly #isOutdated: Uint8Array;
  /**
   * For each pair that conflicts with a read, the choice that moves fewer transactions; -1 after it
   * was tried.
   */
  readonly #preferredChoice: Choice[] = [];
  /** For each version, the successor with which `#askAll` last made it a pair, or -1. */
  readonly #askedSuccessor: Int32Array;
  /** Whether the current order explains all reads. */
  #isExplained = true;
  /** Clauses that the latest replay found, as functions that add them to the solver. */
  #pendingClauses: (() => void)[] = [];

  constructor(events: Events, position: Int32Array, workMax: number) {
    this.#events = events;
    this.#position = position;
    this.#workMax = workMax;
    this.#inOrder = events.committed.versionWriter.map((_, version) => version);
    this.#nextVersion = new Int32Array(this.#inOrder.length);
    this.#isOutdated = new Uint8Array(events.committed.keys).fill(1);
    this.#askedSuccessor = new Int32Array(events.committed.versionWriter.length).fill(-1);
  }

  /**
   * The order and the solver are created at the first conflict, because most histories of correct
   * databases have none.
   */
  #repairing(): { readonly order: IncrementalOrder; readonly solver: OrderSolver } {
    if (this.#repair !== null) return this.#repair;
    const order = new IncrementalOrder(
      this.#events.forwards,
      this.#events.backwards(),
      this.#position,
    );
    const solver = new OrderSolver(order, {
      add: (choice) => this.#addEdges(choice),
      suggest: (pair) => this.#suggest(pair),
      arranged: () => this.#arranged(),
    });
    this.#repair = { order, solver };
    return this.#repair;
  }

  get #order(): IncrementalOrder {
    return this.#repairing().order;
  }

  get #solver(): OrderSolver {
    return this.#repairing().solver;
  }

  get work(): number {
    return this.#repair?.order.work ?? 0;
  }

  get #isOutOfBudget(): boolean {
    return this.work > this.#workMax;
  }

  /**
   * Repairs are *local* at first: the solver knows only the pairs that were in the way of a read.
   * If the number of new pairs stops falling, the solver gets all pairs of successive versions.
   */
  run(): CommitOrder {
    let isLocal = true;
    let pairsAsked = 0;
    let previousNewPairs = Number.POSITIVE_INFINITY;
    let stalledRounds = 0;

    while (true) {
      this.#isExplained = true;
      this.#pendingClauses = [];
      this.#checkReads();
      if (this.#isExplained) {
        return { kind: "order", events: this.#eventsIn(inverse(this.#position)) };
      }
      if (this.#isOutOfBudget) return { kind: "out of budget" };
      if (isLocal && this.#repair?.solver.extend() === true) continue;

      // No further measures are needed as long as each repair leaves fewer conflicts than the
      // previous one.
      const newPairs = this.#pairLow.length - pairsAsked;
      stalledRounds = newPairs >= previousNewPairs ? stalledRounds + 1 : 0;
      if (isLocal && stalledRounds === STALLED_ROUNDS) {
        isLocal = false;
        for (let i = 0; i < LOOKAHEADS_MAX; i++) if (!this.#lookAhead()) break;
      }
      if (!isLocal) this.#askAll();
      pairsAsked = this.#pairLow.length;
      previousNewPairs = newPairs;

      if (this.#pendingClauses.length > 0) this.#solver.reset();
      for (const require of this.#pendingClauses) require();
      const failure = this.#solve(
        isLocal ? CONFLICTS_PER_LOOKAHEAD + pairsAsked : CONFLICTS_PER_LOOKAHEAD,
      );
      if (failure !== null) return failure;
    }
  }

  /**
   * Orders the pairs, with a lookahead after every `conflictsMax` conflicts. Returns null if that
   * succeeds, and otherwise the result of the search.
   */
  #solve(conflictsMax: number): CommitOrder | null {
    const workMax = this.#workMax;
    let solved = this.#solver.solve(workMax, conflictsMax);
    while (solved.kind === "undecided" && this.#lookAhead()) {
      solved = this.#solver.solve(workMax, conflictsMax);
    }
    if (solved.kind === "undecided") solved = this.#solver.solve(workMax, Number.POSITIVE_INFINITY);
    if (solved.kind === "undecided") return { kind: "out of budget" };
    if (solved.kind !== "contradiction") return null;

    const { versionWriter } = this.#events.committed;
    const writers = [...solved.pairs]
      .flatMap((pair) => [this.#pairLow[pair]!, this.#pairHigh[pair]!])
      .map((version) => this.#events.begin(versionWriter[version]!));
    return { kind: "contradiction", txns: this.#events.txnsOf([...solved.nodes, ...writers]) };
  }

  /**
   * Adds every pair of successive versions, even without a conflict. The solver then knows what
   * keeps them in order, and a repair at one end of the history does not affect the other.
   */
  #askAll(): void {
    this.#nextVersion.forEach((next, version) => {
      if (next < 0 || next === this.#askedSuccessor[version] || !this.#isOpen(version, next)) {
        return;
      }
      this.#askedSuccessor[version] = next;
      this.#choiceOf(version, next);
    });
  }

  /** Converts an order of nodes to the `events` of a `CommitOrder`, without links and knots. */
  #eventsIn(sequence: Int32Array): Int32Array {
    const { committed, split } = this.#events;
    const events = new Int32Array(2 * committed.txns);
    let count = 0;
    for (const node of sequence) {
      if (split && node < 2 * committed.txns) events[count++] = node;
      if (split || node >= committed.txns) continue;
      events[count++] = 2 * node;
      events[count++] = 2 * node + 1;
    }
    return events;
  }

  /** Replays the keys that may have changed. Clears `#isExplained` if a read is not explained. */
  #checkReads(): void {
    const { txns, readStart, readKey, writeStart, writeKey } = this.#events.committed;
    for (const node of this.#repair?.order.takeMoved() ?? []) {
      const txn = this.#events.txnOf(node);
      if (txn >= txns) continue;
      for (let read = readStart[txn]!; read < readStart[txn + 1]!; read++) {
        this.#isOutdated[readKey[read]!] = 1;
      }
      for (let i = writeStart[txn]!; i < writeStart[txn + 1]!; i++) {
        this.#isOutdated[writeKey[i]!] = 1;
      }
    }

    for (let key = 0; key < this.#isOutdated.length; key++) {
      if (this.#isOutdated[key] === 1 && this.#checkKey(key)) this.#isOutdated[key] = 0;
    }

    if (this.#events.rule !== "parallel-snapshot") return;
    for (let txn = 0; txn < txns; txn++) {
      if (this.#isOutOfBudget) this.#isExplained = false;
      else this.#checkVisibility(txn);
    }
  }

  /**
   * Every transaction must read a version before the next version replaces it. Otherwise the two
   * versions become a pair for the solver. Returns whether all reads of the key are explained.
   */
  #checkKey(key: number): boolean {
    const { readers, rule, committed } = this.#events;
    const position = this.#position;
    const first = committed.versionStart[key]!;
    const last = committed.versionStart[key + 1]!;
    this.#sortVersions(first, last);

    let isExplained = true;
    let version = INITIAL_VERSION;
    for (let i = first; i < last; i++) {
      const after = this.#inOrder[i]!;
      const writer = committed.versionWriter[after]!;
      const replacedAt = position[this.#events.end(writer)]!;
      if (version >= 0) this.#nextVersion[version] = after;
      if (rule !== "parallel-snapshot") {
        readers.each(key, version, (reader) => {
          if (position[this.#events.begin(reader)]! <= replacedAt) return;
          isExplained = false;
          this.#prefer(version, after, reader);
        });
      }

      // With snapshot isolation, the previous version must be committed before its successor's
      // writer begins.
      const writersOverlap =
        rule === "snapshot" &&
        version >= 0 &&
        this.#placeOf(version) > position[this.#events.begin(writer)]!;
      if (writersOverlap) {
        isExplained = false;
        this.#choiceOf(version, after);
      }
      version = after;
    }
    if (version >= 0) this.#nextVersion[version] = -1;
    this.#isExplained &&= isExplained;
    return isExplained;
  }

  /** The position in the current order at which a version is committed. */
  #placeOf(version: number): number {
    return this.#position[this.#events.end(this.#events.committed.versionWriter[version]!)]!;
  }

  #sortVersions(first: number, last: number): void {
    const versions = this.#inOrder;
    for (let i = first + 1; i < last; i++) {
      if (this.#placeOf(versions[i - 1]!) < this.#placeOf(versions[i]!)) continue;
      versions.subarray(first, last).sort((a, b) => this.#placeOf(a) - this.#placeOf(b));
      return;
    }
  }

  /**
   * Parallel snapshot isolation: a transaction must not see anything that saw a later version than
   * it read.
   */
  #checkVisibility(txn: number): void {
    const { readStart, readKey, readVersion, versionWriter } = this.#events.committed;
    for (let read = readStart[txn]!; read < readStart[txn + 1]!; read++) {
      const version = readVersion[read]!;
      const after = version < 0 ? this.#firstVersion(readKey[read]!) : this.#nextVersion[version]!;
      if (after < 0 || versionWriter[after] === txn) continue;
      const path = this.#pathBetween(versionWriter[after]!, txn);
      if (path === null) continue;

      // The next version is visible to the reader. At least one choice on that path must change.
      this.#isExplained = false;
      const taken = path.choices;
      if (this.#isOpen(version, after)) taken.add(this.#choiceOf(version, after));
      const nodes = version < 0 ? path.nodes : [...path.nodes, versionWriter[version]!];
      this.#pendingClauses.push(() => this.#solver.requireOne([...taken].map(opposite), nodes));
    }
  }

  /**
   * Records a pair whose later version `after` replaced `version` before `reader` read it. Either
   * the reader can move before `after`, or `after` can move before `version`. The solver will first
   * try the move over the shorter distance.
   */
  #prefer(version: number, after: number, reader: number): void {
    const choice = this.#choiceOf(version, after);
    const at = (txn: number): number => this.#position[this.#events.end(txn)]!;
    const { versionWriter } = this.#events.committed;
    const writer = at(versionWriter[version]!);
    const next = at(versionWriter[after]!);
    if (at(reader) - next > next - writer) this.#preferredChoice[choice >> 1] = opposite(choice);
  }

  /**
   * Finds how the effects of one transaction become visible to another: through reads, given orders
   * and successive versions. Returns null if they do not.
   */
  #pathBetween(
    from: number,
    to: number,
  ): { readonly nodes: readonly number[]; readonly choices: Set<Choice> } | null {
    const position = this.#position;
    if (position[from]! > position[to]!) return null;

    const { txns, writeStart, writeVersion, versionWriter } = this.#events.committed;
    const parent = new Map<
      number,
      { readonly node: number; readonly versions: readonly [number, number] | null }
    >();
    const queue = [from];
    const reach = (node: number, by: number, versions: readonly [number, number] | null): void => {
      if (node === from || parent.has(node) || position[node]! > position[to]!) return;
      parent.set(node, { node: by, versions });
      queue.push(node);
    };

    for (const node of queue) {
      if (node === to) break;
      this.#order.work += PATH_NODE_STEPS;
      this.#order.successors(node, (next, label) => {
        if (label === PERMANENT) reach(next, node, null);
      });
      if (node >= txns) continue;
      for (let i = writeStart[node]!; i < writeStart[node + 1]!; i++) {
        const version = writeVersion[i]!;
        const next = this.#nextVersion[version]!;
        if (next >= 0) reach(versionWriter[next]!, node, [version, next]);
      }
    }
    if (!parent.has(to)) return null;

    const nodes = [to];
    const choices = new Set<Choice>();
    for (let at = parent.get(to); at !== undefined; at = parent.get(at.node)) {
      nodes.push(at.node);
      if (at.versions !== null && this.#isOpen(...at.versions)) {
        choices.add(this.#choiceOf(...at.versions));
      }
    }
    return { nodes, choices };
  }

  #firstVersion(key: number): number {
    const { versionStart } = this.#events.committed;
    return versionStart[key] === versionStart[key + 1] ? -1 : this.#inOrder[versionStart[key]!]!;
  }

  /** Whether the order of these two versions depends only on the solver. */
  #isOpen(version: number, after: number): boolean {
    const { versionStart, versionKey, ordered } = this.#events.committed;
    const known = (one: number): boolean =>
      one < versionStart[versionKey[one]!]! + ordered[versionKey[one]!]!;
    return version >= 0 && !known(version) && !known(after);
  }

  /**
   * The choice that `version` precedes `after`. Creates the pair if it is new. For pair p, the
   * choice 2p puts the version with the lower number first, and 2p + 1 puts it second.
   */
  #choiceOf(version: number, after: number): Choice {
    const low = Math.min(version, after);
    const high = Math.max(version, after);
    const pairId = low * this.#nextVersion.length + high;
    let pair = this.#pairs.get(pairId);
    if (pair === undefined) {
      pair = this.#solver.addPair();
      this.#order.work += PAIR_STEPS;
      this.#pairs.set(pairId, pair);
      this.#pairLow.push(low);
      this.#pairHigh.push(high);
      this.#preferredChoice.push(-1);
    }
    return version < after ? 2 * pair : 2 * pair + 1;
  }

  #versionsOf(choice: Choice): readonly [earlier: number, later: number] {
    const low = this.#pairLow[choice >> 1]!;
    const high = this.#pairHigh[choice >> 1]!;
    return (choice & 1) === 0 ? [low, high] : [high, low];
  }

  #suggest(pair: number): Choice {
    const preferred = this.#preferredChoice[pair]!;
    this.#preferredChoice[pair] = -1;
    if (preferred >= 0) return preferred;

    const isLowFirst = this.#placeOf(this.#pairLow[pair]!) < this.#placeOf(this.#pairHigh[pair]!);
    return isLowFirst ? 2 * pair : 2 * pair + 1;
  }

  /** The pairs, sorted by the position of their later version. */
  #arranged(): Int32Array {
    const places = Int32Array.from(this.#pairLow, (low, pair) =>
      Math.max(this.#placeOf(low), this.#placeOf(this.#pairHigh[pair]!)),
    );
    return sortedBy(places);
  }

  #addEdges(choice: Choice): Cycle | null {
    return this.#eachEdge(...this.#versionsOf(choice), (from, to) =>
      this.#order.add(from, to, choice),
    );
  }

  /**
   * Visits the edges that follow if one version precedes the other. Stops at the first result that
   * is not null.
   */
  #eachEdge<T>(
    earlier: number,
    later: number,
    visit: (from: number, to: number) => T | null,
  ): T | null {
    const { versionWriter, versionKey } = this.#events.committed;
    const writer = versionWriter[earlier]!;
    const next = versionWriter[later]!;
    let found = this.#events.follow(writer, next, visit);
    if (this.#events.rule === "parallel-snapshot") return found;
    this.#events.readers.each(versionKey[earlier]!, earlier, (reader) => {
      if (reader !== next) found ??= visit(this.#events.begin(reader), this.#events.end(next));
    });
    return found;
  }

  /**
   * One-step lookahead: if one order of two versions closes a cycle, the other one is correct. A
   * reachability table avoids searching. For long histories, the table covers a sliding window.
   * Returns false if nothing new was found.
   */
  #lookAhead(): boolean {
    this.#solver.reset();
    let changed = false;
    const sequence = inverse(this.#position);
    for (let start = 0; start === 0 || start + WINDOW / 2 < sequence.length; start += WINDOW / 2) {
      if (this.#isOutOfBudget) break;
      const nodes = sequence.subarray(start, start + WINDOW);
      const reach = new Reach(this.#order, nodes);
      this.#order.work += reach.work;
      for (const versions of this.#openVersions(nodes)) {
        changed = this.#proveOrders(versions, reach) || changed;
      }
    }
    this.#solver.settle();
    return changed;
  }

  /** For each key with several open versions, those that these transactions wrote, in order. */
  #openVersions(nodes: Int32Array): readonly (readonly number[])[] {
    const { txns, writeStart, writeVersion, versionKey } = this.#events.committed;
    const byKey = new Map<number, number[]>();
    for (const node of nodes) {
      const txn = this.#events.txnOf(node);
      if (txn >= txns || node !== this.#events.end(txn)) continue;
      for (let i = writeStart[txn]!; i < writeStart[txn + 1]!; i++) {
        const version = writeVersion[i]!;
        const versions = byKey.get(versionKey[version]!);
        if (versions === undefined) byKey.set(versionKey[version]!, [version]);
        else if (this.#isOpen(versions[0]!, version)) versions.push(version);
      }
    }
    return [...byKey.values()].filter((versions) => versions.length > 1);
  }

  /**
   * Gives the solver each order of two of these versions whose opposite would close a cycle.
   * Returns whether any such order was new.
   */
  #proveOrders(versions: readonly number[], reach: Reach): boolean {
    let changed = false;
    // An edge of this order of two versions that would close a cycle, or null.
    const findClosingEdge = (earlier: number, later: number): readonly [number, number] | null =>
      this.#eachEdge(earlier, later, (from, to) => (reach.has(to, from) ? [from, to] : null));
    // Whether this order of two versions has an edge that the graph does not imply yet.
    const addsEdge = (earlier: number, later: number): boolean =>
      this.#eachEdge(earlier, later, (from, to) =>
        from === to || reach.has(from, to) ? null : true,
      ) === true;

    for (let i = 0; i < versions.length; i++) {
      for (let j = i + 1; j < Math.min(versions.length, i + NEIGHBOURS); j++) {
        const a = versions[i]!;
        const b = versions[j]!;
        this.#order.work += 2;
        const forwards = findClosingEdge(a, b);
        const backwards = findClosingEdge(b, a);
        if (forwards === null && backwards === null) continue;

        const [earlier, later, edge] = backwards === null ? [b, a, forwards!] : [a, b, backwards];
        // If both orders close a cycle, adding the edges of one shows the cycle of the other.
        const bothCloseCycles = forwards !== null && backwards !== null;
        if (!bothCloseCycles && !addsEdge(earlier, later)) continue;
        const choice = this.#choiceOf(earlier, later);
        if (this.#solver.isProved(choice >> 1)) continue;
        this.#solver.prove(choice, ...edge);
        changed = true;
      }
    }
    return changed;
  }
}

/** Number of events in the reachability table, which then takes 32 MB. */
const WINDOW = 2 ** 14;
/** Each version is compared with this many following versions of its key. */
const NEIGHBOURS = 64;

/** Turns the position of each node into the node at each position. */
const inverse = (position: Int32Array): Int32Array => {
  const node = new Int32Array(position.length);
  position.forEach((place, current) => {
    node[place] = current;
  });
  return node;
};
