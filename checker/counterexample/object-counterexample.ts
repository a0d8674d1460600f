/**
 * Creates the counterexample of a shrunk history. A long history is shown only from some moment on,
 * together with the states that the object can have at that moment. Such an end of a history is a
 * *cut* (see object-cut.ts).
 */

import { minimize, type RemainingSteps } from "../base/minimize.js";
import { endOf, type Operation } from "../history/operation.js";
import { locateProof } from "../history/proof-extent.js";
import { LOST } from "../linearizability/automaton.js";
import type { Context, Counterexample } from "../linearizability/details.js";
import { findBounds } from "../model/counter.js";
import { isText } from "../model/kv.js";
import { builtInName, type Model } from "../model/model.js";
import { findScanPattern } from "../model/scan.js";
import type { Pattern } from "../pattern.js";
import { shownOperation } from "./counterexample.js";
import { describeDeadEnds } from "./dead-ends.js";
import { describeState, toJson } from "./describe-state.js";
import { findEarlierAcquire, findLockContext, type LockContext } from "./lock-holders.js";
import { cutAtStart, cutWeight, findShortestCut, type ObjectCut } from "./object-cut.js";
import {
  explainCut,
  findKnownPattern,
  namePositions,
  sentenceOf,
  showsRepeatedAppend,
} from "./object-explain.js";
import type { ShrunkHistory } from "./object-shrink.js";
import { findLatestSources } from "./text-shrink.js";

/** Longer counterexamples are cut if that makes them shorter. */
const UNCUT_MAX = 4;
/** The limit for strings is higher, because a string needs the writes of all its pieces. */
const UNCUT_TEXT_MAX = 8;
/** A longer proof about the elements of a collection is shown as an excerpt. */
const WHOLE_MAX = 8;
/** Longer examples without a cut are shown only around the operation that no order can pass. */
const LISTED_MAX = 40;
/** Limit for the operations among which `findCauses` chooses the fewest. */
const MINIMIZED_MAX = 256;

interface KeyViolation {
  readonly key: string | null;
  /** The text with which the sentence of the counterexample begins. */
  readonly prefix: string;
  readonly model: Model<unknown>;
  /** All operations of the key. */
  readonly history: readonly Operation[];
  /** The failed operations of the key, which a broken database may have applied. */
  readonly failed: readonly Operation[];
  readonly shrunk: ShrunkHistory;
  /** The event index at which the counterexample ends. */
  readonly until: number;
  /**
   * The operation that no order can pass, and the state in which one of the longest orders ends;
   * null if unknown.
   */
  readonly stuck: { readonly operation: Operation; readonly state: unknown } | null;
  /** Whether some operations are proven illegal from the initial state. */
  readonly isIllegal: (part: readonly Operation[]) => boolean;
  readonly budget: RemainingSteps;
}

export function explainObject(finding: KeyViolation): Counterexample {
  const { key, prefix, model, shrunk, until, stuck } = finding;
  const { operations, withReads, isReduced } = shrunk;
  const isShort = operations.length <= (isTextKey(finding) ? UNCUT_TEXT_MAX : UNCUT_MAX);
  const cut = isShort ? null : findShortestCut(model, withReads, finding.budget);
  const chosen =
    cut !== null && cutWeight(cut) < operations.length ? cut : cutAtStart(model, operations, until);
  if (chosen === null && stuck !== null && operations.length > LISTED_MAX) {
    return explainStuck(finding, stuck);
  }

  const beginsLater = chosen !== null && chosen.at !== -1;
  const shown = chosen === null ? operations : operationsAt(chosen, chosen.shown);
  const knownReason = beginsLater ? null : findKnownPattern(model, shown);
  const reason = knownReason ?? (chosen === null ? tooMany(shown) : explainCut(model, chosen));
  const showsAllOperations = !beginsLater && shown.length === operations.length;
  const { causes, remark } = showsAllOperations ? NO_CAUSES : explainState(finding, shown);
  const isExcerpt =
    model.elements !== undefined && causes.length + shown.length < operations.length;

  // The sentence need not mention operations that were removed as a whole. It must mention reduced
  // operations and states, because they show only some of the elements.
  const only = isReduced || beginsLater ? shrunk.only : null;
  const restriction = only === null ? "" : describeRestriction(model, only);

  const hasEnd = chosen !== null && chosen.until !== Number.POSITIVE_INFINITY;
  const beside = chosen === null ? [] : operationsAt(chosen, chosen.beside);
  const example: Counterexample = {
    key,
    because: `${prefix}${restriction}${reason.because}${remark}`,
    operations: inOrder([...causes, ...shown]).map(shownOperation),
    pattern: namePattern(finding, shown) ?? reason.pattern,
    ...(isExcerpt && { wholeProof: locateProof(operations) }),
    ...(hasEnd && { until: chosen.until }),
    ...(beginsLater && { context: contextOf(model, chosen) }),
    ...(causes.length > 0 && { causes: causes.map((op) => op.invoked) }),
    ...(only !== null && { only }),
    ...(beside.length > 0 && { beside: beside.map((op) => op.invoked) }),
  };
  if (chosen === null) return example;

  const names = namePositions(model, chosen);
  return { ...example, ...describeDeadEnds(chosen.input, { ...chosen, names }) };
}

/** Says which elements are shown, as in "considering only elements 3, 4: ". */
function describeRestriction(model: Model<unknown>, only: readonly string[]): string {
  const noun = builtInName(model) === "scanned kv" ? "key" : "element";
  return `considering only ${noun}${only.length === 1 ? "" : "s"} ${only.join(", ")}: `;
}

/** A more specific name than "no order"; null if there is none. */
function namePattern(
  { model, history, failed }: KeyViolation,
  shown: readonly Operation[],
): Pattern | null {
  const name = builtInName(model);
  if (name === "scanned kv") return findScanPattern(shown);

  const read = shown.findLast((op) => model.effect(op) === "read");
  if (read === undefined) return null;
  if (name === "counter") {
    const { most } = findBounds(read, history, Number(model.init));
    return Number(read.result) > most ? "excess count" : null;
  }

  const canAppend = (name === "kv" && model.init === null) || name === "list";
  return canAppend && showsRepeatedAppend(read, [...history, ...failed])
    ? "duplicate elements"
    : null;
}

const isTextKey = ({ model, history }: KeyViolation): boolean =>
  builtInName(model) === "kv" && isText(model.init, history);

/**
 * Explains a history that cannot be shortened. Shows the operation that no order can pass, with
 * those that overlap it.
 */
function explainStuck(
  finding: KeyViolation,
  { operation, state }: NonNullable<KeyViolation["stuck"]>,
): Counterexample {
  const { key, prefix, model, history } = finding;
  const before = history.filter((op) => op.invoked < endOf(operation));
  const shown = before.filter((op) => op.type === "ok" && endOf(op) > operation.invoked);
  const furthest = `after one of the longest orders ${describeState(model, state)}`;
  const { causes, remark } = explainState(finding, shown);
  return {
    key,
    because: `${prefix}${sentenceOf(operation)} (#${operation.invoked}), which no order of the ${before.length} operations up to there explains; ${furthest}${remark}`,
    operations: inOrder([...causes, ...shown]).map(shownOperation),
    accused: operation.invoked,
    pattern: namePattern(finding, [operation]) ?? "no order",
  };
}

/** The operations that show how the state came about, and what the sentence adds about them. */
interface Causes extends Pick<LockContext, "remark"> {
  readonly causes: readonly Operation[];
}

const NO_CAUSES: Causes = { causes: [], remark: "" };

function explainState(finding: KeyViolation, shown: readonly Operation[]): Causes {
  if (builtInName(finding.model) !== "lock") {
    return { causes: findCauses(finding, shown), remark: "" };
  }
  const { operations, remark } = findLockContext(finding.shrunk.withReads, shown);
  const holders = [...new Set(operations)];
  return { causes: [...holders, ...findLockCauses(finding, [...holders, ...shown])], remark };
}

/**
 * The latest other operations of a lock, with which the shown ones are illegal whether it was free
 * or held before. None in between is dropped, because that alone would make the rest illegal.
 */
function findLockCauses(
  { shrunk, isIllegal, budget }: KeyViolation,
  shown: readonly Operation[],
): readonly Operation[] {
  const named = new Set(shown.map((op) => op.invoked));
  const others = shrunk.withReads.filter((op) => !named.has(op.invoked));
  const suffices = (more: readonly Operation[]): boolean => {
    const proof = inOrder([...more, ...shown]);
    const acquire = findEarlierAcquire(others, proof[0]!);
    return isIllegal(proof) && (acquire === undefined || isIllegal([acquire, ...proof]));
  };
  const byEnd = others.toSorted((a, b) => endOf(a) - endOf(b));
  const latest = takeLatest(byEnd, suffices, budget);
  if (latest.length > MINIMIZED_MAX) return latest;

  // Their number has doubled each time, so the earliest may be needless.
  const first = latest.findLastIndex((_, i) => budget.left > 0 && suffices(latest.slice(i)));
  return latest.slice(Math.max(0, first));
}

/**
 * The earlier operations that a person needs to understand the end of a history. These are the last
 * write that set the whole state, the writes of the texts that were read, and as many others as it
 * takes to make the counterexample illegal by itself.
 */
function findCauses(finding: KeyViolation, shown: readonly Operation[]): readonly Operation[] {
  const { model, history, shrunk, isIllegal, budget } = finding;
  const named = new Set(shown.map((op) => op.invoked));

  // Without its enqueue, any dequeue is illegal by itself, so the search below would stop too soon.
  if (model.elements !== undefined && shrunk.operations.length <= WHOLE_MAX) {
    return shrunk.operations.filter((op) => !named.has(op.invoked));
  }

  const others = shrunk.withReads.filter((op) => !named.has(op.invoked));

  const first = Math.min(...named);
  const lastOverwrite = others.findLast((op) => model.effect(op) === "blind" && endOf(op) < first);
  const sources = isTextKey(finding) ? findLatestSources(history, shown) : [];
  const missed = builtInName(model) === "counter" ? findMissedUpdates(finding, shown) : [];
  const needed = [...new Set([...sources, ...missed, lastOverwrite ?? []].flat())].filter(
    (op) => !named.has(op.invoked),
  );

  const rest = others.filter((op) => !needed.includes(op));
  const suffices = (more: readonly Operation[]): boolean =>
    isIllegal(inOrder([...more, ...needed, ...shown]));

  const latest = takeLatest(rest, suffices, budget);
  const fewest =
    latest.length > MINIMIZED_MAX
      ? latest
      : minimize(latest, (candidate) => (suffices(candidate) ? candidate : null), budget);
  return [...fewest, ...needed];
}

/** Takes ever more of the last operations until they suffice. Without a budget, it takes all. */
function takeLatest(
  operations: readonly Operation[],
  suffices: (latest: readonly Operation[]) => boolean,
  budget: RemainingSteps,
): readonly Operation[] {
  for (let count = 0; count < operations.length && budget.left > 0; count = 2 * count + 1) {
    const latest = operations.slice(operations.length - count);
    if (suffices(latest)) return latest;
  }
  return operations;
}

/**
 * The latest updates that a read of a counter must have seen, if it is too low for them. Without
 * them the read would only seem to be too high.
 */
function findMissedUpdates(
  { model, history }: KeyViolation,
  shown: readonly Operation[],
): readonly Operation[] {
  const initial = Number(model.init);
  const read = shown.findLast(({ f }) => f === "read");
  if (read === undefined) return [];

  const count = Number(read.result);
  const isTooLow = (updates: readonly Operation[]): boolean =>
    count < findBounds(read, updates, initial).least;
  if (!isTooLow(history) || isTooLow(shown)) return [];

  const latest = history
    .filter((op) => op.f !== "read" && endOf(op) < read.invoked)
    .slice(-WHOLE_MAX);
  const enough = latest.findLastIndex((_, first) => isTooLow(latest.slice(first)));
  return latest.slice(Math.max(0, enough));
}

const inOrder = (operations: readonly Operation[]): Operation[] =>
  operations.toSorted((a, b) => a.invoked - b.invoked);

const operationsAt = (
  { operations }: ObjectCut,
  positions: readonly number[],
): readonly Operation[] => positions.flatMap((i) => operations[i] ?? []);

const tooMany = (operations: readonly Operation[]): { pattern: Pattern; because: string } => ({
  pattern: "no order",
  because: `no order explains these ${operations.length} operations (too many orders to list)`,
});

function contextOf(model: Model<unknown>, cut: ObjectCut): Context {
  const names = namePositions(model, cut);
  return {
    at: cut.at,
    starts: cut.starts.map(({ state, done }) => ({
      state: state === LOST ? null : (model.show ?? toJson)(cut.input.automaton.stateOf(state)),
      holds: names.stateOf(state),
      done: done.map(names.indexOf),
    })),
  };
}
