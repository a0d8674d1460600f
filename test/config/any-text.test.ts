/** Whatever text a reader gets, it gives a value or an error that says what it expected, and never hangs. */

import { runInNewContext } from "node:vm";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { readHistory } from "../../checker/history/reader.js";
import { readSchedule } from "../../nemesis/schedule/read-schedule.js";
import { listCleanLines } from "../../nemesis/schedule/statement-values.js";
import { expandVariables } from "../../src/cluster/container/variables.js";
import { parseWalk } from "../../src/core/plan/walk-text.js";
import { UsageError } from "../../src/core/usage-error.js";
import { readCurlLines } from "../../src/setup/init/curl.js";
import { parseEnvFile } from "../../src/store/database/compose/env-file.js";
import { forAll } from "../support/drawn.js";
import { rounds } from "../support/rounds.js";

const NODES = ["n1", "n2", "n3"];
/** Far more than a linear reader needs on any machine, and far less than a quadratic one does. */
const HANG_MS = 30_000;
const REPEATED_LENGTH = 400_000;

/** Returns the problems of a text, which are none if it has a value. */
type Reader = (text: string) => readonly string[];

const readAsSchedule: Reader = (text) => {
  const read = readSchedule(text, { nodes: NODES, durationMs: 10_000 });
  return read.ok ? [] : read.problems.map((problem) => problem.text);
};

const readAsWalk: Reader = (text) => {
  const read = parseWalk(listCleanLines(text), NODES);
  return read.ok ? [] : read.problems;
};

const readAsEnvFile: Reader = (text) => {
  const { assignments, problems } = parseEnvFile(text);
  try {
    for (const { template } of assignments) expandVariables(template ?? "", () => undefined);
    return problems;
  } catch (error) {
    return [String(error)];
  }
};

const readAsCurl: Reader = (text) => {
  try {
    readCurlLines(text, "curl localhost/kv/foo");
    return [];
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    return error.problems;
  }
};

const readAsHistory: Reader = (text) => {
  const read = readHistory(text);
  return read.ok ? [] : read.problems.map(({ message }) => message);
};

const COMMON = [" ", "\t", "\n", "\r", "#", '"', "'", "\\", "{", "}", "[", ":", ",", "-", "1", "é"];

/** Each reader with a valid text, and with pieces that mean something to it. */
const READERS: readonly (readonly [string, Reader, string, readonly string[]])[] = [
  [
    "schedules",
    readAsSchedule,
    "# one cut\nat 1s partition n1 | n2,n3 for 2s; at 4s delay n1 > n2 latency=5ms\nat 5s heal",
    ["at 1s ", " for ", "after write ", "kill ", " and ", ">", "|", ";", "=", "- at: ", "&a", "*a"],
  ],
  [
    "walks",
    readAsWalk,
    "walk with waits of 100ms\nn1 cut off, restart n2, 3 writes to it, until write at n2 n3",
    ["n1 ", " cut off", " lagging by 5ms", ", until ", " at ", ", move on ", " during that"],
  ],
  [
    ".env",
    readAsEnvFile,
    "A=1 # one\nexport B='x'\nC=\"${A:-$B}\"\nD",
    ["A=", "export ", "$", "${", "${A:-", "${A?", " #", '\\"'],
  ],
  [
    "curl lines",
    readAsCurl,
    `curl -sS -X PUT -H 'A: b' ann:x@localhost:80/kv/foo?w=2 -d '{"value":"bar"}'`,
    [" -d ", " -H ", " -b ", " -G", " --url-query ", "--", "@", "=", "&", "/", "%", "{key}", " | "],
  ],
  [
    "logs of Jepsen",
    readAsHistory,
    "INFO jepsen.util: 0 :invoke :write 1\nINFO jepsen.util: 0 :ok :write 1\nINFO jepsen.core: done",
    ["INFO ", "jepsen.core ", "a: ", " :ok ", ":type :ok ", "#a ", "#_", '#"', ".", "a"],
  ],
];

test.each(READERS)("any text gives a value or a clear error: %s", (_, read, valid, own) => {
  const piece = fc.oneof(fc.constantFrom(...own, ...COMMON), fc.string({ maxLength: 3 }));
  const edit = fc.record({
    at: fc.nat(valid.length),
    removed: fc.nat(3),
    pieces: fc.array(piece, { maxLength: 3 }),
    isRepeated: fc.integer({ min: 0, max: 49 }).map((number) => number === 25),
  });

  const outcomes = new Set<boolean>();
  forAll(fc.array(edit, { maxLength: 3 }), rounds(4000), (edits) => {
    const text = edits.reduce((before, { at, removed, pieces, isRepeated }) => {
      const added = pieces.join("");
      const inserted = isRepeated ? "".padEnd(REPEATED_LENGTH, added) : added;
      return before.slice(0, at) + inserted + before.slice(at + removed);
    }, valid);

    // Only a script can be interrupted within a regular expression.
    const problems: readonly string[] = runInNewContext(
      "read(text)",
      { read, text },
      { timeout: HANG_MS },
    );
    const unclear = /^$|call stack|Cannot read prop|is not a function|TypeError/;
    expect(problems.filter((problem) => unclear.test(problem))).toEqual([]);
    outcomes.add(problems.length === 0);
  });
  expect(outcomes).toEqual(new Set([true, false]));
});
