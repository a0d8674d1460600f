/** Tests the example nodes without and with their bugs. */

import { join } from "node:path";
import { expect, test } from "vitest";
import type { RunVerdict } from "../../../checker/judge.js";
import { freshDir, listProcesses, repoRoot } from "../../cli/kvtest.js";
import { askKvtest } from "../../cli/resident.js";
import { repeatIfBusy } from "../../support/repeat-if-busy.js";

const out = freshDir();

async function run(file: string, options: string, seed: number, args: readonly string[]) {
  const bin = join(repoRoot, "test/store/maelstrom/nodes", file);
  const flags = [
    "--bin",
    bin,
    ...options.split(" "),
    "--seed",
    String(seed),
    "--out",
    out,
    "--json",
  ];
  const { exitCode, stdout, stderr } = await askKvtest([
    "maelstrom",
    "test",
    ...flags,
    "--",
    ...args,
  ]);
  const verdict =
    exitCode === 0 || exitCode === 1
      ? (JSON.parse(stdout) as RunVerdict & { readonly dir: string })
      : null;
  const { expectedChecks = [], verdicts = [] } = verdict ?? {};
  const invalid = verdicts
    .filter(({ status, checker }) => status === "invalid" && expectedChecks.includes(checker))
    .map(({ checker }) => checker);
  return { exitCode, stdout, invalid, dir: verdict?.dir, output: stderr + stdout.slice(0, 2000) };
}

const runsWithBug = new Map<string, ReturnType<typeof run>>();

/** Runs an example with its bug. Tests that ask for the same run share it. */
export function runWithBug(file: string, options: string): ReturnType<typeof run> {
  const key = `${file} ${options}`;
  const timed = `${options} --time-limit 3 --recovery-timeout 5`;
  const ended = runsWithBug.get(key) ?? repeatIfBusy((seed) => run(file, timed, seed, ["--bug"]));
  runsWithBug.set(key, ended);
  return ended;
}

export const EXAMPLES = [
  ["echo", "-w echo --node-count 1 --rate 50", "echo"],
  ["unique-ids", "-w unique-ids --node-count 3 --rate 200", "unique-ids"],
  [
    "broadcast",
    "-w broadcast --node-count 5 --rate 50 --nemesis partition --nemesis-interval 1",
    "eventual-set",
  ],
  ["g-set", "-w g-set --node-count 3 --rate 50", "eventual-set"],
  ["counter", "-w g-counter --node-count 3 --rate 50", "eventual-counter"],
  ["counter", "-w pn-counter --node-count 3 --rate 50", "eventual-counter"],
  ["lin-kv", "-w lin-kv --node-count 3 --concurrency 4n --rate 100", "linearizable"],
  ["transactions", "-w txn-list-append --node-count 1 --concurrency 4n --rate 100", "isolation"],
  ["transactions", "-w txn-rw-register --node-count 1 --concurrency 4n --rate 100", "isolation"],
  ["kafka", "-w kafka --node-count 2 --concurrency 2n --rate 100", "kafka"],
] as const;

export function testExamples(
  language: "mjs" | "py",
  examples: readonly (typeof EXAMPLES)[number][] = EXAMPLES,
): void {
  test.each(examples)(
    `%s.${language} %s is valid, and invalid with its bug`,
    async (name, options, checker) => {
      const file = `${name}.${language}`;
      const correct = await run(file, `${options} --time-limit 2`, 1, []);
      expect([correct.exitCode, correct.invalid], correct.output).toEqual([0, []]);
      const buggy = await runWithBug(file, options);
      expect([buggy.exitCode, buggy.invalid], buggy.output).toEqual([1, [checker]]);
      expect(listProcesses(out)).toEqual([]);
    },
  );
}
