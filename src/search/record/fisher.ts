/**
 * How many reruns must pass before luck is no explanation any more. Pure.
 *
 * This is Fisher's exact test (Fisher, "The Design of Experiments", 1935, chapter 2): if nothing has
 * changed, the failures fall on the earlier and the later reruns alike.
 */

/** The chance that a defect is called fixed although it is not. */
export const RISK = 0.01;

/** In how many of some reruns something has happened. */
export interface Frequency {
  readonly hits: number;
  readonly reruns: number;
}

/** The chance that at most `later.hits` of all hits fall on the later reruns, if nothing has changed. */
export function computeLuck(earlier: Frequency, later: Frequency): number {
  const hits = earlier.hits + later.hits;
  const allWays = logWays(earlier.reruns + later.reruns, hits);
  let chance = 0;
  for (let own = 0; own <= later.hits; own++) {
    chance += Math.exp(logWays(later.reruns, own) + logWays(earlier.reruns, hits - own) - allWays);
  }
  return chance;
}

/**
 * The same chance after half a fix, which keeps the defect from showing in every other rerun. Only the
 * remaining reruns are then like the earlier ones, and their number has a binomial distribution.
 */
function computeLuckOfHalfFix(earlier: Frequency, later: Frequency): number {
  let chance = 0;
  for (let reruns = 0; reruns <= later.reruns; reruns++) {
    const weight = Math.exp(logWays(later.reruns, reruns) - later.reruns * Math.LN2);
    chance += weight * computeLuck(earlier, { hits: Math.min(later.hits, reruns), reruns });
  }
  return chance;
}

/**
 * The passes that an unchanged store gives with a chance of at most `RISK`.
 *
 * @param baseline has at least one hit
 * @param doubts the number of further reruns that may have had the defect without showing it
 */
export const countPassesAgainstLuck = (baseline: Frequency, doubts = 0): number =>
  findLeast(`luck ${baseline.hits} ${baseline.reruns} ${doubts}`, (passes) =>
    computeLuck(baseline, { hits: doubts, reruns: passes + doubts }),
  );

/** Like `countPassesAgainstLuck`, for a store in which the defect has become half as frequent. */
export const countPassesAgainstHalfFix = (baseline: Frequency, doubts = 0): number =>
  findLeast(`half ${baseline.hits} ${baseline.reruns} ${doubts}`, (passes) =>
    computeLuckOfHalfFix(baseline, { hits: doubts, reruns: passes + doubts }),
  );

/** A policy asks for the same few numbers whenever a cluster is free. */
const knownCounts = new Map<string, number>();

/** The least number of passes whose chance is at most `RISK`. That chance falls as they grow. */
function findLeast(name: string, computeChance: (passes: number) => number): number {
  const known = knownCounts.get(name);
  if (known !== undefined) return known;

  // Rounding must not decide about a chance of exactly `RISK`.
  const isEnough = (passes: number): boolean => computeChance(passes) <= RISK * (1 + 1e-9);
  let enough = 1;
  while (!isEnough(enough)) enough *= 2;

  let tooFew = Math.floor(enough / 2);
  while (enough - tooFew > 1) {
    const middle = Math.floor((enough + tooFew) / 2);
    if (isEnough(middle)) enough = middle;
    else tooFew = middle;
  }
  knownCounts.set(name, enough);
  return enough;
}

/** The logarithm of the number of ways to choose k of n. That number may be too large for a double. */
const logWays = (n: number, k: number): number =>
  k > n ? -Infinity : logFactorial(n) - logFactorial(k) - logFactorial(n - k);

const logFactorials = [0];

function logFactorial(n: number): number {
  for (let i = logFactorials.length; i <= n; i++) {
    logFactorials.push(logFactorials[i - 1]! + Math.log(i));
  }
  return logFactorials[n]!;
}
