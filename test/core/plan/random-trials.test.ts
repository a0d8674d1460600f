/** Trials that are drawn during a run. */

import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { findFailoverMs, listOutages } from "../../../checker/run/outages.js";
import { loadDatabase } from "../../../src/config/load.js";
import { withOptions } from "../../../src/config/options.js";
import { requireResolved } from "../../../src/config/resolve-test.js";
import type { ResolvedTest } from "../../../src/core/resolved-test.js";
import { freshDir, kvtestHere } from "../../cli/kvtest.js";
import { listWaits, planReference, toFailover, unfoldPlan } from "../../config/plan-test.js";
import { runInMemory } from "../../run/in-memory.js";
import { longTest } from "../../support/long-tests.js";

const RAFT = {
  mode: "raft",
  nodes: 3,
  simulate: true,
  trials: "random",
  nemesis: "partition,kill,pause",
};

/** The trials on a cluster with this failover time, where these kinds have no effect. */
async function drawAll(resolved: ResolvedTest, ms: number | null, idle: readonly string[] = []) {
  const { trials } = await unfoldPlan(resolved, { failover: toFailover(ms), idle });
  return trials.map((trial) => ({
    ...trial,
    faults: trial.actions.flatMap((action, i) => {
      if (action.kind !== "inject") return [];
      const { limitMs = 0 } = listWaits({ ...trial, actions: trial.actions.slice(i) })[0] ?? {};
      return { fault: action.fault, forMs: action.forMs ?? limitMs };
    }),
  }));
}

async function planStore(definition: object, options: object, seed = 1): Promise<ResolvedTest> {
  const method = () => Promise.resolve(null);
  const client = () => ({
    read: method,
    write: method,
    acquireLock: method,
    releaseLock: method,
    renewLock: method,
  });
  const loaded = await loadDatabase(
    { name: "store", start: { command: "store" }, client, ...definition },
    ".",
  );
  if (!loaded.ok) throw new Error(loaded.problems.join("; "));
  return requireResolved(
    withOptions(loaded.value, { network: "proxies", trials: "random", ...options }),
    seed,
  );
}

longTest("faults last in relation to the failover time that was measured", async () => {
  for (const failoverMs of [1000, 20_000]) {
    const resolved = await planStore({}, { nemesis: "pause", timeLimit: failoverMs / 2 });
    const pauses = (await drawAll(resolved, failoverMs)).filter(({ name }) => name === "pause");
    const longestMs = Math.max(...pauses.map(({ faults }) => faults[0]!.forMs));

    expect(longestMs).toBeGreaterThan(2 * failoverMs);
    expect(longestMs).toBeLessThan(5 * failoverMs);
  }
});

test("a leader that is not replaced is waited for once, and a fixed one never", async () => {
  const countWaits = async (resolved: ResolvedTest) =>
    (await drawAll(resolved, null))
      .flatMap(listWaits)
      .filter(({ kind, limitMs }) => kind === "await-takeover" && limitMs! > 1000).length;
  expect(
    await countWaits(
      await planStore({ leader: async () => "n1" }, { nemesis: "kill", timeLimit: 200 }),
    ),
  ).toBe(1);
  expect(await countWaits(await planStore({ leader: "n1" }, { nemesis: "kill" }))).toBe(0);
});

longTest("a long run has the situations that matter in a replicated log", async () => {
  const trials = await drawAll(
    planReference({ ...RAFT, nemesis: `${RAFT.nemesis},remove`, timeLimit: 600 }, 1),
    200,
  );
  const names = trials.map(({ name }) => name).join("\n");
  for (const name of [/^walk$/m, /^remove and /m, / and kill/]) {
    expect(names).toMatch(name);
  }
  expect(
    trials.some(({ walk }) => walk?.steps.some(({ until }) => until === "snapshot")),
    "a node misses many writes",
  ).toBe(true);
});

longTest(
  "on real nodes, whose settings are drawn, a walk begins with enough writes for a snapshot",
  async () => {
    const trials = await drawAll(await planStore({}, { nemesis: "kill", timeLimit: 100 }), 1000);
    const firstEnds = trials.flatMap(({ walk }) => walk?.steps[0]!.until ?? []);
    expect(new Set(firstEnds)).toEqual(new Set(["many writes"]));
  },
);

test("each kind that was named gets a turn, however short the run is", async () => {
  const trials = await drawAll(
    planReference({ ...RAFT, nemesis: "kill,delay,packet,rolling", timeLimit: 0.1 }, 1),
    200,
  );
  const kinds = new Set(trials.flatMap(({ faults }) => faults.map(({ fault }) => fault.f)));
  expect(kinds).toEqual(new Set(["kill", "delay", "packet", "rolling"]));
});

test("a kind that had no effect gets a second turn", async () => {
  const trials = await drawAll(
    planReference({ ...RAFT, nemesis: "kill,delay", timeLimit: 0.1 }, 1),
    200,
    ["delay"],
  );
  expect(
    trials.flatMap(({ faults }) => faults).filter(({ fault }) => fault.f === "delay"),
  ).toHaveLength(2);
});

test("with leases, one node is soon paused for several of them", async () => {
  for (let seed = 1; seed <= 10; seed++) {
    const options = {
      nemesis: "partition,kill,pause",
      workload: "lock",
      set: { "workload.lease": 3000 },
    };
    const trials = (await drawAll(await planStore({}, options, seed), 10)).slice(0, 2);
    const pauses = trials
      .flatMap(({ faults }) => faults)
      .filter(({ fault }) => fault.f === "pause");
    expect(pauses.filter(({ forMs }) => forMs >= 9000)).toContainEqual(
      expect.objectContaining({
        fault: expect.objectContaining({ who: [expect.stringMatching(/^n/)] }),
      }),
    );
  }
});

test("where leases are renewed, one client is soon cut off for several of them", async () => {
  const options = { nemesis: "partition,delay", workload: "lock", set: { "workload.lease": 3000 } };
  const trials = (await drawAll(await planStore({}, options), 10)).slice(0, 5);
  const faults = trials.flatMap((trial) => trial.faults).filter(({ forMs }) => forMs >= 9000);

  expect(JSON.stringify(faults)).toContain("client:");
});

test("data is destroyed only in one minority, and a store in memory never loses two nodes at once", async () => {
  const fields = { survives: ["wipe"], withoutFaults: ["kill-all"] };
  const trials = await drawAll(
    await planStore(fields, { nemesis: "kill,pause,wipe", timeLimit: 200 }),
    10,
  );
  const listHit = ({ faults }: (typeof trials)[number], kinds: readonly string[]) =>
    faults.flatMap(({ fault }) => (kinds.includes(fault.f) && "who" in fault ? fault.who : []));
  expect(new Set(trials.flatMap((trial) => listHit(trial, ["wipe"]))).size).toBe(1);
  for (const trial of trials) {
    expect(listHit(trial, ["kill", "wipe"]).length).toBeLessThan(trial.name === "walk" ? 1 : 2);
  }
});

longTest("a run measures the failover time of its cluster", async () => {
  const measure = async (electionTimeout: string): Promise<number> => {
    const options = {
      ...RAFT,
      set: { "election-timeout": electionTimeout, heartbeat: 10 },
      rate: 20,
      trials: "leader isolated",
    };
    const { history, verdict } = await runInMemory(planReference(options, 1));
    expect(verdict.status).toBe("valid");
    return Math.max(...listOutages(history).map(({ keys }) => findFailoverMs(keys) ?? 0));
  };
  expect(await measure("50..80")).toBeLessThan(400);
  expect(await measure("800..900")).toBeGreaterThan(700);
});

longTest("--like and --faults repeat the trials that a run has drawn", async () => {
  const dir = freshDir();
  const store = "--simulate --mode raft --nodes 3 --rate 50 --seed 1";
  const run = async (out: string, words: string) => {
    expect((await kvtestHere(["run", "--out", out, ...words.split(" ")], dir)).exitCode).toBe(0);
    const lines = readFileSync(join(dir, out, "latest/history.jsonl"), "utf8").split("\n");
    return lines
      .filter((line) => line.includes('"f":"trial"'))
      .map((line) => JSON.parse(line).value.name);
  };
  const drawn = await run(
    "a",
    `${store} --nemesis partition,kill,pause --trials random --time-limit 15`,
  );
  expect(drawn.length).toBeGreaterThan(2);
  expect([await run("b", "--like a/latest"), await run("c", `${store} --faults a/latest`)]).toEqual(
    [drawn, drawn],
  );
  rmSync(dir, { recursive: true });
});
