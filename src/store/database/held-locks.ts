/**
 * Holds locks through `withLock`, whose library renews them, and answers whether a holder has been
 * notified of a loss.
 */

import { errorMessage } from "../../../checker/base/text.js";
import { LEASE_MARGIN } from "../../../checker/workload/lock.js";
import type { Time } from "../../../nemesis/time.js";
import {
  type DatabaseClient,
  DefiniteError,
  type LeaseOptions,
  type LossSignal,
} from "./database-client.js";

/** How many times per lease a holder looks for a stall of the event loop. */
const TICKS = 50;

/**
 * The locks of all clients of a run, because the operations of one holder may be routed to
 * different nodes.
 */
export class HeldLocks {
  readonly #time: Time;
  readonly #holds = new Map<string, Hold>();

  constructor(time: Time) {
    this.#time = time;
  }

  /**
   * Resolves with the fencing token when the library begins the work.
   * @throws DefiniteError if `withLock` ends without having begun the work
   */
  async acquire(client: DatabaseClient, name: string, options: LeaseOptions) {
    const id = `${name} ${options.owner}`;
    const hold = new Hold(client, options.leaseMs, this.#time);

    this.#holds.get(id)?.end();
    this.#holds.set(id, hold);
    try {
      return await hold.begin(name, options);
    } catch (error) {
      hold.end();
      if (this.#holds.get(id) === hold) this.#holds.delete(id);
      throw error;
    }
  }

  /** @throws DefiniteError if the holder may no longer rely on its lock */
  check(name: string, owner: string): void {
    const doubt = this.#find(name, owner).findDoubt();
    if (doubt !== null) throw new DefiniteError("mismatch", doubt);
  }

  release(name: string, owner: string): Promise<void> {
    const hold = this.#find(name, owner);
    this.#holds.delete(`${name} ${owner}`);
    return hold.release();
  }

  /** Ends the work of a client that is being closed. */
  close(client: DatabaseClient): void {
    for (const [id, hold] of this.#holds) {
      if (hold.client !== client) continue;
      hold.end();
      this.#holds.delete(id);
    }
  }

  #find(name: string, owner: string): Hold {
    const hold = this.#holds.get(`${name} ${owner}`);
    if (hold === undefined) throw new DefiniteError("mismatch", "its client was closed");
    return hold;
  }
}

/** One call of `withLock`. */
class Hold {
  readonly client: DatabaseClient;
  readonly #leaseMs: number;
  readonly #time: Time;
  /** The library's signal that the lock is lost. It is null until the work begins. */
  #lost: LossSignal | null = null;
  /** Why the holder no longer relies on the lock, although it was not notified. */
  #doubt: string | null = null;
  #returned: Promise<unknown> = Promise.resolve();
  /** When the event loop was last seen running. */
  #tickMs: number;
  /** When the workload last used the lock. */
  #checkedMs = Number.POSITIVE_INFINITY;
  #cancelTick = (): void => undefined;
  #endWork = (): void => undefined;

  constructor(client: DatabaseClient, leaseMs: number, time: Time) {
    this.client = client;
    this.#leaseMs = leaseMs;
    this.#time = time;
    this.#tickMs = time.nowMs();
    this.#tick();
  }

  begin(name: string, options: LeaseOptions): Promise<number | null> {
    const workEnded = new Promise<void>((resolve) => {
      this.#endWork = resolve;
    });
    return new Promise((resolve, reject) => {
      const work = (lost: LossSignal, token: unknown = null): Promise<void> => {
        this.#checkedMs = this.#time.nowMs();
        // Without a signal, a correct library would be accused.
        if (typeof lost?.aborted !== "boolean") {
          reject(new Error("withLock passed no signal to its work"));
        } else if (lost.aborted) {
          reject(new DefiniteError("mismatch", "the lock was lost before the work began"));
        }

        this.#lost = lost;

        // A library that calls `work` directly may pass an object of its own in place of a token.
        if (typeof token === "object") {
          resolve(null);
        } else if (typeof token === "number") {
          resolve(token);
        } else {
          const type = typeof token;
          reject(new Error(`invalid fencing token from withLock: a ${type} (expected a number)`));
        }
        return workEnded;
      };

      const refuse = (why: string): void => {
        this.#doubt ??= `withLock has returned: ${why}`;
        reject(new DefiniteError("mismatch", why));
      };
      this.#returned = Promise.resolve(this.client.withLock!(name, work, options));
      this.#returned.then(
        () => refuse("the lock is held"),
        (error: unknown) => refuse(errorMessage(error)),
      );
    });
  }

  /** Says why the holder may no longer rely on the lock, or returns null if it may. */
  findDoubt(): string | null {
    this.#measureStall();
    this.#checkedMs = this.#time.nowMs();
    return this.#lost?.aborted === true ? "the library said that the lock is lost" : this.#doubt;
  }

  async release(): Promise<void> {
    const doubt = this.findDoubt();
    this.end();
    await this.#returned.catch((error: unknown) => {
      throw doubt === null ? error : new DefiniteError("mismatch", errorMessage(error));
    });
  }

  end(): void {
    this.#doubt ??= "its work has ended";
    this.#cancelTick();
    this.#endWork();
  }

  #tick(): void {
    this.#measureStall();
    // After the last trial nobody releases the lock, so an unused hold ends after one lease.
    if (this.#tickMs - this.#checkedMs > this.#leaseMs) this.end();
    else this.#cancelTick = this.#time.after(this.#leaseMs / TICKS, () => this.#tick());
  }

  /**
   * Gives the lock up if the event loop of kvtest has stalled. The library shares that loop, so
   * during a stall it can neither renew the lock nor notify the holder.
   */
  #measureStall(): void {
    const gapMs = this.#time.nowMs() - this.#tickMs;
    this.#tickMs += gapMs;
    if (gapMs > LEASE_MARGIN * this.#leaseMs) {
      this.#doubt ??= "kvtest itself stalled, so the holder gives the lock up";
    }
  }
}
