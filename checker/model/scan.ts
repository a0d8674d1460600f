/**
 * The keys of a key-value store that scans cover. A scan returns all rows of its range at one
 * moment, so these keys are not independent, and form one object.
 */

import { isArray } from "../base/json.js";
import { addTo } from "../base/lists.js";
import { memoize } from "../base/memoize.js";
import { canonical } from "../history/canonical.js";
import type { Json } from "../history/event.js";
import { copyOperation, endOf, type Operation } from "../history/operation.js";
import type { Pattern } from "../pattern.js";
import { isSameValue, operationIdentity } from "./answer.js";
import { createKeyStates } from "./key-states.js";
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

export const isScan = ({ f }: Operation): boolean => f === "scan";

/** The rows and the range of a scan. `Model.problem` has made sure that they can be parsed. */
const rowsOf = (scan: Operation): readonly Row[] =>
  scan.type === "ok" ? parseRows(scan.result)! : [];
const rangeOf = (scan: Operation): Predicate => parsePredicate("scan", scan.value, rowsOf(scan))!;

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
): Model<number> {
  const keys = [...new Set([...initialKeys, ...operations.flatMap(listElements)])].sort();
  const listKeys = indexKeys(keys);
  const kv = modelOf("");
  const initial = new Map(keys.map((key) => [key, modelOf(key).init]));
  const { read, write, ...states } = createKeyStates(initial);

  // What a scan with a limit selects depends on all of its rows, also after `restrict` has removed
  // some.
  const originals = new Map(operations.filter(isScan).map((scan) => [scan.invoked, scan]));

  // The reads of which a scan consists. Null if it returned a row twice, or one that it does not
  // select.
  const listRequired = memoize((scan: Operation): readonly RegisterStep[] | null => {
    const returned = new Map(rowsOf(scan));
    const required = listKeys(originals.get(scan.invoked)!).map((key) => ({
      write: false,
      key,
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
    if (isScan(op)) return listRequired(op);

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
    const nameValue = (value: Json): string => canonical(value === "" ? null : value);
    const unseen = new Map<string | null, Set<string>>();
    const valueOf = ({ f, value }: Operation): string => nameValue(f === "delete" ? null : value);
    for (const op of uncertain.filter(({ key }) => !updated.has(key))) {
      unseen.set(op.key, (unseen.get(op.key) ?? new Set()).add(valueOf(op)));
    }

    const see = (key: string | null, value: Json) => unseen.get(key)?.delete(nameValue(value));
    for (const op of part) {
      if (isScan(op)) {
        for (const { key, value } of listRequired(op) ?? []) see(key, value);
      } else if (answerOf(op.f) === "value") {
        see(op.key, op.result);
      }
    }

    const dropped = new Set(uncertain.filter((op) => unseen.get(op.key)?.has(valueOf(op))));
    return part.filter((op) => !dropped.has(op));
  };

  return markBuiltIn({
    name: "scanned kv",
    ...states,
    operations: MODEL_OPERATIONS.kv,
    step(state, op) {
      if (isScan(op)) {
        const isAnswer = listRequired(op)?.every(({ key, value }) =>
          isSameValue(read(state, key), value),
        );
        return op.type !== "ok" || isAnswer === true ? state : INCONSISTENT;
      }

      const before = read(state, op.key!);
      const after = kv.step(before, op);
      if (after === INCONSISTENT) return after;
      return after === before ? state : write(state, op.key!, after);
    },
    registers: { initial, listSteps },
    effect: (op) => (kv.effect(op) === "read" ? "read" : "update"),
    replacesKey: (op) => kv.effect(op) === "blind",
    prepare: (part) => ({ operations: dropUnseenWrites(part) }),
    identity: (op) =>
      isScan(op) ? `${op.invoked}` : `${JSON.stringify(op.key)} ${operationIdentity(op)}`,
    // A counterexample can leave out keys only if all begin empty. Without its operations, a key
    // would otherwise keep its initial value, which the scans would have to return.
    ...(states.init === 0 ? { elements: listElements, restrict } : {}),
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
