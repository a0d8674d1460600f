/**
 * Properties that each protocol mode has under faults, and properties that it lacks. All modes run
 * the same simulated clients and faults. The promises from `src/config` come first, and then
 * settings that need a separate simulation.
 */

import { modeOf } from "../../../../src/store/reference/modes/modes.js";
import type { MatrixRowSpec } from "../../../../src/store/reference/modes/promises.js";
import type {
  ProtocolConfig,
  QuorumConfig,
} from "../../../../src/store/reference/server/protocol/wire.js";
import { configureStore } from "../../../../src/store/reference/settings.js";
import { FAILOVER_FAULTS } from "./hunt/bug-simulations.js";
import { MATRIX_ROWS } from "./matrix/rows.js";
import {
  agree,
  converges,
  FIVE_NODES,
  fresh,
  linearizable,
  type Property,
  progresses,
  type Simulated,
} from "./protocol/simulated.js";
import {
  abdConfig,
  gossipConfig,
  leaderConfig,
  quorumConfig,
  raftConfig,
  sequencerConfig,
} from "./protocol/single-node.js";

export interface PromisedMode {
  readonly mode: string;
  readonly simulated: Simulated;
  readonly properties: { readonly [name: string]: Property };
}

const quick = { quorumTimeoutMs: 120 } as const;
const majority = leaderConfig({ writeQuorum: 1, readFrom: "leader", ...quick });
const fenced = leaderConfig({ failover: "fenced", quorumTimeoutMs: 200, compactAfter: 20 });
const raft = raftConfig();
const ring = (settings: Partial<QuorumConfig> = {}): QuorumConfig =>
  quorumConfig({ replicas: 3, ...quick, ...settings });
const fiveNodesWithFaults = { ...FIVE_NODES, faults: {} };

const elections = { faults: { kinds: FAILOVER_FAULTS }, durationMs: 2000 };
const promotions = {
  faults: { kinds: [...FAILOVER_FAULTS, "promote", "promote"] as const },
  durationMs: 2000,
};

const strong = {
  "is linearizable": linearizable,
  "replicas agree": agree,
  "clients make progress": progresses,
};
const agreement = { "replicas agree": agree };

/**
 * The promises of a mode's record. Without linearizability, there is no cas: it would not be
 * atomic.
 */
function toPromisedMode(row: MatrixRowSpec): PromisedMode {
  const { linearizable: isStrong = [], converges: isEventual = [] } = row.promises;
  const problems: string[] = [];
  const { protocol } = configureStore(
    { ...row.settings, quorumTimeout: 120 },
    { nodes: ["n1", "n2", "n3"] },
    problems,
  );
  if (problems.length > 0) throw new Error(problems.join("; "));
  const load = {
    protocol,
    durationMs: modeOf(protocol).leadership(protocol) === "elected" ? 3000 : 1500,
  };
  if (isStrong.length > 0) return { mode: row.name, simulated: load, properties: strong };
  return {
    mode: row.name,
    simulated: {
      ...load,
      workload: { mix: { read: 0.5, write: 0.5, cas: 0 } },
      ...(isEventual.includes("kill") ? {} : { faults: "none" }),
    },
    properties:
      isEventual.length === 0
        ? {}
        : { "replicas agree, and no acknowledged write is lost": converges(replicasOf(protocol)) },
  };
}

const replicasOf = (protocol: ProtocolConfig): number | undefined =>
  "replicas" in protocol ? protocol.replicas : undefined;

export const PROMISES: readonly PromisedMode[] = [
  ...MATRIX_ROWS.filter(({ promises }) => Object.keys(promises).length > 0).map(toPromisedMode),
  {
    mode: "leader, 5 nodes",
    simulated: { protocol: { ...majority, writeQuorum: 2 }, nodes: 5 },
    properties: strong,
  },
  {
    mode: "leader, delayed replication",
    simulated: { protocol: { ...majority, replicationDelayMs: [0.1, 80] } },
    properties: strong,
  },
  {
    mode: "leader, fenced failover, 5 nodes",
    simulated: { protocol: { ...fenced, writeQuorum: 2 }, nodes: 5, ...elections },
    properties: strong,
  },
  {
    mode: "leader, fenced failover, delayed replication",
    simulated: { protocol: { ...fenced, replicationDelayMs: [0, 60] }, ...elections },
    properties: strong,
  },
  {
    mode: "leader, manual failover",
    simulated: { protocol: { ...fenced, failover: "manual" }, ...promotions },
    properties: strong,
  },
  // Half of an even number of nodes is no majority.
  {
    mode: "raft, 4 nodes",
    simulated: { protocol: raft, nodes: 4, durationMs: 2000 },
    properties: strong,
  },
  { mode: "abd, 4 nodes", simulated: { protocol: abdConfig(quick), nodes: 4 }, properties: strong },
  {
    mode: "leader, fenced failover, 4 nodes",
    simulated: { protocol: { ...fenced, writeQuorum: 2 }, nodes: 4, ...elections },
    properties: strong,
  },
  {
    mode: "raft, 5 nodes",
    simulated: { protocol: raft, nodes: 5, durationMs: 2000 },
    properties: strong,
  },
  {
    mode: "raft, membership changes",
    simulated: { protocol: raft, nodes: 5, changeEveryMs: 150, durationMs: 2000 },
    properties: strong,
  },
  {
    mode: "raft, leases, clocks that jump and drift within the bound",
    simulated: {
      protocol: raftConfig({ read: "lease" }),
      jumpEveryMs: 100,
      network: { clockDrift: 0.1 },
      durationMs: 2000,
    },
    properties: strong,
  },
  {
    mode: "raft, no pre-votes",
    simulated: { protocol: raftConfig({ preVote: false }), durationMs: 2000 },
    properties: strong,
  },
  ...[2, 3].map((writeQuorum) => ({
    mode: `sequencer, W = ${writeQuorum}`,
    simulated: { protocol: sequencerConfig({ writeQuorum, ...quick }) },
    properties: strong,
  })),
  { mode: "abd, 5 nodes", simulated: { protocol: abdConfig(quick), nodes: 5 }, properties: strong },
  ...(["lww", "vector-clock"] as const).flatMap((versioning): readonly PromisedMode[] => [
    {
      mode: `quorum, ${versioning}, 3 replicas on 5 nodes`,
      simulated: { ...fiveNodesWithFaults, protocol: ring({ versioning }) },
      properties: { "replicas agree, and no acknowledged write is lost": converges(3) },
    },
  ]),
  {
    mode: "quorum, lww, R + W > N",
    simulated: { ...fiveNodesWithFaults, protocol: ring() },
    properties: { "reads are fresh": fresh },
  },
];

const notLinearizable = { "is linearizable": linearizable };

/** Modes that lack a property. Some seed violates it. */
export const NO_PROMISES: readonly PromisedMode[] = [
  {
    mode: "leader, asynchronous, reads anywhere",
    simulated: { protocol: leaderConfig({ writeQuorum: 0, readFrom: "any", ...quick }) },
    properties: notLinearizable,
  },
  {
    mode: "leader, a majority acknowledges, reads anywhere",
    simulated: { protocol: leaderConfig({ writeQuorum: 1, readFrom: "any", ...quick }) },
    properties: notLinearizable,
  },
  {
    mode: "leader, naive failover",
    simulated: {
      protocol: leaderConfig({ failover: "naive", quorumTimeoutMs: 200 }),
      ...elections,
    },
    properties: notLinearizable,
  },
  {
    mode: "sequencer, eventual",
    simulated: { protocol: sequencerConfig({ consistency: "eventual", ...quick }) },
    properties: notLinearizable,
  },
  ...(["lww", "vector-clock"] as const).flatMap((versioning): readonly PromisedMode[] => [
    {
      mode: `quorum, ${versioning}, R = W = 1`,
      simulated: {
        protocol: quorumConfig({ versioning, readQuorum: 1, writeQuorum: 1, ...quick }),
      },
      properties: notLinearizable,
    },
    {
      mode: `quorum, ${versioning}, 3 replicas on 5 nodes, no read repair`,
      simulated: { ...fiveNodesWithFaults, protocol: ring({ versioning, readRepair: false }) },
      properties: { "replicas agree": converges(3) },
    },
  ]),
  {
    mode: "quorum, lww, R + W > N",
    simulated: { protocol: quorumConfig(quick) },
    properties: notLinearizable,
  },
  {
    mode: "quorum, lww, R = W = 1, 3 replicas on 5 nodes",
    simulated: { ...fiveNodesWithFaults, protocol: ring({ readQuorum: 1, writeQuorum: 1 }) },
    properties: { "reads are fresh": fresh },
  },
  {
    mode: "quorum, lww, no read repair",
    simulated: { protocol: quorumConfig({ readRepair: false, ...quick }) },
    properties: agreement,
  },
  ...(["strong", "eventual"] as const).flatMap((propagation) =>
    (["none", "counter", "timestamp", "vector-clock"] as const).map((versioning) => ({
      mode: `gossip, ${propagation}, ${versioning}`,
      simulated: { protocol: gossipConfig({ propagation, versioning, ...quick }) },
      properties: notLinearizable,
    })),
  ),
  ...(["timestamp", "vector-clock"] as const).map((versioning) => ({
    mode: `gossip, ${versioning}, no anti-entropy`,
    simulated: { protocol: gossipConfig({ versioning, ...quick }) },
    properties: agreement,
  })),
  ...(["counter", "none"] as const).map((versioning) => ({
    mode: `gossip, ${versioning}, no faults`,
    simulated: { protocol: gossipConfig({ versioning }), faults: "none" as const },
    properties: agreement,
  })),
  {
    mode: "gossip, counter, anti-entropy",
    simulated: { protocol: gossipConfig({ versioning: "counter", antiEntropyMs: 100, ...quick }) },
    properties: agreement,
  },
];
