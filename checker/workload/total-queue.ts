/** Checks that every enqueued element is dequeued, and nothing else. The order does not matter. */

import { formatCount, formatNumber } from "../base/text.js";
import type { Json } from "../history/event.js";
import { endOf, type History } from "../history/operation.js";
import { RETRY_HINT } from "../sentence.js";
import type { CheckResult } from "../verdict.js";
import { countAttemptsBefore, describeElements, type Element, sampleElements } from "./elements.js";
import {
  collectWitness,
  listAdditions,
  listInvocations,
  locate,
  locateLongProof,
  unknownVerdict,
  unsupportedHistory,
} from "./evidence.js";
import { parseQueueHistory, type QueueHistory, type Removal } from "./queue-history.js";

export const DELIVERIES = ["exactly-once", "at-least-once", "at-most-once"] as const;

export interface TotalQueueOptions {
  /**
   * at-least-once: elements may be dequeued again. at-most-once: elements may be lost. Default:
   * at-least-once, as in Jepsen.
   */
  readonly delivery?: (typeof DELIVERIES)[number];
}

export interface TotalQueueDetails {
  readonly attempted: number;
  readonly acknowledged: number;
  readonly dequeued: number;
  /** Elements that were dequeued although their enqueue was never acknowledged. */
  readonly recoveredCount: number;
  readonly lostCount: number;
  /** The invocations that added the lost elements. */
  readonly lostAt: readonly number[];
  readonly lost: readonly Json[];
  readonly unexpectedCount: number;
  readonly unexpected: readonly Json[];
  readonly duplicatedCount: number;
  readonly duplicated: readonly Json[];
  /**
   * Elements missing when the queue was empty that dequeues of unknown outcome may have removed.
   */
  readonly unaccounted: number;
  /**
   * Elements that may still be in the queue: acknowledged, never dequeued, and the queue was not
   * empty afterwards.
   */
  readonly remaining: number;
}

/**
 * Checks `enqueue` (value: the element), `dequeue` (ok result: an element, or null for an empty
 * queue) and `drain` (ok result: a list, after which the queue is empty). An element is:
 *
 * - *unexpected* if it was dequeued by an operation that ended before anyone began to enqueue it;
 * - *duplicated* if it was dequeued more often than it was enqueued;
 * - *lost* if its enqueue was acknowledged before an operation that found the queue empty, but it
 *   was not dequeued. Dequeues of unknown outcome may have removed one element each, so elements
 *   count as lost only if there are more of them.
 *
 * Sound for any linearizable bag. Without an operation that finds the queue empty nothing can be
 * lost, only *remaining*. Values may repeat. `noun` is what the sentences call an element.
 */
export const checkTotalQueue = (
  history: History,
  { delivery = "at-least-once" }: TotalQueueOptions = {},
  noun = "element",
): CheckResult<TotalQueueDetails> => {
  const checker = "total-queue";
  const queue = parseQueueHistory(history);
  const found = classifyElements(queue);
  const details = detailsOf(queue, found);

  if (queue.problem !== null) {
    return unsupportedHistory(
      checker,
      locate(history, queue.problem.op),
      queue.problem.why,
      details,
    );
  }
  if (queue.removals.length === 0 && found.lost.length === 0) {
    return unknownVerdict(checker, "no element was dequeued", details);
  }

  const { lost, unexpected, duplicated } = found;
  const hasForbiddenCopies = delivery !== "at-least-once" && duplicated.length > 0;
  const errors = [
    ...(delivery === "at-most-once" ? [] : describeElements(lost, `acknowledged ${noun}`, "lost")),
    ...describeElements(unexpected, noun, "never enqueued"),
    ...(delivery === "at-least-once"
      ? []
      : describeElements(duplicated, noun, "dequeued more often than enqueued")),
  ];

  if (errors.length === 0) {
    const again =
      duplicated.length === 0 ? "" : `, ${duplicated.length} more than once (allowed: ${delivery})`;
    const because = `${formatCount(details.dequeued, "element")} dequeued of ${formatNumber(details.acknowledged)} acknowledged${again}; ${details.remaining} may still be in the queue`;
    return { status: "valid", checker, because, witness: [], details };
  }

  // The example has one element for each kind of error.
  const firstErrors = {
    ...found,
    lost: delivery === "at-most-once" ? [] : lost.slice(0, 1),
    unexpected: unexpected.slice(0, 1),
    duplicated: hasForbiddenCopies ? duplicated.slice(0, 1) : [],
  };
  return {
    status: "invalid",
    checker,
    because: [...errors, ...(hasForbiddenCopies ? [RETRY_HINT] : [])].join("; "),
    witness: collectWitness(collectProof(queue, found)),
    example: listInvocations(collectProof(queue, firstErrors)),
    wholeProof: locateLongProof(collectProof(queue, firstErrors)),
    details,
  };
};

interface Found {
  readonly lost: readonly Element[];
  readonly unexpected: readonly Element[];
  readonly duplicated: readonly Element[];
  readonly unaccounted: number;
  readonly remaining: number;
  readonly recovered: number;
}

const classifyElements = ({ elements, removals, empties, silent }: QueueHistory): Found => {
  const byElement: Removal[][] = elements.map(() => []);
  for (const removal of removals) byElement[removal.element]?.push(removal);

  // Whatever was enqueued before the queue was last found empty must have been dequeued.
  const lastEmpty = empties.reduce((last, { op }) => Math.max(last, op.invoked), -1);
  const missing: Element[] = [];
  let remaining = 0;
  for (const [id, element] of elements.entries()) {
    const taken = byElement[id]?.length ?? 0;
    const enqueuedBeforeEmpty = element.attempts.filter((op) => endOf(op) < lastEmpty).length;
    for (let i = taken; i < enqueuedBeforeEmpty; i++) missing.push(element);
    const acknowledged = element.attempts.filter(({ type }) => type === "ok").length;
    remaining += Math.max(0, acknowledged - Math.max(taken, enqueuedBeforeEmpty));
  }

  // Each dequeue of unknown outcome may have taken one of the missing elements.
  const takenUnseen = silent.filter(({ invoked }) => invoked < lastCompletion(empties)).length;
  const areAllExplained = missing.length <= takenUnseen;
  return {
    lost: areAllExplained ? [] : missing,
    unaccounted: areAllExplained ? missing.length : 0,
    remaining,
    unexpected: elements.filter((element, id) =>
      byElement[id]?.some(({ completed }) => countAttemptsBefore(element, completed) === 0),
    ),
    duplicated: elements.filter((element, id) => {
      const taken = byElement[id]?.length ?? 0;
      return element.attempts.length > 0 && taken > element.attempts.length;
    }),
    recovered: elements.filter(({ attempts }, id) => {
      const isUnacknowledged = attempts.length > 0 && attempts.every(({ type }) => type !== "ok");
      return isUnacknowledged && (byElement[id]?.length ?? 0) > 0;
    }).length,
  };
};

const lastCompletion = (empties: QueueHistory["empties"]): number =>
  empties.reduce((last, { completed }) => Math.max(last, completed), -1);

const collectProof = (queue: QueueHistory, { lost, unexpected, duplicated }: Found) => {
  const wrong = new Set([...unexpected, ...duplicated]);
  const ids = new Set(queue.elements.flatMap((element, id) => (wrong.has(element) ? [id] : [])));
  const lastEmpty = queue.empties.toSorted((a, b) => b.op.invoked - a.op.invoked).slice(0, 1);
  return [
    ...(lost.length > 0 ? lastEmpty.map(({ op }) => op) : []),
    ...queue.removals.filter(({ element }) => ids.has(element)).map(({ op }) => op),
    ...[...lost, ...wrong].flatMap(({ attempts }) => attempts),
  ];
};

const detailsOf = ({ enqueues, removals }: QueueHistory, found: Found): TotalQueueDetails => {
  return {
    attempted: enqueues.ok + enqueues.info + enqueues.fail,
    acknowledged: enqueues.ok,
    dequeued: removals.length,
    recoveredCount: found.recovered,
    lostCount: found.lost.length,
    lostAt: listAdditions(found.lost),
    lost: sampleElements(found.lost),
    unexpectedCount: found.unexpected.length,
    unexpected: sampleElements(found.unexpected),
    duplicatedCount: found.duplicated.length,
    duplicated: sampleElements(found.duplicated),
    unaccounted: found.unaccounted,
    remaining: found.remaining,
  };
};
