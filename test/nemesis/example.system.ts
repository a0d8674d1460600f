/** The example of `kvtest/nemesis`. Its faults last 300 ms at most, in which traffic must meet them. */

import { join } from "node:path";
import { execa } from "execa";
import { expect, test } from "vitest";
import { repoRoot } from "../cli/kvtest.js";

test("the example of the library runs, and every fault in it is effective", async () => {
  const example = join(repoRoot, "src/docs/examples/nemesis.mjs");
  const { stdout: lines } = await execa(process.execPath, [example], { lines: true });

  expect(lines.at(-1)).toBe("all faults are reverted");
  expect(lines.filter((line) => line.includes(" end "))).toEqual(
    Array(3).fill(expect.stringContaining('"effective":true')),
  );
});
