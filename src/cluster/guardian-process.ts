/**
 * The program of the guardian, which kills the nodes when kvtest has ended (see `guardian.ts`). It
 * imports only what it needs, because it starts with every cluster.
 */

import { join } from "node:path";
import { createInterface } from "node:readline";
import { NodeProcesses } from "../../nemesis/host/node-processes.js";
import { listGroupProcesses } from "../../nemesis/host/processes.js";
import { killProcesses } from "../../nemesis/host/signal.js";
import type { GuardianMessage, Watched } from "./guardian.js";
import { removePrivateKeys } from "./private-keys.js";

const watchedByPid = new Map<number, Watched>();
for await (const line of createInterface({ input: process.stdin })) {
  const message = parseMessage(line);
  if (message === null) continue;
  if (message.watched === null) watchedByPid.delete(message.pid);
  else watchedByPid.set(message.pid, message.watched);
}

// The input has closed, so kvtest has ended or is done with its nodes.
await Promise.allSettled([...watchedByPid.values()].map(killWatched));
const [place, hostDir = ""] = process.argv.slice(4);
if (place === "local") {
  // These folders have all that nodes and clients write (see `node-files.ts`).
  removePrivateKeys(join(hostDir, "data"));
  removePrivateKeys(join(hostDir, ".clients"));
  removePrivateKeys(join(hostDir, "logs"), Number.POSITIVE_INFINITY);
} else if (place === "remote") {
  const { cleanUpHostDirectory } = await import("./host-directory.js");
  await cleanUpHostDirectory(hostDir);
}

function killWatched(watched: Watched): Promise<void> {
  if ("group" in watched) return killProcesses(() => listGroupProcesses(watched.group));
  const processes = new NodeProcesses(watched);
  return killProcesses(() => processes.list());
}

/** Returns null for a line that was cut off when kvtest was killed. */
function parseMessage(line: string): GuardianMessage | null {
  try {
    // The line needs no validation, because `Guardian` wrote it.
    return JSON.parse(line) as GuardianMessage;
  } catch {
    return null;
  }
}
