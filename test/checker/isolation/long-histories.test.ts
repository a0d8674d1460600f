/**
 * Histories that are too long for the axioms, from a store that has snapshot isolation by
 * construction.
 */

import { expect, test } from "vitest";
import type { TxnHistory } from "../../../checker/history/transaction-columns.js";
import { decide, decideAll } from "../../../checker/isolation/decide.js";
import { implies, LEVELS } from "../../../checker/isolation/levels.js";
import { observe } from "../../../checker/isolation/observed.js";
import { separateWrites } from "../../../checker/isolation/repeats.js";
import { longTest } from "../../support/long-tests.js";
import { drawsOf } from "../linearizability/random.js";
import { Draws } from "./random.js";
import { check, registers, untimedHistory } from "./txns.js";

/**
 * In each round, some of ten clients read one snapshot and write different keys. Listed by client,
 * without times.
 */
function recordSnapshots(seed: number, rounds: number): TxnHistory {
  const draws = new Draws(drawsOf(seed));
  const keys = Array.from({ length: 40 }, (_, key) => key);
  const sessions = Array.from({ length: 10 }, (): string[] => []);
  const store = new Map<number, number>();
  for (let round = 1; round <= rounds; round++) {
    const snapshot = new Map(store);
    for (const [client, session] of sessions.entries()) {
      if (draws.chance(0.5)) continue;
      const reads = keys
        .filter(() => draws.chance(0.08))
        .map((key) => `r ${key} ${snapshot.get(key) ?? ""}`);
      const written = keys.filter((key) => draws.chance(0.08) && store.get(key) !== round);
      for (const key of written) store.set(key, round);
      session.push(
        `${client} ok ${[...reads, ...written.map((key) => `w ${key} ${round}`)].join(", ")}`,
      );
    }
  }
  return untimedHistory(sessions.flat().join("\n"), "rw-register");
}

const levels = LEVELS.filter(({ order }) => order !== "realtime");

test("the strongest level of sessions without times is found", () => {
  const { status, details } = check(recordSnapshots(1, 100), {
    consistency: ["snapshot-isolation"],
  });
  expect(status).toBe("valid");
  expect(details).toMatchObject({
    strongest: ["strong-session-snapshot-isolation"],
    not: ["serializable"],
    undecided: [],
  });
});

test("a level whose own search ran out of budget is decided by another one", () => {
  const { committed } = observe(separateWrites(recordSnapshots(2, 30)));
  const strongest = levels.find(({ name }) => name === "strong-session-snapshot-isolation")!;
  const weaker = levels.filter((level) => implies(strongest, level) && level.rule === "prefix");
  expect(decide(committed, weaker.at(-1)!, 0).kind).toBe("unknown");
  // The last level is searched first.
  const found = decideAll(committed, {
    levels: [strongest, ...weaker],
    known: new Map(),
    stepsMax: (level) => (level === strongest ? 1e8 : 0),
    isNeeded: () => true,
    passesMax: 0,
  });
  expect(weaker.map((level) => found.get(level)?.kind)).toEqual(["holds", "holds"]);
});

test("levels that nobody expects share a number of searches", () => {
  const { committed } = observe(separateWrites(recordSnapshots(2, 30)));
  const findUndecided = (passesMax: number) => {
    const questions = {
      levels,
      known: new Map(),
      stepsMax: () => 1e8,
      isNeeded: () => false,
      passesMax,
    };
    return [...decideAll(committed, questions)].flatMap(([{ rule }, { kind }]) =>
      kind === "unknown" ? rule : [],
    );
  };
  expect(findUndecided(10)).toEqual([]);
  expect(new Set(findUndecided(0))).toEqual(
    new Set(["prefix", "parallel-snapshot", "snapshot", "serializable"]),
  );
});

test.each([3, 20, 100])("seeing only a part of a transaction with %i writes is found", (size) => {
  const writes = Array.from({ length: size }, (_, key) => `w ${key} 1`).join(", ");
  const violated = (reads: string): readonly string[] =>
    registers(`0 ok ${writes}\n1 ok ${reads}`).details.not;
  expect(violated(`r 1 1, r ${size - 1} 1, r other`)).toEqual([]);
  expect(violated(`r 1 1, r ${size - 1}`)).toEqual(["monotonic-atomic-view"]);
  expect(violated(`r ${size - 1}, r 1 1`)).toEqual(["read-atomic"]);
});

longTest("every anomaly of a store with snapshot isolation is named as write skew", () => {
  for (let seed = 1; seed <= 5; seed++) {
    const { anomalyTypes } = check(recordSnapshots(seed, 40)).details;
    expect(new Set(anomalyTypes.map((type) => type.replace("-process", "")))).toEqual(
      new Set(["G2-item"]),
    );
  }
});
