/** The only reason for which a test may run kvtest again: kvtest has measured that the machine was too busy. */

import { relative } from "node:path";
import { expect } from "vitest";
import { EXCUSES, type Excuse } from "../../checker/run/excuses.js";

/** What a command has printed, or the verdict that it has given. */
interface Outcome {
  readonly exitCode?: number | undefined;
  readonly stdout?: string;
  readonly excuses?: readonly Excuse[];
}

/** A machine that stays busy must not keep a test running for ever. */
const RUNS_MAX = 4;

/**
 * Runs kvtest, and again with the next seed while its verdict is unknown with the excuse
 * `busy-machine`. Any other result is returned at once: a pass, a failure, or an unknown verdict that
 * the machine does not explain.
 */
export async function repeatIfBusy<Result extends Outcome>(
  run: (seed: number) => PromiseLike<Result>,
  firstSeed = 1,
): Promise<Result> {
  for (let seed = firstSeed; ; seed++) {
    const result = await run(seed);
    if (!wasTooBusy(result) || seed === firstSeed + RUNS_MAX - 1) return result;

    // `.ci/run` lists these lines at its end. `npm test` hides the console of a test that passes.
    const { testPath = "", currentTestName = "" } = expect.getState();
    const test = `${relative(process.cwd(), testPath)} > ${currentTestName}`;
    process.stderr.write(`REPEATED ${test}: the machine was too busy for the seed ${seed}\n`);
  }
}

export function wasTooBusy({ exitCode, stdout = "", excuses = [] }: Outcome): boolean {
  if (exitCode !== 2) return false;

  // `--json` has the name of an excuse, and the terminal its reason, which may be wrapped.
  const printed = stdout.replaceAll(/\s+/g, " ");
  return (
    excuses.some(({ reason }) => reason === "busy-machine") ||
    printed.includes('"busy-machine"') ||
    printed.includes(EXCUSES["busy-machine"].why)
  );
}
