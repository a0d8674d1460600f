/**
 * The workloads `g-counter` and `pn-counter`: every node must eventually return the sum of all
 * additions.
 */

import { uniformIndex } from "../../../checker/base/random.js";
import { generateOps } from "../../core/workload/generate-ops.js";
import { type Field, replyShape } from "./reply.js";
import type { FinalPhase, MaelstromWorkload } from "./workload.js";

const READ = { f: "read", key: null, value: null };

const final: FinalPhase = {
  kind: "until-converged",
  read: () => READ,
  hasConverged: (results, { acknowledged, unknown }) => {
    const sum = acknowledged.reduce<number>((total, delta) => total + Number(delta), 0);
    return results.every((result) => result === results[0] && (unknown > 0 || result === sum));
  },
};

/**
 * The value of a counter. `parseExactJson` turns integers beyond 2^53 into strings, and a faulty
 * counter that adds up its own copies reaches such values quickly.
 */
const SUM: Field = {
  accepts: (value) =>
    Number.isInteger(value) || (typeof value === "string" && /^-?\d+$/.test(value)),
  example: "42",
};
const READ_OK = replyShape("read_ok", { value: SUM });

const DELTA_MAX = 4;

/** Half of the operations add a number from `min` to `DELTA_MAX`, and half are reads. */
const createCounter = (min: number): MaelstromWorkload => ({
  check: () => ({ name: "eventual-counter" }),
  main: ({ seed }) =>
    generateOps(seed, (_, random) =>
      random("f") < 0.5
        ? { f: "add", key: null, value: min + uniformIndex(random("delta"), DELTA_MAX + 1 - min) }
        : READ,
    ),
  final,
  createExecutor:
    () =>
    async ({ f, value }, request) => {
      if (f === "read") return (await request({ type: "read" }, READ_OK))["value"]!;
      await request({ type: "add", delta: value }, replyShape("add_ok"));
      return value;
    },
  isRead: ({ f }) => f === "read",
});

export const gCounter = createCounter(0);
export const pnCounter = createCounter(-5);
