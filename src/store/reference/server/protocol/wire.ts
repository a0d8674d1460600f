/**
 * The protocol between clients and replicas: one JSON value per line over TCP, pipelined by `id`.
 *
 * This file also has the configuration that a replica is started with, because the harness and the
 * replica program both import it.
 */

import type { Json } from "../../../../../checker/base/json.js";
import type { DoneMicroOp, MicroOp } from "../../../../../checker/base/micro-op.js";
import type { BugName } from "./planted-bugs.js";

export type { DoneMicroOp, Json, MicroOp };
export type NodeName = string;

export type Request =
  | ({ readonly op: "read"; readonly key: string } & Quorums)
  /**
   * `context`: the context that a read of this key returned; null for a blind write. `delete`: the
   * value is null, and later reads find the key as if it had never been written.
   */
  | ({
      readonly op: "write";
      readonly key: string;
      readonly value: Json;
      readonly context?: Json;
      readonly delete?: true;
    } & Quorums &
      Retried)
  | ({
      readonly op: "cas";
      readonly key: string;
      readonly from: Json;
      readonly to: Json;
    } & Quorums &
      Retried)
  /** Atomic, executed by the leader. `LeaderConfig.isolation` sets the isolation level. */
  | ({ readonly op: "txn"; readonly ops: readonly MicroOp[] } & Retried)
  /** Adds or removes one node. raft: as a voter. quorum: on the ring, if there is one. */
  | { readonly op: "voters"; readonly change: "add" | "remove"; readonly node: NodeName }
  /**
   * The state of this replica alone. `versions`: also the version of each value (gossip, quorum and
   * leader mode).
   */
  | { readonly op: "dump"; readonly versions?: true }
  | { readonly op: "health" };

/**
 * Requests to the node itself, in every mode.
 *
 * - promote: become the leader, if leaders can change (`LeaderConfig.failover`).
 * - delay: delay every reply and message by `ms` from now on. 0 turns the delay off.
 */
export type NodeRequest =
  { readonly op: "promote" } | { readonly op: "delay"; readonly ms: number };

/** Identifies a request, so that a retry is not executed twice (raft; ignored by other modes). */
type Retried = { readonly session?: Session };

export type Session = {
  /** A name that is unique to the client. */
  readonly client: string;
  /** Grows with every request of the client. A retry repeats it. */
  readonly seq: number;
};

/**
 * Quorum sizes for a single request in quorum mode (ignored by other modes); absent: those of the
 * configuration.
 */
export type Quorums = {
  /** The number of replicas of the key. */
  readonly n?: number;
  /** How many replicas must answer a read. */
  readonly r?: number;
  /** How many replicas must store a write. */
  readonly w?: number;
};

/** A key that was never written reads as null. */
export type Reply =
  | {
      readonly ok: true;
      /**
       * For a read, the value (of several siblings, the winner). For a txn, `DoneMicroOp[]`. For a
       * dump, the sibling values of each key. For health, anything.
       */
      readonly value: Json;
      /** All siblings that a read found, if there is more than one. */
      readonly siblings?: readonly Json[];
      readonly context?: Json;
      /** The version of each sibling of each key, as text, if a dump asked for versions. */
      readonly versions?: { readonly [key: string]: readonly string[] };
    }
  | {
      readonly ok: false;
      readonly error: ReplicaError;
      readonly message: string;
      readonly leader?: NodeName;
    };

/**
 * Why a request did not succeed. After every error but `partial`, it has had no effect.
 *
 * - mismatch: a cas or txn found another value than expected.
 * - conflict: a txn was aborted because of a concurrent one.
 * - partial: the write is stored on some replicas but not on a quorum, so its outcome is unknown.
 * - no-quorum: a read, or the read of a cas, got too few answers.
 */
export type ReplicaError =
  "not-leader" | "mismatch" | "conflict" | "partial" | "no-quorum" | "bad-request" | "unsupported";

export type ReplyLine = { readonly id: number } & Reply;
/** The first line on a connection between peers. All later lines are protocol messages. */
export type PeerHello = { readonly peer: NodeName };

/** Address of a peer, as part of the `NodeConfig`. */
interface Peer {
  readonly name: NodeName;
  readonly host: string;
  readonly port: number;
  /** A Unix socket of the same node, preferred over the port. */
  readonly path?: string;
}

/**
 * The only argument of the replica program, as JSON. Port 0 means any free port; the ready line
 * contains the actual one.
 */
export interface NodeConfig {
  readonly name: NodeName;
  readonly host: string;
  readonly port: number;
  readonly httpPort: number;
  readonly dataDir: string;
  /** Where to connect to each peer (a link, if the harness put one in between). */
  readonly peers: readonly Peer[];
  readonly fsync: boolean;
  readonly seed: number;
  readonly protocol: ProtocolConfig;
  /**
   * How often this node was started before, so that it can detect an emptied disk. Absent: not
   * counted.
   */
  readonly previousStarts?: number;
  /** Name of a planted bug, see `planted-bugs.ts`; absent: none. */
  readonly bug?: BugName;
  /** File with emulated clock and disk faults, see `hardware.ts`; absent: none. */
  readonly hardwareFile?: string;
  /** Whether to listen also on a Unix socket with a random name in Linux's abstract namespace. */
  readonly unixSocket?: boolean;
}

export type ProtocolConfig =
  LeaderConfig | QuorumConfig | GossipConfig | SequencerConfig | AbdConfig | RaftConfig;

export interface LeaderConfig {
  readonly mode: "leader";
  readonly leader: NodeName;
  /** Number of followers that must acknowledge a write: 0 (asynchronous) to all. */
  readonly writeQuorum: number;
  /** Who answers reads. With "any", every node answers reads and read-only transactions alone. */
  readonly readFrom: "leader" | "any" | "quorum";
  /**
   * Replicas, including the asked one, that must answer a read if `readFrom` is "quorum". All are
   * asked.
   */
  readonly readQuorum: number;
  /** Bounds of the injected replication delay, uniform, ms; null for none. */
  readonly replicationDelayMs: readonly [number, number] | null;
  /** Timeout of a read or write that waits for its quorum. */
  readonly quorumTimeoutMs: number;
  /** The isolation level of transactions; absent: serializable. */
  readonly isolation?: Isolation;
  /**
   * What happens when the leader fails. If absent, nothing does: the leader is fixed.
   *
   * - manual: `promote` makes a node the leader if a majority votes for it.
   * - fenced: like manual, and also automatic.
   * - naive: a node that hears no leader takes over without a vote. Known to be unsafe.
   */
  readonly failover?: Failover;
  /** Log entries, in addition to a few per key, before the log is compacted; absent: 4096. */
  readonly compactAfter?: number;
  /** Delay between two operations of a transaction, uniform, ms; absent: 0.2 to 2. */
  readonly txnStepDelayMs?: readonly [number, number];
}

export type Failover = "manual" | "naive" | "fenced";

export type Isolation =
  "serializable" | "repeatable-read" | "snapshot-isolation" | "read-committed" | "read-uncommitted";

export interface QuorumConfig {
  readonly mode: "quorum";
  readonly readQuorum: number;
  readonly writeQuorum: number;
  /** last-write-wins by (timestamp, node), or vector clocks with siblings. */
  readonly versioning: "lww" | "vector-clock";
  readonly readRepair: boolean;
  readonly replicationDelayMs: readonly [number, number] | null;
  readonly quorumTimeoutMs: number;
  /**
   * N, the replicas of each key, placed by consistent hashing; absent: every node holds every key.
   */
  readonly replicas?: number;
  /** Positions of each node on the ring; absent: 16. */
  readonly virtualNodes?: number;
  /**
   * How siblings are resolved: by the client that reads them (absent), by the latest clock, or by
   * merging.
   */
  readonly siblings?: "lww" | "merge";
  /** The next nodes on the ring stand in for replicas that are down, and count for the quorum. */
  readonly sloppyQuorum?: true;
  /** Interval of hint deliveries to replicas that were down, ms; absent: no hinted handoff. */
  readonly hintedHandoffMs?: number;
  /**
   * Interval at which a replica compares its keys with a peer's by Merkle trees, ms; absent: never.
   */
  readonly antiEntropyMs?: number;
  /** Interval of gossip about which nodes are up, ms; absent: no gossip. */
  readonly membershipMs?: number;
  /** If false, a delete removes the key and leaves no tombstone. Known to be unsafe. */
  readonly tombstones?: false;
  /** Minimum age at which a tombstone is collected, ms; absent: never. */
  readonly tombstoneGcMs?: number;
  /**
   * If false, tombstones are collected at the age of `tombstoneGcMs` without asking whether another
   * node still holds a deleted value.
   */
  readonly tombstoneConfirm?: false;
  /** Maximum entries of a version vector; the oldest are dropped. Absent: unlimited. */
  readonly versionsMax?: number;
}

/** Every node accepts writes and propagates them to the others. */
export interface GossipConfig {
  readonly mode: "gossip";
  /** strong: a write succeeds when all replicas have it. eventual: immediately. */
  readonly propagation: "strong" | "eventual";
  /**
   * none: the update that arrives last wins. counter: per key and replica. timestamp: last write
   * wins.
   */
  readonly versioning: "none" | "counter" | "timestamp" | "vector-clock";
  /** Interval at which a replica compares all of its keys with a peer's, ms; null: never. */
  readonly antiEntropyMs: number | null;
  readonly replicationDelayMs: readonly [number, number] | null;
  readonly quorumTimeoutMs: number;
}

/**
 * One node, the sequencer, assigns every write a position in a total order that all replicas apply.
 */
export interface SequencerConfig {
  readonly mode: "sequencer";
  readonly sequencer: NodeName;
  /**
   * linearizable: a read asks the sequencer for the latest position and waits for it. eventual: it
   * asks `readQuorum` replicas.
   */
  readonly consistency: "linearizable" | "eventual";
  /** Replicas, including the sequencer, that must store a write before it succeeds. */
  readonly writeQuorum: number;
  /**
   * eventual: replicas, including the asked one, that must answer a read. The newest value is
   * returned.
   */
  readonly readQuorum: number;
  readonly replicationDelayMs: readonly [number, number] | null;
  readonly quorumTimeoutMs: number;
}

export interface AbdConfig {
  readonly mode: "abd";
  readonly replicationDelayMs: readonly [number, number] | null;
  readonly quorumTimeoutMs: number;
}

export interface RaftConfig {
  readonly mode: "raft";
  /** Bounds of the random time after which a node that hears no leader becomes a candidate, ms. */
  readonly electionTimeoutMs: readonly [number, number];
  readonly heartbeatMs: number;
  /** A candidate first asks whether it could win. Nodes that hear a leader refuse. */
  readonly preVote: boolean;
  /**
   * index: every read is confirmed by a majority. lease: reads are local while the leader's lease
   * lasts.
   */
  readonly read: "index" | "lease";
  /**
   * Maximum relative error of a clock's speed (0.1: 10 %); null: leases use the wall clock without a
   * safety margin.
   */
  readonly leaseClockBound: number | null;
  /** Committed entries between two snapshots. */
  readonly snapshotEvery: number;
  /** The initial voters; the other nodes are learners. Absent: all nodes. */
  readonly voters?: readonly NodeName[];
  readonly replicationDelayMs: readonly [number, number] | null;
  readonly quorumTimeoutMs: number;
}

/**
 * The only line that a replica prints on stdout, once it accepts requests. Its log goes to stderr
 * as JSON (pino).
 */
export interface ReadyLine {
  readonly ready: true;
  readonly name: NodeName;
  readonly port: number;
  readonly httpPort: number;
  readonly pid: number;
  /** The path of the node's Unix socket, if the node listens on one. */
  readonly path?: string;
}
