import { expect, test } from "vitest";
import { clientOf, type Operation } from "../../../checker/history/operation.js";
import { formatOperation, toShownOperation } from "../../../src/result/diagnosis/format.js";
import {
  NO_COMPLETION,
  OUTCOME_TYPES,
  packOperations,
  unpackOperations,
} from "../../../src/result/report/packed.js";
import { FAULTS, HOSTILE, makeHistory } from "./sample-runs.js";

const history = makeHistory({ operations: 9000, seconds: 30, faults: FAULTS }).operations;
/** The last operation has no completion. */
const operations = history.map((op, i) =>
  i < history.length - 1
    ? op
    : { ...op, type: "info" as const, completed: null, completedTime: null },
);

const pack = (all: readonly Operation[]) =>
  packOperations({ operations: all, faults: [], events: 0 });

/** Packs and unpacks operations. */
const packAndUnpack = (all: readonly Operation[]): readonly object[] => {
  const packed = unpackOperations(pack(all));
  const [f, key, node, what, error] = (["f", "key", "node", "what", "error"] as const).map(
    (name) => {
      const texts = packed.textsOf(name);
      return Array.from(packed[name], (index) => (index === 0 ? null : texts[index]));
    },
  );
  return all.map((_, i) => ({
    invoked: packed.invoked[i],
    completed: packed.completed[i] === NO_COMPLETION ? null : packed.completed[i],
    start: packed.start[i]! * packed.unitNs,
    end: packed.end[i] === NO_COMPLETION ? null : packed.end[i]! * packed.unitNs,
    process: packed.process[i],
    type: OUTCOME_TYPES[packed.type[i]!],
    f: f?.[i],
    key: key?.[i],
    node: node?.[i],
    what: what?.[i],
    error: error?.[i],
  }));
};

const expected = (all: readonly Operation[], unit: number): readonly object[] =>
  all.map((op) => ({
    invoked: op.invoked,
    completed: op.completed,
    start: Math.round(op.invokedTime / unit) * unit,
    end: op.completedTime === null ? null : Math.round(op.completedTime / unit) * unit,
    process: clientOf(op),
    type: op.type,
    f: op.f,
    key: op.key,
    node: op.node,
    what: formatOperation(toShownOperation(op), 120),
    error: op.error,
  }));

test("unpacked operations equal the packed ones, with times in microseconds", () => {
  expect(new Set(operations.map((op) => op.type)).size).toBe(3);
  expect(operations.some((op) => op.completed === null)).toBe(true);
  expect(packAndUnpack(operations)).toEqual(expected(operations, 1000));
});

test("line breaks, quotes and markup in keys, values and errors are preserved", () => {
  const hostile = operations.slice(0, 50).map((op, i) => ({
    ...op,
    key: i % 2 === 0 ? `a\nb"${HOSTILE}` : null,
    error: `"\n${HOSTILE}`,
    node: null,
  }));
  expect(packAndUnpack(hostile)).toEqual(expected(hostile, 1000));
});

test("histories that take days, have a clock that steps back, or are empty can be packed", () => {
  const [first, second] = operations;
  const days = 9 * 24 * 3600 * 1e9;
  const long = [first!, { ...second!, invokedTime: days, completedTime: days + 5e9 }];
  const packed = unpackOperations(pack(long));
  expect(packed.start[1]! * packed.unitNs).toBeCloseTo(days, -6);
  const steppedBack = [{ ...first!, invokedTime: 5e9, completedTime: 6e9 }, second!];
  expect(packAndUnpack(steppedBack)).toEqual(expected(steppedBack, 1000));
  expect(packAndUnpack([])).toEqual([]);
});
