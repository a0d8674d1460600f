/** Starts clusters of MariaDB with Galera, in which every node takes writes. */

import { findProgram } from "../../../cluster/installed-program.js";
import type { NodeSpec } from "../../../cluster/launch.js";
import type { Address } from "../../../core/endpoint.js";
import { setting } from "../../../core/option.js";
import type { DatabaseDefinition } from "../definition.js";
import { defineKnownDatabase, RUN_DEFAULTS, runScript } from "./built-in.js";
import {
  FLUSH_LOG,
  formatServerOptions,
  MYSQL_DIALECT,
  openMysqlSession,
  queryOnce,
} from "./mysql-session.js";
import { replaceReplica } from "./replace-replica.js";
import { CREATE_TABLE, createSqlClient, removeRows } from "./sql-client.js";

/** The node that creates the cluster. Every other start of a node joins that cluster. */
const FOUNDER = "n1";
/** The ports for replication, incremental state transfer and full state transfer. */
const GALERA_PORTS = [4567, 4568, 4444];
const LIBRARIES = ["/usr/lib/galera/libgalera_smm.so", "/usr/lib64/galera-4/libgalera_smm.so"];

/**
 * What the documentation promises: Galera certifies transactions, and each node has the isolation
 * levels of InnoDB.
 */
const PROMISED_ISOLATION: { readonly [isolation: string]: string } = {
  "repeatable-read": "snapshot-isolation",
  "read-committed": "read-committed",
  // Transactions are serializable only within a single node.
  serializable: "snapshot-isolation",
};

const SERVER_SETTINGS = {
  innodb_snapshot_isolation: setting("1: InnoDB detects lost updates", ["0", "1"]),
  wsrep_sync_wait: setting("1, 15: reads wait until the node has all earlier writes", [
    "0",
    "1",
    "15",
  ]),
  innodb_flush_log_at_trx_commit: FLUSH_LOG,
} as const;

/** The Galera cluster that kvtest starts. Call it with settings to get its definition. */
export const galera = defineKnownDatabase("galera", {
  settings: {
    isolation: setting("isolation level of transactions", [
      "repeatable-read",
      "read-committed",
      "serializable",
    ]),
    suspect_timeout: setting("seconds of silence after which a node is suspected", ["5", "2"]),
    ...SERVER_SETTINGS,
  },
  results: [
    {
      flags: "--workload list-append --set innodb_snapshot_isolation=1 --nemesis partition",
      found: null,
    },
    { flags: "--set wsrep_sync_wait=15 --nemesis partition", found: null },
    {
      flags: "--workload list-append",
      found: "lost updates, which InnoDB permits at repeatable read",
    },
    {
      flags: "--workload list-append --set isolation=serializable --expect serializable",
      found: "write skew: nodes are serializable only one by one",
    },
    { flags: "--expect linearizable", found: "stale reads" },
    { flags: "--workload bank", found: "wrong totals" },
  ],
  define: ({ isolation, suspect_timeout: suspectTimeout, ...server }): DatabaseDefinition => ({
    name: "galera",
    programs: [
      { command: "mariadbd", package: "mariadb" },
      { command: "mariadb-install-db", package: "mariadb" },
      { command: "galera_new_cluster", package: "galera" },
      { command: "rsync", package: "rsync" },
    ],
    packages: ["mysql2"],
    version: ["mariadbd", "--version"],
    network: "namespaces",
    closed: { ports: GALERA_PORTS },
    start: (node) => runScript(node.dataDir, startScript(node, server, suspectTimeout)),
    ready: async (at) => (await readStatus(at, "wsrep_local_state_comment")) === "Synced",
    readyWithin: "90s",
    formed: isWhole,
    status: {
      do: async (at) => {
        const rows = await queryOnce(at, "show global status like 'wsrep%'");
        return Object.fromEntries(rows.map((row) => [String(row["Variable_name"]), row["Value"]]));
      },
      fields: [
        "wsrep_cluster_status",
        "wsrep_cluster_size",
        "wsrep_local_state_comment",
        "wsrep_last_committed",
      ],
    },
    ...replaceReplica(FOUNDER, isWhole),
    cleanUp: async (node, prefix) => removeRows(await openMysqlSession(node), prefix),
    prepare: async ([node]) => void (await queryOnce(node!, CREATE_TABLE)),
    promises: {
      // A node may not have applied the writes of the others yet.
      registers: server["wsrep_sync_wait"] === "15" ? "linearizable" : null,
      transactions: PROMISED_ISOLATION[isolation] ?? null,
      underFaults: server["innodb_flush_log_at_trx_commit"] === "1",
    },
    client: (at) => createSqlClient(() => openMysqlSession(at, isolation), MYSQL_DIALECT),
    run: RUN_DEFAULTS,
    // After all nodes were down, an operator must choose the node that starts first.
    withoutFaults: ["kill-all"],
    failover: "6s",
    campaign: {
      set: { suspect_timeout: [2, 2, 2, 5] },
    },
  }),
});

/** The script that starts a node. The founder also creates its data directory at first. */
function startScript(
  { name, host, port, peers }: NodeSpec,
  server: { readonly [name: string]: string },
  suspectTimeout: string,
): string {
  // Galera refuses keepalives that are further apart than a third of the timeout. A fifth is its
  // default.
  const period = `PT${Number(suspectTimeout) / 5}S`;
  const options = {
    datadir: "$PWD/mysql",
    // Relative to the data directory, because paths of sockets are limited to 107 bytes.
    socket: "../socket",
    bind_address: host,
    port,
    skip_grant_tables: 1,
    binlog_format: "row",
    innodb_autoinc_lock_mode: 2,
    innodb_buffer_pool_size: "32M",
    innodb_log_file_size: "16M",
    wsrep_on: 1,
    wsrep_provider: "$library",
    wsrep_node_name: name,
    wsrep_node_address: host,
    wsrep_sst_method: "rsync",
    wsrep_provider_options: `gcache.size=32M;evs.suspect_timeout=PT${suspectTimeout}S;evs.keepalive_period=${period};evs.join_retrans_period=${period}`,
    ...server,
  };

  const install = findProgram("mariadb-install-db") ?? "mariadb-install-db";
  const members = [host, ...peers.map((peer) => peer.host)].join(",");
  // At its first start the founder names no members, which creates the cluster.
  const prepare =
    name === FOUNDER
      ? `[ -e mysql/grastate.dat ] || { ${install} --no-defaults --datadir="$PWD/mysql" --auth-root-authentication-method=normal; members=; }`
      : "mkdir -p mysql";
  return [
    `for library in ${LIBRARIES.join(" ")}; do [ -e $library ] && break; done`,
    `members=${members}`,
    prepare,
    `exec mariadbd --no-defaults --wsrep_cluster_address="gcomm://$members" ${formatServerOptions(options)}`,
  ].join("\n");
}

/** Whether each node has all the data, and all the others as members. */
async function isWhole(nodes: readonly Address[]): Promise<boolean> {
  const isMember = async (node: Address): Promise<boolean> =>
    (await readStatus(node, "wsrep_cluster_size")) === String(nodes.length) &&
    (await readStatus(node, "wsrep_local_state_comment")) === "Synced";
  return (await Promise.all(nodes.map(isMember))).every(Boolean);
}

/** A value of `show status`. @throws if the node does not answer */
const readStatus = async (at: Address, name: string): Promise<string> =>
  String((await queryOnce(at, `show global status like '${name}'`))[0]?.["Value"]);
