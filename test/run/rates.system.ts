/** How often kvtest finds the defects that need luck. */

import { test } from "vitest";
import { expectFoundInMost, isInvalid } from "../support/measure-rate.js";
import { GATE, runGate } from "./operated-store.js";

test("one power failure mostly finds a store that syncs on a timer, which may just have fired", async () => {
  const run = (seed: number) =>
    runGate(
      { survives: ["power-failure"] },
      { trials: "power failure of all nodes" },
      "syncs-on-a-timer",
      [...GATE, "--seed", String(seed)],
    );
  await expectFoundInMost(run, isInvalid);
});
