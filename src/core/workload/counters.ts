/** Additions to a counter, and reads of it. */

import { uniformIndex } from "../../../checker/base/random.js";
import { generateOps } from "./generate-ops.js";
import type { Generator } from "./generator.js";
import { objectWorkload, op, unknownOperation } from "./objects.js";
import { resultAt } from "./txn.js";
import { defineWorkload, type TxnMapping } from "./workload.js";

const defineCounter = (
  name: "counter" | "pn-counter" | "eventual-counter",
  operations: string,
  finds: string,
) =>
  defineWorkload(name, {
    operations,
    finds,
    options: {},
    create: () => ({
      ...objectWorkload(counterMapping, "add", (seed) => counterOps(seed, name !== "counter")),
      needsFreshReads: name !== "eventual-counter",
    }),
  });

export const counter = defineCounter("counter", "additions, reads", "lost or duplicated additions");
export const pnCounter = defineCounter(
  "pn-counter",
  "additions and subtractions, reads",
  "lost or duplicated additions",
);
export const eventualCounter = defineCounter(
  "eventual-counter",
  "additions, final reads",
  "additions that some node never counts",
);

const AMOUNT_MAX = 5;

/** Half of the operations are additions, and half are reads. */
const counterOps = (seed: number, canSubtract: boolean): Generator =>
  generateOps(seed, (_, random) => {
    if (random("f") < 0.5) return op("read");
    const amount = 1 + uniformIndex(random("amount"), AMOUNT_MAX);
    return op("add", canSubtract && random("sign") < 0.5 ? -amount : amount);
  });

const counterMapping: TxnMapping = {
  steps: (f, value) => {
    if (f === "read") return [["r", "counter", null]];
    if (f !== "add" || typeof value !== "number") throw unknownOperation("counter", f);
    return [["add", "counter", value]];
  },
  result: (f, value, done) => (f === "read" ? (resultAt(done, 0) ?? 0) : value),
};
