/**
 * `runs/gallery` keeps one small run per kind of known violation; every version of the checkers
 * must find them again.
 */

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { split } from "shlex";
import { expect, test } from "vitest";
import type { IsolationDetails } from "../../../checker/isolation/details.js";
import type { RunVerdict } from "../../../checker/judge.js";
import type { LinearizabilityDetails } from "../../../checker/linearizability/details.js";
import { runCommand } from "../../../src/cli/run-command.js";
import { readTestFlags } from "../../../src/cli/test-options.js";
import { requireDatabase } from "../../../src/config/load.js";
import { withOptions } from "../../../src/config/options.js";
import { requireResolved } from "../../../src/config/resolve-test.js";
import { kvtestHere, repoRoot } from "../../cli/kvtest.js";

const gallery = join(repoRoot, "runs/gallery");
const names = readdirSync(gallery, { withFileTypes: true })
  .filter((entry) => entry.isDirectory())
  .map(({ name }) => name);

const outline = ({ status, verdicts }: RunVerdict) => ({
  status,
  verdicts: Object.fromEntries(verdicts.map((verdict) => [verdict.checker, verdict.status])),
});

test("the gallery contains runs", () => {
  expect(names.length).toBeGreaterThan(1);
});

test.each(names)("%s is found again, and its counterexample stays small", async (name) => {
  const dir = join(gallery, name);
  const checked = await kvtestHere(["check", dir, "--json"]);
  expect(checked.exitCode).toBe(1);
  expect(checked.stderr).not.toContain("kvtest: ");
  const now = JSON.parse(checked.stdout) as RunVerdict;
  const then = JSON.parse(readFileSync(join(dir, "verdict.json"), "utf8")) as RunVerdict;
  expect(outline(now)).toMatchObject(outline(then));
  const details = (checker: string): unknown =>
    now.verdicts.find((verdict) => verdict.checker === checker)?.details;
  const isolation = details("isolation") as IsolationDetails | undefined;
  if (isolation !== undefined) {
    const was = then.verdicts.find(({ checker }) => checker === "isolation")
      ?.details as IsolationDetails;
    expect(isolation.anomalyTypes).toEqual(was.anomalyTypes);
    expect(isolation.anomalies[0]?.transactions.length).toBeLessThanOrEqual(5);
    return;
  }
  const linearizable = details("linearizable") as LinearizabilityDetails | undefined;
  if (linearizable !== undefined) {
    expect(linearizable.counterexamples[0]?.operations.length).toBeLessThanOrEqual(5);
  }
});

/** kvtest does not know the databases of these runs. */
const UNREPEATABLE = [
  "antietcd-reads-from-a-deposed-leader",
  "dqlite-reads-from-a-deposed-leader",
  "pysyncobj-forgets-its-term",
  "zookeeper-reads-an-old-value",
];

test.each(UNREPEATABLE)("the README has the picture of %s, and no command for it", (name) => {
  const readme = readFileSync(join(gallery, "README.md"), "utf8");
  expect(readme).toContain(`(${name}/counterexample.png)`);
  expect(readme).not.toContain(`(${name}/counterexample.png)\n\n\`\`\`sh`);
});

test.each(names.filter((name) => !UNREPEATABLE.includes(name)))(
  "the README has the picture of %s, and a command that describes a test",
  async (name) => {
    const readme = readFileSync(join(gallery, "README.md"), "utf8");
    const { command } = JSON.parse(readFileSync(join(gallery, name, "config.json"), "utf8")) as {
      command: string;
    };
    const printed = command.replace(/^npx /, "npx --no-install ");
    expect(readme).toContain(`(${name}/counterexample.png)\n\n\`\`\`sh\n${printed}\n`);
    const parser = runCommand();
    expect(parser.parseOptions(split(printed).slice(4)).unknown).toEqual([]);
    const flags = parser.opts<{ db?: string }>();
    requireResolved(withOptions(await requireDatabase(flags.db), readTestFlags(flags)));
  },
);
