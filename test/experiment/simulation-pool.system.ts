import { execFileSync, spawn } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { parseRunFlags } from "../../src/config/flags.js";
import { SimulationPool } from "../../src/experiment/simulation-pool.js";
import { drawFaultSchedule } from "../../src/spec/fault-schedule.js";
import { listProcesses, repoRoot, until } from "../cli/kvtest.js";

let label: string;
beforeEach(() => {
  label = mkdtempSync(join(tmpdir(), "kvtest-pool-"));
});
afterEach(() => rmSync(label, { recursive: true }));

function job(seed: number, timeLimit = "1") {
  const parsed = parseRunFlags(
    { simulate: true, readFrom: "any", writeQuorum: "0", timeLimit, nemesis: "partition" },
    seed,
  );
  if (!parsed.ok) throw new Error(parsed.problems.join("; "));
  const schedule = drawFaultSchedule(parsed.value);
  if (!schedule.ok) throw new Error(schedule.problems.join("; "));
  return { test: parsed.value, schedule: schedule.value, allowVacuous: true, evaluation: "outcome" } as const;
}

/** The process ids of the workers, without the guardian. */
const listWorkers = (): readonly number[] =>
  listProcesses(label)
    .filter((line) => line.includes("simulation-worker"))
    .map((line) => Number(line.trim().split(" ")[0]));

test("a seed gives the same result regardless of earlier runs of the worker", async () => {
  const pool = new SimulationPool(1, label);
  try {
    const results = [];
    for (const seed of [1, 2, 1]) results.push(await pool.simulate(job(seed, "4")));
    const [first, other, again] = results.map((reply) => (reply.kind === "done" ? reply.result : reply));
    expect(first).toMatchObject({ status: "invalid", violations: [{ checker: "linearizable" }] });
    expect(again).toEqual(first);
    expect(other).not.toEqual(first);
    expect(listWorkers()).toHaveLength(1);
  } finally {
    await pool.close();
  }
  expect(listProcesses(label)).toEqual([]);
});

test("if a worker dies, its run fails, and another worker continues with the next run", async () => {
  const pool = new SimulationPool(1, label);
  try {
    const lost = pool.simulate(job(1, "10000"));
    const next = pool.simulate(job(2));
    const [pid = 0] = await until("a worker has started", listWorkers, (found) => found.length === 1);
    process.kill(pid, "SIGKILL");
    expect(await lost).toEqual({ kind: "failed", error: "the worker process ended: SIGKILL" });
    expect(await next).toMatchObject({ kind: "done" });
    const stopped = [pool.simulate(job(3, "10000")), pool.simulate(job(4))];
    await pool.close();
    expect(await Promise.all(stopped)).toEqual([{ kind: "stopped" }, { kind: "stopped" }]);
  } finally {
    await pool.close();
  }
  expect(listProcesses(label)).toEqual([]);
});

test("workers end when the harness is killed", async () => {
  const endless = { ...job(1, "10000"), schedule: { format: 1, faults: [] } };
  const program = `
    const { createJiti } = await import("jiti");
    const { SimulationPool } = await createJiti(process.cwd()).import("./src/experiment/simulation-pool.ts");
    await new SimulationPool(1, process.argv[1]).simulate(${JSON.stringify(endless)});`;
  const harness = spawn(process.execPath, ["--input-type=module", "--eval", program, label], { cwd: repoRoot });
  await until("a worker has started", listWorkers, (found) => found.length === 1);
  execFileSync("kill", ["-9", String(harness.pid)]);
  await until(
    "nothing is left",
    () => listProcesses(label),
    (left) => left.length === 0,
  );
});
