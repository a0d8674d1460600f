/** How often a violation is repeated, and when it counts as fixed. */

import { expect, test } from "vitest";
import { draw } from "../../checker/base/random.js";
import {
  type AttemptResult,
  type AttemptsInput,
  countConfirmations,
  makeAttempts,
} from "../../src/batch/shrink/attempts.js";
import type { Trial } from "../../src/core/trial.js";

const TRIALS = ["a", "b", "c", "d"].map(
  (name): Trial => ({ name, steps: [{ faults: [], forMs: 9 }] }),
);
const BEFORE = { trials: TRIALS.slice(-1), hits: 7, attempts: 10 };
const RESULTS = { s: "same", o: "other", p: "passed", v: "void" } as const;

const nameTrials = (series: readonly Trial[]): string => series.map(({ name }) => name).join("");

/** The attempts end as these letters say, again and again. "!" is an interruption. */
function play(letters: string, input: Partial<AttemptsInput> = {}) {
  let count = 0;
  const attempt = async () =>
    RESULTS[letters[count++ % letters.length] as keyof typeof RESULTS] ?? null;
  return makeAttempts({ trials: TRIALS, before: null, failFast: false, attempt, ...input });
}

test("the rarer a violation was, the more attempts it takes to confirm its fix", () => {
  const count = ([hits, attempts]: [number, number]) => countConfirmations({ hits, attempts });
  // C(10, 5) / C(22, 5) is 0.0096, and C(30, 5) / C(73, 5) is 0.0095.
  const rates: [number, number][] = [
    [10, 10],
    [5, 10],
    [5, 30],
    [2, 30],
  ];
  expect(rates.map(count)).toEqual([10, 12, 43, null]);
});

test("a frequent violation is measured in ten attempts of its own trial", async () => {
  const { status, measured } = await play("sps");
  expect([status, measured]).toEqual(["invalid", BEFORE]);
});

test("earlier trials are repeated only if the violation needs them", async () => {
  const attempt = async (series: readonly Trial[]): Promise<AttemptResult> =>
    /b.*d/.test(nameTrials(series)) ? "same" : "passed";
  const { measured } = await play("", { attempt });
  expect([nameTrials(measured!.trials), measured!.hits, measured!.attempts]).toEqual([
    "bd",
    10,
    10,
  ]);
});

test("a fix is confirmed only by attempts that count", async () => {
  expect(await play("pv", { before: BEFORE })).toMatchObject({
    status: "valid",
    tally: { passed: 10, void: 9 },
    measured: null,
  });
});

test.each([
  ["the rate was never measured", "p", null],
  ["the violation was too rare", "p", { ...BEFORE, hits: 1, attempts: 30 }],
  ["no attempt reaches the situation", "v", BEFORE],
  ["the attempts are interrupted", "ppppppppp!", BEFORE],
])("no fix is confirmed if %s", async (_, letters, before) => {
  expect((await play(letters, { before })).status).toBe("unknown");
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

test.each([0.02, 0.1, 0.2, 0.4, 0.7])(
  "a defect that shows in a share of %d of the attempts is called fixed in at most 1 of 50 tries",
  async (share) => {
    let count = 0;
    const attempt = async (): Promise<AttemptResult> =>
      draw(1, count++, "attempt") < share ? "same" : "passed";

    const statuses: string[] = [];
    for (let i = 0; i < 1000; i++) {
      const { measured: before } = await play("", { attempt });
      statuses.push((await play("", { attempt, before })).status);
    }
    expect(statuses).toContain("invalid");
    expect(statuses.filter((status) => status === "valid").length).toBeLessThanOrEqual(20);
  },
);
