import { expect, test } from "vitest";
import { formatChecks } from "../../src/cli/verdict-text.js";
import {
  brokenRun,
  hostileTransactions,
  manyRun,
  ringRun,
  toleratedRun,
} from "../result/report/transactions.js";

const STYLE = { colour: false, columns: 100 };

test("an isolation anomaly is drawn below the verdicts, with the strongest model that still holds", () => {
  const text = formatChecks(brokenRun("G2-item").verdict, STYLE);
  expect(text.slice(text.indexOf("  G2-item\n"))).toMatchInlineSnapshot(`
    "  G2-item
      write skew: each writes something that the other has read, so both act on old data (G2)

      T1 ─rw→ T2 ─rw→ T1

      T1  client 1, ok, events 2 to 4: r x [1] · r y [1] · append x 2
      T2  client 2, ok, events 3 to 5: r x [1] · r y [1] · append y 2

      T1 < T2  T1 read y as [1], without 2, which T2 appended to it
      T2 < T1  T2 read x as [1], without 2, which T1 appended to it: a contradiction

      rules out: serializable (and 2 stronger)
      strongest that holds: strong-snapshot-isolation"
  `);
});

test("types of anomalies that are not drawn are counted", () => {
  const text = formatChecks(manyRun().verdict, STYLE);
  expect(text).toContain(
    "  also found: dirty-update 1, duplicate-elements 1, future-read 1, incompatible-order 1, internal 1,\n",
  );
  expect(text).toContain("  lost-update 1, G1c 1, G2-item 1 and 1 more\n");
});

test("a long cycle is shortened, and keeps the contradiction", () => {
  const text = formatChecks(ringRun(60).verdict, STYLE);
  const drawn = text
    .slice(text.indexOf("  G2-item\n"), text.indexOf("\n\n  rules out"))
    .split("\n");
  expect(drawn.some((line) => /^  \.\.\. \d+ more lines: see the HTML report$/.test(line))).toBe(
    true,
  );
  expect(drawn.at(-1)).toContain("a contradiction");
});

test("no anomaly is drawn if the expectation holds", () => {
  expect(formatChecks(toleratedRun().verdict, STYLE)).not.toContain("G2-item");
});

test("text is wrapped at the width of the terminal", () => {
  const lines = formatChecks(brokenRun("G1c").verdict, { colour: false, columns: 64 }).split("\n");
  expect(Math.max(...lines.map((line) => line.length))).toBeLessThanOrEqual(64);
});

test("control characters in values of the database are escaped", () => {
  const run = JSON.parse(
    JSON.stringify(hostileTransactions().verdict).replaceAll("script", "\\u001b[2Jscript"),
  );
  const text = formatChecks(run, STYLE);
  expect(text).toContain("\\u001b[2Jscript");
  for (const character of ["\u001b", "\u202e"]) expect(text).not.toContain(character);
});
