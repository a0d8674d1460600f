/** Runs an external database as the nodes of a cluster. */

import { get } from "node:http";
import { connect } from "node:net";
import { errorMessage } from "../../checker/base/text.js";
import type { SharedBoundary } from "../../nemesis/host/shared-boundary.js";
import { type FaultKind, REAL_TIME } from "../../nemesis/index.js";
import type { Version } from "../../nemesis/system.js";
import { poll } from "../../nemesis/timeout.js";
import { ALLOW_MORE_TIME } from "../cluster/explain-not-ready.js";
import { openExternalHardware } from "../cluster/external-hardware.js";
import { findFreePorts } from "../cluster/free-ports.js";
import type { NodeSpec, ReadyCheck } from "../cluster/launch.js";
import { NodeStartError } from "../cluster/node.js";
import {
  hasContainers,
  listNodes,
  resolveLaunchCommand,
  resolveNode,
} from "../cluster/node-definition.js";
import type { NodeFiles } from "../cluster/node-files.js";
import type { NodeProgram, RunningNode } from "../cluster/node-program.js";
import { OWN_PREFIX } from "../core/client.js";
import type { Address, Endpoint } from "../core/endpoint.js";
import { runForeignCode, runOwnCode } from "../core/foreign-code.js";
import type { Log } from "../core/log.js";
import { addSecrets, hideSecrets } from "../core/secrets.js";
import { toMilliseconds } from "../option.js";
import { createActions } from "./actions.js";
import { runAfterStart } from "./after-start.js";
import {
  type DatabaseDefinition,
  hasOwnClient,
  isLeaderFoundByWrites,
  type Membership,
  type NamedAddress,
} from "./definition.js";
import { describePrevious } from "./node-definitions.js";
import { compileProbes } from "./templates/probe.js";
import { findTemplates } from "./templates/protocols.js";
import { createTemplateClient } from "./templates/template-client.js";
import { openSocket, type TlsSettings } from "./tls.js";

const READY_TIMEOUT_MS = 15_000;
const FORMED_REQUEST_TIMEOUT_MS = 3_000;
/** The limit for a change of members. It ends before the nemesis gives up on the injection. */
const CHANGE_TIMEOUT_MS = 20_000;
const CHANGE_INTERVAL_MS = 100;

interface ExternalProgramOptions {
  readonly database: DatabaseDefinition;
  /** The names of all nodes, including the helpers. */
  readonly nodes: readonly string[];
  /** Working directory of the nodes, unless the database definition has one. */
  readonly cwd: string;
  /** The run directory. */
  readonly dir: string;
  /** The files of the nodes. Absent on remote hosts. */
  readonly files?: NodeFiles;
  readonly clientFiles?: NodeFiles;
  readonly seed: number;
  readonly warn: (text: string) => void;
  readonly log?: Log;
  readonly keyPrefix?: string;
  /** The kinds of faults in the schedule. */
  readonly faultKinds: ReadonlySet<FaultKind>;
  /**
   * Addresses of all nodes, for the function that finds the leader. Called only after the cluster
   * has started.
   */
  readonly addresses: () => readonly (Address & { readonly name: string })[];
}

/** Adapts a definition to `NodeProgram`, through which a cluster starts and inspects its nodes. */
export function createExternalProgram({
  database,
  nodes,
  cwd,
  dir,
  files,
  clientFiles,
  seed,
  warn,
  log,
  keyPrefix,
  faultKinds,
  addresses,
}: ExternalProgramOptions): NodeProgram {
  const { leader, formed, prepare, membership } = database;
  const boundary = clientFiles?.boundary;
  const config = compileProbes(database.hardware, database.tls);
  // TLS belongs to the nodes that serve clients. The smoke test checks their certificates, because
  // it can explain a failure better than a node that never seems to get ready.
  const servingRole = listNodes(database, "router").length > 0 ? "router" : "replica";
  const uncheckedTls = database.tls && { ...database.tls, insecure: true };
  const findTls = (node: string) =>
    (resolveNode(database, node).role ?? "replica") === servingRole ? uncheckedTls : undefined;
  // The programs of an image are not trusted, so they do not run as root.
  const withoutRoot =
    database.closed !== undefined ||
    (database.previous?.image !== undefined && !hasContainers(database)) ||
    (database.image !== undefined && database.bin === undefined);

  /** For each node that has joined again, the members at that time. */
  const joined = new Map<string, readonly string[]>();
  const join = (spec: NodeSpec): NodeSpec => {
    const members = joined.get(spec.name);
    if (members === undefined) return spec;
    return {
      ...spec,
      isJoining: true,
      peers: spec.peers.filter(({ name }) => members.includes(name)),
    };
  };

  const namedPorts = new Map<string, NodeSpec["ports"]>();
  const addPorts = <T extends NamedAddress>(node: T): T => ({
    ...node,
    ports: namedPorts.get(node.name),
  });
  // A node learns its named ports, its data directory and, if it joins again, its current peers.
  const complete = (spec: NodeSpec): NodeSpec =>
    join({
      ...addPorts(spec),
      dataDir: files?.createDataDir(spec.name) ?? spec.dataDir,
      peers: spec.peers.map(addPorts),
    });

  const readyTimeoutMs = database.readyWithin
    ? toMilliseconds(database.readyWithin)
    : READY_TIMEOUT_MS;
  const refuse = (problem: string): never => {
    throw new NodeStartError(problem + ALLOW_MORE_TIME);
  };

  let findLeader: ((nodes: readonly RunningNode[]) => Promise<string | null>) | null;
  if (leader === undefined) {
    findLeader = isLeaderFoundByWrites(database)
      ? findWriter.bind(null, { database, cwd, boundary })
      : null;
  } else {
    findLeader = async () =>
      typeof leader === "string"
        ? leader
        : runForeignCode(ignoreLaterErrors, () => leader(addresses()));
  }

  /** The parameters of the latest start of each node. */
  const launched = new Map<string, NodeSpec & { readonly version: Version }>();

  // A cluster that is to be upgraded begins with the previous version.
  const previous = faultKinds.has("upgrade") ? describePrevious(database) : null;
  const versions = new Map<string, Version>(
    nodes.map((name) => [name, previous ? "previous" : "new"]),
  );

  return {
    launch: (spec, earlier) => {
      const node = { ...complete(spec), isRestart: earlier !== null };
      const version = versions.get(node.name)!;
      launched.set(node.name, { ...node, version });
      const command = resolveLaunchCommand(version === "new" ? database : previous!, node);
      const { env = {}, args = [] } = command;
      // The node may log these values without their names.
      addSecrets(env);
      for (const [i, flag] of args.entries()) {
        if (flag.startsWith("-")) addSecrets({ [flag]: args[i + 1] }, "named");
      }
      return { cwd, ...command, withoutRoot, dataDir: node.dataDir };
    },
    afterStart: (spec, signal) =>
      runAfterStart(database, complete(spec), {
        cwd,
        boundary,
        signal,
        withinMs: readyTimeoutMs,
        log,
        findTls,
        onLate: spec.isRestart === true ? warn : refuse,
      }),
    files,
    clientFiles,
    closed: database.closed,
    describeNode: (name) => ({ ...resolveNode(database, name), mayExit: database.mayExit }),
    expectsLoopback: database.network !== "namespaces",
    readyBy: "polling",
    readyTimeoutMs,
    // A link accepts connections even when its node is down, so the node is asked directly.
    isReady: async ({ name, nodeAddress }, timeoutMs) => {
      const { role, port, ready } = resolveNode(database, name);
      const listens = role !== "helper" || (port ?? ready) !== undefined;
      return !listens || isReady(ready ?? "tcp", { ...nodeAddress, tls: findTls(name) }, timeoutMs);
    },
    isJoinable: async (at) => {
      const { role = "replica", container } = resolveNode(database, at.name);
      // A node with a container is not asked, because Compose does not wait for a leader either.
      if (database.client !== undefined || role !== "replica" || container !== undefined) {
        return true;
      }
      return acceptsWrite({ database, cwd, boundary }, at);
    },
    ports: async (count) => {
      const { ports: names = [] } = database;
      const free = [...(await findFreePorts(count * (1 + names.length)))];
      for (const node of nodes) {
        namedPorts.set(node, Object.fromEntries(names.map((name) => [name, free.pop()!])));
      }
      return nodes.map((node, i) => resolveNode(database, node).port ?? free[i]!);
    },
    framing: null,
    openHardware: (spec, options) =>
      openExternalHardware({ ...options, spec, config, faultKinds, dir, seed, keyPrefix }),
    leader: findLeader,
    isFormed: formed && (() => answersTrue(() => formed(addresses()), FORMED_REQUEST_TIMEOUT_MS)),
    membership: membership && {
      members: () => retry("no list of members", () => membership.list(addresses())),
      remove: async (node) => {
        await changeMembers(membership, addresses(), node, false);
      },
      add: async (node) => {
        joined.set(node, await changeMembers(membership, addresses(), node, true));
      },
    },
    ...createActions(database, () => addresses().map(({ name }) => launched.get(name)!), {
      cwd,
      boundary,
      findTls,
    }),
    versions: (name) =>
      previous === null
        ? {}
        : {
            setVersion: (version) => void versions.set(name, version),
            startedVersion: () => launched.get(name)!.version,
          },
    prepare: prepare && (() => runForeignCode(ignoreLaterErrors, () => prepare(addresses()))),
  };
}

/** A definition with request templates, and its folder. */
type Store = {
  readonly database: DatabaseDefinition;
  readonly cwd: string;
  readonly boundary?: SharedBoundary;
};

/** Whether the node accepts a write itself, without a redirect. Never rejects. */
function acceptsWrite({ database, cwd, boundary }: Store, at: Endpoint): Promise<boolean> {
  const client = createTemplateClient(findTemplates(database)!, at, {
    cwd,
    boundary,
    tls: database.tls,
  });
  const signal = AbortSignal.timeout(FORMED_REQUEST_TIMEOUT_MS);
  const write = () => client.write(`${OWN_PREFIX}leader`, 1, { signal }).then(() => true);
  const run = hasOwnClient(database) ? runOwnCode : runForeignCode;
  return answersTrue(write, FORMED_REQUEST_TIMEOUT_MS, run).finally(() => client.close());
}

/** The first node that accepts a write, or null if none does. */
function findWriter(store: Store, nodes: readonly RunningNode[]): Promise<string | null> {
  const ask = async (node: RunningNode): Promise<string> => {
    if (await acceptsWrite(store, { ...node, connect: () => connect(node.port, node.host) })) {
      return node.name;
    }
    throw new Error("no leader");
  };
  return Promise.any(nodes.map(ask)).catch(() => null);
}

/**
 * Adds or removes a member, and resolves with the members. It retries, because databases refuse
 * changes while they elect a leader, or shortly after another change.
 */
function changeMembers(
  membership: Membership,
  nodes: readonly NamedAddress[],
  name: string,
  isMember: boolean,
): Promise<readonly string[]> {
  const node = nodes.find((address) => address.name === name);
  if (node === undefined) throw new Error(`no node ${name}`);
  return retry(`${name} could not ${isMember ? "join" : "leave"}`, async () => {
    const members = await membership.list(nodes);
    if (members.includes(name) === isMember) return members;
    const current = nodes.filter((address) => members.includes(address.name));
    await (isMember ? membership.add(node, current) : membership.remove(node, current));
    return null;
  });
}

/** Repeats the request until it resolves with an answer other than null. */
async function retry<T>(what: string, request: () => Promise<T | null>): Promise<T> {
  let problem = "no answer";
  const attempt = () =>
    runForeignCode(ignoreLaterErrors, request).catch((error: unknown) => {
      problem = errorMessage(error);
      return null;
    });
  const answer = await poll(CHANGE_TIMEOUT_MS, attempt, REAL_TIME, CHANGE_INTERVAL_MS);
  if (answer === null) throw new Error(`${what}: ${problem}`);
  return answer;
}

/**
 * Ignores what a function of a definition throws later, in a callback. Such an error only means
 * that the function does not answer, and its callers have timeouts for that.
 */
export const ignoreLaterErrors = (): void => undefined;

type SecuredAddress = Address & { readonly tls?: TlsSettings };

export const isReady = async (
  ready: ReadyCheck,
  address: SecuredAddress,
  timeoutMs: number,
): Promise<boolean> => (await explainNotReady(ready, address, timeoutMs)) === null;

/** Says why the node is not ready, or resolves with null if it is. */
export async function explainNotReady(
  ready: ReadyCheck,
  { tls, ...address }: SecuredAddress,
  timeoutMs: number,
): Promise<string | null> {
  if (ready === "tcp") {
    return (await acceptsConnections(address, timeoutMs)) ? null : "no connection";
  }

  if (typeof ready === "function") {
    let problem = "no answer";
    const ask = () =>
      ready(address).catch((error: unknown) => {
        problem = hideSecrets(errorMessage(error));
        return false;
      });
    return (await answersTrue(ask, timeoutMs)) ? null : problem;
  }

  return new Promise((resolve) => {
    const signal = AbortSignal.timeout(Math.ceil(timeoutMs));
    const request = get(
      { ...address, path: ready.http, signal, createConnection: () => openSocket(address, tls) },
      (response) => {
        response.resume();
        const { statusCode = 500 } = response;
        resolve(statusCode < 400 ? null : `HTTP ${statusCode} for ${ready.http}`);
      },
    );
    request.on("error", (error) => resolve(signal.aborted ? "no answer" : error.message));
  });
}

/** Whether `ask` resolves with true in time. A failure counts as false. */
export function answersTrue(
  ask: () => Promise<boolean>,
  timeoutMs: number,
  run = runForeignCode,
): Promise<boolean> {
  const timeout = new Promise<boolean>((resolve) => setTimeout(resolve, timeoutMs, false).unref());
  const answer = run(ignoreLaterErrors, async () => {
    try {
      return await ask();
    } catch {
      return false;
    }
  });
  return Promise.race([answer, timeout]);
}

function acceptsConnections(address: Address, timeoutMs: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ ...address, timeout: timeoutMs });
    const end = (accepted: boolean): void => {
      socket.destroy();
      resolve(accepted);
    };
    socket.on("connect", () => end(true));
    socket.on("timeout", () => end(false));
    socket.on("error", () => end(false));
  });
}
