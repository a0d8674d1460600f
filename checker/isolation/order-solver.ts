/**
 * Chooses one of two directions for every undecided pair such that a graph stays acyclic, or proves
 * that this is impossible.
 *
 * A conflict-driven search (Marques-Silva and Sakallah, "GRASP", 1996) whose conflicts are cycles:
 * each choice adds edges to an `IncrementalOrder`, and the choices on a cycle are never made
 * together again. An undecided pair is first tried in the direction of the current order, which is
 * almost always correct (an idea of VeriStrong).
 */

import { Heap } from "../graph/heap.js";
import { type Cycle, type IncrementalOrder, PERMANENT } from "../graph/incremental-order.js";

/** The two directions of pair p are 2p and 2p + 1. */
export type Choice = number;
export const opposite = (choice: Choice): Choice => choice ^ 1;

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
   * Alternatively, the edge that would have closed a cycle, and the number of edges at that time.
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

const UNDECIDED = 2;
/** The search restarts after this many conflicts, plus a quarter of the number of pairs. */
const FIRST_RESTART = 100;
/** After each restart, the number of conflicts until the next one grows by this factor. */
const RESTART_GROWTH = 1.3;
/** If a conflict would undo more levels than this, only the last one is undone. */
const FAR = 100;

export class OrderSolver {
  readonly #order: IncrementalOrder;
  readonly #edges: PairEdges;
  /** For each choice: 1 if it was made, 0 if the opposite was made, otherwise UNDECIDED. */
  readonly #value: number[] = [];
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
  #done = 0;
  /** Pairs before this one have been tried separately. */
  #tried = 0;
  #contradiction: Clause | null = null;
  /** Pairs that took part in recent conflicts have the lowest ranks, and are decided first. */
  readonly #rank: number[] = [];
  #lowest = 0;
  /** All undecided pairs, and some others. */
  #open = new Heap(this.#rank);

  constructor(order: IncrementalOrder, edges: PairEdges) {
    this.#order = order;
    this.#edges = edges;
  }

  addPair(): number {
    const pair = this.#level.length;
    this.#value.push(UNDECIDED, UNDECIDED);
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
    if (this.#value[choice] !== UNDECIDED) return;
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
    return this.#level[pair] === 0 && this.#value[2 * pair] !== UNDECIDED;
  }

  /**
   * Decides new pairs without changing the latest solution. Returns false if there is none, or if
   * that is impossible for all of them.
   */
  extend(): boolean {
    if (this.#levelTrail.length === 0) return false;
    const undecided: number[] = [];
    for (let pair = this.#open.pop(); pair >= 0; pair = this.#open.pop()) {
      if (this.#value[2 * pair] === UNDECIDED) undecided.push(pair);
    }

    let isChanged = false;
    for (const pair of undecided) {
      const choice = this.#edges.suggest(pair);
      isChanged = this.#isPossible(choice) || this.#isPossible(opposite(choice)) || isChanged;
    }

    // The others wait for the next search, which begins with all pairs.
    while (this.#open.pop() >= 0);
    return isChanged;
  }

  /** Returns `undecided` after visiting `workMax` edges, or after `conflictsMax` conflicts. */
  solve(workMax: number, conflictsMax: number): Solved {
    this.#tryNewPairs();

    let restart = FIRST_RESTART + this.#level.length / 4;
    let conflicts = 0;
    let all = 0;

    while (true) {
      if (this.#contradiction !== null) return this.#proof(this.#contradiction);
      const conflict = this.#propagate();
      if (conflict !== null) {
        conflicts++;
        all++;
        this.#resolve(conflict);
        continue;
      }

      if (this.#order.work > workMax || all > conflictsMax) return { kind: "undecided" };
      if (conflicts >= restart) {
        conflicts = 0;
        restart *= RESTART_GROWTH;
        this.#backTo(0);
        continue;
      }

      let pair = this.#open.pop();
      while (pair >= 0 && this.#value[2 * pair] !== UNDECIDED) pair = this.#open.pop();
      if (pair < 0) return { kind: "ordered" };
      this.#decide(this.#edges.suggest(pair));
    }
  }

  /** Makes a choice, unless it contradicts the previous ones. */
  #isPossible(choice: Choice): boolean {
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
   * Tries each new pair separately before the search. Most choices that the current order suggests
   * wrongly contradict proven ones, and learning that during the search would undo everything each
   * time.
   */
  #tryNewPairs(): void {
    if (this.#tried === this.#level.length) return;
    this.#backTo(0);

    // Conflicting pairs are usually close to each other. Deciding them in order limits how much has
    // to be undone.
    this.#open = new Heap(this.#rank);
    const arranged = this.#edges.arranged();
    this.#lowest -= arranged.length;
    arranged.reverse().forEach((pair, i) => {
      this.#rank[pair] = this.#lowest + i;
      this.#open.push(pair);
    });

    this.#contradiction ??= this.#propagate();
    for (; this.#tried < this.#level.length && this.#contradiction === null; this.#tried++) {
      if (this.#value[2 * this.#tried] !== UNDECIDED) continue;
      const choice = this.#edges.suggest(this.#tried);
      const before = this.#order.added;
      const cycle = this.#edges.add(choice);
      this.#order.removeTo(before);
      if (cycle === null) continue;

      const needsUnproven = cycle.labels.some(
        (label) => label !== choice && this.#level[label >> 1] !== 0,
      );
      if (needsUnproven) continue;
      this.#take(opposite(choice), this.#clauseOf(cycle));
      this.#contradiction = this.#propagate();
    }
  }

  #take(choice: Choice, reason: Clause | null): void {
    const pair = choice >> 1;
    this.#value[choice] = 1;
    this.#value[opposite(choice)] = 0;
    this.#level[pair] = this.#levelTrail.length;
    this.#reason[pair] = reason;
    this.#trail.push(choice);
  }

  #propagate(): Clause | null {
    while (this.#done < this.#trail.length) {
      const choice = this.#trail[this.#done++]!;
      const cycle = this.#edges.add(choice);
      if (cycle !== null) return this.#clauseOf(cycle);
      const conflict = this.#follow(opposite(choice));
      if (conflict !== null) return conflict;
    }
    return null;
  }

  /** Visits the clauses that watch a choice which has become impossible. */
  #follow(impossible: Choice): Clause | null {
    const watching = this.#watches[impossible];
    if (watching === undefined) return null;
    let kept = 0;
    for (let i = 0; i < watching.length; i++) {
      const clause = watching[i]!;
      const { choices } = clause;
      if (choices[0] === impossible) {
        choices[0] = choices[1]!;
        choices[1] = impossible;
      }

      const other = choices[0]!;
      if (this.#value[other] !== 1) {
        const free = choices.findIndex((choice, at) => at > 1 && this.#value[choice] !== 0);
        if (free > 0) {
          choices[1] = choices[free]!;
          choices[free] = impossible;
          this.#watch(choices[1], clause);
          continue;
        }
        if (this.#value[other] === 0) {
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
   * Learns from a conflicting clause (first unique implication point), and returns to the level
   * where it decides something.
   */
  #resolve(conflict: Clause): void {
    const levelOf = (choice: Choice): number =>
      this.#isCertain(choice >> 1) ? 0 : this.#level[choice >> 1]!;
    const top = conflict.choices.reduce((most, choice) => Math.max(most, levelOf(choice)), 0);
    if (top === 0) {
      this.#contradiction = conflict;
      return;
    }
    this.#backTo(top);

    // Replace choices of the top level by their reasons, until only one of them is left.
    const seen = new Set<number>();
    const from: Clause[] = [conflict];
    const learned: Choice[] = [];
    let open = 0;
    let at = this.#trail.length;
    let clause: Clause = conflict;
    let decided = -1;
    while (true) {
      for (const choice of clause.choices) {
        const pair = choice >> 1;
        if (seen.has(pair)) continue;
        seen.add(pair);
        this.#bump(pair);
        // Proven choices need no condition, but the proof must include their reasons.
        if (this.#isCertain(pair)) from.push(...this.#proved(pair));
        else if (this.#level[pair] === top) open++;
        else learned.push(choice);
      }

      do {
        at--;
      } while (!seen.has(this.#trail[at]! >> 1) || this.#isCertain(this.#trail[at]! >> 1));
      decided = this.#trail[at]!;
      open--;
      if (open === 0) break;
      clause = this.#reason[decided >> 1]!;
      from.push(clause);
    }

    const back = learned.reduce((most, choice) => Math.max(most, levelOf(choice)), 0);
    // Returning further than necessary would undo thousands of unrelated choices (Nadel and
    // Ryvchin, "Chronological backtracking", SAT 2018).
    this.#backTo(top - back > FAR ? top - 1 : back);
    this.#learn({ choices: [opposite(decided), ...learned], nodes: [], from });
  }

  /** Whether the choice for a pair is proven, even if that was recorded at a later level. */
  #isCertain(pair: number): boolean {
    return this.#level[pair] === 0 || this.#reason[pair]?.choices.length === 1;
  }

  #proved(pair: number): readonly Clause[] {
    const reason = this.#reason[pair]!;
    return reason === null ? [] : [reason];
  }

  /** Adds a clause with at most one possible choice, or after a reset. */
  #learn(clause: Clause): void {
    const { choices } = clause;
    const rank = (choice: Choice): number =>
      this.#value[choice] === 0 ? this.#level[choice >> 1]! : Number.POSITIVE_INFINITY;
    // Watches possible choices first, then those that became impossible last.
    choices.sort((a, b) => (rank(a) === rank(b) ? 0 : rank(b) - rank(a)));

    const [first, second] = choices;
    if (first === undefined || this.#value[first] === 0) {
      this.#contradiction ??= clause;
      return;
    }
    if (second !== undefined) {
      this.#watch(first, clause);
      this.#watch(second, clause);
    }
    if ((second === undefined || this.#value[second] === 0) && this.#value[first] === UNDECIDED) {
      this.#take(first, clause);
    }
  }

  #backTo(level: number): void {
    if (this.#levelTrail.length <= level) return;
    const keep = this.#levelTrail[level]!;
    const certain: Clause[] = [];
    this.#order.removeTo(this.#levelEdges[level]!);
    for (let i = this.#trail.length - 1; i >= keep; i--) {
      const choice = this.#trail[i]!;
      const pair = choice >> 1;
      this.#value[choice] = UNDECIDED;
      this.#value[opposite(choice)] = UNDECIDED;
      if (this.#isCertain(pair)) certain.push(this.#reason[pair]!);
      this.#reason[pair] = null;
      this.#open.push(pair);
    }

    this.#trail.length = keep;
    this.#done = Math.min(this.#done, keep);
    this.#levelTrail.length = level;
    this.#levelEdges.length = level;
    for (const clause of certain) this.#take(clause.choices[0]!, clause);
  }

  #bump(pair: number): void {
    this.#rank[pair] = --this.#lowest;
    this.#open.push(pair);
  }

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
        pairs.add(label >> 1);
        for (const before of this.#proved(label >> 1)) clauses.add(before);
      }
      for (const choice of clause.choices) {
        pairs.add(choice >> 1);
        if (this.#isCertain(choice >> 1)) {
          for (const before of this.#proved(choice >> 1)) clauses.add(before);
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
