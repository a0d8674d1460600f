/** Transactions and actions that are written as commands of Redis, on a real Redis. */

import { expect, test } from "vitest";
import { askKvtest } from "../../cli/resident.js";
import { project } from "../../cli/suite-project.js";
import { missingFor } from "./installed.js";

const hasRedis = !missingFor("redis");

const createProject = (transaction: string, action: string): string =>
  project(`
database:
  name: redis
  start: { command: redis-server, args: [--port, "{port}", --dir, "{data}", --protected-mode, "no"] }
  redis:
    read: { send: "GET {key}" }
    write: { send: "SET {key} {value}", ok: [OK] }
    append: { send: "RPUSH {key} {value}" }
    readList: { send: "LRANGE {key} 0 -1" }
    transaction: ${transaction}
  edgeCases: []
  actions: { save: { redis: "${action}", to: any } }
run: { nodes: 1, rate: 200, time-limit: 1s, workload: list-append }`);

test.runIf(hasRedis).each([
  ["{ begin: MULTI, commit: EXEC }", "ECHO {name}", 0, /VALID/],
  ["{ begin: MULTI, commit: EXEC }", "SAFE", 2, /unknown\s+command/],
  ["{ begin: MULTI, commit: DISCARD }", "SAVE", 254, /yaml:10: redis.transaction: .*2 results/],
])("the transaction %s and the action %s exit with %i", async (transaction, action, code, says) => {
  const args = ["run", "--faults", "at 0s action save n1 for 500ms"];
  const { exitCode, stdout, stderr } = await askKvtest(args, createProject(transaction, action));
  expect([exitCode, stdout + stderr]).toEqual([code, expect.stringMatching(says)]);
});
