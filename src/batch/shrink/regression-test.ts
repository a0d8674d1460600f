/** Writes down the trials of a violation as a test of a suite. */

import { isDeepStrictEqual } from "node:util";
import { Document } from "yaml";
import { isObject } from "../../../checker/base/json.js";
import { toKebabCase } from "../../../checker/base/text.js";
import type { PlannedTest } from "../../config/loaded-test.js";
import { normalizeOptions, WORKLOAD_PREFIX } from "../../config/options.js";
import { planTest } from "../../config/plan.js";
import { implyTest } from "../../config/suite.js";
import { HIDDEN } from "../../core/secrets.js";
import { nameNodes, type TestSpec } from "../../core/test-spec.js";
import type { MeasuredRate } from "../../directory/run-directory.js";

export interface RegressionTest {
  /** The lines for `kvtest.config.yaml`. */
  readonly lines: readonly string[];
  /** The file beside the suite from which the test reads its trials. Null: it names them. */
  readonly trialsFile: string | null;
}

export interface RegressionInput {
  readonly planned: PlannedTest;
  readonly title: string;
  readonly rate: MeasuredRate;
  /** The name or the file of the database. Null: that of the suite. */
  readonly database: string | null;
  /** The content of the suite that gets the test. Null: there is none yet. */
  readonly suite: unknown;
}

/** The share of gates that may miss the defect if it comes back. */
const MISS_SHARE = 0.05;

/** Null: the test has something that these lines cannot say, such as data centres. */
export function writeRegressionTest(input: RegressionInput): RegressionTest | null {
  const { planned, title, rate, database, suite } = input;
  const { test } = planned;
  const load = describeLoad(test);
  const expect = [undefined, listExpected(test)].filter((one) => repeats(planned, load, one));
  if (expect.length === 0) return null;

  // The standard plan draws the order of its trials, so it can stand only for a single one.
  const { trials: selection, selectedFrom, omitted } = test.nemesis;
  const names = rate.trials.map(({ name }) => name);
  const isStandard = selection !== undefined && names.length === 1;
  const trialsFile = `${title.replaceAll(/\W+/g, "-")}.json`;
  const plan = isStandard
    ? { trials: names[0], nemesis: omitted === undefined ? selectedFrom?.join() : undefined }
    : { faults: trialsFile };

  // One extra miss is assumed, because 10 hits in 10 attempts do not prove a rate of 100 %.
  const missShare = 1 - rate.hits / (rate.attempts + 1);
  const entry = {
    name: `${names.at(-1)}: ${title}`,
    database: database ?? undefined,
    expect: expect[0],
    runs: Math.ceil(Math.log(MISS_SHARE) / Math.log(missShare)),
    run: { ...plan, ...load },
  };
  return { lines: formatTests(entry, suite), trialsFile: isStandard ? null : trialsFile };
}

/** The options of a test, apart from its faults and its expectations. */
function describeLoad({ workload, database, nodes, ...test }: TestSpec) {
  const settings = [
    ...Object.entries(database.settings).filter(([, value]) => value !== HIDDEN),
    ...Object.entries(workload.options).map(([name, value]) => [
      WORKLOAD_PREFIX + toKebabCase(name),
      value,
    ]),
  ];
  return {
    seed: test.seed,
    workload: workload.name,
    nodes: isDeepStrictEqual(nodes, nameNodes(nodes.length)) ? nodes.length : nodes,
    clients: test.concurrency,
    rate: test.rate ?? "max",
    timeout: `${test.timeoutMs}ms`,
    set: settings.length === 0 ? undefined : Object.fromEntries(settings),
  };
}

const listExpected = ({ claims, workload }: TestSpec): readonly string[] =>
  claims.flatMap((claim) =>
    claim === "consistency" || claim === "isolation" ? (workload.check?.consistency ?? []) : claim,
  );

/** Whether these options give the cluster, the workload and the claims of the test. */
function repeats({ loaded, test }: PlannedTest, load: object, expect?: readonly string[]): boolean {
  const options = normalizeOptions({ ...load, expect }, () => undefined);
  const again = planTest({ ...loaded, options });
  const select = ({ workload, datacenters, claims }: TestSpec): string =>
    JSON.stringify([workload.check, datacenters, claims.toSorted()]);
  return again.ok && select(again.value.test) === select(test);
}

function formatTests(entry: object, suite: unknown): readonly string[] {
  // A suite without tests implies one, which must go on running.
  const hasTests = isObject(suite) && "tests" in suite;
  const run = isObject(suite) && isObject(suite["run"]) ? suite["run"] : {};
  const implied =
    suite === null || hasTests ? [] : [implyTest(normalizeOptions(run, () => undefined))];
  const document = new Document({ tests: [...implied, entry] });

  const lines = document.toString({ lineWidth: 0 }).trimEnd().split("\n");
  return hasTests ? lines.slice(1) : lines;
}
