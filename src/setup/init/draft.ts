/**
 * The part of a definition that follows from the user's answers, before the store has been started.
 */

import { resolve } from "node:path";
import { parseDocument } from "yaml";
import type { Json } from "../../../checker/base/json.js";
import { invalidValue } from "../../../checker/base/text.js";
import { parseConsistencyName } from "../../../checker/consistency/models.js";
import type { LaunchCommand, NodeDefinition } from "../../cluster/launch.js";
import type { NodeStartError } from "../../cluster/node.js";
import { readExpected } from "../../core/expectation.js";
import { explainUnknownField } from "../../core/fields.js";
import { NODES_MAX, nameNodes } from "../../core/test-spec.js";
import { UsageError } from "../../core/usage-error.js";
import { listServices } from "../../store/database/compose/compose.js";
import type { ClientProgram, DatabaseDefinition } from "../../store/database/definition.js";
import { databaseDefinition } from "../../store/database/definition-schema.js";
import { PROTOCOL_NAMES } from "../../store/database/templates/protocols.js";
import { markAddresses } from "./commands.js";
import { splitWords } from "./curl-line.js";
import { setField } from "./learn.js";

/** The options of `kvtest init` that it can also ask for. */
export type Answers = {
  readonly [name in
    | "compose"
    | "start"
    | "first"
    | "router"
    | "peer"
    | "nodes"
    | "write"
    | "read"
    | "client"
    | "expect"]?: string;
} & { readonly set?: readonly string[]; readonly inMemory?: boolean };

/** The common expectations, each with its meaning. */
export const EXPECTATIONS = {
  linearizable: "every read sees the latest acknowledged write",
  sequential: "all clients see one order of the writes, perhaps late",
  "monotonic-reads": "a client never sees a key go back to an older value",
  converges: "only that the replicas agree in the end and lose no acknowledged write",
} as const;

export const CLIENT_EXAMPLE = "python3 client.py {host} {port}";

export const usesPeers = (command: string): boolean =>
  /\{(?:peers|nodes)(?:\.\.\.)?\}/.test(command);

const refuse = (flag: string, value: string, why: string): UsageError =>
  new UsageError("invalid options:", [invalidValue(flag, value, why)]);

/**
 * Drafts a definition from the answers. `port` is that of the pasted write, if there is one.
 * @throws UsageError if an answer is invalid
 */
export function draftDefinition(
  name: string,
  dir: string,
  answers: Answers,
  port: number | null,
): DatabaseDefinition {
  const { compose, set = [], expect = "linearizable" } = answers;
  const problems: string[] = [];
  // `promises` names one model. Anything else that `kvtest run` takes becomes the default of its
  // runs.
  const isModel = parseConsistencyName(expect).kind !== "problem";
  readExpected(expect, false, problems);
  if (problems.length > 0) throw new UsageError("invalid options:", problems);

  const draft: DatabaseDefinition = {
    name: name || "my-store",
    ...(compose === undefined ? draftCommands(answers, port) : draftServices(compose, dir, port)),
    ...(answers.client !== undefined && { client: draftClient(answers.client) }),
    promises: { registers: isModel ? expect : null },
    ...(!isModel && expect !== "converges" && { run: { expect } }),
    ...(answers.inMemory === true && { withoutFaults: ["kill-all"] }),
  };
  return set.reduce(applyField, draft);
}

/** The fields that `--set` takes. The requests are not among them, because they are learned. */
const FIELDS = new Map(
  Object.entries(databaseDefinition.shape).filter(
    ([field]) => !PROTOCOL_NAMES.some((protocol) => protocol === field),
  ),
);

/**
 * Applies one `--set FIELD=VALUE`. The field may be a path, such as start.env.DEBUG.
 * @throws UsageError if a definition has no such field, or the value does not fit it
 */
function applyField(draft: DatabaseDefinition, pair: string): DatabaseDefinition {
  const [, path = "", text = ""] = /^([^=]+)=(.+)$/s.exec(pair) ?? [];
  const [field = "", ...inner] = path.split(".");
  const schema = FIELDS.get(field);
  if (schema === undefined) {
    throw refuse(
      "--set",
      pair,
      `expected FIELD=VALUE with one of ${[...FIELDS.keys()].join(", ")}; for a placeholder, write settings.NAME=VALUE`,
    );
  }
  if (field === "compose" && draft.compose === undefined) {
    throw refuse("--set", pair, "it requires a Compose file");
  }
  if (path === "afterStart" && !text.startsWith("{")) {
    return { ...draft, afterStart: parseCommand("--set afterStart", text) };
  }

  // The first reading that fits the field counts: as YAML, as plain text, or as a list with commas.
  const yaml = parseDocument(text, { logLevel: "silent" });
  const readings: Json[] = [text, text.split(",").map((part) => part.trim())];
  if (yaml.errors.length === 0 && !text.startsWith("*")) readings.unshift(yaml.toJS());

  const before: Json =
    field === "compose" && typeof draft.compose === "string"
      ? { file: draft.compose }
      : Reflect.get(draft, field);
  const results = readings.map((value) =>
    schema.safeParse(setField(before, inner, value), { error: explainUnknownField }),
  );
  const fitting = results.find(({ success }) => success);
  if (fitting !== undefined) return { ...draft, [field]: fitting.data };

  // A reading of the right type says best what is wrong.
  const issues = results.map(({ error }) => error!.issues[0]!);
  const issue = issues.find(({ code }) => code !== "invalid_type") ?? issues[0]!;
  throw refuse("--set", pair, issue.message);
}

function draftClient(line: string): ClientProgram {
  const marked = markAddresses(line);
  if (!/\{(?:host|port|nodes)\}/.test(marked)) {
    throw refuse(
      "--client",
      line,
      `expected {host} and {port}, or {nodes}, as in: ${CLIENT_EXAMPLE}`,
    );
  }
  return { ...parseCommand("--client", marked), operations: ["read", "write"] };
}

function draftServices(
  file: string,
  dir: string,
  port: number | null,
): Partial<DatabaseDefinition> {
  const services = listServices(resolve(dir, file)).filter(
    ({ role }) => role === "replica" || role === "router",
  );
  return {
    compose: file,
    ...(port !== null && services.every((service) => service.port === null) && { port }),
  };
}

function draftCommands(
  { start = "", first, router, peer, nodes = "3", set = [] }: Answers,
  port: number | null,
): Partial<DatabaseDefinition> {
  if (!/^[1-9]\d*$/.test(nodes) || Number(nodes) > NODES_MAX) {
    throw refuse("--nodes", nodes, `expected an integer from 1 to ${NODES_MAX}`);
  }

  const commandLines = [start, first, router, peer, ...set].join(" ");
  if (peer !== undefined && !usesPeers(commandLines)) {
    throw refuse("--peer", peer, "the command has no {peers} or {nodes}");
  }
  const ports = [
    ...new Set([...commandLines.matchAll(/\bports\.([\w-]+)\}/g)].map(([, portName]) => portName!)),
  ];
  // With {peers...} each peer is separate arguments, so a format like "--peer {host}" gives two.
  const peerWords =
    peer !== undefined && commandLines.includes("...}") ? splitWords("--peer", peer) : [];

  const names = nameNodes(Number(nodes));
  const describe = (index: number): NodeDefinition => ({
    ...(first !== undefined &&
      (index === 0 ? { start: parseCommand("--first", first) } : { after: ["n1"] })),
  });
  const routers: Record<string, NodeDefinition> = {};
  if (router !== undefined) {
    routers["router"] = {
      role: "router",
      soonAfter: names,
      start: parseCommand("--router", router),
      ...(port !== null && !router.includes("{port}") && { port }),
    };
  }

  return {
    start: {
      ...parseCommand("--start", start),
      ...(peer !== undefined && { peer: peerWords.length > 1 ? peerWords : peer }),
    },
    // Every node has its own network, so they can all use the same port.
    ...(port !== null && !start.includes("{port}") && { port }),
    ...(ports.length > 0 && { ports }),
    ...((first ?? router) !== undefined && {
      nodes: { ...Object.fromEntries(names.map((name, i) => [name, describe(i)])), ...routers },
    }),
  };
}

/**
 * Returns the draft with the ports that its nodes were seen to listen on, or null if that changes
 * nothing. A node may listen on several ports. If the port of the pasted request (`pasted`) is the
 * second port of one node, for example, every node gets its own second port.
 */
export function adoptPorts(
  draft: DatabaseDefinition,
  seen: NodeStartError["ports"],
  pasted: number | null,
): DatabaseDefinition | null {
  const position = Math.max(0, ...Object.values(seen).map(({ open }) => open.indexOf(pasted ?? 0)));
  const nodes = { ...draft.nodes };
  let hasChanged = false;
  for (const [name, { open: ports, expected }] of Object.entries(seen)) {
    const isWrong = ports.length > 0 && !ports.includes(expected);
    const port = ports.find((openPort) => openPort === pasted) ?? ports[position] ?? ports[0];
    if (isWrong || draft.compose === undefined) {
      nodes[name] = { ...nodes[name], ...(isWrong && { port }) };
    }
    hasChanged ||= isWrong;
  }
  return hasChanged ? { ...draft, nodes } : null;
}

/**
 * Turns a command line into a launch command. Assignments before the program become its
 * environment. A line with operators or variables runs in a shell.
 */
export function parseCommand(flag: string, line: string): LaunchCommand {
  if (/[;&|<>`$]/.test(line.replaceAll(/'[^']*'|"[^"$`]*"/g, ""))) {
    return { command: "sh", args: ["-c", line] };
  }
  const words = splitWords(flag, line);
  const at = words.findIndex((word) => !/^\w+=/.test(word));
  if (at < 0) throw refuse(flag, line, "expected a program with its arguments");
  const env = words.slice(0, at).map((word) => word.split(/=(.*)/, 2) as [string, string]);
  return {
    command: words[at]!,
    args: words.slice(at + 1),
    ...(env.length > 0 && { env: Object.fromEntries(env) }),
  };
}
