/**
 * Makes the definitions of nodes final: translates the Compose file, applies settings, and finds
 * mistakes.
 */

import { existsSync } from "node:fs";
import { resolve } from "node:path";
import querystring from "node:querystring";
import { mapValues, pickBy } from "es-toolkit";
import { errorMessage, invalidValue } from "../../../checker/base/text.js";
import { isFolder, isOpen } from "../../../nemesis/host/file-boundary.js";
import {
  type LaunchTemplate,
  type NodeDefinition,
  type NodeSpec,
  RESERVED,
} from "../../cluster/launch.js";
import {
  fillLaunchTemplate,
  hasContainers,
  listNodes,
  mergeNodes,
  resolveNode,
} from "../../cluster/node-definition.js";
import { quoteInLine } from "../../cluster/shell-line.js";
import { readInput } from "../../core/inputs.js";
import { type DescribeField, describeByPath, nameOption } from "../../core/option.js";
import { addSecrets, declareSecrets, isSecretName, showValues } from "../../core/secrets.js";
import type { ParseResult } from "../../core/test-spec.js";
import { listActionSteps } from "./actions.js";
import { addressTo, toLaunchTemplate } from "./after-start.js";
import { translateCompose } from "./compose/compose.js";
import { listPlainValues } from "./compose/env-file.js";
import type { DatabaseDefinition } from "./definition.js";
import { fillVariables, listNamedSecrets, listOtherRequests } from "./definition-secrets.js";
import { mapTexts } from "./definition-texts.js";
import { listQuorums, reviewQuorumSettings, setQuorums } from "./quorums.js";
import type { HttpRequest } from "./templates/http.js";
import { findTemplates } from "./templates/protocols.js";
import { OPERATIONS } from "./templates/template.js";
import { loadTls } from "./tls.js";

type Variables = { readonly [name: string]: string };

export interface ExpandedDefinition {
  /** The definition, with `nodes` instead of `compose`, and without `settings`. */
  readonly definition: DatabaseDefinition;
  /**
   * The settings that were given, the declared ones, and the variables of the Compose file that are
   * numbers.
   */
  readonly settings: Variables;
  /** The settings that become variables although the definition does not mention them. */
  readonly undeclared: readonly string[];
}

/**
 * Applies settings to a definition, and translates its Compose file.
 *
 * A setting fills {NAME} and the ${NAME} of a Compose file. Otherwise it replaces the quorum of
 * that name in requests, arguments and files, or it is an environment variable: of the nodes that have it, or of all nodes if it is declared, set by a Dockerfile, or
 * written in capitals.
 *
 * @param cwd the directory of the definition
 */
export function expandDefinition(
  written: DatabaseDefinition,
  givenSettings: Variables,
  cwd: string,
): ParseResult<ExpandedDefinition> {
  // The nodes may read .env themselves.
  const dotEnv = resolve(cwd, ".env");
  const ofFile = isOpen(dotEnv) && !isFolder(dotEnv) ? listPlainValues(readInput(dotEnv)) : {};
  addSecrets(ofFile, "any");
  const withVariables = fillVariables(written, { ...ofFile, ...process.env });
  if (!withVariables.ok) return withVariables;

  const { settings: declared = {}, compose, ...otherFields } = withVariables.value;
  const settings = {
    ...mapValues(declared, String),
    ...givenSettings,
  };

  declareSecrets(written.secrets ?? []);
  for (const values of [settings, process.env]) addSecrets(values, "named");

  // Fill the placeholders of settings, and note which settings that uses.
  const used = new Set<string>();
  const filled = mapTexts(otherFields, (text, isShellLine) =>
    text.replace(/(?<![\\$])\{([\w-]+)\}/g, (whole, name: string, at: number) => {
      if (!Object.hasOwn(settings, name) || RESERVED.includes(name)) return whole;
      used.add(name);
      return isShellLine ? quoteInLine(settings[name]!, text, at) : settings[name]!;
    }),
  );

  const translated = compose === undefined ? null : addServices(filled, compose, settings, cwd);
  if (translated?.ok === false) return translated;
  const {
    definition: withNodes = filled,
    variables = {},
    imageVariables = [],
    notes = [],
  } = translated?.value ?? {};

  // A setting that fills no placeholder may name a quorum, as W does in "W":2.
  const quorums = listQuorums(withNodes).map(({ name }) => name);
  const ofQuorums = pickBy(settings, (_, name) => !used.has(name) && quorums.includes(name));
  const reviewed = reviewQuorumSettings(withNodes, ofQuorums);
  if (reviewed.problems.length > 0) return { ok: false, problems: reviewed.problems };
  const definition = setQuorums(withNodes, ofQuorums);

  const tls = definition.tls && loadTls(definition.tls, cwd);
  if (tls?.ok === false) return tls;

  const parts = [definition, ...Object.values(definition.nodes ?? {})];
  const envs = parts.map(({ start }) => (typeof start === "object" ? start.env : undefined));
  registerSecrets(definition, settings, [variables, ...envs]);

  // The settings that fill no placeholder become environment variables.
  const inEnv = envs.flatMap((env) => Object.keys(env ?? {}));
  const unused = Object.entries(settings).filter(
    ([name]) =>
      !used.has(name) &&
      !Object.hasOwn(variables, name) &&
      (!quorums.includes(name) || inEnv.includes(name) || imageVariables.includes(name)),
  );
  const known = [
    ...new Set([
      ...Object.keys({ ...declared, ...variables }),
      ...quorums,
      ...inEnv,
      ...imageVariables,
    ]),
  ];
  const expected =
    known.length === 0 ? "the definition has no settings" : `expected one of ${known.join(", ")}`;
  const orVariable =
    definition.attach === undefined
      ? "; a name in capitals sets an environment variable of the nodes"
      : "";
  const undeclared = unused.flatMap(([name]) => (known.includes(name) ? [] : name));
  const isMisspelt = (name: string): boolean =>
    known.some((other) => other.toLowerCase() === name.toLowerCase());
  const problems = undeclared
    .filter(
      (name) =>
        definition.attach !== undefined || isMisspelt(name) || !/^[A-Z][A-Z\d_]*$/.test(name),
    )
    .map((name) =>
      invalidValue(
        nameOption("set"),
        `${name}=${settings[name]}`,
        isMisspelt(name)
          ? `${expected}, in just that spelling`
          : `${expected}; to add one, list it under "settings" and write {${name}} where its value belongs${orVariable}`,
      ),
    );
  if (problems.length > 0) return { ok: false, problems };

  const others = known.length === 0 ? "" : ` (it has ${known.join(", ")})`;
  const allNotes = [
    ...notes,
    ...reviewed.notes,
    ...undeclared.map(
      (name) =>
        `${name} is not in the definition${others}: all nodes get this variable, but may not read it`,
    ),
  ];

  const setVariables = <T extends NodeDefinition>(part: T, isCommon: boolean): T => {
    const { start } = part;
    const own = typeof start === "object" ? (start.env ?? {}) : {};
    const env = Object.fromEntries(
      unused.filter(([name]) => (inEnv.includes(name) ? name in own : isCommon)),
    );
    if (Object.keys(env).length === 0) return part;
    if (typeof start !== "function") {
      return { ...part, start: { ...start, env: { ...own, ...env } } };
    }
    const launch = (node: NodeSpec) => {
      const command = start(node);
      return { ...command, env: { ...command.env, ...env } };
    };
    return { ...part, start: launch };
  };

  const nodes = Object.entries(definition.nodes ?? {}).map(
    ([name, node]) =>
      [name, locateFiles(setVariables(node, typeof node.start === "function"), cwd)] as const,
  );

  // Only short numbers and booleans are recorded. Other variables may be secrets with unusual
  // names.
  const numbers = Object.entries(variables).filter(([, text]) =>
    /^(?:-?[\d.]{1,5}|true|false)$/.test(text),
  );
  const routers = listNodes(definition, "router");
  const replicas = listNodes(definition, "replica");
  const value: DatabaseDefinition = {
    ...(routers.length > 0 && { clientNodes: routers }),
    // A replica named "leader" must be the leader, because schedules of faults use that word.
    ...(replicas.includes("leader") && { leader: "leader" }),
    ...setVariables(definition, true),
    ...(tls && { tls: tls.value }),
    ...(allNotes.length > 0 && { notes: allNotes }),
    ...(nodes.length > 0 && { nodes: Object.fromEntries(nodes) }),
  };
  return {
    ok: true,
    value: {
      definition: value,
      settings: { ...Object.fromEntries(numbers), ...settings },
      undeclared,
    },
  };
}

/**
 * Registers the values in a definition that may be secrets, and the names that must stay visible.
 * `environments` are the variables of its Compose file and its nodes.
 */
function registerSecrets(
  definition: DatabaseDefinition,
  settings: Variables,
  environments: readonly (Variables | undefined)[],
): void {
  const nodes = Object.entries(definition.nodes ?? {});
  const hostNames = nodes.flatMap(([name, node]) => [name, ...(node.hostNames ?? [])]);
  showValues([definition.name, ...hostNames, ...Object.values(settings)]);

  const client = typeof definition.client === "object" ? definition.client.env : undefined;
  const builds = nodes.map(([, { container }]) => container?.build?.args);
  const isLiteral = ([, value]: readonly [string, string]): boolean => !/\{[\w.]+\}/.test(value);
  for (const texts of [...environments, ...builds, client]) {
    addSecrets(Object.fromEntries(Object.entries(texts ?? {}).filter(isLiteral)));
  }
  for (const { name, value } of listNamedSecrets(definition)) {
    addSecrets({ [name]: value }, "named");
  }
  for (const [name, value] of listFields(definition).filter(isLiteral)) {
    addSecrets({ [name]: value }, /^\d+$/.test(value) ? "unusual" : "any");
  }
}

/** The headers of request templates, and the fields of their queries and bodies. */
function listFields(
  definition: DatabaseDefinition,
): readonly (readonly [name: string, value: string])[] {
  const { http, ready } = definition;
  const requests = findTemplates(definition)?.requests;
  const ofOperations = OPERATIONS.flatMap((f): readonly Partial<HttpRequest>[] =>
    requests?.[f] === undefined ? [] : [requests[f]],
  );
  const templates = [...ofOperations, ...listOtherRequests(definition)];
  const sent = templates.flatMap((request) =>
    Object.values(request).filter((part) => typeof part === "string"),
  );
  const texts = [http?.greet, typeof ready === "object" ? ready.http : "", ...sent];

  // A command of Redis has no query and no form, but a script in it has assignments.
  const findFields = (part = "") =>
    [...part.matchAll(FIELD)].filter(([, , , inForm]) => {
      const isCommand = definition.redis !== undefined && sent.includes(part);
      return !isCommand || inForm === undefined || isSecretName(inForm);
    });
  const fields = texts
    .flatMap(findFields)
    .map(([, inJson, text, inForm, encoded]) => [inJson ?? inForm!, text ?? encoded!] as const);
  const decoded = fields.map(([name, value]) => [name, querystring.unescape(value)] as const);
  return [
    ...templates.flatMap(({ headers = {} }) => Object.entries(headers)),
    ...fields,
    ...decoded,
  ];
}

/** Matches "name": "value" in JSON, or name=value in a query or a form. */
const FIELD = /"([^"]+)"\s*:\s*"?((?<=")(?:[^"\\]|\\.)*|\d+)|(?<![\w.-])([\w.-]+)=([^&\s"]+)/g;

/** Makes the paths of a node's container absolute. */
function locateFiles(node: NodeDefinition, cwd: string): NodeDefinition {
  if (node.container === undefined) return node;
  const { build, fallback, volumes = {} } = node.container;
  // With "..", the path of a volume would lead out of the node's folder.
  const located = Object.entries(volumes).map(
    ([path, from]) => [resolve("/", path), from && resolve(cwd, from)] as const,
  );
  const paths = {
    volumes: Object.fromEntries(located),
    ...(build && { build: { ...build, context: resolve(cwd, build.context) } }),
    ...(fallback && { fallback: { ...fallback, context: resolve(cwd, fallback.context) } }),
  };
  return { ...node, container: { ...node.container, ...paths } };
}

/** Compose services get more time to become ready, because many interpreters start at once. */
const SERVICE_READY_WITHIN = "45s";

/** Turns the services of a Compose file into nodes. The definition's own `nodes` correct them. */
function addServices(
  { nodes: corrections = {}, port, ready, restart, ...definition }: DatabaseDefinition,
  compose: NonNullable<DatabaseDefinition["compose"]>,
  settings: Variables,
  cwd: string,
) {
  const { file, programs } =
    typeof compose === "string" ? { file: compose, programs: undefined } : compose;
  const refuse = (problems: readonly string[]) => ({ ok: false, problems }) as const;
  if (!existsSync(resolve(cwd, file))) {
    return refuse([invalidValue("compose", file, `no such file in ${cwd}`)]);
  }

  try {
    const common = {
      ...(port && { port }),
      ...(ready && { ready }),
      ...(restart !== undefined && { restart }),
    };
    const {
      nodes: services,
      sharesLoopback,
      ...translation
    } = translateCompose(resolve(cwd, file), { settings, corrections, programs });
    const names = Object.keys(services);
    const isService = (name: string): boolean =>
      names.some((service) => service === name || services[service]!.hostNames?.[0] === name);
    const unknown = Object.keys(corrections).filter((name) => !isService(name));
    if (unknown.length > 0) {
      return refuse(
        unknown.map((name) => invalidValue("nodes", name, `expected one of ${names.join(", ")}`)),
      );
    }

    const nodes = Object.entries(services).map(([name, node]) => {
      const isTested = node.role === "replica" || node.role === "router";
      const correction = corrections[name] ?? corrections[node.hostNames?.[0] ?? name];
      return [name, mergeNodes(node, { ...(isTested && common), ...correction })] as const;
    });
    const withNodes: DatabaseDefinition = {
      ...(!sharesLoopback && { network: "namespaces" }),
      readyWithin: SERVICE_READY_WITHIN,
      ...definition,
      nodes: Object.fromEntries(nodes),
    };
    return { ok: true, value: { definition: withNodes, ...translation } } as const;
  } catch (error) {
    return refuse(
      errorMessage(error)
        .split("\n")
        .filter((line) => line.trim() !== "")
        .map((line) => `${file}: ${line}`),
    );
  }
}

/** The definition that starts the replicas with the previous version. Null if it names none. */
export function describePrevious({
  previous,
  ...definition
}: DatabaseDefinition): DatabaseDefinition | null {
  if (previous === undefined) return null;

  const { start, image } = previous;
  const replicas = listNodes(definition, "replica").map((name) => {
    const node = mergeNodes(resolveNode(definition, name), { ...(start && { start }) });
    // Nothing may stand in for this image, or the new version would be upgraded to itself.
    const ofImage = node.container &&
      image && { volumes: node.container.volumes, image, programs: "image" as const };
    return [name, { ...node, container: ofImage || node.container }] as const;
  });
  return {
    ...definition,
    start: mergeNodes({ start: definition.start }, { start }).start,
    nodes: definition.nodes && { ...definition.nodes, ...Object.fromEntries(replicas) },
    ...(image !== undefined && !hasContainers(definition) && { image, bin: undefined }),
  };
}

/** Whether the nodes with these names cannot share the network of this machine. */
export function needsNamespaces(definition: DatabaseDefinition, names: readonly string[]): boolean {
  const ports = names.flatMap((name) => resolveNode(definition, name).port ?? []);
  return hasContainers(definition) || new Set(ports).size < ports.length;
}

/** Finds mistakes in the definitions of nodes. `tested` names the nodes, without the helpers. */
export function findNodeProblems(
  definition: DatabaseDefinition,
  tested: readonly string[],
  describeField: DescribeField = describeByPath,
): readonly string[] {
  if (definition.attach !== undefined && definition.afterStart !== undefined) {
    return ["afterStart cannot be combined with a cluster that runs already"];
  }

  const names = [...tested, ...listNodes(definition, "helper", "task")];
  const problems = new Set<string>();
  const requireNode = (field: string, name: string): void => {
    if (!names.includes(name)) {
      const problem = `unknown node ${JSON.stringify(name)} (expected one of ${names.join(", ")})`;
      problems.add(describeField(field.split("."), problem));
    }
  };
  if (typeof definition.leader === "string") requireNode("leader", definition.leader);

  const ports = Object.fromEntries((definition.ports ?? []).map((name) => [name, 1]));
  const allNodes = names.map((name) => ({ name, host: name, port: 1, ports }));
  const listEarlier = (name: string): readonly string[] => {
    const { after = [], soonAfter = [] } = resolveNode(definition, name);
    return [...after, ...soonAfter];
  };
  for (const [index, node] of allNodes.entries()) {
    const { start, container, afterStart } = resolveNode(definition, node.name);
    for (const other of listEarlier(node.name)) requireNode(`nodes.${node.name}.after`, other);

    // A loop over a Set also visits what is added meanwhile, so this finds indirect waits too.
    const earlier = new Set(listEarlier(node.name));
    for (const other of earlier) for (const next of listEarlier(other)) earlier.add(next);
    if (earlier.has(node.name)) {
      problems.add(
        describeField(
          ["nodes", node.name, "after"],
          `it waits for itself, through ${[...earlier].join(", ")}`,
        ),
      );
    }

    const spec = { ...node, index, dataDir: "", peers: allNodes.filter((other) => other !== node) };
    const reportUnknown = (field: string, placeholder: string, known: readonly string[]): void => {
      const general = known.filter(
        (name) => !names.some((nodeName) => name.startsWith(`${nodeName}.`)),
      );
      const ofOtherNode = known.filter((name) => name === `${names[0]}.host`);
      const examples = [...general, ...ofOtherNode].map((name) => `{${name}}`);
      problems.add(
        describeField(
          field.split("."),
          `unknown placeholder ${placeholder} (expected ${examples.join(" ")}, a name in "settings", or \\{ for a brace)`,
        ),
      );
    };
    const checkPlaceholders = (field: string, template: LaunchTemplate): void => {
      fillLaunchTemplate(definition, template, spec, reportUnknown.bind(null, field));
    };
    const afterStarts = afterStart === undefined ? [] : [{ field: "afterStart", step: afterStart }];
    for (const { field, step: written } of [...afterStarts, ...listActionSteps(definition)]) {
      const step = addressTo(written, node.name);
      checkPlaceholders(field, toLaunchTemplate(step, start));
      if ("to" in step) requireNode(`${field}.to`, step.to ?? node.name);
    }

    const previousStart = definition.previous?.start;
    if (typeof previousStart === "object") checkPlaceholders("previous.start", previousStart);

    if (typeof start === "function" || definition.attach !== undefined) continue;
    if (start?.command === undefined && container === undefined) {
      problems.add(
        `${node.name} has no start command (expected start.command, for all nodes or for this one)`,
      );
    }
    if (container !== undefined && Object.keys(start?.files ?? {}).length > 0) {
      problems.add(
        `${node.name} has a container, which cannot see start.files (expected a volume)`,
      );
    }
    checkPlaceholders("start", start ?? {});
  }
  return [...problems];
}
