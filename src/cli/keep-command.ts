/** `kvtest keep`: keeps the walk of a defect for the later gates of a suite. */

import { realpathSync } from "node:fs";
import { Command } from "commander";
import { loadSuite, type Suite } from "../config/suite.js";
import { formatKeepCommand, keepWalk } from "../search/rerun/keep-walk.js";
import { readRerunLog } from "../search/rerun/log-file.js";
import { chooseFailure, listFailures, readFoundRun } from "../search/rerun/rerun-defect.js";
import { createTarget } from "../search/rerun/target.js";
import { UsageError } from "./exit.js";
import { planRepetition, splitLike } from "./like.js";
import { relativePath } from "./progress-text.js";

export function keepCommand(): Command {
  return new Command("keep")
    .argument("<defect...>", "what follows --like in the line that reproduces the defect")
    .option("--suite <file>", "the suite (default: kvtest.config.* in this folder)")
    .addHelpText(
      "after",
      `
The walk becomes a file in kvtest-walks/ beside the suite. To drop the walk,
delete that file.

Examples:
  kvtest keep runs/latest`,
    )
    .action(async (paths: readonly string[], flags: { readonly suite?: string }) => {
      const suite = await loadSuite(flags.suite, 0);
      for (const path of paths) process.stdout.write(`${await keep(path, suite)}\n`);
    });
}

/** Resolves with the message for the user. */
async function keep(path: string, suite: Suite): Promise<string> {
  const named = splitLike(path);
  const resolved = await planRepetition(named.dir, suite.file, {});
  const { found, knownThen } = await readFoundRun(named.dir, resolved);
  if (found.findings.length === 0 || resolved.written === null) {
    throw new UsageError("nothing to keep:", [`${path} has no walk that has failed`]);
  }

  const { signature } = chooseFailure(found, named).violation;
  const target = createTarget(resolved, found, { signature, knownThen });
  const file = keepWalk(target, readRerunLog(realpathSync(named.dir), target), suite);
  const wrote = `wrote ${relativePath(file)}. Commit it: kvtest ci runs this walk first.`;
  if (named.signature !== undefined) return wrote;

  const others = listFailures(found)
    .map(({ violation }) => violation.signature)
    .filter((other) => other !== signature)
    .map((other) => formatKeepCommand({ dir: named.dir, signature: other }, suite.file));
  return [wrote, ...others.map((command) => `That run has another defect: ${command}`)].join("\n");
}
