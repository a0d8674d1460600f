/** The workload `lin-kv`: a linearizable key-value store with read, write and cas. */

import { finalReads } from "../../core/workload/final-reads.js";
import { workloads } from "../../core/workload/presets.js";
import { RequestError } from "./client.js";
import { toWireKey } from "./keys.js";
import { anyValue, replyShape } from "./reply.js";
import type { MaelstromWorkload } from "./workload.js";

const READ_OK = replyShape("read_ok", { value: anyValue("3") });

export const linKv: MaelstromWorkload = {
  check: () => ({ name: "register" }),
  main({ seed, nodes, concurrency, keyCount }) {
    // By default, two clients of each node share a key.
    const keys = keyCount ?? Math.max(1, Math.floor(concurrency / (2 * nodes.length)));
    return workloads.register({ keys, opsPerKey: 100 }).generator!({ seed, concurrency });
  },
  final: { kind: "once", reads: finalReads },
  createExecutor: () => async (op, request) => {
    const { f, value } = op;
    const key = toWireKey(op.key);

    if (f === "write") {
      await request({ type: "write", key, value }, replyShape("write_ok"));
      return value;
    }
    if (f === "cas" && Array.isArray(value)) {
      const [from = null, to = null] = value;
      await request({ type: "cas", key, from, to }, replyShape("cas_ok"));
      return value;
    }

    try {
      return (await request({ type: "read", key }, READ_OK))["value"] ?? null;
    } catch (error) {
      // A missing key counts as a successful read of null. As a failure it would hide lost writes.
      if (error instanceof RequestError && error.code === "key-does-not-exist") return null;
      throw error;
    }
  },
  isRead: ({ f }) => f === "read",
};
