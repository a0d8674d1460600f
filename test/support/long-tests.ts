/**
 * Marks tests that stay expensive however they are written, because what they claim needs whole
 * runs or many cases. `npm test` runs a sample of them. With ROUNDS it runs them all, as `.ci/run`
 * does, so every change must still pass them.
 */

import { test } from "vitest";
import { hasAllTests } from "./rounds.js";

/**
 * `oneIn(3).each` is `test.each` for a table in which each row takes another input through the same
 * code. The sample has the rows 1, 4, 7 and so on.
 */
export function oneIn(step: number) {
  const each = (rows: readonly unknown[]) =>
    test.each(rows.filter((_, index) => hasAllTests || index % step === 0));
  // The rows are passed on unchanged, so all overloads of vitest hold.
  return { each: each as typeof test.each };
}

const leaveOut = (): void => {};

/**
 * `test` and `test.each` for tests that take about half a second or more. They are left out
 * rather than skipped, because a skipped test means that the machine lacks something.
 */
export const longTest = (
  hasAllTests ? test : Object.assign(leaveOut, { each: () => leaveOut })
) as ((name: string, body: () => void | Promise<void>) => void) & Pick<typeof test, "each">;
