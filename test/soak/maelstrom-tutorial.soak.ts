/** Builds the programs of the tutorial from its code blocks, and runs its commands. */

import { chmodSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { type CommandResult, freshDir, kvtest, listProcesses, repoRoot } from "../cli/kvtest.js";
import { expectFoundInMost } from "../support/measure-rate.js";

const readme = readFileSync(join(repoRoot, "src/docs/course/maelstrom.md"), "utf8");
const tutorial = readme.slice(readme.indexOf("## Tutorial"), readme.indexOf("## Differences"));
const blocks = [...tutorial.matchAll(/^```(\w*)\n(.*?)^```$/gms)].map(
  ([, kind = "", text = ""]) => ({ kind, text }),
);

/** The warning about a storm of messages. The reader ends that run with Ctrl-C. */
const STORM = /sent each other \d+ messages for \d+ requests/;

/** The exit code of each command, and a part of its output that the tutorial also shows. */
const FAILURES = [
  [254, /sent a malformed reply: its "in_reply_to" is null/],
  [1, /n\d never got \d+ elements? \(/],
  [2, STORM],
  [1, /n\d never got \d+ elements? \(/],
  [1, /n\d never got \d+ elements? \(/],
] as const;

const dir = freshDir();
const files = { "node.mjs": "", "broadcast.mjs": "" };

function write(name: keyof typeof files, text: string): void {
  files[name] = text;
  writeFileSync(join(dir, name), text);
  chmodSync(join(dir, name), 0o755);
}

/** Applies the changes of a diff, which are separated by empty lines. */
function applyDiff(diff: string): void {
  for (const change of diff.trimEnd().split("\n\n")) {
    const lines = change.split("\n");
    const keep = (sign: string): string =>
      lines.flatMap((line) => (line.startsWith(sign) ? [] : [`${line.slice(1)}\n`])).join("");
    const [before, after] = [keep("+"), keep("-")];
    const names = (["node.mjs", "broadcast.mjs"] as const).filter((name) =>
      files[name].includes(before),
    );
    expect(names, change).toHaveLength(1);
    write(
      names[0]!,
      files[names[0]!].replace(before, () => after),
    );
  }
}

async function run(command: string, seed: number): Promise<CommandResult> {
  const words = command.trim().split(" ").slice(1);
  const running = kvtest([...words, "--seed", String(seed), "--quiet"], dir);
  running.stderr.on("data", (text) => {
    if (STORM.test(String(text))) running.kill("SIGINT");
  });
  return running;
}

const output = ({ stdout, stderr }: CommandResult): string =>
  `${stderr}\n${stdout}`.replaceAll(/\s+/g, " ");

test("each step of the tutorial fails as described, and the next one repairs it", async () => {
  let step = 0;
  let command = "";
  for (const [i, { kind, text }] of blocks.entries()) {
    if (kind === "js") write(text.startsWith("#!") ? "broadcast.mjs" : "node.mjs", text);
    if (kind === "diff") applyDiff(text);
    if (kind !== "sh") continue;
    // The new program passes what the previous one failed.
    if (command.includes("--nemesis")) {
      const repaired = await run(command, 1);
      expect(repaired.exitCode, output(repaired)).toBe(0);
    }
    command = text;
    const [exitCode, message] = FAILURES[step++]!;
    const hasFailed = (ended: CommandResult): boolean =>
      ended.exitCode === exitCode && message.test(output(ended));
    const ended = await expectFoundInMost((seed) => run(command, seed), hasFailed);
    expect([step, hasFailed(ended)], output(ended)).toEqual([step, true]);
    expect(blocks[i + 1]?.text.replaceAll(/\s+/g, " ")).toMatch(message);
  }
  expect(step).toBe(FAILURES.length);
  const repaired = await run(command, 1);
  expect(repaired.exitCode, output(repaired)).toBe(0);

  const large = "--node-count 25 --rate 100 --time-limit 5 --latency 100";
  const timed = await run(command.replace(/--node-count.*/, large), 1);
  expect(output(timed)).toMatch(/challenge 3d: target missed: [\d.]+ messages per operation/);
});

test("no process is left behind", () => {
  expect(listProcesses(dir)).toEqual([]);
});
