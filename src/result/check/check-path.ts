/** Checks a history file or a run directory. */

import { basename, join } from "node:path";
import {
  applyInitial,
  type CheckOptions,
  checkHistory,
  HistoryError,
  requireKnownOperations,
} from "../../../checker/check-history.js";
import { checkLinearizable } from "../../../checker/check-linearizable.js";
import type { CheckerName } from "../../../checker/checker-names.js";
import { findDetails } from "../../../checker/checks.js";
import { translateWorkloadName } from "../../../checker/history/jepsen.js";
import type { History } from "../../../checker/history/operation.js";
import { columnsOf } from "../../../checker/history/operation-columns.js";
import { FORMATS, type ReadHistory, type ReadOptions } from "../../../checker/history/reader.js";
import {
  CHECK_NAMES,
  judgeHistory,
  limitLinearizable,
  type RunVerdict,
} from "../../../checker/judge.js";
import type { CheckResult } from "../../../checker/verdict.js";
import type { BankOptions } from "../../../checker/workload/bank.js";
import { chooseWorkload } from "../../../checker/workload/detect.js";
import { lacksPolledMessages } from "../../../checker/workload/log-steps.js";
import { readExpected } from "../../core/expectation.js";
import type { RunConfig } from "../../core/test-spec.js";
import { UsageError } from "../../core/usage-error.js";
import { RUN_FILES } from "../directory/files.js";
import { readHistoryFile } from "../directory/history-file.js";
import { findStoredTest } from "../directory/store-folder.js";
import { describeOperations, type Input, refusal } from "./check-input.js";
import {
  type CheckCommandOptions,
  type CheckFlags,
  readCheckOptions,
  type Warn,
} from "./check-options.js";
import { CHECKABLE_NAMES, type CheckSubject, parseCheckSubject } from "./check-subject.js";
import { createJudgeOptions, listRecordedCheckers } from "./judge-options.js";
import { createLimitChecker } from "./limits.js";

export interface CheckedPath {
  readonly config: RunConfig | null;
  readonly history: History;
  readonly verdict: RunVerdict;
  readonly input: Input;
}

/**
 * Checks the file or run directory `path`, or standard input for "-". `warn` gets one line at a
 * time.
 * @throws UsageError with all problems of the input
 */
export async function checkPath(path: string, given: CheckFlags, warn: Warn): Promise<CheckedPath> {
  const flags =
    given.workload === undefined
      ? given
      : { ...given, workload: translateWorkloadName(given.workload) };
  const options = await readCheckOptions(path, flags, warn);
  const { run } = options;
  const file = run === null ? path : join(path, RUN_FILES.history);
  const wanted = options.subject?.workload?.name;
  const readOptions: ReadOptions = {
    map: options.map,
    timeUnit: options.timeUnit,
    workload: wanted === "list-append" || wanted === "rw-register" ? wanted : undefined,
    // A killed run may end in the middle of a line, but other files should not.
    allowTruncatedTail: run !== null,
    isComplete: run !== null,
    allowUnpaired: true,
    keepResults: typeof options.search.model === "object",
    // A run also deletes keys, which writes null again.
    distinctValues: run === null && options.subject?.distinctValues === true,
  };
  // A module is drafted only for a file that has none yet.
  const kept = run === null && options.map === undefined ? [] : null;
  const first = await readHistoryFile(file, readOptions, kept ?? []);
  if (!first.ok) throw await refusal(file, first, kept);
  const read = (await readFileWithPolls(file, first, readOptions)) ?? first;

  // kvtest wrote the history of a run itself, so there is no doubt about how to read it, and the
  // database started empty.
  const settled = run === null ? read : { ...read, foreign: null, test: { startsEmpty: true } };
  try {
    return await checkRead(path, settled, options, flags);
  } catch (error) {
    if (!(error instanceof HistoryError)) throw error;
    const { problems } = error;
    throw await refusal(file, { problems, problemCount: problems.length, notes: read.notes }, kept);
  }
}

/**
 * Maelstrom's history.edn can lack the messages of the final polls, while history.txt and the log
 * have them. Reads the first other file of the folder `path` that has them. Returns null if nothing
 * is missing in `first`, or if there is no such file.
 */
async function readFileWithPolls(
  path: string,
  first: ReadHistory,
  options: ReadOptions,
): Promise<ReadHistory | null> {
  const stored = path === "-" ? null : findStoredTest(path);
  if (stored === null || !hasPollsWithoutMessages(first.history)) return null;

  for (const file of stored.otherFiles) {
    const read = await readHistoryFile(file, options);
    // A file that was cut short may lack just the poll that shows a loss.
    const hasAllEvents = read.ok && read.history.events === first.history.events;
    if (!hasAllEvents || hasPollsWithoutMessages(read.history)) continue;

    const note = `found ${file}, and used it because ${basename(stored.file)} does not say what some polls returned`;
    return { ...read, notes: [note, ...read.notes], test: first.test };
  }
  return null;
}

/** The names are looked at first, so that other workloads need no list of their operations. */
const hasPollsWithoutMessages = (history: History): boolean =>
  columnsOf(history).names.includes("poll") && history.operations.some(lacksPolledMessages);

/** Judges a run whose workload no built-in checker knows. */
function checkOwnWorkload(read: ReadHistory, recorded: RunConfig, flags: CheckFlags): CheckedPath {
  const { history } = read;
  const config =
    flags.expect === undefined
      ? recorded
      : { ...recorded, checkers: [], ...readExpected(flags.expect, false, []) };
  const judging = createJudgeOptions(config, { allowUntested: flags.allowUntested === true });
  const verdict = judgeHistory(history, judging);

  const input = {
    format: FORMATS[read.format],
    what: describeOperations(history),
    notes: ["to check it with a model of your own, add --model FILE"],
    detected: false,
  };
  return { config: recorded, history, verdict, input };
}

/**
 * For each model whose search often runs out of its budget, a workload that checks the same
 * operations without a search.
 */
const WITHOUT_SEARCH: { readonly [model: string]: string } = {
  set: "set-full",
  counter: "counter",
};

/** Judges a history that has been read, and describes how the input was interpreted. */
async function checkRead(
  path: string,
  read: ReadHistory,
  options: CheckCommandOptions,
  flags: CheckFlags,
): Promise<CheckedPath> {
  const { run, search } = options;
  const choosesModel = flags.model !== undefined || flags.workload !== undefined;
  if (run?.workload.check === null && !choosesModel) {
    return checkOwnWorkload(read, run, flags);
  }

  const {
    workload,
    consistency,
    expectedChecks: expected,
    limits,
  } = subjectIn(read, options, flags);
  const selection = {
    initial: options.initial ?? undefined,
    model: search.model,
  };
  const selected = applyInitial(read.history, selection);
  if (run === null || choosesModel) requireKnownOperations(selected, workload, search.model);

  const expectedChecks =
    expected ?? (run?.workload.check === null ? undefined : run?.expectedChecks);
  const stepsMax = limitLinearizable(selected, {
    stepsMax: search.stepsMax,
    isRun: run !== null,
    expectedChecks: expectedChecks ?? ["linearizable"],
    consistency: consistency ?? undefined,
  });
  const decided: { readonly [checker in CheckerName]?: CheckResult } =
    workload === null ? { linearizable: checkLinearizable(selected, { ...search, stepsMax }) } : {};
  const ofRun: CheckOptions =
    run === null
      ? {}
      : {
          consistency: run.workload.check?.consistency,
          isRun: true,
          convergesIfReadable: expected === null,
          latestWriteWins: run.database.latestWriteWins,
          unpromised: expected === null ? run.unpromised : undefined,
          availability: run.database.availability,
        };
  const keepsCheckers = run !== null && expected === null && flags.model === undefined;
  const recordedCheckers = keepsCheckers ? listRecordedCheckers(run) : [];

  const { history, verdict, notes } = checkHistory(read, {
    ...ofRun,
    ...selection,
    ...search,
    workload: workload ?? (options.subject === null ? undefined : { name: "register" }),
    knownVerdicts: decided,
    expectedChecks,
    checkers: [...recordedCheckers, ...limits.map(createLimitChecker)],
    ...(consistency === null ? {} : { consistency }),
    ...(flags.allowUntested === true ? { allowUntested: true } : {}),
    ...(options.availability === undefined ? {} : { availability: options.availability }),
    // The other checkers assume registers.
    informational: typeof search.model === "object" ? [] : listShown(flags),
    // The summary shows statistics only for a run.
    statistics: run !== null || flags.verbose === true || flags.json === true,
  });

  const details = findDetails(verdict.verdicts, "isolation");
  // If a file violates the assumptions of the isolation checker, its verdict is meaningless. Elle
  // ignores some of these violations.
  if (run === null && details?.problems.length) {
    const { problems, problemCount } = details;
    throw await refusal(path, { problems, problemCount }, null);
  }
  const model = findDetails(Object.values(decided), "linearizable");

  const isSearchOpen = read.hasRealTime && decided["linearizable"]?.status === "unknown";
  const cheaper = isSearchOpen ? WITHOUT_SEARCH[model?.model ?? ""] : undefined;
  const allNotes = [...notes];
  if (workload?.name === "bank" && run === null) allNotes.push(describeBank(workload));
  if (cheaper !== undefined) {
    allNotes.push(`--workload ${cheaper} finds the usual violations without trying all orders`);
  }
  const input: Input = {
    format: FORMATS[read.format],
    what: `${describeOperations(history)}, judged as ${workload?.name ?? model?.model ?? "register"}`,
    notes: allNotes,
    detected: options.subject === null,
  };
  return { config: run, history, verdict, input };
}

/**
 * Whether only the summary is printed. The summary does not say which weaker models hold, and
 * finding that out takes longer than the verdict.
 */
const isBrief = ({ verbose, json, html }: CheckFlags): boolean =>
  verbose !== true && json !== true && html === undefined;
/** The checkers whose results the summary shows. */
const IN_SUMMARY: readonly CheckerName[] = [
  ...CHECK_NAMES.filter((name) => name !== "consistency"),
  "statistics",
];

/** The checkers that run for information. The default is that of the library. */
function listShown(flags: CheckFlags): readonly CheckerName[] | undefined {
  if (isBrief(flags)) return IN_SUMMARY;
  const showsModels = flags.verbose === true || flags.html !== undefined;
  return showsModels ? [...IN_SUMMARY, "consistency", "tested"] : undefined;
}

/** Says what is assumed about the accounts. */
function describeBank({ accounts, total, negative }: BankOptions): string {
  const overdraft = negative
    ? "may be overdrawn"
    : "may not be overdrawn (override with --set workload.negative-balances=on)";
  return `${accounts.length} accounts ${overdraft}; their total is taken to be ${total} (override with --set workload.total=N)`;
}

/** Determines the workload and the model from the flags, the run, or the file. */
function subjectIn(
  read: ReadHistory,
  { run, search }: CheckCommandOptions,
  flags: CheckFlags,
): CheckSubject {
  const problems: string[] = [];
  const name = CHECKABLE_NAMES.find((known) => known === flags.workload);
  const detected =
    run === null ? chooseWorkload(read, { workload: { name }, model: search.model }) : null;
  const subject = parseCheckSubject(flags, run, detected, problems);
  if (problems.length > 0) throw new UsageError("cannot check this history:", problems);

  const { workload } = subject;
  if (workload === null || !("consistency" in workload)) return subject;
  return {
    ...subject,
    workload: { ...workload, stepsMax: search.stepsMax, isBrief: isBrief(flags) },
  };
}
