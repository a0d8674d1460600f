/** What a sweep says about made-up stores. */

import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { formatSweepTable } from "../../../src/cli/sweep-text.js";
import type { Guarantees } from "../../../src/core/guarantees.js";
import { drawTrial } from "../../../src/core/plan/shares.js";
import { listFaults } from "../../../src/core/trial.js";
import { renderSvgFile } from "../../../src/result/report/chart/svg-chart.js";
import { addTitle, listSweepCharts } from "../../../src/search/sweep/charts.js";
import { renderSweep } from "../../../src/search/sweep/page.js";
import { SHARES } from "../../../src/search/sweep/plan.js";
import { describeSweep, listNotes, tabulateSweep } from "../../../src/search/sweep/table.js";
import { longTest } from "../../support/long-tests.js";
import {
  CHECKS,
  defineStore,
  plan,
  play,
  report,
  type Store,
  SWEEP_DIR,
  WALK_MS,
} from "./play-sweep.js";

async function sweep(flags: Record<string, unknown>, stores: readonly Store[]) {
  const planned = await plan(flags);
  const ended = report(planned, play(planned, stores, { forMs: 100 * WALK_MS }));
  const { title, sentences } = ended.recommendation;
  const joinLines = (lines: readonly string[]): string =>
    lines.join("\n").replaceAll("\u00a0", " ");
  return {
    ...ended,
    text: joinLines([title, ...sentences]),
    table: joinLines(formatSweepTable(tabulateSweep(ended), 100)),
  };
}

/** A page links only to reports that exist. Returns the address of this one. */
function writeReport(cluster: string): string {
  const dir = join(SWEEP_DIR, "clusters", cluster);
  mkdirSync(dir, { recursive: true });
  writeFileSync(join(dir, "report.html"), "");
  return `clusters/${encodeURIComponent(cluster)}/report.html`;
}

const QUORUM = { mode: "quorum", nodes: "3", readQuorum: "2" };

test("quorums that do not overlap are not recommended, although no stale read was seen", async () => {
  const { text, table } = await sweep({ ...QUORUM, readQuorum: "1,2", writeQuorum: "1..3" }, [
    { ms: 2, stale: 158, survives: 2 },
    { ms: 2 },
    { ms: 4, violates: ["fresh", "linearizable"] },
    { ms: 6, violates: ["linearizable"] },
    { ms: 5, survives: 0 },
    { ms: 5, survives: 0 },
  ]);
  expect(table).toMatchInlineSnapshot(`
    "                       stale
    setting  linearizable  reads   guarantees      write        read         survives
    R=1 W=1  no            15.8 %  nothing         2.0 ms ±0.1  1.0 ms ±0.1  2 down
    R=2 W=1  not refuted   none    nothing         2.0 ms ±0.1  1.0 ms ±0.1  1 down
    R=1 W=2  no            some    durable         4.0 ms ±0.2  1.0 ms ±0.1  1 down
    R=2 W=2  no            none    fresh, durable  6.0 ms ±0.3  1.0 ms ±0.1  1 down
    R=1 W=3  not refuted   none    fresh, durable  5.0 ms ±0.3  1.0 ms ±0.1  none: writes stop
    R=2 W=3  not refuted   none    fresh, durable  5.0 ms ±0.3  1.0 ms ±0.1  none: writes stop
    with every setting, lost writes: none; converges: yes
    some: there were stale reads, but none under the load without faults"
  `);
  expect(text).toMatchInlineSnapshot(`
    "Use R=2 W=2
    R=2 W=2 (writes wait for 2 of 3 replicas, reads ask 2 of 3 replicas) guarantees fresh reads and durable writes: every read asks a replica that has the latest write, and each write is stored on 2 nodes.
    This assumes that the clocks of the nodes agree, because the write with the latest timestamp wins.
    Less of that is guaranteed with R=2 W=1.
    Of the 3 valid settings that guarantee fresh reads and durable writes, it is the only one that was seen to survive 1 node down.
    It is not linearizable, as its runs have shown."
  `);
});

test("a write that waits for no follower is not recommended, and a quorum says what it counts", async () => {
  const stores = [1, 3].map((ms) => ({ ms, needs: "n1" }));
  const { text, table } = await sweep({ writeQuorum: "0,2" }, stores);
  expect(text).toMatchInlineSnapshot(`
    "Use W=2
    W=2 (2 followers and the leader) guarantees fresh reads and durable writes: the leader answers all reads, and each write is stored on 3 nodes.
    Less of that is guaranteed with W=0."
  `);
  expect(table).toContain("1 down, not n1");
});

test("of equally safe settings, the one that survives the most comes first, and then the fastest", async () => {
  const recommend = async (...stores: Store[]) =>
    (await sweep({ writeQuorum: "1..3" }, stores)).recommendation.setting;

  expect(await recommend({ ms: 1 }, { ms: 9, survives: 2 }, { ms: 5, survives: 2 })).toBe(2);
  expect(await recommend({ survives: 3, needs: "n1" }, { ms: 9 }, { survives: 0 })).toBe(1);
});

test("a sweep says if two settings do not clearly differ in speed", async () => {
  const { text } = await sweep({ writeQuorum: "1..3" }, [{ ms: 100 }, { ms: 103 }, { ms: 150 }]);
  expect(text).toContain("difference in speed from W=2 was measured");
});

test("a guarantee that one setting breaks counts for no other", async () => {
  const { recommendation } = await sweep({ ...QUORUM, writeQuorum: "2,3" }, [{ stale: 1 }, {}]);
  expect(recommendation).toMatchObject({ setting: 1, isGuaranteed: false });
});

test("a setting that crashes or is not tested is not recommended, and equal reasons are said once", async () => {
  const { text } = await sweep({ writeQuorum: "1..5" }, [
    { fault: "crashes in walks" },
    { fault: "does not start" },
    { fault: "does not start" },
    { fault: "is never affected" },
    { ms: 9 },
  ]);
  expect(text).toMatchInlineSnapshot(`
    "Use W=5
    W=5 (5 followers and the leader) guarantees fresh reads and durable writes: the leader answers all reads, and each write is stored on 6 nodes.
    Invalid with W=1: n1 crashed.
    No verdict with W=2 and W=3: n2 did not start.
    No verdict with W=4: No partition had an effect in 3 trials. No kill had an effect in 3 trials. No pause had an effect in 3 trials. No delay had an effect in 3 trials. No power failure had an effect in 3 trials."
  `);
});

test("without a recommendation, the conclusion says what each setting lacks, and which is closest", async () => {
  const ended = await sweep({ ...QUORUM, writeQuorum: "1..3" }, [
    { violates: ["fresh", "durable"] },
    { fault: "does not start" },
    { violates: ["converges"], ms: 9 },
  ]);
  expect(ended.text).toMatchInlineSnapshot(`
    "No recommendation
    Invalid with W=1: Runs violated "stale reads" and "lost writes".
    No verdict with W=2: n2 did not start.
    Invalid with W=3: A run violated "converges".
    W=3 comes closest, by the kinds of its violations and by how often they showed.
    To ask only for what no run with W=3 has violated, use --expect fresh,durable."
  `);
  const href = writeReport("2: busy 0");
  expect(await renderSweep(ended, SWEEP_DIR)).toContain(`href="${href}">The story against W=3<`);
});

test("what all settings lack is said once, and they are still compared", async () => {
  const flags = { ...QUORUM, writeQuorum: "1..3", expect: "fresh,durable" };
  const lost = { violates: ["durable"] } as const;
  const stores = [
    { ...lost, stale: 5 },
    { ...lost, ms: 9 },
    { ...lost, survives: 0 },
  ];
  expect((await sweep(flags, stores)).text).toMatchInlineSnapshot(`
    "No setting gives fresh reads and durable writes
    Every setting violated "lost writes". If one of them should prevent that, it is a bug of the store.
    Besides, with W=1: A run violated "stale reads".
    W=2 comes closest, by the kinds of its violations and by how often they showed.
    To ask only for what no run with W=2 has violated, use --expect fresh,converges."
  `);

  const crashing = { fault: "crashes in walks" } as const;
  const { text } = await sweep(flags, [{ ...crashing, violates: ["fresh"] }, crashing, crashing]);
  expect(text).toMatchInlineSnapshot(`
    "No setting is valid
    Every setting has the same failure, which is a bug of the store: n1 crashed.
    Besides, with W=1: A run violated "stale reads".
    W=2 comes closest, by the kinds of its violations and by how often they showed."
  `);
});

test("if all settings have stale reads, the one with the fewest comes closest, and not the fastest", async () => {
  const { recommendation } = await sweep({ ...QUORUM, writeQuorum: "1,2", expect: "fresh" }, [
    { stale: 200, ms: 1, survives: 2 },
    { stale: 2, ms: 9 },
  ]);
  expect(recommendation.closest).toBe(1);
});

test("a setting of which nothing was decided does not come closest", async () => {
  const { recommendation } = await sweep({ ...QUORUM, writeQuorum: "1,2", expect: "fresh" }, [
    { stale: 200 },
    { undecided: CHECKS },
  ]);
  expect(recommendation.closest).toBe(0);
});

test("failed requests get a column if there are any, and count against a setting", async () => {
  const flags = { writeQuorum: "1,2" };
  const failing = await sweep(flags, [{ failed: 80, survives: 2 }, { ms: 9 }]);
  expect(failing.table).toMatch(/requests .*\nW=1 .* 8.0 % .*\nW=2 .* none +1 down/);
  expect(failing.recommendation.setting).toBe(1);
  expect((await sweep(flags, [{ failed: 1 }, {}])).recommendation.setting).toBe(1);
  expect((await sweep(flags, [{}, {}])).table).not.toContain("requests");
});

test("the page has a grid for two options, with a frame around the recommendation", async () => {
  const flags = { ...QUORUM, readQuorum: "1,2", writeQuorum: "1,2" };
  const page = await renderSweep(await sweep(flags, [{ stale: 9 }, {}, {}, { ms: 7 }]), ".");
  const [, grid = ""] = /<table class="grid">(.*?)<\/table>/s.exec(page) ?? [];
  const parts = [...grid.matchAll(/>([RW]=\d)<|(framed)|write<\/dt><dd>(\d)/g)];
  expect(parts.map((part) => part.slice(1).join("")).join(" ")).toBe(
    "R=1 R=2 W=1 1 1 W=2 1 framed 7",
  );
});

test("no chart is empty, and the exported one has a title, labelled axes and a key", async () => {
  const listCharts = async (flags: object, stores: Store[]) =>
    listSweepCharts(await sweep({ ...QUORUM, nemesis: "none", ...flags }, stores));
  const ofGrid = await listCharts({ readQuorum: "1,2", writeQuorum: "2,3" }, [{}, {}, {}, {}]);
  expect(ofGrid.map(({ title }) => title)).toEqual(["Latency by setting"]);

  const [chart, ...others] = await listCharts({ writeQuorum: "1,2" }, [{ stale: 9 }, {}]);
  const svg = await renderSvgFile(addTitle(chart!));
  const texts = [...svg.matchAll(/<text[^>]*>(\D[^<]*)</g)].map(([, text]) => text!);
  expect([others, [...new Set(texts)].sort()]).toMatchInlineSnapshot(`
    [
      [],
      [
        "Latency and stale reads by W, without faults",
        "W",
        "median and its spread (ms)",
        "reads",
        "share of the reads (%)",
        "stale reads",
        "writes",
      ],
    ]
  `);
});

test("what the user expects replaces the default", async () => {
  const flags = { ...QUORUM, writeQuorum: "1,2" };
  const stores = [{ stale: 100 }, { ms: 6 }];
  expect((await sweep(flags, stores)).recommendation.setting).toBe(1);
  expect((await sweep({ ...flags, expect: "converges" }, stores)).recommendation.setting).toBe(0);
});

test("without faults, a recommendation does not speak of durable writes", async () => {
  const { text } = await sweep({ ...QUORUM, writeQuorum: "2,3", nemesis: "none" }, [{}, { ms: 5 }]);
  expect(text).toMatchInlineSnapshot(`
    "Use W=2
    W=2 (writes wait for 2 of 3 replicas) guarantees fresh reads: every read asks a replica that has the latest write.
    This assumes that the clocks of the nodes agree, because the write with the latest timestamp wins.
    Without faults, W=3 was slower.
    It is not known to guarantee linearizability."
  `);
});

const STALE = { stale: 20 };
const UNDECIDED = { undecided: ["durable"] } as const;

test.each<[string, string, Store, Store]>([
  ["valid", "a weak setting fails beside a safe one", STALE, {}],
  ["valid", "a setting has no verdict beside a safe one", UNDECIDED, {}],
  ["invalid", "every setting fails", STALE, { violates: ["durable"] }],
  [
    "invalid",
    "every setting crashes",
    { fault: "crashes in walks" },
    { fault: "crashes in walks" },
  ],
  ["unknown", "one fails, and the other has no verdict", STALE, UNDECIDED],
  [
    "unknown",
    "no fault has an effect",
    { fault: "is never affected" },
    { fault: "is never affected" },
  ],
])("a sweep is %s if %s", async (status, _, ...stores) => {
  expect((await sweep({ ...QUORUM, writeQuorum: "1,2" }, stores)).recommendation.status).toBe(
    status,
  );
});

test("before a setting has its walks, its row has only the figures, and nothing is recommended", async () => {
  const planned = await plan({ ...QUORUM, writeQuorum: "1..3" });
  const measured = play(planned, [STALE, { ms: 4 }, {}]).slice(0, 4);
  const early = report(planned, measured, true);

  expect(formatSweepTable(tabulateSweep(early), 100).join("\n")).toMatchInlineSnapshot(`
    "                       stale  lost
    setting  linearizable  reads  writes  converges  guarantees      write        read
    W=1      no            2.0 %  ?       ?          nothing         1.0 ms ±0.1  1.0 ms ±0.1
    W=2      ?             0 %    ?       ?          fresh, durable  4.0 ms ±0.2  1.0 ms ±0.1
    W=3      ?             ?      ?       ?          ?               ?            ?
    ? lost writes, converges: The sweep ended before it was tested (W=1)"
  `);
  expect(early.recommendation).toMatchObject({ status: "unknown", setting: null });
});

longTest("no setting of a database that promises nothing is called safe", async () => {
  const flags = { db: defineStore(), set: ["W=1..3"], expect: "fresh,durable" };
  const ended = await sweep(flags, [STALE, { ms: 2 }, { ms: 3 }]);
  expect(ended.text).toMatchInlineSnapshot(`
    "Try W=2, but no setting is known to guarantee fresh reads and durable writes
    W=2 is the best setting that no run has refuted, which does not make it safe.
    Without faults, W=3 was slower."
  `);

  const href = writeReport("0: figures 0");
  const page = await renderSweep(ended, SWEEP_DIR);
  expect(page).toContain(`<a href="${href}"><span class="verdict invalid">`);
  expect(page).toContain("Stale reads. W=1: 2.0 %; W=2: 0 %; W=3: 0 %");
  expect(page).toContain("Writes. W=1: ");
  expect(page).not.toContain("<b>guarantees:</b>");
});

test("what the runs left open is ? with its reason, even if theory guarantees it", async () => {
  const { table, text } = await sweep({ ...QUORUM, writeQuorum: "2,3" }, [UNDECIDED, {}]);
  expect(table).toMatch(/^W=2 +\? +0 %\? +\? +\? +fresh, durable /m);
  expect(text).toMatch(/^Use W=3\n[^]*No verdict with W=2: .*"lost writes" open: no key was read/);
});

test("what a setting survives is ? if the machine was too busy to find out", async () => {
  const { table, settings } = await sweep({ writeQuorum: "1,2" }, [{ isStarved: true }, {}]);
  expect(table).toMatch(/^W=1 .* ms ±0.1 +\?\nW=2 .* 1 down$/m);
  expect(settings[0]!.untested.map(({ why }) => why)).toContain("the machine was too busy");

  const alone = await sweep({ writeQuorum: "1" }, [{ isStarved: true }]);
  expect(alone.table).toMatch(/ survives\n.* \?\n\? survives: the machine was too busy /);
});

test("a promise that one setting refutes is shown for none", async () => {
  const db = defineStore({ promises: { registers: "linearizable" } });
  const format = async (...stores: Store[]) => (await sweep({ db, set: ["W=1,2"] }, stores)).table;
  expect(await format({}, {})).toContain("guarantees");
  expect(await format(STALE, {})).not.toContain("guarantees");
});

test("the notes name the settings whose figures are missing, late or of a smaller load", async () => {
  const few = { ms: 1, isLowerBound: false, hasFewSamples: true };
  const ended = await sweep({ writeQuorum: "1..4" }, [
    {},
    { write: { p50: few } },
    { wasBusy: true },
    { write: { throughput: 5 } },
  ]);
  expect(listNotes(ended)).toMatchInlineSnapshot(`
    [
      "? latency: too few requests succeeded within --time-limit (W=2)",
      "the latencies may be too long, because this machine was at times too busy (W=3)",
      "The load differed: 55/s with W=4, 100/s with W=1. Lower --rate, or raise --concurrency.",
    ]
  `);
});

test("long names give way to numbers, so that each setting keeps one line", async () => {
  const set = [`W=${"a".repeat(60)},${"b".repeat(60)}`];
  const { table } = await sweep({ db: defineStore(), set }, [{}, {}]);
  expect(table).toMatch(
    /^\(1\) +not refuted .* 1 down\n\(2\) +not refuted .* 1 down\n\(1\) W=a+\n/m,
  );
});

test("the heading names the shared settings, and the faults that have taken effect", async () => {
  const flags = { ...QUORUM, writeQuorum: "1,2", set: ["read-repair=off"], nemesis: "kill" };
  expect(describeSweep(await sweep(flags, [{}, {}]))).toMatchInlineSnapshot(
    `"Compared 2 settings of kvtest's own reference store, quorum mode, with read-repair=off, under kill:"`,
  );
});

test("the terminal and the page name the same faults", async () => {
  const ended = await sweep({ ...QUORUM, writeQuorum: "1,2" }, [{}, {}]);
  const [, faults] = / under (.*kill.*):$/.exec(describeSweep(ended))!;
  expect(await renderSweep(ended, ".")).toContain(` · faults: ${faults} · `);
});

test("a sweep tests the power failures that a definition promises to survive, or says that it does not", async () => {
  const db = defineStore({ survives: ["power-failure"] });
  const planFirst = async (flags: object) =>
    (await plan({ db, set: ["W=1,2"], ...flags })).settings[0]!;

  const whole = await planFirst({});
  expect(whole.shares.flatMap(({ effects }) => effects)).toContain("power failure");
  const { untested } = await planFirst({ nemesis: "partition" });
  expect(untested.map(({ what }) => what)).toContain("power-failure");
});

test("to see what a store in memory survives, its nodes are paused and not killed", async () => {
  const listKinds = async (fields: object) => {
    const { settings } = await plan({ db: defineStore({ repair: "1s", ...fields }) });
    const { shares, resolved } = settings[0]!;
    const share = shares.find(({ name }) => name.endsWith(SHARES.moreDown))!;
    const walk = "own" in share ? [drawTrial(resolved, share.own, { number: 0 })] : [];
    return [...new Set(listFaults(walk).map(({ fault }) => fault.f))];
  };
  expect(await listKinds({})).toEqual(["kill"]);
  expect(await listKinds({ withoutFaults: ["kill-all"] })).toEqual(["pause"]);
});

test.each<[string, Record<string, unknown>, readonly (keyof Guarantees)[]]>([
  [
    "a stated promise",
    { db: defineStore({ promises: { registers: "linearizable" } }) },
    ["durable", "fresh", "linearizable"],
  ],
  ["no promise of registers", { db: defineStore({ promises: { registers: null } }) }, []],
  ["etcd", { db: "etcd" }, ["durable", "fresh", "linearizable"]],
  ["etcd with local reads", { db: "etcd", set: ["reads=serializable"] }, ["durable"]],
  [
    "Redis with a failover, even without faults",
    { db: "redis", set: ["wait=2"], nemesis: "none" },
    [],
  ],
  ["all followers", { writeQuorum: "all", readFrom: "any" }, ["durable", "fresh"]],
  ["all followers but one", { writeQuorum: "3", readFrom: "any" }, ["durable"]],
  ["naive failover", { set: ["failover=naive"] }, []],
  ["sloppy quorums", { mode: "quorum", set: ["replicas=3", "sloppy-quorum=on"] }, []],
  ["quorums with wrong clocks", { ...QUORUM, nemesis: "clock" }, []],
  ["a planted bug", { mode: "abd", set: ["bug=abd-no-write-back"] }, []],
  ["no fsync", { mode: "raft", set: ["fsync=off"] }, []],
])("guarantees of %s", async (_, flags, expected) => {
  const { settings } = await plan(flags);
  const { meanings: __, ...guarantees } = settings[0]!.guarantees;
  expect(Object.keys(guarantees).sort()).toEqual(expected);
});

test("what a setting survives is ? until groups were tried, and needs no cluster to have ended", async () => {
  const planned = await plan({ writeQuorum: "1" });
  const trials = play(planned, [{ survives: 3 }]).filter((record) => record.kind === "trial");
  expect(report(planned, trials).settings[0]!.survives).toMatchObject({ count: 3 });

  const withoutGroups = play(planned, [{ survives: 3 }]).filter(
    (record) => record.kind === "cluster" || record.share !== `0: ${SHARES.moreDown}`,
  );
  expect(report(planned, withoutGroups).settings[0]!.survives).toBeNull();
});

test("a share of few reads is given as their numbers, and figures stay if their run fails later", async () => {
  const { table } = await sweep({ writeQuorum: "1..3" }, [
    { stale: 1, reads: 43 },
    { stale: 1, reads: 5 },
    { fault: "crashes after the load", ms: 7 },
  ]);
  expect(table).toMatch(/^W=1 +no +1 of 43 .*\nW=2 +no +1 of 5 .*\nW=3 +\? +0 %\? .* 7.0 ms /m);
  expect(table).not.toContain("too few requests");
});

test("a cell shows what has held so far, and a note names exactly the cells that are open", async () => {
  const planned = await plan({ ...QUORUM, writeQuorum: "2", expect: "linearizable" });
  const records = play(planned, [{ violates: ["linearizable"] }], { forMs: 100 * WALK_MS });
  const refuted = records.findIndex((one) => one.kind === "cluster" && one.status === "invalid");
  const early = report(planned, records.slice(0, refuted + 1), true);

  const table = formatSweepTable(tabulateSweep(early), 100).join("\n");
  expect(table).toMatch(/^this setting +no +0\s%\? +none\? +yes\? /m);
  expect(listNotes(early)).toEqual([
    "? stale reads, lost writes, converges: The sweep ended before it was tested (this setting)",
  ]);
  expect(early.settings[0]!.properties.map(({ status }) => status)).not.toContain("valid");
});

test("after the time of the search, a refuted setting only shows what it survives", async () => {
  const planned = await plan({ ...QUORUM, writeQuorum: "1,2" });
  const records = play(planned, [STALE, {}], { forMs: 0 });
  const ofRefuted = records.flatMap((one) =>
    one.kind === "trial" && one.group === 0 ? one.share : [],
  );
  expect(ofRefuted).toEqual(
    [SHARES.figures, SHARES.oneDown, SHARES.moreDown].map((name) => `0: ${name}`),
  );
  expect(report(planned, records).recommendation).toMatchObject({ status: "valid", setting: 1 });
});

test("a variable that the definition does not name gets no recommendation unless it changes something", async () => {
  const vary = (name: string, stores: readonly Store[]) =>
    sweep({ db: defineStore(), set: [`${name}=1,2`] }, stores);
  const doubt = "The definition does not name ACKS";

  const unread = await vary("ACKS", [{}, {}]);
  expect(unread.recommendation).toMatchObject({ status: "unknown", setting: null });
  expect(unread.text).toContain(doubt);

  const read = await vary("ACKS", [{ violates: ["durable"] }, {}]);
  expect(read.recommendation).toMatchObject({ status: "valid", setting: 1 });
  expect(read.text).toContain(doubt);

  const declared = await vary("W", [{}, {}]);
  expect(declared.recommendation).toMatchObject({ status: "valid", setting: 0 });
  expect(declared.text).not.toContain("does not name");
});
