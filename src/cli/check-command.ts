/** `kvtest check FILE|RUN`: runs the checkers on a recorded history. Changes no file. */

import { statSync } from "node:fs";
import { join } from "node:path";
import { Command } from "commander";
import { checkHistory, type CheckOptions, HistoryError, selectOperations } from "../../checker/check-history.js";
import type { History } from "../../checker/history/operation.js";
import { pairEvents } from "../../checker/history/pair.js";
import { FORMATS, type ReadHistory } from "../../checker/history/reader.js";
import { judgeHistory, type RunVerdict } from "../../checker/judge.js";
import { MODEL_NAMES } from "../../checker/model/models.js";
import type { IsolationDetails } from "../../checker/isolation/details.js";
import type { Verdict } from "../../checker/verdict.js";
import type { BankOptions } from "../../checker/workload/bank.js";
import { chooseWorkload } from "../../checker/workload/detect.js";
import { checkStream } from "../run/check-stream.js";
import { checkLinearizableInParallel } from "../run/check-in-parallel.js";
import { isDirectory, RUN_FILES } from "../run/files.js";
import type { IllustratedViolation } from "../report/violations.js";
import { readHistoryFile } from "../run/history-file.js";
import { CLAIM_NAMES, type FaultSchedule, type RunConfig } from "../config/config.js";
import { createJudgeOptions, listRecordedCheckers, requiredModels } from "../run/judge-options.js";
import { describeFailure, exitCodeOf, UsageError } from "./exit.js";
import {
  type CheckCommandOptions,
  readCheckOptions,
  type CheckFlags,
  MAP_OPTION,
  NOT_STREAMED,
} from "./check-options.js";
import {
  describeOperations,
  type Input,
  inputInWords,
  onlyKeys,
  refusal,
  refuseOperations,
  refuseTransactions,
} from "./check-input.js";
import { CHECKABLE_NAMES, type CheckSubject, parseCheckSubject } from "./check-subject.js";
import { filterHelp } from "./given-options.js";
import { formatSummary } from "./summary.js";
import { formatVerdict, readTerminalStyle } from "./verdict-text.js";
import { createLimitChecker } from "../run/limits.js";
import { readExpected } from "../config/expectation.js";

const MORE_OPTIONS = "More options:";

const EXAMPLES = `
Examples:
  kvtest check runs/latest
  kvtest check history.jsonl --expect causal --html report.html
  kvtest check store/latest
  kvtest check history.edn.gz --workload list-append --json

Formats are detected: JSON, EDN, CSV, TSV, Jepsen logs and others, also with
gzip or zstd. One event or one whole operation per line:
  {"process":0,"type":"invoke","f":"write","key":"x","value":3}
  {"client":0,"op":"write","key":"x","value":3,"start":10,"end":25}

More options: add --all to --help`;

const NAMES_HELP = `
Workloads: ${CHECKABLE_NAMES.join(", ")}
Models: ${MODEL_NAMES.join(", ")}
Claims: ${CLAIM_NAMES.join(", ")}`;

export function checkCommand(): Command {
  const command = new Command("check")
    .argument("<path>", "run directory, history or folder of Jepsen; - for standard input")
    .option(
      "--expect <what>",
      "such as causal, snapshot-isolation or fresh,converges (default: linearizable, or as in the run)",
    )
    .option("--workload <name>", "what the history contains, such as list-append (default: detected)")
    .option("--model <name|file>", "what the operations mean: queue, lock, ./model.ts (default: detected)")
    .option("--key <keys>", "check only these keys, such as k0,k3")
    .option("--initial <value>", 'initial value of registers: a value, a JSON file by key, or "observed"')
    .option(...MAP_OPTION)
    .option("--verbose", "print every check, also those that do not decide the verdict")
    .option("--json", "print the verdict as JSON")
    .option("--html <file>", "also write the report as a page")
    .optionsGroup(MORE_OPTIONS)
    .option("--order", "with --json: list a legal order of the operations of each linearizable key")
    .option("--only-claims", "run only the checks that decide the verdict")
    .option("--stream", "check only linearizability, in one pass with little memory (default: from 2 GB)")
    .option("--budget <steps>", "maximum steps of the search; then the verdict is unknown")
    .option("--allow-vacuous", "accept histories without successful operations or effective faults")
    .option("--availability <share>", "required share of successful operations: total, or 0 to 1")
    .option("--delivery <name>", "total-queue: at-least-once (default), exactly-once or at-most-once")
    .option("--total <sum>", "bank: sum of all balances (default: that of the first read)")
    .option("--negative-balances", "bank: accounts may be overdrawn")
    .optionsGroup("");
  return filterHelp(
    command,
    ({ helpGroupHeading }) => helpGroupHeading !== MORE_OPTIONS || command.args.includes("--all"),
  )
    .addHelpText("after", () => (command.args.includes("--all") ? NAMES_HELP : EXAMPLES))
    .action(async (path: string, flags: CheckFlags) => {
      const answer = await checkInput(path, flags);
      const { verdict, input } = answer;
      const violations = verdict.status === "invalid" ? await explain(path, answer) : [];
      const style = readTerminalStyle();
      process.stdout.write(
        flags.json === true
          ? `${JSON.stringify({ ...verdict, violations: violations.map(({ violation }) => violation), input })}\n`
          : `${flags.verbose === true ? `${formatVerdict(verdict, style)}\n` : formatSummary(verdict, violations, style)}\n${inputInWords(input)}\n`,
      );
      process.exitCode = exitCodeOf(verdict.status);
      if (flags.html !== undefined) await writePage(flags.html, path, answer);
    });
}

/** A page that cannot be written is an error, unless a violation was found. */
async function writePage(file: string, path: string, result: CheckResult): Promise<void> {
  const { writeReport } = await import("./write-report.js");
  try {
    await writeReport(file, path, result);
  } catch (error) {
    if (result.verdict.status !== "invalid") throw error;
    process.stderr.write(`kvtest: ${describeFailure(error).text}\n`);
  }
}

export interface CheckResult {
  readonly config: RunConfig | null;
  readonly schedule: FaultSchedule | null;
  /** Empty if the file was checked while it was read. */
  readonly history: History;
  readonly verdict: RunVerdict;
  readonly input: Input;
}

/** Loads what it needs on demand, because that takes longer than checking most histories. */
async function explain(path: string, answer: CheckResult): Promise<readonly IllustratedViolation[]> {
  const [{ readMessages }, { describeViolations }] = await Promise.all([
    import("../run/run-directory.js"),
    import("../report/violations.js"),
  ]);
  const messages = answer.config === null ? [] : readMessages(path);
  return describeViolations({ ...answer, messages, title: path });
}

async function checkInput(path: string, flags: CheckFlags): Promise<CheckResult> {
  const options = await readCheckOptions(path, flags);
  return (await checkWhileReading(path, flags)) ?? (await checkLoaded(path, options, flags));
}

/** Workloads for models whose search often runs out of its budget. */
const WITHOUT_SEARCH: { readonly [model: string]: string } = { set: "set-full", counter: "counter", queue: "queue" };

/** Larger files are checked while they are read, because loading them needs more than a gigabyte of memory. */
const STREAM_FROM_BYTES = 2 ** 31;

/**
 * Checks the file while it is read. Returns null if it must be loaded: it is small, or an option needs the whole
 * history.
 */
async function checkWhileReading(path: string, flags: CheckFlags): Promise<CheckResult | null> {
  if (path === "-" || isDirectory(path)) return null;
  if (flags.stream !== true) {
    if (NOT_STREAMED.some((flag) => flags[flag] !== undefined) || statSync(path).size < STREAM_FROM_BYTES) return null;
  }
  const found = await checkStream(path);
  if (found.kind === "problems") throw refusal(path, found.read);
  if (found.kind === "declined") {
    process.stderr.write(`cannot be checked while it is read (${found.because}); loading the whole file\n`);
    return null;
  }
  const { verdict, read } = found;
  const { status, because } = verdict;
  return {
    config: null,
    schedule: null,
    history: pairEvents([]),
    verdict: { format: 1, status, because, claims: ["linearizable"], verdicts: [verdict], lostWrites: null },
    input: {
      format: FORMATS[read.format],
      what: `${verdict.details.operations} operations on registers`,
      notes: read.notes,
      detected: true,
    },
  };
}

/** Reads a history and runs every check. @throws UsageError with all problems of the input */
export const checkPath = async (path: string): Promise<CheckResult> =>
  checkLoaded(path, await readCheckOptions(path, {}), { verbose: true });

async function checkLoaded(path: string, options: CheckCommandOptions, flags: CheckFlags): Promise<CheckResult> {
  const { run } = options;
  const file = run === null ? path : join(path, RUN_FILES.history);
  const wanted = options.subject?.workload?.name;
  const read = await readHistoryFile(file, {
    ...options.mapping,
    workload: wanted === "list-append" || wanted === "rw-register" ? wanted : undefined,
    // A killed run may end in the middle of a line, but other files should not.
    allowTruncatedTail: run !== null,
    isComplete: run !== null,
    keepResults: typeof options.search.model === "object",
    distinctValues: options.subject?.distinctValues === true,
  });
  if (!read.ok) throw refusal(file, read);
  try {
    // kvtest's own records leave nothing open.
    return await checkRead(
      path,
      run === null ? read : { ...read, doubts: [], test: { startsEmpty: true } },
      options,
      flags,
    );
  } catch (error) {
    if (!(error instanceof HistoryError)) throw error;
    throw refusal(file, {
      ok: false,
      format: read.format,
      problems: error.problems,
      problemCount: 1,
      notes: read.notes,
    });
  }
}

async function checkRead(
  path: string,
  read: ReadHistory,
  options: CheckCommandOptions,
  flags: CheckFlags,
): Promise<CheckResult> {
  const { run, search, keys } = options;
  if (run?.config.workload.name === "custom" && flags.model === undefined && flags.workload === undefined) {
    const { history } = read;
    const config =
      flags.expect === undefined
        ? run.config
        : { ...run.config, checkers: [], ...readExpected(flags.expect, false, []) };
    const verdict = judgeHistory(history, createJudgeOptions(config, { allowVacuous: flags.allowVacuous === true }));
    const notes = ["to check it with a model of your own, add --model FILE"];
    return {
      ...run,
      history,
      verdict,
      input: { format: FORMATS[read.format], what: describeOperations(history), notes, detected: false },
    };
  }
  const { workload, consistency, claims: expected, limits } = subjectIn(read, options, flags);
  const selection = { keys: keys ?? undefined, initial: options.initial ?? undefined };
  if (keys !== null) onlyKeys(read.history, keys);
  const claims = expected ?? (run?.config.workload.name === "custom" ? undefined : run?.config.claims);
  // A linearizable history also satisfies the weaker models.
  const decides =
    flags.onlyClaims !== true || (claims?.some((claim) => ["linearizable", "consistency"].includes(claim)) ?? true);
  const decided: { readonly [checker: string]: Verdict<unknown> } =
    workload === null && decides
      ? { linearizable: await checkLinearizableInParallel(selectOperations(read.history, selection), search) }
      : {};
  const ofRun: CheckOptions =
    run === null
      ? {}
      : {
          ...requiredModels(run.config),
          isRun: true,
          convergesIfReadable: expected === null,
          trustClient: run.config.database.hasOwnClient,
          availability: run.config.maelstrom?.availability ?? undefined,
        };
  const { history, verdict, notes } = checkHistory(read, {
    ...ofRun,
    ...selection,
    ...search,
    workload: workload ?? (options.subject === null ? undefined : { name: "register" }),
    knownVerdicts: decided,
    claims,
    checkers: [
      ...(run === null || expected !== null || flags.model !== undefined ? [] : listRecordedCheckers(run.config)),
      ...limits.map(createLimitChecker),
    ],
    ...(consistency === null ? {} : { consistency }),
    ...(flags.allowVacuous === true ? { allowVacuous: true } : {}),
    ...(options.availability === undefined ? {} : { availability: options.availability }),
    // The other checkers assume registers.
    informational:
      (flags.onlyClaims === true && limits.length === 0) || typeof search.model === "object" ? [] : undefined,
    // The summary does not show them.
    statistics: flags.verbose === true || flags.json === true,
  });
  const isolation = verdict.verdicts.find(({ checker }) => checker === "isolation");
  // Created by this version of the checker, so it needs no validation.
  const details = (isolation?.details ?? null) as IsolationDetails | null;
  if (run === null && details !== null) refuseTransactions(path, details);
  const model = decided["linearizable"]?.details as { model?: string } | undefined;
  if (run === null && model?.model === "none") throw refuseOperations(path, history);
  const cheaper = decided["linearizable"]?.status === "unknown" ? WITHOUT_SEARCH[model?.model ?? ""] : undefined;
  const input: Input = {
    format: FORMATS[read.format],
    what: `${describeOperations(history)}, judged as ${workload?.name ?? model?.model ?? "register"}`,
    notes: [
      ...notes,
      ...(workload?.name === "bank" && run === null ? [describeBank(workload)] : []),
      ...(cheaper === undefined ? [] : [`--workload ${cheaper} finds the usual violations without a search`]),
    ],
    detected: options.subject === null,
  };
  return { config: run?.config ?? null, schedule: run?.schedule ?? null, history, verdict, input };
}

/** Describes the accounts according to their first read. */
const describeBank = ({ accounts, total, negative }: BankOptions): string =>
  `${accounts.length} accounts with ${total} in total, which may ${negative ? "" : "not "}be overdrawn${negative ? "" : " (override with --negative-balances)"}`;

/** Determines the workload and the model from the flags, the run, or the file. */
function subjectIn(read: ReadHistory, { run, search }: CheckCommandOptions, flags: CheckFlags): CheckSubject {
  const problems: string[] = [];
  const name = CHECKABLE_NAMES.find((one) => one === flags.workload);
  const found = run === null ? chooseWorkload(read, { workload: { name }, model: search.model }) : null;
  const subject = parseCheckSubject(flags, run?.config ?? null, found, problems);
  if (problems.length > 0) throw new UsageError("cannot check this history:", problems);
  const { workload } = subject;
  if (workload === null || !("consistency" in workload)) return subject;
  return { ...subject, workload: { ...workload, stepsMax: search.stepsMax, onlyClaims: flags.onlyClaims } };
}
