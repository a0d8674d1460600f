/** Runs the steps of a definition: a request or command after each start of a node, or for an action. */

import { type IncomingMessage, request } from "node:http";
import { resolve } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { execa } from "execa";
import { parseJson } from "../../../checker/base/json.js";
import { errorMessage } from "../../../checker/base/text.js";
import { runAtEnd } from "../../../nemesis/host/run-at-end.js";
import { describeEnd } from "../../../nemesis/host/run-program.js";
import { type SharedBoundary, wrapCommand } from "../../../nemesis/host/shared-boundary.js";
import { killGroup } from "../../../nemesis/host/signal.js";
import { labelCommand } from "../../cluster/commands.js";
import {
  type AfterStart,
  type ClusterDefinition,
  type LaunchCommand,
  type LaunchTemplate,
  type NodeSpec,
} from "../../cluster/launch.js";
import { fillLaunchTemplate, resolveNode } from "../../cluster/node-definition.js";
import { shorten } from "../../core/exchange-text.js";
import type { Log } from "../../core/log.js";
import { type ProtocolRequest, readText, sendInProtocol } from "./protocol-request.js";
import type { TemplateFields } from "./templates/protocols.js";
import { openSocket, type TlsSettings } from "./tls.js";

/** The pause between attempts doubles from the first to the longest. */
const PAUSE_MS = { first: 100, longest: 2000 };

export type Step = AfterStart | ProtocolRequest;

/**
 * Puts the texts of a step into a launch template, so that their placeholders can be filled. For a
 * request, `args` holds the path and the body, and `env` the headers.
 */
export function toLaunchTemplate(step: Step, start: ClusterDefinition["start"]): LaunchTemplate {
  const common = typeof start === "object" ? start : {};
  const { peer = common.peer, separator = common.separator } = step;
  if ("command" in step) return { ...step, peer, separator };
  if (!("path" in step)) return { args: [readText(step)], peer, separator };
  return { args: [step.path, step.body ?? ""], env: step.headers, peer, separator };
}

export interface StepOptions {
  /** The default working directory of a command. */
  readonly cwd: string;
  readonly boundary?: SharedBoundary;
  readonly signal: AbortSignal;
  /** Gets the last lines that a command has printed and its whole standard output, or the body of a reply. */
  readonly onOutput?: (text: string, whole?: string) => void;
  /** Whether a body or a standard output reports a failure, in spite of the status. Default: none does. */
  readonly isRefusal?: (text: string) => boolean;
  /** How a request to this node is encrypted, if it is. */
  readonly findTls: (node: string) => TlsSettings | undefined;
  /** The only node that is tried, if the step `isAddressable`. Default: one after the other. */
  readonly asked?: string;
}

/** The signal is aborted when the process of the node ends. */
export interface AfterStartOptions extends StepOptions {
  readonly withinMs: number;
  readonly log?: Log;
  /**
   * Called once, with the problem, if the step has not succeeded within `withinMs`. The attempts go
   * on unless this throws.
   */
  readonly onLate: (problem: string) => void;
}

/**
 * Repeats the step until it succeeds, because a store may refuse it during an election or a
 * partition.
 */
export async function runAfterStart(
  definition: ClusterDefinition,
  node: NodeSpec,
  { cwd, boundary, signal, withinMs, log, findTls, onLate }: AfterStartOptions,
): Promise<void> {
  const { afterStart: step } = resolveNode(definition, node.name);
  if (step === undefined) return;
  log?.(`running afterStart of ${node.name}`, "command" in step ? {} : { path: step.path });

  let lateMs = performance.now() + withinMs;
  let pauseMs = PAUSE_MS.first;
  while (!signal.aborted) {
    const limit = AbortSignal.any([signal, AbortSignal.timeout(Math.ceil(withinMs))]);
    const problem = await runStep(definition, step, node, {
      cwd,
      boundary,
      findTls,
      signal: limit,
    });
    if (problem === null) log?.(`afterStart of ${node.name} succeeded`);
    // The signal is aborted when the node has ended, for example by a fault. That is no failure.
    if (problem === null || signal.aborted) return;
    log?.(`afterStart of ${node.name} failed`, { why: shorten(problem) }, "warn");

    if (performance.now() >= lateMs) {
      lateMs = Number.POSITIVE_INFINITY;
      onLate(
        `afterStart of ${node.name} did not succeed within ${withinMs / 1000} s: ${shorten(problem)}`,
      );
    }
    await sleep(pauseMs, null, { signal }).catch(() => null);
    pauseMs = Math.min(2 * pauseMs, PAUSE_MS.longest);
  }
}

/** Runs a command or a request once for a node. Resolves with the problem, or with null. */
export async function runStep(
  definition: ClusterDefinition & TemplateFields,
  step: Step,
  node: NodeSpec,
  options: StepOptions,
): Promise<string | null> {
  const { start } = resolveNode(definition, node.name);
  const runOnce = (own: Step): Promise<string | null> => {
    const filled = fillLaunchTemplate(definition, toLaunchTemplate(own, start), node);
    if ("command" in own) {
      return runCommand({ ...filled, cwd: resolve(options.cwd, filled.cwd ?? ".") }, options);
    }
    if ("path" in own) return send(own, filled, node, options);

    const at = node.peers.find(({ name }) => name === own.to) ?? node;
    return sendInProtocol(definition, { ...own, text: filled.args![0]!, at }, options);
  };

  // Often only the leader accepts a request, and any node may lead.
  const all = [...node.peers, node].map(({ name }) => name);
  const receivers = options.asked === undefined ? all : [options.asked];
  const attempts = isAddressable(step) ? receivers.map((to) => addressTo(step, to)) : [step];
  let problem: string | null = null;
  for (const attempt of attempts) {
    problem = await runOnce(attempt).catch(errorMessage);
    if (problem === null) break;
  }
  return problem;
}

/** As the `to` of a request, or in a placeholder such as {any.host}: one node after the other, until one accepts it. */
const ANY_NODE = "any";
const OF_ANY_NODE = `{${ANY_NODE}.`;

/** Whether any node can be asked for this step. */
export const isAddressable = (step: Step): boolean =>
  ("to" in step && step.to === ANY_NODE) || JSON.stringify(step).includes(OF_ANY_NODE);

/** The same step, with this node in the place of "any". */
export function addressTo(step: Step, node: string): Step {
  // Only the names in placeholders change, so the step keeps its type.
  const named = JSON.parse(JSON.stringify(step).replaceAll(OF_ANY_NODE, `{${node}.`)) as Step;
  return "to" in named && named.to === ANY_NODE ? { ...named, to: node } : named;
}

/** Resolves with the problem, or with null if the command succeeded. */
async function runCommand(
  launch: LaunchCommand,
  { boundary, signal, onOutput, isRefusal }: StepOptions,
) {
  signal.throwIfAborted();
  const { file, words, options } = wrapCommand(launch, boundary);

  // The command gets a process group of its own, so that the programs of a script end with it.
  const child = execa(file, words, {
    ...options,
    extendEnv: false,
    stdin: "ignore",
    all: true,
    reject: false,
    detached: true,
  });
  labelCommand(child, [launch.command, ...(launch.args ?? [])]);

  const end = (): void => killGroup(child);
  signal.addEventListener("abort", end);
  const atEnd =
    child.pid === undefined ? null : runAtEnd('kill -s KILL -- "-$1"', String(child.pid));
  const result = await child;
  signal.removeEventListener("abort", end);
  end();
  atEnd?.cancel();

  const lastLines = result.all.trim().split("\n").slice(-3).join(" ");
  onOutput?.(lastLines, result.stdout);
  const ended = `${launch.command}: ${describeEnd(result)}`;
  if (result.failed) return `${ended} ${lastLines}`;
  return isRefusal?.(result.stdout) ? `${ended}, but it has printed an error: ${lastLines}` : null;
}

/** Resolves with the problem, or with null if the request succeeded. */
async function send(
  { method = "POST", to }: Exclude<AfterStart, LaunchCommand>,
  { args: [path, body = ""] = [], env = {} }: LaunchCommand,
  node: NodeSpec,
  { signal, findTls, onOutput, isRefusal }: StepOptions,
): Promise<string | null> {
  const { host, port } = node.peers.find(({ name }) => name === to) ?? node;
  const type =
    parseJson(body) === undefined ? "application/x-www-form-urlencoded" : "application/json";
  const headers = { "content-type": type, "content-length": Buffer.byteLength(body), ...env };

  const createConnection = () => openSocket({ host, port }, findTls(to ?? node.name));
  const reply = await new Promise<IncomingMessage>((onReply, onError) => {
    request({ host, port, method, path, headers, signal, createConnection }, onReply)
      .on("error", onError)
      .end(body);
  });
  const { statusCode = 0 } = reply;
  const replyBody = await text(reply);
  onOutput?.(replyBody);
  const hasFailed = statusCode >= 300 || isRefusal?.(replyBody) === true;
  return hasFailed ? `${method} ${path}: ${statusCode} ${replyBody}` : null;
}
