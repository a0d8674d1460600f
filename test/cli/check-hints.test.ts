/** What `kvtest check` suggests or assumes for files from other tools. */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { expectStatus } from "../support/wording.js";
import { kvtestHere, repoRoot } from "./kvtest.js";

/** Checks lines of Jepsen's history.txt. */
async function check(lines: readonly string[], ...flags: readonly string[]): Promise<string> {
  const dir = mkdtempSync(join(tmpdir(), "kvtest-hints-"));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const file = join(dir, "history.txt");
  writeFileSync(file, lines.join("\n"));
  return (await kvtestHere(["check", file, ...flags], repoRoot)).stdout;
}

const call = (f: string, value: string, result = value): string =>
  `0 :invoke :${f} ${value}\n0 :ok :${f} ${result}`;

test("--initial is suggested if it matters", async () => {
  const read = call("txn", "[[:r 1 nil]]", "[[:r 1 0]]");
  expect(await check([read], "--allow-untested")).toMatch(/^UNKNOWN.*add --initial 0/s);
  expect(await check([call("txn", "[[:w 1 5]]"), read])).toMatch(
    /^INVALID.*there is a violation either way/s,
  );
});

test("a text that was read instead of its number is pointed out", async () => {
  const lines = [call("write", "1"), call("read", "nil", '"1"')];
  expect(
    expectStatus("UNKNOWN", await check(lines))
      .split("\n")
      .slice(0, 3)
      .join("\n"),
  ).toMatchInlineSnapshot(`
    "undecided whether linearizable
    The read of line 3 has "1", but written values look like 1, so they could never match: give both the
    same form with --map"
  `);
});

test("a workload is suggested if the search runs out of its budget", async () => {
  const lines = [call("add", "1"), call("add", "2"), call("read", "nil", "3")];
  expect(await check(lines, "--steps-max", "1")).toContain("--workload counter");
  expect(await check(lines)).not.toContain("--workload counter");
});

test("--steps-max, which an undecided model suggests, limits the search for that model", async () => {
  const staleRead = "1 :invoke :read nil\n1 :ok :read 1";
  const lines = [call("write", "1"), call("write", "2"), call("write", "1"), call("write", "3")];
  const decide = (steps: string): Promise<string> =>
    check([...lines, staleRead], "--expect", "sequential", "--steps-max", steps);

  expect(await decide("1")).toMatch(/^UNKNOWN.*--steps-max/s);
  expect(await decide("1000")).toMatch(/^VALID/);
});
