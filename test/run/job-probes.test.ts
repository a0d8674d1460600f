/** The probes of a test of jobs are reads and writes of keys. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { createLyingStore } from "./lying-store.js";
import { runService } from "./virtual-service.js";

test("a store for jobs that has keys too serves all probes of the baseline", async () => {
  const { dir } = await runService(createLyingStore(null), {
    workload: "jobs",
    timeLimit: "1",
    rate: "20",
  });
  const [, baseline] = readFileSync(join(dir, "history.jsonl"), "utf8").split("\n");
  expect(JSON.parse(baseline!).value).toMatchObject({ services: { length: 2 }, failed: [] });
});
