/** What earlier releases have stored runs again. Their store loses its writes when it is killed. */

import { appendFileSync, copyFileSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { askKvtest } from "../cli/resident.js";
import { copyStored, FORMATS } from "./stored.js";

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
    expect(stdout.replaceAll(/\s+/g, " ")).toMatch(
      format === "format-1" ? /in 7 of 10 reruns .* cannot be compared/ : /before, 9 of 9/,
    );
  });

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
