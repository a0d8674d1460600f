/** Gates on `operated-store.mjs`, as an ordinary user. */

import { copyFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { freshDir } from "../cli/kvtest.js";
import { askKvtestAsUser } from "../cli/resident.js";

export const GATE = ["ci", "--quiet", "--fail-fast", "--jobs", "1"];

export function createProject(fields: object, run: object, bug = ""): string {
  const dir = freshDir();
  copyFileSync(join(import.meta.dirname, "operated-store.mjs"), join(dir, "store.mjs"));
  const args = ["store.mjs", "{host}", "{port}", "{data}", "{name}", "{n1.host}:{n1.port}"];
  const database = {
    name: "store",
    start: { command: "node", args, env: { BUG: bug } },
    http: { read: { path: "/kv/{key}" }, write: { path: "/kv/{key}" } },
    failover: "never",
    edgeCases: [],
    ...fields,
  };
  const suite = { database, run: { nodes: 2, rate: 100, timeout: "2s", ...run } };
  writeFileSync(join(dir, "kvtest.config.yaml"), JSON.stringify(suite));
  return dir;
}

export const runGate = (fields: object, run: object, bug = "", command = GATE) =>
  askKvtestAsUser(command, createProject(fields, run, bug));
