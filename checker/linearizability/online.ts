/**
 * Checks registers with distinct values while a run is in progress. Push every event; the first violation is returned
 * with the event that completes its proof.
 *
 * Sound: a reported violation is a proof, whatever happens later. Not complete: chains of several cas are not followed,
 * and very old values may have been dropped. Keys with repeated values are ignored from then on. So check the whole
 * history afterwards.
 *
 * Values A and B contradict each other if an operation on each ended before one on the other began (`distinct.ts`).
 * When an operation completes, only its invocation is new information. So the values of each key are sorted by their
 * latest invocation, and only the first one that was observed before this operation began must be compared. The time
 * for an event depends on the number of concurrent operations, not on the length of the history.
 */

import { type HistoryEvent, isOpEvent, type Json, type OpEvent } from "../history/event.js";
import { casPair } from "../model/register.js";
import { formatShort } from "../counterexample/counterexample.js";
import { FIRST, OnlineKey, type Seen, type Clash } from "./online-key.js";

export interface Violation {
  readonly key: string | null;
  /** One sentence that names operations by the index of their invocation. */
  readonly because: string;
  readonly pattern: string;
  /** Indexes of events, ascending. The last one is the event that was just pushed. */
  readonly witness: readonly number[];
}

/** Finds violations in registers with distinct values as events are pushed. It can miss some: check the whole history afterwards. */
export class OnlineRegister {
  readonly #keys = new Map<string | null, OnlineKey>();
  readonly #open = new Map<number, OpEvent>();

  /** Number of values of all keys that the next event may be compared with. */
  get kept(): number {
    return [...this.#keys.values()].reduce((sum, key) => sum + key.kept, 0);
  }

  /** Takes all events in order. Faults and operations other than read, write and cas are ignored. */
  push(event: HistoryEvent): Violation | null {
    if (!isOpEvent(event) || (event.f !== "read" && event.f !== "write" && event.f !== "cas")) return null;
    let key = this.#keys.get(event.key);
    if (key === undefined) this.#keys.set(event.key, (key = new OnlineKey()));
    if (event.type === "invoke") {
      this.#open.set(event.process, event);
      key.begins(event.index);
      const written = findWrittenValue(event);
      if (written !== undefined) key.invoked(written, event.index);
      return null;
    }
    const begun = this.#open.get(event.process);
    if (begun === undefined) return null;
    this.#open.delete(event.process);
    const violation = key.isLeft ? null : checkCompletion(key, begun, event);
    key.ends(begun.index);
    return violation;
  }
}

/** The value that a write or cas writes. Undefined for reads, and for invalid cas and those that change nothing. */
function findWrittenValue(event: OpEvent): Json | undefined {
  if (event.f === "write") return event.value;
  const pair = event.f === "cas" ? casPair(event) : null;
  return pair === null || JSON.stringify(pair[0]) === JSON.stringify(pair[1]) ? undefined : pair[1];
}

function checkCompletion(key: OnlineKey, begun: OpEvent, event: OpEvent): Violation | null {
  const written = findWrittenValue(begun);
  if (event.type === "fail") return written === undefined ? null : checkFailedWrite(key, written, event);
  if (event.type === "info") return null;
  const span = { f: event.f, invoked: begun.index, completed: event.index };
  const pair = begun.f === "cas" ? casPair(begun) : null;
  const seen = begun.f === "read" ? event.value : pair?.[0];
  if (seen !== undefined) {
    // Two cas that replaced the same value are a more specific violation than a cas that found an overwritten value.
    const other = written === undefined ? null : key.replaced(seen, span);
    if (other !== null) {
      const because = `cas at ${other.invoked} and cas at ${begun.index} both replaced ${formatShort(seen)}, which can be replaced only once`;
      return createViolation(event, "lost update", because, [other.invoked, other.completed, begun.index, event.index]);
    }
    const violation = checkRead(key, seen, { ...span, value: seen }, event);
    if (violation !== null) return violation;
  }
  return written === undefined ? null : checkOverwritten(key, written, { ...span, value: written }, event);
}

/** Checks that a value which was read has been written and not overwritten. */
function checkRead(key: OnlineKey, value: Json, span: Seen, event: OpEvent): Violation | null {
  if (!key.isWritten(value)) {
    const because = `${span.f} at ${span.invoked} ${span.f === "read" ? "returned" : "found"} ${formatShort(value)}, but no write of ${formatShort(value)} had begun`;
    return createViolation(event, "value never written", because, [span.invoked, span.completed]);
  }
  return checkOverwritten(key, value, span, event);
}

function checkOverwritten(key: OnlineKey, value: Json, span: Seen, event: OpEvent): Violation | null {
  const clash = key.completed(value, span);
  if (clash === null) return null;
  const { pattern, because, operations } = describeClash(clash, span);
  const witness = operations.flatMap(({ invoked, completed }) => [invoked, completed]);
  return createViolation(event, pattern, because, witness);
}

/** Checks that nobody read the value of a failed write. */
function checkFailedWrite(key: OnlineKey, value: Json, event: OpEvent): Violation | null {
  const seen = key.failed(value);
  if (seen === null) return null;
  const because = `${seen.f} at ${seen.invoked} saw ${formatShort(value)} (completed at ${seen.completed}), but the ${event.f} of ${formatShort(value)} failed at ${event.index}`;
  return createViolation(event, "read of a failed write", because, [seen.invoked, seen.completed, event.index]);
}

function createViolation(event: OpEvent, pattern: string, because: string, witness: readonly number[]): Violation {
  return {
    key: event.key,
    because: event.key === null ? because : `key ${event.key}: ${because}`,
    pattern,
    witness: [...new Set(witness)].filter((index) => index !== FIRST).sort((a, b) => a - b),
  };
}

interface ClashDescription {
  readonly pattern: string;
  readonly because: string;
  /** The operations that prove it. */
  readonly operations: readonly Seen[];
}

/** `now`: the operation that has just completed. */
function describeClash({ now, other }: Clash, span: Seen): ClashDescription {
  const [mine, theirs] = [now.first, other.first];
  const [last, otherLast] = [now.last ?? span, other.last];
  const operations = [mine, last, theirs, otherLast].flatMap((op) => (op === null || op.invoked === FIRST ? [] : [op]));
  const saw = `${describeResult(last)}${describeEnd(last)}`;
  if (mine?.invoked === FIRST) {
    const set = theirs === null ? "another value" : `${describeOperation(theirs)}${describeEnd(theirs)}`;
    return {
      pattern: "stale read",
      because: `${saw}, the initial value, but ${set} shows that it had been overwritten before the ${last.f} began`,
      operations,
    };
  }
  if (mine === null || theirs === null || otherLast === null) return { pattern: "no order", because: saw, operations };
  const isStale = otherLast.f === "write" && theirs.f === "write";
  return {
    pattern: isStale ? "stale read" : "new-old inversion",
    because: `${saw}, but ${formatShort(other.value)} is newer: ${describeOperation(mine)} completed at ${mine.completed}, before ${describeOperation(otherLast)} began, and ${describeOperation(theirs)} completed at ${theirs.completed}, before the ${last.f} at ${last.invoked} began`,
    operations,
  };
}

const describeEnd = ({ invoked, completed }: Seen): string =>
  completed > invoked ? ` (completed at ${completed})` : "";

const describeOperation = ({ f, value, invoked }: Seen): string => `${f} of ${formatShort(value)} at ${invoked}`;

const describeResult = (op: Seen): string =>
  op.f === "read" ? `read at ${op.invoked} returned ${formatShort(op.value)}` : describeOperation(op);
