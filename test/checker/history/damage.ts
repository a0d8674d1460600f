/**
 * Damages files of every format. Each must be rejected with a line number, or have its original
 * verdict.
 */

import { expect } from "vitest";
import { checkIsolation } from "../../../checker/check-isolation.js";
import { checkLinearizable } from "../../../checker/check-linearizable.js";
import type { Json, OpEvent } from "../../../checker/history/event.js";
import { readHistory } from "../../../checker/history/reader.js";
import { lineOf } from "../../../checker/history/write.js";
import { drawsOf, randomEvents } from "../linearizability/random.js";

type Draw = () => number;

const ednOf = (value: Json): string => {
  if (value === null) return "nil";
  if (Array.isArray(value)) return `[${value.map(ednOf).join(" ")}]`;
  return JSON.stringify(value);
};
const ednLine = ({ index, time, process, type, f, key, value }: OpEvent): string =>
  `{:index ${index}, :time ${time}, :process ${process}, :type :${type}, :f :${f}, ${key === null ? "" : `:key "${key}", `}:value ${ednOf(value)}}`;

const registers = (draw: Draw): OpEvent[] => {
  const shape = {
    processes: 3,
    operations: 6,
    info: 0.1,
    fail: 0.1,
    wrong: 0.15,
    values: 5,
    cas: true,
  };
  return randomEvents(draw, shape);
};

/** Sequential transactions. Most reads return all earlier appends; some miss the first one. */
export function randomTransactions(draw: Draw): OpEvent[] {
  const lists = new Map<string, number[]>();
  const events: OpEvent[] = [];
  let [written, process] = [0, 0];
  for (let i = 0; i < 5; i++) {
    const invoked: Json[] = [];
    const completed: Json[] = [];
    for (let mop = 0; mop < 2; mop++) {
      const key = draw() < 0.5 ? "x" : "y";
      const list = lists.get(key) ?? [];
      if (draw() < 0.5) {
        lists.set(key, [...list, ++written]);
        invoked.push(["append", key, written]);
        completed.push(["append", key, written]);
      } else {
        invoked.push(["r", key, null]);
        completed.push(["r", key, draw() < 0.1 ? list.slice(1) : list]);
      }
    }
    const type = draw() < 0.1 ? "info" : "ok";
    const common = { process, f: "txn", key: null };
    events.push({
      ...common,
      index: events.length,
      time: events.length,
      type: "invoke",
      value: invoked,
    });
    events.push({
      ...common,
      index: events.length,
      time: events.length,
      type,
      value: type === "ok" ? completed : invoked,
    });
    process = type === "ok" ? (process + 1) % 3 : process + 3;
  }
  return events;
}

const list = (lines: readonly string[], comma: string): string[] => [
  `[${lines[0]}${lines.length > 1 ? comma : "]"}`,
  ...lines.slice(1, -1).map((line) => ` ${line}${comma}`),
  ...(lines.length > 1 ? [` ${lines.at(-1)}]`] : []),
];

/** Invocation and completion in one record. */
const callsOf = (
  events: readonly OpEvent[],
): { readonly begin: OpEvent; readonly end: OpEvent | undefined }[] =>
  events.flatMap((begin, i) => {
    if (begin.type !== "invoke") return [];
    return {
      begin,
      end: events
        .slice(i)
        .find(({ process, type }) => process === begin.process && type !== "invoke"),
    };
  });

interface Format {
  readonly lines: (draw: Draw) => string[];
  /** Whether events are numbered, so that missing and moved lines are detected. */
  readonly isNumbered: boolean;
}

export const FORMATS: { readonly [name: string]: Format } = {
  "JSON lines": { lines: (draw) => registers(draw).map(lineOf), isNumbered: true },
  "a JSON array": { lines: (draw) => list(registers(draw).map(lineOf), ","), isNumbered: true },
  "EDN lines": { lines: (draw) => registers(draw).map(ednLine), isNumbered: true },
  "an EDN vector": { lines: (draw) => list(registers(draw).map(ednLine), ""), isNumbered: true },
  "history.txt": {
    lines: (draw) =>
      registers(draw).map(
        ({ process, type, f, value }) =>
          `${process}\t:${type}\t:${f}\t${ednOf(type === "info" ? "timeout" : value)}`,
      ),
    isNumbered: false,
  },
  "calls as JSON": {
    lines: (draw) =>
      callsOf(registers(draw)).map(({ begin, end }) =>
        JSON.stringify({
          client: begin.process,
          f: begin.f,
          value: begin.value,
          type: end?.type ?? "info",
          result: end?.value ?? null,
          start: begin.index,
          end: end?.index ?? null,
        }),
      ),
    isNumbered: false,
  },
  "transactions as JSON": {
    lines: (draw) => randomTransactions(draw).map(lineOf),
    isNumbered: true,
  },
  "transactions as EDN": {
    lines: (draw) => randomTransactions(draw).map(ednLine),
    isNumbered: true,
  },
};

const randomIndex = (draw: Draw, length: number): number => Math.floor(draw() * length);
const joinLines = (lines: readonly string[]): string => lines.map((line) => `${line}\n`).join("");
const without = (text: string, place: number): string =>
  text.slice(0, place) + text.slice(place + 1);

/** Returns null if there is nothing to damage, or if the damage cannot be detected. */
type Damage = (lines: readonly string[], draw: Draw, format: Format) => string | null;

const DAMAGES: { readonly [name: string]: Damage } = {
  truncated: (lines, draw) => {
    const text = joinLines(lines);
    const cut = text.slice(0, randomIndex(draw, text.length));
    const rest = cut.slice(cut.lastIndexOf("\n") + 1);
    // Cuts between lines cannot be detected, nor cuts within a number in formats without braces.
    return rest === "" || lines.includes(rest) || !/^[\s[]*\{/.test(lines[0]!) ? null : cut;
  },
  "a missing line": (lines, draw, { isNumbered }) =>
    isNumbered && lines.length > 3
      ? joinLines(lines.toSpliced(1 + randomIndex(draw, lines.length - 2), 1))
      : null,
  "a duplicate line": (lines, draw, { isNumbered }) => {
    const i = randomIndex(draw, lines.length);
    return isNumbered ? joinLines(lines.toSpliced(i, 0, lines[i]!)) : null;
  },
  "two lines swapped": (lines, draw, { isNumbered }) => {
    const i = randomIndex(draw, lines.length - 1);
    return isNumbered && lines.length > 1
      ? joinLines(lines.toSpliced(i, 2, lines[i + 1]!, lines[i]!))
      : null;
  },
  "a missing bracket or quote": (lines, draw) => {
    const text = joinLines(lines);
    const places = [...text.matchAll(/[[\]{}"]/g)].map(({ index }) => index);
    return places.length === 0 ? null : without(text, places[randomIndex(draw, places.length)]!);
  },
  "an invalid process": (lines, draw) => {
    const i = randomIndex(draw, lines.length);
    const wrong = ["{}", "[]", "true", "1.5", '"x"'][randomIndex(draw, 5)]!;
    const line = lines[i]!.replace(
      /("process":|:process )\d+/,
      (_, name: string) => `${name}${wrong}`,
    );
    return line === lines[i] ? null : joinLines(lines.with(i, line));
  },
  "an unknown type": (lines, draw) => {
    const i = randomIndex(draw, lines.length);
    const line = lines[i]!.replace(/(invoke|ok|fail|info)(?=["\s,])/, "okay");
    return line === lines[i] ? null : joinLines(lines.with(i, line));
  },
  "a missing field": (lines, draw) => {
    const i = randomIndex(draw, lines.length);
    const members = [
      ...lines[i]!.matchAll(
        /(?:"(?:index|time|process|type|f|value)":|:(?:index|time|process|type|f) )("?:?\w+"?)[, ]*/g,
      ),
    ];
    const [member] = members.slice(randomIndex(draw, members.length));
    return member === undefined ? null : joinLines(lines.with(i, lines[i]!.replace(member[0], "")));
  },
  "an unrelated line": (lines, draw) =>
    joinLines(lines.toSpliced(randomIndex(draw, lines.length + 1), 0, "Killed")),
  "a random byte": (lines, draw) => {
    const text = joinLines(lines);
    const i = randomIndex(draw, text.length);
    return `${text.slice(0, i)}${String.fromCharCode(randomIndex(draw, 256))}${text.slice(i + 1)}`;
  },
};

const check = (text: string): string => {
  const read = readHistory(Buffer.from(text, "latin1"));
  if (!read.ok) {
    expect(read.problemCount).toBeGreaterThan(0);
    const last = text.split("\n").length;
    expect(
      read.problems.filter(({ line, message }) => line < 1 || line > last || message === ""),
    ).toEqual([]);
    return "rejected";
  }
  const { transactions: found, history } = read;
  if (found === null) return checkLinearizable(history).status;
  return found.problemCount > 0
    ? "rejected"
    : checkIsolation(found, { workload: found.workload }).status;
};

/**
 * Checks `rounds` damaged files of one format. Returns how often each kind of damage was not
 * detected.
 */
export function damageFiles(name: string, rounds: number, seed: number): string {
  const format = FORMATS[name]!;
  const draw = drawsOf(seed);
  const names = Object.keys(DAMAGES);
  const undetected = new Map(names.map((each) => [each, 0]));
  let rejected = 0;
  for (let round = 0; round < rounds; round++) {
    const damage = names[round % names.length]!;
    const lines = format.lines(draw);
    const text = lines.length === 0 ? null : DAMAGES[damage]!(lines, draw, format);
    if (text === null) continue;
    const context = `seed ${seed}, round ${round}, ${damage}\n${text}`;
    try {
      const found = check(text);
      if (found === "rejected") {
        rejected++;
        continue;
      }
      undetected.set(damage, undetected.get(damage)! + 1);
      // A changed digit in a value cannot be detected, and can change the verdict.
      if (damage !== "a random byte") expect(["unknown", check(joinLines(lines))]).toContain(found);
    } catch (error) {
      throw new Error(context, { cause: error });
    }
  }
  expect(rejected).toBeGreaterThan(rounds / 4);
  return [...undetected].map(([damage, count]) => `${damage}: ${count}`).join(", ");
}
