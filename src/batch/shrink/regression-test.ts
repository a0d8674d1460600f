/**
 * Writes down the trials of a violation as a test of a suite, so that the user can keep it as a
 * regression test. The rate holds only for exactly these actions, so the test has the lines of a
 * walk that give them, or else reads them from a file. It gets only the options that it needs.
 */

import { dirname, resolve } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { Document } from "yaml";
import { toKebabCase } from "../../../checker/base/text.js";
import { addParts, loadDatabase, readSuiteOutline } from "../../config/load.js";
import {
  normalizeOptions,
  TEST_OPTIONS,
  WORKLOAD_PREFIX,
  withOptions,
} from "../../config/options.js";
import { findSuiteFile, readConfigFile } from "../../config/read-file.js";
import { resolveTest } from "../../config/resolve-test.js";
import { implyTest } from "../../config/suite.js";
import { splitTest } from "../../config/test.js";
import type { ResolvedTest, TestSource } from "../../core/resolved-test.js";
import { HIDDEN, hideSecrets, isSecretName, replaceTexts } from "../../core/secrets.js";
import { nameNodes, type TestSpec } from "../../core/test-spec.js";
import type { Trial } from "../../core/trial.js";
import type { MeasuredRate } from "../../directory/run-directory.js";
import { createNumbering } from "../../plan/written-plan.js";
import { REFERENCE } from "../../reference/reference.js";

export interface RegressionTest {
  /** The suite that gets the lines. */
  readonly suiteFile: string;
  readonly lines: readonly string[];
  /** The file beside the suite from which the test reads its trials, if it needs one. */
  readonly trialsFile: string | null;
}

export interface RegressionInput {
  readonly resolved: ResolvedTest;
  readonly title: string;
  readonly rate: MeasuredRate;
  /** Where the rate is saved, with its trials. */
  readonly rateFile: string;
}

/** The share of CI runs that would miss the defect if it came back at the measured rate. */
const MISS_SHARE = 0.05;

/** Returns null if the test has something that a suite cannot express. */
export async function writeRegressionTest(input: RegressionInput): Promise<RegressionTest | null> {
  const { resolved, title, rate, rateFile } = input;
  const target = await findTarget(resolved);
  if (target === null) return null;

  const options = findOptions(resolved.test, target.base, resolve(rateFile));
  if (options === null) return null;

  const name = `${rate.trials.at(-1)!.name}: ${title}`;
  const walk = writeWalk(
    rate,
    withOptions(
      target.base,
      normalizeOptions(options, () => undefined),
    ),
  );
  const trialsFile = walk === null ? `${name.replaceAll(/\W+/g, "-")}.json` : null;
  const { expect, ...run } = options;
  // One extra miss is assumed, because 10 hits in 10 reruns do not prove a rate of 100 %.
  const missShare = 1 - rate.hits / (rate.reruns + 1);
  const entry = {
    name,
    database: replaceTexts(target.database, (text, field) =>
      isSecretName(field) ? HIDDEN : hideSecrets(text),
    ),
    expect,
    runs: Math.ceil(Math.log(MISS_SHARE) / Math.log(missShare)),
    run: { faults: walk ?? trialsFile, ...run },
  };
  return { suiteFile: target.suiteFile, lines: formatTests(entry, target.suite), trialsFile };
}

/** Returns the text that gives this test exactly the trials of the rate, if they are one walk. */
function writeWalk({ trials }: MeasuredRate, loaded: TestSource): string | null {
  const faults = trials[0]!.lines?.join("\n");
  if (faults === undefined) return null;

  // A saved action lacks the fields that are undefined.
  const listActions = (series: readonly Trial[]): unknown =>
    JSON.parse(JSON.stringify(series.map(createNumbering()).map(({ actions }) => actions)));
  const again = resolveTest(withOptions(loaded, { faults }));
  return again.ok && isDeepStrictEqual(listActions(again.value.written!), listActions(trials))
    ? faults
    : null;
}

/**
 * Finds the suite that the code of the test came from, if any. In the result, `database` is what a
 * new test must name there, and `base` is such a test without any options. Returns null if YAML
 * cannot name the database.
 */
async function findTarget({ loaded: { origin } }: ResolvedTest) {
  const file = typeof origin?.database === "string" ? findSuiteFile(origin.database) : null;
  const read = file === null ? null : await readConfigFile(file);
  const suite = read !== null && "data" in read ? readSuiteOutline(read.data) : null;

  // `--db SUITE` takes the database of the first test if the suite has none.
  const index = origin?.test ?? (suite?.database === undefined ? 0 : -1);
  const database = suite === null ? origin?.database : suite.tests?.[index]?.database;
  const written = database ?? null;
  const isData = isDeepStrictEqual(JSON.parse(JSON.stringify([written])), [written]);
  const folder = suite === null ? "." : dirname(file!);
  const loaded = await loadDatabase(database ?? suite?.database ?? REFERENCE, folder);
  if (!loaded.ok || !isData) return null;

  const base = addParts(loaded.value, splitTest(suite?.run ?? {}, []));
  return { suite, suiteFile: suite === null ? "kvtest.config.yaml" : file!, database, base };
}

/**
 * The options that `base` needs, besides the file `faults`, to become this test. Each option is
 * left out in turn, and stays out if the test is planned the same without it. Returns null if no
 * options give this test.
 */
function findOptions(test: TestSpec, base: TestSource, faults: string) {
  const givesTest = (choices: readonly Choice[]): boolean => {
    const options = normalizeOptions({ faults, ...toOptions(choices) }, () => undefined);
    const again = resolveTest(withOptions(base, options), test.seed);
    return again.ok && isDeepStrictEqual(describe(again.value.test), describe(test));
  };

  let needed = listChoices(test);
  for (const choice of needed) {
    const fewer = needed.filter((kept) => kept !== choice);
    if (givesTest(fewer)) needed = fewer;
  }
  return givesTest(needed) ? toOptions(needed) : null;
}

/** The value of an option, or of a name in `set`. */
type Choice = readonly [name: string, value: unknown, isSetting?: true];

function toOptions(choices: readonly Choice[]): { readonly [name: string]: unknown } {
  const settings = choices.filter(([, , isSetting]) => isSetting);
  const options = choices.filter(([, , isSetting]) => !isSetting);
  const set = settings.length === 0 ? undefined : Object.fromEntries(settings);
  return { ...Object.fromEntries(options), set };
}

/**
 * Returns what a regression test must have in common with the run. The other fields are left out
 * for these reasons. The test draws its own seed, as the reruns did. Its trials decide its
 * faults, its length, and what is promised under the faults. Limits are about the whole run.
 * Namespaces are the default where they exist, and hosts belong to one setup.
 */
function describe(test: TestSpec) {
  const { seed: _s, nemesis: _n, timeLimitMs: _t, limits: _l, ...rest } = test;
  const {
    unpromised: _u,
    convergesIfReadable: _c,
    database,
    network,
    expectedChecks,
    ...same
  } = rest;
  const description = {
    ...same,
    network: network === "namespaces" || network === "hosts" ? undefined : network,
    expectedChecks: expectedChecks.toSorted(),
    settings: database.settings,
  };
  // A test from config.json has no fields that are undefined.
  return JSON.parse(JSON.stringify(description)) as typeof description;
}

/** Lists the options that could be needed to reproduce the test, each with its value. */
function listChoices(test: TestSpec): readonly Choice[] {
  const { workload, nodes, rate, expectedChecks, settings, ...fields } = describe(test);
  const plain = Object.entries(fields).flatMap(([field, value]): Choice[] => {
    const name = field.replace(/Ms$/, "");
    if (!(name in TEST_OPTIONS) || typeof value === "object") return [];
    return [[toKebabCase(name), name === field ? value : `${value}ms`]];
  });

  const models = workload.check?.consistency ?? [];
  const expect = expectedChecks.flatMap((checkName) =>
    checkName === "consistency" || checkName === "isolation" ? models : checkName,
  );
  const set = [
    ...Object.entries(settings).filter(([, value]) => value !== HIDDEN),
    ...Object.entries(workload.options).map(
      ([name, value]) => [WORKLOAD_PREFIX + toKebabCase(name), value] as const,
    ),
  ];

  return [
    ["expect", expect],
    ...set.map(([name, value]): Choice => [name, value, true]),
    ["workload", workload.name],
    ["nodes", isDeepStrictEqual(nodes, nameNodes(nodes.length)) ? nodes.length : nodes],
    ["rate", rate ?? "max"],
    ...plain,
  ];
}

function formatTests(entry: object, suite: ReturnType<typeof readSuiteOutline>): readonly string[] {
  // A suite without tests implies one test. That test is written out, so that it still runs beside
  // the new test.
  const hasTests = suite?.tests !== undefined;
  const run = normalizeOptions(suite?.run ?? {}, () => undefined);
  const implied = suite === null || hasTests ? [] : [implyTest(run)];
  const document = new Document({ tests: [...implied, entry] });

  const lines = document.toString({ lineWidth: 0 }).trimEnd().split("\n");
  return hasTests ? lines.slice(1) : lines;
}
