/** Deletes, tombstones and pruned version vectors. */

import { describe, expect, test } from "vitest";
import { createCore } from "../../../../../src/store/reference/server/create-core.js";
import type { Effect } from "../../../../../src/store/reference/server/protocol/protocol.js";
import { Simulation } from "../../../../../src/store/reference/server/protocol/simulate.js";
import type {
  Json,
  QuorumConfig,
} from "../../../../../src/store/reference/server/protocol/wire.js";
import { Ring } from "../../../../../src/store/reference/server/quorum/ring.js";
import { longTest } from "../../../../support/long-tests.js";
import { rounds } from "../../../../support/rounds.js";
import { converges, DELETES, FIVE_NODES, firstWithout } from "./simulated.js";
import { OK, quorumConfig, replies, SingleNode, sentMessages, sentTo } from "./single-node.js";

const FIVE = ["n1", "n2", "n3", "n4", "n5"];
const lww = quorumConfig({ quorumTimeoutMs: 120, replicas: 3, antiEntropyMs: 50 });
const clocks = { ...lww, versioning: "vector-clock" } as const;
const hasConverged = converges(3);
const opOf = (effects: readonly Effect[]): number =>
  (sentMessages(effects)[0]!.message as { op: number }).op;
const remove = { op: "write", key: "k", value: null, delete: true } as const;
const stateOf = (node: SingleNode): Json => (node.persisted.at(-1) as { state: Json }).state;
const createNode = (
  settings: Partial<QuorumConfig>,
  log: readonly Json[] = [],
  self = "n1",
): SingleNode =>
  new SingleNode(
    quorumConfig({ readQuorum: 1, writeQuorum: 1, readRepair: false, ...settings }),
    self,
    log,
  );
const replicate = (from: SingleNode, to: SingleNode): void =>
  void to.receive("n1", { kind: "store", op: null, key: "k", state: stateOf(from) });

describe("a delete", () => {
  for (const versioning of ["lww", "vector-clock"] as const) {
    test(`${versioning}: makes the key read as null, removes it from dumps, and replaces the value on other replicas`, () => {
      const [n1, n2] = [createNode({ versioning }), createNode({ versioning }, [], "n2")];
      n1.write("k", 1);
      replicate(n1, n2);
      n1.clockMs++;
      expect(replies(n1.request(remove))).toEqual([OK]);
      replicate(n1, n2);
      for (const node of [n1, n2]) {
        expect(replies(node.read("k"))).toMatchObject([{ ok: true, value: null }]);
        expect(replies(node.request({ op: "dump" }))).toEqual([{ ok: true, value: {} }]);
        expect(replies(node.request({ op: "health" }))).toMatchObject([
          { value: { keys: 0, tombstones: 1 } },
        ]);
      }
    });
  }

  test("with vector clocks removes all values of a read quorum, not only those of its coordinator", () => {
    const [n1, n2] = [
      createNode({ versioning: "vector-clock", readQuorum: 2 }),
      createNode({ versioning: "vector-clock" }, [], "n2"),
    ];
    n2.write("k", "unseen");
    const op = opOf(n1.request(remove));
    n1.receive("n2", { kind: "fetched", op, state: stateOf(n2) });
    replicate(n1, n2);
    expect(replies(n2.request({ op: "dump" }))).toEqual([{ ok: true, value: {} }]);
  });

  test("does not remove a concurrent write", () => {
    const [n1, n2] = [
      createNode({ versioning: "vector-clock" }),
      createNode({ versioning: "vector-clock" }, [], "n2"),
    ];
    n1.write("k", 1);
    n1.request(remove);
    n2.write("k", "beside");
    replicate(n1, n2);
    expect(replies(n2.read("k"))).toMatchObject([{ value: "beside", context: { n1: 2, n2: 1 } }]);
  });
});

describe("tombstones", () => {
  const early = { tombstoneGcMs: 20, tombstoneConfirm: false } as const;
  for (const protocol of [lww, clocks]) {
    const { versioning } = protocol;
    const firstFailure = (seeds: number, settings: Partial<QuorumConfig>): Promise<number | null> =>
      firstWithout(seeds, { ...DELETES, protocol: { ...protocol, ...settings } }, hasConverged);

    longTest(
      `${versioning}: a deleted value does not return, whether tombstones are kept or collected`,
      async () => {
        expect(await firstFailure(rounds(25), {})).toBeNull();
        expect(await firstFailure(rounds(25), { tombstoneGcMs: 2000 })).toBeNull();
      },
    );

    longTest(
      `${versioning}: a deleted value can return without tombstones, or if they are collected too early`,
      async () => {
        expect(await firstFailure(50, { tombstones: false })).not.toBeNull();
        expect(await firstFailure(50, early)).not.toBeNull();
      },
    );
  }

  test("an old tombstone is collected when every other node has confirmed that it has no value of the key", () => {
    const node = createNode({ tombstoneGcMs: 100 }, [
      { key: "k", state: { clockMs: 5, node: "n2", sequence: 1, value: 1 } },
    ]);
    node.request(remove);
    node.fireTimer("tombstones", 10);
    node.clockMs += 99;
    expect(sentMessages(node.fireTimer("tombstones", 120))).toEqual([]);
    node.clockMs += 1;
    const effects = node.fireTimer("tombstones", 130);
    const op = opOf(effects);
    expect(sentTo("n3", effects)).toEqual([{ kind: "tombstones", op, keys: ["k"] }]);
    node.receive("n2", { kind: "alive", op, keys: [] });
    expect(replies(node.request({ op: "health" }))).toMatchObject([{ value: { tombstones: 1 } }]);
    node.receive("n3", { kind: "alive", op, keys: [] });
    expect(replies(node.request({ op: "health" }))[0]).not.toHaveProperty("value.tombstones");
  });

  test("a tombstone is kept while another node has a value of the key", () => {
    const holder = createNode(
      {},
      [{ key: "k", state: { clockMs: 5, node: "n2", sequence: 1, value: 1 } }],
      "n2",
    );
    expect(
      sentMessages(holder.receive("n1", { kind: "tombstones", op: 9, keys: ["k", "x"] })),
    ).toEqual([{ to: "n1", message: { kind: "alive", op: 9, keys: ["k"] } }]);
    const node = createNode({ tombstoneGcMs: 100 });
    node.write("k", 1);
    node.request(remove);
    node.fireTimer("tombstones", 10);
    node.clockMs += 200;
    const op = opOf(node.fireTimer("tombstones", 110));
    node.receive("n2", { kind: "alive", op, keys: ["k"] });
    node.receive("n3", { kind: "alive", op, keys: [] });
    expect(replies(node.request({ op: "health" }))).toMatchObject([{ value: { tombstones: 1 } }]);
  });

  test("an old tombstone that arrives late is kept for the full time, because the value may still be in transit", () => {
    const node = createNode({ tombstoneGcMs: 100 }, [
      { key: "k", state: { clockMs: 5, node: "n2", sequence: 1, value: 1 } },
    ]);
    const state = { clockMs: 10, node: "n3", sequence: 1, value: null, deleted: true };
    node.receive("n3", { kind: "store", op: null, key: "k", state });
    expect(sentMessages(node.fireTimer("tombstones", 10))).toEqual([]);
    expect(sentMessages(node.fireTimer("tombstones", 100))).toEqual([]);
    expect(sentMessages(node.fireTimer("tombstones", 110))).toHaveLength(2);
  });

  test("a tombstone is kept while a hint that was just delivered may arrive a second time", () => {
    const holder = createNode({ tombstoneGcMs: 100, hintedHandoffMs: 50 }, [
      { key: "k", for: "n2", state: { clockMs: 5, node: "n2", sequence: 1, value: 1 } },
    ]);
    const aliveAt = (ms: number): Json => {
      holder.nowMs = ms;
      return (
        sentMessages(holder.receive("n3", { kind: "tombstones", op: 9, keys: ["k"] }))[0]!
          .message as { keys: Json }
      ).keys;
    };
    const op = opOf(holder.fireTimer("handoff", 1000));
    holder.receive("n2", { kind: "stored", op });
    expect(aliveAt(1100)).toEqual(["k"]);
    holder.fireTimer("tombstones", 1110);
    expect(aliveAt(1300)).toEqual(["k"]);
    holder.fireTimer("tombstones", 1310);
    expect(aliveAt(1310)).toEqual([]);
  });

  test("a node that has collected a tombstone uses a new writer name for its next writes", () => {
    const settings = {
      versioning: "vector-clock",
      tombstoneGcMs: 10,
      tombstoneConfirm: false,
    } as const;
    const [n1, n2] = [createNode(settings), createNode({ versioning: "vector-clock" }, [], "n2")];
    n1.write("k", 1);
    n1.request(remove);
    replicate(n1, n2);
    n1.fireTimer("tombstones", 10);
    n1.clockMs += 20;
    n1.fireTimer("tombstones", 20);
    const restarted = createNode(settings, n1.persisted);
    restarted.write("k", "new");
    replicate(restarted, n2);
    expect(replies(n2.read("k"))).toMatchObject([{ value: "new", context: { n1: 2, "n1~1": 1 } }]);
  });
});

const namesOf = (state: Json): string[] =>
  (state as unknown as { node: string }[]).map((sibling) => sibling.node);

describe("a node that has delivered its hints", () => {
  const settings = {
    versioning: "vector-clock",
    sloppyQuorum: true,
    hintedHandoffMs: 50,
    replicas: 3,
  } as const;
  const five = new Ring(FIVE).walk("k");
  const [first, away, standIn] = [five[0]!, five[1]!, five[3]!];
  const ownKey = Array.from({ length: 100 }, (_, i) => `own ${i}`).find(
    (key) => new Ring(FIVE).walk(key)[0] === standIn,
  )!;
  const createStandIn = (log: readonly Json[] = []): SingleNode =>
    new SingleNode(quorumConfig({ ...settings, writeQuorum: 1 }), standIn, log, FIVE);
  const hint = [{ node: first, counter: 1, seen: {}, value: 7 }];
  const deliverHint = (from: SingleNode): void => {
    const [offer] = sentTo(away, from.fireTimer("handoff", from.nowMs + 50));
    from.receive(away, { kind: "stored", op: (offer as { op: number }).op });
  };

  test("keeps its writer name if it has not coordinated a write of the key", () => {
    const before = createStandIn();
    before.receive(first, { kind: "store", op: 1, key: "k", state: hint, for: away });
    deliverHint(before);
    for (const each of [before, createStandIn(before.persisted)]) {
      each.write(ownKey, 1);
      expect(namesOf(stateOf(each))).toEqual([standIn]);
    }
  });

  test("changes its writer name if it has coordinated a write of the key", () => {
    const before = createStandIn();
    const coordinated = [...hint, { node: standIn, counter: 1, seen: {}, value: 8 }];
    before.receive(first, { kind: "store", op: 1, key: "k", state: coordinated, for: away });
    deliverHint(before);
    for (const each of [createStandIn(before.persisted), before]) {
      each.write(ownKey, 1);
      expect(namesOf(stateOf(each))).toEqual([`${standIn}~1`]);
    }
  });
});

/** Writes a value, and returns the counter of the write. */
const writeAndGetCounter = (from: SingleNode): number => {
  from.write("k", "new");
  const siblings = stateOf(from) as unknown as readonly { node: string; counter: number }[];
  return siblings.find(({ node }) => node === "n1")!.counter;
};

/**
 * Deletes x while n3 is down, and restarts n3. Returns whether a node has the old value in the end.
 */
const hasOldValue = (protocol: QuorumConfig, seed: number): boolean => {
  const nodes = ["n1", "n2", "n3"];
  const sim = new Simulation({
    seed,
    nodes,
    createCore: (members) => createCore(protocol, members),
    latencyMs: [0.1, 3],
    lossShare: 0,
    duplicateShare: 0,
    diskMs: [0.1, 1],
    clockSkewMs: 0,
  });
  sim.links.setFault("n3", "n2", "uneven", { extraMs: (uniform) => 120 * uniform() });
  sim.request("n1", { op: "write", key: "x", value: 1 }, () => undefined);
  sim.runUntil(500);
  sim.crash("n3");
  sim.request("n1", { op: "write", key: "x", value: null, delete: true }, () => undefined);
  sim.runUntil(1200);
  sim.start("n3");
  sim.runUntil(3000);
  return nodes.some((node) => JSON.stringify(sim.health(node)).includes('"keys":1'));
};

longTest(
  "a replica that missed a delete does not bring the value back, even if messages are reordered",
  () => {
    const protocol = quorumConfig({ readRepair: false, antiEntropyMs: 10, tombstoneGcMs: 150 });
    const seeds = Array.from({ length: rounds(100) }, (_, i) => i);
    expect(seeds.filter((seed) => hasOldValue(protocol, seed))).toEqual([]);
    const unconfirmed = { ...protocol, tombstoneConfirm: false } as const;
    expect(seeds.filter((seed) => hasOldValue(unconfirmed, seed)).length).toBeGreaterThan(0);
  },
);

/**
 * The nodes write in turns, with the context of a read at the previous node. Returns the maximum
 * number of siblings.
 */
const writeInTurns = (settings: Partial<QuorumConfig>): number => {
  const names = ["n1", "n2", "n3", "n4", "n5"];
  const config = quorumConfig({
    readQuorum: 1,
    writeQuorum: 1,
    readRepair: false,
    versioning: "vector-clock",
    ...settings,
  });
  const nodes = names.map((name) => new SingleNode(config, name, [], names));
  let siblingsMax = 1;
  for (let i = 0; i < 40; i++) {
    const [from, to] = [nodes[i % 5]!, nodes[(i + 1) % 5]!];
    const read = replies(from.read("k"))[0]!;
    if (!read.ok) throw new Error(read.message);
    siblingsMax = Math.max(siblingsMax, read.siblings?.length ?? 0);
    to.clockMs = 1000 + i;
    to.write("k", i, read.context);
  }
  return siblingsMax;
};

describe("pruned version vectors", () => {
  test("writes that have seen the previous one leave a single value, but with vectors of two entries old values return", () => {
    expect(writeInTurns({})).toBe(1);
    expect(writeInTurns({ versionsMax: 5 })).toBe(1);
    expect(writeInTurns({ versionsMax: 2 })).toBeGreaterThan(1);
  });

  test("a node does not reuse a counter whose entry was pruned, also after a restart", () => {
    const settings = { versioning: "vector-clock", versionsMax: 1 } as const;
    const node = createNode(settings);
    const receiveWrite = (counter: number, seen: { readonly [node: string]: number }): void =>
      void node.receive("n2", {
        kind: "store",
        op: null,
        key: "k",
        state: [{ node: "n2", counter, seen, value: counter }],
      });
    expect(writeAndGetCounter(node)).toBe(1);
    receiveWrite(3, { n1: 1 });
    receiveWrite(4, { n2: 3 });
    expect(writeAndGetCounter(createNode(settings, node.persisted))).toBe(2);
    expect(writeAndGetCounter(node)).toBe(2);
  });

  longTest("even with vectors of one entry, no acknowledged write is lost", async () => {
    const options = {
      ...FIVE_NODES,
      protocol: { ...clocks, versionsMax: 1 },
      workload: { keys: 2, mix: { read: 0.5, write: 0.5, cas: 0 } },
      faults: {},
    };
    expect(await firstWithout(10, options, hasConverged)).toBeNull();
  });

  test("a vector has at most versionsMax entries", () => {
    const node = createNode({ versioning: "vector-clock", versionsMax: 2 });
    node.write("k", 1, { n2: 4, n3: 1, n4: 9 });
    expect(
      Object.keys((stateOf(node) as unknown as readonly { seen: object }[])[0]!.seen),
    ).toHaveLength(2);
  });
});
