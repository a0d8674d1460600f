/** The runs of a sweep, against a store in virtual time whose third node misses the writes of the clients. */

import { expect, test } from "vitest";
import type { Json } from "../../checker/base/json.js";
import { findDetails } from "../../checker/checks.js";
import { wait } from "../../src/core/plan/cast.js";
import { type Library, runService } from "./virtual-service.js";

/** Only the keys that kvtest writes for itself reach n3. */
async function testStore(circumstances: Parameters<typeof runService>[2]) {
  const values = new Map<string, Json>();
  const client = ({ node, call }: Library) => ({
    read: (key: string) =>
      call(() => (node === "n3" && !key.includes("probe") ? null : (values.get(key) ?? null))),
    write: (key: string, value: Json) => call(() => void values.set(key, value)),
  });
  const load = { workload: "unique-register", rate: "30", concurrency: "9" };
  const set = { "workload.keys": "50", "workload.mix": "read:2,write:1" };
  const { verdict } = await runService(
    client,
    { nodes: "3", ...load, set, expect: "converges" },
    {
      trials: [{ name: "load", purpose: "named", actions: [wait(3000)] }],
      fields: { edgeCases: [] },
      ...circumstances,
    },
  );
  return verdict;
}

test("if one of three nodes misses every write, a light load measures a third of its reads as stale", async () => {
  const { verdicts } = await testStore({ onlyMeasures: true });
  const [low, high] = findDetails(verdicts, "fresh")!.interval!;
  expect([low < 1 / 3, 1 / 3 < high], `${low} to ${high}`).toEqual([true, true]);
});
