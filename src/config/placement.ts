/**
 * Reads the options that say where the nodes run, and gives them to the database with its settings.
 */

import { invalidValue, toKebabCase } from "../../checker/base/text.js";
import type { Database, Placement } from "../core/database.js";
import {
  formatValue,
  type Given,
  type GivenOptions,
  nameOption,
  readOptions,
  spell,
  type Values,
} from "../core/option.js";
import { nameNodes } from "../core/test-spec.js";
import { UsageError } from "../core/usage-error.js";
import { REFERENCE } from "../store/reference/reference.js";
import { REFERENCE_OPTIONS } from "../store/reference/settings.js";
import { CLUSTER_OPTIONS, HOST_OPTIONS, PLACEMENT_OPTIONS, splitSettings } from "./options.js";

const HOST_NAME = /^[\w][\w.:@%-]*$/;

/**
 * Validates `--hosts` and `--via`. The names of hosts must not start with a dash, because they
 * become arguments of `ssh` and others.
 */
function findHostProblems({ hosts, via }: Partial<Values<typeof HOST_OPTIONS>>): readonly string[] {
  if (hosts === undefined) {
    return via === undefined ? [] : [`${spell("via")} "${via}" requires ${spell("hosts")}`];
  }

  const problems: string[] = [];
  if (!hosts.every((name, i) => HOST_NAME.test(name) && hosts.indexOf(name) === i)) {
    const expected = "expected different names of hosts, such as db-1,db-2,db-3";
    problems.push(invalidValue(nameOption("hosts"), hosts.join(), expected));
  }
  if (via?.includes("{}") === false) {
    const expected = "expected a command with {} for the name of the host, such as ssh {}";
    problems.push(invalidValue(nameOption("via"), via, expected));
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
      `${spell("nodes")} ${nodes?.length} does not match ${spell("hosts")}, which names ${hosts.length} (each host runs one node)`,
    );
  }
  if (hosts !== undefined && read.network !== undefined) {
    problems.push(`${spell("network")} ${read.network} cannot be combined with ${spell("hosts")}`);
  }

  return {
    nodes: hosts === undefined ? nodes : nameNodes(hosts.length),
    network: hosts === undefined ? read.network : "hosts",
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
        `${spell("set")} ${written}=${formatValue(other)} contradicts ${spell(name)} ${formatValue(value)} (expected one of them)`,
      );
    }

    settings.delete(name);
    if (database === REFERENCE) {
      settings.set(written, value);
    } else {
      problems.push(
        `${spell(name)} applies to the reference store only, not to ${database} (${spell("db")} ${REFERENCE} selects it)`,
      );
    }
  }
  return Object.fromEntries(settings);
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
