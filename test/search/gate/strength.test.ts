/** What a pass says about its own strength. */

import { range } from "es-toolkit";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import {
  describeStrength,
  findMissedRarity,
  MISS_SHARE,
} from "../../../src/search/gate/strength.js";
import { recordCluster, recordTrial } from "../pool/search-records.js";

const recordWalks = (cluster: number, count: number) =>
  range(count).map(() => recordTrial(cluster));

test("the rarity is the first at which the walks miss a defect often enough", () => {
  fc.assert(
    fc.property(fc.integer({ min: 1, max: 2000 }), (walks) => {
      const findChanceOfMiss = (rarity: number): number =>
        range(walks).reduce((chance) => chance * (1 - 1 / rarity), 1);
      let rarity = 1;
      while (findChanceOfMiss(rarity) < MISS_SHARE) rarity++;

      expect(findMissedRarity(walks)).toBe(rarity);
    }),
  );
});

test("a pass says what its walks could have missed, and what five times as many would give", () => {
  const records = [...recordWalks(0, 56), recordCluster(0, "valid", { endedMs: 60_000 })];

  expect(describeStrength(records)).toBe(
    "56 walks passed. A defect that shows in only 1 of 20 walks could well have been missed; with --for 5m, only one that shows in 1 of 94.",
  );
});

test("walks count only if they ran to their end on a cluster that passed", () => {
  const whole = { share: "load", number: 0, purpose: "search" } as const;
  const others = [
    recordTrial(0, { end: "cut" }),
    recordCluster(0, "valid", { endedMs: 60_000 }),
    ...recordWalks(1, 5),
    recordCluster(1, "unknown"),
    ...recordWalks(2, 5),
    recordCluster(2, "valid", { whole }),
  ];

  expect(describeStrength(others)).toBeUndefined();
  expect(describeStrength([...others, recordTrial(0)])).toMatch(/^1 walk passed\./);
});

test("a pass says how many walks had the trigger of each known defect", () => {
  const records = [
    ...recordWalks(0, 20),
    recordCluster(0, "valid", { endedMs: 60_000 }),
    ...range(3).map(() => recordTrial(1, { traits: ["restart"] })),
    recordCluster(1, "invalid"),
  ];
  const known = ["restart", "pause"].map((trigger) => ({ defect: "hang", trigger }));

  expect(describeStrength(records, known)).toMatch(
    /^22 walks passed\..* 3 walks had a restart, and 2 of those passed\. No walk had a pause\.$/,
  );
});

test("short walks add nothing to the strength, and a pass that has no others says so", () => {
  const short = [recordTrial(0, { isShort: true }), recordCluster(0, "valid", { endedMs: 24_000 })];

  expect(describeStrength([...short, recordTrial(0)])).toMatch(/^1 walk passed\./);
  expect(describeStrength(short)).toBe(
    "Only the few steps that every pass needs have run, so most defects could well have been missed; try --for 2m.",
  );
});
