/** Writes of single keys, and reads of groups of keys: the workloads long-fork and causal-reverse. */

import type { WorkloadDefinition } from "./definition.js";
import { generateStatefulOps } from "./generate-ops.js";
import type { Generator } from "./generator.js";
import { readOf, shuffle, txn, txnWorkload } from "./micro-ops.js";
import { emptyGenerator } from "./step.js";

export interface GroupOptions {
  /** Number of keys per read. */
  readonly groupSize: number;
}

const defineGroups = (
  groupSize: string,
): Pick<WorkloadDefinition<GroupOptions>, "operations" | "options" | "create"> => ({
  operations: "single writes, reads of several keys",
  options: { groupSize: { kind: "integer", min: 2, max: 1000, default: groupSize, help: "keys per read" } },
  // Their anomalies are visible only during writes, so final reads would add nothing.
  create: (options, { seed }) => txnWorkload(groupOps(options, seed), () => emptyGenerator),
});

export const GROUP_WORKLOADS: Record<"long-fork" | "causal-reverse", WorkloadDefinition<GroupOptions>> = {
  "long-fork": {
    ...defineGroups("4"),
    finds: "writes seen in different orders (long fork)",
    property: "Long fork",
    violation: "long fork",
  },
  "causal-reverse": {
    ...defineGroups("10"),
    finds: "a later write seen without an earlier one",
    property: "Causal order",
    violation: "write visible before its cause",
    requiredIsolation: "strong-snapshot-isolation",
  },
};

/** This share of the reads is of the group that is being written, the others are of the previous group. */
const CURRENT_GROUP_READS = 0.8;

/** Writes keys g0-0, g0-1, ... once each, in this order. A read is of all keys of a group, in random order. */
const groupOps = ({ groupSize }: GroupOptions, seed: number): Generator =>
  generateStatefulOps<number>({
    seed,
    state: 0,
    op: (_, random, __, written) => {
      if (random("f") < 0.4) {
        const key = `g${Math.floor(written / groupSize)}-${written % groupSize}`;
        return [txn([["w", key, 1]]), written + 1];
      }
      const current = Math.floor(Math.max(0, written - 1) / groupSize);
      const group = random("group") < CURRENT_GROUP_READS ? current : Math.max(0, current - 1);
      const keys = shuffle(groupSize, random).map((i) => readOf(`g${group}-${i}`));
      return [txn(keys), written];
    },
  });
