/**
 * Checks the recorded history of a run, and writes its verdict, report and messages to the run
 * directory.
 */

import { join } from "node:path";
import { errorMessage } from "../../../checker/base/text.js";
import type { RunEvent } from "../../../checker/history/event.js";
import { cutHistory, type History } from "../../../checker/history/operation.js";
import { formatProblem } from "../../../checker/history/problems.js";
import { judgeHistory, type RunVerdict } from "../../../checker/judge.js";
import { readRunRecord } from "../../../checker/run/run-record.js";
import type { RecordedMessage } from "../../core/message.js";
import type { RunObserver } from "../../core/observer.js";
import { hideValues } from "../../core/secrets.js";
import type { NodeStart } from "../../core/test-cluster.js";
import type { RunConfig } from "../../core/test-spec.js";
import type { Suspicion } from "../../core/usage-error.js";
import { describeSubject } from "../diagnosis/describe.js";
import { addFindings } from "../diagnosis/diagnosis-text.js";
import { chooseMessageFormat } from "../diagnosis/message-format.js";
import { selectMessages } from "../diagnosis/messages.js";
import { scoreVerdict } from "../diagnosis/scorecard.js";
import { type Diagnosis, diagnose, proofOf } from "../diagnosis/violations.js";
import type { FinishedActivity } from "../directory/activity.js";
import { writeBugReports } from "../directory/bug-reports.js";
import { writeFileAtomically, writeJson, writeMessages } from "../directory/create-run.js";
import { isCluster, RUN_FILES } from "../directory/files.js";
import { hashFile } from "../directory/fingerprint.js";
import { readHistoryFile } from "../directory/history-file.js";
import { HistoryWriter } from "../directory/history-writer.js";
import { readNodeLogs } from "../directory/node-logs.js";
import { createPagesAbove } from "../directory/page-links.js";
import { readSurroundings } from "../directory/page-surroundings.js";
import { spellExchange, writeRequests } from "../directory/requests-file.js";
import { describeRun, writeResultFacts } from "../directory/result-facts.js";
import { readConfig, type StoredVerdict } from "../directory/run-directory.js";
import { traceViolation } from "../directory/trace.js";
import { addEvidence } from "../report/evidence.js";
import { renderReport } from "../report/report.js";
import type { NodeLog } from "../report/report-input.js";
import { type CheckOptions, createJudgeOptions } from "./judge-options.js";
import { judgeWithoutLimits } from "./limits.js";

export interface RecordedRun {
  readonly dir: string;
  readonly config: RunConfig;
  readonly messages: readonly RecordedMessage[];
  readonly activity?: FinishedActivity;
  /** Absent if kvtest started no processes. */
  readonly starts?: readonly NodeStart[];
  /** Whether the run has failed, so that its history may end in the middle of a line. */
  readonly hasFailed?: boolean;
}

/** Which messages to keep: those around a violation, all, or none. */
export type MessageRetention = "around" | "all" | "none";

export interface JudgeRunOptions extends CheckOptions {
  /** Default: around. */
  readonly messages?: MessageRetention;
  /** Whether the report is also written if the run is valid or was stopped. Default: yes. */
  readonly reportsPass?: boolean;
  readonly observer: Pick<RunObserver, "warning">;
}

export interface JudgedRun extends Diagnosis {
  /** If it is invalid, `because` describes the defects. */
  readonly verdict: RunVerdict;
  /** The latest lines that the nodes of a Maelstrom test wrote to standard error. */
  readonly logs: readonly NodeLog[];
}

/**
 * Judges the history of a run, diagnoses its violations, and writes the results to its directory.
 */
export async function judgeRun(
  { dir, config, messages, activity, starts, hasFailed = false }: RecordedRun,
  options: JudgeRunOptions,
): Promise<JudgedRun> {
  const file = join(dir, RUN_FILES.history);
  const read = await readHistoryFile(file, { allowTruncatedTail: hasFailed });
  if (!read.ok) {
    const text = read.problems.map(formatProblem).join("; ");
    throw read.problems[0]?.line === 0
      ? new UnreadableFileError(`${file} ${text}`)
      : new Error(`${file} is invalid: ${text}`);
  }

  const judged = judgeHistory(read.history, createJudgeOptions(config, options));
  const input = { config, history: read.history, verdict: judged, title: config.id };

  let selected = messages;
  if (options.messages !== "all" && messages.length > 0) {
    const proofs = diagnose({ ...input, messages }).violations.map(proofOf);
    selected = selectMessages(proofs, messages, chooseMessageFormat(config));
  }
  const keptMessages = selected.map((message) => ({ ...message, text: hideValues(message.text) }));

  // The diagnosis uses only the kept messages, so that `kvtest report` creates the same page later.
  const diagnosis = diagnose({ ...input, messages: keptMessages });
  const { table } = diagnosis;
  const verdict = addFindings(judged, diagnosis.violations);
  const logs = readNodeLogs(dir, config);

  const { violations } = diagnosis;
  const shown = violations.map((one) => addEvidence(one, input));
  const recorded = violations.length === 0 ? undefined : activity?.read();
  const source = recorded && {
    ...recorded,
    history: read.history,
    keyPrefix: config.database.keyPrefix ?? "",
  };
  const traced = shown.map(
    ({ violation, story }) => source && traceViolation(violation, { ...source, story }),
  );
  const traces = traced.flatMap((trace) => (trace?.lines.length ? trace : []));

  const wasStopped =
    verdict.status === "unknown" && readRunRecord(read.history)?.end === "interrupted";
  const needsReport = options.reportsPass !== false || (verdict.status !== "valid" && !wasStopped);

  const steps: readonly (readonly [file: string, write: () => void | Promise<void>])[] = [
    [
      RUN_FILES.messages,
      () => (keptMessages.length > 0 ? writeMessages(dir, keptMessages) : undefined),
    ],
    [
      RUN_FILES.traces,
      () => (traces.length > 0 ? writeJson(join(dir, RUN_FILES.traces), traces) : undefined),
    ],
    [
      RUN_FILES.requests,
      () => {
        if (shown.length === 0) return;
        const proofs = new Set(shown.flatMap(({ violation }) => violation.operations));
        const exchanges = (recorded?.exchanges ?? []).filter(({ operation }) =>
          proofs.has(operation),
        );
        const requests = { starts: starts ?? [], exchanges: exchanges.map(spellExchange) };
        writeRequests(dir, requests);
        writeBugReports({ dir, config, requests, traces }, shown);
      },
    ],
    // The logs of a simulation are only formatted if someone will read them.
    [
      RUN_FILES.logTimes,
      () => (needsReport || !config.simulated ? activity?.saveLogs(dir) : undefined),
    ],
    [
      RUN_FILES.report,
      async () => {
        createPagesAbove(dir, config, options.observer);
        const parts = { diagnosis, messages: keptMessages, logs, traces };
        const page = await renderReport({
          ...input,
          ...parts,
          ...readSurroundings(dir, diagnosis),
        });
        writeFileAtomically(join(dir, RUN_FILES.report), page);
      },
    ],
    [
      RUN_FILES.tests,
      () =>
        isCluster(dir)
          ? undefined
          : writeResultFacts(dir, describeRun(config, verdict, violations)),
    ],
    // The verdict comes last, so that a run directory with a verdict is complete.
    [
      RUN_FILES.verdict,
      () => {
        const described = violations.map(({ violation }) => violation);
        const stored: StoredVerdict = {
          ...verdict,
          subject: describeSubject(config, verdict),
          scorecard: scoreVerdict(verdict),
          violations: described,
          table,
          history: { events: read.history.events, sha256: hashFile(file) },
        };
        writeJson(join(dir, RUN_FILES.verdict), stored);
      },
    ],
  ];

  // The verdict is known, so a full disk or a defect in the report must not hide it.
  for (const [name, write] of steps) {
    try {
      if (name !== RUN_FILES.report || needsReport) await write();
    } catch (error) {
      // A run must not pass without leaving its verdict.
      if (name === RUN_FILES.verdict && verdict.status === "valid") throw error;
      options.observer.warning(`${join(dir, name)} was not written: ${errorMessage(error)}`);
    }
  }
  return { verdict, violations, table, logs };
}

/**
 * Judges what a failed run has left. If that proves no violation, it writes nothing and resolves
 * with null.
 */
export async function judgeFailedRun(
  dir: string,
  options: JudgeRunOptions,
): Promise<(JudgedRun & Pick<RecordedRun, "config">) | null> {
  const judged = await judgeUnfinishedRun(dir, options);
  if (judged === null || judgeWithoutLimits(judged.verdict) !== "invalid") return null;

  const { config } = judged;
  return { config, ...(await judgeRun({ dir, config, messages: [], hasFailed: true }, options)) };
}

/** Gives a history that stops before the end of its run a verdict, without a diagnosis. It writes nothing. */
export async function judgeUnfinishedRun(
  dir: string,
  options: CheckOptions,
): ReturnType<typeof judgeFailedRun> {
  const stored = readConfig(dir);
  const read = await readHistoryFile(join(dir, RUN_FILES.history), { allowTruncatedTail: true });
  if (!stored.ok || !read.ok) return null;

  // The checkers of the user are left out, because they may take the end of the history for the end
  // of the run.
  const config = stored.value;
  const judging = createJudgeOptions(config, { ...options, checkers: [] });
  return {
    config,
    verdict: judgeHistory(read.history, judging),
    violations: [],
    table: null,
    logs: [],
  };
}

/**
 * Judges a cluster that has failed before its history began, by writing that history now. The caller
 * must know that the same test starts on other clusters. Resolves with null if the failure has an
 * excuse, such as a port that was in use.
 */
export async function judgeFailedStart(
  dir: string,
  { exit, missed }: Suspicion,
  observer: JudgeRunOptions["observer"],
): ReturnType<typeof judgeFailedRun> {
  const stored = readConfig(dir);
  if (!stored.ok || (exit ?? missed) === undefined) return null;

  // Reruns repeat trials, and it has had none. Only its search starts enough clusters to show it again.
  const { nodes } = stored.value;
  writeJson(join(dir, RUN_FILES.config), { ...stored.value, like: undefined, rerun: undefined });

  const history = new HistoryWriter(join(dir, RUN_FILES.history));
  const withoutTrials = { hasRegisters: false, writesUntilSnapshot: 1, serving: [], optional: [] };
  history.record("start", { ...withoutTrials, nodes, seesExits: true });
  if (exit !== undefined) history.record("exit", exit);
  if (missed !== undefined) history.record("missed", missed);
  history.record("end", { interrupted: false });
  history.close();
  return judgeFailedRun(dir, { allowUntested: false, observer });
}

/**
 * Judges the first `count` trials of a run that was stopped later, as if the run had ended with them. Each
 * must have been read back. It writes nothing, and resolves with null unless they pass.
 */
export async function judgeFirstTrials(
  dir: string,
  count: number,
  options: CheckOptions,
): Promise<(JudgedRun & Pick<RecordedRun, "config">) | null> {
  const stored = readConfig(dir);
  const read = await readHistoryFile(join(dir, RUN_FILES.history), { allowTruncatedTail: true });
  const history = read.ok ? endAfterTrials(read.history, count) : null;
  if (!stored.ok || history === null) return null;

  const config = stored.value;
  const verdict = judgeHistory(history, createJudgeOptions(config, options));
  if (verdict.status !== "valid") return null;
  return { config, verdict, logs: [], ...diagnose({ config, history, verdict, messages: [] }) };
}

/**
 * Cuts a history after the read-back of a trial, which then stands for the final reads. Returns null if it
 * has no such read-back.
 */
function endAfterTrials(history: History, count: number): History | null {
  const record = readRunRecord(history);
  const last = record?.trials[count - 1];
  const readBack = history.run?.find(
    ({ f, index }) => f === "read-back" && index === last?.stopped,
  );
  if (!record || last === undefined || readBack === undefined) return null;

  const cut = cutHistory(history, Math.min(last.to, record.finalFrom ?? Infinity));
  const events = cut.run!.map((event) => (event === readBack ? { ...event, f: "final" } : event));
  // What was found in the files and the logs of the nodes afterwards may come from these trials.
  const findings = history.run!.filter(
    ({ f, index }) => index >= cut.events && ["files", "logged", "assertion"].includes(f),
  );
  const latest = events.at(-1)!;
  const ending: readonly RunEvent[] = [
    { ...latest, f: "final-reads", value: null },
    { ...latest, f: "end", value: { interrupted: false } },
  ];
  return { ...cut, run: [...events, ...findings, ...ending] };
}

/**
 * The file exists but the system cannot read it, which is not a defect of kvtest. The field
 * `syscall` makes `isUsageError` treat this error like a system error of Node.js.
 */
class UnreadableFileError extends Error {
  readonly syscall = "read";
}
