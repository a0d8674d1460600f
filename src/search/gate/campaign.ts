/**
 * Turns the options of a campaign into a suite. Each of its tests is a gate that gives part of its
 * time to drawn tests. Starts nothing.
 */

import {
  combineSettings,
  formatArguments,
  formatSetting,
  loadDatabases,
  readAxes,
  type Setting,
  toOptions,
} from "../../config/axes.js";
import { withOptions } from "../../config/options.js";
import { expectsSomething } from "../../config/possible-faults.js";
import { resolveTest, withSeed } from "../../config/resolve-test.js";
import { formatSuiteCommand, loadSuite, type Suite } from "../../config/suite.js";
import type { Given } from "../../core/option.js";
import { KVTEST } from "../../core/own-command.js";
import type { TestSource } from "../../core/resolved-test.js";
import { hideInCommand, hideInOptions } from "../../core/secrets.js";
import { requireValue, UsageError } from "../../core/usage-error.js";
import { locateStore } from "../../run/placement/run-test.js";
import { REFERENCE } from "../../store/reference/reference.js";
import { readSearchFlags } from "../pool/flags.js";
import type { DrawnTests } from "../pool/shares.js";
import { findSeedOfPart, readPart, WHOLE } from "../record/parts.js";
import { drawTest } from "./draw-test.js";
import type { SelectedSuite } from "./select-tests.js";

export const CAMPAIGN_TIME = "10m";

/** The options of `kvtest campaign`, with those of `kvtest run`. They have not been validated. */
export interface CampaignOptions extends Given {
  readonly for?: string;
  readonly runs?: string;
  readonly shard?: string;
  readonly seed: string;
}

/**
 * Plans the tests of the suite at `path`, or with null those that the options describe. `command` is
 * the command line of the campaign.
 *
 * @throws UsageError with all problems
 */
export async function selectCampaign(
  path: string | null,
  flags: CampaignOptions,
  command: string,
): Promise<SelectedSuite> {
  const problems: string[] = [];
  const part = readPart(flags.shard, process.env, problems) ?? WHOLE;
  const time = flags.for ?? (flags.runs === undefined ? CAMPAIGN_TIME : undefined);
  const { seed, runs: total, jobs, forMs } = readSearchFlags({ ...flags, for: time }, problems);
  const { axes, fixed } = readAxes(flags, problems);
  if (seed === undefined || problems.length > 0) throw new UsageError("invalid options:", problems);

  const suite = path === null ? null : await loadSuite(path, seed);
  const settings = combineSettings(axes);
  const varied = suite ? varySuite(suite) : await varySettings(settings, fixed, seed);

  // Seed number j belongs to part j modulo the number of parts.
  const count = Math.max(1, Math.ceil(((total ?? Infinity) - part.index) / part.count));
  const runs = varied.map(({ test, vary }, index) => {
    const draw = (number: number, leftMs: number) =>
      vary((seed + part.index + number * part.count) % 2 ** 32, leftMs);
    const drawn = { count, draw };
    return { index, test: { ...test, retries: 0 }, seed: findSeedOfPart(seed, part), drawn };
  });
  const words = [fixed, ...settings].map((setting) => formatArguments(hideInOptions(setting)));
  return {
    suite: suite ?? { file: "campaign", tests: varied.map(({ test }) => test) },
    seed,
    named: runs,
    runs,
    count: runs.length,
    repeatsFailed: false,
    jobs,
    forMs: (forMs ?? Infinity) / runs.length,
    part,
    options: [...words, time && `--for ${time}`, total && `--runs ${total}`].filter(
      (word): word is string => Boolean(word),
    ),
    campaign: hideInCommand(command),
  };
}

/** A test that names its trials or faults is repeated as it is. Only its seed changes. */
const varySuite = ({ file, tests }: Suite) =>
  tests.map((test) => {
    const { loaded, test: spec } = test.resolved;
    const command = formatSuiteCommand({ file, test: test.name });
    const { trials: _trials, ...options } = loaded.options;
    const repeat = (seed: number) => ({
      resolved: withSeed(test.resolved, seed),
      command: `${command} --seed ${seed}`,
    });
    return { test, vary: spec.nemesis.search ? drawFrom({ ...loaded, options }, null) : repeat };
  });

/** `given` are the options of the command line, or null if the source has them. */
const drawFrom =
  (source: TestSource, given: Setting | null): DrawnTests["draw"] =>
  (seed, leftMs) => {
    const drawn = drawTest(source, given ?? {}, { seed, leftMs });
    const { setting, resolved } = requireValue(drawn, "invalid options:");
    // Without the options of a suite, only the folder of the run can repeat it.
    const command = given
      ? `${KVTEST} run ${formatArguments(setting)} --seed ${seed}`
      : { store: locateStore(resolved) };
    return { resolved, command };
  };

/** Creates a test for each combination of the values that the options list. */
async function varySettings(settings: readonly Setting[], fixed: Setting, seed: number) {
  const complete = (own: Setting): Setting => ({ db: REFERENCE, ...fixed, ...own });
  const databases = await loadDatabases(settings.map(complete));

  return settings.map((own) => {
    const setting = complete(own);
    const source = databases.get(setting["db"]!)!;
    const vary = drawFrom(source, setting);
    // Drawing a test finds invalid options before anything runs.
    const first = vary(seed, Infinity).resolved;

    // The options may be incomplete without drawn ones, as when a planted bug needs a certain mode.
    const isWritten = "faults" in setting || "trials" in setting;
    const options = { ...toOptions(setting), trials: "all" };
    const gate = isWritten
      ? null
      : resolveTest({ ...withOptions(source, options), allowsSearch: true }, seed);
    const resolved = gate?.ok && expectsSomething(gate.value.test) ? gate.value : first;

    const name = settings.length > 1 ? formatSetting(hideInOptions(own)) : "campaign";
    const policy = { expected: "valid", unknown: "fail", retries: 0, runs: 1, known: [] } as const;
    const expect = resolved.test.expectedChecks;
    return { test: { ...policy, name, resolved, expect, isSeeded: false, line: null }, vary };
  });
}
