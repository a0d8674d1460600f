import { expect, test } from "vitest";
import { toCheckerName } from "../../checker/checker-names.js";
import type { MeasuredRun } from "../../src/batch/sweep/figures.js";
import { resolveSettings } from "../../src/batch/sweep/plan-sweep.js";
import { recommendSetting } from "../../src/batch/sweep/recommendation.js";
import { chooseWalks } from "../../src/batch/sweep/run-tasks.js";
import type { Setting } from "../../src/batch/sweep/settings.js";
import { summarizeSweep } from "../../src/batch/sweep/summary.js";
import { renderSweep } from "../../src/batch/sweep/sweep-page.js";
import {
  describeSweep,
  formatSweepTable,
  tabulateSweep,
} from "../../src/batch/sweep/sweep-text.js";
import { loadDatabase, requireDatabase } from "../../src/config/load.js";
import type { Guarantees } from "../../src/core/guarantees.js";
import type { TestSource } from "../../src/core/resolved-test.js";
import type { Score } from "../../src/diagnosis/scorecard.js";
import { longTest } from "../support/long-tests.js";
import { linesWith } from "../support/wording.js";

interface Row {
  readonly setting: Setting;
  readonly ms: number;
  readonly stale?: number;
  /** Null: not measured. */
  readonly lost?: number | null;
  /** The trials in which its writes stop. */
  readonly stops?: readonly string[];
  readonly trials?: readonly string[];
  /** Further rows of its scorecard. */
  readonly scores?: readonly Score[];
  readonly run?: Partial<MeasuredRun>;
  /** Its run ended with this error. */
  readonly error?: string;
  /** It has the walks of the row with this index. */
  readonly refutes?: number;
  /** Its run has not ended yet. */
  readonly isMissing?: boolean;
}

function countFindings(name: string, count: number | null): Score {
  const row = { name, detail: "", isExpected: false };
  if (count === null) {
    return { ...row, status: "unknown", answer: "?", detail: "no key was read back" };
  }
  if (count === 0) {
    return { ...row, status: "valid", answer: "none", count, among: count, total: 1000 };
  }
  return { ...row, status: "invalid", answer: String(count), count, among: count, total: 1000 };
}

const expectThat = (name: string, holds: boolean, detail = ""): Score => ({
  name,
  checker: toCheckerName(name),
  status: holds ? "valid" : "invalid",
  answer: holds ? "yes" : "no",
  detail,
  isExpected: true,
});

const REFERENCE_SOURCE = await requireDatabase();

function plan(source: TestSource, setting: Setting) {
  const problems: string[] = [];
  const one = { fixed: {}, settings: [setting], seed: 1 };
  const [described] = resolveSettings(new Map([["reference", source]]), one, problems);
  expect(problems).toEqual([]);
  return { ...described!, database: "store" };
}

const TRIALS = ["n1 down", "n2 down", "n1 isolated", "majority lost"];

function kindOf(
  ms: number,
  stops: readonly string[] = [],
  trials: readonly string[] = TRIALS,
): MeasuredRun["read"] {
  const value = { ms, isLowerBound: false, hasFewSamples: false };
  const latency = { samples: 1000, p50: value, p99: value };
  return {
    ok: 1000,
    throughput: 100,
    latency,
    trials: trials.map((name) => ({
      name,
      family: name.replace(/^(n\d|leader)/, "one node"),
      hasRoles: name.startsWith("leader"),
      longestOutageMs: stops.includes(name) ? 1500 : 0,
      hasStopped: stops.includes(name),
    })),
    sent: 1,
  };
}

/** One run of 1,000 reads and 1,000 writes for each row. */
function sweep(fixed: Setting, rows: readonly Row[], source = REFERENCE_SOURCE) {
  const settings = rows.map(({ setting }) => setting);
  const described = settings.map((setting) => plan(source, { ...fixed, ...setting }));
  const runs = rows.map(
    ({ ms, stale = 0, lost = 0, stops, trials, scores = [], run }, i): MeasuredRun => ({
      reached: null,
      status: "valid",
      scorecard: [
        countFindings("stale reads", stale),
        countFindings("lost writes", lost),
        ...scores,
      ],
      problem: null,
      faults: described[i]!.config.nemesis.faults.length,
      read: kindOf(1, [], trials),
      write: kindOf(ms, stops, trials),
      config: described[i]!.config,
      setting: i,
      repeat: 0,
      dir: `run-${i}`,
      ...run,
    }),
  );
  const about = {
    format: 1,
    id: "",
    version: "",
    startedAt: "",
    command: "",
    axes: [],
    repeat: 1,
    seed: 1,
  } as const;
  const ended = rows.map(({ error }, i) =>
    error === undefined ? runs[i]! : { setting: i, error },
  );
  const refutes = rows.map((row) => row.refutes ?? null);
  const summary = summarizeSweep(
    { ...about, fixed, settings, refutes },
    described,
    ended.filter((_, i) => !rows[i]!.isMissing),
  );
  const recommendation = recommendSetting(summary);
  const text = [`${recommendation.title}.`, ...recommendation.sentences]
    .join(" ")
    .replaceAll("\u00a0", " ");
  const states = summary.settings.map(({ properties }) =>
    properties.map(({ state }) => state).join(", "),
  );
  const table = formatSweepTable(summary, 100).join("\n").replaceAll("\u00a0", " ");
  return { ...summary, recommendation, text, states, table };
}

const QUORUM = { mode: "quorum", nodes: "3", nemesis: "kill" };
const quorums = (r: number, w: number): Setting => ({
  readQuorum: String(r),
  writeQuorum: String(w),
});

test("quorums that do not overlap are not recommended, although no stale read was seen", () => {
  const { text, states, table } = sweep(QUORUM, [
    { setting: quorums(1, 1), ms: 2, stale: 158 },
    { setting: quorums(2, 1), ms: 2 },
    { setting: quorums(3, 1), ms: 2 },
    { setting: quorums(2, 2), ms: 6, stops: ["majority lost"] },
    { setting: quorums(1, 3), ms: 5, stops: TRIALS },
  ]);
  expect(states).toEqual([
    "violated, not seen",
    "not seen, not seen",
    "guaranteed, not seen",
    "guaranteed, guaranteed",
    "guaranteed, guaranteed",
  ]);
  expect(text).toMatchInlineSnapshot(
    `"Use R=2 W=2. R=2 W=2 (reads ask 2 of 3 replicas, writes wait for 2 of 3 replicas) guarantees fresh reads and durable writes: every read asks a replica that has the latest write, and each write is stored on 2 nodes. This assumes that the clocks of the nodes agree, because the write with the latest timestamp wins. 2 settings meet the goal equally well. This one is the fastest among those that survive the most failures."`,
  );
  expect(table.split("\n\n")[0]).toMatchInlineSnapshot(`
    "         stale   lost
    setting  reads   writes  guarantees      write   read    survives
    R=1 W=1  15.8 %  none    nothing         2.0 ms  1.0 ms  one node down, majority lost
    R=2 W=1  none    none    nothing         2.0 ms  1.0 ms  one node down, majority lost
    R=3 W=1  none    none    fresh           2.0 ms  1.0 ms  one node down, majority lost
    R=2 W=2  none    none    fresh, durable  6.0 ms  1.0 ms  one node down
    R=1 W=3  none    none    fresh, durable  5.0 ms  1.0 ms  none: writes stop"
  `);
});

test("settings with and without a leader are compared in the trials that both had, whichever node was hit", () => {
  const { settings } = sweep({ nemesis: "kill" }, [
    {
      setting: { mode: "leader" },
      ms: 1,
      trials: ["leader down", "n2 down", "majority lost"],
      stops: ["leader down"],
    },
    { setting: { mode: "abd" }, ms: 2, trials: ["n1 down", "n2 down"] },
  ]);
  expect(settings.map(({ trials }) => trials)).toMatchObject([
    [{ name: "one node down", survives: false }],
    [{ name: "one node down", survives: true }],
  ]);
});

test("a write that waits for no follower is not recommended, and a quorum says what it counts", () => {
  const rows = [0, 2].map((w) => ({ setting: { writeQuorum: String(w) }, ms: 1 + w }));
  expect(sweep({ nemesis: "kill" }, rows).text).toMatchInlineSnapshot(
    `"Use W=2. W=2 (2 followers and the leader) guarantees fresh reads and durable writes: the leader answers all reads, and each write is stored on 3 nodes."`,
  );
});

test("one recommendation covers all faults: latency is from runs without them, availability from the others", () => {
  const { settings, recommendation } = sweep({}, [
    { setting: { writeQuorum: "1", nemesis: "none" }, ms: 1, trials: [] },
    { setting: { writeQuorum: "1", nemesis: "kill" }, ms: 9, stops: ["n1 down", "majority lost"] },
    { setting: { writeQuorum: "2", nemesis: "none" }, ms: 2, trials: [] },
    { setting: { writeQuorum: "2", nemesis: "kill" }, ms: 9, stops: ["majority lost"] },
  ]);
  expect(
    settings.map(({ name, write, trials }) => [
      name,
      write.latency?.p50.ms,
      trials.filter((one) => one.survives).length,
    ]),
  ).toEqual([
    ["W=1", 1, 1],
    ["W=2", 2, 2],
  ]);
  expect(recommendation.title).toBe("Use W=2");
});

test("a guarantee that one setting breaks counts for no other", () => {
  const rows = [
    { setting: quorums(2, 2), ms: 2, stale: 1 },
    { setting: quorums(2, 3), ms: 3 },
  ];
  const { states, recommendation } = sweep(QUORUM, rows);
  expect(states).toEqual(["violated, guaranteed", "not seen, guaranteed"]);
  expect(recommendation).toMatchObject({ setting: null, unproven: 1 });
});

test("a setting with a crash or without a successful write is not recommended", () => {
  const { recommendation } = sweep({}, [
    {
      setting: { writeQuorum: "1" },
      ms: 1,
      run: { problem: { because: "n1 crashed", isFailure: true } },
    },
    { setting: { writeQuorum: "2" }, ms: 1, run: { write: { ...kindOf(1)!, ok: 0 } } },
    { setting: { writeQuorum: "3" }, ms: 9 },
  ]);
  expect(recommendation.title).toBe("Use W=3");
  expect(recommendation.sentences.at(-1)).toMatchInlineSnapshot(
    `"No fault was injected, so availability and lost writes were not put to the test: add --nemesis partition,kill."`,
  );
});

test("what the user expects replaces the default", () => {
  const { text } = sweep({ ...QUORUM, expect: "p99 < 5ms" }, [
    { setting: quorums(1, 1), ms: 2, stale: 100, scores: [expectThat("p99 < 5ms", true)] },
    { setting: quorums(2, 2), ms: 6, scores: [expectThat("p99 < 5ms", false)] },
  ]);
  expect(text).toMatchInlineSnapshot(
    `"Use R=1 W=1. R=1 W=1 (reads ask 1 of 3 replicas, writes wait for 1 of 3 replicas) met p99 < 5ms in every run. It fails "fresh reads", which you did not ask for: 10.0 % of the reads were stale."`,
  );
});

test("a guarantee is neither claimed nor denied for a setting that has not run", () => {
  const rows = [
    { setting: quorums(2, 2), ms: 1 },
    { setting: quorums(3, 3), ms: 1, isMissing: true },
  ];
  const table = tabulateSweep(sweep({ mode: "quorum", nodes: "3" }, rows));
  const column = table.head.indexOf("guarantees");
  expect(table.rows.map((row) => row[column])).toEqual(["fresh, durable", "?"]);
});

async function defineStore(promises?: object, withoutFaults: string[] = []): Promise<TestSource> {
  const start = { command: "./store", env: { WRITE_QUORUM: "1" } };
  const client = () => ({ read: async () => null, write: async () => undefined });
  const source = await loadDatabase(
    { name: "store", start, client, withoutFaults, ...(promises && { promises }) },
    ".",
  );
  if (!source.ok) throw new Error(source.problems.join("; "));
  return source.value;
}

const OWN = [1, 2, 3].map((w) => ({
  setting: { "set WRITE_QUORUM": String(w) },
  ms: w,
  stale: w === 1 ? 20 : 0,
}));

longTest("no setting of a database that promises nothing is called safe", async () => {
  const report = sweep({ nemesis: "kill" }, OWN, await defineStore());
  expect(report.text).toMatchInlineSnapshot(
    `"Try WRITE_QUORUM=2, but no setting guarantees fresh reads and durable writes. WRITE_QUORUM=2 is the best setting in which no violation of that was seen, which does not make it safe: stale reads are not ruled out (not seen in 1,000 reads) and lost writes are not ruled out (not seen in 1,000 writes). 2 settings meet the goal equally well. This one is the fastest among those that survive the most failures."`,
  );
  const page = await renderSweep(report);
  expect(page).toContain('<a href="runs/run-0/report.html"><span class="verdict invalid">');
  expect(page).toContain(
    "Stale reads. WRITE_QUORUM=1: 2.0 %; WRITE_QUORUM=2: none; WRITE_QUORUM=3: none",
  );
});

test("lost writes are those of the verdict, and are never 0 if they were not measured", async () => {
  const { settings, text } = sweep(
    { nemesis: "kill" },
    OWN.map((row, i) => ({ ...row, lost: [883, null, 4][i] })),
    await defineStore(),
  );
  expect(settings.map(({ properties }) => properties[1]?.answer)).toEqual(["883", "?", "4"]);
  expect(text).toMatch(/^No recommendation\./);
});

test.each<[string, TestSource | string, Setting, readonly (keyof Guarantees)[]]>([
  [
    "a stated promise",
    await defineStore({ registers: "linearizable" }),
    {},
    ["durable", "fresh", "linearizable"],
  ],
  ["no promise of registers", await defineStore({ registers: null }), {}, []],
  ["etcd", "etcd", {}, ["durable", "fresh", "linearizable"]],
  ["etcd with local reads", "etcd", { "set reads": "serializable" }, ["durable"]],
  ["Redis with a failover, even without faults", "redis", { "set wait": "2" }, []],
  ["all followers", "reference", { writeQuorum: "all", readFrom: "any" }, ["durable", "fresh"]],
  ["all followers but one", "reference", { writeQuorum: "3", readFrom: "any" }, ["durable"]],
  ["naive failover", "reference", { "set failover": "naive" }, []],
  [
    "sloppy quorums",
    "reference",
    { mode: "quorum", "set replicas": "3", "set sloppy-quorum": "on" },
    [],
  ],
  ["quorums with wrong clocks", "reference", { mode: "quorum", nemesis: "clock" }, []],
  ["a planted bug", "reference", { mode: "abd", "set bug": "abd-no-write-back" }, []],
  ["no fsync", "reference", { mode: "raft", "set fsync": "off" }, []],
])("guarantees of %s", async (_, database, setting, expected) => {
  const source = typeof database === "string" ? await requireDatabase(database) : database;
  const { meanings: __, ...guarantees } = plan(source, setting).guarantees;
  expect(Object.keys(guarantees).sort()).toEqual(expected);
});

test("the advice mentions a violation of something that was not asked for", () => {
  const scores = [expectThat("linearizable", false, "a read went back in time")];
  const { text } = sweep(QUORUM, [{ setting: quorums(2, 2), ms: 6, scores }]);
  expect(text).toMatchInlineSnapshot(
    `"Use this setting. this setting guarantees fresh reads and durable writes: every read asks a replica that has the latest write, and each write is stored on 2 nodes. This assumes that the clocks of the nodes agree, because the write with the latest timestamp wins. It fails "linearizable", which you did not ask for: a read went back in time."`,
  );
});

const STALE_RUN = { stale: 20, run: { status: "invalid" } } as const;
const UNDECIDED_RUN = { run: { status: "unknown" } } as const;
const NO_WRITES = { run: { status: "unknown", write: { ...kindOf(1)!, ok: 0 } } } as const;

test.each([
  ["valid", "a weak setting fails beside a safe one", STALE_RUN, {}],
  ["valid", "a weak setting is undecided beside a safe one", UNDECIDED_RUN, {}],
  ["invalid", "every setting fails", STALE_RUN, STALE_RUN],
  ["unknown", "the run of the safe setting is undecided", STALE_RUN, UNDECIDED_RUN],
  ["unknown", "one setting fails, and the other was hardly tested", STALE_RUN, NO_WRITES],
])("a sweep is %s if %s", (status, _, weak, safe) => {
  const { recommendation } = sweep(QUORUM, [
    { setting: quorums(1, 1), ms: 2, ...weak },
    { setting: quorums(2, 2), ms: 4, ...safe },
  ]);
  expect(recommendation.status).toBe(status);
});

test("a setting that promises nothing says why its run is unknown, and what to do", () => {
  const { settings, text } = sweep(QUORUM, [
    { setting: quorums(1, 1), ms: 2, run: { status: "unknown", advice: "Add --expect." } },
    { setting: quorums(2, 2), ms: 4 },
  ]);
  expect(settings.map(({ unknown }) => unknown)).toMatchInlineSnapshot(`
    [
      "the database promises nothing with this setting and these faults. Add --expect.",
      null,
    ]
  `);
  expect(text).toMatchInlineSnapshot(
    `"Use R=2 W=2. R=2 W=2 (reads ask 2 of 3 replicas, writes wait for 2 of 3 replicas) guarantees fresh reads and durable writes: every read asks a replica that has the latest write, and each write is stored on 2 nodes. This assumes that the clocks of the nodes agree, because the write with the latest timestamp wins. A run neither passed nor failed with R=1 W=1: the database promises nothing with this setting and these faults. Add --expect."`,
  );
});

test("a setting whose run is invalid is not recommended, and neither is one that serves only reads", () => {
  const setting = (writeQuorum: string) => ({ writeQuorum });
  const { recommendation, text } = sweep({ nemesis: "partition" }, [
    { setting: setting("1"), ms: 1, run: { status: "invalid" } },
    { setting: setting("2"), ms: 1, stops: TRIALS },
    {
      setting: setting("3"),
      ms: 9,
      stops: ["majority lost"],
      run: { read: kindOf(1, ["majority lost"]) },
    },
  ]);
  expect(recommendation.setting).toBe(2);
  expect(text).toMatchInlineSnapshot(
    `"Use W=3. W=3 (3 followers and the leader) guarantees fresh reads and durable writes: the leader answers all reads, and each write is stored on 4 nodes. 2 settings meet the goal equally well. This one is the fastest among those that survive the most failures. A run was INVALID with W=1: a check failed."`,
  );
});

test("the advice says if the settings did not get the same load", () => {
  const { text } = sweep({}, [
    { setting: { writeQuorum: "1" }, ms: 1 },
    { setting: { writeQuorum: "4" }, ms: 900, run: { write: { ...kindOf(900)!, sent: 0.1 } } },
  ]);
  expect(text).toMatchInlineSnapshot(
    `"Use W=1. W=1 (1 follower and the leader) guarantees fresh reads and durable writes: the leader answers all reads, and each write is stored on 2 nodes. 2 settings meet the goal equally well. This one is the fastest among those that survive the most failures. The settings did not get the same load: even without faults, the clients could send only 10.0 % of it with W=4, but 100 % with W=1. Lower --rate, or raise --concurrency. No fault was injected, so availability and lost writes were not put to the test: add --nemesis partition,kill."`,
  );
});

longTest(
  "every setting without a verdict is named with its reason, and equal reasons are said once",
  async () => {
    const idle = {
      status: "unknown",
      problem: { because: "No effect.", isFailure: false },
    } as const;
    const report = sweep({ nodes: "10", nemesis: "kill" }, [
      { setting: { writeQuorum: "0" }, ms: 1, error: "n2 did not\nstart" },
      { setting: { writeQuorum: "1" }, ms: 1, run: { status: "unknown" } },
      ...[2, 3, 4, 5, 6, 7, 8].map((w) => ({ setting: { writeQuorum: `${w}` }, ms: 1, run: idle })),
    ]);
    expect(
      report.recommendation.sentences.filter((text) => text.startsWith("A run")),
    ).toMatchInlineSnapshot(`
    [
      "A run neither passed nor failed with W=0: it ended with an error: n2 did not start.",
      "A run neither passed nor failed with W=1: the database promises nothing with this setting and these faults.",
      "A run neither passed nor failed with W=2, W=3, W=4, W=5, W=6, W=7 and W=8: No effect.",
    ]
  `);
    const page = await renderSweep(report);
    expect(page.split("<main")[1]!.match(/ended with an error: n2 did not start/g)).toHaveLength(1);
  },
);

longTest("the legend of the page is a list of the words that the table has", async () => {
  const report = sweep(QUORUM, [
    { setting: quorums(3, 1), ms: 2 },
    { setting: quorums(2, 2), ms: 4 },
  ]);
  const words = tabulateSweep(report).legend.map(([word]) => word);
  expect(words).toEqual(["guarantees", "write, read", "survives"]);
  expect(report.settings[0]!.meaning).toMatchInlineSnapshot(
    `"reads ask 3 of 3 replicas, writes wait for 1 of 3 replicas"`,
  );
  expect(await renderSweep(report)).toContain("<li><b>guarantees:</b> what theory");
});

test("what the runs left open is ? with its reason, even if theory guarantees it", async () => {
  const report = sweep(QUORUM, [
    { setting: quorums(1, 1), ms: 2 },
    { setting: quorums(2, 2), ms: 4, lost: null },
  ]);
  expect(report.table).toMatch(/R=2 W=2 +none +\? +fresh, durable /);
  expect(linesWith(report.table, "? with")).toMatchInlineSnapshot(
    `"? with R=2 W=2: lost writes: no key was read back"`,
  );

  const page = await renderSweep(report);
  expect(page).toContain("Lost writes. R=1 W=1: none; R=2 W=2: ?");
  expect(page).toContain(">?</text>");
  expect(page.match(/no key was read back/g)).toHaveLength(1);
  expect(page.match(/<table/g)).toHaveLength(1);
});

test("a setting neither survives nor fails a trial in which kvtest was stalled", () => {
  const write = kindOf(1)!;
  const trials = write.trials.map((trial) => ({
    ...trial,
    hasStopped: null,
    stall: { availability: 0, longestOutageMs: 1500 },
  }));
  const { table } = sweep(QUORUM, [
    { setting: quorums(2, 2), ms: 1, run: { write: { ...write, trials } } },
  ]);
  expect(table).toContain("1.0 ms  ?\n");
  expect(linesWith(table, "? with")).toMatchInlineSnapshot(
    `"? with this setting: one node down: kvtest itself was stalled"`,
  );
});

test.each([
  [20, "2.0 %"],
  [0, "30"],
])("with %i of 30 stale reads among the 1,000 of the trials, the cell is %s", (among, cell) => {
  const scorecard = [{ ...countFindings("stale reads", 30), among }];
  const { table } = sweep(QUORUM, [{ setting: quorums(1, 1), ms: 1, run: { scorecard } }]);
  expect(table).toContain(`  ${cell}  `);
});

test("no setting is called the closest of all while another has not finished", () => {
  const { recommendation } = sweep({ mode: "quorum" }, [
    { setting: { readQuorum: "1" }, ms: 1, stale: 100 },
    { setting: { readQuorum: "2" }, ms: 2, error: "interrupted" },
  ]);
  expect(recommendation.sentences[0]).toMatch(/^Of the settings that have finished, R=1/);
});

/** Three measured settings. Only the walks of those with the indexes in `walked` have run. */
function sweepWithWalks(walked: readonly number[]) {
  const measured: Row[] = [
    { setting: quorums(1, 1), ms: 1, stale: 9, scores: [expectThat("converges", false)] },
    { setting: quorums(1, 2), ms: 2, stale: 9, scores: [expectThat("converges", true)] },
    { setting: quorums(2, 2), ms: 3, scores: [expectThat("converges", false)] },
  ];
  const walks = measured.map((row, i) => ({ ...row, refutes: i, isMissing: !walked.includes(i) }));
  return sweep(QUORUM, [...measured, ...walks]);
}

test("a candidate gets its walks first, and a refuted setting only if it has a yes left", () => {
  const tasks = [3, 4, 5].map((setting) => ({ setting, repeat: 0 }));
  const chosen = chooseWalks(tasks, sweepWithWalks([]).settings);
  expect(chosen.map(({ setting }) => setting)).toEqual([5, 4]);
});

test("a sweep is complete without the walks that it leaves out", () => {
  const { finished, planned, recommendation } = sweepWithWalks([1, 2]);
  expect([finished, planned, recommendation.status]).toEqual([5, 5, "valid"]);
  expect(sweepWithWalks([2]).recommendation.status).toBe("unknown");
});

test("an answer is marked until the walks of its setting have run", () => {
  const { rows, marks } = tabulateSweep(sweepWithWalks([2]));
  expect(rows.map((row) => row.slice(2, 4))).toEqual([
    ["none so far", "no"],
    ["none so far", "yes so far"],
    ["none", "no"],
  ]);
  expect(marks.map(([words]) => words)).toEqual(["so far"]);
});

test("the heading names the shared settings, and counts only the rows that have a run", () => {
  const summary = sweep({ ...QUORUM, "set read-repair": "off", "set workload.keys": "50" }, [
    { setting: quorums(1, 1), ms: 1 },
    { setting: quorums(2, 2), ms: 1, isMissing: true },
  ]);
  expect(describeSweep(summary)).toBe(
    "Compared 1 of 2 settings of store, with read-repair=off, under kill:",
  );
});

test("the table says whose times were measured on a busy machine, which walks do not measure", () => {
  const summary = sweep(QUORUM, [
    { setting: quorums(1, 1), ms: 1 },
    { setting: quorums(2, 2), ms: 9, run: { wasBusy: true } },
    { setting: quorums(1, 1), ms: 9, run: { wasBusy: true }, refutes: 0 },
  ]);
  expect(tabulateSweep(summary).marks.map(([words]) => words)).toEqual(["times of R=2 W=2"]);
});

test("the example of a violation is the shortest run that has it", () => {
  const row = { setting: quorums(1, 1), ms: 1, stale: 9 };
  const short = { ...row, refutes: 0, run: { read: { ...kindOf(1)!, ok: 20 } } };
  expect(sweep(QUORUM, [row, short]).settings[0]!.properties[0]!.example?.dir).toBe("run-1");
});

test("the table says so if the walks of a store in memory kill no node", async () => {
  const rows = [OWN[1]!, { ...OWN[1]!, refutes: 0 }];
  const format = async (...without: string[]) =>
    formatSweepTable(
      sweep({ nemesis: "kill" }, rows, await defineStore(undefined, without)),
      100,
    ).join("\n");
  expect(await format("kill-all")).toContain("not tested: killing all nodes");
  expect(await format()).not.toContain("not tested");
});

test("the table names the settings that were measured at a lower rate", async () => {
  const rows = [
    { ...OWN[1]!, run: { rate: 200 } },
    { ...OWN[2]!, run: { rate: 24 } },
  ];
  const { marks } = tabulateSweep(sweep({ rate: "200" }, rows, await defineStore()));
  expect(marks).toEqual([["load", expect.stringMatching(/were 24 with WRITE_QUORUM=3$/)]]);
});
