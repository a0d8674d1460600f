/**
 * Key-value stores, counters and sets as clients use them, compared with oracles that share no code
 * with the models.
 */

import { describe, expect, test } from "vitest";
import { checkLinearizable } from "../../../checker/check-linearizable.js";
import type { Json, OpEvent } from "../../../checker/history/event.js";
import { endOf, type History, type Operation } from "../../../checker/history/operation.js";
import { pairEvents } from "../../../checker/history/pair.js";
import { readHistory } from "../../../checker/history/reader.js";
import type { ModelName } from "../../../checker/model/models.js";
import { drawn, forAll, oneOf } from "../../support/drawn.js";
import { rounds } from "../../support/rounds.js";
import { drawsOf } from "../linearizability/random.js";

type Call = readonly [f: string, value: Json];
type Pick = <Item>(items: readonly Item[]) => Item;

interface Store<State> {
  readonly model: ModelName;
  readonly init: State;
  /** `fresh` is a number that no other call gets. */
  request(pick: Pick, fresh: number): Call;
  run(state: State, call: Call): readonly [State, Json];
}

const same = (a: unknown, b: unknown): boolean => JSON.stringify(a) === JSON.stringify(b);
const VALUES: readonly Json[] = [1, "1", { a: [1] }, [2]];

type Entry = readonly [value: Json, version: number];

function runKv([held, version]: Entry, [f, value]: Call): readonly [Entry, Json] {
  const [first, second] = Array.isArray(value) ? (value as Json[]) : [];
  const change = (to: Json, result: Json = null) => [[to, version + 1], result] as const;
  if (f === "get") return [[held, version], held];
  if (f === "versioned-get") {
    return [
      [held, version],
      [held, version],
    ];
  }
  if (f === "put") return change(value);
  if (f === "append") return change(`${(held as string | null) ?? ""}${value as string}`);
  if (f === "delete") return [[null, 0], held !== null];
  return same(first, f === "cas" ? held : version)
    ? change(second!, true)
    : [[held, version], false];
}

const kv = (request: Store<Entry>["request"]): Store<Entry> => ({
  model: "kv",
  init: [null, 0],
  request,
  run: runKv,
});
const GET: Call = ["get", null];

const QUEUE: Store<readonly Json[]> = {
  model: "queue",
  init: [],
  request: (pick, n) =>
    pick<Call>([
      ["enqueue", n],
      ["dequeue", null],
    ]),
  run: (queue, [f, value]) =>
    f === "enqueue" ? [[...queue, value], null] : [queue.slice(1), queue[0] ?? null],
};

const STORES: { readonly [name: string]: Store<unknown> } = {
  queue: QUEUE,
  "get and put": kv((pick) => pick<Call>([GET, ["put", pick(VALUES)]])),
  "cas and delete": kv((pick) =>
    pick<Call>([
      GET,
      ["put", pick(VALUES)],
      ["delete", null],
      ["cas", [pick([null, ...VALUES]), pick(VALUES)]],
    ]),
  ),
  versions: kv((pick) =>
    pick<Call>([
      ["versioned-get", null],
      ["put", 1],
      ["delete", null],
      ["versioned-put", [pick([0, 1, 2]), pick(VALUES)]],
    ]),
  ),
  "distinct appends": kv((pick, n) =>
    pick<Call>([GET, GET, ["put", `p${n}`], ["append", `a${n}`], ["append", `a${n}`]]),
  ),
  "ambiguous appends": kv((pick) =>
    pick<Call>([
      GET,
      GET,
      [pick(["put", "append", "append"]), pick(["a", "b", "ab", "ba", "aba"])],
    ]),
  ),
  "a register whose cas answers": {
    ...kv((pick) =>
      pick<Call>([
        ["read", null],
        ["write", pick([1, 2])],
        ["cas", [pick([1, 2]), pick([1, 2])]],
      ]),
    ),
    model: "cas-register",
    run: (entry: Entry, [f, value]) => runKv(entry, [{ read: "get", write: "put" }[f] ?? f, value]),
  },
  "a set that is read as a whole": {
    model: "set",
    init: [],
    request: (pick, n) =>
      pick<Call>([
        ["read", null],
        ["add", n],
      ]),
    run: (set: number[], [f, value]) =>
      f === "add" ? [[...set, value as number].sort((a, b) => a - b), null] : [set, set],
  },
};

interface Shape {
  readonly operations: number;
  readonly clients: number;
  /** Shares of operations that time out, and that get the result of an earlier one. */
  readonly timeouts: number;
  readonly wrong: number;
}

function record(
  store: Store<unknown>,
  draw: () => number,
  { operations, clients, timeouts, wrong }: Shape,
): OpEvent[] {
  const pick: Pick = (items) => items[Math.floor(draw() * items.length)]!;
  const events: OpEvent[] = [];
  const all = Array.from({ length: clients }, (_, process) => ({
    process,
    call: null as Call | null,
    results: [] as Json[],
  }));
  const earlier = new Map<string, Json[]>();
  for (
    let [state, begun] = [store.init, 0];
    begun < operations || all.some(({ call }) => call !== null);
  ) {
    const client = pick(all);
    const { process, call, results } = client;
    const push = (type: OpEvent["type"], [f, value]: Call) =>
      events.push({
        index: events.length,
        time: events.length,
        process,
        type,
        f,
        key: null,
        value,
      });
    if (call === null) {
      if (begun < operations) push("invoke", (client.call = store.request(pick, ++begun)));
    } else if (draw() < timeouts / 2) {
      push("info", call);
      Object.assign(client, { call: null, results: [], process: process + clients });
    } else if (results.length === 0) {
      [state, results[0]] = store.run(state, call);
      earlier.set(call[0], [...(earlier.get(call[0]) ?? []).slice(-5), results[0]]);
    } else {
      push("ok", [call[0], draw() < wrong ? pick(earlier.get(call[0])!) : results[0]!]);
      Object.assign(client, { call: null, results: [] });
    }
  }
  return events;
}

function isLegal(store: Store<unknown>, left: readonly Operation[], state = store.init): boolean {
  if (left.every(({ type }) => type === "info")) return true;
  return left.some((op) => {
    if (left.some((other) => endOf(other) < op.invoked)) return false;
    const [after, result] = store.run(state, [op.f, op.value]);
    return (
      (op.type === "info" || same(result, op.result)) &&
      isLegal(
        store,
        left.filter((other) => other !== op),
        after,
      )
    );
  });
}

function read(events: readonly object[]): History {
  const result = readHistory(events.map((event) => JSON.stringify(event)).join("\n"));
  if (!result.ok) throw new Error(JSON.stringify(result.problems));
  return result.history;
}

test.each(Object.entries(STORES))(
  "verdicts agree with enumeration, and counterexamples are invalid by themselves: %s",
  (_, store) => {
    const counts = { valid: 0, invalid: 0, unknown: 0 };
    const histories = drawn((draw, shorten) => ({
      isFromFile: oneOf(draw, [false, true]),
      events: record(store, draw, {
        operations: shorten(9),
        clients: 3,
        timeouts: 0.15,
        wrong: 0.5,
      }),
    }));
    forAll(histories, rounds(1500), ({ isFromFile, events }) => {
      const { operations } = pairEvents(events);
      const history = isFromFile ? read(events) : pairEvents(events);
      const { status, details } = checkLinearizable(history, { model: store.model });
      counts[status]++;
      expect(status).toBe(isLegal(store, operations) ? "valid" : "invalid");
      for (const found of details.counterexamples) {
        const shown = operations.filter((op) =>
          found.operations.some(({ invoked }) => invoked === op.invoked),
        );
        expect(isLegal(store, shown)).toBe(false);
      }
    });
    expect(Math.min(counts.valid, counts.invalid)).toBeGreaterThan(rounds(60));
  },
);

describe("correct stores with timeouts are decided:", () => {
  test.each([
    [
      "distinct appends",
      STORES["distinct appends"]!,
      { operations: 3000, clients: 30, timeouts: 0.1, wrong: 0 },
    ],
    [
      "ambiguous appends",
      STORES["ambiguous appends"]!,
      { operations: 200, clients: 4, timeouts: 0.1, wrong: 0 },
    ],
    ["queue", QUEUE, { operations: 3000, clients: 10, timeouts: 0.15, wrong: 0 }],
  ] as const)("%s", (_, store, shape) => {
    for (let seed = 1; seed <= rounds(12); seed++) {
      const history = pairEvents(record(store, drawsOf(seed), shape));
      expect(
        checkLinearizable(history, { model: store.model, stepsMax: 1e6 }).status,
        `seed ${seed}`,
      ).toBe("valid");
    }
  });
});

/** One call after the other. */
const check = (...calls: readonly (readonly [f: string, value: Json, result: Json])[]) =>
  checkLinearizable(
    read(
      calls.flatMap(([f, value, result]) => [
        { process: 0, type: "invoke", f, value },
        { process: 0, type: "ok", f, value: result },
      ]),
    ),
  );

test.each([
  ["the new count", [5, 10], "valid"],
  ["the old count", [0, 5], "valid"],
  ["its argument", [5, 5], "valid"],
  ["first the old count, then the new one", [0, 10], "invalid"],
  ["the same old count twice", [0, 0], "invalid"],
] as const)("an increment that returns %s: %j is %s", (_, results, status) => {
  expect(check(...results.map((result) => ["increment", 5, result] as const)).status).toBe(status);
});

test("two increments that both return 1 are a violation", () => {
  expect(check(["increment", null, 1], ["increment", null, 1], ["read", null, 2]).status).toBe(
    "invalid",
  );
});

test("a lock that refuses must be held", () => {
  expect(check(["acquire", null, true], ["acquire", null, false]).status).toBe("valid");
  expect(check(["acquire", null, false]).status).toBe("invalid");
});

test("priorities beyond 2^53 are ordered as numbers", () => {
  const [small, large] = ["9007199254740993", "10007199254740993"];
  expect(
    check(["insert", small, small], ["insert", large, large], ["poll", null, small]).status,
  ).toBe("valid");
  expect(
    check(["insert", small, small], ["insert", large, large], ["poll", null, large]).status,
  ).toBe("invalid");
});

test.each([[[]], [[["append", "c", "c"]]]] as const)(
  "a stale get is shown with both puts, after %j",
  (more) => {
    const { details } = check(
      ...more,
      ["put", "a", "a"],
      ["get", null, "a"],
      ["put", "b", "b"],
      ["get", null, "a"],
    );
    expect(details.counterexamples[0]!.operations.map(({ value }) => value)).toEqual([
      "a",
      "b",
      "a",
    ]);
  },
);
