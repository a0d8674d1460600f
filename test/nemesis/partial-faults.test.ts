/**
 * A fault is effective only if it takes effect on all its nodes, and excuses only what it may have
 * caused.
 */

import { expect, test } from "vitest";
import { checkHistory } from "../../checker/index.js";
import type { Fault } from "../../nemesis/fault.js";
import { createInjector } from "../../nemesis/inject/injector.js";
import { runSchedule } from "../../nemesis/run-schedule.js";
import type { DamageResult, System, Target } from "../../nemesis/system.js";
import { createNoOpSystem, FAULTS, nodes } from "./no-op-system.js";
import { VirtualTime } from "./virtual-time.js";

/** Faults take effect on the `affected` nodes. The others accept them and stay as they are. */
function createSystem(affected: readonly string[], allowed: string[] = []): System {
  const noOp = createNoOpSystem();
  const members = new Set<string>(nodes);
  const createTarget = (name: string): Target => {
    const node = { state: "running" as "running" | "stopped" | "gone", offsetMs: 0, count: 0 };
    const enter = (state: typeof node.state) => async () => void (node.state = state);
    return {
      name,
      kill: enter("gone"),
      terminate: enter("gone"),
      start: enter("running"),
      pause: enter("stopped"),
      resume: enter("running"),
      state: async () => node.state,
      starve: async () => void node.count++,
      starvedMs: async () => node.count,
      setClock: async (setting) => void (node.offsetMs = setting?.offsetMs ?? 0),
      readClock: async () => Date.now() + node.offsetMs,
      setDisk: async () => void node.count++,
      diskHits: async () => node.count,
      damage: async () => ({ description: "changed", restore: async () => undefined }),
      wipe: async () => 1,
      setVersion: () => void node.count++,
      changeAddress: async () => ({ from: "10.0.0.1", to: "10.0.0.2" }),
      startedVersion: () => (node.count > 0 ? "new" : "previous"),
    };
  };
  return {
    ...noOp,
    targets: noOp.targets.map((target) => ({
      ...(affected.includes(target.name) ? createTarget(target.name) : target),
      allowExit: (_: string, forMs: number) =>
        void (allowed[nodes.indexOf(target.name as "n1")] = `${forMs}`),
    })),
    members: async () => [...members],
    remove: async (name) => void (affected.includes(name) && members.delete(name)),
    add: async (name) => void members.add(name),
    actions: { nothing: { run: async (name) => (affected.includes(name) ? "compacted" : null) } },
  };
}

/** Lets the fault last for ten seconds, and reverts it. */
async function findEffect(system: System, fault: Fault): Promise<boolean> {
  const time = new VirtualTime();
  const run = async (): Promise<boolean> => {
    const injected = await createInjector(system, { time }).inject(fault);
    if (injected.kind !== "done") throw new Error(injected.why);
    await new Promise<void>((resolve) => void time.after(10_000, resolve));
    await injected.undo();
    return (await injected.evidence()).effective;
  };
  return time.advanceUntil(run());
}

const ON_BOTH = FAULTS.filter(
  (fault) => "who" in fault && !["add", "promote", "action"].includes(fault.f),
);

test.each(ON_BOTH)(
  "$f of two nodes is not effective if one of them stays as it is",
  async (example) => {
    const fault = { ...example, who: nodes };
    expect(await findEffect(createSystem(["n1", "n2"]), fault)).toBe(true);
    expect(await findEffect(createSystem(["n1"]), fault)).toBe(false);
    expect(await findEffect(createSystem(["n2"]), fault)).toBe(false);
  },
);

test("an action on two nodes is effective unless both stay as they are", async () => {
  const fault: Fault = { f: "action", name: "nothing", who: nodes };
  const affected = [["n1", "n2"], ["n1"], ["n2"], []];
  const effects = await Promise.all(affected.map((one) => findEffect(createSystem(one), fault)));
  expect(effects).toEqual([true, true, true, false]);
});

test.each<[string, boolean, Partial<DamageResult>, Partial<DamageResult>]>([
  ["both nodes have written", true, {}, {}],
  ["one node has written nothing", true, {}, { isIdle: true }],
  ["no node has written", false, { isIdle: true }, { isIdle: true }],
  ["the syncs of one node were not followed", false, {}, { isUnfollowed: true }],
])("if %s, the effect of a power failure is %s", async (_, expected, ...results) => {
  const system = createSystem(nodes);
  const targets = system.targets.map((target, i) => ({
    ...target,
    damage: async () => ({ description: "cut", restore: async () => undefined, ...results[i] }),
  }));
  const fault: Fault = { f: "damage", who: nodes, damage: { kind: "lose-unsynced" } };
  expect(await findEffect({ ...system, targets }, fault)).toBe(expected);
});

test.each([
  ["kill", "state"],
  ["crash-loop", "state"],
  ["clock", "readClock"],
  ["disk", "diskHits"],
])("%s is not effective if the node has no %s to show it", async (kind, method) => {
  const system = createSystem(nodes);
  const targets = system.targets.map((target) => ({ ...target, [method]: undefined }));
  expect(await findEffect({ ...system, targets }, FAULTS.find(({ f }) => f === kind)!)).toBe(false);
});

test.each<[string, Fault, readonly string[]]>([
  [
    "only a node whose files were damaged",
    { f: "damage", who: nodes, damage: { kind: "flip" } },
    ["Infinity", "0"],
  ],
  ["only a node that was wiped", { f: "wipe", who: nodes }, ["Infinity", "0"]],
  ["no node after a torn write", { f: "damage", who: nodes, damage: { kind: "torn" } }, ["0", "0"]],
  [
    "no node after a power failure",
    { f: "damage", who: nodes, damage: { kind: "lose-unsynced" } },
    ["0", "0"],
  ],
  [
    "a node whose disk failed, for a moment,",
    { f: "disk", who: ["n1"], failure: { kind: "full" } },
    ["2000"],
  ],
  [
    "no node whose disk was slow",
    { f: "disk", who: nodes, failure: { kind: "slow", on: "write", delayMs: 1 } },
    [],
  ],
  ["no node that was killed", { f: "kill", who: nodes }, []],
])("%s may exit after the fault", async (_, fault, allowedForMs) => {
  const allowed: string[] = [];
  await findEffect(createSystem(["n1"], allowed), fault);
  expect(allowed).toEqual(allowedForMs);
});

test.each([
  ["that changes a file makes a violation unknown", nodes, "unknown"],
  ["that finds nothing to change excuses no violation", [], "invalid"],
])("damage %s", async (_, affected, status) => {
  const time = new VirtualTime();
  const events: object[] = ["invoke", "ok"].map((type) => ({
    process: 0,
    type,
    f: "write",
    key: "x",
    value: 1,
  }));
  const fault = { f: "damage", who: ["n1"], damage: { kind: "flip" } } as const;
  await time.advanceUntil(
    runSchedule({
      schedule: [{ id: "f1", atMs: 0, forMs: 10, fault }],
      system: createSystem(affected),
      injector: { time },
      onEvent: ({ id, f, phase, value }) =>
        void events.push({ process: "nemesis", type: "info", f, fault: id, phase, value }),
    }),
  );
  events.push(
    ...["invoke", "ok"].map((type) => ({ process: 0, type, f: "read", key: "x", value: null })),
  );
  const text = events
    .map((event, index) => JSON.stringify({ index, time: index, ...event }))
    .join("\n");
  expect(checkHistory(text, { unpromised: ["damage"] }).verdict.status).toBe(status);
});

test.each(FAULTS.filter((fault) => "links" in fault || "grudge" in fault))(
  "$f is not effective because of what the links counted before it, or on other links",
  async (fault) => {
    const system = createNoOpSystem();
    const count = (from: string, to: string, n: number) => ({
      from,
      to,
      passedBytes: n,
      heldBytes: n,
      heldConnections: n,
      delayedBytes: n,
    });
    let reads = 0;
    const counters = async () => [count("n1", "n2", 5), count("n2", "n1", ++reads)];
    expect(await findEffect({ ...system, network: { ...system.network!, counters } }, fault)).toBe(
      false,
    );
  },
);
