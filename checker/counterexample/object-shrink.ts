/**
 * Reduces an illegal history to a minimal illegal part by removing reads, groups of operations and whole elements. No single
 * one of these can be removed from the result.
 */

import type { Operation } from "../history/operation.js";
import type { Model } from "../model/model.js";
import { minimize } from "../base/minimize.js";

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

type Piece =
  { readonly kind: "element"; readonly name: string } | { readonly kind: "operations"; readonly name: string };

/** Whether an operation can always be removed on its own. */
export const isRemovable = (model: Model<unknown>, op: Operation): boolean =>
  nameOf(model, op)?.startsWith("read ") === true;

const nameOf = (model: Model<unknown>, op: Operation): string | null =>
  model.effect(op) === "read" ? `read ${op.invoked}` : (model.group?.(op) ?? null);

/** Shrinks a second time if operations were reduced, because a reduced operation may have become a read. */
export function shrinkObjectHistory(
  history: readonly Operation[],
  model: Model<unknown>,
  isIllegal: (part: readonly Operation[]) => boolean,
): ShrunkHistory {
  const first = shrinkOnce(history, model, isIllegal);
  if (first.only === null) return first;
  const second = shrinkOnce(first.withReads, model, isIllegal);
  return { ...second, only: second.only ?? first.only, isReduced: first.isReduced || second.isReduced };
}

function shrinkOnce(
  history: readonly Operation[],
  model: Model<unknown>,
  isIllegal: (part: readonly Operation[]) => boolean,
): ShrunkHistory {
  const pieceOf = (op: Operation): string | null => nameOf(model, op);
  const elements = new Set(history.flatMap((op) => model.elements?.(op) ?? []));
  const pieces: Piece[] = [
    ...[...elements].map((name): Piece => ({ kind: "element", name })),
    ...new Set(history.flatMap((op) => pieceOf(op) ?? [])),
  ].map((piece): Piece => (typeof piece === "string" ? { kind: "operations", name: piece } : piece));
  const partOf = (kept: readonly Piece[]): readonly Operation[] => {
    const names = new Set(kept.flatMap((piece) => (piece.kind === "operations" ? [piece.name] : [])));
    const left = new Set(kept.flatMap((piece) => (piece.kind === "element" ? [piece.name] : [])));
    return history.flatMap((op) => {
      const piece = pieceOf(op);
      if (piece !== null && !names.has(piece)) return [];
      return (model.restrict === undefined ? op : model.restrict(op, left)) ?? [];
    });
  };
  const isProof = (some: readonly Piece[]): boolean => isIllegal(partOf(some));
  const kept =
    pieces.length > 0 && isProof(pieces) ? minimize(pieces, (rest) => (isProof(rest) ? rest : null)) : pieces;
  const allReads = [
    ...kept.filter(({ kind }) => kind === "element"),
    ...pieces.filter(
      ({ kind, name }) => kind === "operations" && (name.startsWith("read ") || kept.some((one) => one.name === name)),
    ),
  ];
  const left = kept.flatMap((piece) => (piece.kind === "element" ? [piece.name] : []));
  const [operations, original] = [partOf(kept), new Set(history)];
  return {
    operations,
    isReduced: operations.some((op) => !original.has(op)),
    only: left.length === elements.size ? null : left,
    withReads: partOf(allReads),
  };
}
