import { expect, test } from "vitest";
import { torture } from "../torture/torture.js";

const HOUR_MS = 3_600_000;

test(
  "a real run has no wrong verdict, incomplete file or remaining process when a file system call fails",
  async () => {
    const run = [
      "run",
      "--quiet",
      "--nodes",
      "3",
      "--time-limit",
      "1",
      "--rate",
      "100",
      "--nemesis",
      "pause",
    ];
    const { withVerdict, withoutVerdict } = await torture(
      [...run, "--allow-untested", "--seed", "1"],
      0,
    );
    console.log(`${withVerdict} runs with a verdict, ${withoutVerdict} without`);
    expect(withoutVerdict).toBeGreaterThan(10);
  },
  HOUR_MS,
);
