/**
 * Explains counterexamples of registers: finds their pattern and describes it in one sentence.
 *
 * Operations are identified by their position in the `RegisterHistory`. `from[i]` is the value that
 * operation i read and `to[i]` the value that it wrote, or `NONE`. The *setters* of a read are the
 * writes of the value that it returned.
 */

import { sameJson } from "../base/json.js";
import { clientOf, type Operation } from "../history/operation.js";
import { isErrorOf } from "../history/outcome.js";
import type { Counterexample } from "../linearizability/details.js";
import { INIT, NONE, type RegisterHistory } from "../linearizability/register-history.js";
import { Sources } from "../linearizability/sources.js";
import { valueRead, valueWritten } from "../model/register.js";
import type { Pattern } from "../pattern.js";
import { openWithKey } from "../sentence.js";
import { describeUniquely, formatShort, shownOperation } from "./counterexample.js";
import {
  type DeadEndDetails,
  describeBlockedOperation,
  describeDeadEnds,
  describeFurthestOrder,
  type PositionNames,
} from "./dead-ends.js";
import { exploreOrders, findBlockedOperation } from "./orders.js";
import { createPartInput, type Part, positionsOf } from "./part.js";
import type { ShrinkResult } from "./shrink.js";

/** Maximum number of operations named in a sentence; further ones are counted. */
const NAMED_MAX = 6;
/** Larger parts have too many orders to explore. */
const EXPLORED_MAX = 24;
/** The most states that the exploration of orders may visit. */
const NODES_MAX = 5000;

interface Reason {
  readonly pattern: Pattern;
  readonly because: string;
  readonly steps?: DeadEndDetails;
}

/** Explains a minimal part of a history that is not linearizable. */
export function explainRegister(
  history: RegisterHistory,
  { part, until }: ShrinkResult,
): Counterexample {
  const positions = positionsOf(part);
  const reason = findReason({ history, positions, part, sources: new Sources(history), until });
  return {
    key: history.key,
    because: openWithKey(history.key) + reason.because,
    operations: positions.map((i) => shownOperation(history.operations[i]!)),
    pattern: reason.pattern,
    ...(until === Number.POSITIVE_INFINITY ? {} : { until }),
    ...reason.steps,
  };
}

interface RegisterPart {
  readonly history: RegisterHistory;
  readonly positions: readonly number[];
  readonly part: Part;
  readonly sources: Sources;
  readonly until: number;
}

function findReason(part: RegisterPart): Reason {
  for (const i of part.positions) {
    const reason = impossibleValue(part, i) ?? overwrittenValue(part, i);
    if (reason !== null) return reason;
  }
  return lostUpdate(part) ?? newThenOld(part) ?? noOrder(part);
}

/** A value that was never written, whose write failed, or whose write had not begun. */
function impossibleValue({ history, sources }: RegisterPart, i: number): Reason | null {
  const { from, operations, start, end } = history;
  const op = operations[i];
  if (op === undefined || from[i] === NONE || from[i] === INIT) return null;

  const setters = sources.settersOf(i).filter((at) => at !== i);
  const first = operations[setters[0] ?? NONE];
  const observation = sentenceOf(op);
  if (first === undefined) {
    const failed = history.failed.find((other) => sameJson(valueWritten(other), valueRead(op)));
    if (failed !== undefined) {
      const hint = isErrorOf(["timeout"], failed.error ?? "")
        ? " with a timeout, which a history should record as info"
        : "";
      return {
        pattern: "read of a failed write",
        because: `${observation}, but ${phraseOf(failed)} had failed${hint}`,
      };
    }
    if (valueRead(op) === null) {
      const because = `${observation}, but the initial value was ${formatShort(history.values[INIT]!)}, and nobody deleted it`;
      return { pattern: "missing initial value", because };
    }
    return {
      pattern: "value never written",
      because: `${observation}, but ${formatShort(valueRead(op))} was never written`,
    };
  }

  if (start[setters[0]!]! < end[i]!) return null;
  return {
    pattern: "read from the future",
    because: `${observation} before ${phraseOf(first)} began`,
  };
}

/** A value that was read although all its writes had been overwritten before. */
function overwrittenValue({ history, positions, sources }: RegisterPart, i: number): Reason | null {
  const { from, operations, start, end } = history;
  const op = operations[i];
  if (op === undefined || from[i] === NONE) return null;
  if (sources.candidates(i).length > 0 || sources.initialPossible(i)) return null;

  // Find a write that began after all possible sources had ended, and ended before the read began.
  const sourcesEnd = Math.max(
    Number.NEGATIVE_INFINITY,
    ...sources
      .settersOf(i)
      .map((at) => (start[at]! < end[i]! ? end[at]! : Number.NEGATIVE_INFINITY)),
  );
  const later = positions.findLast(
    (at) => history.to[at] !== NONE && end[at]! < start[i]! && start[at]! > sourcesEnd,
  );
  if (later === undefined) return null;

  // A cas names the value that it has replaced, which may be newer than the one that was read.
  const overwriter = operations[later]!;
  const hasReplacedAnother = from[later] !== NONE && from[later] !== from[i];
  const isInitialValue = from[i] === INIT && sourcesEnd === Number.NEGATIVE_INFINITY;
  const pattern = op.f === "read" ? "stale read" : "stale cas";
  if (isInitialValue || hasReplacedAnother) {
    return { pattern, because: `${sentenceOf(op)} after ${phraseOf(overwriter)} had completed` };
  }
  return {
    pattern,
    because: `${sentenceOf(op)} after ${phraseOf(overwriter)} had overwritten ${formatShort(valueRead(op))}`,
  };
}

/** Two cas that replaced the same value, although it was written only once. */
function lostUpdate({ history, positions, sources }: RegisterPart): Reason | null {
  const { from, to, operations, end } = history;
  const completedCas = positions.filter(
    (i) => from[i] !== NONE && to[i] !== NONE && end[i] !== Number.POSITIVE_INFINITY,
  );

  for (const [place, i] of completedCas.entries()) {
    const other = completedCas.slice(place + 1).find((j) => from[j] === from[i]);
    const first = operations[i];
    const second = operations[other ?? NONE];
    if (first === undefined || second === undefined) continue;

    // The initial value is there once without any setter.
    const timesWritten = sources.settersOf(i).length + (from[i] === INIT ? 1 : 0);
    if (timesWritten > 1) continue;

    const source = operations[sources.settersOf(i)[0] ?? NONE];
    const value = formatShort(valueRead(first));
    const once =
      source === undefined
        ? `the initial value ${value} can be replaced only once`
        : `${value} was written only once, by client ${clientOf(source)}`;
    return {
      pattern: "lost update",
      because: `${phraseOf(first)} and ${phraseOf(second)} both succeeded, but ${once}`,
    };
  }
  return null;
}

/** A read of a new value, followed by a read of an older one. */
function newThenOld({ history, positions, sources }: RegisterPart): Reason | null {
  const { from, to, operations, start, end } = history;
  const readers = positions.filter((i) => from[i] !== NONE);
  const [i, j] = [...readers].sort((a, b) => end[a]! - end[b]!);
  const first = operations[i ?? NONE];
  const second = operations[j ?? NONE];
  if (readers.length !== 2 || i === undefined || j === undefined) return null;
  if (first === undefined || second === undefined) return null;

  const areBothPlainReads = to[i] === NONE && to[j] === NONE;
  const overlap = end[i]! > start[j]!;
  if (!areBothPlainReads || from[i] === from[j] || overlap) return null;

  const writesOf = (read: number): readonly number[] =>
    positions.filter((at) => sources.settersOf(read).includes(at));
  const both = `${sentenceOf(first)}, and afterwards ${sentenceOf(second)}`;
  const isSecondOlder = writesOf(j).every((old) =>
    writesOf(i).every((at) => end[old]! < start[at]!),
  );
  if (isSecondOlder) {
    return { pattern: "new-old inversion", because: `${both}, an older value` };
  }

  // The writes overlap, so neither value is the older one.
  if (!writesOf(j).every((at) => end[at]! < start[i]!)) return null;
  const change = second.result === null ? "delete" : `write of ${formatShort(second.result)}`;
  const because = `${both}, although the ${change} had completed before both reads`;
  return { pattern: "conflicting reads", because };
}

/** The explanation if no pattern fits: how far the orders get, or else a list of the operations. */
function noOrder({ history, positions, part, until }: RegisterPart): Reason {
  const operations = positions.map((i) => history.operations[i]!);
  const input = createPartInput(history, part, until);
  const shown = [...positions.keys()];
  const query = { shown, starts: [{ state: INIT, done: [] }], nodesMax: NODES_MAX };
  const orders = positions.length > EXPLORED_MAX ? null : exploreOrders(input, query);

  if (orders?.answer === "illegal") {
    const phrase = describeUniquely(operations, phraseOf);
    const sentence = describeUniquely(operations, sentenceOf);
    const names: PositionNames = {
      indexOf: (i) => operations[i]!.invoked,
      phraseOf: (i) => phrase(operations[i]!),
      sentenceOf: (i) => sentence(operations[i]!),
      stateOf: (state) => `the register holds ${formatShort(history.values[state] ?? null)}`,
    };
    const blocked = findBlockedOperation(input, orders, shown);
    const because =
      blocked === null
        ? describeFurthestOrder(input, { shown, orders, names })
        : describeBlockedOperation(blocked, shown.length - 1, names);
    return {
      pattern: "no order",
      because,
      steps: describeDeadEnds(input, { shown, orders, names }),
    };
  }

  const first = operations.slice(0, NAMED_MAX).map(sentenceOf).join(", ");
  const more = operations.length > NAMED_MAX ? ` and ${operations.length - NAMED_MAX} more` : "";
  return {
    pattern: "no order",
    because: `no order explains these ${operations.length} operations: ${first}${more}`,
  };
}

/** Names an operation, as in "client 1's write of 7" or "client 3's cas from 7 to 8". */
function phraseOf(op: Operation): string {
  if (op.f === "write" && op.value === null) return `client ${clientOf(op)}'s delete`;
  const argument =
    op.f === "cas"
      ? `from ${formatShort(valueRead(op))} to ${formatShort(valueWritten(op))}`
      : `of ${formatShort(op.f === "read" ? op.result : op.value)}`;
  return `client ${clientOf(op)}'s ${op.f} ${argument}`;
}

/** States an operation's outcome, as in "client 2 read 7" or "client 1's write of 7 succeeded". */
function sentenceOf(op: Operation): string {
  if (op.type !== "ok") return `${phraseOf(op)} (outcome unknown)`;
  return op.f === "read"
    ? `client ${clientOf(op)} read ${formatShort(op.result)}`
    : `${phraseOf(op)} succeeded`;
}
