/** Elements that are added to a queue and removed from it. */

import { DELIVERIES, type TotalQueueOptions } from "../../checker/workload/total-queue.js";
import { limit, untilResult } from "./bounds.js";
import type { WorkloadDefinition } from "./definition.js";
import { generateOps, repeatOp } from "./generate-ops.js";
import type { Generator } from "./generator.js";
import { objectWorkload, op, unknownOperation } from "./objects.js";
import { eachThread } from "./threads.js";
import { resultAt, type TxnMapping } from "./txn.js";

/** `backlog`: about as many elements wait in the queue. */
const createWith =
  (backlog: number): WorkloadDefinition["create"] =>
  (_, { seed }) =>
    objectWorkload(queueMapping, queueOps(seed, backlog), finalDrain);

const QUEUE: WorkloadDefinition = {
  operations: "enqueue, dequeue",
  finds: "elements never enqueued, or dequeued twice",
  property: "Order of the queue",
  violation: "queue out of order",
  options: {},
  create: createWith(0),
};

const TOTAL_QUEUE: WorkloadDefinition<TotalQueueOptions> = {
  operations: "enqueue, dequeue, a final drain",
  finds: "lost elements, or duplicated ones",
  property: "Elements of the queue",
  violation: "wrong elements",
  options: {
    delivery: {
      kind: "choice",
      among: DELIVERIES,
      help: "how often each element is dequeued (default: at-least-once)",
    },
  },
  // Each dequeue with an unknown outcome excuses a missing element, so the loss of a short queue would go unnoticed.
  create: createWith(200),
};

export const QUEUE_WORKLOADS = { queue: QUEUE, "total-queue": TOTAL_QUEUE };

/** Half of the operations enqueue 0, 1, 2, ..., and half dequeue. Until the backlog is there, only a quarter do. */
const queueOps = (seed: number, backlog: number): Generator =>
  generateOps(seed, (n, random) => (random("f") < (n < 2 * backlog ? 0.25 : 0.5) ? op("dequeue") : op("enqueue", n)));

const queueMapping: TxnMapping = {
  steps: (f, value) => {
    if (f === "dequeue") return [["pop", "queue"]];
    if (f !== "enqueue") throw unknownOperation("queue", f);
    return [["append", "queue", value]];
  },
  result: (f, value, done) => (f === "dequeue" ? resultAt(done, 0) : value),
};

/** Maximum number of final dequeues per thread. */
const DRAIN_MAX = 100_000;
/** Every thread dequeues until the queue is empty. */
const finalDrain = (): Generator =>
  eachThread(untilResult(limit(DRAIN_MAX, repeatOp(op("dequeue"))), (value) => value === null));
