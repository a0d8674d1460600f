/** The configuration of a test run, as plain data. `config.json` contains exactly this, and suffices to repeat the run. */

import type { ExternalHardware } from "../cluster/fault-support.js";
import { CLAIM_NAMES, type ClaimName } from "../../checker/judge.js";
import type { FaultKind, TimedFault } from "../../nemesis/fault.js";
import type { PartitionShape } from "../../nemesis/schedule/grudge.js";
import type { FaultParams } from "../../nemesis/schedule/field.js";
import type { ScheduleOptions } from "../../nemesis/schedule/schedule-options.js";
import type { NodeAction } from "../definition/database.js";
import type { DatacenterConfig } from "./datacenters.js";
import type { NetworkKind } from "../core/network.js";
import type { Isolation, ProtocolConfig } from "../replica/protocol/wire.js";
import type { WorkloadConfig } from "../workload/workload.js";

export { CLAIM_NAMES, type ClaimName, type WorkloadConfig };

export const ISOLATIONS = [
  "serializable",
  "snapshot",
  "read-committed",
  "read-uncommitted",
] as const satisfies readonly Isolation[];

/** Stands for the protocol of an external database, which kvtest does not know. */
export interface ExternalProtocol {
  readonly mode: "external";
  /** Name of the database. */
  readonly database: string;
  /** Whether kvtest contains the definition of the database, so that the run can be repeated without other files. */
  readonly isBuiltIn?: true;
  /** The settings of its definition, with the default values. Absent: it has none. */
  readonly settings?: { readonly [name: string]: string };
  /** The container image with its programs, and the image's ID. Absent: they were installed. */
  readonly image?: string;
  readonly imageId?: string;
  /** The cluster was running already, and these actions on its nodes were possible. Absent: kvtest started it. */
  readonly attached?: readonly NodeAction[];
  /** Whether it reports its leader, so that faults can target it. */
  readonly hasLeader?: true;
  readonly hasMembership?: true;
  /** Whether its definition has maintenance to run. */
  readonly hasMaintenance?: true;
  /** How clock faults and disk errors can be injected into its nodes. Absent: they cannot. */
  readonly hardware?: ExternalHardware;
}

/** What reports say about the database of a run, so that they need not know any database. */
export interface DatabaseInfo {
  readonly name: string;
  /** Null: not known. */
  readonly version: string | null;
  /** In words, or as `name=value`. */
  readonly settings: readonly string[];
  /** What the report shows of the logs of the nodes: lines that report a failure, the last lines, or nothing. */
  readonly logs: "failures" | "end" | "none";
  /** Whether its client is part of kvtest, and so not suspected of reporting wrong outcomes. */
  readonly hasOwnClient: boolean;
  /** Precedes every key of the history in the database. Absent: nothing does. */
  readonly keyPrefix?: string;
  /** Settings that permit violations of linearizability. Absent: none are known. */
  readonly weakSettings?: readonly { readonly option: string; readonly reason: string }[];
  /** Whether a node answers reads from its own state. Absent: not known. */
  readonly readsLocally?: boolean;
  /** Whether a node answers only while it believes that it was elected. Absent: not known. */
  readonly onlyLeaderAnswers?: boolean;
}

/** What is tested: the part of a run's configuration that is known before it starts. */
export type TestConfig = Omit<RunConfig, "format" | "id" | "version" | "startedAt" | "command" | "suite" | "database">;

/** The content of `config.json`. */
export interface RunConfig {
  readonly format: 1;
  /** Name of the run directory. */
  readonly id: string;
  /** The version of kvtest that wrote it. */
  readonly version: string;
  /** ISO 8601, UTC. */
  readonly startedAt: string;
  readonly seed: number;
  readonly nodes: readonly string[];
  /** Absent: all nodes are in one data centre. */
  readonly datacenters?: DatacenterConfig;
  /** Absent: links; but namespaces for an external database if kvtest has a private network. The run records which. */
  readonly network?: NetworkKind;
  readonly database: DatabaseInfo;
  readonly protocol: ProtocolConfig | ExternalProtocol;
  /** Whether the reference store syncs every acknowledged write. Has no meaning for external databases. */
  readonly fsync: boolean;
  /** Whether the cluster is simulated on one thread, in virtual time. Absent: it consists of processes. */
  readonly simulated?: true;
  /** Name of the planted bug that all nodes have (see `kvtest run --bug`). */
  readonly bug?: string;
  readonly workload: WorkloadConfig;
  readonly concurrency: number;
  readonly timeLimitMs: number;
  /** The clients stop early when this many operations have succeeded. Absent: at the time limit. */
  readonly operations?: number;
  /** Operations per second of all clients together; null: each client sends its next operation after the previous reply. 0: none. */
  readonly rate: number | null;
  /** How long a client waits for a reply. */
  readonly timeoutMs: number;
  readonly nemesis: NemesisConfig;
  readonly claims: readonly ClaimName[];
  /** `converges` is claimed too if a node that serves no clients turns out to answer reads. */
  readonly convergesIfReadable?: true;
  /** The claims are the database's promises, and do not hold after these faults. Absent: they do, or the user chose them. */
  readonly unpromised?: readonly ("damage" | "wipe")[];
  /** Such as "p99 < 50ms" or "converges within 5s". Absent: none. */
  readonly limits?: readonly string[];
  /** Names of the user's checkers. Absent: none. */
  readonly checkers?: readonly string[];
  /** Settings of `kvtest maelstrom test` that no other run has. */
  readonly maelstrom?: MaelstromConfig;
  /** The command line that repeats this run, for people. No program parses it. */
  readonly command: string;
  /** Absent: the run belongs to no suite. */
  readonly suite?: SuiteTestReference;
}

export interface SuiteTestReference {
  /** Path of the suite as the user named it. */
  readonly file: string;
  /** Name of the test. */
  readonly test: string;
}

interface MaelstromConfig {
  /** The name that Maelstrom uses for the workload. */
  readonly workload: string;
  /** Mean latency of the simulated network, ms. */
  readonly latencyMs: number;
  readonly latencyDistribution: string;
  readonly topology: string;
  /** As the options of the same names; null: the default of the workload. */
  readonly keyCount: number | null;
  readonly maxTxnLength: number;
  readonly maxWritesPerKey: number;
  readonly consistencyModels: readonly string[];
  /** The minimum share of successful operations, 0..1; null: any. */
  readonly availability: number | null;
}

export interface NemesisConfig {
  readonly faults: readonly FaultKind[];
  /** Names of the user's faults: those that are drawn, or all that a script may name. Absent: none. */
  readonly custom?: readonly string[];
  /** The shapes that `partition` draws from. */
  readonly partitions: readonly PartitionShape[];
  /** Mean time between the starts of two faults of the same kind, ms. */
  readonly intervalMs: number;
  /** The shortest and the longest fault, ms. Absent: about half of the interval. */
  readonly lengthMs?: readonly [number, number];
  /** How faults are distributed over time. Absent: each kind at its own random intervals. */
  readonly timing?: NonNullable<ScheduleOptions["timing"]>;
  readonly target?: NonNullable<ScheduleOptions["target"]>;
  readonly after?: NonNullable<ScheduleOptions["after"]>;
  /** Restricts partitions between data centres to these two. */
  readonly between?: readonly [string, string];
  /** Severity of the faults, where it differs from the defaults. */
  readonly params?: FaultParams;
  /** A pass needs an effect of some kind of fault. Absent: of each kind. */
  readonly allowIdleKinds?: true;
  /** The file that the schedule was read from. `faults` then lists the kinds that it contains. */
  readonly script?: string;
}

/** The content of `faults.json`. */
export interface FaultSchedule {
  readonly format: 1;
  readonly faults: readonly TimedFault[];
}
