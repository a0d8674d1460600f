/**
 * PostgreSQL with Patroni: each node runs a member of etcd, Patroni, and the server that Patroni
 * manages.
 */

import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fieldsOf } from "../../../../checker/run/run-record.js";
import { replaceFile } from "../../../../nemesis/host/files.js";
import { findProgram } from "../../../cluster/installed-program.js";
import type { LaunchCommand, NodeSpec } from "../../../cluster/launch.js";
import { setting } from "../../../core/option.js";
import type { DatabaseDefinition, NamedAddress } from "../definition.js";
import { defineKnownDatabase, RUN_DEFAULTS, runScript } from "./built-in.js";
import { ISOLATION, NEWER_OPTIONS, promisesOf, SERVER_OPTIONS, vacuum } from "./postgres.js";
import { LOGIN, openPostgresSession, POSTGRES_DIALECT } from "./postgres-session.js";
import { CREATE_TABLE, createSqlClient, removeRows } from "./sql-client.js";

const API_PORT = 8008;
const ETCD_PORT = 2379;
const ETCD_PEER_PORT = 2380;
const REQUEST_TIMEOUT_MS = 1_000;
const POLL_MS = 100;
/** A failover begins after `ttl` (20 s). */
const LONG_PARTITION =
  '--workload list-append --faults "at 3s isolate leader for 27s" --time-limit 35';

/** The Patroni cluster that kvtest starts. Call it with settings to get its definition. */
export const patroni = defineKnownDatabase("patroni", {
  settings: {
    isolation: ISOLATION,
    synchronous_mode: setting("true: commits wait for a replica, which then may become primary", [
      "false",
      "true",
    ]),
  },
  results: [
    { flags: `--set synchronous_mode=true ${LONG_PARTITION}`, found: null },
    {
      flags: `--expect serializable ${LONG_PARTITION}`,
      found: "committed transactions are lost at a failover",
    },
  ],
  define: ({ isolation, ...settings }): DatabaseDefinition => ({
    name: "patroni",
    programs: [
      { command: "patroni", package: "patroni" },
      { command: "postgres", package: "postgresql" },
      { command: "etcd", package: "etcd" },
    ],
    packages: ["pg"],
    version: ["patroni", "--version"],
    network: "namespaces",
    closed: { ports: [API_PORT, ETCD_PORT, ETCD_PEER_PORT] },
    start: (node) => startNode(node, settings),
    ready: (at) => isHealthy(at, "readiness"),
    readyWithin: "90s",
    leader: findPrimary,
    status: {
      do: async ({ host }, { signal }) =>
        (await fetch(`http://${host}:${API_PORT}/patroni`, { signal })).json(),
      fields: ["role", "state", "timeline", "xlog/location", "xlog/replayed_location"],
    },
    formed: async (nodes) => {
      if ((await findPrimary(nodes)) === null) return false;
      const areReady = await Promise.all(nodes.map((node) => isHealthy(node, "readiness")));
      return areReady.every(Boolean);
    },
    cleanUp: async (node, prefix) => removeRows(await openPostgresSession(node), prefix),
    prepare: createTable,
    actions: {
      vacuum: (node) => vacuum(node, openPostgresSession),
      switchover: { do: switchOver, needsPeers: true },
      // The replica has no data until the undo has succeeded, so no other one is emptied meanwhile.
      reinitialize: {
        do: reinitialize,
        undo: async (node) => {
          if (await isHealthy(node, "readiness")) return "it has its data";
          throw new Error("it has not copied the data of the primary yet");
        },
        needsPeers: true,
      },
    },
    clientNodes: "leader",
    promises: {
      ...promisesOf({ isolation }),
      // Without synchronous_mode a failover may lose the latest commits.
      underFaults: settings["synchronous_mode"] === "true",
    },
    client: ({ host, port }) =>
      createSqlClient(
        () => openPostgresSession({ host, port, isolation, onlyPrimary: true }),
        POSTGRES_DIALECT,
        () => openPostgresSession({ host, port }),
      ),
    // A failover takes about 20 s, and the run must go on after it.
    run: { ...RUN_DEFAULTS, timeLimit: "45s" },
    edgeCases: { except: ["very long keys"] },
    failover: "20s",
    campaign: { set: { synchronous_mode: [true, true, true, false] } },
  }),
});

function startNode(node: NodeSpec, settings: { readonly [name: string]: string }): LaunchCommand {
  const { name, host, port, dataDir, peers } = node;
  const nodes = [{ name, host }, ...peers];
  const etcd = {
    name,
    "data-dir": "etcd",
    "listen-client-urls": `http://${host}:${ETCD_PORT}`,
    "advertise-client-urls": `http://${host}:${ETCD_PORT}`,
    "listen-peer-urls": `http://${host}:${ETCD_PEER_PORT}`,
    "initial-advertise-peer-urls": `http://${host}:${ETCD_PEER_PORT}`,
    "initial-cluster": nodes
      .map((member) => `${member.name}=http://${member.host}:${ETCD_PEER_PORT}`)
      .join(","),
  };

  const user = { username: LOGIN };
  const config = {
    scope: "kvtest",
    name,
    restapi: { listen: `${host}:${API_PORT}`, connect_address: `${host}:${API_PORT}` },
    etcd3: { hosts: nodes.map((member) => `${member.host}:${ETCD_PORT}`) },
    bootstrap: {
      dcs: {
        ttl: 20,
        loop_wait: 1,
        retry_timeout: 3,
        synchronous_mode: settings["synchronous_mode"] === "true",
      },
      initdb: [{ auth: "trust" }, "no-sync"],
    },
    postgresql: {
      listen: `${host}:${port}`,
      connect_address: `${host}:${port}`,
      data_dir: join(dataDir, "pg"),
      // Without this path, Patroni requires a home directory.
      pgpass: join(dataDir, "pgpass"),
      use_pg_rewind: true,
      authentication: { superuser: user, replication: user },
      pg_hba: ["host all all all trust", "host replication all all trust"],
      // Patroni leaves out the parameters that the server does not know.
      parameters: { ...SERVER_OPTIONS, ...NEWER_OPTIONS },
    },
  };
  // JSON is YAML.
  replaceFile(join(dataDir, "patroni.yml"), JSON.stringify(config, null, 2));

  const options = Object.entries(etcd).map(([option, value]) => `--${option} ${value}`);
  const script = [
    // The process id in this file may belong to another process by now.
    "rm -f pg/postmaster.pid",
    `etcd ${options.join(" ")} >etcd.log 2>&1 &`,
    // PATH may have links to only some programs of PostgreSQL, so their real directory is added.
    `PATH="$(dirname "$(realpath "${findProgram("postgres") ?? ""}")"):$PATH" patroni patroni.yml || status=$?`,
    // When Patroni has ended the node counts as down, so its etcd is ended too.
    "kill $!",
    "exit ${status:-0}",
  ].join("\n");
  return runScript(dataDir, script);
}

async function isHealthy({ host }: { readonly host: string }, path: string): Promise<boolean> {
  try {
    const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS);
    return (await fetch(`http://${host}:${API_PORT}/${path}`, { signal })).ok;
  } catch {
    return false;
  }
}

async function findPrimary(nodes: readonly NamedAddress[]): Promise<string | null> {
  const arePrimary = await Promise.all(nodes.map((node) => isHealthy(node, "primary")));
  return nodes.find((_, i) => arePrimary[i])?.name ?? null;
}

type ActionContext = { readonly nodes: readonly NamedAddress[]; readonly signal: AbortSignal };

/** Makes this node the primary. Resolves with null if it is that already. */
async function switchOver(
  node: NamedAddress,
  { nodes, signal }: ActionContext,
): Promise<string | null> {
  const leader = await findPrimary(nodes);
  if (leader === null) throw new Error("the cluster has no primary");
  if (leader === node.name) return null;
  return callApi(node, "switchover", { leader, candidate: node.name }, signal);
}

/** Patroni answers before it has begun, so this waits until the old server of the replica has ended. */
async function reinitialize(node: NamedAddress, { signal }: ActionContext): Promise<string> {
  const readStartTime = async (): Promise<unknown> => {
    const response = await fetch(`http://${node.host}:${API_PORT}/patroni`, { signal });
    return fieldsOf(JSON.parse(await response.text()))["postmaster_start_time"];
  };
  const before = await readStartTime();
  const reply = await callApi(node, "reinitialize", {}, signal);
  while (before !== undefined && (await readStartTime()) === before) {
    await sleep(POLL_MS, null, { signal });
  }
  return reply;
}

async function callApi(
  { host }: NamedAddress,
  path: string,
  body: object,
  signal: AbortSignal,
): Promise<string> {
  const request = { method: "POST", body: JSON.stringify(body), signal };
  const response = await fetch(`http://${host}:${API_PORT}/${path}`, request);
  const text = await response.text();
  if (!response.ok) throw new Error(`${path}: HTTP ${response.status} ${text}`);
  return text;
}

async function createTable(nodes: readonly NamedAddress[]): Promise<void> {
  const name = await findPrimary(nodes);
  const primary = nodes.find((node) => node.name === name);
  if (primary === undefined) throw new Error("the cluster has no primary");
  const session = await openPostgresSession({ ...primary, onlyPrimary: true });
  try {
    await session.query(CREATE_TABLE);
  } finally {
    session.close();
  }
}
