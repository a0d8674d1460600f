/**
 * Changes one part of a valid history at a time. The change must be seen or reported: the history
 * no longer passes, or the notes on how it was read are different.
 */

import { expect, test } from "vitest";
import { checkHistory, HistoryError } from "../../../checker/check-history.js";
import { between, drawn, forAll } from "../../support/drawn.js";
import { rounds } from "../../support/rounds.js";

/** An operation of a correct store. Its values and its error are EDN. */
interface Call {
  readonly f: string;
  readonly value: string;
  readonly result: string;
  readonly error?: string;
}

/** Returns a number from 0 to `count` - 1. */
type Choose = (count: number) => number;

function simulateRegisters(choose: Choose): Call[] {
  const state = new Map<number, number>();
  return [1, 2, 3, 4, 5].map((n): Call => {
    const key = choose(2);
    const held = state.get(key);
    const f = n === 5 ? "read" : ["read", "write", "cas"][choose(3)]!;
    const from = choose(2) === 0 ? (held ?? 9) : 9;
    const value = `[${key} ${{ read: "nil", write: n, cas: `[${from} ${n}]` }[f]}]`;
    const refuse = (name: string): Call => ({ f, value, result: value, error: `[:${name} "no"]` });

    if (f !== "write" && held === undefined) return refuse("key-does-not-exist");
    if (f === "read") return { f, value, result: `[${key} ${held}]` };
    if (f === "cas" && from !== held) return refuse("precondition-failed");
    state.set(key, n);
    return { f, value, result: value };
  });
}

function simulateKeyedTransactions(choose: Choose): Call[] {
  const state = new Map<string, number>();
  return [1, 3, 5].map((n): Call => {
    const key = choose(2);
    const steps = [n, n + 1].map((value) => {
      const register = choose(2);
      const name = `${key} ${register}`;
      if (choose(2) === 0) {
        return [`[:r ${register} nil]`, `[:r ${register} ${state.get(name) ?? "nil"}]`];
      }
      state.set(name, value);
      return [`[:w ${register} ${value}]`, `[:w ${register} ${value}]`];
    });
    const format = (side: number) => `[${key} [${steps.map((step) => step[side]).join(" ")}]]`;
    return { f: ["txn", "write"][choose(2)]!, value: format(0), result: format(1) };
  });
}

/** Every message is polled, as the offset of any other cannot be checked. */
function simulateLogs(choose: Choose): Call[] {
  const logs: number[][] = [[], []];
  const polled = [0, 0];
  const send = (message: number): string[] => {
    const key = choose(2);
    const offset = logs[key]!.push(message) - 1;
    return [`[:send ${key} ${message}]`, `[:send ${key} [${offset} ${message}]]`];
  };
  const poll = (): string[] => {
    const parts = logs.flatMap((log, key) => {
      const pairs = log.map((message, offset) => `[${offset} ${message}]`).slice(polled[key]);
      polled[key] = log.length;
      return pairs.length === 0 ? [] : `${key} [${pairs.join(" ")}]`;
    });
    return ["[:poll]", `[:poll {${parts.join(" ")}}]`];
  };
  const toCall = (f: string, ...steps: string[][]): Call => {
    const format = (side: number) => `[${steps.map((step) => step[side]).join(" ")}]`;
    return { f, value: format(0), result: format(1) };
  };
  return [
    toCall("send", send(10), send(11)),
    toCall("txn", poll(), send(12)),
    toCall("poll", poll(), poll()),
  ];
}

/** The parts of an event: process, type, f, value, and perhaps an error. */
type Event = readonly string[];

const toEvents = (calls: readonly Call[]): Event[] =>
  calls.flatMap(({ f, value, result, error }) => [
    ["0", ":invoke", `:${f}`, value],
    error === undefined ? ["0", ":ok", `:${f}`, result] : ["0", ":fail", `:${f}`, result, error],
  ]);

const MEMBERS = [":process", ":type", ":f", ":value", ":error"];
const FORMATS: readonly ((event: Event) => string)[] = [
  (event) => `{${event.map((part, i) => `${MEMBERS[i]} ${part}`).join(", ")}}`,
  (event) => `2026-05-04 08:00:01,000{GMT}\tINFO\t[worker 0] any.logger: ${event.join("\t")}`,
];

/**
 * These parts are declared irrelevant. The name of a transaction is, because its steps say what it
 * does. So are nil in the place of an answer that is still to come, and the value of an operation
 * that failed, as far as it does not contradict the error.
 */
function isIrrelevant(events: readonly Event[], at: number, part: string, word: string): boolean {
  const [, type, , value] = events[at]!;
  const hasFailed = events[at | 1]![1] === ":fail";
  if (part === ":f") return /\[:[rw] /.test(value!);
  return part === ":value" && (hasFailed || (type === ":invoke" && word === "nil"));
}

/** Yields the history with each of its words and numbers replaced by one that it does not have. */
function* changeEachPart(events: readonly Event[]): Generator<readonly Event[]> {
  for (const [at, event] of events.entries()) {
    for (const [i, part] of event.entries()) {
      for (const { 0: word, index } of part.matchAll(/:[\w-]+|\d+|nil/g)) {
        if (isIrrelevant(events, at, MEMBERS[i]!, word)) continue;
        const other = word.startsWith(":") ? ":other" : "77";
        const changed = part.slice(0, index) + other + part.slice(index + word.length);
        yield events.with(at, event.with(i, changed));
      }
    }
  }
}

function describeOutcome(text: string): string {
  try {
    const { verdict, notes } = checkHistory(text, { allowUntested: true, informational: [] });
    return [verdict.status, ...notes].join("\n");
  } catch (error) {
    if (!(error instanceof HistoryError)) throw error;
    return "refused";
  }
}

test.each([
  ["registers", simulateRegisters],
  ["transactions within independent keys", simulateKeyedTransactions],
  ["logs", simulateLogs],
])("no change of one part goes unnoticed: %s", (_, simulate) => {
  const histories = drawn((draw) => toEvents(simulate((count) => between(draw, 0, count - 1))));
  let changes = 0;
  forAll(histories, rounds(20), (events) => {
    for (const formatEvent of FORMATS) {
      const format = (some: readonly Event[]): string => some.map(formatEvent).join("\n");
      const original = describeOutcome(format(events));
      expect(original, format(events)).toMatch(/^valid/);

      for (const changed of changeEachPart(events)) {
        changes++;
        expect(describeOutcome(format(changed)), format(changed)).not.toBe(original);
      }
    }
  });
  expect(changes).toBeGreaterThan(40 * rounds(20));
});
