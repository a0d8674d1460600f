/** Clients that compete for locks with leases. */

import { uniformIndex } from "../../../checker/base/random.js";
import { choice, duration, ON_OFF, option } from "../option.js";
import { retryUntilOk } from "./final-reads.js";
import { generateObservingOps, type Op, type Random } from "./generate-ops.js";
import type { Generator } from "./generator.js";
import { inSequence } from "./sequence.js";
import { eachThread } from "./threads.js";
import { type Turn, type TurnContext, takeTurns } from "./turns.js";
import { defineWorkload } from "./workload.js";

/** The value of `acquire` and `renew`. Those of `check-lock` and `release` have only the owner. */
export type LockRequest = {
  readonly owner: number;
  readonly leaseMs: number;
  readonly fencing: boolean;
};

const LOCKS = ["lock0", "lock1", "lock2", "lock3"];
/**
 * Share of the holders that never release their lock, as if they had crashed. They test the length
 * of the lease.
 */
const ABANDON_SHARE = 0.02;
/**
 * The probability that a holder reads again after a read. Locks are then held most of the time, so
 * that a fault is likely to hit a holder.
 */
const READ_AGAIN_SHARE = 0.75;
/**
 * The share of reads among the operations of a client without a lock. A replica that grants no
 * locks has no other way to show that it serves.
 */
const IDLE_READ_SHARE = 0.05;

/** The length is limited because the final phase must outlast a lease. */
export const LEASE = option("length of a lease", duration({ min: 10, max: 5000 }, "ms"), {
  default: 2000,
});
/**
 * The timeout of a client, in leases. Clients wait through a whole fault, because a reply that
 * comes after its lease is among the things to test.
 */
export const TIMEOUT_LEASES = 6;
/** The wait before the next attempt after an error, as from a node that refuses connections. */
export const FAILED_WAIT_MS = 20;

/** The methods that a client needs for each kind of renewal. */
const METHODS = {
  off: ["acquireLock", "releaseLock", "read"],
  manual: ["acquireLock", "renewLock", "releaseLock"],
  automatic: ["withLock"],
};

export const lock = defineWorkload("lock", {
  operations: "acquire, renew and release of locks with leases",
  finds: "two holders, fencing tokens out of order",
  options: {
    lease: LEASE,
    renewal: option(
      "who renews a lease: nobody, the holder, or its library (default: as the client can)",
      choice(["off", "manual", "automatic"]),
    ),
    fencing: option(
      "off: holders rely on the lock until they release it, which no lease can promise",
      ON_OFF,
    ),
  },
  fitTo: (methods) => {
    if (methods.includes("withLock")) return { renewal: "automatic" as const };
    return methods.includes("renewLock") ? { renewal: "manual" as const } : {};
  },
  create({ lease: leaseMs, fencing = true, renewal = "off" }) {
    const isAutomatic = renewal === "automatic";
    const request = { leaseMs, fencing, ...(isAutomatic && { renewal }) };
    const acquire = (key: string, owner: number): Op => ({
      f: "acquire",
      key,
      value: { owner, ...request },
    });

    const locks = renewal === "off" ? LOCKS : [KEPT, BUSY];
    // Every lock must become free again. Only the first thread asks, because the others may be on
    // replicas.
    const final = (thread: number): Generator =>
      inSequence(thread === 0 ? locks.map((key) => retryUntilOk(acquire(key, -1))) : []);

    return {
      methods: METHODS[renewal],
      needsExpect: !fencing,
      ...(renewal !== "off" && { leaseMs, timeoutMs: TIMEOUT_LEASES * leaseMs }),
      generator: (parameters) =>
        renewal === "off"
          ? lockOps(parameters.seed, parameters.concurrency, acquire)
          : takeTurns<number>(parameters, (context) =>
              planTurn(context, { leaseMs, isAutomatic, acquire }),
            ),
      final: () => eachThread(final),
      keysOf: () => [],
    };
  },
});

/** With renewal, one lock is held for many leases, and the other changes hands all the time. */
const KEPT = "lock0";
const BUSY = "lock1";

/**
 * The role of each thread: the locks that it asks for, and its longest rest in leases. So a fault
 * of the first client hits a holder, one of the second hits a request, and the third soon finds a
 * lock that has run out. All others have the last role: when a stalled node blocks every request,
 * they are still free to ask after the lease.
 */
const ROLES = [
  { locks: [KEPT], rest: 0.02 },
  { locks: [BUSY], rest: 0.05 },
  { locks: [KEPT, BUSY], rest: 0.1 },
  { locks: [KEPT, BUSY], rest: 4 },
];

/** How often per lease a holder asks whether it was notified of a loss. */
const CHECKS_PER_LEASE = 20;

interface Renewing {
  readonly leaseMs: number;
  readonly isAutomatic: boolean;
  readonly acquire: (key: string, owner: number) => Op;
}

/** The next turn of a client. The memory of a holder is how much longer its work takes, ms. */
function planTurn(context: TurnContext<number>, renewing: Renewing): Turn<number> {
  const holderTurn = planHolderTurn(context, renewing);
  if (holderTurn !== null) return holderTurn;

  const { thread, id, random, last } = context;
  const { leaseMs, acquire } = renewing;
  const { locks, rest } = ROLES[Math.min(thread, ROLES.length - 1)]!;
  // The first client gets its lock before the others ask.
  const headStart = last === null && thread > 1 ? 0.1 : 0;
  const afterMs = leaseMs * (rest * random("rest") + headStart);
  return {
    op: acquire(locks[uniformIndex(random("lock"), locks.length)]!, id),
    afterMs,
    memory: 0,
  };
}

/** The next turn of a client that has a lock. Null if it has none, or abandons it. */
function planHolderTurn(
  { thread, random, last }: TurnContext<number>,
  { leaseMs, isAutomatic }: Renewing,
): Turn<number> | null {
  if (last === null || last.op.f === "release" || last.done.type === "info") return null;

  const { f, key, value } = last.op;
  // The value is one that this file generated.
  const { owner } = value as LockRequest;
  const release = { f: "release", key, value: { owner } };
  if (last.done.type !== "ok") {
    return f === "acquire" ? null : { op: release, afterMs: 0, memory: 0 };
  }

  // A lock that came late may have run out, which shows only if its holder stays for a while.
  let workLeases: [least: number, most: number];
  if (key === KEPT && thread === 0) workLeases = [5, 20];
  else if (key === KEPT || last.tookMs > leaseMs / 2) workLeases = [1, 3];
  else workLeases = [0, 0.05];
  const [least, most] = workLeases;
  const leftMs =
    f === "acquire" ? leaseMs * (least + (most - least) * random("work")) : last.memory;

  if (isAutomatic) {
    const afterMs = Math.min(leftMs, leaseMs / CHECKS_PER_LEASE);
    const op = leftMs > afterMs ? { ...release, f: "check-lock" } : release;
    return { op, afterMs, memory: leftMs - afterMs };
  }

  const step = planLease(leftMs, { leaseMs, random, renews: true });
  if (step === null) return null;
  return { ...step, op: step.isLast ? release : { f: "renew", key, value: { owner, leaseMs } } };
}

/**
 * Share of the steps of a holder that come after its lease, when the lock or job may be another's.
 */
const LATE_SHARE = 0.03;
/** A holder renews early enough that one renewal may fail. */
const RENEWALS_PER_LEASE = 3;

/**
 * Plans when a holder with work for `leftMs` renews its lease next, or ends it (`isLast`). Returns
 * null if it never does, as if it had crashed.
 */
export function planLease(
  leftMs: number,
  {
    leaseMs,
    random,
    renews,
  }: { readonly leaseMs: number; readonly random: Random; readonly renews: boolean },
): (Omit<Turn<number>, "op"> & { readonly isLast: boolean }) | null {
  const renewalMs = leaseMs / RENEWALS_PER_LEASE;
  const isLast = !renews || leftMs <= renewalMs;
  if (isLast && random("abandon") < ABANDON_SHARE) return null;

  let afterMs: number;
  if (random("late") < LATE_SHARE) afterMs = leaseMs * (1 + random("by") / 2);
  else if (isLast) afterMs = leftMs;
  else afterMs = renewalMs;

  return { afterMs, isLast, memory: Math.max(0, leftMs - afterMs) };
}

/** A thread's latest attempt to get a lock. */
interface LockCycle {
  readonly key: string;
  readonly owner: number;
  readonly next: "acquire" | "read" | "release";
}

/**
 * A holder's work is a few reads, the last of which must succeed. So a fault that stalls a node
 * also stalls the holders on it.
 */
const lockOps = (
  seed: number,
  concurrency: number,
  acquire: (key: string, owner: number) => Op,
): Generator =>
  generateObservingOps<readonly LockCycle[]>({
    seed,
    state: Array.from({ length: concurrency }, () => ({ key: "", owner: 0, next: "acquire" })),
    op(n, random, thread, attempts) {
      const { key, owner, next } = attempts[thread]!;
      const readsAgain = next === "release" && random("again") < READ_AGAIN_SHARE;
      if (next === "read" || readsAgain) return { f: "read", key: `${key}data` };
      if (next === "release" && random("abandon") >= ABANDON_SHARE) {
        return { f: "release", key, value: { owner } };
      }

      const wanted = LOCKS[uniformIndex(random("lock"), LOCKS.length)]!;
      return next === "acquire" && random("f") < IDLE_READ_SHARE
        ? { f: "read", key: `${wanted}data` }
        : acquire(wanted, n);
    },
    observe(attempts, { f, type, key, value, process }) {
      const thread = process % concurrency;
      if (type === "invoke" && f !== "read") {
        // The value is one that this file generated.
        const { owner } = value as LockRequest;
        return attempts.with(thread, { key: key!, owner, next: "acquire" });
      }

      const attempt = attempts[thread]!;
      const holdsLock = f === "acquire" ? type === "ok" : attempt.next !== "acquire";
      if (!holdsLock) return attempts;
      return attempts.with(thread, {
        ...attempt,
        next: f === "read" && type === "ok" ? "release" : "read",
      });
    },
  });
