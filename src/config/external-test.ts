/** Builds tests of external databases: their settings, the flags that apply to them, and what they claim by default. */

import { checkerForWorkload } from "../../checker/judge.js";
import {
  isLeaderFoundByWrites,
  type ConfigurableDatabase,
  type DatabaseDefinition,
  NODE_ACTIONS,
  supportsOperation,
} from "../definition/database.js";
import { hasContainers, listNodes, resolveNode } from "../definition/nodes.js";
import { hideSecrets } from "../core/secrets.js";
import { expandDefinition, findNodeProblems, needsNamespaces } from "./node-definitions.js";
import { CYCLE_WORKLOADS } from "../workload/cycles.js";
import { definitionOf, isRegister, methodsOf, WORKLOAD_NAMES, type WorkloadName } from "../workload/workload.js";
import { parseDatabase } from "./database-schema.js";
import type { ExternalHardware } from "../cluster/fault-support.js";
import { type ClaimName, type ExternalProtocol, type WorkloadConfig } from "./config.js";
import { type ParseResult, parseRunFlags, type RunFlags, type TestConfig } from "./flags.js";
import { findRepeatedNames, invalidValue } from "./invalid-value.js";
import { formatList, toKebabCase } from "../../checker/base/text.js";
import { REFERENCE_OPTIONS, SETTING_NAMES } from "./protocol-flags.js";
import { readRunOptions } from "./run-options.js";
import { expandExpect, isPromised } from "./workload-flags.js";

/** A database as it was found: built into kvtest, or in a file. */
export interface DatabaseSource {
  readonly database: DatabaseDefinition | ConfigurableDatabase;
  readonly isBuiltIn: boolean;
  /** The directory of the file, where its nodes start. Absent: it has no file of its own. */
  readonly cwd?: string;
  /** The file and line of a field of the definition, such as "db.yaml:4". Absent: it has no file. */
  readonly locate?: (field: readonly string[]) => string;
}

/** A configured database. */
export interface ChosenDatabase extends Pick<DatabaseSource, "isBuiltIn" | "cwd" | "locate"> {
  readonly definition: DatabaseDefinition;
  /** The value of each setting; null: the database has no settings. */
  readonly settings: { readonly [name: string]: string } | null;
}

/** The flags that choose and configure a database. `--isolation X` is short for `--set isolation=X`. */
export type DatabaseFlags = Pick<
  RunFlags,
  "db" | "set" | "isolation" | "endpoints" | "nodeCommand" | "dbBin" | "dbImage"
>;

export function configureDatabase(
  { database, isBuiltIn, cwd, locate }: DatabaseSource,
  { set = [], isolation, dbBin: bin, dbImage: image, ...flags }: DatabaseFlags,
): ParseResult<ChosenDatabase> {
  const texts = [
    ...set.flatMap((one) => one.split(",")),
    ...(isolation === undefined ? [] : [`isolation=${isolation}`]),
  ];
  const isConfigurable = "define" in database;
  const settings = isConfigurable ? parseSettings(texts, database.settings) : parseVariables(texts);
  if (!settings.ok) return settings;
  const repeated = findRepeatedNames("--node-command", flags.nodeCommand ?? []);
  if (repeated.length > 0) return { ok: false, problems: repeated };
  const attach = readAttachFlags(flags);
  const parsed = parseDatabase({
    ...(isConfigurable ? database.define(settings.value) : database),
    ...(attach === null ? {} : { attach }),
    ...(image === undefined ? {} : { image }),
  });
  if (!parsed.ok) return parsed;
  if ("define" in parsed.value) return { ok: false, problems: ["define must return a definition without settings"] };
  const expanded = expandDefinition(parsed.value, isConfigurable ? {} : settings.value, cwd ?? ".");
  if (!expanded.ok) return expanded;
  const { definition } = expanded.value;
  const recorded = Object.entries(expanded.value.settings)
    .filter(([name, value]) => Object.hasOwn(settings.value, name) || (value !== "" && PLAIN_VALUE.test(value)))
    .map(([name, value]) => [name, hideSecrets(`${name}=${value}`).slice(name.length + 1, name.length + 101)] as const);
  return {
    ok: true,
    value: {
      definition: bin === undefined ? definition : { ...definition, bin },
      isBuiltIn,
      cwd,
      locate,
      settings: isConfigurable ? settings.value : recorded.length === 0 ? null : Object.fromEntries(recorded),
    },
  };
}

/** A value that a shell or an interpreter cannot take for code, an option or a path. */
export const PLAIN_VALUE = /^(?:\w[\w.+-]{0,99}|-[\d.]+|)$/;

function parseVariables(texts: readonly string[]): ParseResult<{ readonly [name: string]: string }> {
  const problems = [
    ...findRepeatedNames("--set", texts),
    ...texts
      .filter((text) => /^[^=]*=\d+\.\.\d+$/.test(text))
      .map((text) => invalidValue("--set", text, "expected one value; kvtest sweep takes ranges")),
    ...texts
      .filter((text) => !/^[\w.-]+=/.test(text))
      .map((text) => invalidValue("--set", text, "expected NAME=VALUE")),
  ];
  const pairs = texts.map((text) => [text.slice(0, text.indexOf("=")), text.slice(text.indexOf("=") + 1)] as const);
  return problems.length === 0 ? { ok: true, value: Object.fromEntries(pairs) } : { ok: false, problems };
}

/** Null without these flags. The result is validated with the definition. */
function readAttachFlags({ endpoints, nodeCommand = [] }: DatabaseFlags): object | null {
  if (endpoints === undefined && nodeCommand.length === 0) return null;
  const commands = nodeCommand.map((text) => {
    const at = text.indexOf("=");
    return [text.slice(0, at), text.slice(at + 1)] as const;
  });
  return {
    endpoints: endpoints?.split(",") ?? [],
    ...(commands.length === 0 ? {} : { commands: Object.fromEntries(commands) }),
  };
}

function parseSettings(
  texts: readonly string[],
  settings: ConfigurableDatabase["settings"],
): ParseResult<{ readonly [name: string]: string }> {
  const values = Object.fromEntries(
    Object.entries(settings).map(
      ([
        name,
        {
          values: [first],
        },
      ]) => [name, first],
    ),
  );
  const problems = [...findRepeatedNames("--set", texts)];
  for (const text of texts) {
    const [name = "", value = ""] = text.split("=", 2);
    const setting = Object.hasOwn(settings, name) ? settings[name] : undefined;
    if (setting?.values.includes(value) === true) {
      values[name] = value;
      continue;
    }
    const expected = Object.entries(settings)
      .filter(([known]) => setting === undefined || known === name)
      .map(([known, { values: all }]) => `${known}=${all.join("|")}`);
    const accepted = expected.length === 0 ? "this database has no settings" : `expected ${expected.join(", ")}`;
    problems.push(invalidValue("--set", text, accepted));
  }
  return problems.length === 0 ? { ok: true, value: values } : { ok: false, problems };
}

/** Flags that apply to the reference store only. */
const REFERENCE_FLAGS = [...Object.keys(REFERENCE_OPTIONS), ...SETTING_NAMES, "simulate"].filter(
  (flag) => flag !== "isolation",
);

/** The value of `--db` for the reference store. */
export const REFERENCE_DB = "reference";

const DATABASE_ONLY = ["dbBin", "dbImage", "endpoints", "nodeCommand"] as const;

/** The test that the flags of `kvtest run` describe. `database` null: the reference store. */
export function parseTestFlags(
  flags: RunFlags,
  database: ChosenDatabase | null,
  freshSeed: number,
): ParseResult<TestConfig> {
  if (database !== null) {
    const problems: string[] = [];
    const workload = flags.custom?.workload?.title ?? flags.workload ?? database.definition.run?.["workload"];
    const parsed = parseExternalRunFlags(expandExpect({ ...flags, workload }, problems), database, freshSeed);
    return problems.length === 0
      ? parsed
      : { ok: false, problems: [...problems, ...(parsed.ok ? [] : parsed.problems)] };
  }
  const problems = DATABASE_ONLY.filter((name) => flags[name] !== undefined).map(
    (name) => `--${toKebabCase(name)} ${String(flags[name])} requires --db`,
  );
  const unsupported = Object.keys(flags.custom?.workload?.operations ?? {}).filter(
    (f) => !["read", "write", "cas"].includes(f),
  );
  if (unsupported.length > 0)
    problems.push(`the reference store has no ${unsupported.join(", ")} (it has read, write, cas)`);
  const methods = methodsOf({ name: flags.workload ?? "" });
  if (methods !== null)
    problems.push(
      `--workload ${flags.workload} requires --db with a client that has ${formatList(methods)}, which the reference store does not (kvtest doctor --db lists the workloads of each database)`,
    );
  const parsed = parseRunFlags(flags, freshSeed);
  return problems.length === 0 ? parsed : { ok: false, problems: [...problems, ...(parsed.ok ? [] : parsed.problems)] };
}

/** The test that the flags of `kvtest run` describe. Without flags for claims, it claims what the database promises. */
function parseExternalRunFlags(flags: RunFlags, database: ChosenDatabase, freshSeed: number): ParseResult<TestConfig> {
  const { definition } = database;
  const problems = Object.entries(flags)
    .filter(([name, value]) => value !== undefined && REFERENCE_FLAGS.includes(name))
    .map(
      ([name]) =>
        `--${toKebabCase(name)} applies to the reference store only, not to ${definition.name} (--db ${REFERENCE_DB} selects it)`,
    );
  const { transactions = "strict-serializable" } = definition.promises ?? {};
  const isCycle = Object.hasOwn(CYCLE_WORKLOADS, flags.workload ?? definition.run?.["workload"] ?? "");
  // The isolation level is a setting of the database.
  const own = Object.fromEntries(
    Object.entries(flags).filter(([name]) => name !== "isolation" && name !== "set" && !REFERENCE_FLAGS.includes(name)),
  );
  const { attach } = definition;
  for (const flag of ["nodes", "hosts", "dbBin", "dbImage"] as const)
    if (attach !== undefined && flags[flag] !== undefined)
      problems.push(`--${toKebabCase(flag)} ${flags[flag]} cannot be combined with --endpoints`);
  if (flags.hosts !== undefined && (definition.bin ?? definition.image) !== undefined)
    problems.push(
      `--hosts cannot use the programs of ${definition.bin ?? definition.image}: they must be installed on the hosts`,
    );
  if (flags.dbBin !== undefined && flags.dbImage !== undefined)
    problems.push("--db-bin cannot be combined with --db-image");
  const {
    nodes = "3",
    nemesisInterval,
    ...defaults
  } = readRunOptions(definition.run ?? {}, (name, problem) =>
    problems.push(`run.${name} of ${definition.name}: ${problem}`),
  );
  const named =
    attach === undefined && definition.nodes !== undefined ? listNodes(definition, "replica", "router") : null;
  if (named !== null) problems.push(...findNamingConflicts(named, flags, definition));
  const parsed = parseRunFlags(
    {
      // Each host runs one node.
      ...(flags.hosts === undefined ? { nodes: String(attach?.endpoints.length ?? nodes) } : {}),
      ...defaults,
      ...(flags.nemesis !== undefined && flags.nemesis !== "none" && { nemesisInterval }),
      ...(isCycle && transactions !== null ? { consistency: transactions } : {}),
      ...own,
      ...(named !== null && named.length > 0 && { nodes: String(named.length), nodeNames: named }),
    },
    freshSeed,
  );
  if (!parsed.ok) return { ok: false, problems: [...problems, ...parsed.problems] };
  const config = parsed.value;
  problems.push(...findNodeProblems(definition, config.nodes));
  const hasFixedPorts = config.nodes.some((node) => resolveNode(definition, node).port !== undefined);
  if (
    flags.hosts !== undefined &&
    (hasFixedPorts ||
      hasContainers(definition) ||
      definition.ports !== undefined ||
      listNodes(definition, "helper", "task").length > 0)
  )
    problems.push("--hosts cannot be combined with compose, port, ports or helpers in the definition");
  const unsupported = findUnsupportedWorkload(config.workload, definition);
  if (unsupported !== null) problems.push(unsupported);
  if (config.claims.includes("converges") && flags.claim !== undefined && !canReadState(definition, config.workload))
    problems.push(`converges requires the state of each node, but the client of ${definition.name} has no dump`);
  for (const field of ["clientNodes", "writeNodes"] as const) {
    const named = definition[field] ?? [];
    const unknown = named === "leader" ? [] : named.filter((node) => !config.nodes.includes(node));
    if (unknown.length > 0)
      problems.push(invalidValue(field, unknown.join(","), `expected some of ${config.nodes.join(", ")}`));
  }
  const chosen = (flags.network ?? defaults["network"]) === undefined ? undefined : (config.network ?? "links");
  const required = needsNamespaces(definition, config.nodes) ? "namespaces" : definition.network;
  const network = attach !== undefined ? "direct" : flags.hosts !== undefined ? "hosts" : (required ?? chosen);
  if (flags.network !== undefined && chosen !== network)
    problems.push(invalidValue("--network", flags.network, `${definition.name} requires ${network}`));
  if (problems.length > 0) return { ok: false, problems };
  const { network: _, ...rest } = config;
  const hasFaults = config.nemesis.faults.length > 0 || flags.faults !== undefined;
  const value: TestConfig = {
    ...rest,
    ...(network === undefined ? {} : { network }),
    protocol: describeProtocol(database),
  };
  if (flags.claim !== undefined) return { ok: true, value };
  if (flags.consistency === undefined) {
    const promised = promisedBy(definition, value, hasFaults);
    const isOpen =
      typeof definition.clientNodes === "object" &&
      isRegister(value.workload) &&
      promised.claims.length > 0 &&
      !promised.claims.includes("converges");
    const unpromised = listUnpromised(definition, value).filter(
      (kind) => flags.faults !== undefined || config.nemesis.faults.includes(kind),
    );
    return {
      ok: true,
      value: {
        ...value,
        ...promised,
        ...(isOpen && { convergesIfReadable: true }),
        ...(unpromised.length > 0 && { unpromised }),
      },
    };
  }
  return { ok: true, value: { ...value, claims: decidable(value.claims, definition, value) } };
}

/** `named`: the nodes that the definition names. */
function findNamingConflicts(
  named: readonly string[],
  flags: RunFlags,
  { name }: DatabaseDefinition,
): readonly string[] {
  if (named.length === 0) return [`${name} has no nodes to test (expected one with "role: replica")`];
  return [
    ...(flags.nodes === undefined || Number(flags.nodes) === named.length
      ? []
      : [invalidValue("--nodes", flags.nodes, `${name} has ${named.length}: ${named.join(", ")}`)]),
    ...(flags.datacenters === undefined ? [] : ["--datacenters cannot be combined with named nodes"]),
  ];
}

function describeProtocol({ definition, isBuiltIn, settings }: ChosenDatabase): ExternalProtocol {
  const { image, bin } = definition;
  const isFromImage = image !== undefined && bin === undefined;
  const { clock, disk } = definition.hardware ?? {};
  const hasOwnFiles = isFromImage || hasContainers(definition);
  const hardware: ExternalHardware = {
    ...(clock === undefined || hasOwnFiles ? {} : { clock }),
    ...(disk === undefined || (disk === "libfiu" && hasOwnFiles) ? {} : { disk: disk === "libfiu" ? disk : "tmpfs" }),
  };
  return {
    mode: "external",
    database: definition.name,
    ...(isBuiltIn ? { isBuiltIn } : {}),
    ...(settings === null ? {} : { settings }),
    ...(isFromImage ? { image } : {}),
    ...(definition.attach === undefined
      ? {}
      : { attached: NODE_ACTIONS.filter((action) => definition.attach?.commands?.[action] !== undefined) }),
    ...(definition.leader === undefined && !isLeaderFoundByWrites(definition) ? {} : { hasLeader: true }),
    ...(definition.membership === undefined ? {} : { hasMembership: true }),
    ...(definition.maintain === undefined ? {} : { hasMaintenance: true }),
    ...(Object.keys(hardware).length === 0 ? {} : { hardware }),
  };
}

/** The workloads that the client of the database supports. */
export function listWorkloads(definition: DatabaseDefinition): readonly WorkloadName[] {
  const hasRegisters = supportsOperation(definition, "read") && supportsOperation(definition, "write");
  const hasTransactions = supportsOperation(definition, "transact");
  return WORKLOAD_NAMES.filter(
    (name) =>
      methodsOf({ name })?.every((method) => supportsOperation(definition, method)) ??
      (isRegister({ name }) ? hasRegisters : hasTransactions && definition.workloads?.includes(name) !== false),
  );
}

function findUnsupportedWorkload(workload: WorkloadConfig, definition: DatabaseDefinition): string | null {
  if (workload.name === "custom") {
    const lacking = Object.keys(workload.operations).filter((f) => !supportsOperation(definition, f));
    return lacking.length === 0
      ? null
      : `the client of ${definition.name} has no ${lacking.join(", ")}, which ${workload.title} uses`;
  }
  const { name } = workload;
  const supported = listWorkloads(definition);
  if (supported.some((one) => one === name)) return null;
  const missing = formatList(methodsOf(workload) ?? (isRegister(workload) ? ["read", "write"] : ["transact"]));
  const expected = supported.length === 0 ? "" : ` (expected one of ${supported.join(", ")})`;
  return `--workload ${name} requires a client with ${missing}, which ${definition.name} does not have${expected}`;
}

/** The claims that follow from what the database promises, and the workload with the promised model. */
function promisedBy(
  definition: DatabaseDefinition,
  test: TestConfig,
  hasFaults: boolean,
): Pick<TestConfig, "claims" | "workload"> {
  const { workload } = test;
  if (workload.name === "custom") return { claims: [], workload };
  const promises = definition.promises ?? {};
  const { registers = "linearizable", transactions = "strict-serializable", underFaults = true } = promises;
  const claim = (...claims: readonly ClaimName[]) => decidable([...claims, "converges"], definition, test);
  if (hasFaults && !underFaults) return { claims: [], workload };
  if (definitionOf(workload)?.needsExpect?.(workload) === true) return { claims: [], workload };
  if (workload.name === "watch" || workload.name === "lock" || workload.name === "log")
    return { claims: promises[workload.name] === false ? [] : [workload.name], workload };
  if (isRegister(workload)) {
    if (registers === null) return { claims: claim(), workload };
    if (registers === "linearizable") return { claims: claim("linearizable"), workload };
    return { claims: claim("consistency"), workload: { ...workload, consistency: [registers] } };
  }
  const checker = checkerForWorkload(workload.name);
  if (transactions === null || checker === null) return { claims: claim(), workload };
  return { claims: isPromised(workload, transactions) ? claim(checker) : claim(), workload };
}

/** Data that was synced and is then destroyed can only come back from a majority of other nodes. */
function listUnpromised(
  { membership, campaign }: DatabaseDefinition,
  { nodes }: TestConfig,
): NonNullable<TestConfig["unpromised"]> {
  // A wiped member is replaced through the database's own interface.
  const survived = nodes.length > 2 ? [...(campaign?.withFaults ?? []), ...(membership ? ["wipe"] : [])] : [];
  return (["damage", "wipe"] as const).filter((kind) => !survived.includes(kind === "damage" ? "file-damage" : kind));
}

/** Registers can be read one by one. */
const canReadState = (definition: DatabaseDefinition, workload: WorkloadConfig): boolean =>
  supportsOperation(definition, "dump") || isRegister(workload);

/** Without `converges` if the state of some node may be unreadable. */
function decidable(
  claims: readonly ClaimName[],
  definition: DatabaseDefinition,
  { workload, nodes }: TestConfig,
): readonly ClaimName[] {
  const { clientNodes = nodes } = definition;
  const allServe = clientNodes !== "leader" && nodes.every((node) => clientNodes.includes(node));
  const isReadable = supportsOperation(definition, "dump") || (isRegister(workload) && allServe);
  return isReadable ? claims : claims.filter((claim) => claim !== "converges");
}
