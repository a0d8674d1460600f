/** Which jobs a sweep gives out, which tests they get, and when its clusters are stopped. */

import { beforeAll, expect, test } from "vitest";
import type { ClusterState, Job } from "../../../src/search/pool/policy.js";
import type { ClusterSummary } from "../../../src/search/record/cluster.js";
import {
  listClusterRecords,
  listTrialRecords,
  type SearchRecord,
} from "../../../src/search/record/records.js";
import { nameShare, type PlannedSweep, SHARES } from "../../../src/search/sweep/plan.js";
import {
  createSweepPolicy,
  describeProgress,
  runsAlone,
} from "../../../src/search/sweep/policy.js";
import { judgeSweep } from "../../../src/search/sweep/rows.js";
import { describeCluster, describeSearch, recordCluster } from "../pool/search-records.js";
import { CHECKS, plan, play, type Store, WALK_MS } from "./play-sweep.js";

const FLAGS = { mode: "quorum", nodes: "3", readQuorum: "2", writeQuorum: "2,3", runs: "2" };
let real: PlannedSweep;
let simulated: PlannedSweep;
beforeAll(async () => {
  real = await plan({ ...FLAGS, expect: "fresh,durable,converges", for: "60s" });
  simulated = await plan({ ...FLAGS, expect: "fresh,durable,converges", simulate: true });
});

const isFigures = ({ share }: { readonly share: string }) => share.endsWith(SHARES.figures);

/** The records of a sweep up to its first walk. */
function measure(sweep: PlannedSweep, stores: readonly Store[]): readonly SearchRecord[] {
  const records = play(sweep, stores);
  return records.slice(
    0,
    records.findIndex((one) => one.kind === "trial" && !isFigures(one)),
  );
}

const chooseNext = (sweep: PlannedSweep, records: readonly SearchRecord[], elapsedMs = 0): Job =>
  createSweepPolicy(sweep).next(describeSearch({ records, elapsedMs }))!;

test("the settings take turns in their measurements, forwards and backwards", () => {
  expect(listClusterRecords(measure(real, [{}, {}])).map(({ whole }) => whole)).toEqual([
    { share: "0: figures", number: 0 },
    { share: "1: figures", number: 0 },
    { share: "1: figures", number: 1 },
    { share: "0: figures", number: 1 },
  ]);
});

test("only a real measurement runs alone, and records no messages", () => {
  const describe = (sweep: PlannedSweep, records: readonly SearchRecord[]) => {
    const job = chooseNext(sweep, records);
    return [runsAlone(job, sweep), job.drawTest(0).controls?.messages];
  };

  expect(describe(real, [])).toEqual([true, "none"]);
  expect(describe(real, measure(real, [{}, {}]))).toEqual([false, undefined]);
  expect(describe(simulated, [])).toEqual([false, undefined]);
});

test("simulated measurements run at once, and the walks wait for all of them", () => {
  const others = [];
  for (let job; (job = createSweepPolicy(simulated).next(describeSearch({ others }))); ) {
    others.push(describeCluster(job.label, { isParked: true, place: "given up" }));
  }
  expect(others.map(({ job }) => isFigures(job!))).toEqual([true, true, true, true]);
});

test("the time of the walks counts from the end of the last measurement", () => {
  const records = play(real, [{}, {}]).map((one, i) => ({ ...one, endedMs: 1000 * i }));
  const endsMs = 1000 * (measure(real, [{}, {}]).length - 1) + real.forMs;

  expect(describeProgress(real, describeSearch({ records })).leftMs).toBe(endsMs);
  expect(chooseNext(real, records, endsMs - WALK_MS)).not.toBeNull();
  expect(chooseNext(real, records, endsMs)).toBeNull();
});

test("a walk expects all that its setting has not violated yet, and a measurement everything", () => {
  const stale = [{ stale: 1 }, { stale: 1 }];
  const listExpected = (records: readonly SearchRecord[]) =>
    chooseNext(real, records).drawTest(0).resolved.test.expectedChecks.toSorted();
  const all = ["converges", "durable", "fresh", "linearizable"];

  expect(listExpected(measure(real, [{}, {}]))).toEqual(all);
  expect(listExpected(measure(real, stale))).toEqual(["converges", "durable"]);
  expect(listExpected(measure(real, stale).slice(0, 4))).toEqual(all);
});

test("real replicas are waited for only briefly if those of their setting have diverged before", () => {
  const hasDiverged = (sweep: PlannedSweep, store: Store) => {
    const longer = { ...sweep, forMs: 60_000 };
    const job = chooseNext(longer, play(sweep, [store, store]));
    return job.drawTest(0).controls!.measured!.hasDiverged;
  };

  expect(hasDiverged(real, { violates: ["converges"] })).toBe(true);
  expect(hasDiverged(real, { violates: ["fresh"] })).toBe(false);
  expect(hasDiverged(real, {})).toBe(false);
  expect(hasDiverged(simulated, { violates: ["converges"] })).toBeUndefined();
});

test.each<[string, boolean, number, "invalid" | "unknown", boolean]>([
  ["it only waits, and its setting has crashed", true, 0, "invalid", true],
  ["it works", false, 0, "invalid", false],
  ["another setting has crashed", true, 1, "invalid", false],
  ["its setting only lacks evidence", true, 0, "unknown", false],
])("a cluster is stopped or not if %s", (_, isParked, group, status, isStopped) => {
  const summary = { problem: { status, because: "" } } as ClusterSummary;
  const records = [
    recordCluster(0, "unknown", { group: 0 }),
    recordCluster(1, "valid", { group: 0, summary: {} as ClusterSummary }),
    recordCluster(2, status, { group, summary }),
  ];
  const cluster = describeCluster(null, { group: 0, isParked });

  expect(createSweepPolicy(real).isObsolete(cluster, describeSearch({ records }))).toBe(isStopped);
});

test.each<[string, boolean, string, Partial<ClusterState>, number]>([
  ["runs a walk for a pass after the time", true, "0: busy", {}, 61_000],
  ["waits for its nodes after the time", true, "0: busy", { job: null, isParked: true }, 61_000],
  ["still has time", false, "0: busy", { isParked: true }, 1000],
  ["shows how many nodes may be down", false, `0: ${SHARES.oneDown}`, {}, 61_000],
  ["only ends", false, "0: busy", { job: null }, 61_000],
])(
  "a cluster of a refuted setting that %s is stopped: %s",
  (_, isStopped, share, more, elapsedMs) => {
    const cluster = describeCluster(
      { share, number: 0, purpose: "situation" },
      { group: 0, ...more },
    );
    const isObsolete = (store: Store) =>
      createSweepPolicy(real).isObsolete(
        cluster,
        describeSearch({ records: measure(real, [store, {}]), elapsedMs }),
      );
    expect([isObsolete({ stale: 1 }), isObsolete({})]).toEqual([isStopped, false]);
  },
);

test("after its time, a real setting that is refuted only shows how many nodes may be down", () => {
  const listWalks = (sweep: PlannedSweep) =>
    listTrialRecords(play(sweep, [{ stale: 1 }, {}])).filter((trial) => !isFigures(trial));
  const listRefuted = (sweep: PlannedSweep) =>
    listWalks(sweep).flatMap(({ group, share }) => (group === 0 ? share : []));

  expect(listRefuted(real)).toEqual([`0: ${SHARES.oneDown}`, `0: ${SHARES.moreDown}`]);
  expect(listRefuted(simulated)).toContain("0: busy");
  expect(listWalks(real).filter(({ endsInTime }) => endsInTime)).toEqual([]);
});

test("the first walk of each mix is a whole one that runs to its end, since a setting may get no other", () => {
  const firsts = listTrialRecords(play(real, [{}, {}])).filter(
    (one) => !isFigures(one) && one.number === 0 && /usual|busy/.test(one.share),
  );

  expect(firsts.length).toBeGreaterThan(0);
  expect(firsts.filter(({ purpose, isShort }) => purpose !== "situation" || isShort)).toEqual([]);
});

test("a cluster stays with its setting while that lacks something", () => {
  const records = measure(real, [{}, {}]);
  const choose = (subject: string) => {
    const asking = describeCluster(null, { subject });
    return createSweepPolicy(real).next(describeSearch({ records, asking }))!.subject;
  };

  expect([choose("0"), choose("1")]).toEqual(["0", "1"]);
});

test("a setting that has crashed, or does not start, gets no further walk", () => {
  const records = play(real, [{ fault: "crashes after the load" }, { fault: "does not start" }]);
  expect(listTrialRecords(records).filter((trial) => !isFigures(trial))).toEqual([]);
});

test("a setting that has crashed, or does not start, is not measured again", () => {
  const records = play(real, [{ fault: "crashes after the load" }, { fault: "does not start" }]);
  expect(listClusterRecords(records).map(({ group }) => group)).toEqual([0, 1]);
});

test("after its time, a sweep tests only its best setting, and the next if that is refuted", () => {
  const listTested = (...stores: Store[]) => {
    const walks = listTrialRecords(play(real, stores));
    return walks.filter(({ share }) => share.endsWith("busy")).map(({ group }) => group);
  };
  expect(listTested({ ms: 9 }, { ms: 2 })).toEqual([1]);
  expect(listTested({ ms: 9 }, { ms: 2, violates: ["durable"] })).toEqual([1, 0]);
});

test("the best setting is tested first, and the progress says for how long it keeps the sweep", () => {
  const stores = [{ ms: 9 }, { ms: 2 }];
  const walks = listTrialRecords(play(real, stores, { forMs: 100 * WALK_MS }));
  const busy = walks.filter(
    ({ share, purpose }) => purpose === "situation" && share.endsWith("busy"),
  );
  const records = measure(real, stores);
  const { overtime } = describeProgress(real, describeSearch({ records, elapsedMs: 1e9 }));

  expect(busy.map(({ group }) => group)).toEqual([1, 0]);
  expect(overtime).toMatchObject({ reasons: [real.settings[1]!.name], isLimit: false });
});

test("a sweep without a favourite says for how long the walks that have begun may keep it", () => {
  const refuted = { violates: ["fresh"], stale: 9 } as const;
  const records = measure(real, [refuted, refuted]);
  const share = nameShare(real.settings[0]!, SHARES.oneDown);
  const others = [describeCluster({ share, number: 0, purpose: "situation" }, { group: 0 })];
  const { overtime } = describeProgress(real, describeSearch({ records, others, elapsedMs: 1e9 }));

  expect(overtime?.reasons).toEqual([real.settings[0]!.name]);
});

test("settings that all crash in the same way are still walked, but only within the time", () => {
  const countWalks = (other: Store, forMs: number) =>
    listTrialRecords(play(real, [{ fault: "crashes in walks" }, other], { forMs })).filter(
      (trial) => trial.group === 0 && !isFigures(trial),
    ).length;
  expect(countWalks({}, 20 * WALK_MS)).toBe(1);
  expect(countWalks({ fault: "crashes in walks" }, 0)).toBe(1);
  expect(countWalks({ fault: "crashes in walks" }, 20 * WALK_MS)).toBeGreaterThan(5);
});

test("a setting with nothing left to violate still expects what its test does", () => {
  const records = play(simulated, [{ violates: CHECKS }, { violates: CHECKS }]);
  const firstFailure = records.findIndex(
    (one) => one.kind === "cluster" && one.group === 0 && one.status === "invalid",
  );
  const own = { ...simulated, settings: simulated.settings.slice(0, 1) };
  const job = chooseNext(own, [
    ...measure(simulated, [{}, {}]),
    ...records.slice(firstFailure - 1, firstFailure + 1),
  ]);

  expect(job.drawTest(0).resolved.test.expectedChecks).toContain("durable");
});

test("the policy's verdict is a row for each setting", () => {
  const rows = judgeSweep(real, play(real, [{ stale: 1 }, {}]));
  expect(rows.map(({ status }) => status)).toEqual(["invalid", "valid"]);
});
