/** How a gate divides its clusters between the search and the reruns of its defects. */

import { countBy } from "es-toolkit";
import { expect, test } from "vitest";
import type { ResolvedTest } from "../../../src/core/resolved-test.js";
import { addReruns, leaveOutReruns } from "../../../src/search/gate/with-reruns.js";
import type { ClusterState, Job, Policy, SearchState } from "../../../src/search/pool/policy.js";
import type { SearchRecord } from "../../../src/search/record/records.js";
import type { JobLabel } from "../../../src/search/record/trial.js";
import type { RerunPlan } from "../../../src/search/rerun/policy.js";
import type { RerunTarget } from "../../../src/search/rerun/target.js";
import { describeCluster, recordCluster, recordTrial } from "../pool/search-records.js";
import { shapeWalk } from "../rerun/play-reruns.js";

const FOR_MS = 60_000;

function planReruns(signature: string): RerunPlan {
  const code = { commit: null, sources: {}, programs: {}, host: "", folder: "" };
  const version = { id: "", code, setup: "" };
  const resolved = { test: { seed: 0 } } as ResolvedTest;
  const target = { shape: shapeWalk(3, { signature }), resolved } as RerunTarget;
  return {
    target,
    earlier: { versions: [version], reruns: [] },
    version,
    searchId: "",
    forMs: FOR_MS,
  };
}

const WALK = { share: "usual", number: 0 };
const FIRST_TRIAL = { ...WALK, purpose: "situation" } as const;

/** A search that has this job, as long as it sees no record and no job of a rerun. */
const offer = (label: JobLabel | null): Policy => ({
  next({ records, others }) {
    const labels = [
      ...records.filter((one) => one.kind === "trial"),
      ...others.map(({ job }) => job),
    ];
    expect(labels.filter((one) => one !== null && one.share !== "usual")).toEqual([]);
    return label && ({ label, subject: "search" } as Job);
  },
  isObsolete: () => false,
});

const toCluster = (
  { label, subject }: Pick<Job, "label" | "subject">,
  number = 0,
): ClusterState => ({
  number,
  subject,
  job: label,
  tookMs: 0,
  isStarting: false,
  isParked: false,
  place: "held",
});

const FAILED = {
  kind: "cluster",
  cluster: 0,
  end: { kind: "judged" },
  status: "invalid",
  because: "",
  neighbours: 0,
} as const;
const STATE: SearchState = {
  records: [FAILED],
  asking: null,
  others: [],
  elapsedMs: 0,
  startMs: 0,
  hasViolation: true,
};

const createGate = (label: JobLabel | null, signatures = ["hang"]): Policy =>
  addReruns(offer(label), () => signatures.map(planReruns));

test("the reruns of all defects together get a third of the clusters", () => {
  const gate = createGate(WALK, ["hang", "lost-writes"]);
  const others: ClusterState[] = [];
  while (others.length < 12) {
    others.push(toCluster(gate.next({ ...STATE, others })!, others.length));
  }

  expect(countBy(others, ({ job }) => job!.share)).toEqual({
    usual: 8,
    "reruns of hang": 2,
    "reruns of lost-writes": 2,
  });
});

test("the time before the first failure does not count, and what the search does not want goes to the reruns", () => {
  const walk = {
    kind: "trial",
    cluster: 1,
    ...WALK,
    effects: [],
    end: "whole",
    tookMs: 50_000,
  } as const;
  const choose = (label: JobLabel | null, records: readonly SearchRecord[]) =>
    createGate(label).next({ ...STATE, records })!.label.share;

  expect(choose(WALK, [walk, FAILED])).toBe("usual");
  expect(choose(WALK, [FAILED, walk])).toBe("reruns of hang");
  expect(choose(null, [FAILED])).toBe("reruns of hang");
});

test("the start and the end of a cluster count for the jobs that it has started for", () => {
  const { label } = createGate(null).next(STATE)!;
  const choose = (tookMs: number) => {
    const rerun = [
      recordTrial(2, { ...label, tookMs: 1000 }),
      recordCluster(2, "valid", { first: label, tookMs }),
    ];
    const records = [FAILED, recordTrial(1, { purpose: "search", tookMs: 20_000 }), ...rerun];
    return createGate(WALK).next({ ...STATE, records })!.label.share;
  };

  expect([choose(1000), choose(6000)]).toEqual(["reruns of hang", "usual"]);
});

test("a cluster stays with its subject unless another is far behind, and a new one always does", () => {
  const choose = (tookMs: number, isStarting: boolean) => {
    const walk = {
      kind: "trial",
      cluster: 1,
      ...WALK,
      effects: [],
      end: "whole",
      tookMs,
    } as const;
    const asking = { ...toCluster({ label: WALK, subject: "search" }, 1), isStarting };
    return createGate(WALK).next({ ...STATE, records: [FAILED, walk], asking })!.label.share;
  };

  expect([choose(29_000, false), choose(31_000, false), choose(31_000, true)]).toEqual([
    "usual",
    "reruns of hang",
    "usual",
  ]);
});

test("the reruns end with the time, unless first trials keep the gate running anyway", () => {
  const rerun = toCluster(createGate(null).next(STATE)!);
  const late = { ...STATE, elapsedMs: FOR_MS, others: [rerun] };
  const kept = {
    ...late,
    others: [rerun, toCluster({ label: FIRST_TRIAL, subject: "search" }, 1)],
  };

  expect([createGate(null).next(late), createGate(null).isObsolete(rerun, late)]).toEqual([
    null,
    true,
  ]);
  expect(createGate(null).isObsolete(rerun, kept)).toBe(false);
  expect(createGate(null).next(kept)!.label.share).toBe("reruns of hang");
  expect(createGate(FIRST_TRIAL).next({ ...kept, others: kept.others.slice(1) })!.label).toBe(
    FIRST_TRIAL,
  );
});

test("the search sees all its own records and jobs, and none of a rerun", () => {
  const { label } = createGate(null).next(STATE)!;
  const own = [recordTrial(0), recordCluster(0, "invalid", { first: WALK }), FAILED];
  const records = [...own, recordTrial(1, label), recordCluster(1, "unknown", { first: label })];
  const others = [label, WALK, null].map((job) => describeCluster(job));
  const seen = leaveOutReruns({ ...STATE, records, others });

  expect([seen.records, seen.others.map(({ job }) => job)]).toEqual([own, [null, WALK, null]]);
});

test("no rerun begins in the last two seconds, and a cluster that ends keeps none going", () => {
  const choose = (leftMs: number) =>
    createGate(null).next({
      ...STATE,
      others: [describeCluster(null)],
      elapsedMs: FOR_MS - leftMs,
    });

  expect([choose(2000)?.label.share, choose(1999)]).toEqual(["reruns of hang", null]);
});

test("the reruns of each of several defects are stopped when the time is over", () => {
  const rerun = toCluster(createGate(null).next(STATE)!);
  const gate = createGate(null, ["lost-writes", "hang"]);

  expect(gate.isObsolete(rerun, { ...STATE, elapsedMs: FOR_MS })).toBe(true);
});
