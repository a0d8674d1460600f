/** What the later clusters of a suite take over from the earlier ones, and when there are any. */

import { expect, test } from "vitest";
import { SITUATION_IDS } from "../../../checker/run/situations.js";
import { type Sharing, shareTrials } from "../../../src/batch/ci/share-trials.js";
import type { Trial } from "../../../src/core/trial.js";
import type { RunControls } from "../../../src/harness/run-controls.js";
import type { FinishedRun } from "../../../src/run/result.js";
import { describeSharing, NO_LEADER } from "./sharing.js";

const MEASUREMENT: Trial = { name: "m", actions: [], measuresFailover: true };
const TRIALS: readonly Trial[] = ["a", "b", "c", "d"].map((name, i) => ({
  name,
  actions: [],
  aims: name === "d" ? undefined : [SITUATION_IDS[i]!],
}));

interface Store {
  readonly trials?: readonly Trial[];
  /** By trial: the finding that stops the cluster. */
  readonly stops?: { readonly [trial: string]: string };
  /** The trials that never reach their situations, a letter for each. */
  readonly misses?: string;
}

/** Returns the trials that each cluster has run. */
async function share(
  { stops = {}, misses, trials = TRIALS }: Store,
  options: Partial<Sharing> = {},
) {
  const runOnCluster = async ({ pickTrial, observer }: RunControls) => {
    const done: string[] = [];
    let pattern: string | undefined;
    // Like a run, it asks for its next trial before it finds that it cannot go on.
    for (
      let trial = await pickTrial!(NO_LEADER);
      trial !== null && pattern === undefined;
      trial = await pickTrial!(NO_LEADER)
    ) {
      const { name, measuresFailover } = trial;
      if (measuresFailover) observer!.learned!({ failover: { state: "known", ms: 1 } });
      done.push(name);
      pattern = stops[name];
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
    } as unknown as FinishedRun;
  };

  const sharing = describeSharing(({ failover }) => (failover ? trials : [MEASUREMENT, ...trials]));
  const runs = await shareTrials(runOnCluster, { ...sharing, jobs: 1, ...options });
  return runs.map(({ verdict }) => verdict.because).join(" ");
}

test("only the first cluster measures the failover, and it does so in every part", async () => {
  expect(await share({}, { jobs: 2 })).toBe("mac bd");
  expect(await share({}, { isWanted: ({ name }) => name === "c" })).toBe("mc");
});

test("the trial without faults comes before the measurement", async () => {
  expect(await share({ trials: [...TRIALS, { name: "no fault", actions: [] }] })).toBe(
    "no faultmabcd",
  );
});

const WALK: Trial = { name: "w", isWalk: true, actions: [] };
const RESTART: Trial = { name: "r", isOnEveryCluster: true, actions: [] };

test("the walks of the plan run without time, and further ones while there is some", async () => {
  const store = { trials: [WALK, ...TRIALS, WALK], stops: { 5: "crash" } };
  expect(await share(store)).toBe("mabcdww");
  expect(await share(store, { forMs: 3_600_000, failFast: true })).toBe("mabcdww2345");
});

test("scripts about races run before a second cluster starts, and many writes after the walks", async () => {
  const busy: Trial = { name: "x", actions: [{ kind: "load", load: { requests: "max" } }] };
  const impatient: Trial = {
    name: "y",
    actions: [{ kind: "load", load: { timeout: { ms: 50 } } }],
  };
  const behind: Trial = { ...busy, name: "f", aims: ["far-behind"] };
  const trials = [TRIALS[3]!, behind, busy, impatient, WALK, WALK];

  expect(await share({ trials }, { jobs: 2 })).toMatch(/^mxydwf? wf?$/);
});

test("a script is skipped if walks repeat its outage", async () => {
  const repeated: Trial = { name: "s", repeatedIn: "w", actions: [] };
  expect(await share({ trials: [repeated, WALK] })).toBe("mw");
  expect(await share({ trials: [repeated] })).toBe("ms");
});

test("each cluster restarts after its scripts; beside walks, only after a node was far behind", async () => {
  const behind: Trial = { name: "f", aims: ["far-behind"], actions: [] };
  expect(await share({ trials: [...TRIALS, RESTART] }, { jobs: 2 })).toBe("macr bdr");
  expect(await share({ trials: [...TRIALS, WALK, RESTART] })).toBe("mabcdw");
  expect(await share({ trials: [behind, WALK, RESTART] })).toBe("mfrw");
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
  const runOnCluster = async ({ pickTrial, observer, learned }: RunControls) => {
    const isFirst = leftOut.push(learned?.failedEdgeCases) === 1;
    if (isFirst) observer!.learned!({ failedEdgeCases: ["large values"] });
    await pickTrial!(NO_LEADER);
    if (isFirst) throw new Error("killed");
    return { verdict: { status: "valid", verdicts: [] } } as unknown as FinishedRun;
  };

  await shareTrials(
    runOnCluster,
    describeSharing(() => TRIALS),
  );

  expect(leftOut).toEqual([undefined, ["large values"], undefined]);
});
