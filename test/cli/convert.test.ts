import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { freshDir, kvtest, repoRoot, kvtestHere } from "./kvtest.js";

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

test("events on standard input are converted to operations on standard output", async () => {
  const { exitCode, stdout, stderr } = await kvtest(
    ["convert", "-", "-", "--to", "csv"],
    repoRoot,
    lines,
  );
  expect(stdout).toBe(
    "client,f,key,value,type,result,start,end,node,error\n0,write,x,1,ok,1,0,1,,",
  );
  expect([exitCode, stderr]).toEqual([0, "1 operation by 1 client on 1 key, read as JSON"]);
});

test("data that a format cannot represent is omitted only with --lossy", async () => {
  const file = join(freshDir(), "history.csv");
  const refused = await kvtestHere(["convert", run, file]);
  expect(refused.exitCode).toBe(254);
  expect(refused.stderr).toMatch(
    /^kvtest: the format csv cannot represent all of .*:\n {2}\d+ faults?\n {2}--lossy leaves/,
  );
  const accepted = await kvtestHere(["convert", run, file, "--lossy"]);
  expect([accepted.exitCode, accepted.stdout]).toEqual([
    0,
    expect.stringMatching(/\n {2}omitted: \d+ faults?$/),
  ]);
});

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
  expect(stderr).toContain("nothing.jsonl: no such file or directory");
  expect(stderr).toContain(
    "out.txt: unknown format (add --to with one of jsonl, json, edn, calls, csv)",
  );
  expect(stderr).toContain("--map");
  writeFileSync(join(dir, "bad.jsonl"), '{"process":0}\n');
  expect(
    (await kvtestHere(["convert", join(dir, "bad.jsonl"), join(dir, "out.edn")])).stderr,
  ).toContain('line 1: "type" is missing');
});
