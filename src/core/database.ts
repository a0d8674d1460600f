/**
 * What kvtest needs from a database. The reference store, definitions and Maelstrom nodes all
 * implement this.
 */

import * as z from "zod";
import type { CheckName } from "../../checker/judge.js";
import type { DataCoverage, Failover, NodeExit, Service } from "../../checker/run/run-record.js";
import type { AbsentNodes } from "../../nemesis/absent-nodes.js";
import { FAULT_KINDS } from "../../nemesis/fault.js";
import type { FaultSupport, Target, UndoJournal } from "../../nemesis/index.js";
import type { Client, Completion, Exchange } from "./client.js";
import type { Parsed } from "./fields.js";
import type { Guarantees } from "./guarantees.js";
import type { HoldReply, HoldRequest } from "./hold.js";
import type { Log } from "./log.js";
import type { NetworkKind } from "./network.js";
import type { Measurements, RunObserver } from "./observer.js";
import type { Given } from "./option.js";
import type { TestCluster } from "./test-cluster.js";
import type { DatabaseInfo, TestSpec } from "./test-spec.js";
import type { FaultNeeds, Trial } from "./trial.js";
import type { TxnMapping, Workload } from "./workload/workload.js";

/**
 * A database that kvtest can test, before its settings are applied. Presets such as `etcd()` and
 * definitions are turned into this type.
 */
export interface Database {
  readonly name: string;
  /**
   * Validates the settings for this placement, and starts nothing. Adds what is wrong to
   * `problems`, and returns null if that leaves nothing to go on with.
   */
  configure(settings: Given, placement: Placement, problems: string[]): ConfiguredDatabase | null;
  /**
   * The clusters that a campaign draws from, given these settings. Without this method, a campaign
   * has only the default cluster.
   */
  listChoices?(settings: Given): readonly Choices[];
  /**
   * Whether the database passes any text in a setting on to its programs. By default it accepts
   * only the values that it declares.
   */
  readonly takesAnySetting?: boolean;
  /**
   * The settings that the database would pass on as variables although it does not know them.
   * Default: none.
   */
  listUndeclared?(settings: Given): readonly string[];
}

/** Where the nodes run. The database chooses whatever is absent. */
export interface Placement {
  readonly nodes?: readonly string[];
  readonly network?: NetworkKind;
  readonly simulated?: boolean;
  /** The directory or the container image with the programs of the database. */
  readonly bin?: string;
  readonly image?: string;
  /** The addresses of a cluster that runs already. */
  readonly endpoints?: readonly string[];
  /** The commands that act on the nodes at `endpoints`. */
  readonly nodeCommands?: Given;
}

/** A database with its settings applied: what it can do, what it promises, and how it starts. */
export interface ConfiguredDatabase {
  readonly info: DatabaseInfo;
  readonly nodes: readonly string[];
  /** If absent, the network is namespaces where they are possible, and otherwise proxies. */
  readonly network?: NetworkKind;
  readonly support: DatabaseSupport;
  readonly promises: Promised;
  /** Options of a test that suit the database, such as `{ rate: 200 }`. */
  readonly defaults: Given;
  /** The database's own workloads, which replace those of kvtest. */
  readonly workloads?: { readonly [name: string]: Workload };
  /** Which faults the database must survive, and how quickly it reacts. */
  readonly tolerance: Tolerance;
  /**
   * Writes the schedule of a test that names no trials, in place of the standard plan. Such a
   * database need not use its links, so the faults of its tests need no effect.
   */
  writeSchedule?(test: TestSpec): Trial;
  /**
   * Whether one process can run several clusters. Their clients then share a network, in which a
   * name such as n1 or a fixed port of 127.0.0.1 may lead to another cluster. Default: no.
   */
  readonly canShareProcess?: boolean;
  /** Regular expressions for the lines of a log that fail the run. Default: none. */
  readonly failOnLog?: readonly string[];
  /** What the settings of the database rule out, even under these kinds of faults. */
  guarantees(faults: readonly string[]): Guarantees;
  /** The reasons why this database cannot run the test, besides those that `support` shows. */
  findProblems?(test: TestSpec): readonly string[];
  /**
   * Finds the programs of the database. `say` is called before anything that can take long.
   * @throws UsageError with what is missing
   */
  prepare?(say: (text: string) => void): Promise<PreparedPrograms>;
  /**
   * The files of the database's programs, so that results can be tied to them. A database whose
   * programs are part of kvtest lacks this method.
   */
  listFiles?(): readonly string[];
  /**
   * Resolves when all nodes are ready. If that fails, nothing is left running.
   * @throws NodeStartError
   */
  start(context: StartContext): Promise<StartedDatabase>;
  /**
   * For a database whose clients put `StartContext.keyPrefix` before every key. Called after a
   * valid run. Resolves with a warning if the keys stay, or null.
   */
  removeKeys?(prefix: string): Promise<string | null>;
  /** Whether the files of the nodes are deleted after a run that found nothing. Default: no. */
  readonly discardsData?: boolean;
}

export interface PreparedPrograms {
  readonly info: Pick<DatabaseInfo, "version" | "imageId">;
  /** The environment in which another process of kvtest finds the same programs. */
  readonly env: { readonly [name: string]: string };
}

/** What a database can do, as plain data. */
export interface DatabaseSupport {
  /** The methods of its client, such as read, write, cas, transact and dump. */
  readonly operations: readonly string[];
  /** Whether its transactions can scan and delete. Default: false. */
  readonly scans?: boolean;
  /** Why the client lacks an operation, for the operations that other settings would provide. */
  readonly lacks?: { readonly [operation: string]: string };
  /** The workloads that `transact` supports. Absent: all. */
  readonly transactions?: readonly string[];
  /**
   * Whether `transact` consists of the requests `append` and `readList`. A transaction then has one
   * step, and a dump need not show the lists. Default: no.
   */
  readonly hasListRequests?: boolean;
  /**
   * Whether two compare-and-set operations can succeed from the same value. They are then left out
   * by default.
   */
  readonly hasWeakCas?: boolean;
  /** Whether its clients can keep a request open after its timeout. Default: no. */
  readonly hasPatientClients?: boolean;
  readonly faults: FaultSupport;
  /** The actions and kinds of faults that a definition adds to the whole plan. Absent without one. */
  readonly offered?: readonly string[];
  /**
   * The node that always leads. It is absent if the database has no leader, or elects its leader.
   */
  readonly fixedLeader?: string;
  /**
   * Whether another node takes over from a leader that is lost. Default: unless there is a
   * `fixedLeader`.
   */
  readonly hasFailover?: boolean;
  /** The only router, if all clients depend on one, and it has several replicas to choose from. */
  readonly onlyRouter?: string;
  /** How many copies of a key a write can do without, if that is not a minority of all nodes. */
  readonly spareCopies?: number;
  /** Whether registers may get unusual keys and values. Default: no. */
  readonly hasEdgeCases?: boolean;
  /** The node that all requests of clients go to at first. Absent: clients use any node. */
  readonly hub?: string;
  /** Whether kvtest looks for the leader by writing keys, which a run must not do all the time. */
  readonly findsLeaderByWrites?: boolean;
  /**
   * Which nodes the clients use.
   * - all: every node.
   * - some: a fixed part of the nodes.
   * - leader: they follow the leader.
   * - unknown: they choose for themselves.
   */
  readonly clientNodes: "all" | "some" | "leader" | "unknown";
  /** The longest time for which the database delays replication on purpose, ms. */
  readonly delayMs?: number;
}

/** What a run expects by default. */
export interface Promised {
  /** The consistency model of registers, or null if the database promises no model. */
  readonly registers: string | null;
  /** The isolation level of transactions, or null if the database promises no level. */
  readonly transactions: string | null;
  /** Workloads such as watch, lock and log, whose checks the database need not pass. */
  readonly except?: readonly string[];
  /** Whether the promises hold under faults. If not, a run with faults expects nothing. */
  readonly underFaults: boolean;
  /** The replicas converge only under these kinds of faults. Absent: under all. */
  readonly convergesUnder?: readonly string[];
  /** The promises do not hold after these faults. */
  readonly unpromised?: TestSpec["unpromised"];
  /**
   * Expected in every run, together with the check of its workload. Only limits can be expected in
   * addition.
   */
  readonly always?: readonly CheckName[];
}

/**
 * Faults that a correct database need not survive. A campaign and `--nemesis all` use only the
 * hazards that the database lists in `survives`.
 */
export const HAZARDS = [
  "power-failure",
  "file-damage",
  "disk-errors",
  "wipe",
  "clock",
  "new-address",
] as const;
export type Hazard = (typeof HAZARDS)[number];

/** Where no failover is stated or measured, times are chosen as if it took this long. */
export const FAILOVER_MS = 2000;
/** This many writes are enough for most stores to take a snapshot and to drop the log before it. */
export const WRITES_UNTIL_SNAPSHOT = 1250;

/**
 * What a database says about its failover. Undefined if it says nothing, so it must be measured.
 *
 * A single router hides which replica leads. Named trials aim at the leader, so only the faults of a
 * search or a script can wait for a takeover behind it.
 */
export function findStatedFailover(
  { support, tolerance }: Pick<ConfiguredDatabase, "support" | "tolerance">,
  { search, script }: Pick<TestSpec["nemesis"], "search" | "script"> = {},
): Failover | undefined {
  const { fixedLeader, hasFailover = fixedLeader === undefined, onlyRouter } = support;
  const isRouted = onlyRouter !== undefined && (search === true || script !== undefined);
  if (!hasFailover && !isRouted && tolerance.failoverMs !== null) {
    return { state: "never", isImplied: true };
  }
  if (tolerance.failoverMs === null) return { state: "never" };
  return tolerance.failoverMs === undefined
    ? undefined
    : { state: "known", ms: tolerance.failoverMs };
}

/** The part of `Tolerance` that a definition states as it is. */
export const toleranceFields = {
  /**
   * Further faults that the database must survive: power-failure, file-damage, disk-errors, wipe,
   * clock, new-address. A power failure loses what was not synced, on any number of nodes. With
   * new-address, a node may restart with its name and its data at another address.
   */
  survives: z.array(z.enum(HAZARDS)).exactOptional(),
  /**
   * Kinds of faults that the database need not survive, "mixed-versions", or "kill-all": all nodes
   * are down at once.
   */
  withoutFaults: z
    .array(z.enum<string[]>([...FAULT_KINDS, "kill-all", "mixed-versions"]))
    .exactOptional(),
  /**
   * How many writes a node must miss so that it needs a snapshot to catch up. With at most 100, the
   * walks of every mix have such a step, and otherwise only those of `bulk`. Default: 1250.
   */
  writesUntilSnapshot: z.int().min(1).max(100_000).exactOptional(),
};

/** Which faults a cluster must survive, and how quickly it reacts. */
export interface Tolerance extends Parsed<typeof toleranceFields> {
  /**
   * How long the other nodes take to serve every key of a lost node, ms. Null: its keys stay blocked.
   * Default: runs measure it.
   */
  readonly failoverMs?: number | null;
  /** How long a connected majority may not serve during a partial fault, ms. Default: no promise. */
  readonly serviceWithinMs?: number;
  /** How long a node may take to become ready, ms, if the definition says so. */
  readonly readyWithinMs?: number;
  /**
   * How long an empty node takes to get its data again, ms, or "checked" if the system has
   * `checkRepair`. Default: only dumps show that.
   */
  readonly repair?: number | "checked";
}

/**
 * The values that a campaign draws from, by the name of an option or a setting in camel case, or
 * `set NAME` for a setting of a definition. Null: it is left out. A value that is repeated is more
 * frequent. The test matrix runs with the first of each list.
 */
export type Choices = { readonly [name: string]: readonly (string | null)[] };

interface ConnectedHost {
  readonly name: string;
  close(): Promise<void>;
}

export interface StartContext {
  readonly test: TestSpec;
  /** The run directory. */
  readonly dir: string;
  /**
   * Different for every run, so that runs on a database that outlives them do not see each other's
   * keys.
   */
  readonly keyPrefix: string;
  readonly journal: UndoJournal;
  /** Only what the faults of the plan need is set up. */
  readonly needs: FaultNeeds;
  /** The host of each node, if the network is "hosts". Only `cluster` can use them. */
  readonly hosts?: readonly ConnectedHost[];
  readonly recordMessages: boolean;
  /** Called for each request of a client. `operation` is the index of its invocation. */
  readonly onExchange?: (operation: number | undefined, exchange: Exchange) => void;
  readonly observer: RunObserver;
  /**
   * Writes to the log of the run that has the cluster at the moment. It is absent if there is no
   * log.
   */
  readonly log?: Log;
  /** When aborted, `start` skips the checks that remain. */
  readonly signal?: AbortSignal;
  /**
   * The edge cases to leave out, because an earlier cluster has failed with them.
   */
  readonly failedEdgeCases?: readonly string[];
  /** The edge cases to use without trying them first, because an earlier cluster has done so. */
  readonly intactEdgeCases?: readonly string[];
  /** How that cluster has returned them. */
  readonly replyForms?: Measurements["replyForms"];
  /**
   * Whether a first write may take as long to show as the promises allow. That needs other clusters, which
   * show whether the store or the definition is to blame for one that never does. Default: no.
   */
  readonly allowsLag?: boolean;
  /** Set by callers that run the smoke test of a definition themselves. */
  readonly skipsSmokeTest?: boolean;
  /** When aborted while the nodes start, they are stopped, and the start fails. Default: never. */
  readonly cancelStart?: AbortSignal;
}

export interface StartedDatabase {
  readonly cluster: TestCluster;
  readonly clients: ClusterClients;
  /** How long it took from the start of the first node until the cluster served, ms, if that is known. */
  readonly firstStartMs?: number;
  /** Nodes that have exited since they were ready. They belong into the history. */
  readonly exits?: readonly NodeExit[];
  /**
   * Which keys and values the database gets, for the history. If absent, the database gets the keys
   * and values exactly as the history has them.
   */
  readonly data?: DataCoverage;
  readonly replyForms?: Measurements["replyForms"];
}

/** How clients use a cluster. */
export interface ClusterClients {
  /** The nodes that client threads are assigned to, in turn. */
  readonly homes: readonly string[];
  /**
   * Which nodes must serve the clients.
   * - each: every home must serve its own.
   * - leader: only one does at a time.
   * - routed: the clients find the right node.
   * - unaddressed: the clients find the right node, and kvtest does not learn which it was.
   */
  readonly serving: "each" | "leader" | "routed" | "unaddressed";
  /**
   * Opens a client. `mapping` turns operations into transactions; if it is null, the client
   * executes them as they are. A client that faults can hit by itself has a `name`, such as
   * client:0.
   */
  readonly open: (home: string, mapping: TxnMapping | null, name?: string) => Client;
  /** The processes of the clients that have a name. If absent, the clients run inside kvtest. */
  readonly targets?: readonly Target[];
  /**
   * Like `open`, but the client sends everything to this node. Without this method, `open` already
   * behaves that way.
   */
  readonly openDirect?: ClusterClients["open"];
  /**
   * Like `openDirect`, but keys and values reach the database as they are given. Without this method,
   * they always do.
   */
  readonly openLiteral?: ClusterClients["open"];
  /** Sends a request of a person to its node. Without this method, a client of the test does that. */
  readonly sendByHand?: (request: HoldRequest) => Promise<HoldReply>;
  /**
   * Called when an outage begins, so that both sides of a partition keep their clients, and a node
   * that is silent is not taken for a leader. Returns the function to call before the outage ends.
   */
  readonly noteOutage?: (outage: AbsentNodes) => () => void;
  /** Nodes that must each accept writes. Default: one node is enough. */
  readonly writing?: readonly string[];
  /** Nodes whose answers to reads mean nothing, unless they are among the homes. Default: none. */
  readonly unreadable?: readonly string[];
  /**
   * Maps each node that has served the workload's reads in a smoke test to whether it fails for a
   * key that does not exist. The baseline does not ask these nodes again. Default: none.
   */
  readonly knownReaders?: ReadonlyMap<string, boolean>;
  /** What the nodes served in a smoke test during which they then stopped. Default: nothing. */
  readonly endedServices?: readonly Service[];
  /**
   * Reads the whole state of one node, as lists of concurrent values by key. Without this method,
   * keys can only be read one by one.
   */
  readonly dump?: (node: string) => Promise<Completion>;
  /** The number of nodes that hold each key; null: all. */
  readonly replicas: number | null;
  /** Closes the connections that belong to no client thread. */
  readonly close?: () => void;
}

/** How long replicas may differ by default. A store that repairs itself every 30 s gets two turns. */
export const REPAIR_MS = 60_000;
