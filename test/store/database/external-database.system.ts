/** `--db FILE`: an external database, defined in a file. */

import { cpSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { RunVerdict } from "../../../checker/judge.js";
import {
  type CommandResult,
  freshDir,
  kvtest,
  kvtestHere,
  listProcesses,
  repoRoot,
} from "../../cli/kvtest.js";
import { askKvtest } from "../../cli/resident.js";
import { repeatIfBusy } from "../../support/repeat-if-busy.js";
import { linesWith, shortenLists } from "../../support/wording.js";

/** Creates a folder with the definition and the program of the fixture. */
function createProject(): string {
  const dir = freshDir();
  cpSync(join(repoRoot, "test/store/database/fixture"), dir, { recursive: true });
  return dir;
}

interface Result extends RunVerdict {
  readonly dir: string;
  readonly command: string;
}
const LOAD = ["--concurrency", "6", "--rate", "300"];
const SHORT = ["--time-limit", "1.5", ...LOAD];

const run = async (
  dir: string,
  ...args: readonly string[]
): Promise<Result & { readonly exitCode: number }> => {
  // Only one account has money at first, so transfers overlap only after many, however long they take.
  const { exitCode, stdout, stderr } = await kvtest(
    ["run", "--db", "ledger.ts", ...args, "--operations", "600", ...LOAD, "--json"],
    dir,
  );
  if (!stdout.startsWith("{")) throw new Error(stderr);
  return { ...(JSON.parse(stdout) as Result), exitCode: exitCode ?? -1 };
};

test("a database that implements only transact is expected to be strictly serializable", async () => {
  const dir = createProject();
  const attempt = (seed: number) => run(dir, "--workload", "list-append", "--seed", String(seed));
  const { status, expectedChecks, dir: folder } = await repeatIfBusy(attempt);
  expect([status, expectedChecks]).toEqual([
    "valid",
    ["isolation", "survived", "completed", "tested"],
  ]);
  expect(JSON.parse(readFileSync(join(dir, folder, "config.json"), "utf8"))).toMatchObject({
    database: { name: "ledger", settings: { checks: "on" } },
    workload: { check: { consistency: ["strict-serializable"] } },
  });
  expect(listProcesses(dir)).toEqual([]);
});

test("a database without conflict checks loses updates, and the run can be repeated if --db names its file", async () => {
  const dir = createProject();
  const attempt = (seed: number) =>
    run(dir, "--workload", "bank", "--set", "checks=off", "--seed", String(seed));
  const caught = await repeatIfBusy(attempt);
  expect(caught.because).toContain("Wrong total");
  expect(caught.exitCode).toBe(1);
  const withoutDb = await kvtestHere(["run", "--like", caught.dir], dir);
  expect([withoutDb.exitCode, withoutDb.stderr]).toEqual([
    254,
    expect.stringContaining("--db FILE"),
  ]);
  const like = ["run", "--like", caught.dir, "--db", "ledger.ts"];
  for (const flag of ["--verbose", "--allow-untested"]) {
    const refused = await kvtestHere([...like, flag], dir);
    expect([refused.exitCode, refused.stderr]).toEqual([
      254,
      expect.stringContaining(`${flag} has no effect`),
    ]);
  }
  const again = await askKvtest([...like, "--fail-fast", "--json"], dir);
  const { dir: repeated } = JSON.parse(again.stdout) as Result;
  expect(readFileSync(join(dir, repeated, "config.json"), "utf8")).toContain('"checks": "off"');
});

test("a panic in the log of a node is reported, and the data is kept", async () => {
  const dir = createProject();
  const start = `{ command: "sh", args: ["-c", "echo 'panic: lost a page' && exec node ledger.mjs {host} {port}"] }`;
  const definition = `import ledger from "./ledger.ts";
export default { ...ledger({ checks: "on" }), start: ${start} };`;
  writeFileSync(join(dir, "broken.ts"), definition);
  const flags = [
    "run",
    "--db",
    "broken.ts",
    "--workload",
    "list-append",
    "--time-limit",
    "1",
    "--rate",
    "100",
    "--json",
  ];
  const { stdout } = await askKvtest(flags, dir);
  const result = JSON.parse(stdout) as Result;
  expect(result).toMatchObject({
    because: expect.stringContaining('n1 logged "panic: lost a page"'),
  });
  expect(existsSync(join(dir, result.dir, "data"))).toBe(true);
});

test("a suite accepts a database and its settings like the command line", async () => {
  const dir = createProject();
  writeFileSync(
    join(dir, "kvtest.config.yaml"),
    `database: ledger.ts
run: { nemesis: none, workload: bank, operations: 450, rate: 300 }
retries: 3
tests:
  - { name: checked, expect: bank, unknown: retry }
  - { name: unchecked, run: { set: checks=off }, expect: bank, expected: invalid }
  - { name: misspelled, run: { set: check=off } }
`,
  );
  const wrong = await kvtestHere(["ci"], dir);
  expect(wrong.exitCode, wrong.stderr).toBe(254);
  expect(linesWith(wrong.stderr, "check=off")).toMatchInlineSnapshot(
    `"line 7: tests[2].run: invalid value for --set: "check=off" (this database has checks)"`,
  );
  const text = readFileSync(join(dir, "kvtest.config.yaml"), "utf8")
    .split("\n")
    .slice(0, 6)
    .join("\n");
  writeFileSync(join(dir, "kvtest.config.yaml"), text);
  expect((await askKvtest(["ci", "--only", "check", "--seed", "1"], dir)).stdout).toContain(
    "2 passed",
  );
});

test("a sweep compares the settings of a database with its own client and workload", async () => {
  const flags = [
    "--db",
    "ledger.ts",
    "--workload",
    "bank",
    "--set",
    "checks=on,off",
    "--nemesis",
    "none",
  ];
  const listed = await kvtestHere(["sweep", ...flags, "--list"], createProject());
  expect(listed.stdout).toBe("checks=on\nchecks=off");
  // Only one account has money at first, so a few transfers might all be refused.
  const sweep = ["sweep", ...flags, ...SHORT, "--for", "0", "--runs", "1", "--json"];
  const attempt = async (seed: number) =>
    askKvtest([...sweep, "--seed", String(seed)], createProject());
  const { stdout } = await repeatIfBusy(attempt);
  // With --for 0, only the best setting is tested to the end. That may be either.
  expect(JSON.parse(stdout), stdout).toMatchObject({
    settings: [{ name: "checks=on", flaws: [] }, { name: "checks=off" }],
    recommendation: { status: "valid" },
  });
});

test("the client can be a program in any language", async () => {
  const dir = createProject();
  cpSync(join(repoRoot, "test/search/gate/fixture/notebook.py"), join(dir, "notebook.py"));
  const definition = {
    name: "notebook",
    start: { command: "python3", args: ["notebook.py", "--port", "{port}", "--data", "{data}"] },
    ready: { http: "/health" },
    client: { command: "python3", args: ["notebook-client.py", "{host}", "{port}"] },
    run: { nodes: "1" },
  };
  const broken = {
    ...definition,
    smokeTest: false,
    client: { command: "python3", args: ["no-client.py"] },
  };
  writeFileSync(join(dir, "broken.yaml"), JSON.stringify(broken));
  const { exitCode, stderr } = await askKvtest(["run", "--db", "broken.yaml"], dir);
  expect([exitCode, stderr]).toEqual([
    254,
    expect.stringMatching(/no client can connect: .*no-client\.py/s),
  ]);
  writeFileSync(join(dir, "notebook.yaml"), JSON.stringify(definition));
  const flags = [
    "run",
    "--db",
    "notebook.yaml",
    "--concurrency",
    "2",
    "--time-limit",
    "3",
    "--rate",
    "50",
    "--json",
  ];
  const ended = await repeatIfBusy<CommandResult>(async (seed) =>
    askKvtest([...flags, "--seed", String(seed)], dir),
  );
  expect(JSON.parse(ended.stdout || ended.stderr)).toMatchObject({
    status: "valid",
    expectedChecks: ["linearizable", "converges", "survived", "completed", "tested"],
  });
  expect(listProcesses(dir)).toEqual([]);
});

test("problems of a definition are reported before anything is started", async () => {
  const dir = createProject();
  const errorOf = async (...args: readonly string[]) => {
    const { exitCode, stderr } = await kvtestHere(["run", ...args], dir);
    expect([exitCode, existsSync(join(dir, "runs"))], stderr).toEqual([254, false]);
    return stderr;
  };
  expect(shortenLists(await errorOf("--db", "ledgre"))).toMatchInlineSnapshot(`
    "kvtest: invalid database:
      invalid value for --db: "ledgre" (expected one of reference, etcd, redis, …, maelstrom:PROGRAM, or the file of a definition or test such as ./mydb.ts)"
  `);
  expect(await errorOf("--db", "./none.ts")).toContain("no such file");
  expect(await errorOf("--db", "ledger.ts")).toMatchInlineSnapshot(`
    "kvtest: invalid options:
      --workload register requires a client with read and write, which ledger does not have (expected one of list-append, rw-register, bank, long-fork, causal-reverse, monotonic, unique-ids, counter, pn-counter, eventual-counter, set, set-full, eventual-set, queue, total-queue)"
  `);
  expect(shortenLists(await errorOf("--set", "checks=off"))).toMatchInlineSnapshot(`
    "kvtest: invalid options:
      invalid value for --set: "checks=off" (the reference store has quorum-timeout, fsync, bug, …, other databases need --db)"
  `);
  expect(
    await errorOf("--db", "ledger.ts", "--workload", "bank", "--mode", "raft"),
  ).toMatchInlineSnapshot(`
    "kvtest: invalid options:
      --mode applies to the reference store only, not to ledger (--db reference selects it)"
  `);
  writeFileSync(join(dir, "empty.yaml"), "name: empty\n");
  expect(await errorOf("--db", "empty.yaml")).toContain("empty.yaml: start:");
  const missing =
    "name: gone\nstart: { command: x }\nprograms: [{ command: no-such-server, package: some-package }]\n";
  writeFileSync(
    join(dir, "gone.yaml"),
    `${missing}http: { read: { path: /r }, write: { path: /w } }\n`,
  );
  expect(await errorOf("--db", "gone.yaml")).toMatch(/no-such-server not found: .*some-package/);
});
