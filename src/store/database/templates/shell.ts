/** Request templates that run a command for each request, such as the store's own client. */

import { spawn } from "node:child_process";
import { stripVTControlCharacters } from "node:util";
import * as z from "zod";
import { wrapCommand } from "../../../../nemesis/host/shared-boundary.js";
import { killGroup } from "../../../../nemesis/host/signal.js";
import { labelCommand } from "../../../cluster/commands.js";
import type { Reply } from "../../../core/client.js";
import type { Endpoint } from "../../../core/endpoint.js";
import type { Parsed } from "../../../core/fields.js";
import { DefiniteError } from "../database-client.js";
import {
  type ClientFiles,
  createErrorReply,
  createTextReply,
  fillText,
  type Limits,
  OPERATIONS,
  type Protocol,
  type ReplyRules,
  ReplyTooLarge,
  type Requests,
  replyRules,
  requestLine,
  requestsOf,
  TemplateError,
} from "./template.js";

const requestFields = { run: requestLine };

/**
 * `run` is a line for sh, such as "./client {host}:{port} put {key} {value}". Its output is the
 * reply. {nodes} is host:port of all nodes with commas, {nodes...} the same with spaces, and
 * {n1.host} and {n1.port} are those of one node.
 */
export interface ShellTemplate extends Requests<ReplyRules & Parsed<typeof requestFields>> {}
export const shellTemplate: z.ZodType<ShellTemplate> = z.strictObject(
  requestsOf(z.strictObject({ ...requestFields, ...replyRules })),
);

/** What the user must know about a test with these commands. */
export function listShellLimits({ read, write }: ShellTemplate): readonly string[] {
  const limits = [
    "every operation starts a program, which is slow: a run has fewer operations and finds less, and latencies include that start",
  ];
  const addressesNode = [read, write].every(({ run }) => /\{(?:host|port)\}/.test(run));
  if (!addressesNode) {
    limits.push(
      "the client program chooses its node, so the verdict is about the store together with its client, and says nothing about a single node",
    );
  }
  return limits;
}

const ADDRESS = /\{((?:[\w-]+\.)?(?:host|port)|nodes(?:\.\.\.)?)\}/g;

/** Whether a command has no address, so that it finds its servers by itself. */
export const lacksAddress = (requests: ShellTemplate): boolean =>
  OPERATIONS.some((f) => requests[f]?.run.match(ADDRESS) === null);

/** @throws TemplateError for the address of an unknown node */
function fillAddresses(line: string, at: Endpoint, nodes: readonly Endpoint[]): string {
  const addresses = nodes.map(({ host, port }) => `${host}:${port}`);
  const values = new Map(
    Object.entries({
      host: at.host,
      port: at.port,
      nodes: addresses.join(),
      "nodes...": addresses.join(" "),
    }),
  );
  for (const { name, host, port } of nodes) {
    values.set(`${name}.host`, host).set(`${name}.port`, port);
  }
  return line.replace(ADDRESS, (whole, name: string) => {
    if (values.has(name)) return String(values.get(name));
    throw new TemplateError(
      [],
      `${whole} names no node (expected one of ${nodes.map((node) => node.name).join(", ")})`,
    );
  });
}

/** The exit codes of sh for a program that it cannot start. */
const NOT_STARTED = [126, 127];

export const SHELL: Protocol<ShellTemplate> = {
  packages: [],
  listParts: (_, { run }) => [
    ["run", run.replaceAll(/\$\{\w+\}/g, "").replaceAll(ADDRESS, ""), "text"],
  ],
  buildRequest: (_, { run }, operands) => ({
    method: "",
    path: "",
    headers: {},
    body: fillText(run, operands, requireWord),
  }),
  open(at, _, files) {
    const closed = new AbortController();
    return {
      send: ({ body }, limits) =>
        runLine(fillAddresses(body, at, files.nodes ?? [at]), files, limits, closed.signal),
      close: () => closed.abort(),
    };
  },
};

/**
 * Allows only words, because no escaping suits every kind of shell quoting around a placeholder.
 */
function requireWord(text: string): string {
  if (!/^\w[\w.:-]*$/.test(text)) {
    throw new DefiniteError("bad-request", "a command can carry only words");
  }
  return text;
}

/** Runs a line in sh, and makes a reply of its output and exit code. */
function runLine(
  line: string,
  { cwd, boundary }: ClientFiles,
  limits: Limits,
  closed: AbortSignal,
): Promise<Reply> {
  const { file, words, options } = wrapCommand(
    { command: "sh", args: ["-c", line], cwd },
    boundary,
  );
  // Each operation starts a process. With execa that costs kvtest 2.6 ms of CPU time instead of
  // 1.1 ms (Node.js 20, `echo 1`), which would add to the latencies and halve the highest rate.
  const child = spawn(file, words, {
    ...options,
    detached: true,
    stdio: ["ignore", "pipe", "pipe"],
  });
  labelCommand(child, null);

  const kill = (): void => killGroup(child);
  for (const signal of [limits.signal, closed]) signal.addEventListener("abort", kill);

  return new Promise<Reply>((resolve, reject) => {
    const output = { stdout: "", stderr: "" };
    for (const name of ["stdout", "stderr"] as const) {
      child[name].setEncoding("utf8").on("data", (chunk: string) => {
        output[name] += chunk;
        if (output[name].length > limits.bytesMax) reject(new ReplyTooLarge(limits));
      });
    }
    child.on("error", reject).on("close", (code, signal) => {
      const printed = stripVTControlCharacters(output.stdout + output.stderr).trim();
      if (code === null) {
        reject(new Error(`the command ended (${signal})`));
      } else if (NOT_STARTED.includes(code)) {
        reject(new TemplateError([], `the command cannot be started: ${printed}`));
      } else if (code === 0) {
        resolve(createTextReply(stripVTControlCharacters(output.stdout).trim() || printed));
      } else {
        resolve(createErrorReply(`exit ${code}`, printed));
      }
    });
  }).finally(() => {
    for (const signal of [limits.signal, closed]) signal.removeEventListener("abort", kill);
    kill();
  });
}
