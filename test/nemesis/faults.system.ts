import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import type { Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, expect, test } from "vitest";
import type { Fault } from "../../nemesis/fault.js";
import { readGroupState } from "../../nemesis/host/process-group.js";
import { openUndoJournal, readUndoJournal } from "../../nemesis/host/undo-journal.js";
import { createInjector, type Injector } from "../../nemesis/inject/injector.js";
import { CLIENTS, CUT_MODES, type InjectionResult } from "../../nemesis/system.js";
import { type ExternalCluster, startExternalCluster } from "./external-cluster.js";
import { waitUntil } from "./network/peers.js";

const nodes = ["n1", "n2"];
const folder = mkdtempSync(join(tmpdir(), "kvtest-faults-"));
const open: { close(): Promise<void> }[] = [];
afterEach(async () => {
  for (const resource of open.splice(0).reverse()) await resource.close();
});

async function startCluster(
  traffic = true,
): Promise<{ cluster: ExternalCluster; injector: Injector }> {
  const cluster = await startExternalCluster(nodes, { traffic });
  const injector = createInjector(cluster.system);
  open.push(cluster, { close: async () => void (await injector.revertAll()) });
  return { cluster, injector };
}

async function inject(
  injector: Injector,
  fault: Fault,
): Promise<Extract<InjectionResult, { kind: "done" }>> {
  const injected = await injector.inject(fault);
  if (injected.kind !== "done") throw new Error(`${injected.kind}: ${injected.why}`);
  return injected;
}

const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));
const link = { from: "n1", to: "n2" };

/** Waits until the evidence matches. */
const waitForEvidence = (
  injected: Extract<InjectionResult, { kind: "done" }>,
  pattern: RegExp,
): Promise<void> =>
  waitUntil(
    "the evidence matches",
    async () => (await injected.evidence()).evidence,
    (evidence) => pattern.test(evidence),
  );

/** Undoes the fault twice, because an undo is idempotent, and returns its evidence. */
async function undo(injected: Extract<InjectionResult, { kind: "done" }>): Promise<string> {
  await injected.undo();
  await injected.undo();
  const { effective, evidence } = await injected.evidence();
  expect(effective, evidence).toBe(true);
  return evidence;
}

test("each cut mode is effective according to its own counter, and is healed", async () => {
  const { cluster, injector } = await startCluster();
  const patterns = {
    drop: /[1-9]\d* bytes, \d+ connections held/,
    reset: /[1-9]\d* connections reset/,
  };
  for (const mode of CUT_MODES) {
    const fault: Fault = { f: "partition", pattern: "one-way", grudge: { n2: ["n1"] }, mode };
    const injected = await inject(injector, fault);
    await waitForEvidence(injected, patterns[mode]);
    const evidence = await undo(injected);
    expect(evidence, mode).toMatch(patterns[mode]);
    expect(evidence).toContain("n1 > n2");
    const passed = async (): Promise<number> =>
      (await cluster.links.counters()).find(({ from, to }) => from === "n1" && to === "n2")!
        .passedBytes;
    const before = await passed();
    await waitUntil("bytes pass again", async () => (await passed()) > before);
  }
});

test("a flapping link alternates between cut and open, and is open at the end", async () => {
  const { cluster, injector } = await startCluster();
  const readPassedBytes = async (): Promise<number> =>
    (await cluster.links.counters()).find(({ from, to }) => from === "n1" && to === "n2")!
      .passedBytes;
  const injected = await inject(injector, {
    f: "partition",
    pattern: "one-way",
    grudge: { n2: ["n1"] },
    flap: { onMs: 120, offMs: 80 },
  });
  let [idle, active] = [0, 0];
  let before = await readPassedBytes();
  await waitUntil("the link alternates", async () => {
    await sleep(20);
    const now = await readPassedBytes();
    if (now > before) active += 1;
    else idle += 1;
    before = now;
    return idle > 10 && active > 5;
  });
  expect(await undo(injected)).toMatch(/ ([2-9]|\d\d+) times$/);
  await waitUntil("bytes pass", async () => (await readPassedBytes()) > before);
});

test("each link fault is effective according to its own counter, and ends", async () => {
  const { injector } = await startCluster();
  const links = [link];
  const faults: readonly (readonly [Fault, RegExp])[] = [
    [
      { f: "delay", links, latencyMs: 100, jitterMs: 20, distribution: "exponential" },
      /[1-9]\d* bytes delayed on 1 of 1/,
    ],
    [{ f: "bandwidth", links, bytesPerSecond: 200 }, /[1-9]\d* bytes throttled on 1 of 1/],
    [
      { f: "packet", links, effects: { loss: 0.5 } },
      /[1-9]\d* messages lost, 0 duplicated, 0 reordered/,
    ],
  ];
  for (const [fault, pattern] of faults) {
    const injected = await inject(injector, fault);
    await waitForEvidence(injected, pattern);
    expect(await undo(injected)).toMatch(pattern);
  }
  expect(await injector.revertAll()).toEqual([]);
});

/** Staggered, so that the connections do not wait for each other. */
async function ping(socket: Socket, i: number): Promise<number> {
  await sleep(2 * i);
  const start = performance.now();
  socket.write("x");
  await once(socket, "data");
  return performance.now() - start;
}

/** Enough for a sample median within a fifth of the true one: six standard errors. */
const DRAWS = 200;
const p50Of = async (sockets: readonly Socket[]): Promise<number> =>
  (await Promise.all(sockets.map(ping))).toSorted((a, b) => a - b)[DRAWS / 2]!;

test("the median delay of every distribution is within 20 % of the expected one", async () => {
  const { cluster, injector } = await startCluster(false);
  const { connect } = await import("node:net");
  // The second link has no fault: it measures what the machine adds.
  const [slow, plain] = ["n1", "n2"].map((to) =>
    Array.from({ length: DRAWS }, () => connect(cluster.links.address(CLIENTS, to))),
  ) as [Socket[], Socket[]];
  open.push({ close: async () => [...slow, ...plain].forEach((socket) => socket.destroy()) });
  await Promise.all([p50Of(slow), p50Of(plain)]);

  // A busy machine adds tens of milliseconds, which must be far less than a fifth of these.
  const medians = {
    constant: 750,
    uniform: 750,
    normal: 750,
    exponential: 500 + 350 * Math.log(2),
    pareto: 500 + 350 * 2 * (2 ** (1 / 3) - 1),
  };
  for (const [distribution, median] of Object.entries(medians) as [
    keyof typeof medians,
    number,
  ][]) {
    const latencyMs = distribution === "exponential" || distribution === "pareto" ? 500 : 750;
    const jitterMs = latencyMs === 500 ? 350 : 150;
    const links = [{ from: CLIENTS, to: "n1" }];
    const injected = await inject(injector, {
      f: "delay",
      links,
      latencyMs,
      jitterMs,
      distribution,
    });

    const [p50, without] = await Promise.all([p50Of(slow), p50Of(plain)]);
    expect(p50, distribution).toBeGreaterThan(0.8 * median);
    expect(p50 - without, distribution).toBeLessThan(1.2 * median);
    await undo(injected);
  }
});

test("a node stopped by SIGTERM exits and is restarted", async () => {
  const { cluster, injector } = await startCluster(false);
  const before = cluster.pgid("n1");
  const injected = await inject(injector, { f: "kill", who: ["n1"], signal: "SIGTERM" });
  expect(await readGroupState(before)).toBe("gone");
  await waitUntil("its exit is reported", () => cluster.endSignal("n1") === "SIGTERM");
  expect(await undo(injected)).toMatch(/^n1 was gone after \d+ ms, running again$/);
  expect(cluster.pgid("n1")).not.toBe(before);
});

test("a flapping pause alternates between state T and running", async () => {
  const { cluster, injector } = await startCluster(false);
  const injected = await inject(injector, {
    f: "pause",
    who: ["n1"],
    flap: { onMs: 100, offMs: 100 },
  });
  const states = new Set<string>();
  await waitUntil("both states are seen", async () => {
    states.add(readFileSync(`/proc/${cluster.pgid("n1")}/stat`, "utf8").split(" ")[2]!);
    return states.has("T") && states.has("S");
  });
  expect(await undo(injected)).toMatch(/was stopped after \d+ ms, running again, [1-9] times$/);
});

test("a crash loop kills the node repeatedly, and it runs at the end", async () => {
  const { cluster, injector } = await startCluster(false);
  const groups = new Set([cluster.pgid("n1")]);
  const injected = await inject(injector, { f: "crash-loop", who: ["n1"], upMs: 20, downMs: 20 });
  await waitUntil("it was restarted twice", () => groups.add(cluster.pgid("n1")).size > 2);
  expect(await undo(injected)).toMatch(/^n1 crashed ([2-9]|\d\d) times, running again$/);
  expect(await readGroupState(cluster.pgid("n1"))).toBe("running");
});

test("a rolling restart takes down one node at a time", async () => {
  const { cluster, injector } = await startCluster(false);
  const before = nodes.map((name) => cluster.pgid(name));
  const injected = await inject(injector, { f: "rolling", who: nodes, downMs: 50, gapMs: 50 });
  let mostDown = 0;
  await waitUntil("both were restarted", async () => {
    const states = await Promise.all(nodes.map((name) => readGroupState(cluster.pgid(name))));
    mostDown = Math.max(mostDown, states.filter((state) => state === "gone").length);
    return nodes.every((name, i) => cluster.pgid(name) !== before[i]);
  });
  expect(mostDown).toBe(1);
  expect(await undo(injected)).toMatch(/^n1 was gone .*; n2 was gone .*running again$/);
});

test("a rolling restart that ends early names the nodes it did not reach, and is not effective", async () => {
  const { cluster, injector } = await startCluster(false);
  const injected = await inject(injector, {
    f: "rolling",
    who: nodes,
    downMs: 60_000,
    gapMs: 0,
    signal: "SIGKILL",
  });
  await injected.undo();
  expect(await injected.evidence()).toMatchObject({ effective: false });
  expect((await injected.evidence()).evidence).toContain("the fault ended before reaching n2");
  expect(await cluster.system.targets[0]!.state()).toBe("running");
});

test("a throttled node gets its share of the CPU and no more", async () => {
  const { cluster, injector } = await startCluster(false);
  await cluster.burnCpu("n1");
  const cpuMs = (): number => {
    const fields = readFileSync(`/proc/${cluster.pgid("n1")}/stat`, "utf8").split(" ");
    return 10 * (Number(fields[13]) + Number(fields[14]));
  };
  const share = async (): Promise<number> => {
    const [start, startMs] = [cpuMs(), performance.now()];
    await sleep(1_000);
    return (cpuMs() - start) / (performance.now() - startMs);
  };
  const injected = await inject(injector, { f: "starve", who: ["n1"], cpuShare: 0.2 });
  const starved = await share();
  const evidence = await undo(injected);
  // Four fifths of the time, or less if a busy machine stops it late.
  const [, keptMs = 0, ofMs = 0] =
    /^n1 was kept from running for (\d+) of (\d+) ms$/.exec(evidence)?.map(Number) ?? [];
  expect(keptMs / ofMs, evidence).toBeGreaterThan(0.4);
  expect(keptMs / ofMs, evidence).toBeLessThan(0.95);
  expect(starved).toBeLessThan(0.4);
  expect(await cluster.system.targets[0]!.state()).toBe("running");
});

test("a paused node stays paused while it is also throttled", async () => {
  const { cluster, injector } = await startCluster(false);
  const starve = await inject(injector, { f: "starve", who: ["n1"], cpuShare: 0.5 });
  const pause = await inject(injector, { f: "pause", who: ["n1"] });
  for (let i = 0; i < 20; i++) {
    expect(await readGroupState(cluster.pgid("n1"))).toBe("stopped");
    await sleep(15);
  }
  await pause.undo();
  await starve.undo();
  await waitUntil("it runs", async () => (await readGroupState(cluster.pgid("n1"))) === "running");
});

test("a stopped process is in the journal until it is continued or killed", async () => {
  const cluster = await startExternalCluster(nodes, { traffic: false });
  open.push(cluster);
  const file = join(folder, "journal.jsonl");
  const journal = await openUndoJournal(file);
  const injector = createInjector(cluster.system, { journal });
  const injected = await inject(injector, { f: "pause", who: ["n1"] });
  const written = readUndoJournal(file).open.map(({ undo }) => undo);
  expect(written).toMatchObject([{ undo: "continue", processes: [{ pid: cluster.pgid("n1") }] }]);
  await injected.undo();
  expect(readUndoJournal(file).open).toEqual([]);
  await inject(injector, { f: "pause", who: ["n1"] });
  await inject(injector, { f: "kill", who: ["n1"] });
  expect(readUndoJournal(file).open).toEqual([]);
  expect(await injector.revertAll()).toEqual([]);
  journal.close();
  rmSync(folder, { recursive: true });
});

test("revertAll ends all background activity", async () => {
  const { cluster, injector } = await startCluster();
  const faults: readonly Fault[] = [
    {
      f: "partition",
      pattern: "one-way",
      grudge: { n2: ["n1"] },
      mode: "reset",
      flap: { onMs: 20, offMs: 20 },
    },
    { f: "crash-loop", who: ["n1"], upMs: 10, downMs: 10 },
    { f: "pause", who: ["n2"], flap: { onMs: 10, offMs: 10 } },
    { f: "starve", who: ["n2"], cpuShare: 0.5 },
  ];
  for (const fault of faults) await inject(injector, fault);
  await sleep(200);
  expect(await injector.revertAll()).toEqual([]);
  const groups = nodes.map((name) => cluster.pgid(name));
  for (let i = 0; i < 20; i++) {
    for (const group of groups) expect(await readGroupState(group)).toBe("running");
    await sleep(10);
  }
  expect(nodes.map((name) => cluster.pgid(name))).toEqual(groups);
});
