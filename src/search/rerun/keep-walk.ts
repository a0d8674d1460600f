/** Writes the walk of a defect into the folder of a suite, so that every later gate runs it first. */

import { createHash } from "node:crypto";
import { mkdirSync } from "node:fs";
import { join, relative, resolve } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { pickBy } from "es-toolkit";
import { toKebabCase } from "../../../checker/base/text.js";
import { findOwner, type KeptFields, locateKeptWalks } from "../../config/kept-walks.js";
import { TEST_OPTIONS, WORKLOAD_PREFIX } from "../../config/options.js";
import { findSuiteFile } from "../../config/read-file.js";
import type { Suite } from "../../config/suite.js";
import { FORMAT } from "../../core/format.js";
import { KVTEST } from "../../core/own-command.js";
import { formatWalk } from "../../core/plan/walk-text.js";
import { quoteArgument } from "../../core/quote-argument.js";
import { HIDDEN, hideInOptions } from "../../core/secrets.js";
import { nameNodes, type TestSpec } from "../../core/test-spec.js";
import { UsageError } from "../../core/usage-error.js";
import { describeSubject } from "../../result/diagnosis/describe.js";
import { writeJson } from "../../result/directory/create-run.js";
import { findBaseline } from "./baseline.js";
import { isSameParts, type RerunLog, shows } from "./reruns.js";
import type { RerunTarget } from "./target.js";

/** The share of gates that would miss the defect if it came back at the measured frequency. */
const MISS_SHARE = 0.05;

/** The command line that calls `keepWalk`. */
export function formatKeepCommand(
  { dir, signature }: { readonly dir: string; readonly signature: string },
  suiteFile: string | null,
): string {
  const isUsual = suiteFile === null || resolve(suiteFile) === resolve(findSuiteFile(".") ?? "");
  const words = [...(isUsual ? [] : ["--suite", suiteFile]), join(relative(".", dir), signature)];
  return [`${KVTEST} keep`, ...words.map(quoteArgument)].join(" ");
}

/**
 * Keeps the walk that has the baseline, or else the trials as they were found. Returns the path of its file.
 * @throws UsageError if the suite does not test this database
 */
export function keepWalk(target: RerunTarget, log: RerunLog, suite: Suite): string {
  const { shape, resolved } = target;
  const database = resolved.test.database.name;
  const owner = findOwner(suite, database);
  if (owner === undefined) {
    throw new UsageError("cannot keep this walk:", [
      `no test of ${suite.file} that is meant to pass has the database ${database}`,
    ]);
  }

  // The nodes get the places in which the walk has failed.
  const baseline = findBaseline(shape, log);
  const parts = baseline?.parts ?? shape.likely.at(-1)!;
  const hit = log.reruns.find((rerun) => isSameParts(rerun.parts, parts) && shows(shape, rerun));
  const trials = target.buildTrials({ kind: "count", parts }, hit?.turn ?? 0);

  // One extra miss is assumed, because 10 hits in 10 reruns do not prove a frequency of 100 %.
  const missed = baseline && 1 - baseline.hits / (baseline.reruns + 1);
  const fields: KeptFields = {
    defect: shape.signature,
    database,
    runs: missed === null ? shape.turns : Math.ceil(Math.log(MISS_SHARE) / Math.log(missed)),
    turns: shape.turns,
    run: listDifferences(resolved.test, owner.resolved.test),
  };
  const steps = trials.flatMap(({ walk, name }) => (walk ? formatWalk(walk) : name));

  // The same failure always gets the same file.
  const digest = createHash("sha256").update(JSON.stringify(resolved.written)).digest("hex");
  const folder = locateKeptWalks(suite.file);
  const file = join(folder, `${shape.signature}-${digest.slice(0, 6)}.json`);
  mkdirSync(folder, { recursive: true });
  writeJson(file, { format: FORMAT, ...hideInOptions(fields), steps, trials });
  return file;
}

/** The steps and requests of a walk are made for these options. */
const ALWAYS_KEPT = ["nodes", "concurrency", "workload"];

/** All other options follow the suite, so that the walk tests the store as it is later. */
function listDifferences(test: TestSpec, ofSuite: TestSpec): KeptFields["run"] {
  const subtract = (own: KeptFields["run"], usual: KeptFields["run"]): KeptFields["run"] =>
    pickBy(
      own,
      (value, name) =>
        ALWAYS_KEPT.includes(name) ||
        name.startsWith(WORKLOAD_PREFIX) ||
        !isDeepStrictEqual(value, usual[name]),
    );
  const own = listOptions(test);
  const usual = listOptions(ofSuite);
  return { ...subtract(own, usual), set: subtract(own.set, usual.set) };
}

/**
 * The options that give this test again. It draws its own seed, as the reruns did, and its trials
 * decide its length. Namespaces are the default where they exist, and hosts belong to one setup.
 */
function listOptions(whole: TestSpec) {
  const { seed: _seed, timeLimitMs: _limit, ...test } = whole;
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
    expect: describeSubject({ ...whole, limits: [], checkers: [] }).expected,
    rate: rate ?? "max",
    network: network === "namespaces" || network === "hosts" ? undefined : network,
    set: Object.fromEntries(set),
  };
}
