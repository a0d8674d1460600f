/** Elements that are added to a queue and removed from it. */

import { DELIVERIES } from "../../../checker/workload/total-queue.js";
import { choice, option } from "../option.js";
import { limit, untilResult } from "./bounds.js";
import { generateOps, repeatOp } from "./generate-ops.js";
import type { Generator } from "./generator.js";
import { objectWorkload, op, unknownOperation } from "./objects.js";
import { eachThread } from "./threads.js";
import { resultAt } from "./txn.js";
import { defineWorkload, type TxnMapping, type WorkloadParts } from "./workload.js";

export const queue = defineWorkload("queue", {
  operations: "enqueue, dequeue",
  finds: "elements never enqueued, or dequeued twice",
  options: {},
  // A dequeue that finds the queue empty only reads.
  create: () => ({ ...createQueue(0), needsFreshReads: true }),
});

/**
 * The elements that wait in the queue. Each dequeue with an unknown outcome excuses a missing
 * element, so the loss of a short queue would go unnoticed.
 */
const TOTAL_QUEUE_BACKLOG = 200;

export const totalQueue = defineWorkload("total-queue", {
  operations: "enqueue, dequeue, a final drain",
  finds: "lost elements, or duplicated ones",
  options: {
    delivery: option(
      "how often each element is dequeued (default: at-least-once)",
      choice(DELIVERIES),
    ),
  },
  create: ({ delivery }) => ({
    ...createQueue(TOTAL_QUEUE_BACKLOG),
    check: { name: "total-queue", ...(delivery && { delivery }) },
  }),
});

/**
 * Clients cannot read a queue without emptying it. Between the trials, only the states of the
 * replicas show what it holds.
 */
const createQueue = (backlog: number): WorkloadParts => ({
  ...objectWorkload(queueMapping, "append", (seed) => queueOps(seed, backlog)),
  readBack: undefined,
  final: finalDrain,
});

/**
 * Half of the operations enqueue 0, 1, 2, ..., and half dequeue. Until `backlog` elements wait,
 * only a quarter dequeue.
 */
const queueOps = (seed: number, backlog: number): Generator =>
  generateOps(seed, (n, random) => {
    const dequeueShare = n < 2 * backlog ? 0.25 : 0.5;
    return random("f") < dequeueShare ? op("dequeue") : op("enqueue", n);
  });

const queueMapping: TxnMapping = {
  steps: (f, value) => {
    if (f === "dequeue") return [["pop", "queue"]];
    if (f !== "enqueue") throw unknownOperation("queue", f);
    return [["append", "queue", value]];
  },
  result: (f, value, done) => (f === "dequeue" ? resultAt(done, 0) : value),
};

/** A thread gives up after so many final dequeues, in case the queue never becomes empty. */
const DRAIN_MAX = 100_000;

/** Every thread dequeues until the queue is empty. */
const finalDrain = (): Generator =>
  eachThread(untilResult(limit(DRAIN_MAX, repeatOp(op("dequeue"))), (value) => value === null));
