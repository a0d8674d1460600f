import { mkdtempSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, expect, test } from "vitest";
import type { Fault } from "../../nemesis/fault.js";
import { createInjector, type Injector } from "../../nemesis/inject/injector.js";
import type { Damage, DiskFailure, InjectionResult } from "../../nemesis/system.js";
import {
  type ReferenceCluster,
  startReferenceCluster,
} from "../../src/store/reference/start-cluster.js";

const started: { cluster: ReferenceCluster; dir: string }[] = [];
afterEach(async () => {
  for (const { cluster, dir } of started.splice(0)) {
    await cluster.stop();
    rmSync(dir, { recursive: true });
  }
});

/** Starts a single node, so that every write is one record of its log. */
async function start(): Promise<{ cluster: ReferenceCluster; injector: Injector; log: string }> {
  const dir = mkdtempSync(join(tmpdir(), "kvtest-hardware-"));
  const cluster = await startReferenceCluster({
    nodes: ["n1"],
    protocol: {
      mode: "leader",
      leader: "n1",
      writeQuorum: 0,
      readFrom: "leader",
      readQuorum: 1,
      replicationDelayMs: null,
      quorumTimeoutMs: 500,
    },
    fsync: true,
    seed: 1,
    dir,
  });
  started.push({ cluster, dir });
  return { cluster, injector: createInjector(cluster.system), log: join(dir, "data/n1/log") };
}

async function ask(
  cluster: ReferenceCluster,
  path: string,
  body?: object,
): Promise<{ ok?: boolean; value?: unknown }> {
  const port = cluster.nodes[0]!.ready!.httpPort;
  const options = body === undefined ? {} : { method: "POST", body: JSON.stringify(body) };
  const response = await fetch(`http://127.0.0.1:${port}${path}`, options);
  return (await response.json()) as { ok?: boolean; value?: unknown };
}

const write = (cluster: ReferenceCluster, value: number): Promise<{ ok?: boolean }> =>
  ask(cluster, "/write", { key: "k", value });
const read = async (cluster: ReferenceCluster): Promise<unknown> =>
  (await ask(cluster, "/read?key=k")).value;

async function inject(
  injector: Injector,
  fault: Fault,
): Promise<Extract<InjectionResult, { kind: "done" }>> {
  const injected = await injector.inject(fault);
  if (injected.kind !== "done") throw new Error(`${injected.kind}: ${injected.why}`);
  return injected;
}

/** Undoes the fault twice, because an undo is idempotent, and returns its evidence. */
async function undo(injected: Extract<InjectionResult, { kind: "done" }>): Promise<string> {
  await injected.undo();
  await injected.undo();
  const { effective, evidence } = await injected.evidence();
  expect(effective, evidence).toBe(true);
  return evidence;
}

const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/**
 * Bounds of the clock offset of the node, ms: its clock was read between the request and the reply.
 */
async function offset(
  cluster: ReferenceCluster,
): Promise<{ readonly least: number; readonly most: number }> {
  const sentMs = Date.now();
  const clockMs = Number((await ask(cluster, "/clock")).value);
  return { least: clockMs - Date.now(), most: clockMs - sentMs };
}

async function expectOffset(
  cluster: ReferenceCluster,
  wantedMs: number,
  slackMs: number,
): Promise<void> {
  const { least, most } = await offset(cluster);
  expect(least).toBeLessThan(wantedMs + slackMs);
  expect(most).toBeGreaterThan(wantedMs - slackMs);
}

test("a bump changes the node's clock until the fault ends", async () => {
  const { cluster, injector } = await start();
  for (const offsetMs of [5_000, -60_000]) {
    const injected = await inject(injector, {
      f: "clock",
      who: ["n1"],
      skew: { kind: "bump", offsetMs },
    });
    await expectOffset(cluster, offsetMs, 100);
    expect(await undo(injected)).toMatch(
      /^n1's clock was [\d]+ ms (ahead|behind), then \d{1,3} ms/,
    );
    await expectOffset(cluster, 0, 100);
  }
});

test("the node returns the new clock immediately after a change", async () => {
  const { cluster, log } = await start();
  const file = join(log, "../../../hardware/n1");
  for (let i = 1; i <= 20; i++) {
    const clock = { offsetMs: 10_000 * i, rate: 1, sinceMs: Date.now() };
    writeFileSync(`${file}.new`, JSON.stringify({ clock, disk: null }));
    renameSync(`${file}.new`, file);
    await expectOffset(cluster, 10_000 * i, 100);
  }
});

test("a strobe alternates between two offsets, and a rate makes the clock drift", async () => {
  const { cluster, injector } = await start();
  const strobe = await inject(injector, {
    f: "clock",
    who: ["n1"],
    skew: { kind: "strobe", offsetMs: 9_000, periodMs: 100 },
  });
  const offsets = new Set<string>();
  for (let i = 0; i < 400 && offsets.size < 2; i++) {
    offsets.add((await offset(cluster)).most > 4_500 ? "ahead" : "right");
  }
  expect(offsets.size).toBe(2);
  expect(await undo(strobe)).toMatch(/[1-9]\d* times$/);
  const rate = await inject(injector, { f: "clock", who: ["n1"], skew: { kind: "rate", rate: 3 } });
  await sleep(600);
  const first = await offset(cluster);
  await sleep(600);
  expect((await offset(cluster)).most - first.least).toBeGreaterThan(1_100);
  await undo(rate);
  await expectOffset(cluster, 0, 100);
});

test("a full, read-only or failing disk ends the node, which restarts after the fault", async () => {
  const { cluster, injector } = await start();
  expect(await write(cluster, 1)).toMatchObject({ ok: true });
  const failures: readonly DiskFailure[] = [
    { kind: "full" },
    { kind: "read-only" },
    { kind: "errors", on: "fsync" },
    { kind: "errors", on: "write", probability: 0.9 },
  ];
  for (const failure of failures) {
    const injected = await inject(injector, { f: "disk", who: ["n1"], failure });
    for (let i = 0; i < 1000 && (await cluster.nodes[0]!.state()) !== "gone"; i++) {
      await write(cluster, 2).catch(() => null);
      await sleep(20);
    }
    expect(await undo(injected)).toMatch(
      /^n1 had [1-9]\d* disk calls affected, exited and was restarted$/,
    );
    expect(await write(cluster, 1)).toMatchObject({ ok: true });
    expect(await read(cluster)).toBe(1);
  }
});

test("a slow fsync delays writes but not reads", async () => {
  const { cluster, injector } = await start();
  const injected = await inject(injector, {
    f: "disk",
    who: ["n1"],
    failure: { kind: "slow", on: "fsync", delayMs: 200 },
  });
  const startMs = performance.now();
  expect(await write(cluster, 1)).toMatchObject({ ok: true });
  expect(performance.now() - startMs).toBeGreaterThanOrEqual(195);
  expect(await undo(injected)).toMatch(/^n1 had [1-9]\d* disk calls delayed$/);
});

test("synced writes survive the loss of unsynced ones, and a torn write is removed", async () => {
  const { cluster, injector, log } = await start();
  expect(await write(cluster, 1)).toMatchObject({ ok: true });
  const lost = await inject(injector, {
    f: "damage",
    who: ["n1"],
    damage: { kind: "lose-unsynced" },
  });
  expect(await undo(lost)).toContain("lost nothing");
  expect(await read(cluster)).toBe(1);

  // A write that waits for its fsync is in the file, but not acknowledged.
  const slow = await inject(injector, {
    f: "disk",
    who: ["n1"],
    failure: { kind: "slow", on: "fsync", delayMs: 20_000 },
  });
  const before = statSync(log).size;
  const unacknowledged = write(cluster, 2).catch(() => null);
  for (let i = 0; i < 1000 && statSync(log).size === before; i++) await sleep(10);
  const crash = await inject(injector, {
    f: "damage",
    who: ["n1"],
    damage: { kind: "lose-unsynced" },
  });
  expect(await unacknowledged).toBe(null);
  expect(await undo(crash)).toContain("which were not synced, restarted with the remaining data");
  expect(await read(cluster)).toBe(1);
  await slow.undo();

  const torn = await inject(injector, { f: "damage", who: ["n1"], damage: { kind: "torn" } });
  expect(await undo(torn)).toMatch(
    /appended \d+ bytes of an incomplete write, restarted with the remaining data$/,
  );
  expect(await read(cluster)).toBe(1);
});

test("a node rejects a log that is damaged in the middle, and its files are restored after the fault", async () => {
  const { cluster, injector, log } = await start();
  for (let i = 1; i <= 20; i++) await write(cluster, i);
  const before = readFileSync(log, "utf8");
  const injected = await inject(injector, {
    f: "damage",
    who: ["n1"],
    damage: { kind: "flip", bits: 40 },
  });
  expect(await cluster.nodes[0]!.state()).toBe("gone");
  expect(await undo(injected)).toMatch(/flipped 40 bits at byte .*, did not start: /);
  // The node appends a record at every start.
  expect(readFileSync(log, "utf8").startsWith(before)).toBe(true);
  expect(await read(cluster)).toBe(20);
});

test("a node starts with a truncated log or wiped disk, without the acknowledged writes", async () => {
  const { cluster, injector } = await start();
  for (let i = 1; i <= 5; i++) await write(cluster, i);
  const damage: Damage = { kind: "truncate", bytes: 60 };
  const truncated = await inject(injector, { f: "damage", who: ["n1"], damage });
  expect(await undo(truncated)).toMatch(
    /truncated the last 60 of \d+ used bytes, restarted with the remaining data$/,
  );
  expect([1, 2, 3, 4]).toContain(await read(cluster));
  const wiped = await inject(injector, { f: "wipe", who: ["n1"] });
  expect(await undo(wiped)).toMatch(/[1-9]\d* bytes wiped, restarted with the remaining data$/);
  expect(await read(cluster)).toBe(null);
});
