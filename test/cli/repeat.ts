/** A store whose failure `kvtest run --like` repeats. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { runInProject } from "../run/broken-stores.js";

const STORE = join(import.meta.dirname, "../run/suite-store.mjs");
export const LIKE = ["run", "--db", "kvtest.config.yaml", "--for", "9m", "--like", "runs/latest"];

export function writeSuite(dir: string, run: object, fields: object = {}): void {
  const database = {
    name: "store",
    start: { command: "node", args: [STORE, "{name}", "{port}", "{data}", "{peers}"] },
    http: { read: { path: "/kv/{key}" }, write: { path: "/kv/{key}", body: "{value}" } },
    promises: { registers: "linearizable" },
    edgeCases: [],
    ...fields,
  };
  const suite = { database, run: { rate: 100, timeout: "1s", ...run } };
  writeFileSync(join(dir, "kvtest.config.yaml"), JSON.stringify(suite));
}

/** Measures the baseline of the latest run, however long that takes on this machine. */
export async function measure(dir: string, env: Record<string, string>): Promise<void> {
  const { output } = await runInProject(dir, LIKE, env);
  expect(output).toContain("what now Fix it, and run the same line. defect");
}
