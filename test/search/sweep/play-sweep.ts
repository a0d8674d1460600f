/** Plays a sweep with made-up stores: the real plan and the real choice of jobs, but no cluster. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { CheckName } from "../../../checker/judge.js";
import type { Score } from "../../../src/result/diagnosis/scorecard.js";
import type { ClusterState, Job } from "../../../src/search/pool/policy.js";
import type { ClusterSummary, Speed } from "../../../src/search/record/cluster.js";
import type { SearchRecord } from "../../../src/search/record/records.js";
import type { JobLabel } from "../../../src/search/record/trial.js";
import { type PlannedSweep, planSweep, SHARES } from "../../../src/search/sweep/plan.js";
import { createSweepPolicy } from "../../../src/search/sweep/policy.js";
import { reportSweep } from "../../../src/search/sweep/report.js";
import { freshDir } from "../../cli/kvtest.js";

export const ROWS = {
  linearizable: "linearizable",
  fresh: "stale reads",
  durable: "lost writes",
  converges: "converges",
} as const;
export type Check = keyof typeof ROWS;
export const CHECKS = Object.keys(ROWS) as Check[];

/** How the store behaves with one setting. */
export interface Store {
  /** The median of its writes. Default: 1. */
  readonly ms?: number;
  /** The requests among 1,000 that fail without faults. */
  readonly failed?: number;
  /** The stale reads among 1,000 without faults. */
  readonly stale?: number;
  /** The number of those reads, if it is another. */
  readonly reads?: number;
  /** What each of its walks of the mix `busy` violates. */
  readonly violates?: readonly Check[];
  /** What none of its runs can decide. */
  readonly undecided?: readonly Check[];
  /** How many nodes may be down. Default: 1. */
  readonly survives?: number;
  /** The node without which no write succeeds. */
  readonly needs?: string;
  readonly fault?:
    | "crashes in walks"
    | "crashes after the load"
    | "does not start"
    | "is never affected";
  /** Whether the machine is too busy whenever nodes are taken away to see what it survives. */
  readonly isStarved?: boolean;
  /** These replace what is measured without faults. */
  readonly write?: Partial<Speed>;
  readonly wasBusy?: boolean;
}

export const WALK_MS = 10_000;
/** The latency of every walk. It must appear nowhere. */
const WALK_LATENCY_MS = 7777;

/** Writes the definition of a store that is never started, and returns its path. */
export function defineStore(fields: object = {}): string {
  const file = join(freshDir(), "store.yaml");
  const start = { command: "./store", args: ["{port}"], env: { W: "1" } };
  const http = { read: { path: "/{key}" }, write: { path: "/{key}" } };
  writeFileSync(file, JSON.stringify({ name: "store", start, http, ...fields }));
  return file;
}

export const plan = (flags: Record<string, unknown>): Promise<PlannedSweep> =>
  planSweep({ seed: "1", runs: "1", ...flags }, [], () => undefined);

export const report = (
  sweep: PlannedSweep,
  records: readonly SearchRecord[],
  interrupted = false,
) => reportSweep(sweep, { records, startedAt: "2027-01-01T00:00:00Z", interrupted });

/** Plays the search of `run-sweep.ts`. Each job gets a new cluster, and `places` of them run at once. */
export function play(
  sweep: PlannedSweep,
  stores: readonly Store[],
  { places = 1, forMs = 0 } = {},
): readonly SearchRecord[] {
  const { settings } = sweep;
  const policy = createSweepPolicy({ ...sweep, forMs });
  const records: SearchRecord[] = [];
  const shares = settings.flatMap((setting) => setting.shares);

  const run = (job: JobLabel, expected: readonly CheckName[]): void => {
    const share = shares.find(({ name }) => name === job.share)!;
    const { index, resolved } = settings[share.group!]!;
    const store = stores[index]!;
    const whole = "draw" in share ? job : undefined;
    const ids = { cluster: records.length, group: index };
    const ended = { kind: "cluster", ...ids, whole, neighbours: 0 } as const;
    if (store.fault === "does not start") {
      records.push({
        ...ended,
        end: { kind: "not-started", cause: "unclear" },
        status: "unknown",
        because: "n2 did not start.",
      });
      return;
    }

    const effects = store.fault === "is never affected" ? [] : share.effects;
    const services = tryOutages(job, store, resolved.test.nodes);
    const aim = { name: "every key was tried", count: 0, obstacle: "the machine was too busy" };
    const found = store.isStarved && services.length > 0 ? { aim } : { services };
    records.push({
      kind: "trial",
      ...ids,
      ...job,
      tookMs: WALK_MS,
      end: "whole",
      effects,
      ...found,
    });
    const summary = summarize(job, store, expected);
    records.push({
      ...ended,
      end: { kind: "judged" },
      status: summary.proven,
      because: "",
      summary,
    });
  };

  for (let elapsedMs = 0; ; ) {
    if (records.length > 5000) throw new Error("the sweep does not end");

    const jobs: Job[] = [];
    while (jobs.length < places) {
      const others = jobs.map(describeCluster);
      const state = { records, asking: null, others, elapsedMs, startMs: 0, hasViolation: false };
      const job = policy.next(state);
      if (job === null) break;
      jobs.push(job);
    }
    if (jobs.length === 0) return records;

    const tests = jobs.map((job, number) => job.drawTest(number).resolved.test);
    for (const [i, job] of jobs.entries()) run(job.label, tests[i]!.expectedChecks);
    // Only walks use up the time.
    if (jobs[0]!.drawTrial !== undefined) elapsedMs += WALK_MS;
  }
}

const describeCluster = ({ label, subject, group }: Job, number: number): ClusterState => ({
  number,
  subject,
  group,
  job: label,
  tookMs: 0,
  isStarting: true,
  isParked: false,
  place: "held",
});

/** What the walks that take nodes away find. They end at the first outage that blocks a write. */
function tryOutages({ share }: JobLabel, { survives = 1, needs }: Store, nodes: readonly string[]) {
  const order = nodes.toReversed();
  let groups: string[][] = [];
  if (share.endsWith(SHARES.oneDown)) groups = order.map((node) => [node]);
  if (share.endsWith(SHARES.moreDown)) groups = order.slice(2).map((_, i) => order.slice(0, i + 2));

  const services = groups.map((group) => ({
    nodes: group,
    blocked: group.length > survives || group.includes(needs!) ? ("write" as const) : null,
  }));
  const end = services.findIndex(({ blocked }) => blocked);
  return end < 0 ? services : services.slice(0, end + 1);
}

function summarize(job: JobLabel, store: Store, expected: readonly CheckName[]): ClusterSummary {
  const { ms = 1, stale = 0, violates = [], undecided = [] } = store;
  const isCalm = job.share.endsWith(SHARES.figures);
  const violated = [
    ...(stale > 0 ? ["fresh", "linearizable"] : []),
    ...(job.share.endsWith("busy") ? violates : []),
  ];

  const scorecard = CHECKS.map((checker): Score => {
    const row = {
      name: ROWS[checker],
      checker,
      detail: "",
      isExpected: expected.includes(checker),
    };
    const isViolated = violated.includes(checker);
    if (!isViolated && undecided.includes(checker)) {
      return { ...row, status: "unknown", answer: "?", detail: "no key was read back" };
    }

    const status = isViolated ? "invalid" : "valid";
    if (checker === "linearizable" || checker === "converges") {
      return { ...row, status, answer: isViolated ? "no" : "yes" };
    }
    const count = checker === "fresh" && isCalm ? stale : Number(isViolated);
    return {
      ...row,
      status,
      answer: String(count || "none"),
      count,
      among: count,
      total: store.reads ?? 1000,
    };
  });

  const crashes = store.fault === (isCalm ? "crashes after the load" : "crashes in walks");
  const isInvalid = scorecard.some(({ status, isExpected }) => status === "invalid" && isExpected);
  const summary: Partial<ClusterSummary> = {
    dir: join(SWEEP_DIR, "clusters", `${job.share} ${job.number}`),
    proven: crashes || isInvalid ? "invalid" : "valid",
    command: "",
    findings: [],
    trials: 1,
    outline: {
      subject: null,
      title: "",
      reason: "",
      nextStep: null,
      expected: [],
      scorecard,
      untested: [],
      outcomes: "",
      reached: null,
    },
    hasRecovered: true,
    problem: crashes ? { status: "invalid", because: "n1 crashed." } : undefined,
    figures: {
      read: createSpeed(isCalm ? 1 : WALK_LATENCY_MS),
      write: isCalm ? { ...createSpeed(ms), ...store.write } : createSpeed(WALK_LATENCY_MS),
      requests: { failed: isCalm ? (store.failed ?? 0) : 500, total: 1000 },
      wasBusy: isCalm ? store.wasBusy === true : true,
    },
  };
  return summary as ClusterSummary;
}

/** The medians of its periods scatter by a tenth. */
function createSpeed(ms: number): Speed {
  const value = { ms, isLowerBound: false, hasFewSamples: false };
  const mediansMs = Array.from({ length: 21 }, (_, i) => ms * (0.9 + i / 100));
  return { p50: value, p99: value, throughput: 50, mediansMs };
}

/** The folder that the played clusters name. They write nothing. */
export const SWEEP_DIR = freshDir();
