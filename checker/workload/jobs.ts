/** Checks a job queue: no job is lost, and none has two workers within a lease. */

import { isObject, type JsonObject } from "../base/json.js";
import { formatCount } from "../base/text.js";
import { canonical } from "../history/canonical.js";
import { copyOperation, type History, type Operation } from "../history/operation.js";
import { withOperations } from "../history/operation-columns.js";
import type { CheckResult } from "../verdict.js";
import { locate, reportFindings, unknownVerdict, unsupportedHistory } from "./evidence.js";
import { findLostLeases, findSecondHolders } from "./lock.js";
import { checkTotalQueue, type TotalQueueDetails } from "./total-queue.js";

const CHECKER = "jobs";
/** How often a worker asks an empty queue at the end. */
export const DRAIN_INTERVAL_MS = 100;

/**
 * Operations:
 *
 * - `enqueue` has a job as its value. No job is enqueued twice.
 * - `take` has the value `{ owner, leaseMs, redeliveryMs }`, with an owner of its own. Its result
 *   is a job, or null if none is free.
 * - `renew` has the value `{ owner, leaseMs, job }`.
 * - `complete` has the value `{ owner, job }`.
 *
 * The history is translated for two other checkers. For `checkLock`, each job is a lock: `take`
 * acquires it, and `complete` releases it. For `checkTotalQueue`, a `complete` that may have
 * happened dequeues its job, at least once.
 *
 * A queue that looks empty may only be hiding jobs that are leased. So it counts as empty only if,
 * after all other activity, it has stayed empty for a lease plus `redeliveryMs`. Otherwise the
 * verdict is at best `unknown`.
 */
export function checkJobs(history: History): CheckResult<TotalQueueDetails | null> {
  const { operations } = history;
  const takes = operations.filter(({ f }) => f === "take");
  const malformed = takes.find((op) =>
    ["leaseMs", "redeliveryMs"].some((name) => typeof fieldsOf(op)[name] !== "number"),
  );
  if (malformed !== undefined) {
    const expected = "expected take { owner, leaseMs, redeliveryMs }";
    return unsupportedHistory(CHECKER, locate(history, malformed), expected, null);
  }

  const finalEmpty = findFinalEmpty(history);
  const asQueue = operations.flatMap((op) => toQueueOperation(op, finalEmpty));
  const queue = checkTotalQueue(withOperations(history, asQueue), {}, "job");
  const taken = takes.filter(({ type, result }) => type === "ok" && result !== null);
  const takenAgain = taken.length - new Set(taken.map(({ result }) => canonical(result))).size;
  const details = { ...queue.details, taken: taken.length, takenAgain };

  // The gravest violation is reported: two workers, then a lost job, then a lost lease.
  const asLocks = { operations: operations.flatMap(toLockOperation), faults: history.faults };
  const findings = findSecondHolders(asLocks, "job");
  if (findings.length > 0) return reportFindings(CHECKER, findings, details);
  if (queue.status === "invalid") return { ...queue, checker: CHECKER, details };
  const lostLeases = findLostLeases(asLocks, "job");
  if (lostLeases.length > 0) return reportFindings(CHECKER, lostLeases, details);

  if (queue.status === "unknown") return unknownVerdict(CHECKER, "no job was completed", details);
  if (finalEmpty === null) {
    return unknownVerdict(CHECKER, "the queue did not stay empty at the end", details);
  }
  const because = `none of ${formatCount(details.acknowledged, "job")} was lost or had two workers within a lease (${takenAgain} taken again)`;
  return { status: "valid", checker: CHECKER, because, witness: [], details };
}

const fieldsOf = ({ value }: Operation): JsonObject => (isObject(value) ? value : {});

function toLockOperation(op: Operation): Operation | [] {
  const job = op.f === "take" ? op.result : (fieldsOf(op)["job"] ?? null);
  if (op.f === "enqueue" || job === null) return [];

  let f: string;
  if (op.f === "take") f = "acquire";
  else if (op.f === "complete") f = "release";
  else f = op.f;

  return copyOperation(op, { f, key: canonical(job), result: null });
}

function toQueueOperation(op: Operation, empty: Operation | null): Operation | [] {
  if (op.f === "enqueue") return op;
  if (op.invoked === empty?.invoked) return copyOperation(op, { f: "dequeue" });
  if (op.f !== "complete" || op.type === "fail") return [];

  const completed = op.completed ?? op.invoked;
  const completedTime = op.completedTime ?? op.invokedTime;
  return copyOperation(op, {
    f: "dequeue",
    type: "ok",
    result: fieldsOf(op)["job"] ?? null,
    completed,
    completedTime,
  });
}

/** The `take` after which no job can be waiting for its redelivery, or null if there is none. */
function findFinalEmpty({ operations, faults }: History): Operation | null {
  const isEmpty = ({ f, type, result }: Operation): boolean =>
    f === "take" && type === "ok" && result === null;
  const busyUntil = operations.reduce(
    (last, op) => (isEmpty(op) ? last : Math.max(last, op.completed ?? Infinity)),
    faults.at(-1)?.index ?? -1,
  );

  let emptyMs = 0;
  let previous: Operation | null = null;
  for (const op of operations.filter(({ invoked }) => invoked > busyUntil)) {
    // The library that redelivers jobs may run inside kvtest. A long pause between two takes may
    // mean that kvtest stood still, so it counts only as two intervals.
    const pauseMs = (op.invokedTime - (previous ?? op).invokedTime) / 1e6;
    emptyMs += Math.min(2 * DRAIN_INTERVAL_MS, pauseMs);
    previous = op;

    const { leaseMs, redeliveryMs } = fieldsOf(op);
    if (emptyMs >= Number(leaseMs) + Number(redeliveryMs)) return op;
  }
  return null;
}
