/** The workloads `broadcast` and `g-set`: every element must eventually reach every node. */

import { generateStatefulOps } from "../../core/workload/generate-ops.js";
import type { Generator } from "../../core/workload/generator.js";
import { LIST, replyShape } from "./reply.js";
import { createTopology } from "./topology.js";
import type { FinalPhase, MaelstromWorkload } from "./workload.js";

const READ = { f: "read", key: null, value: null };

/** Half of the operations add 0, 1, 2, ..., and half are reads. */
const setOps = (seed: number, add: "broadcast" | "add"): Generator =>
  generateStatefulOps({
    seed,
    state: 0,
    op: (_, random, __, next) =>
      random("f") < 0.5 ? [{ f: add, key: null, value: next }, next + 1] : [READ, next],
  });

const final: FinalPhase = {
  kind: "until-converged",
  read: () => READ,
  hasConverged: (results, { acknowledged }) => {
    const sets = results.map((result) => new Set(Array.isArray(result) ? result : []));
    return sets.every(
      (set) => set.size === sets[0]?.size && acknowledged.every((element) => set.has(element)),
    );
  },
};

const BROADCAST_READ_OK = replyShape("read_ok", { messages: LIST });

export const broadcast: MaelstromWorkload = {
  check: () => ({ name: "eventual-set" }),
  main: ({ seed }) => setOps(seed, "broadcast"),
  final,
  createExecutor:
    () =>
    async ({ f, value }, request) => {
      if (f === "read") {
        return (await request({ type: "read" }, BROADCAST_READ_OK))["messages"] ?? null;
      }
      await request({ type: "broadcast", message: value }, replyShape("broadcast_ok"));
      return value;
    },
  isRead: ({ f }) => f === "read",
  setup: ({ topology, nodes }) => [
    { type: "topology", topology: createTopology(topology, nodes) },
    replyShape("topology_ok"),
  ],
};

const SET_READ_OK = replyShape("read_ok", { value: LIST });

export const gSet: MaelstromWorkload = {
  check: () => ({ name: "eventual-set" }),
  main: ({ seed }) => setOps(seed, "add"),
  final,
  createExecutor:
    () =>
    async ({ f, value }, request) => {
      if (f === "read") return (await request({ type: "read" }, SET_READ_OK))["value"] ?? null;
      await request({ type: "add", element: value }, replyShape("add_ok"));
      return value;
    },
  isRead: ({ f }) => f === "read",
};
