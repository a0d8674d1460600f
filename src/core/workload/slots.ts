/**
 * Operations on many keys at the same time, with a skewed distribution; fresh keys replace
 * exhausted ones.
 */

import { draw, zipf } from "../../../checker/base/random.js";
import type { Generator } from "./generator.js";
import { onKey } from "./keys.js";
import { PENDING_STEP, pendingUntil } from "./step.js";
import { type Vector, vector } from "./vector.js";

export interface KeySlotsOptions {
  readonly seed: number;
  /** Number of keys in use at the same time. */
  readonly slots: number;
  /** Slot i is drawn with probability proportional to 1 / (i + 1)^skew; 0: uniform. */
  readonly skew: number;
  /**
   * Returns the operations of key `k${number}`. When they are exhausted, a fresh key takes the
   * slot.
   */
  readonly child: (number: number) => Generator;
}

/**
 * An endless generator that draws a slot for each operation and asks the key in that slot for it.
 * The keys of slot i are `k${i}`, `k${i + slots}`, `k${i + 2 * slots}`, ...: no key is used twice,
 * and the slot of an event follows from its key. A child receives the events of its own key only. A
 * child must always have an operation or be exhausted, because a pending one blocks the other
 * slots. If a fresh key has no operation, `next` throws a `RangeError`.
 */
export function keySlots(spec: KeySlotsOptions): Generator {
  const slotOf = zipf(spec.slots, spec.skew);
  return keySlotsFrom({ ...spec, slotOf }, vector(spec.slots), 0);
}

interface Spec extends KeySlotsOptions {
  /** Chooses a slot by a random number from 0 to 1. */
  readonly slotOf: (random: number) => number;
}

interface Slot {
  /** Number of the key in the slot. */
  readonly number: number;
  readonly child: Generator;
}

/**
 * The generator whose slots are `filled` after `count` operations. The count seeds the next draw.
 */
function keySlotsFrom(spec: Spec, filled: Vector<Slot>, count: number): Generator {
  const self: Generator = {
    next(context) {
      if (context.free.length === 0) return PENDING_STEP;

      // Ask the key in a random slot. If it is exhausted, a fresh key takes its place.
      const i = spec.slotOf(draw(spec.seed, count, "slot"));
      let slot = filled.get(i) ?? createSlot(spec, i);
      let step = slot.child.next(context);
      if (step.kind === "done") {
        slot = createSlot(spec, slot.number + spec.slots);
        step = slot.child.next(context);
      }

      const { number } = slot;
      if (step.kind === "done") throw new RangeError(`keySlots: key k${number} has no operation`);
      // The key is pending, and its state has not changed.
      if (step.next === undefined) return step;

      const after = filled.set(i, { number, child: step.next });
      return step.kind === "op"
        ? { kind: "op", op: step.op, next: keySlotsFrom(spec, after, count + 1) }
        : pendingUntil(step.until, keySlotsFrom(spec, after, count));
    },
    update(event) {
      const number = numberOf(event.key);
      if (number === null) return self;

      const i = number % spec.slots;
      const slot = filled.get(i);
      if (slot === undefined) return self;

      // `onKey` ignores events of a former key of this slot.
      const child = slot.child.update(event);
      return child === slot.child
        ? self
        : keySlotsFrom(spec, filled.set(i, { number: slot.number, child }), count);
    },
  };
  return self;
}

const createSlot = (spec: Spec, number: number): Slot => ({
  number,
  child: onKey(keyOf(number), spec.child(number)),
});

const KEY_PREFIX_CODE = "k".charCodeAt(0);

const keyOf = (number: number): string => `k${number}`;

/** The number in a key made by `keyOf`; null for any other key. */
function numberOf(key: string | null): number | null {
  if (key === null || key.charCodeAt(0) !== KEY_PREFIX_CODE) return null;
  const number = Number(key.slice(1));
  return Number.isSafeInteger(number) && number >= 0 ? number : null;
}
