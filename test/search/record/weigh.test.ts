/** What records are worth, and that no bad event in them is lost on the way to the result. */

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { EXCUSE_REASONS, type Excuse } from "../../../checker/run/excuses.js";
import { TRIAL_ENDS, type TrialEnd } from "../../../src/core/trial.js";
import {
  canConclude,
  concludeSearch,
  type SearchScope,
} from "../../../src/search/gate/conclusion.js";
import {
  CAUSES,
  type ClusterEnd,
  type ClusterRecord,
  type ClusterSummary,
  SIGNS,
  STOPPERS,
} from "../../../src/search/record/cluster.js";
import type { SearchRecord } from "../../../src/search/record/records.js";
import type { TrialRecord } from "../../../src/search/record/trial.js";
import { selectClusters, type Worth, weighRecords } from "../../../src/search/record/weigh.js";
import { rounds } from "../../support/rounds.js";
import { recordCluster, recordTrial } from "../pool/search-records.js";

/** What has become of a cluster. "killed" leaves no record of it. */
type Fate = "valid" | "invalid" | "undecided" | "suspect" | "stopped" | "killed";

/** The worth of the last trial of a cluster, by the fate of that, for each end of the trial. */
const WORTHS: {
  readonly [fate in Fate]: { readonly [end in TrialEnd]?: Worth } & { readonly other: Worth };
} = {
  valid: { whole: "counts", late: "counts", stalled: "counts", other: "cut-short" },
  invalid: { other: "shows-defect" },
  undecided: { other: "doubtful" },
  suspect: { other: "doubtful" },
  stopped: { cut: "cut-short", waiting: "doubtful", "no-takeover": "doubtful", other: "unchecked" },
  killed: { cut: "cut-short", waiting: "doubtful", "no-takeover": "doubtful", other: "unchecked" },
};

function recordFate(cluster: number, fate: Fate): readonly ClusterRecord[] {
  if (fate === "killed") return [];
  if (fate === "valid" || fate === "invalid") return [recordCluster(cluster, fate)];

  const ends = {
    undecided: { kind: "judged" },
    suspect: { kind: "suspect", sign: "crash" },
    stopped: { kind: "stopped", by: "user" },
  } as const;
  return [recordCluster(cluster, "unknown", { end: ends[fate] })];
}

const FATES = Object.keys(WORTHS) as readonly Fate[];
const listWorths = (records: readonly SearchRecord[]) =>
  weighRecords(records).trials.map(({ worth }) => worth);

test.each(FATES)(
  "each last trial of a cluster that is %s has the worth that the table says",
  (fate) => {
    for (const end of TRIAL_ENDS) {
      const others = [recordTrial(1), ...recordFate(1, "invalid")];
      const [worth] = listWorths([recordTrial(0, { end }), ...recordFate(0, fate), ...others]);
      expect([end, worth]).toEqual([end, WORTHS[fate][end] ?? WORTHS[fate].other]);
    }
  },
);

test("the trials before the one that shows a defect count", () => {
  expect(listWorths([recordTrial(0), recordTrial(0), ...recordFate(0, "invalid")])).toEqual([
    "counts",
    "shows-defect",
  ]);
});

test("nothing is known of a trial that has ended its cluster, until that has a record", () => {
  expect(listWorths([recordTrial(0, { isLast: true })])).toEqual(["open"]);
});

test("no repetition makes up for a cluster in which nobody took over", () => {
  const weighed = weighRecords([
    recordTrial(0),
    recordTrial(0, { end: "no-takeover" }),
    recordTrial(1),
    ...[0, 1].flatMap((cluster) => recordFate(cluster, "undecided")),
    ...recordFate(2, "suspect"),
  ]);
  const list = (standing: "suspect" | "undecided") =>
    selectClusters(weighed, standing).map(({ record }) => record.cluster);

  expect([list("suspect"), list("undecided")]).toEqual([[0, 2], [1]]);
});

test("a policy may judge a history in its own way", () => {
  const records = [recordTrial(0), ...recordFate(0, "invalid")];
  const { clusters, trials } = weighRecords(records, () => ({
    status: "valid",
    because: "a result",
  }));

  expect([clusters[0], trials[0]]).toMatchObject([
    { standing: "passed", because: "a result" },
    { worth: "counts" },
  ]);
});

test("a known defect leaves its trials their worth, and makes up for nothing else", () => {
  const weigh = (trial: Partial<TrialRecord>, end: ClusterEnd = { kind: "judged" }) => {
    const records = [recordTrial(0, trial), recordCluster(0, "invalid", { end })];
    const { clusters, trials } = weighRecords(records, (one) => ({ ...one, isKnown: true }));
    return `${clusters[0]!.standing}, ${trials[0]!.worth}`;
  };

  expect([
    weigh({}),
    weigh({ end: "cut" }),
    weigh({ end: "no-takeover" }),
    weigh({}, { kind: "judged", sign: "wait-in-vain" }),
  ]).toEqual(["known, counts", "known, cut-short", "suspect, doubtful", "suspect, doubtful"]);
});

const SCOPE: SearchScope = {
  shares: [{ name: "usual", subject: "0", share: 1, effects: [] }],
  untested: [],
};

const excuses: fc.Arbitrary<readonly Excuse[]> = fc.array(
  fc.record({
    reason: fc.constantFrom(...EXCUSE_REASONS),
    count: fc.integer({ min: 1, max: 40 }),
    example: fc.constant("an event"),
  }),
  { maxLength: 2 },
);
const judged = (status: ClusterRecord["status"]) =>
  fc.constant({ end: { kind: "judged" } as const, status });
const unjudged: fc.Arbitrary<ClusterEnd> = fc.oneof(
  fc.record({ kind: fc.constant("not-started"), cause: fc.constantFrom(...CAUSES) }),
  fc.record({ kind: fc.constant("suspect"), sign: fc.constantFrom(...SIGNS) }),
  fc.record({ kind: fc.constant("stopped"), by: fc.constantFrom(...STOPPERS) }),
);
const clusters = fc.array(
  fc.record({
    fate: fc.oneof(
      { weight: 8, arbitrary: judged("valid") },
      { weight: 1, arbitrary: judged("invalid") },
      { weight: 2, arbitrary: judged("unknown") },
      { weight: 4, arbitrary: unjudged.map((end) => ({ end, status: "unknown" as const })) },
    ),
    trials: fc.array(
      fc.record({
        end: fc.constantFrom<TrialEnd>("whole", "whole", ...TRIAL_ENDS),
        isRepeated: fc.boolean(),
      }),
      { maxLength: 2 },
    ),
    excuses,
  }),
  { maxLength: 5 },
);

test("for any records, each bad event is a defect, prevents a pass, or stands in the result", () => {
  fc.assert(
    fc.property(clusters, (drawn) => {
      const ran = drawn.filter(({ fate }) => fate.end.kind !== "not-started");
      const records = drawn.flatMap((one, i): readonly SearchRecord[] => {
        const { status, end } = one.fate;
        if (!ran.includes(one)) return [recordCluster(i, status, { end })];

        const outline = {
          reason: "",
          expected: [],
          reached: null,
          scorecard: [],
          untested: [],
          excuses: one.excuses,
        };
        const summary = {
          dir: `${i}`,
          proven: status,
          outline,
          findings: [],
        } as unknown as ClusterSummary;
        return [
          ...one.trials.map((trial) => recordTrial(i, trial)),
          recordCluster(i, status, { end, summary }),
        ];
      });
      const isViolated = drawn.some(({ fate }) => fate.status === "invalid");
      // Without a conclusion, the test is unknown with the error of a cluster.
      if (!canConclude(SCOPE, records)) {
        expect(isViolated).toBe(false);
        return;
      }

      const { status, outline } = concludeSearch(SCOPE, records, new Map());
      expect(status === "invalid").toBe(isViolated);

      const undecided = ran.filter(
        ({ fate }) => fate.end.kind === "judged" && fate.status === "unknown",
      );
      if (status === "valid") {
        expect(drawn.filter(({ fate }) => fate.end.kind === "suspect")).toEqual([]);
        expect(undecided.flatMap(({ trials }) => trials).map(({ end }) => end)).not.toContain(
          "no-takeover",
        );
        expect(ran.some(({ fate, trials }) => fate.status === "valid" && trials.length > 0)).toBe(
          true,
        );
        expect(outline.notes!.join()).toEqual(
          undecided.length === 0
            ? ""
            : expect.stringMatching(`^${undecided.length} clusters? had no verdict`),
        );
      }

      for (const reason of EXCUSE_REASONS) {
        const count = (all: readonly Excuse[] = []) =>
          all.filter((one) => one.reason === reason).reduce((sum, one) => sum + one.count, 0);
        const failedStarts = reason === "first-start" ? drawn.length - ran.length : 0;
        expect(count(outline.excuses)).toBe(
          count(ran.flatMap((one) => one.excuses)) + failedStarts,
        );
      }
    }),
    { numRuns: rounds(2000) },
  );
});
