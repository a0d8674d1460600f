/**
 * The policy of a gate in virtual time, on machines and stores of any speed: how it divides the machine, when
 * it ends, and what it needs for a pass.
 */

import { minBy, range, sumBy } from "es-toolkit";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { describeScope, judgeScope } from "../../../src/search/gate/conclusion.js";
import { createGatePolicy } from "../../../src/search/gate/policy.js";
import { arrangeTurns } from "../../../src/search/gate/turns.js";
import { NO_TURN } from "../../../src/search/pool/evidence.js";
import type { ClusterState, Job, SearchState } from "../../../src/search/pool/policy.js";
import { isSearching } from "../../../src/search/pool/search-half.js";
import { joinShares } from "../../../src/search/pool/shares.js";
import type { SearchRecord } from "../../../src/search/record/records.js";
import { isNeeded, type TrialRecord } from "../../../src/search/record/trial.js";
import { planReference } from "../../config/plan-test.js";
import { rounds } from "../../support/rounds.js";
import { describeCluster, recordCluster, recordTrial } from "../pool/search-records.js";

const RAFT = planReference({ mode: "raft", nodes: 3, nemesis: "kill,partition,pause" }, 1);
const SHARES = joinShares([{ prefix: "", resolved: RAFT, weight: 1 }]);
const FAULTS = SHARES.find(({ name }) => name === "usual")!.effects;

interface World {
  readonly places: number;
  /** How many times as long a start and a walk take as on a quick machine. */
  readonly slowness: number;
  readonly failoverMs: number;
  /** What a recovery and a read-back take. */
  readonly endingMs: number;
  /** Null without `--for`. */
  readonly limitMs: number | null;
  readonly seed: number;
  /** Such a fault never has an effect. */
  readonly idleFault?: string;
}

const WORLDS = {
  places: fc.integer({ min: 1, max: 8 }),
  slowness: fc.constantFrom(1, 2, 5),
  failoverMs: fc.constantFrom(500, 2000, 8000),
  endingMs: fc.constantFrom(1000, 5000, 40_000),
  limitMs: fc.constantFrom(5000, 30_000, 60_000, 150_000),
  seed: fc.nat(),
  idleFault: fc.constantFrom(undefined, undefined, undefined, "kill"),
};

/** For each mix: the time of a walk on a quick machine, and the share of a core that it uses. */
const COSTS: { readonly [mix: string]: readonly [ms: number, core: number] } = {
  bulk: [15_000, 0.9],
  long: [31_000, 0.02],
  losses: [12_000, 0.05],
  busy: [8000, 0.4],
};
const findCost = (mix: string): readonly [number, number] => COSTS[mix] ?? [5000, 0.2];

interface Cluster {
  readonly number: number;
  job: Job;
  isStarting: boolean;
  beganMs: number;
  /** When it asks for its next job, and the trial that it has then. */
  dueMs: number;
  trial: TrialRecord | null;
}

/** Runs a gate as `search.ts` does, with a tick for each second. */
function simulate(world: World) {
  const { places, slowness, failoverMs, endingMs, limitMs, seed, idleFault } = world;
  const isLimited = limitMs !== null;
  const shares = arrangeTurns(SHARES, { limitMs: limitMs ?? undefined, seed });
  const policy = createGatePolicy({ shares, forMs: limitMs ?? 60_000, isLimited });
  const startMs = 2000 * slowness;
  const records: SearchRecord[] = [];
  const clusters = new Set<Cluster>();
  let nowMs = 0;
  let started = 0;

  const describe = ({ number, job, isStarting, beganMs }: Cluster): ClusterState => {
    const tookMs = nowMs - beganMs;
    const processorMs = isStarting ? 0 : tookMs * findCost(job.label.share)[1];
    return describeCluster(job.label, { number, isStarting, tookMs, processorMs });
  };
  const see = (asking: Cluster | null): SearchState => ({
    records,
    asking: asking && describe(asking),
    others: [...clusters].filter((one) => one !== asking).map(describe),
    elapsedMs: nowMs,
    startMs: records.length === 0 ? 0 : startMs,
    hasViolation: false,
  });

  const begin = (cluster: Cluster, job: Job): void => {
    const { label } = job;
    const [usualMs, core] = findCost(label.share);
    const isTakeover = label.share === "takeovers";
    const wholeMs = (label.isShort ? 1000 : usualMs) * slowness + (isTakeover ? 2 * failoverMs : 0);
    const stepsMs = Math.min(wholeMs, job.drawTrial!().trial.limitMs ?? Infinity);
    const isWhole = stepsMs === wholeMs;
    const effects = label.isShort ? [label.effect ?? "partition"] : [];
    const trial = recordTrial(cluster.number, {
      ...label,
      purpose: label.purpose,
      end: isWhole ? "whole" : "cut",
      tookMs: stepsMs + endingMs,
      processorMs: (stepsMs + endingMs) * core,
      effects: (isWhole && label.effect ? [label.effect] : effects).filter(
        (one) => one !== idleFault,
      ),
      ...(isTakeover && isWhole && { failover: { state: "known", ms: failoverMs } }),
    });
    Object.assign(cluster, { job, isStarting: false, beganMs: nowMs, trial });
    cluster.dueMs = nowMs + trial.tookMs;
  };

  for (;;) {
    for (let job; clusters.size < places && (job = policy.next(see(null))); ) {
      const dueMs = nowMs + startMs;
      clusters.add({
        number: started++,
        job,
        isStarting: true,
        beganMs: nowMs,
        dueMs,
        trial: null,
      });
    }
    const next = minBy([...clusters], ({ dueMs }) => dueMs);
    if (next === undefined) break;
    expect(nowMs, "the gate ends").toBeLessThan(7_200_000);

    nowMs = Math.min(next.dueMs, nowMs + 1000);
    if (nowMs < next.dueMs) {
      const stopped = [...clusters].filter((one) => policy.isObsolete(describe(one), see(null)));
      for (const one of stopped) {
        clusters.delete(one);
        const end = { kind: "stopped", by: "obsolete" } as const;
        records.push(recordCluster(one.number, "unknown", { end }));
      }
      continue;
    }

    if (next.trial !== null) records.push({ ...next.trial, endedMs: nowMs });
    const job = policy.next(see(next));
    if (job !== null) begin(next, job);
    else clusters.delete(next);
    if (job === null && next.trial !== null) records.push(recordCluster(next.number, "valid"));
  }

  const scope = { ...describeScope(RAFT, shares, []), ...(isLimited && { limitMs }) };
  const passed = records.flatMap((one) =>
    one.kind === "cluster" && one.status === "valid" ? one.cluster : [],
  );
  const trials = records.filter((one) => one.kind === "trial");
  const counted = trials.filter(({ cluster }) => passed.includes(cluster));
  return { verdict: judgeScope(scope, records), trials, counted, endMs: nowMs };
}

const hasTurn = (trials: readonly TrialRecord[], mix: string): boolean =>
  trials.some(({ share, end, purpose }) => share === mix && end === "whole" && purpose);

test("a gate with a limit ends in time, passes only with a takeover and the effect of each fault, and names every mix that had no turn", () => {
  const check = (world: World): void => {
    const { verdict, counted, endMs } = simulate(world);
    // The rest of the 15 s is for the start of kvtest, the last checks and the page.
    expect(endMs).toBeLessThanOrEqual(world.limitMs! + 12_000);

    const hasEffects = FAULTS.every((fault) => counted.some((one) => one.effects.includes(fault)));
    expect(verdict.status).toBe(hasTurn(counted, "takeovers") && hasEffects ? "valid" : "unknown");
    if (verdict.status !== "valid") return;

    const named = verdict.untested.filter(({ why }) => why === NO_TURN).map(({ what }) => what);
    const mixes = SHARES.filter(({ onlyMeasures }) => !onlyMeasures).map(({ name }) => name);
    for (const mix of mixes.filter((one) => !hasTurn(counted, one))) expect(named).toContain(mix);
  };
  fc.assert(fc.property(fc.record(WORLDS), check), { numRuns: rounds(200) });
});

test("a limit spares a pass the mixes that only have clusters of their own, but not a further workload", () => {
  const only = (trials: string, workload = "register") => {
    const resolved = planReference({ mode: "raft", nodes: 3, nemesis: "partition", workload }, 1);
    const nemesis = { ...resolved.test.nemesis, trials: trials.split(",") };
    return { ...resolved, test: { ...resolved.test, nemesis } };
  };
  const subjects = [
    { prefix: "", resolved: only("takeovers,usual"), weight: 1 },
    { prefix: "", resolved: only("bulk"), weight: 1 },
    { prefix: "counter: ", resolved: only("usual,busy", "counter"), weight: 1 },
  ];
  const turns = arrangeTurns(joinShares(subjects), { limitMs: 60_000, seed: 1 });

  expect(turns.filter(({ isOptional }) => !isOptional).map(({ name }) => name)).toEqual([
    "takeovers",
    "counter: usual",
  ]);
});

test("a walk whose waits alone outlast the limit holds up no other", () => {
  const findLast = (limitMs: number, seed: number): string =>
    arrangeTurns(SHARES, { limitMs, seed }).at(-1)!.name;

  expect(new Set(range(8).map((seed) => findLast(20_000, seed)))).toEqual(new Set(["long"]));
  expect(new Set(range(8).map((seed) => findLast(60_000, seed))).size).toBeGreaterThan(1);
});

const USUAL: World = {
  places: 4,
  slowness: 1,
  failoverMs: 500,
  endingMs: 1000,
  limitMs: 30_000,
  seed: 1,
};

test("a time that is too short gives a longer one, with which the gate passes", () => {
  const slow = { ...USUAL, places: 2, slowness: 2, failoverMs: 4000, limitMs: 10_000 };
  const { status, missing } = simulate(slow).verdict;
  const [, count, unit] = /needs about --for (\d+)([sm])/.exec(missing!.because)!;
  const limitMs = Number(count) * (unit === "m" ? 60_000 : 1000);

  expect([status, missing!.nextStep]).toEqual(["unknown", "the-time-was-too-short"]);
  expect(simulate({ ...slow, limitMs }).verdict.status).toBe("valid");
});

test("a fault without an effect is not blamed on the time", () => {
  const { verdict } = simulate({ ...USUAL, limitMs: 60_000, idleFault: "kill" });
  expect(verdict.missing!.nextStep).toBe("a-fault-had-no-effect");
});

test("gates with other seeds give other mixes their turn, until all have had one", () => {
  const gates = range(12).map((seed) => simulate({ ...USUAL, limitMs: 50_000, places: 3, seed }));
  const mixes = SHARES.filter(({ onlyMeasures }) => !onlyMeasures).map(({ name }) => name);
  const isCovered = (trials: readonly TrialRecord[]): boolean =>
    mixes.every((mix) => hasTurn(trials, mix));

  expect(gates.every(({ counted }) => isCovered(counted))).toBe(false);
  expect(isCovered(gates.flatMap(({ counted }) => counted))).toBe(true);
});

test("without a limit, every mix gets its turn on any machine, except one that only measures", () => {
  const check = (world: World): void => {
    const { verdict, trials } = simulate({ ...world, limitMs: null, idleFault: undefined });
    const needed = new Set(trials.filter(isNeeded).map(({ share }) => share));

    expect(verdict).toMatchObject({ status: "valid", untested: [] });
    expect(needed).not.toContain("partial");
    for (const mix of ["takeovers", "bulk", "long", "losses"]) expect(needed).toContain(mix);
  };
  fc.assert(fc.property(fc.record(WORLDS), check), { numRuns: rounds(100) });
});

test("the search begins first, and nothing else begins while it has had less than half of the processor", () => {
  const check = (world: World): void => {
    const { trials } = simulate({ ...world, limitMs: 150_000, endingMs: 1000, failoverMs: 500 });
    const findBegin = ({ endedMs, tookMs }: TrialRecord): number => endedMs! - tookMs;
    const measureLead = (atMs: number): number =>
      sumBy(trials, (trial) => {
        const share = Math.max(0, Math.min(1, (atMs - findBegin(trial)) / trial.tookMs));
        return (isSearching(trial, SHARES) ? 1 : -1) * share * trial.processorMs!;
      });

    const firstMs = Math.min(...trials.map(findBegin));
    expect(trials.some((one) => findBegin(one) === firstMs && isSearching(one, SHARES))).toBe(true);
    const others = trials.filter((one) => !isSearching(one, SHARES) && findBegin(one) < 148_000);
    for (const trial of others) expect(measureLead(findBegin(trial))).toBeGreaterThan(-1);
  };
  fc.assert(fc.property(fc.record(WORLDS), check), { numRuns: rounds(100) });
});
