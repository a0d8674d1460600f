/** What earlier releases have stored runs again. Their store loses its writes when it is killed. */

import { appendFileSync, copyFileSync, cpSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { askKvtest } from "../cli/resident.js";
import { copyStored, FORMATS } from "./stored.js";

/** What a rerun says about those that its folder has. */
const BASELINES: { readonly [format: string]: RegExp } = {
  "format-1": /in 7 of 10 reruns .* cannot be compared/,
  "format-2": /before, 9 of 9/,
  "format-3": /lost-writes/,
};

describe.each(FORMATS)("in %s", (format) => {
  test("a run is repeated with its faults", async () => {
    const { dir, run } = copyStored(format);
    const { exitCode, stdout } = await askKvtest(["run", "--like", run, "--fail-fast"], dir);

    expect([exitCode, stdout]).toEqual([1, expect.stringContaining("wrong-answers")]);
  });

  test("the defect of a gate is rerun, and its baseline is shown", async () => {
    const { dir, failed } = copyStored(format);
    const like = ["run", "--db", "kvtest.config.yaml", "--like", failed, "--fail-fast"];
    const { exitCode, stdout } = await askKvtest(like, dir);

    expect(exitCode, stdout).toBe(1);
    expect(stdout.replaceAll(/\s+/g, " ")).toMatch(BASELINES[format]!);
  });
});

describe.each(["format-1", "format-2"])("in %s", (format) => {
  test("a regression test still finds the defect", async () => {
    const { dir } = copyStored(format);
    for (const name of readdirSync(join(dir, "regression"))) {
      copyFileSync(join(dir, "regression", name), join(dir, name));
    }
    appendFileSync(join(dir, "kvtest.config.yaml"), readFileSync(join(dir, "regression.yaml")));
    const { exitCode, stdout, stderr } = await askKvtest(["ci", "--only", "walk:"], dir);

    expect([exitCode, stdout], stderr).toEqual([1, expect.stringContaining("lost-writes")]);
  });
});

describe("in format-3", () => {
  const GATE = ["ci", "--only", "usual", "--jobs", "1", "--fail-fast"];

  test("a kept walk still finds the defect", async () => {
    const { dir } = copyStored("format-3");
    cpSync(join(dir, "kept"), dir, { recursive: true });
    const { exitCode, stdout, stderr } = await askKvtest(
      ["ci", "--for", "0", "--jobs", "1", "--fail-fast"],
      dir,
    );

    expect(exitCode, stdout + stderr).toBe(1);
    expect(stdout).toContain("lost-writes-49791c failed in 1 of");
  });

  test("an unfinished part begins again, says why, and keeps its results", async () => {
    const { dir } = copyStored("format-3");
    const [unfinished] = readdirSync(join(dir, "part"));
    const readResults = () => readFileSync(join(dir, "part", unfinished!, "results.jsonl"), "utf8");
    const before = readResults();
    const { exitCode, stderr } = await askKvtest([...GATE, "--shard", "1/2", "--out", "part"], dir);

    expect(exitCode, stderr).toBe(1);
    expect(stderr).toMatch(/are not continued: they have kvtest 1\.1\.0, not /);
    expect(readResults()).toBe(before);
  });
});
