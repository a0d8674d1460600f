/**
 * Writes down the trials of a violation as a test of a suite, so that the user can keep it as a
 * regression test. The frequency holds only for exactly these trials and options, so the test states them all.
 */

import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { Document } from "yaml";
import { toKebabCase } from "../../checker/base/text.js";
import { SITUATION_IDS } from "../../checker/run/situations.js";
import { readSuiteOutline } from "../config/load.js";
import { normalizeOptions, TEST_OPTIONS, WORKLOAD_PREFIX } from "../config/options.js";
import { findSuiteFile, readConfigFile } from "../config/read-file.js";
import { implyTest } from "../config/suite.js";
import { FORMAT } from "../core/format.js";
import type { ResolvedTest } from "../core/resolved-test.js";
import { HIDDEN, hideSecrets, isSecretName, replaceTexts } from "../core/secrets.js";
import { nameNodes, type TestSpec } from "../core/test-spec.js";
import type { Trial } from "../core/trial.js";
import { describeSubject } from "../diagnosis/describe.js";
import { writeFileAtomically, writeJson } from "../directory/create-run.js";
import { hasSettings } from "../plan/drawn-faults.js";
import { formatWalk } from "../plan/walk-text.js";
import type { Frequency } from "../record/fisher.js";

/** The share of CI runs that would miss the defect if it came back at the measured frequency. */
const MISS_SHARE = 0.05;

/** The trials that have shown a defect, and how often. */
export interface FailingTrials extends Frequency {
  readonly signature: string;
  readonly trials: readonly Trial[];
  /** What the trials must go through to show it: situations, and effects of faults. */
  readonly needs: readonly string[];
}

/**
 * Saves the test in `dir`, and returns the path of its file. Returns null if YAML cannot name the
 * database.
 */
export async function saveRegressionTest(
  resolved: ResolvedTest,
  { signature, trials, needs, hits, reruns }: FailingTrials,
  dir: string,
): Promise<string | null> {
  const { test } = resolved;
  const { origin } = resolved.loaded;
  const suiteFile = typeof origin?.database === "string" && findSuiteFile(origin.database);
  const read = suiteFile && (await readConfigFile(suiteFile));
  const suite = read && "data" in read ? readSuiteOutline(read.data) : null;

  // `--db SUITE` takes the database of the first test if the suite has none.
  const index = origin?.test ?? (suite?.database === undefined ? 0 : -1);
  const database = suite === null ? origin?.database : suite.tests?.[index]?.database;
  if (database && !isDeepStrictEqual(JSON.parse(JSON.stringify([database])), [database])) {
    return null;
  }

  // The lines of a walk give its instructions, unless the test has settings for its kills or cuts,
  // or the walk is to send the same requests again.
  const last = trials.at(-1)!;
  const isPlain =
    !["kill", "partition"].some((kind) => hasSettings(resolved, kind)) &&
    !last.actions.some((instruction) => "same" in instruction);
  const name = `${last.name}: ${signature}`;
  const walk =
    trials.length === 1 && isPlain && last.walk ? formatWalk(last.walk).join("\n") : undefined;
  const trialsFile = `${name.replaceAll(/\W+/g, "-")}.json`;
  const aims = SITUATION_IDS.filter((id) => needs.includes(id));
  if (!walk) {
    writeJson(join(dir, trialsFile), {
      format: FORMAT,
      trials: [...trials.slice(0, -1), { ...last, aims }],
    });
  }

  const entry = {
    name,
    database: replaceTexts(database, (text, field) =>
      isSecretName(field) ? HIDDEN : hideSecrets(text),
    ),
    expect: describeSubject({ ...test, limits: [], checkers: [] }).expected,
    // One extra miss is assumed, because 10 hits in 10 reruns do not prove a frequency of 100 %.
    runs: Math.ceil(Math.log(MISS_SHARE) / Math.log(1 - hits / (reruns + 1))),
    run: { faults: walk ?? trialsFile, ...listOptions(test) },
  };

  // A suite without tests implies one. That is written out, so that it still runs beside the new one.
  const implied =
    suite && !suite.tests && implyTest(normalizeOptions(suite.run ?? {}, () => undefined));
  const document = new Document({ tests: implied ? [implied, entry] : [entry] });
  const steps = last.walk ? formatWalk(last.walk).map((line) => `   ${line}`) : [];
  document.commentBefore = walk
    ? null
    : [` Copy ${trialsFile} from this folder to that of the suite.`, ...steps].join("\n");

  const file = join(dir, "regression.yaml");
  writeFileAtomically(file, document.toString({ lineWidth: 0 }));
  return file;
}

/**
 * The options that give this test again. It draws its own seed, as the reruns did, and its trials
 * decide its length. Namespaces are the default where they exist, and hosts belong to one setup.
 */
function listOptions({ seed: _seed, timeLimitMs: _limit, ...test }: TestSpec) {
  const { workload, nodes, rate, network, database } = test;
  const plain = Object.entries(test).flatMap(([field, value]) => {
    const name = field.replace(/Ms$/, "");
    if (!(name in TEST_OPTIONS) || ["object", "undefined"].includes(typeof value)) return [];
    return [[toKebabCase(name), name === field ? value : `${Number(value)}ms`]];
  });
  const set = [
    ...Object.entries(database.settings).filter(([, value]) => value !== HIDDEN),
    ...Object.entries(workload.isBuiltIn ? workload.options : {}).map(([name, value]) => [
      WORKLOAD_PREFIX + toKebabCase(name),
      value,
    ]),
  ];
  return {
    ...Object.fromEntries(plain),
    workload: workload.isBuiltIn ? workload.name : undefined,
    nodes: isDeepStrictEqual(nodes, nameNodes(nodes.length)) ? nodes.length : nodes,
    rate: rate ?? "max",
    network: network === "namespaces" || network === "hosts" ? undefined : network,
    set: Object.fromEntries(set),
  };
}
