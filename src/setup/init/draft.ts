/**
 * The part of a definition that follows from the user's answers, before the store has been started.
 */

import { resolve } from "node:path";
import { invalidValue } from "../../../checker/base/text.js";
import { parseConsistencyName } from "../../../checker/consistency/models.js";
import { listServices } from "../../database/compose/compose.js";
import { readExpected } from "../../core/expectation.js";
import { nameNodes, NODES_MAX } from "../../core/test-spec.js";
import { UsageError } from "../../core/usage-error.js";
import type { ClientProgram, DatabaseDefinition } from "../../database/definition.js";
import type { LaunchCommand, NodeDefinition } from "../../cluster/launch.js";
import type { NodeStartError } from "../../cluster/node.js";
import { duration, parseValue } from "../../option.js";
import { markAddresses } from "./commands.js";
import { splitWords } from "./curl.js";

/** The options of `kvtest init` that it can also ask for. */
export type Answers = {
  readonly [name in
    | "compose"
    | "start"
    | "first"
    | "router"
    | "afterStart"
    | "readyWithin"
    | "peer"
    | "nodes"
    | "ports"
    | "write"
    | "read"
    | "client"
    | "expect"]?: string;
} & { readonly programs?: "image" | "machine"; readonly inMemory?: boolean } & Pick<
    DatabaseDefinition,
    "writable" | "shared"
  >;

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
  const { compose, afterStart, writable, shared, expect = "linearizable" } = answers;
  const problems: string[] = [];
  // `promises` names one model. Anything else that `kvtest run` takes becomes the default of its
  // runs.
  const isModel = parseConsistencyName(expect).kind !== "problem";
  readExpected(expect, false, problems);
  const readyWithinMs = parseValue(
    "--ready-within",
    answers.readyWithin,
    duration({ min: 1, max: 3600 }, "s"),
    problems,
  );
  if (problems.length > 0) throw new UsageError("invalid options:", problems);

  return {
    name: name || "my-store",
    ...(compose === undefined
      ? draftCommands(answers, port)
      : draftServices({ file: compose, programs: answers.programs }, dir, port)),
    ...(readyWithinMs !== undefined && { readyWithinMs }),
    ...(afterStart !== undefined && { afterStart: parseCommand("--after-start", afterStart) }),
    ...(answers.client !== undefined && { client: draftClient(answers.client) }),
    ...(writable && { writable }),
    ...(shared && { shared }),
    promises: { registers: isModel ? expect : null },
    ...(!isModel && expect !== "converges" && { run: { expect } }),
    ...(answers.inMemory === true && { campaign: { withoutFaults: ["kill-all"] } }),
  };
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
  { file, programs }: Pick<Answers, "programs"> & { readonly file: string },
  dir: string,
  port: number | null,
): Partial<DatabaseDefinition> {
  const services = listServices(resolve(dir, file)).filter(
    ({ role }) => role === "replica" || role === "router",
  );
  return {
    compose: programs === undefined ? file : { file, programs },
    ...(port !== null && services.every((service) => service.port === null) && { port }),
  };
}

function draftCommands(
  { start = "", first, router, afterStart, peer, nodes: count, ports: fixed }: Answers,
  port: number | null,
): Partial<DatabaseDefinition> {
  const fixedPorts = fixed?.split(",").map(Number) ?? [];
  const nodes = count ?? String(fixedPorts.length || 3);
  const arePortsValid =
    fixed === undefined || (/^\d+(?:,\d+)*$/.test(fixed) && String(fixedPorts.length) === nodes);
  if (!arePortsValid) {
    throw refuse("--ports", fixed, "expected a port for each node, such as 5001,5002,5003");
  }
  if (!/^[1-9]\d*$/.test(nodes) || Number(nodes) > NODES_MAX) {
    throw refuse("--nodes", nodes, `expected an integer from 1 to ${NODES_MAX}`);
  }

  const commandLines = [start, first, router, afterStart, peer].join(" ");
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
    ...(fixed !== undefined && { port: fixedPorts[index]! }),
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
    ...(port !== null && fixed === undefined && !start.includes("{port}") && { port }),
    ...(ports.length > 0 && { ports }),
    ...((first ?? router ?? fixed) !== undefined && {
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
function parseCommand(flag: string, line: string): LaunchCommand {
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
