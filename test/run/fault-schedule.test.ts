import { expect, test } from "vitest";
import { readScript } from "../../nemesis/index.js";
import { findUnsupportedFaults } from "../../src/config/choose-plan.js";
import { planReference } from "../config/plan-test.js";
import { shortenLists } from "../support/wording.js";

/** The reasons why this mode does not support the faults. */
function problemsOf(mode: string, script: string): readonly string[] {
  const { test, database } = planReference({ mode });
  const { nodes, timeLimitMs } = test;
  const faults = readScript(script, { nodes, durationMs: timeLimitMs });
  if (!faults.ok) throw new Error(faults.problems.map(({ text }) => text).join("; "));
  return findUnsupportedFaults({ test, database }, faults.faults);
}

test("faults after an election or at the leader require a mode that has one", () => {
  const election = "at 1s after election kill leader for 1s\n";
  expect(problemsOf("raft", election)).toEqual([]);
  expect(problemsOf("leader", election)).toMatchInlineSnapshot(`
    [
      "after election: there are no elections, because n1 always leads",
    ]
  `);
  expect(problemsOf("abd", election).map(shortenLists)).toMatchInlineSnapshot(`
    [
      "kill: the system does not report its leader; this cluster supports partition, kill, pause, …, wipe",
    ]
  `);
  expect(problemsOf("raft", "at 1s isolate leader for 1s\n")).toEqual([]);
});
