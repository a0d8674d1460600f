import { expect, test } from "vitest";
import { checkLinearizable } from "../../../checker/check-linearizable.js";
import { shownOperation } from "../../../checker/counterexample/counterexample.js";
import { drawCounterexample } from "../../../checker/counterexample/picture.js";
import { rounds } from "../../support/rounds.js";
import { historyOfPicture } from "../history/picture.js";
import { drawsOf, operationsOf, randomEvents } from "./random.js";

const render = (picture: string, columns?: number): string => {
  const [found] = checkLinearizable(historyOfPicture(picture)).details.counterexamples;
  return `\n${drawCounterexample(found!, columns)}\n`;
};

const inversion = `0: |-------w1-------?
                   1:   |-r1-|
                   2:          |-r_-|`;

test("a counterexample is drawn as intervals, a row for each client, in the order of events", () => {
  expect(render(inversion)).toBe(`
client 0  |---------write 1----------->
client 1   |-read -> 1-|
client 2                |-read -> nil-|
event     0            2              4
`);
});

test("narrow drawings have shorter labels, and very narrow ones have letters with a legend", () => {
  expect(render(inversion, 38)).toMatch(/w 1/);
  const narrow = render(inversion, 24);
  expect(narrow).toContain("|---a----->");
  expect(narrow).toContain("  c: read -> nil,\n     event 3");
});

test("no line exceeds the given width", () => {
  const long = `0: |-wa_rather_long_value_that_nobody_wants_to_read-| |-w2-|
                1:                                                           |-ra_rather_long_value_that_nobody_wants_to_read-|`;
  for (const columns of [60, 80, 120]) {
    expect(
      Math.max(
        ...render(long, columns)
          .split("\n")
          .map((row) => row.length),
      ),
    ).toBeLessThanOrEqual(columns);
  }
});

test("a drawing that is too wide continues below, and no line exceeds the given width, for random histories", () => {
  const draw = drawsOf(5);
  let windows = 0;
  for (let round = 0; round < rounds(400); round++) {
    const width = 2 + Math.floor(draw() * 40);
    const shape = {
      processes: 1 + Math.floor(draw() * 9),
      operations: width,
      values: "distinct" as const,
      cas: true,
    };
    const events = randomEvents(draw, { ...shape, info: 0.1, fail: 0.1, wrong: 0 });
    const value = ["漢字かな交じり文", "\u001b[2J", "e\u0301", { a: [1, 2] }][round % 4]!;
    const operations = operationsOf(events).map((op) => ({
      ...op,
      value: round % 3 === 0 ? value : op.value,
    }));
    const shown = operations.map(shownOperation);
    const columns = 8 + Math.floor(draw() * 120);
    const lines = drawCounterexample(
      { key: null, because: "", pattern: "no order", operations: shown },
      columns,
    ).split("\n");
    if (lines.filter((line) => line.startsWith("event")).length > 1) windows++;
    for (const line of lines) {
      expect(line.length, `round ${round}, ${columns} columns: ${line}`).toBeLessThanOrEqual(
        columns,
      );
    }
    expect(lines.join("")).toMatch(/^[\u0020-\u024f]*$/);
  }
  expect(windows).toBeGreaterThan(rounds(100));
});

/** Counts the ends of bars. */
const countBars = (text: string): number =>
  text
    .split("\n")
    .filter((line) => line.startsWith("process"))
    .join("")
    .split("|").length;

test("a drawing that continues below has every bar once", () => {
  const operations = operationsOf(
    randomEvents(drawsOf(8), {
      processes: 3,
      operations: 14,
      values: "distinct",
      cas: false,
      info: 0,
      fail: 0,
      wrong: 0,
    }),
  ).map(shownOperation);
  const whole = drawCounterexample(
    { key: null, because: "", pattern: "no order", operations },
    400,
  );
  const pieces = drawCounterexample(
    { key: null, because: "", pattern: "no order", operations },
    40,
  );
  expect(whole).not.toContain("\n\n");
  expect(pieces).toContain("\n\n");
  expect(countBars(pieces)).toBe(countBars(whole));
});
