/** Makes reruns whose results a test dictates. */

import type { Rerun } from "../../src/batch/shrink/repeat-test.js";
import { makeReruns, type RerunsInput } from "../../src/batch/shrink/reruns.js";
import type { Trial } from "../../src/core/trial.js";
import { wait } from "../../src/plan/cast.js";
import { planReference } from "../config/plan-test.js";

export const TRIALS = ["a", "b", "c", "d"].map((name): Trial => ({ name, actions: [wait(9)] }));
export const PLANNED = planReference({ simulate: true, mode: "raft", nodes: 3 });
const RESULTS = { s: "same", o: "other", p: "passed", m: "missed", u: "unknown" } as const;

export type RerunResult = Rerun["result"];
export type Script = Partial<RerunsInput> & {
  readonly rerun?: (series: readonly Trial[]) => Promise<RerunResult>;
  /** So many reruns are in progress at once. Default: 1. */
  readonly clusters?: number;
  /** The situations of the reruns, again and again, in place of those that the letters say. */
  readonly seen?: readonly Rerun["situations"][];
};

/**
 * The reruns end as these letters say, again and again. "!" is an interruption. All go through a
 * conflict, and those with a capital letter through a failover too.
 */
export function play(letters: string, { rerun, seen, clusters = 1, ...input }: Script = {}) {
  let count = 0;
  const repeat: RerunsInput["repeat"] = async ({ take, finish }) => {
    const running: (readonly Trial[])[] = [];
    for (;;) {
      const taken = running.length < clusters ? take() : undefined;
      if (taken !== undefined) {
        running.push(taken);
        continue;
      }
      const series = running.shift();
      if (series === undefined) return true;

      // No timeout could end this loop, because it never waits for a timer.
      if (count === 1000) throw new Error("the reruns do not end");

      const letter = letters[count++ % letters.length] ?? "";
      const result =
        (await rerun?.(series)) ?? RESULTS[letter.toLowerCase() as keyof typeof RESULTS];
      if (result === undefined) return false;
      const ofLetter = /[A-Z]/.test(letter) ? ["conflict", "failover"] : ["conflict"];
      const situations = seen ? seen[(count - 1) % seen.length] : ofLetter;
      if (!finish(series, { result, situations, text: "", seed: 0, dir: null })) return false;
    }
  };
  return makeReruns({
    resolved: PLANNED,
    trials: TRIALS,
    before: null,
    failFast: false,
    repeat,
    ...input,
  });
}
