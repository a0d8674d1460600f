import { describe, expect, test } from "vitest";
import type { Effect } from "../../../../../src/store/reference/server/protocol/protocol.js";
import type {
  Json,
  QuorumConfig,
} from "../../../../../src/store/reference/server/protocol/wire.js";
import { Ring } from "../../../../../src/store/reference/server/quorum/ring.js";
import {
  effectKinds,
  OK,
  quorumConfig,
  replies,
  SingleNode,
  sentMessages,
  sentTo,
} from "./single-node.js";

const FIVE = ["n1", "n2", "n3", "n4", "n5"];
const TIMEOUT = { quorumTimeoutMs: 120 };
const ring = (settings: Partial<QuorumConfig> = {}) =>
  quorumConfig({ replicas: 3, ...TIMEOUT, ...settings });
const createNode = (self: string, settings: Partial<QuorumConfig> = {}) =>
  new SingleNode(ring(settings), self, [], FIVE);
const opOf = (effects: readonly Effect[]): number =>
  (sentMessages(effects)[0]!.message as { op: number }).op;
const targets = (effects: readonly Effect[]): string[] =>
  sentMessages(effects)
    .map(({ to }) => to)
    .sort();

/** The replicas of the key "k" among five nodes, in order, and the other nodes. */
const replicas = new Ring(FIVE).walk("k").slice(0, 3);
const others = new Ring(FIVE).walk("k").slice(3);

const keys = Array.from({ length: 3000 }, (_, i) => `key ${i}`);
/** For each node, the share of the keys whose first replica it is. */
const shares = (virtualNodes: number): number[] => {
  const five = new Ring(FIVE, virtualNodes);
  return FIVE.map((node) => keys.filter((key) => five.walk(key)[0] === node).length / keys.length);
};
const spread = (virtualNodes: number): number =>
  Math.max(...shares(virtualNodes)) - Math.min(...shares(virtualNodes));

describe("the ring", () => {
  test("the ring does not depend on the order of the nodes", () => {
    const reversed = new Ring([...FIVE].reverse());
    for (const key of keys.slice(0, 200)) {
      expect(reversed.walk(key)).toEqual(new Ring(FIVE).walk(key));
    }
  });

  test("keys are distributed evenly with 128 virtual nodes per node, and less evenly with one", () => {
    expect(Math.max(...shares(128))).toBeLessThan(0.3);
    expect(Math.min(...shares(128))).toBeGreaterThan(0.1);
    expect(spread(1)).toBeGreaterThan(2 * spread(128));
  });

  test("an added node takes keys from the others, which exchange none among themselves", () => {
    const [four, five] = [new Ring(FIVE.slice(0, 4)), new Ring(FIVE)];
    const moved = keys.filter((key) => five.walk(key)[0] !== four.walk(key)[0]);
    expect(moved.length).toBeGreaterThan(200);
    expect(moved.length).toBeLessThan(1200);
    for (const key of moved) expect(five.walk(key)[0]).toBe("n5");
  });
});

describe("requests to any node", () => {
  test("a replica sends a write only to the two other replicas of the key", () => {
    const replica = createNode(replicas[0]!);
    const effects = replica.write("k", 1);
    expect(effectKinds(effects)).toEqual(["persist", "send", "send"]);
    expect(targets(effects)).toEqual(replicas.slice(1).sort());
  });

  test("a node that is not a replica of the key reads from the three replicas, and stores nothing", () => {
    const node = createNode(others[0]!);
    const effects = node.read("k");
    expect(targets(effects)).toEqual([...replicas].sort());
    const op = opOf(effects);
    expect(replies(node.receive(replicas[0]!, { kind: "fetched", op, state: null }))).toEqual([]);
    expect(replies(node.receive(replicas[1]!, { kind: "fetched", op, state: null }))).toEqual([
      { ok: true, value: null },
    ]);
    expect(node.persisted.filter((entry) => JSON.stringify(entry).includes('"k"'))).toEqual([]);
  });

  test("a node that is not a replica of the key forwards a write to a replica, which coordinates it", () => {
    const [forwarder, coordinator] = [createNode(others[0]!), createNode(replicas[0]!)];
    const [forward] = sentTo(replicas[0]!, forwarder.write("k", 1));
    const done = coordinator.receive(others[0]!, forward!);
    expect(targets(done)).toEqual(replicas.slice(1).sort());
    const [answer] = sentTo(
      others[0]!,
      coordinator.receive(replicas[1]!, { kind: "stored", op: opOf(done) }),
    );
    expect(replies(forwarder.receive(replicas[0]!, answer!))).toEqual([OK]);
  });

  test("a duplicate forwarded request is executed once, also after a restart", () => {
    const [forwarder, coordinator] = [createNode(others[0]!), createNode(replicas[0]!)];
    const [forward] = sentTo(replicas[0]!, forwarder.write("k", 1));
    coordinator.receive(others[0]!, forward!);
    expect(coordinator.receive(others[0]!, forward!)).toEqual([]);
    const restarted = new SingleNode(ring(), replicas[0], coordinator.persisted, FIVE);
    expect(restarted.receive(others[0]!, forward!)).toEqual([]);
  });

  test("if the coordinator does not reply, the write is partial, and the next one is forwarded to another replica", () => {
    const forwarder = createNode(others[0]!);
    forwarder.write("k", 1);
    forwarder.fireTimer("stand-in", 30);
    expect(targets(forwarder.write("k", 2))).toEqual([replicas[1]]);
    expect(replies(forwarder.fireTimer("deadline", 120))[0]).toMatchObject({ error: "partial" });
  });
});

const createReplica = (): SingleNode => createNode(replicas[0]!);

describe("N, R and W of one request", () => {
  test("w: 1 waits for the coordinator only, w: 3 for all replicas", () => {
    expect(replies(createReplica().request({ op: "write", key: "k", value: 1, w: 1 }))).toEqual([
      OK,
    ]);
    const all = createReplica();
    const op = opOf(all.request({ op: "write", key: "k", value: 1, w: 3 }));
    expect(replies(all.receive(replicas[1]!, { kind: "stored", op }))).toEqual([]);
    expect(replies(all.receive(replicas[2]!, { kind: "stored", op }))).toEqual([OK]);
  });

  test("r: 1 replies immediately, although other replicas are contacted for read repair", () => {
    expect(replies(createReplica().request({ op: "read", key: "k", r: 1 }))).toEqual([
      { ok: true, value: null },
    ]);
  });

  test("n: 5 writes to every node, n: 1 to one", () => {
    expect(
      targets(createReplica().request({ op: "write", key: "k", value: 1, n: 5 })),
    ).toHaveLength(4);
    expect(
      targets(createReplica().request({ op: "write", key: "k", value: 1, n: 1, w: 1 })),
    ).toEqual([]);
  });

  test("impossible quorums are rejected without effect", () => {
    const cases: readonly (readonly [Parameters<SingleNode["request"]>[0], string])[] = [
      [{ op: "read", key: "k", r: 4 }, "r is 4, and a key has 3 replicas"],
      [{ op: "write", key: "k", value: 1, w: 4 }, "w is 4, and a key has 3 replicas"],
      [{ op: "write", key: "k", value: 1, n: 6 }, "n is 6, and there are 5 nodes"],
      [{ op: "cas", key: "k", from: null, to: 1, n: 1 }, "r is 2, and a key has 1 replicas"],
    ];
    for (const [request, message] of cases) {
      expect(createReplica().request(request)).toMatchObject([
        { kind: "reply", reply: { ok: false, error: "bad-request", message } },
      ]);
    }
  });
});

/** The reply to a read after two concurrent writes. */
const readAfterConcurrentWrites = (
  settings: Partial<QuorumConfig>,
  values: readonly [Json, Json],
): Json => {
  const config = quorumConfig({
    versioning: "vector-clock",
    readQuorum: 1,
    writeQuorum: 1,
    ...settings,
  });
  const [n1, n2] = [new SingleNode(config, "n1"), new SingleNode(config, "n2")];
  n2.clockMs = 900;
  const mine = sentTo("n1", n2.write("k", values[1]))[0]!;
  n1.write("k", values[0]);
  n1.receive("n2", mine);
  return replies(n1.read("k"))[0] as unknown as Json;
};

describe("siblings are resolved", () => {
  test("by the client, which receives all of them", () => {
    expect(readAfterConcurrentWrites({}, [["a"], ["b"]])).toMatchObject({
      value: ["b"],
      siblings: [["b"], ["a"]],
      context: { n1: 1, n2: 1 },
    });
  });

  test("by the latest clock, and the other value is not returned", () => {
    const reply = readAfterConcurrentWrites({ siblings: "lww" }, [["a"], ["b"]]);
    expect(reply).toEqual({ ok: true, value: ["a"], context: { n1: 1, n2: 1 } });
  });

  test("by merging: the union of lists, the greatest of numbers, and objects field by field", () => {
    expect(readAfterConcurrentWrites({ siblings: "merge" }, [["a"], ["b"]])).toEqual({
      ok: true,
      value: ["b", "a"],
      context: { n1: 1, n2: 1 },
    });
    expect(readAfterConcurrentWrites({ siblings: "merge" }, [3, 7])).toMatchObject({ value: 7 });
    expect(
      readAfterConcurrentWrites({ siblings: "merge" }, [{ x: [1], y: 2 }, { x: [3] }]),
    ).toMatchObject({
      value: { x: [3, 1], y: 2 },
    });
    expect(readAfterConcurrentWrites({ siblings: "merge" }, ["mine", "yours"])).toMatchObject({
      value: "yours",
    });
  });
});
