/** Which test and which trial the jobs of a gate get, and when its clusters are stopped. */

import { expect, test } from "vitest";
import { describeSearch as formatProgress } from "../../../src/cli/progress-text.js";
import {
  createGatePolicy,
  describeProgress,
  type GatePlan,
} from "../../../src/search/gate/policy.js";
import { judgeSearch } from "../../../src/search/pool/evidence.js";
import type { SearchState } from "../../../src/search/pool/policy.js";
import { createJob } from "../../../src/search/pool/share-jobs.js";
import { joinShares } from "../../../src/search/pool/shares.js";
import type { ClusterSummary } from "../../../src/search/record/cluster.js";
import type { SearchRecord } from "../../../src/search/record/records.js";
import type { JobLabel, TrialRecord } from "../../../src/search/record/trial.js";
import { planReference } from "../../config/plan-test.js";
import {
  describeCluster,
  describeSearch,
  recordCluster,
  recordTrial,
} from "../pool/search-records.js";

const FOR_MS = 60_000;
const SEED = 100;
const RAFT = { mode: "raft", nodes: 3, nemesis: "kill,partition,pause" };
const REAL = planReference(RAFT, SEED);
const SIMULATED = planReference({ ...RAFT, simulate: true }, SEED);

/** A gate with the shares "usual" and "busy". */
const planGate = (resolved = REAL): GatePlan => ({
  shares: joinShares([{ prefix: "", resolved, weight: 1 }]).filter(({ name }) =>
    ["usual", "busy"].includes(name),
  ),
  forMs: FOR_MS,
});
const GATE = planGate();
const WALK = { share: "busy", number: 7 };

const pick = (label: JobLabel, state: Partial<SearchState>, plan = GATE) =>
  createJob(label, plan, describeSearch(state)).drawTrial!();

test("a job gets a trial of its own share, which is checked for its situation if it can count for a pass", () => {
  expect(pick(WALK, {}).trial.aims).toBeUndefined();
  expect(pick({ ...WALK, purpose: "situation" }, {}).trial.aims).toEqual(["all-down"]);
  expect(pick({ ...WALK, purpose: "candidate" }, {}).trial.aims).toEqual(["all-down"]);
});

test.each<[string, Partial<JobLabel>, number, number | undefined]>([
  ["ends with the search", {}, 20_000, 40_000],
  ["gets at least a second", {}, FOR_MS + 5000, 1000],
  ["has no limit if it aims at a situation", { purpose: "situation" }, FOR_MS, undefined],
  [
    "has no limit if it must show the effect of a fault",
    { purpose: "effect", effect: "kill" },
    FOR_MS,
    undefined,
  ],
  ["has no limit if it is repeated", { isRepeated: true }, FOR_MS, undefined],
  ["has a limit if no pass can follow", { purpose: "situation", endsInTime: true }, 20_000, 40_000],
])("a trial %s", (_, label, elapsedMs, limitMs) => {
  expect(pick({ ...WALK, ...label }, { elapsedMs }).trial.limitMs).toBe(limitMs);
});

test("a cluster may wait for its store as long as the search goes on, but at most five minutes", () => {
  const plans = [GATE, { ...GATE, forMs: 3_600_000 }, { ...GATE, failFast: true }];
  expect(plans.map((plan) => pick(WALK, {}, plan).leftMs)).toEqual([FOR_MS, 300_000, 0]);
});

test("a trial waits for the latest failover that was measured in its own group", () => {
  const records = [
    recordTrial(0, { failover: { state: "known", ms: 100 } }),
    recordTrial(1, { failover: { state: "known", ms: 4000 } }),
    recordTrial(2, { failover: { state: "known", ms: 200 }, group: 1 }),
    recordTrial(3, { failover: { state: "never" } }),
    recordTrial(4),
  ];
  const { trial, failover } = pick(WALK, { records });

  expect(failover).toEqual({ state: "known", ms: 4000 });
  expect(trial.actions).not.toEqual(pick(WALK, { records: records.slice(0, 1) }).trial.actions);
});

test("a simulated trial depends neither on the time nor on other clusters", () => {
  const plan = planGate(SIMULATED);
  const records = [recordTrial(0, { failover: { state: "known", ms: 4000 } })];
  const alone = pick(WALK, {}, plan);

  expect(pick(WALK, { records, elapsedMs: FOR_MS }, plan)).toEqual(alone);
  expect(alone.trial.actions).not.toEqual([]);
});

test("each real cluster has a seed of its own, and each simulated one that of its job", () => {
  const drawSeed = (plan: GatePlan): number =>
    createJob(WALK, plan, describeSearch()).drawTest(3).resolved.test.seed;

  expect([drawSeed(GATE), drawSeed(planGate(SIMULATED))]).toEqual([SEED + 3, SEED + WALK.number]);
});

test.each([
  ["real", REAL, true],
  ["simulated", SIMULATED, false],
])("a drawn test runs its own trials, and may end at a violation: %s", (_, resolved, failFast) => {
  const draw = (number: number, leftMs: number) => ({ resolved, command: `${number} ${leftMs}` });
  const plan = { shares: joinShares([], { count: 1, draw }), forMs: FOR_MS };
  const job = createGatePolicy(plan).next(describeSearch({ elapsedMs: 20_000 }))!;

  expect(job.drawTrial).toBeUndefined();
  expect(job.drawTest(3).resolved).toBe(resolved);
  expect(job.drawTest(3).controls).toEqual({ command: "0 40000", failFast });
});

test("no more tests are drawn than were asked for, also while the first one still runs", () => {
  const draw = () => ({ resolved: REAL });
  const policy = createGatePolicy({ shares: joinShares([], { count: 1, draw }), forMs: FOR_MS });
  const others = [describeCluster(policy.next(describeSearch())!.label)];

  expect(policy.next(describeSearch({ others }))).toBeNull();
});

test("a database that was already running gets no trial after a violation, which would be blamed for it", () => {
  const goesOn = (isAttached: boolean, hasViolation: boolean): boolean =>
    createGatePolicy({ ...GATE, isAttached }).next(describeSearch({ hasViolation })) !== null;

  expect([goesOn(true, true), goesOn(true, false), goesOn(false, true)]).toEqual([
    false,
    true,
    true,
  ]);
});

test("a failed gate ends although its clusters keep crashing before their first trial", () => {
  const policy = createGatePolicy(GATE);
  const records: SearchRecord[] = [recordCluster(0, "invalid")];
  const next = () =>
    policy.next(describeSearch({ records, elapsedMs: FOR_MS, hasViolation: true }));

  for (const { name } of GATE.shares) {
    const first = next()!.label;
    expect(first.share).toBe(name);
    records.push(recordCluster(records.length, "invalid", { first }));
  }
  expect(next()).toBeNull();
});

test("two clusters do not aim at the same situation, and one that ends aims at none", () => {
  const policy = createGatePolicy(GATE);
  const searching = describeCluster(WALK, { tookMs: 30_000 });
  const first = policy.next(describeSearch({ others: [searching] }))!.label;
  const others = [searching, describeCluster(first), describeCluster(null)];

  expect([first, policy.next(describeSearch({ others }))!.label]).toMatchObject([
    { share: "usual", purpose: "situation", isShort: true },
    { share: "busy", purpose: "situation", isShort: true },
  ]);
});

test("near the end, a running cluster still gets a trial, but no new one starts", () => {
  const policy = createGatePolicy(GATE);
  const records = GATE.shares.map(({ name, effects }) => recordTrial(0, { share: name, effects }));
  const state = describeSearch({ records, elapsedMs: FOR_MS - 5000, startMs: 2000 });

  expect(policy.next(state)).toBeNull();
  expect(policy.next({ ...state, asking: describeCluster(WALK) })).not.toBeNull();
});

test.each<[string, boolean, number, "valid" | "invalid" | "unknown", boolean]>([
  ["a failed campaign after its time", true, FOR_MS, "invalid", true],
  ["a failed campaign within its time", true, FOR_MS - 1, "invalid", false],
  ["a campaign that may still pass", true, FOR_MS, "valid", false],
  ["a campaign without a verdict", true, FOR_MS, "unknown", false],
  ["a failed gate", false, FOR_MS, "invalid", false],
])(
  "clusters are stopped only if they can show nothing more: %s",
  (_, isCampaign, elapsedMs, status, isStopped) => {
    const records = [recordCluster(0, "valid"), recordCluster(1, status)];
    const policy = createGatePolicy({ ...GATE, isCampaign });

    expect(policy.isObsolete(describeCluster(WALK), describeSearch({ records, elapsedMs }))).toBe(
      isStopped,
    );
  },
);

test.each<[string, string | undefined, number, boolean]>([
  ["another hang after its time", "hang", FOR_MS, true],
  ["another hang within its time", "hang", FOR_MS - 1, false],
  ["a further defect", "diverged-replicas", FOR_MS, false],
  ["nothing yet", undefined, FOR_MS, false],
])(
  "a gate that has found a hang stops only a wait that adds nothing: one for %s",
  (_, suspected, elapsedMs, isStopped) => {
    const summary = {
      findings: [{ violation: { signature: "hang" } }],
    } as unknown as ClusterSummary;
    const state = describeSearch({
      records: [recordCluster(1, "invalid", { summary })],
      elapsedMs,
    });
    const cluster = describeCluster(WALK, { isParked: suspected !== undefined, suspected });

    expect(createGatePolicy(GATE).isObsolete(cluster, state)).toBe(isStopped);
  },
);

test.each<[string, "valid" | "invalid", number, boolean]>([
  [
    "a failed gate just before a further quarter of its time is over",
    "invalid",
    1.25 * FOR_MS - 1,
    false,
  ],
  ["a failed gate after that", "invalid", 1.25 * FOR_MS, true],
  ["a gate that may still pass", "valid", 10 * FOR_MS, false],
])("first trials and waits end in time: %s", (_, status, elapsedMs, isOver) => {
  const state = describeSearch({ records: [recordCluster(0, status)], elapsedMs });
  const parked = describeCluster(WALK, { isParked: true, suspected: "hang" });
  const policy = createGatePolicy(GATE);

  expect([policy.next(state) === null, policy.isObsolete(parked, state)]).toEqual([isOver, isOver]);
});

test("a gate passes only with a trial of each share", () => {
  const trials = GATE.shares.map(({ name, effects }) => recordTrial(0, { share: name, effects }));
  const judge = (count: number) =>
    judgeSearch(GATE.shares, [...trials.slice(0, count), recordCluster(0, "valid")]).status;

  expect([judge(1), judge(2)]).toEqual(["unknown", "valid"]);
});

test("the progress names what a pass lacks, and what it could do without only while that is tried", () => {
  const plan = { ...GATE, shares: GATE.shares.map((share) => ({ ...share, effects: [] })) };
  const aim = { name: "it happened", count: 0, obstacle: "no write succeeded" };
  const records = [recordTrial(0, { share: "busy", aim })];
  const describe = (job: JobLabel) => {
    const others = [describeCluster(job), describeCluster(null, { isParked: true })];
    return describeProgress(plan, describeSearch({ records, others, elapsedMs: 20_000 }));
  };

  expect(describe({ ...WALK, purpose: "situation" }).missing).toEqual(["usual", "busy"]);
  expect(describe(WALK)).toEqual({
    trials: 1,
    clusters: 2,
    parked: 1,
    defects: 0,
    leftMs: 40_000,
    missing: ["usual"],
    mayOutlast: true,
  });
});

test("the time that a gate announces never grows, however slow its store and its trials turn out to be", () => {
  const failover = { state: "known", ms: 15_000 } as const;
  const slow = [
    recordTrial(0, { share: "takeovers", failover }),
    recordTrial(0, { share: "usual", tookMs: 400_000 }),
  ];
  const announce = (records: readonly SearchRecord[], elapsedMs: number, isLimited = false) => {
    const state = describeSearch({ records, others: [describeCluster(null)], elapsedMs });
    return formatProgress(describeProgress({ ...GATE, isLimited }, state)).replace(/.*cluster/, "");
  };

  expect([announce([], 19_000), announce(slow, 20_000), announce(slow, 20_000, true)]).toEqual([
    ", at least 41 s left",
    ", at least 40 s left",
    ", 40 s left",
  ]);
  expect(announce(slow, 150_000)).toMatch(/^; missing: /);
});

test.each<[string, number, boolean, boolean]>([
  ["within the time for its read-back", FOR_MS + 10_000, false, false],
  ["after that", FOR_MS + 11_000, false, true],
  ["unless it has seemed to hang", FOR_MS + 60_000, true, false],
])("a limit stops a cluster only after its time: %s", (_, elapsedMs, wasSuspected, isStopped) => {
  const policy = createGatePolicy({ ...GATE, isLimited: true });
  const cluster = describeCluster(WALK, { wasSuspected });

  expect(policy.isObsolete(cluster, describeSearch({ elapsedMs }))).toBe(isStopped);
});

test("after its time, a gate says for how long a parked cluster may keep it, and why", () => {
  const records = GATE.shares.map(({ name, effects }, i) =>
    recordTrial(i, { share: name, effects }),
  );
  const parked = describeCluster(WALK, { isParked: true, suspected: "hang", waitLeftMs: 25_000 });
  const findOvertime = (elapsedMs: number, more: readonly SearchRecord[] = []) =>
    describeProgress(
      GATE,
      describeSearch({ records: [...records, ...more], others: [parked], elapsedMs }),
    ).overtime;
  const findings = [{ violation: { signature: "lost-writes" } }];
  const failed = recordCluster(9, "invalid", {
    summary: { findings } as unknown as ClusterSummary,
  });

  expect(findOvertime(FOR_MS - 1000)).toBeUndefined();
  expect(findOvertime(FOR_MS)).toEqual({ ms: 25_000, isLimit: true, reasons: ["a possible hang"] });
  expect(findOvertime(FOR_MS, [failed])).toMatchObject({
    ms: FOR_MS / 4,
    reasons: ["more defects"],
  });
});

const KNOWN_GATE: GatePlan = {
  ...GATE,
  known: ["restart", "competing-clients"].map((trigger) => ({ defect: "lost-writes", trigger })),
};

test("a trial that a pass needs has every fault of a known defect, but no competing clients", () => {
  const job = createGatePolicy(KNOWN_GATE).next(describeSearch())!;

  expect(job.label).toMatchObject({ share: "usual", avoids: ["competing-clients"] });
  expect(job.drawTrial!().isSerial).toBe(true);
});

test("once the gate has failed, such a trial does without all triggers, unless its mix is made of them", () => {
  const policy = createGatePolicy(KNOWN_GATE);
  const records = [recordCluster(0, "invalid")];
  const state = describeSearch({ records, elapsedMs: FOR_MS });
  const first = policy.next(state)!.label;
  const second = policy.next({ ...state, others: [describeCluster(first)] })!.label;

  expect([first.share, first.avoids]).toEqual(["usual", ["restart", "competing-clients"]]);
  expect([second.share, second.avoids]).toEqual(["busy", undefined]);
});

test("walks with a known trigger keep a third of the time, although the defect ends each of their clusters", () => {
  const policy = createGatePolicy({ ...GATE, known: [{ defect: "hang", trigger: "restart" }] });
  const trials = GATE.shares.map(({ name, effects }, i) =>
    recordTrial(i, { share: name, effects }),
  );
  const drawn: TrialRecord[] = [];
  for (let cluster = 10; drawn.length < 90; ) {
    const asking = describeCluster(null, { number: cluster });
    const { label } = policy.next(describeSearch({ records: [...trials, ...drawn], asking }))!;
    const isFull = label.avoids === undefined;
    drawn.push(
      recordTrial(cluster, { purpose: undefined, ...label, traits: isFull ? ["restart"] : [] }),
    );
    if (isFull) cluster++;
  }

  expect(drawn.filter(({ avoids }) => avoids === undefined)).toHaveLength(30);
});
