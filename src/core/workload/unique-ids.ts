/** Requests for new ids. */

import { repeatOp } from "./generate-ops.js";
import type { Generator } from "./generator.js";
import { objectWorkload, op } from "./objects.js";
import { resultAt } from "./txn.js";
import { defineWorkload, type TxnMapping } from "./workload.js";

export const uniqueIds = defineWorkload("unique-ids", {
  operations: "requests for new ids",
  finds: "ids that were given out twice",
  options: {},
  create: () => ({ ...objectWorkload(idMapping, "add", idOps), readBack: undefined }),
});

const idOps = (): Generator => repeatOp(op("generate"));

const idMapping: TxnMapping = {
  steps: () => [
    ["add", "ids", 1],
    ["r", "ids", null],
  ],
  result: (_, __, done) => resultAt(done, 1),
};
