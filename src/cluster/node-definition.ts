/** What differs between the nodes of a database, and the templates of their start commands. */

import { join } from "node:path";
import { mapValues } from "es-toolkit";
import { replaceFile } from "../../nemesis/host/files.js";
import {
  type ClusterDefinition,
  explainDaemonClient,
  type LaunchCommand,
  type LaunchTemplate,
  type NodeDefinition,
  type NodeRole,
  type NodeSpec,
} from "./launch.js";
import { isShellScript, quoteInLine } from "./shell-line.js";

/** The names of the nodes with these roles. Empty if the definition does not name its nodes. */
export const listNodes = (
  { nodes = {} }: ClusterDefinition,
  ...roles: readonly NodeRole[]
): readonly string[] =>
  Object.entries(nodes).flatMap(([name, { role = "replica" }]) =>
    roles.includes(role) ? [name] : [],
  );

export const hasContainers = ({ nodes = {} }: ClusterDefinition): boolean =>
  Object.values(nodes).some(({ container, role }) => container !== undefined && role !== "none");

/** The node with everything that it takes from the database. Helpers take nothing. */
export function resolveNode(database: ClusterDefinition, name: string): NodeDefinition {
  const { start, port, ready, restart, afterStart, nodes = {} } = database;
  const own = (Object.hasOwn(nodes, name) && nodes[name]) || {};
  if (own.role === "helper" || own.role === "task") return own;

  const common = { start, port, ready, restart };
  const inheritsAfterStart = own.role !== "router" && afterStart !== undefined;
  return mergeNodes(inheritsAfterStart ? { ...common, afterStart } : common, own);
}

/** Merges two definitions of a node. `own` has precedence; variables and files merge by name. */
export function mergeNodes(common: NodeDefinition, own: NodeDefinition): NodeDefinition {
  const below = common.start;
  const above = own.start;
  const start =
    typeof below === "object" && typeof above === "object"
      ? {
          ...below,
          ...above,
          env: { ...below.env, ...above.env },
          firstEnv: { ...below.firstEnv, ...above.firstEnv },
          files: { ...below.files, ...above.files },
        }
      : (above ?? below);
  const container = (common.container ?? own.container) && {
    ...common.container,
    ...own.container,
  };
  return { ...common, ...own, ...(start && { start }), ...(container && { container }) };
}

/**
 * The node that a URL of the database means, for example in a redirect; null if it is none of the
 * named nodes.
 */
export function findNodeAt(
  { nodes = {} }: ClusterDefinition,
  hostName: string,
  port: number,
): string | null {
  const isLocal = ["localhost", "127.0.0.1", "0.0.0.0"].includes(hostName);
  const entry = Object.entries(nodes).find(([name, { hostNames = [], published = [] }]) =>
    isLocal
      ? published.includes(port)
      : [name, ...hostNames].some((known) => known.toLowerCase() === hostName),
  );
  return entry?.[0] ?? null;
}

/**
 * The command that starts a node. Writes the files of its template.
 * @throws if the command asks a daemon to start the node
 */
export function resolveLaunchCommand(database: ClusterDefinition, node: NodeSpec): LaunchCommand {
  const { start } = resolveNode(database, node.name);
  if (start === undefined) throw new Error(`no start command for ${database.name}`);
  if (typeof start === "function") return requireOwnProcess(database, start(node));
  const { files, ...launch } = fillLaunchTemplate(database, start, node);
  for (const [name, text] of Object.entries(files)) replaceFile(join(node.dataDir, name), text);
  return requireOwnProcess(database, launch);
}

function requireOwnProcess({ name }: ClusterDefinition, launch: LaunchCommand): LaunchCommand {
  const problem = explainDaemonClient(launch);
  if (problem !== null) throw new Error(`invalid start command of ${name}: ${problem}`);
  return launch;
}

type Values = { readonly [placeholder: string]: string };
type Peer = NodeSpec["peers"][number];

/** Matches an escaped brace or a placeholder. The ${VARIABLE} of a shell is kept unless known. */
const PLACEHOLDER = /\\\{|\{([A-Za-z0-9][\w.-]*)\}/g;

/** Escapes a text so that nothing in it is a placeholder. */
export const escapeBraces = (text: string): string => text.replaceAll("{", "\\{");

/**
 * Fills the placeholders of a template for one node. `command` is empty if the template has none.
 *
 * @param onUnknown called with each placeholder that has no value, and with the names that have
 * one. The placeholder stays in the text.
 */
export function fillLaunchTemplate(
  database: ClusterDefinition,
  template: LaunchTemplate,
  node: NodeSpec,
  onUnknown: (placeholder: string, known: readonly string[]) => void = () => undefined,
): LaunchCommand & { readonly files: Values } {
  // Only the path may need quotes. A list such as {peers} may be meant as several words.
  const fill = (text: string, values: Values, isScript = false): string =>
    text.replace(PLACEHOLDER, (whole, name: string | undefined, at: number) => {
      if (name === undefined) return "{";
      if (isScript && name === "data") return quoteInLine(node.dataDir, text, at);
      if (Object.hasOwn(values, name)) return values[name]!;
      if (text[at - 1] !== "$" && !/^\d+$/.test(name)) onUnknown(whole, Object.keys(values));
      return whole;
    });

  const {
    command = "",
    args = [],
    env,
    cwd,
    files,
    peer = "{name}={host}:{port}",
    separator = ",",
  } = template;

  const allNodes = node.peers.toSpliced(node.index, 0, node);
  const describe = (member: Peer): Values => ({
    name: member.name,
    index: String(allNodes.indexOf(member)),
    number: String(allNodes.indexOf(member) + 1),
    host: member.host,
    port: String(member.port),
    ...Object.fromEntries(
      Object.entries(member.ports ?? {}).map(([name, port]) => [`ports.${name}`, String(port)]),
    ),
  });
  const isReplica = ({ name }: Peer): boolean =>
    (resolveNode(database, name).role ?? "replica") === "replica";
  const list = (nodes: readonly Peer[]): readonly string[] =>
    nodes
      .filter(isReplica)
      .flatMap((member) => [peer].flat().map((text) => fill(text, describe(member))));
  const peers = list(node.peers);
  const nodes = list(allNodes);

  const values: Values = {
    ...describe(node),
    data: node.dataDir,
    isRestart: String(node.isRestart === true),
    peers: peers.join(separator),
    nodes: nodes.join(separator),
    ...Object.fromEntries(
      allNodes.flatMap((member) =>
        Object.entries(describe(member)).map(([name, value]) => [`${member.name}.${name}`, value]),
      ),
    ),
  };

  const fillAll = (texts: Values = {}): Values => mapValues(texts, (text) => fill(text, values));
  const { firstArgs = [], firstEnv } = node.isRestart === true ? {} : template;
  return {
    command: fill(command, values),
    args: [...args, ...firstArgs].flatMap((arg, index, all) => {
      if (arg === "{peers...}") return peers;
      return arg === "{nodes...}"
        ? nodes
        : fill(arg, values, isShellScript([command, ...all], index + 1));
    }),
    env: fillAll({ ...env, ...firstEnv }),
    files: fillAll(files),
    // An undefined `cwd` would override the default that callers spread this over.
    ...(cwd !== undefined && { cwd }),
  };
}
