/** What the later clusters of a suite take over from the earlier ones, and when there are any. */

import { expect, test } from "vitest";
import { type Sharing, shareTrials } from "../../../src/batch/ci/share-trials.js";
import type { RunTestOptions } from "../../../src/config/run-test-options.js";
import type { Trial } from "../../../src/core/trial.js";
import type { RunResult } from "../../../src/run/result.js";
import { SITUATION_IDS } from "../../../checker/run/situations.js";

const MEASUREMENT: Trial = { name: "m", actions: [], measuresFailover: true };
const TRIALS: readonly Trial[] = ["a", "b", "c", "d"].map((name, i) => ({
  name,
  actions: [],
  aims: name === "d" ? undefined : [SITUATION_IDS[i]!],
}));

interface Store {
  /** By trial: the finding that stops the cluster. */
  readonly stops?: { readonly [trial: string]: string };
  /** The trials that never reach their situations, a letter for each. */
  readonly misses?: string;
}

/** Returns the trials that each cluster has run. */
async function share({ stops = {}, misses }: Store, options: Partial<Sharing> = {}) {
  const runOnCluster = async ({ pickTrial, observer, learned }: RunTestOptions) => {
    const done: string[] = [];
    let trials = learned?.failover === undefined ? [MEASUREMENT, ...TRIALS] : TRIALS;
    let pattern: string | undefined;
    // Like a run, it asks for its next trial before it finds that it cannot go on.
    for (
      let i = await pickTrial!(trials);
      i !== null && pattern === undefined;
      i = await pickTrial!(trials)
    ) {
      const { name, measuresFailover } = trials[i]!;
      if (measuresFailover) observer!.learned!({ failover: { ms: 1 } });
      done.push(name);
      pattern = stops[name];
      trials = TRIALS;
    }

    const situations = TRIALS.map(({ name }, i) => {
      const tried = done.filter((one) => one === name);
      return {
        id: SITUATION_IDS[i],
        name,
        count: misses?.includes(name) ? 0 : tried.length,
        obstacle: null,
        trials: tried,
      };
    });
    const verdicts = [{ checker: "completed", details: { reached: { situations } } }];
    const verdict = { status: pattern ? "invalid" : "valid", because: done.join(""), verdicts };
    // Nothing else of a result is read.
    return {
      verdict,
      violations: pattern ? [{ violation: { pattern } }] : [],
    } as unknown as RunResult;
  };

  const sharing = { jobs: 1, canRestart: true, isWanted: () => true, onProgress() {} };
  const runs = await shareTrials(runOnCluster, { ...sharing, ...options });
  return runs.map(({ verdict }) => verdict.because).join(" ");
}

test("only the first cluster measures the failover, and it does so in every part", async () => {
  expect(await share({}, { jobs: 2 })).toBe("mac bd");
  expect(await share({}, { isWanted: ({ name }) => name === "c" })).toBe("mc");
});

test("a trial that has missed its situation runs once more", async () => {
  expect(await share({ misses: "bc" }, { observer: {} })).toBe("mabcd bc");
});

test("after each new finding that stops a cluster, another one runs the remaining trials", async () => {
  expect(await share({ stops: { a: "crash", c: "hang" } })).toBe("ma bc d");
  expect(await share({ stops: { a: "crash", b: "crash" } })).toBe("ma b");
  expect(await share({ stops: { d: "crash" } })).toBe("mabcd");
});

test.each([{ failFast: true }, { canRestart: false }])("with %j none does", async (options) => {
  expect(await share({ stops: { a: "crash" } }, options)).toBe("ma");
});

test("after an interruption none does", async () => {
  const interruption = new AbortController();
  const options = { signal: interruption.signal, onProgress: () => interruption.abort() };
  expect(await share({ stops: { a: "crash" } }, options)).toBe("ma");
});

test("data that a cluster failed with is tried again if that cluster ends without a verdict", async () => {
  const leftOut: unknown[] = [];
  const runOnCluster = async ({ pickTrial, observer, learned }: RunTestOptions) => {
    const isFirst = leftOut.push(learned?.failedEdgeCases) === 1;
    if (isFirst) observer!.learned!({ failedEdgeCases: ["large values"] });
    await pickTrial!(TRIALS);
    if (isFirst) throw new Error("killed");
    return { verdict: { status: "valid", verdicts: [] } } as unknown as RunResult;
  };

  await shareTrials(runOnCluster, {
    jobs: 2,
    canRestart: true,
    isWanted: () => true,
    onProgress() {},
  });

  expect(leftOut).toEqual([undefined, ["large values"], undefined]);
});
