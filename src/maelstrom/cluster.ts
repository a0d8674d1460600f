/** The nodes, services and clients of a Maelstrom test, connected by a simulated network. */

import { accessSync, closeSync, constants, mkdirSync, openSync, readSync } from "node:fs";
import { join, resolve } from "node:path";
import type { NodeExit as RecordedExit } from "../../checker/run/run-record.js";
import type { FaultKind, FaultSupport, System, UndoJournal } from "../../nemesis/index.js";
import { REAL_TIME } from "../../nemesis/time.js";
import { poll } from "../../nemesis/timeout.js";
import { describeProcessSupport } from "../cluster/fault-support.js";
import { Guardian } from "../cluster/guardian.js";
import type { LaunchCommand } from "../cluster/launch.js";
import type { NodeFiles } from "../cluster/node-files.js";
import type { HardwareFaults, NodeHardware } from "../cluster/node-hardware.js";
import { describeStatus, dropUsage, readLogEnd } from "../cluster/node.js";
import type { TestCluster } from "../core/test-cluster.js";
import { MaelstromClient, type MaelstromClientOptions, type MalformedReply } from "./client.js";
import { MaelstromMessageLog } from "./message-log.js";
import { type Body, type Message, parseLine } from "./message.js";
import { CLIENT_NAME, type Latency, SimulatedNetwork } from "./network.js";
import {
  acceptedWithWarning,
  invalidLine,
  malformedReply,
  NodeFailure,
  type NodeProblem,
  endlessLine,
  overloaded,
  requestFailed,
  startFailed,
  tooManyMessages,
  undeliverableMessage,
  unexpectedExit,
} from "./node-problem.js";
import { type NodeExit, NodeProcess, LINE_BYTES_MAX, PENDING_BYTES_MAX } from "./node-process.js";
import { replyShape, type ReplyShape } from "./reply.js";
import { createServices, replyTo } from "./services.js";

export interface MaelstromClusterOptions {
  readonly nodes: readonly string[];
  readonly program: Program;
  readonly seed: number;
  readonly latency: Latency;
  /** The kinds of faults in the schedule. */
  readonly faultKinds: ReadonlySet<FaultKind>;
  /** The run directory. It gets the standard error of each node (`logs/`) and its data directory (`data/`). */
  readonly dir: string;
  readonly files: NodeFiles;
  readonly journal: UndoJournal;
  /** A request that every node gets after its init. */
  readonly setup: readonly [request: Body, expected: ReplyShape] | null;
  readonly observer: ClusterObserver;
}

export interface Program {
  /** Absolute path. */
  readonly file: string;
  readonly args: readonly string[];
}

export interface ClusterObserver {
  /** A mistake of a node. Some of them end the test. */
  problem(problem: NodeProblem): void;
  readonly stderr?: (node: string, text: string) => void;
  readonly sent?: (message: Message) => void;
  readonly received?: (message: Message) => void;
}

const SETUP_TIMEOUT_MS = 10_000;

/** Nodes that are silent for this long have nothing left to send. */
const SILENT_FOR_MS = 1000;
const SILENCE_TIMEOUT_MS = 10_000;
/** Per operation and pair of nodes. Flooding with an acknowledgement for each message needs about two. */
const MESSAGES_MAX = 100;

const HARDWARE = { clock: "libfaketime" } as const;

/** The simulated network carries messages, not bytes. */
const BYTE_FAULTS: readonly FaultKind[] = ["bandwidth"];

/** The faults that a `MaelstromCluster` will support. */
export function describeMaelstromSupport(): FaultSupport {
  const support = describeProcessSupport({ network: "namespaces", hardware: HARDWARE, hasLeader: false, more: [] });
  return { ...support, kinds: support.kinds.filter((kind) => !BYTE_FAULTS.includes(kind)) };
}

export class MaelstromCluster implements TestCluster {
  readonly nodes: readonly { readonly name: string }[];
  readonly time = REAL_TIME;
  /** The nodes of some challenges need not talk to each other. */
  readonly allowsIdleFaults = true;
  readonly messageLog = new MaelstromMessageLog();
  readonly #failed = new AbortController();
  readonly failed: AbortSignal = this.#failed.signal;
  /** The number of operations that clients have invoked. */
  operations = 0;
  #onExit: ((exit: RecordedExit) => void) | null = null;
  #messageWatch: NodeJS.Timeout | null = null;
  readonly network: SimulatedNetwork;
  readonly #options: MaelstromClusterOptions;
  readonly #guardian: Guardian;
  readonly #nodes: ReadonlyMap<string, NodeProcess>;
  /** Clocks, disks and files of the nodes, if the schedule has faults in them. */
  readonly #hardware = new Map<string, NodeHardware>();
  readonly #clients = new Set<MaelstromClient>();
  /** Nodes that have replied to init since their last start. */
  readonly #initialized = new Set<string>();
  readonly #exits = new Map<string, NodeProblem>();
  /** Nodes whose disk fails at the moment. */
  readonly #diskFaults = new Map<string, { hasExited: boolean }>();
  #clientCount = 0;
  #isStopping = false;

  constructor(options: MaelstromClusterOptions) {
    const { nodes, seed, latency, dir, observer } = options;
    this.nodes = nodes.map((name) => ({ name }));
    this.#options = options;
    this.#guardian = new Guardian(dir);
    const { sent, received } = observer;
    this.network = new SimulatedNetwork({
      seed,
      latency,
      log: this.messageLog,
      onUndeliverable: (message) => this.#warnUndeliverable(message),
      ...(sent === undefined ? {} : { onSent: sent }),
      ...(received === undefined ? {} : { onReceived: received }),
    });
    mkdirSync(join(dir, "logs"), { recursive: true });
    this.#nodes = new Map(nodes.map((name) => [name, this.#createNode(name)]));
    for (const [name, service] of Object.entries(createServices(seed))) {
      this.network.attach(name, {
        kind: "service",
        connection: 0,
        receive: (message) => this.network.send(replyTo(message, service)),
      });
    }
  }

  /** Starts and initializes all nodes. @throws NodeFailure */
  async start(): Promise<void> {
    const { nodes, setup } = this.#options;
    await this.#openHardware();
    await Promise.all(nodes.map((name) => this.#startNode(name)));
    // Nodes may send messages to each other after the setup request, so all of them must be initialized before.
    if (setup !== null) await Promise.all(nodes.map((name) => this.#request(name, ...setup)));
    this.#messageWatch = setInterval(() => this.#reportFlood(), 1000);
  }

  /** Reports nodes that keep forwarding the same messages, once. */
  #reportFlood(): void {
    const { nodes, observer } = this.#options;
    const { servers } = this.network.counts;
    const operations = Math.max(1, this.operations);
    if (servers < MESSAGES_MAX * operations * nodes.length ** 2) return;
    clearInterval(this.#messageWatch ?? undefined);
    observer.problem(tooManyMessages(nodes, servers, operations));
  }

  /** Ends the test. */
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
    return this.#node(name).pid !== null && this.#initialized.has(name);
  }

  /** Starts the nodes whose restart failed during the faults. */
  async restartNodes(): Promise<readonly string[]> {
    const down = [...this.#nodes.values()].filter(({ name, pid }) => pid === null || !this.#initialized.has(name));
    const failures = await Promise.all(
      down.map(async (node) => {
        await this.#stopNode(node, () => node.kill());
        return this.#restartNode(node.name).then(
          () => [],
          (error: unknown) => {
            if (error instanceof NodeFailure) this.#options.observer.problem(error.problem);
            this.#reportExit(node.name, "starting", "no reply to init");
            return [node.name];
          },
        );
      }),
    );
    return failures.flat();
  }

  #reportExit(node: string, state: RecordedExit["state"], status: string): void {
    this.#onExit?.({
      node,
      state,
      status,
      log: readLogEnd(this.#logFile(node), 0, dropUsage).slice(-20),
      allowed: null,
    });
  }

  /** Each request moves a client of seq-kv or lww-kv closer to the latest state, so repeated reads would hide stale results. */
  async awaitIdle(signal: AbortSignal): Promise<boolean> {
    if (this.network.counts.staleServices === 0) return false;
    const isIdle = async () => (signal.aborted || this.network.silentMs >= SILENT_FOR_MS ? true : null);
    await poll(SILENCE_TIMEOUT_MS, isIdle, REAL_TIME, 200);
    return true;
  }

  openClient(name: string, options: Pick<MaelstromClientOptions, "execute" | "isRead" | "timeoutMs">): MaelstromClient {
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
      targets: [...this.#nodes.values()].map((node) => ({
        ...node.group,
        ...this.#hardwareFaults(node),
        kill: () => this.#stopNode(node, () => node.kill()),
        terminate: () => this.#stopNode(node, () => node.terminate()),
        start: () => this.#restartNode(node.name),
      })),
      network: this.network.faults,
    };
  }

  /** Ends all pending requests without a reply. */
  #closeClients(): void {
    for (const client of this.#clients) client.close();
    this.#clients.clear();
  }

  readonly inspectFiles = () => this.#options.files.inspect();

  /** Kills all nodes synchronously. For a second Ctrl-C and for crashes of kvtest. */
  killNow(): void {
    this.#guardian.killAll();
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    clearInterval(this.#messageWatch ?? undefined);
    this.#closeClients();
    this.network.close();
    await Promise.all([...this.#nodes.values()].map((node) => node.kill()));
    await Promise.all([...this.#hardware.values()].map((host) => host.close()));
    this.#options.files.close();
    await this.#guardian.close();
  }

  #createNode(name: string): NodeProcess {
    const { dir, journal, observer } = this.#options;
    const { stderr } = observer;
    const node: NodeProcess = new NodeProcess({
      name,
      launch: () => this.#launchCommand(name),
      logFile: this.#logFile(name),
      guardian: this.#guardian,
      journal,
      onLine: (line) => this.#handleLine(node, line),
      ...(stderr === undefined ? {} : { onStderr: (text) => stderr(name, text) }),
      onUnexpectedExit: (exit) => this.#handleExit(node, exit),
      onEnd: (pid) => this.#hardware.get(name)?.processEnded(pid),
      onOverload: () => this.#fail(overloaded(name, PENDING_BYTES_MAX)),
      onEndlessLine: () => this.#fail(endlessLine(name, LINE_BYTES_MAX)),
    });
    mkdirSync(join(dir, "data", name), { recursive: true });
    return node;
  }

  #launchCommand(name: string): LaunchCommand {
    const { program, files } = this.#options;
    const launch = { command: program.file, args: program.args, env: { KVTEST_DATA: files.createDataDir(name) } };
    return files.confine(name, this.#hardware.get(name)?.wrapLaunch(launch) ?? launch);
  }

  readonly #logFile = (name: string): string => join(this.#options.dir, "logs", `${name}.log`);
  readonly #dataDir = (name: string): string => resolve(this.#options.dir, "data", name);

  async #openHardware(): Promise<void> {
    const { nodes, faultKinds, dir, seed, journal } = this.#options;
    if (!HOST_FAULTS.some((kind) => faultKinds.has(kind))) return;
    const { openExternalHardware } = await import("../cluster/external-hardware.js");
    for (const [index, name] of nodes.entries()) {
      const spec = { name, index, host: "", port: 0, dataDir: this.#dataDir(name), peers: [] };
      const pid = (): number | null => this.#node(name).pid;
      const processes = () => this.#node(name).group.processes();
      const host = { pid, processes, ready: () => null, journal };
      this.#hardware.set(name, await openExternalHardware({ ...host, spec, config: HARDWARE, faultKinds, dir, seed }));
    }
  }

  #node(name: string): NodeProcess {
    const node = this.#nodes.get(name);
    if (node === undefined) throw new Error(`unknown node ${name}`);
    return node;
  }

  async #startNode(name: string): Promise<void> {
    const { program, nodes } = this.#options;
    const node = this.#node(name);
    this.#initialized.delete(name);
    try {
      requireExecutable(program.file);
      await node.start();
    } catch (error) {
      throw new NodeFailure(startFailed(name, program.file, error));
    }
    this.network.attach(name, { kind: "node", connection: 0, receive: (message, id) => node.write(message, id) });
    await this.#request(name, { type: "init", node_id: name, node_ids: nodes }, replyShape("init_ok"));
    this.#initialized.add(name);
    await this.#hardware.get(name)?.processReady?.();
  }

  async #restartNode(name: string): Promise<void> {
    const { setup } = this.#options;
    await this.#startNode(name);
    if (setup !== null) await this.#request(name, ...setup);
  }

  async #stopNode(node: NodeProcess, stop: () => Promise<void>): Promise<void> {
    this.network.detach(node.name);
    await stop();
    for (const client of this.#clients) client.nodeDied(node.name);
  }

  /** A node may exit when its disk fails. It is started again when the fault ends. */
  #hardwareFaults({ name }: NodeProcess): HardwareFaults {
    const faults = this.#hardware.get(name)?.faults ?? {};
    const { setDisk } = faults;
    if (setDisk === undefined) return faults;
    return {
      ...faults,
      setDisk: async (failure) => {
        if (failure !== null) this.#diskFaults.set(name, { hasExited: false });
        await setDisk(failure);
        if (failure !== null) return;
        const hasExited = this.#diskFaults.get(name)?.hasExited === true;
        this.#diskFaults.delete(name);
        if (hasExited) await this.#restartNode(name);
      },
    };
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
    const { type, error } = await client.invoke({ process: -1, f: request.type, key: null, value: null, time: 0 });
    client.close();
    this.#clients.delete(client);
    if (type === "ok") return;
    if (malformed !== null) throw new NodeFailure(malformedReply(node, malformed));
    throw new NodeFailure(this.#exits.get(name) ?? requestFailed(node, request.type, error ?? "", SETUP_TIMEOUT_MS));
  }

  #addClient(
    node: NodeProcess,
    options: Pick<MaelstromClientOptions, "execute" | "isRead" | "timeoutMs" | "onMalformedReply">,
  ): MaelstromClient {
    const client = new MaelstromClient({
      ...options,
      network: this.network,
      number: this.#clientCount++,
      node: node.name,
      isNodeUp: () => node.pid !== null,
      onWarning: (what) => this.#options.observer.problem(acceptedWithWarning(node, what)),
    });
    this.#clients.add(client);
    return client;
  }

  #handleLine(node: NodeProcess, line: string): void {
    const parsed = parseLine(line);
    if (parsed.ok) this.network.send(parsed.message);
    else this.#options.observer.problem(invalidLine(node, line, parsed.problem));
  }

  #handleExit(node: NodeProcess, exit: NodeExit): void {
    const problem = unexpectedExit(node, this.#options.program.file, exit);
    this.#exits.set(node.name, problem);
    this.network.detach(node.name);
    for (const client of this.#clients) client.nodeDied(node.name);
    const diskFault = this.#diskFaults.get(node.name);
    if (diskFault !== undefined) {
      diskFault.hasExited = true;
      return;
    }
    // An exit during the start is reported by `start`.
    if (this.#isStopping || !this.#initialized.has(node.name)) return;
    this.#reportExit(node.name, "running", describeStatus(exit));
    this.#fail(problem);
  }

  #warnUndeliverable({ src, dest, text }: Message): void {
    const { nodes, observer } = this.#options;
    const node = this.#nodes.get(src) ?? this.#nodes.get(dest);
    // Messages to nodes that are down are lost without a warning.
    const isToStoppedNode = this.#nodes.has(dest) && (this.#nodes.has(src) || CLIENT_NAME.test(src));
    if (this.#isStopping || node === undefined || isToStoppedNode) return;
    const field = this.#nodes.has(src) ? `"dest": ${JSON.stringify(dest)}` : `"src": ${JSON.stringify(src)}`;
    observer.problem(undeliverableMessage(node, text, field, nodes));
  }
}

/** Faults that need more than signals and the simulated network. */
const HOST_FAULTS: readonly FaultKind[] = ["clock", "disk", "damage", "wipe"];

/** In a sandbox, these mistakes would only show as an exit code. @throws NodeJS.ErrnoException */
function requireExecutable(file: string): void {
  accessSync(file, constants.X_OK);
  const start = Buffer.alloc(256);
  const descriptor = openSync(file, "r");
  readSync(descriptor, start);
  closeSync(descriptor);
  const interpreter = /^#![ \t]*([^ \t\n\0]+)/.exec(start.toString())?.[1];
  if (interpreter !== undefined) accessSync(interpreter, constants.X_OK);
}
