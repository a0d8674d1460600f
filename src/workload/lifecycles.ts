/**
 * Takes some keys through their whole life around every fault: read while absent, written, and then
 * overwritten or deleted during the fault and left alone. A replica that misses this last change
 * keeps its old value until the read-back finds it.
 *
 * Random operations rarely do that. A key that is in use gets another write soon, which covers the
 * one that was missed.
 */

import type { Json, OpEvent } from "../../checker/history/event.js";
import type { Generator, Invocation } from "./generator.js";
import { wrapStep } from "./step.js";

type Change = "delete" | "overwrite";

interface Lifecycles {
  /** What is done to one key each whenever a fault begins or ends. */
  readonly changes: readonly Change[];
  /** The changes that have not succeeded since a fault began or ended. */
  readonly due: readonly Change[];
  /** The epoch in which `due` was last filled. */
  readonly epoch: number | undefined;
  /** The keys that were written once and wait for their change, the oldest first. */
  readonly stock: readonly string[];
  /** The number of the next new key. */
  readonly created: number;
  /** Whether the next new key has been read. */
  readonly isRead: boolean;
  /**
   * The number of operations so far. Each write has it as its value, so that no value is written
   * twice.
   */
  readonly sent: number;
  /** Whether an operation on these keys is open. The other clients are left to the workload. */
  readonly isBusy: boolean;
  /**
   * Whether the last operation on these keys has failed. The next then waits until a write of the
   * workload succeeds, so it cannot crowd those out.
   */
  readonly hasFailed: boolean;
}

/**
 * Replaces a few reads and writes of `child`, whose keys must not begin with "c". A write of null
 * deletes a key.
 */
export const addLifecycles = (child: Generator, canDelete: boolean): Generator =>
  continueFrom(child, {
    changes: canDelete ? ["delete", "overwrite"] : ["overwrite"],
    due: [],
    epoch: undefined,
    stock: [],
    created: 0,
    isRead: false,
    sent: 0,
    isBusy: false,
    hasFailed: false,
  });

function continueFrom(child: Generator, before: Lifecycles): Generator {
  const self: Generator = {
    next(context) {
      const { epoch } = context;
      const state =
        epoch === before.epoch
          ? before
          : { ...before, epoch, due: before.changes.slice(0, before.stock.length) };
      const step = wrapStep(child.next(context), (next) => continueFrom(next, state));
      const own = chooseOperation(state);
      return step.kind === "op" && step.op.f === own?.f
        ? { ...step, op: { ...step.op, ...own } }
        : step;
    },
    update(event) {
      const { key } = event;
      if (key?.startsWith("c") !== true) {
        const after = child.update(event);
        if (before.hasFailed && event.type === "ok" && event.f !== "read") {
          return continueFrom(after, { ...before, hasFailed: false });
        }
        return after === child ? self : continueFrom(after, before);
      }

      if (event.type === "invoke") {
        return continueFrom(child, { ...before, sent: before.sent + 1, isBusy: true });
      }
      // Some stores answer the read of an absent key with an error.
      const isDone = event.type === "ok" || event.f === "read";
      const after = isDone ? advance(before, key, event.value) : dropDoubtful(before, event);
      return continueFrom(child, { ...after, isBusy: false, hasFailed: !isDone });
    },
  };
  return self;
}

/**
 * Returns the next operation on these keys, or null if there is nothing to do now. The stock lasts
 * for two rounds, since a fault may begin soon after another event.
 */
function chooseOperation(state: Lifecycles): Pick<Invocation, "f" | "key" | "value"> | null {
  const { changes, due, epoch, stock, created, isRead, sent, isBusy, hasFailed } = state;
  if (isBusy || hasFailed || epoch === undefined) return null;
  if (due.length > 0 && stock.length > 0) {
    return { f: "write", key: stock[0]!, value: due[0] === "delete" ? null : sent };
  }
  if (stock.length >= 2 * changes.length) return null;
  return isRead
    ? { f: "write", key: `c${created}`, value: sent }
    : { f: "read", key: `c${created}`, value: null };
}

/** The state after an operation on this key has succeeded. */
function advance(state: Lifecycles, key: string, value: Json): Lifecycles {
  const { due, stock, created, isRead } = state;
  const done: Change = value === null ? "delete" : "overwrite";
  if (key === stock[0]) {
    return { ...state, due: due.filter((change) => change !== done), stock: stock.slice(1) };
  }
  return isRead
    ? { ...state, stock: [...stock, key], created: created + 1, isRead: false }
    : { ...state, isRead: true };
}

/**
 * A change that may have taken effect is tried on the next key, because some stores refuse to
 * delete a key a second time.
 */
function dropDoubtful(state: Lifecycles, { type, key }: OpEvent): Lifecycles {
  if (type !== "info" || key !== state.stock[0]) return state;
  const stock = state.stock.slice(1);
  return { ...state, stock, due: state.due.slice(0, stock.length) };
}
