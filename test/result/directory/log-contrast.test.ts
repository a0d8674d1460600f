/** Which lines only the clusters that failed have logged. */

import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { formatStory } from "../../../src/result/diagnosis/story-text.js";
import { listLogForms } from "../../../src/result/directory/log-contrast.js";
import { writeLogTimes } from "../../../src/result/directory/log-times.js";
import { explainDefect, type JudgedCluster } from "../../../src/search/record/stories.js";
import { freshDir } from "../../cli/kvtest.js";
import { rounds } from "../../support/rounds.js";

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

const TEXT = {
  steps: [{ number: 1, faults: "No fault.", texts: [] }],
  conclusion: "",
  excerpt: null,
};

/** A cluster with a defect of this signature, or a healthy one. */
const toCluster = (logs: Record<string, readonly string[]>, signature?: string): JudgedCluster => ({
  dir: writeLogs(logs),
  failures: signature === undefined ? [] : [{ signature, title: "", text: TEXT }],
});

const listHints = (clusters: readonly JudgedCluster[]): readonly string[] =>
  formatStory(explainDefect("hang", clusters).text).slice(2, -1);

test("the id of a node is no hint, even if a part of it has only letters", () => {
  const failed = toCluster({ n1: ["id ce517c51-d352-ecae-8e8e-8a5a6a98af42"] }, "hang");
  const healthy = toCluster({ n1: ["id 038b5762-a999-4bfb-cd5a-a7245db2f285"] });
  expect(listHints([failed, healthy])).toEqual([]);
});

test("a line that differs only in its figures and its node is found, with its file and line", () => {
  const failed = [
    toCluster({ n1: ["10:01 started"], n2: ["10:01 started", "skipped entry 4"] }, "hang"),
    toCluster({ n3: ["skipped entry 96"] }, "hang"),
  ];
  expect(listHints(failed), "no cluster is known to be healthy").toEqual([]);

  expect(listHints([...failed, toCluster({ n1: ["12:00 started"] })])).toEqual([
    "Logged only by clusters that failed (2 failed, 1 passed):",
    "  n2.log:2  skipped entry 4",
  ]);
});

test("a hint is a line that all clusters with the defect have, and no other one, even if its folder is gone", () => {
  const cluster = fc.record({
    n1: fc.subarray(["voted", "elected", "woke"]),
    signature: fc.constantFrom("hang", "lost-writes", undefined, undefined),
    isKept: fc.boolean(),
  });
  let hinted = 0;

  const property = fc.property(cluster, fc.array(cluster, { maxLength: 4 }), (first, others) => {
    const all = [{ ...first, signature: "hang", isKept: true }, ...others];
    const clusters = all.map(({ n1, signature, isKept }) => {
      const judged = toCluster({ n1 }, signature);
      return isKept ? judged : { ...judged, dir: null, logForms: listLogForms(judged.dir!) };
    });
    const healthy = all.filter(({ signature }) => signature === undefined);
    const expected = first.n1.filter(
      (line) =>
        healthy.length > 0 &&
        all.every(({ n1, signature }) => n1.includes(line) === (signature === "hang")),
    );

    const hints = listHints(clusters).slice(1);
    expect(hints.map((line) => line.split(" ").at(-1))).toEqual(expected.slice(0, 2));
    hinted += hints.length;
  });
  const example = { n1: ["woke"], signature: undefined, isKept: false };
  fc.assert(property, { numRuns: rounds(300), examples: [[example, [{ ...example, n1: [] }]]] });
  expect(hinted).toBeGreaterThan(0);
});

test("a line that was logged after the violation is no hint", () => {
  const dir = writeLogs({ n1: ["skipped the check", "forgot the log"] });
  writeLogTimes(dir, [
    {
      node: "n1",
      marks: [
        [900, 1],
        [3000, 2],
      ],
    },
  ]);
  const failures = [{ signature: "hang", title: "", text: TEXT, seenMs: 1000 }];

  expect(listHints([{ dir, failures }, toCluster({})]).slice(1)).toEqual([
    "  n1.log:1  skipped the check",
  ]);
});

test("a line is no hint if it may as well belong to another defect", () => {
  const failed = toCluster({ n1: ["forgot the log"] }, "hang");
  const healthy = toCluster({});
  const both = { ...failed, failures: [...failed.failures, ...toCluster({}, "crash").failures] };
  const others = [toCluster({ n2: ["forgot the log"] }, "hang")];

  expect(listHints([failed, both, healthy])).toContain("  n1.log:1  forgot the log");
  expect(listHints([both, healthy])).toEqual([]);
  expect(explainDefect("hang", [failed, healthy], { others }).text.hints).toBeUndefined();
});

test("a crash, whose story quotes its cause, gets no further lines", () => {
  const text = { ...TEXT, excerpt: [] };
  const failures = [{ signature: "hang", title: "", text }];

  expect(listHints([{ dir: writeLogs({ n1: ["voted"] }), failures }, toCluster({})])).toEqual([]);
});
