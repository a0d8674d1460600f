/** `kvtest run --like` on the defects that a gate has measured. */

import { readdirSync, readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { execa } from "execa";
import { expect, test } from "vitest";
import { freshDir, repoRoot } from "./kvtest.js";
import { LIKE, writeSuite } from "./repeat.js";
import { askKvtest } from "./resident.js";
import { parseResults } from "./suite-results.js";

const TWO_DEFECTS = join(import.meta.dirname, "../run/two-defects-store.mjs");
const KVTEST = join(repoRoot, "dist/src/cli/main.js");

test("a gate lists all defects with their baselines, and each line confirms the fix of its own", async () => {
  const dir = freshDir();
  const start = { command: "node", args: [TWO_DEFECTS, "{host}", "{port}", "{data}"] };
  const fields = { start, failover: "never" };
  // A forgotten write may also show as a stale read, which would be a third defect to measure.
  const onlyDurable = { workload: "unique-register", expect: "durable" };
  writeSuite(dir, { nodes: 1, trials: "usual", nemesis: "kill", ...onlyDurable }, fields);

  // The gate is stopped as soon as it has measured both.
  const stop = new AbortController();
  const gate = execa("node", [KVTEST, "ci", "--json", "--for", "9m"], {
    cwd: dir,
    env: { BUGS: "forgets,crashes" },
    reject: false,
    cancelSignal: stop.signal,
    killSignal: "SIGINT",
    forceKillAfterDelay: false,
  });
  const both = expect.arrayContaining(["lost-writes", expect.stringMatching(/^crash-/)]);
  await expect.poll(() => listMeasured(dir), { timeout: 500_000, interval: 2000 }).toEqual(both);
  stop.abort();

  const { defects } = parseResults((await gate).stdout)[0]!.attempts[0]!;
  expect(defects).toMatchObject([
    { name: "lost-writes", baseline: { isComplete: true } },
    { name: expect.stringMatching(/^crash-/), baseline: { isComplete: true } },
  ]);
  expect(defects[1]!.story.join("\n")).toContain("the index is broken");

  const like = async (place: number, BUGS: string) => {
    const path = defects[place]!.command.split(" ").at(-1)!;
    const { stdout } = await askKvtest([...LIKE.slice(0, -1), path, "--json"], dir, { BUGS });
    const { status, gone } = JSON.parse(stdout);
    return [status, ...gone].join(" ");
  };
  expect(await like(0, "forgets")).toBe("invalid");
  expect(await like(1, "")).toBe(`valid ${defects[1]!.name}`);
});

/** The names of the defects whose test walk has failed six times. */
function listMeasured(dir: string): readonly string[] {
  const files = readdirSync(dir, { recursive: true, encoding: "utf8" });
  return files
    .filter((file) => basename(file) === "reruns.jsonl")
    .filter((file) => {
      const hit = new RegExp(
        `"kind":"count".*"signatures":[^\\]]*"${basename(dirname(file))}"`,
        "g",
      );
      return (readFileSync(join(dir, file), "utf8").match(hit)?.length ?? 0) >= 6;
    })
    .map((file) => basename(dirname(file)));
}
