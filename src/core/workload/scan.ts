/** Random transactions that scan ranges of keys, and insert and delete rows in them. */

import type { MicroOp } from "../../../checker/base/micro-op.js";
import { uniformIndex } from "../../../checker/base/random.js";
import { integer, option } from "../option.js";
import { generateStatefulOps, type Random } from "./generate-ops.js";
import { shuffle, txn, txnWorkload } from "./micro-ops.js";
import { defineWorkload } from "./workload.js";

export const scan = defineWorkload("scan", {
  operations: "transactions of range scans, inserts and deletes",
  finds: "phantoms and predicate write skew",
  options: {
    tables: option("number of groups of keys in use", integer({ min: 1, max: 1000 }), {
      default: 2,
      drawn: [null, "1", "4"],
    }),
  },
  create: ({ tables }) => ({
    ...txnWorkload("w", (seed) =>
      generateStatefulOps<readonly Table[]>({
        seed,
        state: Array.from({ length: tables }, (_, id) => ({ id, missing: null, inserted: [] })),
        op: (_, random, __, before) => {
          const after = [...before];
          const length = 1 + uniformIndex(random("length"), STEPS_MAX);
          const steps = Array.from({ length }, (_, i) =>
            drawStep(after, (label) => random(`${label} ${i}`)),
          );
          return [txn(steps), after];
        },
      }),
    ),
    scans: true,
    // The search for an order of many open scans takes too long.
    isSessionless: undefined,
    check: { name: "rw-register", consistency: ["strict-serializable"] },
  }),
});

const STEPS_MAX = 4;
/**
 * The rows of a table. Its keys and the bounds of its scans differ only in the last digit, so every
 * collation orders them alike.
 */
const ROWS = 8;

/**
 * Each row is inserted once and deleted at most once. An insert after a delete would accuse correct
 * databases: PostgreSQL's snapshot isolation sees no conflict between the two.
 */
interface Table {
  readonly id: number;
  /** The rows that are still to be inserted, in that order; null before the first. */
  readonly missing: readonly number[] | null;
  /** The rows that may be deleted, the oldest first. */
  readonly inserted: readonly number[];
}

const SCAN_SHARE = 0.5;
/** The share of deletes while a table is at least half full. All other steps are inserts. */
const DELETE_SHARE = 0.1;

/** Draws a step and records it in `tables`. A table whose rows were all inserted is replaced. */
function drawStep(tables: Table[], random: Random): MicroOp {
  const at = uniformIndex(random("table"), tables.length);
  const { id, missing, inserted } = tables[at]!;
  const keyOf = (row: number): string => `t${id}r${row}`;
  const kind = random("f");

  if (kind < SCAN_SHARE) {
    const from = uniformIndex(random("from"), ROWS / 2);
    const to = ROWS - uniformIndex(random("to"), ROWS / 2);
    return ["scan", keyOf(from), keyOf(to)];
  }

  if (kind < SCAN_SHARE + DELETE_SHARE && inserted.length >= ROWS / 2) {
    tables[at] = { id, missing, inserted: inserted.slice(1) };
    return ["delete", keyOf(inserted[0]!)];
  }

  const [row, ...rest] = missing ?? shuffle(ROWS, random);
  tables[at] =
    rest.length === 0
      ? { id: id + tables.length, missing: null, inserted: [] }
      : { id, missing: rest, inserted: [...inserted, row!] };
  return ["w", keyOf(row!), 1];
}
