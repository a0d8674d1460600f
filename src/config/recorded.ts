/**
 * Resolves the test of an earlier run again. A run directory is untrusted: it can only choose among
 * the built-in databases.
 */

import { resolve } from "node:path";
import { formatValue, type GivenOptions, spell } from "../core/option.js";
import { quoteArgument } from "../core/quote-argument.js";
import type { ResolvedTest, TestSource } from "../core/resolved-test.js";
import { HIDDEN } from "../core/secrets.js";
import type { ParseResult, RunConfig, SuiteTestReference, TestSpec } from "../core/test-spec.js";
import { readConfig, readTrials } from "../result/directory/run-directory.js";
import { PLAIN_VALUE } from "../store/database/configure.js";
import { isBuiltIn, loadDatabase, refuse } from "./load.js";
import { withOptions } from "./options.js";
import { hasOwnCode, restoreTest } from "./resolve-test.js";
import { loadSuite } from "./suite.js";

/** What a run directory says about its test. */
type Recording = Pick<ResolvedTest, "test" | "written"> & Pick<RunConfig, "suite">;

/**
 * The test and the trials of the run in `dir`, with its seed. A run that began no trial is planned
 * again.
 */
export function readRecordedTest(dir: string): ParseResult<Recording> {
  const config = readConfig(dir);
  if (!config.ok) return config;
  const trials = readTrials(dir, config.value);
  if (!trials.ok) return trials;

  const {
    format: _f,
    id: _i,
    version: _v,
    startedAt: _s,
    commit: _m,
    command: _c,
    like: _l,
    rerun: _r,
    suite,
    ...test
  } = config.value;
  return {
    ok: true,
    value: { test, written: trials.value.length === 0 ? null : trials.value, suite },
  };
}

/** Whether a test can be repeated only with a file that the user names. */
export const needsUserCode = (test: TestSpec): boolean =>
  hasOwnCode(test) || !test.database.isBuiltIn || !isBuiltIn(test.database.name);

/**
 * Loads the code of a recorded test. `db` is the file that the user has named for anything that is
 * not built in. `options` are further options of the user, such as where the programs are.
 */
export async function loadRecordedTest(
  recorded: Recording,
  db: string | undefined,
  options: GivenOptions,
): Promise<ParseResult<ResolvedTest>> {
  const { test, suite } = recorded;
  const { name, isAttached, image, messages } = test.database;
  if (isAttached === true) {
    return refuse(`${name} was running already: test it again with ${spell("endpoints")}`);
  }

  if (db === undefined && needsUserCode(test)) {
    if (suite !== undefined) {
      return refuse(
        `the test has code from a suite: allow it to run with ${spell("db")} ${quoteArgument(suite.file)}`,
      );
    }
    if (hasOwnCode(test)) {
      return refuse(
        `the test has code of its own: name the file that exports it with ${spell("db")} FILE`,
      );
    }
    const what =
      messages === "maelstrom"
        ? `its program with ${spell("db")} maelstrom:PROGRAM`
        : `its definition with ${spell("db")} FILE`;
    return refuse(`${name} is not built in: name ${what}`);
  }

  const found =
    suite !== undefined && db !== undefined && !isBuiltIn(db)
      ? await loadFromSuite(db, test, suite)
      : await loadDatabase(db ?? name, ".");
  if (!found.ok) return found;

  const mismatch = findMismatch(test, found.value);
  if (mismatch !== null) return refuse(`${spell("db")} ${quoteArgument(db ?? name)} ${mismatch}`);

  const loaded = withOptions(found.value, options);
  const hasPrograms =
    loaded.options["dbBin"] !== undefined || loaded.options["dbImage"] !== undefined;
  if (image !== undefined && !hasPrograms) {
    return refuse(
      `its programs were those of an image: add ${spell("dbImage")} ${quoteArgument(image)}`,
    );
  }
  return restoreRecorded(loaded, recorded);
}

/**
 * The code of a test in the suite that the user names. Of the suite that the run names, only the
 * name of the test is used.
 */
async function loadFromSuite(
  file: string,
  test: TestSpec,
  was: SuiteTestReference,
): Promise<ParseResult<TestSource>> {
  const tests = (await loadSuite(file, 0)).tests.filter(
    ({ resolved }) => findMismatch(test, resolved.loaded) === null,
  );
  const match = tests.find(({ name }) => name === was.test) ?? tests[0];
  return match === undefined
    ? refuse(`${resolve(file)}: no test uses the database ${test.database.name}`)
    : { ok: true, value: match.resolved.loaded };
}

/** Resolves the recorded test, with its settings, on the code of `loaded`. */
export function restoreRecorded(
  loaded: TestSource,
  recorded: Recording,
): ParseResult<ResolvedTest> {
  // Secrets were not recorded. Other values may end up in a command, so they must be plain words or
  // numbers, unless the user gave the same value.
  const settings = Object.entries(recorded.test.database.settings).filter(
    ([, value]) => value !== HIDDEN,
  );
  const isKnown = (name: string, value: string): boolean =>
    PLAIN_VALUE.test(value) || formatValue(loaded.options.set?.[name]) === value;
  const [unsafe] =
    settings.find(
      ([name, value]) => loaded.database.takesAnySetting === true && !isKnown(name, value),
    ) ?? [];
  if (unsafe !== undefined) {
    return refuse(
      `its setting ${quoteArgument(unsafe)} is not a plain word or number: use the command in its report`,
    );
  }

  // Undeclared variables are refused, because a variable such as BASH_ENV turns even a plain word
  // into code that runs.
  const given = { ...loaded.options.set, ...Object.fromEntries(settings) };
  const foreign = loaded.database
    .listUndeclared?.(given)
    .find((name) => formatValue(loaded.options.set?.[name]) !== formatValue(given[name]));
  if (foreign !== undefined) {
    return refuse(`its variable ${foreign} is not in the definition: add it to "settings" there`);
  }

  return restoreTest(withOptions(loaded, { set: Object.fromEntries(settings) }), recorded);
}

/** Why the loaded test is not the code of the recorded test, or null if the two match. */
function findMismatch(test: TestSpec, { database, workload, checkers }: TestSource): string | null {
  if (database.name !== test.database.name) {
    return `defines ${database.name}, but the run tests ${test.database.name}`;
  }
  if (workload?.name !== (test.workload.isBuiltIn ? undefined : test.workload.name)) {
    return `has ${workload === undefined ? "no workload" : `the workload ${workload.name}`}, but the run has ${test.workload.name}`;
  }
  const lacking = (test.checkers ?? []).filter(
    (name) => !checkers.some((checker) => checker.name === name),
  );
  return lacking.length === 0 ? null : `does not define ${lacking.join(", ")}`;
}
