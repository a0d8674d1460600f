/** The fields of the definition of a database: what they mean, their types and their validation. */

import * as z from "zod";
import { parseConsistencyName } from "../../../checker/consistency/models.js";
import { EDGE_CASE_NAMES } from "../../../checker/edge-cases.js";
import { levelNamed, levelProblems } from "../../../checker/isolation/levels.js";
import {
  type ClusterDefinition,
  clusterFields,
  commonToNodes,
  hardware,
  NODE_ACTIONS,
  programSource,
  settingValue,
} from "../../cluster/launch.js";
import { toleranceFields } from "../../core/database.js";
import type { Address, Endpoint } from "../../core/endpoint.js";
import { code, explainUnknownField, type Parsed } from "../../core/fields.js";
import { NETWORKS } from "../../core/network.js";
import {
  type DescribeField,
  type Duration,
  describeByPath,
  toMilliseconds,
} from "../../core/option.js";
import { NODES_MAX, type ParseResult } from "../../core/test-spec.js";
import { WORKLOADS } from "../../core/workload/presets.js";
import { actionsSchema, repairCheck, statusRequest } from "./actions.js";
import type { ClientWith } from "./database-client.js";
import { leaderRequest } from "./leader-request.js";
import { type ClientProgram, clientProgram } from "./program-client.js";
import {
  findTemplates,
  PROTOCOL_NAMES,
  type TemplateFields,
  templateFields,
} from "./templates/protocols.js";
import { tlsSettings } from "./tls.js";

const model = z.string({ error: "expected a model such as linearizable or serializable, or null" });

const consistencyModel = model.superRefine((name, context) => {
  const parsed = parseConsistencyName(name);
  if (parsed.kind === "problem") context.addIssue(parsed.problem);
});

/** A database may promise a level that kvtest knows but cannot check. */
const isolationLevel = model.superRefine((name, context) => {
  if (levelNamed(name).kind === "unknown") context.addIssue(levelProblems([name])[0]!);
});

const timeUpTo = (max: Duration) =>
  z
    .templateLiteral(
      [z.number(), z.enum(["ms", "s", "m", "h"])],
      "expected a time with a unit, such as 15s",
    )
    .refine(
      (text) => toMilliseconds(text) >= 10 && toMilliseconds(text) <= toMilliseconds(max),
      `expected a time from 10ms to ${max}`,
    );

const promiseFields = {
  /**
   * Consistency model of reads, writes and compare-and-set of single keys, such as "linearizable"
   * or "sequential".
   */
  registers: consistencyModel.nullable().exactOptional(),
  /**
   * Isolation level of transactions, such as "strict-serializable" or "snapshot-isolation". The
   * requests `append` and `readList` have a default level only if registers are linearizable.
   */
  transactions: isolationLevel.nullable().exactOptional(),
  /** If false, subscribers may miss changes, or receive them twice or out of order. */
  watch: z.boolean().exactOptional(),
  /** If false, a lock may get a second holder within a lease, or fencing tokens out of order. */
  lock: z.boolean().exactOptional(),
  /** If false, a job may be lost, or get a second worker within a lease. */
  jobs: z.boolean().exactOptional(),
  /** If false, a log may lose, duplicate or reorder messages. */
  log: z.boolean().exactOptional(),
  /**
   * A connected majority serves every key within this time, such as 10s, while the disk of one node
   * hangs, or a link is cut in one place or direction. Default: a gate only reports that time.
   */
  serviceWithin: timeUpTo("10m").exactOptional(),
  /** If false, a fault may lose acknowledged writes, so a run with faults expects nothing. */
  underFaults: z.boolean().exactOptional(),
};

/**
 * What the documentation of a database promises. A run expects this by default. A model of null
 * promises nothing. Default: registers are linearizable, transactions strictly serializable, and no
 * acknowledged write is lost.
 */
export interface Promises extends Parsed<typeof promiseFields> {}
const promises: z.ZodType<Promises> = z.strictObject(promiseFields);

const campaignFields = {
  /**
   * Numbers of nodes with which the promises hold, such as [3, 1, 3, 5]. Default: only that of
   * `kvtest run`.
   */
  nodes: z.array(z.int().min(1).max(NODES_MAX)).min(1).exactOptional(),
  /**
   * Values of settings that make rare paths common, such as fast timers or
   * { "snapshot-count": [10, 100000] }.
   */
  set: z.record(z.string(), z.array(settingValue).min(1)).exactOptional(),
};

/**
 * What `kvtest campaign` may vary. Its test matrix runs with the first value of each list, and a
 * random run with any. Repeat a value to make it more frequent.
 */
interface CampaignOffer extends Parsed<typeof campaignFields> {}
const campaign: z.ZodType<CampaignOffer> = z.strictObject(campaignFields);

const attachFields = {
  /** `host:port` of each node: n1, n2, ... */
  endpoints: z
    .array(z.string().regex(/^[^\s/]+:\d{1,5}$/, "expected host:port"))
    .min(1)
    .max(NODES_MAX),
  /**
   * Shell commands for faults, such as { kill: "ssh {host} systemctl kill -s KILL etcd", start:
   * "ssh {host} systemctl start etcd" }. They may contain {name}, {host} and {port}. Pauses need a
   * `ready` that sends a request, because a paused node still accepts connections.
   */
  commands: z.partialRecord(z.enum(NODE_ACTIONS), z.string().min(1)).exactOptional(),
};

/** A cluster that is already running. */
export interface AttachConfig extends Parsed<typeof attachFields> {}
const attachConfig: z.ZodType<AttachConfig> = z.strictObject(attachFields);

const previousFields = {
  /** What differs from `start` of the new version, such as { command: ./store-1.0 }. */
  start: commonToNodes.start,
  /** Its container image. With `compose`, it is that of all replicas. */
  image: z
    .string()
    .regex(/^\w[!-~]*$/, "expected the name of an image")
    .exactOptional(),
  /** Whether a node may go back to it while no other has been upgraded. Default: false. */
  allowsDowngrade: z.boolean().exactOptional(),
};

/** The version from which the database is upgraded. */
export interface PreviousVersion extends Parsed<typeof previousFields> {}
const previous: z.ZodType<PreviousVersion> = z
  .strictObject(previousFields)
  .refine(({ start, image }) => (start ?? image) !== undefined, "expected start or image");

export type NamedAddress = Address & { readonly name: string };

const membershipFields = {
  /** The names of the members, as any of the nodes reports them. */
  list: code<(nodes: readonly NamedAddress[]) => Promise<readonly string[]>>(),
  /** Removes the node from the cluster. kvtest stops it afterwards. */
  remove: code<(node: NamedAddress, members: readonly NamedAddress[]) => Promise<void>>(),
  /** Adds the node to the cluster. kvtest starts it afterwards, without any data. */
  add: code<(node: NamedAddress, members: readonly NamedAddress[]) => Promise<void>>(),
};

/**
 * Changes the members of the cluster through the database's own interface. `remove` and `add` get
 * the current members.
 */
export interface Membership extends Parsed<typeof membershipFields> {}
const membership: z.ZodType<Membership> = z.strictObject(membershipFields);

const someNodes = z
  .union([z.array(z.string()).min(1), z.literal("leader")], 'expected names of nodes, or "leader"')
  .exactOptional();

/** A duration stays text, because a definition is validated again when its settings are filled in. */
type CreateClient<F extends string> = (at: Endpoint, nodes: readonly Endpoint[]) => ClientWith<F>;

// Messages list the fields in this order, which is why those of the cluster are named one by one.
const definitionFields = {
  name: clusterFields.name,
  ...commonToNodes,
  /**
   * A Compose file, relative to the definition. Its services become `nodes`. `programs` says
   * whether their programs come from their images or from this machine.
   */
  compose: z
    .union(
      [z.string().min(1), z.strictObject({ file: z.string().min(1), programs: programSource })],
      "expected a file, or { file, programs }",
    )
    .exactOptional(),
  nodes: clusterFields.nodes,
  ports: clusterFields.ports,
  settings: clusterFields.settings,
  /** Test this running cluster instead of starting one. */
  attach: attachConfig.exactOptional(),
  /** How long a node may take to become ready, such as 2m. Default: 15s, with Compose 45s. */
  readyWithin: timeUpTo("24h").exactOptional(),
  /**
   * namespaces: the nodes need their own addresses, for example because all use the same ports;
   * requires Linux. proxies: they run in the network of this machine, for example because they need
   * a service there. direct: the same without network faults. Default: namespaces where they are
   * possible, otherwise proxies.
   */
  network: z.enum(NETWORKS).exactOptional(),
  closed: clusterFields.closed,
  client: z
    .union(
      [clientProgram, code<CreateClient<never>>()],
      "expected { command, args, env, cwd, operations } or a function",
    )
    .exactOptional(),
  /**
   * Encrypts the requests of `http`, `grpc`, `redis` and `tcp`, such as { ca: certs/ca.pem }. It
   * also applies to `ready` and `afterStart` of the routers, or without routers of the replicas.
   */
  tls: tlsSettings.exactOptional(),
  ...templateFields,
  /**
   * Returns the name of the current leader, so that faults can target it. If the leader is fixed,
   * give its name instead of a function. Or give a request that each node answers about itself, such
   * as { path: /status, ok: [{ /state: leader }] }. Only that shows a deposed leader for certain.
   */
  leader: z
    .union(
      [
        z.string(),
        code<(nodes: readonly NamedAddress[]) => Promise<string | null>>(),
        leaderRequest,
      ],
      "expected the name of a node, a request such as { path: /status, ok: [{ /state: leader }] }, or a function",
    )
    .exactOptional(),
  /**
   * Asks a node about itself, such as { path: /status }, in any form of an action. The reply is JSON, or lines
   * such as "term: 2". Reruns and the shell send it after each step. { do, fields } keeps only these fields.
   */
  status: statusRequest.exactOptional(),
  /** Changes the members, for the fault `remove`. A change is retried until `list` shows it. */
  membership: membership.exactOptional(),
  /**
   * The nodes that clients connect to, for example a fixed primary. Each of them must serve clients
   * at the end of a run. "leader": clients read and write only at the current leader, also if
   * followers answer reads. Default: all.
   */
  clientNodes: someNodes,
  /**
   * Whether the client picks a node itself, as one that is given all addresses does. Results then
   * name no node, and the replicas are not compared. Default: true for a command without {host} and
   * {port}.
   */
  clientChoosesNode: z.boolean().exactOptional(),
  /**
   * The nodes that get the writes of all clients. "leader": those that accept writes at the time.
   * Default: "leader" if `clientNodes` is, else as the smoke test finds, or else each client's own
   * node.
   */
  writeNodes: someNodes,
  /**
   * The number of nodes that hold each key, if not all do. It requires a dump. Nodes that hold a key
   * must agree on it, and fewer copies are a violation. Default: "all", but the smoke test asks for
   * the number if the dumps show that keys are spread over the nodes.
   */
  copies: z
    .union([z.int().min(1), z.literal("all")], 'expected a number of nodes, or "all"')
    .exactOptional(),
  /**
   * The unusual keys and values that register workloads send, such as ["large values"] or
   * { except: ["very long keys"] }. Default: all that the store accepts in the smoke test; none for
   * a `client` in code, or without a smoke test.
   */
  edgeCases: z
    .union(
      [
        z.array(z.enum(EDGE_CASE_NAMES)),
        z.strictObject({ except: z.array(z.enum(EDGE_CASE_NAMES)) }),
      ],
      `expected a list, or { except: [...] }, with some of ${EDGE_CASE_NAMES.join(", ")}`,
    )
    .exactOptional(),
  /** If false, the requests or the client are not tried out before a run. */
  smokeTest: z.boolean().exactOptional(),
  mayExit: clusterFields.mayExit,
  /**
   * Regular expressions, such as ["panic:"]. A line in the log of a node that matches one fails the
   * run. Default: panics, failed assertions, dead threads, data races and reports of sanitizers are
   * quoted, but do not change the verdict.
   */
  failOnLog: z.array(z.string().min(1).superRefine(checkPattern)).exactOptional(),
  /**
   * Whether the nodes have formed a cluster, for example whether all replicas follow a primary.
   * Clients and faults begin when it returns true; after the faults kvtest waits for it again.
   * Default: as soon as every node is ready.
   */
  formed: code<(nodes: readonly NamedAddress[]) => Promise<boolean>>().exactOptional(),
  /**
   * Called once, when the cluster has formed and before the first client, for example to create a
   * table.
   */
  prepare: code<(nodes: readonly NamedAddress[]) => Promise<void>>().exactOptional(),
  /**
   * Gives each endpoint of a `client` its `url`, so that a definition which replaces the client can
   * log in.
   */
  url: code<(at: Address) => string>().exactOptional(),
  /**
   * Removes the keys that begin with `prefix` from a running cluster, after a valid run, and what
   * `prepare` created if no other run uses it. Called for one node after the other until it does
   * not throw. Default: the keys stay.
   */
  cleanUp: code<(node: NamedAddress, prefix: string) => Promise<void>>().exactOptional(),
  /**
   * What operators do to a node, by name, such as { compact: { path: /compact } }. Each is a line of
   * shell, a command or request as in `afterStart`, a function, or { do, undo, wipe }. With
   * { do, needsPeers: true }, a cluster of one node goes without it.
   */
  actions: actionsSchema.exactOptional(),
  /** The previous version, for rolling upgrades, such as { image: "store:1.0" }. */
  previous: previous.exactOptional(),
  /**
   * Whether `transact` has the steps `scan` and `delete`, for the workload `scan`. Default: false.
   */
  scans: z.boolean().exactOptional(),
  /** The workloads that `transact` supports, such as ["total-queue"]. Default: all. */
  workloads: z
    .array(z.enum([...WORKLOADS.keys()]))
    .min(1)
    .exactOptional(),
  promises: promises.exactOptional(),
  programs: clusterFields.programs,
  /**
   * How long the other nodes take to serve every key of a lost node, such as 2s. "never": its keys
   * stay blocked. `kvtest init` writes it down. Default: runs measure it.
   */
  failover: z
    .union(
      [z.literal("never"), timeUpTo("10m")],
      `expected a time with a unit, such as 2s, or "never"`,
    )
    .exactOptional(),
  /** When an emptied node has its data again: after a time, or { until: ACTION }. Default: dumps agree. */
  repair: z
    .union(
      [timeUpTo("1h"), repairCheck],
      "expected a time with a unit, such as 30s, or { until: ACTION }",
    )
    .exactOptional(),
  ...toleranceFields,
  /** What `kvtest campaign` draws from, such as { nodes: [3, 5], set: { cache: [0, 100] } }. */
  campaign: campaign.exactOptional(),
  /** Take the programs from this container image, such as "postgres:17". */
  image: z.string().min(1).exactOptional(),
  /**
   * Files and folders that the start command needs, relative to its working directory. They are
   * copied to remote hosts.
   */
  files: z
    .array(
      z
        .string()
        .regex(/^(?!\/|.*(?:^|\/)\.\.(?:\/|$))/, "expected a path inside of the working directory"),
    )
    .exactOptional(),
  /**
   * Names of settings and variables whose values are hidden in results, besides those such as
   * PASSWORD and TOKEN.
   */
  secrets: z
    .array(z.string().regex(/^[\w-]+$/, "expected the name of a setting or variable"))
    .exactOptional(),
  writable: clusterFields.writable,
  shared: clusterFields.shared,
  hide: clusterFields.hide,
  packages: clusterFields.packages,
  /** Command that prints the version for the report. */
  version: z.array(z.string()).min(1).exactOptional(),
  /**
   * Options of a test that suit this database, such as { nodes: 3 }. Those of the test have
   * precedence.
   */
  run: z.record(z.string(), z.union([z.string(), z.number(), z.boolean()])).exactOptional(),
  /** Default: no clock faults. */
  hardware: hardware.exactOptional(),
};

/**
 * How to start a database and talk to it. `F` names the operations that its client has for a custom
 * workload.
 */
export interface DatabaseDefinition<F extends string = never>
  extends ClusterDefinition,
    TemplateFields,
    Parsed<typeof toleranceFields>,
    Omit<Parsed<typeof definitionFields>, "client"> {
  /**
   * Set either `client` (code, or a program in any language) or request templates: `http`, `grpc`,
   * `redis`, `tcp` or `shell`. `at` is the client's own node, and `nodes` are all.
   */
  readonly client?: CreateClient<F> | ClientProgram;
  /**
   * For the user: what kvtest guessed in the Compose file, and what it does not honour. Set by
   * kvtest.
   */
  readonly notes?: readonly string[];
}

export const databaseDefinition = z
  .strictObject(definitionFields)
  .refine(
    ({ start, attach, compose, nodes }) => (start ?? attach ?? compose ?? nodes) !== undefined,
    {
      path: ["start"],
      error:
        "expected a command or a function, compose for a Compose file, or attach for a cluster that runs already",
    },
  )
  .refine(
    (definition) =>
      (["client", ...PROTOCOL_NAMES] as const).filter((name) => definition[name] !== undefined)
        .length === 1,
    {
      error: `expected either client (a function or a program) or requests as data: one of ${PROTOCOL_NAMES.join(", ")}`,
    },
  )
  .superRefine((definition, context) => {
    const { name, requests } = findTemplates(definition) ?? {};
    if ((requests?.append === undefined) === (requests?.readList === undefined)) return;
    const missing = requests?.append === undefined ? "append" : "readList";
    const message = "expected a request, because lists need both append and readList";
    context.addIssue({ code: "custom", path: [name!, missing], message });
  });

/**
 * Validates a definition. `input` is the default export of a module, the content of a YAML file, or
 * what `define` returned.
 */
export function parseDefinition(
  input: unknown,
  describeField: DescribeField = describeByPath,
): ParseResult<DatabaseDefinition> {
  const parsed = databaseDefinition.safeParse(input, { error: explainUnknownField });
  if (parsed.success) return { ok: true, value: parsed.data };
  const problems = parsed.error.issues.map(({ path, message }) => describeField(path, message));
  return { ok: false, problems };
}

function checkPattern(pattern: string, context: z.RefinementCtx): void {
  try {
    RegExp(pattern);
  } catch {
    context.addIssue(`${JSON.stringify(pattern)}: expected a regular expression, such as "panic:"`);
  }
}
