import { expect, test } from "vitest";
import type { Json } from "../../../checker/base/json.js";
import type { HistoryEvent } from "../../../checker/history/event.js";
import { pairEvents } from "../../../checker/history/pair.js";
import { judgeHistory } from "../../../checker/judge.js";
import { explainFindings, formatTrialTable } from "../../../src/result/diagnosis/diagnosis-text.js";
import { describeExample } from "../../../src/result/diagnosis/story-text.js";
import { diagnose } from "../../../src/result/diagnosis/violations.js";
import { tellFirst } from "./first-story.js";

type Events = readonly object[];

const call =
  (f: string) =>
  (node: string, key: string, value: Json): Events =>
    ["invoke", "ok"].map((type) => ({
      process: 0,
      type,
      f,
      key,
      node,
      value: f === "read" && type === "invoke" ? null : value,
    }));
const [read, write] = [call("read"), call("write")];

const NEMESIS = { process: "nemesis", type: "info" };
const mark = (f: string, value: Json): Events => [{ ...NEMESIS, phase: "run", f, value }];
const trial = (name: string): Events => mark("trial", { name });

const during = (f: string, fault: string, value: Json, inside: readonly Events[]): Events => [
  { ...NEMESIS, phase: "begin", f, fault, value },
  ...inside.flat(),
  { ...NEMESIS, phase: "end", f, fault, value: { effective: true } },
];
const hit = (f: string, id: string, nodes: string, ...inside: readonly Events[]) =>
  during(f, id, { nodes: nodes.split(",") }, inside);

function isolate(id: string, node: string, ...inside: readonly Events[]): Events {
  const others = ["n1", "n2", "n3"].filter((other) => other !== node);
  return during(
    "partition",
    id,
    { grudge: { [node]: others, ...Object.fromEntries(others.map((other) => [other, [node]])) } },
    inside,
  );
}

const explain = (...parts: readonly Events[]) =>
  explainAs({ expectedChecks: ["linearizable"] }, ...parts);

function explainAs(options: Parameters<typeof judgeHistory>[1], ...parts: readonly Events[]) {
  const history = pairEvents(
    parts.flat().map((event, index) => ({ ...event, index, time: index * 1e6 }) as HistoryEvent),
  );
  const verdict = judgeHistory(history, { ...options, allowUntested: true, statistics: false });
  const { violations, table } = diagnose({ history, verdict });
  const found = violations.map(({ violation }) => ({
    ...violation,
    example: [describeExample(violation), ...violation.steps].join(" "),
  }));
  return {
    found,
    printed: explainFindings(violations, 80).join("\n"),
    brief: tellFirst(violations, 80).join("\n"),
    table: formatTrialTable(table).join("\n"),
  };
}

const gone = (node: string, key: string): Events => [
  ...read(node, key, null),
  ...read(node, key, null),
];

test("the faults of the trial of a write and the read that missed it are named, and no earlier one", () => {
  const earlier = [
    trial("earlier"),
    hit("kill", "f0", "n1"),
    trial("later"),
    isolate("f1", "n1", write("n1", "x", 1)),
    read("n2", "x", 1),
  ];
  const { found } = explain(...earlier, hit("kill", "f2", "n1,n2,n3"), gone("n1", "x"));
  expect(found[0]!.example).toMatchInlineSnapshot(
    `"Client 0 read x = nil from n1 after client 0's write of 1 had completed. n1 cut off from n2 and n3 (trial "later"). All faults end. n1, n2 and n3 killed and restarted."`,
  );
});

test("of many faults none is blamed, and all are listed in their order", () => {
  const slow = during("delay", "f0", { links: [{ from: "n1", to: "n2" }] }, []);
  const outages = [hit("kill", "f1", "n1"), isolate("f2", "n1"), hit("pause", "f3", "n2")];
  const { found } = explain(write("n1", "x", 1), slow, ...outages, gone("n2", "x"));

  expect(found[0]!.example).toMatchInlineSnapshot(
    `"Client 0 read x = nil from n2 after client 0's write of 1 had completed. No fault. n1 killed and restarted, n1 cut off from n2 and n3 briefly, n2 paused, the delay at 0.002 s briefly."`,
  );
});

test("the terminal has every fault since the write, even those after which it was still read", () => {
  const kills = Array.from({ length: 30 }, (_, i) => hit("kill", `f${i}`, "n1"));
  const { brief } = explain(write("n1", "x", 1), ...kills, read("n2", "x", 1), gone("n2", "x"));
  expect(brief).toContain("n1 killed and restarted 30 times.");
});

test("the short text of a long story counts its earliest steps, and keeps those of the proof", () => {
  // In this order no series of kills comes three times in a row (Thue and Morse).
  const kills = Array.from({ length: 30 }, (_, i) =>
    hit("kill", `f${i}`, i.toString(2).split("1").length % 2 ? "n1" : "n3", read("n2", "y", null)),
  );
  const { brief, printed } = explain(write("n1", "x", 1), ...kills, gone("n2", "x"));

  expect(printed.match(/n\d killed/g)).toHaveLength(30);
  expect(brief).toMatch(
    /^ 1\. No fault\. +n1 acknowledges x = 1\.\n +\[open .*\n {2}… 17 more steps.*\n19\. /,
  );
  expect(brief).toMatch(/\n31\. n1 killed\.\n32\. All faults end\. +n2 returns x = nil\./);
});

test("a kill is not in effect for a write that was acknowledged after the restart", () => {
  const [invocation, completion] = write("n1", "x", 1);
  const { found } = explain([invocation!], hit("kill", "f1", "n1"), [completion!], gone("n1", "x"));
  expect(found[0]!.example).toMatchInlineSnapshot(
    `"Client 0 read x = nil from n1 after client 0's write of 1 had completed. No fault. n1 killed and restarted."`,
  );
});

test("a partition is not named for an element that was missing before it began", () => {
  const missing = call("read")("n1", "s", []);
  const options = { expectedChecks: ["set-full"], workload: { name: "set-full" } } as const;
  const { found } = explainAs(
    options,
    call("add")("n1", "s", 1),
    missing,
    isolate("f1", "n1"),
    missing,
  );
  expect(found.map(({ checker, steps }) => [checker, steps.join(" ")])).toEqual([
    ["set-full", expect.not.stringContaining("cut off")],
  ]);
});

test("an outage whose keys were taken over is named, although its node answered no request of the proof", () => {
  const tell = (evidence: object): string => {
    const outage = hit(
      "pause",
      "f1",
      "n3",
      mark("away", { fault: "f1", nodes: ["n3"], how: "paused" }),
      mark("keys", { served: [{ key: "p", node: "n2", ms: 1, index: 2, ...evidence }] }),
      lagging("x"),
      mark("back", { fault: "f1" }),
    );
    return explain(outage).brief;
  };

  expect(tell({ refusedMs: 0 })).toMatchInlineSnapshot(
    `
    "1. n3 paused.  n2 serves in place of n3.
                   n1 acknowledges x = 1.
                   [open for 1.0 ms, sent 3.0 ms after the fault of step 1]
                   n2 returns x = nil.  <- expected 1
                   [open for 1.0 ms, sent 5.0 ms after the fault of step 1]
    "
  `,
  );
  expect(tell({})).not.toContain("in place of");
});

test("a takeover appears once in the story, even if its node was both cut off and paused", () => {
  const pause = hit(
    "pause",
    "f2",
    "n3",
    mark("away", { fault: "f2", nodes: ["n3"], how: "paused" }),
    mark("keys", { served: [{ key: "p", node: "n2", ms: 1, index: 4, refusedMs: 0 }] }),
    lagging("x"),
    mark("back", { fault: "f2" }),
  );
  const away = mark("away", { fault: "f1", nodes: ["n3"], how: "cut off" });
  const { brief } = explain(isolate("f1", "n3", away, pause, mark("back", { fault: "f1" })));

  expect(brief.match(/n2 serves\s+in\s+place\s+of\s+n3/g)).toHaveLength(1);
});

test("a takeover in an earlier trial does not change a finding", () => {
  const explainAfter = (refusal: { refusedMs?: number }): string => {
    const outage = hit(
      "pause",
      "f1",
      "n3",
      mark("away", { fault: "f1", nodes: ["n3"], how: "paused" }),
      mark("keys", { served: [{ key: "p", node: "n2", ms: 1, index: 3, ...refusal }] }),
      mark("back", { fault: "f1" }),
    );
    return explain(mark("start", {}), trial("a"), outage, trial("b"), lagging("x")).printed;
  };
  expect(explainAfter({ refusedMs: 0 })).toBe(explainAfter({}));
});

const lagging = (key: string): Events =>
  [write("n1", key, 1), read("n2", key, null), read("n1", key, 1), read("n2", key, 1)].flat();

test("stale reads at followers are one finding, which comes before any fault and says that the leader was right", () => {
  const { found } = explain(mark("leader", "n1"), trial("no fault"), lagging("x"), lagging("y"));
  expect(found).toMatchObject([{ pattern: "stale read" }]);
  const { title, meaning, circumstances, holds } = found[0]!;
  expect({ title, meaning, circumstances, holds }).toMatchInlineSnapshot(`
    {
      "circumstances": "It affects 2 reads. It was first seen at 5.0 ms, before any fault. Only n2 returned old values.",
      "holds": "The 2 reads at n1 were linearizable.",
      "meaning": "Stale read (not linearizable): a read misses a write that had completed before it began.",
      "title": "reads returned old values",
    }
  `);
});

test("a race is said to come before any fault only if it did, since a fault may have lasting effects", () => {
  const cutOff = [trial("n2 isolated"), isolate("f1", "n2", lagging("x"))];
  const control = [trial("no fault"), lagging("y")];

  const [before] = explain(...control, ...cutOff).found;
  expect(before!.example).toMatchInlineSnapshot(
    `"Client 0 read y = nil from n2 after client 0's write of 1 had completed. No fault."`,
  );
  expect(before!.circumstances).toMatchInlineSnapshot(
    `"It affects 2 reads. It was first seen at 4.0 ms, before any fault. Only n2 returned old values."`,
  );

  const {
    found: [after],
    table,
  } = explain(...cutOff, ...control);
  expect(after!.steps.join(" ")).toContain('(trial "n2 isolated")');
  expect(table).toMatch(/n2 isolated +(1|no)\b.*\nno fault +(1|no)\b/);
  expect(after!.circumstances).toMatchInlineSnapshot(
    `"It affects 2 reads. It was first seen at 5.0 ms. Only n2 returned old values."`,
  );

  const [alone] = explain(
    ...cutOff,
    trial("no fault"),
    write("n1", "y", 1),
    read("n2", "y", 1),
  ).found;
  expect(alone!.example).toMatchInlineSnapshot(
    `"Client 0 read x = nil from n2 after client 0's write of 1 had completed. n2 cut off from n1 and n3 (trial "n2 isolated")."`,
  );
  expect(alone!.circumstances).not.toMatch(/any fault|no fault/);
});

test("a proof that spans several trials is described from the first of them, with the faults of all", () => {
  const [acquire, release] = ["acquire", "release"].map(
    (f) => (owner: number) =>
      ["invoke", "ok"].map((type) => {
        const value = f === "acquire" && type === "ok" ? null : { owner, leaseMs: 1000 };
        return { process: owner, type, f, key: "x", node: "n1", value };
      }),
  );
  const tell = (...parts: readonly Events[]) => {
    const [found] = explainAs(
      { workload: { name: "lock" }, expectedChecks: ["lock"] },
      ...parts,
    ).found;
    return `${found!.example} ${found!.circumstances}`;
  };
  const overlap = [trial("n1 down"), hit("kill", "f1", "n1"), acquire!(1), acquire!(2)];
  const later = [trial("n1 paused"), hit("pause", "f2", "n1")];
  expect(tell(...overlap, release!(1), ...later)).toMatchInlineSnapshot(
    `"Client 2 on n1 acquired the lock x while client 1 on n1 still held it: only 3 ms of its lease of 1000 ms had passed. n1 killed and restarted (trial "n1 down"). It was seen at 8.0 ms."`,
  );
  expect(tell(...overlap, ...later, release!(1))).toMatchInlineSnapshot(
    `"Client 2 on n1 acquired the lock x while client 1 on n1 still held it: only 3 ms of its lease of 1000 ms had passed. n1 killed and restarted (trial "n1 down"). n1 paused (trial "n1 paused"). "`,
  );
});

test("a transaction that misses a write from many faults ago names the faults of all trials in between", () => {
  const txn = (sent: Json, answer: Json): Events =>
    [sent, answer].map((value, i) => ({
      process: 0,
      type: i === 0 ? "invoke" : "ok",
      f: "txn",
      node: "n1",
      value,
    }));
  const [written, missed] = [
    txn([["w", "x", 1]], [["w", "x", 1]]),
    txn([["r", "x", null]], [["r", "x", null]]),
  ];
  const crashes = ["f1", "f2", "f3"].flatMap((id) => [trial("n1 down"), hit("kill", id, "n1")]);
  const options = {
    workload: { name: "rw-register", consistency: ["strict-serializable"] },
    expectedChecks: ["isolation"],
  } as const;
  const { found } = explainAs(
    options,
    trial("no fault"),
    written,
    ...crashes,
    trial("n1 paused"),
    hit("pause", "f4", "n1"),
    missed,
  );
  expect(found).toHaveLength(1);
  expect(found[0]!.example).toMatchInlineSnapshot(
    `"Client 0 read key x without 1, which it had written itself in an earlier transaction. No fault. n1 killed and restarted 3 times, n1 paused (trial "n1 paused")."`,
  );
});

test("a loss comes before stale reads, and counts for the trial that acknowledged the write", () => {
  const dumps = ["n1", "n2"].map((node) =>
    ["invoke", "ok"].map((type) => ({
      process: 9,
      type,
      f: "dump",
      node,
      value: type === "ok" ? { x: [1] } : null,
    })),
  );
  const { found, table } = explain(
    mark("start", { hasRegisters: true }),
    trial("no fault"),
    lagging("x"),
    write("n1", "z", 1),
    trial("all killed"),
    hit("kill", "f1", "n1,n2"),
    gone("n1", "z"),
    mark("final", null),
    ...dumps,
    mark("replicas", { outcome: "stalled", nodes: ["n1", "n2"] }),
  );

  expect(found.map(({ pattern }) => pattern)).toEqual(["lost write", "stale read"]);
  expect(found[0]!.steps.at(-1)).toContain('(trial "all killed")');
  expect(found.map(({ circumstances }) => circumstances)).toMatchInlineSnapshot(`
    [
      "It affects 1 write. It was first seen at 16 ms.",
      "It affects 3 reads. It was seen at 5.0 ms, before any fault.",
    ]
  `);
  expect(table).toMatch(/lost writes.*\nno fault +1 +1 .*\nall killed +2 +none /);
});

/** Ends a run with a comparison in which n1 and n2 have these values of x. */
const endWith = (source: string, ...values: readonly number[]): Events => [
  ...mark("final", null),
  ...values.flatMap((x, i) =>
    ["invoke", "ok"].map((type) => ({
      process: 1e9,
      type,
      f: "dump",
      node: `n${i + 1}`,
      value: type === "ok" ? { x: [x] } : null,
    })),
  ),
  ...mark("replicas", { outcome: "stalled", nodes: ["n1", "n2"], source }),
];
const TWO_WRITES = [
  mark("start", { hasRegisters: true }),
  write("n1", "x", 1),
  write("n1", "x", 2),
];

test("a lost write that no client missed is shown with what was read back", () => {
  const { printed } = explainAs(
    { expectedChecks: ["durable"] },
    ...TWO_WRITES,
    hit("kill", "f1", "n1"),
    endWith("reads", 1, 1),
  );
  expect(printed).toMatchInlineSnapshot(`
    "The final check read x = 1 from n1 after client 0's write of 2 had completed.
    The last reads after the trial found neither that write nor a later one.

    1. No fault.                 n1 acknowledges x = 1.
                                 [open for 1.0 ms, sent 4.0 ms before the fault of
                                 step 2]
                                 n1 acknowledges x = 2.
                                 [open for 1.0 ms, sent 2.0 ms before the fault of
                                 step 2]
    2. n1 killed and restarted.  n1 returns x = 1.  <- expected 2

    client 0     |-write 1-||-write 2-|
    final check                        |-read -> 1-|
    event        1         2          4            9

    Lost write: a write that the database confirmed is gone. It affects 1 write. It
    was first seen at 12 ms.
    "
  `);
});

test("a loss names the fault that took the last copy, although an earlier read missed the write", () => {
  const [, ...comparison] = endWith("reads", 1, 2);
  const { found } = explain(
    ...TWO_WRITES,
    hit("kill", "f1", "n1"),
    read("n1", "x", 1),
    mark("read-back", null),
    comparison,
    hit("kill", "f2", "n2"),
    read("n2", "x", 1),
    endWith("reads", 1, 1),
  );
  expect(found[0]!.pattern).toBe("lost write");
  expect(found[0]!.example).toMatch(/x = 1 from n2 .*n1 killed.*n2 killed/);
});

test.each([
  ["dump", "The replicas still disagree"],
  ["reads", "The nodes still disagree"],
])("a comparison by %s says: %s", (source, words) => {
  const { printed } = explainAs(
    { expectedChecks: ["converges"] },
    ...TWO_WRITES,
    endWith(source, 1, 2),
  );
  expect(printed).toContain(words);
});
