/**
 * Simulations that detect planted bugs which need particular timeouts, faults or operations.
 */

import { limit } from "../../../../../src/core/workload/bounds.js";
import { workloads } from "../../../../../src/core/workload/presets.js";
import type { Workload } from "../../../../../src/core/workload/workload.js";
import type { Simulation } from "../../../../../src/store/reference/server/protocol/simulate.js";
import type {
  LeaderConfig,
  QuorumConfig,
  RaftConfig,
} from "../../../../../src/store/reference/server/protocol/wire.js";
import type { SimulatedFaultKind } from "./random-faults.js";
import type { ClusterSimulationConfig } from "./simulate-cluster.js";
import type { AnyBugName } from "./variants.js";

/** Raft with timeouts a few times shorter than on a real cluster. */
export const raftConfig = (settings: Partial<RaftConfig> = {}): RaftConfig => ({
  mode: "raft",
  electionTimeoutMs: [100, 200],
  heartbeatMs: 25,
  preVote: true,
  read: "index",
  leaseClockBound: 0.1,
  snapshotEvery: 20,
  replicationDelayMs: null,
  quorumTimeoutMs: 200,
  ...settings,
});

/** Leader mode on three nodes. */
export const leaderConfig = (settings: Partial<LeaderConfig> = {}): LeaderConfig => ({
  mode: "leader",
  leader: "n1",
  writeQuorum: 1,
  readFrom: "leader",
  readQuorum: 2,
  replicationDelayMs: null,
  quorumTimeoutMs: 100,
  ...settings,
});

/** Quorum mode on three nodes. */
export const quorumConfig = (settings: Partial<QuorumConfig> = {}): QuorumConfig => ({
  mode: "quorum",
  readQuorum: 2,
  writeQuorum: 2,
  versioning: "lww",
  readRepair: true,
  replicationDelayMs: null,
  quorumTimeoutMs: 100,
  ...settings,
});

const DEFAULT_RAFT: ClusterSimulationConfig = { protocol: raftConfig(), durationMs: 2000 };

/** Frequent elections without pre-vote. */
const FREQUENT_ELECTIONS = { preVote: false, heartbeatMs: 15, snapshotEvery: 1000 } as const;

const RAFT: { readonly [bug in Extract<AnyBugName, `raft-${string}`>]: ClusterSimulationConfig } = {
  "raft-no-election-restriction": DEFAULT_RAFT,
  "raft-ack-before-quorum": DEFAULT_RAFT,
  "raft-no-read-index": DEFAULT_RAFT,
  "raft-read-before-own-term": DEFAULT_RAFT,
  "raft-conflict-not-truncated": DEFAULT_RAFT,
  "raft-snapshot-loses-last": { ...DEFAULT_RAFT, workload: { keys: 20 } },
  "raft-retry-applied-twice": DEFAULT_RAFT,
  // Two candidates in the same term, and a voter that receives both requests restarts between them.
  "raft-vote-not-durable": {
    protocol: raftConfig({ ...FREQUENT_ELECTIONS, electionTimeoutMs: [30, 40] }),
    faults: { kinds: ["failing bridge"], everyMs: 200, forMs: 150 },
    network: { latencyMs: [0.1, 5], lossShare: 0 },
    durationMs: 1000,
  },
  "raft-term-not-durable": {
    protocol: raftConfig({
      ...FREQUENT_ELECTIONS,
      electionTimeoutMs: [30, 40],
      quorumTimeoutMs: 50,
    }),
    nodes: 5,
    faults: { kinds: ["bridge", "crash loop", "crash loop"], everyMs: 60, forMs: 60 },
    network: { latencyMs: [0.1, 5], lossShare: 0 },
    timeoutMs: 1500,
    durationMs: 2000,
  },
  // Short-lived leaders whose entries reach few nodes. Many keys, so that lost writes are not
  // overwritten.
  "raft-commits-earlier-term": {
    protocol: raftConfig({ ...FREQUENT_ELECTIONS, electionTimeoutMs: [30, 60] }),
    faults: { kinds: ["isolate one"], everyMs: 40, forMs: 60 },
    network: { latencyMs: [0.1, 5], lossShare: 0.5 },
    workload: { keys: 20 },
    rate: 150,
    durationMs: 2000,
  },
  "raft-no-log-matching": {
    protocol: raftConfig({ ...FREQUENT_ELECTIONS, electionTimeoutMs: [30, 60] }),
    faults: { kinds: ["isolate one"], everyMs: 40, forMs: 60 },
    network: { latencyMs: [0.1, 5], lossShare: 0.3 },
    workload: { keys: 20 },
    durationMs: 2000,
  },
  // In a cluster of four, two leaders change the voters before the other side knows. Votes are
  // faster than entries.
  "raft-config-before-own-term": {
    protocol: raftConfig({
      ...FREQUENT_ELECTIONS,
      electionTimeoutMs: [40, 60],
      heartbeatMs: 12,
      replicationDelayMs: [0, 60],
    }),
    nodes: 4,
    changeEveryMs: 20,
    faults: { kinds: ["halves"], everyMs: 70 },
    network: { latencyMs: [0.1, 2], lossShare: 0.05 },
    workload: { keys: 20 },
    rate: 250,
    timeoutMs: 600,
    durationMs: 2000,
  },
  "raft-config-not-logged": {
    protocol: raftConfig({ electionTimeoutMs: [40, 80], heartbeatMs: 15 }),
    nodes: 4,
    changeEveryMs: 30,
    faults: { kinds: ["halves", "kill", "kill"], everyMs: 60, forMs: 20 },
    network: { latencyMs: [0.1, 2], lossShare: 0.2 },
    rate: 500,
    durationMs: 2000,
  },
  // Followers write to disk long after they acknowledged, and the leader may restart last.
  "raft-ack-before-fsync": {
    protocol: raftConfig({ electionTimeoutMs: [40, 80], heartbeatMs: 15 }),
    faults: { kinds: ["kill all"], everyMs: 400, forMs: 150 },
    network: { latencyMs: [0.1, 1], diskMs: [1, 50] },
    workload: { keys: 1 },
    rate: 250,
    durationMs: 3000,
  },
  // A new leader can be elected long before the old one steps down.
  "raft-lease-unbounded": {
    protocol: raftConfig({ read: "lease", electionTimeoutMs: [50, 400], heartbeatMs: 20 }),
    jumpEveryMs: 12,
    faults: { kinds: ["isolate one"], everyMs: 200 },
    network: { latencyMs: [0.1, 1], lossShare: 0 },
    durationMs: 2000,
  },
  "raft-snapshot-drops-sessions": {
    protocol: raftConfig({ snapshotEvery: 2, electionTimeoutMs: [40, 80], heartbeatMs: 10 }),
    faults: {
      kinds: ["kill", "kill all", "kill between effects", "kill between effects"],
      everyMs: 40,
      forMs: 15,
    },
    network: { latencyMs: [0.1, 5], diskMs: [0.1, 2] },
    workload: { keys: 1 },
    rate: 500,
    timeoutMs: 1500,
  },
};

const leader = (settings: Partial<LeaderConfig>): LeaderConfig =>
  leaderConfig({ quorumTimeoutMs: 120, compactAfter: 20, ...settings });

/** Failover starts only after up to 600 ms without a heartbeat, so these simulations run longer. */
const FAILOVER_MS = 4000;
export const FAILOVER_FAULTS: readonly SimulatedFaultKind[] = [
  "kill",
  "kill between effects",
  "pause",
  "cut",
  "isolate",
  "isolate",
  "heal",
];

const ELECTIONS: ClusterSimulationConfig = {
  protocol: leader({ failover: "fenced", quorumTimeoutMs: 200 }),
  faults: { kinds: FAILOVER_FAULTS },
  durationMs: FAILOVER_MS,
};
/** Two candidates in the same term, and a voter that restarts between their requests. */
const RIVALS: ClusterSimulationConfig = {
  ...ELECTIONS,
  faults: { kinds: ["failing bridge", "promote", "promote"], everyMs: 60, forMs: 150 },
  network: { latencyMs: [0.1, 5], lossShare: 0 },
  durationMs: 2000,
};
/** A fixed leader; no follower has to acknowledge. */
const FIXED_LEADER: ClusterSimulationConfig = { protocol: leader({ writeQuorum: 0 }) };

const LEADER: {
  readonly [bug in Extract<AnyBugName, `leader-${string}`>]: ClusterSimulationConfig;
} = {
  // For a while, both leaders are reachable and receive requests.
  "leader-no-fencing": { ...ELECTIONS, faults: { kinds: ["isolate one"], everyMs: 600 } },
  "leader-no-read-index": ELECTIONS,
  "leader-ack-before-quorum": ELECTIONS,
  "leader-no-election-restriction": ELECTIONS,
  "leader-vote-not-durable": RIVALS,
  "leader-compaction-loses-vote": {
    ...RIVALS,
    protocol: leader({ failover: "fenced", quorumTimeoutMs: 200, compactAfter: 1 }),
  },
  "leader-snapshot-loses-last": { ...ELECTIONS, workload: { keys: 20 } },
  // The leader is killed before it has written what it acknowledged.
  "leader-ack-before-fsync": { ...FIXED_LEADER, network: { diskMs: [5, 30] } },
  "leader-cas-not-atomic": FIXED_LEADER,
  "leader-no-version-check": { ...FIXED_LEADER, workload: { keys: 20 } },
  "leader-restart-no-resend": { ...FIXED_LEADER, workload: { keys: 20 } },
  "leader-compaction-loses-last-key": FIXED_LEADER,
};

/** Three replicas of each key on five nodes. */
const quorum = (settings: Partial<QuorumConfig>): QuorumConfig =>
  quorumConfig({ quorumTimeoutMs: 120, replicas: 3, ...settings });

const MIX = { read: 0.5, write: 0.5, cas: 0 } as const;
const HINTS = quorum({ readRepair: false, sloppyQuorum: true, hintedHandoffMs: 50 });
/** Hints of a node are lost when it is killed between a write and its sync. */
export const WITHOUT_KILLS = { kinds: ["pause", "cut", "isolate", "heal"] } as const;
/**
 * Keys are soon replaced, many of them after a delete. A deleted value that comes back is not
 * overwritten.
 */
export const DELETES = {
  nodes: 5,
  workload: { keys: 3, mix: { read: 0.4, write: 0.6, cas: 0 }, deleteRate: 0.4, opsPerKey: 20 },
} as const;

const MANY_CAS = workloads.register({
  keys: 2,
  values: 3,
  mix: { read: 0.1, write: 0.4, cas: 0.5 },
});
/** These operations end before the load does. After that, the clients would no longer be paced. */
const FEW_OPERATIONS: Workload = {
  ...MANY_CAS,
  generator: (parameters) => limit(30, MANY_CAS.generator!(parameters)),
};

const QUORUM: { readonly [bug in AnyBugName]?: ClusterSimulationConfig } = {
  "quorum-ack-before-fsync": {
    protocol: quorum({}),
    nodes: 5,
    workload: { keys: 3, mix: MIX },
    faults: { kinds: ["kill", "kill between effects"], everyMs: 60 },
    network: { diskMs: [5, 30] },
  },
  "quorum-ack-before-quorum": { protocol: quorum({}), nodes: 5, workload: { mix: MIX } },
  // A compare-and-set of this mode is not atomic, so no two operations may overlap, and none may
  // time out. A write reaches the other replicas only after the next operations.
  "quorum-cas-stale-read": {
    protocol: quorum({
      readRepair: false,
      readQuorum: 3,
      writeQuorum: 1,
      replicationDelayMs: [300, 500],
    }),
    nodes: 5,
    workload: FEW_OPERATIONS,
    clients: 5,
    rate: 10,
    durationMs: 4000,
    faults: "none",
  },
  "quorum-hint-overwrites": {
    protocol: HINTS,
    nodes: 5,
    workload: { keys: 6, mix: MIX },
    faults: WITHOUT_KILLS,
  },
  "quorum-hint-deleted-before-ack": {
    protocol: HINTS,
    nodes: 5,
    workload: { keys: 6, mix: MIX },
    faults: WITHOUT_KILLS,
  },
  "quorum-write-forwarded-twice": {
    protocol: quorum({}),
    nodes: 5,
    workload: { mix: MIX },
    clients: 8,
    faults: { kinds: ["pause"], everyMs: 150 },
  },
  "quorum-dot-reused": {
    ...DELETES,
    protocol: quorum({ versioning: "vector-clock", antiEntropyMs: 50, tombstoneGcMs: 20 }),
  },
  "quorum-tombstone-collected-early": {
    ...DELETES,
    protocol: quorum({ versioning: "vector-clock", antiEntropyMs: 50, tombstoneGcMs: 2000 }),
  },
  "quorum-transfer-dropped-before-ack": {
    protocol: quorum({ readRepair: false }),
    nodes: 5,
    workload: { keys: 12, mix: { read: 0.85, write: 0.15, cas: 0 } },
    faults: "none",
    network: { lossShare: 0.3 },
    prepare: replaceNodes,
  },
};

/** One node after the other leaves the ring and joins it again. */
function replaceNodes(simulation: Simulation): void {
  for (const [i, node] of ["n2", "n3", "n4", "n5"].entries()) {
    const change = (op: "add" | "remove"): void =>
      simulation.request("n1", { op: "voters", change: op, node }, () => undefined);
    simulation.after(100 + 300 * i, () => change("remove"));
    simulation.after(250 + 300 * i, () => change("add"));
  }
}

const SIMULATIONS: { readonly [bug in AnyBugName]?: ClusterSimulationConfig } = {
  ...RAFT,
  ...LEADER,
  ...QUORUM,
};

/** Returns undefined if the cluster from the bug's flags and the default faults are enough. */
export const findBugSimulation = (bug: AnyBugName): ClusterSimulationConfig | undefined =>
  SIMULATIONS[bug];
