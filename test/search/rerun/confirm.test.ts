/** Which reruns count for a baseline and for a fix, at the very limits. The logs are written by hand. */

import { expect, test } from "vitest";
import { findBaseline } from "../../../src/search/rerun/baseline.js";
import { describeMeasured, estimateRest } from "../../../src/search/rerun/confirm.js";
import { chooseRerun, isObsoleteRerun, judgeReruns } from "../../../src/search/rerun/next-rerun.js";
import type { DefectShape, Rerun, Version } from "../../../src/search/rerun/reruns.js";
import { createVersion, HIT, NEW, OLD, repeat } from "./made-up-reruns.js";
import { LOST, shapeWalk } from "./play-reruns.js";

const SHAPE = shapeWalk(1);
const MEASURED = [...repeat(6, OLD, HIT), ...repeat(6, OLD)];

// These numbers were computed with exact fractions, for 6 hits in 12 reruns.
/** The passes that rule out half a fix. */
const NEEDED = 24;
/** The same after one rerun that may have had the defect. */
const AFTER_DOUBT = 36;
/** The passes that rule out luck, and the same after such a rerun. */
const AGAINST_LUCK = { usual: 11, afterDoubt: 17 };

interface Circumstances {
  readonly shape?: DefectShape;
  /** The reruns of the earlier versions. */
  readonly earlier?: readonly Rerun[];
  /** The last of them is being tested. */
  readonly versions?: readonly Version[];
}

const describe = (
  reruns: readonly Rerun[],
  { shape = SHAPE, earlier = MEASURED, versions = [OLD, NEW] }: Circumstances = {},
) => ({ shape, log: { versions, reruns: [...earlier, ...reruns] }, version: versions.at(-1)! });

const judge = (reruns: readonly Rerun[], circumstances?: Circumstances) =>
  judgeReruns(describe(reruns, circumstances));

/** The number of passes of the test walk that a fix still lacks after these reruns. */
const countMissing = (reruns: readonly Rerun[], circumstances?: Circumstances): number =>
  judge(reruns, circumstances).confirmation!.requirements.at(-1)!.missing;

test("a fix is confirmed by its last pass, and not by the one before", () => {
  expect(judge(repeat(NEEDED - 1, NEW))).toMatchObject({ status: "unknown", isShown: false });
  expect(judge(repeat(NEEDED, NEW))).toMatchObject({ status: "valid", stage: "confirming" });
  expect(judge([...repeat(NEEDED, NEW), ...repeat(1, NEW, HIT)])).toMatchObject({
    status: "invalid",
    isShown: true,
    confirmation: { isConfirmed: false },
  });
});

const CUT = { result: "failed", end: "cut" } as const;

test.each<[string, Partial<Rerun>, number]>([
  ["is a pass before the final check of its cluster", { isChecked: false }, NEEDED - 1],
  ["is nothing if it was stopped", { result: "stopped" }, NEEDED],
  ["is nothing if it is of another walk", { parts: [1] }, NEEDED],
  ["is nothing if it is of a shorter walk", { parts: [] }, NEEDED],
  ["is nothing if a known crash ends it", { ...CUT, signatures: ["crash-01"] }, NEEDED],
  ["is a doubt if a new crash ends it", { ...CUT, signatures: ["crash-02"] }, AFTER_DOUBT],
  ["is a doubt if both end it", { ...CUT, signatures: ["crash-01", "crash-02"] }, AFTER_DOUBT],
  ["is a doubt if it ends early without a violation", { end: "cut" }, AFTER_DOUBT],
  ["is a doubt if it has no verdict", { result: "unknown" }, AFTER_DOUBT],
])("a rerun %s", (_, rerun, missing) => {
  const shape = shapeWalk(1, { foundWith: [LOST, "crash-01"] });
  expect(countMissing(repeat(1, NEW, rerun), { shape })).toBe(missing);
});

test("if only a final check has shown the defect, a rerun passes only with its own", () => {
  const earlier = [...repeat(1, OLD, { ...HIT, isLate: true, age: 2 }), ...MEASURED.slice(1)];
  const reruns = [...repeat(2, NEW), ...repeat(3, NEW, { isChecked: false })];

  expect(countMissing(reruns, { earlier })).toBe(NEEDED - 2);
  expect(judge([], { earlier }).baseline!.rerunsPerCluster).toBe(1);
});

test("each doubt about the walk as it was found asks for one more round of all turns", () => {
  const found = { kind: "found", parts: [0, 1] } as const;
  const listMissing = (reruns: readonly Rerun[]) =>
    judge(reruns, { shape: shapeWalk(2) }).confirmation!.requirements.map(({ missing }) => missing);

  expect(listMissing([])).toEqual([3, NEEDED]);
  expect(listMissing(repeat(2, NEW, { ...found, result: "unknown" }))).toEqual([9, NEEDED]);
  expect(judge(repeat(NEEDED, NEW), { shape: shapeWalk(2) }).status).toBe("unknown");
});

test("the slow copy must pass often enough to rule out luck, and more often after a doubt", () => {
  const shape = shapeWalk(1, { hasSlowCopy: () => true });
  const countNeeded = (doubts: number): number => {
    const reruns = repeat(doubts, NEW, { kind: "slow", result: "unknown" });
    return judge(reruns, { shape }).confirmation!.requirements[0]!.needed;
  };

  expect({ usual: countNeeded(0), afterDoubt: countNeeded(1) }).toEqual(AGAINST_LUCK);
});

test("passes do not make up for six doubts", () => {
  const judgeDoubts = (count: number) =>
    judge([...repeat(count, NEW, { result: "unknown" }), ...repeat(5 * NEEDED, NEW)]).status;

  expect([judgeDoubts(5), judgeDoubts(6)]).toEqual(["valid", "unknown"]);
});

test("a confirmation is given up when a known crash has ended ten more reruns than have passed", () => {
  const shape = shapeWalk(1, { foundWith: [LOST, "crash-01"] });
  const isFinished = (crashes: number): boolean => {
    const crashed = repeat(crashes, NEW, { ...CUT, signatures: ["crash-01"] });
    return judge([...repeat(2, NEW), ...crashed], { shape }).isFinished;
  };

  expect([isFinished(11), isFinished(12)]).toEqual([false, true]);
});

test("enough of the passes must have gone through all that the defect needs", () => {
  const seen = ["kill", "failover"];
  const earlier = MEASURED.map((rerun) => ({ ...rerun, seen }));
  const enough = AGAINST_LUCK.usual;
  const judgeReached = (count: number) =>
    judge([...repeat(count, NEW, { seen }), ...repeat(NEEDED - count, NEW, { seen: ["kill"] })], {
      earlier,
    });

  expect(judgeReached(enough).status).toBe("valid");
  expect(judgeReached(enough - 1)).toMatchObject({ status: "unknown", isFinished: false });
  expect(judgeReached(0).confirmation!.obstacle).toEqual({ kind: "unreached", need: "failover" });
});

test("a rerun in which a fault of the story had no effect is no pass", () => {
  const seen = ["kill", "failover"];
  const earlier = MEASURED.map((rerun) => ({ ...rerun, seen }));
  const reruns = [...repeat(NEEDED - 1, NEW, { seen }), ...repeat(1, NEW, { seen: ["failover"] })];

  expect(countMissing(reruns, { earlier })).toBe(1);
});

test("a baseline counts as reached its hits, and the passes that went through what those did", () => {
  const earlier = [...repeat(6, OLD, HIT), ...repeat(2, OLD), ...repeat(4, OLD, { seen: [] })];
  expect(judge([], { earlier }).baseline).toMatchObject({ reruns: 12, reached: 8 });
});

test.each<[string, Partial<Rerun>, number, number]>([
  ["a hit that ends early", { ...HIT, end: "cut" }, 6, 6],
  ["a rerun that is stopped", { result: "stopped", end: "cut" }, 5, 6],
  ["a whole rerun with another defect", { result: "failed", signatures: ["hang"] }, 5, 6],
  ["a rerun that another defect cuts short", { ...CUT, signatures: ["hang"] }, 5, 5],
  ["a hit of another walk", { ...HIT, parts: [1] }, 5, 5],
])("a baseline of five hits in five reruns grows or not by %s", (_, last, hits, counted) => {
  // The hits that have chosen the walk were lucky, and do not count.
  const chosen = repeat(3, OLD, { ...HIT, kind: "compare" });
  const reruns = [...chosen, ...repeat(5, OLD, HIT), ...repeat(1, OLD, last)];

  expect(findBaseline(SHAPE, { versions: [OLD], reruns })).toMatchObject({
    hits,
    reruns: counted,
    isComplete: hits === 6,
  });
});

test("other code never takes over a baseline, and the same code only one that is incomplete", () => {
  const findOwner = (hits: number, other: Version): string => {
    const reruns = [...repeat(hits, OLD, HIT), ...repeat(9, other, HIT)];
    return findBaseline(SHAPE, { versions: [OLD, other], reruns })!.version.id;
  };
  const again = createVersion("again", "old");

  expect([findOwner(5, NEW), findOwner(5, again), findOwner(6, again)]).toEqual([
    "old",
    "again",
    "old",
  ]);
});

test("of two machines with the same code, the first keeps the baseline until the other has more hits", () => {
  const laptop = createVersion("laptop", "old", "another host");
  const findOwner = (hits: number): string => {
    const reruns = [...repeat(2, OLD, HIT), ...repeat(9, OLD), ...repeat(hits, laptop, HIT)];
    return findBaseline(SHAPE, { versions: [OLD, laptop], reruns })!.version.id;
  };

  expect([1, 2, 3].map(findOwner)).toEqual(["old", "old", "laptop"]);
});

test.each<[string, Version, Partial<Rerun>, string]>([
  ["the same store has shown the defect", createVersion("tried", "new"), HIT, "unknown"],
  ["it has only passed", createVersion("tried", "new"), {}, "valid"],
  ["it has failed with other settings", createVersion("tried", "new", "SYNC=0"), HIT, "valid"],
])("an earlier attempt stands in the way of a fix or not if %s", (_, tried, last, status) => {
  const earlier = [...MEASURED, ...repeat(1, tried), ...repeat(1, tried, last)];
  expect(judge(repeat(NEEDED, NEW), { earlier, versions: [OLD, tried, NEW] }).status).toBe(status);
});

test("passes confirm nothing if kvtest sees no change since the baseline", () => {
  const [tried, fixed] = [createVersion("tried", "old"), createVersion("fixed", "old")];
  const earlier = [...MEASURED, ...repeat(1, tried, HIT)];

  expect(judge(repeat(NEEDED, fixed), { earlier, versions: [OLD, tried, fixed] }).status).toBe(
    "unknown",
  );
});

const COUNT = { kind: "count", parts: [0] } as const;

test("no more reruns begin than a confirmation lacks", () => {
  const state = describe(repeat(NEEDED - 2, NEW));
  const choose = (running: number) =>
    chooseRerun(state, { running: repeat(running, NEW), suspects: [], made: [] });

  expect([choose(1), choose(2)]).toEqual([COUNT, null]);
});

test("a rerun that is counted does not follow another walk on its cluster", () => {
  const earlier = MEASURED.map((rerun) => ({ ...rerun, age: 5 }));
  const choose = (...made: readonly Partial<Rerun>[]) =>
    chooseRerun(describe([], { earlier }), {
      running: [],
      suspects: [],
      made: made.flatMap((one) => repeat(1, NEW, one)),
    });

  expect([choose({}, {}), choose({}, { parts: [1] })]).toEqual([COUNT, null]);
});

test("the reruns of a confirmation are stopped only once the defect has shown", () => {
  const isStopped = (reruns: readonly Rerun[], circumstances?: Circumstances) =>
    isObsoleteRerun(describe(reruns, circumstances), COUNT);

  expect(isStopped(repeat(1, NEW))).toBe(false);
  expect(isStopped([...repeat(1, NEW), ...repeat(1, NEW, HIT)])).toBe(true);
  expect(isStopped([], { versions: [OLD] })).toBe(false);
});

test("a proposal is stopped once one that is no longer has shown the defect", () => {
  const shown = repeat(1, OLD, { ...HIT, kind: "shrink", parts: [0, 1] });
  const isStopped = (earlier: readonly Rerun[], parts: readonly number[]) =>
    isObsoleteRerun(describe([], { earlier, versions: [OLD] }), { kind: "shrink", parts });

  expect([isStopped(shown, [1, 2]), isStopped(shown, [1]), isStopped([], [1, 2])]).toEqual([
    true,
    false,
    false,
  ]);
});

test("a proposal is not blamed for what only the final check of an older cluster has found", () => {
  const findSmallest = (late: Partial<Rerun>) =>
    judge([], { earlier: repeat(1, OLD, { ...HIT, kind: "shrink", ...late }), versions: [OLD] });

  expect(findSmallest({ isLate: true, age: 1 }).smallest).toBeNull();
  expect(findSmallest({ isLate: true })).toMatchObject({ smallest: [0], stage: "shrinking" });
  expect(findSmallest({ age: 1 }).smallest).toEqual([0]);
});

test("a confirmation is expected to take as long as the whole reruns of each variant did", () => {
  const shape = shapeWalk(2, { hasPowerWalk: true });
  const reruns = [
    ...repeat(6, OLD, { ...HIT, end: "cut", tookMs: 3000 }),
    ...repeat(6, OLD, { tookMs: 1000 }),
    ...repeat(1, OLD, { kind: "found", parts: [0, 1], end: "cut", tookMs: 7000, clusters: 9 }),
    ...repeat(1, OLD, { kind: "power", parts: [], result: "stopped", tookMs: 50_000 }),
  ];
  const log = { versions: [OLD], reruns };

  // The power failure has never ended, so it is taken to be like the average test walk.
  expect(describeMeasured(shape, log, findBaseline(shape, log)!).confirmMs).toBe(
    3 * 7000 + 3 * 2000 + NEEDED * 1000 + 1000,
  );
});

test("the rest of a confirmation is expected to take as long as the changed store needs", () => {
  const estimate = (reruns: readonly Rerun[]): number => {
    const state = describe(reruns);
    const { confirmation, baseline } = judgeReruns(state);
    return estimateRest(confirmation!, state.log, { version: NEW, baseline: baseline! });
  };

  // The last rerun runs alone, and so counts twice.
  expect(estimate([])).toBe((NEEDED + 1) * 1000);
  expect(estimate(repeat(4, NEW, { tookMs: 3000 }))).toBe((NEEDED - 4 + 1) * 3000);
});
