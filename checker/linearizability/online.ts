/**
 * Checks registers while a run is in progress, by giving the latest operations of each key to the checks that need no
 * search (`register-key.ts`).
 *
 * Sound: a reported violation is a proof, whatever happens later, because open operations count as having an unknown outcome.
 * Not complete: check the whole history afterwards.
 */

import { type HistoryEvent, isOpEvent, type OpEvent } from "../history/event.js";
import { copyOperation, endOf, eventsOf, type Operation } from "../history/operation.js";
import { columnsFrom } from "../history/operation-columns.js";
import { pairEvents } from "../history/pair.js";
import { valueWritten } from "../model/register.js";
import { createExplainBudget } from "./merge.js";
import { registersIn } from "./register-history.js";
import { RegisterKey } from "./register-key.js";

export interface Violation {
  readonly key: string | null;
  /** One sentence. */
  readonly because: string;
  readonly pattern: string;
  /** Indexes of events, ascending. */
  readonly witness: readonly number[];
}

/** The latest events of a key. Of the operations invoked before `start`, it has only those that may still matter. */
interface Window {
  events: OpEvent[];
  start: number;
}

/** A window with twice as many operations is cut to this many. */
const WINDOW = 100;
/** Each event pays for checking this many, and so much can be saved. A check costs its events, and `CALL_COST` more. */
const [CREDIT, CREDIT_MAX, CALL_COST] = [2, 50_000, 100];

/** Finds violations in registers soon after their events are pushed. It can miss some: check the whole history afterwards. */
export class OnlineRegister {
  readonly #windows = new Map<string | null, Window>();
  /** Those with completions that are not checked yet, in the order in which they will be. */
  readonly #changed = new Set<Window>();
  #credit = CREDIT_MAX;

  /** Takes all events in order. Faults and operations other than read, write and cas are ignored. */
  push(event: HistoryEvent): Violation | null {
    if (!isOpEvent(event) || (event.f !== "read" && event.f !== "write" && event.f !== "cas")) return null;
    const window = this.#windows.get(event.key) ?? { events: [], start: -1 };
    this.#windows.set(event.key, window);
    window.events.push(event);
    if (event.type !== "invoke") this.#changed.add(window);
    this.#credit = Math.min(this.#credit + CREDIT, CREDIT_MAX);
    const [next] = this.#credit > 0 ? this.#changed : [];
    if (next === undefined) return null;
    this.#changed.delete(next);
    this.#credit -= CALL_COST + next.events.length;
    const { operations } = pairEvents(next.events);
    const violation = findViolation(operations, next.start);
    if (operations.length >= 2 * WINDOW) cutWindow(next, operations);
    return violation;
  }
}

function findViolation(operations: readonly Operation[], start: number): Violation | null {
  // What was read before the start may have been written by an operation that is gone.
  const known = operations.flatMap((op) => {
    if (op.invoked >= start || op.f === "write") return op;
    return op.f === "cas" && op.result !== false ? copyOperation(op, { f: "write", value: valueWritten(op) }) : [];
  });
  const check = new RegisterKey(registersIn(columnsFrom(known))[0]!);
  if (check.answer !== "invalid") return null;
  const { key, because, pattern, operations: shown } = check.explain(createExplainBudget([check]));
  const witness = eventsOf(known.filter((op) => shown.some(({ invoked }) => invoked === op.invoked)));
  return start >= 0 && /written|future|failed/.test(pattern)
    ? {
        key,
        because: `${because} (unless that value is stale since event ${start})`,
        pattern: "stale or wrong value",
        witness,
      }
    : { key, because, pattern, witness };
}

/** Drops the earlier reads, and the writes that were overwritten before the new start. */
function cutWindow(window: Window, operations: readonly Operation[]): void {
  const start = operations.at(-WINDOW)!.invoked;
  const isWrite = ({ f, type, result }: Operation): boolean =>
    f !== "read" && type !== "fail" && (f === "write" || result !== false);
  const overwritten = operations.findLast((op) => isWrite(op) && endOf(op) < start)?.invoked ?? -1;
  const kept = operations.filter(
    (op) => op.invoked >= start || op.completed === null || (isWrite(op) && endOf(op) >= overwritten),
  );
  const events = new Set(eventsOf(kept));
  window.events = window.events.filter(({ index }) => events.has(index));
  window.start = start;
}
