/** The workload `echo`: a node returns what it gets. */

import { uniformIndex } from "../../../checker/base/random.js";
import { generateOps } from "../../core/workload/generate-ops.js";
import { anyValue, replyShape } from "./reply.js";
import type { MaelstromWorkload } from "./workload.js";

const ECHO_OK = replyShape("echo_ok", { echo: anyValue('"Please echo 17"') });

export const echo: MaelstromWorkload = {
  check: () => ({ name: "echo" }),
  main: ({ seed }) =>
    generateOps(seed, (_, random) => ({
      f: "echo",
      key: null,
      value: `Please echo ${uniformIndex(random("number"), 128)}`,
    })),
  final: { kind: "none" },
  createExecutor:
    () =>
    async ({ value }, request) =>
      (await request({ type: "echo", echo: value }, ECHO_OK))["echo"] ?? null,
  isRead: () => true,
};
