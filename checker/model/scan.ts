/**
 * The keys of a key-value store that scans cover. A scan returns all rows of its range at one
 * moment, so these keys are not independent, and form one object.
 */

import { isArray } from "../base/json.js";
import { addTo } from "../base/lists.js";
import { memoize } from "../base/memoize.js";
import { canonical, Interner } from "../history/canonical.js";
import type { Json } from "../history/event.js";
import { copyOperation, endOf, type Operation } from "../history/operation.js";
import type { Pattern } from "../pattern.js";
import { isSameValue, operationIdentity } from "./answer.js";
import { INCONSISTENT, type Model, markBuiltIn, type RegisterStep } from "./model.js";
import {
  findImpossibleRows,
  indexRows,
  type Predicate,
  parsePredicate,
  parseRows,
  type Row,
} from "./predicate.js";
import { answerOf, MODEL_OPERATIONS, signatureOf } from "./signatures.js";
import { Vectors } from "./vectors.js";

/**
 * The number of a vector, so that a step does not copy all keys. A key's entry is at its place in
 * sorted order, and is the number of its value, or 0 if it is missing.
 */
type State = number;

export const isScan = ({ f }: Operation): boolean => f === "scan";

/** The rows and the range of a scan. `Model.problem` has made sure that they can be parsed. */
const rowsOf = memoize((scan: Operation): readonly Row[] =>
  scan.type === "ok" ? parseRows(scan.result)! : [],
);
const rangeOf = memoize(
  (scan: Operation): Predicate => parsePredicate("scan", scan.value, rowsOf(scan))!,
);

/** Why a scan is wrong whatever the other operations did; null if it is not. */
export const findScanError = (scan: Operation): string | null =>
  findImpossibleRows(scan.value, rowsOf(scan));

/** Returns a function that lists those of `names` that a scan selects. */
function indexKeys(names: Iterable<string>): (scan: Operation) => readonly string[] {
  const findRows = indexRows(Array.from(names, (name) => ({ name })));
  return (scan) => {
    const selects = rangeOf(scan);
    return findRows(selects)
      .map(({ name }) => name)
      .filter((name) => selects(name, true));
  };
}

/**
 * Implements `Model.partition`. The scans and all keys in their ranges form one part, whose name is
 * null. Every other key is a part of its own.
 */
export function partitionByScans(
  operations: readonly Operation[],
): (op: Operation) => string | null {
  const scans = operations.filter(isScan);
  if (scans.length === 0) return ({ key }) => key;

  const unscanned = new Set(operations.flatMap(({ key }) => key ?? []));
  const listKeys = indexKeys(unscanned);
  for (const scan of scans) {
    for (const key of unscanned.size === 0 ? [] : listKeys(scan)) unscanned.delete(key);
  }
  return (op) => (!isScan(op) && unscanned.has(op.key!) ? op.key : null);
}

const listElements = (op: Operation): readonly string[] =>
  isScan(op) ? rowsOf(op).map(([key]) => key) : [op.key!];

/**
 * Returns the operations of each key. A scan appears as a get of each key that it selects.
 * `initialKeys` are the keys that have an initial value.
 */
export function projectToKeys(
  operations: readonly Operation[],
  initialKeys: readonly string[],
): { readonly key: string | null; readonly operations: readonly Operation[] }[] {
  const named = operations.filter((op) => isScan(op) || op.key !== null);
  const listKeys = indexKeys(new Set([...initialKeys, ...named.flatMap(listElements)]));

  const byKey = new Map<string | null, Operation[]>();
  for (const op of operations) {
    if (!isScan(op)) {
      addTo(byKey, op.key, op);
      continue;
    }

    const returned = new Map(rowsOf(op));
    for (const key of listKeys(op)) {
      const result = returned.get(key) ?? null;
      addTo(byKey, key, copyOperation(op, { f: "get", key, value: null, result }));
    }
  }
  return Array.from(byKey, ([key, ofKey]) => ({ key, operations: ofKey }));
}

/**
 * The model of all keys that scans tie together. `modelOf` returns the model of one key, with its
 * initial value. `initialKeys` have an initial value, even if no operation names them.
 */
export function createScannedKv(
  operations: readonly Operation[],
  modelOf: (key: string) => Model,
  initialKeys: readonly string[],
): Model<State> {
  const keys = [...new Set([...initialKeys, ...operations.flatMap(listElements)])].sort();
  const numbers = new Map(keys.map((key, number) => [key, number]));
  const listKeys = indexKeys(keys);
  const kv = modelOf("");
  const init = keys.map((key) => modelOf(key).init);

  const vectors = new Vectors(keys.length);
  const values = new Interner();
  values.intern(null);
  const read = (state: State, number: number): Json => values.values[vectors.get(state, number)]!;
  const write = (state: State, value: Json, number: number): State =>
    vectors.with(state, number, values.intern(value));

  // What a scan with a limit selects depends on all of its rows, also after `restrict` has removed
  // some.
  const originals = new Map(operations.filter(isScan).map((scan) => [scan.invoked, scan]));

  // The values that a scan requires, by the numbers of their keys. Null if it returned a row twice,
  // or one that it does not select.
  const listRequired = memoize((scan: Operation) => {
    const returned = new Map(rowsOf(scan));
    const required = listKeys(originals.get(scan.invoked)!).map((key) => ({
      number: numbers.get(key)!,
      value: returned.get(key) ?? null,
    }));
    const selectedRows = required.filter(({ value }) => value !== null).length;
    return selectedRows === rowsOf(scan).length ? required : null;
  });

  const restrict = (op: Operation, kept: ReadonlySet<string>): Operation | null => {
    if (isScan(op)) return restrictScan(op, kept);
    return kept.has(op.key!) ? op : null;
  };

  const listSteps = (op: Operation): readonly RegisterStep[] | null => {
    if (isScan(op)) {
      const required = listRequired(op);
      return (
        required &&
        required.map(({ number, value }) => ({ write: false, key: keys[number]!, value }))
      );
    }

    const key = op.key!;
    if (kv.effect(op) === "blind") {
      return [{ write: true, key, value: op.f === "delete" ? null : op.value }];
    }

    // The empty text is also an answer for a missing key, so it stands for two values.
    const isExactRead = answerOf(op.f) === "value" && op.result !== "";
    return isExactRead ? [{ write: false, key, value: op.result }] : null;
  };

  // A write of unknown outcome explains nothing if nobody returned its value, and no other update
  // can have built on it.
  const dropUnseenWrites = (part: readonly Operation[]): readonly Operation[] => {
    const uncertain = part.filter((op) => op.type !== "ok" && kv.effect(op) === "blind");
    if (uncertain.length === 0) return part;

    const isUpdate = (op: Operation): boolean =>
      !isScan(op) && kv.effect(op) !== "blind" && answerOf(op.f) !== "value";
    const updated = new Set(part.filter(isUpdate).map(({ key }) => key));

    // A get returns the empty text for a missing key.
    const nameRow = (key: string | null, value: Json): string =>
      canonical([key, value === "" ? null : value]);
    const seen = new Set<string>();
    for (const op of part) {
      if (isScan(op)) {
        for (const { number, value } of listRequired(op) ?? []) {
          seen.add(nameRow(keys[number]!, value));
        }
      } else if (answerOf(op.f) === "value") {
        seen.add(nameRow(op.key, op.result));
      }
    }

    const isSeen = ({ f, key, value }: Operation): boolean =>
      updated.has(key) || seen.has(nameRow(key, f === "delete" ? null : value));
    const unseen = new Set(uncertain.filter((op) => !isSeen(op)));
    return part.filter((op) => !unseen.has(op));
  };

  return markBuiltIn({
    name: "scanned kv",
    init: init.reduce<State>((state, value, i) => (value === null ? state : write(state, value, i)), 0),
    operations: MODEL_OPERATIONS.kv,
    step(state, op) {
      if (isScan(op)) {
        const isAnswer = listRequired(op)?.every(({ number, value }) =>
          isSameValue(read(state, number), value),
        );
        return op.type !== "ok" || isAnswer === true ? state : INCONSISTENT;
      }

      const number = numbers.get(op.key!)!;
      const before = read(state, number);
      const after = kv.step(before, op);
      if (after === INCONSISTENT) return after;
      return after === before ? state : write(state, after, number);
    },
    weigh: () => vectors.weight,
    registers: { initial: new Map(keys.map((key, number) => [key, init[number]!])), listSteps },
    show: (state) =>
      Object.fromEntries(
        keys.map((key, number) => [key, read(state, number)]).filter(([, value]) => value !== null),
      ),
    effect: (op) => (kv.effect(op) === "read" ? "read" : "update"),
    replacesKey: (op) => kv.effect(op) === "blind",
    prepare: (part) => ({ operations: dropUnseenWrites(part) }),
    identity: (op) =>
      isScan(op) ? `${op.invoked}` : `${JSON.stringify(op.key)} ${operationIdentity(op)}`,
    // A counterexample can leave out keys only if all begin empty. Without its operations, a key
    // would otherwise keep its initial value, which the scans would have to return.
    ...(init.every((value) => value === null) ? { elements: listElements, restrict } : {}),
    problem: () => null,
  });
}

/** The same scan with only the rows of the keys in `kept`. */
export function restrictScan(scan: Operation, kept: ReadonlySet<string>): Operation {
  const keptRows = rowsOf(scan).filter(([key]) => kept.has(key));
  return keptRows.length === rowsOf(scan).length
    ? scan
    : copyOperation(scan, {
        result: isArray(scan.result) ? keptRows : Object.fromEntries(keptRows),
      });
}

/**
 * The pattern of a counterexample whose last read is a scan that did not see the last change of a
 * row: it lacks a row that was written, or has one that was deleted. Otherwise null.
 */
export function findScanPattern(operations: readonly Operation[]): Pattern | null {
  const isChange = ({ f }: Operation): boolean => signatureOf(f)?.writes === true;
  const scan = operations.findLast((op) => !isChange(op));
  if (scan === undefined || !isScan(scan)) return null;

  const returned = new Map(rowsOf(scan));
  const changes = operations.filter((op) => isChange(op) && op.invoked < endOf(scan));
  const lastChanges = new Map(changes.map((op) => [op.key!, op]));
  for (const [key, { f, value }] of lastChanges) {
    const isDeleted = f === "delete" || value === null;
    const missesChange = returned.has(key) === isDeleted;
    if (rangeOf(scan)(key, true) && missesChange) {
      return isDeleted ? "deleted row" : "phantom";
    }
  }
  return null;
}
