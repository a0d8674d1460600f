/**
 * Within kvtest a test has three forms. `TestSource` is what the user gave, whether as flags, as YAML
 * or as a `Test` in a program. `TestSpec` is its data with every default filled in, and `ResolvedTest`
 * is that data with its code.
 */

import type { Checker } from "../../checker/judge.js";
import type { ConfiguredDatabase, Database } from "./database.js";
import type { GivenOptions } from "./option.js";
import type { TestSpec } from "./test-spec.js";
import type { Trial } from "./trial.js";
import type { Workload } from "./workload/workload.js";

/** What a run executes. `config.json` has only `test`, because a run directory never loads code. */
export interface ResolvedTest {
  readonly test: TestSpec;
  /** The trials of `--faults` or of an earlier run. Null: they follow from `test.nemesis`. */
  readonly written: readonly Trial[] | null;
  readonly database: ConfiguredDatabase;
  readonly workload: Workload;
  readonly checkers: readonly Checker[];
  /** What this test was resolved from. */
  readonly loaded: TestSource;
}

/**
 * The code and the options that a `Test`, a name or a file has brought. Loading executes the user's
 * files, so it happens once, and a sweep or a campaign resolves all its tests from one source.
 */
export interface TestSource {
  readonly database: Database;
  /** The user's own workload. Without one, the options name one of kvtest or of the database. */
  readonly workload?: Workload;
  readonly checkers: readonly Checker[];
  readonly options: GivenOptions;
  /**
   * How another process gets the same code. It is null if the test has functions that no file
   * exports.
   */
  readonly origin: Origin | null;
  /** Set if `all` and the names of mixes in `trials` ask for a search, as in a suite. Default: for named trials. */
  readonly allowsSearch?: true;
  /** Set if its command expects something under every fault, whatever the database promises. */
  readonly expectsMore?: true;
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
