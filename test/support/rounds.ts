/** How many random cases a test generates, and from which seed. */

/** Share of the rounds of randomised tests to run. `.ci/run`, system tests and soak runs set it. */
const share = Number(process.env["ROUNDS"] ?? 0.05);

/** Whoever sets the rounds also gets the tests that `npm test` leaves out. */
export const hasAllTests = process.env["ROUNDS"] !== undefined;

export const isSoakRun = process.env["SOAK"] !== undefined;

/** The number of rounds of a randomised test. */
export const rounds = (all: number): number => Math.ceil(all * share);

/**
 * The seed of a randomised test: TEST_SEED, which `.ci/run full` draws, or a new one in soak runs. Other
 * runs use a fixed seed, so that a failure in CI is caused by the change that is tested.
 */
export function chooseSeed(what: string): number {
  const given = process.env["TEST_SEED"];
  if (given !== undefined) return Number(given);
  if (!isSoakRun) return 1;
  const seed = Math.floor(Math.random() * 2 ** 31);
  console.log(`${what}: TEST_SEED=${seed}`);
  return seed;
}
