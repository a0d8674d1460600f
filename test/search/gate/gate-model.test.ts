/**
 * The scheduler and the verdict of a search, on generated pools in virtual time. The clusters are made
 * up: each trial takes a drawn time, and a store either reaches what a share needs or never does.
 */

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { judgeSearch, listLacks, type SearchShare } from "../../../src/search/pool/evidence.js";
import { chooseJob, TRIAL_MIN_MS } from "../../../src/search/pool/next-job.js";
import type { ClusterSummary } from "../../../src/search/record/cluster.js";
import {
  joinSearches,
  keepSettled,
  listClusterRecords,
  type SearchRecord,
} from "../../../src/search/record/records.js";
import { isNeeded, type JobLabel, type TrialRecord } from "../../../src/search/record/trial.js";
import { rounds } from "../../support/rounds.js";
import { recordCluster } from "../pool/search-records.js";

interface ModelShare extends SearchShare {
  readonly trialMs: number;
  /** So many aimed trials miss the situation before one reaches it. */
  readonly misses: number;
  /** Whether its drawn trials reach the situation. */
  readonly isReachedByChance: boolean;
  /** Whether its fault has an effect. */
  readonly isEffective: boolean;
  /** What its first trial, or each of its trials, does to the cluster. */
  readonly harm: "none" | "undecided once" | "undecided" | "invalid";
}

interface Pool {
  readonly shares: readonly ModelShare[];
  readonly places: number;
  readonly forMs: number;
}

const FAULTLESS = {
  misses: fc.constant(0),
  isEffective: fc.constant(true),
  harm: fc.constant("none" as const),
};
const ANY = {
  misses: fc.constantFrom(0, 0, 0, 1, 2, 3, 50),
  isEffective: fc.constantFrom(true, true, true, true, true, false),
  harm: fc.constantFrom(...Array<"none">(9).fill("none"), "undecided once", "undecided", "invalid"),
};

const drawPools = (store: typeof ANY, forMs: fc.Arbitrary<number>): fc.Arbitrary<Pool> =>
  fc.record({
    shares: fc
      .array(
        fc.record({
          ...store,
          isSearch: fc.constantFrom(undefined, true),
          hasShortWalk: fc.boolean(),
          isReachedByChance: fc.boolean(),
          share: fc.constantFrom(0, 1, 2, 3),
          subject: fc.constantFrom("a", "a", "a", "b"),
          trialMs: fc.integer({ min: 3000, max: 30_000 }),
        }),
        { minLength: 1, maxLength: 5 },
      )
      .map((shares) => shares.map((one, i) => ({ ...one, name: `s${i}`, effects: [`f${i}`] }))),
    places: fc.integer({ min: 1, max: 6 }),
    forMs,
  });

interface Cluster {
  readonly number: number;
  readonly subject: string;
  job: JobLabel;
  beganMs: number;
}

/** Runs the pool as `search.ts` does. Returns the records, and each job with its time. */
function simulate({ shares, places, forMs }: Pool) {
  const records: SearchRecord[] = [];
  const begun: (JobLabel & { readonly atMs: number; readonly afterViolation: boolean })[] = [];
  const clusters = new Set<Cluster>();
  const findShare = (job: JobLabel) => shares.find(({ name }) => name === job.share)!;
  let nowMs = 0;

  const ask = (asking: Cluster | null): JobLabel | null => {
    const others = [...clusters].filter((one) => one !== asking);
    const running = others.map(({ job, beganMs }) => ({ job, tookMs: nowMs - beganMs }));
    const leftMs = Math.max(0, forMs - nowMs);
    const subject = asking?.subject ?? null;
    const job = chooseJob({ shares, records, running, others: others.length, leftMs, subject });
    if (job === null || (subject ?? findShare(job).subject) !== findShare(job).subject) return null;

    const afterViolation = records.some(
      (one) => one.kind === "cluster" && one.status === "invalid",
    );
    begun.push({ ...job, atMs: nowMs, afterViolation });
    return job;
  };
  const findEnd = ({ job, beganMs }: Cluster): number =>
    Math.min(beganMs + findShare(job).trialMs, isNeeded(job) ? Infinity : forMs);

  for (;;) {
    for (let job; clusters.size < places && (job = ask(null)); ) {
      clusters.add({ number: begun.length, subject: findShare(job).subject, job, beganMs: nowMs });
    }
    const [cluster] = [...clusters].sort((a, b) => findEnd(a) - findEnd(b));
    if (cluster === undefined) return { records, begun, endMs: nowMs };
    expect(begun.length, "the search ends").toBeLessThan(20_000);

    nowMs = findEnd(cluster);
    const { job, number } = cluster;
    const { name, trialMs, misses, isReachedByChance, isEffective, effects, harm } = findShare(job);
    const earlier = records.filter(
      (one): one is TrialRecord => "share" in one && one.share === name,
    );
    const tries = earlier.filter(({ purpose }) => purpose === "situation").length;
    const count = Number(job.purpose === "situation" ? tries >= misses : isReachedByChance);
    const tookMs = nowMs - cluster.beganMs;
    records.push({
      ...job,
      kind: "trial",
      cluster: number,
      tookMs,
      end: tookMs === trialMs ? "whole" : "cut",
      effects: isEffective ? effects : [],
      aim: hasAim(job) ? { name: "it happened", count, obstacle: null } : undefined,
    });

    const isHarmed = harm !== "none" && (harm !== "undecided once" || earlier.length === 0);
    const next = isHarmed ? null : ask(cluster);
    if (next !== null) {
      Object.assign(cluster, { job: next, beganMs: nowMs });
      continue;
    }
    clusters.delete(cluster);
    const harmed = harm === "invalid" ? "invalid" : "unknown";
    const status = isHarmed ? harmed : "valid";
    records.push({
      kind: "cluster",
      cluster: number,
      end: { kind: "judged" },
      status,
      because: name,
      neighbours: places - 1,
    });
  }
}

const hasAim = ({ purpose }: JobLabel): boolean =>
  purpose === "situation" || purpose === "candidate";

/** The model of the verdict, straight from its definition. */
function judgeSlowly(shares: readonly ModelShare[], records: readonly SearchRecord[]) {
  const statusOf = new Map(
    records.flatMap((one) => (one.kind === "cluster" ? [[one.cluster, one.status]] : [])),
  );
  if ([...statusOf.values()].includes("invalid")) return "invalid";

  const trials = records.filter((one) => one.kind === "trial");
  const passed = trials.filter(({ cluster }) => statusOf.get(cluster) === "valid");
  const hasEvidence = shares.every(
    ({ name, effects }) =>
      passed.some((one) => one.share === name && one.aim?.count === 1) &&
      passed.some((one) => one.effects.includes(effects[0]!)),
  );
  const isEachDoubtCleared = [...statusOf]
    .filter(([, status]) => status === "unknown")
    .map(([cluster]) => trials.findLast((one) => one.cluster === cluster)!)
    .every((last) =>
      passed.some(
        (one) => one.isRepeated && one.share === last.share && one.number === last.number,
      ),
    );
  return hasEvidence && isEachDoubtCleared ? "valid" : "unknown";
}

const SHORT = fc.constantFrom(0, 10_000, 60_000, 200_000);

function forAllPools(pools: fc.Arbitrary<Pool>, check: (pool: Pool) => void, count = 1500): void {
  fc.assert(fc.property(pools, check), { numRuns: rounds(count) });
}

test("the verdict is that of a plain model", () => {
  const seen = new Set<string>();
  forAllPools(drawPools(ANY, SHORT), (pool) => {
    const { records } = simulate(pool);
    const { status } = judgeSearch(pool.shares, records);
    expect(status).toBe(judgeSlowly(pool.shares, records));
    seen.add(status);
  });
  expect(seen.size).toBe(3);
});

test("a store passes if it reaches everything within three tries, and never if something is out of reach", () => {
  forAllPools(drawPools(ANY, SHORT), (pool) => {
    const { status } = judgeSearch(pool.shares, simulate(pool).records);
    const { shares } = pool;
    if (shares.every((one) => one.harm === "none" && one.isEffective && one.misses < 3)) {
      expect(status).toBe("valid");
    }
    const isBroken = shares.some(
      ({ harm, isEffective, misses, isReachedByChance }) =>
        harm === "undecided" ||
        harm === "invalid" ||
        !isEffective ||
        (misses === 50 && !isReachedByChance),
    );
    if (isBroken) expect(status).not.toBe("valid");
  });
});

test("after the time only what a pass lacks begins, and after a violation a pass lacks only first trials", () => {
  forAllPools(drawPools(ANY, SHORT), (pool) => {
    const { begun } = simulate(pool);
    for (const [i, job] of begun.entries()) {
      if (job.atMs >= pool.forMs) expect(isNeeded(job)).toBe(true);

      const earlier = begun.slice(0, i).filter(({ share }) => share === job.share);
      if (job.afterViolation && isNeeded(job)) {
        expect(earlier.filter(isNeeded)).toEqual([]);
      }
      expect(earlier.some(({ number }) => number === job.number)).toBe(job.isRepeated === true);
    }
  });
});

test("only the first try of what a pass lacks is a short walk", () => {
  const missing = { ...FAULTLESS, misses: fc.constantFrom(1, 2) };
  forAllPools(drawPools(missing, fc.constant(0)), (pool) => {
    const { begun } = simulate(pool);
    for (const { name, hasShortWalk, misses } of pool.shares) {
      const tries = begun.filter(({ share }) => share === name);
      expect(tries.map(({ isShort = false }) => isShort)).toEqual([
        hasShortWalk,
        ...Array<boolean>(misses).fill(false),
      ]);
    }
  });
});

test("a search that has failed goes on for its whole time", () => {
  const failing = { ...FAULTLESS, harm: fc.constant("invalid" as const) };
  forAllPools(
    drawPools(failing, fc.constant(200_000)),
    (pool) => {
      const isTimed = pool.shares.some(({ share }) => share > 0);
      if (isTimed) expect(simulate(pool).endMs).toBeGreaterThan(pool.forMs - TRIAL_MIN_MS);
    },
    200,
  );
});

test("a correct store gets a needed trial of each share that no drawn one has covered, and its search ends when the time or the last of those does", () => {
  const seen = new Set<number>();
  forAllPools(drawPools(FAULTLESS, SHORT), (pool) => {
    const { begun, endMs, records } = simulate(pool);
    const needed = begun.filter(isNeeded);
    for (const { name, isReachedByChance, hasShortWalk } of pool.shares) {
      const own = needed.filter((job) => job.share === name);
      const isCovered =
        isReachedByChance &&
        records.some((one) => "share" in one && one.share === name && one.purpose === "candidate");
      // A drawn trial that still runs has covered nothing yet.
      const expected = isCovered && own.length === 0 ? [] : [hasShortWalk];
      expect(own.map(({ isShort = false }) => isShort)).toEqual(expected);
      seen.add(own.length);
    }

    const endsMs = needed.map(
      ({ share, atMs }) => atMs + pool.shares.find(({ name }) => name === share)!.trialMs,
    );
    expect(endMs).toBeLessThanOrEqual(Math.max(pool.forMs, ...endsMs));
  });
  expect(seen.size).toBe(2);
});

test("in a long search each share gets its part of the time, also with a single cluster", () => {
  const check = (drawn: Pool): void => {
    // Otherwise those of the search would get half, however small their parts are.
    const pool = { ...drawn, shares: drawn.shares.map((one) => ({ ...one, isSearch: undefined })) };
    const trials = simulate(pool).records.filter((one) => one.kind === "trial");
    const total = pool.shares.reduce((sum, { share }) => sum + share, 0);
    for (const { name, share } of total === 0 ? [] : pool.shares) {
      const usedMs = trials.reduce((ms, one) => ms + (one.share === name ? one.tookMs : 0), 0);
      expect(usedMs / (pool.places * pool.forMs)).toBeCloseTo(share / total, 1);
    }
  };
  forAllPools(drawPools(FAULTLESS, fc.constant(1_500_000)), check, 20);
});

test("parts are judged as one search, but no part makes up for a cluster without a verdict in another", () => {
  const seen = new Set<string>();
  const check = (pool: Pool): void => {
    const faultless = pool.shares.map((one) => ({
      ...one,
      misses: 0,
      isEffective: true,
      harm: "none" as const,
    }));
    const own = simulate(pool).records;
    const passed = simulate({ ...pool, shares: faultless }).records;
    const repeated = passed.map((one) => ({ ...one, isRepeated: true }));
    const { status } = judgeSearch(pool.shares, joinSearches([own, passed, repeated]));

    // The other parts have all the evidence, so only what went wrong in this one counts.
    const isDoubted = listLacks(pool.shares, own).some(({ kind }) => kind === "verdict");
    const alone = judgeSearch(pool.shares, own).status;
    expect(status).toBe(alone === "invalid" || isDoubted ? alone : "valid");
    seen.add(status);
  };
  forAllPools(drawPools(ANY, SHORT), check);
  expect(seen.size).toBe(3);
});

const SHARES = [{ name: "usual", subject: "a", share: 1, effects: [] }];
const MISTAKE = { kind: "not-started", cause: "definition" } as const;
const NO_START = {
  kind: "cluster",
  cluster: 0,
  end: { kind: "not-started", cause: "unclear" },
  status: "unknown",
  because: "no start",
} as const;
const TRIAL = {
  kind: "trial",
  cluster: 1,
  share: "usual",
  number: 0,
  tookMs: 1,
  effects: [],
  end: "whole",
} as const;

test.each<[string, readonly SearchRecord[], number]>([
  ["alone", [{ ...NO_START, neighbours: 0 }], 0],
  ["beside one other", [{ ...NO_START, neighbours: 1 }], 1],
  ["beside eight others", [{ ...NO_START, neighbours: 8 }], 4],
  ["with a wrong definition", [{ ...NO_START, neighbours: 8, end: MISTAKE }], 0],
  [
    "with a definition that works elsewhere",
    [{ ...NO_START, neighbours: 8, end: MISTAKE }, TRIAL],
    4,
  ],
])("after a cluster has failed to start %s, fewer run at once", (_, records, room) => {
  const state = { shares: SHARES, records, running: [], leftMs: 60_000, subject: null };
  const first = [0, 1, 2, 3, 4, 5].find((others) => chooseJob({ ...state, others }) === null);

  expect(first).toBe(room);
  expect(judgeSearch(SHARES, records)).toMatchObject({
    status: "unknown",
    deciding: [{ because: NO_START.because }],
  });
});

test("the trials of a cluster that has no verdict of its own are no evidence", () => {
  const valid = {
    kind: "cluster",
    cluster: 2,
    end: { kind: "judged" },
    status: "valid",
    because: "",
    neighbours: 0,
  } as const;
  const aimed = { ...TRIAL, purpose: "situation" } as const;

  expect(judgeSearch(SHARES, [aimed, valid]).status).toBe("unknown");
  expect(judgeSearch(SHARES, [aimed, { ...valid, cluster: 1 }]).status).toBe("valid");
});

test.each<[string, Partial<TrialRecord>, number | undefined, string]>([
  ["a drawn walk that has reached the situation", { purpose: "candidate" }, 1, "valid"],
  ["one that the time has cut short after it", { purpose: "candidate", end: "cut" }, 1, "valid"],
  ["one that has missed it", { purpose: "candidate" }, 0, "unknown"],
  ["one that was not checked for it", {}, undefined, "unknown"],
  ["a whole one of a share without a situation", { purpose: "candidate" }, undefined, "valid"],
  ["a part of such a one", { purpose: "candidate", end: "cut" }, undefined, "unknown"],
  [
    "a part of a needed walk, such as one takeover",
    { purpose: "situation", end: "cut" },
    1,
    "unknown",
  ],
])("what counts for a pass: %s", (_, more, count, status) => {
  const aim = count === undefined ? undefined : { name: "it happened", count, obstacle: null };
  const records = [{ ...TRIAL, ...more, aim }, recordCluster(1, "valid")];

  expect(judgeSearch(SHARES, records).status).toBe(status);
});

test("a situation that the database has prevented is listed as not tested", () => {
  const aim = { name: "it happened", count: 0, obstacle: "no write succeeded" };
  const valid = {
    kind: "cluster",
    cluster: 1,
    end: { kind: "judged" },
    status: "valid",
    because: "",
    neighbours: 0,
  } as const;

  expect(judgeSearch(SHARES, [{ ...TRIAL, purpose: "situation", aim }, valid])).toMatchObject({
    status: "valid",
    untested: [{ why: "no write succeeded" }],
  });
});

const DRAWN = { name: "drawn", subject: "drawn", share: 1, effects: [] };

type Ending = "valid" | "invalid" | "undecidable" | "stalled" | "no start" | "killed";

/** Runs drawn tests one after the other. Each ends as `endings` says, and later ones are valid. */
function runCampaign(count: number, endings: readonly Ending[]) {
  const shares = [{ ...DRAWN, count }];
  let records: readonly SearchRecord[] = [];
  const state = { shares, running: [], others: 0, leftMs: Infinity, subject: null, goesOn: true };

  for (let cluster = 0, job; (job = chooseJob({ ...state, records })); cluster++) {
    const ending = endings[cluster] ?? "valid";
    const status = ending === "valid" || ending === "invalid" ? ending : "unknown";
    const trial = {
      ...TRIAL,
      ...job,
      cluster,
      end: ending === "stalled" ? "cut" : "whole",
    } as const;
    const hasStarted = ending !== "no start";
    const summary = hasStarted
      ? ({ hasRecovered: ending !== "stalled" } as ClusterSummary)
      : undefined;
    const end = hasStarted ? ({ kind: "judged" } as const) : NO_START.end;
    const ended = {
      ...NO_START,
      end,
      cluster,
      status,
      neighbours: 1,
      whole: job,
      summary,
    } as const;
    const own = [...(hasStarted ? [trial, trial] : []), ...(ending === "killed" ? [] : [ended])];
    records = keepSettled([...records, ...own]);
  }
  return { clusters: listClusterRecords(records), status: judgeSearch(shares, records).status };
}

test("a campaign runs each drawn test once whatever it finds, and a stall or a failed start that recurs is no pass", () => {
  const ending = fc.constantFrom<Ending>(
    "valid",
    "invalid",
    "undecidable",
    "stalled",
    "no start",
    "killed",
  );
  const seen = new Set<string>();
  const check = (count: number, endings: readonly Ending[]): void => {
    const { clusters, status } = runCampaign(count, endings);
    const firsts = clusters.filter(({ whole }) => !whole!.isRepeated);
    expect(firsts.slice(0, count).map(({ whole }) => whole!.number)).toEqual([
      ...Array(count).keys(),
    ]);

    const has = (wanted: string, number?: number): boolean =>
      clusters.some(
        (one) => one.status === wanted && (number ?? one.whole!.number) === one.whole!.number,
      );
    const isDoubted = clusters.some(
      ({ summary, whole }) => summary?.hasRecovered !== true && !has("valid", whole!.number),
    );
    const passed = has("valid") && !isDoubted ? "valid" : "unknown";
    expect(status).toBe(has("invalid") ? "invalid" : passed);
    seen.add(status);
  };
  fc.assert(
    fc.property(fc.integer({ min: 1, max: 6 }), fc.array(ending, { maxLength: 6 }), check),
    {
      numRuns: rounds(1500),
    },
  );
  expect(seen.size).toBe(3);
});
