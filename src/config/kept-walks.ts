/**
 * The walks that have failed before, and that every gate of a suite runs first. Each is a file in a folder
 * beside the suite, which belongs into its repository.
 */

import { existsSync, readdirSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { attempt } from "es-toolkit";
import * as z from "zod";
import { isTooDeep, TOO_DEEP } from "../../checker/base/nesting.js";
import { errorMessage } from "../../checker/base/text.js";
import { readInput } from "../core/inputs.js";
import type { ResolvedTest } from "../core/resolved-test.js";
import type { Trial } from "../core/trial.js";
import { requireValue, UsageError } from "../core/usage-error.js";
import { parseTrials } from "../result/directory/config-file.js";
import { refuseLaterFormat } from "../result/upgrade/formats.js";
import { normalizeOptions, withOptions } from "./options.js";
import { resolveTest, restoreTest } from "./resolve-test.js";
import type { Suite, SuiteTest } from "./suite.js";

/** Besides these fields, a file has `format` and `trials` as `faults.json` has them. */
const keptSchema = z.object({
  /** The name of the defect that it has shown. */
  defect: z.string(),
  /** The name of the database. */
  database: z.string(),
  /** How often it runs, as far as the time allows. */
  runs: z.int().min(1),
  /** The number of ways in which the nodes can change places. */
  turns: z.int().min(1),
  /** The options in which its test has differed from that of the suite. */
  run: z.record(z.string(), z.unknown()),
});
export type KeptFields = Readonly<z.output<typeof keptSchema>>;

export interface KeptWalk extends Pick<KeptFields, "defect" | "runs" | "turns"> {
  /** The name of its file, without the extension. */
  readonly name: string;
  /** The test of the suite whose database and options it has. */
  readonly owner: SuiteTest;
  /** That test, with the options of the file. */
  readonly resolved: ResolvedTest;
  readonly trials: readonly Trial[];
}

/** Such as `kvtest-walks` for `kvtest.config.yaml`. */
export const locateKeptWalks = (suiteFile: string): string =>
  join(dirname(suiteFile), `${basename(suiteFile).split(".")[0]}-walks`);

/** The test to which the walks of a database belong: its first search, or else its first test. */
export function findOwner({ tests }: Suite, database: string): SuiteTest | undefined {
  const own = tests.filter(
    ({ resolved, expected }) => expected === "valid" && resolved.test.database.name === database,
  );
  return own.find(({ resolved }) => resolved.test.nemesis.search) ?? own[0];
}

/** @throws UsageError if a file is damaged, or no longer fits the suite */
export function readKeptWalks(suite: Suite): readonly KeptWalk[] {
  const folder = locateKeptWalks(suite.file);
  const names = existsSync(folder) ? readdirSync(folder) : [];
  return names
    .filter((name) => /^[^.].*\.json$/.test(name))
    .toSorted()
    .map((name) => readKeptWalk(join(folder, name), suite));
}

function readKeptWalk(file: string, suite: Suite): KeptWalk {
  const heading = `cannot run ${file}; correct or delete it:`;
  const text = readInput(file);
  const [error, json] = attempt((): unknown => JSON.parse(text));
  if (error !== null) throw new UsageError(heading, [`invalid JSON: ${errorMessage(error)}`]);

  const { data, error: invalid } = keptSchema.safeParse(json);
  const refusal = isTooDeep(json) ? TOO_DEEP : refuseLaterFormat(json);
  if (refusal !== null) throw new UsageError(heading, [refusal]);
  if (data === undefined) {
    const problems = invalid.issues.map(({ path, message }) => `${path.join(".")}: ${message}`);
    throw new UsageError(heading, problems);
  }

  const owner = findOwner(suite, data.database);
  const problems = owner ? [] : [`no test of ${suite.file} has the database ${data.database}`];
  const options = normalizeOptions(data.run, (problem) => problems.push(`run.${problem}`));
  if (owner === undefined || problems.length > 0) throw new UsageError(heading, problems);

  const loaded = withOptions(owner.resolved.loaded, options);
  const { test } = requireValue(resolveTest(loaded, owner.resolved.test.seed), heading);
  const trials = requireValue(parseTrials(json, test.nodes), heading);
  if (trials.length === 0) throw new UsageError(heading, ["trials: expected at least one"]);

  const resolved = requireValue(restoreTest(loaded, { test, written: trials }), heading);
  const { defect, runs, turns } = data;
  return { name: basename(file, ".json"), defect, runs, turns, owner, resolved, trials };
}
