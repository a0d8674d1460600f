/** Replication across data centres: simulated, and with real processes. */

import { expect, test } from "vitest";
import { listCutLinks } from "../../nemesis/schedule/grudge.js";
import { datacenterOf, homeOfThread } from "../../src/config/datacenters.js";
import { parseRunFlags, type RunFlags } from "../../src/config/flags.js";
import { measureRun, type RunFigures } from "../../src/experiment/figures.js";
import { drawFaultSchedule } from "../../src/spec/fault-schedule.js";
import { simulateRun } from "../../src/reference/simulate.js";

const PLACED = { datacenters: "eu=3,us=3,asia=1", wanDelay: "eu-us=80,eu-asia=160,us-asia=120" } as const;

function plan(flags: RunFlags, seed: number) {
  const parsed = parseRunFlags({ simulate: true, timeLimit: "2", workload: "unique-register", ...flags }, seed);
  if (!parsed.ok) throw new Error(parsed.problems.join("; "));
  const drawn = drawFaultSchedule(parsed.value);
  if (!drawn.ok) throw new Error(drawn.problems.join("; "));
  return { test: parsed.value, schedule: drawn.value };
}

async function simulateFlags(flags: RunFlags): Promise<RunFigures> {
  const { test: config, schedule: faults } = plan(flags, 1);
  return measureRun({ config, ...(await simulateRun(config, faults, { allowVacuous: true })) });
}

const mediansOf = (figures: RunFigures["read"]): readonly number[] =>
  figures!.datacenters.map(({ latency }) => latency!.p50.ms);

test("a consistency level decides which data centres an operation waits for", async () => {
  const run = (consistencyLevel: string) =>
    simulateFlags({ ...PLACED, mode: "quorum", cas: false, wanJitter: "0", consistencyLevel });
  const medians: { [level: string]: readonly number[] } = {};
  for (const level of ["LOCAL_QUORUM", "QUORUM", "EACH_QUORUM"]) {
    const { read, stale } = await run(level);
    medians[level] = mediansOf(read);
    expect(stale!.count > 0, level).toBe(level === "LOCAL_QUORUM");
  }
  const [local = [], quorum = [], each = []] = [medians["LOCAL_QUORUM"], medians["QUORUM"], medians["EACH_QUORUM"]];
  for (const ms of local) expect(ms).toBeLessThan(20);
  // A quorum is four of seven nodes: eu and us wait for one node of each other, and asia waits for both.
  for (const [i, roundTrip] of [80, 80, 120].entries()) {
    expect(quorum[i]).toBeGreaterThan(roundTrip);
    expect(quorum[i]).toBeLessThan(roundTrip + 45);
  }
  for (const [i, roundTrip] of [160, 120, 160].entries()) expect(each[i]).toBeGreaterThan(roundTrip);
});

test("clients reach a leader in another data centre over the same links as its nodes", async () => {
  const { read } = await simulateFlags({ ...PLACED, mode: "leader", writeQuorum: "0", wanJitter: "0" });
  expect(mediansOf(read).map((ms) => Math.round(ms / 20) * 20)).toEqual([0, 80, 160]);
  // The leader is in eu, so only clients in us get no reply while eu and us are partitioned.
  const { test: config, schedule: faults } = plan(
    { ...PLACED, nemesis: "partition", between: "eu,us", writeQuorum: "0", timeLimit: "5", timeout: "400" },
    1,
  );
  const { history } = await simulateRun(config, faults, { allowVacuous: true });
  const unanswered = history.operations.filter(({ f, type }) => f !== "cas" && type !== "ok");
  const homes = unanswered.map(({ process }) => homeOfThread(config.nodes, process % config.concurrency));
  expect(new Set(homes.map((home) => datacenterOf(config.datacenters!, home)))).toEqual(new Set(["us"]));
});

test("partitions separate all data centres or the chosen two, and kills hit a whole data centre", () => {
  const groups = [["n1", "n2", "n3"], ["n4", "n5", "n6"], ["n7"]];
  const placeOf = (node: string): number => groups.findIndex((group) => group.includes(node));
  const faultsOf = (flags: RunFlags) =>
    Array.from({ length: 10 }, (_, seed) => plan({ ...PLACED, ...flags }, seed).schedule.faults).flat();
  const cuts = (flags: RunFlags): readonly string[] => {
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
  expect(cuts({ between: "eu,us" })).toEqual(["0-1"]);
  const killed = faultsOf({ nemesis: "kill", target: "datacenter" }).map(({ fault }) => "who" in fault && fault.who);
  expect(new Set(killed.map(String))).toEqual(new Set(groups.map(String)));
});
