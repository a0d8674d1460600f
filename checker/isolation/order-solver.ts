/**
 * Chooses one of two directions for every undecided pair such that a graph stays acyclic, or proves
 * that this is impossible.
 *
 * The search is conflict-driven, like that of a SAT solver (Marques-Silva and Sakallah, "GRASP",
 * 1996), and its conflicts are cycles. Each choice adds edges to an `IncrementalOrder`, and the
 * choices on a cycle are never made together again. An undecided pair is first tried in the
 * direction of the current order, which is almost always correct (an idea of VeriStrong).
 *
 * The terms are those of SAT solvers:
 * - A *choice* is one direction of a pair, and a *clause* lists choices of which one must hold.
 * - The *trail* lists the choices that were made. Each free choice on it begins a new *level*, to
 *   which the choices that it forces belong too.
 * - A clause *watches* two of its choices, and is visited only when one of the two becomes
 *   impossible.
 */

import { Heap } from "../graph/heap.js";
import { type Cycle, type IncrementalOrder, PERMANENT } from "../graph/incremental-order.js";

/** The two directions of pair p are 2p and 2p + 1. */
export type Choice = number;
export const opposite = (choice: Choice): Choice => choice ^ 1;
const pairOf = (choice: Choice): number => choice >> 1;

export interface PairEdges {
  /** Adds the edges of a choice. Stops and returns the cycle if there is one. */
  add(choice: Choice): Cycle | null;
  /** The direction of the current order. */
  suggest(pair: number): Choice;
  /** All pairs, sorted by their position in the current order. */
  arranged(): Int32Array;
}

interface Clause {
  /** At least one of these holds. The first two are watched. */
  readonly choices: Choice[];
  /** Nodes of the cycle that the clause was derived from. */
  readonly nodes: readonly number[];
  /** Clauses that it was derived from. */
  readonly from: readonly Clause[];
  /**
   * For a clause from `prove`: the edge that would have closed a cycle, and the number of added
   * edges at that time. The cycle itself is looked up only if a proof needs it.
   */
  readonly closing?: { readonly from: number; readonly to: number; readonly added: number };
}

export type Solved =
  | { readonly kind: "ordered" }
  /** All nodes and pairs of the proof. */
  | {
      readonly kind: "contradiction";
      readonly nodes: ReadonlySet<number>;
      readonly pairs: ReadonlySet<number>;
    }
  | { readonly kind: "undecided" };

/** The states of a choice. A choice is impossible if its opposite was made. */
const IMPOSSIBLE = 0;
const MADE = 1;
const UNDECIDED = 2;

/** The search restarts after this many conflicts, plus a quarter of the number of pairs. */
const FIRST_RESTART = 100;
/** After each restart, the number of conflicts until the next one grows by this factor. */
const RESTART_GROWTH = 1.3;
/** If a conflict would undo more levels than this, only the last one is undone. */
const BACKJUMP_MAX = 100;

export class OrderSolver {
  readonly #order: IncrementalOrder;
  readonly #edges: PairEdges;
  /** For each choice: `MADE`, `IMPOSSIBLE` or `UNDECIDED`. */
  readonly #state: number[] = [];
  /** For each pair, the level at which it was decided. Level 0 has the proven choices. */
  readonly #level: number[] = [];
  /** For each pair, the clause that forced its choice; null if the choice was free. */
  readonly #reason: (Clause | null)[] = [];
  /** For each choice, the clauses that watch it. */
  readonly #watches: (Clause[] | undefined)[] = [];
  /** The choices in the order in which they were made. */
  readonly #trail: Choice[] = [];
  /** For each level, the size of the trail before it. */
  readonly #levelTrail: number[] = [];
  /** For each level, the number of added edges before it. */
  readonly #levelEdges: number[] = [];
  /** The number of choices on the trail whose edges have been added. */
  #propagated = 0;
  /** The number of pairs that `#tryNewPairs` has tried separately. */
  #triedPairs = 0;
  /** A clause that the proven choices violate, once one is found. */
  #contradiction: Clause | null = null;
  /** Pairs that took part in recent conflicts have the lowest ranks, and are decided first. */
  readonly #rank: number[] = [];
  #lowestRank = 0;
  /** The pairs to decide. It may also contain decided pairs, which are skipped when popped. */
  #openPairs = new Heap(this.#rank);

  constructor(order: IncrementalOrder, edges: PairEdges) {
    this.#order = order;
    this.#edges = edges;
  }

  addPair(): number {
    const pair = this.#level.length;
    this.#state.push(UNDECIDED, UNDECIDED);
    this.#watches.push(undefined, undefined);
    this.#level.push(-1);
    this.#reason.push(null);
    this.#bump(pair);
    return pair;
  }

  /** Undoes all choices except the proven ones. The order does not change. */
  reset(): void {
    this.#backTo(0);
  }

  /** Adds the fact that at least one of these choices holds. Call it only after `reset`. */
  requireOne(choices: readonly Choice[], nodes: readonly number[]): void {
    this.#learn({ choices: [...choices], nodes, from: [] });
  }

  /**
   * Adds a proven choice: its opposite would add this edge, which would close a cycle. Call it only
   * after `reset`.
   */
  prove(choice: Choice, from: number, to: number): void {
    if (this.#state[choice] !== UNDECIDED) return;
    this.#take(choice, {
      choices: [choice],
      nodes: [],
      from: [],
      closing: { from, to, added: this.#order.added },
    });
  }

  /** Adds the edges of the proven choices. */
  settle(): void {
    if (this.#contradiction === null) this.#contradiction = this.#propagate();
  }

  isProved(pair: number): boolean {
    return this.#level[pair] === 0 && this.#state[2 * pair] !== UNDECIDED;
  }

  /**
   * Decides new pairs without changing the latest solution. Returns false if there is no solution
   * yet, or if no new pair could be decided.
   */
  extend(): boolean {
    if (this.#levelTrail.length === 0) return false;
    const undecided: number[] = [];
    for (let pair = this.#openPairs.pop(); pair >= 0; pair = this.#openPairs.pop()) {
      if (this.#state[2 * pair] === UNDECIDED) undecided.push(pair);
    }

    let isChanged = false;
    for (const pair of undecided) {
      const choice = this.#edges.suggest(pair);
      isChanged = this.#tryChoice(choice) || this.#tryChoice(opposite(choice)) || isChanged;
    }

    // The pairs that are still undecided wait for the next search, which begins with all pairs.
    while (this.#openPairs.pop() >= 0);
    return isChanged;
  }

  /** Returns `undecided` after visiting `workMax` edges, or after `conflictsMax` conflicts. */
  solve(workMax: number, conflictsMax: number): Solved {
    this.#tryNewPairs();

    let restartAfter = FIRST_RESTART + this.#level.length / 4;
    let conflictsSinceRestart = 0;
    let totalConflicts = 0;

    while (true) {
      if (this.#contradiction !== null) return this.#proof(this.#contradiction);
      const conflict = this.#propagate();
      if (conflict !== null) {
        conflictsSinceRestart++;
        totalConflicts++;
        this.#resolve(conflict);
        continue;
      }

      if (this.#order.work > workMax || totalConflicts > conflictsMax) return { kind: "undecided" };
      if (conflictsSinceRestart >= restartAfter) {
        conflictsSinceRestart = 0;
        restartAfter *= RESTART_GROWTH;
        this.#backTo(0);
        continue;
      }

      let pair = this.#openPairs.pop();
      while (pair >= 0 && this.#state[2 * pair] !== UNDECIDED) pair = this.#openPairs.pop();
      if (pair < 0) return { kind: "ordered" };
      this.#decide(this.#edges.suggest(pair));
    }
  }

  /** Makes a choice, unless it contradicts the previous ones. */
  #tryChoice(choice: Choice): boolean {
    this.#decide(choice);
    if (this.#propagate() === null) return true;
    this.#backTo(this.#levelTrail.length - 1);
    return false;
  }

  #decide(choice: Choice): void {
    this.#levelTrail.push(this.#trail.length);
    this.#levelEdges.push(this.#order.added);
    this.#take(choice, null);
  }

  /**
   * Tries each new pair separately before the search. If the current order suggests a wrong choice,
   * that choice usually contradicts proven choices. Learning this during the search would undo all
   * other choices each time.
   */
  #tryNewPairs(): void {
    if (this.#triedPairs === this.#level.length) return;
    this.#backTo(0);

    // Conflicting pairs are usually close to each other. Deciding them in order limits how much has
    // to be undone.
    this.#openPairs = new Heap(this.#rank);
    const arranged = this.#edges.arranged();
    this.#lowestRank -= arranged.length;
    arranged.reverse().forEach((pair, i) => {
      this.#rank[pair] = this.#lowestRank + i;
      this.#openPairs.push(pair);
    });

    this.#contradiction ??= this.#propagate();
    for (
      ;
      this.#triedPairs < this.#level.length && this.#contradiction === null;
      this.#triedPairs++
    ) {
      if (this.#state[2 * this.#triedPairs] !== UNDECIDED) continue;
      const choice = this.#edges.suggest(this.#triedPairs);
      const before = this.#order.added;
      const cycle = this.#edges.add(choice);
      this.#order.removeTo(before);
      if (cycle === null) continue;

      const needsUnproven = cycle.labels.some(
        (label) => label !== choice && this.#level[pairOf(label)] !== 0,
      );
      if (needsUnproven) continue;
      this.#take(opposite(choice), this.#clauseOf(cycle));
      this.#contradiction = this.#propagate();
    }
  }

  #take(choice: Choice, reason: Clause | null): void {
    const pair = pairOf(choice);
    this.#state[choice] = MADE;
    this.#state[opposite(choice)] = IMPOSSIBLE;
    this.#level[pair] = this.#levelTrail.length;
    this.#reason[pair] = reason;
    this.#trail.push(choice);
  }

  /** Adds the edges of new choices and makes the choices that they force. Returns any conflict. */
  #propagate(): Clause | null {
    while (this.#propagated < this.#trail.length) {
      const choice = this.#trail[this.#propagated++]!;
      const cycle = this.#edges.add(choice);
      if (cycle !== null) return this.#clauseOf(cycle);
      const conflict = this.#visitWatchers(opposite(choice));
      if (conflict !== null) return conflict;
    }
    return null;
  }

  /**
   * Visits the clauses that watch a choice which has become impossible. Each clause that does not
   * hold yet watches another choice instead, or else forces its other watched choice. If that
   * choice is impossible too, the clause is returned as a conflict.
   */
  #visitWatchers(impossible: Choice): Clause | null {
    const watching = this.#watches[impossible];
    if (watching === undefined) return null;

    // The clauses that go on watching this choice are moved to the front of the list.
    let kept = 0;
    for (let i = 0; i < watching.length; i++) {
      const clause = watching[i]!;
      const { choices } = clause;
      if (choices[0] === impossible) {
        choices[0] = choices[1]!;
        choices[1] = impossible;
      }

      const other = choices[0]!;
      if (this.#state[other] !== MADE) {
        const replacement = choices.findIndex(
          (choice, at) => at > 1 && this.#state[choice] !== IMPOSSIBLE,
        );
        if (replacement > 0) {
          choices[1] = choices[replacement]!;
          choices[replacement] = impossible;
          this.#watch(choices[1], clause);
          continue;
        }
        if (this.#state[other] === IMPOSSIBLE) {
          while (i < watching.length) watching[kept++] = watching[i++]!;
          watching.length = kept;
          return clause;
        }
        this.#take(other, clause);
      }
      watching[kept++] = clause;
    }
    watching.length = kept;
    return null;
  }

  #watch(choice: Choice, clause: Clause): void {
    const watching = this.#watches[choice];
    if (watching === undefined) this.#watches[choice] = [clause];
    else watching.push(clause);
  }

  #clauseOf({ nodes, labels }: Cycle): Clause {
    return { choices: labels.map(opposite), nodes, from: [] };
  }

  /**
   * Learns a clause from a conflict (by the first unique implication point), and returns to the
   * level at which the learned clause forces a choice.
   */
  #resolve(conflict: Clause): void {
    const levelOf = (choice: Choice): number =>
      this.#isCertain(pairOf(choice)) ? 0 : this.#level[pairOf(choice)]!;
    const topLevel = conflict.choices.reduce((most, choice) => Math.max(most, levelOf(choice)), 0);
    if (topLevel === 0) {
      this.#contradiction = conflict;
      return;
    }
    this.#backTo(topLevel);

    // Replace choices of the top level by their reasons, until only one of them is left.
    const seen = new Set<number>();
    const from: Clause[] = [conflict];
    const learned: Choice[] = [];
    let unresolved = 0;
    let at = this.#trail.length;
    let clause: Clause = conflict;
    let decided = -1;
    while (true) {
      for (const choice of clause.choices) {
        const pair = pairOf(choice);
        if (seen.has(pair)) continue;
        seen.add(pair);
        this.#bump(pair);
        // Proven choices need no condition, but the proof must include their reasons.
        if (this.#isCertain(pair)) from.push(...this.#reasonsOf(pair));
        else if (this.#level[pair] === topLevel) unresolved++;
        else learned.push(choice);
      }

      // Go back along the trail to the latest choice that is part of the conflict.
      do {
        at--;
      } while (!seen.has(pairOf(this.#trail[at]!)) || this.#isCertain(pairOf(this.#trail[at]!)));
      decided = this.#trail[at]!;
      unresolved--;
      if (unresolved === 0) break;
      clause = this.#reason[pairOf(decided)]!;
      from.push(clause);
    }

    const backLevel = learned.reduce((most, choice) => Math.max(most, levelOf(choice)), 0);
    // Returning further than necessary would undo thousands of unrelated choices (Nadel and
    // Ryvchin, "Chronological backtracking", SAT 2018).
    this.#backTo(topLevel - backLevel > BACKJUMP_MAX ? topLevel - 1 : backLevel);
    this.#learn({ choices: [opposite(decided), ...learned], nodes: [], from });
  }

  /** Whether the choice for a pair is proven, even if that was recorded at a later level. */
  #isCertain(pair: number): boolean {
    return this.#level[pair] === 0 || this.#reason[pair]?.choices.length === 1;
  }

  /** The clause that forced the choice of a pair, as a list that is empty for a free choice. */
  #reasonsOf(pair: number): readonly Clause[] {
    const reason = this.#reason[pair]!;
    return reason === null ? [] : [reason];
  }

  /** Adds a clause with at most one possible choice, or after a reset. */
  #learn(clause: Clause): void {
    const { choices } = clause;
    const rank = (choice: Choice): number =>
      this.#state[choice] === IMPOSSIBLE ? this.#level[pairOf(choice)]! : Number.POSITIVE_INFINITY;
    // Watches possible choices first, then those that became impossible last.
    choices.sort((a, b) => (rank(a) === rank(b) ? 0 : rank(b) - rank(a)));

    const [first, second] = choices;
    if (first === undefined || this.#state[first] === IMPOSSIBLE) {
      this.#contradiction ??= clause;
      return;
    }
    if (second !== undefined) {
      this.#watch(first, clause);
      this.#watch(second, clause);
    }
    const isOnlyFirstLeft = second === undefined || this.#state[second] === IMPOSSIBLE;
    if (isOnlyFirstLeft && this.#state[first] === UNDECIDED) this.#take(first, clause);
  }

  /** Undoes the choices above `level`. Proven choices among them are made again at once. */
  #backTo(level: number): void {
    if (this.#levelTrail.length <= level) return;
    const trailLength = this.#levelTrail[level]!;
    const certain: Clause[] = [];
    this.#order.removeTo(this.#levelEdges[level]!);
    for (let i = this.#trail.length - 1; i >= trailLength; i--) {
      const choice = this.#trail[i]!;
      const pair = pairOf(choice);
      this.#state[choice] = UNDECIDED;
      this.#state[opposite(choice)] = UNDECIDED;
      if (this.#isCertain(pair)) certain.push(this.#reason[pair]!);
      this.#reason[pair] = null;
      this.#openPairs.push(pair);
    }

    this.#trail.length = trailLength;
    this.#propagated = Math.min(this.#propagated, trailLength);
    this.#levelTrail.length = level;
    this.#levelEdges.length = level;
    for (const clause of certain) this.#take(clause.choices[0]!, clause);
  }

  /** Makes a pair the next one to be decided. */
  #bump(pair: number): void {
    this.#rank[pair] = --this.#lowestRank;
    this.#openPairs.push(pair);
  }

  /** Collects the nodes and pairs of all clauses from which the clause `last` was derived. */
  #proof(last: Clause): Solved {
    const nodes = new Set<number>();
    const pairs = new Set<number>();
    const clauses = new Set([last]);
    // Iteration over a set includes elements that are added meanwhile.
    for (const clause of clauses) {
      for (const node of clause.nodes) nodes.add(node);
      for (const before of clause.from) clauses.add(before);
      const labels = clause.closing === undefined ? [] : this.#path(clause.closing, nodes);
      for (const label of labels) {
        pairs.add(pairOf(label));
        for (const before of this.#reasonsOf(pairOf(label))) clauses.add(before);
      }
      for (const choice of clause.choices) {
        pairs.add(pairOf(choice));
        if (this.#isCertain(pairOf(choice))) {
          for (const before of this.#reasonsOf(pairOf(choice))) clauses.add(before);
        }
      }
    }
    return { kind: "contradiction", nodes, pairs };
  }

  /**
   * Explains how the edge would have closed a cycle: adds the nodes of the path, and returns its
   * labels.
   */
  #path(
    { from, to, added }: NonNullable<Clause["closing"]>,
    nodes: Set<number>,
  ): readonly number[] {
    const reached = new Map<number, readonly [node: number, label: number]>([
      [to, [-1, PERMANENT]],
    ]);
    for (const node of reached.keys()) {
      if (node === from) break;
      const visit = (next: number, label: number): void => {
        if (!reached.has(next)) reached.set(next, [node, label]);
      };
      this.#order.successors(node, visit, added);
    }

    const labels: number[] = [];
    let node = from;
    while (node >= 0) {
      nodes.add(node);
      const [before, label] = reached.get(node) ?? [-1, PERMANENT];
      if (label !== PERMANENT) labels.push(label);
      node = before;
    }
    return labels;
  }
}
