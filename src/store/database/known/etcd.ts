/** Starts etcd clusters, and talks to them over etcd's JSON gateway. */

import { type IncomingMessage, request as startRequest } from "node:http";
import { json, text as readText } from "node:stream/consumers";
import { errorMessage } from "../../../../checker/base/text.js";
import type { Json } from "../../../../checker/history/event.js";
import { setting } from "../../../core/option.js";
import {
  applySteps,
  type ChangeBatch,
  type DatabaseClient,
  DefiniteError,
  type NamedAddress,
  type WatchOptions,
} from "../definition.js";
import { parseStored } from "../written-values.js";
import { defineKnownDatabase, MOSTLY_THREE, RUN_DEFAULTS } from "./built-in.js";

const PEER_PORT = 2380;
/**
 * A node that has missed this many entries can catch up only from a snapshot. etcd keeps 5000
 * entries from before its latest snapshot, and some hundred more may be on their way to a node when
 * it is cut off.
 */
const KEPT_ENTRIES = 5500;
const STATUS_TIMEOUT_MS = 500;
const CHANGE_TIMEOUT_MS = 7_000;

/**
 * The etcd cluster that kvtest starts. Call it with settings to get its definition.
 */
export const etcd = defineKnownDatabase("etcd", {
  settings: {
    reads: setting("serializable: a node answers reads from its own state, which may be old", [
      "linearizable",
      "serializable",
    ]),
    "snapshot-count": setting("entries between two snapshots", ["100000", "100", "10"]),
    "election-timeout": setting("ms without a heartbeat until an election; ten heartbeats", [
      "1000",
      "200",
    ]),
  },
  results: [
    { flags: "--nemesis partition,kill", found: null },
    { flags: '--trials "all nodes down"', found: null },
    { flags: "--nemesis remove,partition", found: null },
    { flags: "--workload list-append --nemesis partition,pause", found: null },
    { flags: "--workload scan --nemesis partition,kill", found: null },
    {
      flags: "--set reads=serializable --expect linearizable --nemesis partition",
      found: "stale reads",
    },
    { flags: "--workload watch --nemesis partition,kill", found: null },
    { flags: "--workload lock --nemesis partition,kill,pause", found: null },
    {
      flags:
        '--workload lock --set workload.fencing=off --expect lock --faults "at 1s pause n1 for 4s; at 6s pause n2 for 4s; at 11s pause n3 for 4s" --time-limit 16',
      found: "two holders of a lock",
    },
  ],
  define: ({ reads, "snapshot-count": snapshotCount, "election-timeout": electionTimeout }) => ({
    name: "etcd",
    programs: [{ command: "etcd", package: "etcd" }],
    version: ["etcd", "--version"],
    // Members know each other by one address, so kvtest cannot put a proxy on each link.
    network: "namespaces",
    closed: { ports: [PEER_PORT] },
    start: ({ name, host, port, dataDir, peers, isJoining = false }) => {
      const clientUrl = `http://${host}:${port}`;
      const peerUrl = peerUrlOf(host);
      const members = [{ name, host }, ...peers].map(
        (node) => `${node.name}=${peerUrlOf(node.host)}`,
      );
      const options = {
        name,
        "data-dir": `${dataDir}/etcd`,
        "listen-client-urls": clientUrl,
        "advertise-client-urls": clientUrl,
        "listen-peer-urls": peerUrl,
        "initial-advertise-peer-urls": peerUrl,
        "initial-cluster": members.join(","),
        "initial-cluster-state": isJoining ? "existing" : "new",
        "snapshot-count": snapshotCount,
        "election-timeout": electionTimeout,
        "heartbeat-interval": String(Number(electionTimeout) / 10),
      };
      const args = Object.entries(options).flatMap(([option, value]) => [`--${option}`, value]);
      return { command: "etcd", args, cwd: dataDir };
    },
    ready: { http: "/health" },
    run: RUN_DEFAULTS,
    edgeCases: { except: [] },
    failover: `${1.5 * Number(electionTimeout)}ms`,
    // By default, etcd takes its first snapshot later than a trial can wait.
    ...(Number(snapshotCount) < KEPT_ENTRIES && {
      writesUntilSnapshot: KEPT_ENTRIES + Number(snapshotCount),
    }),
    survives: ["power-failure"],
    campaign: {
      nodes: MOSTLY_THREE,
      set: { "snapshot-count": [100, 100, 10, 100_000], "election-timeout": [200, 200, 200, 1000] },
    },
    leader: async (nodes) => (await findLeader(nodes))?.name ?? null,
    status: readStatus,
    membership: {
      list: async (nodes) => {
        const hosts = (await listMembers(nodes)).map(
          ({ peerURLs: [url = ""] }) => new URL(url).hostname,
        );
        return nodes.filter(({ host }) => hosts.includes(host)).map(({ name }) => name);
      },
      remove: async ({ host }, members) => {
        const member = (await listMembers(members)).find(({ peerURLs }) =>
          peerURLs.includes(peerUrlOf(host)),
        );
        if (member !== undefined) {
          await askLeader(members, "cluster/member/remove", { ID: member.ID });
        }
      },
      add: async ({ host }, members) => {
        await askLeader(members, "cluster/member/add", { peerURLs: [peerUrlOf(host)] });
      },
    },
    cleanUp: async ({ host, port }, prefix) => {
      const signal = AbortSignal.timeout(CHANGE_TIMEOUT_MS);
      await postJson(`http://${host}:${port}/v3/kv/deleterange`, rangeOf(prefix), signal);
    },
    actions: { compact, "move-leader": { do: moveLeader, needsPeers: true } },
    scans: true,
    promises: reads === "serializable" ? { registers: null, transactions: "serializable" } : {},
    client: ({ host, port }) =>
      createClient(`http://${host}:${port}/v3/`, reads === "serializable"),
  }),
});

const peerUrlOf = (host: string): string => `http://${host}:${PEER_PORT}`;

interface Member {
  readonly ID: string;
  readonly peerURLs: readonly string[];
}

async function listMembers(nodes: readonly NamedAddress[]): Promise<readonly Member[]> {
  const reply = await askLeader(nodes, "cluster/member/list", {});
  return (reply as { readonly members: readonly Member[] }).members;
}

/** Sends a request to the leader, because other nodes may not know the latest members yet. */
async function askLeader(
  nodes: readonly NamedAddress[],
  path: string,
  body: object,
): Promise<unknown> {
  const leader = await findLeader(nodes);
  if (leader === null) throw new Error("no node leads");
  return postJson(
    `http://${leader.host}:${leader.port}/v3/${path}`,
    body,
    AbortSignal.timeout(CHANGE_TIMEOUT_MS),
  );
}

/** Finds the leader. If two nodes claim to lead, the node with the later term wins. */
async function findLeader(nodes: readonly NamedAddress[]): Promise<NamedAddress | null> {
  const leading = await Promise.all(nodes.map((node) => readLeadingTerm(node)));
  const latest = Math.max(...leading);
  return latest < 0 ? null : (nodes[leading.indexOf(latest)] ?? null);
}

/** Hands the lead to this node. */
async function moveLeader(
  { name, host }: NamedAddress,
  { nodes }: { readonly nodes: readonly NamedAddress[] },
): Promise<string> {
  const member = (await listMembers(nodes)).find(({ peerURLs }) =>
    peerURLs.includes(peerUrlOf(host)),
  );
  if (member === undefined) throw new Error(`${name} is no member`);
  await askLeader(nodes, "maintenance/transfer-leadership", { targetID: member.ID });
  return `${name} leads`;
}

/** Deletes old versions of all keys, and returns their space to the file system. */
async function compact(
  { host, port }: NamedAddress,
  { signal }: { readonly signal: AbortSignal },
): Promise<string> {
  const ask = (path: string, body = {}) =>
    postJson(`http://${host}:${port}/v3/${path}`, body, signal);

  const before = (await ask("maintenance/status")) as Status;
  const { revision } = before.header;
  // A compaction is replicated, but each node must be defragmented by itself.
  await ask("kv/compaction", { revision, physical: true }).catch((error: unknown) => {
    if (!errorMessage(error).includes("required revision has been compacted")) throw error;
  });
  await ask("maintenance/defragment");
  const after = (await ask("maintenance/status")) as Status;
  return `compacted revision ${revision}, database ${before.dbSize} -> ${after.dbSize} bytes`;
}

/** The term in which the node leads; -1 if it does not lead or answer. */
async function readLeadingTerm({ host, port }: NamedAddress): Promise<number> {
  const signal = AbortSignal.timeout(STATUS_TIMEOUT_MS);
  const url = `http://${host}:${port}/v3/maintenance/status`;
  const status = await postJson(url, {}, signal).catch(() => null);
  const { leader, header, raftTerm } = (status ?? {}) as Partial<Status>;
  return leader !== undefined && leader === header?.member_id ? Number(raftTerm) : -1;
}

async function readStatus(
  { host, port }: NamedAddress,
  { signal }: { readonly signal: AbortSignal },
): Promise<object> {
  const reply = await postJson(`http://${host}:${port}/v3/maintenance/status`, {}, signal);
  const { leader, header, raftTerm, raftIndex } = reply as Status;
  return { leads: leader === header.member_id, raftTerm, raftIndex, revision: header.revision };
}

interface Status {
  readonly leader: string;
  readonly header: { readonly member_id: string; readonly revision: string };
  readonly dbSize: string;
  readonly raftTerm: string;
  readonly raftIndex: string;
}

/** A key as the gateway returns it. Keys and values are in base64, and numbers are strings. */
interface Entry {
  readonly key: string;
  readonly value: string;
  readonly mod_revision: string;
}
interface RangeResponse {
  readonly kvs?: readonly Entry[];
}
interface TxnResponse {
  readonly header: { readonly revision: string };
  readonly succeeded?: boolean;
  readonly responses?: readonly { readonly response_range?: RangeResponse }[];
}

const encode = (text: string): string => Buffer.from(text).toString("base64");
const decode = (text: string): string => Buffer.from(text, "base64").toString();
const valueOf = ({ value }: Entry): Json => parseStored(decode(value));
/** The range of the keys that begin with the prefix. It relies on kvtest's keys being ASCII. */
const rangeOf = (prefix: string) => ({
  key: encode(prefix || "\0"),
  range_end: encode(`${prefix}\x7f`),
});
const put = (key: string, value: Json) => ({
  key: encode(key),
  value: encode(JSON.stringify(value)),
});

function createClient(url: string, serializable: boolean): DatabaseClient {
  const range = async (request: object, signal: AbortSignal): Promise<readonly Entry[]> =>
    ((await postJson(`${url}kv/range`, request, signal)) as RangeResponse).kvs ?? [];
  const txn = async (request: object, signal: AbortSignal): Promise<TxnResponse> =>
    (await postJson(`${url}kv/txn`, request, signal)) as TxnResponse;

  return {
    read: async (key, { signal }) => {
      const [entry] = await range({ key: encode(key), serializable }, signal);
      return entry === undefined ? null : valueOf(entry);
    },
    write: async (key, value, { signal }) => {
      await postJson(`${url}kv/put`, put(key, value), signal);
    },
    delete: async (key, { signal }) => {
      await postJson(`${url}kv/deleterange`, { key: encode(key) }, signal);
    },
    cas: async (key, from, to, { signal }) => {
      const isCurrent = {
        key: encode(key),
        target: "VALUE",
        result: "EQUAL",
        value: encode(JSON.stringify(from)),
      };
      const { succeeded } = await txn(
        { compare: [isCurrent], success: [{ request_put: put(key, to) }] },
        signal,
      );
      if (succeeded !== true) {
        throw new DefiniteError("mismatch", `the value is not ${JSON.stringify(from)}`);
      }
    },
    // Reads all keys and ranges at one revision, and writes only if none of them has changed since.
    transact: async (steps, { signal }) => {
      const keys = new Set(steps.flatMap(([f, key]) => (f === "scan" ? [] : key)));
      const ranges = steps.flatMap((step) =>
        step[0] === "scan" ? { key: encode(step[1]), range_end: encode(step[2]) } : [],
      );
      const wanted = [...[...keys].map((key) => ({ key: encode(key) })), ...ranges];
      const reads = wanted.map((keyRange) => ({ request_range: { ...keyRange, serializable } }));
      const { header, responses = [] } = await txn({ success: reads }, signal).catch(
        (error: unknown) => {
          throw new DefiniteError("unreachable", `nothing was written: ${String(error)}`);
        },
      );

      const entries = new Map(
        responses
          .flatMap((response) => response.response_range?.kvs ?? [])
          .map((entry) => [decode(entry.key), entry]),
      );
      const { results, writes } = applySteps(
        steps,
        new Map([...entries].map(([key, entry]) => [key, valueOf(entry)])),
      );
      if (writes.size === 0) return results;

      const compare = [
        ...[...new Set([...keys, ...entries.keys()])].map((key) => ({
          key: encode(key),
          target: "MOD",
          result: "EQUAL",
          mod_revision: entries.get(key)?.mod_revision ?? "0",
        })),
        // This finds inserts only: a comparison of a range does not see deleted keys.
        ...ranges.map((keyRange) => ({
          ...keyRange,
          target: "MOD",
          result: "LESS",
          mod_revision: Number(header.revision) + 1,
        })),
      ];
      const success = [...writes].map(([key, value]) =>
        value === null
          ? { request_delete_range: { key: encode(key) } }
          : { request_put: put(key, value) },
      );
      const { succeeded } = await txn({ compare, success }, signal);
      if (succeeded !== true) {
        throw new DefiniteError("conflict", "another transaction changed a key");
      }
      return results;
    },
    dump: async ({ signal, prefix }) => {
      const localRead = { ...rangeOf(prefix), serializable: true };
      return Object.fromEntries(
        (await range(localRead, signal)).map((entry) => [decode(entry.key), valueOf(entry)]),
      );
    },
    // A lock is a key with a lease, as in TryLock of etcd's own client. The token is the revision
    // that created the key.
    acquireLock: async (name, { owner, leaseMs, signal }) => {
      const granted = await postJson(
        `${url}lease/grant`,
        { TTL: Math.ceil(leaseMs / 1000) },
        signal,
      );
      const isFree = { key: encode(name), target: "CREATE", result: "EQUAL", create_revision: "0" };
      const success = [
        { request_put: { ...put(name, owner), lease: (granted as { readonly ID: string }).ID } },
      ];
      const { succeeded, header } = await txn({ compare: [isFree], success }, signal);
      if (succeeded !== true) throw new DefiniteError("mismatch", "the lock is held");
      return Number(header.revision);
    },
    releaseLock: async (name, { owner, signal }) => {
      const isOwn = { ...put(name, owner), target: "VALUE", result: "EQUAL" };
      const success = [{ request_delete_range: { key: encode(name) } }];
      const { succeeded } = await txn({ compare: [isOwn], success }, signal);
      if (succeeded !== true) throw new DefiniteError("mismatch", "the lease has run out");
    },
    watch: (prefix, options) => watch(url, prefix, options),
  };
}

interface WatchResponse {
  readonly header: { readonly revision: string };
  readonly created?: boolean;
  readonly canceled?: boolean;
  readonly compact_revision?: string;
  readonly events?: readonly { readonly kv: Entry }[];
}

/**
 * Streams the changes. The token is the revision of the last change, which is enough because a
 * response never has only a part of a revision.
 */
async function* watch(
  url: string,
  prefix: string,
  { after, signal }: WatchOptions,
): AsyncIterable<ChangeBatch> {
  const request = { ...rangeOf(prefix), start_revision: after === null ? 0 : Number(after) + 1 };
  const body = await post(`${url}watch`, { create_request: request }, signal);
  for await (const line of splitMessages(body)) {
    const { result } = JSON.parse(line) as { readonly result?: WatchResponse };
    if (result?.compact_revision !== undefined) {
      throw new DefiniteError("compacted", `revisions before ${result.compact_revision} are gone`);
    }
    if (result === undefined || result.canceled === true) throw new Error(line);

    const entries = (result.events ?? []).map(({ kv }) => kv);
    const changes = entries.map((entry) => ({ key: decode(entry.key), value: valueOf(entry) }));
    if (result.created === true) yield { changes, token: after ?? result.header.revision };
    else if (entries.length > 0) yield { changes, token: entries.at(-1)!.mod_revision };
  }
}

/**
 * Splits a stream into JSON objects by counting braces, because before version 3.4 no newline
 * separates them. Keys and values are in base64, so they have no braces.
 */
async function* splitMessages(body: IncomingMessage): AsyncIterable<string> {
  let pending = "";
  let depth = 0;
  for await (const chunk of body.setEncoding("utf8") as AsyncIterable<string>) {
    for (const part of chunk.split(/(?<=[{}])/)) {
      pending += part;
      if (part.endsWith("{")) depth++;
      if (!part.endsWith("}")) continue;
      depth--;
      if (depth > 0) continue;
      yield pending;
      pending = "";
    }
  }
}

const postJson = async (url: string, body: object, signal: AbortSignal): Promise<unknown> =>
  json(await post(url, body, signal));

/**
 * Sends a request to the gateway, and resolves with the response if its status is 200.
 * @throws DefiniteError if the node refuses the connection; after other errors the outcome is
 * unknown
 */
async function post(url: string, body: object, signal: AbortSignal): Promise<IncomingMessage> {
  // This uses node:http, because with `fetch` the client needs more processor time than the
  // cluster.
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    startRequest(url, { method: "POST", signal }, resolve)
      .on("error", (error: NodeJS.ErrnoException) => {
        const isRefused = error.code === "ECONNREFUSED";
        reject(isRefused ? new DefiniteError("unreachable", "connection refused") : error);
      })
      .end(JSON.stringify(body));
  });

  const { statusCode, headers } = response;
  if (statusCode === 200) return response;
  const message = await readText(response);

  // Before version 3.4 the gateway has another path. An unknown path gets a 404 in plain text,
  // whereas errors of the gateway itself, such as for an unknown lease, are JSON.
  const isUnknownPath =
    statusCode === 404 && headers["content-type"]?.startsWith("text/plain") === true;
  if (isUnknownPath && url.includes("/v3/")) {
    return post(url.replace("/v3/", "/v3alpha/"), body, signal);
  }
  throw new Error(`HTTP ${statusCode} ${message.slice(0, 200)}`);
}
