/** `npm run soak -- recount` does the same for 200 runs. */

import { expect, test } from "vitest";
import { longTest } from "../../support/long-tests.js";
import { recountRun, recountSimulatedRuns } from "./recount-runs.js";

longTest(
  "a recount from the history agrees with every figure, title, sentence and arrow",
  async () => {
    const titles = Object.keys(await recountSimulatedRuns(17, 3));
    expect(titles).toEqual(
      expect.arrayContaining(["stale read", "lost write", "lost update", "write skew"]),
    );
    expect(titles).toEqual(
      expect.arrayContaining([
        "outage",
        "unsent",
        "timeout",
        "several trials",
        "stale",
        "inversions",
      ]),
    );
  },
);

test("replicas whose lists differ only after a long common beginning are recounted too", async () => {
  const load = {
    simulate: true,
    nodes: 3,
    timeLimit: "4s",
    rate: 200,
    workload: "list-append",
    seed: 17,
  } as const;
  const faults = {
    faults:
      "at 138ms kill leader for 509ms; at 986ms after write kill leader for 523ms; at 1859ms after write kill leader for 670ms; at 2976ms after write kill leader for 424ms",
  } as const;
  const store = {
    writeQuorum: 0,
    replicationDelay: "0..80ms",
    set: { failover: "naive" },
  } as const;
  expect(await recountRun({ ...load, ...faults, ...store, expect: "converges" })).toContain(
    "diverged replicas",
  );
});
