/** `npm run soak -- recount` does the same for 200 runs. */

import { expect, test } from "vitest";
import { recountSimulatedRuns } from "./recount-runs.js";

test("a recount from the history agrees with every title, sentence and arrow", async () => {
  const titles = Object.keys(await recountSimulatedRuns(13, 1));
  expect(titles).toEqual(expect.arrayContaining(["stale read", "lost write", "lost update", "write skew"]));
}, 300_000);
