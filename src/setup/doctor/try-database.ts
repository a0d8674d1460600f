/** Starts a user's database without testing it, for `kvtest doctor` and `kvtest init`. */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { NO_UNDO_JOURNAL } from "../../../nemesis/host/undo-journal.js";
import { KEPT_LOGS_VARIABLE } from "../../cluster/container/own-image.js";
import { hideSecretsInLogs, markLogs } from "../../cluster/log-secrets.js";
import { NodeStartError } from "../../cluster/node.js";
import { OWN_PREFIX } from "../../core/client.js";
import type { WaitObserver } from "../../core/log.js";
import { completeObserver } from "../../core/observer.js";
import type { ResolvedTest } from "../../core/resolved-test.js";
import { NO_NEEDS } from "../../core/trial.js";
import { UsageError } from "../../core/usage-error.js";
import type { DefinedDatabase } from "../../store/database/create-database.js";
import type { DatabaseDefinition } from "../../store/database/definition.js";
import type { ReachableCluster } from "../../store/database/reachable-cluster.js";
import {
  inspectCluster,
  type SmokeTestResult,
} from "../../store/database/smoke-test/check-definition.js";
import { listWarnings } from "../../store/database/smoke-test/diagnose.js";
import { DefinitionError } from "../../store/database/smoke-test/mistake.js";
import type { Survey } from "../../store/database/smoke-test/survey.js";

export interface TriedCluster {
  readonly cluster: ReachableCluster;
  /**
   * Tries a definition on the cluster with a few requests. Each call uses new keys.
   * @throws UsageError if a node exits
   */
  readonly smokeTest: (definition: DatabaseDefinition) => Promise<SmokeTestResult>;
}

/**
 * Starts the cluster, calls `work`, and stops the cluster. No process is left when the promise
 * settles. If it rejects, the logs of the nodes stay in a temporary directory.
 * @throws UsageError if the cluster does not start, or the signal is aborted
 */
export async function tryDatabase<T>(
  { test, database }: Pick<ResolvedTest, "test" | "database">,
  { signal, observer }: { readonly signal: AbortSignal; readonly observer?: WaitObserver },
  work: (started: TriedCluster) => Promise<T>,
): Promise<T> {
  const dir = mkdtempSync(join(process.env[KEPT_LOGS_VARIABLE] ?? tmpdir(), "kvtest-smoke-test-"));
  const keyPrefix = OWN_PREFIX + Date.now().toString(36);
  const context = {
    test,
    dir,
    keyPrefix,
    journal: NO_UNDO_JOURNAL,
    needs: NO_NEEDS,
    recordMessages: false,
  };

  // A second signal ends the process at once.
  const removeFiles = (): void => rmSync(dir, { recursive: true, force: true });
  process.once("exit", removeFiles);

  let count = 0;
  try {
    const started = await database.start({
      ...context,
      observer: completeObserver(observer),
      skipsSmokeTest: true,
      cancelStart: signal,
    });
    // The cluster of a definition has endpoints.
    const cluster = started.cluster as ReachableCluster;
    const { cwd } = (database as DefinedDatabase).chosen;

    const smokeTest: TriedCluster["smokeTest"] = async (definition) => {
      const result = await inspectCluster(cluster, {
        definition,
        cwd,
        keyPrefix: `${keyPrefix}t${count++}`,
        signal,
      });
      const exit = result.survey.exits.find(({ allowed }) => allowed === null);
      if (exit === undefined) return result;

      if (result.mistake !== null) throw new DefinitionError(database.info.name, result.mistake);
      const hint = cluster.explainFiles?.("") ?? [];
      throw new UsageError(
        `${exit.node} exited during the smoke test (${exit.status}):`,
        exit.log.concat(hint),
      );
    };

    let result: T;
    try {
      result = await work({ cluster, smokeTest });
    } finally {
      await cluster.stop();
    }
    await database.removeKeys?.(keyPrefix);
    removeFiles();
    return result;
  } catch (error) {
    markLogs(dir);
    hideSecretsInLogs(dir);
    rmSync(signal.aborted ? dir : join(dir, "data"), { recursive: true, force: true });
    if (signal.aborted) throw new UsageError("interrupted", []);
    if (error instanceof UsageError) error.message += `\n  logs of the nodes: ${join(dir, "logs")}`;
    if (!(error instanceof NodeStartError)) throw error;
    const refusal = new UsageError(`${database.info.name} does not start:`, [error.message]);
    throw Object.assign(refusal, { cause: error });
  } finally {
    process.off("exit", removeFiles);
  }
}

/** What the smoke test saw, one fact per line. */
export const describeSmokeTest = (survey: Survey): readonly string[] => [
  `writes are accepted by ${survey.writers.join(", ") || "no node"}`,
  `written values are read from ${survey.readers.join(", ") || "no node"}`,
  ...(survey.results.overwrite?.isStale
    ? ["a read returned the old value after a write was acknowledged"]
    : []),
  `the slowest operation took ${Math.ceil(survey.slowestMs)} ms`,
  ...listWarnings(survey).map(({ warning }) => warning),
];
