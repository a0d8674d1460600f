import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { longTest } from "../support/long-tests.js";
import { hideFolders, linesWith } from "../support/wording.js";
import { dropProgress, freshDir, kvtest, kvtestHere, repoRoot } from "./kvtest.js";

const run = join(repoRoot, "runs/gallery/stale-read-from-a-follower");
const lines = `{"process":0,"type":"invoke","f":"write","key":"x","value":1}
{"process":0,"type":"ok","f":"write","key":"x","value":1}
`;

test("a run is converted to EDN with the same verdict", async () => {
  const file = join(freshDir(), "history.edn");
  const { exitCode, stdout } = await kvtestHere(["convert", run, file]);
  expect([exitCode, stdout]).toEqual([
    0,
    expect.stringMatching(/history\.edn: \d+ operations by \d+ clients/),
  ]);
  expect(readFileSync(file, "utf8")).toMatch(/^\{:index 0, :time \d+, :process /);
  expect((await kvtestHere(["check", file])).exitCode).toBe(1);
});

longTest(
  "events on standard input are converted to JSON lines on standard output, or to EDN",
  async () => {
    const { exitCode, stdout, stderr } = await kvtest(["convert", "-", "-"], repoRoot, lines);
    expect(JSON.parse(stdout.split("\n")[1]!)).toMatchObject({ index: 1, type: "ok", value: 1 });

    const file = join(freshDir(), "history.edn");
    await kvtest(["convert", "-", file], repoRoot, lines);
    expect(readFileSync(file, "utf8").trimEnd().split("\n")).toEqual([
      '{:index 0, :time 0, :process 0, :type :invoke, :f :write, :value 1, :key "x"}',
      '{:index 1, :time 0, :process 0, :type :ok, :f :write, :value 1, :key "x"}',
    ]);
    expect(exitCode).toBe(0);
    expect(dropProgress(stderr)).toMatchInlineSnapshot(
      `"1 operation by 1 client on 1 key, read as JSON"`,
    );
  },
);

test("all problems are reported, and no file is written", async () => {
  const dir = freshDir();
  const { exitCode, stderr } = await kvtestHere([
    "convert",
    "nothing.jsonl",
    join(dir, "out.txt"),
    "--map",
    "when=t",
  ]);
  expect(exitCode).toBe(254);
  expect(linesWith(stderr, "nothing.jsonl")).toMatchInlineSnapshot(
    `"nothing.jsonl: no such file or directory"`,
  );
  expect(hideFolders(linesWith(stderr, "out.txt"))).toMatchInlineSnapshot(
    `"<dir>/out.txt: unknown format (expected a name that ends in .jsonl or .edn)"`,
  );
  expect(stderr).toContain("--map");
  writeFileSync(join(dir, "bad.jsonl"), '{"process":0}\n');
  expect(
    linesWith(
      (await kvtestHere(["convert", join(dir, "bad.jsonl"), join(dir, "out.edn")])).stderr,
      "line 1",
    ),
  ).toMatchInlineSnapshot(`"line 1: "type" is missing (expected invoke, ok, fail or info)"`);
});
