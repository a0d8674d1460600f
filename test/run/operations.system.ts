/** Actions, upgrades and power failures on real processes, as an ordinary user. */

import { execFileSync } from "node:child_process";
import { expect, test } from "vitest";
import { dropProgress } from "../cli/kvtest.js";
import { kvtestAsUser } from "../cli/ordinary-user.js";
import { repeatIfBusy } from "../support/repeat-if-busy.js";
import { createProject, GATE, runGate } from "./operated-store.js";

const ACTIONS = { actions: { compact: { path: "/compact" } } };
const PREVIOUS = { previous: { start: { env: { VERSION: "1" } } }, writesUntilSnapshot: 100 };

test.each([
  ["compact", ["compacts-to-nothing"], ACTIONS],
  ["rolling upgrade", ["ignores-old-format"], PREVIOUS],
  ["power failure of all nodes", ["never-syncs", "only-renames"], { survives: ["power-failure"] }],
])(
  "the trial %s fails a store that %j, and passes its correct twin",
  async (trials, bugs, fields) => {
    const correct = await runGate(fields, { trials });
    expect(correct.exitCode, correct.stdout + correct.stderr).toBe(0);
    // The gate shows the last reply of an action.
    expect(/compact on .*ok/.test(correct.stdout), correct.stdout).toBe(fields === ACTIONS);

    for (const bug of bugs) {
      const broken = await repeatIfBusy(async () => runGate(fields, { trials }, bug));
      expect(broken.exitCode, bug).toBe(1);
    }
  },
);

test("every gate of a store that promises it finds a sync that follows the acknowledgement at once", async () => {
  const fields = { survives: ["power-failure"] };
  const correct = await runGate(fields, { trials: "power" }, "", [...GATE, "--for", "0"]);
  expect(correct.exitCode, correct.stdout).toBe(0);

  // The power never fails within a millisecond, so only a sync that is held shows the second defect.
  for (const bug of ["syncs-on-a-timer", "syncs-on-a-quick-timer"]) {
    const broken = await runGate(fields, { trials: "power" }, bug);
    expect(broken.exitCode, broken.stdout).toBe(1);
  }
});

test("the story of a walk names its actions and the version of each node", async () => {
  const faults = [
    "walk with waits of 3000ms",
    "n2 cut off, compact on n1 during that, until write at n1",
    "n2 paused, upgrade n1, until read at n1, 6 reads",
  ].join("; ");
  const { exitCode, stdout } = await runGate(
    { ...ACTIONS, ...PREVIOUS },
    { faults },
    "ignores-old-format",
  );
  expect(exitCode, stdout).toBe(1);
  expect(stdout.replaceAll(/\s+/g, " ")).toMatch(
    /version: n1 and n2\..*n1 [a-z ]+ compact.*n1 upgraded.*version: n1\./,
  );
});

test("a search shows the reply of an action that never succeeds, beside that of one which does", async () => {
  const actions = { compact: "echo compacted", repair: "echo no such table; exit 3" };
  const command = ["ci", "--for", "0", "--seed", "1"];
  const { exitCode, stdout } = await runGate({ actions }, { trials: "operations" }, "", command);

  expect(exitCode, stdout).toBe(2);
  expect(stdout.replaceAll(/\s+/g, " ")).toMatch(/repair on .*exit code 3 no such table/);
  expect(stdout).toMatch(/compact on .*compacted/);
});

test("a promise that was not tested is no pass", async () => {
  const fields = {
    survives: ["clock"],
    withoutFaults: ["partition", "kill", "pause", "delay"],
    // This shortens the mix bulk. With 100, every other mix would get those writes.
    writesUntilSnapshot: 101,
  };
  const { exitCode, stdout } = await runGate(fields, {}, "", [...GATE, "--for", "0"]);
  expect([exitCode, stdout]).toEqual([2, expect.stringContaining("hardware.clock")]);
});

test("a program that does not exist is refused before anything starts", async () => {
  const results = [
    await runGate({ actions: { compact: "X=1 storectl compact {host}" } }, {}),
    await runGate({ previous: { start: { command: "./store-1" } } }, {}),
  ];
  expect(results.map(({ exitCode }) => exitCode)).toEqual([254, 254]);
  expect(results.map(({ stderr }) => dropProgress(stderr))).toMatchInlineSnapshot(`
    [
      "kvtest: this machine cannot run the test:
      invalid value for actions.compact: "storectl" (expected a program on the PATH of this machine, or the path of an executable file)",
      "kvtest: this machine cannot run the test:
      invalid value for previous.start: "./store-1" (expected a program on PATH, or its path)",
    ]
  `);
});

test("the programs of an action end when kvtest is killed", async () => {
  const program = `sleep 1000.${process.pid}`;
  const isRunning = () =>
    execFileSync("ps", ["-eo", "args"], { encoding: "utf8", maxBuffer: 2 ** 26 })
      .split("\n")
      .includes(program);

  const dir = createProject({ actions: { hang: `${program} | cat` } }, { trials: "hang" });
  const gate = kvtestAsUser(GATE, dir);
  await expect.poll(isRunning, { timeout: 60_000 }).toBe(true);
  gate.kill("SIGKILL");
  await expect.poll(isRunning, { timeout: 60_000 }).toBe(false);
});
