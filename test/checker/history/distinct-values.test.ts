import { expect, test } from "vitest";
import { readHistory } from "../../../checker/history/reader.js";

type Event = readonly [process: number, type: string, f: string, value: unknown, key?: string];

const jsonLines = (...events: Event[]): string =>
  events
    .map(
      ([process, type, f, value, key]) =>
        `${JSON.stringify({ process, type, f, value, ...(key && { key }) })}\n`,
    )
    .join("");

const problemsIn = (text: string): readonly string[] => {
  const read = readHistory(text, { distinctValues: true });
  return read.ok ? [] : read.problems.map(({ line, message }) => `${line}: ${message}`);
};

test("with distinctValues, a value written twice to a key is reported with both lines", () => {
  const text = jsonLines(
    [0, "invoke", "write", 1, "x"],
    [0, "ok", "write", 1, "x"],
    [0, "invoke", "write", 1, "y"],
    [0, "ok", "write", 1, "y"],
    [0, "invoke", "cas", [1, 2], "x"],
    [1, "invoke", "write", 2, "x"],
    [0, "info", "cas", [1, 2], "x"],
    [1, "ok", "write", 2, "x"],
    [1, "invoke", "cas", [2, 1], "x"],
  );
  expect(problemsIn(text)).toMatchInlineSnapshot(`
    [
      "6: 2 is written to key "x" although line 5 wrote it before: every value must be written once",
      "9: 1 is written to key "x" although line 1 wrote it before: every value must be written once",
    ]
  `);
  expect(readHistory(text).ok).toBe(true);
});

test("the initial value counts as written, but not the values of failed writes, reads, and cas that change nothing", () => {
  const text = jsonLines(
    [0, "invoke", "write", 1],
    [0, "fail", "write", 1],
    [0, "invoke", "write", 1],
    [0, "ok", "write", 1],
    [0, "invoke", "cas", [1, 1]],
    [0, "ok", "cas", [1, 1]],
    [0, "invoke", "read", null],
    [0, "ok", "read", 1],
    [0, "invoke", "write", "1"],
    [0, "ok", "write", "1"],
    [0, "invoke", "write", null],
  );
  expect(problemsIn(text)).toMatchInlineSnapshot(`
    [
      "11: null is written although it is the initial value: every value must be written once",
    ]
  `);
});

test("repeated values are reported with the right lines in every format", () => {
  const again = "is written although line 2 wrote it before: every value must be written once";
  expect(
    problemsIn(
      "; two writes\n{:process 0, :type :invoke, :f :write, :value 3}\n\n{:process 1, :type :invoke, :f :write, :value 3}\n",
    ),
  ).toEqual([`4: 3 ${again}`]);
  expect(
    problemsIn(
      "\nINFO  jepsen.util - 0\t:invoke\t:write\t3\nINFO  jepsen.util - 1\t:invoke\t:cas\t[4 3]\n",
    ),
  ).toEqual([`3: 3 ${again}`]);
  const independent = [0, 1].flatMap((process) => [
    `{:process ${process}, :type :invoke, :f :write, :value ["k" 3]}`,
    `{:process ${process}, :type :ok, :f :write, :value ["k" 3]}`,
  ]);
  expect(
    problemsIn(
      `{:process 9, :type :invoke, :f :read, :value ["j" nil]}\n${independent.join("\n")}\n`,
    ),
  ).toMatchInlineSnapshot(`
    [
      "4: 3 is written to key "k" although line 2 wrote it before: every value must be written once",
    ]
  `);
});
