/** Says what a node that did not become ready is doing instead. */

import { ANY_HOST, listSockets } from "../../nemesis/host/sockets.js";
import type { ProcessTarget } from "../../nemesis/host/process-group.js";
import type { Address } from "../core/endpoint.js";

const OUTPUT_LINES = 8;

/** Lines that follow the message of an error. */
export const formatLastOutput = (log: readonly string[]): string =>
  log.length === 0
    ? ""
    : `\n  its last output:${log
        .slice(-OUTPUT_LINES)
        .map((line) => `\n    ${line}`)
        .join("")}`;

/** A line that follows the message of an error; empty if the sockets cannot be seen. `expected`: where kvtest connects. */
export async function formatListeners(processes: ProcessTarget, expected: Address): Promise<string> {
  const pids = (await processes.processes()).map(({ pid }) => pid);
  const [sockets] = (await listSockets([pids], pids.at(-1))) ?? [];
  if (sockets === undefined) return "";
  const listeners = sockets.flatMap(({ protocol, local, remote }) =>
    protocol === "TCP" && remote === null ? local : [],
  );
  const places = new Set(listeners.map(({ host, port }) => (host === ANY_HOST ? `port ${port}` : `${host}:${port}`)));
  const hint = listeners.some(({ port }) => port === expected.port)
    ? "check the address that it binds, and `ready` in the definition"
    : listeners.length === 0
      ? "if it is still starting, allow more time with `readyWithinMs` in the definition"
      : "pass {port} to the program, or set `port` in the definition";
  const actual = places.size === 0 ? "no port" : [...places].join(", ");
  return `\n  it listens on ${actual}, and kvtest connects to port ${expected.port}: ${hint}`;
}
