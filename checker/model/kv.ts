/**
 * One key of a key-value store with any JSON values. A missing key reads as null or as the empty
 * string.
 *
 * - `get` (or `read`), `put` (or `set`, `write`).
 * - `delete`: a result of true, false, 1 or 0 says whether the key existed.
 * - `append`: adds an element to a list, and text to anything else.
 * - `cas` with [from, to]: the result false says that the key did not hold `from`.
 * - `versioned-put` with [version, value]: like cas, on the version. `versioned-get` returns
 *   [value, version]. A missing key has version 0, and every change adds 1, as in etcd.
 * - `scan` reads a range of keys: see `predicate.ts` and `scan.ts`.
 */

import { isArray } from "../base/json.js";
import { addTo } from "../base/lists.js";
import { canonical } from "../history/canonical.js";
import type { Json } from "../history/event.js";
import { copyOperation, endOf, type Operation } from "../history/operation.js";
import { isRefused, isSameValue, operationIdentity } from "./answer.js";
import { INCONSISTENT, type Model, type OperationEffect } from "./model.js";
import { findPredicateProblem } from "./predicate.js";
import { casPair } from "./register.js";
import { isScan, partitionByScans } from "./scan.js";
import { MODEL_OPERATIONS } from "./signatures.js";

export const isGet = ({ f }: Operation): boolean => f === "get" || f === "read";

/** Whether an operation replaces the value, whatever it was. */
export const isPut = (op: Operation): boolean =>
  op.f === "put" ||
  op.f === "set" ||
  op.f === "write" ||
  (op.f === "delete" && reportedExistence(op) === null);

/** The value that a get returned, or a put, delete or append wrote. */
export const valueOf = (op: Operation): Json => {
  if (isGet(op)) return op.result;
  return op.f === "delete" ? null : op.value;
};

export const textOf = (op: Operation): string => toText(valueOf(op));

const toText = (value: Json): string => {
  if (value === null) return "";
  return typeof value === "string" ? value : canonical(value);
};

/**
 * Whether a key is a string that is only read, replaced and extended, and on which "" and null mean
 * the same.
 */
export const isText = (initial: unknown, operations: readonly Operation[]): boolean =>
  initial === null &&
  operations.every((op) => {
    const value = valueOf(op);
    if (isGet(op)) return value === null || typeof value === "string";

    const isDelete = isPut(op) && value === null;
    const writesText =
      (isPut(op) || op.f === "append") && typeof value === "string" && value !== "";
    return isDelete || writesText;
  });

/** A part of a text, and the writes that can have produced it. */
interface Piece {
  readonly start: number;
  readonly end: number;
  readonly writes: readonly Operation[];
}

/**
 * Returns a function that splits a text into the writes that produced it: a put or delete, and then
 * appends. The key must satisfy `isText`. The function lists the pieces of all possible splits, in
 * order. If the text cannot be split, it lists the pieces that fit its beginning.
 */
export function indexPieces(operations: readonly Operation[]): (text: string) => readonly Piece[] {
  const puts = new Map<string, Operation[]>();
  const appends = new Map<string, Operation[]>();
  for (const op of operations) if (!isGet(op)) addTo(isPut(op) ? puts : appends, textOf(op), op);
  const lengths = [...new Set([...puts.keys(), ...appends.keys()].map(({ length }) => length))];

  return (text) => {
    // Going forwards, find every piece that continues the text from a position that was reached.
    const pieces: Piece[] = [];
    const isReached = new Set([0]);
    const findPieces = (index: typeof puts, start: number): void => {
      for (const length of lengths) {
        const end = start + length;
        const writes = end > text.length ? undefined : index.get(text.slice(start, end));
        if (writes === undefined) continue;
        pieces.push({ start, end, writes });
        isReached.add(end);
      }
    };
    findPieces(puts, 0);
    for (let start = 0; start < text.length; start++) {
      if (isReached.has(start)) findPieces(appends, start);
    }
    if (!isReached.has(text.length)) return pieces;

    // Going backwards, keep only the pieces from which the end can be reached.
    const leadsToEnd = new Set([text.length]);
    const kept: Piece[] = [];
    for (const piece of pieces.toReversed()) {
      if (!leadsToEnd.has(piece.end)) continue;
      leadsToEnd.add(piece.start);
      kept.push(piece);
    }
    return kept.reverse();
  };
}

/** Returns a function that finds all writes that the result of a get can contain. */
export function indexSources(
  operations: readonly Operation[],
): (get: Operation) => readonly Operation[] {
  const findPieces = indexPieces(operations);
  return (get) =>
    findPieces(textOf(get)).flatMap(({ writes }) => writes.filter((op) => op.invoked < endOf(get)));
}

/** Whether the key existed, according to the result of a delete. Null: the result does not say. */
function reportedExistence({ type, value, result }: Operation): boolean | null {
  if (type !== "ok" || result === value) return null;
  if (result === true || result === 1) return true;
  return result === false || result === 0 ? false : null;
}

/** Whether the key has this value. A missing key may be given as the empty string. */
const holds = (state: Json, value: Json): boolean =>
  isSameValue(state, value) || (state === null && value === "");

function step(state: Json, op: Operation): Json | typeof INCONSISTENT {
  if (isGet(op)) return op.type !== "ok" || holds(state, op.result) ? state : INCONSISTENT;
  if (op.f === "append") {
    return isArray(state) ? [...state, op.value] : toText(state) + toText(op.value);
  }
  if (op.f === "delete") {
    const existed = reportedExistence(op);
    const isAnswerWrong = existed !== null && existed !== (state !== null);
    return isAnswerWrong ? INCONSISTENT : null;
  }
  if (op.f !== "cas") return op.value;

  // Stores differ in whether a missing key matches "", so both answers are accepted.
  const [from, to] = casPair(op)!;
  if (isRefused(op)) return isSameValue(state, from) ? INCONSISTENT : state;
  return holds(state, from) ? to : INCONSISTENT;
}

const effect = (op: Operation): OperationEffect => {
  if (isGet(op) || op.f === "versioned-get" || isScan(op) || isRefused(op)) return "read";
  return isPut(op) ? "blind" : "update";
};

function problem(op: Operation): string | null {
  if (isScan(op)) {
    const found = findPredicateProblem(op.f, op.value, op.type === "ok" ? op.result : []);
    return found && `scan at ${op.invoked}: ${found}`;
  }
  if (op.f === "cas" && casPair(op) === null) {
    return `cas at ${op.invoked} has the argument ${canonical(op.value)}, expected a pair [from, to]`;
  }
  if (op.f === "versioned-put" && typeof casPair(op)?.[0] !== "number") {
    return `${op.f} at ${op.invoked} has the argument ${canonical(op.value)}, expected a pair [version, value]`;
  }
  return op.f === "versioned-get" && op.type === "ok" && typeof readVersioned(op)?.[1] !== "number"
    ? `${op.f} at ${op.invoked} returned ${canonical(op.result)}, expected a pair [value, version]`
    : null;
}

const readVersioned = (op: Operation): readonly [Json, Json] | null =>
  casPair({ value: op.result ?? [null, 0] });

/**
 * Creates the model of one key. Versions are counted only for keys whose operations use them,
 * because a version would make states with equal values differ.
 */
export const createKv = (initial: Json): Model => ({
  name: "kv",
  init: initial,
  operations: MODEL_OPERATIONS.kv,
  step,
  effect,
  identity: operationIdentity,
  problem,
  partition: partitionByScans,
  prepare: (operations) =>
    operations.some(({ f }) => f.startsWith("versioned-"))
      ? { model: createVersionedKv(initial), operations: withNumbersAsText(initial, operations) }
      : { operations: withoutUnobserved(initial, withNumbersAsText(initial, operations)) },
});

type Versioned = { readonly value: Json; readonly version: number };

const createVersionedKv = (initial: Json): Model<Versioned> => ({
  name: "versioned kv",
  init: { value: initial, version: initial === null ? 0 : 1 },
  operations: MODEL_OPERATIONS.kv,
  step(state, op) {
    if (op.f === "versioned-get") {
      const [value, version] = readVersioned(op)!;
      return holds(state.value, value) && version === state.version ? state : INCONSISTENT;
    }

    // A put must be refused exactly if it names another version.
    const put = op.f === "versioned-put" ? casPair(op) : null;
    if (put !== null) {
      const namesOtherVersion = put[0] !== state.version;
      if (namesOtherVersion !== isRefused(op)) return INCONSISTENT;
    }

    const value = put === null ? step(state.value, op) : put[1];
    if (value === INCONSISTENT) return value;
    return effect(op) === "read"
      ? state
      : { value, version: op.f === "delete" ? 0 : state.version + 1 };
  },
  effect: (op) => (effect(op) === "read" ? "read" : "update"),
  identity: operationIdentity,
  problem,
});

/** On a key that is extended as text, a number stands for its digits: put 1, append 2, get 12. */
function withNumbersAsText(initial: Json, operations: readonly Operation[]): readonly Operation[] {
  const isPlain = (op: Operation): boolean =>
    (isGet(op) || isPut(op) || op.f === "append") && !isArray(valueOf(op));
  const isExtendedAsText =
    initial === null && operations.some(({ f }) => f === "append") && operations.every(isPlain);
  if (!isExtendedAsText) return operations;

  return operations.map((op) =>
    typeof valueOf(op) === "number"
      ? copyOperation(op, { [isGet(op) ? "result" : "value"]: textOf(op) })
      : op,
  );
}

/** Removes writes of unknown outcome that are not part of any result. They explain nothing. */
function withoutUnobserved(initial: Json, operations: readonly Operation[]): readonly Operation[] {
  const unseen = new Set(operations.filter(({ type }) => type === "info"));
  if (unseen.size === 0 || !isText(initial, operations)) return operations;

  // The completed writes are needed only to split the texts, so one example of each is enough.
  const completed = operations.filter((op) => op.type === "ok" && !isGet(op)).reverse();
  const examples = new Map(completed.map((op) => [`${isPut(op)} ${textOf(op)}`, op]));
  const findSources = indexSources([...unseen, ...examples.values()]);

  // The latest get of each text can have seen every write that an earlier one can.
  const latestGets = new Map(
    operations
      .filter(isGet)
      .sort((a, b) => endOf(a) - endOf(b))
      .map((op) => [textOf(op), op]),
  );
  for (const get of latestGets.values()) for (const write of findSources(get)) unseen.delete(write);
  return operations.filter((op) => !unseen.has(op));
}
