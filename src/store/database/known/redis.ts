/**
 * Redis: a primary with replicas, and Sentinel for the failover. Valkey has the same protocol and
 * configuration.
 */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { isReadOnlyTxn, type MicroOp } from "../../../../checker/base/micro-op.js";
import { majorityOf } from "../../../../checker/base/quorum.js";
import type { Json } from "../../../../checker/history/event.js";
import { replaceFile } from "../../../../nemesis/host/files.js";
import { REAL_TIME } from "../../../../nemesis/index.js";
import { poll } from "../../../../nemesis/timeout.js";
import type { LaunchCommand, NodeSpec } from "../../../cluster/launch.js";
import type { Address } from "../../../core/endpoint.js";
import { setting } from "../../../core/option.js";
import {
  applySteps,
  type DatabaseClient,
  type DatabaseDefinition,
  DefiniteError,
  type NamedAddress,
  type Promises,
} from "../definition.js";
import { parseStored } from "../written-values.js";
import { defineKnownDatabase, MOSTLY_THREE, Password, RUN_DEFAULTS } from "./built-in.js";
import { loadRedisClient, RedisConnection, type RedisReply } from "./redis-connection.js";
import { replaceReplica } from "./replace-replica.js";
import { ReusedConnection } from "./reused-connection.js";

const SENTINEL_PORT = 26_379;
const REQUEST_TIMEOUT_MS = 1_000;
const REWRITE_TIMEOUT_MS = 20_000;
const REWRITE_POLL_INTERVAL_MS = 20;

interface Settings {
  readonly failover?: string;
  readonly "auto-aof-rewrite-min-size"?: string;
  readonly "repl-backlog-size"?: string;
  readonly "down-after-milliseconds"?: string;
  readonly reads?: string;
  readonly wait?: string;
  readonly appendfsync?: string;
}

const defineServer =
  (name: "redis" | "valkey") =>
  (settings: Settings): DatabaseDefinition => {
    const hasSentinel = settings.failover === "sentinel";
    const password = new Password();
    const ask: Ask = (at, ...words) => sendOnce(at, password.forClient(), words);
    const operators: Pick<DatabaseDefinition, "actions" | "repair"> = hasSentinel
      ? { actions: { failover: { do: (node) => failOver(node, ask), needsPeers: true } } }
      : replaceReplica("n1", (nodes) => isReplicating(nodes, false, ask));
    return {
      name,
      programs: [{ command: `${name}-server`, package: name }],
      version: [`${name}-server`, "--version"],
      // Sentinels announce one address of each node to each other and to replicas.
      ...(hasSentinel ? { network: "namespaces" } : {}),
      closed: { ports: [SENTINEL_PORT], hasPassword: true },
      start: (node) => startServer({ ...node, password: password.forServer() }, settings, name),
      ready: async (at) => (await ask(at, "PING")) === "PONG",
      leader: hasSentinel ? (nodes) => findSentinelLeader(nodes, ask) : "n1",
      status: {
        do: (at) => ask(at, "INFO", "replication"),
        fields: ["role", "master_host", "master_link_status", "master_repl_offset"],
      },
      ...(settings.reads === "primary" ? { clientNodes: hasSentinel ? "leader" : ["n1"] } : {}),
      formed: (nodes) => isReplicating(nodes, hasSentinel, ask),
      ...operators,
      actions: { "rewrite-log": (node) => rewriteLog(node, ask), ...operators.actions },
      cleanUp: removeKeys,
      promises: promisesOf(settings),
      client: (at) =>
        createClient(() => RedisConnection.open(at, { password: password.forClient() }), settings),
      url: ({ host, port }) => `redis://${password.formatLogin("")}${host}:${port}`,
      packages: ["@redis/client"],
      edgeCases: { except: [] },
      // Sentinel needs some seconds for a failover, and so do the replicas to follow.
      run: { ...RUN_DEFAULTS, ...(hasSentinel ? { timeLimit: "20" } : {}) },
      failover: "2s",
      survives: ["power-failure"],
      campaign: {
        nodes: MOSTLY_THREE,
        set: {
          // With Sentinel, Redis promises nothing under faults.
          failover: ["none", "none", "none", "sentinel"],
          "auto-aof-rewrite-min-size": ["16kb", "64mb"],
          "repl-backlog-size": ["16kb", "1mb"],
          "down-after-milliseconds": [300, 300, 1000],
        },
      },
    };
  };

function promisesOf({ failover, reads, appendfsync }: Settings): Promises {
  return {
    ...(reads === "any" ? { registers: null, transactions: "serializable" } : {}),
    // Replication is asynchronous, also with WAIT.
    underFaults: failover === "none" && appendfsync === "always",
  };
}

const settings = {
  failover: setting("none: n1 stays the primary", ["sentinel", "none"]),
  reads: setting("any: replicas answer reads too", ["primary", "any"]),
  wait: setting("replicas that must confirm each write (WAIT)", ["0", "1", "2"]),
  appendfsync: setting("when writes are synced to disk", ["always", "everysec", "no"]),
  "auto-aof-rewrite-min-size": setting("size from which the log is rewritten", ["64mb", "16kb"]),
  "repl-backlog-size": setting("a replica that missed more gets a full copy", ["1mb", "16kb"]),
  "down-after-milliseconds": setting("silence after which a Sentinel suspects the primary", [
    "1000",
    "300",
  ]),
};

const results = [
  { flags: '--set failover=none --trials "all nodes down"', found: null },
  { flags: '--set failover=none --faults "at 4s damage n1 lose-unsynced"', found: null },
  {
    flags:
      '--expect linearizable --set failover=none,appendfsync=everysec --faults "at 4s damage n1 lose-unsynced" --nodes 1',
    found: "acknowledged writes are lost at a power failure",
  },
  {
    flags: "--expect linearizable --nemesis partition",
    found: "acknowledged writes are lost",
  },
  {
    flags: "--expect linearizable --set failover=none,reads=any --nemesis partition",
    found: "stale reads",
  },
  {
    flags: "--workload lock --expect lock --nemesis partition",
    found: "two holders or repeated tokens",
  },
];

/** The Redis servers that kvtest starts. Call it with settings to get its definition. */
export const redis = defineKnownDatabase("redis", {
  settings,
  results,
  define: defineServer("redis"),
});

/** The Valkey servers that kvtest starts. Call it with settings to get its definition. */
export const valkey = defineKnownDatabase("valkey", {
  settings,
  results,
  define: defineServer("valkey"),
});

type ServerSpec = NodeSpec & { readonly password: string };

const PRIVATE = { mode: 0o600 };

/**
 * The command that starts a server, and its Sentinel if it has one. The configuration files are
 * written only at the first start, because Sentinel changes them.
 */
function startServer(node: ServerSpec, settings: Settings, program: string): LaunchCommand {
  const { failover, appendfsync } = settings;
  const { name, host, port, dataDir, peers, password } = node;
  const primary = peers.find((peer) => peer.name === "n1") ?? { host, port };

  const server = join(dataDir, "server.conf");
  const lines = [
    `bind ${host}`,
    `port ${port}`,
    `requirepass ${password}`,
    `masterauth ${password}`,
    'save ""',
    "appendonly yes",
    `appendfsync ${appendfsync}`,
    `auto-aof-rewrite-min-size ${settings["auto-aof-rewrite-min-size"]}`,
    `repl-backlog-size ${settings["repl-backlog-size"]}`,
    "repl-diskless-sync-delay 0",
    "repl-timeout 5",
    "repl-ping-replica-period 1",
    ...(name === "n1" ? [] : [`replicaof ${primary.host} ${primary.port}`]),
  ];
  if (!existsSync(server)) replaceFile(server, `${lines.join("\n")}\n`, PRIVATE);

  if (failover !== "sentinel") {
    return { command: `${program}-server`, args: [server], cwd: dataDir };
  }

  const sentinel = join(dataDir, "sentinel.conf");
  if (!existsSync(sentinel)) {
    replaceFile(sentinel, formatSentinelConfig(node, primary, settings), PRIVATE);
  }
  const script = `${program}-server "$1" --sentinel & exec ${program}-server "$2"`;
  return { command: "sh", args: ["-c", script, "sh", sentinel, server], cwd: dataDir };
}

/**
 * Lists all Sentinels and replicas in the configuration. Otherwise Sentinels would need up to 10 s
 * to learn of them.
 */
function formatSentinelConfig(
  { name, host, port, peers, password }: ServerSpec,
  primary: { readonly host: string; readonly port: number },
  { "down-after-milliseconds": downAfter = "1000" }: Settings,
): string {
  const idOf = (node: string): string => Buffer.from(node).toString("hex").padStart(40, "0");
  const nodes = [{ name, host, port }, ...peers];
  const majority = majorityOf(nodes.length);
  return [
    `bind ${host}`,
    `port ${SENTINEL_PORT}`,
    `requirepass ${password}`,
    `sentinel myid ${idOf(name)}`,
    `sentinel monitor main ${primary.host} ${primary.port} ${majority}`,
    `sentinel auth-pass main ${password}`,
    `sentinel down-after-milliseconds main ${downAfter}`,
    "sentinel failover-timeout main 5000",
    ...nodes
      .filter((node) => node.name !== "n1")
      .map((node) => `sentinel known-replica main ${node.host} ${node.port}`),
    ...peers.map(
      (peer) => `sentinel known-sentinel main ${peer.host} ${SENTINEL_PORT} ${idOf(peer.name)}`,
    ),
    "",
  ].join("\n");
}

/** Sends one command on a new connection. Resolves with null if there is no answer. */
type Ask = (at: Address, ...words: readonly string[]) => Promise<RedisReply>;

async function sendOnce(
  { host, port }: Address,
  password: string | undefined,
  words: readonly string[],
): Promise<RedisReply> {
  const stop = new AbortController();
  // Loading the library may take longer than a request.
  await loadRedisClient();
  const timer = setTimeout(() => stop.abort(), REQUEST_TIMEOUT_MS);
  try {
    const connection = await RedisConnection.open(
      { host, port },
      { password, signal: stop.signal },
    );
    return await connection.send(...words).finally(() => connection.close());
  } catch {
    return null;
  } finally {
    clearTimeout(timer);
  }
}

/** Rewrites the append-only file in the background, as Redis does when it has grown. */
async function rewriteLog(node: NamedAddress, ask: Ask): Promise<string | null> {
  const readSize = async (): Promise<number | null> => {
    const info = String(await ask(node, "INFO", "persistence"));
    const read = (name: string) => new RegExp(`${name}:(\\w+)`).exec(info)?.[1];
    const isDone =
      read("aof_rewrite_in_progress") === "0" && read("aof_last_bgrewrite_status") === "ok";
    return isDone ? Number(read("aof_current_size")) : null;
  };

  const before = await readSize();
  if (before === null || (await ask(node, "BGREWRITEAOF")) === null) {
    throw new Error("no answer to BGREWRITEAOF");
  }
  const after = await poll(REWRITE_TIMEOUT_MS, readSize, REAL_TIME, REWRITE_POLL_INTERVAL_MS);
  if (after === null) throw new Error(`BGREWRITEAOF took longer than ${REWRITE_TIMEOUT_MS} ms`);
  return `append-only file rewritten, ${before} -> ${after} bytes`;
}

/** Has the Sentinel of this node promote a replica, without asking the others. */
async function failOver({ host }: NamedAddress, ask: Ask): Promise<string> {
  const reply = await ask({ host, port: SENTINEL_PORT }, "SENTINEL", "FAILOVER", "main");
  if (reply !== "OK") throw new Error("SENTINEL FAILOVER was refused, or got no answer");
  return "the failover has begun";
}

/** The primary of the latest failover that any Sentinel knows. */
async function findSentinelLeader(
  nodes: readonly NamedAddress[],
  ask: Ask,
): Promise<string | null> {
  const replies = await Promise.all(
    nodes.map(({ host }) => ask({ host, port: SENTINEL_PORT }, "SENTINEL", "MASTER", "main")),
  );

  // A reply is a list of names and values in turn.
  const readField = (reply: readonly RedisReply[], name: string): string =>
    String(reply[reply.indexOf(name) + 1]);
  const readEpoch = (reply: readonly RedisReply[]) => Number(readField(reply, "config-epoch"));
  const [latest] = replies
    .filter((reply) => Array.isArray(reply))
    .toSorted((a, b) => readEpoch(b) - readEpoch(a));
  const host = latest && readField(latest, "ip");
  return nodes.find((node) => node.host === host)?.name ?? null;
}

/** Whether there is one primary, and all other nodes replicate from it. */
async function isReplicating(
  nodes: readonly NamedAddress[],
  hasSentinel: boolean,
  ask: Ask,
): Promise<boolean> {
  const roles = await Promise.all(nodes.map((node) => ask(node, "ROLE")));
  const primaries = roles.filter((role) => Array.isArray(role) && role[0] === "master");
  // ["slave", host and port of the primary, state of the link, offset]
  const replicas = roles.filter(
    (role) => Array.isArray(role) && role[0] === "slave" && role[3] === "connected",
  );

  if (primaries.length !== 1 || replicas.length !== nodes.length - 1) return false;
  if (!hasSentinel) return true;

  const primary = nodes[roles.indexOf(primaries[0] ?? null)];
  return (await findSentinelLeader(nodes, ask)) === primary?.name;
}

/** Lists the keys with a prefix in portions, because KEYS would block a large server. */
async function* scanKeys(
  connection: RedisConnection,
  prefix: string,
): AsyncIterable<readonly string[]> {
  let cursor = "0";
  do {
    const reply = await connection.send("SCAN", cursor, "MATCH", `${prefix}*`, "COUNT", 1_000);
    // The documentation of SCAN gives this shape.
    const [next, keys] = reply as readonly [string, readonly string[]];
    if (keys.length > 0) yield keys;
    cursor = next;
  } while (cursor !== "0");
}

async function removeKeys({ host, port }: Address, prefix: string): Promise<void> {
  const connection = await RedisConnection.open({ host, port });
  try {
    for await (const keys of scanKeys(connection, prefix)) await connection.send("DEL", ...keys);
  } finally {
    connection.close();
  }
}

/** A Lua script that replaces the value if it is the expected one. */
const CAS =
  "if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end redis.call('SET', KEYS[1], ARGV[2]) return 1";
/** A Lua script that takes a lock. It returns the fencing token, or 0 if the lock is held. */
const ACQUIRE =
  "if not redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2]) then return 0 end return redis.call('INCR', KEYS[2])";
/** A Lua script that frees a lock. It returns 0 if the caller is not the holder. */
const RELEASE =
  "if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end return redis.call('DEL', KEYS[1])";
const WAIT_TIMEOUT_MS = 500;

const parseValue = (reply: RedisReply | undefined): Json =>
  typeof reply === "string" ? parseStored(reply) : null;

function createClient(
  open: () => Promise<RedisConnection>,
  { reads, wait }: Settings,
): DatabaseClient {
  const connection = new ReusedConnection(open);
  const send: RedisConnection["send"] = async (...words) => (await connection.get()).send(...words);
  // GETEX counts as a write, so only a primary answers it.
  const readCommand = (key: string) => (reads === "any" ? ["GET", key] : ["GETEX", key, "PERSIST"]);
  const awaitReplicas = async (): Promise<void> => {
    if (wait === "0" || wait === undefined) return;
    const confirmed = await send("WAIT", wait, WAIT_TIMEOUT_MS).catch((error: unknown) => {
      // Not a DefiniteError, even if WAIT was refused: the write has happened.
      throw new Error(`no replica confirmed the write: ${String(error)}`, { cause: error });
    });
    if (Number(confirmed) < Number(wait)) {
      throw new Error(`${String(confirmed)} of ${wait} replicas confirmed the write`);
    }
  };
  /** Runs an optimistic transaction: EXEC fails if a watched key has changed since it was read. */
  const runTransaction = async (
    session: RedisConnection,
    steps: readonly MicroOp[],
  ): Promise<readonly Json[]> => {
    const keys = [...new Set(steps.map(([, key]) => key))];
    await session.send("WATCH", ...keys);
    const replies = await Promise.all(keys.map((key) => session.send(...readCommand(key))));
    const { results, writes } = applySteps(
      steps,
      new Map(keys.map((key, i) => [key, parseValue(replies[i])])),
    );

    await session.send("MULTI");
    for (const [key, value] of writes) await session.send("SET", key, JSON.stringify(value));
    if ((await session.send("EXEC")) === null) {
      throw new DefiniteError("conflict", "another client changed a key");
    }
    return results;
  };

  return {
    read: async (key) => parseValue(await send(...readCommand(key))),
    write: async (key, value) => {
      await send("SET", key, JSON.stringify(value));
      await awaitReplicas();
    },
    delete: async (key) => {
      // Replicas get no delete that found nothing, so there would be nothing to wait for.
      if ((await send("DEL", key)) === 0) {
        throw new DefiniteError("mismatch", "the key does not exist");
      }
      await awaitReplicas();
    },
    cas: async (key, from, to) => {
      const done = await send("EVAL", CAS, 1, key, JSON.stringify(from), JSON.stringify(to));
      if (done !== 1) {
        throw new DefiniteError("mismatch", `the value is not ${JSON.stringify(from)}`);
      }
      await awaitReplicas();
    },
    transact: async (steps) => {
      const session = await connection.get();
      try {
        const results = await runTransaction(session, steps);
        if (!isReadOnlyTxn(steps)) await awaitReplicas();
        return results;
      } catch (error) {
        // Closing the connection also discards its watched keys and queued commands.
        session.close();
        throw error;
      }
    },
    acquireLock: async (name, { owner, leaseMs }) => {
      const token = await send("EVAL", ACQUIRE, 2, name, `${name}token`, owner, leaseMs);
      if (token === 0) throw new DefiniteError("mismatch", "the lock is held");
      await awaitReplicas();
      return Number(token);
    },
    releaseLock: async (name, { owner }) => {
      if ((await send("EVAL", RELEASE, 1, name, owner)) !== 1) {
        throw new DefiniteError("mismatch", "the lease has run out");
      }
    },
    dump: async ({ prefix }) => {
      const state: { [key: string]: Json } = {};
      for await (const keys of scanKeys(await connection.get(), prefix)) {
        const values = await send("MGET", ...keys);
        for (const [i, key] of keys.entries()) {
          state[key] = parseValue(Array.isArray(values) ? values[i] : null);
        }
      }
      return state;
    },
    close: () => connection.close(),
  };
}
