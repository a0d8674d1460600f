/** Formats what `kvtest ci` says about its tests together. */

import { relative } from "node:path";
import { listGaps } from "../result/diagnosis/outline.js";
import { listSections } from "../result/diagnosis/sections.js";
import { describeTest } from "../search/gate/describe-test.js";
import type { TestOutcome, TestResult } from "../search/gate/test-result.js";
import { formatResult, formatUntested } from "./result-text.js";
import type { Style } from "./verdict-text.js";

/** What the tests do not cover follows the last of them, see `formatSuiteNotes`. */
export const formatTestResult = (test: TestResult, style: Style, isVerbose = false): string =>
  formatResult(
    describeTest(test),
    style,
    isVerbose ? "full" : "brief",
    ({ kind }) => kind !== "untested",
  );

/**
 * Says what the tests that passed do not cover, and names the page of the suite, unless its only
 * test has named its own.
 */
export function formatSuiteNotes(
  tests: readonly TestResult[],
  page: string | null,
  style: Style,
  isVerbose = false,
): readonly string[] {
  const results = tests.map(describeTest);
  const sections = results
    .flatMap((result) => listSections(result, "full"))
    .filter((section) => section.kind === "untested");
  const untested = listGaps(
    sections.flatMap((section) => section.untested),
    sections.map(({ reached }) => reached),
  );

  const scope =
    untested.length > 0 && sections.length > 1 ? ["  In at least one of the tests:"] : [];
  const [only] = results;
  const hasOwnPage = results.length === 1 && only!.dir !== null && only!.defects.length <= 1;
  return [
    ...scope,
    ...formatUntested(untested, style, isVerbose),
    ...(page === null || hasOwnPage ? [] : [`  page       ${relative(".", page)}`]),
  ];
}

/** How far a suite has got. `skipped` is the number of its tests without a result. */
export interface SuiteTotals {
  readonly results: readonly TestResult[];
  /** What the test that was interrupted had seen. */
  readonly soFar?: TestResult | null;
  readonly skipped: number;
  readonly interrupted: boolean;
  /** Null if the suite could not be read. */
  readonly seed: number | null;
}

export const countOutcome = (results: readonly TestResult[], outcome: TestOutcome): number =>
  results.filter((result) => result.outcome === outcome).length;

/** Such as `2 passed (1 flaky), 1 failed (seed 7)`. */
export function formatTotals({ results, skipped, interrupted, seed }: SuiteTotals): string {
  const flaky = results.filter((result) => result.flaky).length;
  const passed = `${countOutcome(results, "pass")} passed${flaky > 0 ? ` (${flaky} flaky)` : ""}`;
  const others = [
    { count: countOutcome(results, "fail"), label: "failed" },
    { count: countOutcome(results, "unknown"), label: "unknown" },
    { count: skipped, label: interrupted ? "not finished" : "skipped" },
  ]
    .filter(({ count }) => count > 0)
    .map(({ count, label }) => `${count} ${label}`);

  const counts = [passed, ...others].join(", ");
  return `${interrupted ? "interrupted: " : ""}${counts}${seed === null ? "" : ` (seed ${seed})`}`;
}
