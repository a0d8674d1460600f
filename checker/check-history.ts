/**
 * Checks a history that kvtest did not record itself. The command line and the matchers both go
 * through here, so that a file has one verdict.
 *
 * A file from another tool cannot say everything, for example what the keys held at first. A
 * "reading" is the history under an assumption about that. If a reading explains a violation, the
 * verdict is unknown, and asks the user whether the assumption holds.
 */

import { once } from "es-toolkit";
import { memoize } from "./base/memoize.js";
import { errorMessage, formatCount, formatList } from "./base/text.js";
import { type NamedResults, nameResults } from "./checks.js";
import {
  assumeEmptyAnswer,
  assumeNamedLocks,
  assumeOtherShape,
  separateEmptyText,
} from "./compare-values.js";
import type { ConsistencyName } from "./consistency/models.js";
import { assumeAbsentRows } from "./history/absent-rows.js";
import { assumeMissingKeys } from "./history/error-answers.js";
import { formatRecord } from "./history/from-code.js";
import { assumeInitial, findInitialRows, type Initial, withInitial } from "./history/initial.js";
import type { History } from "./history/operation.js";
import { columnsOf, OK, withChanges } from "./history/operation-columns.js";
import { formatProblem, type Problem } from "./history/problems.js";
import { type ReadHistory, type ReadOptions, readHistory } from "./history/reader.js";
import type { FindReading } from "./history/search-readings.js";
import { suggestModel } from "./history/suggest-model.js";
import { TIME_UNITS } from "./history/time-units.js";
import { transactionsOf } from "./history/transactions.js";
import { findUnusedAnswer, findUnusedCounts, findUnusedMember } from "./history/unused.js";
import type { LevelName } from "./isolation/levels.js";
import {
  CHECK_NAMES,
  type CheckName,
  type JudgeOptions,
  judgeHistory,
  type RunVerdict,
} from "./judge.js";
import { assumeMissingOperations, describeUninvoked } from "./missing-events.js";
import type { ModelName } from "./model/models.js";
import { checkCompletion } from "./run/completion.js";
import { describeFailures } from "./run/failures.js";
import { readRunRecord } from "./run/run-record.js";
import { describeUnknownOperations } from "./unknown-operations.js";
import {
  assumeIndependentKeys,
  assumeSeparateClients,
  assumeUnorderedStart,
  findCheckOfRealTime,
  findSessionModel,
  findUnshownModels,
  hasSessions,
  type UnshownModels,
} from "./unshown-models.js";
import type { CheckResult } from "./verdict.js";
import { chooseWorkload, type WorkloadChoice } from "./workload/detect.js";
import { checkFinalReads } from "./workload/final-reads.js";
import { withoutClientCrashes } from "./workload/kafka.js";
import { type CheckableWorkload, checkerForWorkload, checkWorkload } from "./workload/workload.js";

type Expected = CheckName | ConsistencyName | LevelName;

/** The options of `kvtest check`. By default the history must have what its workload promises. */
export interface CheckOptions
  extends Partial<Omit<JudgeOptions, "workload">>,
    Pick<ReadOptions, "map" | "timeUnit"> {
  /**
   * What must hold, such as "causal" or ["fresh", "converges"]. It replaces `expectedChecks` and
   * `consistency`.
   */
  readonly expect?: Expected | readonly Expected[];
  /** The workload and its options. What is left out is taken from the history. */
  readonly workload?: WorkloadChoice;
  /** What the keys held before the first operation. Default: nothing. */
  readonly initial?: Initial;
}

/** The result of `checkHistory`. */
export interface CheckedHistory extends NamedResults {
  /** The history that the verdict refers to. */
  readonly history: History;
  /** Null if the history is one of plain objects, such as registers, that a model describes. */
  readonly workload: CheckableWorkload | null;
  readonly verdict: RunVerdict;
  /** How the input was read, and what was assumed. */
  readonly notes: readonly string[];
}

/** The input is no history, or its verdict depends on something that the user must say. */
export class HistoryError extends Error {
  readonly problems: readonly Problem[];

  constructor(problems: readonly Problem[]) {
    super(`invalid history:\n${problems.map(formatProblem).join("\n")}`);
    this.problems = problems;
  }
}

/** The text or the bytes of a file, the objects that its lines would hold, or paired operations. */
type GivenHistory = string | Uint8Array | Iterable<object> | History | ReadHistory;

/**
 * Reads text, bytes or a list of events. Paired operations are taken as they are.
 * @throws HistoryError
 */
export function loadHistory(given: GivenHistory, options: CheckOptions = {}): ReadHistory {
  if (typeof given === "string" || given instanceof Uint8Array) {
    const { map, timeUnit, model, workload: { name } = {} } = options;
    const workload = name === "list-append" || name === "rw-register" ? name : undefined;
    const read = readHistory(given, {
      map,
      timeUnit,
      workload,
      allowUnpaired: true,
      keepResults: typeof model === "object",
    });
    if (!read.ok) throw new HistoryError(read.problems);
    return read;
  }

  // Callers in JavaScript may pass anything.
  if (typeof given !== "object" || given === null) throw refuseInput();
  if (Symbol.iterator in given) {
    return loadHistory(Array.from(given, formatLine).join("\n"), options);
  }
  if ("ok" in given && "history" in given) return given;
  if (!("operations" in given && "faults" in given)) throw refuseInput();

  const defaults = {
    format: "json",
    transactions: null,
    hasRealTime: true,
    truncated: false,
  } as const;
  return {
    ok: true,
    ...defaults,
    history: given,
    notes: [],
    foreign: null,
    test: { startsEmpty: true },
  };
}

function formatLine(event: object, position: number): string {
  try {
    return formatRecord(event);
  } catch (error) {
    throw new HistoryError([{ line: position + 1, message: errorMessage(error) }]);
  }
}

const refuseInput = (): HistoryError =>
  new HistoryError([
    { line: 0, message: "expected text, bytes, a list of events, or the result of pairEvents" },
  ]);

/** Gives the keys their initial values, from the options or from an operation `init`. */
export function applyInitial(history: History, options: CheckOptions): History {
  const init = separateInit(history, options);
  const rest = init?.rest ?? history;
  const initial = options.initial ?? init?.initial;
  return initial === undefined ? rest : withInitial(rest, initial);
}

/**
 * Some histories begin with an operation `init` that lists the initial rows. Returns these rows and
 * the history to check with them. Returns null if there is no such operation, or if the objects are
 * not rows with values.
 */
function separateInit(
  history: History,
  { model }: CheckOptions,
): { initial: Initial; rest: History } | null {
  const values = typeof model === "object" ? null : findInitialRows(columnsOf(history));
  if (values === null) return null;

  const initial = { kind: "by key", values } as const;
  if (transactionsOf(history)?.workload === "rw-register") return { initial, rest: history };

  // `init` is the first operation of the history.
  const rest = withChanges(history, (_, row) => (row === 0 ? null : {}));
  const hasRowModel = ["register", "cas-register", "kv"].includes(suggestModel(rest) ?? "");
  const hasRows =
    hasRowModel && rest.operations.every(({ f, key }) => key !== null || f === "scan");
  return hasRows ? { initial, rest } : null;
}

/**
 * Checks a history as `kvtest check` does: finds its workload, decides what that promises, and
 * makes sure that the verdict does not depend on anything that the file leaves open. If it does,
 * the verdict is unknown and names the option that settles it.
 *
 * @param given the text or bytes of a history file, its events, or the result of `pairEvents`
 * @param asked what must hold, and whatever the history does not say about itself
 * @example
 * const { verdict } = checkHistory(readFileSync("history.jsonl"), { expect: "causal" });
 * @throws HistoryError if the input is invalid, or has operations or answers that nothing checks
 */
export function checkHistory(given: GivenHistory, asked: CheckOptions = {}): CheckedHistory {
  const read = loadHistory(given, asked);
  const options =
    asked.expect === undefined ? asked : applyExpected(read, asked, [asked.expect].flat());
  const workload = chooseWorkload(read, options);

  const hasLeases = workload?.name === "lock" || workload?.name === "jobs";
  if (hasLeases && read.foreign?.lacksTimeUnit === true) {
    const message = `the times have no unit, so it is not known when a lease ends (expected --time-unit with ${formatList(TIME_UNITS, "or")})`;
    throw new HistoryError([{ line: 0, message }]);
  }

  const { availability = read.test.availability, consistency } = options;
  const registerCheck = consistency === undefined ? "linearizable" : "consistency";
  const expectedChecks = options.expectedChecks ?? [
    workload === null ? registerCheck : checkerForWorkload(workload.name)!,
    ...(availability === undefined ? [] : (["available"] as const)),
  ];

  // A run has its own workload. The user's checkers and the comparison of dumps use none.
  const usesWorkload = (checkName: string): boolean =>
    options.checkers?.some(({ name }) => name === checkName) !== true &&
    (checkName !== "converges" || read.history.dumps === undefined);
  if (options.isRun !== true && expectedChecks.some(usesWorkload)) {
    requireKnownOperations(applyInitial(read.history, options), workload, options.model);
  }

  const judge = createJudge(read, { ...options, expectedChecks, availability }, workload);
  const asRead = judge(read.history);

  const { model = "auto" } = options;
  let builtIn: ModelName | null = null;
  if (workload === null && typeof model !== "object") {
    builtIn = model === "auto" ? suggestModel(asRead.history) : model;
  }

  const expectation = { expectedChecks, consistency, model, workload };

  // Without real time, registers can still have a model of sessions, or violate one.
  const hasRegisters = builtIn === "register" || builtIn === "cas-register";
  const checkSessions = once(() =>
    hasRegisters && hasSessions(read) ? checkSequential(read, options) : null,
  );
  const findWeaker = (): string | null => {
    const checked = checkSessions();
    return checked && findSessionModel(checked.verdict);
  };
  const isRefuted =
    !read.hasRealTime &&
    expectedChecks.includes("linearizable") &&
    checkSessions()?.verdict.status === "invalid";
  if (isRefuted) return checkSessions()!;

  const ofRealTime = findCheckOfRealTime(read, expectation, {
    verdict: asRead.verdict,
    findWeaker,
  });
  let judged = asRead;
  if (ofRealTime !== null) {
    judged = leaveOpen(asRead, ofRealTime.because, ofRealTime);
  } else if (asRead.verdict.status === "invalid") {
    const assumptions = [
      assumeMissingOperations(read, workload),
      assumeSeparateClients(read, expectation),
      ...(workload === null ? [assumeIndependentKeys] : []),
      ...listAssumptions(read, options, { ...asRead, workload }),
    ];
    judged = confirmViolation(asRead, { history: read.history, assumptions, judge });
  } else if (asRead.verdict.status === "valid") {
    judged = confirmErrors(confirmValid(asRead, read, judge), read, judge);
    if (builtIn === "kv") judged = confirmEmptyTexts(judged, read, judge);
    const uninvoked = describeUninvoked(read);
    if (uninvoked !== null) judged = leaveOpen(asRead, uninvoked);
    const unshown = findUnshownModels(read, expectation, { history: asRead.history, findWeaker });
    if (unshown !== null) judged = leaveOpen(asRead, unshown.because, unshown);
  }
  // The steps of Kafka's operations name their logs, so further members cannot.
  if (workload?.name !== "kafka") requireAllUsed(read, judged.verdict, builtIn);

  // If the user has named no workload, model or expectation, reads may have been meant to lag.
  const isDetected =
    workload === null && options.workload?.name === undefined && options.model === undefined;
  const { history, verdict, notes } =
    isDetected && options.expectedChecks === undefined ? allowLag(judged, read) : judged;
  const hasInit = options.initial === undefined && separateInit(read.history, options) !== null;
  const assumed = hasInit ? ["the first operation, init, gives the initial rows"] : [];
  // The verdict on how well the database was tested says this too, but not every result has it.
  const hasTested = verdict.verdicts.some(({ checker }) => checker === "tested");
  const failures = hasTested ? undefined : describeFailures(columnsOf(asRead.history));
  return {
    history,
    workload,
    verdict,
    ...nameResults(verdict.verdicts),
    notes: [...read.notes, ...assumed, ...notes, ...(failures === undefined ? [] : [failures])],
  };
}

/** Checks sequential consistency instead of what is expected. It is the strongest model of sessions. */
const checkSequential = (read: ReadHistory, options: CheckOptions): CheckedHistory =>
  checkHistory(read, {
    ...options,
    expect: undefined,
    expectedChecks: ["consistency"],
    consistency: ["sequential"],
    checkers: [],
  });

/** @throws HistoryError if the workload, or else the model, does not know some kind of operation */
export function requireKnownOperations(
  history: History,
  workload: CheckableWorkload | null,
  model: CheckOptions["model"],
): void {
  const messages = describeUnknownOperations(history, workload, model);
  if (messages.length > 0) {
    throw new HistoryError(messages.map((message) => ({ line: 0, message })));
  }
}

/** The assumptions that may explain a violation, except for those that the user has settled. */
function listAssumptions(
  read: ReadHistory,
  options: CheckOptions,
  { history, verdict, workload }: Judged & Pick<CheckedHistory, "workload">,
): readonly FindReading[] {
  const { foreign, test } = read;
  if (foreign === null || typeof options.model === "object") return [];

  const assumptions = [assumeEmptyAnswer];
  if (foreign.hasDeletes) assumptions.push(assumeAbsentRows);
  if (options.model === undefined) assumptions.push(assumeNamedLocks);

  const isObserved = options.initial?.kind === "observed";
  const isStartGiven =
    options.initial === undefined ? separateInit(read.history, options) !== null : !isObserved;
  // The checkers of the other workloads take no initial values.
  const hasStart =
    workload === null ||
    workload.name === "rw-register" ||
    verdict.expectedChecks.includes("converges");
  if (hasStart && !isStartGiven && test.startsEmpty !== true) {
    const proof = proofOf(verdict);
    const isUnordered = columnsOf(history).lacksInvocations === true;
    assumptions.push(isUnordered ? assumeUnorderedStart(proof) : assumeInitial(proof, isObserved));
  }

  // The checker of logs reports the shapes that it cannot read.
  if (workload?.name === "kafka") return assumptions;

  const { names, initial } = columnsOf(history);
  const hasElements =
    workload === null
      ? names.includes("add") || names.includes("append")
      : workload.name !== "rw-register";
  const shapes = { hasElements, hasTypes: foreign.hasTypes, initial: [...initial.values()] };
  return [...assumptions, assumeOtherShape(shapes)];
}

/** @throws HistoryError if the verdict may depend on a part of the file that was not checked */
function requireAllUsed(
  { history, foreign }: ReadHistory,
  verdict: RunVerdict,
  model: ModelName | null,
): void {
  if (foreign === null || verdict.status === "unknown") return;

  const proof = new Set(proofOf(verdict));
  let message = findUnusedMember(history, foreign, proof);
  if (model !== null) message ??= findUnusedAnswer(history, model, proof);
  if (model === "counter" && foreign.hasEchoes && verdict.status === "valid") {
    message ??= findUnusedCounts(history);
  }
  if (message !== null) throw new HistoryError([{ line: 0, message }]);
}

/** Returns a function that judges the history as it was read, or another reading of it. */
function createJudge(
  read: ReadHistory,
  options: CheckOptions & Pick<JudgeOptions, "expectedChecks">,
  workload: CheckableWorkload | null,
): Readings["judge"] {
  // Whether a run was tested to its end does not depend on its initial values.
  const record = readRunRecord(read.history);
  const fromRunRecord: JudgeOptions["knownVerdicts"] =
    record === null ? {} : { completed: checkCompletion(read.history, record) };
  const recovered =
    record === null && options.allowUntested !== true ? findMissingRecovery(read.history) : null;

  // Where the states of the replicas were not recorded, the final reads stand for them.
  const hasFinalReads =
    columnsOf(read.history).finalReads.size > 0 ||
    workload?.name === "eventual-set" ||
    workload?.name === "eventual-counter";
  const usesFinalReads =
    hasFinalReads &&
    options.expectedChecks.includes("converges") &&
    record === null &&
    read.history.dumps === undefined;

  // The user's checkers may use the verdicts of the informational checkers, which then always run.
  const hasOwnCheckers = (options.checkers ?? []).length > 0;

  return (reading, onlyExpected = false) => {
    const history = applyInitial(
      workload?.name === "kafka" ? withoutClientCrashes(reading) : reading,
      options,
    );
    const verdict = judgeHistory(history, {
      ...options,
      informational: onlyExpected && !hasOwnCheckers ? [] : options.informational,
      workload: workload ?? undefined,
      knownVerdicts: {
        ...fromRunRecord,
        ...(recovered === null ? {} : { recovered }),
        ...(usesFinalReads ? { converges: checkFinalReads(history) } : {}),
        ...(reading === read.history ? options.knownVerdicts : {}),
      },
    });
    return { history, verdict, notes: [] };
  };
}

/**
 * An unknown verdict if the database was asked after its last fault and never came back, or null.
 * Many tests heal everything after their last operation. Such an end of a fault is no part of what
 * was tested.
 */
function findMissingRecovery(history: History): CheckResult<null> | null {
  const { type, invoked } = columnsOf(history);
  const lastInvoked = invoked.at(-1) ?? -1;
  const end = history.faults.findLast(({ phase, index }) => phase === "end" && index < lastInvoked);
  if (end === undefined) return null;

  const later = type.filter((_, row) => invoked[row]! > end.index);
  if (later.includes(OK)) return null;

  const seen = `${formatCount(later.length, "operation")} began and none succeeded`;
  const because = `after the last fault had ended (#${end.index}), ${seen}, so nothing shows that the database came back. --allow-untested accepts that.`;
  return {
    checker: "recovered",
    role: "evidence",
    status: "unknown",
    because,
    witness: [],
    details: null,
  };
}

const isCheckName = (name: string): name is CheckName =>
  CHECK_NAMES.some((checkName) => checkName === name);

/**
 * Turns the names in `expect` into options. A name that is no check is a consistency model, or an
 * isolation level if the history has transactions.
 */
function applyExpected(
  read: ReadHistory,
  options: CheckOptions,
  names: readonly Expected[],
): CheckOptions {
  const models = names.filter((name) => !isCheckName(name));
  const expectedChecks = names.filter(isCheckName);
  if (models.length === 0) return { ...options, expectedChecks };

  return chooseWorkload(read, options) === null
    ? { ...options, expectedChecks: [...expectedChecks, "consistency"], consistency: models }
    : {
        ...options,
        expectedChecks: [...expectedChecks, "isolation"],
        workload: { ...options.workload, consistency: models },
      };
}

type Judged = Pick<CheckedHistory, "history" | "verdict" | "notes">;

/** The ways in which a history can be read, and the means to judge each. */
interface Readings {
  readonly history: History;
  readonly assumptions: readonly FindReading[];
  /** With `onlyExpected`, it runs only the checkers that decide the status, which is faster. */
  readonly judge: (history: History, onlyExpected?: boolean) => Judged;
}

/** The events that prove the violation; empty if there is none. */
const proofOf = ({ verdicts, expectedChecks }: RunVerdict): readonly number[] =>
  verdicts.flatMap(({ checker, witness }) => (expectedChecks.includes(checker) ? witness : []));

/**
 * Applies one lenient reading after the other, as long as there is a violation. The readings add
 * up: each is applied to the history that the previous one has left. If the violation disappears,
 * the verdict becomes unknown.
 */
function confirmViolation(asRead: Judged, { history, assumptions, judge }: Readings): Judged {
  const judgeExpected = memoize((one: History) => (one === history ? asRead : judge(one, true)));
  let judged = asRead;
  let current = history;

  for (const assume of assumptions) {
    const reading = assume(current, (one) => judgeExpected(one).verdict.verdicts);
    if (reading === null) continue;
    if (reading.isOpen === true) return leaveOpen(judged, reading.because);

    const lenient = judgeExpected(reading.history);
    // An unlikely reading only adds a note. It does not change the verdict.
    if (reading.isRemote === true) {
      if (lenient.verdict.because !== judged.verdict.because) {
        judged = { ...judged, notes: [...judged.notes, reading.because] };
      }
      continue;
    }

    if (lenient.verdict.status !== "invalid") {
      return leaveOpen({ ...judge(reading.history), notes: judged.notes }, reading.because);
    }

    current = reading.history;
    if (lenient.verdict.because !== judged.verdict.because) {
      judged = {
        ...judge(current),
        notes: [
          ...judged.notes,
          reading.note ??
            `${reading.because}; there is a violation either way, and the proof assumes the more lenient reading`,
        ],
      };
    }
  }
  return judged;
}

/** Calls with equal times overlap. The history must also be valid in the order of each client. */
function confirmValid(
  asRead: Judged,
  { history, foreign }: ReadHistory,
  judge: Readings["judge"],
): Judged {
  const events = foreign?.strictOrder ?? null;
  if (events === null) return asRead;

  const ordered = withChanges(history, ({ completed }, row) => ({
    invoked: events[2 * row]!,
    completed: completed === null ? null : events[2 * row + 1]!,
  }));
  if (judge(ordered, true).verdict.status === "valid") return asRead;
  return leaveOpen(
    asRead,
    "the clock is too coarse to order the calls of each client, which may hide a violation: record finer times, or leave the clients out with --map",
  );
}

/** A pass must not rest on ignoring an error that may be an answer. */
function confirmErrors(
  judged: Judged,
  { history, foreign }: ReadHistory,
  judge: Readings["judge"],
): Judged {
  const strict = foreign === null ? null : assumeMissingKeys(history);
  if (strict === null || judge(strict.history, true).verdict.status === "valid") return judged;
  return leaveOpen(judged, strict.because);
}

/** A pass must not rest on two different answers that both stand for a missing key. */
function confirmEmptyTexts(
  judged: Judged,
  { history }: ReadHistory,
  judge: Readings["judge"],
): Judged {
  const strict = separateEmptyText(history, columnsOf(judged.history).initial);
  if (strict === null || judge(strict, true).verdict.status === "valid") return judged;
  return leaveOpen(
    judged,
    'the history is valid only if both null and "" stand for a missing key: if they do, replace "" by null with --map',
  );
}

/**
 * Returns the same verdict with its expectations undecided, and without a count of losses. `about`
 * says which of them gives the reason. Default: the first.
 */
function leaveOpen(judged: Judged, because: string, about?: UnshownModels): Judged {
  const checker = about?.checker ?? judged.verdict.expectedChecks[0];
  const verdicts = judged.verdict.verdicts.flatMap((verdict): RunVerdict["verdicts"] => {
    if (verdict.checker === checker) {
      const properties = about?.properties ?? verdict.properties;
      const named = properties && { properties };
      return [{ status: "unknown", checker, ...named, because, witness: [], details: null }];
    }
    // What the other checkers found rests on the same reading.
    return verdict.checker === "statistics" ? [verdict] : [];
  });
  return {
    ...judged,
    verdict: { ...judged.verdict, status: "unknown", because, verdicts, lostWrites: null },
  };
}

/**
 * Counters and sets have the same operations whether or not their reads may lag behind. If a lag
 * is all that is wrong, this adds a note. Maelstrom allows a lag, and its logs do not show which
 * workload ran, so the verdict of such a log becomes unknown.
 */
function allowLag(judged: Judged, { format }: ReadHistory): Judged {
  const { history, verdict, notes } = judged;
  const { names, keys } = columnsOf(history);
  if (verdict.status !== "invalid" || keys.length > 0 || names.toSorted().join() !== "add,read") {
    return judged;
  }

  const name = (["eventual-counter", "eventual-set"] as const).find(
    (one) => checkWorkload(history, { name: one }).status === "valid",
  );
  if (name === undefined) return judged;

  const because = `reads lag behind, but end with the right value: add --workload ${name} if they may, or --model ${name.replace("eventual-", "")} if not`;
  return format === "log" ? leaveOpen(judged, because) : { ...judged, notes: [...notes, because] };
}
