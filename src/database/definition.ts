/**
 * Describes an external database: how to start a node, how to detect that it is ready, and how
 * clients read and write. Each part is a function or a template in plain data, so that a YAML file
 * can describe a database too.
 */

import type { EdgeCaseName } from "../../checker/edge-cases.js";
import type { ClusterDefinition, HardwareAccess, NodeAction } from "../cluster/launch.js";
import type { Tolerance } from "../core/database.js";
import type { Address, Endpoint } from "../core/endpoint.js";
import type { NetworkKind } from "../core/network.js";
import {
  type DurationText,
  type Options,
  type Preset,
  type Values,
  createPreset,
} from "../option.js";
import { ClientMistake } from "./client-mistakes.js";
import { type ClientWith, type DatabaseClient, fillTemplate } from "./database-client.js";
import { createTemplateClient, type FindEndpoint } from "./templates/template-client.js";
import { findTemplates, type TemplateFields } from "./templates/protocols.js";
import { type ClientFiles, OPERATIONS } from "./templates/template.js";
import type { TlsSettings } from "./tls.js";
import { decodeValues, WrittenValues } from "./written-values.js";
import type { Probe } from "./templates/probe.js";
import { type ClientProgram, createProgramClient, type ProgramContext } from "./program-client.js";

export type { ClientProgram, Probe, TlsSettings };

export {
  type ChangeBatch,
  type LockOptions,
  type LogEntry,
  type LossSignal,
  type WatchOptions,
  type OperationOptions,
  type DatabaseClient,
  DefiniteError,
  type DefiniteErrorName,
} from "./database-client.js";
export { fillTemplate };
export { applySteps, runSteps, type TransactionAccess } from "./run-steps.js";

/** Which hardware faults can be injected into a node, and how kvtest confirms their effect. */
export type HardwareFaultConfig = HardwareAccess<Probe>;

/**
 * What the documentation of a database promises. A run expects this by default. A model of null
 * promises nothing. Default: registers are linearizable, transactions strictly serializable, and no
 * acknowledged write is lost.
 */
export interface Promises {
  /**
   * Consistency model of reads, writes and compare-and-set of single keys, such as "linearizable"
   * or "sequential".
   */
  readonly registers?: string | null;
  /** Isolation level of transactions, such as "strict-serializable" or "snapshot-isolation". */
  readonly transactions?: string | null;
  /** If false, subscribers may miss changes, or receive them twice or out of order. */
  readonly watch?: boolean;
  /** If false, a lock may get a second holder within a lease, or fencing tokens out of order. */
  readonly lock?: boolean;
  /** If false, a job may be lost, or get a second worker within a lease. */
  readonly jobs?: boolean;
  /** If false, a log may lose, duplicate or reorder messages. */
  readonly log?: boolean;
  /** If false, a fault may lose acknowledged writes, so a run with faults expects nothing. */
  readonly underFaults?: boolean;
}

/**
 * What `kvtest campaign` may vary. Its test matrix runs with the first value of each list, and a
 * random run with any. Repeat a value to make it more frequent.
 */
interface CampaignOffer {
  /**
   * Numbers of nodes with which the promises hold, such as [3, 1, 3, 5]. Default: only that of
   * `kvtest run`.
   */
  readonly nodes?: readonly number[];
  /**
   * Values of settings that make rare paths common, such as fast timers or
   * { "snapshot-count": [10, 100000] }.
   */
  readonly set?: { readonly [setting: string]: readonly (string | number | boolean)[] };
}

export type NamedAddress = Address & { readonly name: string };

/** A cluster that is already running. */
export interface AttachConfig {
  /** `host:port` of each node: n1, n2, ... */
  readonly endpoints: readonly string[];
  /**
   * Shell commands for faults, such as { kill: "ssh {host} systemctl kill -s KILL etcd", start:
   * "ssh {host} systemctl start etcd" }. They may contain {name}, {host} and {port}. Pauses need a
   * `ready` that sends a request, because a paused node still accepts connections.
   */
  readonly commands?: { readonly [action in NodeAction]?: string };
}

/**
 * Changes the members of the cluster through the database's own interface. `remove` and `add` get
 * the current members.
 */
export interface Membership {
  /** The names of the members, as any of the nodes reports them. */
  readonly list: (nodes: readonly NamedAddress[]) => Promise<readonly string[]>;
  /** Removes the node from the cluster. kvtest stops it afterwards. */
  readonly remove: (node: NamedAddress, members: readonly NamedAddress[]) => Promise<void>;
  /** Adds the node to the cluster. kvtest starts it afterwards, without any data. */
  readonly add: (node: NamedAddress, members: readonly NamedAddress[]) => Promise<void>;
}

/**
 * How to start a database and talk to it. `F` names the operations that its client has for a custom
 * workload.
 */
export interface DatabaseDefinition<F extends string = never>
  extends Omit<Tolerance, "failoverMs">,
    ClusterDefinition,
    TemplateFields {
  /**
   * A Compose file, relative to the definition. Its services become `nodes`. `programs` says
   * whether their programs come from their images or from this machine.
   */
  readonly compose?: string | { readonly file: string; readonly programs?: "image" | "machine" };
  /** How long a node may take to become ready, such as 2m. Default: 15s, with Compose 45s. */
  readonly readyWithin?: DurationText;
  /**
   * Set either `client` (code, or a program in any language) or request templates: `http`, `grpc`,
   * `redis`, `tcp` or `shell`. `at` is the client's own node, and `nodes` are all.
   */
  readonly client?: ((at: Endpoint, nodes: readonly Endpoint[]) => ClientWith<F>) | ClientProgram;
  /**
   * Encrypts the requests of `http`, `grpc`, `redis` and `tcp`, such as { ca: certs/ca.pem }. It
   * also applies to `ready` and `afterStart` of the routers, or without routers of the replicas.
   */
  readonly tls?: TlsSettings;
  /**
   * Gives each endpoint of a `client` its `url`, so that a definition which replaces the client can
   * log in.
   */
  readonly url?: (at: Address) => string;
  /**
   * namespaces: the nodes need their own addresses, for example because all use the same ports;
   * requires Linux. proxies: they run in the network of this machine, for example because they need
   * a service there. direct: the same without network faults. Default: namespaces where they are
   * possible, otherwise proxies.
   */
  readonly network?: NetworkKind;
  /** Default: no clock faults. */
  readonly hardware?: HardwareFaultConfig;
  /**
   * Returns the name of the current leader, so that faults can target it. If the leader is fixed,
   * give its name instead of a function.
   */
  readonly leader?: string | ((nodes: readonly NamedAddress[]) => Promise<string | null>);
  /** Changes the members, for the fault `remove`. A change is retried until `list` shows it. */
  readonly membership?: Membership;
  /** Test this running cluster instead of starting one. */
  readonly attach?: AttachConfig;
  /**
   * The nodes that clients connect to, for example a fixed primary. Each of them must serve clients
   * at the end of a run. "leader": clients read and write only at the current leader, also if
   * followers answer reads. Default: all.
   */
  readonly clientNodes?: readonly string[] | "leader";
  /**
   * The nodes that get the writes of all clients. "leader": those that accept writes at the time.
   * Default: "leader" if `clientNodes` is, else as the smoke test finds, or else each client's own
   * node.
   */
  readonly writeNodes?: readonly string[] | "leader";
  /**
   * The number of nodes that hold each key, if not all do. It requires a dump. Nodes that hold a key
   * must agree on it, and fewer copies are a violation. Default: "all", but the smoke test asks for
   * the number if the dumps show that keys are spread over the nodes.
   */
  readonly copies?: number | "all";
  /**
   * Whether the client picks a node itself, as one that is given all addresses does. Results then
   * name no node, and the replicas are not compared. Default: true for a command without {host} and
   * {port}.
   */
  readonly clientChoosesNode?: boolean;
  /**
   * The unusual keys and values that register workloads send, such as ["large values"] or
   * { except: ["very long keys"] }. Default: all that the store accepts in the smoke test; none for
   * a `client` in code, or without a smoke test.
   */
  readonly edgeCases?: readonly EdgeCaseName[] | { readonly except: readonly EdgeCaseName[] };
  /** If false, the requests or the client are not tried out before a run. */
  readonly smokeTest?: boolean;
  /**
   * Whether the nodes have formed a cluster, for example whether all replicas follow a primary.
   * Clients and faults begin when it returns true; after the faults kvtest waits for it again.
   * Default: as soon as every node is ready.
   */
  readonly formed?: (nodes: readonly NamedAddress[]) => Promise<boolean>;
  /**
   * Called once, when the cluster has formed and before the first client, for example to create a
   * table.
   */
  readonly prepare?: (nodes: readonly NamedAddress[]) => Promise<void>;
  /**
   * Removes the keys that begin with `prefix` from a running cluster, after a valid run, and what
   * `prepare` created if no other run uses it. Called for one node after the other until it does
   * not throw. Default: the keys stay.
   */
  readonly cleanUp?: (node: NamedAddress, prefix: string) => Promise<void>;
  /**
   * Runs the database's own maintenance on a node, for the fault `maintenance`. Resolves to what
   * the node reports, or to null if it had nothing to do.
   */
  readonly maintain?: (node: NamedAddress) => Promise<string | null>;
  /** The workloads that `transact` supports, such as ["total-queue"]. Default: all. */
  readonly workloads?: readonly string[];
  /**
   * Whether `transact` has the steps `scan` and `delete`, for the workload `scan`. Default: false.
   */
  readonly scans?: boolean;
  readonly promises?: Promises;
  /**
   * How long the other nodes take to serve every key of a lost node, such as 2s. "never": its keys
   * stay blocked. `kvtest init` writes it down. Default: runs measure it.
   */
  readonly failover?: DurationText | "never";
  /** What `kvtest campaign` draws from, such as { nodes: [3, 5], set: { cache: [0, 100] } }. */
  readonly campaign?: CampaignOffer;
  /** Take the programs from this container image, such as "postgres:17". */
  readonly image?: string;
  /**
   * For the user: what kvtest guessed in the Compose file, and what it does not honour. Set by
   * kvtest.
   */
  readonly notes?: readonly string[];
  /**
   * Files and folders that the start command needs, relative to its working directory. They are
   * copied to remote hosts.
   */
  readonly files?: readonly string[];
  /**
   * Names of settings and variables whose values are hidden in results, besides those such as
   * PASSWORD and TOKEN.
   */
  readonly secrets?: readonly string[];
  /**
   * Regular expressions, such as ["panic:"]. A line in the log of a node that matches one fails the
   * run. Default: panics and failed assertions are reported, but do not change the verdict.
   */
  readonly failOnLog?: readonly string[];
  /** Command that prints the version for the report. */
  readonly version?: readonly string[];
  /**
   * Options of a test that suit this database, such as { nodes: 3 }. Those of the test have
   * precedence.
   */
  readonly run?: { readonly [option: string]: string | number | boolean };
}

/**
 * A definition that depends on settings, which `--set name=value` changes. Call it with settings to
 * get the definition.
 */
export type DatabasePreset<Shape extends Options = Options> = Preset<Shape, DatabaseDefinition>;

/**
 * Checks the types of a definition, and returns it. With `settings` (see `setting`) and `define`,
 * it returns a preset.
 *
 * @example
 * const database = defineDatabase({
 *   name: "my-store",
 *   start: { command: "./my-store", args: ["--port", "{port}", "--peers", "{peers}"] },
 *   http: { read: { path: "/kv/{key}" }, write: { path: "/kv/{key}" } },
 * });
 */
export function defineDatabase<F extends string = never>(
  definition: DatabaseDefinition<F>,
): DatabaseDefinition<F>;
export function defineDatabase<Shape extends Options>(preset: {
  readonly settings: Shape;
  readonly define: (settings: Values<Shape>) => DatabaseDefinition;
}): DatabasePreset<Shape>;
export function defineDatabase(
  given:
    | DatabaseDefinition
    | { readonly settings: Options; readonly define: DatabasePreset["create"] },
): object {
  return "define" in given ? createPreset(null, given.settings, given.define) : given;
}

interface ClientContext extends ClientFiles, Omit<ProgramContext, "nodes"> {
  /** The endpoints of all nodes. */
  readonly endpoints: readonly Endpoint[];
  readonly findEndpoint?: FindEndpoint;
}

/**
 * Creates a client of one node.
 * @throws when the definition has neither a client nor a template
 */
export function createDatabaseClient(
  definition: DatabaseDefinition,
  node: string,
  { endpoints, cwd, boundary, findEndpoint, ...ofProgram }: ClientContext,
): DatabaseClient {
  const { name, client, url, tls } = definition;
  const nodes =
    url === undefined
      ? endpoints
      : endpoints.map((endpoint) => ({ ...endpoint, url: url(endpoint) }));
  const at = nodes.find((endpoint) => endpoint.name === node)!;

  const templates = findTemplates(definition);
  if (templates !== null) {
    return createTemplateClient(templates, at, { cwd, boundary, nodes, tls, findEndpoint });
  }

  if (client === undefined) {
    throw new Error(`invalid database ${name}: expected a client or request templates`);
  }
  const created =
    typeof client === "function"
      ? client(at, nodes)
      : createProgramClient({ cwd, ...client }, at, { ...ofProgram, nodes, boundary });
  return decodeValues(WrittenValues.of(client), created);
}

/**
 * Whether the client consists only of kvtest's own code: request templates that need no library.
 */
export const hasOwnClient = (definition: DatabaseDefinition): boolean =>
  findTemplates(definition)?.protocol.packages.length === 0;

function refuseToConnect(): never {
  throw new Error("a database client must not connect before its first operation");
}

/** Lists the operations of a definition. A client in code is created to see its methods. */
export function listOperations(definition: DatabaseDefinition): readonly string[] {
  const { client } = definition;
  if (client === undefined) {
    return OPERATIONS.filter((f) => findTemplates(definition)?.requests[f] !== undefined);
  }
  if (typeof client !== "function") return client.operations ?? ["read", "write"];

  const address = { name: "n1", host: "127.0.0.1", port: 0, connect: refuseToConnect };
  const at = { ...address, url: definition.url?.(address) };
  const created = client(at, [at]);
  if (created instanceof Promise) {
    throw new ClientMistake(
      "client returned a promise (expected an object with methods; it may have an async connect)",
    );
  }
  if (typeof created !== "object" || created === null) {
    throw new ClientMistake(
      `client returned ${String(created)} (expected an object with methods, as in (at) => ({ ... }))`,
    );
  }

  // The methods of a class are on its prototypes.
  const names: string[] = [];
  let part: object | null = created;
  while (part !== null && part !== Object.prototype) {
    names.push(...Object.getOwnPropertyNames(part));
    part = Object.getPrototypeOf(part);
  }
  const methods = names.filter((name) => typeof Reflect.get(created, name) === "function");
  created.close?.();
  return methods;
}

/** Whether the leader is the node that accepts a write, for lack of a `leader` that names it. */
export const isLeaderFoundByWrites = ({
  client,
  attach,
  clientNodes,
  writeNodes,
}: DatabaseDefinition): boolean =>
  client === undefined && attach === undefined && (writeNodes ?? clientNodes) === "leader";
