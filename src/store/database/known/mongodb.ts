/** MongoDB: a replica set, with its write concerns, read concerns and read preferences. */

import type { Document } from "mongodb";
import type { LaunchCommand, NodeSpec } from "../../../cluster/launch.js";
import type { Address } from "../../../core/endpoint.js";
import { setting } from "../../../core/option.js";
import { quoteArgument } from "../../../core/quote-argument.js";
import type { DatabaseDefinition, NamedAddress } from "../definition.js";
import { defineKnownDatabase, MOSTLY_THREE, RUN_DEFAULTS, runScript } from "./built-in.js";
import {
  COLLECTION,
  type Concerns,
  createMongoClients,
  DATABASE,
  MemberConnection,
  rangeOf,
} from "./mongodb-client.js";

/** A set has at most seven members that vote. */
const VOTERS_MAX = 7;
const ROLE_TIMEOUT_MS = 1_000;
const FAILOVER = '--faults "at 3s isolate leader for 8s" --time-limit 13';

/**
 * What the documentation promises for transactions that are committed with w=majority, by read
 * concern.
 */
const PROMISED_ISOLATION: { readonly [readConcern: string]: string } = {
  linearizable: "snapshot-isolation",
  majority: "read-committed",
};

/** The MongoDB replica set that kvtest starts. Call it with settings to get its definition. */
export const mongodb = defineKnownDatabase("mongodb", {
  settings: {
    w: setting("write concern: the members that must have a write", ["majority", "1", "2", "3"]),
    j: setting("true: they must have it on disk, as w=majority implies", ["false", "true"]),
    readConcern: setting("linearizable: only the primary answers, and transactions use snapshot", [
      "linearizable",
      "majority",
      "local",
    ]),
    readPreference: setting("nearest: clients read from their own member, without a transaction", [
      "primary",
      "nearest",
    ]),
    syncdelay: setting("seconds between checkpoints", ["60", "1"]),
    // MongoDB's own default is 10 s, which is longer than most faults.
    electionTimeoutMillis: setting("ms without a heartbeat until an election; four heartbeats", [
      "2000",
      "1000",
    ]),
  },
  results: [
    { flags: "--nemesis partition,kill --time-limit 30", found: null },
    { flags: '--trials "all nodes down"', found: null },
    { flags: `--workload list-append ${FAILOVER}`, found: null },
    { flags: `--workload watch ${FAILOVER}`, found: null },
    {
      flags: `--set w=1 --expect linearizable ${FAILOVER}`,
      found: "acknowledged writes are lost at a failover",
    },
    {
      flags: `--set readConcern=local,readPreference=nearest --expect linearizable ${FAILOVER}`,
      found: "stale reads",
    },
    {
      flags: "--workload list-append --expect serializable",
      found: "write skew, which snapshot isolation permits",
    },
  ],
  define: ({
    w,
    j,
    readConcern,
    readPreference,
    syncdelay,
    electionTimeoutMillis,
  }): DatabaseDefinition => {
    const isDurable = w === "majority";
    const concerns: Concerns = {
      writeConcern: { w: isDurable ? w : Number(w), ...(j === "true" && { journal: true }) },
      readConcern,
      readsFromPrimary: readPreference === "primary" || readConcern === "linearizable",
    };
    return {
      name: "mongodb",
      programs: [{ command: "mongod", package: "mongodb" }],
      packages: ["mongodb"],
      version: ["mongod", "--version"],
      // Members know each other by one address, so kvtest cannot put a proxy on each link.
      network: "namespaces",
      closed: {},
      start: (node) => startMember(node, syncdelay),
      ready: async (at) => (await readRole(at)) !== null,
      readyWithin: "90s",
      formed: (nodes) => formReplicaSet(nodes, Number(electionTimeoutMillis)),
      leader: async (nodes) => (await findPrimary(nodes))?.name ?? null,
      status: {
        do: async (at) => (await readRole(at)) ?? Promise.reject(new Error("isMaster has failed")),
        fields: ["ismaster", "secondary", "primary", "electionId", "lastWrite/opTime"],
      },
      prepare: createCollection,
      cleanUp: removeEntries,
      actions: {
        compact,
        "step-down": { do: (_, { nodes }) => stepDown(nodes), needsPeers: true },
        // The member keeps its data, and catches up when it is added again.
        leave: {
          do: (node, { nodes }) => setMember(node, nodes, false),
          undo: (node, { nodes }) => setMember(node, nodes, true),
          needsPeers: true,
        },
      },
      writeNodes: "leader",
      ...(concerns.readsFromPrimary && { clientNodes: "leader" }),
      // Without w=majority, writes can be rolled back after an election, which a busy machine
      // causes without any fault.
      promises: {
        registers: isDurable && readConcern === "linearizable" ? "linearizable" : null,
        transactions:
          isDurable && concerns.readsFromPrimary ? (PROMISED_ISOLATION[readConcern] ?? null) : null,
        watch: isDurable,
        underFaults: isDurable,
      },
      client: createMongoClients(concerns),
      run: RUN_DEFAULTS,
      failover: "4s",
      survives: ["power-failure"],
      campaign: {
        nodes: MOSTLY_THREE,
        set: { syncdelay: [1, 1, 60], electionTimeoutMillis: [1000, 1000, 1000, 2000] },
      },
    };
  },
});

function startMember({ host, port, dataDir }: NodeSpec, syncdelay: string): LaunchCommand {
  const options = {
    replSet: "kvtest",
    bind_ip: host,
    port,
    dbpath: dataDir,
    syncdelay,
    oplogSize: 256,
    wiredTigerCacheSizeGB: 0.25,
    // By default the journal takes 300 MB from the start.
    wiredTigerEngineConfigString: "log=(file_max=10MB,prealloc=false)",
  };
  const parameters = {
    diagnosticDataCollectionEnabled: false,
    // The transaction of a client that has gone blocks its keys, by default for a minute.
    transactionLifetimeLimitSeconds: 3,
    // Otherwise a secondary keeps waiting for a primary that is cut off, and the new primary has no
    // majority for its writes.
    oplogFetcherSteadyStateMaxFetcherRestarts: 0,
  };

  const args = [
    "--nounixsocket",
    "--quiet",
    ...Object.entries(options).map(([option, value]) => `--${option}=${value}`),
    ...Object.entries(parameters).map(([name, value]) => `--setParameter=${name}=${value}`),
  ];
  const script = [
    "version=$(mongod --version)",
    // Before version 4.4, this wait is always 5 s.
    'case "$version" in *"db version v4."[02].*) ;; *) set -- --setParameter=oplogNetworkTimeoutBufferSeconds=1;; esac',
    // Since version 5, a member goes on serving for 15 s after SIGTERM.
    'case "$version" in *"db version v4."*) ;; *) set -- "$@" --setParameter=shutdownTimeoutMillisForSignaledShutdown=100;; esac',
    `exec mongod ${args.map(quoteArgument).join(" ")} "$@"`,
  ];
  return runScript(dataDir, script.join("\n"));
}

async function withMember<T>(
  at: Address,
  ask: (member: MemberConnection) => Promise<T>,
): Promise<T> {
  const member = await MemberConnection.open(at);
  return ask(member).finally(() => member.close());
}

const runCommand = (at: Address, database: string, command: Document): Promise<Document> =>
  withMember(at, ({ client }) => client.db(database).command(command));

/** The reply to `isMaster`, which is `hello` in all versions. */
interface Role {
  readonly ismaster: boolean;
  readonly secondary?: boolean;
  /** True while the member belongs to no replica set. */
  readonly isreplicaset?: boolean;
  /** Grows with the term. */
  readonly electionId?: { toHexString(): string };
}

/** Resolves with null if the member does not answer. */
const readRole = (at: Address): Promise<Role | null> =>
  withMember(
    at,
    ({ client }) =>
      client.db("admin").command({ isMaster: 1 }, { timeoutMS: ROLE_TIMEOUT_MS }) as Promise<Role>,
  ).catch(() => null);

/** Finds the primary. If two members claim that role, the member with the later term wins. */
async function findPrimary(nodes: readonly NamedAddress[]): Promise<NamedAddress | null> {
  const roles = await Promise.all(nodes.map(readRole));
  const terms = roles.map((role) =>
    role?.ismaster === true ? (role.electionId?.toHexString() ?? "") : "",
  );
  const latest = terms.toSorted().at(-1) ?? "";
  return latest === "" ? null : nodes[terms.indexOf(latest)]!;
}

/**
 * Initiates the set if no member has a configuration. Resolves with whether one member is the
 * primary and all others are secondaries.
 */
async function formReplicaSet(
  nodes: readonly NamedAddress[],
  electionTimeoutMillis: number,
): Promise<boolean> {
  const roles = await Promise.all(nodes.map(readRole));
  if (roles.every((role) => role?.isreplicaset === true)) {
    const members = nodes.map(({ host, port }, _id) => ({
      _id,
      host: `${host}:${port}`,
      ...(_id >= VOTERS_MAX && { votes: 0, priority: 0 }),
    }));
    const settings = {
      electionTimeoutMillis,
      heartbeatIntervalMillis: electionTimeoutMillis / 4,
      catchUpTimeoutMillis: 500,
    };
    await runCommand(nodes[0]!, "admin", { replSetInitiate: { _id: "kvtest", members, settings } });
  }

  const count = (field: keyof Role): number =>
    roles.filter((role) => role?.[field] === true).length;
  return count("ismaster") === 1 && count("secondary") === nodes.length - 1;
}

/** Creates the collection in advance, because before version 4.4 a transaction cannot. */
async function createCollection(nodes: readonly NamedAddress[]): Promise<void> {
  await withMember(await requirePrimary(nodes), async ({ client }) => {
    const database = client.db(DATABASE);
    if (await database.listCollections({ name: COLLECTION }).hasNext()) return;
    await database.createCollection(COLLECTION, { writeConcern: { w: nodes.length } });
  });
}

/** Removes the keys of a run, and the collection unless it has keys of another run. */
const removeEntries = (node: NamedAddress, prefix: string): Promise<void> =>
  withMember(node, async ({ data }) => {
    await data.deleteMany({ _id: rangeOf(prefix) });
    if ((await data.findOne()) === null) await data.drop();
  });

async function requirePrimary(nodes: readonly NamedAddress[]): Promise<NamedAddress> {
  const primary = await findPrimary(nodes);
  if (primary === null) throw new Error("the replica set has no primary");
  return primary;
}

/** Has the primary hand over to a secondary that has caught up. */
async function stepDown(nodes: readonly NamedAddress[]): Promise<string> {
  const primary = await requirePrimary(nodes);
  await runCommand(primary, "admin", { replSetStepDown: 2, secondaryCatchUpPeriodSecs: 1 });
  return `${primary.name} has stepped down`;
}

interface Member {
  readonly _id: number;
  readonly host: string;
}

/** Removes a node from the replica set, or adds it. The primary refuses to remove itself. */
async function setMember(
  { name, host, port }: NamedAddress,
  nodes: readonly NamedAddress[],
  isMember: boolean,
): Promise<string> {
  const primary = await requirePrimary(nodes);
  const { config } = await runCommand(primary, "admin", { replSetGetConfig: 1 });
  const earlier: readonly Member[] = config.members;
  const own = { _id: nodes.findIndex((node) => node.name === name), host: `${host}:${port}` };
  const others = earlier.filter((member) => member.host !== own.host);

  if (others.length < earlier.length !== isMember) {
    const votes = own._id >= VOTERS_MAX ? { votes: 0, priority: 0 } : {};
    const members = isMember ? [...others, { ...own, ...votes }] : others;
    const replSetReconfig = { ...config, version: config.version + 1, members };
    await runCommand(primary, "admin", { replSetReconfig });
  }
  return `${name} is ${isMember ? "a" : "no"} member`;
}

/** Writes a checkpoint, and returns unused space to the file system. */
async function compact(node: NamedAddress): Promise<string> {
  await runCommand(node, "admin", { fsync: 1 });
  await runCommand(node, DATABASE, { compact: COLLECTION, force: true });
  return "checkpoint written, collection compacted";
}
