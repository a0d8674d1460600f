/** Parses a line that the user typed into `kvtest shell`. session.ts executes the command. */

import type { Json } from "../../../checker/index.js";
import { duration } from "../../option.js";

export type ShellCommand =
  | { readonly kind: "nothing" }
  | { readonly kind: "get" | "del"; readonly key: string }
  | { readonly kind: "put"; readonly key: string; readonly value: Json }
  | { readonly kind: "cas"; readonly key: string; readonly from: Json; readonly to: Json }
  /** `node` is null for the current node of the shell, and "all" for every node. */
  | { readonly kind: "dump"; readonly node: string | null }
  | { readonly kind: "nodes" | "heal" | "help" | "quit" }
  | {
      readonly kind: "kill" | "start" | "pause" | "resume" | "promote" | "at";
      readonly node: string;
    }
  | { readonly kind: "partition"; readonly groups: readonly (readonly string[])[] }
  | { readonly kind: "delay" | "latency"; readonly ms: number };

export type ParsedCommand =
  | { readonly ok: true; readonly command: ShellCommand }
  | { readonly ok: false; readonly problem: string };

interface CommandDefinition {
  /** The syntax of the command. */
  readonly form: string;
  /** What the command does, for the help. */
  readonly does: string;
  readonly parse: (rest: string, nodes: readonly string[]) => ParsedCommand;
}

const TIME = duration({ min: 0, max: 600_000 }, "ms");

/** The commands of the shell, with their help and completion. */
export const SHELL_COMMANDS: { readonly [word: string]: CommandDefinition } = {
  get: { form: "get k", does: "read a key", parse: withKey("get") },
  put: { form: "put k v", does: "write a value, as JSON or plain text", parse: put },
  cas: { form: "cas k a b", does: "write b if the value is a", parse: cas },
  del: {
    form: "del k",
    does: "write null, the value of a key that was never written",
    parse: withKey("del"),
  },
  dump: {
    form: "dump [node|all]",
    does: "show the values and versions of this node, another one or all",
    parse: dump,
  },
  nodes: {
    form: "nodes",
    does: "show the nodes, their state and partitions",
    parse: withoutArguments("nodes"),
  },
  at: { form: "at n2", does: "connect to another node", parse: withNode("at") },
  partition: {
    form: "partition a,b | c",
    does: "partition the nodes; unnamed nodes form another group",
    parse: partition,
  },
  heal: { form: "heal", does: "remove partitions and latency", parse: withoutArguments("heal") },
  latency: {
    form: "latency ms",
    does: "slow down the links between nodes; 0 ends it",
    parse: withDuration("latency"),
  },
  kill: { form: "kill n2", does: "kill a node with SIGKILL", parse: withNode("kill") },
  start: { form: "start n2", does: "restart a killed node", parse: withNode("start") },
  pause: { form: "pause n2", does: "pause a node with SIGSTOP", parse: withNode("pause") },
  resume: { form: "resume n2", does: "resume a paused node", parse: withNode("resume") },
  promote: {
    form: "promote n2",
    does: "make a node the leader, with --set failover=manual",
    parse: withNode("promote"),
  },
  delay: { form: "delay ms", does: "wait before the next command", parse: withDuration("delay") },
  help: { form: "help", does: "show this list", parse: withoutArguments("help") },
  quit: {
    form: "quit",
    does: "leave the shell, and stop the cluster that it started",
    parse: withoutArguments("quit"),
  },
};

/**
 * Parses a line. `nodes` are the valid names of nodes. Empty lines and comments, which begin with
 * #, are the command "nothing".
 */
export function parseCommand(line: string, nodes: readonly string[]): ParsedCommand {
  const text = line.trim();
  if (text === "" || text.startsWith("#")) return { ok: true, command: { kind: "nothing" } };

  const [name = ""] = text.split(/\s/, 1);
  const known = name === "exit" ? "quit" : name;
  const command = Object.hasOwn(SHELL_COMMANDS, known) ? SHELL_COMMANDS[known] : undefined;
  if (command === undefined) {
    return problem(
      `${name}: unknown command (expected one of ${Object.keys(SHELL_COMMANDS).join(", ")})`,
    );
  }
  return command.parse(text.slice(name.length).trim(), nodes);
}

const problem = (text: string): ParsedCommand => ({ ok: false, problem: text });
const parsed = (command: ShellCommand): ParsedCommand => ({ ok: true, command });

const usage = (name: string): ParsedCommand =>
  problem(`expected: ${SHELL_COMMANDS[name]?.form ?? name}`);

function withoutArguments(kind: "nodes" | "heal" | "help" | "quit") {
  return (rest: string): ParsedCommand => (rest === "" ? parsed({ kind }) : usage(kind));
}

function withKey(kind: "get" | "del") {
  return (rest: string): ParsedCommand =>
    /^\S+$/.test(rest) ? parsed({ kind, key: rest }) : usage(kind);
}

function withDuration(kind: "delay" | "latency") {
  return (rest: string): ParsedCommand => {
    const { data: ms, error } = TIME.safeParse(rest);
    return ms === undefined
      ? problem(`${kind} ${rest}: ${error?.issues[0]?.message}`)
      : parsed({ kind, ms });
  };
}

function withNode(kind: "kill" | "start" | "pause" | "resume" | "promote" | "at") {
  return (rest: string, nodes: readonly string[]): ParsedCommand => {
    if (rest === "") return usage(kind);
    return nodes.includes(rest) ? parsed({ kind, node: rest }) : problem(unknownNode(rest, nodes));
  };
}

const unknownNode = (name: string, nodes: readonly string[]): string =>
  `${name}: unknown node (expected one of ${nodes.join(", ")})`;

function dump(rest: string, nodes: readonly string[]): ParsedCommand {
  if (rest === "") return parsed({ kind: "dump", node: null });
  return rest === "all" || nodes.includes(rest)
    ? parsed({ kind: "dump", node: rest })
    : problem(unknownNode(rest, [...nodes, "all"]));
}

function put(rest: string): ParsedCommand {
  const match = /^(\S+)\s+(\S.*)$/.exec(rest);
  if (match === null) return usage("put");
  const [, key = "", value = ""] = match;
  return parsed({ kind: "put", key, value: valueOf(value) });
}

function cas(rest: string): ParsedCommand {
  const [key, from, to, ...more] = valuesIn(rest);
  if (key === undefined || from === undefined || to === undefined || more.length > 0) {
    return usage("cas");
  }
  return parsed({ kind: "cas", key, from: valueOf(from), to: valueOf(to) });
}

function partition(rest: string, nodes: readonly string[]): ParsedCommand {
  const named = rest.split("|").map((group) => group.split(/[\s,]+/).filter((name) => name !== ""));
  const names = named.flat();
  if (names.length === 0 || named.some((group) => group.length === 0)) return usage("partition");
  const unknown = names.find((name) => !nodes.includes(name));
  if (unknown !== undefined) return problem(unknownNode(unknown, nodes));
  if (new Set(names).size < names.length) return problem("a node can be in one group only");

  const others = nodes.filter((name) => !names.includes(name));
  const groups = others.length === 0 ? named : [...named, others];
  return groups.length < 2
    ? problem("this cuts no link: all nodes are in the same group")
    : parsed({ kind: "partition", groups });
}

/** Parses JSON. Anything else is a string. */
function valueOf(text: string): Json {
  try {
    // The result of JSON.parse is JSON.
    return JSON.parse(text) as Json;
  } catch {
    return text;
  }
}

/** Splits the text at spaces, except inside of quotes, braces and brackets. */
function valuesIn(text: string): readonly string[] {
  return text.match(/\{[^}]*\}|\[[^\]]*\]|"(?:[^"\\]|\\.)*"|\S+/g) ?? [];
}
