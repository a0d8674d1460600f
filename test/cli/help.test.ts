import { readFileSync } from "node:fs";
import { execa } from "execa";
import { split } from "shlex";
import { expect, test } from "vitest";
import { COMMAND_GROUPS, COMMANDS } from "../../src/cli/commands.js";
import { longTest } from "../support/long-tests.js";
import { kvtestHere, program } from "./kvtest.js";

const COLUMNS_MAX = 80;

const PATHS = [
  ...COMMANDS.map(({ name }) => name),
  ...COMMAND_GROUPS.flatMap(({ name, commands }) =>
    commands.map((command) => `${name} ${command.name}`),
  ),
].map((path) => `kvtest ${path}`);

test.each(["kvtest", ...PATHS])(
  "the help of %s names it, fits the width of a terminal and has an example",
  async (path) => {
    const { exitCode, stdout } = await kvtestHere([...path.split(" ").slice(1), "--help"]);
    const lines = stdout.split("\n");
    expect(exitCode).toBe(0);
    expect(lines[0]).toMatch(new RegExp(`^Usage: ${path} [[<]`));
    expect(lines.filter((line) => line.length > COLUMNS_MAX)).toEqual([]);
    expect(stdout).toContain(`Examples:\n  ${path}`);
  },
);

test.each(COMMANDS)("the examples of $name have only options that it knows", async (entry) => {
  const { stdout } = await kvtestHere([entry.name, "--help"]);
  const lines = stdout.replaceAll("\\\n", "").split("\n");
  for (const example of lines.filter((line) => line.startsWith(`  kvtest ${entry.name} `))) {
    const command = (await entry.load()).exitOverride();
    expect(command.parseOptions(split(example).slice(2)).unknown, example).toEqual([]);
  }
});

test("the help lists the commands", async () => {
  const { stdout } = await kvtestHere(["--help"]);
  await expect(`${stdout}\n`).toMatchFileSnapshot("snapshots/help.txt");
});

test("run --help shows the options of a mode, of a workload, or all", async () => {
  const common = await optionsOf();
  expect(common).toContain("--nemesis");
  expect(common).not.toContain("--set heartbeat");
  expect(await optionsOf("--mode", "sequencer")).toEqual([
    "--write-quorum",
    "--read-quorum",
    "--set reads",
    "--set quorum-timeout",
    "--set fsync",
    "--set bug",
  ]);
  expect(await optionsOf("--workload", "bank")).toEqual([
    "--set workload.accounts",
    "--set workload.total",
    "--set workload.max-transfer",
    "--set workload.negative-balances",
  ]);
  const all = await optionsOf("--all");
  expect(all).toEqual(
    expect.arrayContaining([
      ...common,
      "--set heartbeat",
      "--set workload.accounts",
      "--fail-fast",
    ]),
  );
});

async function optionsOf(...args: readonly string[]): Promise<readonly string[]> {
  const { stdout } = await kvtestHere(["run", "--help", ...args]);
  return [...stdout.matchAll(/^ {2}(?:-\w, )?(--set [\w.-]+|--[\w-]+)/gm)].flatMap(
    (match) => match[1] ?? [],
  );
}

test("an unknown command or option exits with 254 and suggests the right one", async () => {
  const option = await kvtestHere(["run", "--replicaton-delay", "3"]);
  expect([option.exitCode, option.stderr]).toEqual([
    254,
    expect.stringContaining("Did you mean --replication-delay?"),
  ]);
  const command = await kvtestHere(["heel"]);
  expect([command.exitCode, command.stderr]).toEqual([
    254,
    expect.stringContaining("Did you mean heal?"),
  ]);
});

longTest("--version and --help load no command and no checker", async () => {
  const hook = `import { writeSync } from "node:fs";
    export function load(url, context, next) { writeSync(2, url + "\\n"); return next(url, context); }`;
  const register = `import { register } from "node:module"; register(${JSON.stringify(dataUrl(hook))});`;
  const loadedBy = async (flag: string): Promise<string> =>
    (await execa(process.execPath, ["--import", dataUrl(register), program, ...flag.split(" ")]))
      .stderr;
  for (const flag of ["--version", "--help", "--nonsense --help"]) {
    const loaded = await loadedBy(flag);
    expect(loaded).toContain("/chunks/program-");
    expect(loaded.match(/\/chunks\/[\w-]+-command-\w+\.js/g)).toBeNull();
    const code = loaded.match(/^file:.*/gm)!.map((url) => readFileSync(new URL(url), "utf8"));
    expect(code.join().includes("function judgeHistory(")).toBe(false);
  }
  expect(await loadedBy("doctor --help")).toContain("/chunks/doctor-command-");
});

const dataUrl = (code: string): string => `data:text/javascript,${encodeURIComponent(code)}`;

test("--faults with a kind points to --nemesis", async () => {
  const { exitCode, stderr } = await kvtestHere("run --faults pause".split(" "));
  expect([exitCode, stderr]).toEqual([254, expect.stringContaining("--nemesis pause")]);
});
