/** MySQL: one server, or a fixed primary with asynchronous or semi-synchronous replicas. */

import type { NodeSpec } from "../../../cluster/launch.js";
import { setting } from "../../../core/option.js";
import type { DatabaseDefinition, NamedAddress } from "../definition.js";
import { defineKnownDatabase, RUN_DEFAULTS, runScript } from "./built-in.js";
import {
  DATABASE,
  FLUSH_LOG,
  formatServerOptions,
  MYSQL_DIALECT,
  openMysqlSession,
  queryOnce,
} from "./mysql-session.js";
import { replaceReplica } from "./replace-replica.js";
import { CREATE_TABLE, createSqlClient, removeRows } from "./sql-client.js";

const PRIMARY = "n1";

/**
 * The model that is expected at each isolation level. At repeatable read, reads use a snapshot, but
 * writes change the latest version of a row, which the transaction then sees. That is not even
 * monotonic atomic view (Kingsbury and Alvaro, "MySQL 8.0.34", Jepsen 2023).
 */
const PROMISED_ISOLATION: { readonly [isolation: string]: string } = {
  serializable: "serializable",
  "repeatable-read": "read-committed",
  "read-committed": "read-committed",
  "read-uncommitted": "read-uncommitted",
};

/** The MySQL servers that kvtest starts. Call it with settings to get its definition. */
export const mysql = defineKnownDatabase("mysql", {
  settings: {
    isolation: setting("isolation level of transactions", [
      "serializable",
      "repeatable-read",
      "read-committed",
      "read-uncommitted",
    ]),
    replication: setting(
      "semi-sync: commits wait until a replica has received them, however long that takes",
      ["async", "semi-sync"],
    ),
    reads: setting("any: clients read from the replicas too", ["primary", "any"]),
    innodb_flush_log_at_trx_commit: FLUSH_LOG,
    max_binlog_size: setting("size at which the binary log continues in a new file", ["1G", "16K"]),
  },
  results: [
    { flags: "--nodes 2 --workload list-append --nemesis partition,kill", found: null },
    { flags: "--nodes 2 --set replication=semi-sync --nemesis partition,kill", found: null },
    { flags: "--nodes 1 --workload list-append --set isolation=repeatable-read", found: null },
    {
      flags:
        "--nodes 1 --workload list-append --set isolation=repeatable-read --expect repeatable-read",
      found: "lost updates, write skew, and reads that do not repeat",
    },
    { flags: "--nodes 1 --workload scan", found: null },
    {
      flags: "--nodes 1 --workload scan --set isolation=repeatable-read --expect serializable",
      found: "predicate write skew",
    },
    {
      flags: "--nodes 2 --set replication=semi-sync,reads=any --expect linearizable",
      found: "stale reads: replicas acknowledge a commit before they apply it",
    },
  ],
  define: (settings): DatabaseDefinition => {
    const { isolation, reads, innodb_flush_log_at_trx_commit: flushLog } = settings;
    return {
      name: "mysql",
      programs: [{ command: "mysqld", package: "mysql-server", notLinkTo: "mariadbd" }],
      packages: ["mysql2"],
      version: ["mysqld", "--version"],
      // The server has no password, so it needs a private network.
      network: "namespaces",
      closed: {},
      start: (node) => runScript(node.dataDir, startScript(node, settings)),
      ready: async (at) => (await queryOnce(at, "select 1")).length === 1,
      readyWithin: "120s",
      leader: PRIMARY,
      status: async (at) =>
        (
          await queryOnce(at, "select @@read_only as read_only, @@gtid_executed as gtid_executed")
        )[0],
      ...(reads === "any" ? { writeNodes: [PRIMARY] } : { clientNodes: [PRIMARY] }),
      formed: isReplicating,
      ...replaceReplica(PRIMARY, isReplicating),
      prepare: async ([primary]) => void (await queryOnce(primary!, CREATE_TABLE)),
      cleanUp: async (node, prefix) => removeRows(await openMysqlSession(node), prefix),
      promises: {
        // At read uncommitted, a read can see a write before it is durable.
        ...((reads === "any" || isolation === "read-uncommitted") && { registers: null }),
        transactions: PROMISED_ISOLATION[isolation] ?? null,
        underFaults: flushLog === "1",
      },
      client: (at) => createSqlClient(() => openMysqlSession(at, isolation), MYSQL_DIALECT),
      scans: true,
      run: RUN_DEFAULTS,
      // No other node takes over, so this is about the time of a restart.
      failover: "2s",
      survives: ["power-failure"],
      campaign: {
        nodes: [2, 1, 2, 2],
        set: { replication: ["async", "semi-sync"], max_binlog_size: ["16K", "1G"] },
      },
    };
  },
});

/**
 * Options that make a server small and quick to start. Versions that do not know an option with
 * `loose` ignore it.
 */
const SMALL_SERVER = {
  performance_schema: 0,
  innodb_buffer_pool_size: "32M",
  loose_innodb_redo_log_capacity: "32M",
  loose_innodb_log_writer_threads: 0,
  auto_generate_certs: 0,
  loose_sha256_password_auto_generate_rsa_keys: 0,
  caching_sha2_password_auto_generate_rsa_keys: 0,
};

/**
 * The script that starts a server, and creates its data directory at the first start. It sets the
 * shell variables `source`, `replica` and `replication` to the words that the version uses.
 */
function startScript(
  { name, index, host, port, peers }: NodeSpec,
  settings: { readonly [name: string]: string },
) {
  const primary = name === PRIMARY ? undefined : peers.find((peer) => peer.name === PRIMARY);
  const role = primary === undefined ? "${source}" : "${replica}";
  const semiSync = {
    plugin_load: `semisync_${role}.so`,
    [`rpl_semi_sync_${role}_enabled`]: 1,
    // By default, replication becomes asynchronous after 10 s.
    ...(primary === undefined && { "rpl_semi_sync_${source}_timeout": 2 ** 31 }),
  };
  const replica = {
    skip_log_bin: 1,
    read_only: 1,
    relay_log: "relay",
    relay_log_recovery: 1,
    "skip_${replica}_start": 1,
    "${replica}_net_timeout": 4,
  };

  const options = {
    ...SMALL_SERVER,
    datadir: "$PWD/mysql",
    init_file: "$PWD/start.sql",
    tmpdir: "$PWD",
    pid_file: "$PWD/pid",
    socket: "",
    loose_mysqlx: 0,
    bind_address: host,
    port,
    skip_name_resolve: 1,
    // Clients that time out leave sessions behind, and connections that they have not finished.
    max_connections: 1_000,
    max_connect_errors: 2 ** 31,
    innodb_lock_wait_timeout: 5,
    innodb_flush_log_at_trx_commit: settings["innodb_flush_log_at_trx_commit"]!,
    max_binlog_size: settings["max_binlog_size"]!,
    server_id: index + 1,
    gtid_mode: "on",
    enforce_gtid_consistency: "on",
    ...(primary !== undefined && replica),
    ...(settings["replication"] === "semi-sync" && peers.length > 0 && semiSync),
  };

  const statements = [
    "set sql_log_bin = 0",
    `create database if not exists ${DATABASE}`,
    "create user if not exists root@'%'",
    // These rights do not include writing on a read-only replica.
    `grant create, drop, select, insert, update, delete, process, replication slave on *.* to root@'%'`,
  ];
  if (primary !== undefined) {
    statements.push(
      `change $replication to \${source}_host = '${primary.host}', \${source}_port = ${primary.port}, \${source}_user = 'root', \${source}_ssl = 0`,
      "change $replication to ${source}_auto_position = 1, ${source}_connect_retry = 1, ${source}_retry_count = 86400",
      "start $replica",
    );
  }

  const create = {
    ...SMALL_SERVER,
    datadir: "$PWD/new",
    tmpdir: "$PWD",
    innodb_flush_method: "nosync",
  };
  return [
    // Version 8.0.26 has renamed master and slave, and 8.4 has removed the old names.
    'case "$(mysqld --version)" in',
    '*" 8.0.1"[0-9]* | *" 8.0.2"[0-5]*) source=master replica=slave replication=master;;',
    '*) source=source replica=replica replication="replication source";;',
    "esac",
    `[ -d mysql ] || { rm -rf new; mysqld --no-defaults --initialize-insecure ${formatServerOptions(create)}; mv new mysql; sync -f mysql; }`,
    `printf '%s;\\n' ${statements.map((statement) => `"${statement}"`).join(" ")} >start.sql`,
    // Some builds do not find their own plugins.
    'plugins="$(dirname "$(command -v mysqld)")/../lib/plugin"',
    '[ ! -d "$plugins" ] || set -- --plugin_dir="$plugins"',
    `exec mysqld --no-defaults "$@" ${formatServerOptions(options)}`,
  ].join("\n");
}

/** Whether the primary sends its log to all other nodes. */
async function isReplicating([primary, ...replicas]: readonly NamedAddress[]): Promise<boolean> {
  const threads = await queryOnce(primary!, "show processlist");
  const senders = threads.filter((thread) => String(thread["Command"]).startsWith("Binlog Dump"));
  return senders.length >= replicas.length;
}
