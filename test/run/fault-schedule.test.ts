import { expect, test } from "vitest";
import { readSchedule } from "../../nemesis/index.js";
import { findUnsupportedFaults } from "../../src/config/choose-plan.js";
import { planReference } from "../config/plan-test.js";
import { planStore } from "../core/plan/plan-store.js";
import { simulateEvents } from "../store/reference/simulate.js";
import { shortenLists } from "../support/wording.js";

/** The reasons why this mode does not support the faults. */
function problemsOf(mode: string, schedule: string): readonly string[] {
  const { test, database } = planReference({ mode });
  const { nodes, timeLimitMs } = test;
  const faults = readSchedule(schedule, { nodes, durationMs: timeLimitMs });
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

test("a schedule may name the leader of a definition that does not report one", async () => {
  const plan = (faults: string, nodes = "3") => planStore({}, { faults, nodes });
  await plan("at 1s kill leader for 1s; at 3s isolate leader for 1s");
  await expect(plan("at 1s after election kill leader")).rejects.toThrow("does not report");
  await expect(plan("at 1s kill leader", "1")).rejects.toThrow("does not report");
});

test("a fault at a leader that is not reported hits the node that accepts writes", async () => {
  const options = { simulate: true, mode: "raft", nodes: 3, rate: 20, timeLimit: 2 };
  let leading: Promise<string | null> | undefined;
  const events = await simulateEvents(
    planReference({ ...options, faults: "at 500ms kill leader for 500ms" }),
    {
      wrap(clients, history, _, { system }) {
        const readLeader = system.leader!.bind(system);
        Reflect.deleteProperty(system, "leader");
        history.listen(({ f }) => {
          if (f === "baseline") leading = readLeader();
        });
        return clients;
      },
    },
  );
  expect(events.filter(({ f }) => f === "leader")).toEqual([]);
  expect(events.find(({ f }) => f === "away")?.value).toMatchObject({ nodes: [await leading] });
});
