/** Clients that compete for locks with leases. */

import { uniformIndex } from "../../checker/base/random.js";
import { option, integer, ON_OFF } from "../option.js";
import { retryUntilOk } from "./final-reads.js";
import { generateObservingOps, type Op } from "./generate-ops.js";
import type { Generator } from "./generator.js";
import { inSequence } from "./sequence.js";
import { eachThread } from "./threads.js";
import { defineWorkload } from "./workload.js";

/** The value of `acquire`. That of `release` has only the owner. */
export type LockRequest = { readonly owner: number; readonly leaseMs: number; readonly fencing: boolean };

const LOCKS = ["lock0", "lock1", "lock2", "lock3"];
/** Share of the holders that never release their lock, as if they had crashed. They test the length of the lease. */
const ABANDON_SHARE = 0.02;
/** After each read. Locks are then held most of the time, so that a fault is likely to hit a holder. */
const READ_AGAIN_SHARE = 0.75;
/** Reads without a lock. A replica that grants no locks has no other way to show that it serves. */
const IDLE_READ_SHARE = 0.05;

export const lock = defineWorkload("lock", {
  operations: "acquire and release of locks with leases",
  finds: "two holders, fencing tokens out of order",
  options: {
    // The final phase must outlast a lease.
    lease: option("length of a lease, ms", integer({ min: 10, max: 5000 }), { default: 2000 }),
    fencing: option("off: holders rely on the lock until they release it, which no lease can promise", ON_OFF),
  },
  create({ lease: leaseMs, fencing = true }) {
    const acquire = (key: string, owner: number): Op => ({ f: "acquire", key, value: { owner, leaseMs, fencing } });
    // Every lock must become free again. Only the first thread asks, because the others may be on replicas.
    const final = (thread: number): Generator =>
      inSequence(thread === 0 ? LOCKS.map((key) => retryUntilOk(acquire(key, -1))) : []);
    return {
      methods: ["acquireLock", "releaseLock", "read"],
      needsExpect: !fencing,
      generator: ({ seed, concurrency }) => lockOps(seed, concurrency, acquire),
      final: () => eachThread(final),
      keysOf: () => [],
    };
  },
});

/** A thread's latest attempt to get a lock. */
interface Attempt {
  readonly key: string;
  readonly owner: number;
  readonly next: "acquire" | "read" | "release";
}

/** A holder's work is a few reads, the last of which must succeed. So a fault that stalls a node also stalls the holders on it. */
const lockOps = (seed: number, concurrency: number, acquire: (key: string, owner: number) => Op): Generator =>
  generateObservingOps<readonly Attempt[]>({
    seed,
    state: Array.from({ length: concurrency }, () => ({ key: "", owner: 0, next: "acquire" })),
    op(n, random, thread, attempts) {
      const { key, owner, next } = attempts[thread]!;
      if (next === "read" || (next === "release" && random("again") < READ_AGAIN_SHARE))
        return { f: "read", key: `${key}data` };
      if (next === "release" && random("abandon") >= ABANDON_SHARE) return { f: "release", key, value: { owner } };
      const wanted = LOCKS[uniformIndex(random("lock"), LOCKS.length)]!;
      return next === "acquire" && random("f") < IDLE_READ_SHARE
        ? { f: "read", key: `${wanted}data` }
        : acquire(wanted, n);
    },
    observe(attempts, { f, type, key, value, process }) {
      const thread = process % concurrency;
      if (type === "invoke" && f !== "read")
        // Generated above.
        return attempts.with(thread, { key: key!, owner: (value as LockRequest).owner, next: "acquire" });
      const attempt = attempts[thread]!;
      if (f === "acquire" ? type !== "ok" : attempt.next === "acquire") return attempts;
      return attempts.with(thread, { ...attempt, next: f === "read" && type === "ok" ? "release" : "read" });
    },
  });
