import { expect, test } from "vitest";
import { findEdgeCase } from "../../checker/edge-cases.js";
import { judgeHistory } from "../../checker/judge.js";
import { formatFindings } from "../../src/diagnosis/diagnosis-text.js";
import { diagnose } from "../../src/diagnosis/violations.js";
import type { ReportInput } from "../../src/report/report.js";
import {
  begin,
  end,
  failedWalk,
  isolate,
  mark,
  read,
  recordRun,
  WALK,
  write,
} from "../report/failed-walk.js";

const print = (run: ReportInput): string => formatFindings(diagnose(run).violations, 90).join("\n");
const printSteps = (run: ReportInput) => print(run).split("\n\n")[1]!.split("\n");

test("a walk of ten outages is shown step by step", async () => {
  const text = print(failedWalk());
  await expect(text).toMatchFileSnapshot("snapshots/story.txt");
});

test("an answer between two faults is shown between them, and nothing after the violation is", () => {
  const [request, answer] = write("n1", "x", 1);
  const [lastRequest, lastAnswer] = write("n3", "y", 2);
  const run = recordRun([
    [WALK, request, isolate("partition 1", "n2"), answer],
    [begin("kill 1", { nodes: ["n1"] }), end("kill 1"), lastRequest, read("n1", "x", null)],
    [lastAnswer, isolate("partition 2", "n3"), end("partition 1"), mark("held", { messages: 1 })],
  ]);
  expect(printSteps(run)).toEqual([
    " 1. No fault.",
    " 2. n2 cut off.",
    "  > n1 acknowledges runx = 1 (asked in step 1).",
    " 3. n2 cut off, n1 killed and restarted. n3 leaves 1 write open.",
    "  > n1 returns runx = nil.",
  ]);
});

test.each([
  ["Unicode values", 'runKEY = "ü€鍵😀4"'],
  ["empty text", 'runKEY = "" (stands for 4)'],
  ["keys that end in a space", '"runKEY " = 4'],
])("a write with the edge case %s appears as it was sent", (edgeCase, sent) => {
  const keys = Array.from({ length: 1000 }, (_, i) => `u${i}`);
  const key = keys.find((one) => findEdgeCase(one, [edgeCase]) !== null)!;
  const run = recordRun([WALK, write("n1", key, 4), read("n2", key, null)], [edgeCase]);
  expect(printSteps(run)[1]).toBe(`  > n1 acknowledges ${sent.replace("KEY", key)}.`);
});

test("the story of a write from an earlier walk begins there, and one from a script has none", () => {
  const earlier = [write("n1", "x", 1), begin("kill 1", { nodes: ["n1"] }), end("kill 1")];
  const later = [WALK, read("n1", "x", 1), read("n1", "x", null)];

  const { steps } = diagnose(recordRun([WALK, earlier, later])).violations[0]!.story!;
  expect(steps.flatMap(({ faults }) => faults)).toContainEqual(
    expect.objectContaining({ id: "kill 1" }),
  );

  const run = recordRun([earlier, later]);
  expect(diagnose(run).violations[0]!.story).toBeUndefined();
  expect(print(run)).toContain("kill");
});

test("the trace of a walk has early lines of a node that took no part in the proof", () => {
  expect(failedWalk().traces![0]!.lines[0]).toMatchObject({ node: "n1", text: "leads" });
});

test("a walk of very many requests keeps its story, which counts those that it does not list", () => {
  const others = Array.from({ length: 2001 }, (_, i) => write("n1", "y", i));
  const run = recordRun([WALK, write("n1", "x", 1), others, read("n2", "x", null)]);
  expect(diagnose(run).violations[0]!.story?.steps).toMatchObject([
    { events: [{ kind: "proof" }, { kind: "proof" }], omitted: 2001 },
  ]);
});

test("a long proof is whole in the story, and the terminal says what it leaves out", () => {
  const adds = Array.from({ length: 12 }, (_, i) =>
    write("n1", "x", i + 1).map((event) => ({ ...event, f: "add" })),
  );
  const recorded = recordRun([WALK, adds, read("n2", "x", 77)]);
  const verdict = judgeHistory(recorded.history, {
    workload: { name: "counter" },
    expectedChecks: ["counter"],
  });
  const run = { ...recorded, verdict };

  expect(diagnose(run).violations[0]!.story?.steps[0]!.events).toHaveLength(13);
  expect(printSteps(run)).toMatchInlineSnapshot(`
    [
      " 1. No fault.",
      "  > n1 acknowledges add 1 on runx.",
      "  > n1 acknowledges add 2 on runx.",
      "  > n1 acknowledges add 3 on runx.",
      "  > n1 acknowledges add 4 on runx.",
      "  > n1 acknowledges add 5 on runx.",
      "  > … 3 more operations of the proof: see the HTML report",
      "  > n1 acknowledges add 9 on runx.",
      "  > n1 acknowledges add 10 on runx.",
      "  > n1 acknowledges add 11 on runx.",
      "  > n1 acknowledges add 12 on runx.",
      "  > n2 returns runx = 77.",
    ]
  `);
});

test.each([
  ["n1", [["partition 1"], ["partition 2"]]],
  ["n3", [["partition 1"], ["partition 1", "partition 2"], ["partition 2"]]],
])("when %s is isolated, an earlier cut is named only if it still matters", (node, expected) => {
  const run = recordRun([
    [WALK, begin("partition 1", { grudge: { n1: ["n2"], n2: ["n1"] } }), write("n3", "x", 1)],
    [isolate("partition 2", node), write("n3", "y", 2), end("partition 1"), read("n1", "x", null)],
  ]);
  const named = diagnose(run).violations[0]!.story!.steps.map(({ faults }) =>
    faults.filter((phrase) => typeof phrase !== "string").map(({ id }) => id),
  );
  expect(named).toEqual(expected);
});

test("the finding of a walk has one name for its key", () => {
  const inversion = recordRun([
    WALK,
    write("n1", "v4", 1, "info"),
    read("n1", "v4", 1),
    read("n2", "v4", null),
  ]);
  for (const run of [failedWalk(), inversion]) {
    expect(new Set(print(run).match(/\w*v4/g))).toEqual(new Set(["runv4"]));
  }
});
