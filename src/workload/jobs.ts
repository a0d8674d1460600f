/** Workers that take jobs from a queue, hold them under a lease, and complete them. */

import { DRAIN_INTERVAL_MS } from "../../checker/workload/jobs.js";
import { option, integer, ON_OFF } from "../option.js";
import { FAILED_WAIT_MS, LEASE, planLease, TIMEOUT_LEASES } from "./lock.js";
import { takeTurns, type Turn, type TurnContext } from "./turns.js";
import { defineWorkload } from "./workload.js";

/** The value of `renew` and `complete`. That of `take` has no job. */
export type JobRequest = { readonly owner: number; readonly leaseMs: number; readonly job: number };

/** Below a half, so that the queue is mostly empty and a job that returns is taken at once. */
const ENQUEUE_SHARE = 0.4;
/** Of the jobs of all workers but the first, whose jobs all outlast several leases. */
const LONG_SHARE = 0.02;
/** Ends the final phase of a queue that never becomes empty. */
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
    const take = (owner: number, afterMs: number, memory: number): Turn<number> => ({
      op: { f: "take", value: { owner, leaseMs, redeliveryMs: redelivery } },
      afterMs,
      memory,
    });
    /** Its memory is how much longer the job takes, ms. */
    const work = ({ thread, id, random, last }: TurnContext<number>): Turn<number> => {
      const held = last && findHeldJob(last);
      if (held !== null) {
        const isLong = thread === 0 || random("long") < LONG_SHARE;
        const workMs = leaseMs * (isLong ? 2 + 6 * random("work") : 0.02 * random("work"));
        const step = planLease(last!.op.f === "take" ? workMs : last!.memory, {
          leaseMs,
          random,
          renews: renewal,
        });
        if (step !== null) {
          return { ...step, op: { f: step.isLast ? "complete" : "renew", value: held } };
        }
      }
      const afterMs =
        last === null || last.done.type === "ok" ? 0.05 * leaseMs * random("rest") : FAILED_WAIT_MS;
      const adds = thread !== 0 && random("f") < ENQUEUE_SHARE;
      return adds ? { op: { f: "enqueue", value: id }, afterMs, memory: 0 } : take(id, afterMs, 0);
    };
    /**
     * Goes on until the queue has been empty for as long as a job may take to return. Its memory is
     * that time so far, ms.
     */
    const drain = ({ id, last }: TurnContext<number>, concurrency: number): Turn<number> | null => {
      const held = last && findHeldJob(last);
      if (held !== null) return { op: { f: "complete", value: held }, afterMs: 0, memory: 0 };
      const isEmpty = last?.op.f === "take" && last.done.type === "ok";
      const turnsMax = 2 * DRAINED_JOBS_MAX + (3 * (leaseMs + redelivery)) / DRAIN_INTERVAL_MS;
      if ((isEmpty && last.memory > leaseMs + redelivery) || id / concurrency > turnsMax) {
        return null;
      }
      const afterMs = last === null || last.op.f === "complete" ? 0 : DRAIN_INTERVAL_MS;
      return take(-1 - id, afterMs, isEmpty ? last.memory + afterMs : 0);
    };
    return {
      methods: ["addJob", "takeJob", "completeJob", ...(renewal ? ["renewJob"] : [])],
      leaseMs,
      timeoutMs: TIMEOUT_LEASES * leaseMs,
      generator: (parameters) => takeTurns(parameters, work),
      final: (_, parameters) =>
        takeTurns<number>(parameters, (context) => drain(context, parameters.concurrency)),
    };
  },
});

/** The job that a worker has after this turn; null: none. */
function findHeldJob({ op, done }: NonNullable<TurnContext<number>["last"]>): JobRequest | null {
  if (done.type !== "ok" || (op.f !== "take" && op.f !== "renew")) return null;
  // Generated above.
  const { owner, leaseMs, job = done.value as number | null } = op.value as Partial<JobRequest>;
  return job === null ? null : { owner: owner!, leaseMs: leaseMs!, job };
}
