/** Records the history of a cluster that has started: its trials, and all that its nodes say meanwhile. */

import { join } from "node:path";
import { errorMessage } from "../../checker/base/text.js";
import type { Time, UndoJournal } from "../../nemesis/index.js";
import type { StartedDatabase } from "../core/database.js";
import { FORMAT } from "../core/format.js";
import type { Log } from "../core/log.js";
import type { RecordedMessage } from "../core/message.js";
import type { ResolvedTest } from "../core/resolved-test.js";
import type { RunConfig } from "../core/test-spec.js";
import type { PickTrial, Trial } from "../core/trial.js";
import { createJudgeOptions } from "../result/check/judge-options.js";
import { ActivityRecorder } from "../result/directory/activity.js";
import { writeJson } from "../result/directory/create-run.js";
import { RUN_FILES } from "../result/directory/files.js";
import { describeFullDisk, isDiskFull } from "../result/directory/full-disk.js";
import { HistoryWriter } from "../result/directory/history-writer.js";
import { AssertionWatch } from "./assertion-watch.js";
import { Hold } from "./hold/hold.js";
import { LiveCheck } from "./live-check.js";
import { logEvent } from "./log-progress.js";
import { LogWatch } from "./log-watch.js";
import { MessageCapture } from "./message-capture.js";
import { PlanSource } from "./plan-source.js";
import type { RunInput } from "./run-context.js";
import type { RunOptions } from "./run-options.js";
import { runTrials } from "./run-trials.js";
import { SearchSource } from "./search-source.js";
import { BRIEF_WAIT_MS } from "./status-watch.js";
import { checkDisk } from "./watches.js";

export interface Runnable extends ResolvedTest, Pick<RunInput, "plan" | "makeRoom"> {
  /** Chooses the trials in place of the plan. */
  readonly pickTrial?: PickTrial;
}

interface StartedRun extends StartedDatabase {
  readonly dir: string;
  readonly config: RunConfig;
  readonly journal: UndoJournal;
  readonly log?: Log;
  readonly activity: ActivityRecorder;
  /** Stops the cluster. */
  readonly release: () => Promise<void>;
}

/** Runs the trials and writes the history. Returns the messages that the links recorded. */
export async function record(
  started: StartedRun,
  runnable: Runnable,
  options: RunOptions,
): Promise<readonly RecordedMessage[]> {
  const recording = new Recording(started, runnable, options);
  try {
    recording.reportSmokeTest();
    await recording.runTrials();
    const messages = await recording.collectFromCluster();

    // The last lines of remote hosts arrive only when their nodes are stopped.
    await started.release();
    recording.recordLastLines();
    return messages;
  } finally {
    recording.close();
  }
}

/** The usual interval at which progress is shown and the logs of the nodes are searched. */
const PROGRESS_MS = 100;

const NO_MESSAGES = { messages: () => Promise.resolve([]) };

class Recording {
  readonly #started: StartedRun;
  readonly #runnable: Runnable;
  readonly #options: RunOptions;
  readonly #hold: Hold | undefined;
  readonly #time: Time;
  readonly #history: HistoryWriter;
  /** Aborted if the history cannot be written. */
  readonly #unwritable = new AbortController();
  readonly #capture: MessageCapture;
  readonly #logs: LogWatch;
  /** A story tells what came before a broken assertion, so it must be recorded soon. */
  readonly #assertions: AssertionWatch;
  readonly #checks: LiveCheck;

  constructor(started: StartedRun, runnable: Runnable, options: RunOptions) {
    const { dir, config, cluster, clients, log } = started;
    this.#started = started;
    this.#runnable = runnable;
    this.#options = options;
    this.#hold =
      options.attend &&
      new Hold(
        options.attend,
        { time: cluster.time, clients },
        createJudgeOptions(config, { ...options, checkers: runnable.checkers }),
      );
    this.#time = this.#hold?.time ?? cluster.time;

    const file = join(dir, RUN_FILES.history);
    const onFailure = (error: unknown): void => this.#endUnwritable(file, error);
    this.#history = new HistoryWriter(file, { time: this.#time, onFailure });
    if (log !== undefined) this.#history.listen((event) => logEvent(event, log));

    this.#capture = new MessageCapture(cluster.messageLog ?? NO_MESSAGES);
    this.#logs = new LogWatch({
      dir,
      nodes: config.database.logs === "failures" ? config.nodes : [],
      forbidden: runnable.database.failOnLog ?? [],
    });
    this.#assertions = new AssertionWatch(cluster, this.#history);
    this.#checks = new LiveCheck({
      ...options,
      file,
      history: this.#history,
      time: this.#time,
      judging: createJudgeOptions(config, options),
      isSimulated: config.simulated === true,
      catchUp: () => this.#assertions.recordNew(),
      onViolation: () => this.#capture.keepRecent(),
    });
  }

  /** Passes on what the first requests have shown. An edge case that has failed is a violation. */
  reportSmokeTest(): void {
    const { data, replyForms } = this.#started;
    const { observer, measured } = this.#options;
    observer.measured({ edgeCases: data?.edgeCases, replyForms });

    const failed = [...(data?.harmful ?? []), ...(data?.changed ?? [])];
    if (failed[0] === undefined) return;

    const earlier = measured?.failedEdgeCases ?? [];
    observer.measured({ failedEdgeCases: [...earlier, ...failed.map(({ what }) => what)] });
    this.#checks.report(`${failed[0].what}: ${failed[0].why}`);
  }

  async runTrials(): Promise<void> {
    const { dir, cluster, clients, activity } = this.#started;
    const { observer, signal, measured, mayLackEffects, progressMs = PROGRESS_MS } = this.#options;
    const { sought, attend, statusWaitMs } = this.#options;
    const isExamined = (sought ?? attend) !== undefined;
    const { pickTrial } = this.#runnable;
    const history = this.#history;

    // The clock of the history starts anew with its first event, after the baseline.
    const stopActivity = activity.start(dir, () =>
      history.events > 0 ? history.now() : -Infinity,
    );
    const progress = setInterval(() => this.#showProgress(), progressMs).unref();

    const running = runTrials({
      ...this.#runnable,
      ...this.#started,
      clients: this.#hold?.clients ?? clients,
      hold: this.#hold,
      history,
      observer,
      signal,
      endTrials: AbortSignal.any([this.#checks.refuted, this.#unwritable.signal]),
      checks: this.#checks,
      earlier: measured,
      mayLackEffects,
      statusWaitMs: statusWaitMs ?? (isExamined ? BRIEF_WAIT_MS : undefined),
      skipsBaseline: this.#options.skipsBaseline,
      openSource: (run) => (pickTrial ? new SearchSource(run, pickTrial) : new PlanSource(run)),
      onTrials: (trials) => this.#saveTrials(trials),
    });
    await (cluster.drive?.(running) ?? running).finally(() => {
      this.#checks.endTimer();
      clearInterval(progress);
      stopActivity();
    });
  }

  /** Takes what only a running cluster has: its lines in memory, its files, and the messages of its links. */
  async collectFromCluster(): Promise<readonly RecordedMessage[]> {
    const { cluster, activity } = this.#started;
    const history = this.#history;
    const startMs = this.#time.nowMs() - history.now() / 1e6;
    if (cluster.keptLines) activity.keep(cluster.keptLines, (atMs) => 1e6 * (atMs - startMs));

    const { earlier = [], shared = [] } = cluster.inspectFiles?.() ?? {};
    if (earlier.length + shared.length > 0) history.record("files", { earlier, shared });
    return this.#options.messages === "none" ? [] : this.#capture.all(() => history.now());
  }

  recordLastLines(): void {
    this.#recordLogs(true);
    this.#assertions.recordNew();
  }

  close(): void {
    this.#assertions.stop();
    this.#checks.close();
    this.#history.close();
  }

  #showProgress(): void {
    this.#options.observer.progress(this.#history.counts);
    try {
      // The clock of the history starts with its first event, after the baseline.
      if (this.#history.events > 0) this.#recordLogs(false);
    } catch {
      // The last search reads everything again, and fails the run if it cannot.
    }
  }

  #recordLogs(isLast: boolean): void {
    const run = { ...this.#runnable, dir: this.#started.dir, history: this.#history };
    for (const failure of this.#logs.findNew({ isLast })) {
      if (failure.isForbidden) checkDisk(run, [failure.text]);
      this.#history.record("logged", failure);
    }
  }

  /** A full disk must not keep the run from reverting its faults and ending in order. */
  #saveTrials(trials: readonly Trial[]): void {
    try {
      writeJson(join(this.#started.dir, RUN_FILES.faults), { format: FORMAT, trials });
    } catch (error) {
      this.#options.observer.warning(`cannot write ${RUN_FILES.faults}: ${errorMessage(error)}`);
    }
  }

  #endUnwritable(file: string, error: unknown): void {
    const { dir } = this.#started;
    // The cast is safe, because only the file system throws here.
    if (isDiskFull(dir, []) || (error as NodeJS.ErrnoException).code === "ENOSPC") {
      this.#history.record("unwritable", describeFullDisk(dir));
    }
    this.#options.observer.warning(
      `cannot write ${file}, so the trials end: ${errorMessage(error)}`,
    );
    this.#unwritable.abort();
  }
}
