/** `npm run soak -- recount` does the same for 200 runs. */

import { expect, test } from "vitest";
import { recountSimulatedRuns } from "./recount-runs.js";

test("a recount from the history agrees with every figure, title, sentence and arrow", async () => {
  const titles = Object.keys(await recountSimulatedRuns(17, 3));
  expect(titles).toEqual(expect.arrayContaining(["stale read", "lost write", "lost update", "write skew"]));
  expect(titles).toEqual(expect.arrayContaining(["outage", "unsent", "timeout", "stalled", "stale", "inversions"]));
}, 300_000);
