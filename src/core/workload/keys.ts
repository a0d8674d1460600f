/** Runs the same generator for many keys, several of them in parallel. */

import type { Generator, GeneratorStep } from "./generator.js";
import {
  DONE_STEP,
  earlierTime,
  emptyGenerator,
  lazyGenerator,
  pendingUntil,
  threadsOf,
  wrapStep,
} from "./step.js";
import { onThreadSet } from "./threads.js";

/** A list of keys, or a function that returns the i-th key, null after the last one. */
export type KeySource = readonly string[] | ((i: number) => string | null);

const keyAt = (keys: KeySource, i: number): string | null =>
  typeof keys === "function" ? keys(i) : (keys[i] ?? null);

/**
 * Puts all operations of the child on this key. The child receives only events of this key. If
 * calls are nested, the outer key applies.
 */
export function onKey(key: string, child: Generator): Generator {
  const self: Generator = {
    next(context) {
      const step = wrapStep(child.next(context), (next) => onKey(key, next));
      return step.kind === "op" && step.op.key !== key
        ? { ...step, op: { ...step.op, key } }
        : step;
    },
    update(event) {
      if (event.key !== key) return self;
      const after = child.update(event);
      return after === child ? self : onKey(key, after);
    },
  };
  return self;
}

/** The child counts as broken after so many keys in a row without an operation. */
const EMPTY_KEYS_MAX = 1000;

/**
 * Divides the threads into groups of `groupSize`; the last group includes the remainder. Each group
 * runs `child(key)` for one key at a time and takes a fresh key when it is exhausted, so
 * `limit(n, ...)` replaces a key after n operations.
 */
export const concurrentKeys = (
  groupSize: number,
  keys: KeySource,
  child: (key: string) => Generator,
): Generator =>
  lazyGenerator((context) => {
    if (!(groupSize >= 1)) {
      throw new RangeError(`concurrentKeys: groups of ${groupSize}, expected at least 1`);
    }

    const threads = threadsOf(context);
    const count = context.processes.length;
    const length = Math.max(1, Math.floor(threads.length / groupSize));
    const groups = Array.from({ length }, (_, g) =>
      threads.slice(g * groupSize, g === length - 1 ? threads.length : (g + 1) * groupSize),
    );
    const startKey: StartKey = (g, i) => {
      const key = keyAt(keys, i);
      return key === null ? null : onThreadSet(groups[g]!, count, onKey(key, child(key)));
    };

    const unstarted = groups.map(() => null);
    return concurrentKeysFrom(startKey, unstarted, 0, 0);
  });

/** Returns the generator of group g for the i-th key, or null if there is no such key. */
type StartKey = (g: number, i: number) => Generator | null;

/**
 * `work[g]` is the generator of group g, or null before its first key. `taken` counts the keys that
 * were taken so far. `turn` is the group that is asked first.
 */
function concurrentKeysFrom(
  startKey: StartKey,
  work: readonly (Generator | null)[],
  taken: number,
  turn: number,
): Generator {
  const self: Generator = {
    next(context) {
      const after = [...work];
      let used = taken;
      let until: number | null = null;
      let exhausted = 0;
      for (let k = 0; k < work.length; k++) {
        const g = (turn + k) % work.length;

        // The group takes fresh keys until one has an operation, or there are no more.
        let current = after[g] ?? startKey(g, used++);
        let step: GeneratorStep = current?.next(context) ?? DONE_STEP;
        for (let empty = 0; step.kind === "done"; empty++) {
          const following = startKey(g, used);
          if (following === null) break;
          if (empty > EMPTY_KEYS_MAX) {
            throw new RangeError(`concurrentKeys: ${empty} keys in a row had no operation`);
          }
          used++;
          current = following;
          step = current.next(context);
        }

        after[g] = current ?? emptyGenerator;
        if (step.kind === "op" && step.op.time <= context.time) {
          after[g] = step.next;
          return {
            kind: "op",
            op: step.op,
            next: concurrentKeysFrom(startKey, after, used, g + 1),
          };
        }
        if (step.kind === "done") exhausted++;
        else until = earlierTime(until, step.kind === "op" ? step.op.time : step.until);
        if (step.kind === "pending" && step.next !== undefined) after[g] = step.next;
      }

      if (exhausted === work.length) return DONE_STEP;
      const isUnchanged = after.every((generator, g) => generator === work[g]);
      return pendingUntil(
        until,
        isUnchanged ? undefined : concurrentKeysFrom(startKey, after, used, turn),
      );
    },
    update(event) {
      const after = work.map((current) => current?.update(event) ?? null);
      const isUnchanged = after.every((generator, g) => generator === work[g]);
      return isUnchanged ? self : concurrentKeysFrom(startKey, after, taken, turn);
    },
  };
  return self;
}
