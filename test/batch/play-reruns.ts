/** Makes reruns whose results a test dictates. */

import { type RerunsInput, makeReruns } from "../../src/batch/shrink/reruns.js";
import { type Rerun, countResults } from "../../src/batch/shrink/repeat-test.js";
import type { Trial } from "../../src/core/trial.js";
import { wait } from "../../src/plan/cast.js";

export const TRIALS = ["a", "b", "c", "d"].map((name): Trial => ({ name, actions: [wait(9)] }));
const RESULTS = { s: "same", o: "other", p: "passed", m: "missed", u: "unknown" } as const;

export type RerunResult = Rerun["result"];
export type Script = Partial<RerunsInput> & {
  readonly rerun?: (series: readonly Trial[]) => Promise<RerunResult>;
  /** The situations of the reruns, again and again, in place of those that the letters say. */
  readonly seen?: readonly Rerun["situations"][];
};

/**
 * The reruns end as these letters say, again and again. "!" is an interruption. All go through a
 * conflict, and those with a capital letter through a failover too.
 */
export function play(letters: string, { rerun, seen, ...input }: Script = {}) {
  let count = 0;
  const repeat: RerunsInput["repeat"] = async (series, { earlier, isEnough }) => {
    const reruns = [...earlier];
    while (!isEnough(countResults(reruns))) {
      // No timeout could end this loop, because it never waits for a timer.
      if (count === 1000) throw new Error("the reruns do not end");

      const letter = letters[count++ % letters.length] ?? "";
      const result =
        (await rerun?.(series)) ?? RESULTS[letter.toLowerCase() as keyof typeof RESULTS];
      if (result === undefined) break;
      const ofLetter = /[A-Z]/.test(letter) ? ["conflict", "failover"] : ["conflict"];
      const situations = seen ? seen[reruns.length % seen.length] : ofLetter;
      reruns.push({ result, situations, text: "", seed: 0, dir: null });
    }
    return reruns;
  };
  return makeReruns({ trials: TRIALS, before: null, failFast: false, repeat, ...input });
}
