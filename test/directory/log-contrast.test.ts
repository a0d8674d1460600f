/** Which lines only the clusters that failed have logged. */

import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { LogContrast } from "../../src/directory/log-contrast.js";
import { freshDir } from "../cli/kvtest.js";
import { rounds } from "../support/rounds.js";

const root = freshDir();
let count = 0;

function writeLogs(logs: Record<string, readonly string[]>): string {
  const dir = join(root, String(count++));
  mkdirSync(join(dir, "logs"), { recursive: true });
  for (const [node, lines] of Object.entries(logs)) {
    writeFileSync(join(dir, "logs", `${node}.log`), lines.map((line) => `${line}\n`).join(""));
  }
  return dir;
}

test("a line that differs only in its figures and its node is found, with its file and line", () => {
  const logs = new LogContrast();
  const shown = writeLogs({
    n1: ["10:01 started"],
    n2: ["10:01 started", "10:02 skipped entry 4"],
  });
  logs.add(shown, true);
  logs.add(writeLogs({ n3: ["11:17 skipped entry 96"] }), true);
  expect(logs.listLines(shown), "nothing has passed yet").toEqual([]);

  logs.add(writeLogs({ n1: ["12:00 started"] }), false);
  expect(logs.listLines(shown)).toEqual([
    { source: "n2.log:2", text: "10:02 skipped entry 4", count: 1 },
  ]);
});

test("the lines are those that all failed clusters have, and no other", () => {
  const lines = fc.subarray(["voted", "elected", "slept", "woke"]);
  const clusters = fc.array(lines, { minLength: 1, maxLength: 3 });
  const check = (failed: string[][], passed: string[][]): void => {
    const logs = new LogContrast();
    const dirs = failed.map((n1) => writeLogs({ n1 }));
    for (const dir of dirs) logs.add(dir, true);
    for (const n1 of passed) logs.add(writeLogs({ n1 }), false);

    expect(logs.listLines(dirs[0]!).map(({ text }) => text)).toEqual(
      failed[0]!
        .filter(
          (line) => failed.every((log) => log.includes(line)) && !passed.flat().includes(line),
        )
        .slice(0, 2),
    );
  };
  fc.assert(fc.property(clusters, clusters, check), { numRuns: rounds(100) });
});
