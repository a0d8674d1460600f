/**
 * Reduces an illegal history to a minimal illegal part by removing *pieces*. A piece is a single
 * read, a group of operations that the model allows to remove together, or an element of a
 * collection. Removing an element *reduces* the operations that mention it to the other elements.
 * No single piece can be removed from the result, unless the budget ran out.
 */

import { minimize, type RemainingSteps } from "../base/minimize.js";
import type { Operation } from "../history/operation.js";
import type { ShownOperation } from "../linearizability/details.js";
import type { Model } from "../model/model.js";

/** The result of shrinking a history. */
export interface ShrunkHistory {
  readonly operations: readonly Operation[];
  /** The remaining elements, as canonical texts; null if no element was removed. */
  readonly only: readonly string[] | null;
  /** Whether some operation was reduced to fewer elements. */
  readonly isReduced: boolean;
  /** The same part with all reads of the remaining elements. */
  readonly withReads: readonly Operation[];
}

/** Nobody can follow the orders of more operations. */
export const FROM_START_MAX = 100;

type Piece =
  | { readonly kind: "element"; readonly name: string }
  | { readonly kind: "operations"; readonly name: string };

/** Each read is a piece of its own, whose name begins with this text. */
const READ_PIECE_PREFIX = "read ";

/** Whether an operation can always be removed on its own. */
export const isRemovable = (model: Model<unknown>, op: Operation): boolean =>
  pieceNameOf(model, op)?.startsWith(READ_PIECE_PREFIX) === true;

/** The name of the piece that an operation belongs to, or null if it belongs to none. */
const pieceNameOf = (model: Model<unknown>, op: Operation): string | null =>
  model.effect(op) === "read" ? `${READ_PIECE_PREFIX}${op.invoked}` : (model.group?.(op) ?? null);

export interface Proof {
  /** Whether a part is proven illegal. The steps of the search are taken from `budget`. */
  readonly isIllegal: (part: readonly Operation[]) => boolean;
  readonly budget: RemainingSteps;
  /** Elements to which the violation can probably be reduced, as canonical texts. */
  readonly suspects?: readonly string[];
}

/**
 * `history` must be illegal. Shrinks a second time if operations were reduced, because a reduced
 * operation may have become a read. A history that would stay too long to be shown from its start
 * is left as it is, because each attempt costs a search.
 */
export function shrinkObjectHistory(
  history: readonly Operation[],
  model: Model<unknown>,
  proof: Proof,
): ShrunkHistory {
  const unremovable = history.filter(
    (op) => pieceNameOf(model, op) === null && model.elements === undefined,
  );
  if (unremovable.length > FROM_START_MAX) {
    return { operations: history, withReads: history, only: null, isReduced: false };
  }

  const first = reduceToSuspects(history, model, proof) ?? shrinkOnce(history, model, proof);
  if (first.only === null) return first;
  const second = shrinkOnce(first.withReads, model, proof);
  return {
    ...second,
    only: second.only ?? first.only,
    isReduced: first.isReduced || second.isReduced,
  };
}

/**
 * Spares a long history the search for its wrong elements, in which each attempt copies the reads.
 * Returns null if the suspects alone are not illegal.
 */
function reduceToSuspects(
  history: readonly Operation[],
  model: Model<unknown>,
  { suspects, isIllegal }: Proof,
): ShrunkHistory | null {
  if (suspects === undefined || model.restrict === undefined || history.length <= FROM_START_MAX) {
    return null;
  }

  const kept = new Set(suspects);
  const operations = history.flatMap((op) => markHidden(model.restrict!(op, kept), op) ?? []);
  if (!isIllegal(operations)) return null;
  return { operations, withReads: operations, only: [...kept], isReduced: true };
}

function shrinkOnce(
  history: readonly Operation[],
  model: Model<unknown>,
  { isIllegal, budget }: Proof,
): ShrunkHistory {
  const all = history.map((op) => ({ op, piece: pieceNameOf(model, op) }));
  const groups = [...new Set(all.flatMap(({ piece }) => piece ?? []))].map(
    (name): Piece => ({ kind: "operations", name }),
  );
  const elements = new Set<string>();

  // The operations of `from` that belong to no removed piece, reduced to the kept elements.
  const select = (from: typeof all, kept: readonly Piece[]): typeof all => {
    const names = new Set(listNames(kept, "operations"));
    const keptElements = new Set(listNames(kept, "element"));
    const left = from.filter(({ piece }) => piece === null || names.has(piece));
    if (model.restrict === undefined || keptElements.size === elements.size) return left;

    return left.flatMap(({ op, piece }) => {
      const reduced = markHidden(model.restrict!(op, keptElements), op);
      return reduced === null ? [] : { op: reduced, piece };
    });
  };

  // Each attempt starts from what is left, so it gets cheaper as the part gets smaller.
  let current = all;
  const keep = (rest: readonly Piece[]): readonly Piece[] | null => {
    const part = select(current, rest);
    if (!isIllegal(part.map(({ op }) => op))) return null;
    current = part;
    return rest;
  };

  // Each read may have every element, so few reads should be left before the elements are listed.
  const needed = model.elements === undefined ? groups : minimize(groups, keep, budget);
  for (const { op } of current) for (const name of model.elements?.(op) ?? []) elements.add(name);
  const ofElements = [...elements].map((name): Piece => ({ kind: "element", name }));
  const kept = minimize([...ofElements, ...needed], keep, budget);

  const isKept = new Set(kept);
  const allReads = [...ofElements, ...groups].filter(
    (one) =>
      isKept.has(one) || (one.kind === "operations" && one.name.startsWith(READ_PIECE_PREFIX)),
  );
  const keptElements = listNames(kept, "element");
  const operations = current.map(({ op }) => op);
  const original = new Set(history);
  return {
    operations,
    isReduced: operations.some((op) => !original.has(op)),
    only: keptElements.length === elements.size ? null : keptElements,
    withReads: select(all, allReads).map(({ op }) => op),
  };
}

const listNames = (pieces: readonly Piece[], kind: Piece["kind"]): readonly string[] =>
  pieces.filter((piece) => piece.kind === kind).map(({ name }) => name);

/** An operation of a counterexample. */
export type ReducedOperation = Operation & Pick<ShownOperation, "hasOthers">;

/** Marks an operation whose result has lost the elements that are not considered. */
export function markHidden<Reduced extends Operation | null>(
  reduced: Reduced,
  whole: ReducedOperation,
): Reduced {
  // An operation may be reduced twice.
  const isWhole =
    reduced === null || (countElements(reduced) === countElements(whole) && !whole.hasOthers);
  return isWhole ? reduced : { ...reduced, hasOthers: true };
}

const countElements = ({ result }: Operation): number =>
  Array.isArray(result) ? result.length : Object.keys(result ?? []).length;
