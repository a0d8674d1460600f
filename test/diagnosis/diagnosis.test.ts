import { expect, test } from "vitest";
import type { Json } from "../../checker/base/json.js";
import type { HistoryEvent } from "../../checker/history/event.js";
import { pairEvents } from "../../checker/history/pair.js";
import { judgeHistory } from "../../checker/judge.js";
import { describeExample, formatTrialTable } from "../../src/diagnosis/diagnosis-text.js";
import { diagnose } from "../../src/diagnosis/violations.js";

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

const explain = (...parts: readonly Events[]) => explainAs({ claims: ["linearizable"] }, ...parts);

function explainAs(options: Parameters<typeof judgeHistory>[1], ...parts: readonly Events[]) {
  const history = pairEvents(
    parts.flat().map((event, index) => ({ ...event, index, time: index * 1e6 }) as HistoryEvent),
  );
  const verdict = judgeHistory(history, { ...options, allowVacuous: true, statistics: false });
  const { violations, table } = diagnose({ history, verdict });
  const found = violations.map(({ violation }) => ({
    ...violation,
    example: describeExample(violation),
  }));
  return { found, table: formatTrialTable(table).join("\n") };
}

const gone = (node: string, key: string): Events => [
  ...read(node, key, null),
  ...read(node, key, null),
];

test("a lost write names the partition in which it was acknowledged, and not a later one", () => {
  const { found } = explain(
    isolate("f1", "n1", write("n1", "x", 1), read("n1", "x", 1)),
    isolate("f2", "n3"),
    gone("n1", "x"),
  );
  expect(found).toMatchObject([{ title: "acknowledged writes seem to be lost" }]);
  expect(found[0]!.example).toMatch(
    /write\. The partition at 0\.000 s had cut off n1 when it acknowledged that write\.$/,
  );
});

test("a write that another node had returned was not lost to the partition, but to the kill after that", () => {
  const earlier = [
    hit("kill", "f0", "n1"),
    isolate("f1", "n1", write("n1", "x", 1)),
    read("n2", "x", 1),
  ];
  const { found } = explain(...earlier, hit("kill", "f2", "n1,n2,n3"), gone("n1", "x"));
  expect(found[0]!.example).toMatch(
    /write\. The kill at 0\.008 s stopped n1 and 2 other nodes in between\.$/,
  );
});

test("of many faults none is blamed, but the outages are listed", () => {
  const slow = during("delay", "f0", { links: [{ from: "n1", to: "n2" }] }, []);
  const outages = [hit("kill", "f1", "n1"), isolate("f2", "n1"), hit("pause", "f3", "n2")];
  const { found } = explain(write("n1", "x", 1), slow, ...outages, gone("n2", "x"));

  expect(found[0]!.example).toMatch(
    /Several faults hit these nodes in that time: the kill at 0\.004 s, the partition at 0\.006 s, the pause at 0\.008 s and 1 more\.$/,
  );
});

test("a kill is not named for a write that was acknowledged after the restart", () => {
  const [invocation, completion] = write("n1", "x", 1);
  const { found } = explain([invocation!], hit("kill", "f1", "n1"), [completion!], gone("n1", "x"));
  expect(found[0]!.example).toMatch(/had completed\. No later read returned that write\.$/);
});

test("a partition is not named for an element that was missing before it began", () => {
  const missing = call("read")("n1", "s", []);
  const options = { claims: ["set-full"], workload: { name: "set-full" } } as const;
  const { found } = explainAs(
    options,
    call("add")("n1", "s", 1),
    missing,
    isolate("f1", "n1"),
    missing,
  );
  expect(found.map(({ checker, why }) => [checker, why])).toEqual([["set-full", []]]);
});

test("a fault that touched no node that took part is not named, unless it touched the leader", () => {
  const stale = hit(
    "pause",
    "f1",
    "n3",
    write("n1", "x", 1),
    read("n2", "x", null),
    read("n2", "x", 1),
  );
  expect(explain(stale).found[0]!.example).toBe(
    "Client 0 read x = nil from n2 after client 0's write of 1 had completed.",
  );
  expect(explain(mark("leader", "n3"), stale).found[0]!.example).toContain(
    "This happened during the pause at 0.001 s, which hit the leader n3.",
  );
});

test("an outage whose keys were taken over is named, although its node answered no request of the proof", () => {
  const tell = (served: string): string => {
    const outage = hit(
      "pause",
      "f1",
      "n3",
      mark("away", { fault: "f1", nodes: ["n3"], how: "paused" }),
      mark("keys", { [served]: [{ key: "p", node: "n2", ms: 1, index: 2 }] }),
      lagging("x"),
      mark("back", { fault: "f1" }),
    );
    const [found] = explain(outage).found;
    return `${found!.example} ${found!.circumstances}`;
  };

  expect(tell("takenOver")).toMatch(
    /which hit n3\..* follows a takeover from n3 \(paused at 1\.0\sms\)/,
  );
  expect(tell("atOnce")).not.toContain("n3");
});

const lagging = (key: string): Events =>
  [write("n1", key, 1), read("n2", key, null), read("n1", key, 1), read("n2", key, 1)].flat();
const crash = [
  trial("all nodes killed"),
  write("n1", "z", 1),
  hit("kill", "f1", "n1,n2,n3"),
  gone("n1", "z"),
  read("n2", "z", null),
];

test("stale reads at followers are one finding, which comes before any fault and says that the leader was right", () => {
  const { found } = explain(mark("leader", "n1"), trial("no fault"), lagging("x"), lagging("y"));
  expect(found).toMatchObject([
    {
      title: "reads returned old values",
      meaning:
        "Stale read (not linearizable): a read misses a write that had completed before it began.",
      circumstances:
        "It affects 2 reads. It was first seen before any fault. Only followers returned old values.",
      holds: "The 2 reads at the leader were linearizable.",
    },
  ]);
});

test("a race is said to come before any fault only if it did, since a fault may have lasting effects", () => {
  const cutOff = [trial("n2 isolated"), isolate("f1", "n2", lagging("x"))];
  const control = [trial("no fault"), lagging("y")];

  const [before] = explain(...control, ...cutOff).found;
  expect(before!.example).toBe(
    "Client 0 read y = nil from n2 after client 0's write of 1 had completed.",
  );
  expect(before!.circumstances).toContain("It was first seen before any fault.");

  const [after] = explain(...cutOff, ...control).found;
  expect(after!.circumstances).toContain('First in the trial "n2 isolated", later in "no fault".');

  const [alone] = explain(
    ...cutOff,
    trial("no fault"),
    write("n1", "y", 1),
    read("n2", "y", 1),
  ).found;
  expect(alone!.example).toContain('This happened during the partition "n2 isolated"');
  expect(alone!.circumstances).not.toMatch(/any fault|no fault/);
});

test("a stale read after a partition has healed is mentioned, but does not show that it needs no fault", () => {
  const [found] = explain(
    trial("n2 isolated"),
    isolate("f1", "n2", lagging("x")),
    lagging("y"),
    trial("other"),
  ).found;
  expect(found!.circumstances).toContain(
    'Only in the trial "n2 isolated". It was also seen after a fault had ended.',
  );
});

test("lost writes come before stale reads, and the table shows where each was", () => {
  const quiet = [
    trial("n3 paused"),
    hit("pause", "f2", "n3", write("n1", "w", 1), read("n2", "w", 1)),
  ];
  const { found, table } = explain(
    mark("leader", "n1"),
    trial("no fault"),
    lagging("x"),
    ...crash,
    ...quiet,
  );
  expect(found.map(({ pattern, circumstances }) => [pattern, circumstances])).toEqual([
    ["lost write", 'Seen in the trial "all nodes killed".'],
    ["stale read", expect.stringContaining("It was first seen before any fault.")],
  ]);
  expect(table).toBe(`trial             stale reads      lost writes
no fault          1, at followers  ?
all nodes killed  3                suspected
n3 paused         none             ?
? not decided for this trial
`);
});

test("a proof that spans several trials blames none of them, and no fault", () => {
  const [acquire, release] = ["acquire", "release"].map(
    (f) => (owner: number) =>
      ["invoke", "ok"].map((type) => {
        const value = f === "acquire" && type === "ok" ? null : { owner, leaseMs: 1000 };
        return { process: owner, type, f, key: "x", node: "n1", value };
      }),
  );
  const tell = (...parts: readonly Events[]) => {
    const [found] = explainAs({ workload: { name: "lock" }, claims: ["lock"] }, ...parts).found;
    return `${found!.example} ${found!.circumstances}`;
  };
  const overlap = [trial("n1 down"), hit("kill", "f1", "n1"), acquire!(1), acquire!(2)];
  const later = [trial("n1 paused"), hit("pause", "f2", "n1")];
  expect(tell(...overlap, release!(1), ...later)).toContain('Seen in the trial "n1 down"');
  expect(tell(...overlap, ...later, release!(1))).not.toMatch(/trial|Pause|Kill/);
});

test("a transaction that misses a write from many faults ago does not blame the trial in which it ran", () => {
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
    claims: ["isolation"],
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
  expect(found[0]!.circumstances).not.toContain("trial");
});

test("the reads that miss a lost write are no second finding", () => {
  expect(explain(trial("no fault"), ...crash).found.map(({ pattern }) => pattern)).toEqual([
    "lost write",
  ]);
});
