/** How often a violation is repeated, and when it counts as fixed. */

import { pick } from "es-toolkit";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { listFaults, type Trial } from "../../src/core/trial.js";
import { chooseShown, listNeeds } from "../../src/rerun/repeat-violation.js";
import {
  countConfirmations,
  type Rerun,
  type RerunProgress,
  type RerunRecord,
} from "../../src/rerun/reruns.js";
import { planReference } from "../config/plan-test.js";
import { rounds } from "../support/rounds.js";
import { play, type Scenario, TRIALS, toFailures } from "./play-reruns.js";

const BEFORE = toFailures(7, 10);

const nameTrials = (series: readonly Trial[]): string => series.map(({ name }) => name).join("");

test("the rarer a violation was, the more reruns it takes to confirm its fix", () => {
  const count = ([hits, reruns]: [number, number]) => countConfirmations({ hits, reruns });
  // C(10, 5) / C(22, 5) is 0.0096, and C(30, 5) / C(73, 5) is 0.0095.
  const frequencies: [number, number][] = [
    [10, 10],
    [5, 10],
    [5, 30],
    [2, 30],
  ];
  expect(frequencies.map(count)).toEqual([10, 12, 43, null]);
});

test("a confirmation may take 100 reruns, but no more", () => {
  expect(countConfirmations({ hits: 5, reruns: 68 })).toBe(100);
  expect(countConfirmations({ hits: 5, reruns: 69 })).toBeNull();
});

test("a risk of exactly 1 in 100 confirms a fix", async () => {
  const { status, tally } = await play("p", { before: toFailures(1, 1) });
  expect([status, tally.passed]).toEqual(["valid", 99]);
});

test("a frequent violation is measured in ten reruns of its own trial", async () => {
  const rerun = (series: readonly Trial[]) => (nameTrials(series).includes("d") ? "l" : "p");
  const { status, measured } = await play("", { rerun });
  expect([status, measured]).toEqual(["invalid", { ...toFailures(10, 10), needs: ["partition"] }]);
});

test("earlier trials are repeated only if the violation needs them", async () => {
  const rerun = (series: readonly Trial[]) => (/b.*d/.test(nameTrials(series)) ? "l" : "p");
  const { measured } = await play("", { rerun });
  expect([nameTrials(measured!.trials), measured!.hits, measured!.reruns]).toEqual(["bd", 10, 10]);
});

test("any violation counts, while shrinking and while measuring", async () => {
  const { series, measured } = await play("lsssp");
  expect(series).toHaveLength(1);
  expect(measured).toMatchObject({
    hits: 8,
    reruns: 10,
    symptoms: { "lost write": 2, "stale read": 6 },
  });
});

test("a schedule is shrunk to the faults that matter, which may be none", async () => {
  const nodes = fc.array(fc.constantFrom("n1", "n2", "n3"), { minLength: 1, maxLength: 20 });
  const check = async (killed: string[], places: number[]): Promise<void> => {
    const faults = killed.map((node, i) => `at ${i + 1}s kill ${node} for 100ms`).join("; ");
    const trials = planReference({ simulate: true, nodes: 3, timeLimit: 30, faults }).written!;
    const listIds = (series: readonly Trial[]) => listFaults(series).map(({ id }) => id);
    const needed = listIds(trials).filter((_, i) => places.includes(i));
    const rerun = (series: readonly Trial[]) =>
      needed.every((id) => listIds(series).includes(id)) ? "l" : "p";

    expect(listIds((await play("", { trials, rerun })).series)).toEqual(needed);
  };
  await fc.assert(fc.asyncProperty(nodes, fc.array(fc.nat(19), { maxLength: 3 }), check), {
    numRuns: rounds(100),
    examples: [[["n1", "n2"], []]],
  });
});

test("a fix is confirmed only by reruns that count", async () => {
  expect(await play("pm", { before: toFailures(10, 10, 10) })).toMatchObject({
    status: "valid",
    tally: { passed: 10, missed: 9 },
    measured: null,
  });
});

test.each([
  ["the frequency was never measured", "p", null],
  ["the violation was too rare", "p", toFailures(1, 30)],
  ["it was too rare, although fewer reruns miss now", "p", toFailures(1, 10, 10)],
  ["a rerun has no verdict after enough have passed", "mppppppppppu", BEFORE],
  ["no rerun reaches the situation", "m", BEFORE],
  ["no rerun has the failover that each failed one had", "p", { ...BEFORE, needs: ["failover"] }],
  ["no rerun has the effect that each failed one had", "P", { ...BEFORE, needs: ["pause"] }],
  ["the store no longer starts", "u", BEFORE],
  ["a single rerun has no verdict", `pppppppppu${"p".repeat(100)}`, BEFORE],
  ["four of five reruns miss the situation", "mmmmp", BEFORE],
  ["the reruns that showed it now miss the situation", "mpp", toFailures(5, 15)],
  ["the reruns are interrupted", "ppppppppp!", BEFORE],
])("no fix is confirmed if %s", async (_, letters, before) => {
  expect(await play(letters, { before })).toMatchObject({ status: "unknown", gone: [] });
});

test("a rerun that misses the situation only delays the confirmation", async () => {
  const { status, tally } = await play(`m${"p".repeat(100)}`, { before: BEFORE });
  expect([status, tally.passed]).toEqual(["valid", 11]);
});

const ALONE = { trials: TRIALS.slice(-1) };

test("a violation that shows in every tenth rerun is measured, and its fix confirmed", async () => {
  const { measured: before } = await play("lppppppppp", ALONE);
  expect(before).toMatchObject({ hits: 5, reruns: 50 });
  expect((await play("p", { before })).status).toBe("valid");
});

test("a symptom is gone although another remains, and the next fix is measured against that", async () => {
  const shown: RerunProgress[] = [];
  const result = await play("ssp", {
    before: toFailures(5, 30),
    onProgress: (one) => shown.push(one),
  });

  expect(result).toMatchObject({ status: "invalid", gone: ["lost write"], tally: { counted: 43 } });
  expect(result.measured!.symptoms).toEqual({ "stale read": 29 });
  expect(shown.at(-1)).toMatchObject({
    confirming: { symptom: "lost write", needed: 43 },
    tally: { counted: 43 },
    begun: 0,
  });
  expect(shown[0]).toMatchObject({ tally: { counted: 0 }, begun: 1 });
});

test("a rerun that fails before it reaches the situation of a symptom is made up for", async () => {
  const before = { ...toFailures(10, 10), needs: ["failover"] };
  expect(await play(`s${"S".repeat(100)}`, { before })).toMatchObject({
    gone: ["lost write"],
    tally: { counted: 11, early: 1 },
  });
});

test.each([
  ["it shows once more", "sssssssssl", BEFORE],
  ["it was too rare to say", "s", { ...BEFORE, symptoms: { "lost write": 1, "stale read": 6 } }],
  ["the reruns are interrupted", "sssss!", BEFORE],
  ["the reruns fail before they reach its situation", "s", { ...BEFORE, needs: ["failover"] }],
  ["a rerun has no verdict", "ssu", BEFORE],
])("a symptom is not called gone if %s", async (_, letters, before) => {
  expect(await play(letters, { before })).toMatchObject({ status: "invalid", gone: [] });
});

test("an interruption erases no violation, and replaces no earlier frequency", async () => {
  expect(await play("pl!", { before: BEFORE })).toMatchObject({
    status: "invalid",
    measured: null,
  });
  expect(await play("pl", { before: BEFORE, failFast: true })).toMatchObject({
    status: "invalid",
    tally: { failed: 1, passed: 1 },
    measured: null,
  });
});

test("an interrupted first measurement is kept, and its stopped reruns count as passes", async () => {
  const { measured } = await play("lllllllll!", { trials: TRIALS.slice(-1), clusters: 3 });

  // The first three have only looked for a smaller series.
  expect(measured).toMatchObject({ hits: 6, reruns: 9 });
});

test("what every failed rerun went through is needed, and passes without it do not count", async () => {
  const { measured } = await play("LPpLm", ALONE);
  expect(measured).toMatchObject({
    needs: ["partition", "failover"],
    hits: 5,
    reruns: 8,
    missed: 5,
  });
});

test("a situation is not needed if a single failed rerun did without it", async () => {
  const { measured } = await play("LLlp", ALONE);
  expect(measured).toMatchObject({ needs: ["partition"], reruns: 10, missed: 0 });
});

test("of the failed reruns, the one with the shortest story is shown", () => {
  const fail = (steps: number, conclusion: number) => {
    const text = { steps: Array(steps).fill(""), conclusion: Array(conclusion).fill("") };
    return { result: "failed", summary: { findings: [{ text }] } } as unknown as Rerun;
  };
  const [missed, unknown, untold] = (["missed", "unknown", "failed"] as const).map((result) => ({
    result,
    seen: [],
  }));
  const shortest = fail(5, 0);

  expect(chooseShown([missed!, untold!, fail(4, 3), shortest, fail(6, 0)])).toBe(shortest);
  expect(chooseShown([missed!, unknown!, untold!])).toBe(untold);
  expect(chooseShown([missed!, unknown!])).toBe(unknown);
});

test("a fix may refuse the requests during a takeover, and prevent the conflicts that are the defect", () => {
  const failed = [{ seen: ["early-read", "open-write", "conflict", "isolated-write"] }];

  expect(listNeeds(failed, failed[0]!.seen, { expectedChecks: ["linearizable"] })).toEqual([
    "isolated-write",
  ]);
  expect(listNeeds(failed, failed[0]!.seen, { expectedChecks: ["converges"] })).toEqual([
    "conflict",
    "isolated-write",
  ]);
});

test("only effects, and situations that the first run had too, are needed", () => {
  const failed = [{ seen: ["kill", "all-down", "far-behind"] }];

  expect(listNeeds(failed, ["all-down"], { expectedChecks: [] })).toEqual(["kill", "all-down"]);
});

test("a split brain needs a takeover if the first run had one, even if no failed rerun saw it", () => {
  const list = (first: string[]) =>
    listNeeds([{ seen: [] }, { seen: ["conflict"] }], first, { expectedChecks: ["linearizable"] });

  expect([list(["failover"]), list([])]).toEqual([["failover"], []]);
});

test.each<[string, string, Scenario, string]>([
  ["one trial never shows it", "p", ALONE, "unknown after 20"],
  ["one trial always shows it", "l", ALONE, "invalid after 10"],
  ["two trials never show it", "p", { trials: TRIALS.slice(-2) }, "unknown after 40"],
  ["it shows only twice", `ll${"p".repeat(99)}`, ALONE, "invalid after 66"],
  ["it was too rare", "p", { before: toFailures(1, 10) }, "unknown after 66"],
  ["it is gone", "p", { before: BEFORE, failFast: true }, "valid after 10"],
  ["every rerun misses", "m", {}, "unknown after 10"],
  ["every other rerun misses", "pm", { before: BEFORE }, "unknown after 199"],
  ["no rerun has a verdict", "u", {}, "unknown after 10"],
  ["every other rerun has no verdict", "pu", { before: BEFORE }, "unknown after 10"],
  ["any violation is enough", "ps", { before: BEFORE, failFast: true }, "invalid after 2"],
  ["the search is interrupted", "pp!", {}, "unknown after 2"],
])("the reruns end in time if %s", async (_, letters, scenario, expected) => {
  const { status, tally } = await play(letters, scenario);
  expect(`${status} after ${tally.all}`).toBe(expected);
});

test("a whole measurement replaces the earlier frequency", async () => {
  expect((await play("l", { before: BEFORE })).measured).toMatchObject({ hits: 10, reruns: 10 });
});

test("reruns that continue from their records end as if they had not been stopped", async () => {
  const letters = fc.stringMatching(/^[lspppm]{1,9}$/);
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
