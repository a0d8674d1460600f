/**
 * `kvtest campaign` searches for rare violations. It is the search of `kvtest ci`, which gives half of
 * its time to drawn tests.
 */

import { Command } from "commander";
import { SWEPT_OPTIONS } from "../config/axes.js";
import { findSuiteFile } from "../config/read-file.js";
import { listsTests } from "../config/suite.js";
import { KVTEST } from "../core/own-command.js";
import { quoteArgument } from "../core/quote-argument.js";
import { CAMPAIGN_TIME, type CampaignOptions, selectCampaign } from "../search/gate/campaign.js";
import { addResultOptions, mergeIfAsked } from "./ci-command.js";
import { UsageError } from "./exit.js";
import { addProjectDatabase, listGivenOptions } from "./given-options.js";
import { type CiFlags, runCi } from "./run-ci.js";
import { addHiddenOptions, warnOfUnusedFields } from "./test-options.js";

export function campaignCommand(): Command {
  const command = new Command()
    .argument("[suite]", "suite file, or its directory")
    .option("--fail-fast", "stop at the first violation")
    .option(
      "--for <time>",
      `how long each part searches, such as 30m (default: ${CAMPAIGN_TIME}, unless --runs is given)`,
    )
    .option("--runs <n>", "random tests, in all parts together")
    .option("--shard <k/n>", "run part k of n (default: from the scheduler)")
    .option("--seed <n>", "first seed, the same in all parts", "1")
    .option("--jobs <n>", "clusters (default: as many as the machine has room for)");

  return addHiddenOptions(addResultOptions(command), SWEPT_OPTIONS)
    .addHelpText(
      "after",
      `
A campaign is kvtest ci for longer, with random clusters, workloads
and further faults. Options of kvtest run are held fixed. A test of a suite that
names its trials or faults is repeated with many seeds.
After --for, only what a pass still lacks goes on.
If a campaign is stopped, the same command continues it.

Examples:
  kvtest campaign --db etcd --for 10m
  kvtest campaign --for 30m --shard 3/16 --out results
  kvtest campaign --merge results --html campaign.html

Exit codes: 0 no violation, 1 a run is invalid, 2 results are missing or unknown`,
    )
    .action(async (suite: string | undefined, flags: CiFlags) => {
      if (await mergeIfAsked(command, suite)) return;

      const hasRunOptions = listGivenOptions(command).some((name) => name in SWEPT_OPTIONS);
      if (suite !== undefined && hasRunOptions) {
        throw new UsageError("invalid options:", [
          "options of kvtest run cannot be combined with a suite, which has its own",
        ]);
      }
      const hasSuite =
        suite !== undefined ||
        (!hasRunOptions && findSuiteFile(".") !== null && (await listsTests()));
      if (!hasSuite) await addProjectDatabase(command);

      const line = [`${KVTEST} campaign`, ...command.parent!.args.slice(1).map(quoteArgument)].join(
        " ",
      );
      process.exitCode = await runCi(suite, flags, async () => {
        const path = hasSuite ? (suite ?? ".") : null;
        const selected = await selectCampaign(path, command.opts<CampaignOptions>(), line);
        for (const { test } of hasSuite ? [] : selected.runs) {
          warnOfUnusedFields(test.resolved.loaded);
        }
        return selected;
      });
    });
}
