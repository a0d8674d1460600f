/** Replication across data centres: simulated, and with real processes. */

import { expect, test } from "vitest";
import { listCutLinks } from "../../nemesis/schedule/grudge.js";
import { datacenterOf, homeOfThread } from "../../src/core/datacenters.js";
import { measureRun, type RunFigures } from "../../src/batch/sweep/figures.js";
import { runTest } from "../../src/config/run-test.js";
import { listKnownFaults, planReference } from "../config/plan-test.js";

const PLACED = {
  datacenters: "eu=3,us=3,asia=1",
  wanDelay: "eu-us=80,eu-asia=160,us-asia=120",
} as const;

const plan = (options: object, seed: number) =>
  planReference(
    {
      simulate: true,
      allowUntested: true,
      timeLimit: "2",
      workload: "unique-register",
      ...options,
    },
    seed,
  );

const simulateFlags = async (options: object): Promise<RunFigures> =>
  measureRun(await runTest(plan(options, 1), { out: null }));

const mediansOf = (figures: RunFigures["read"]): readonly number[] =>
  figures!.datacenters.map(({ latency }) => latency!.p50.ms);

test("a consistency level decides which data centres an operation waits for", async () => {
  const run = (consistencyLevel: string) =>
    simulateFlags({
      mode: "quorum",
      set: { ...PLACED, wanJitter: "0", "workload.cas": false, consistencyLevel },
    });
  const medians: { [level: string]: readonly number[] } = {};
  for (const level of ["LOCAL_QUORUM", "QUORUM", "EACH_QUORUM"]) {
    const { read, scorecard } = await run(level);
    medians[level] = mediansOf(read);
    const stale = scorecard.find(({ name }) => name === "stale reads");
    expect(stale!.count! > 0, level).toBe(level === "LOCAL_QUORUM");
  }
  const [local = [], quorum = [], each = []] = [
    medians["LOCAL_QUORUM"],
    medians["QUORUM"],
    medians["EACH_QUORUM"],
  ];
  for (const ms of local) expect(ms).toBeLessThan(20);
  // A quorum is four of seven nodes: eu and us wait for one node of each other, and asia waits for
  // both.
  for (const [i, roundTrip] of [80, 80, 120].entries()) {
    expect(quorum[i]).toBeGreaterThan(roundTrip);
    expect(quorum[i]).toBeLessThan(roundTrip + 45);
  }
  for (const [i, roundTrip] of [160, 120, 160].entries()) {
    expect(each[i]).toBeGreaterThan(roundTrip);
  }
});

test("clients reach a leader in another data centre over the same links as its nodes", async () => {
  const { read } = await simulateFlags({
    mode: "leader",
    writeQuorum: "0",
    set: { ...PLACED, wanJitter: "0" },
  });
  expect(mediansOf(read).map((ms) => Math.round(ms / 20) * 20)).toEqual([0, 80, 160]);
  // The leader is in eu, so only clients in us get no reply while eu and us are partitioned.
  const planned = plan(
    {
      nemesis: "partition",
      set: { ...PLACED, "partition.between": "eu,us" },
      writeQuorum: "0",
      timeLimit: "5",
      timeout: "400",
    },
    1,
  );
  const { config, history } = await runTest(planned, { out: null });
  const unanswered = history.operations.filter(({ f, type }) => f !== "cas" && type !== "ok");
  const homes = unanswered.map(({ process }) =>
    homeOfThread(config.nodes, process % config.concurrency),
  );
  expect(new Set(homes.map((home) => datacenterOf(config.datacenters!, home)))).toEqual(
    new Set(["us"]),
  );
});

test("partitions separate all data centres or the chosen two", () => {
  const groups = [["n1", "n2", "n3"], ["n4", "n5", "n6"], ["n7"]];
  const placeOf = (node: string): number => groups.findIndex((group) => group.includes(node));
  const faultsOf = (flags: object) =>
    Array.from({ length: 10 }, (_, seed) =>
      listKnownFaults(plan({ set: PLACED, ...flags }, seed)),
    ).flat();
  const cuts = (flags: object): readonly string[] => {
    const pairs = faultsOf({ nemesis: "partition", ...flags }).flatMap(({ fault }) =>
      fault.f === "partition" && typeof fault.grudge === "object"
        ? listCutLinks(fault.grudge).map(({ from, to }) =>
            [from, to]
              .map(placeOf)
              .toSorted((a, b) => a - b)
              .join("-"),
          )
        : [],
    );
    return [...new Set(pairs)].toSorted();
  };
  expect(cuts({})).toEqual(["0-1", "0-2", "1-2"]);
  expect(cuts({ set: { ...PLACED, "partition.between": "eu,us" } })).toEqual(["0-1"]);
});
