import { expect, test } from "vitest";
import {
  PLANTED_BUGS,
  type PlantedBug,
} from "../../src/store/reference/server/protocol/planted-bugs.js";
import { listProblems } from "../config/plan-test.js";
import { parseFlagText } from "../store/reference/server/hunt/hunt.js";
import { kvtestHere } from "./kvtest.js";

test("every planted bug is listed with what it breaks and a command that shows it", async () => {
  const { stdout } = await kvtestHere(["run", "--help", "--all"]);
  for (const { name, mode, description } of PLANTED_BUGS) {
    expect(stdout).toContain(`${name} (${mode}): breaks `);
    expect(stdout).toContain(description);
    expect(stdout).toContain(`kvtest run --mode ${mode} --set bug=${name} `);
  }
  const abd = await kvtestHere(["run", "--help", "--mode", "abd"]);
  expect(new Set(abd.stdout.match(/\(\w+\): breaks/g))).toEqual(new Set(["(abd): breaks"]));
});

test("an empty name of a bug is answered with the names", async () => {
  const { exitCode, stderr } = await kvtestHere(["run", "--set", "bug="]);
  expect(exitCode).toBe(254);
  for (const { name } of PLANTED_BUGS) expect(stderr).toContain(name);
});

test("the flags listed for every planted bug are valid", () => {
  const all: readonly PlantedBug[] = PLANTED_BUGS;
  for (const { name, mode, workload, nemesis, flags = "" } of all) {
    const flagValues = { ...parseFlagText(`${flags} --set bug=${name}`), mode, workload, nemesis };
    expect(listProblems(flagValues), name).toEqual([]);
  }
});
