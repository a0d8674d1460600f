/** Pending operations with a deadline. */

import type { Effect } from "./protocol.js";

/**
 * Holds pending operations by their numbers. All operations have the same timeout, so the oldest
 * operation always expires first. Therefore a single timer is enough, and it is not changed when an
 * operation completes in time.
 */
export class Deadlines<T> {
  /** The name of the timer. When it fires, the owner must call `expire`. */
  readonly timer: string;
  readonly #timeoutMs: number;
  readonly #waiting = new Map<number, { readonly item: T; readonly atMs: number }>();
  #armed = false;

  constructor(timer: string, timeoutMs: number) {
    this.timer = timer;
    this.#timeoutMs = timeoutMs;
  }

  get(op: number): T | undefined {
    return this.#waiting.get(op)?.item;
  }

  /** Adds an operation. Adding another item under the same number keeps the original deadline. */
  add(op: number, item: T, nowMs: number, effects: Effect[]): void {
    const atMs = this.#waiting.get(op)?.atMs ?? nowMs + this.#timeoutMs;
    this.#waiting.set(op, { item, atMs });
    if (!this.#armed) this.#arm(this.#timeoutMs, effects);
  }

  /** Yields the operations, oldest first. They may be deleted during the iteration. */
  *entries(): IterableIterator<readonly [op: number, item: T]> {
    for (const [op, { item }] of this.#waiting) yield [op, item];
  }

  delete(op: number): void {
    this.#waiting.delete(op);
  }

  /** Removes and returns all operations. */
  drain(): T[] {
    const items = [...this.#waiting.values()].map(({ item }) => item);
    this.#waiting.clear();
    return items;
  }

  /** Removes and returns the expired operations. Must be called when the timer fires. */
  expire(nowMs: number, effects: Effect[]): T[] {
    const expired: T[] = [];
    this.#armed = false;
    for (const [op, { item, atMs }] of this.#waiting) {
      if (atMs > nowMs) {
        this.#arm(atMs - nowMs, effects);
        break;
      }
      this.#waiting.delete(op);
      expired.push(item);
    }
    return expired;
  }

  #arm(afterMs: number, effects: Effect[]): void {
    this.#armed = true;
    effects.push({ kind: "timer", name: this.timer, afterMs });
  }
}
