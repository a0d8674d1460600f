/**
 * Explains mistakes of nodes to their authors: the offending line, the expected line, and the
 * latest output.
 */

import { readFileSync } from "node:fs";
import { errorMessage } from "../../../checker/base/text.js";
import type { ExitStatus } from "../../cluster/local-host.js";
import { hideSecrets } from "../../core/secrets.js";
import type { MalformedReply } from "./client.js";
import { MESSAGE_EXAMPLE } from "./message.js";
import type { MessageStream } from "./message-stream.js";

export interface NodeProblem {
  readonly kind:
    | "invalid-line"
    | "undeliverable"
    | "malformed-reply"
    | "warning"
    | "exit"
    | "no-reply"
    | "start"
    | "load";
  readonly node: string;
  /** Completes a sentence that begins with the name of the node. */
  readonly what: string;
  /** Quoted lines, each group with a heading. */
  readonly quotes: readonly (readonly [heading: string, lines: readonly string[]])[];
  /** The most likely cause or its fix, or null if that is unknown. */
  readonly hint: string | null;
}

/** Thrown when the nodes cannot be tested at all. */
export class NodeFailure extends Error {
  readonly problem: NodeProblem;

  constructor(problem: NodeProblem) {
    super(`${problem.node} ${problem.what}`);
    this.name = "NodeFailure";
    this.problem = problem;
  }
}

const LINE_LENGTH_MAX = 500;
const ERROR_LINES = 15;

export function formatProblem({ node, what, quotes, hint }: NodeProblem): string {
  const quoted = quotes
    .filter(([, lines]) => lines.length > 0)
    .flatMap(([heading, lines]) => [
      `  ${heading}:`,
      ...lines.map((line) => `    ${truncateLine(hideSecrets(line))}`),
    ]);
  return [`${node} ${what}`, ...quoted, ...(hint === null ? [] : [`  ${hint}`])].join("\n");
}

const truncateLine = (line: string): string =>
  line.length <= LINE_LENGTH_MAX ? line : `${line.slice(0, LINE_LENGTH_MAX)}...`;

const quoteErrors = (node: MessageStream): NodeProblem["quotes"][number] => [
  "latest standard error",
  node.readRecentErrors(ERROR_LINES).filter((line) => line !== ""),
];

const quoteOutput = (node: MessageStream): NodeProblem["quotes"] => [
  ["latest standard output", node.recentOutput],
  quoteErrors(node),
];

export const invalidLine = (node: MessageStream, line: string, problem: string): NodeProblem => ({
  kind: "invalid-line",
  node: node.name,
  what: `wrote an invalid message to standard output: ${problem}`,
  quotes: [
    ["line", [line]],
    ["expected", [MESSAGE_EXAMPLE]],
  ],
  hint: "Standard output is for messages only. Print debug output to standard error.",
});

export const malformedReply = (node: MessageStream, reply: MalformedReply): NodeProblem => ({
  kind: "malformed-reply",
  node: node.name,
  what: `sent a malformed reply: ${reply.problem}`,
  quotes: [
    ["request", [reply.request]],
    ["reply", [reply.reply]],
    ["expected body", [reply.expected]],
    quoteErrors(node),
  ],
  hint: null,
});

export const undeliverableMessage = (
  node: MessageStream,
  text: string,
  field: string,
  nodes: readonly string[],
): NodeProblem => ({
  kind: "undeliverable",
  node: node.name,
  what: `sent a message with an unknown ${field}`,
  quotes: [["message", [text]]],
  hint: `Known names: ${nodes.join(", ")}, clients that sent a request, lin-kv, seq-kv, lww-kv, lin-tso.`,
});

export const acceptedWithWarning = (node: MessageStream, what: string): NodeProblem => ({
  kind: "warning",
  node: node.name,
  what,
  quotes: [],
  hint: null,
});

/** Describes an exit that kvtest did not cause. `file` is the program of the node. */
export const unexpectedExit = (
  node: MessageStream,
  file: string,
  { code, signal }: ExitStatus,
): NodeProblem => ({
  kind: "exit",
  node: node.name,
  what:
    signal === null
      ? `exited with code ${code}`
      : `was killed by ${signal}, which kvtest did not send`,
  quotes: quoteOutput(node),
  hint:
    code === 0
      ? "A node must read messages until its standard input is closed."
      : findScriptProblem(file),
});

/**
 * Describes a mistake in the first line of a script. Returns null if there is no mistake, or if the
 * program is not a script.
 */
function findScriptProblem(file: string): string | null {
  const [first = "", ...rest] = readFileSync(file).subarray(0, 500).toString("latin1").split("\n");
  if (first.startsWith("#!")) {
    return first.endsWith("\r") ? `${file} has Windows line endings.` : null;
  }
  const isText = rest.length > 0 && /^[\t\r\x20-\x7e]*$/.test(first);
  return isText
    ? `${file} has no first line such as #!/usr/bin/env node, so the shell executed it.`
    : null;
}

/** Describes a setup request that has failed. `error` is the error of its completion. */
export const requestFailed = (
  node: MessageStream,
  request: string,
  error: string,
  timeoutMs: number,
): NodeProblem => ({
  kind: "no-reply",
  node: node.name,
  what: error.startsWith("timeout")
    ? `did not reply to ${request} within ${timeoutMs / 1000} s`
    : `rejected ${request}: ${error}`,
  quotes: quoteOutput(node),
  hint:
    node.recentOutput.length === 0
      ? "It wrote nothing to standard output. Does it flush the output after each message? (Python: print(..., flush=True))"
      : null,
});

const START_HINTS: { readonly [code: string]: string } = {
  EACCES: "The file is not executable. Run chmod +x on it.",
  ENOEXEC:
    "The operating system cannot execute this file. A script needs a first line such as #!/usr/bin/env python3; a binary must be built for this machine.",
  ENOENT: "The program named in its first line (#!) does not exist.",
};

export function startFailed(node: string, file: string, error: unknown): NodeProblem {
  const code = error instanceof Error && "code" in error ? String(error.code) : "";
  const message = errorMessage(error);
  return {
    kind: "start",
    node,
    what: `could not be started: ${file}: ${message}`,
    quotes: [],
    hint: START_HINTS[code] ?? null,
  };
}

export const tooManyMessages = (
  nodes: readonly string[],
  messages: number,
  requests: number,
): NodeProblem => ({
  kind: "load",
  node: nodes.join(", "),
  what: `sent each other ${messages} messages for ${requests} requests`,
  quotes: [],
  hint: "Do nodes forward messages that they have already seen?",
});

export const overloaded = (node: string, pendingBytes: number): NodeProblem => ({
  kind: "load",
  node,
  what: `does not read its messages fast enough: ${Math.round(pendingBytes / 2 ** 20)} MB are waiting`,
  quotes: [],
  hint: "The test ends here, before kvtest runs out of memory.",
});

export const endlessLine = (node: string, bytes: number): NodeProblem => ({
  kind: "load",
  node,
  what: `wrote more than ${Math.round(bytes / 2 ** 20)} MB to standard output without a line feed`,
  quotes: [],
  hint: "Every message is one line. The test ends here, before kvtest runs out of memory.",
});
