import { expect, test } from "vitest";
import { findEdgeCase } from "../../../checker/edge-cases.js";
import { judgeHistory } from "../../../checker/judge.js";
import { finishSentence } from "../../../checker/sentence.js";
import { explainFindings } from "../../../src/result/diagnosis/diagnosis-text.js";
import { abbreviateList, joinTitles } from "../../../src/result/diagnosis/outline.js";
import { formatLogLines } from "../../../src/result/diagnosis/story-text.js";
import { diagnose } from "../../../src/result/diagnosis/violations.js";
import type { ReportInput } from "../../../src/result/report/report.js";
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
import { tellFirst } from "./first-story.js";

const print = (run: ReportInput): string => tellFirst(diagnose(run).violations, 90).join("\n");
/** The steps without the times of their requests, which story-times.test.ts is about. */
const printSteps = (run: ReportInput) =>
  print(run)
    .replaceAll(/\n +\[open[^\]]*\]/g, "")
    .trimEnd()
    .split("\n\n")[0]!
    .split("\n");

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
    "1. No fault.",
    "2. n2 cut off.                           n1 acknowledges x = 1 (asked in step 1).",
    "3. n2 cut off, n1 killed and restarted.  n3 leaves 1 write open.",
    "                                         n1 returns x = nil.  <- expected 1",
  ]);
});

test.each([
  ["Unicode values", '"ü€鍵😀4"', "4 in the history"],
  ["empty text", '""', "4 in the history"],
  ["keys that end in a space", "4", 'the key is sent as "runKEY "'],
])("a write with the edge case %s is shown as it was sent", (edgeCase, value, remark) => {
  const keys = Array.from({ length: 1000 }, (_, i) => `u${i}`);
  const key = keys.find((one) => findEdgeCase(one, [edgeCase]) !== null)!;
  const run = recordRun([WALK, write("n1", key, 4), read("n2", key, null)], [edgeCase]);
  expect(printSteps(run).map((line) => line.slice("1. No fault.  ".length))).toEqual([
    `n1 acknowledges ${key} = ${value} (${remark.replace("KEY", key)}).`,
    `n2 returns ${key} = nil.  <- expected ${value}`,
  ]);
});

test("the story of a write from an earlier walk or trial begins there", () => {
  const earlier = [write("n1", "x", 1), begin("kill 1", { nodes: ["n1"] }), end("kill 1")];
  const later = [WALK, read("n1", "x", 1), read("n1", "x", null)];

  const { steps } = diagnose(recordRun([WALK, earlier, later])).violations[0]!.story!;
  expect(steps.flatMap(({ faults }) => faults)).toContainEqual(
    expect.objectContaining({ id: "kill 1" }),
  );

  const trial = mark("trial", { name: "n1 down" });
  expect(printSteps(recordRun([trial, earlier, later]))).toMatchInlineSnapshot(`
    [
      "1. No fault (trial "n1 down").  n1 acknowledges x = 1.",
      "2. n1 killed and restarted.     n1 returns x = 1.",
      "                                n1 returns x = nil.  <- expected 1",
    ]
  `);
});

test("a delay of the links of one node names that node", () => {
  const delay = (id: string, latencyMs: number, pairs: string) => {
    const links = pairs.split(" ").map(([from, to]) => ({ from: `n${from}`, to: `n${to}` }));
    return begin(id, { latencyMs, links });
  };
  const delays = [delay("delay 1", 20, "12 21 13 31 23 32"), delay("delay 2", 170, "12 21 23 32")];
  const run = recordRun([WALK, write("n1", "x", 1), delays, read("n2", "x", null)]);
  expect(print(run)).toMatch(/\. 20\sms delay, 170\sms delay at n2\./);
});

test("a read is expected to return the latest write that its story shows", () => {
  const writes = [write("n1", "x", 2), write("n1", "x", 5)];
  const run = recordRun([WALK, ...writes, read("n1", "x", 5), read("n2", "x", null)]);
  expect(print(run)).toMatch(/acknowledges x = 2[^]*acknowledges x = 5[^]*<- expected 5\n/);
});

test("a delete is called a delete, in the story and in the diagram", () => {
  const run = recordRun([write("n1", "x", 1), write("n1", "x", null), read("n2", "x", 1)]);
  const text = explainFindings(diagnose(run).violations, 90).join("\n");
  expect(text).toMatch(/n1 acknowledges a delete of x[^]*\|-delete-\|/);
  expect(text).not.toMatch(/write (of )?nil/);
});

test("a crash is reported once, with the faults before it and the end of the log", () => {
  const exit = { node: "n2", status: "exit code 2", log: ["panic: no leader"] };
  const { history } = recordRun([
    [write("n1", "x", 1), isolate("partition 1", "n1"), read("n2", "x", 1)],
    [mark("exit", exit), end("partition 1"), mark("end", { interrupted: false })],
  ]);
  const verdict = judgeHistory(history, { expectedChecks: ["linearizable"] });
  expect(print({ history, verdict, config: null, title: "" })).toMatchInlineSnapshot(`
    "1. No fault.
    2. n1 cut off.  n2 exits by itself (exit code 2).

    Its log is logs/n2.log.
      panic: no leader
    "
  `);
});

test("crashes are one defect if their logs report the same failure, whatever the node and time", () => {
  const listDefects = (...causes: readonly string[]) => {
    const exits = causes.map((cause, i) => {
      const log = `12:0${i} pid ${7 * i}: ${cause}\nframe ${i}`.split("\n");
      return mark("exit", { node: `n${i + 1}`, log });
    });
    const { history } = recordRun([[write("n1", "x", 1), ...exits]]);
    const verdict = judgeHistory(history, { expectedChecks: ["linearizable"] });
    return joinTitles(diagnose({ history, verdict }).violations.map(({ violation }) => violation));
  };
  const [cache, index] = ["Assertion `len == idx' failed", "panic: index out of range"];

  expect(listDefects(cache, cache)).toMatchInlineSnapshot(`"a node crashed"`);
  expect(listDefects(cache, index, cache)).toBe(`${listDefects(cache)} (in 2 ways)`);

  const heading = "PANIC\n!!!!!!\n";
  expect(listDefects(`${heading}no log`, `${heading}no snapshot`)).toContain("in 2 ways");
  expect(listDefects(`${heading}entry 4 is gone`, `${heading}entry 9 is gone`)).toBe(
    "a node crashed",
  );
});

test("the variant of a forbidden line is its form", () => {
  const listVariants = (...texts: readonly string[]) => {
    const logged = texts.map((text, i) =>
      mark("logged", { node: `n${i + 1}`, text, isForbidden: true }),
    );
    const { history } = recordRun([[write("n1", "x", 1), ...logged]]);
    const { verdicts } = judgeHistory(history, { expectedChecks: ["linearizable"] });
    const { findings = [] } = verdicts.find(({ checker }) => checker === "logs")!;
    return findings.map(({ variant }) => variant);
  };
  expect(listVariants("12:01 gap at 4", "12:07 gap at 19", "term 3 went back")).toEqual([
    "gap at",
    "gap at",
    "term went back",
  ]);
});

test("a log line is shown with its file, its number and its count, in place of its time", () => {
  const text = "2027/01/03 14:06:14.120 WARN: peer n2 marked dead";
  expect(formatLogLines([{ source: "n1.log:212", text, count: 58 }], 90)).toEqual([
    "  n1.log:212  WARN: peer n2 marked dead  (58 times)",
  ]);
});

test("the story of a hang ends with all faults over", () => {
  const service = { node: null, kind: "write" };
  const { history } = recordRun([
    [mark("baseline", { services: [service] }), mark("trial", { name: "n2 isolated" })],
    [write("n1", "x", 1), isolate("partition 1", "n2"), read("n1", "x", 1), end("partition 1")],
    [mark("reverted"), write("n1", "x", 2, "fail")],
    mark("unrecovered", { lost: [{ ...service, error: "503 no quorum" }], waitedMs: 40_000 }),
    mark("end", { interrupted: false }),
  ]);
  const verdict = judgeHistory(history, { expectedChecks: ["linearizable"] });
  expect(print({ history, verdict, config: null, title: "" })).toMatchInlineSnapshot(`
    "1. No fault.
    2. n2 cut off.
    3. All faults end.

    40 s after the trial "n2 isolated", no write succeeds ("503 no quorum"). Such requests
    worked earlier. To allow more time than the default, set --recovery-timeout.
    "
  `);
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
      "1. No fault.  n1 acknowledges add 1 on x.",
      "              n1 acknowledges add 2 on x.",
      "              n1 acknowledges add 3 on x.",
      "              n1 acknowledges add 4 on x.",
      "              n1 acknowledges add 5 on x.",
      "              … 3 more operations of the proof: see the HTML report",
      "              n1 acknowledges add 9 on x.",
      "              n1 acknowledges add 10 on x.",
      "              n1 acknowledges add 11 on x.",
      "              n1 acknowledges add 12 on x.",
      "              n2 returns x = 77.",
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
    expect(new Set(print(run).match(/\w*v4/g))).toEqual(new Set(["v4"]));
  }
});

test.each([
  [{}, "n2 cut off.  "],
  [{ mode: "drop" }, "n2 cut off (packets dropped).  "],
  [{ mode: "reset" }, "n2 cut off (connections reset).  "],
])("a story names the kind of a cut with the record %j", (record, words) => {
  const grudge = { n1: ["n2"], n2: ["n1", "n3"], n3: ["n2"] };
  const cut = begin("partition 1", { grudge, ...record });
  const run = recordRun([[WALK, cut, write("n1", "x", 1), read("n2", "x", null)]]);
  expect(print(run)).toContain(words);
});

test("a step that begins with the name of a node keeps its spelling", () => {
  expect(
    ["alpha cut off", "all faults end"].map((text) => finishSentence([text], ["alpha"])),
  ).toEqual([
    ["alpha cut off", "."],
    ["All faults end", "."],
  ]);
});

test("a list that has no room still names its first item", () => {
  expect(abbreviateList(["deletes", "clocks"], -5)).toBe("deletes and 1 more");
});

test.each([
  ["kill", "n1 killed."],
  ["pause", "n1 paused."],
])("an answer that arrives after the %s of its node is shown before that", (kind, step) => {
  const [request, answer] = write("n1", "x", 1);
  const [other, otherAnswer] = write("n1", "y", 2);
  const run = recordRun([
    [WALK, request, other, begin(`${kind} 1`, { nodes: ["n1"] }), answer, otherAnswer],
    read("n2", "x", null),
  ]);
  expect(printSteps(run).map((line) => line.replaceAll(/ +/g, " "))).toEqual([
    "1. No fault. n1 acknowledges 1 write.",
    " n1 acknowledges x = 1.",
    `2. ${step} n2 returns x = nil. <- expected 1`,
  ]);
});

test("steps and notes that repeat are said once", () => {
  const rounds = [1, 2, 3, 4].flatMap((i) => [
    [begin(`kill ${i}`, { nodes: ["n3"] }), write("n1", `a${i}`, i), end(`kill ${i}`)].flat(),
    write("n1", `b${i}`, i),
  ]);
  const holds = [1, 2, 3, 4].map(() => mark("held", { messages: 1 }));
  const run = recordRun([
    WALK,
    write("n1", "x", 1),
    ...rounds,
    isolate("partition 1", "n2"),
    holds,
    read("n2", "x", null),
  ]);
  expect(printSteps(run).map((line) => line.replaceAll(/ +/g, " ").trim())).toEqual([
    "1. No fault. n1 acknowledges x = 1.",
    "2. n3 killed. n1 acknowledges 1 write.",
    "3. All faults end. n1 acknowledges 1 write.",
    "… steps 2 to 3 again, 3 times",
    "10. n2 cut off. Links stop after 1 message (4 times).",
    "n2 returns x = nil. <- expected 1",
  ]);
});
