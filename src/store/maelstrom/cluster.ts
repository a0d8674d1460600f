/**
 * The cluster of a Maelstrom test. A node is a process that exchanges JSON messages over its
 * standard input and output. This file connects the nodes, the services (see services.ts) and the
 * clients by a simulated network. A `Cluster` runs the processes.
 */

import { accessSync, closeSync, constants, openSync, readSync } from "node:fs";
import { join } from "node:path";
import type { NodeExit as RecordedExit } from "../../../checker/run/run-record.js";
import { explainNoSandbox } from "../../../nemesis/host/sandbox.js";
import type {
  FaultKind,
  FaultSupport,
  System,
  Target,
  UndoJournal,
} from "../../../nemesis/index.js";
import { REAL_TIME } from "../../../nemesis/time.js";
import { poll } from "../../../nemesis/timeout.js";
import { Cluster } from "../../cluster/cluster.js";
import { openExternalHardware } from "../../cluster/external-hardware.js";
import { describeProcessSupport } from "../../cluster/fault-support.js";
import type { NodeSpec } from "../../cluster/launch.js";
import { type ExitStatus, openLocalHost } from "../../cluster/local-host.js";
import { describeStatus } from "../../cluster/node.js";
import type { NodeFiles } from "../../cluster/node-files.js";
import { readExitLog } from "../../cluster/node-log.js";
import type { NodeProgram } from "../../cluster/node-program.js";
import type { Log } from "../../core/log.js";
import type { TestCluster } from "../../core/test-cluster.js";
import { MaelstromClient, type MaelstromClientOptions, type MalformedReply } from "./client.js";
import { type Body, type Message, parseLine } from "./message.js";
import { MaelstromMessageLog } from "./message-log.js";
import { LINE_BYTES_MAX, MessageStream, PENDING_BYTES_MAX } from "./message-stream.js";
import { CLIENT_NAME, type Latency, SimulatedNetwork } from "./network.js";
import {
  acceptedWithWarning,
  endlessLine,
  invalidLine,
  malformedReply,
  NodeFailure,
  type NodeProblem,
  overloaded,
  requestFailed,
  startFailed,
  tooManyMessages,
  undeliverableMessage,
  unexpectedExit,
} from "./node-problem.js";
import { type ReplyShape, replyShape } from "./reply.js";
import { createServices, replyTo } from "./services.js";

export interface MaelstromClusterOptions {
  readonly nodes: readonly string[];
  readonly program: Program;
  readonly seed: number;
  readonly latency: Latency;
  /** The kinds of faults in the schedule. */
  readonly faultKinds: ReadonlySet<FaultKind>;
  /**
   * The run directory. It gets the standard error of each node (`logs/`) and its data directory
   * (`data/`).
   */
  readonly dir: string;
  readonly files: NodeFiles;
  readonly journal: UndoJournal;
  /** A request that every node gets after its init. */
  readonly setup: readonly [request: Body, expected: ReplyShape] | null;
  readonly observer: ClusterObserver;
  readonly log?: Log;
}

export interface Program {
  /** Absolute path. */
  readonly file: string;
  readonly args: readonly string[];
}

export interface ClusterObserver {
  /** Called for each mistake of a node. Some mistakes end the test. */
  problem(problem: NodeProblem): void;
  readonly stderr?: (node: string, text: string) => void;
  readonly sent?: (message: Message) => void;
  readonly received?: (message: Message) => void;
}

const SETUP_TIMEOUT_MS = 10_000;

/** Nodes that are silent for this long have nothing left to send. */
const SILENT_FOR_MS = 1000;
/** The longest wait for the nodes to become silent. */
const SILENCE_TIMEOUT_MS = 10_000;
const SILENCE_POLL_MS = 200;

/**
 * With this many messages per operation and pair of nodes, the nodes are reported as flooding the
 * network. A broadcast to all peers with an acknowledgement for each message needs about two.
 */
const MESSAGES_MAX = 100;
const FLOOD_CHECK_MS = 1000;

const HARDWARE = { clock: "libfaketime" } as const;

/** The faults that are not supported, because the simulated network carries messages, not bytes. */
const BYTE_FAULTS: readonly FaultKind[] = ["bandwidth"];

/** The faults that a `MaelstromCluster` will support. */
export function describeMaelstromSupport(): FaultSupport {
  const support = describeProcessSupport({
    network: "namespaces",
    hardware: HARDWARE,
    hasLeader: false,
    more: [],
  });
  return { ...support, kinds: support.kinds.filter((kind) => !BYTE_FAULTS.includes(kind)) };
}

export class MaelstromCluster implements TestCluster {
  readonly nodes: readonly { readonly name: string }[];
  readonly time = REAL_TIME;
  readonly messageLog = new MaelstromMessageLog();
  readonly #failed = new AbortController();
  readonly failed: AbortSignal = this.#failed.signal;
  /** The number of operations that clients have invoked. */
  operations = 0;
  #onExit: ((exit: RecordedExit) => void) | null = null;
  #messageWatch: NodeJS.Timeout | null = null;
  readonly network: SimulatedNetwork;
  readonly #options: MaelstromClusterOptions;
  /** The processes of the nodes. This field is set before the first process starts. */
  #cluster!: Cluster;
  readonly #nodes: ReadonlyMap<string, MessageStream>;
  readonly #clients = new Set<MaelstromClient>();
  /** Nodes whose running process has replied to init. */
  readonly #initialized = new Set<string>();
  readonly #exits = new Map<string, NodeProblem>();
  /** Nodes whose disk fails at the moment. */
  readonly #diskFaults = new Map<string, { hasExited: boolean }>();
  #clientCount = 0;
  #isStopping = false;

  constructor(options: MaelstromClusterOptions) {
    const { nodes, seed, latency, observer } = options;
    this.nodes = nodes.map((name) => ({ name }));
    this.#options = options;

    this.network = new SimulatedNetwork({
      seed,
      latency,
      log: this.messageLog,
      onUndeliverable: (message) => this.#warnUndeliverable(message),
      onSent: observer.sent,
      onReceived: observer.received,
    });

    this.#nodes = new Map(nodes.map((name) => [name, this.#createStream(name)]));
    for (const [name, service] of Object.entries(createServices(seed))) {
      this.network.attach(name, {
        kind: "service",
        connection: 0,
        receive: (message) => this.network.send(replyTo(message, service)),
      });
    }
  }

  /** Starts and initializes all nodes. If one fails, stops all of them. @throws NodeFailure */
  async start(): Promise<void> {
    const { nodes, program, dir, journal, log } = this.#options;
    const nodeProgram = this.#describeProgram((await explainNoSandbox()) === null);
    const host = openLocalHost(dir, { journal });
    const hosts = nodes.map(() => host);

    try {
      await Cluster.start(
        { nodes, dir, journal, log, network: "direct" },
        hosts,
        nodeProgram,
        (cluster) => {
          this.#cluster = cluster;
        },
      );
    } catch (error) {
      this.#disconnect();
      // Without a sandbox, the operating system itself may refuse to execute the program.
      const cause = error instanceof Error ? (error.cause ?? error) : null;
      const isRefused =
        cause instanceof Error && "syscall" in cause && String(cause.syscall).startsWith("spawn");
      throw isRefused ? new NodeFailure(startFailed(nodes[0]!, program.file, cause)) : error;
    }

    this.#messageWatch = setInterval(() => this.#reportFlood(), FLOOD_CHECK_MS);
  }

  #describeProgram(hasSandbox: boolean): NodeProgram {
    const { nodes, program, files, setup, faultKinds, dir, seed, observer } = this.#options;
    return {
      launch: ({ name }) => {
        requireExecutable(name, program.file);
        return {
          command: program.file,
          args: program.args,
          env: { KVTEST_DATA: files.createDataDir(name) },
          sandbox: hasSandbox ? { hostName: name } : undefined,
          pipes: {
            hasStderr: observer.stderr !== undefined,
            open: (child) => this.#node(name).open(child),
          },
        };
      },
      files,
      readyBy: (spec) => this.#initialize(spec),
      readyTimeoutMs: SETUP_TIMEOUT_MS,
      isReady: ({ name }) => this.isResponding(name),
      // Nodes may send messages to each other after the setup request, so all of them must be
      // initialized first.
      prepare: async () => {
        if (setup !== null) await Promise.all(nodes.map((name) => this.#request(name, ...setup)));
      },
      afterEnd: (name, status) => this.#handleEnd(name, status),
      openHardware: (spec, node) =>
        openExternalHardware({ ...node, spec, config: HARDWARE, faultKinds, dir, seed }),
      ports: async () => [],
      framing: null,
      leader: null,
    };
  }

  /**
   * Reports a flood of messages, at most once. Nodes cause one if they keep forwarding messages.
   */
  #reportFlood(): void {
    const { nodes, observer } = this.#options;
    const { servers } = this.network.counts;
    const operations = Math.max(1, this.operations);
    if (servers < MESSAGES_MAX * operations * nodes.length ** 2) return;
    clearInterval(this.#messageWatch ?? undefined);
    observer.problem(tooManyMessages(nodes, servers, operations));
  }

  /** Reports the problem and ends the test. */
  #fail(problem: NodeProblem): void {
    this.#options.observer.problem(problem);
    this.#failed.abort();
    this.#closeClients();
  }

  watchExits(onExit: (exit: RecordedExit) => void): () => void {
    this.#onExit = onExit;
    return () => {
      this.#onExit = null;
    };
  }

  async isResponding(name: string): Promise<boolean> {
    return this.#initialized.has(name);
  }

  /** Starts the nodes whose restart failed during the faults. */
  async restartNodes(): Promise<readonly string[]> {
    const down: string[] = [];
    const restarts = this.#cluster.nodes.map((node) =>
      node.start().catch((error: unknown) => {
        if (error instanceof NodeFailure) this.#options.observer.problem(error.problem);
        this.#reportExit(node.name, "starting", "no reply to init");
        down.push(node.name);
      }),
    );
    await Promise.all(restarts);
    return down;
  }

  #reportExit(node: string, state: RecordedExit["state"], status: string): void {
    this.#onExit?.({
      node,
      state,
      status,
      ...readExitLog(this.#logFile(node), 0),
      allowed: null,
    });
  }

  /**
   * If the nodes use seq-kv or lww-kv, waits until they are silent, and returns true. Each request
   * moves a client of those services closer to the latest state, so repeated reads would hide stale
   * results.
   */
  async awaitIdle(signal: AbortSignal): Promise<boolean> {
    if (this.network.counts.staleServices === 0) return false;
    const isIdle = async () =>
      signal.aborted || this.network.silentMs >= SILENT_FOR_MS ? true : null;
    await poll(SILENCE_TIMEOUT_MS, isIdle, REAL_TIME, SILENCE_POLL_MS);
    return true;
  }

  openClient(
    name: string,
    options: Pick<MaelstromClientOptions, "execute" | "isRead" | "timeoutMs">,
  ): MaelstromClient {
    const node = this.#node(name);
    return this.#addClient(node, {
      ...options,
      execute: (...request) => {
        this.operations++;
        return options.execute(...request);
      },
      onMalformedReply: (reply) => this.#fail(malformedReply(node, reply)),
    });
  }

  get system(): System {
    return {
      targets: this.#cluster.system.targets.map((node) => this.#adaptTarget(node)),
      network: this.network.faults,
    };
  }

  #adaptTarget(node: Target): Target {
    const { name } = node;
    return {
      ...node,
      // A node gets no more messages while it shuts down.
      terminate: async () => {
        this.network.detach(name);
        await node.terminate?.();
      },
      // A node may exit when its disk fails. It is started again when the fault ends.
      setDisk: async (failure) => {
        if (failure !== null) this.#diskFaults.set(name, { hasExited: false });
        await node.setDisk?.(failure);
        if (failure !== null) return;
        const hasExited = this.#diskFaults.get(name)?.hasExited === true;
        this.#diskFaults.delete(name);
        if (hasExited) await node.start?.();
      },
    };
  }

  /** Ends all pending requests without a reply. */
  #closeClients(): void {
    for (const client of this.#clients) client.close();
    this.#clients.clear();
  }

  readonly inspectFiles = () => this.#options.files.inspect();

  /** Kills all nodes synchronously. This is for a second Ctrl-C and for crashes of kvtest. */
  killNow(): void {
    this.#cluster.killNow();
  }

  stop(): Promise<void> {
    this.#disconnect();
    return this.#cluster.stop();
  }

  #disconnect(): void {
    this.#isStopping = true;
    clearInterval(this.#messageWatch ?? undefined);
    this.#closeClients();
    this.network.close();
  }

  #createStream(name: string): MessageStream {
    return new MessageStream(name, {
      logFile: this.#logFile(name),
      onLine: (line) => this.#handleLine(this.#node(name), line),
      onStderr: (text) => this.#options.observer.stderr?.(name, text),
      onOverload: () => this.#fail(overloaded(name, PENDING_BYTES_MAX)),
      onEndlessLine: () => this.#fail(endlessLine(name, LINE_BYTES_MAX)),
    });
  }

  readonly #logFile = (name: string): string => join(this.#options.dir, "logs", `${name}.log`);

  #node(name: string): MessageStream {
    const node = this.#nodes.get(name);
    if (node === undefined) throw new Error(`unknown node ${name}`);
    return node;
  }

  /** Connects a new process to the network, and sends it the first requests. @throws NodeFailure */
  async #initialize({ name, isRestart }: NodeSpec): Promise<void> {
    const { nodes, setup } = this.#options;
    const node = this.#node(name);
    this.network.attach(name, {
      kind: "node",
      connection: 0,
      receive: (message, id) => node.write(message, id),
    });
    await this.#request(
      name,
      { type: "init", node_id: name, node_ids: nodes },
      replyShape("init_ok"),
    );
    this.#initialized.add(name);
    if (isRestart === true && setup !== null) await this.#request(name, ...setup);
  }

  /** Sends a setup request. @throws NodeFailure */
  async #request(name: string, request: Body, expected: ReplyShape): Promise<void> {
    const node = this.#node(name);
    let malformed: MalformedReply | null = null;
    const client = this.#addClient(node, {
      timeoutMs: SETUP_TIMEOUT_MS,
      execute: async (_, send) => {
        await send(request, expected);
        return null;
      },
      isRead: () => true,
      onMalformedReply: (reply) => {
        malformed = reply;
      },
    });

    const { type, error } = await client.invoke({
      process: -1,
      f: request.type,
      key: null,
      value: null,
      time: 0,
    });
    client.close();
    this.#clients.delete(client);

    if (type === "ok") return;
    if (malformed !== null) throw new NodeFailure(malformedReply(node, malformed));
    throw new NodeFailure(
      this.#exits.get(name) ?? requestFailed(node, request.type, error ?? "", SETUP_TIMEOUT_MS),
    );
  }

  #addClient(
    node: MessageStream,
    options: Pick<MaelstromClientOptions, "execute" | "isRead" | "timeoutMs" | "onMalformedReply">,
  ): MaelstromClient {
    const client = new MaelstromClient({
      ...options,
      network: this.network,
      number: this.#clientCount++,
      node: node.name,
      isNodeUp: () =>
        this.#cluster.nodes.some(({ name, pid }) => name === node.name && pid !== null),
      onWarning: (what) => this.#options.observer.problem(acceptedWithWarning(node, what)),
    });
    this.#clients.add(client);
    return client;
  }

  #handleLine(node: MessageStream, line: string): void {
    const parsed = parseLine(line);
    if (parsed.ok) this.network.send(parsed.message);
    else this.#options.observer.problem(invalidLine(node, line, parsed.problem));
  }

  /** Called when the process of a node has ended. `status` is null if kvtest ended the process. */
  #handleEnd(name: string, status: ExitStatus | null): void {
    const wasInitialized = this.#initialized.delete(name);
    this.network.detach(name);
    for (const client of this.#clients) client.nodeDied(name);
    if (status === null) return;

    const problem = unexpectedExit(this.#node(name), this.#options.program.file, status);
    this.#exits.set(name, problem);
    const diskFault = this.#diskFaults.get(name);
    if (diskFault !== undefined) {
      diskFault.hasExited = true;
      return;
    }
    // An exit during the start is reported by `#request`.
    if (this.#isStopping || !wasInitialized) return;
    this.#reportExit(name, "running", describeStatus(status));
    this.#fail(problem);
  }

  #warnUndeliverable({ src, dest, text }: Message): void {
    const { nodes, observer } = this.#options;
    const node = this.#nodes.get(src) ?? this.#nodes.get(dest);
    // Messages to nodes that are down are lost without a warning.
    const isToStoppedNode =
      this.#nodes.has(dest) && (this.#nodes.has(src) || CLIENT_NAME.test(src));
    if (this.#isStopping || node === undefined || isToStoppedNode) return;

    const field = this.#nodes.has(src)
      ? `"dest": ${JSON.stringify(dest)}`
      : `"src": ${JSON.stringify(src)}`;
    observer.problem(undeliverableMessage(node, text, field, nodes));
  }
}

/**
 * Checks that the program and the interpreter in its first line can be executed. In a sandbox,
 * these mistakes would only show as an exit code.
 * @throws NodeFailure
 */
function requireExecutable(node: string, file: string): void {
  try {
    accessSync(file, constants.X_OK);
    const start = Buffer.alloc(256);
    const descriptor = openSync(file, "r");
    readSync(descriptor, start);
    closeSync(descriptor);
    const interpreter = /^#![ \t]*([^ \t\n\0]+)/.exec(start.toString())?.[1];
    if (interpreter !== undefined) accessSync(interpreter, constants.X_OK);
  } catch (error) {
    throw new NodeFailure(startFailed(node, file, error));
  }
}
