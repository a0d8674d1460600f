/** Makes reruns whose results a test dictates. */

import type { Trial } from "../../src/core/trial.js";
import type { Failures } from "../../src/directory/run-directory.js";
import { wait } from "../../src/plan/cast.js";
import { listNeeds } from "../../src/rerun/repeat-violation.js";
import { makeReruns, type Rerun, type RerunsInput } from "../../src/rerun/reruns.js";
import type { Series } from "../../src/rerun/shrink.js";
import type { RunSummary } from "../../src/search/records.js";
import { planReference } from "../config/plan-test.js";

export const TRIALS = ["a", "b", "c", "d"].map(
  (name): Trial => ({ name, purpose: "named", actions: [wait(9)] }),
);
export const PLANNED = planReference({ simulate: true, mode: "raft", nodes: 3 });

const RESULTS = { l: "failed", s: "failed", p: "passed", m: "missed", u: "unknown" } as const;

/** A frequency of the last trial, in which each rerun that failed has lost a write. */
export const toFailures = (hits: number, reruns: number, missed = 0): Failures => ({
  trials: TRIALS.slice(-1),
  hits,
  reruns,
  missed,
  symptoms: { "lost write": hits },
  needs: [],
  allowsReuse: false,
});

export type Scenario = Partial<RerunsInput> & {
  /** The letter of a rerun of this series, in place of the given ones. */
  readonly rerun?: (series: Series) => string;
  /** So many reruns are in progress at once. Default: 1. */
  readonly clusters?: number;
};

/**
 * The reruns end as these letters say, again and again: with a lost write, with a stale read, passed,
 * missed or unknown. "!" is an interruption. Those with a capital letter go through a failover.
 */
export function play(letters: string, { rerun, clusters = 1, ...input }: Scenario = {}) {
  let count = 0;
  const repeat: RerunsInput["repeat"] = async ({ take, finish }) => {
    const running: Series[] = [];
    for (;;) {
      const taken = running.length < clusters ? take() : null;
      if (taken !== null) {
        running.push(taken);
        continue;
      }
      const series = running.shift();
      if (series === undefined) return true;

      // No timeout could end this loop, because it never waits for a timer.
      if (count++ === 1000) throw new Error("the reruns do not end");

      const letter = rerun?.(series) ?? letters[(count - 1) % letters.length]!;
      if (letter === "!") for (const stopped of [series, ...running]) finish(stopped, null);
      if (letter === "!" || !finish(series, toRerun(letter))) return false;
    }
  };
  return makeReruns({
    resolved: PLANNED,
    trials: TRIALS,
    before: null,
    failFast: false,
    listNeeds: (failed) => listNeeds(failed, ["failover"], PLANNED.test),
    repeat,
    ...input,
  });
}

function toRerun(letter: string): Rerun {
  const result = RESULTS[letter.toLowerCase() as keyof typeof RESULTS];
  const findings = [{ kinds: [/l/i.test(letter) ? "lost write" : "stale read"] }];
  return {
    result,
    seen: /[A-Z]/.test(letter) ? ["partition", "failover"] : ["partition"],
    summary: result === "failed" ? ({ findings } as unknown as RunSummary) : undefined,
  };
}
