import { expect, test } from "vitest";
import { freshDir, kvtest } from "../cli/kvtest.js";
import { torture } from "../torture/torture.js";

const RUN = ["run", "--simulate", "--quiet", "--rate", "100", "--nemesis", "partition"];

test("a run of a correct store is never reported as invalid when a file system call fails", async () => {
  const { withVerdict, withoutVerdict } = await torture(
    [...RUN, "--time-limit", "0.5", "--seed", "1"],
    0,
  );
  // The verdict is printed even if the report cannot be written.
  expect(withVerdict).toBeGreaterThan(3);
  expect(withoutVerdict).toBeGreaterThan(10);
});

test("a run with a violation is never reported as valid when a file system call fails", async () => {
  const weak = [
    "--mode",
    "quorum",
    "--read-quorum",
    "1",
    "--write-quorum",
    "1",
    "--set",
    "read-repair=off",
  ];
  const run = [...RUN, ...weak, "--time-limit", "1"];
  const out = freshDir();
  expect((await kvtest([...run, "--seed", "1", "--out", out])).exitCode).toBe(1);
  const { withVerdict, withoutVerdict } = await torture([...run, "--seed", "1"], 1);
  expect(withVerdict).toBeGreaterThan(3);
  expect(withoutVerdict).toBeGreaterThan(10);
});
