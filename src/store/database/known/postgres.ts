/** PostgreSQL: one server, or a fixed primary with streaming replicas. */

import { findProgram } from "../../../cluster/installed-program.js";
import type { NodeSpec } from "../../../cluster/launch.js";
import type { Address } from "../../../core/endpoint.js";
import { setting } from "../../../core/option.js";
import { quoteArgument } from "../../../core/quote-argument.js";
import type { DatabaseDefinition, NamedAddress, Promises } from "../definition.js";
import {
  defineKnownDatabase,
  MOSTLY_THREE,
  Password,
  RUN_DEFAULTS,
  runScript,
} from "./built-in.js";
import { LOGIN, openPostgresSession, POSTGRES_DIALECT } from "./postgres-session.js";
import { replaceReplica } from "./replace-replica.js";
import { CREATE_TABLE, createSqlClient, removeRows, type SqlSession, TABLE } from "./sql-client.js";

const PRIMARY = "n1";

export const ISOLATION = setting("isolation level of transactions", [
  "serializable",
  "repeatable-read",
  "read-committed",
]);

/** What the documentation promises for each isolation level. */
const PROMISED_ISOLATION: { readonly [isolation: string]: string } = {
  serializable: "serializable",
  "repeatable-read": "snapshot-isolation",
  "read-committed": "read-committed",
};

export const promisesOf = ({
  isolation = "",
  reads,
}: {
  readonly [name: string]: string;
}): Promises => ({
  // Serializable transactions do not extend to a standby (section 13.4.1), which has repeatable read.
  transactions:
    PROMISED_ISOLATION[
      reads === "any" && isolation === "serializable" ? "repeatable-read" : isolation
    ] ?? null,
  ...(reads === "any" ? { registers: null } : {}),
});

/** The PostgreSQL servers that kvtest starts. Call it with settings to get its definition. */
export const postgres = defineKnownDatabase("postgres", {
  settings: {
    isolation: ISOLATION,
    reads: setting("any: clients use the replicas too, which refuse writes", ["primary", "any"]),
    synchronous_commit: setting(
      "off: commits are acknowledged up to 10 s before they are on disk",
      ["on", "off"],
    ),
    deadlock_timeout: setting("how long a transaction waits before it looks for a deadlock", [
      "1s",
      "10ms",
    ]),
  },
  results: [
    { flags: "--nodes 1 --workload list-append --nemesis kill", found: null },
    {
      flags:
        '--nodes 1 --set synchronous_commit=off --expect linearizable --faults "at 4s kill n1 for 1s"',
      found: "acknowledged commits are lost",
    },
    { flags: "--set reads=any --expect linearizable", found: "stale reads" },
    {
      flags: "--workload list-append --set isolation=read-committed --expect snapshot-isolation",
      found: "lost updates",
    },
    { flags: "--nodes 1 --workload scan --nemesis kill", found: null },
    { flags: "--nodes 1 --workload scan --set isolation=repeatable-read", found: null },
    {
      flags: "--nodes 1 --workload scan --set isolation=repeatable-read --expect serializable",
      found: "predicate write skew",
    },
  ],
  define: (settings): DatabaseDefinition => {
    const { isolation, reads, synchronous_commit: synchronousCommit, deadlock_timeout } = settings;
    const password = new Password();
    const open: OpenSession = ({ host, port }) =>
      openPostgresSession({ host, port, password: password.forClient() });
    const replacement = replaceReplica(PRIMARY, (nodes) => isReplicating(nodes, open));
    return {
      name: "postgres",
      programs: [
        { command: "postgres", package: "postgresql" },
        { command: "initdb", package: "postgresql" },
        { command: "pg_basebackup", package: "postgresql" },
      ],
      packages: ["pg"],
      version: ["postgres", "--version"],
      closed: { hasPassword: true },
      start: (node) => ({
        ...runScript(
          node.dataDir,
          startScript(node, {
            synchronous_commit: synchronousCommit,
            wal_writer_delay: "10s",
            deadlock_timeout,
          }),
        ),
        env: { PGPASSWORD: password.forServer() },
      }),
      ready: async (at) => {
        const session = await open(at);
        session.close();
        return true;
      },
      readyWithin: "60s",
      leader: PRIMARY,
      status: (at) => readStatus(at, open),
      ...(reads === "any" ? {} : { clientNodes: [PRIMARY] }),
      formed: (nodes) => isReplicating(nodes, open),
      cleanUp: async (node, prefix) => removeRows(await open(node), prefix),
      prepare: (nodes) => createTable(nodes, open),
      ...replacement,
      actions: { vacuum: (node) => vacuum(node, open), ...replacement.actions },
      promises: { ...promisesOf(settings), underFaults: synchronousCommit === "on" },
      client: ({ host, port }) =>
        createSqlClient(
          () => openPostgresSession({ host, port, isolation, password: password.forClient() }),
          POSTGRES_DIALECT,
        ),
      url: ({ host, port }) => `postgres://${password.formatLogin(LOGIN)}${host}:${port}/postgres`,
      scans: true,
      run: RUN_DEFAULTS,
      edgeCases: { except: ["very long keys"] },
      // No other node takes over, so this is about the time of a restart.
      failover: "1s",
      survives: ["power-failure"],
      campaign: {
        nodes: MOSTLY_THREE,
        set: { deadlock_timeout: ["10ms", "10ms", "10ms", "1s"] },
      },
    };
  },
});

type OpenSession = (at: Address) => Promise<SqlSession>;

/** Lets clients and replicas connect from any address, and not only from the same machine. */
const ACCEPT_ALL = "printf 'host %s all all scram-sha-256\\n' all replication >> new/pg_hba.conf";

export const SERVER_OPTIONS = {
  // Paths of sockets are limited to 107 bytes.
  unix_socket_directories: "",
  dynamic_shared_memory_type: "mmap",
  shared_buffers: "16MB",
};

/**
 * Options that exist since version 14. By default, the recovery after a kill syncs each file by
 * itself, which can take seconds.
 */
export const NEWER_OPTIONS =
  process.platform === "linux" ? { recovery_init_sync_method: "syncfs" } : {};

/** A replica that was away needs the log since then. The option was renamed in version 13. */
const KEPT_LOG = { wal_keep_size: "1GB", wal_keep_segments: "64" };

/** Creates the data directory at the first start: empty on the primary, as a copy on a replica. */
function startScript(
  { name, host, port, peers }: NodeSpec,
  settings: { readonly [name: string]: string },
): string {
  const program = (command: string): string => quoteArgument(findProgram(command) ?? command);
  const primary = peers.find((peer) => peer.name === PRIMARY);
  const options = {
    port: String(port),
    listen_addresses: host,
    ...SERVER_OPTIONS,
    max_wal_senders: "20",
    // A replica learns that its primary has vanished only when it next reports, by default after 10 s.
    wal_receiver_status_interval: "1s",
    ...settings,
  };
  const create =
    name === PRIMARY || primary === undefined
      ? `echo "$PGPASSWORD" | ${program("initdb")} --pgdata=new --auth=scram-sha-256 --pwfile=/dev/stdin --username=${LOGIN} --no-sync; ${ACCEPT_ALL}`
      : `until ${program("pg_basebackup")} --pgdata=new --host=${primary.host} --port=${primary.port} --username=${LOGIN} --write-recovery-conf --checkpoint=fast; do rm -rf new; sleep 0.2; done`;

  const flags = Object.entries(options).map(([option, value]) => `-c ${option}='${value}'`);
  return [
    // One sync takes less time than those of `initdb`.
    `if ! [ -d pg ]; then rm -rf new; ${create}; mv new pg; sync -f pg; fi`,
    // The process id in this file may belong to another process by now.
    "rm -f pg/postmaster.pid",
    // The server refuses options that it does not know.
    `known=$(${program("postgres")} --describe-config); newer=`,
    ...Object.entries({ ...NEWER_OPTIONS, ...KEPT_LOG }).map(
      ([option, value]) =>
        `case "$known" in *${option}*) newer="$newer -c ${option}=${value}";; esac`,
    ),
    `exec ${program("postgres")} -D "$PWD/pg" $newer ${flags.join(" ")}`,
  ].join("\n");
}

/** Whether the primary sends its log to all other nodes. */
async function isReplicating(nodes: readonly NamedAddress[], open: OpenSession): Promise<boolean> {
  const primary = nodes.find(({ name }) => name === PRIMARY);
  if (primary === undefined) return false;
  const session = await open(primary);
  try {
    const { rows } = await session.query(
      "select count(*)::int as replicas from pg_stat_replication where state = 'streaming'",
    );
    return rows[0]?.["replicas"] === nodes.length - 1;
  } finally {
    session.close();
  }
}

/** The role of a server, and how much of the log it has written or replayed. */
async function readStatus(at: Address, open: OpenSession): Promise<unknown> {
  const session = await open(at);
  try {
    const { rows } = await session.query(
      `select pg_is_in_recovery() as in_recovery,
        (case when pg_is_in_recovery() then pg_last_wal_replay_lsn() else pg_current_wal_lsn() end)::text as lsn`,
    );
    return rows[0];
  } finally {
    session.close();
  }
}

async function createTable(nodes: readonly NamedAddress[], open: OpenSession): Promise<void> {
  const primary = nodes.find(({ name }) => name === PRIMARY);
  if (primary === undefined) return;
  const session = await open(primary);
  try {
    await session.query("set synchronous_commit = on");
    await session.query(CREATE_TABLE);
  } finally {
    session.close();
  }
}

/**
 * Rewrites the table without dead rows, which locks it, and writes a checkpoint. A replica can only
 * do the latter.
 */
export async function vacuum(node: NamedAddress, open: OpenSession): Promise<string> {
  const session = await open(node);
  const readSize = async (): Promise<unknown> =>
    (await session.query(`select pg_total_relation_size('${TABLE}') as size`)).rows[0]?.["size"];
  try {
    const { rows } = await session.query("select pg_is_in_recovery() as replica");
    const before = await readSize();
    if (rows[0]?.["replica"] !== true) await session.query(`vacuum full ${TABLE}`);
    await session.query("checkpoint");
    return `checkpoint written, table ${String(before)} -> ${String(await readSize())} bytes`;
  } finally {
    session.close();
  }
}
