/** What the records of a search say about its reruns, and which jobs those get. */

import { expect, test } from "vitest";
import type { ResolvedTest } from "../../../src/core/resolved-test.js";
import type { ClusterRecord, ClusterSummary } from "../../../src/search/record/cluster.js";
import type { SearchRecord } from "../../../src/search/record/records.js";
import type { TrialRecord } from "../../../src/search/record/trial.js";
import { judgeReruns } from "../../../src/search/rerun/next-rerun.js";
import {
  createRerunPolicy,
  describeDefect,
  listReruns,
  NO_TAKEOVER,
  type RerunPlan,
} from "../../../src/search/rerun/policy.js";
import type { Rerun, Variant } from "../../../src/search/rerun/reruns.js";
import type { RerunTarget } from "../../../src/search/rerun/target.js";
import {
  describeCluster,
  describeSearch,
  recordCluster,
  recordTrial,
} from "../pool/search-records.js";
import { HIT, NEW, OLD, repeat } from "./made-up-reruns.js";
import { LOST, shapeWalk } from "./play-reruns.js";

/** Each trial and test of this target is only a name, which says what it was built from. */
const TARGET = {
  shape: shapeWalk(1),
  resolved: { test: { seed: 0 } } as ResolvedTest,
  buildTest: (kind: string) => ({ resolved: `test for ${kind}`, controls: {} }),
  buildTrials: ({ kind }: Variant) => ["first", "second", "last"].map((one) => `${one} ${kind}`),
} as unknown as RerunTarget;

/** The confirmation of a fix. */
const PLAN: RerunPlan = {
  target: TARGET,
  earlier: { versions: [OLD, NEW], reruns: repeat(6, OLD, HIT) },
  version: NEW,
  searchId: "search",
  forMs: 60_000,
};

const LABEL = {
  share: `reruns of ${LOST}`,
  number: 0,
  rerun: { kind: "count", parts: [0] },
  turn: 0,
} as const;
const OF_OTHER_DEFECT = { ...LABEL, share: "reruns of hang" };

const recordRerun = (more: Partial<TrialRecord> = {}, cluster = 0): TrialRecord =>
  recordTrial(cluster, { ...LABEL, ...more });

/** The end of cluster 0. If it is invalid, it has lost a write. */
function recordEnd(status: ClusterRecord["status"], more: Partial<ClusterRecord> = {}) {
  const finding = { signatures: [LOST], violation: { signature: LOST, title: "a write was lost" } };
  const summary = { findings: status === "invalid" ? [finding] : [] } as unknown as ClusterSummary;
  return recordCluster(0, status, { first: LABEL, summary, ...more });
}

const LAST = recordRerun({ isLast: true });

test.each<[string, readonly SearchRecord[], readonly Partial<Rerun>[]]>([
  [
    "a pass counts before its cluster has had its final check",
    [recordRerun({ effects: ["kill"] })],
    [{ result: "passed", isChecked: false, isLate: false, signatures: [], seen: ["kill"] }],
  ],
  [
    "a valid cluster has checked all its reruns, and the last has the time of its start",
    [recordRerun(), recordRerun({ clusters: 3 }), recordEnd("valid", { tookMs: 5000 })],
    [
      { result: "passed", isChecked: true, age: 0, clusters: 1 },
      { result: "passed", isChecked: true, age: 1, clusters: 3, overheadMs: 3000 },
    ],
  ],
  [
    "a violation is that of the last rerun",
    [recordRerun(), LAST, recordEnd("invalid")],
    [{ result: "passed" }, { ...HIT, isLate: false, because: undefined }],
  ],
  [
    "a violation that only the final check finds is late",
    [recordRerun(), recordEnd("invalid")],
    [{ ...HIT, isLate: true }],
  ],
  [
    "no rerun passes on a cluster without a verdict",
    [recordRerun(), recordRerun(), recordEnd("unknown")],
    [
      { result: "unknown" },
      { result: "unknown", isChecked: true, because: "Cluster 0 is unknown." },
    ],
  ],
  [
    "an interruption checks nothing, and stops the last rerun",
    [recordRerun(), LAST, recordEnd("unknown", { end: { kind: "stopped", by: "user" } })],
    [{ result: "passed", isChecked: false }, { result: "stopped" }],
  ],
  [
    "a store that fails before its first trial has failed",
    [recordEnd("invalid")],
    [{ ...HIT, end: "cut", isLate: false, seen: [] }],
  ],
  [
    "one that does not start although it is alone is in doubt",
    [recordEnd("unknown", { neighbours: 0, summary: undefined })],
    [{ result: "unknown", end: "cut" }],
  ],
  ["one that does not start beside others is not", [recordEnd("unknown", { neighbours: 1 })], []],
  [
    "one that crashes in its start is in doubt, even beside others",
    [
      recordEnd("unknown", {
        end: { kind: "suspect", sign: "crash", cause: "unclear" },
        summary: undefined,
      }),
    ],
    [{ result: "unknown", end: "cut" }],
  ],
  [
    "a wait that is stopped puts only its own rerun in doubt",
    [
      recordRerun(),
      recordRerun({ end: "waiting", isLast: true }),
      recordEnd("unknown", { end: { kind: "suspect", sign: "wait-abandoned" } }),
    ],
    [{ result: "passed", isChecked: false }, { result: "unknown" }],
  ],
  ["a cluster that ends unused has passed nothing", [recordEnd("valid", { neighbours: 0 })], []],
  [
    "the reruns of another defect, and the walks of a gate, are none of this one",
    [
      recordRerun(OF_OTHER_DEFECT, 1),
      recordTrial(2),
      recordCluster(3, "invalid"),
      recordEnd("invalid", { first: OF_OTHER_DEFECT }),
    ],
    [],
  ],
])("%s", (_, records, reruns) => {
  expect(listReruns(PLAN, records, [])).toMatchObject(reruns);
});

test("a wait in vain spoils only a slow copy", () => {
  const stall = (kind: Variant["kind"]) => {
    const label = { ...LABEL, rerun: { kind, parts: [0] } };
    return listReruns(PLAN, [recordRerun({ ...label, end: "stalled" })], [])[0];
  };

  expect(stall("slow")).toMatchObject({ end: "cut", because: NO_TAKEOVER });
  expect(stall("count")).toMatchObject({ end: "stalled", because: undefined });
});

test("a rerun after which its cluster ends has no result while that is being judged", () => {
  const list = (records: readonly SearchRecord[], ...numbers: number[]) => {
    const clusters = numbers.map((number) => ({ number }));
    return listReruns(PLAN, records, clusters).map(({ result }) => result);
  };

  expect(list([recordRerun(), LAST], 0, 1)).toEqual(["passed"]);
  expect(list([LAST], 1)).toEqual(["stopped"]);
  expect(list([LAST, recordEnd("invalid")], 0)).toEqual(["failed"]);
});

test("a rerun that was saved before its cluster had ended counts only once, with its final result", () => {
  const saved = listReruns(PLAN, [recordRerun()], []);
  const plan = { ...PLAN, earlier: { ...PLAN.earlier, reruns: saved } };
  const { log } = describeDefect(plan, [recordRerun(), recordEnd("invalid")], []);

  expect(log.reruns).toMatchObject([HIT]);
});

test("a job runs all the trials of its variant in their order, on a cluster for that variant", () => {
  const job = createRerunPolicy(PLAN).next(describeSearch())!;

  expect([job.subject, job.drawTest(0), job.drawTrial!()]).toEqual([
    LABEL.share,
    { resolved: "test for count", controls: { sought: { signature: "lost-writes" } } },
    { earlier: ["first count", "second count"], trial: "last count", isRerun: true },
  ]);
});

test("the power failure gets a cluster of its own kind, and its reruns that run at once get each turn", () => {
  const target = { ...TARGET, shape: shapeWalk(1, { hasPowerWalk: true }) };
  const reruns = [...PLAN.earlier.reruns, ...repeat(1, OLD, { kind: "power", parts: [] })];
  const earlier = { ...PLAN.earlier, reruns: [...reruns, ...repeat(50, NEW)] };
  const policy = createRerunPolicy({ ...PLAN, target, earlier });

  const others = [];
  for (let job; (job = policy.next(describeSearch({ others }))); ) {
    others.push(describeCluster(job.label, { number: others.length, subject: job.subject }));
  }
  expect(others).toMatchObject(
    [0, 1, 2].map((turn) => ({
      subject: `${LABEL.share}, with slow syncs`,
      job: { turn, number: earlier.reruns.length + turn },
    })),
  );
});

test("a rerun that is still being judged is not made again", () => {
  const policy = createRerunPolicy(PLAN);
  const { needed } = judgeReruns(describeDefect(PLAN, [], [])).confirmation!.requirements[0]!;
  const passes = Array.from({ length: needed - 1 }, (_, i) =>
    recordRerun({ situations: ["failover"] }, i + 1),
  );
  const chooseBeside = (number: number) => {
    const others = [describeCluster(null, { number }), describeCluster(null, { number: 99 })];
    return policy.next(describeSearch({ records: [...passes, LAST], others }));
  };

  expect(chooseBeside(0)).toBeNull();
  expect(chooseBeside(1)).not.toBeNull();
});

test("after a cluster has failed to start, fewer start, but those that run go on", () => {
  const records = [recordCluster(5, "unknown", { neighbours: 2 })];
  const state = describeSearch({ records, others: [describeCluster(LABEL)] });
  const asking = describeCluster(LABEL, { number: 1 });

  expect(createRerunPolicy(PLAN).next(state)).toBeNull();
  expect(createRerunPolicy(PLAN).next({ ...state, asking })).not.toBeNull();
});

test("the reruns stop only their own clusters, and one that starts or ends only when the time is over", () => {
  const policy = createRerunPolicy(PLAN);
  const failed = describeSearch({ records: [LAST, recordEnd("invalid")] });
  const late = describeSearch({ elapsedMs: PLAN.forMs });
  const clusters = [
    describeCluster(LABEL, { subject: LABEL.share }),
    describeCluster(LABEL, { subject: LABEL.share, isStarting: true }),
    describeCluster(null, { subject: LABEL.share }),
    describeCluster(OF_OTHER_DEFECT, { subject: OF_OTHER_DEFECT.share }),
    describeCluster(null),
  ];

  expect(clusters.map((one) => policy.isObsolete(one, failed))).toEqual([
    true,
    false,
    false,
    false,
    false,
  ]);
  expect(clusters.map((one) => policy.isObsolete(one, late))).toEqual([
    true,
    true,
    true,
    false,
    false,
  ]);
});
