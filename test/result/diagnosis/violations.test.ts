import { expect, test } from "vitest";
import type { Json } from "../../../checker/history/event.js";
import type { History, Operation } from "../../../checker/history/operation.js";
import { readHistory } from "../../../checker/history/reader.js";
import { judgeHistory } from "../../../checker/judge.js";
import { sentenceText } from "../../../checker/sentence.js";
import type { RecordedMessage } from "../../../src/core/message.js";
import { diagnose } from "../../../src/result/diagnosis/violations.js";
import { renderReportParts } from "../../../src/result/report/render.js";
import type { ReportInput } from "../../../src/result/report/report-input.js";
import { describeReferenceStore } from "../../../src/store/reference/reference.js";
import type { ProtocolConfig } from "../../../src/store/reference/server/protocol/wire.js";
import { CONFIG } from "../report/sample-runs.js";
import { brokenRun } from "../report/transactions.js";
import { WORKLOADS } from "../report/workloads.js";

function configWith(protocol: ProtocolConfig): typeof CONFIG {
  const nodes = ["n1", "n2", "n3"];
  return {
    ...CONFIG,
    nodes,
    database: describeReferenceStore({ nodes, protocol, fsync: false, given: {} }),
  };
}

const PROTOCOL = {
  mode: "leader",
  leader: "n1",
  writeQuorum: 0,
  readFrom: "any",
  readQuorum: 1,
  replicationDelayMs: null,
  quorumTimeoutMs: 500,
} as const;

const MS = 1e6;

/** A successful operation. Times are in ms. */
type Call = readonly [
  client: number,
  node: string,
  f: string,
  value: Json,
  from: number,
  to: number,
];

/** Creates a history of calls, which are in the order of their invocations. */
const historyOf = (calls: readonly Call[], faults: History["faults"] = []): History => {
  const times = calls.flatMap(([, , , , from, to]) => [from, to]).sort((a, b) => a - b);
  const operations = calls.map(([process, node, f, value, from, to]): Operation => {
    const common = { process, node, f, key: "x", type: "ok", error: null, siblings: null } as const;
    const [invoked, completed] = [times.indexOf(from), times.indexOf(to)];
    const values = f === "read" ? { value: null, result: value } : { value, result: value };
    return {
      ...common,
      ...values,
      invoked,
      completed,
      invokedTime: from * MS,
      completedTime: to * MS,
    };
  });
  return { operations, faults, events: times.length };
};

const inputOf = (history: History, messages: readonly RecordedMessage[] = []): ReportInput => {
  const options = {
    expectedChecks: ["linearizable"],
    plannedFaults: [],
    allowUntested: true,
    convergenceTimeoutMs: 0,
  } as const;
  return {
    config: configWith(PROTOCOL),
    history,
    verdict: judgeHistory(history, options),
    messages,
    title: "",
  };
};

const describeViolations = (input: ReportInput) => diagnose(input).violations;

const describe = (input: ReportInput): readonly (readonly [string, string, string])[] =>
  describeViolations(input).map(({ violation: { pattern, what, why } }) => [
    pattern,
    sentenceText(what).replaceAll("\u00a0", " "),
    sentenceText(why).replaceAll("\u00a0", " "),
  ]);

const listSteps = (input: ReportInput): string =>
  describeViolations(input)[0]!.violation.steps.join(" ");

const partition = (
  phase: "begin" | "end",
  ms: number,
  grudge: Json,
): History["faults"][number] => ({
  index: 1.5,
  time: ms * MS,
  process: "nemesis",
  type: "info",
  f: "partition",
  phase,
  fault: "f1",
  value: { grudge },
});
const CUT = [partition("begin", 5, { n3: ["n1"] }), { ...partition("end", 900, null), index: 101 }];

const STALE: readonly Call[] = [
  [1, "n1", "write", 4, 0, 2],
  [1, "n1", "write", 1, 10, 12],
  [8, "n3", "read", 4, 20, 22],
];
const message = (
  from: string,
  to: string,
  sent: number,
  arrived: number,
  text: object,
): RecordedMessage => ({
  from,
  to,
  sent: sent * MS,
  arrived: arrived * MS,
  connection: 1,
  operation: "operation" in text ? (text.operation as number) : null,
  bytes: 10,
  text: JSON.stringify(text),
});
const REQUEST = message("clients", "n1", 10.5, 10.5, {
  id: 1,
  operation: 2,
  op: "write",
  key: "x",
  value: 1,
});
const held = (to: string): RecordedMessage =>
  message("n1", to, 11, 900, { kind: "replicate", entries: [{ key: "x", version: 2, value: 1 }] });

test("a stale read names the reader, the writer, and the partition that held the message", () => {
  const input = inputOf(historyOf(STALE, CUT), [REQUEST, held("n3")]);
  expect(describe(input)).toMatchInlineSnapshot(`
    [
      [
        "stale read",
        "Client 8 read x = 4 from n3 after client 1's write of 1 had completed.",
        "n3 had not received that write: the partition at 0.005 s held its replication message for 889 ms.",
      ],
    ]
  `);
  const [first] = describeViolations(input);
  expect(first?.violation).toMatchObject({
    key: "x",
    operations: [0, 2, 4],
    observed: { operation: 4, client: 8, node: "n3", value: 4 },
    missed: { operation: 2, client: 1, node: "n1", value: 1 },
    delivery: {
      from: "n1",
      to: "n3",
      sent: 11 * MS,
      arrived: 900 * MS,
      fault: { id: "f1", kind: "partition" },
    },
  });
  expect(first?.picture.kind).toBe("path");
});

test("without that message, the report only names the fault", () => {
  for (const messages of [[], [REQUEST], [held("n3")], [REQUEST, held("n2")]]) {
    const input = inputOf(historyOf(STALE, CUT), messages);
    expect(describe(input)[0]![2]).toBe("");
    expect(listSteps(input)).toContain("n1 cannot send to n3");
  }
});

test("a concurrent write of the same value makes the message ambiguous", () => {
  const concurrent: Call = [5, "n1", "write", 1, 9, 13];
  const history = historyOf([STALE[0]!, concurrent, ...STALE.slice(1)], CUT);
  const messages = [REQUEST, held("n3")].map((each) =>
    each.operation === null ? each : { ...each, operation: 3 },
  );
  expect(describeViolations(inputOf(history, messages))[0]?.violation.delivery).toBeNull();
});

const kill = (phase: "begin" | "end", index: number, value: Json): History["faults"][number] => ({
  ...partition(phase, 0, null),
  f: "kill",
  fault: "f2",
  index,
  value,
});

test("a kill that made the node miss writes is named, and a partition without effect is not blamed", () => {
  const idle = [CUT[0]!, { ...CUT[1]!, value: { effective: false } }];
  const calls = [...STALE, [2, "n1", "read", 1, 30, 32]] as const;
  const killed = [kill("begin", 1.6, { nodes: ["n3"] }), kill("end", 3.5, { effective: true })];
  expect(listSteps(inputOf(historyOf(calls, idle)))).toContain("to n3 (without effect)");
  expect(listSteps(inputOf(historyOf(calls, [...idle, ...killed])))).toContain("n3 killed");
  const both = killed.with(0, kill("begin", 1.6, { nodes: ["n2", "n3"] }));
  expect(listSteps(inputOf(historyOf(calls, both)))).toContain("n2 and n3 killed");
});

test("a write that a node still lacks when the run is cut short is not called lost", () => {
  const history = historyOf([
    [1, "n1", "write", 1, 0, 2],
    [2, "n3", "read", null, 4, 6],
    [2, "n3", "read", null, 8, 9],
  ]);
  const name = (...events: readonly string[]) => {
    const common = { process: "nemesis", type: "info", phase: "run" } as const;
    const run = events.map((f, i) => ({
      ...common,
      f,
      index: 6 * i,
      time: 10 * i * MS,
      value: null,
    }));
    return describe(inputOf({ ...history, run })).map(([pattern]) => pattern);
  };
  expect(name("start")).toEqual(["stale read"]);
});

test("the path of a value is not drawn if its earlier write went to another node", () => {
  const history = historyOf([[1, "n2", "write", 4, 0, 2], ...STALE.slice(1)], CUT);
  const [first] = describeViolations(inputOf(history, [REQUEST, held("n3")]));
  expect([first?.violation.delivery?.from, first?.picture.kind]).toEqual(["n1", "intervals"]);
});

test("a message is not blamed if another one brought the write in time", () => {
  const relayed = { ...held("n3"), from: "n2", sent: 13 * MS, arrived: 14 * MS };
  const [first] = describeViolations(
    inputOf(historyOf(STALE, CUT), [REQUEST, held("n3"), relayed]),
  );
  expect(first?.violation.delivery).toBeNull();
});

test("two compare-and-sets that both succeeded are no stale read", () => {
  const input = inputOf(
    historyOf([
      [1, "n1", "write", 2, 0, 1],
      [3, "n1", "cas", [2, 0], 2, 5],
      [4, "n2", "cas", [2, 2], 3, 4],
      [3, "n1", "read", 2, 6, 7],
    ]),
  );
  expect(describe(input)[0]?.slice(0, 2)).toMatchInlineSnapshot(`
    [
      "no order",
      "Key x: client 3 read 2 after client 3's cas from 2 to 0 had overwritten 2.",
    ]
  `);
  expect(describeViolations(input)[0]?.violation.operations).toEqual([0, 2, 6]);
});

test("a read that is stale unless an update was lost is no second defect beside stale reads", () => {
  const history = historyOf([
    [1, "n1", "write", 2, 0, 1],
    [3, "n1", "write", 0, 2, 5],
    [4, "n1", "cas", [2, 2], 3, 4],
    [3, "n2", "read", 2, 6, 7],
  ]);
  const other = historyOf([...STALE, [2, "n1", "read", 1, 30, 32]]).operations.map((op) => ({
    ...op,
    key: "y",
    invoked: op.invoked + 100,
    completed: op.completed! + 100,
  }));
  const both = { ...history, operations: [...history.operations, ...other], events: 200 };
  expect(describe(inputOf(both)).map(([pattern]) => pattern)).toEqual(["stale read"]);
});

test("of two writes that overlap, neither is called the older one", () => {
  const history = historyOf([
    [1, "n1", "write", 1, 0, 3],
    [2, "n2", "write", 2, 1, 4],
    [3, "n1", "read", 1, 5, 6],
    [3, "n2", "read", 2, 7, 8],
  ]);
  expect(describe(inputOf(history))[0]?.[0]).toBe("conflicting reads");
});

test("a key is also given by its name in the database", () => {
  const input = inputOf(historyOf(STALE));
  const config = { ...CONFIG, database: { ...CONFIG.database, keyPrefix: "kvtest1" } };
  const [found] = describeViolations({ ...input, config });
  expect(found!.violation.circumstances).toMatchInlineSnapshot(
    `"It affects 1 read. The database's name for key x is kvtest1x."`,
  );
});

/** Each line is an event: the client, its type, and the micro-operations. */
function checkTransactions(
  level: string,
  ...events: readonly (readonly [number, string, Json])[]
): ReportInput {
  const lines = events.map(([process, type, value]) =>
    JSON.stringify({ process, type, f: "txn", value }),
  );
  const read = readHistory(lines.join("\n"));
  if (!read.ok) throw new Error(JSON.stringify(read.problems));
  const workload = { name: "rw-register", consistency: [level] } as const;
  const verdict = judgeHistory(read.history, {
    expectedChecks: ["isolation"],
    workload,
    allowUntested: true,
  });
  return { config: null, history: read.history, verdict, title: "" };
}

const describeTransactions = (...args: Parameters<typeof checkTransactions>) =>
  describe(checkTransactions(...args))[0]?.slice(0, 2);

const alone = (client: number, ...steps: readonly Json[]) =>
  [
    [client, "invoke", steps],
    [client, "ok", steps],
  ] as const;

test("a lost update of a deleted key is called a lost update", () => {
  const [one, other] = [2, 3].map((value) => alone(value, ["r", "x", null], ["w", "x", value]));
  const before = [...alone(0, ["w", "x", 1]), ...alone(0, ["w", "x", null])];
  expect(
    describeTransactions("strict-serializable", ...before, one![0], other![0], one![1], other![1]),
  ).toMatchInlineSnapshot(`
    [
      "lost update",
      "Client 2 and client 3 ran overlapping transactions, and each missed a write of the other.",
    ]
  `);
});

test("the steps of a history without times are in the order of its events", () => {
  const [one, other] = [2, 3].map((value) => alone(value, ["r", "x", null], ["w", "x", value]));
  const { body } = renderReportParts(
    checkTransactions("serializable", one![0], other![0], other![1], one![1]),
  );
  expect(
    [...body.markup.matchAll(/<time>(#\d)<.*?(begins|commits)/g)].map(
      ([, at, what]) => `${at} ${what}`,
    ),
  ).toEqual(["#0 begins", "#1 begins", "#2 commits", "#3 commits"]);
});

test("a predicate write skew is drawn with its scans as reads", () => {
  const [one, other] = ["a", "b"].map((key, client) =>
    alone(client, ["scan", ["a", "c"], {}], ["w", key, 1]),
  );
  const input = checkTransactions("serializable", one![0], other![0], other![1], one![1]);
  expect(describe(input)[0]?.[0]).toBe("predicate write skew");
  const { markup } = renderReportParts(input).body;
  for (const text of ["scan a..c → none", "misses the row", "scans a..c and writes 1 to a."]) {
    expect(markup).toContain(text);
  }
});

test("transactions that ran one after the other are not said to overlap", () => {
  const events = [
    ...alone(1, ["r", "x", null], ["w", "y", 1]),
    ...alone(2, ["r", "y", null], ["w", "x", 1]),
  ];
  expect(describeTransactions("serializable", ...events)?.[1]).toMatchInlineSnapshot(
    `"Client 1 and client 2 ran two transactions, and each missed a write of the other."`,
  );
});

test("a transaction that missed a write in progress is no stale read", () => {
  const [begin, end] = alone(0, ["w", "x", 1]);
  const reads = [...alone(1, ["r", "x", 1]), ...alone(2, ["r", "x", null])];
  expect(describeTransactions("strict-serializable", begin, ...reads, end)?.[0]).toBe(
    "new-old inversion",
  );
});

test("the description of write skew names the clients and the writes that they missed", () => {
  const [[pattern, what, why] = []] = describe(brokenRun("G2-item"));
  expect(pattern).toBe("write skew");
  expect(what).toMatchInlineSnapshot(
    `"Client 1 and client 2 ran overlapping transactions, and each missed a write of the other."`,
  );
  expect(why).toMatchInlineSnapshot(
    `"Client 1 read key y without 2, which client 2 wrote; client 2 read key x without 2, which client 1 wrote."`,
  );
});

for (const [name, input] of Object.entries(WORKLOADS)) {
  test(`${name}: a violation has a sentence and at most eight operations`, () => {
    const found = describeViolations(input());
    expect(found.length).toBeGreaterThan(0);
    for (const { violation } of found) {
      expect(sentenceText(violation.what)).toMatch(/^\P{Ll}.*\.$/su);
      expect(violation.operations.length).toBeLessThanOrEqual(8);
    }
  });
}
