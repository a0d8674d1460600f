/** For an anomaly of real processes that no test can arrange, because it needs a race. */

import { range } from "es-toolkit";
import { expect } from "vitest";

const SEEDS = range(1, 7);

/**
 * Runs kvtest with each of six seeds, whatever the earlier runs have shown, and expects at least four
 * of them to find the anomaly. Returns the first that did. Such a test belongs to the tier `full` or to
 * the soak.
 */
export async function expectFoundInMost<Result>(
  run: (seed: number) => PromiseLike<Result>,
  isFound: (result: Result) => boolean,
): Promise<Result> {
  const results: Result[] = [];
  for (const seed of SEEDS) results.push(await run(seed));

  const found = results.filter(isFound);
  console.log(`found in ${found.length} of ${results.length} runs`);
  expect(found.length).toBeGreaterThan(results.length / 2);
  return found[0]!;
}

export const isInvalid = ({ exitCode }: { readonly exitCode?: number | undefined }): boolean =>
  exitCode === 1;
