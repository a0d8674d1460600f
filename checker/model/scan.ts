/**
 * The keys of a key-value store that scans cover. A scan returns all rows of its range at one moment, so these keys are
 * not independent, and form one object.
 */

import { isArray } from "../base/json.js";
import type { Json } from "../history/event.js";
import { copyOperation, type Operation } from "../history/operation.js";
import { isSameValue, operationIdentity } from "./answer.js";
import { INCONSISTENT, markBuiltIn, type Model } from "./model.js";
import { parsePredicate, parseRows, type Predicate, type Row } from "./predicate.js";
import { MODEL_OPERATIONS, signatureOf } from "./signatures.js";

/** The keys that have a value. */
type State = { readonly [key: string]: Json };

export const isScan = ({ f }: Operation): boolean => f === "scan";

/** `Model.problem` has validated both. */
const rangeOf = (scan: Operation): Predicate => parsePredicate("scan", scan.value)!;
const rowsOf = (scan: Operation): readonly Row[] => (scan.type === "ok" ? parseRows(scan.result)! : []);

/** `Model.partition`: null for scans and the keys in their ranges. */
export function partitionByScans(operations: readonly Operation[]): (op: Operation) => string | null {
  const ranges = [...new Map(operations.filter(isScan).map((scan) => [JSON.stringify(scan.value), scan])).values()].map(
    rangeOf,
  );
  if (ranges.length === 0) return ({ key }) => key;
  const keys = new Set(operations.flatMap(({ key }) => key ?? []));
  const free = new Set([...keys].filter((key) => !ranges.some((selects) => selects(key, true))));
  return (op) => (!isScan(op) && free.has(op.key!) ? op.key : null);
}

/** `modelOf`: the model of one key, with its initial value. `rows`: keys with an initial value, which no operation may name. */
export function createScannedKv(
  operations: readonly Operation[],
  modelOf: (key: string) => Model,
  rows: readonly string[],
): Model<State> {
  const elements = (op: Operation): readonly string[] => (isScan(op) ? rowsOf(op).map(([key]) => key) : [op.key!]);
  const kv = modelOf("");
  const init = toState([...new Set([...rows, ...operations.flatMap(elements)])].map((key) => [key, modelOf(key).init]));
  const restrict = (op: Operation, kept: ReadonlySet<string>): Operation | null => {
    if (!isScan(op)) return kept.has(op.key!) ? op : null;
    const rows = rowsOf(op).filter(([key]) => kept.has(key));
    return rows.length === rowsOf(op).length
      ? op
      : copyOperation(op, { result: isArray(op.result) ? rows : Object.fromEntries(rows) });
  };
  return markBuiltIn({
    name: "scanned kv",
    init,
    operations: MODEL_OPERATIONS.kv,
    step(state, op) {
      if (isScan(op)) return op.type !== "ok" || isAnswer(state, op) ? state : INCONSISTENT;
      const held = Object.hasOwn(state, op.key!) ? state[op.key!]! : null;
      const after = kv.step(held, op);
      if (after === INCONSISTENT) return after;
      return after === held ? state : toState(Object.entries({ ...state, [op.key!]: after }));
    },
    effect: (op) => (kv.effect(op) === "read" ? "read" : "update"),
    identity: (op) => `${JSON.stringify(op.key)} ${operationIdentity(op)}`,
    // Without its operations, a key would keep its initial value, which scans would have to return.
    ...(Object.keys(init).length === 0 ? { elements, restrict } : {}),
    problem: () => null,
  });
}

const toState = (rows: readonly Row[]): State =>
  Object.fromEntries(rows.filter(([, value]) => value !== null).sort(([a], [b]) => (a < b ? -1 : 1)));

/** The order of the rows does not matter, but none may be there twice. */
function isAnswer(state: State, scan: Operation): boolean {
  const [selects, rows] = [rangeOf(scan), rowsOf(scan)];
  const held = Object.entries(state).filter(([key, value]) => selects(key, value));
  if (held.length !== rows.length) return false;
  const returned = new Map(rows);
  return held.every(([key, value]) => isSameValue(returned.get(key) ?? null, value));
}

/** Whether a scan lacks a row that one of the operations wrote, or has one that was deleted. */
export const showsPhantom = (operations: readonly Operation[]): boolean =>
  operations.filter(isScan).some((scan) => {
    const returned = new Map(rowsOf(scan));
    const changes = operations.filter(
      (op) => !isScan(op) && signatureOf(op.f)?.writes === true && rangeOf(scan)(op.key!, true),
    );
    return changes.some(({ f, key }) => returned.has(key!) === (f === "delete"));
  });
