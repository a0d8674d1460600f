/** Nothing that happens after a violation takes it back. */

import { existsSync, readdirSync, readFileSync, realpathSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { expect, test } from "vitest";
import { checkHistory } from "../../checker/index.js";
import { findFreePorts } from "../../src/cluster/free-ports.js";
import { kvtest, listProcesses, until } from "./kvtest.js";
import { askKvtest } from "./resident.js";
import { createQuirkyProject } from "./suite-project.js";

const WIPE = [
  "run",
  "--db",
  "kvtest.config.yaml",
  "--time-limit",
  "3",
  "--faults",
  "at 2s wipe n1 for 100ms",
];
const ENDLESS =
  "tests: [{ name: endless, unknown: retry, retries: 1, run: { nemesis: none, time-limit: 20m } }]";

/** Waits until a history below `runs` has a violation. */
async function awaitViolation(runs: string): Promise<void> {
  const readHistories = (): readonly string[] =>
    (existsSync(runs) ? readdirSync(runs, { recursive: true, encoding: "utf8" }) : [])
      .filter((file) => basename(file) === "history.jsonl")
      .map((file) => readFileSync(join(runs, file), "utf8").replace(/[^\n]*$/, ""));
  const isInvalid = (text: string): boolean =>
    text.includes('"ok"') && checkHistory(text).verdict.status === "invalid";
  await until(
    "a history has a violation",
    () => readWhileChanging(readHistories),
    (texts) => texts.some(isInvalid),
  );
}

/** A search removes folders while they are listed. They are then read again at the next poll. */
function readWhileChanging(read: () => readonly string[]): readonly string[] {
  try {
    return read();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return [];
    throw error;
  }
}

test("a wipe excuses the data that it destroys, but no earlier violation", async () => {
  const correct = await askKvtest(WIPE, createQuirkyProject(""));
  expect(correct.exitCode, correct.stdout + correct.stderr).toBe(2);

  const broken = await askKvtest([...WIPE, "--verbose"], createQuirkyProject("ignores-updates"));
  expect(broken.exitCode, broken.stdout).toBe(1);
  expect(broken.stdout).toMatch(/before\s+any\s+fault/);
});

test("a run whose process dies after a violation fails its test, and is not retried", async () => {
  const dir = createQuirkyProject("ignores-updates", { rest: ENDLESS });
  const running = kvtest(["ci", "--json"], dir);
  await awaitViolation(join(dir, "runs"));
  const worker = listProcesses(dir).find((line) => line.includes("src/worker.js"))!;
  process.kill(Number.parseInt(worker), "SIGKILL");

  const { exitCode, stdout } = await running;
  expect(exitCode).toBe(1);
  expect(JSON.parse(stdout)).toMatchObject({ results: [{ attempts: [{ verdict: "invalid" }] }] });
});

// Neither command may end by itself, or the signal could come too late.
test.each(["ci", "campaign kvtest.config.yaml --for 20m"])(
  "kvtest %s keeps the violation of a run that is interrupted",
  async (command) => {
    const dir = createQuirkyProject("ignores-updates", { rest: ENDLESS });
    const running = kvtest([...command.split(" "), "--out", "out"], dir);
    await awaitViolation(join(dir, "out"));
    running.kill("SIGTERM");

    expect((await running).exitCode).toBe(1);
  },
);

test("--fail-fast does not wait for a cluster that is still starting", async () => {
  const [port] = await findFreePorts(1);
  const dir = createQuirkyProject(`ignores-updates, lock=${port}`, {
    fields: "readyWithin: 600s",
    rest: "run: { nemesis: pause, trials: all }",
  });

  const { exitCode, stderr } = await askKvtest(["ci", "--jobs", "2", "--fail-fast"], dir);
  expect(exitCode, stderr).toBe(1);
  const clusters = dirname(realpathSync(join(dir, "runs/latest")));
  expect(readdirSync(clusters).filter((name) => name !== "latest")).toHaveLength(1);
  expect(listProcesses(dir)).toEqual([]);
}, 300_000);
