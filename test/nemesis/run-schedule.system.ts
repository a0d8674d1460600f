import { afterEach, expect, test } from "vitest";
import type { Fault, TimedFault } from "../../nemesis/fault.js";
import { readGroupState } from "../../nemesis/host/process-group.js";
import { createInjector } from "../../nemesis/inject/injector.js";
import { type FaultOutcome, runSchedule, type ScheduleEvent } from "../../nemesis/run-schedule.js";
import { isolate } from "../../nemesis/schedule/grudge.js";
import { CLIENTS, type System } from "../../nemesis/system.js";
import { REAL_TIME, type Time } from "../../nemesis/time.js";
import { expectStatus } from "../support/wording.js";
import { drawSchedule } from "./draw-schedule.js";
import { type ExternalCluster, startExternalCluster } from "./external-cluster.js";
import { waitUntil } from "./network/peers.js";

const seed = Number(process.env["SEED"] ?? Date.now() % 1e6);
console.log(`run-schedule: SEED=${seed}`);

const nodes = ["n1", "n2", "n3"];
const open: ExternalCluster[] = [];
afterEach(async () => {
  for (const cluster of open.splice(0)) await cluster.close();
});

async function startCluster(
  options: { readonly traffic: boolean } = { traffic: true },
): Promise<ExternalCluster> {
  const cluster = await startExternalCluster(nodes, options);
  open.push(cluster);
  return cluster;
}

const createSchedule = (
  ...faults: readonly [atMs: number, forMs: number, fault: Fault][]
): TimedFault[] =>
  faults.map(([atMs, forMs, fault], i) => ({ id: `f${i + 1}`, atMs, forMs, fault }));

const partition: Fault = { f: "partition", pattern: "one", grudge: isolate("n1", nodes) };

/** No link is cut (bytes pass all of them), and no node is stopped or gone. */
async function expectRecovered(cluster: ExternalCluster): Promise<void> {
  const { system, links } = cluster;
  for (const target of system.targets) expect(await target.state(), target.name).toBe("running");
  for (const name of nodes) expect(await readGroupState(cluster.pgid(name))).toBe("running");
  const passed = async (): Promise<number[]> =>
    (await links.counters()).map(({ passedBytes }) => passedBytes);
  const before = await passed();
  await waitUntil("every link passes bytes", async () =>
    (await passed()).every((bytes, i) => bytes > before[i]!),
  );
}

const isEffective = ({ begun, effective }: FaultOutcome): boolean => begun && effective;

/**
 * Real time with timers that are never early. Node.js rounds both the start and the length of a
 * timer down to whole milliseconds, so its own timers can fire almost 2 ms early.
 */
const NEVER_EARLY: Time = {
  ...REAL_TIME,
  after: (ms, action) => REAL_TIME.after(ms + 2, action),
};

/** Runs a drawn schedule and checks the order and times of its events. */
async function runDrawnSchedule(
  cluster: ExternalCluster,
  drawSeed: number,
): Promise<readonly FaultOutcome[]> {
  // The kill comes last, because its node may still be down when the next fault is due.
  const kinds = ["partition", "pause", "delay", "kill"] as const;
  const faults = drawSchedule(kinds, 1, {
    nodes,
    patterns: ["one", "bridge", "leader"],
    seed: drawSeed,
  });
  const events: { readonly event: ScheduleEvent; readonly ms: number }[] = [];
  const startedAt = performance.now();
  const result = await runSchedule({
    schedule: faults,
    system: cluster.system,
    startedAt,
    injector: { time: NEVER_EARLY },
    onEvent: (event) => events.push({ event, ms: performance.now() - startedAt }),
  });
  expect(result.errors).toEqual([]);
  expect(result.broken).toEqual([]);
  expect(result.outcomes.map(({ id }) => id)).toEqual(faults.map(({ id }) => id));
  for (const { id, atMs, forMs } of faults) {
    const [begin, end, ...more] = events.filter(({ event }) => event.id === id);
    // How late an event may be depends on the machine; the next test uses virtual time.
    expect([begin!.event.phase, end!.event.phase, more.length]).toEqual(["begin", "end", 0]);
    expect(begin!.ms).toBeGreaterThanOrEqual(atMs);
    if (result.outcomes.find((outcome) => outcome.id === id)?.begun === true) {
      expect(end!.ms).toBeGreaterThanOrEqual(atMs + forMs);
    }
  }
  return result.outcomes;
}

test("every fault of a drawn schedule happens at its time and is effective, and the system recovers", async () => {
  const cluster = await startCluster();
  for (const drawSeed of [seed, seed + 1]) {
    const outcomes = await runDrawnSchedule(cluster, drawSeed);
    expect(outcomes.filter((outcome) => !isEffective(outcome))).toEqual([]);
    await expectRecovered(cluster);
  }
});

test("events record the resolved leader and grudge, and the evidence", async () => {
  const cluster = await startCluster();
  cluster.setLeader("n2");
  const events: ScheduleEvent[] = [];
  const schedule = createSchedule(
    [0, 700, { f: "partition", pattern: "leader", grudge: "isolate-leader" }],
    [800, 100, { f: "pause", who: "leader" }],
    [1_000, 100, { f: "kill", who: ["n3"] }],
    [1_200, 700, { f: "delay", links: [{ from: CLIENTS, to: "n1" }], latencyMs: 10, jitterMs: 5 }],
  );
  const { outcomes } = await runSchedule({
    schedule,
    system: cluster.system,
    onEvent: (event) => events.push(event),
  });
  const value = (id: string, phase: string): unknown =>
    events.find((e) => e.id === id && e.phase === phase)?.value;
  expect(value("f1", "begin")).toEqual({
    pattern: "leader",
    grudge: isolate("n2", nodes),
    leader: "n2",
  });
  expect(value("f2", "begin")).toEqual({ nodes: ["n2"], leader: "n2" });
  expect(value("f3", "begin")).toEqual({ nodes: ["n3"] });
  expect(value("f4", "begin")).toEqual({
    links: [{ from: CLIENTS, to: "n1" }],
    latencyMs: 10,
    jitterMs: 5,
  });
  expect(outcomes.map(({ effective }) => effective)).toEqual([true, true, true, true]);
  expect(outcomes[0]!.evidence).toMatch(
    /^[1-9]\d* bytes, \d+ connections held on 4 of 4 links \(n1 > n2/,
  );
  expect(outcomes[1]!.evidence).toMatch(/^n2 was stopped after \d+ ms, running again$/);
  expect(outcomes[2]!.evidence).toMatch(/^n3 was gone after \d+ ms, running again$/);
  expect(outcomes[3]!.evidence).toMatch(
    /^[1-9]\d* bytes delayed on 1 of 1 links \(clients > n1\)$/,
  );
});

test("ineffective and impossible faults are reported as such", async () => {
  const cluster = await startCluster({ traffic: false });
  cluster.setLeader(null);
  const schedule = createSchedule(
    [0, 100, partition],
    [0, 100, { f: "delay", links: [{ from: "n1", to: "n2" }], latencyMs: 10, jitterMs: 0 }],
    [0, 100, { f: "pause", who: "leader" }],
    [0, 100, { f: "kill", who: ["n9"] }],
    [0, 2_500, { f: "kill", who: ["n3"] }],
    [1_200, 50, { f: "pause", who: ["n3"] }],
    [1_200, 50, { f: "pause", who: ["n3", "n1"] }],
    [9_000, 50, { f: "partition", pattern: "one", grudge: { n9: ["n1"] } }],
  ).map((timed) => (timed.atMs === 9_000 ? { ...timed, atMs: 10 } : timed));
  const events: ScheduleEvent[] = [];
  const { outcomes, errors, broken } = await runSchedule({
    schedule,
    system: cluster.system,
    injector: { leaderTimeoutMs: 50 },
    onEvent: (event) => events.push(event),
  });
  expect(outcomes.map(({ begun, effective }) => [begun, effective])).toEqual([
    [true, false],
    [true, false],
    [false, false],
    [false, false],
    [true, true],
    [false, false],
    [true, true],
    [false, false],
  ]);
  expect(outcomes[0]!.evidence).toMatchInlineSnapshot(
    `"0 bytes, 0 connections held on 0 of 4 links"`,
  );
  expect(expectStatus("unsupported", outcomes[2]!.evidence)).toMatchInlineSnapshot(
    `"no known leader within 50 ms"`,
  );
  expect(outcomes[3]!.evidence).toBe('unsupported: unknown node "n9"');
  expect(outcomes[5]!.evidence).toBe("unsupported: n3 is down already");
  expect(expectStatus("failed", outcomes[7]!.evidence)).toMatchInlineSnapshot(
    `"no link from "n1" to "n9"; reverting it failed too: no link from "n1" to "n9""`,
  );
  expect(events.find(({ id, phase }) => id === "f7" && phase === "begin")!.value).toEqual({
    nodes: ["n1"],
    skipped: ["n3 is down already"],
  });
  expect(events.filter(({ phase }) => phase === "begin")).toHaveLength(8);
  expect(events.filter(({ phase }) => phase === "end")).toHaveLength(8);
  expect(errors).toHaveLength(1);
  expect(broken, "an unknown link cannot be healed either").toHaveLength(1);
});

test("aborting undoes all active faults immediately, and starts no more", async () => {
  const cluster = await startCluster();
  const stop = new AbortController();
  const inEffect: string[] = [];
  const ended: string[] = [];
  const schedule = createSchedule(
    [0, 60_000, partition],
    [0, 60_000, { f: "pause", who: ["n2"] }],
    [0, 60_000, { f: "kill", who: ["n3"] }],
    [
      0,
      60_000,
      { f: "delay", links: [{ from: "n2", to: CLIENTS }], latencyMs: 5_000, jitterMs: 0 },
    ],
    [30_000, 60_000, { f: "kill", who: ["n1"] }],
  );
  const running = runSchedule({
    schedule,
    system: cluster.system,
    signal: stop.signal,
    onEvent: ({ id, phase }) => phase === "end" && ended.push(id),
    // The begin event of a kill comes before the signal, so it does not show that the node is gone.
    onHold: ({ id }) => {
      inEffect.push(id);
      return () => undefined;
    },
  });
  await waitUntil("four faults are in effect", () => inEffect.length === 4);
  expect(await cluster.system.targets[1]!.state()).toBe("stopped");
  expect(await cluster.system.targets[2]!.state()).toBe("gone");
  stop.abort();
  const { outcomes, broken } = await running;
  expect(ended.toSorted()).toEqual(["f1", "f2", "f3", "f4"]);
  expect(outcomes[4]).toMatchObject({ id: "f5", f: "kill", begun: false, effective: false });
  expect(outcomes[4]!.evidence).toMatchInlineSnapshot(`"the run ended before the fault began"`);
  expect(broken).toEqual([]);
  await expectRecovered(cluster);
});

test("a failed undo does not affect the others, and is retried at the end", async () => {
  const cluster = await startCluster();
  const [n1, n2, n3] = cluster.system.targets;
  let failures = 1;
  const system: System = {
    ...cluster.system,
    targets: [
      n1!,
      {
        ...n2!,
        resume: async () => {
          if (failures-- > 0) throw new Error("not yet");
          await n2!.resume();
        },
      },
      n3!,
    ],
  };
  const schedule = createSchedule(
    [0, 100, { f: "pause", who: ["n2"] }],
    [0, 700, partition],
    [0, 200, { f: "kill", who: ["n3"] }],
  );
  const { outcomes, errors, broken } = await runSchedule({
    schedule,
    system,
    onEvent: () => undefined,
  });
  expect(outcomes.map(({ effective }) => effective)).toEqual([true, true, true]);
  expect(errors).toEqual(["f1 pause: not yet"]);
  expect(broken).toEqual([]);
  await expectRecovered(cluster);
});

test("revertAll reports what it cannot revert, and reverts everything else", async () => {
  const cluster = await startCluster();
  const [n1, n2, n3] = cluster.system.targets;
  const system: System = {
    ...cluster.system,
    targets: [n1!, { ...n2!, start: () => new Promise(() => undefined) }, n3!],
  };
  const injector = createInjector(system, { operationTimeoutMs: 5_000 });
  for (const fault of [partition, { f: "kill", who: ["n2", "n3"] }] satisfies Fault[]) {
    expect((await injector.inject(fault)).kind).toBe("done");
  }
  expect((await injector.revertAll()).map(({ message }) => message)).toMatchInlineSnapshot(`
    [
      "start of n2 took longer than 5000 ms",
    ]
  `);
  expect(await n3!.state()).toBe("running");
  await n2!.start();
  expect(await injector.revertAll(), "nothing is left to revert").toEqual([]);
  await expectRecovered(cluster);
});

test("a fault that fails half-way is reverted", async () => {
  const cluster = await startCluster();
  const network = {
    ...cluster.links,
    cut: (from: string, to: string) =>
      to === "n3" ? Promise.reject(new Error("n3 cannot be cut")) : cluster.links.cut(from, to),
    heal: (from: string, to: string) => cluster.links.heal(from, to),
    delay: cluster.links.delay.bind(cluster.links),
    counters: () => cluster.links.counters(),
  };
  const injector = createInjector({ ...cluster.system, network });
  const injected = await injector.inject(partition);
  expect(injected).toEqual({ kind: "failed", why: "n3 cannot be cut" });
  await expectRecovered(cluster);
  expect(await injector.revertAll()).toEqual([]);
});

test("overlapping partitions and pauses compose: ending one keeps what the other needs", async () => {
  const cluster = await startCluster();
  const injector = createInjector(cluster.system);
  const faults: Fault[] = [
    partition,
    { f: "partition", pattern: "one", grudge: isolate("n2", nodes) },
  ];
  const [first, second] = await Promise.all(faults.map((fault) => injector.inject(fault)));
  const [firstPause, secondPause] = await Promise.all(
    [1, 2].map(() => injector.inject({ f: "pause", who: ["n3"] })),
  );
  if (
    first?.kind !== "done" ||
    second?.kind !== "done" ||
    firstPause?.kind !== "done" ||
    secondPause?.kind !== "done"
  ) {
    throw new Error("not injected");
  }
  const held = async (from: string, to: string): Promise<number> =>
    (await cluster.links.counters()).find((link) => link.from === from && link.to === to)!
      .heldBytes;
  await first.undo();
  await firstPause.undo();
  const before = await held("n1", "n2");
  await waitUntil("n1 > n2 still holds", async () => (await held("n1", "n2")) > before);
  expect(await cluster.system.targets[2]!.state()).toBe("stopped");
  await second.undo();
  await secondPause.undo();
  await expectRecovered(cluster);
});

test("a node killed while it is paused is paused again after its restart, until the pause ends", async () => {
  const cluster = await startCluster();
  const injector = createInjector(cluster.system);
  const pause = await injector.inject({ f: "pause", who: ["n1"] });
  const kill = await injector.inject({ f: "kill", who: ["n1"] });
  if (pause.kind !== "done" || kill.kind !== "done") throw new Error("not injected");
  expect(await cluster.system.targets[0]!.state()).toBe("gone");
  await kill.undo();
  await waitUntil(
    "it is paused again",
    async () => (await cluster.system.targets[0]!.state()) === "stopped",
  );
  await pause.undo();
  expect((await kill.evidence()).effective && (await pause.evidence()).effective).toBe(true);
  await expectRecovered(cluster);
});

test("an event listener that throws ends the schedule, reverts everything, and its error is rethrown", async () => {
  const cluster = await startCluster();
  const schedule = createSchedule([0, 60_000, { f: "pause", who: ["n2"] }], [0, 60_000, partition]);
  const running = runSchedule({
    schedule,
    system: cluster.system,
    onEvent: () => {
      throw new Error("the disk is full");
    },
  });
  await expect(running).rejects.toThrow("the disk is full");
  await expectRecovered(cluster);
});

test("a fault that waits for an election begins when the leader changes, and lasts from then on", async () => {
  const cluster = await startCluster({ traffic: false });
  const began: number[] = [];
  const startedAt = performance.now();
  const stop = setTimeout(() => cluster.setLeader("n2"), 400);
  const result = await runSchedule({
    schedule: [
      { id: "f1", atMs: 50, forMs: 200, after: "election", fault: { f: "pause", who: "leader" } },
    ],
    system: cluster.system,
    startedAt,
    onEvent: () => began.push(performance.now() - startedAt),
  });
  clearTimeout(stop);
  expect(result.outcomes).toMatchObject([{ begun: true, effective: true }]);
  expect(result.outcomes[0]?.evidence).toContain("n2");
  const [begin = 0, end = 0] = began;
  expect(begin).toBeGreaterThanOrEqual(395);
  // The fault lasts from the election on; the begin event follows when the injection has finished.
  expect(end).toBeGreaterThanOrEqual(595);
});

test("a fault that waits for an election does not begin without one, and the reason is reported", async () => {
  const cluster = await startCluster({ traffic: false });
  const waiting: TimedFault = {
    id: "f1",
    atMs: 0,
    forMs: 50,
    after: "election",
    fault: { f: "pause", who: ["n1"] },
  };
  const withoutElection = await runSchedule({
    schedule: [waiting],
    system: cluster.system,
    signal: AbortSignal.timeout(500),
    onEvent: () => undefined,
  });
  expect(withoutElection.outcomes).toMatchObject([
    { begun: false, effective: false, evidence: expect.stringContaining("leader did not change") },
  ]);
  const { targets } = cluster.system;
  const leaderless = await runSchedule({
    schedule: [waiting],
    system: { targets },
    onEvent: () => undefined,
  });
  expect(leaderless.outcomes).toMatchObject([{ begun: false }]);
  expect(leaderless.outcomes[0]!.evidence).toMatchInlineSnapshot(
    `"unsupported: the system does not report its leader"`,
  );
});
