import { expect, test } from "vitest";
import type { Json, OpEvent } from "../../../checker/history/event.js";
import { pairEvents } from "../../../checker/history/pair.js";
import { suggestModel } from "../../../checker/history/suggest-model.js";
import { INCONSISTENT } from "../../../checker/model/model.js";
import { createModel, MODEL_NAMES } from "../../../checker/model/models.js";

const history = (ops: readonly (readonly [f: string, value: Json, result: Json])[]) =>
  pairEvents(
    ops.flatMap(([f, value, result], i): OpEvent[] => [
      { index: 2 * i, time: i, process: 0, type: "invoke", f, key: null, value },
      { index: 2 * i + 1, time: i, process: 0, type: "ok", f, key: null, value: result },
    ]),
  );

test.each([
  [[], "register"],
  [["read"], "register"],
  [["read", "write"], "register"],
  [["cas"], "cas-register"],
  [["get", "append"], "kv"],
  [["acquire", "release"], "lock"],
  [["enqueue"], "queue"],
  [["pop", "peek"], "stack"],
  [["add", "read"], "set"],
  [["increment", "read"], "counter"],
  [["append", "read"], "list"],
  [["insert", "poll"], "priority-queue"],
  [["read", "explode"], null],
])("operations %j suggest the model %s", (fs, model) => {
  expect(suggestModel(history(fs.map((f) => [f, null, null])))).toBe(model);
});

test("add and read suggest a counter if reads return numbers", () => {
  expect(
    suggestModel(
      history([
        ["add", 1, 1],
        ["read", null, 1],
      ]),
    ),
  ).toBe("counter");
});

test("transactions of reads and writes suggest multi-register, and transactions with appends no model", () => {
  expect(suggestModel(history([["txn", [["r", "x", null]], [["r", "x", 1]]]]))).toBe(
    "multi-register",
  );
  expect(suggestModel(history([["txn", [["append", "x", 1]], [["append", "x", 1]]]]))).toBe(null);
});

/** The model, sequential operations as [f, value, result], and whether the model allows them. */
test.each([
  [
    "queue",
    [
      ["enqueue", 1, 1],
      ["enqueue", 2, 2],
      ["dequeue", null, 1],
      ["peek", null, 2],
      ["dequeue", null, 2],
      ["dequeue", null, null],
    ],
    true,
  ],
  [
    "queue",
    [
      ["enqueue", 1, 1],
      ["enqueue", 2, 2],
      ["dequeue", null, 2],
    ],
    false,
  ],
  [
    "stack",
    [
      ["push", 1, 1],
      ["push", 2, 2],
      ["pop", null, 2],
      ["pop", null, 1],
    ],
    true,
  ],
  [
    "stack",
    [
      ["push", 1, 1],
      ["pop", null, null],
    ],
    false,
  ],
  [
    "priority-queue",
    [
      ["insert", 3, 3],
      ["insert", 1, 1],
      ["poll", null, 1],
    ],
    true,
  ],
  [
    "max-priority-queue",
    [
      ["insert", 3, 3],
      ["insert", 1, 1],
      ["poll", null, 1],
    ],
    false,
  ],
  [
    "set",
    [
      ["add", 1, true],
      ["add", 1, false],
      ["contains", 1, true],
      ["read", null, [1]],
      ["remove", 1, true],
      ["read", null, []],
    ],
    true,
  ],
  [
    "set",
    [
      ["add", 1, true],
      ["read", null, [1, 1]],
    ],
    false,
  ],
  [
    "kv",
    [
      ["get", null, ""],
      ["append", "a", "a"],
      ["append", "b", "b"],
      ["get", null, "ab"],
      ["put", "c", "c"],
      ["get", null, "c"],
    ],
    true,
  ],
  [
    "kv",
    [
      ["append", "a", "a"],
      ["get", null, null],
    ],
    false,
  ],
  [
    "lock",
    [
      ["acquire", null, null],
      ["release", null, null],
      ["acquire", null, null],
    ],
    true,
  ],
  [
    "lock",
    [
      ["acquire", null, null],
      ["acquire", null, null],
    ],
    false,
  ],
  [
    "semaphore",
    [
      ["increment", null, true],
      ["decrement", null, true],
      ["decrement", null, false],
    ],
    true,
  ],
  ["semaphore", [["decrement", null, true]], false],
  [
    "counter",
    [
      ["increment", null, null],
      ["add", 4, 4],
      ["decrement", 2, 2],
      ["read", null, 3],
    ],
    true,
  ],
  ["counter", [["read", null, 1]], false],
  [
    "list",
    [
      ["read", null, []],
      ["append", 1, 1],
      ["append", 1, 1],
      ["read", null, [1, 1]],
    ],
    true,
  ],
  [
    "list",
    [
      ["append", 1, 1],
      ["append", 2, 2],
      ["read", null, [2, 1]],
    ],
    false,
  ],
  [
    "multi-register",
    [
      [
        "txn",
        null,
        [
          ["r", "x", null],
          ["w", "y", 1],
        ],
      ],
      [
        "txn",
        null,
        [
          ["read", "x", null],
          ["read", "y", 1],
        ],
      ],
    ],
    true,
  ],
  [
    "multi-register",
    [
      ["txn", null, [["r", "x", 5]]],
      ["txn", null, [["r", "x", 6]]],
    ],
    false,
  ],
] as const)("%s, operations %j, allowed: %s", (name, ops, allowed) => {
  const model = createModel(name);
  let state: unknown = model.init;
  for (const op of history(ops).operations) {
    if (state !== INCONSISTENT) state = model.step(state, op);
  }
  expect(state !== INCONSISTENT).toBe(allowed);
});

test("every model classifies its operations, and describes the problem of an invalid one", () => {
  for (const name of MODEL_NAMES) {
    const model = createModel(name);
    for (const f of Object.keys(model.operations!)) {
      const [op] = history([[f, null, { odd: true }]]).operations;
      expect(["read", "blind", "update"]).toContain(model.effect(op!));
      const problem = model.problem(op!);
      if (problem !== null) expect(problem).toContain(`${f} at 0`);
    }
  }
});

test("the initial state of a model can be given, and is validated", () => {
  expect(createModel("counter", 7).init).toBe(7);
  expect(() => createModel("counter", "seven")).toThrowErrorMatchingInlineSnapshot(
    `[TypeError: initial is "seven", expected a number]`,
  );
  expect(() => createModel("multi-register", [1])).toThrowErrorMatchingInlineSnapshot(
    `[TypeError: initial is [1], expected an object: value by key]`,
  );
});

test("without a read, numbers that are added again belong to a counter", () => {
  const add = (value: number, result: Json = value) => ["add", value, result] as const;
  expect(suggestModel(history([add(2), add(2)]))).toBe("counter");
  expect(suggestModel(history([add(2), add(3)]))).toBe("set");
  expect(suggestModel(history([add(2, true), add(2, false)]))).toBe("set");
});
