/** How often luck confirms a fix. This takes too long to repeat for each mutant. */

import { expect, test } from "vitest";
import { draw } from "../../checker/base/random.js";
import { play } from "./play-reruns.js";

test.each([0.02, 0.1, 0.2, 0.4, 0.7])(
  "a defect that shows in a share of %d of the reruns is called fixed in at most 1 of 50 tries, even if a change hides it",
  async (share) => {
    let count = 0;
    const rerun = (): string => (draw(1, count++, "attempt") < share ? "l" : "p");
    const hidden = (): string => rerun().replace("l", "m");

    const statuses = { unchanged: [] as string[], hidden: [] as string[] };
    for (let i = 0; i < 1000; i++) {
      const { measured: before } = await play("", { rerun });
      statuses.unchanged.push((await play("", { rerun, before })).status);
      statuses.hidden.push((await play("", { rerun: hidden, before })).status);
    }
    expect(statuses.unchanged).toContain("invalid");
    for (const all of Object.values(statuses)) {
      expect(all.filter((status) => status === "valid").length).toBeLessThanOrEqual(20);
    }
  },
);
