/** When a sweep calls two settings different in speed, and which load it gives them. */

import { expect, test } from "vitest";
import { draw } from "../../../checker/base/random.js";
import type { Speed } from "../../../src/search/record/cluster.js";
import { CommonLoad } from "../../../src/search/sweep/common-load.js";
import { formatSpeed, isFaster, joinSpeeds } from "../../../src/search/sweep/figures.js";
import { plan } from "./play-sweep.js";

function createRun(mediansMs: readonly number[]): Speed {
  const ms = mediansMs.toSorted((a, b) => a - b)[mediansMs.length >> 1]!;
  const value = { ms, isLowerBound: false, hasFewSamples: false };
  return { p50: value, p99: value, throughput: 50, mediansMs };
}

/** Three runs. The speed of the machine varies by a fifth between them, and periods scatter by half. */
const measure = (seed: number, ms: number) =>
  joinSpeeds(
    [0, 1, 2].map((run) => {
      const slowness = 1 + draw(seed, run, "machine") / 5;
      const periods = Array.from({ length: 30 }, (_, i) => draw(seed, 100 * run + i, "period"));
      return createRun(periods.map((chance) => ms * slowness * (1 + chance / 2)));
    }),
  );

test("equal settings are hardly ever called different, and one that takes twice as long always is", () => {
  const seeds = Array.from({ length: 500 }, (_, i) => 2 * i);
  const count = (ms: number) =>
    seeds.filter((seed) => isFaster(measure(seed, 10), measure(seed + 1, ms))).length;
  expect(count(10)).toBeLessThan(5);
  expect(count(20)).toBe(500);
});

test("one busy run does not move a latency, but shows in its spread", () => {
  const joined = joinSpeeds([19, 108, 21].map((ms) => createRun(Array(9).fill(ms))))!;
  expect(formatSpeed(joined).replaceAll("\u00a0", " ")).toBe("21 ms ±87");
});

test("a run that is too short for a spread is faster than no other", () => {
  const short = joinSpeeds([createRun([1, 1])])!;
  expect([formatSpeed(short).endsWith("±?"), isFaster(short, measure(0, 99))]).toEqual([
    true,
    false,
  ]);
});

test("all settings get a quarter of the rate that the first has sustained, unless a flag names a rate", async () => {
  const findRate = async (flags: object) => {
    const { settings } = await plan({ writeQuorum: "1,2", ...flags });
    const [first, second] = settings;
    const load = new CommonLoad();
    load.note(first!.values, { baseline: { rate: 120, leader: null } });
    load.note(second!.values, { baseline: { rate: 300, leader: null } });
    const figures = second!.shares[0]!;
    return (
      "draw" in figures && load.fit(second!.values, figures.draw(0, 0).resolved).resolved.test.rate
    );
  };
  expect([await findRate({}), await findRate({ rate: "90" })]).toEqual([30, 90]);
});

test("a real setting is measured three times by default, and a simulated one once", async () => {
  const countRuns = async (simulate: boolean) => (await plan({ runs: undefined, simulate })).runs;
  expect([await countRuns(false), await countRuns(true)]).toEqual([3, 1]);
});
