/**
 * The suite that `kvtest init` writes passes a correct store, and fails one defect of each kind.
 * `wrong-stores.test.ts` has the other wrong answers and hangs in virtual time, and
 * `npm run soak -- broken` tries every defect on real processes, with ten seeds.
 */

import { describe, expect, test } from "vitest";
import { createProject, expectFound, runInProject } from "./broken-stores.js";

describe.concurrent("with the suite of kvtest init", () => {
  // The mixes take turns on one cluster, for minutes on a busy machine. The limit only catches a hang.
  test("the store without a defect passes", { timeout: 1_200_000 }, async () => {
    const { exitCode, output } = await runInProject(await createProject(), [
      "ci",
      "--quiet",
      "--for",
      "0",
      "--jobs",
      "1",
      "--seed",
      "1",
    ]);
    expect(exitCode, output).toBe(0);
    expect(output).toMatch(/\d+ outages, \d+ restarts.* not tested /);
  });

  test.each(["all-hang", "one-panics", "splits-its-brain", "forgets"])(
    "a store that %s does not pass",
    expectFound,
  );
});
