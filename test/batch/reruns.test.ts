/** How often a violation is repeated, and when it counts as fixed. */

import { pick } from "es-toolkit";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { RerunRecord } from "../../src/batch/shrink/reruns.js";
import { countConfirmations } from "../../src/batch/shrink/reruns.js";
import type { Trial } from "../../src/core/trial.js";
import { rounds } from "../support/rounds.js";
import { play, type RerunResult, type Script, TRIALS } from "./play-reruns.js";

const BEFORE = { trials: TRIALS.slice(-1), hits: 7, reruns: 10, missed: 0 };

const nameTrials = (series: readonly Trial[]): string => series.map(({ name }) => name).join("");

test("the rarer a violation was, the more reruns it takes to confirm its fix", () => {
  const count = ([hits, reruns]: [number, number]) => countConfirmations({ hits, reruns });
  // C(10, 5) / C(22, 5) is 0.0096, and C(30, 5) / C(73, 5) is 0.0095.
  const rates: [number, number][] = [
    [10, 10],
    [5, 10],
    [5, 30],
    [2, 30],
  ];
  expect(rates.map(count)).toEqual([10, 12, 43, null]);
});

test("a confirmation may take 100 reruns, but no more", () => {
  expect(countConfirmations({ hits: 5, reruns: 68 })).toBe(100);
  expect(countConfirmations({ hits: 5, reruns: 69 })).toBeNull();
});

test("a risk of exactly 1 in 100 confirms a fix", async () => {
  const { status, tally } = await play("p", { before: { ...BEFORE, hits: 1, reruns: 1 } });
  expect([status, tally.passed]).toEqual(["valid", 99]);
});

test("a frequent violation is measured in ten reruns of its own trial", async () => {
  const { status, measured } = await play("sps");
  expect([status, measured]).toMatchObject(["invalid", BEFORE]);
});

test("earlier trials are repeated only if the violation needs them", async () => {
  const rerun = async (series: readonly Trial[]): Promise<RerunResult> =>
    /b.*d/.test(nameTrials(series)) ? "same" : "passed";
  const { measured } = await play("", { rerun });
  expect([nameTrials(measured!.trials), measured!.hits, measured!.reruns]).toEqual(["bd", 10, 10]);
});

test("once the violation has shown, another one does not end the search for fewer trials", async () => {
  const results: RerunResult[] = ["other"];
  const rerun = async (series: readonly Trial[]): Promise<RerunResult> =>
    /b.*d/.test(nameTrials(series)) ? (results.pop() ?? "same") : "passed";

  expect(nameTrials((await play("", { rerun })).series)).toBe("bd");
});

test("a fix is confirmed only by reruns that count", async () => {
  expect(await play("pm", { before: { ...BEFORE, hits: 10, missed: 10 } })).toMatchObject({
    status: "valid",
    tally: { passed: 10, missed: 9 },
    measured: null,
  });
});

test.each([
  ["the rate was never measured", "p", null],
  ["the violation was too rare", "p", { ...BEFORE, hits: 1, reruns: 30 }],
  ["it was too rare, although fewer reruns miss now", "p", { ...BEFORE, hits: 1, missed: 10 }],
  ["a rerun has no verdict after enough have passed", "mppppppppppu", BEFORE],
  ["no rerun reaches the situation", "m", BEFORE],
  ["the store no longer starts", "u", BEFORE],
  ["a single rerun has no verdict", `pppppppppu${"p".repeat(100)}`, BEFORE],
  ["four of five reruns miss the situation", "mmmmp", BEFORE],
  ["the reruns that showed it now miss the situation", "mpp", { ...BEFORE, hits: 5, reruns: 15 }],
  ["the reruns are interrupted", "ppppppppp!", BEFORE],
])("no fix is confirmed if %s", async (_, letters, before) => {
  expect((await play(letters, { before })).status).toBe("unknown");
});

test("a rerun that misses the situation only delays the confirmation", async () => {
  const { status, tally } = await play(`m${"p".repeat(100)}`, { before: BEFORE });
  expect([status, tally.passed]).toEqual(["valid", 11]);
});

test("a violation that shows in every tenth rerun is measured, and its fix confirmed", async () => {
  const { measured: before } = await play("sppppppppp");
  expect(before).toMatchObject({ hits: 5, reruns: 41 });
  expect((await play("p", { before })).status).toBe("valid");
});

test.each([null, BEFORE])("another violation is neither a fix nor a hit", async (before) => {
  expect(await play("ppo", { before })).toMatchObject({
    status: "invalid",
    tally: { same: 0, other: 3 },
    measured: null,
  });
});

test("an interruption erases no violation, and replaces no earlier rate", async () => {
  expect(await play("ps!", { before: BEFORE })).toMatchObject({
    status: "invalid",
    measured: null,
  });
  expect(await play("ps", { before: BEFORE, failFast: true })).toMatchObject({
    status: "invalid",
    tally: { same: 1, passed: 1 },
    measured: null,
  });
});

test("a situation that every hit went through becomes an aim, and passes without it do not count", async () => {
  const { measured } = await play("SPpSm", { situations: ["failover", "conflict", "all-down"] });
  expect(measured).toMatchObject({
    trials: [{ name: "d", aims: ["failover", "conflict"] }],
    hits: 5,
    reruns: 8,
    missed: 4,
  });
});

test("a situation is no aim if a single hit did without it", async () => {
  const { measured } = await play("SSsp", { situations: ["failover", "conflict"] });
  expect(measured).toMatchObject({ trials: [{ aims: ["conflict"] }], reruns: 10, missed: 0 });
});

test("a split brain needs a takeover to be confirmed as fixed, even if its hits saw none", async () => {
  const { measured } = await play("s", { situations: ["failover", "all-down"] });
  expect(measured!.trials[0]!.aims).toEqual(["failover"]);
});

test("a single hit with a conflict shows a split brain", async () => {
  const { measured } = await play("s", { situations: ["failover"], seen: [[], ["conflict"]] });
  expect(measured!.trials[0]!.aims).toEqual(["failover"]);
});

test("a rerun that has no record of situations went through none", async () => {
  const script: Script = { situations: ["failover"], seen: [["failover"], undefined] };

  expect((await play("s", script)).measured!.trials[0]!.aims).toEqual([]);
  expect((await play("sp", script)).measured).toMatchObject({ hits: 5, reruns: 5, missed: 5 });
});

test("what the failing trial aimed at does not count", async () => {
  const { series, measured } = await play("S", { trials: [{ ...TRIALS[0]!, aims: ["all-down"] }] });
  expect([series[0]!.aims, measured!.trials[0]!.aims]).toEqual([undefined, []]);
});

test("the prelude comes once before every rerun, also after the fix", async () => {
  const [prelude, trials] = [TRIALS.slice(0, 2), TRIALS.slice(2)];
  const ran: string[] = [];
  const endAs = (result: RerunResult) => async (series: readonly Trial[]) => {
    ran.push(nameTrials(series));
    return result;
  };

  const { measured: before } = await play("", { prelude, trials, rerun: endAs("same") });
  const { status } = await play("", { prelude, trials, before, rerun: endAs("passed") });

  expect([status, ran]).toEqual(["valid", Array(20).fill("abd")]);
});

const ALONE = { trials: TRIALS.slice(-1) };

test.each<[string, string, Script, string]>([
  ["one trial never shows it", "p", ALONE, "unknown after 66"],
  ["one trial always shows it", "s", ALONE, "invalid after 10"],
  ["two trials never show it", "p", { trials: TRIALS.slice(-2) }, "unknown after 53"],
  ["it shows only once", `s${"p".repeat(99)}`, ALONE, "invalid after 66"],
  ["it was too rare", "p", { before: { ...BEFORE, hits: 1 } }, "unknown after 66"],
  ["it is gone", "p", { before: BEFORE, failFast: true }, "valid after 10"],
  ["every rerun misses", "m", {}, "unknown after 10"],
  ["every other rerun misses", "pm", { before: BEFORE }, "unknown after 199"],
  ["no rerun has a verdict", "u", {}, "unknown after 10"],
  ["every other rerun has no verdict", "pu", { before: BEFORE }, "unknown after 10"],
  ["any violation is enough", "po", { before: BEFORE, failFast: true }, "invalid after 2"],
  ["the search is interrupted", "pp!", {}, "unknown after 2"],
])("the reruns end in time if %s", async (_, letters, script, expected) => {
  const { status, tally } = await play(letters, script);
  expect(`${status} after ${tally.all}`).toBe(expected);
});

test("a whole measurement replaces the earlier rate, and a part of one is better than none", async () => {
  expect((await play("s", { before: BEFORE })).measured).toMatchObject({ hits: 10, reruns: 10 });
  expect((await play("ps!")).measured).toMatchObject({ hits: 1, reruns: 2 });
});

test("reruns that continue from their records end as if they had not been stopped", async () => {
  const letters = fc.stringMatching(/^[spppm]{1,9}$/);
  const check = async (text: string, share: number): Promise<void> => {
    const records: RerunRecord[] = [];
    const whole = await play(text, { onRecord: (record) => records.push(record) });

    const count = Math.floor(share * records.length);
    const earlier = JSON.parse(JSON.stringify(records.slice(0, count))) as RerunRecord[];
    const rest = text.slice(count % text.length) + text.slice(0, count % text.length);
    const continued = await play(rest, { earlier });
    expect(continued).toMatchObject(pick(whole, ["status", "series", "tally", "measured"]));
  };
  await fc.assert(fc.asyncProperty(letters, fc.constantFrom(0.1, 0.4, 0.7, 0.9), check), {
    numRuns: rounds(300),
  });
});
