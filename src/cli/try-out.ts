/**
 * Starts a cluster without running a test on it, so that `kvtest doctor` and `kvtest init` can try
 * out the definition of a database.
 */

import { constants } from "node:os";
import { HAS_PRIVATE_NETWORK, startInPrivateNetwork } from "../cluster/private-network.js";
import { requireResolved } from "../config/resolve-test.js";
import type { PreparedPrograms } from "../core/database.js";
import type { TestSource } from "../core/resolved-test.js";
import { chooseNetwork, requireResources } from "../run/placement/requirements.js";
import { type TriedCluster, tryDatabase } from "../setup/doctor/try-database.js";
import type { ChosenDatabase } from "../store/database/configure.js";
import type { DefinedDatabase } from "../store/database/create-database.js";
import { AlreadyDone, UsageError } from "./exit.js";
import { ProgressLine } from "./progress-line.js";
import { handleShutdown } from "./signals.js";
import { hideStatus } from "./status.js";

/**
 * Starts the cluster of a definition and calls `work` with it. The command may start again in
 * private namespaces, so nothing should be printed before this call: it would be printed twice.
 * @throws UsageError
 */
export async function tryOut<T>(
  loaded: TestSource,
  work: (started: TriedCluster, chosen: ChosenDatabase) => Promise<T>,
): Promise<T> {
  const resolved = requireResolved(loaded);
  const { database } = resolved;
  if (!("chosen" in database)) {
    throw new UsageError("invalid database:", [`${database.info.name} has no definition`]);
  }
  // Only a defined database has the field `chosen`.
  const { chosen } = database as DefinedDatabase;

  // In a private network, the parent process has already printed the same notes.
  const say = (text: string): void => {
    if (!HAS_PRIVATE_NETWORK) process.stderr.write(`${text}\n`);
  };
  const programs = await requireResources(resolved, say);
  const network = await chooseNetwork(resolved.test, null, say);
  if (network === "outside") {
    throw new AlreadyDone(await continueInPrivateNetwork(programs?.env ?? {}));
  }

  const test = { ...resolved.test, network };
  process.stderr.write(`starting ${test.nodes.join(", ")}\n`);
  const shutdown = handleShutdown(() => undefined);
  const progress = new ProgressLine(false);
  const controls = { signal: shutdown.signal, observer: progress.observeStatus() };
  progress.phase("start", "");
  try {
    return await tryDatabase({ test, database }, controls, (started) => {
      progress.summarize("trying requests at each node");
      shutdown.onEmergency(() => started.cluster.killNow());
      return work(started, chosen);
    });
  } finally {
    shutdown.release();
  }
}

/**
 * Runs the same command line in a child with a private network. Resolves with the child's exit
 * code.
 */
async function continueInPrivateNetwork(env: PreparedPrograms["env"]): Promise<number> {
  // The child shows its own progress.
  hideStatus();
  const child = startInPrivateNetwork([...process.execArgv, ...process.argv.slice(1)], env);
  const signals = ["SIGINT", "SIGTERM", "SIGHUP", "SIGWINCH"] as const;
  const forward = (signal: NodeJS.Signals): void => void child.kill(signal);
  for (const signal of signals) process.on(signal, forward);
  const { exitCode, signal, cause } = await child;
  for (const name of signals) process.off(name, forward);
  if (child.pid === undefined) throw cause;

  // Death by a signal is reported as 128 plus its number, as in a shell. The exit code 1 would mean
  // a violation.
  return exitCode ?? 128 + constants.signals[signal!];
}
