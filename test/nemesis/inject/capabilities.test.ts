import { expect, test } from "vitest";
import { FAULT_KINDS, type Fault } from "../../../nemesis/fault.js";
import {
  describeSupport,
  explainUnsupported,
  listSupportedFaults,
} from "../../../nemesis/inject/capabilities.js";
import type { System, Target } from "../../../nemesis/system.js";

const never = (): Promise<never> => Promise.reject(new Error("not called by these tests"));
const target = (name: string, capabilities: readonly (keyof Target)[]): Target => ({
  name,
  ...Object.fromEntries(capabilities.map((capability) => [capability, never])),
});
const why = (system: System, fault: Fault): string | null =>
  explainUnsupported(describeSupport(system), { fault });

test("a kind is supported if every node can apply and undo it", () => {
  const pausable = ["pause", "resume", "state"] as const;
  expect(listSupportedFaults({ targets: [target("a", pausable), target("b", pausable)] })).toEqual([
    "pause",
  ]);
  expect(listSupportedFaults({ targets: [target("a", ["kill", "pause"])] })).toEqual([]);
  expect(
    listSupportedFaults({ targets: [target("a", ["kill", "start"]), target("b", pausable)] }),
  ).toEqual([]);
  expect(
    listSupportedFaults({ targets: [], network: { cut: never, heal: never, counters: never } }),
  ).toContain("partition");
  const everything = {
    targets: [
      target("a", [
        "kill",
        "start",
        "pause",
        "resume",
        "starve",
        "setClock",
        "setDisk",
        "damage",
        "wipe",
        "terminate",
        "setVersion",
        "changeAddress",
      ]),
    ],
    network: {
      cut: never,
      heal: never,
      delay: never,
      bandwidth: never,
      packet: never,
      counters: never,
    },
    actions: { mine: { run: never } },
    remove: never,
    add: never,
    leader: never,
    promote: never,
  };
  expect(listSupportedFaults(everything)).toEqual(FAULT_KINDS);
});

test("the missing capability is reported", () => {
  const system: System = {
    targets: [target("a", ["kill", "start"])],
    network: { cut: never, heal: never, counters: never, cutModes: ["drop", "reset"] },
  };
  const grudge = { a: ["b"] };
  expect(why(system, { f: "kill", who: ["a"] })).toBeNull();
  expect(why(system, { f: "kill", who: "leader" })).toMatchInlineSnapshot(
    `"the system does not report its leader"`,
  );
  expect(why(system, { f: "kill", who: ["a"], signal: "SIGTERM" })).toMatchInlineSnapshot(
    `"no way to terminate a node with SIGTERM"`,
  );
  expect(why(system, { f: "pause", who: ["a"] })).toMatchInlineSnapshot(`"no way to pause a node"`);
  expect(
    why(system, { f: "clock", who: ["a"], skew: { kind: "rate", rate: 2 } }),
  ).toMatchInlineSnapshot(`"no way to set the clock of a node"`);
  expect(why(system, { f: "partition", pattern: "one", grudge, mode: "reset" })).toBeNull();
  const onlyDrops = { ...system, network: { cut: never, heal: never, counters: never } };
  expect(
    why(onlyDrops, { f: "partition", pattern: "one", grudge, mode: "reset" }),
  ).toMatchInlineSnapshot(`"the network does not support cut mode "reset""`);
  expect(
    why(system, { f: "partition", pattern: "leader", grudge: "isolate-leader" }),
  ).toMatchInlineSnapshot(`"the system does not report its leader"`);
  expect(why(system, { f: "bandwidth", links: [], bytesPerSecond: 1 })).toMatchInlineSnapshot(
    `"the network does not support this fault"`,
  );
  expect(why(system, { f: "promote", who: ["a"] })).toMatchInlineSnapshot(
    `"the system cannot change its leader"`,
  );
  expect(
    why({ targets: [] }, { f: "bandwidth", links: [], bytesPerSecond: 1 }),
  ).toMatchInlineSnapshot(`"the system has no network to inject faults into"`);
});

test("an unsupported distribution is reported with the supported ones", () => {
  const network = {
    cut: never,
    heal: never,
    counters: never,
    delay: never,
    distributions: ["constant", "uniform"],
  } as const;
  const delay = { f: "delay", links: [], latencyMs: 5, jitterMs: 1 } as const;
  expect(why({ targets: [], network }, delay)).toBeNull();
  expect(
    why({ targets: [], network }, { ...delay, distribution: "exponential" }),
  ).toMatchInlineSnapshot(
    `"unsupported delay distribution: exponential (supported: constant, uniform)"`,
  );
});

test("an unsupported option is reported with the supported ones", () => {
  const part = {
    ...target("a", ["kill", "start", "setDisk", "damage"]),
    diskFailures: ["full"],
    damages: ["torn"],
  } as const;
  const whole = target("b", ["kill", "start", "setDisk", "damage"]);
  const slow: Fault = { f: "disk", who: ["a"], failure: { kind: "slow", on: "fsync", delayMs: 5 } };
  expect(
    why({ targets: [whole, part] }, { f: "disk", who: ["a"], failure: { kind: "full" } }),
  ).toBeNull();
  expect(why({ targets: [whole] }, slow)).toBeNull();
  expect(why({ targets: [whole, part] }, slow)).toMatchInlineSnapshot(
    `"unsupported disk failure: slow (supported: full)"`,
  );
  const damage = (kind: "torn" | "lose-unsynced") =>
    why({ targets: [part] }, { f: "damage", who: ["a"], damage: { kind } });
  expect(damage("torn")).toBeNull();
  expect(damage("lose-unsynced")).toMatchInlineSnapshot(
    `"unsupported damage: lose-unsynced (supported: torn)"`,
  );
});
