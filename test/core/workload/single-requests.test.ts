/** The single requests of a walk. */

import { expect, test } from "vitest";
import { draw } from "../../../checker/base/random.js";
import type { OpEvent } from "../../../checker/history/event.js";
import { generateSingleRequests } from "../../../src/core/workload/single-requests.js";

/** Sends writes that succeed, stay open or time out. Counts those of a key whose earlier write may still take effect. */
function countOverlaps(seed: number, isSerial: boolean) {
  let generator = generateSingleRequests({
    seed,
    first: 0,
    hasCas: true,
    hasDeletes: true,
    isSerial,
  });
  const written = new Set<string | null>();
  const unsettled = new Set<string | null>();
  const counts = { changes: 0, overlaps: 0 };

  for (let process = 0; process < 200; process++) {
    const step = generator.next({ time: 0, free: [process], processes: [process], wants: "write" });
    if (step.kind !== "op") throw new Error("a write was wanted");
    const { key } = step.op;
    counts.changes += Number(written.has(key));
    counts.overlaps += Number(unsettled.has(key));
    written.add(key);

    const toEvent = (type: OpEvent["type"]): OpEvent => ({ ...step.op, index: process, type });
    const luck = draw(seed, process, "outcome");
    generator = step.next.update(toEvent("invoke"));
    if (luck < 0.8) generator = generator.update(toEvent(luck < 0.6 ? "ok" : "info"));
    if (luck >= 0.6) unsettled.add(key);
  }
  return counts;
}

test.each([1, 2, 3])(
  "serial requests still change keys, but none that has an open write (seed %d)",
  (seed) => {
    expect(countOverlaps(seed, false).overlaps).toBeGreaterThan(0);

    const { changes, overlaps } = countOverlaps(seed, true);
    expect([changes > 20, overlaps]).toEqual([true, 0]);
  },
);
