/** Checks during a run (`--fail-fast`), and checks of a file in one pass (`--stream`). */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { RunVerdict } from "../../checker/judge.js";
import { freshDir, repoRoot, kvtestHere } from "../cli/kvtest.js";

test("check --stream has the same verdict as check", async () => {
  const dir = join(repoRoot, "runs/gallery/stale-read-from-a-follower");
  const whole = JSON.parse((await kvtestHere(["check", join(dir, "history.jsonl"), "--json"])).stdout) as RunVerdict;
  const streamed = await kvtestHere(["check", "--stream", join(dir, "history.jsonl"), "--json"]);
  expect(streamed.exitCode).toBe(1);
  const [linearizable] = (JSON.parse(streamed.stdout) as RunVerdict).verdicts;
  expect(linearizable?.because).toBe(whole.verdicts.find(({ checker }) => checker === "linearizable")?.because);
});

test("a file that cannot be checked in one pass is read completely, and the reason is printed", async () => {
  const file = join(freshDir(), "twice.jsonl");
  const events = [0, 1].flatMap((process) =>
    ["invoke", "ok"].map((type) => ({ process, type, f: "write", key: "a", value: 1 })),
  );
  writeFileSync(file, events.map((event) => `${JSON.stringify(event)}\n`).join(""));
  const checked = await kvtestHere(["check", "--stream", file]);
  // Unknown, because nothing is read.
  expect([checked.exitCode, checked.stderr]).toEqual([2, expect.stringContaining("written twice")]);
  expect((await kvtestHere(["check", "--stream", "--key", "a", file])).exitCode).toBe(254);
  expect((await kvtestHere(["check", "--model", "abacus", file])).exitCode).toBe(254);
  expect((await kvtestHere(["check", "--key", "nosuch", file])).exitCode).toBe(254);
});
