/**
 * Takes each of the README's four uses from the built command line to its page. Their wording is
 * pinned here, and `ROUNDS=1 npm test -- uses -u` follows a change of it.
 */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { split } from "shlex";
import { beforeAll, describe, expect, test } from "vitest";
import { type CommandResult, freshDir, kvtest } from "./kvtest.js";

const SMALL = "--simulate --seed 1 --nodes 3 --rate 100 --time-limit 2";
const FAULTS = "at 0.5s isolate n3 for 1s";

/** Replaces what depends on the clock of the machine. */
const hideDates = (text: string): string =>
  text.replaceAll(/\d{4}-?\d\d-?\d\d[T -]\d[\d:.-]*\dZ?/g, "DATE");

const expectOutput = (name: string, text: string): Promise<void> =>
  expect(`${hideDates(text)}\n`).toMatchFileSnapshot(`snapshots/${name}.txt`);

/** Reads the last page that the output names. */
const readPage = (dir: string, stdout: string): string =>
  readFileSync(join(dir, stdout.match(/runs\/\S+\.html/g)!.at(-1)!), "utf8");

describe("of a valid and an invalid run", () => {
  const dir = freshDir();
  let valid: CommandResult;
  let invalid: CommandResult;

  beforeAll(async () => {
    const run = `run ${SMALL} --faults "${FAULTS}"`;
    valid = await kvtest(split(run), dir);
    invalid = await kvtest(split(`${run} --write-quorum 0 --read-from any`), dir);
  });

  test("the first exits with 0, and its page says so", async () => {
    expect(valid.exitCode, valid.stderr).toBe(0);
    expect(readPage(dir, valid.stdout)).toContain("<title>valid");
    await expectOutput("run-valid", valid.stdout);
  });

  test("the second exits with 1, and its page says so", async () => {
    expect(invalid.exitCode, invalid.stderr).toBe(1);
    expect(readPage(dir, invalid.stdout)).toContain("<title>invalid");
    await expectOutput("run-invalid", invalid.stdout);
  });

  test("both are in the list of reports, and on its page", async () => {
    const { exitCode, stdout } = await kvtest(["report", "--list"], dir);
    const index = readFileSync(join(dir, "runs/index.html"), "utf8");
    expect(exitCode).toBe(0);
    expect(new Set(index.match(/href="[^"]+\/report\.html"/g)).size).toBe(2);

    // A run that begins in the same second as another has a longer name, so its line is cut earlier.
    const lines = hideDates(stdout).split("\n");
    await expectOutput("report-list", lines.map((line) => line.slice(0, 80).trimEnd()).join("\n"));
  });
});

test("a suite fails if one of its tests does, and its page has both", async () => {
  const dir = freshDir();
  const suite = `run: { simulate: true, nodes: 3, rate: 100, time-limit: 2, faults: ${FAULTS} }
tests:
  - { name: reads from the leader }
  - { name: reads from any node, run: { write-quorum: 0, read-from: any } }`;
  writeFileSync(join(dir, "kvtest.config.yaml"), suite);

  const { exitCode, stdout, stderr } = await kvtest(split("ci --seed 1 --jobs 1"), dir);
  expect(exitCode, stderr).toBe(1);
  await expectOutput("ci", stdout);
  const page = readPage(dir, stdout);
  for (const name of ["reads from the leader", "reads from any node"]) expect(page).toContain(name);
});

test("a sweep recommends the quorums that overlap, also on its page", async () => {
  const dir = freshDir();
  const quorums = "--mode quorum --read-quorum 2 --write-quorum 1,2 --replication-delay 5..40";
  const words = `sweep ${SMALL} ${quorums} --faults "${FAULTS}" --runs 1 --jobs 1`;

  const { exitCode, stdout, stderr } = await kvtest(split(words), dir);
  expect(exitCode, stderr).toBe(0);
  expect(readPage(dir, stdout)).toContain("Use W=2");
  await expectOutput("sweep", stdout);
});
