/** Simulations check the assertions of the protocols. */

import { expect, test } from "vitest";
import { createCore } from "../../../../../src/store/reference/server/create-core.js";
import type { Core, Members } from "../../../../../src/store/reference/server/protocol/protocol.js";
import { Simulation } from "../../../../../src/store/reference/server/protocol/simulate.js";
import type {
  ProtocolConfig,
  Reply,
} from "../../../../../src/store/reference/server/protocol/wire.js";
import {
  abdConfig,
  gossipConfig,
  leaderConfig,
  raftConfig,
  sequencerConfig,
} from "./single-node.js";

const NODES = ["n1", "n2", "n3"];
const NETWORK = {
  latencyMs: [1, 2],
  lossShare: 0,
  duplicateShare: 0,
  diskMs: [1, 2],
  clockSkewMs: 0,
} as const;

/**
 * The followers answer from a second core, so that the one which their peers inspect never has
 * anything.
 */
function simulateForgetful(
  protocol: ProtocolConfig,
  prepare: (sim: Simulation) => void = () => undefined,
): void {
  const createForgetful = (members: Members): Core => {
    const core = createCore(protocol, members);
    if (members.self === "n1") return core;
    const other = createCore(protocol, members);
    core.step = (input) => other.step(input);
    return core;
  };
  const sim = new Simulation({ seed: 1, nodes: NODES, createCore: createForgetful, ...NETWORK });
  prepare(sim);
  sim.runUntil(2000);
  sim.request("n1", { op: "write", key: "k", value: 1 }, () => undefined);
  sim.runUntil(4000);
}

const LEADER = leaderConfig({ writeQuorum: 1 });

test.each<[string, ProtocolConfig]>([
  ["leader", LEADER],
  ["leader with failover", leaderConfig({ writeQuorum: 1, failover: "fenced" })],
  ["raft", raftConfig({ voters: ["n1"] })],
  ["abd", abdConfig()],
  ["sequencer", sequencerConfig({ writeQuorum: 2 })],
  ["gossip", gossipConfig({ propagation: "strong", versioning: "timestamp" })],
])("%s: a simulation stops if nodes lack what they acknowledged", (_, protocol) => {
  expect(() => simulateForgetful(protocol)).toThrow(/^n\d .*invariant.* [\d.]+ ms .*seed 1: /);
});

test("after a disk was wiped, a simulation continues", () => {
  expect(() => simulateForgetful(LEADER, (sim) => sim.wipe("n3"))).not.toThrow();
});

test.each(["serializable", "snapshot-isolation"] as const)(
  "%s: with naive failover, a second leader may overwrite the keys of a transaction",
  (isolation) => {
    const protocol = leaderConfig({
      writeQuorum: 0,
      failover: "naive",
      isolation,
      txnStepDelayMs: [50, 50],
    });
    const sim = new Simulation({
      seed: 1,
      nodes: NODES,
      createCore: (members) => createCore(protocol, members),
      ...NETWORK,
    });
    const replies: Reply[] = [];
    sim.runUntil(10);
    sim.request(
      "n1",
      {
        op: "txn",
        ops: [
          ["r", "k", null],
          ["r", "k", null],
          ["w", "k", 1],
        ],
      },
      (reply) => void replies.push(reply),
    );
    sim.runUntil(20);
    sim.promote("n2", () => undefined);
    sim.request("n2", { op: "write", key: "k", value: 2 }, () => undefined);
    sim.runUntil(1000);
    expect(replies).toEqual([
      {
        ok: true,
        value: [
          ["r", "k", null],
          ["r", "k", 2],
          ["w", "k", 1],
        ],
      },
    ]);
  },
);
