/**
 * Checks one part of any object. If its model has a monitor, which needs no search, that is tried
 * first. Otherwise the search takes turns with two other ways to reach an answer:
 * - A *stretch* is a run of operations around the point at which the search is stuck. If a stretch
 *   is illegal by itself, the whole history is illegal.
 * - The *second check* is another algorithm for the same question, which the caller can supply.
 */

import { countWhile } from "../base/lists.js";
import type { RemainingSteps } from "../base/minimize.js";
import { shownOperation } from "../counterexample/counterexample.js";
import { findLongestOrder } from "../counterexample/longest-order.js";
import { explainObject } from "../counterexample/object-counterexample.js";
import { shrinkObjectHistory } from "../counterexample/object-shrink.js";
import { findLatestSources, shrinkText } from "../counterexample/text-shrink.js";
import { canonical } from "../history/canonical.js";
import { endOf, type History, type Operation } from "../history/operation.js";
import { isText } from "../model/kv.js";
import { builtInName, type Model } from "../model/model.js";
import { openWithKey } from "../sentence.js";
import { ModelAutomaton } from "./automaton.js";
import type { Counterexample } from "./details.js";
import { findDifferingReads } from "./differing-reads.js";
import { KeyCheck } from "./key-check.js";
import { TextAutomaton } from "./kv-automaton.js";
import { findKvContradiction, type KvContradiction } from "./kv-contradiction.js";
import type { SearchInput } from "./levels.js";
import { findWrongElements } from "./list-monitor.js";
import { type Monitor, monitorOf } from "./monitor.js";
import { Portfolio } from "./portfolio.js";
import { KvPruner } from "./pruner.js";
import { dropBeginning } from "./stretch.js";
import { checkText } from "./text-monitor.js";

/**
 * Another way to decide the same question. A call takes about as long as `steps` steps of the
 * model.
 */
export type SecondCheck = (steps: number) => "valid" | "unknown" | Counterexample;
export type CreateSecondCheck = (
  model: Model<unknown>,
  operations: readonly Operation[],
) => SecondCheck | null;

export class ObjectKey extends KeyCheck {
  readonly key: string | null;
  readonly operations: number;
  readonly #model: Model<unknown>;
  readonly #all: readonly Operation[];
  /**
   * The operations to which `stuckAt` refers: all, or a stretch of them that is illegal by itself.
   */
  #kept: readonly Operation[];
  readonly #isText: boolean;
  readonly #monitor: Monitor | null;
  /** For a string, the operations that `checkText` has found to have no order. */
  readonly #clash: readonly Operation[] | null = null;
  /** For a string that `checkText` has declined, two operations that contradict each other. */
  readonly #contradiction: KvContradiction | null = null;
  /** For any built-in object that nothing else decides without a search, two reads that differ. */
  readonly #differingReads: KvContradiction | null = null;
  readonly #createSecondCheck: CreateSecondCheck | undefined;
  /** The second check is undefined before its first turn, and null if this object has none. */
  #secondCheck: SecondCheck | null | undefined;
  /** The number of steps after which the second check has its next turn. */
  #secondTurn: number;
  #secondProof: Counterexample | null = null;

  /** `operations` are those of this part, without failed ones and reads with an unknown outcome. */
  constructor(
    model: Model<unknown>,
    key: string | null,
    operations: readonly Operation[],
    createSecond?: CreateSecondCheck,
  ) {
    super();
    this.key = key;
    this.operations = operations.length;

    // A changed copy of a built-in model may have another step function, so it gets no shortcuts.
    this.#createSecondCheck = builtInName(model) === null ? undefined : createSecond;
    this.#secondTurn = TRY_STEPS_MAX + SECOND_SETUP_STEPS * operations.length;
    const prepared = builtInName(model) === null ? undefined : model.prepare?.(operations);
    const kept = prepared?.operations ?? operations;
    this.#model = prepared?.model ?? model;
    this.#all = kept;
    this.#kept = kept;
    this.#isText = builtInName(this.#model) === "kv" && isText(model.init, kept);

    // Try to decide the operations without a search.
    const monitor = monitorOf(builtInName(model));
    let answer = monitor?.(kept) ?? "declined";
    if (this.#isText) {
      const found = checkText(kept);
      if (found === "declined") this.#contradiction = findKvContradiction(kept);
      else if (found !== "valid") this.#clash = found;
      const isRefuted = this.#clash !== null || this.#contradiction !== null;
      if (found === "valid") answer = "valid";
      else answer = isRefuted ? "invalid" : "declined";
    }

    this.#monitor = answer === "declined" ? null : monitor;
    if (answer === "declined" && builtInName(model) !== null) {
      this.#differingReads = findDifferingReads(model, operations);
      if (this.#differingReads !== null) answer = "invalid";
    }
    if (answer === "declined") return;
    this.answer = answer;
    this.isOpen = false;
  }

  /**
   * A search finds an order up to a violation quickly, but must then try every order of all earlier
   * operations. So when the search makes no progress, the stretch around its furthest point is
   * checked by itself. The same is done after a violation was found, to narrow it down.
   */
  override search(stepsMax: number): void {
    const until = this.steps + stepsMax;
    do {
      // A turn has at least one step for each operation, and grows with the steps used so far.
      const steps = Math.min(until - this.steps, Math.max(this.operations, this.steps >> 1));
      const { reached } = this;
      super.search(steps);
      if (this.answer === "invalid") this.#refuteStretch(this.steps);
      else if (this.isOpen && this.reached === reached) this.#refuteStuck(steps / 2);
      if (this.answer === "unknown") this.#runSecondCheck();
    } while (this.isOpen && this.steps < until);
  }

  /**
   * Runs the second check if its turn has come, with as much time as the search has had so far.
   * Once the search is out of memory, the second check gets its largest budget.
   */
  #runSecondCheck(): void {
    if (this.#secondCheck === null || (this.isOpen && this.steps < this.#secondTurn)) return;
    this.#secondTurn = 2 * this.steps;
    this.#secondCheck ??= this.#createSecondCheck?.(this.#model, this.#all) ?? null;
    const found = this.#secondCheck?.(this.isOpen ? this.steps : Infinity) ?? "unknown";
    if (found === "unknown") return;

    this.#secondProof = found === "valid" ? null : found;
    this.answer = found === "valid" ? "valid" : "invalid";
    this.isOpen = false;
  }

  /** Tries to prove that the operation at which the search is stuck can never be passed. */
  #refuteStuck(stepsMax: number): void {
    const stuck = this.#all[this.stuckAt];
    const canAskModel = stuck !== undefined && builtInName(this.#model) !== null;
    if (canAskModel && this.#model.rulesOut?.(stuck, this.#all) === true) {
      this.answer = "invalid";
      this.isOpen = false;
    } else {
      this.#refuteStretch(stepsMax);
    }
  }

  /** Looks for a violation in ever wider stretches around the furthest point of the search. */
  #refuteStretch(stepsMax: number): void {
    const limit = this.steps + stepsMax;
    const all = this.#all;
    const furthest = countWhile(all.length, (i) => all[i]!.invoked < this.reached);

    for (const width of WIDTHS) {
      if (furthest <= width || this.steps >= limit) return;
      const until = all[furthest + width]?.invoked ?? Number.POSITIVE_INFINITY;
      const stretch = dropBeginning(
        this.#model,
        this.#operationsUntil(until),
        all[furthest - width]!.invoked,
      );
      if (stretch === null) return;

      const portfolio = new Portfolio(this.createInput(stretch, until), this.numbersLeft);
      portfolio.run(limit - this.steps);
      this.steps += portfolio.steps;
      if (portfolio.answer !== "invalid") continue;

      this.#kept = stretch;
      this.stuckAt = portfolio.stuck!.position;
      this.stuckState = portfolio.stuck!.state;
      this.answer = "invalid";
      this.isOpen = false;
      return;
    }
  }

  /** Operations that complete after `until` count as never completed. */
  protected createInput(operations = this.#kept, until = Number.POSITIVE_INFINITY): SearchInput {
    const cutOff = (end: number | null): number =>
      end === null || end > until ? Number.POSITIVE_INFINITY : end;
    return {
      automaton: this.#isText
        ? new TextAutomaton(operations)
        : new ModelAutomaton(this.#model, operations),
      start: operations.map((op) => op.invoked),
      end: operations.map(endOf).map(cutOff),
      recordedEnd: operations.map(({ completed }) => cutOff(completed)),
      pruner: this.#isText ? new KvPruner(operations) : null,
    };
  }

  explain(budget: RemainingSteps, history: History): Counterexample {
    if (this.#secondProof !== null) return this.#secondProof;
    const prefix = openWithKey(this.key);

    if (this.#contradiction !== null) {
      const { operations, pattern, because } = this.#contradiction;
      const shown = new Set([...operations, ...findLatestSources(this.#kept, operations)]);
      const sorted = [...shown].sort((a, b) => a.invoked - b.invoked);
      return {
        key: this.key,
        because: prefix + because,
        operations: sorted.map(shownOperation),
        pattern,
      };
    }

    // If a short search also finds the violation, it can show which of the reads is wrong.
    if (this.#differingReads !== null && !this.#locateViolation()) {
      const { operations, pattern, because } = this.#differingReads;
      const shown = operations.map(shownOperation);
      return { key: this.key, because: prefix + because, operations: shown, pattern };
    }

    // Shrinking may use half of the budget. The other half is left for the search for the causes.
    const shrinking = { left: budget.left / 2 };
    const spend = (steps: number): void => {
      shrinking.left -= steps;
      budget.left -= steps;
    };

    // `proofSteps` is what the latest proof of a violation has cost.
    let proofSteps = this.steps;
    const refutesBySearch = (
      part: readonly Operation[],
      until: number,
      stepsMax: number,
    ): boolean => {
      const portfolio = new Portfolio(this.createInput(part, until));
      const answer = portfolio.run(Math.min(budget.left / STEP_COST, stepsMax));
      spend(STEP_COST * (part.length + portfolio.steps));
      if (answer === "invalid") proofSteps = portfolio.steps;
      return answer === "invalid";
    };
    const isIllegal = (part: readonly Operation[], until: number): boolean => {
      if (shrinking.left <= 0) return false;
      spend(part.length);
      if (this.#monitor !== null) return this.#monitor(part) === "invalid";
      // `checkText` returns operations if it finds a violation, and a word otherwise.
      if (this.#clash !== null) return typeof checkText(part) !== "string";

      // Without the removed operations, a search can take much longer. If it exceeds this limit,
      // the part counts as legal, so those operations are kept.
      const tryStepsMax = Math.max(TRY_STEPS_MAX, TRY_FACTOR * proofSteps);
      return refutesBySearch(part, until, Math.min(shrinking.left / STEP_COST, tryStepsMax));
    };

    // A string has its own way of shrinking. For other objects, or if that fails, the history is
    // first cut off behind the violation and then shrunk.
    const shrunkText = this.#isText
      ? shrinkText(this.#all, this.#findSuspects(), {
          isIllegal: (part) => isIllegal(part, Number.POSITIVE_INFINITY),
          budget: shrinking,
        })
      : null;
    const { operations, until } =
      shrunkText === null
        ? this.#findIllegalBeginning(isIllegal)
        : { operations: shrunkText, until: Number.POSITIVE_INFINITY };
    const shrunk =
      shrunkText === null
        ? shrinkObjectHistory(operations, this.#model, {
            isIllegal: (part) => isIllegal(part, until),
            budget: shrinking,
            suspects: this.#findSuspectElements(operations),
          })
        : { operations, withReads: operations, only: null, isReduced: false };

    // kvtest cannot explain the states of a user's model, so it shows how far an order gets.
    const stuck = this.#kept[this.stuckAt];
    const longestOrder =
      builtInName(this.#model) !== null || stuck === undefined
        ? null
        : findLongestOrder(
            shrunk.operations,
            this.createInput(shrunk.operations, until - 1),
            budgetForPart(shrunk.operations),
          );

    const example = explainObject({
      key: this.key,
      prefix,
      model: this.#model,
      history: this.#all,
      failed: history.operations.filter(({ type, key }) => type === "fail" && key === this.key),
      shrunk,
      until,
      stuck:
        stuck === undefined || this.#isText ? null : { operation: stuck, state: this.stuckState },
      isIllegal: (part) =>
        budget.left > 0 && refutesBySearch(part, Number.POSITIVE_INFINITY, budgetForPart(part)),
      budget,
    });
    return longestOrder === null ? example : { ...example, longestOrder };
  }

  /** The monitor of lists says which elements are wrong. */
  #findSuspectElements(operations: readonly Operation[]): readonly string[] | undefined {
    if (builtInName(this.#model) !== "list") return undefined;
    const found = findWrongElements(operations);
    return typeof found === "string" ? undefined : found.map(canonical);
  }

  /** Whether a short search finds the operation that no order passes. */
  #locateViolation(): boolean {
    const portfolio = new Portfolio(this.createInput());
    if (portfolio.run(budgetForPart(this.#kept)) !== "invalid") return false;

    this.stuckAt = portfolio.stuck!.position;
    this.stuckState = portfolio.stuck!.state;
    this.reached = portfolio.reached;
    this.#refuteStretch(portfolio.steps);
    return true;
  }

  /**
   * Returns sets of operations in which the violation of a string may lie: the clash if there is
   * one, and otherwise ever wider ranges around the operation at which the search is stuck.
   */
  #findSuspects(): readonly (readonly Operation[])[] {
    if (this.#clash !== null) return [[...new Set(this.#clash)]];
    const at = this.#kept.findLastIndex((op) => op.invoked < endOf(this.#kept[this.stuckAt]!));
    return WIDTHS.map((width) => this.#kept.slice(Math.max(0, at - width), at + width));
  }

  /**
   * Returns a short beginning of the history that is illegal by itself. It reaches at least to the
   * completion that no order could pass.
   */
  #findIllegalBeginning(
    isIllegal: (part: readonly Operation[], until: number) => boolean,
  ): IllegalPart {
    const all = { operations: this.#kept, until: Number.POSITIVE_INFINITY };
    if (this.stuckAt === -1) return all;

    const stuckEnd = endOf(this.#kept[this.stuckAt]!);
    if (!this.#isText) return { operations: this.#operationsUntil(stuckEnd), until: stuckEnd };

    const ends = this.#kept
      .map(endOf)
      .filter((end) => end >= stuckEnd && end !== Number.POSITIVE_INFINITY)
      .sort((a, b) => a - b);
    // The pruner may have rejected an order because of later operations, which must then be
    // included. So the number of included completions is doubled until the beginning is illegal.
    for (let more = 1; more < ends.length; more *= 2) {
      const until = ends[more - 1]!;
      const operations = this.#operationsUntil(until);
      if (isIllegal(operations, until)) return { operations, until };
    }
    return all;
  }

  /**
   * The operations that had begun by `moment`. Reads that were still open then are left out,
   * because a read without a result says nothing.
   */
  #operationsUntil(moment: number): readonly Operation[] {
    return this.#kept.filter(
      (op) => op.invoked < moment && (endOf(op) <= moment || this.#model.effect(op) !== "read"),
    );
  }
}

interface IllegalPart {
  readonly operations: readonly Operation[];
  readonly until: number;
}

/**
 * Numbers of operations before and after the furthest point of a search, among which a violation is
 * looked for.
 */
const WIDTHS = [16, 64, 256];
/** Preparing the second check takes at least as long as this many steps for each operation. */
const SECOND_SETUP_STEPS = 2;
/** A step of a model takes about as long as this many steps of a register. */
const STEP_COST = 4;
/** While shrinking, an attempt to remove operations may always take this many steps. */
const TRY_STEPS_MAX = 10_000;
/** An attempt may also take this many times the steps of the latest proof, if that is more. */
const TRY_FACTOR = 2;

/** The budget for searching a part of a history, which grows with the length of the part. */
const budgetForPart = (part: readonly Operation[]): number => TRY_STEPS_MAX + 50 * part.length;
