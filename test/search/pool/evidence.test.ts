/** What the records of a search prove, and what is tried next, in cases that are written by hand. */

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { SLOW_DISK } from "../../../src/core/trial.js";
import { judgeSearch, type SearchShare } from "../../../src/search/pool/evidence.js";
import { chooseJob, type ShareState } from "../../../src/search/pool/next-job.js";
import { countRoom } from "../../../src/search/pool/policy.js";
import type { ClusterSummary } from "../../../src/search/record/cluster.js";
import type { SearchRecord } from "../../../src/search/record/records.js";
import type { TrialRecord } from "../../../src/search/record/trial.js";
import { rounds } from "../../support/rounds.js";
import { recordCluster, recordTrial } from "./search-records.js";

const USUAL: SearchShare = { name: "usual", subject: "a", share: 1, effects: [] };
const BUSY: SearchShare = { ...USUAL, name: "busy" };
const MISSED = { name: "a write was open", count: 0, obstacle: null };

/** Judges a valid cluster that has had these trials. */
const judgeTrials = (shares: readonly SearchShare[], ...trials: Partial<TrialRecord>[]) =>
  judgeSearch(shares, [
    ...trials.map((trial, number) => recordTrial(0, { number, ...trial })),
    recordCluster(0, "valid"),
  ]);

test.each<[string, Partial<TrialRecord>, string]>([
  ["has brought about its situation", { aim: { ...MISSED, count: 1 } }, "valid"],
  ["has shown that the store rules it out", { aim: { ...MISSED, isRuledOut: true } }, "valid"],
  ["has missed it", { aim: MISSED }, "unknown"],
  ["was cut short", { end: "cut" }, "unknown"],
  ["did not aim at it", { purpose: "search" }, "unknown"],
  ["is of another share", { share: "busy" }, "unknown"],
])("if the only trial %s, that decides the verdict", (_, trial, status) => {
  expect(judgeTrials([USUAL], trial).status).toBe(status);
});

test("an obstacle excuses a situation only if the latest whole trial has met it", () => {
  const blocked = { aim: { ...MISSED, obstacle: "no write succeeded" } };
  const missed = { aim: MISSED };

  expect(judgeTrials([USUAL], missed, missed, blocked).status).toBe("valid");
  expect(judgeTrials([USUAL], blocked, blocked, missed).status).toBe("unknown");
});

test("the effect of a fault counts for all shares of its test, and for no other test", () => {
  const judge = (subject: string) =>
    judgeTrials(
      [
        { ...USUAL, effects: ["kill"] },
        { ...BUSY, subject },
      ],
      {},
      { share: "busy", effects: ["kill"] },
    ).status;

  expect([judge("a"), judge("b")]).toEqual(["valid", "unknown"]);
});

test("only slow disks may have no effect, and only after a trial has asked for them", () => {
  const judge = (effect: string, trial: Partial<TrialRecord>) =>
    judgeTrials([{ ...USUAL, effects: [effect] }], trial);

  expect(judge(SLOW_DISK, { effect: SLOW_DISK })).toMatchObject({
    status: "valid",
    untested: [{ what: "slow disks", why: "no node wrote to a file meanwhile" }],
  });
  expect(judge(SLOW_DISK, {}).status).toBe("unknown");
  expect(judge("kill", { effect: "kill" }).status).toBe("unknown");
});

test.each<[string, readonly Partial<TrialRecord>[], string]>([
  ["the-run-was-interrupted", [], "The test ended without usual and an effect of kill."],
  ["a-fault-had-no-effect", [{ effect: "kill" }], "No kill had an effect in 1 trials."],
  [
    "a-situation-was-not-reached",
    [{ aim: MISSED }, { aim: MISSED, effect: "kill" }],
    "In 2 trials of usual, it never happened that a write was open. No kill had an effect in 1 trials.",
  ],
  [
    "a-situation-was-not-reached",
    [{ end: "cut", effects: ["kill"] }],
    "In 1 trials of usual, it never happened that one ended.",
  ],
])("a search that lacks evidence says what it is: %s", (nextStep, trials, because) => {
  const { unexhausted: _, ...verdict } = judgeTrials([{ ...USUAL, effects: ["kill"] }], ...trials);
  expect(verdict).toEqual({
    isUnfinished: nextStep === "the-run-was-interrupted" || undefined,
    status: "unknown",
    deciding: [],
    untested: [],
    missing: { because, nextStep },
  });
});

test("a search without any cluster is no pass, even if it needs nothing", () => {
  expect(judgeSearch([], [])).toMatchObject({
    status: "unknown",
    missing: { because: "The test ended without a trial." },
  });
});

/** The first cluster has passed. The second has no verdict after trial 1 of the share "usual". */
const DOUBTED = [
  recordTrial(0),
  recordCluster(0, "valid"),
  recordTrial(1, { share: "busy" }),
  recordTrial(1, { number: 1 }),
  recordCluster(1, "unknown"),
];

test.each<[string, Partial<TrialRecord>, string]>([
  ["its last trial is repeated", {}, "valid"],
  ["the repetition is cut short", { end: "cut" }, "unknown"],
  ["another trial is repeated", { number: 2 }, "unknown"],
  ["a trial of another share is repeated", { share: "busy" }, "unknown"],
  ["another trial has the same number", { isRepeated: false }, "unknown"],
])("a cluster without a verdict is made up for or not if %s", (_, trial, status) => {
  const repeated = recordTrial(2, { number: 1, isRepeated: true, ...trial });
  const verdict = judgeSearch([USUAL], [...DOUBTED, repeated, recordCluster(2, "valid")]);

  expect(verdict.status).toBe(status);
  expect(verdict.deciding.map(({ cluster }) => cluster)).toEqual(status === "valid" ? [0, 2] : [1]);
});

test("a cluster that did not start prevents no pass, and explains no situation that was tried", () => {
  const judge = (trial: Partial<TrialRecord>) =>
    judgeSearch(
      [USUAL],
      [recordCluster(1, "unknown"), recordTrial(0, trial), recordCluster(0, "valid")],
    );

  expect(judge({}).status).toBe("valid");
  expect(judge({ aim: MISSED })).toMatchObject({ status: "unknown", deciding: [] });
});

test("a drawn test without a verdict prevents a pass only if its database has stalled", () => {
  const judge = (hasStalled: boolean) => {
    const drawn = {
      whole: { share: "drawn", number: 0 },
      summary: { hasRecovered: !hasStalled } as ClusterSummary,
    };
    const passed = [recordTrial(0), recordCluster(0, "valid")];
    return judgeSearch([USUAL], [...passed, recordCluster(1, "unknown", drawn)]).status;
  };

  expect([judge(false), judge(true)]).toEqual(["valid", "unknown"]);
});

test("a drawn test that does not start takes no room away once another cluster has worked", () => {
  const failed = recordCluster(0, "unknown", { whole: { share: "drawn", number: 0 } });

  expect([countRoom([failed]), countRoom([failed, recordTrial(1)])]).toEqual([4, Infinity]);
});

const choose = (records: readonly SearchRecord[], more: Partial<ShareState> = {}) =>
  chooseJob({
    shares: [USUAL],
    records,
    running: [],
    others: 0,
    leftMs: 0,
    subject: null,
    ...more,
  });

/** The number of trials that a share gets for what it lacks, if each of them ends like this. */
function countTries(ending: Partial<TrialRecord>, state: Partial<ShareState>): number {
  const records: SearchRecord[] = [];
  for (;;) {
    const job = choose(records, state);
    if (job?.purpose !== "situation" && job?.effect === undefined) return records.length;

    records.push(recordTrial(0, { ...job, ...ending }));
    expect(records.length).toBeLessThan(10);
  }
}

test.each<[string, Partial<TrialRecord>, Partial<ShareState>, number]>([
  ["a situation", { aim: MISSED }, {}, 3],
  ["a situation while the machine is busy", { aim: MISSED }, { leftMs: 60_000 }, 2],
  ["a situation that the database prevents", { aim: { ...MISSED, obstacle: "it hung" } }, {}, 2],
  ["the effect of a kill", {}, { shares: [{ ...USUAL, effects: ["kill"] }] }, 3],
  ["the effect of a slow disk", {}, { shares: [{ ...USUAL, effects: [SLOW_DISK] }] }, 1],
])("%s is tried a few times before it is given up", (_, ending, state, tries) => {
  expect(countTries(ending, state)).toBe(tries);
});

test("the last trial of a cluster without a verdict is repeated once, as it was", () => {
  const label = { share: "usual", number: 4, purpose: "situation", effect: "kill" } as const;
  const first = [recordTrial(0, label), recordCluster(0, "unknown")];
  const second = [recordTrial(1, { ...label, isRepeated: true }), recordCluster(1, "unknown")];

  expect(choose(first)).toEqual({ ...label, isRepeated: true });
  expect(choose([...first, ...second], { leftMs: 60_000 })).toBeNull();
});

test("after a violation, each share still gets its first trial, but only in a gate", () => {
  const records = [recordTrial(0, { aim: MISSED }), recordCluster(0, "invalid")];
  const shares = [USUAL, BUSY];

  expect(choose(records, { shares })).toMatchObject({ share: "busy", purpose: "situation" });
  expect(choose(records, { shares, goesOn: true })).toBeNull();
});

test("a cluster prefers what its own test lacks, and one that has just started takes nothing else", () => {
  const shares = [USUAL, { ...BUSY, subject: "b" }];
  const reached = [recordTrial(0, { share: "busy", tookMs: 60_000 })];
  const state = { shares, subject: "b", leftMs: 60_000 };

  expect([
    choose([], state)?.share,
    choose(reached, state)?.share,
    choose(reached, { ...state, isFirst: true })?.share,
  ]).toEqual(["busy", "usual", "busy"]);
});

test("a cluster that has had a trial takes no room away, even if it ends without a verdict", () => {
  expect(countRoom([recordTrial(0), recordCluster(0, "unknown")])).toBe(Infinity);
});

test("any whole trial of a drawn test is all that its share needs", () => {
  expect(judgeTrials([{ ...USUAL, count: 5 }], { purpose: "search" }).status).toBe("valid");
});

test("the latest cluster that did not start is the reason why a share was never tried", () => {
  const missed = [recordTrial(0, { aim: MISSED }), recordCluster(0, "valid")];
  const failed = [recordCluster(1, "unknown"), recordCluster(2, "unknown")];

  expect(judgeSearch([USUAL, BUSY], [...missed, ...failed]).deciding).toEqual([failed[1]]);
  expect(judgeSearch([], failed).deciding).toEqual([failed[1]]);
});

test("the time goes to the share that is furthest behind its part, with the trials that still run", () => {
  const shares = [USUAL, { ...BUSY, share: 2 }];
  const chooseAfter = (busyMs: number, running: ShareState["running"] = []) => {
    const records = [
      recordTrial(0, { tookMs: 20_000 }),
      recordTrial(0, { share: "busy", tookMs: busyMs }),
    ];
    return choose(records, { shares, running, leftMs: 60_000 })!.share;
  };
  const justBegun = { job: { share: "busy", number: 1 }, tookMs: 0 };

  // The next trial of each counts for 10 s, and so does one that has just begun.
  expect([chooseAfter(49_000), chooseAfter(51_000)]).toEqual(["busy", "usual"]);
  expect([chooseAfter(39_000, [justBegun]), chooseAfter(41_000, [justBegun])]).toEqual([
    "busy",
    "usual",
  ]);
});

test("no records of clusters that have passed turn the evidence of a defect into a pass", () => {
  const summary = {} as ClusterSummary;
  const evidence = fc.constantFrom<readonly SearchRecord[]>(
    [recordTrial(0), recordCluster(0, "invalid")],
    [recordCluster(0, "unknown", { end: { kind: "suspect", sign: "crash", cause: "unclear" } })],
    [recordTrial(0, { end: "no-takeover" }), recordCluster(0, "unknown", { summary })],
    [
      recordCluster(0, "unknown", {
        end: { kind: "suspect", sign: "contradiction", cause: "definition" },
      }),
    ],
    [
      recordTrial(0, { end: "cut" }),
      recordCluster(0, "unknown", { end: { kind: "suspect", sign: "wait-in-vain" }, summary }),
    ],
  );
  const trials = fc.array(
    fc.record({ share: fc.constantFrom("usual", "busy"), isRepeated: fc.boolean() }),
  );
  let wouldPass = 0;

  const property = fc.property(evidence, trials, fc.nat(), (shown, drawn, place) => {
    const passed = drawn.map((trial, i) => [
      recordTrial(i + 1, trial),
      recordCluster(i + 1, "valid"),
    ]);
    const records = passed.toSpliced(place % (passed.length + 1), 0, [...shown]).flat();
    if (judgeSearch([USUAL, BUSY], passed.flat()).status === "valid") wouldPass++;
    expect(judgeSearch([USUAL, BUSY], records).status).not.toBe("valid");
  });
  fc.assert(property, { numRuns: 50 + rounds(1000) });
  expect(wouldPass).toBeGreaterThan(0);
});
