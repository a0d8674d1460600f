/** Parses the flags of `kvtest run` and `kvtest cluster start` into a configuration, or returns all problems at once. */

import type { ProtocolConfig } from "../replica/protocol/wire.js";
import type { NetworkKind } from "../core/network.js";
import type { RunConfig, TestConfig } from "./config.js";
import { DATACENTER_OPTIONS, readDatacenterFlags } from "./datacenters.js";
import { readNemesisFlags, type NemesisFlags } from "./nemesis-flags.js";
import { invalidValue } from "./invalid-value.js";
import {
  choice,
  createReader,
  decimal,
  duration,
  type Flags,
  integer,
  LIST,
  type OptionSpecs,
  orWord,
  PAIRS,
  SWITCH,
  TEXT,
} from "./option.js";
import { readSettings, scaleTimeout } from "./mode.js";
import { modeOf } from "./modes.js";
import {
  chooseTimeoutFactor,
  expandSettings,
  type ProtocolFlags,
  readBugFlag,
  readProtocolFlags,
  REFERENCE_OPTIONS,
  SHARED_SETTINGS,
} from "./protocol-flags.js";
import {
  checkTransactionSupport,
  expandExpect,
  readClaimFlag,
  adaptWorkload,
  expectPromises,
  DEFAULT_WORKLOAD,
  readWorkloadFlags,
  type WorkloadFlags,
} from "./workload-flags.js";
import type { CustomWorkloadConfig } from "../workload/custom.js";

export const NODES_MAX = 50;

/** The options of `kvtest cluster start`, which `kvtest run` has too. */
export const CLUSTER_OPTIONS = {
  seed: { type: integer({ min: 0, max: 2 ** 32 - 1 }), help: "repeat the random choices", group: "Test:" },
  set: { type: PAIRS, help: "setting of the database, repeatable", group: "Cluster:" },
  nodes: {
    type: integer({ min: 1, max: NODES_MAX, fallback: 5 }),
    default: "5",
    help: "number of nodes",
    group: "Cluster:",
  },
  ...REFERENCE_OPTIONS,
  ...DATACENTER_OPTIONS,
} as const satisfies OptionSpecs;

export const TEST_OPTIONS = {
  workload: {
    type: TEXT,
    placeholder: "[name]",
    help: `${DEFAULT_WORKLOAD} by default; without a name: list all`,
    group: "Test:",
  },
  timeLimit: {
    type: duration({ min: 0.5, max: 86_400 }, "s"),
    alias: "duration",
    default: "15",
    help: "how long clients run",
    group: "Test:",
  },
  operations: {
    type: integer({ min: 1, max: 1e9 }),
    help: "end before the time limit, as soon as this many operations have succeeded",
  },
  concurrency: {
    type: integer({ min: 1, max: 10_000 }),
    alias: "clients",
    default: "10",
    help: "number of clients",
    group: "Test:",
  },
  rate: {
    type: orWord("max", decimal({ min: 0.01, max: 1e6 })),
    placeholder: "<ops/s>",
    default: "500",
    help: "rate of all clients, or max",
    group: "Test:",
  },
  expect: { type: LIST, placeholder: "<what>", help: 'such as causal,converges or "p99 < 50ms"', group: "Test:" },
  simulate: { type: SWITCH, help: "virtual time: fast and deterministic", group: "Test:" },
  timeout: {
    type: duration({ min: 10, max: 600_000 }, "ms"),
    default: "1000",
    help: "how long a client waits for a reply; the default grows with delays above 200 ms",
  },
  allowVacuous: { type: SWITCH, help: "accept runs without successful operations or effective faults" },
  // `--hosts` chooses the other kind.
  network: {
    type: choice(["links", "namespaces", "direct"]),
    placeholder: "<kind>",
    default: "links",
    help: "links (proxies on 127.0.0.1), namespaces (a sandbox for each node; the default with --db on Linux) or direct (no network faults)",
  },
} as const satisfies OptionSpecs;

export const HOST_OPTIONS = {
  hosts: { type: LIST, placeholder: "<names>", help: "remote hosts, as ssh knows them, such as db-1,db-2,db-3" },
  via: {
    type: TEXT,
    placeholder: "<command>",
    help: "opens a connection to host {}, such as 'docker exec -i {}' or 'kubectl exec -i {} --', which are untested (default: ssh {})",
  },
} as const satisfies OptionSpecs;

export const DATABASE_OPTIONS = {
  db: { type: TEXT, placeholder: "<name|file>", help: "etcd, redis, ..., ./mydb.ts or reference", group: "Cluster:" },
  dbBin: {
    type: TEXT,
    placeholder: "<dir>",
    help: "with --db: where its programs are, before PATH; for example another version",
  },
  dbImage: {
    type: TEXT,
    placeholder: "<image>",
    help: "with --db: take its programs from a container image, such as postgres:17, through podman or Docker (untested)",
  },
  endpoints: { type: LIST, placeholder: "<host:port,...>", help: "with --db: test a cluster that runs already" },
  nodeCommand: {
    type: PAIRS,
    placeholder: "<action=command>",
    help: "with --endpoints: how to kill, start, pause or resume a node, such as kill='ssh {host} pkill -9 etcd'; repeatable",
  },
} as const satisfies OptionSpecs;

export type ClusterFlags = Flags<typeof CLUSTER_OPTIONS> &
  ProtocolFlags & {
    /** From the definition of a database. Default: n1, n2, ... */
    readonly nodeNames?: readonly string[];
  };

export type RunFlags = ClusterFlags &
  WorkloadFlags &
  NemesisFlags &
  Flags<typeof TEST_OPTIONS & typeof HOST_OPTIONS & typeof DATABASE_OPTIONS> & {
    /** These come from `expect`. */
    readonly claim?: string;
    readonly limits?: readonly string[];
    /** The parts that a test in code brings along. */
    readonly custom?: { readonly workload?: CustomWorkloadConfig; readonly faults: readonly string[] };
  };

export type ClusterConfig = Pick<RunConfig, "nodes" | "fsync" | "seed" | "bug" | "datacenters"> & {
  readonly protocol: ProtocolConfig;
};
export type ParseResult<T> =
  { readonly ok: true; readonly value: T } | { readonly ok: false; readonly problems: readonly string[] };

export function parseClusterFlags(flags: ClusterFlags, freshSeed: number): ParseResult<ClusterConfig> {
  const problems: string[] = [];
  const value = readClusterFlags(expandSettings(flags, problems), freshSeed, problems);
  return problems.length === 0 ? { ok: true, value } : { ok: false, problems };
}

export type { TestConfig };

/** A test of the reference store. Tests of other databases come from `parseTestFlags`. */
export type ReferenceTestConfig = TestConfig & { readonly protocol: ProtocolConfig };

export function parseRunFlags(given: RunFlags, freshSeed: number): ParseResult<ReferenceTestConfig> {
  const problems: string[] = [];
  const flags: RunFlags = expandExpect(expandSettings(given, problems), problems);
  const hosts = readHostFlags(flags, problems);
  const cluster = readClusterFlags(
    hosts === null ? flags : { ...flags, nodes: String(hosts.length) },
    freshSeed,
    problems,
  );
  const read = createReader(TEST_OPTIONS, flags, problems);
  const timeLimitMs = read("timeLimit");
  const workload = adaptWorkload(readWorkloadFlags(flags, problems), cluster.protocol);
  checkTransactionSupport(workload, flags, cluster.protocol, problems);
  const network: NetworkKind = hosts === null ? read("network") : "hosts";
  const networkFlag = hosts === null ? `--network ${network}` : "--hosts";
  const timeoutFactor = chooseTimeoutFactor(cluster.protocol.replicationDelayMs, cluster.datacenters ?? null);
  const value: ReferenceTestConfig = {
    ...cluster,
    ...(network === "links" ? {} : { network }),
    workload,
    concurrency: read("concurrency"),
    timeLimitMs,
    ...(flags.operations !== undefined && { operations: read("operations") }),
    rate: read("rate"),
    timeoutMs: flags.timeout === undefined ? scaleTimeout(read("timeout"), timeoutFactor) : read("timeout"),
    nemesis: readNemesisFlags(flags, timeLimitMs, { ...cluster, custom: flags.custom?.faults }, problems),
    claims: readClaimFlag(workload, flags, problems),
    ...(flags.limits === undefined ? {} : { limits: flags.limits }),
    ...(flags.simulate === true ? { simulated: true as const } : {}),
  };
  if (flags.cas === true && modeOf(cluster.protocol).cas === "none")
    problems.push(`--cas cannot be combined with --mode ${cluster.protocol.mode} (it has no compare-and-set)`);
  if (flags.simulate === true && !cluster.fsync)
    problems.push("--set fsync=off cannot be combined with --simulate (a simulated disk is always synced)");
  if (flags.simulate === true && network !== "links")
    problems.push(`${networkFlag} cannot be combined with --simulate (a simulated cluster has no network)`);
  if (cluster.datacenters !== undefined && network !== "links")
    problems.push(`${networkFlag} cannot be combined with --datacenters (only links delay messages between them)`);
  if (problems.length > 0) return { ok: false, problems };
  if (flags.claim !== undefined || flags.consistency !== undefined) return { ok: true, value };
  return { ok: true, value: expectPromises(value, flags.faults === undefined ? value.nemesis.faults : ["scripted"]) };
}

/** Starts with a letter or digit, because it becomes an argument of `ssh` and others. */
const HOST_NAME = /^[\w][\w.:@%-]*$/;

/** The names in `--hosts`; null: the nodes run on this machine. */
function readHostFlags({ hosts, via, nodes, network }: RunFlags, problems: string[]): readonly string[] | null {
  if (hosts === undefined) {
    if (via !== undefined) problems.push(`--via "${via}" requires --hosts`);
    return null;
  }
  const names = parseHostNames(hosts, via, problems);
  if (nodes !== undefined && Number(nodes) !== names.length)
    problems.push(`--nodes ${nodes} does not match --hosts, which names ${names.length} (each host runs one node)`);
  if (network !== undefined) problems.push(`--network ${network} cannot be combined with --hosts`);
  return names;
}

export function parseHostNames(hosts: string, via: string | undefined, problems: string[]): readonly string[] {
  const names = hosts.split(",").map((name) => name.trim());
  const invalid = names.filter((name, i) => !HOST_NAME.test(name) || names.indexOf(name) !== i);
  if (invalid.length > 0)
    problems.push(invalidValue("--hosts", hosts, "expected different names of hosts, such as db-1,db-2,db-3"));
  if (via?.includes("{}") === false)
    problems.push(invalidValue("--via", via, "expected a command with {} for the name of the host, such as ssh {}"));
  return names;
}

function readClusterFlags(flags: ClusterFlags, freshSeed: number, problems: string[]): ClusterConfig {
  const datacenters = readDatacenterFlags(flags, problems);
  const placed = datacenters === null ? null : Object.values(datacenters.nodes).flat().length;
  const read = createReader(CLUSTER_OPTIONS, { ...flags, nodes: flags.nodes ?? placed }, problems);
  const count = read("nodes");
  if (placed !== null && placed !== count)
    problems.push(`--nodes ${count} does not match --datacenters ${flags.datacenters}, which has ${placed} nodes`);
  const seed = read("seed") ?? freshSeed;
  const fsync = readSettings(SHARED_SETTINGS, { flags, problems })("fsync");
  const protocol = readProtocolFlags(flags, { nodes: count, datacenters }, problems);
  const nodes = flags.nodeNames ?? Array.from({ length: count }, (_, i) => `n${i + 1}`);
  return {
    nodes,
    ...(datacenters === null ? {} : { datacenters }),
    protocol,
    fsync,
    seed,
    ...readBugFlag(flags.bug, protocol, problems),
  };
}
