/**
 * A run whose history does not fit on the disk. A limit for the size of files stands in for that.
 */

import { execa } from "execa";
import { expect, test } from "vitest";
import { freshDir, program } from "../../cli/kvtest.js";

test("a run that cannot write its history has no verdict, and names the file and what to do", async () => {
  const words = [process.execPath, program, "run", "--simulate", "--quiet"];
  const { exitCode, stdout, stderr } = await execa(
    "sh",
    ["-c", 'ulimit -f 64 && exec "$@"', "-", ...words],
    {
      cwd: freshDir(),
      reject: false,
    },
  );
  expect([exitCode, stdout]).toEqual([254, ""]);
  expect(
    stderr
      .split("\n")
      .slice(-2)
      .join("\n")
      .replace(/runs\/[^/]+/, "<run>"),
  ).toMatchInlineSnapshot(`
    "kvtest: cannot write <run>/history.jsonl, so the run has no verdict:
      EFBIG: file too large, write (free some space, or choose another disk with --out)"
  `);
});
