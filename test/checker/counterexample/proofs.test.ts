import { expect, test } from "vitest";
import { checkHistory, loadHistory } from "../../../checker/check-history.js";
import { checkLinearizable } from "../../../checker/check-linearizable.js";
import type { Json } from "../../../checker/history/event.js";
import { endOf, type History, type Operation } from "../../../checker/history/operation.js";
import type { ModelName } from "../../../checker/model/models.js";
import { sentenceText } from "../../../checker/sentence.js";
import { between, type Draw, drawn, forAll, oneOf } from "../../support/drawn.js";
import { rounds } from "../../support/rounds.js";
import { events, inTurn } from "../history/in-turn.js";
import { generateHistory, historyOf, isLinearizable } from "../workload/random-history.js";

/** A read that returns far too little, and stays open during more additions than are shown. */
function recordLongRead(timeouts: number): History {
  const add = (client: number, start: number, type: string) =>
    ({ client, op: "add", value: 1 + (client % 3), type, start, end: start + 5 }) as const;
  const calls = [
    ...Array.from({ length: 1400 }, (_, i) => add(0, 10 * i, "ok")),
    ...Array.from({ length: timeouts }, (_, i) => add(10 + i, 100 * i + 1, "info")),
    { client: 1, op: "read", value: 7, type: "ok", start: 3006, end: 13_990 },
  ];
  return loadHistory(calls).history;
}

test.each([0, 14])(
  "with %i timeouts, a proof keeps a wrong read that began early, and what contradicts it",
  (timeouts) => {
    const { details } = checkLinearizable(recordLongRead(timeouts), { model: "counter" });
    const { operations } = details.counterexamples[0]!;
    const read = operations.find(({ f }) => f === "read")!;
    const earlier = operations.filter((op) => op.type === "ok" && op.completed! < read.invoked);
    expect(earlier.length).toBeGreaterThan(7);
  },
);

test("the proof of a second holder has the first, and not the release of the one before", () => {
  const turns = [0, 1, 0, 1].flatMap((client) =>
    ["invoke acquire", "ok acquire", "invoke release", "ok release"].map(
      (event) => `${client} ${event} nil`,
    ),
  );
  const text = events(
    ...turns.slice(0, -2),
    "2 invoke acquire nil",
    ...turns.slice(-2),
    "2 ok acquire nil",
    "2 invoke release nil",
    "3 invoke acquire nil",
    "3 ok acquire nil",
    "2 fail release nil",
  );
  const { verdict, history } = checkHistory(text);
  const [example] = checkLinearizable(history).details.counterexamples;
  expect(example!.operations.map(({ process, f }) => `${process} ${f}`)).toEqual([
    "2 acquire",
    "3 acquire",
  ]);
  expect(verdict.because).toContain("client 2 had acquired it (#14) and not released it");
});

test("a step back in times without a unit is not given in nanoseconds", () => {
  const times = [5, 9, 7, 10];
  const text = inTurn("write 1", "read nil -> 1").replaceAll("{", () => `{:time ${times.shift()} `);
  expect(checkHistory(text).notes.join()).toContain("by up to 2 of the file's units;");
});

test("only what follows the word mismatch is quoted as a reply", () => {
  const quote = (error: string): string => {
    const { operations, ...rest } = historyOf([
      [0, "invoke", "write", 1],
      [0, "ok", "write", 1],
      [0, "invoke", "cas", [1, 2]],
      [0, "fail", "cas", false],
    ]);
    const refused = operations.map((op) => (op.type === "fail" ? { ...op, error } : op));
    const [finding] = checkLinearizable({ ...rest, run: [], operations: refused }).findings!;
    return sentenceText(finding!.why ?? []);
  };
  expect(["mismatch", "mismatch: HTTP 409"].map(quote)).toEqual(["", "The reply was: HTTP 409."]);
});

type Request = Pick<Operation, "f" | "value">;
type State = readonly number[];

/** An object whose state is a list of numbers. */
interface Definition {
  readonly requests: (draw: Draw, n: number) => readonly Request[];
  readonly apply: (state: State, request: Request) => readonly [after: State, result: Json];
}

const ask = (f: string, value: Json = null): Request => ({ f, value });

const defineContainer = (put: string, take: string, at: 0 | -1): Definition => ({
  requests: (_, n) => [ask(put, n), ask(take)],
  apply: (state, { f, value }) =>
    f === put ? [[...state, Number(value)], value] : [state.toSpliced(at, 1), state.at(at) ?? null],
});

const defineValue = (read: string, write: string): Definition => ({
  requests: (draw) => [ask(read), ask(write, between(draw, 1, 3))],
  apply: (state, { f, value }) =>
    f === read ? [state, state[0] ?? null] : [[Number(value)], value],
});

const DEFINITIONS = {
  register: defineValue("read", "write"),
  kv: defineValue("get", "put"),
  queue: defineContainer("enqueue", "dequeue", 0),
  stack: defineContainer("push", "pop", -1),
  list: {
    requests: (_, n) => [ask("read"), ask("append", n)],
    apply: (state, { f, value }) =>
      f === "read" ? [state, state] : [[...state, Number(value)], value],
  },
  counter: {
    requests: (draw) => [ask("read"), ask("add", between(draw, 1, 3))],
    apply: ([count = 0], { f, value }) =>
      f === "read" ? [[count], count] : [[count + Number(value)], value],
  },
  lock: {
    requests: () => [ask("acquire")],
    apply: (state) => [[1], state.length === 0 ? null : false],
  },
} as const satisfies { readonly [name in ModelName]?: Definition };

const isLegal = (history: History, { apply }: Definition): boolean =>
  isLinearizable<State>(history, [], (state, op) => {
    const [after, result] = apply(state, op);
    const fits = op.type === "info" || JSON.stringify(result) === JSON.stringify(op.result);
    return fits ? [after] : [];
  });

test.each(Object.keys(DEFINITIONS) as (keyof typeof DEFINITIONS)[])(
  "the proof against a %s has no order by itself",
  (model) => {
    const definition: Definition = DEFINITIONS[model];
    const forgetful = drawn((draws, shorten) => {
      let state: State = [];
      return generateHistory({
        draws,
        operations: shorten(10),
        fail: 0,
        request: (n) => {
          const requests = definition.requests(draws, n + 1);
          return requests[between(draws, 0, requests.length - 1)]!;
        },
        apply: (request) => {
          const [after, result] = definition.apply(state, request);
          state = draws() < 0.3 ? state : after;
          return result;
        },
      });
    });

    const count = 100 + rounds(1000);
    let proofs = 0;
    forAll(forgetful, count, (history) => {
      for (const example of checkLinearizable(history, { model }).details.counterexamples) {
        const shown = example.operations.map(({ invoked }) => invoked);
        const operations = history.operations.filter(({ invoked }) => shown.includes(invoked));
        expect(isLegal({ ...history, operations }, definition), example.because).toBe(false);
        proofs++;
      }
    });
    expect(proofs).toBeGreaterThan(count / 50);
  },
);

/** A long list with timeouts, of which some reads lack an element, swap two, or have a new one. */
const LONG_LISTS = drawn((draws) => {
  let list: State = [];
  return generateHistory({
    draws,
    operations: 160,
    info: 0.03,
    request: (n) => (draws() < 0.3 ? ask("read") : ask("append", n)),
    apply: ({ f, value }) => {
      if (f === "append") list = [...list, Number(value)];
      if (f === "append" || draws() > 0.04) return value ?? list;
      const at = between(draws, 0, list.length);
      const swapped = list.toSpliced(at, 2, ...list.slice(at, at + 2).reverse());
      return oneOf(draws, [list.slice(0, at), list.toSpliced(at, 1), swapped, [...list, 999]]);
    },
  });
});

test("a long list is illegal in the few elements that its proof considers", () => {
  const count = 10 + rounds(200);
  let proofs = 0;
  forAll(LONG_LISTS, count, (history) => {
    const [example] = checkLinearizable(history, { model: "list" }).details.counterexamples;
    if (example === undefined) return;

    const considered = example.only!.map(Number);
    const shown = example.operations.map(({ invoked }) => invoked);
    const operations = history.operations
      .filter(({ f, value, invoked }) =>
        f === "read" ? shown.includes(invoked) : considered.includes(Number(value)),
      )
      .map((op) =>
        op.f === "read"
          ? { ...op, result: (op.result as State).filter((one) => considered.includes(one)) }
          : op,
      );
    expect(considered.length).toBeLessThanOrEqual(2);
    expect(isLegal({ ...history, operations }, DEFINITIONS.list), example.because).toBe(false);
    proofs++;
  });
  expect(proofs).toBeGreaterThan(count / 5);
});

/** A lock that forgets some of its changes. Any client may release it. */
const FORGETFUL_LOCKS = drawn((draws, shorten) => {
  let isHeld = false;
  return generateHistory({
    draws,
    operations: shorten(12),
    fail: 0,
    request: () => ask(draws() < 0.5 ? "acquire" : "release"),
    apply: ({ f }) => {
      if (isHeld === (f === "acquire")) return false;
      if (draws() < 0.8) isHeld = !isHeld;
      return null;
    },
  });
});

function stepLock(isHeld: boolean, { f, result }: Operation): readonly boolean[] {
  if (result === false) return isHeld || f === "release" ? [isHeld] : [];
  return isHeld === (f === "acquire") ? [] : [!isHeld];
}

test("the proof against a lock with releases has no order, whoever held the lock before it", () => {
  const count = 100 + rounds(3000);
  let proofs = 0;
  forAll(FORGETFUL_LOCKS, count, (history) => {
    const [example] = checkLinearizable(history, { model: "lock" }).details.counterexamples;
    expect(example === undefined).toBe(isLinearizable(history, false, stepLock));
    if (example === undefined) return;

    const shown = example.operations.map(({ invoked }) => invoked);
    const operations = history.operations.filter(({ invoked }) => shown.includes(invoked));
    const hasEarlierHolder = history.operations.some(
      (op) => op.f === "acquire" && op.result !== false && endOf(op) < Math.min(...shown),
    );
    for (const isHeld of new Set([false, hasEarlierHolder])) {
      expect(isLinearizable({ ...history, operations }, isHeld, stepLock), example.because).toBe(
        false,
      );
    }
    proofs++;
  });
  expect(proofs).toBeGreaterThan(count / 20);
});
