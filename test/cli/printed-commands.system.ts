/** Runs the command lines that kvtest prints, as a user would copy them. */

import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { split } from "shlex";
import { expect, test } from "vitest";
import { freshDir, kvtest, kvtestHere, until } from "./kvtest.js";
import { createQuirkyProject } from "./suite-project.js";

/** The arguments of each distinct command line in a text. */
const listCommands = (text: string): readonly string[][] =>
  [...new Set(text.match(/(?<=npx kvtest ).*/g))].map((line) => split(line));

const listFolders = (dir: string): readonly string[] =>
  (existsSync(dir) ? readdirSync(dir, { withFileTypes: true }) : [])
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => join(dir, name));

const STALE = `--simulate --nodes 3 --rate 100 --time-limit 1 --workload register --mode leader
  --write-quorum 0 --read-from any --replication-delay 100 --expect linearizable`;
const SUITE = `
run: { simulate: true, nodes: 3, rate: 100, time-limit: 1, replication-delay: 100 }
tests: [{ name: "the follower's reads", run: { write-quorum: 0, read-from: any } }]`;

test.each([
  ["run", `${STALE} --faults "at 0.2s isolate n3 for 0.5s"`],
  ["ci", "'my suite.yaml' --jobs 1"],
  ["campaign", "'my suite.yaml' --runs 1 --jobs 1"],
  ["campaign", `${STALE} --nemesis none --runs 1 --jobs 1`],
  ["campaign", "'my suite.yaml' --runs 2 --jobs 1 --shard 1/2 --out 'my parts'"],
])("each line that a failing %s prints shows the failure again (%#)", async (command, flags) => {
  const dir = freshDir();
  writeFileSync(join(dir, "my suite.yaml"), SUITE);
  const { stdout, stderr } = await kvtest([command, ...split(flags), "--seed", "1"], dir);
  expect(listCommands(stdout), stdout + stderr).not.toEqual([]);

  for (const args of listCommands(stdout)) {
    const again = await kvtest(args, dir);
    expect(again.exitCode, `${args.join(" ")}\n${again.stdout}\n${again.stderr}`).toBe(1);
  }
});

test("the line of an interrupted sweep repeats its run, even if that had found a violation", async () => {
  const dir = createQuirkyProject("ignores-updates");
  const countViolations = async (): Promise<number> => {
    const runs = listFolders(join(dir, "runs")).flatMap((sweep) =>
      listFolders(join(sweep, "runs")),
    );
    const checks = await Promise.all(runs.map((run) => kvtestHere(["check", run])));
    return checks.filter(({ exitCode }) => exitCode === 1).length;
  };
  const interruptAtViolation = async (args: readonly string[], count: number) => {
    const running = kvtest(args, dir);
    let hasEnded = false;
    void running.then(() => (hasEnded = true));
    await until(
      "a violation is recorded",
      countViolations,
      (found) => hasEnded || found === count,
    ).finally(() => running.kill("SIGINT"));
    return running;
  };

  const first = await interruptAtViolation(
    split("sweep --nemesis none --set workload.keys=2 --time-limit 10m"),
    1,
  );
  const [resume] = listCommands(first.stdout);
  expect(resume, first.stdout + first.stderr).toContain("--resume");

  const second = await interruptAtViolation(resume!, 2);
  expect([second.exitCode, second.stderr]).toEqual([2, expect.stringContaining("1 run to do")]);
});

test("the first run that init suggests is possible with a single node", async () => {
  const dir = createQuirkyProject("");
  const requests = '--write "curl -X PUT localhost/a -d 7" --read "curl localhost/a"';
  const init = await kvtest(
    split(`init --nodes 1 --start "node store.cjs {port} {data}" ${requests}`),
    dir,
  );
  const [run, ci] = listCommands(init.stdout);
  expect(run, init.stdout + init.stderr).toEqual(["run", "--nemesis", "kill"]);

  // Whether so short a run has a verdict depends on the machine.
  const { stdout, stderr } = await kvtest([...run!, "--time-limit", "0.5"], dir);
  expect(stdout, stderr).toMatch(/^(VALID|INVALID|UNKNOWN) /);
  expect(JSON.parse(readFileSync(join(dir, "runs/latest/config.json"), "utf8")).rate).toBe(200);
  expect((await kvtest([...ci!, "--list"], dir)).exitCode).toBe(0);
});
