/**
 * Small stores with the obstacles of real ones get their true verdicts from YAML alone, as an
 * ordinary user.
 */

import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { freshDir } from "../../cli/kvtest.js";
import { HAS_NAMESPACES } from "../../cli/ordinary-user.js";
import { askKvtestAsUser } from "../../cli/resident.js";
import { repeatIfBusy } from "../../support/repeat-if-busy.js";

/** `edit`: changes the text of the definition. */
function runStore(name: string, args: readonly string[], edit = (text: string) => text) {
  const dir = freshDir();
  cpSync(join(import.meta.dirname, "fixture", name), dir, { recursive: true });
  writeFileSync(join(dir, "db.yaml"), edit(readFileSync(join(dir, "db.yaml"), "utf8")));
  const load = args.includes("--operations") ? [] : ["--time-limit", "3", "--rate", "50"];
  const run = ["run", "--db", "db.yaml", ...load, ...args];
  return repeatIfBusy(async (seed) => askKvtestAsUser([...run, "--seed", String(seed)], dir));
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
      expect.stringMatching(/db.yaml:9: http.read.value[^]*use value: \/value/),
    ]);
  },
);

test.runIf(HAS_NAMESPACES)("a follower that never gets what it missed has diverged", async () => {
  const faults = ["--faults", "at 0.5s isolate n3 for 2s", "--set", "workload.ops-per-key=10"];
  const { exitCode, stdout, stderr } = await runStore("no-catch-up", faults);
  expect([exitCode, stdout], stderr).toEqual([1, expect.stringMatching(/disagree|diverge/)]);
});

/**
 * Ends after a number of operations, so that a busy machine sees as many refusals. Each of a few
 * clients waits for its reply. At a fixed rate, requests would pile up on a busy machine, and a
 * refusal cannot be proven wrong while a write of its key is open.
 */
const runRefusing = (edit: (text: string) => string, more: readonly string[]) =>
  runStore(
    "refusals",
    ["--rate", "max", "--concurrency", "6", "--operations", "1200", "--time-limit", "120", ...more],
    edit,
  );

test.runIf(HAS_NAMESPACES).each([
  [
    "by a cached value is invalid",
    "cache",
    "",
    /^INVALID.*refused for an untrue reason[^]*(?:n[23] refused client|At n[23], a cas .* fails)/,
  ],
  [
    "with 409 also when it is busy is valid",
    "busy",
    "",
    /^VALID[^]*\d\s+rejected,\s+[1-9]\d*\s+failed/,
  ],
  [
    "in the same words when it is busy gets the line to change",
    "same-reply",
    "",
    /^INVALID[^]*notDone[^]*db.yaml:6/,
  ],
  [
    "in words that claim nothing is valid, and not tested for that",
    "same-reply",
    "notDone: [409],",
    /^VALID[^]*the\s+refusals\s+of\s+cas/,
  ],
])("a store that refuses a cas %s", async (_, quirk, rule, expected) => {
  const { stdout, stderr } = await runRefusing(
    (text) => text.replace("none", quirk).replace("cas: {", `cas: { ${rule}`),
    expected.source.startsWith("^VALID") ? ["--verbose"] : [],
  );
  expect(stdout, stderr).toMatch(expected);
});

test.runIf(HAS_NAMESPACES)(
  "nothing is said about single nodes if a client program chooses its node",
  async () => {
    const client = 'client: { command: node, args: [client.mjs, "{nodes}"] }\n';
    const { stdout, stderr } = await runStore(
      "refusals",
      ["--verbose", "--concurrency", "2"],
      (text) => text.replace(/http:[^]*(?=promises)/, client),
    );

    expect(stdout, stderr).toMatch(/^VALID.*: linearizable\n[^]*the client chooses its node/);
    expect(stdout).not.toMatch(/nodes\s+agree|Served\s+by/);
  },
);
