/** The client programs of the guide. */

import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { expect, test } from "vitest";
import { EDGE_CASE_NAMES } from "../../checker/edge-cases.js";
import { freshDir, repoRoot } from "../cli/kvtest.js";
import { askKvtest } from "../cli/resident.js";
import { repeatIfBusy } from "../support/repeat-if-busy.js";

test.each([
  ["python3 client.py {host} {port}", "true"],
  ["./client {host}:{port}", "go build client.go"],
])("%s carries every edge case, outlives a crash, and shows a cut value", async (client, build) => {
  const dir = freshDir();
  const read = (file: string) => readFileSync(join(dir, file), "utf8");
  cpSync(join(repoRoot, "src/docs/examples/store"), dir, { recursive: true });
  await execa("sh", ["-c", build], { cwd: dir });
  const start = "node store.mjs {host} {port} {data} {name}";
  const init = await askKvtest(["init", "--nodes", "1", "--start", start, "--client", client], dir);
  expect(init.exitCode, init.stderr).toBe(0);

  const crash = [
    "run",
    "--concurrency",
    "3",
    "--time-limit",
    "2",
    "--faults",
    "at 0.5s kill n1 for 0.5s",
  ];
  const correct = await repeatIfBusy(async () => askKvtest(crash, dir));
  expect(correct.exitCode, correct.stdout + correct.stderr).toBe(0);
  expect(read("runs/latest/history.jsonl")).toContain(JSON.stringify(EDGE_CASE_NAMES));

  writeFileSync(
    join(dir, "store.mjs"),
    read("store.mjs").replace("entry.value", "$&.slice(0, 255)"),
  );
  const { stdout } = await askKvtest(["run", "--operations", "20"], dir);
  expect(stdout).toMatch(/^INVALID .* data came back changed/);
});
