/**
 * Reads the options that say where the nodes run, and gives them to the database with its settings.
 */

import { UsageError } from "../core/usage-error.js";
import { invalidValue, toKebabCase } from "../../checker/base/text.js";
import { NODE_NAME } from "../../nemesis/system.js";
import type { Placement, Database } from "../core/database.js";
import type { DatacenterConfig } from "../core/datacenters.js";
import { nameNodes, NODES_MAX } from "../core/test-spec.js";
import {
  type Values,
  readOptions,
  type Given,
  formatValue,
  parseValue,
  duration,
} from "../option.js";
import { REFERENCE } from "../reference/reference.js";
import { REFERENCE_OPTIONS } from "../reference/settings.js";
import {
  HOST_OPTIONS,
  type GivenOptions,
  CLUSTER_OPTIONS,
  DATACENTER_SETTINGS,
  PLACEMENT_OPTIONS,
  splitSettings,
} from "./options.js";

const HOST_NAME = /^[\w][\w.:@%-]*$/;

/**
 * Validates `--hosts` and `--via`. The names of hosts must not start with a dash, because they
 * become arguments of `ssh` and others.
 */
function findHostProblems({ hosts, via }: Partial<Values<typeof HOST_OPTIONS>>): readonly string[] {
  if (hosts === undefined) return via === undefined ? [] : [`--via "${via}" requires --hosts`];

  const problems: string[] = [];
  if (!hosts.every((name, i) => HOST_NAME.test(name) && hosts.indexOf(name) === i)) {
    const expected = "expected different names of hosts, such as db-1,db-2,db-3";
    problems.push(invalidValue("--hosts", hosts.join(), expected));
  }
  if (via?.includes("{}") === false) {
    const expected = "expected a command with {} for the name of the host, such as ssh {}";
    problems.push(invalidValue("--via", via, expected));
  }
  return problems;
}

export function readPlacement(options: GivenOptions, problems: string[]): Placement {
  const read = readOptions(
    { nodes: CLUSTER_OPTIONS.nodes, ...PLACEMENT_OPTIONS },
    options,
    problems,
  );

  const { hosts, nodes } = read;
  problems.push(...findHostProblems(read));
  if (hosts !== undefined && (nodes ?? hosts).length !== hosts.length) {
    problems.push(
      `--nodes ${nodes?.length} does not match --hosts, which names ${hosts.length} (each host runs one node)`,
    );
  }
  if (hosts !== undefined && read.network !== undefined) {
    problems.push(`--network ${read.network} cannot be combined with --hosts`);
  }

  const settings = splitSettings(options).placement;
  const datacenters = readDatacenters(settings, problems);
  const placed = datacenters && Object.values(datacenters.nodes).flat();
  const chosen = hosts === undefined ? (nodes ?? placed) : nameNodes(hosts.length);
  if (placed !== undefined && placed.length !== chosen?.length) {
    problems.push(
      `--nodes ${chosen?.length} does not match --set datacenters=${formatValue(settings["datacenters"])}, which has ${placed.length} nodes`,
    );
  }

  const network = hosts === undefined ? read.network : "hosts";
  if (datacenters !== undefined && (network ?? "proxies") !== "proxies") {
    const option = hosts === undefined ? `--network ${network}` : "--hosts";
    problems.push(
      `${option} cannot be combined with --set datacenters (only proxies delay messages between them)`,
    );
  }

  return {
    nodes: chosen,
    datacenters,
    network,
    simulated: read.simulate,
    bin: read.dbBin,
    image: read.dbImage,
    endpoints: read.endpoints,
    nodeCommands: options.nodeCommand,
  };
}

/**
 * The settings of the database: those in `set`, and those that have options of their own, such as
 * `mode`.
 */
export function readDatabaseSettings(
  { name: database }: Database,
  options: GivenOptions,
  problems: string[],
): Given {
  const settings = new Map(Object.entries(splitSettings(options).database));
  for (const name of Object.keys(REFERENCE_OPTIONS).filter(
    (option) => options[option] !== undefined,
  )) {
    const written = toKebabCase(name);
    const value = options[name];
    const other = settings.get(written) ?? settings.get(name) ?? value;
    if (formatValue(other) !== formatValue(value)) {
      problems.push(
        `--set ${written}=${formatValue(other)} contradicts --${written} ${formatValue(value)} (expected one of them)`,
      );
    }

    settings.delete(name);
    if (database === REFERENCE) {
      settings.set(written, value);
    } else {
      problems.push(
        `--${written} applies to the reference store only, not to ${database} (--db ${REFERENCE} selects it)`,
      );
    }
  }
  return Object.fromEntries(settings);
}

function readDatacenters(settings: Given, problems: string[]): DatacenterConfig | undefined {
  const { datacenters, wanDelay, wanJitter } = readOptions(
    DATACENTER_SETTINGS,
    settings,
    problems,
    "--set ",
  );
  if (datacenters === undefined) {
    for (const [name, value] of Object.entries(settings)) {
      problems.push(`--set ${name}=${formatValue(value)} requires --set datacenters`);
    }
    return undefined;
  }

  const givenJitter = settings["wan-jitter"];
  if (givenJitter !== undefined && wanDelay === undefined) {
    problems.push(`--set wan-jitter=${formatValue(givenJitter)} requires --set wan-delay`);
  }

  const nodes = placeNodes(datacenters, problems);
  if (nodes === null) return undefined;
  return { nodes, roundTrips: readRoundTrips(wanDelay, nodes, problems), jitter: wanJitter };
}

/** Gives each data centre of `--set datacenters` its nodes. Returns null after adding a problem. */
function placeNodes(
  datacenters: readonly string[],
  problems: string[],
): DatacenterConfig["nodes"] | null {
  const nodes: { [name: string]: readonly string[] } = {};
  let count = 0;
  for (const part of datacenters) {
    const [, name, digits] = /^([A-Za-z][\w.]*)=(\d+)$/.exec(part) ?? [];
    const size = Number(digits);
    const isNewName = name !== undefined && nodes[name] === undefined && NODE_NAME.test(name);
    if (!isNewName || size < 1 || count + size > NODES_MAX) {
      const expected = "expected names with numbers of nodes, such as eu=3,us=3,asia=1";
      problems.push(invalidValue("--set datacenters", datacenters.join(), expected));
      return null;
    }

    nodes[name] = nameNodes(count + size).slice(count);
    count += size;
  }
  return nodes;
}

/** Reads the parts of `--set wan-delay`, such as eu-us=80. */
function readRoundTrips(
  wanDelay: readonly string[] | undefined,
  nodes: DatacenterConfig["nodes"],
  problems: string[],
): DatacenterConfig["roundTrips"] {
  return [...new Set(wanDelay)].flatMap((part, i, parts): DatacenterConfig["roundTrips"] => {
    const [, a = "", b = "", time] = /^([^-=]+)-([^-=]+)=(.+)$/.exec(part) ?? [];
    if (nodes[a] === undefined || nodes[b] === undefined || a === b) {
      const names = Object.keys(nodes).join(", ");
      const expected = `expected two data centres and ms, such as eu-us=80, among ${names}`;
      problems.push(invalidValue("--set wan-delay", part, expected));
      return [];
    }
    if (parts.slice(0, i).some((earlier) => earlier.startsWith(`${a}-${b}=`))) {
      problems.push(`--set wan-delay: ${a}-${b} has several values (expected one)`);
    }

    const ms = parseValue(
      "--set wan-delay",
      time,
      duration({ min: 0, max: 60_000 }, "ms"),
      problems,
    );
    return [{ between: [a, b], ms: ms ?? 0 }];
  });
}

/**
 * Splits the names of `--hosts`, for commands that only use the hosts.
 * @throws UsageError if a name or `via` is invalid
 */
export function requireHostNames(names: string, via: string | undefined): readonly string[] {
  const hosts = names.split(",").map((name) => name.trim());
  const problems = findHostProblems({ hosts, via });
  if (problems.length > 0) throw new UsageError("invalid options:", problems);
  return hosts;
}
