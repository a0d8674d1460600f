/**
 * The entry point `kvtest/vitest`. Importing it adds matchers for histories to the `expect` of
 * vitest.
 */

import { expect } from "vitest";
import { type MatcherOptions, matchers } from "./library/matchers.js";

export {
  type HistoryLike,
  type MatcherOptions,
  type MatcherResult,
  matchers,
  toHistory,
} from "./library/matchers.js";

/** Makes it a type error to check a promise. */
type NotPromise<T> =
  T extends Promise<unknown> ? "an await is missing, as in expect(await runTest(test))" : unknown;

/** The matchers that importing `kvtest/vitest` adds to `expect`. */
export interface HistoryMatchers<R> {
  /**
   * Expects a valid result of `runTest` or `runSuite`, or a history with what `kvtest check`
   * requires of its kind.
   */
  toBeValid(this: NotPromise<R>, options?: MatcherOptions): R;
  /** Expects a linearizable history. An unknown verdict fails, also with `.not`. */
  toBeLinearizable(options?: MatcherOptions): R;
  /** Expects that no read is provably stale. */
  toHaveFreshReads(options?: MatcherOptions): R;
  /** Expects that the replicas agree in the end and have all acknowledged writes. */
  toConverge(options?: MatcherOptions): R;
  /** Expects a limit: "p99 < 50ms during partition", "stale reads < 1 %". */
  toMeetLimit(limit: string): R;
}

declare module "vitest" {
  // oxlint-disable-next-line typescript/no-empty-object-type, typescript/no-explicit-any
  interface Matchers<T = any> extends HistoryMatchers<T> {}
}

expect.extend(matchers);
