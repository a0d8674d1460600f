/** Says what a node that did not become ready is doing instead. */

import type { ProcessTarget } from "../../nemesis/host/process-group.js";
import { ANY_HOST, listSockets } from "../../nemesis/host/sockets.js";
import type { Address } from "../core/endpoint.js";

/** An error quotes this many of the last lines of a node's output. */
const OUTPUT_LINES = 8;

/** Formats the last output of a node as lines that follow the message of an error. */
export function formatLastOutput(log: readonly string[]): string {
  if (log.length === 0) return "";
  const lines = log.slice(-OUTPUT_LINES).map((line) => `\n    ${line}`);
  return `\n  its last output:${lines.join("")}`;
}

export const ALLOW_MORE_TIME =
  "\n  if it is only slow, allow more time with `readyWithin` in the definition (kvtest init: --set readyWithin=1m)";

/** The addresses at which the processes accept TCP connections, or null if they cannot be seen. */
export async function findListeners(processes: ProcessTarget): Promise<readonly Address[] | null> {
  const pids = (await processes.processes()).map(({ pid }) => pid);
  const [sockets] = (await listSockets([pids], pids.at(-1))) ?? [];
  if (sockets === undefined) return null;
  return sockets.flatMap(({ protocol, local, remote }) =>
    protocol === "TCP" && remote === null ? local : [],
  );
}

/**
 * Formats a line for an error message that compares where the node listens with `expected`, where
 * kvtest connects. If the two agree, the line quotes `problem`, the error of the ready check.
 */
export function formatListeners(
  listeners: readonly Address[] | null,
  expected: Address,
  problem: string | null,
): string {
  const quoted = problem === null ? "" : `\n  its ready check: ${problem}`;
  const isExpected = ({ host, port }: Address): boolean =>
    port === expected.port && (host === ANY_HOST || host === expected.host);
  if (listeners === null || (problem !== null && listeners.some(isExpected))) return quoted;

  if (listeners.length === 0) return "\n  it listens on no port";
  const places = new Set(
    listeners.map(({ host, port }) => (host === ANY_HOST ? `port ${port}` : `${host}:${port}`)),
  );
  const hint = listeners.some(({ port }) => port === expected.port)
    ? "check the address that it binds, and `ready` in the definition"
    : "pass {port} to the program, or set `port` in the definition";
  return `\n  it listens on ${[...places].join(", ")}, and kvtest connects to port ${expected.port}: ${hint}`;
}
