/** Users' models of every shape, compared with trying all orders with the same step function. */

import { describe, expect, test } from "vitest";
import { checkLinearizable } from "../../../checker/check-linearizable.js";
import type { Json, OpEvent } from "../../../checker/history/event.js";
import { endOf, type History, type Operation } from "../../../checker/history/operation.js";
import { pairEvents } from "../../../checker/history/pair.js";
import { readHistory } from "../../../checker/history/reader.js";
import { INCONSISTENT, type Model } from "../../../checker/model/model.js";
import { casRegister } from "../../../checker/model/register.js";
import { defineModel, type ModelSpec } from "../../../checker/model/user.js";
import { between, type Draw, drawn, forAll } from "../../support/drawn.js";
import { rounds } from "../../support/rounds.js";

const STATES = 6;

class Public {
  readonly n: number;
  constructor(n: number) {
    this.n = n;
  }
}

class Private {
  readonly #n: number;
  constructor(n: number) {
    this.#n = n;
  }
  get n(): number {
    return this.#n;
  }
}

const outside = new WeakMap<object, number>();
class InWeakMap {
  readonly kind = "hidden";
  constructor(n: number) {
    outside.set(this, n);
  }
}

interface Encoding {
  readonly to: (n: number) => unknown;
  readonly from: (state: unknown) => number;
}
const encoding = <State>(to: (n: number) => State, from: (state: State) => number): Encoding => ({
  to,
  from: (state) => from(state as State),
});
const upTo = (n: number): number[] => Array.from({ length: n }, (_, i) => i);
const rotated = (n: number): number[] => upTo(STATES).map((i) => (i + n) % STATES);
const ODD = [undefined, null, Number.NaN, 0, -0, ""];

/** Ways to store a number below STATES. */
const ENCODINGS: { readonly [name: string]: Encoding } = {
  object: encoding(
    (n) => ({ inner: { list: [n] } }),
    ({ inner }) => inner.list[0]!,
  ),
  Map: encoding(
    (n) => new Map([["n", n]]),
    (map) => map.get("n")!,
  ),
  "order of a Map": encoding(
    (n) => new Map(rotated(n).map((i) => [i, true])),
    (map) => [...map.keys()][0]!,
  ),
  "order of properties": encoding(
    (n) => Object.fromEntries(rotated(n).map((i) => [`k${i}`, 0])),
    (state) => Number(Object.keys(state)[0]![1]),
  ),
  Set: encoding(
    (n) => new Set(upTo(n)),
    ({ size }) => size,
  ),
  BigInt: encoding(
    (n) => ({ big: 2n ** 64n + BigInt(n) }),
    ({ big }) => Number(big - 2n ** 64n),
  ),
  Date: encoding((n) => new Date(n), Number),
  "typed array": encoding(
    (n) => Uint16Array.of(n),
    (array) => array[0]!,
  ),
  class: encoding(
    (n) => new Public(n),
    ({ n }) => n,
  ),
  "private field": encoding(
    (n) => new Private(n),
    ({ n }) => n,
  ),
  WeakMap: encoding(
    (n) => new InWeakMap(n),
    (state) => outside.get(state)!,
  ),
  closure: encoding(
    (n) => ({ get: () => n }),
    ({ get }) => get(),
  ),
  "values that JSON confuses": encoding(
    (n) => [ODD[n]],
    ([value]) => ODD.findIndex((one) => Object.is(one, value)),
  ),
  cycle: encoding(
    (n) => {
      const node: { n: number; self?: unknown } = { n };
      return Object.assign(node, { self: node });
    },
    ({ n }) => n,
  ),
};

const NAMES = ["register", "cas-register", "kv", "queue", "set", "mine"];
const FS = ["read", "cas", "dequeue"];
const RESULTS: readonly Json[] = [false, -1, null, 1];
type Call = Pick<Operation, "f" | "key" | "process">;
type Outcome = { readonly next: number; readonly result: Json };

/**
 * A random automaton: the possible outcomes depend on the state, the name, the key and the client.
 */
function randomTable(draw: () => number, choices: number): Table {
  const table = new Map<string, Outcome[]>();
  const below = (n: number): number => Math.floor(draw() * n);
  const outcome = (state: number): Outcome => ({
    next: draw() < 0.3 ? state : below(STATES),
    result: RESULTS[below(4)]!,
  });
  for (const state of upTo(STATES)) {
    for (const call of FS.flatMap((f) =>
      ["a 0", "a 1", "b 0", "b 1"].map((rest) => `${f} ${rest}`),
    )) {
      table.set(
        `${state} ${call}`,
        upTo(1 + below(choices)).map(() => outcome(state)),
      );
    }
  }
  return table;
}

/** The possible outcomes of each call in each state. A failure prints it. */
type Table = ReadonlyMap<string, readonly Outcome[]>;

const lookUp = (table: Table, state: number, { f, key, process }: Call): readonly Outcome[] =>
  table.get(`${state} ${f} ${key} ${process % 2}`)!;

function randomHistory(draw: Draw, table: Table, length: number): History {
  const events: OpEvent[] = [];
  const clients = upTo(4).map((process) => ({
    process,
    call: null as Call | null,
    result: undefined as Json | undefined,
  }));
  const pick = <Item>(items: readonly Item[]): Item => items[Math.floor(draw() * items.length)]!;
  const push = (call: Call, type: OpEvent["type"], value: Json) =>
    events.push({ ...call, index: events.length, time: events.length, type, value });
  for (let [state, left] = [0, length]; left > 0 || clients.some(({ call }) => call !== null); ) {
    const client = pick(clients);
    if (client.call === null) {
      if (left-- > 0) {
        push(
          (client.call = { f: pick(FS), key: pick(["a", "b"]), process: client.process }),
          "invoke",
          null,
        );
      }
    } else if (draw() < 0.08) {
      push(client.call, "info", null);
      Object.assign(client, { call: null, result: undefined, process: client.process + 4 });
    } else if (client.result === undefined) {
      ({ next: state, result: client.result } = pick(lookUp(table, state, client.call)));
    } else {
      push(client.call, "ok", draw() < 0.2 ? pick(RESULTS) : client.result);
      Object.assign(client, { call: null, result: undefined });
    }
  }
  return pairEvents(events);
}

type Next = (state: number, op: Operation) => readonly number[];

function enumerate(next: Next, left: readonly Operation[], state = 0): boolean {
  if (left.every(({ type }) => type === "info")) return true;
  return left.some(
    (op) =>
      left.every((other) => endOf(other) > op.invoked) &&
      next(state, op).some((after) =>
        enumerate(
          next,
          left.filter((other) => other !== op),
          after,
        ),
      ),
  );
}

function compareWithEnumeration(
  choices: number,
  define: (next: Next, variant: number) => Model<unknown>,
): void {
  const counts = { valid: 0, invalid: 0, unknown: 0 };
  const cases = drawn((draw, shorten) => {
    const variant = between(draw, 0, 4 * NAMES.length - 1);
    const table = randomTable(draw, choices);
    return { variant, history: randomHistory(draw, table, shorten(7)), table };
  });
  forAll(cases, rounds(300), ({ variant, history, table }) => {
    const next: Next = (state, op) =>
      lookUp(table, state, op).flatMap((outcome) =>
        op.type === "info" || outcome.result === op.result ? outcome.next : [],
      );
    const { operations } = history;
    const { status, details } = checkLinearizable(history, {
      model: define(next, variant),
      order: true,
    });
    counts[status]++;
    expect(status).toBe(enumerate(next, operations) ? "valid" : "invalid");
    const find = (invoked: number): Operation => operations.find((op) => op.invoked === invoked)!;
    if (status === "invalid") {
      expect(
        enumerate(
          next,
          details.counterexamples[0]!.operations.map((op) => find(op.invoked)),
        ),
      ).toBe(false);
      return;
    }
    const order = details.orders![0]!.order!.map(find);
    expect(operations.filter((op) => op.type === "ok" && !order.includes(op))).toEqual([]);
    expect(order.some((op, i) => order.slice(i).some((later) => endOf(later) < op.invoked))).toBe(
      false,
    );
    expect(
      order.reduce((states, op) => states.flatMap((state) => next(state, op)), [0]),
    ).not.toEqual([]);
  });
  expect(Math.min(counts.valid, counts.invalid)).toBeGreaterThan(rounds(20));
}

describe.each(Object.entries(ENCODINGS))("a state that is stored in: %s", (_, { to, from }) => {
  const declarations = (variant: number): Pick<ModelSpec<unknown>, "name" | "equal" | "hash"> => ({
    name: NAMES[(variant >> 2) % NAMES.length]!,
    ...((variant & 1) === 0 ? {} : { hash: (state) => from(state) % 2 }),
    ...((variant & 2) === 0 ? {} : { equal: (a, b) => from(a) === from(b) }),
  });

  test("verdict, order and counterexample agree with enumeration", () => {
    compareWithEnumeration(1, (next, variant) =>
      defineModel({
        ...declarations(variant),
        init: to(0),
        step: (state, op) => next(from(state), op).map(to)[0] ?? INCONSISTENT,
      }),
    );
  });

  test("also if the model is nondeterministic", () => {
    compareWithEnumeration(2, (next, variant) =>
      defineModel<unknown>({
        ...declarations(variant),
        nondeterministic: true,
        init: [to(0)],
        step: (state, op) => next(from(state), op).map(to),
      }),
    );
  });
});

/** One call after the other, as a file. */
function readCalls(
  ...calls: readonly (readonly [f: string, value: Json, result: Json])[]
): History {
  const lines = calls.flatMap(([f, value, result]) => [
    JSON.stringify({ process: 0, type: "invoke", f, value }),
    JSON.stringify({ process: 0, type: "ok", f, value: result }),
  ]);
  const read = readHistory(lines.join("\n"));
  if (!read.ok) throw new Error(JSON.stringify(read.problems));
  return read.history;
}

describe("a model that cannot be trusted is refused:", () => {
  const history = readCalls(["add", 1, 1], ["take", null, 1], ["take", null, 1]);
  const check =
    <State>(spec: Omit<ModelSpec<State>, "name">) =>
    () =>
      checkLinearizable(history, { model: defineModel({ name: "m", ...spec }) });

  test("it changes its state and changes it back", () => {
    const step = (set: Set<Json>, { f }: Operation) => {
      if (f === "add") return set.add(1);
      return set.delete(1) ? set : INCONSISTENT;
    };
    expect(check({ init: new Set<Json>(), step })).toThrowErrorMatchingInlineSnapshot(
      `[ModelError: the step function of the model m changed a state: it must return a changed copy]`,
    );
  });

  test("it changes a part that it did not copy", () => {
    const step = (state: { list: string[] }, { f }: Operation) => ({
      ...state,
      size: state.list.push(f),
    });
    expect(check({ init: { list: [] as string[] }, step })).toThrowErrorMatchingInlineSnapshot(
      `[ModelError: the step function of the model m changed a state: it must return a changed copy]`,
    );
  });

  test("it changes a private field", () => {
    class Bag {
      #size = 0;
      step({ f }: Operation): this | typeof INCONSISTENT {
        if (f === "take" && this.#size === 0) return INCONSISTENT;
        this.#size += f === "add" ? 1 : -1;
        return this;
      }
    }
    expect(
      check({ init: new Bag(), step: (bag, op) => bag.step(op) }),
    ).toThrowErrorMatchingInlineSnapshot(
      `[ModelError: the step function of the model m changed a state or depends on something else: it gave two answers for take (#2)]`,
    );
  });

  test("it writes in an operation that it declares readonly", () => {
    expect(check({ init: 0, step: (n) => n + 1, readonly: () => true })).toThrow(
      "declares add (#0) readonly",
    );
  });

  test("it throws", () => {
    expect(check({ init: "", step: (text) => JSON.parse(text) })).toThrow(
      "the model m failed in step at add (#0)",
    );
  });
});

test("a model gets a cas that answered false in a file", () => {
  const model = defineModel({
    name: "m",
    init: 0,
    step: (n, op) => (op.result === false ? INCONSISTENT : n),
  });
  expect(checkLinearizable(readCalls(["cas", [0, 1], false]), { model }).status).toBe("invalid");
});

test("the step function of a changed copy of a built-in model is used", () => {
  const history = readCalls(["write", 1, 1], ["read", null, 2]);
  const step: Model["step"] = (state, op) => (op.f === "write" ? 2 : casRegister.step(state, op));
  expect(checkLinearizable(history, { model: { ...casRegister, step } }).status).toBe("valid");
  expect(checkLinearizable(history, { model: casRegister }).status).toBe("invalid");
});
