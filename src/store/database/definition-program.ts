/** Runs an external database as the nodes of a cluster. */

import { get } from "node:http";
import { connect } from "node:net";
import { errorMessage } from "../../../checker/base/text.js";
import type { SharedBoundary } from "../../../nemesis/host/shared-boundary.js";
import { type FaultKind, REAL_TIME } from "../../../nemesis/index.js";
import type { Target, Version } from "../../../nemesis/system.js";
import { poll } from "../../../nemesis/timeout.js";
import { ALLOW_MORE_TIME } from "../../cluster/explain-not-ready.js";
import { openExternalHardware } from "../../cluster/external-hardware.js";
import { findFreePorts } from "../../cluster/free-ports.js";
import type { NodeSpec, ReadyCheck } from "../../cluster/launch.js";
import { NodeStartError } from "../../cluster/node.js";
import {
  hasContainers,
  listNodes,
  resolveLaunchCommand,
  resolveNode,
} from "../../cluster/node-definition.js";
import type { NodeFiles } from "../../cluster/node-files.js";
import type { NodeProgram, RunningNode } from "../../cluster/node-program.js";
import { OWN_PREFIX } from "../../core/client.js";
import type { Address, Endpoint } from "../../core/endpoint.js";
import { ignoreLaterErrors, runForeignCode, runOwnCode } from "../../core/foreign-code.js";
import type { Log } from "../../core/log.js";
import { toMilliseconds } from "../../core/option.js";
import { addSecrets, hideSecrets } from "../../core/secrets.js";
import { createActions } from "./actions.js";
import { runAfterStart } from "./after-start.js";
import {
  type DatabaseDefinition,
  hasOwnClient,
  isLeaderFoundByWrites,
  type Membership,
  type NamedAddress,
} from "./definition.js";
import { createLeaderSearch } from "./leader-request.js";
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
  /** As in `FaultNeeds`. */
  readonly followsSyncs?: boolean;
  /**
   * Addresses of all nodes, for the function that finds the leader. Called only after the cluster
   * has started.
   */
  readonly addresses: () => readonly (Address & { readonly name: string })[];
}

/** Adapts a definition to `NodeProgram`, through which a cluster starts and inspects its nodes. */
export function createExternalProgram(options: ExternalProgramOptions): NodeProgram {
  const {
    database,
    cwd,
    dir,
    files,
    clientFiles,
    seed,
    warn,
    log,
    keyPrefix,
    faultKinds,
    followsSyncs,
    addresses,
  } = options;
  const { formed, prepare, membership } = database;
  const boundary = clientFiles?.boundary;
  const store: Store = { database, cwd, boundary };
  const config = compileProbes(database.hardware, database.tls);
  const launcher = new Launcher(options);
  const findTls = (node: string) => findUncheckedTls(database, node);

  const problems = new Map<string | null, string>();
  const askFormed = async (): Promise<boolean> => {
    try {
      return await formed!(addresses());
    } catch (error) {
      problems.set(null, hideSecrets(errorMessage(error)));
      return false;
    }
  };

  const readyTimeoutMs = findReadyTimeout(database);
  const refuse = (problem: string): never => {
    throw new NodeStartError(problem + ALLOW_MORE_TIME);
  };

  return {
    launch: (spec, earlier) => launcher.launch(spec, earlier !== null),
    afterStart: (spec, signal) =>
      runAfterStart(database, launcher.complete(spec), {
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
    survivesNewAddress: database.survives?.includes("new-address"),
    readyBy: "polling",
    readyTimeoutMs,
    isReady: async (node, timeoutMs) => {
      const problem = await explainNodeNotReady(database, node, timeoutMs);
      if (problem !== null) problems.set(node.name, problem);
      return problem === null;
    },
    lastProblem: (node) => problems.get(node),
    isJoinable: (at) => isJoinable(store, at),
    ports: (count) => launcher.choosePorts(count),
    framing: null,
    openHardware: (spec, hardware) =>
      openExternalHardware({
        ...hardware,
        spec,
        config,
        faultKinds,
        followsSyncs,
        dir,
        seed,
        keyPrefix,
      }),
    leader: chooseLeaderSearch(store, addresses),
    isFormed: formed && (() => answersTrue(askFormed, FORMED_REQUEST_TIMEOUT_MS)),
    membership: membership && {
      members: () => retry("no list of members", () => membership.list(addresses())),
      remove: async (node) => {
        await changeMembers(membership, addresses(), node, false);
      },
      add: async (node) => {
        launcher.noteJoined(node, await changeMembers(membership, addresses(), node, true));
      },
    },
    ...createActions(database, () => addresses().map(({ name }) => launcher.findLatest(name)), {
      cwd,
      boundary,
      findTls,
    }),
    versions: (name) => launcher.controlVersion(name),
    prepare: prepare && (() => runForeignCode(ignoreLaterErrors, () => prepare(addresses()))),
  };
}

type LaunchedNode = NodeSpec & { readonly version: Version };

/** Says how each node starts. That depends on its ports, its version, and the members that it joins. */
class Launcher {
  readonly #options: ExternalProgramOptions;
  /** The definition of the previous version, if the cluster is to be upgraded. It then begins with it. */
  readonly #previous: DatabaseDefinition | null;
  /** The version with which each node starts next. */
  readonly #versions: Map<string, Version>;
  readonly #namedPorts = new Map<string, NodeSpec["ports"]>();
  /** For each node that has joined again, the members at that time. */
  readonly #joined = new Map<string, readonly string[]>();
  /** The parameters of the latest start of each node. */
  readonly #launched = new Map<string, LaunchedNode>();

  constructor(options: ExternalProgramOptions) {
    const { database, nodes, faultKinds } = options;
    this.#options = options;
    this.#previous = faultKinds.has("upgrade") ? describePrevious(database) : null;
    this.#versions = new Map(nodes.map((name) => [name, this.#previous ? "previous" : "new"]));
  }

  /** Chooses the named ports of all nodes, and resolves with the main port of each. */
  async choosePorts(count: number): Promise<readonly number[]> {
    const { database, nodes } = this.#options;
    const { ports: names = [] } = database;
    const free = [...(await findFreePorts(count * (1 + names.length)))];
    for (const node of nodes) {
      this.#namedPorts.set(node, Object.fromEntries(names.map((name) => [name, free.pop()!])));
    }
    return nodes.map((node, i) => resolveNode(database, node).port ?? free[i]!);
  }

  noteJoined(node: string, members: readonly string[]): void {
    this.#joined.set(node, members);
  }

  /** A node learns its named ports, its data directory and, if it joins again, its current peers. */
  complete(spec: NodeSpec): NodeSpec {
    const addPorts = <T extends NamedAddress>(node: T): T => ({
      ...node,
      ports: this.#namedPorts.get(node.name),
    });
    const dataDir = this.#options.files?.createDataDir(spec.name) ?? spec.dataDir;
    const node = { ...addPorts(spec), dataDir, peers: spec.peers.map(addPorts) };

    const members = this.#joined.get(spec.name);
    if (members === undefined) return node;
    const peers = node.peers.filter(({ name }) => members.includes(name));
    return { ...node, isJoining: true, peers };
  }

  launch(spec: NodeSpec, isRestart: boolean): ReturnType<NodeProgram["launch"]> {
    const { database, cwd } = this.#options;
    const node = { ...this.complete(spec), isRestart };
    const version = this.#versions.get(node.name)!;
    this.#launched.set(node.name, { ...node, version });

    const command = resolveLaunchCommand(version === "new" ? database : this.#previous!, node);
    const { env = {}, args = [] } = command;
    // The node may log these values without their names.
    addSecrets(env);
    for (const [i, flag] of args.entries()) {
      if (flag.startsWith("-")) addSecrets({ [flag]: args[i + 1] }, "named");
    }
    return { cwd, ...command, withoutRoot: isUntrusted(database), dataDir: node.dataDir };
  }

  findLatest(name: string): LaunchedNode {
    return this.#launched.get(name)!;
  }

  controlVersion(name: string): Pick<Target, "setVersion" | "startedVersion"> {
    if (this.#previous === null) return {};
    return {
      setVersion: (version) => void this.#versions.set(name, version),
      startedVersion: () => this.findLatest(name).version,
    };
  }
}

/** The programs of an image are not trusted, so they do not run as root. */
const isUntrusted = (database: DatabaseDefinition): boolean =>
  database.closed !== undefined ||
  (database.previous?.image !== undefined && !hasContainers(database)) ||
  (database.image !== undefined && database.bin === undefined);

/**
 * TLS belongs to the nodes that serve clients. The smoke test checks their certificates, because it
 * can explain a failure better than a node that never seems to get ready.
 */
function findUncheckedTls(database: DatabaseDefinition, node: string): TlsSettings | undefined {
  const servingRole = listNodes(database, "router").length > 0 ? "router" : "replica";
  const { role = "replica" } = resolveNode(database, node);
  return role === servingRole ? database.tls && { ...database.tls, insecure: true } : undefined;
}

/** A link accepts connections even when its node is down, so the node is asked directly. */
async function explainNodeNotReady(
  database: DatabaseDefinition,
  { name, nodeAddress }: { readonly name: string; readonly nodeAddress: Address },
  timeoutMs: number,
): Promise<string | null> {
  const { role, port, ready } = resolveNode(database, name);
  const listens = role !== "helper" || (port ?? ready) !== undefined;
  const tls = findUncheckedTls(database, name);
  return listens ? explainNotReady(ready ?? "tcp", { ...nodeAddress, tls }, timeoutMs) : null;
}

async function isJoinable(store: Store, at: Endpoint): Promise<boolean> {
  const { database } = store;
  const { role = "replica", container } = resolveNode(database, at.name);
  // A node with a container is not asked, because Compose does not wait for a leader either.
  if (database.client !== undefined || role !== "replica" || container !== undefined) {
    return true;
  }
  return acceptsWrite(store, at);
}

/** The definition names the leader, has a function or a request that finds it, or leaves that to writes. */
function chooseLeaderSearch(
  store: Store,
  addresses: ExternalProgramOptions["addresses"],
): NodeProgram["leader"] {
  const { leader } = store.database;
  if (leader === undefined) {
    return isLeaderFoundByWrites(store.database) ? (nodes) => findWriter(store, nodes) : null;
  }
  const findLeader = createLeaderSearch(leader, store.database.tls);
  return () => findLeader(addresses());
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

/** How long a node may take to give its first answer, in ms. */
export const findReadyTimeout = ({ readyWithin }: DatabaseDefinition): number =>
  readyWithin ? toMilliseconds(readyWithin) : READY_TIMEOUT_MS;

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
