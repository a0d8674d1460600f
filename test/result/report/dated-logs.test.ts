import { expect, test } from "vitest";
import { draw, uniformIndex } from "../../../checker/base/random.js";
import { chooseLinesAround, type LogMark } from "../../../src/result/report/dated-logs.js";
import { escapeMarkdown, fence } from "../../../src/result/report/markdown.js";

test("the lines around a period have their times, all of that period, and their neighbours", () => {
  for (let seed = 0; seed < 100; seed++) {
    const pick = (i: number, label: string, n: number): number =>
      uniformIndex(draw(seed, i, label), n);
    const times = Array.from({ length: pick(0, "count", 30) }, (_, i) => pick(i, "time", 50)).sort(
      (a, b) => a - b,
    );
    const marks = [...new Set(times)].map((ms): LogMark => [ms, times.lastIndexOf(ms) + 1]);
    const lines = times.map((_, i) => `line ${i + 1}`);
    const fromMs = pick(0, "from", 50);
    const toMs = fromMs + pick(0, "length", 10);

    const shown = chooseLinesAround(
      { node: "n1", href: "", marks, lines },
      { fromMs, toMs, lagMs: 2 },
      () => false,
    );
    const all = lines.map((text, i) => ({
      number: i + 1,
      timeMs: times[i]!,
      text,
      isDuring: fromMs <= times[i]! && times[i]! < toMs + 2,
    }));
    expect(shown).toEqual([
      ...all.filter(({ timeMs }) => timeMs < fromMs).slice(-3),
      ...all.filter(({ isDuring }) => isDuring),
      ...all.filter(({ timeMs }) => timeMs >= toMs + 2).slice(0, 3),
    ]);
  }
});

test("a line that names the key is shown from afar", () => {
  const lines = ["stores x", ...Array.from({ length: 50 }, () => "other")];
  const log = { node: "n1", href: "", marks: [[1, 51] as const], lines };
  expect(
    chooseLinesAround(log, { fromMs: 5, toMs: 6, lagMs: 0 }, (text) => text.includes("x"))[0]
      ?.number,
  ).toBe(1);
});

test("a log line cannot leave its block in a bug report, and a value makes no link or tag", () => {
  expect(fence(["```", "````js"])).toBe("`````text\n```\n````js\n`````");
  expect(escapeMarkdown("<img> [a](b) *c* _d_ max_size")).toBe(
    String.raw`\<img\> \[a\](b) \*c\* \_d\_ max_size`,
  );
});
