/** The workload `unique-ids`: nodes generate ids, none of them twice. */

import { workloads } from "../../core/workload/presets.js";
import { anyValue, replyShape } from "./reply.js";
import type { MaelstromWorkload } from "./workload.js";

const GENERATE_OK = replyShape("generate_ok", { id: anyValue('"n1-42"') });

export const uniqueIds: MaelstromWorkload = {
  check: () => ({ name: "unique-ids" }),
  main: (parameters) => workloads.uniqueIds().generator!(parameters),
  final: { kind: "none" },
  createExecutor: () => async (_, request) =>
    (await request({ type: "generate" }, GENERATE_OK))["id"] ?? null,
  isRead: () => false,
};
