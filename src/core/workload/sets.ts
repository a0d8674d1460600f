/** Additions to a set, and reads of it. */

import type { MicroOp } from "../../../checker/base/micro-op.js";
import type { Json } from "../../../checker/history/event.js";
import { generateOps } from "./generate-ops.js";
import type { Generator } from "./generator.js";
import { objectWorkload, op, unknownOperation } from "./objects.js";
import { resultAt } from "./txn.js";
import { defineWorkload, type TxnMapping } from "./workload.js";

const defineSet = (name: "set" | "set-full" | "eventual-set", operations: string, finds: string) =>
  defineWorkload(name, {
    operations,
    finds,
    options: {},
    create: () => ({
      ...objectWorkload(setMapping, "include", setOps),
      needsFreshReads: name === "set-full",
    }),
  });

export const set = defineSet("set", "additions, a final read", "lost or unexpected elements");
export const setFull = defineSet(
  "set-full",
  "additions, reads",
  "lost and stale elements, and for how long",
);
export const eventualSet = defineSet(
  "eventual-set",
  "additions, reads",
  "elements that some node never returns",
);

/** The set is stored in parts, because every addition rewrites one part. */
const PARTS = 16;
/** Reads are rare, because each returns the whole set. */
const READ_SHARE = 0.1;

/** Adds 0, 1, 2, ... with occasional reads. */
const setOps = (seed: number): Generator =>
  generateOps(seed, (n, random) => (random("f") < READ_SHARE ? op("read") : op("add", n)));

/** So many consecutive elements share a part, so that concurrent additions conflict. */
const ELEMENTS_PER_GROUP = 4;
const partOf = (element: Json): string =>
  `set${typeof element === "number" ? Math.floor(element / ELEMENTS_PER_GROUP) % PARTS : 0}`;

const setMapping: TxnMapping = {
  steps: (f, value) => {
    if (f === "read") {
      return Array.from({ length: PARTS }, (_, i): MicroOp => ["r", `set${i}`, null]);
    }
    if (f !== "add") throw unknownOperation("set", f);
    return [["include", partOf(value), value]];
  },
  result: (f, value, done) =>
    f === "read" ? done.flatMap((_, i) => resultAt(done, i) ?? []) : value,
};
