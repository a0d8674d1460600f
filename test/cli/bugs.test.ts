import { expect, test } from "vitest";
import { type PlantedBug, PLANTED_BUGS } from "../../src/reference/server/protocol/planted-bugs.js";
import { parseFlagText } from "../reference/server/hunt/hunt.js";
import { kvtestHere } from "./kvtest.js";
import { listProblems } from "../config/plan-test.js";

test("every planted bug is listed with what it breaks and a command that shows it", async () => {
  const { stdout } = await kvtestHere(["run", "--bug"]);
  for (const { name, mode, description } of PLANTED_BUGS) {
    expect(stdout).toContain(`${name} (${mode}): breaks `);
    expect(stdout).toContain(description);
    expect(stdout).toContain(`kvtest run --mode ${mode} --bug ${name} `);
  }
  const abd = await kvtestHere(["run", "--bug", "--mode", "abd"]);
  expect(new Set(abd.stdout.match(/\(\w+\): breaks/g))).toEqual(new Set(["(abd): breaks"]));
});

test("a mode without planted bugs is rejected", async () => {
  const { exitCode, stderr } = await kvtestHere(["run", "--bug", "--mode", "chain"]);
  expect(exitCode).toBe(254);
  expect(stderr).toContain('invalid value for --mode: "chain" (expected one of ');
});

test("the flags listed for every planted bug are valid", () => {
  const all: readonly PlantedBug[] = PLANTED_BUGS;
  for (const { name, mode, workload, nemesis, flags = "" } of all) {
    const flagValues = { ...parseFlagText(flags), mode, bug: name, workload, nemesis };
    expect(listProblems(flagValues), name).toEqual([]);
  }
});
