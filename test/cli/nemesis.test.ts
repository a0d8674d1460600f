import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { freshDir, kvtestHere } from "./kvtest.js";

test("heal ignores journals in run directories, which are untrusted", async () => {
  const run = freshDir();
  const outside = join(freshDir(), "profile");
  writeFileSync(outside, "mine");
  writeFileSync(join(run, "config.json"), "{}");
  writeFileSync(join(run, "payload"), "theirs");
  const undo = { undo: "file", path: outside, copy: join(run, "payload") };
  const lines = [
    { journal: 1, owner: { pid: 4194303, startTicks: 1 } },
    { n: 1, begun: undo },
  ];
  writeFileSync(join(run, "undo.jsonl"), lines.map((line) => `${JSON.stringify(line)}\n`).join(""));
  const result = await kvtestHere(["heal", run]);
  expect(result.exitCode).toBe(0);
  expect(result.stdout).toMatchInlineSnapshot(`"nothing is left to revert"`);
  expect(readFileSync(outside, "utf8")).toBe("mine");
});
