/** The rows of a sweep and its choice of walks, for generated stores, held against a plain model. */

import * as fc from "fast-check";
import { beforeAll, expect, test } from "vitest";
import { formatSweepTable } from "../../../src/cli/sweep-text.js";
import { createCast } from "../../../src/core/plan/cast.js";
import { drawWalk } from "../../../src/core/plan/mixes.js";
import { runResolvedTest } from "../../../src/run/placement/run-test.js";
import { listTrialRecords, type SearchRecord } from "../../../src/search/record/records.js";
import { type PlannedSweep, SHARES } from "../../../src/search/sweep/plan.js";
import { chooseSweepJob } from "../../../src/search/sweep/policy.js";
import { tabulateSweep } from "../../../src/search/sweep/table.js";
import { freshDir } from "../../cli/kvtest.js";
import { longTest } from "../../support/long-tests.js";
import { rounds } from "../../support/rounds.js";
import { CHECKS, plan, play, ROWS, report, type Store, WALK_MS } from "./play-sweep.js";

const EXPECTED = ["fresh", "durable"] as const;
const NODES = 5;
let sweep: PlannedSweep;
beforeAll(async () => {
  const quorums = { readQuorum: "3", writeQuorum: "3..5" };
  sweep = await plan({ mode: "quorum", nodes: `${NODES}`, ...quorums, expect: EXPECTED.join() });
});

const rarely = <T>(arbitrary: fc.Arbitrary<T>) =>
  fc.oneof({ weight: 3, arbitrary: fc.constant(undefined) }, { weight: 1, arbitrary });

const stores = fc.array<Store>(
  fc.record({
    ms: fc.integer({ min: 1, max: 900 }),
    stale: rarely(fc.integer({ min: 1, max: 500 })),
    violates: rarely(fc.subarray(CHECKS)),
    undecided: rarely(fc.subarray(CHECKS, { maxLength: 1 })),
    survives: fc.integer({ min: 0, max: NODES - 1 }),
    needs: rarely(fc.constant("n1")),
    fault: rarely(fc.constantFrom("crashes in walks", "does not start", "is never affected")),
  }),
  { minLength: 3, maxLength: 3 },
);
const pools = fc.record({
  places: fc.integer({ min: 1, max: 4 }),
  forMs: fc.constantFrom(0, 10 * WALK_MS),
});

function forAllSweeps(check: (drawn: Store[], records: readonly SearchRecord[]) => void): void {
  const property = fc.property(stores, pools, (drawn, pool) =>
    check(drawn, play(sweep, drawn, pool)),
  );
  fc.assert(property, { numRuns: rounds(100) });
}

/** The model: what is true of a store, whatever a sweep has seen of it. */
function judge({ stale, violates = [], undecided = [], fault }: Store) {
  if (fault === "does not start") return "unknown";
  if (fault === "crashes in walks" || stale) return "invalid";
  if (EXPECTED.some((check) => violates.includes(check))) return "invalid";
  return fault || EXPECTED.some((check) => undecided.includes(check)) ? "unknown" : "valid";
}

test("a setting is valid or invalid only if its store is, and the best valid store is recommended", () => {
  forAllSweeps((drawn, records) => {
    const { settings, recommendation } = report(sweep, records);
    for (const [i, { status }] of settings.entries()) {
      // A store that keeps its runs from deciding may end the search before the walk that refutes it.
      const isHidden = status === "unknown" && drawn[i]!.undecided?.length === 1;
      // Once a better setting has passed, the sweep does not wait for this one.
      const isPassedOver = status === "unknown" && recommendation.setting !== null;
      if (isPassedOver) continue;
      if (!isHidden || judge(drawn[i]!) === "valid") expect(status).toBe(judge(drawn[i]!));
    }
    expect(recommendation.status === "valid").toBe(drawn.some((one) => judge(one) === "valid"));

    const chosen = drawn[recommendation.setting ?? -1];
    const rate = ({ survives, needs }: Store): number => survives! / (needs ? 1000 : 1);
    for (const other of drawn.filter((one) => judge(one) === "valid")) {
      expect(rate(chosen!)).toBeGreaterThanOrEqual(rate(other));
      if (rate(chosen!) === rate(other)) expect(chosen!.ms).toBeLessThan(1.25 * other.ms!);
    }
  });
});

test("the row of a setting depends on its own records only", () => {
  forAllSweeps((_, records) => {
    for (const [i, row] of report(sweep, records).settings.entries()) {
      const own = records.filter(({ group }) => group === i);
      expect(report(sweep, own).settings[i]).toEqual(row);
    }
  });
});

test("no walk enters a latency or the share of stale reads", () => {
  forAllSweeps((drawn, records) => {
    for (const [i, row] of report(sweep, records).settings.entries()) {
      const { ms, stale = 0, fault } = drawn[i]!;
      const hasRun = fault !== "does not start";
      expect([row.write?.p50.ms, row.wasBusy]).toEqual([hasRun ? ms : undefined, false]);
      if (row.staleShare !== null) expect(row.staleShare).toBe(stale / 1000);
    }
  });
});

test("a row says how many nodes may be down, and no cell denies what its store violates", () => {
  forAllSweeps((drawn, records) => {
    for (const [i, row] of report(sweep, records).settings.entries()) {
      const { survives, needs, violates = [] } = drawn[i]!;
      if (row.status === "valid" || row.survives) {
        expect(row.survives!.except).toBe(survives === 0 ? undefined : needs);
      }
      if (row.status === "valid") expect(row.survives!.count).toBe(survives);

      const passed = row.properties.filter(({ status }) => status === "valid");
      expect(passed.filter(({ name }) => violates.some((one) => ROWS[one] === name))).toEqual([]);
    }
  });
});

test("no beginning of a sweep calls a setting valid that is not, and every table fits", () => {
  const property = fc.property(stores, fc.nat(60), (drawn, count) => {
    const early = report(sweep, play(sweep, drawn).slice(0, count), true);
    for (const [i, { status }] of early.settings.entries()) {
      expect(["unknown", judge(drawn[i]!)]).toContain(status);
    }
    expect(early.recommendation.status).not.toBe("valid");
    expect(
      formatSweepTable(tabulateSweep(early), 100).filter(({ length }) => length > 100),
    ).toEqual([]);
  });
  fc.assert(property, { numRuns: rounds(100) });
});

test("nothing starts beside a measurement, unless its cluster is parked", () => {
  const shares = sweep.settings.flatMap((setting) => setting.shares);
  const chooseBeside = (...areParked: boolean[]) => {
    const running = areParked.map((isParked, i) => ({
      job: { share: `${i}: figures`, number: 0 },
      tookMs: 0,
      place: isParked ? ("given up" as const) : ("held" as const),
    }));
    const state = { shares, records: [], running, others: running.length, subject: null };
    return chooseSweepJob(sweep.settings, { ...state, leftMs: WALK_MS })?.share;
  };

  expect(chooseBeside(false)).toBeUndefined();
  expect(chooseBeside(true)).toBe("1: figures");
  expect(chooseBeside(true, true, false)).toBeUndefined();
  expect(chooseBeside(true, true, true)).toBe(`0: ${SHARES.oneDown}`);
});

test("a candidate gets the most walks, and a setting with nothing left to violate gets the fewest", () => {
  const drawn = [{ violates: CHECKS }, { violates: ["durable" as const] }, {}];
  const trials = listTrialRecords(play(sweep, drawn, { places: 2, forMs: 60 * WALK_MS }));
  const [none, refuted, candidate] = drawn.map(
    (_, i) => trials.filter(({ group }) => group === i).length,
  );
  expect(candidate).toBeGreaterThan(3 * refuted!);
  expect(refuted).toBeGreaterThan(none!);
});

// A write that failed may be on one node only. Majorities alone do not hide that from the readers.
longTest.each([
  ["quorum", "invalid"],
  ["abd", "valid"],
  ["raft", "valid"],
])("in a busy walk, the majorities of %s are %s", async (mode, status) => {
  const { settings } = await plan({
    simulate: true,
    mode,
    nodes: "3",
    writeQuorum: mode === "quorum" ? "2" : undefined,
    expect: "linearizable",
  });
  const { resolved } = settings[0]!;
  const cast = createCast(resolved, { leader: null });
  const trial = drawWalk(resolved, cast, { mix: "busy", number: 0, isAimed: true });
  const { verdict } = await runResolvedTest(resolved, {
    out: freshDir(),
    pickTrial: async (ended) => (ended === null ? { trial } : null),
  });
  const { status: found, because } = verdict.verdicts.find(
    ({ checker }) => checker === "linearizable",
  )!;
  expect(found, because).toBe(status);
});
