/** Tests RabbitMQ with one queue, through the package `amqplib`. */

import { chmodSync, existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import type { ChannelModel, ConfirmChannel, Message } from "amqplib";
import { errorMessage } from "../../../../checker/base/text.js";
import { replaceFile } from "../../../../nemesis/host/files.js";
import { quoteFailure, runWithin } from "../../../../nemesis/host/run-program.js";
import { loadLibrary } from "../../../cluster/client-libraries.js";
import { findProgram } from "../../../cluster/installed-program.js";
import type { LaunchCommand, NodeSpec } from "../../../cluster/launch.js";
import { OWN_PREFIX } from "../../../core/client.js";
import type { Address } from "../../../core/endpoint.js";
import { setting } from "../../../core/option.js";
import { type DatabaseClient, DefiniteError, type NamedAddress } from "../definition.js";
import { parseStored } from "../written-values.js";
import { defineKnownDatabase } from "./built-in.js";
import { ReusedConnection } from "./reused-connection.js";

const API_PORT = 15_672;
/** The ports of the port mapper and of the connections between nodes. */
const ERLANG_PORTS = [4369, 25_672];
const POLICY = `policies/%2f/${OWN_PREFIX}-mirrored`;
const REQUEST_TIMEOUT_MS = 1_500;
const CONNECT_TIMEOUT_MS = 1_000;
/**
 * Prints the name of the installation's directory, which contains the version. `rabbitmqctl
 * version` would leave a daemon behind.
 */
const PRINT_DIRECTORY =
  'ls /usr/lib/rabbitmq/lib 2>/dev/null || realpath "$(command -v rabbitmq-server)"';

/** The RabbitMQ cluster that kvtest starts. Call it with settings to get its definition. */
export const rabbitmq = defineKnownDatabase("rabbitmq", {
  settings: {
    queue: setting("classic: mirrored on all nodes, without consensus (until version 3)", [
      "quorum",
      "classic",
    ]),
    partitions: setting("what nodes do after a partition (cluster_partition_handling)", [
      "autoheal",
      "pause_minority",
    ]),
  },
  results: [
    { flags: '--trials "leader isolated"', found: null },
    { flags: '--trials "leader down"', found: null },
    {
      flags:
        '--set queue=classic --expect total-queue --faults "at 3s isolate leader for 14s" --time-limit 25',
      found: "acknowledged messages are lost",
    },
  ],
  define: ({ queue, partitions }) => ({
    name: "rabbitmq",
    programs: [{ command: "rabbitmq-server", package: "rabbitmq-server" }],
    packages: ["amqplib"],
    version: ["sh", "-c", PRINT_DIRECTORY],
    network: "namespaces",
    closed: { ports: [API_PORT, ...ERLANG_PORTS] },
    start: (node) => startServer(node, partitions),
    ready: async ({ host }) => (await listRunningNodes(host)).length > 0,
    readyWithin: "120s",
    formed: async (nodes) => {
      const views = await Promise.all(nodes.map(({ host }) => listRunningNodes(host)));
      return views.every((running) => running.length === nodes.length);
    },
    prepare: async ([node]) => {
      if (node === undefined || queue !== "classic") return;
      const definition = { "ha-mode": "all", "ha-sync-mode": "automatic" };
      await callApi(node.host, POLICY, "PUT", {
        pattern: `^${OWN_PREFIX}`,
        "apply-to": "queues",
        definition,
      });
    },
    cleanUp: async ({ host }, prefix) => {
      const queues = await listOwnQueues(host);
      const own = queues.filter(({ name }) => name.startsWith(prefix));
      for (const { name } of own) await callApi(host, `queues/%2f/${name}`, "DELETE");
      if (queue === "classic" && own.length === queues.length) {
        await callApi(host, POLICY, "DELETE");
      }
    },
    leader: findQueueLeader,
    status: async ({ host }) => {
      const [queue] = await listOwnQueues(host);
      const running = (await listRunningNodes(host)).length;
      return { leader: queue?.leader ?? queue?.node ?? null, running };
    },
    actions: {
      // A node in maintenance hands the lead of its queues to the others.
      drain: {
        do: (node) => runTool(node, "rabbitmq-upgrade", "drain"),
        undo: (node) => runTool(node, "rabbitmq-upgrade", "revive"),
        needsPeers: true,
      },
      ...(queue === "quorum" && {
        shrink: {
          do: (node) => runTool(node, "rabbitmq-queues", "shrink", `rabbit@${node.host}`),
          undo: (node) => runTool(node, "rabbitmq-queues", "grow", `rabbit@${node.host}`, "all"),
          needsPeers: true,
        },
      }),
    },
    workloads: ["total-queue"],
    promises: { underFaults: queue === "quorum" },
    client: (at) => createClient(at, queue),
    run: { workload: "total-queue", rate: 200, timeout: "3s", timeLimit: "20s" },
    failover: "6s",
    survives: ["power-failure"],
  }),
});

function startServer({ host, port, dataDir, peers }: NodeSpec, partitions: string): LaunchCommand {
  const file = (name: string): string => join(dataDir, name);
  const hosts = [host, ...peers.map((peer) => peer.host)].toSorted();
  const config = [
    `listeners.tcp.1 = ${host}:${port}`,
    "loopback_users = none",
    "cluster_formation.peer_discovery_backend = classic_config",
    ...hosts.map(
      (member, i) => `cluster_formation.classic_config.nodes.${i + 1} = rabbit@${member}`,
    ),
    `cluster_partition_handling = ${partitions}`,
    "vm_memory_high_watermark.absolute = 400MB",
    "disk_free_limit.absolute = 50MB",
    "log.console = true",
  ];

  replaceFile(file("rabbitmq.conf"), `${config.join("\n")}\n`);
  replaceFile(file("plugins"), "[rabbitmq_management].\n");
  if (!existsSync(file(".erlang.cookie"))) replaceFile(file(".erlang.cookie"), COOKIE);
  chmodSync(file(".erlang.cookie"), 0o600);

  return {
    command: findServer(),
    cwd: dataDir,
    env: {
      HOME: dataDir,
      RABBITMQ_NODENAME: `rabbit@${host}`,
      RABBITMQ_USE_LONGNAME: "true",
      RABBITMQ_CONFIG_FILE: file("rabbitmq.conf"),
      RABBITMQ_ENABLED_PLUGINS_FILE: file("plugins"),
      RABBITMQ_MNESIA_BASE: dataDir,
      RABBITMQ_LOG_BASE: dataDir,
      // By default nodes notice a partition only after a minute.
      RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS: "+S 1:1 +sbwt none -kernel net_ticktime 5",
    },
  };
}

/**
 * Finds the program of the server. Debian's script in /usr/sbin is avoided, because it changes the
 * user and loses the environment.
 */
function findServer(): string {
  const onPath = findProgram("rabbitmq-server");
  const real = "/usr/lib/rabbitmq/bin/rabbitmq-server";
  const isDebianScript = onPath === "/usr/sbin/rabbitmq-server" && existsSync(real);
  return onPath === null || isDebianScript ? real : onPath;
}

const COOKIE = "kvtest";
const TOOL_TIMEOUT_MS = 15_000;

/** Runs a tool of RabbitMQ against a node, for what its management API lacks. @throws if that fails */
async function runTool({ host }: NamedAddress, tool: string, ...args: string[]): Promise<string> {
  const home = mkdtempSync(join(tmpdir(), "kvtest-rabbitmq-"));
  const words = [join(dirname(findServer()), tool), "--longnames", "--node", `rabbit@${host}`];
  const env = {
    ...process.env,
    HOME: home,
    // Otherwise the tool starts a daemon for the names of Erlang, and needs a full name of this machine.
    RABBITMQ_CTL_ERL_ARGS: `-start_epmd false -dist_listen false -setcookie ${COOKIE} -name ${basename(home)}@127.0.0.1`,
  };
  const result = await runWithin(TOOL_TIMEOUT_MS, [...words, ...args], { env }).finally(() =>
    rmSync(home, { recursive: true, force: true }),
  );

  const printed = result.stdout.trim().split("\n").at(-1) ?? "";
  if (result.failed) throw new Error(quoteFailure(result));
  // The tool for queues lists a failure for each queue, and still exits with 0.
  if (/\berror\b|\btimeout\b/i.test(printed)) throw new Error(printed);
  return printed;
}

/** Sends a request to the management API of a node. @throws unless the request succeeds */
async function callApi(
  host: string,
  path: string,
  method = "GET",
  body?: object,
): Promise<Response> {
  const response = await fetch(`http://${host}:${API_PORT}/api/${path}`, {
    headers: { authorization: `Basic ${btoa("guest:guest")}` },
    signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS),
    method,
    body: body === undefined ? undefined : JSON.stringify(body),
  });
  if (!response.ok) throw new Error(`${path}: HTTP ${response.status}`);
  return response;
}

async function listRunningNodes(host: string): Promise<readonly unknown[]> {
  const response = await callApi(host, "nodes");
  const nodes = (await response.json()) as readonly { readonly running: boolean }[];
  return nodes.filter(({ running }) => running);
}

interface Queue {
  readonly name: string;
  readonly leader?: string;
  /** A classic queue has this field instead of `leader`. */
  readonly node?: string;
}

/** The queues of all runs, the latest first. */
async function listOwnQueues(host: string): Promise<readonly Queue[]> {
  const query = `page=1&page_size=500&use_regex=true&name=%5E${OWN_PREFIX}&sort=name&sort_reverse=true`;
  const response = await callApi(host, `queues/%2f?${query}`);
  const { items } = (await response.json()) as { readonly items: readonly Queue[] };
  return items;
}

/** The node that leads the queue of this run. */
async function findQueueLeader(nodes: readonly NamedAddress[]): Promise<string | null> {
  const ask = async ({ host }: NamedAddress): Promise<string | null> => {
    const [queue] = await listOwnQueues(host);
    const leader = queue?.leader ?? queue?.node;
    return nodes.find((node) => leader === `rabbit@${node.host}`)?.name ?? null;
  };
  return Promise.any(nodes.map(ask)).catch(() => null);
}

class QueueConnection {
  readonly #model: ChannelModel;
  readonly channel: ConfirmChannel;
  usable = true;

  private constructor(model: ChannelModel, channel: ConfirmChannel) {
    this.#model = model;
    this.channel = channel;
    for (const emitter of [model, channel]) {
      for (const event of ["error", "close"]) emitter.on(event, () => void (this.usable = false));
    }
  }

  /** @throws DefiniteError("unreachable") */
  static async open({ host, port }: Address): Promise<QueueConnection> {
    const { connect } = loadLibrary("amqplib");
    try {
      const model = await connect(
        { hostname: host, port, heartbeat: 2 },
        { timeout: CONNECT_TIMEOUT_MS },
      );
      // Until the channel is open, an error of the connection rejects the promise.
      model.on("error", () => undefined);
      return new QueueConnection(model, await model.createConfirmChannel());
    } catch (error) {
      throw new DefiniteError("unreachable", errorMessage(error));
    }
  }

  close(): void {
    this.usable = false;
    void this.#model.close().catch(() => undefined);
  }
}

/** Enqueues by the step `append`, and dequeues by the step `pop`. */
function createClient(at: Address, type: string): DatabaseClient {
  const connection = new ReusedConnection(() => QueueConnection.open(at));
  let declared: ConfirmChannel | null = null;
  const openQueue = async (name: string): Promise<ConfirmChannel> => {
    const { channel } = await connection.get();
    if (declared === channel) return channel;
    try {
      await channel.assertQueue(name, { durable: true, arguments: { "x-queue-type": type } });
    } catch (error) {
      throw new DefiniteError("unreachable", errorMessage(error));
    }
    declared = channel;
    return channel;
  };

  return {
    transact: async ([step, ...others]) => {
      if (step === undefined || others.length > 0 || (step[0] !== "append" && step[0] !== "pop")) {
        throw new DefiniteError("unsupported", "a queue has no transactions");
      }

      const [f, queue] = step;
      const channel = await openQueue(queue);
      if (f === "pop") {
        const message = await channel.get(queue, { noAck: true });
        const value = message === false ? null : parseStored(message.content.toString());
        return [[f, queue, value]];
      }

      const content = Buffer.from(JSON.stringify(step[2]));
      if (!(await publish(channel, queue, content))) {
        declared = null;
        throw new DefiniteError("unreachable", "no queue took the message");
      }
      return [step];
    },
    close: () => connection.close(),
  };
}

/**
 * Resolves with whether a queue has taken the message. The broker also confirms a message that no
 * queue took, but returns a mandatory one first.
 */
function publish(channel: ConfirmChannel, queue: string, content: Buffer): Promise<boolean> {
  let isReturned = false;
  const onReturn = (message: Message): void => {
    isReturned ||= content.equals(message.content);
  };
  channel.on("return", onReturn);
  return new Promise<boolean>((resolve, reject) => {
    channel.publish("", queue, content, { persistent: true, mandatory: true }, (error: unknown) =>
      error === null || error === undefined
        ? resolve(!isReturned)
        : reject(new Error(errorMessage(error))),
    );
  }).finally(() => channel.off("return", onReturn));
}
