/**
 * Describes an external database: how to start a node, how to detect that it is ready, and how clients read and write.
 * Each part is a function or a template in plain data, so that a YAML file can describe a database too.
 */

import type { Address, Endpoint } from "../core/endpoint.js";
import type { NetworkKind } from "../core/network.js";
import type { LaunchTemplate, NodeDefinition } from "./nodes.js";
import { type ClientWith, type DatabaseClient, fillTemplate } from "./database-client.js";
import { createHttpClient, type FindEndpoint } from "./http-client.js";
import type { HttpTemplate } from "./http-template.js";
import type { RequiredProgram } from "./installed-program.js";
import type { Probe } from "./probe.js";
import { type ClientProgram, createProgramClient } from "./program-client.js";

export type { ClientProgram, Probe };

export {
  type ChangeBatch,
  type LockOptions,
  type LogEntry,
  type WatchOptions,
  type OperationOptions,
  OWN_PREFIX,
  type DatabaseClient,
  DefiniteError,
  type DefiniteErrorName,
} from "./database-client.js";
export { fillTemplate };
export { applySteps, runSteps, type TransactionAccess } from "./run-steps.js";

/** The parameters of a node. */
export interface NodeSpec {
  /** n1, n2, ... */
  readonly name: string;
  /** 0 for n1, 1 for n2, ... */
  readonly index: number;
  readonly host: string;
  /** The node must listen on this port, also after a restart. */
  readonly port: number;
  /** Its further ports, by the names in `ports` of the definition. */
  readonly ports?: { readonly [name: string]: number };
  /** It has been ready before. */
  readonly isRestart?: boolean;
  /** The node's own directory. It exists before the first start and is kept across restarts. */
  readonly dataDir: string;
  /** Addresses of the other nodes as seen from this one. They are links, so that the nodes can be partitioned. */
  readonly peers: readonly (Address & Pick<NodeSpec, "name" | "ports">)[];
  /** The node joins a running cluster, to which `membership.add` has added it. `peers` are its other members. */
  readonly isJoining?: boolean;
}

/** How a node is started. Faults reach everything that runs for it, also daemons that it leaves behind. */
export interface LaunchCommand {
  readonly command: string;
  readonly args?: readonly string[];
  /** Added to the environment of kvtest. */
  readonly env?: { readonly [name: string]: string };
  /** Default: the directory of the suite file. */
  readonly cwd?: string;
}

/** A node is ready when it accepts a TCP connection, answers a GET with a status below 400, or the function returns true. */
export type ReadyCheck = "tcp" | { readonly http: string } | ((at: Address) => Promise<boolean>);

/**
 * Which hardware faults can be injected into a node, and how. Processes, links, a slow disk and the files of a stopped
 * node need no configuration. libfaketime and libfiu are loaded with LD_PRELOAD, so the program must be dynamically linked.
 */
export interface HardwareFaultConfig {
  /** Wall clock. Has no effect on programs that do not read the time through the C library, such as those in Go. */
  readonly clock?: "libfaketime";
  /** The clock as the node reads it. Without this, kvtest cannot confirm that a clock fault took effect. */
  readonly readClock?: Probe;
  /**
   * libfiu: calls fail as on a full, read-only or broken disk; `write` calls on sockets fail too. tmpfsMb: the data
   * directory is an in-memory file system of this size (in units of 2^20 bytes) that can be filled; requires namespaces
   * or root.
   */
  readonly disk?: "libfiu" | { readonly tmpfsMb: number };
  /** For libfiu: the number of disk calls that have failed so far. Default: the number of log lines that report such errors. */
  readonly diskHits?: Probe;
}

/**
 * What the documentation of a database promises. A run claims this by default. null: nothing. Default: registers
 * are linearizable, transactions strictly serializable, and no acknowledged write is lost.
 */
export interface Promises {
  /** Consistency model of reads, writes and compare-and-set of single keys, such as "linearizable" or "sequential". */
  readonly registers?: string | null;
  /** Isolation level of transactions, such as "strict-serializable" or "snapshot-isolation". */
  readonly transactions?: string | null;
  /** false: subscribers may miss changes, or receive them twice or out of order. */
  readonly watch?: boolean;
  /** false: a lock may get a second holder within a lease, or fencing tokens out of order. */
  readonly lock?: boolean;
  /** false: a log may lose, duplicate or reorder messages. */
  readonly log?: boolean;
  /** false: acknowledged writes may be lost after a fault, so a run with faults claims nothing. */
  readonly underFaults?: boolean;
}

/** Faults that a correct database need not survive. A campaign and `--nemesis all` use only those that its definition names. */
export const HAZARDS = ["power-failure", "file-damage", "disk-errors", "wipe", "clock", "corrupt"] as const;
export type Hazard = (typeof HAZARDS)[number];

/** What `kvtest campaign` may vary. Each run takes one value of a list; repeat a value to make it more frequent. */
export interface CampaignOffer {
  /** How long the cluster takes to replace a lost node, ms. Faults are drawn both shorter and longer. Default: 2000. */
  readonly failoverMs?: number;
  /** Numbers of nodes with which the promises hold, such as [3, 1, 3, 5]. Default: only that of `kvtest run`. */
  readonly nodes?: readonly number[];
  /** Values of settings that make rare paths common, such as { "snapshot-count": [10, 100000] }. */
  readonly set?: { readonly [setting: string]: readonly (string | number | boolean)[] };
  /** The promises hold under these too. "power-failure" loses what was not synced, on any number of nodes. */
  readonly withFaults?: readonly Hazard[];
  /** Kinds of faults that the database need not survive, or "kill-all": all nodes are down at once. */
  readonly withoutFaults?: readonly string[];
}

export type NamedAddress = Address & { readonly name: string };

export const NODE_ACTIONS = ["kill", "start", "pause", "resume"] as const;
export type NodeAction = (typeof NODE_ACTIONS)[number];

/** A cluster that is already running. */
export interface AttachConfig {
  /** `host:port` of each node: n1, n2, ... */
  readonly endpoints: readonly string[];
  /**
   * Shell commands for faults, such as { kill: "ssh {host} systemctl kill -s KILL etcd", start: "ssh {host} systemctl start
   * etcd" }. They may contain {name}, {host} and {port}. Pauses need a `ready` that sends a request, because a paused node
   * still accepts connections.
   */
  readonly commands?: { readonly [action in NodeAction]?: string };
}

/** Changes the members of the cluster through the database's own interface. `members`: the current ones. */
export interface Membership {
  /** The names of the members, as any of the nodes reports them. */
  readonly list: (nodes: readonly NamedAddress[]) => Promise<readonly string[]>;
  /** The node is stopped afterwards. */
  readonly remove: (node: NamedAddress, members: readonly NamedAddress[]) => Promise<void>;
  /** The node is started afterwards, without any data. */
  readonly add: (node: NamedAddress, members: readonly NamedAddress[]) => Promise<void>;
}

/** How to start a database and talk to it. `F`: the operations that its client has for a custom workload. */
export interface DatabaseDefinition<F extends string = never> {
  /** Shown in reports. */
  readonly name: string;
  /** How kvtest starts a node. Not needed with `attach` or `compose`. */
  readonly start?: LaunchTemplate | ((node: NodeSpec) => LaunchCommand);
  /** A Compose file, relative to the definition. Its services become `nodes`. `programs`: see `Container`. */
  readonly compose?: string | { readonly file: string; readonly programs?: "image" | "machine" };
  /** The nodes by name, with what differs between them. With `compose`: corrections. Default: n1, n2, ... */
  readonly nodes?: { readonly [name: string]: NodeDefinition };
  /** The port on which a node listens for clients, if it is fixed and does not come from {port}. */
  readonly port?: number;
  /** Names of further ports that each node gets, for {ports.NAME}. */
  readonly ports?: readonly string[];
  /** The defaults of settings for `--set`. A setting fills {NAME} in templates; if there is none, it is a variable of the nodes. */
  readonly settings?: { readonly [name: string]: string | number | boolean };
  /** Default "tcp". */
  readonly ready?: ReadyCheck;
  /** How long a node may take to become ready, ms. Default 15000. */
  readonly readyWithinMs?: number;
  /** Set either `client` (code, or a program in any language) or `http` (request templates). */
  readonly client?: ((at: Endpoint) => ClientWith<F>) | ClientProgram;
  readonly http?: HttpTemplate;
  /**
   * namespaces: the nodes need their own addresses, for example because all use the same ports; requires Linux. links: they
   * run in the network of this machine, for example because they need a service there. direct: the same without network
   * faults. Default: namespaces where they are possible, otherwise links.
   */
  readonly network?: NetworkKind;
  /**
   * Protects the machine from those who can reach the database. Under root, nodes run as an unprivileged user. On remote hosts,
   * a firewall admits only the nodes and clients to their port and to `ports`; without the right to add it, the run is
   * refused, unless the database `hasPassword`. Default: neither.
   */
  readonly closed?: { readonly ports?: readonly number[]; readonly hasPassword?: boolean };
  /** Default: only faults in the files of a stopped node. */
  readonly hardware?: HardwareFaultConfig;
  /** Returns the name of the current leader, so that faults can target it. A name: the leader is fixed. */
  readonly leader?: string | ((nodes: readonly NamedAddress[]) => Promise<string | null>);
  /** For the fault `remove`. It is retried until `list` shows the change. */
  readonly membership?: Membership;
  /** Test this running cluster instead of starting one. */
  readonly attach?: AttachConfig;
  /**
   * The nodes that clients connect to, for example a fixed primary. Each of them must serve clients at the end of a run.
   * "leader": only the current leader serves clients, and they follow it. Default: all.
   */
  readonly clientNodes?: readonly string[] | "leader";
  /**
   * The nodes that get the writes of all clients. "leader": those that accept writes at the time. Default: "leader" if
   * `clientNodes` is, else as the preflight finds, or else each client's own node.
   */
  readonly writeNodes?: readonly string[] | "leader";
  /** false: the requests of `http` are not tried out before a run. */
  readonly preflight?: boolean;
  /**
   * A node that exits by itself fails the run, unless the exit has one of these `codes` and a text like `log` in the last
   * lines of its output, for example because the node fences itself. It is started again after the faults.
   */
  readonly mayExit?: { readonly codes?: readonly number[]; readonly log?: string };
  /** Restart a node that exits, as a supervisor would. Without `mayExit`, every exit is then allowed. Default: false. */
  readonly restart?: boolean;
  /**
   * Whether the nodes have formed a cluster, for example whether all replicas follow a primary. Clients and faults begin when
   * it returns true; after the faults kvtest waits for it again. Default: as soon as every node is ready.
   */
  readonly formed?: (nodes: readonly NamedAddress[]) => Promise<boolean>;
  /** Called once, when the cluster has formed and before the first client, for example to create a table. */
  readonly prepare?: (nodes: readonly NamedAddress[]) => Promise<void>;
  /**
   * Removes the keys that begin with `prefix` from a running cluster, after a valid run, and what `prepare` created if no other
   * run uses it. Called for one node after the other until it does not throw. Default: the keys stay.
   */
  readonly cleanUp?: (node: NamedAddress, prefix: string) => Promise<void>;
  /**
   * Runs the database's own maintenance on a node, for the fault `maintenance`. Resolves to what the node reports; null: it had
   * nothing to do.
   */
  readonly maintain?: (node: NamedAddress) => Promise<string | null>;
  /** The workloads that `transact` supports, such as ["total-queue"]. Default: all. */
  readonly workloads?: readonly string[];
  readonly promises?: Promises;
  readonly campaign?: CampaignOffer;
  /** Take the programs from this container image, such as "postgres:17". */
  readonly image?: string;
  /** For the user: what kvtest guessed in the Compose file, and what it does not honour. Set by kvtest. */
  readonly notes?: readonly string[];
  /** Take the programs from this directory, before PATH. Set by `--db-bin`. */
  readonly bin?: string;
  /** Programs that `start` runs, which must be installed or in the image. Checked before anything starts. */
  readonly programs?: readonly RequiredProgram[];
  /**
   * Files and folders that the start command needs, relative to its working directory. They are copied to remote hosts.
   */
  readonly files?: readonly string[];
  /** npm packages that the client needs, if kvtest does not depend on them. Checked as well. */
  readonly packages?: readonly string[];
  /** Command that prints the version for the report. */
  readonly version?: readonly string[];
  /** Flags of `kvtest run` that suit this database, such as { nodes: "3" }. The command line has precedence. */
  readonly run?: { readonly [flag: string]: string };
}

/** A choice between values, the first of which is the default. */
interface DatabaseSetting {
  readonly values: readonly [string, ...string[]];
  /** What it changes, in a few words. */
  readonly about: string;
}

/**
 * A database whose definition is a function of settings, which `--set name=value` changes. Only listed values are accepted.
 */
export interface ConfigurableDatabase {
  readonly settings: { readonly [name: string]: DatabaseSetting };
  /** `settings` has a value for each setting. */
  readonly define: (settings: { readonly [name: string]: string }) => DatabaseDefinition;
}

/**
 * Returns its argument. It exists for type checking and completion in editors.
 *
 * @example
 * const database = defineDatabase({
 *   name: "my-store",
 *   start: { command: "./my-store", args: ["--port", "{port}", "--peers", "{peers}"] },
 *   http: { read: { path: "/kv/{key}" }, write: { path: "/kv/{key}" } },
 * });
 */
export function defineDatabase<F extends string = never>(definition: DatabaseDefinition<F>): DatabaseDefinition<F>;
export function defineDatabase(definition: ConfigurableDatabase): ConfigurableDatabase;
export function defineDatabase(definition: object): object {
  return definition;
}

/** `cwd`: default working directory of a client program. @throws when the definition has neither a client nor a template */
export function createDatabaseClient(
  { name, client, http }: DatabaseDefinition,
  at: Endpoint,
  cwd: string,
  findEndpoint?: FindEndpoint,
): DatabaseClient {
  if (typeof client === "function") return client(at);
  if (client !== undefined) return createProgramClient({ cwd, ...client }, at);
  if (http !== undefined) return createHttpClient(http, at, findEndpoint);
  throw new Error(`invalid database ${name}: expected client or http`);
}

function refuseToConnect(): never {
  throw new Error("a database client must not connect before its first operation");
}

/** Creates a client in code to see which methods it has. */
export function supportsOperation(database: DatabaseDefinition, method: string): boolean {
  if (database.client === undefined) return method !== "greet" && Object.hasOwn(database.http ?? {}, method);
  if (typeof database.client !== "function")
    return (database.client.operations ?? ["read", "write"]).some((one) => one === method);
  const client = database.client({ name: "n1", host: "127.0.0.1", port: 0, connect: refuseToConnect });
  const isSupported = typeof Reflect.get(client, method) === "function";
  client.close?.();
  return isSupported;
}

/** Whether the leader is the node that accepts a write, for lack of a `leader` that names it. */
export const isLeaderFoundByWrites = ({ http, attach, clientNodes, writeNodes }: DatabaseDefinition): boolean =>
  http !== undefined && attach === undefined && (writeNodes ?? clientNodes) === "leader";
