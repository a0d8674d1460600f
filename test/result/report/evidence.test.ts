/** Faults of pages that can be seen without a browser. */

import { expect, test } from "vitest";
import type { ShownTransaction } from "../../../checker/isolation/details.js";
import { measurePerformance } from "../../../checker/run/performance.js";
import type { TrialFigures } from "../../../checker/run/performance-details.js";
import { MIXES } from "../../../src/core/plan/mixes.js";
import { diagnose } from "../../../src/result/diagnosis/violations.js";
import { html } from "../../../src/result/report/chart/html.js";
import { renderPerformance } from "../../../src/result/report/performance-section.js";
import { drawViolation } from "../../../src/result/report/picture.js";
import { renderProse } from "../../../src/result/report/sentence.js";
import { explainMixes, type Lane } from "../../../src/search/gate/search-picture.js";
import { read, recordRun, WALK, write } from "./failed-walk.js";
import { validRun } from "./sample-runs.js";

test("a list is drawn around the element in which two reads differ, and listed in full", () => {
  const run = recordRun([WALK, write("n1", "x", 1), read("n1", "x", null)]);
  const { violation } = diagnose(run).violations[0]!;
  const readList = (name: string, invoked: number, list: readonly number[]) =>
    ({
      name,
      process: invoked,
      invoked,
      completed: invoked + 1,
      value: [["r", 1, list]],
    }) as unknown as ShownTransaction;
  const transactions = [
    readList("T1", 0, [1, 2, 33, 44, 5, 6, 7]),
    readList("T2", 2, [1, 2, 44, 33, 5, 6, 7]),
  ];

  const { markup } = drawViolation(
    { violation, picture: { kind: "transactions", transactions, edges: [] } },
    [],
    400,
  );
  expect(markup.match(/(?<=>)[^<]*→[^<]*(?=<\/text)/g)).toEqual([
    expect.stringContaining("33 …"),
    expect.stringContaining("44 …"),
  ]);
  expect(markup).toMatch(/1, ?2, ?44, ?33, ?5, ?6, ?7/);
});

test("where the sentence doubts that there was no outage, so does the table", () => {
  const details = measurePerformance(validRun().history);
  const render = (hasStopped: false | null): string => {
    const trials = [{ name: "kill", longestOutageMs: 0, hasStopped } as TrialFigures];
    return renderPerformance({
      ...details,
      write: { ...details.write!, availability: 1, longestOutageMs: 0, trials },
    }).markup;
  };
  const unknown = [/Longest downtime of writes: \?/, /Writes<\/th><td>\?<\/td><td>\?</];

  expect(unknown.map((pattern) => pattern.test(render(null)))).toEqual([true, true]);
  expect(unknown.map((pattern) => pattern.test(render(false)))).toEqual([false, false]);
});

test("the page of a gate explains every mix, and shows code without its backticks", () => {
  const names = Object.keys(MIXES);
  const lane = { trials: names.map((mix) => ({ mix })) } as unknown as Lane;
  expect(new Set(explainMixes([lane]).markup.match(/(?<=<dt>)\w+/g))).toEqual(new Set(names));
  expect(html`${renderProse("list `<b>` there")}`.markup).toBe("list <code>&lt;b&gt;</code> there");
});
