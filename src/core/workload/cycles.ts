/** Random transactions of reads and writes (rw-register) or appends to lists (list-append). */

import type { MicroOp } from "../../../checker/base/micro-op.js";
import { uniformIndex, zipf } from "../../../checker/base/random.js";
import { choice, integer, option, spell, type Values } from "../option.js";
import { generateStatefulOps } from "./generate-ops.js";
import type { Generator } from "./generator.js";
import { finalTxnReads, readOf, txn, txnWorkload } from "./micro-ops.js";
import { defineWorkload } from "./workload.js";

const LENGTH = integer({ min: 1, max: 1000 });

const OPTIONS = {
  keyCount: option(
    "number of keys in use (default: 10; 3 if uniform)",
    integer({ min: 1, max: 100_000 }),
    {
      drawn: [null, "2", "4", "8"],
    },
  ),
  keyDist: option("how often each key is used", choice(["exponential", "uniform", "zipf"]), {
    default: "exponential",
    drawn: [null, "uniform", "uniform", "zipf"],
  }),
  minTxnLength: option("minimum operations per transaction", LENGTH, {
    default: 1,
    drawn: [null, "2"],
  }),
  maxTxnLength: option("maximum operations per transaction (default: 4)", LENGTH, {
    drawn: [null, null, "2", "8"],
  }),
  maxWritesPerKey: option(
    "replace a key after this many writes",
    integer({ min: 1, max: 1_000_000 }),
    {
      default: 256,
      drawn: ["2", "4", "8", "32", null],
    },
  ),
};

/** The options, with the defaults that depend on other options. */
type CycleOptions = Values<typeof OPTIONS> & {
  readonly keyCount: number;
  readonly maxTxnLength: number;
};

const defineCycles = (name: "list-append" | "rw-register", operations: string, finds: string) =>
  defineWorkload(name, {
    operations,
    finds,
    options: OPTIONS,
    findProblems: ({ minTxnLength: min, maxTxnLength: max = min }) =>
      min > max
        ? [
            `${spell("set")} workload.min-txn-length=${min} is more than workload.max-txn-length=${max}`,
          ]
        : [],
    create(given) {
      // Like Elle, the workload uses fewer keys when all are equally likely.
      const {
        keyCount = given.keyDist === "uniform" ? 3 : 10,
        maxTxnLength = Math.max(4, given.minTxnLength),
      } = given;
      return {
        ...txnWorkload(name === "list-append" ? "append" : "w", (seed) =>
          cycleOps(name === "list-append", { ...given, keyCount, maxTxnLength }, seed),
        ),
        // The client may have no longer transactions, so the read-back has none either.
        ...(maxTxnLength === 1 && {
          readBack: (keys, { concurrency }) => finalTxnReads(keys, concurrency, 1),
        }),
        check: { name, consistency: ["strict-serializable"] },
      };
    },
  });

export const listAppend = defineCycles(
  "list-append",
  "transactions of reads and appends",
  "isolation anomalies, such as write skew (G2)",
);
export const rwRegister = defineCycles(
  "rw-register",
  "transactions of reads and writes",
  "isolation anomalies, with less information than lists",
);

interface KeyPool {
  /** The keys in use, by number, and how often each was written. */
  readonly slots: readonly { readonly key: number; readonly writes: number }[];
  /** Number of the next fresh key. */
  readonly next: number;
}

/**
 * Each step is a read or a write with equal probability; the n-th write of a key writes n. Keys are
 * k0, k1, ...
 */
function cycleOps(isList: boolean, config: CycleOptions, seed: number): Generator {
  const slotOf = slotDistribution(config);
  const span = config.maxTxnLength - config.minTxnLength + 1;
  return generateStatefulOps<KeyPool>({
    seed,
    state: {
      slots: Array.from({ length: config.keyCount }, (_, key) => ({ key, writes: 0 })),
      next: config.keyCount,
    },
    op: (_, random, __, pool) => {
      const length = config.minTxnLength + uniformIndex(random("length"), span);
      const steps: MicroOp[] = [];
      let { slots, next } = pool;
      for (let i = 0; i < length; i++) {
        const at = slotOf(random(`key ${i}`));
        const slot = slots[at]!;
        const key = `k${slot.key}`;
        if (random(`f ${i}`) < 0.5) {
          steps.push(readOf(key));
          continue;
        }

        const writes = slot.writes + 1;
        steps.push(isList ? ["append", key, writes] : ["w", key, writes]);
        const isFull = writes >= config.maxWritesPerKey;
        slots = slots.with(at, isFull ? { key: next, writes: 0 } : { key: slot.key, writes });
        if (isFull) next++;
      }
      return [txn(steps), { slots, next }];
    },
  });
}

/**
 * Returns a function that maps a uniform draw to a slot. Slot i has a probability proportional to
 * 2^-i (exponential), to 1 (uniform), or to 1 / (i + 1) (zipf).
 */
function slotDistribution({ keyDist, keyCount }: CycleOptions): (u: number) => number {
  if (keyDist === "uniform") return (u) => uniformIndex(u, keyCount);
  if (keyDist === "zipf") return zipf(keyCount, 1);

  // -log2(1 - u) is at least i with probability 2^-i. `total` cuts off the slots that do not exist.
  const total = 1 - 2 ** -keyCount;
  return (u) => Math.min(keyCount - 1, Math.floor(-Math.log2(1 - u * total)));
}
