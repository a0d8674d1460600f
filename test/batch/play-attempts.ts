/** Makes attempts whose results a test dictates. */

import { type AttemptsInput, makeAttempts } from "../../src/batch/shrink/attempts.js";
import { type Attempt, countResults } from "../../src/batch/shrink/repeat-test.js";
import type { Trial } from "../../src/core/trial.js";
import { wait } from "../../src/plan/cast.js";

export const TRIALS = ["a", "b", "c", "d"].map((name): Trial => ({ name, actions: [wait(9)] }));
const RESULTS = { s: "same", o: "other", p: "passed", m: "missed", u: "unknown" } as const;

export type AttemptResult = Attempt["result"];
export type Script = Partial<AttemptsInput> & {
  readonly attempt?: (series: readonly Trial[]) => Promise<AttemptResult>;
  /** The situations of the attempts, again and again, in place of those that the letters say. */
  readonly seen?: readonly Attempt["situations"][];
};

/**
 * The attempts end as these letters say, again and again. "!" is an interruption. All go through a
 * conflict, and those with a capital letter through a failover too.
 */
export function play(letters: string, { attempt, seen, ...input }: Script = {}) {
  let count = 0;
  const repeat: AttemptsInput["repeat"] = async (series, { earlier, isEnough }) => {
    const attempts = [...earlier];
    while (!isEnough(countResults(attempts))) {
      // No timeout could end this loop, because it never waits for a timer.
      if (count === 1000) throw new Error("the attempts do not end");

      const letter = letters[count++ % letters.length] ?? "";
      const result =
        (await attempt?.(series)) ?? RESULTS[letter.toLowerCase() as keyof typeof RESULTS];
      if (result === undefined) break;
      const ofLetter = /[A-Z]/.test(letter) ? ["conflict", "failover"] : ["conflict"];
      const situations = seen ? seen[attempts.length % seen.length] : ofLetter;
      attempts.push({ result, situations, text: "", seed: 0, dir: null });
    }
    return attempts;
  };
  return makeAttempts({ trials: TRIALS, before: null, failFast: false, repeat, ...input });
}
