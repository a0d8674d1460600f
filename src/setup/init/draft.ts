/** The part of a definition that follows from the user's answers, before the store has been started. */

import { resolve } from "node:path";
import { invalidValue } from "../../../checker/base/text.js";
import { parseConsistencyName } from "../../../checker/consistency/models.js";
import { listServices } from "../../database/compose/compose.js";
import { NODES_MAX } from "../../core/test-spec.js";
import { UsageError } from "../../core/usage-error.js";
import type { DatabaseDefinition } from "../../database/definition.js";
import type { LaunchTemplate } from "../../cluster/node-definition.js";
import { splitWords } from "./curl.js";

/** The options of `kvtest init` that it can also ask for. */
export type Answers = {
  readonly [name in "compose" | "start" | "first" | "peer" | "nodes" | "write" | "read" | "expect"]?: string;
} & { readonly programs?: "image" | "machine" };

/** The common ones. */
export const EXPECTATIONS = {
  linearizable: "every read sees the latest acknowledged write",
  sequential: "all clients see one order of the writes, perhaps late",
  "monotonic-reads": "a client never sees a key go back to an older value",
  converges: "only that the replicas agree in the end and lose no acknowledged write",
} as const;

export const usesPeers = (command: string): boolean => /\{(?:peers|nodes)(?:\.\.\.)?\}/.test(command);

const refuse = (flag: string, value: string, why: string): UsageError =>
  new UsageError("invalid options:", [invalidValue(flag, value, why)]);

/** `port`: that of the pasted write, if there is one. @throws UsageError */
export function draftDefinition(name: string, dir: string, answers: Answers, port: number | null): DatabaseDefinition {
  const { compose, expect = "linearizable" } = answers;
  if (expect !== "converges" && parseConsistencyName(expect).kind === "problem")
    throw refuse("--expect", expect, `expected one model, such as ${Object.keys(EXPECTATIONS).join(", ")}`);
  return {
    name: name || "my-store",
    ...(compose === undefined
      ? draftCommands(answers, port)
      : draftServices({ file: compose, programs: answers.programs }, dir, port)),
    promises: { registers: expect === "converges" ? null : expect },
  };
}

function draftServices(
  { file, programs }: Pick<Answers, "programs"> & { readonly file: string },
  dir: string,
  port: number | null,
): Partial<DatabaseDefinition> {
  const services = listServices(resolve(dir, file)).filter(({ role }) => role === "replica" || role === "router");
  return {
    compose: programs === undefined ? file : { file, programs },
    ...(port !== null && services.every((service) => service.port === null) && { port }),
  };
}

function draftCommands(
  { start = "", first, peer, nodes = "3" }: Answers,
  port: number | null,
): Partial<DatabaseDefinition> {
  if (!/^[1-9]\d*$/.test(nodes) || Number(nodes) > NODES_MAX)
    throw refuse("--nodes", nodes, `expected an integer from 1 to ${NODES_MAX}`);
  const all = [start, first, peer].join(" ");
  if (peer !== undefined && !usesPeers(all)) throw refuse("--peer", peer, "the command has no {peers} or {nodes}");
  const ports = [...new Set([...all.matchAll(/\bports\.([\w-]+)\}/g)].map(([, one]) => one!))];
  const others = Array.from({ length: Number(nodes) - 1 }, (_, i) => [`n${i + 2}`, { after: ["n1"] }] as const);
  return {
    start: { ...parseCommand("--start", start), ...(peer !== undefined && { peer }) },
    // Every node has its own network, so they can all use the same port.
    ...(port !== null && !start.includes("{port}") && { port }),
    ...(ports.length > 0 && { ports }),
    ...(first !== undefined && {
      nodes: { n1: { start: parseCommand("--first", first) }, ...Object.fromEntries(others) },
    }),
  };
}

/** Assignments before the program become its environment. A line with operators or variables runs in a shell. */
function parseCommand(flag: string, line: string): LaunchTemplate {
  if (/[;&|<>`$]/.test(line.replaceAll(/'[^']*'|"[^"$`]*"/g, ""))) return { command: "sh", args: ["-c", line] };
  const words = splitWords(flag, line);
  const at = words.findIndex((word) => !/^\w+=/.test(word));
  if (at < 0) throw refuse(flag, line, "expected a program with its arguments");
  const env = words.slice(0, at).map((word) => word.split(/=(.*)/, 2) as [string, string]);
  return { command: words[at]!, args: words.slice(at + 1), ...(env.length > 0 && { env: Object.fromEntries(env) }) };
}
