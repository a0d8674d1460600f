/** Runs the command lines that kvtest prints, as a user would copy them. */

import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { split } from "shlex";
import { expect, test } from "vitest";
import { freshDir, kvtest, kvtestHere, until } from "./kvtest.js";
import { askKvtest } from "./resident.js";
import { createQuirkyProject } from "./suite-project.js";

/** The arguments of each distinct command line in a text. */
const listCommands = (text: string): readonly string[][] =>
  [...new Set(text.match(/(?<=npx --no-install kvtest ).*/g))].map((line) => split(line));

const listFolders = (dir: string): readonly string[] =>
  (existsSync(dir) ? readdirSync(dir, { withFileTypes: true }) : [])
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => join(dir, name));

const STALE = `--simulate --nodes 3 --rate 100 --time-limit 1 --workload register --mode leader
  --write-quorum 0 --read-from any --replication-delay 100 --expect linearizable`;
const SUITE = `
run: { simulate: true, nemesis: none, nodes: 3, rate: 100, time-limit: 1, replication-delay: 100 }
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
  const { stdout, stderr } = await askKvtest([command, ...split(flags), "--seed", "1"], dir);
  expect(listCommands(stdout), stdout + stderr).not.toEqual([]);

  for (const args of listCommands(stdout)) {
    const again = await askKvtest(args, dir);
    expect(again.exitCode, `${args.join(" ")}\n${again.stdout}\n${again.stderr}`).toBe(1);
  }
});

test("the line of an interrupted sweep continues it, with the violation that it had found", async () => {
  const dir = createQuirkyProject("ignores-updates");
  const countViolations = async (): Promise<number> => {
    const runs = listFolders(join(dir, "runs")).flatMap((sweep) =>
      listFolders(join(sweep, "clusters")),
    );
    const checks = await Promise.all(runs.map((run) => kvtestHere(["check", run])));
    return checks.filter(({ exitCode }) => exitCode === 1).length;
  };

  const running = kvtest(
    split("sweep --nemesis none --set workload.keys=2 --time-limit 10m --for 0 --runs 1"),
    dir,
  );
  await until("a violation is recorded", countViolations, (found) => found === 1).finally(() =>
    running.kill("SIGINT"),
  );
  const first = await running;
  const [line] = listCommands(first.stdout);
  expect(line, first.stdout + first.stderr).toContain("--seed");

  const second = await askKvtest(line!, dir);
  expect([second.exitCode, second.stderr]).toEqual([1, expect.stringContaining("continuing")]);
});

test("the first run that init suggests is possible with a single node", async () => {
  const dir = createQuirkyProject("");
  const requests = '--write "curl -X PUT localhost/a -d 7" --read "curl localhost/a"';
  const init = await askKvtest(
    split(`init --nodes 1 --start "node store.cjs {port} {data}" ${requests}`),
    dir,
  );
  const [run, ci] = listCommands(init.stdout);
  expect(run, init.stdout + init.stderr).toEqual(["run", "--nemesis", "kill"]);

  // Whether so short a run has a verdict depends on the machine.
  const { stdout, stderr } = await askKvtest([...run!, "--time-limit", "0.5"], dir);
  expect(stdout, stderr).toMatch(/^(VALID|INVALID|UNKNOWN) /);
  expect(JSON.parse(readFileSync(join(dir, "runs/latest/config.json"), "utf8")).rate).toBe(200);
  expect((await askKvtest([...ci!, "--list"], dir)).exitCode).toBe(0);
});

/** The arguments of the first command line that an error suggests. */
function findHint(stderr: string): string[] {
  const [hint] =
    /(?<=(?:--no-install|such as:|as in:?|use) kvtest ).*?(?=, or |\)|\.?$)/m.exec(stderr) ?? [];
  expect(hint, stderr).toBeDefined();
  return split(hint!);
}

const COMPOSE = "services: { n1: { image: store } }";
const NESTED = { "my cluster/compose.yaml": COMPOSE, "other/compose.yaml": COMPOSE };

test.each<[string, Record<string, string>]>([
  ["ci", {}],
  ["run", { "compose.yaml": COMPOSE }],
  ["init", NESTED],
  ["init", { "cluster.yaml": COMPOSE }],
])("the hint of a refused %s leads to the questions of init (%#)", async (command, files) => {
  const dir = freshDir();
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(dir, name)), { recursive: true });
    writeFileSync(join(dir, name), text);
  }

  // Without a terminal, init names the flags for which it would ask.
  const { stderr } = await askKvtest(findHint((await askKvtest([command], dir)).stderr), dir);
  expect(stderr.match(/(?<=^ +)--\w+/gm), stderr).toEqual(["--write", "--read"]);
});

test.each([
  ["compare", "--list"],
  ["--container run", "--help"],
])("the hint of kvtest %s is accepted with %s", async (line, flag) => {
  const dir = freshDir();
  const hint = findHint((await askKvtest(split(line), dir)).stderr);
  const { exitCode, stderr } = await askKvtest([...hint, flag], dir);
  expect(exitCode, stderr).toBe(0);
});

test.each([["json"], ["quiet"], ["verbose"], ["out", "results"]])(
  "a suite with the field %s is refused with a flag that ci has",
  async (name, ...values) => {
    const dir = freshDir();
    writeFileSync(join(dir, "kvtest.config.yaml"), SUITE.replace("{", `{ ${name}: true,`));
    const hint = findHint((await askKvtest(["ci"], dir)).stderr);

    writeFileSync(join(dir, "kvtest.config.yaml"), SUITE);
    const { exitCode, stderr } = await askKvtest([...hint, ...values, "--seed", "1"], dir);
    expect(exitCode, stderr).toBe(1);
  },
);

test("the draft of a failed init can be corrected and tried as its hint says", async () => {
  const dir = createQuirkyProject("");
  const requests = '--write "curl -X PUT localhost/a -d 7" --read "curl localhost/a"';
  const { stderr } = await askKvtest(
    split(`init --nodes 1 --start "node misspelled.cjs {port} {data}" ${requests}`),
    dir,
  );

  const draft = stderr.slice(stderr.indexOf("\ndatabase:"));
  writeFileSync(join(dir, "kvtest.config.yaml"), draft.replace("misspelled", "store"));
  const tried = await askKvtest(findHint(stderr), dir);
  expect(tried.exitCode, stderr + tried.stderr).toBe(0);
});
