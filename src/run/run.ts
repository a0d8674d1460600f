/** Executes one run: starts the cluster, records the history, checks it and writes the report. */

import { rmSync } from "node:fs";
import { join } from "node:path";
import type { HistoryEvent } from "../../checker/history/event.js";
import { OnlineRegister, type Violation } from "../../checker/linearizability/online.js";
import { NO_UNDO_JOURNAL } from "../../nemesis/host/undo-journal.js";
import type { UndoJournal } from "../../nemesis/index.js";
import type { TestCluster } from "../core/test-cluster.js";
import type { RemoteHost } from "../cluster/remote-host.js";
import type { FaultSchedule, RunConfig, SuiteTestReference, TestConfig } from "../config/config.js";
import type { RecordedMessage } from "../config/message.js";
import { describeWorkloadName } from "../report/describe.js";
import { isRegister } from "../workload/workload.js";
import { createRun, formatRunId } from "./create-run.js";
import type { StartedDatabase, TestCode } from "./database.js";
import { RUN_FILES } from "./files.js";
import { type EventCounts, HistoryWriter } from "./history-writer.js";
import { createJournal, type JournalFile } from "./journals.js";
import { type JudgedRun, judgeRun, type MessageRetention } from "./judge-run.js";
import { hideSecretsInLogs } from "./node-logs.js";
import { OWN_PREFIX } from "../definition/database.js";
import { MessageCapture } from "./message-capture.js";
import type { RunObserver } from "./observer.js";
import { runPhases } from "./phases.js";
import { ActivityRecorder, type RecordedActivity } from "./trace.js";
import { updateIndex } from "./update-index.js";

export interface RunOptions {
  readonly test: TestConfig;
  readonly schedule: FaultSchedule;
  readonly code: TestCode;
  readonly out: string;
  readonly version: string;
  /** The command line that repeats the run, including the seed. A function if it contains the run directory. */
  readonly command: string | ((dir: string) => string);
  /** The suite and test that the run belongs to. */
  readonly suite?: SuiteTestReference;
  /** The host of each node, if `test.network` is "hosts". They are closed at the end. */
  readonly hosts?: readonly RemoteHost[];
  /** When aborted, the run reverts its faults, stops, and checks what was recorded. */
  readonly signal: AbortSignal;
  readonly observer: RunObserver;
  readonly allowVacuous: boolean;
  /** End the main phase at the first detected violation. The other phases follow as usual. */
  readonly failFast?: boolean;
  readonly stepsMax?: number;
  /** Which link messages to keep: those around a violation (default), all (the latest 131,072), or none. */
  readonly messages?: MessageRetention;
  /** Called with the cluster as soon as it is started, so that it can be killed when kvtest crashes. */
  readonly onCluster?: (cluster: TestCluster) => void;
  /** Called once, with counters that are updated during the run. */
  readonly onCounters?: (counts: EventCounts) => void;
}

export type { MessageRetention };

/** The outcome of a run. */
export interface RunResult extends JudgedRun {
  /** The run directory, with `report.html` and `history.jsonl`. */
  readonly dir: string;
  readonly config: RunConfig;
  readonly interrupted: boolean;
}

export async function run(options: RunOptions): Promise<RunResult> {
  const { out, observer, signal, schedule, code, hosts } = options;
  const { test, info } = await code.database.describe(options.test);
  const startedAt = new Date();
  const keyPrefix = OWN_PREFIX + startedAt.getTime().toString(36);
  const header = {
    format: 1,
    version: options.version,
    startedAt: startedAt.toISOString(),
    database: code.database.usesKeyPrefix === true ? { ...info, keyPrefix } : info,
    ...test,
    command: options.command,
    ...(options.suite === undefined ? {} : { suite: options.suite }),
  } as const;
  const { dir, config } = createRun(out, header, formatRunId(startedAt, idParts(test)), schedule);
  observer.phase("start", dir);
  // A simulated cluster changes nothing on this machine. Remote hosts have journals of their own.
  const isElsewhere = config.simulated === true || config.network === "hosts";
  const journalFile = isElsewhere ? NO_JOURNAL_FILE : await createJournal(dir);
  const { journal } = journalFile;
  let messages: readonly RecordedMessage[] = [];
  const activity = code.database.usesKeyPrefix === true && options.messages !== "none" ? new ActivityRecorder() : null;
  let readActivity: (() => RecordedActivity) | undefined;
  try {
    const faults = schedule.faults.map(({ fault }) => fault);
    const recordMessages = options.messages !== "none";
    const started = await code.database.start({
      test,
      dir,
      keyPrefix,
      journal,
      faults,
      hosts,
      recordMessages,
      onExchange: activity?.addExchange,
      observer,
      signal,
    });
    try {
      options.onCluster?.(started.cluster);
      messages = await record({ ...started, dir, config, journal, activity }, options);
      readActivity = activity?.finish();
    } finally {
      await started.cluster.stop();
    }
  } finally {
    journalFile.close();
    if (info.logs !== "none") hideSecretsInLogs(dir);
  }
  observer.phase("check", dir);
  const judged = await judgeRun(
    { dir, config, schedule, messages, readActivity },
    { ...options, checkers: code.checkers },
  );
  if (info.logs === "failures") {
    for (const { node, text } of judged.logs) observer.warning(`${node} logged a failure: ${text.split("\n")[0]}`);
    const left = judged.verdict.status === "valid" ? ((await code.database.removeKeys?.(keyPrefix)) ?? null) : null;
    if (left !== null) observer.warning(left);
    // The data can take hundreds of megabytes. After a violation or failure it may show the cause.
    if (judged.verdict.status === "valid" && judged.logs.length === 0)
      rmSync(join(dir, "data"), { recursive: true, force: true });
  }
  updateIndex(out, observer);
  observer.phase("done", dir);
  return { dir, config, ...judged, interrupted: signal.aborted };
}

const NO_JOURNAL_FILE: JournalFile = { journal: NO_UNDO_JOURNAL, close: () => undefined };

interface Recording extends StartedDatabase {
  readonly dir: string;
  readonly config: RunConfig;
  readonly journal: UndoJournal;
  readonly activity: ActivityRecorder | null;
}

/** Runs all phases and writes the history. Returns the messages that the links recorded. */
async function record(
  { dir, config, cluster, clients, exits, journal, activity }: Recording,
  options: RunOptions,
): Promise<readonly RecordedMessage[]> {
  const { observer, signal, schedule, code } = options;
  const endMainPhase = new AbortController();
  const capture = new MessageCapture(cluster.messageLog ?? NO_MESSAGES);
  const watch = watchForViolation((violation) => {
    capture.keepRecent();
    observer.violation(violation);
    if (options.failFast === true && config.claims.includes("linearizable")) endMainPhase.abort();
  });
  // The online check supports registers only.
  const listener = isRegister(config.workload) ? watch : null;
  const { time } = cluster;
  const onFailure = (): void => endMainPhase.abort();
  const history = new HistoryWriter(join(dir, RUN_FILES.history), { listener, time, onFailure });
  const stopActivity = activity?.start(dir, () => history.now());
  try {
    options.onCounters?.(history.counts);
    const control = { journal, signal, endMainPhase: endMainPhase.signal, observer };
    const phases = runPhases({ config, schedule, cluster, clients, exits, code, history, ...control });
    await (cluster.drive?.(phases) ?? phases);
  } finally {
    stopActivity?.();
    history.close();
  }
  return options.messages === "none" ? [] : capture.all(() => history.now());
}

const NO_MESSAGES = { messages: () => Promise.resolve([]) };

function idParts(test: TestConfig): readonly string[] {
  const { protocol, nemesis, seed, maelstrom } = test;
  const faults = nemesis.faults.length > 5 ? `${nemesis.faults.length}-faults` : nemesis.faults.join("+") || "calm";
  return [describeWorkloadName(test), maelstrom === undefined ? protocol.mode : "maelstrom", faults, `s${seed}`];
}

/** Calls `onViolation` once, for the first violation that the online check finds. */
function watchForViolation(onViolation: (violation: Violation) => void): (event: HistoryEvent) => void {
  let online: OnlineRegister | null = new OnlineRegister();
  return (event) => {
    const violation = online?.push(event) ?? null;
    if (violation === null) return;
    online = null;
    onViolation(violation);
  };
}
