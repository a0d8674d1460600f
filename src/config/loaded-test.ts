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
  /** The folder that the file of a schedule is named from. Default: the working directory. */
  readonly scheduleFolder?: string;
}

export interface Origin {
  /** A name, a file, or a definition without functions. If `test` is set, the file of a suite. */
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
