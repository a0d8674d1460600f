import { expect, test } from "vitest";
import { type LoadedTest, loadDatabase, requireDatabase } from "../../src/config/load.js";
import { requirePlan, withOptions } from "../../src/config/plan.js";
import type { Guarantees } from "../../src/core/guarantees.js";
import type { MeasuredRun } from "../../src/batch/sweep/figures.js";
import { recommendSetting } from "../../src/batch/sweep/recommendation.js";
import { type Setting, toOptions } from "../../src/batch/sweep/settings.js";
import { summarizeSweep } from "../../src/batch/sweep/summary.js";
import { renderSweep } from "../../src/batch/sweep/sweep-page.js";

interface Row {
  readonly setting: Setting;
  readonly ms: number;
  readonly stale?: number;
  /** Null: not measured. */
  readonly lost?: number | null;
  readonly available?: number;
  readonly run?: Partial<MeasuredRun>;
}

const REFERENCE_SOURCE = await requireDatabase();

function plan(source: LoadedTest, setting: Setting) {
  const { test: config, database } = requirePlan(withOptions(source, toOptions(setting)), 1);
  return { config, database: "store", guarantees: database.guarantees(config.nemesis.faults) };
}

function kindOf(ms: number, availability: number): MeasuredRun["read"] {
  const value = { ms, isLowerBound: false, hasFewSamples: false };
  const latency = { samples: 1000, p50: value, p95: value, p99: value, max: value, mean: value };
  return {
    ok: 1000,
    throughput: 100,
    latency,
    latencyInFaults: latency,
    availability,
    datacenters: [],
    trials: [],
    sent: 1,
  };
}

/** One run of 1,000 reads and 1,000 writes for each row. */
function sweep(fixed: Setting, rows: readonly Row[], source = REFERENCE_SOURCE) {
  const settings = rows.map(({ setting }) => setting);
  const described = settings.map((setting) => plan(source, { ...fixed, ...setting }));
  const runs = rows.map(
    ({ ms, stale = 0, lost = 0, available = 1, run }, i): MeasuredRun => ({
      status: "valid",
      checks: [],
      problem: null,
      faults: described[i]!.config.nemesis.faults.length,
      read: kindOf(1, 1),
      write: kindOf(ms, available),
      stale: { reads: 1000, count: stale, inversions: 0, maxMs: stale === 0 ? null : 530 },
      lost: lost === null ? null : { count: lost, possibly: 0 },
      config: described[i]!.config,
      setting: i,
      repeat: 0,
      dir: `run-${i}`,
      ...run,
    }),
  );
  const about = { format: 1, id: "", version: "", startedAt: "", command: "", axes: [], repeat: 1, seed: 1 } as const;
  const summary = summarizeSweep({ ...about, fixed, settings }, described, runs);
  const recommendation = recommendSetting(summary);
  const text = [`${recommendation.title}.`, ...recommendation.sentences].join(" ").replaceAll("\u00a0", " ");
  const states = summary.settings.map(({ properties }) => properties.map(({ state }) => state).join(", "));
  return { ...summary, recommendation, text, states };
}

const QUORUM = { mode: "quorum", nodes: "3", nemesis: "kill" };
const quorums = (r: number, w: number): Setting => ({ readQuorum: String(r), writeQuorum: String(w) });

test("quorums that do not overlap are not recommended, although no stale read was seen", () => {
  const { text, states } = sweep(QUORUM, [
    { setting: quorums(1, 1), ms: 2, stale: 158 },
    { setting: quorums(2, 1), ms: 2 },
    { setting: quorums(3, 1), ms: 2 },
    { setting: quorums(2, 2), ms: 6, available: 0.8 },
    { setting: quorums(1, 3), ms: 5, available: 0.1 },
  ]);
  expect(states).toEqual([
    "violated, not seen",
    "not seen, not seen",
    "guaranteed, not seen",
    "guaranteed, guaranteed",
    "guaranteed, guaranteed",
  ]);
  expect(text).toBe(
    "Use R=2 W=2. R=2 W=2 (reads ask 2 of 3 replicas, writes wait for 2 of 3 replicas) guarantees fresh reads (R + W > N, if clocks agree) and durable writes (each write is on 2 disks, if clocks agree). " +
      "Its cost: in the median, a write takes 6.0 ms (2.0 ms with R=1 W=1) and a read takes 1.0 ms. During kill, writes were available 80.0 % of the time, and reads 100 %. " +
      "R=3 W=1 (reads ask 3 of 3 replicas, writes wait for 1 of 3 replicas) was more available: reads and writes were available 100 % of the time, but lost writes are not ruled out (not seen in 1,000 writes).",
  );
});

test("a write that waits for no follower is not recommended, and a quorum says what it counts", () => {
  const rows = [0, 2].map((w) => ({ setting: { writeQuorum: String(w) }, ms: 1 + w }));
  expect(sweep({ nemesis: "kill" }, rows).text).toMatch(/^Use W=2\. W=2 \(2 followers and the leader\) guarantees/);
});

test("one recommendation covers all faults: latency is from runs without them, availability from the others", () => {
  const { settings, recommendation } = sweep({}, [
    { setting: { writeQuorum: "1", nemesis: "none" }, ms: 1 },
    { setting: { writeQuorum: "1", nemesis: "kill" }, ms: 9, available: 0.5 },
    { setting: { writeQuorum: "2", nemesis: "none" }, ms: 2 },
    { setting: { writeQuorum: "2", nemesis: "kill" }, ms: 9, available: 0.9 },
  ]);
  expect(settings.map(({ name, write }) => [name, write.latency?.p50.ms, write.availability])).toEqual([
    ["W=1", 1, 0.5],
    ["W=2", 2, 0.9],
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
    { setting: { writeQuorum: "1" }, ms: 1, run: { problem: { because: "n1 crashed", isFailure: true } } },
    { setting: { writeQuorum: "2" }, ms: 1, run: { write: { ...kindOf(1, 1)!, ok: 0 } } },
    { setting: { writeQuorum: "3" }, ms: 9 },
  ]);
  expect(recommendation.title).toBe("Use W=3");
  expect(recommendation.sentences.at(-1)).toContain("No fault was injected");
});

test("what the user expects replaces the default", () => {
  const limit = (status: "valid" | "invalid") => ({
    checks: [{ checker: "p99 < 5ms", name: "p99 < 5ms", status, because: "", isClaimed: true }],
  });
  const { text } = sweep({ ...QUORUM, expect: "p99 < 5ms" }, [
    { setting: quorums(1, 1), ms: 2, stale: 100, run: limit("valid") },
    { setting: quorums(2, 2), ms: 6, run: limit("invalid") },
  ]);
  expect(text).toMatch(/^Use R=1 W=1\. .* met p99 < 5ms in every run\./);
});

async function defineStore(promises?: object): Promise<LoadedTest> {
  const start = { command: "./store", env: { WRITE_QUORUM: "1" } };
  const client = () => ({ read: async () => null, write: async () => undefined });
  const source = await loadDatabase({ name: "store", start, client, ...(promises && { promises }) }, ".");
  if (!source.ok) throw new Error(source.problems.join("; "));
  return source.value;
}

const OWN = [1, 2, 3].map((w) => ({ setting: { "set WRITE_QUORUM": String(w) }, ms: w, stale: w === 1 ? 20 : 0 }));

test("no setting of a database that promises nothing is called safe", async () => {
  const report = sweep({ nemesis: "kill" }, OWN, await defineStore());
  expect(report.text).toContain(
    "No setting guarantees fresh reads and durable writes. WRITE_QUORUM=2 is the best setting in which no violation of that was seen, which does not make it safe: stale reads are not ruled out (not seen in 1,000 reads)",
  );
  const page = await renderSweep(report);
  expect(page).toContain('<a href="runs/run-0/report.html"><span class="verdict invalid">');
  expect(page).toContain("Stale reads. WRITE_QUORUM=1: 2.0 %; WRITE_QUORUM=2: not seen; WRITE_QUORUM=3: not seen");
});

test("lost writes are those of the verdict, and are never 0 if they were not measured", async () => {
  const { settings, text } = sweep(
    { nemesis: "kill" },
    OWN.map((row, i) => ({ ...row, lost: [883, null, 4][i] })),
    await defineStore(),
  );
  expect(settings.map(({ properties }) => properties[1]?.text)).toEqual(["883 writes", "not measured", "4 writes"]);
  expect(text).toMatch(/^No recommendation\./);
});

test.each<[string, LoadedTest | string, Setting, readonly (keyof Guarantees)[]]>([
  ["a stated promise", await defineStore({ registers: "linearizable" }), {}, ["durable", "fresh", "linearizable"]],
  ["no promise of registers", await defineStore({ registers: null }), {}, []],
  ["etcd", "etcd", {}, ["durable", "fresh", "linearizable"]],
  ["etcd with local reads", "etcd", { "set reads": "serializable" }, ["durable"]],
  ["Redis with a failover, even without faults", "redis", { "set wait": "2" }, []],
  ["all followers", "reference", { writeQuorum: "all", readFrom: "any" }, ["durable", "fresh"]],
  ["all followers but one", "reference", { writeQuorum: "3", readFrom: "any" }, ["durable"]],
  ["naive failover", "reference", { "set failover": "naive" }, []],
  ["sloppy quorums", "reference", { mode: "quorum", "set replicas": "3", "set sloppy-quorum": "on" }, []],
  ["quorums with wrong clocks", "reference", { mode: "quorum", nemesis: "clock" }, []],
  ["a planted bug", "reference", { mode: "abd", bug: "abd-no-write-back" }, []],
  ["no fsync", "reference", { mode: "raft", "set fsync": "off" }, []],
])("guarantees of %s", async (_, database, setting, expected) => {
  const source = typeof database === "string" ? await requireDatabase(database) : database;
  const { meanings: __, ...guarantees } = plan(source, setting).guarantees;
  expect(Object.keys(guarantees).sort()).toEqual(expected);
});

test("the advice mentions a violation of something that was not asked for", () => {
  const checks = [
    { checker: "linearizable", name: "linearizable", status: "invalid", because: "", isClaimed: true },
  ] as const;
  const { text } = sweep(QUORUM, [{ setting: quorums(2, 2), ms: 6, run: { checks: [...checks] } }]);
  expect(text).toContain("not part of the question: linearizable (in 1 of 1 run)");
});

test("a setting that promises nothing says why its run is unknown", () => {
  const { status, settings } = sweep(QUORUM, [
    { setting: quorums(1, 1), ms: 2, run: { status: "unknown" } },
    { setting: quorums(2, 2), ms: 4 },
  ]);
  expect([status, ...settings.map(({ unknown }) => unknown)]).toEqual([
    "unknown",
    expect.stringContaining("--expect says what must hold"),
    null,
  ]);
});

test("a setting whose run is invalid is not recommended, and neither is one that serves only reads", () => {
  const setting = (writeQuorum: string) => ({ writeQuorum });
  const { recommendation, text } = sweep({ nemesis: "partition" }, [
    { setting: setting("1"), ms: 1, available: 0.9, run: { status: "invalid" } },
    { setting: setting("2"), ms: 1, available: 0.5 },
    { setting: setting("3"), ms: 9, available: 0.7, run: { read: kindOf(1, 0.7) } },
  ]);
  expect(recommendation.setting).toBe(2);
  expect(text).toContain("a run was invalid");
});

test("the advice says if the settings did not get the same load", () => {
  const { text } = sweep({}, [
    { setting: { writeQuorum: "1" }, ms: 1 },
    { setting: { writeQuorum: "4" }, ms: 900, run: { write: { ...kindOf(900, 1)!, sent: 0.1 } } },
  ]);
  expect(text).toMatch(/did not get the same load: outside faults, 10.0 % of the due operations were sent with W=4/);
});
