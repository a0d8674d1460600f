/**
 * Applies settings to a definition, and finds where its nodes run and what it supports and
 * promises.
 */

import { majorityOf } from "../../../checker/base/quorum.js";
import { invalidValue } from "../../../checker/base/text.js";
import type { FaultKind } from "../../../nemesis/fault.js";
import {
  addClientKinds,
  describeAttachedSupport,
  describeProcessSupport,
  type ExternalHardware,
} from "../../cluster/fault-support.js";
import { NODE_ACTIONS } from "../../cluster/launch.js";
import { hasContainers, listNodes, resolveNode } from "../../cluster/node-definition.js";
import type {
  ConfiguredDatabase,
  DatabaseSupport,
  Placement,
  Promised,
} from "../../core/database.js";
import {
  choice,
  type DescribeField,
  formatValue,
  type Given,
  integer,
  nameOption,
  parseValue,
  readSettings,
  spell,
} from "../../core/option.js";
import { addSecrets, HIDDEN, hideSecrets, isSecretName, showValues } from "../../core/secrets.js";
import { NODES_MAX, nameNodes, type TestSpec } from "../../core/test-spec.js";
import { listActions } from "./actions.js";
import {
  type DatabaseDefinition,
  type DatabasePreset,
  isLeaderFoundByWrites,
  listOperations,
} from "./definition.js";
import { parseDefinition } from "./definition-schema.js";
import { expandDefinition, findNodeProblems, needsNamespaces } from "./node-definitions.js";
import { addressesNode, canDumpNodes } from "./routing.js";
import { findTemplates, findWritingStep } from "./templates/protocols.js";

/** A definition as it was found: built into kvtest, or in a file. */
export interface DefinitionSource {
  readonly definition: DatabaseDefinition | DatabasePreset;
  readonly isBuiltIn: boolean;
  /** The working directory of nodes and client programs, unless the definition names another. */
  readonly cwd: string;
  /**
   * Finds the file and line of a field, such as "db.yaml:4". Absent if the definition has no file.
   */
  readonly locate?: (field: readonly string[]) => string;
  /** Describes a mistake that is found before anything starts. Default: it names only the field. */
  readonly describeField?: DescribeField;
}

/** A definition with its settings applied. */
export interface ChosenDatabase extends Omit<DefinitionSource, "definition"> {
  readonly definition: DatabaseDefinition;
  /** The settings as the run records them, with secrets hidden. */
  readonly settings: { readonly [name: string]: string };
  /** The settings that become variables although the definition does not mention them. */
  readonly undeclared: readonly string[];
  /** Whether the image, if any, is named by a user's definition and not by `--db-image`. */
  readonly hasOwnImage: boolean;
}

/** A value that a shell or an interpreter cannot take for code, an option or a path. */
export const PLAIN_VALUE = /^(?:\w[\w.+-]{0,99}|-[\d.]+|)$/;

const RECORDED_LENGTH_MAX = 100;

/** Applies settings and placement to a definition. Returns null if it has added to `problems`. */
export function applySettings(
  { definition: written, ...source }: DefinitionSource,
  givenSettings: Given,
  { bin, image, endpoints, nodeCommands: commands }: Placement,
  problems: string[],
): ChosenDatabase | null {
  const earlierProblems = problems.length;
  const isPreset = typeof written === "function";
  const values = isPreset
    ? readSettings(written.options, givenSettings, problems, { owner: "this database" })
    : givenSettings;
  const texts = Object.fromEntries(
    Object.entries(values).flatMap(([name, value]) =>
      value === undefined ? [] : [[name, formatValue(value)]],
    ),
  );
  for (const [name, value] of isPreset ? [] : Object.entries(texts)) {
    if (/^\d+\.\.\d+$/.test(value)) {
      problems.push(
        invalidValue(
          nameOption("set"),
          `${name}=${value}`,
          "expected one value; kvtest sweep takes ranges",
        ),
      );
    }
  }
  if (problems.length > earlierProblems) return null;

  showValues(Object.values(texts));
  const parsed = parseDefinition({
    ...(isPreset ? written.create(values) : written),
    ...((endpoints ?? commands) && {
      attach: { endpoints: endpoints ?? [], ...(commands && { commands }) },
    }),
    ...(image !== undefined && { image }),
  });
  const expanded = parsed.ok
    ? expandDefinition(parsed.value, isPreset ? {} : texts, source.cwd)
    : parsed;
  if (!expanded.ok) {
    problems.push(...expanded.problems);
    return null;
  }

  const { definition } = expanded.value;
  // What comes from a Compose file or a setting must be as valid as what was written.
  const { notes: _, ...translated } = definition;
  const revalidated = parseDefinition(translated, source.describeField);
  if (!revalidated.ok) {
    problems.push(...revalidated.problems);
    return null;
  }

  addSecrets(texts, "named");
  const recorded = Object.entries(isPreset ? texts : expanded.value.settings)
    .filter(
      ([name, value]) => Object.hasOwn(texts, name) || (value !== "" && PLAIN_VALUE.test(value)),
    )
    .map(([name, value]) => {
      const shown = isSecretName(name) ? HIDDEN : hideSecrets(value).slice(0, RECORDED_LENGTH_MAX);
      return [name, shown] as const;
    });
  return {
    ...source,
    definition: bin === undefined ? definition : { ...definition, bin },
    settings: Object.fromEntries(recorded),
    undeclared: expanded.value.undeclared,
    hasOwnImage: image === undefined && !source.isBuiltIn,
  };
}

const DEFAULT_NODES = 3;

/**
 * Chooses the names of the nodes and their network. Adds the options that conflict to `problems`.
 */
export function placeNodes(
  { definition, describeField }: ChosenDatabase,
  placement: Placement,
  problems: string[],
): Pick<ConfiguredDatabase, "nodes" | "network"> {
  const { name, attach, bin, image, run = {} } = definition;
  const isOnHosts = placement.network === "hosts";
  const refuse = (isWrong: boolean, problem: string): void => {
    if (isWrong) problems.push(problem);
  };
  refuse(
    placement.simulated === true,
    `${spell("simulate")} applies to the reference store only, not to ${name} (${spell("db")} reference selects it)`,
  );

  const unattachable = {
    hosts: isOnHosts || undefined,
    dbBin: placement.bin,
    dbImage: placement.image,
  };
  for (const [option, value] of Object.entries(unattachable)) {
    refuse(
      attach !== undefined && value !== undefined,
      `${spell(option)} cannot be combined with ${spell("endpoints")}`,
    );
  }
  refuse(
    isOnHosts && (bin ?? image) !== undefined,
    `${spell("hosts")} cannot use the programs of ${bin ?? image}: they must be installed on the hosts`,
  );
  refuse(
    placement.bin !== undefined && placement.image !== undefined,
    `${spell("dbBin")} cannot be combined with ${spell("dbImage")}`,
  );

  const named = attach
    ? nameNodes(attach.endpoints.length)
    : definition.nodes && listNodes(definition, "replica", "router");
  const count = placement.nodes?.length;
  if (named !== undefined) {
    refuse(named.length === 0, `${name} has no nodes to test (expected one with "role: replica")`);
    refuse(
      named.length > 0 && (count ?? named.length) !== named.length,
      invalidValue(
        nameOption("nodes"),
        String(count),
        `${name} has ${named.length}: ${named.join(", ")}`,
      ),
    );
  }

  const usualCount = parseValue(
    `run.nodes of ${name}`,
    run["nodes"],
    integer({ min: 1, max: NODES_MAX }),
    problems,
  );
  const nodes = named ?? placement.nodes ?? nameNodes(usualCount ?? DEFAULT_NODES);
  problems.push(...findNodeProblems(definition, nodes, describeField));

  const needsThisMachine =
    nodes.some((node) => resolveNode(definition, node).port !== undefined) ||
    hasContainers(definition) ||
    definition.ports !== undefined ||
    listNodes(definition, "helper", "task").length > 0;
  refuse(
    isOnHosts && needsThisMachine,
    `${spell("hosts")} cannot be combined with compose, port, ports or helpers in the definition`,
  );

  for (const field of ["clientNodes", "writeNodes"] as const) {
    const listed = definition[field] ?? [];
    const unknown = listed === "leader" ? [] : listed.filter((node) => !nodes.includes(node));
    refuse(
      unknown.length > 0,
      invalidValue(field, unknown.join(","), `expected some of ${nodes.join(", ")}`),
    );
  }

  for (const { name: action, wipe = false, needsPeers } of attach ? [] : listActions(definition)) {
    refuse(
      wipe && !needsPeers && nodes.length < 2,
      `actions.${action}: wipe requires at least 2 nodes, or all data would be lost`,
    );
  }

  const { copies = "all" } = definition;
  if (copies !== "all") {
    refuse(
      copies > nodes.length,
      invalidValue(
        "copies",
        String(copies),
        `expected at most ${nodes.length}, the number of nodes`,
      ),
    );
    refuse(
      !canDumpNodes(definition),
      "copies requires a dump of each node, because reads do not show which nodes hold a key",
    );
  }

  let required: "proxies" | "namespaces" | "direct" | "hosts" | undefined;
  if (attach) required = "direct";
  else if (isOnHosts) required = "hosts";
  else if (needsNamespaces(definition, nodes)) required = "namespaces";
  else required = definition.network;

  const suggested = parseValue(
    `run.network of ${name}`,
    run["network"],
    choice(["proxies", "namespaces", "direct"]),
    problems,
  );
  const network = required ?? placement.network ?? suggested;
  refuse(
    !isOnHosts && (placement.network ?? network) !== network,
    invalidValue(nameOption("network"), placement.network ?? "", `${name} requires ${network}`),
  );
  return { nodes, network };
}

/** Says which operations and faults a test of this definition can use. */
export function describeDefinitionSupport(
  definition: DatabaseDefinition,
  { nodes, network = "namespaces" }: Pick<ConfiguredDatabase, "nodes" | "network">,
): DatabaseSupport {
  const { attach, leader, membership, previous, clientNodes = nodes } = definition;
  const { writeNodes = clientNodes, copies } = definition;
  const hasLeader = leader !== undefined || isLeaderFoundByWrites(definition);
  const more: FaultKind[] = [];
  if (membership !== undefined && nodes.length > 1) more.push("remove", "add");
  if (previous !== undefined) more.push("upgrade");

  // kvtest cannot delete the data of a node that it has not started.
  const ofOperators = listActions(definition).filter(
    ({ wipe, needsPeers }) => !(wipe && attach) && !(needsPeers && nodes.length < 2),
  );
  const names = ofOperators.map(({ name }) => name);
  const undoable = ofOperators.filter(({ undo }) => undo !== undefined).map(({ name }) => name);
  const addressable = ofOperators.filter((one) => one.isAddressable).map(({ name }) => name);

  const actions = NODE_ACTIONS.filter((action) => attach?.commands?.[action] !== undefined);
  const isAddressed = (f: string): boolean => nodes.length === 1 || addressesNode(definition, f);
  let addressedNodes: DatabaseSupport["clientNodes"] = "some";
  if (!isAddressed("read")) addressedNodes = "unknown";
  else if (clientNodes === "leader") addressedNodes = "leader";
  else if (nodes.every((node) => clientNodes.includes(node))) addressedNodes = "all";

  const writingStep = findWritingStep(definition);
  const routers = listNodes(definition, "router");
  const hasChoice = typeof leader !== "string" && nodes.length - routers.length > 1;

  const faults = attach
    ? describeAttachedSupport(actions, hasLeader)
    : addClientKinds(
        describeProcessSupport({
          network,
          hardware: describeHardware(definition),
          hasLeader,
          more,
          survivesNewAddress: definition.survives?.includes("new-address"),
          hasOwnFiles: hasOwnFiles(definition),
        }),
        { isProgram: typeof definition.client === "object" },
      );
  return {
    operations: listOperations(definition).filter((f) => f !== "dump" || isAddressed(f)),
    transactions: writingStep === null ? definition.workloads : WORKLOADS_OF_STEPS[writingStep],
    hasListRequests: writingStep !== null && findTemplates(definition)?.transaction === null,
    scans: definition.scans,
    hasPatientClients: true,
    faults: {
      ...faults,
      ...(names.length > 0 && { actions: names, undoable, addressable }),
      ...(previous && { allowsDowngrade: previous.allowsDowngrade === true }),
    },
    // A running cluster may have other users, so it gets only the actions that a test names.
    offered: attach ? [] : [...names, ...more.filter((kind) => kind === "remove")],
    findsLeaderByWrites: leader === undefined,
    hasFailover: typeof leader !== "string" && (writeNodes === "leader" || writeNodes.length > 1),
    onlyRouter: routers.length === 1 && hasChoice ? routers[0] : undefined,
    spareCopies: typeof copies === "number" ? copies - majorityOf(copies) : undefined,
    clientNodes: addressedNodes,
  };
}

/** The workloads that need only reads and this step. */
const WORKLOADS_OF_STEPS = { append: ["list-append"], write: ["rw-register", "long-fork"] };

/**
 * Whether the programs come from an image or a container. kvtest cannot load a library into such
 * programs, which rules out some faults.
 */
const hasOwnFiles = (definition: DatabaseDefinition): boolean =>
  (definition.image !== undefined && definition.bin === undefined) || hasContainers(definition);

function describeHardware(definition: DatabaseDefinition): ExternalHardware {
  const { clock } = definition.hardware ?? {};
  return hasOwnFiles(definition) ? {} : { clock };
}

/** Returns the promises of a definition. What it does not state defaults to the strongest. */
export function describePromises(
  definition: DatabaseDefinition,
  nodes: readonly string[],
): Promised {
  const { promises = {} } = definition;
  const {
    registers = "linearizable",
    // Single steps on a list are strictly serializable just if the list is linearizable.
    transactions = findWritingStep(definition) !== null && registers !== "linearizable"
      ? null
      : "strict-serializable",
    underFaults = true,
  } = promises;
  const except = (["watch", "lock", "jobs", "log"] as const).filter(
    (name) => promises[name] === false,
  );
  return {
    registers,
    transactions,
    except,
    underFaults,
    unpromised: listUnpromised(definition, nodes),
  };
}

/**
 * Lists the faults that the database is not expected to survive. Data that was synced and is then
 * destroyed can only come back from a majority of other nodes.
 */
function listUnpromised(
  { membership, survives = [] }: DatabaseDefinition,
  nodes: readonly string[],
): NonNullable<TestSpec["unpromised"]> {
  const survived: string[] = [];
  if (nodes.length > 2) {
    survived.push(...survives);
    // A wiped member is replaced through the database's own interface.
    if (membership) survived.push("wipe");
  }
  return (["damage", "wipe"] as const).filter(
    (kind) => !survived.includes(kind === "damage" ? "file-damage" : kind),
  );
}
