/** Workers that take jobs from a queue, hold them under a lease, and complete them. */

import { DRAIN_INTERVAL_MS } from "../../../checker/workload/jobs.js";
import { integer, ON_OFF, option } from "../option.js";
import type { Op } from "./generate-ops.js";
import { FAILED_WAIT_MS, LEASE, planLease, TIMEOUT_LEASES } from "./lock.js";
import { type Turn, type TurnContext, takeTurns } from "./turns.js";
import { defineWorkload } from "./workload.js";

/** The value of `renew` and `complete`. That of `take` has no job. */
export type JobRequest = { readonly owner: number; readonly leaseMs: number; readonly job: number };

/** The share of enqueues. Below a half, the queue is mostly empty and returned jobs go at once. */
const ENQUEUE_SHARE = 0.4;
/** The share of jobs that outlast several leases. All jobs of the first worker do. */
const LONG_SHARE = 0.02;
/** A worker drains about so many jobs at most, in case the queue never becomes empty. */
const DRAINED_JOBS_MAX = 500;

export const jobs = defineWorkload("jobs", {
  operations: "enqueue; take, renew and complete under a lease",
  finds: "lost jobs, two workers with one job",
  options: {
    lease: LEASE,
    renewal: option("whether workers renew their leases (default: if the client can)", ON_OFF),
    redelivery: option(
      "how long after its lease a job may take to be offered again, ms",
      integer({ min: 0, max: 600_000 }),
      { default: 5000 },
    ),
  },
  fitTo: (methods) => ({ renewal: methods.includes("renewJob") }),
  create({ lease: leaseMs, renewal = false, redelivery }) {
    const settings: JobSettings = { leaseMs, renews: renewal, redeliveryMs: redelivery };
    return {
      methods: ["addJob", "takeJob", "completeJob", ...(renewal ? ["renewJob"] : [])],
      leaseMs,
      timeoutMs: TIMEOUT_LEASES * leaseMs,
      generator: (parameters) =>
        takeTurns<number>(parameters, (context) => planWork(context, settings)),
      final: (_, parameters) =>
        takeTurns<number>(parameters, (context) =>
          planDrain(context, settings, parameters.concurrency),
        ),
    };
  },
});

interface JobSettings {
  readonly leaseMs: number;
  readonly renews: boolean;
  readonly redeliveryMs: number;
}

const take = (owner: number, { leaseMs, redeliveryMs }: JobSettings): Op => ({
  f: "take",
  value: { owner, leaseMs, redeliveryMs },
});

/** The next turn of a worker. Its memory is how much longer its job takes, ms. */
function planWork(
  { thread, id, random, last }: TurnContext<number>,
  settings: JobSettings,
): Turn<number> {
  const { leaseMs, renews } = settings;
  const held = last && findHeldJob(last);
  if (held !== null) {
    const isLong = thread === 0 || random("long") < LONG_SHARE;
    // A long job takes 2 to 8 leases, and any other is over almost at once.
    const workLeases = isLong ? 2 + 6 * random("work") : 0.02 * random("work");
    const leftMs = last!.op.f === "take" ? leaseMs * workLeases : last!.memory;
    const step = planLease(leftMs, { leaseMs, random, renews });
    if (step !== null) {
      return { ...step, op: { f: step.isLast ? "complete" : "renew", value: held } };
    }
  }

  // The worker has no job, or has abandoned it.
  const hasFailed = last !== null && last.done.type !== "ok";
  const afterMs = hasFailed ? FAILED_WAIT_MS : 0.05 * leaseMs * random("rest");
  const enqueues = thread !== 0 && random("f") < ENQUEUE_SHARE;
  return { op: enqueues ? { f: "enqueue", value: id } : take(id, settings), afterMs, memory: 0 };
}

/**
 * The next turn of a worker in the final phase, which goes on until the queue has been empty for as
 * long as a job may take to return. Its memory is that time so far, ms.
 */
function planDrain(
  { id, last }: TurnContext<number>,
  settings: JobSettings,
  concurrency: number,
): Turn<number> | null {
  const held = last && findHeldJob(last);
  if (held !== null) return { op: { f: "complete", value: held }, afterMs: 0, memory: 0 };

  const returnMs = settings.leaseMs + settings.redeliveryMs;
  const isEmpty = last?.op.f === "take" && last.done.type === "ok";
  // A job takes two turns. The other turns are for waiting until abandoned jobs have returned.
  const turnsMax = 2 * DRAINED_JOBS_MAX + (3 * returnMs) / DRAIN_INTERVAL_MS;
  const isDrained = isEmpty && last.memory > returnMs;
  if (isDrained || id / concurrency > turnsMax) return null;

  const afterMs = last === null || last.op.f === "complete" ? 0 : DRAIN_INTERVAL_MS;
  // The owners are negative, so that they differ from those of the trials.
  return { op: take(-1 - id, settings), afterMs, memory: isEmpty ? last.memory + afterMs : 0 };
}

/** The job that a worker has after this turn, or null if it has none. */
function findHeldJob({ op, done }: NonNullable<TurnContext<number>["last"]>): JobRequest | null {
  if (done.type !== "ok" || (op.f !== "take" && op.f !== "renew")) return null;
  // The value is one that this file generated.
  const { owner, leaseMs, job = done.value as number | null } = op.value as Partial<JobRequest>;
  return job === null ? null : { owner: owner!, leaseMs: leaseMs!, job };
}
