/**
 * Small stores with the obstacles of real ones get their true verdicts from YAML alone, as an
 * ordinary user.
 */

import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { freshDir, isDecided, repeatUntil } from "../cli/kvtest.js";
import { HAS_NAMESPACES, kvtestAsUser } from "../cli/ordinary-user.js";

/** `edit`: changes the text of the definition. */
function runStore(name: string, args: readonly string[], edit = (text: string) => text) {
  const dir = freshDir();
  cpSync(join(import.meta.dirname, "fixture", name), dir, { recursive: true });
  writeFileSync(join(dir, "db.yaml"), edit(readFileSync(join(dir, "db.yaml"), "utf8")));
  const run = ["run", "--db", "db.yaml", "--time-limit", "3", "--rate", "50", ...args];
  return repeatUntil(
    isDecided,
    async (seed) => kvtestAsUser([...run, "--seed", String(seed)], dir),
    1,
  );
}

test.runIf(HAS_NAMESPACES)(
  'a correct store of strings, in which a missing key is "", passes',
  async () => {
    const { exitCode, stdout, stderr } = await runStore("string-values", []);
    expect(exitCode, stdout + stderr).toBe(0);
  },
);

test.runIf(HAS_NAMESPACES)(
  "a typo is refused, although empty reads would satisfy the expectation",
  async () => {
    const misspell = (text: string): string => text.replace("value: /value", "value: /val");
    const { exitCode, stderr } = await runStore(
      "string-values",
      ["--expect", "monotonic-reads"],
      misspell,
    );
    expect([exitCode, stderr]).toEqual([
      254,
      expect.stringMatching(/db.yaml:4: http.read.value[^]*use value: \/value/),
    ]);
  },
);

test.runIf(HAS_NAMESPACES)("a follower that never gets what it missed has diverged", async () => {
  const faults = ["--faults", "at 0.5s isolate n3 for 2s", "--set", "workload.ops-per-key=10"];
  const { exitCode, stdout, stderr } = await runStore("no-catch-up", faults);
  expect([exitCode, stdout], stderr).toEqual([1, expect.stringMatching(/disagree|diverge/)]);
});
