/** Executes one run: starts the cluster, records the history, checks it and writes the report. */

import { rmSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { omit } from "es-toolkit";
import { errorMessage } from "../../checker/base/text.js";
import { listModelMistakes } from "../../checker/judge.js";
import { watchCommands } from "../cluster/commands.js";
import { NodeStartError } from "../cluster/node.js";
import { OWN_PREFIX } from "../core/client.js";
import { FORMAT } from "../core/format.js";
import type { Log } from "../core/log.js";
import type { RecordedMessage } from "../core/message.js";
import type { NodeStart } from "../core/test-cluster.js";
import type { RunConfig } from "../core/test-spec.js";
import { UsageError } from "../core/usage-error.js";
import { readVersionOfKvtest } from "../core/version.js";
import { judgeRun } from "../result/check/judge-run.js";
import { describeLogged } from "../result/diagnosis/outline.js";
import { ActivityRecorder, type FinishedActivity } from "../result/directory/activity.js";
import { readCommit, recallCommit } from "../result/directory/checkout.js";
import { createRun, formatRunId } from "../result/directory/create-run.js";
import { ClusterSession } from "./cluster-session.js";
import { logObserver, logVerdict } from "./log-progress.js";
import { type Runnable, record } from "./record.js";
import type { FinishedRun } from "./result.js";
import type { RunOptions } from "./run-options.js";

/** Whether a run of this process has the commands of all its runs in its log. */
let isLoggingCommands = false;

/**
 * Runs a test in a new run directory. Only `runResolvedTest` calls this, which provides network and hosts.
 */
export async function run(
  runnable: Runnable,
  options: RunOptions,
): Promise<Omit<FinishedRun, "warnings">> {
  const { test, database } = runnable;
  const info = test.database;
  // A simulation can be repeated exactly from its seed, so it keeps no log and need not load pino.
  const logging = test.simulated === true ? null : await import("../result/directory/run-log.js");

  const startedAt = new Date();
  const keyPrefix = OWN_PREFIX + startedAt.getTime().toString(36);
  const usesKeyPrefix = database.removeKeys !== undefined;
  const header = {
    format: FORMAT,
    version: readVersionOfKvtest(),
    startedAt: startedAt.toISOString(),
    commit: options.recallsCommit ? recallCommit() : readCommit(),
    ...test,
    database: usesKeyPrefix ? { ...info, keyPrefix } : info,
    command: options.command,
    rerunStore: options.rerunStore,
    suite: options.suite,
    known: options.known?.length ? options.known.map((entry) => omit(entry, ["note"])) : undefined,
  } as const;
  const { dir, config } = createRun(options.out, header, options.id ?? formatRunId(startedAt));
  if (logging === null) return runInDirectory({ dir, config, keyPrefix }, runnable, options);

  const { log, logCommand, close } = logging.openRunLog(dir);
  const observer = logObserver(options.observer, log);
  log(`kvtest ${config.version} begins a run`, {
    command: config.command,
    network: config.network,
    runtime: `Node.js ${process.version} on ${process.platform}`,
    cores: availableParallelism(),
  });
  options.earlierCommands?.forEach(logCommand);
  // Commands do not name their cluster, so a process logs them all with one cluster at a time.
  const stopWatching = isLoggingCommands ? null : watchCommands(logCommand);
  isLoggingCommands = true;

  try {
    return await runInDirectory({ dir, config, keyPrefix, log }, runnable, {
      ...options,
      observer,
    });
  } catch (error) {
    const stack = error instanceof Error ? error.stack : undefined;
    log("the run failed", { error: errorMessage(error), stack }, "error");
    throw error;
  } finally {
    stopWatching?.();
    if (stopWatching !== null) isLoggingCommands = false;
    close();
  }
}

interface CreatedRun {
  readonly dir: string;
  readonly config: RunConfig;
  readonly keyPrefix: string;
  readonly log?: Log;
}

/** Starts the cluster, records and judges the history, and cleans up. */
async function runInDirectory(
  { dir, config, keyPrefix, log }: CreatedRun,
  runnable: Runnable,
  options: RunOptions,
): Promise<Omit<FinishedRun, "warnings">> {
  const { observer, signal, hosts } = options;
  const { test, plan, database } = runnable;

  observer.phase("start", dir);
  const session = new ClusterSession(dir, config);

  let messages: readonly RecordedMessage[] = [];
  const activity = new ActivityRecorder();
  let finished: FinishedActivity | undefined;
  let starts: readonly NodeStart[] | undefined;
  try {
    const recordMessages = options.messages !== "none";
    const onExchange = recordMessages ? activity.addExchange : undefined;
    const started = await session.start(database, {
      test,
      needs: plan.needs,
      keyPrefix,
      hosts,
      recordMessages,
      onExchange,
      observer,
      log,
      signal,
      allowsLag: options.allowsLag,
      cancelStart: options.cancelsStart ? signal : undefined,
      intactEdgeCases: options.measured?.edgeCases,
      replyForms: options.measured?.replyForms,
      failedEdgeCases: options.measured?.failedEdgeCases,
    });
    observer.cluster(started.cluster);
    starts = started.cluster.listStarts?.();

    const { journal } = session;
    const release = async (): Promise<void> => {
      finished = activity.finish();
      await session.stop();
    };
    messages = await record(
      { ...started, dir, config, journal, log, activity, release },
      runnable,
      options,
    );
  } catch (error) {
    await session.stop();
    const wasCancelled = options.cancelsStart && signal.aborted && error instanceof NodeStartError;
    if (wasCancelled) rmSync(dir, { recursive: true, force: true });
    throw error;
  }

  observer.phase("check", dir);
  const judged = await judgeRun(
    { dir, config, messages, activity: finished, starts },
    { ...options, checkers: runnable.checkers },
  );
  if (log !== undefined) logVerdict(judged.verdict, log);
  const isClean = judged.verdict.status === "valid" && describeLogged(judged.verdict) === null;

  const isValid = judged.verdict.status === "valid";
  const leftover = isValid ? ((await database.removeKeys?.(keyPrefix)) ?? null) : null;
  if (leftover !== null) observer.warning(leftover);
  // The data can take hundreds of megabytes. After a violation or failure it may show the cause.
  if (isClean && database.discardsData) {
    rmSync(join(dir, "data"), { recursive: true, force: true });
  }

  const mistakes = listModelMistakes(judged.verdict);
  if (mistakes.length > 0) {
    throw new UsageError("the test has a mistake, so the database was not judged:", mistakes);
  }
  observer.phase("done", dir);
  return { dir, config, ...judged, interrupted: signal.aborted };
}
