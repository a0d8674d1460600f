/** JSON lines with other orders of members, spaces, escapes and number formats. */

import { expect, test } from "vitest";
import type { Json } from "../../../checker/history/event.js";
import { readHistory } from "../../../checker/history/reader.js";
import { drawsOf } from "../linearizability/random.js";

type Draw = () => number;

const pick = <Item>(draw: Draw, items: readonly Item[]): Item =>
  items[Math.floor(draw() * items.length)]!;

const TEXTS = [
  "",
  "a",
  "ab",
  "abc",
  "k12",
  "k1234",
  "k123456",
  "k1234567",
  "a longer one",
  "né",
  "\u{1f600}",
  'a"b',
  "\\",
];
const NUMBERS = [
  0,
  1,
  7,
  10,
  42,
  999_999_999,
  1_000_000_000,
  1_073_741_824,
  2 ** 53 - 1,
  -1,
  -12,
  0.5,
  -1.25,
  1e-7,
];

function valueOf(draw: Draw, depth = 0): Json {
  const kind = draw();
  if (kind < 0.4) return pick(draw, NUMBERS);
  if (kind < 0.7) return pick(draw, TEXTS);
  if (kind < 0.8 || depth === 2) return pick(draw, [null, true, false]);
  const members = Array.from({ length: Math.floor(draw() * 4) }, () => valueOf(draw, depth + 1));
  return kind < 0.95 ? members : Object.fromEntries(members.map((member, i) => [`m${i}`, member]));
}

const space = (draw: Draw): string => (draw() < 0.9 ? "" : pick(draw, [" ", "  ", "\t"]));

function write(value: Json, draw: Draw): string {
  const spaced = (text: string): string => `${space(draw)}${text}${space(draw)}`;
  if (typeof value === "number") {
    if (!Number.isSafeInteger(value) || draw() < 0.8) return JSON.stringify(value);
    return pick(draw, [`${value}.0`, `${value}e0`, `${value}E+0`, `${value}.00e+0`]);
  }
  if (typeof value === "string") {
    const escape = (unit: string): string =>
      `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`;
    return JSON.stringify(value).replace(/[a-z0-9](?!.*\\)/g, (unit) =>
      draw() < 0.05 ? escape(unit) : unit,
    );
  }
  if (value === null || typeof value !== "object") return JSON.stringify(value);
  if (Array.isArray(value)) {
    return `[${value.map((member: Json) => spaced(write(member, draw))).join(",")}]`;
  }
  const members = Object.entries(value).map(
    ([name, member]) => `${spaced(JSON.stringify(name))}:${spaced(write(member, draw))}`,
  );
  return `{${members.join(",")}}`;
}

test("a JSON line has the same values as with JSON.parse, in any notation", () => {
  for (let seed = 0; seed < 50; seed++) {
    const draw = drawsOf(seed);
    const lines = Array.from({ length: 40 }, (_, index) => {
      const event = [
        ["index", index],
        ["time", index * 123_456_789],
        ["process", 0],
        ["type", index % 2 === 0 ? "invoke" : "ok"],
        ["f", "echo"],
        ["key", "x"],
        ["value", valueOf(draw)],
        ...(draw() < 0.2 ? [["node", pick(draw, TEXTS)]] : []),
        ...(draw() < 0.2 ? [["error", valueOf(draw)]] : []),
      ] as [string, Json][];
      const ordered = draw() < 0.8 ? event : event.toSorted(() => draw() - 0.5);
      return write(Object.fromEntries(ordered), draw);
    });
    const read = readHistory(lines.join(pick(draw, ["\n", "\r\n", "\n\n"])));
    if (!read.ok) expect.fail(`seed ${seed}: ${JSON.stringify(read.problems)}`);
    const parsed = lines.map(
      (line) => JSON.parse(line) as { readonly time: number; readonly value: Json },
    );
    const found = read.history.operations.flatMap((op) => [
      { time: op.invokedTime, value: op.value },
      { time: op.completedTime, value: op.result },
    ]);
    expect(found, `seed ${seed}`).toEqual(parsed.map(({ time, value }) => ({ time, value })));
  }
});
