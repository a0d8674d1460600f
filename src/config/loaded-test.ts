/** A test on its way to a run: first with its names and files looked up, then validated. */

import type { RunnableTest, Database } from "../core/database.js";
import { type GivenOptions, mergeOptions } from "./options.js";
import type { TestParts } from "./test.js";

/** A test with its code. Its options have not been validated. */
export interface LoadedTest extends TestParts {
  readonly database: Database;
  /**
   * How another process gets the same code. It is null if the test has functions that no file
   * exports.
   */
  readonly origin: Origin | null;
  /** Where a relative path to a schedule of faults begins. Default: the working directory. */
  readonly scheduleFolder?: string;
  /** If the database is that of a suite: the fields of that file which this test does not use. */
  readonly unusedFields?: readonly string[];
}

/** Where a test was loaded from, so that a worker process can load it again. */
export interface Origin {
  /**
   * What the user gave as the database: the name of a built-in one, a file, or a definition without
   * functions. For a test of a suite, it is the file of that suite, and `test` is set.
   */
  readonly database: unknown;
  readonly cwd: string;
  /** The index of a test in the suite. */
  readonly test?: number;
}

/** A test that is ready to run. */
export interface PlannedTest extends RunnableTest {
  /** The test that this one was planned from. */
  readonly loaded: LoadedTest;
}

export const withOptions = (loaded: LoadedTest, options: GivenOptions): LoadedTest => ({
  ...loaded,
  options: mergeOptions(loaded.options, options),
});
