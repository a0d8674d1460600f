/** What `kvtest check` suggests or assumes for files from other tools. */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { kvtest, repoRoot } from "./kvtest.js";

/** Checks lines of Jepsen's history.txt. */
async function check(lines: readonly string[], ...flags: readonly string[]): Promise<string> {
  const dir = mkdtempSync(join(tmpdir(), "kvtest-hints-"));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const file = join(dir, "history.txt");
  writeFileSync(file, lines.join("\n"));
  return (await kvtest(["check", file, ...flags], repoRoot)).stdout;
}

const call = (f: string, value: string, result = value): string => `0 :invoke :${f} ${value}\n0 :ok :${f} ${result}`;

test("--initial is suggested for transactions only if it explains everything", async () => {
  const read = call("txn", "[[:r 1 nil]]", "[[:r 1 0]]");
  expect(await check([read])).toContain("add --initial observed");
  expect(await check([call("txn", "[[:w 1 5]]"), read])).not.toContain("--initial");
});

test.each([[[]], [["--stream"]]])(
  "texts count as the numbers that were written, also in a violation %j",
  async (flags) => {
    const read = call("read", "nil", '"1"');
    expect(await check([call("write", "1"), read], ...flags)).toMatch(/^VALID/);
    expect(await check([call("write", "1"), call("write", "2"), read], ...flags)).toMatch(/^INVALID.*stale read/);
  },
);

test("a workload is suggested if the search runs out of its budget", async () => {
  const lines = [call("add", "1"), call("add", "2"), call("read", "nil", "3")];
  expect(await check(lines, "--budget", "1")).toContain("--workload counter");
  expect(await check(lines)).not.toContain("--workload counter");
});
