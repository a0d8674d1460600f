/** How often a violation is repeated, and when it counts as fixed. */

import { expect, test } from "vitest";
import { draw } from "../../checker/base/random.js";
import {
  type AttemptsInput,
  countConfirmations,
  makeAttempts,
} from "../../src/batch/shrink/attempts.js";
import { type Attempt, countResults } from "../../src/batch/shrink/repeat-test.js";
import type { Trial } from "../../src/core/trial.js";
import { wait } from "../../src/plan/cast.js";

const TRIALS = ["a", "b", "c", "d"].map((name): Trial => ({ name, actions: [wait(9)] }));
const BEFORE = { trials: TRIALS.slice(-1), hits: 7, attempts: 10, missed: 0 };
const RESULTS = { s: "same", o: "other", p: "passed", m: "missed", u: "unknown" } as const;

const nameTrials = (series: readonly Trial[]): string => series.map(({ name }) => name).join("");

type AttemptResult = Attempt["result"];
type Script = Partial<AttemptsInput> & {
  readonly attempt?: (series: readonly Trial[]) => Promise<AttemptResult>;
};

/** The attempts end as these letters say, again and again. "!" is an interruption. */
function play(letters: string, { attempt, ...input }: Script = {}) {
  let count = 0;
  const repeat: AttemptsInput["repeat"] = async (series, { earlier, isEnough }) => {
    const attempts = [...earlier];
    while (!isEnough(countResults(attempts))) {
      const letter = letters[count++ % letters.length] as keyof typeof RESULTS;
      const result = (await attempt?.(series)) ?? RESULTS[letter];
      if (result === undefined) break;
      attempts.push({ result, text: "", seed: 0, dir: null });
    }
    return attempts;
  };
  return makeAttempts({ trials: TRIALS, before: null, failFast: false, repeat, ...input });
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
  expect([status, measured]).toMatchObject(["invalid", BEFORE]);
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
  expect(await play("pm", { before: { ...BEFORE, hits: 10, missed: 10 } })).toMatchObject({
    status: "valid",
    tally: { passed: 10, missed: 9 },
    measured: null,
  });
});

test.each([
  ["the rate was never measured", "p", null],
  ["the violation was too rare", "p", { ...BEFORE, hits: 1, attempts: 30 }],
  ["no attempt reaches the situation", "m", BEFORE],
  ["the store no longer starts", "u", BEFORE],
  ["a single attempt has no verdict", `pppppppppu${"p".repeat(100)}`, BEFORE],
  ["four of five attempts miss the situation", "mmmmp", BEFORE],
  [
    "the attempts that showed it now miss the situation",
    "mpp",
    { ...BEFORE, hits: 5, attempts: 15 },
  ],
  ["the attempts are interrupted", "ppppppppp!", BEFORE],
])("no fix is confirmed if %s", async (_, letters, before) => {
  expect((await play(letters, { before })).status).toBe("unknown");
});

test("an attempt that misses the situation only delays the confirmation", async () => {
  const { status, tally } = await play(`m${"p".repeat(100)}`, { before: BEFORE });
  expect([status, tally.passed]).toEqual(["valid", 11]);
});

test("a violation that shows in every tenth attempt is measured, and its fix confirmed", async () => {
  const { measured: before } = await play("sppppppppp");
  expect(before).toMatchObject({ hits: 5, attempts: 41 });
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

test.each([0.02, 0.1, 0.2, 0.4, 0.7])(
  "a defect that shows in a share of %d of the attempts is called fixed in at most 1 of 50 tries, even if a change hides it",
  async (share) => {
    let count = 0;
    const attempt = async (): Promise<AttemptResult> =>
      draw(1, count++, "attempt") < share ? "same" : "passed";

    const hidden = async () => ((await attempt()) === "same" ? "missed" : "passed");

    const statuses = { unchanged: [] as string[], hidden: [] as string[] };
    for (let i = 0; i < 1000; i++) {
      const { measured: before } = await play("", { attempt });
      statuses.unchanged.push((await play("", { attempt, before })).status);
      statuses.hidden.push((await play("", { attempt: hidden, before })).status);
    }
    expect(statuses.unchanged).toContain("invalid");
    for (const all of Object.values(statuses)) {
      expect(all.filter((status) => status === "valid").length).toBeLessThanOrEqual(20);
    }
  },
);
