/**
 * Writes of single keys, and reads of groups of keys: the workloads long-fork and causal-reverse.
 */

import { integer, option } from "../option.js";
import { generateStatefulOps } from "./generate-ops.js";
import type { Generator } from "./generator.js";
import { readOf, shuffle, txn, txnWorkload } from "./micro-ops.js";
import { defineWorkload, type WorkloadParts } from "./workload.js";

/** Returns what the definitions of both workloads share. `size` is the default size of a group. */
const describeGroups = (size: number) => ({
  operations: "single writes, reads of several keys",
  options: {
    groupSize: option("keys per read", integer({ min: 2, max: 1000 }), { default: size }),
  },
});

// The anomalies of these workloads are visible only during writes, so final reads add nothing.
const createGroups = (size: number): WorkloadParts => ({
  ...txnWorkload("w", (seed) => groupOps(size, seed)),
  readBack: undefined,
});

export const longFork = defineWorkload("long-fork", {
  ...describeGroups(4),
  finds: "writes seen in different orders (long fork)",
  create: ({ groupSize }) => createGroups(groupSize),
});

export const causalReverse = defineWorkload("causal-reverse", {
  ...describeGroups(10),
  finds: "a later write seen without an earlier one",
  create: ({ groupSize }) => ({
    ...createGroups(groupSize),
    requiredIsolation: "strong-snapshot-isolation",
  }),
});

/**
 * This share of the reads is of the group that is being written, the others are of the previous
 * group.
 */
const CURRENT_GROUP_READS = 0.8;
/** Reads are the majority, because an anomaly shows only in reads that overlap with a write. */
const WRITE_SHARE = 0.4;

/**
 * Writes keys g0-0, g0-1, ... once each, in this order. A read is of all keys of a group, in random
 * order.
 */
const groupOps = (groupSize: number, seed: number): Generator =>
  generateStatefulOps<number>({
    seed,
    state: 0,
    op: (_, random, __, written) => {
      if (random("f") < WRITE_SHARE) {
        const key = `g${Math.floor(written / groupSize)}-${written % groupSize}`;
        return [txn([["w", key, 1]]), written + 1];
      }

      const current = Math.floor(Math.max(0, written - 1) / groupSize);
      const group = random("group") < CURRENT_GROUP_READS ? current : Math.max(0, current - 1);
      const keys = shuffle(groupSize, random).map((i) => readOf(`g${group}-${i}`));
      return [txn(keys), written];
    },
  });
