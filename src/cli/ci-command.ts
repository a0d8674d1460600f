/**
 * `kvtest ci` runs a suite of tests in CI.
 *
 * A test is a search on a pool of clusters, unless it names its trials or its faults. With
 * `--shard k/n`, each of n machines searches with a seed of its own, and they divide the other tests.
 */

import { Command } from "commander";
import { uniqBy } from "es-toolkit";
import { HOST_OPTIONS, TEST_OPTIONS } from "../config/options.js";
import { SUITE_FILES } from "../config/read-file.js";
import { listTrials, selectSuite } from "../search/gate/select-tests.js";
import { WALKING_TIME } from "../search/pool/flags.js";
import { UsageError } from "./exit.js";
import { allowOnly } from "./given-options.js";
import type { CiFlags } from "./run-ci.js";
import { addOptions } from "./test-options.js";

export function ciCommand(): Command {
  const command = new Command()
    .argument(
      "[suite]",
      `suite file, or a directory with ${SUITE_FILES[0]} or ${SUITE_FILES[4]} (default: .)`,
    )
    .option(
      "--only <text>",
      "run only the test, mix or trial with this name, or all whose names contain this text",
    )
    .option(
      "--for <time>",
      `the time limit of each search (default: ${WALKING_TIME}, and on until every mix has had its turn)`,
    )
    .option("--runs <n>", "run every test n times", "1")
    .option("--jobs <n>", "clusters at once (default: as many as the machine has room for)")
    .option(
      "--shard <k/n>",
      "run part k of n, such as 1/3, to spread the tests and searches over machines",
    )
    .option("--fail-fast", "stop at the first violation, and skip the remaining tests")
    .option("--list", "list the tests and their mixes or trials, and run nothing")
    .option("--seed <n>", "seed for tests without one of their own, or of the only selected test");

  const { recoveryTimeout } = TEST_OPTIONS;
  return addResultOptions(addOptions(command, { recoveryTimeout, ...HOST_OPTIONS }))
    .addHelpText(
      "after",
      `
Examples:
  kvtest ci
  kvtest ci kvtest.config.yaml --junit kvtest.xml
  kvtest ci --only busy --json
  kvtest ci --shard 1/3 --out results
  kvtest ci --merge results --junit kvtest.xml

If a part is stopped, the same command continues it.
In GitHub Actions, failures become annotations and the results a job summary.
Exit codes: 0 all tests passed, 1 a test failed, 2 a verdict is unknown`,
    )
    .action(async (file: string | undefined, flags: CiFlags) => {
      if (await mergeIfAsked(command, file)) return;

      allowOnly(command, "list", ["only", "shard"]);
      if (flags.list !== true) {
        const { runCi } = await import("./run-ci.js");
        process.exitCode = await runCi(file, flags, () => selectSuite(file, flags));
        return;
      }

      for (const { test } of uniqBy((await selectSuite(file, flags)).runs, ({ index }) => index)) {
        const trials = listTrials(test).map((name) => `  ${name}`);
        process.stdout.write(`${[test.name, ...trials].join("\n")}\n`);
      }
    });
}

/** Adds the options that say what becomes of the results of a suite or a campaign. */
export const addResultOptions = (command: Command): Command =>
  command
    .option("--merge <paths...>", "combine the parts of the latest search, and run nothing")
    .option("--html <file>", "also write the page to this file")
    .option("--junit <file>", "write the results as JUnit XML")
    .option("--verbose", "print every phase and fault, and the details of tests that pass")
    .option("--json", "print the results as JSON")
    .option("--quiet", "print no progress")
    .option("--out <dir>", "directory for the results", "runs");

/** Does what `--merge` asks for. Resolves with false if that option is not given. */
export async function mergeIfAsked(command: Command, suite: string | undefined): Promise<boolean> {
  const flags = command.opts<CiFlags>();
  if (flags.merge === undefined) return false;

  allowOnly(command, "merge", ["html", "junit", "verbose", "json", "quiet"]);
  if (suite !== undefined) {
    throw new UsageError("invalid options:", [`${suite}: a suite has no effect with --merge`]);
  }
  const { reportMerged } = await import("./run-ci.js");
  process.exitCode = await reportMerged(flags.merge, command.name(), flags);
  return true;
}
