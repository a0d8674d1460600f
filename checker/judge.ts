/**
 * Decides whether a history is a pass. Every command, matcher and page gets its verdict from here.
 *
 * A pass needs positive evidence: something was expected, every expectation holds, reads and writes
 * succeeded, and in a run of kvtest the faults took effect, the nodes survived, and the database
 * worked until the end. Missing evidence is unknown.
 *
 * An "expected check" is a property that the history must have, and is named after the checker that
 * decides it. An "evidence" checker decides whether the database was really tested. The verdicts of
 * these two kinds decide the status. All other checkers are informational: their verdicts are only
 * shown.
 */

import { isArray, isObject } from "./base/json.js";
import { countWhile } from "./base/lists.js";
import { errorMessage } from "./base/text.js";
import { checkLinearizable, type LinearizableOptions } from "./check-linearizable.js";
import { type CheckerName, isAmong, toCheckerName } from "./checker-names.js";
import { type DetailsByChecker, findDetails, hasAllowedExits, hasComparedDumps } from "./checks.js";
import { parseConsistencyName } from "./consistency/models.js";
import { checkStrongest } from "./consistency/strongest.js";
import { checkIntact } from "./edge-cases.js";
import type { FaultEvent } from "./history/event.js";
import { cutHistory, type History } from "./history/operation.js";
import { columnsOf } from "./history/operation-columns.js";
import { STEPS_MAX } from "./linearizability/merge.js";
import { isModelError } from "./model/model.js";
import { createModel } from "./model/models.js";
import { checkAssertions } from "./run/assertions.js";
import { checkAvailability } from "./run/availability.js";
import { checkCompletion, checkRecovery } from "./run/completion.js";
import { checkConvergence } from "./run/convergence.js";
import { type Excuse, type ExcuseReason, joinIfAny } from "./run/excuses.js";
import { isRecordedPowerFailure, nameFaults } from "./run/fault-names.js";
import { checkLogs } from "./run/logs.js";
import {
  checkDurability,
  countLostWrites,
  findLossVerdict,
  scoreLostWrites,
} from "./run/lost-writes.js";
import { checkService } from "./run/partial-service.js";
import { checkPerformance } from "./run/performance.js";
import { checkProtocol } from "./run/protocol.js";
import { fieldsOf, isReadAtRest, readRunRecord, textOf } from "./run/run-record.js";
import { checkRobustness, checkStart, checkSurvival } from "./run/survival.js";
import { checkTested } from "./run/tested.js";
import { checkStaleness } from "./staleness/staleness.js";
import { describeUnknownOperations } from "./unknown-operations.js";
import {
  type CheckResult,
  formatAnswer,
  type LostWrites,
  SEVERITY,
  type Validity,
  worstValidity,
} from "./verdict.js";
import {
  CHECKERS_OF_FINAL_STATE,
  type CheckableWorkload,
  checkerForWorkload,
  checkWorkload,
  WORKLOAD_CHECKERS,
} from "./workload/workload.js";

export { checkerForWorkload };

/** Properties that a test can expect, named after the checkers that decide them. */
export const CHECK_NAMES = [
  "linearizable",
  "consistency",
  "fresh",
  "converges",
  "durable",
  "available",
  "protocol",
  ...WORKLOAD_CHECKERS,
] as const;
/** One of `CHECK_NAMES`. */
export type CheckName = (typeof CHECK_NAMES)[number];

/** Decides one property of a history. */
export interface Checker {
  readonly name: string;
  /**
   * `found` has the results of the built-in checkers. If this function throws, the verdict is
   * unknown and has the stack trace.
   */
  readonly check: (
    history: History,
    found: Pick<RunVerdict, "verdicts" | "lostWrites">,
  ) => CustomResult;
}

/** What a checker of your own returns: a `CheckResult` whose other fields are optional. */
export type CustomResult = Pick<CheckResult, "status" | "because"> &
  Partial<Pick<CheckResult, "checker" | "witness" | "details" | "role">>;

/** What is expected of a history, and how much work the checkers may do. */
export interface JudgeOptions {
  /**
   * The workload that produced the history; it selects the checkers. Default: registers with read,
   * write and cas.
   */
  readonly workload?: CheckableWorkload;
  readonly expectedChecks: readonly CheckName[];
  /**
   * The models that "consistency" expects, by any of their names. Default: linearizable. Registers
   * only.
   */
  readonly consistency?: readonly string[];
  /** Further checkers, all of which must find the history valid. */
  readonly checkers?: readonly Checker[];
  /** Accept histories without ok reads, ok writes or effective faults. Default: false. */
  readonly allowUntested?: boolean;
  /**
   * Whether the history is from a run of kvtest, and so must record the end of that run. Default:
   * true if it has any event of a run.
   */
  readonly isRun?: boolean;
  /**
   * Also expect `converges` if the run found nodes that serve no clients but answer reads. Default:
   * true.
   */
  readonly convergesIfReadable?: boolean;
  /**
   * Kinds of faults that destroy synced data, and that the database does not promise to survive. A
   * violation of `expectedChecks` gives `unknown` unless it was proven before the first of them.
   * Default: none.
   */
  readonly unpromised?: readonly ("damage" | "wipe")[];
  /**
   * The database orders writes by time even if it is not linearizable, so that more lost writes can
   * be proven. Default: false.
   */
  readonly latestWriteWins?: boolean;
  /** The minimum share of successful operations, 0..1, for the check "available". */
  readonly availability?: number;
  /** Step budget of the search for linearizability, and for each expected consistency model. */
  readonly stepsMax?: number;
  /** Step budget of each expected consistency model. Default: `stepsMax`. */
  readonly consistencyStepsMax?: number;
  /** Sequential specification of the object. Default: detected from the operation names. */
  readonly model?: LinearizableOptions["model"];
  /**
   * Checkers to run in addition to those of the expectations, for information. Default: all that
   * apply, but in a long history without the weaker consistency models.
   */
  readonly informational?: readonly CheckerName[];
  /** Whether to measure latency, throughput and availability, too. Default: true. */
  readonly statistics?: boolean;
  /** Verdicts already computed elsewhere, by checker name. */
  readonly knownVerdicts?: { readonly [checker in CheckerName]?: CheckResult };
}

/**
 * `verdict.json`: the worst verdict of the expected checkers. Verdicts of other checkers are
 * informational.
 */
export interface RunVerdict {
  readonly format: 1;
  readonly status: Validity;
  /** One or two sentences for people. */
  readonly because: string;
  /** Names of the checkers whose verdict counts. */
  readonly expectedChecks: readonly CheckerName[];
  readonly verdicts: readonly CheckResult[];
  /** The acknowledged writes that are missing at the end, or null if they were not counted. */
  readonly lostWrites: LostWrites | null;
  /** The crashes, wrong answers, hangs and answers that did not count, by their reasons. Absent if all did. */
  readonly excuses?: readonly Excuse[];
}

/** Whether the verdict is about how well the database was tested, not about what it guarantees. */
export const isEvidence = ({ role }: Pick<CheckResult, "role">): boolean => role === "evidence";

/** Returns the verdict of the named checker, or null if that does not apply to the history. */
type GetVerdict = (checker: CheckerName) => CheckResult | null;

/** A built-in checker. It may use the verdicts of others, and returns null if it does not apply. */
type Check<Details = unknown> = (
  history: History,
  options: JudgeOptions,
  verdictOf: GetVerdict,
) => CheckResult<Details> | null;

type CheckTable = {
  readonly [Name in CheckerName]?: Check<
    Name extends keyof DetailsByChecker ? DetailsByChecker[Name] : never
  >;
};

/**
 * The step budget of the consistency models that decide no expectation. It is small, because with
 * repeated values sequential consistency is decided early or not at all, and its search would take
 * most of the time of a check. The scorecard of a run shows these models, and so does a caller who
 * names their checker. Anybody else gets them only as long as they take a fraction of a second.
 */
function limitOtherModels(history: History, { isRun, informational }: JudgeOptions): number {
  const isWanted = isRun === true || informational?.includes("consistency") === true;
  return isWanted ? Math.min(2e8, 1e7 + 3e3 * columnsOf(history).count) : 1e7;
}

/** The step budget of the search for linearizability. Unless it is wanted, it grows with the history. */
export function limitLinearizable(
  history: History,
  options: Pick<JudgeOptions, "stepsMax" | "isRun" | "expectedChecks" | "consistency">,
): number {
  const { stepsMax = STEPS_MAX, isRun, expectedChecks, consistency = ["linearizable"] } = options;
  const isExpectedModel = consistency
    .map(parseConsistencyName)
    .some((parsed) => parsed.kind === "model" && parsed.model === "linearizable");
  const isWanted =
    isRun === true ||
    options.stepsMax !== undefined ||
    expectedChecks.length === 0 ||
    expectedChecks.includes("linearizable") ||
    (expectedChecks.includes("consistency") && isExpectedModel);
  return isWanted ? stepsMax : Math.min(stepsMax, 2e6 + 100 * columnsOf(history).count);
}

const checkModels: Check<DetailsByChecker["consistency"]> = (history, options, verdictOf) => {
  const { consistency: expected, expectedChecks, stepsMax, model } = options;
  const othersStepsMax = limitOtherModels(history, options);
  const budget = expectedChecks.includes("consistency")
    ? { expectedStepsMax: options.consistencyStepsMax ?? stepsMax, othersStepsMax }
    : { stepsMax: othersStepsMax, isInformational: true };
  const check = (linearizable: CheckResult | undefined) =>
    checkStrongest(history, { ...budget, expected, linearizable });

  const quick = verdictOf("linearizable") ?? undefined;
  const found = check(quick);

  // With repeated values, often only linearizability proves a model. Then it gets its whole budget.
  const mayStillHold =
    expectedChecks.includes("consistency") &&
    found.status === "unknown" &&
    quick?.status === "unknown" &&
    limitLinearizable(history, options) < (stepsMax ?? STEPS_MAX);
  const thorough = mayStillHold ? checkLinearizable(history, { model, explain: false }) : null;
  return thorough?.status === "valid" ? check(thorough) : found;
};

/** Checkers that understand only register operations. */
const REGISTER_CHECKERS: CheckTable = {
  linearizable: (history, options) =>
    checkLinearizable(history, {
      stepsMax: limitLinearizable(history, options),
      model: options.model,
    }),
  consistency: checkModels,
  fresh: (history) =>
    columnsOf(history).lacksInvocations === true ? null : checkStaleness(history),
};

/** Checkers that decide whether the database was tested. */
const EVIDENCE_CHECKERS: CheckTable = {
  started: (history) => {
    const record = readRunRecord(history);
    return record === null ? null : checkStart(record);
  },
  survived: (history) => {
    const record = readRunRecord(history);
    return record === null ? null : checkSurvival(history, record);
  },
  logs: (history) => {
    const record = readRunRecord(history);
    return record === null ? null : checkLogs(history, record);
  },
  assertions: (history) => {
    const record = readRunRecord(history);
    return record === null ? null : checkAssertions(history, record);
  },
  service: (history) => {
    const record = readRunRecord(history);
    return record === null ? null : checkService(history, record);
  },
  recovered: (history) => {
    const record = readRunRecord(history);
    return record === null ? null : checkRecovery(history, record);
  },
  completed: (history, { isRun = false }) => {
    const record = readRunRecord(history);
    return record === null && !isRun ? null : checkCompletion(history, record);
  },
  tested: (history, { model = "auto" }) => {
    const record = readRunRecord(history);
    const chosen = model === "auto" ? undefined : model;
    const resolvedModel = typeof chosen === "string" ? createModel(chosen) : chosen;

    return checkTested(
      history,
      record === null ? undefined : { ...record, plannedFaults: record.faults },
      resolvedModel,
    );
  },
};

/** Checkers that apply to every history. */
const GENERAL_CHECKERS: CheckTable = {
  // The protocol of Maelstrom has no request for the state of a replica.
  converges: (history, { expectedChecks, latestWriteWins = false }) =>
    expectedChecks.includes("protocol")
      ? null
      : checkConvergence(history, {
          isWeak: !latestWriteWins && !expectedChecks.includes("linearizable"),
        }),
  durable: (history, { expectedChecks, workload }, verdictOf) => {
    if (!expectedChecks.includes("durable")) return null;

    const names = [checkerForWorkload(workload?.name ?? "register"), "converges" as const];
    const verdicts = names.flatMap((name) => (name && verdictOf(name)) ?? []);
    return checkDurability(findLossVerdict(verdicts, hasReadAll(history)));
  },
  intact: checkIntact,
  robust: (history) => {
    const record = readRunRecord(history);
    return record === null ? null : checkRobustness(record);
  },
  ...EVIDENCE_CHECKERS,
  available: (history, { availability }) =>
    availability === undefined ? null : checkAvailability(history, availability),
  // Only harnesses that validate replies record protocol errors, and they expect this.
  protocol: (history, { expectedChecks }) =>
    expectedChecks.includes("protocol") ? checkProtocol(history) : null,
  statistics: (history, { statistics = true }) => (statistics ? checkPerformance(history) : null),
};

/** Whether the history ends with its final reads. That of another tool is taken to be whole. */
const hasReadAll = (history: History): boolean => readRunRecord(history)?.hasFinalReads ?? true;

function checkersFor(workload: CheckableWorkload | undefined): CheckTable {
  const name = workload === undefined ? null : checkerForWorkload(workload.name);
  if (workload === undefined || name === null) return { ...REGISTER_CHECKERS, ...GENERAL_CHECKERS };

  const check: Check = (history) => {
    // An operation that the checker would skip may have changed anything.
    const [problem] = describeUnknownOperations(history, workload);
    return problem === undefined ? checkWorkload(history, workload) : undecided(name, problem);
  };
  return { [name]: check, ...GENERAL_CHECKERS };
}

/**
 * Runs the checkers and applies the rule for a pass. Never throws: a checker that does gives
 * `unknown`. `checkHistory` also reads the history and detects the options.
 *
 * @param history paired operations, from `pairEvents` or `readHistory`
 * @param options what must hold, and the budgets of the searches in steps
 */
export function judgeHistory(history: History, options: JudgeOptions): RunVerdict {
  const { informational, checkers: ownCheckers = [] } = options;
  const verdictOf = rememberVerdicts(history, options);

  // A user's checker replaces the built-in checker of the same name. Evidence checkers cannot be
  // replaced.
  const replaced = ownCheckers
    .map(({ name }) => name)
    .filter((name) => !Object.hasOwn(EVIDENCE_CHECKERS, name));
  const required = listRequired(history, options, verdictOf).filter(
    (checkName) => !replaced.includes(checkName),
  );

  // The comparison of the replicas counts the lost writes of registers.
  const needed = required.includes("durable") ? [...required, "converges"] : required;
  const isWanted = (name: CheckerName): boolean =>
    informational === undefined || informational.includes(name) || needed.includes(name);
  const destruction = findDestruction(history, options, () => {
    const found = [...required, "converges" as const].flatMap((name) => verdictOf(name) ?? []);
    const isReadBack = readRunRecord(history)?.hasFinalReads === true;
    return !isReadBack || scoreLostWrites(countLostWrites(found, true)).status !== "valid";
  });
  const answered = Object.keys(checkersFor(options.workload))
    .map(toCheckerName)
    .filter((name) => isWanted(name) && !replaced.includes(name))
    .flatMap((name) => verdictOf(name) ?? [])
    .map((verdict) => {
      if (!required.includes(verdict.checker) || verdict.status === "valid") return verdict;

      // A violation after a destructive fault does not count, and an unknown verdict proves
      // nothing. In both cases, an earlier part of the history may still prove a violation.
      const isProof = verdict.status === "invalid" && destruction === undefined;
      const earlier = isProof
        ? null
        : findProofBefore(destruction?.index ?? Infinity, verdict, { history, options });
      return locateViolation(earlier ?? verdict, history, options);
    });

  // An expectation without a checker must not pass silently.
  const workload = options.workload?.name ?? "registers";
  const unanswered = required
    .filter((checkName) => !answered.some(({ checker }) => checker === checkName))
    .map((checkName) => undecided(checkName, `no checker for ${workload} decides this check`));

  const { excused, excuse } = excuseDestruction(
    history,
    destruction,
    answered.filter(({ checker }) => required.includes(checker)),
  );
  const builtIn = [...answered, ...unanswered, ...excuse];

  // The user's checkers come last, because they may use what the built-in ones found.
  const lostWrites = countLostWrites(builtIn, hasReadAll(history));
  const found = { verdicts: builtIn, lostWrites };
  const ownVerdicts = ownCheckers.map((checker) => runOwnChecker(checker, history, found));
  const isNothingExpected = options.expectedChecks.length === 0 && ownVerdicts.length === 0;
  const added = isNothingExpected ? [reportObservations(found)] : ownVerdicts;

  const verdicts = [...builtIn, ...added];
  const expectedChecks = [
    ...required.filter((checkName) => !excused.includes(checkName)),
    ...[...excuse, ...added].map(({ checker }) => checker),
  ];
  const deciding = verdicts.filter(({ checker }) => expectedChecks.includes(checker));
  return {
    format: 1,
    status: worstValidity(deciding),
    because: summarizeReasons(deciding),
    expectedChecks,
    verdicts,
    lostWrites,
    excuses: joinIfAny(verdicts.flatMap(({ excuses = [] }) => excuses)),
  };
}

/** Returns a function that runs each built-in checker at most once. */
function rememberVerdicts(history: History, options: JudgeOptions): GetVerdict {
  const checkers = checkersFor(options.workload);
  const answers = new Map<string, CheckResult | null>(Object.entries(options.knownVerdicts ?? {}));

  const verdictOf: GetVerdict = (name) => {
    if (!answers.has(name)) {
      const verdict = runChecker(name, () => checkers[name]?.(history, options, verdictOf) ?? null);
      answers.set(name, verdict);
    }
    return answers.get(name)!;
  };
  return verdictOf;
}

/**
 * The checkers whose verdicts count: those of the expectations, and those that every history of
 * this kind must satisfy.
 */
function listRequired(
  history: History,
  options: JudgeOptions,
  verdictOf: GetVerdict,
): readonly CheckerName[] {
  const { expectedChecks, convergesIfReadable = true, allowUntested = false } = options;
  const addsConvergence =
    convergesIfReadable &&
    readRunRecord(history)?.waits.some(({ expectsConvergence }) => expectsConvergence) === true;
  const general = (
    [
      "intact",
      "robust",
      "started",
      "survived",
      "logs",
      "assertions",
      "service",
      "recovered",
      "completed",
    ] as const
  ).filter((name) => verdictOf(name) !== null);

  // A run that ended early cannot pass anyway, so its lack of operations is not reported as well.
  const completion = findDetails([verdictOf("completed")], "completed");
  // Every property holds for an empty history, so `allowUntested` does not apply to one.
  const mayBeUntested =
    completion?.endedEarly === true || (allowUntested && columnsOf(history).count > 0);

  return [
    ...new Set([...expectedChecks, ...(addsConvergence ? ["converges" as const] : [])]),
    ...general,
    ...(mayBeUntested ? [] : ["tested" as const]),
  ];
}

const undecided = (checker: CheckerName, because: string): CheckResult<null> => ({
  status: "unknown",
  checker,
  because,
  witness: [],
  details: null,
});

/**
 * After a fault that destroyed data which the database does not promise to keep, violations no
 * longer count. Returns the names of the checkers that are `excused`, and as `excuse` a verdict
 * that says so and keeps the run from passing.
 */
function excuseDestruction(
  history: History,
  destroyed: FaultEvent | undefined,
  required: readonly CheckResult[],
) {
  const excused = required.filter(
    ({ status, provenBefore }) => status === "invalid" && provenBefore === undefined,
  );
  if (destroyed === undefined || excused.length === 0) return { excused: [], excuse: [] };

  const { evidence } = fieldsOf(destroyed.value);
  const unrepaired = listUnrepaired(destroyed.value);
  let what =
    "changed files, which the database does not promise to survive; require that with --expect";
  let details: DetailsByChecker["expected"] = null;
  let reason: ExcuseReason = "unpromised-damage";
  if (destroyed.phase === "end") {
    reason = "not-undone";
    details = { lacks: "undo" };
    what = `may not have been undone (${textOf(evidence)})`;
  } else if (unrepaired.length > 0) {
    reason = "not-repaired";
    details = { lacks: "repair" };
    what = `emptied a node before the repair of ${unrepaired.join(", ")} was seen; to see it, kvtest needs a dump or a repair in the definition, and faults without fixed times`;
  }
  const because = `${nameFaults(history).get(destroyed.fault)} ${what}. Observed: ${excused.map(describeVerdict).join(", ")}.`;
  const excuses = [{ reason, count: excused.length, example: describeVerdict(excused[0]!) }];
  const excuse: CheckResult = {
    ...undecided("expected", because),
    details,
    role: "evidence",
    excuses,
  };
  return { excused: excused.map(({ checker }) => checker), excuse: [excuse] };
}

function runOwnChecker(
  checker: Checker,
  history: History,
  found: Parameters<Checker["check"]>[1],
): CheckResult {
  const name = toCheckerName(checker.name);
  const result = runChecker(name, () => {
    const given = requireResult(checker.check(history, found));
    // A checker may pass on the result of a built-in one, which then has that name.
    const isCustom = given.checker !== name || undefined;
    return { witness: [], details: null, ...given, checker: name, isCustom };
  })!;
  return result.thrown ? { ...result, isCustom: true } : result;
}

/** The step budgets for checking a part of a history. Each takes about a second. */
const PART_STEPS_MAX = { linearizable: 1e6, consistency: 1e8, isolation: 1e8 };

/** The options for a quick check of these expectations, and of nothing else. */
function narrowOptions(options: JudgeOptions, expectedChecks: readonly CheckName[]): JudgeOptions {
  const { workload } = options;
  const bounded =
    workload !== undefined && "consistency" in workload
      ? { ...workload, stepsMax: PART_STEPS_MAX.isolation }
      : workload;
  return {
    ...options,
    expectedChecks,
    workload: bounded,
    stepsMax: PART_STEPS_MAX.linearizable,
    consistencyStepsMax: PART_STEPS_MAX.consistency,
    checkers: [],
    informational: [],
    knownVerdicts: {},
  };
}

/**
 * Adds `heldForTrials` to the violation of a workload's checker: the number of trials after which
 * the history was still valid. It is found by checking beginnings of the history, which is possible
 * only if the run reads the data back after each trial.
 */
function locateViolation(
  verdict: CheckResult,
  history: History,
  options: JudgeOptions,
): CheckResult {
  const checkName = WORKLOAD_CHECKERS.find((name) => name === verdict.checker);
  const { trials = [], readsBack = false } = readRunRecord(history) ?? {};
  if (
    verdict.status !== "invalid" ||
    checkName === undefined ||
    !readsBack ||
    trials.length === 0
  ) {
    return verdict;
  }

  const checkUpTo = (trial: number): Validity | undefined => {
    const beginning = cutHistory(history, trials[trial]!.to);
    return rememberVerdicts(beginning, narrowOptions(options, [checkName]))(checkName)?.status;
  };
  const heldForTrials = countWhile(trials.length - 1, (trial) => checkUpTo(trial) === "valid");

  // If the next trial is undecided, it is not known to be the one that broke the property. The last
  // trial needs no check, because the whole history is invalid.
  const isNextInvalid =
    heldForTrials === trials.length - 1 || checkUpTo(heldForTrials) === "invalid";
  return isNextInvalid ? { ...verdict, heldForTrials } : verdict;
}

const needsFinalReads = (checker: CheckerName): boolean =>
  isAmong(checker, CHECKERS_OF_FINAL_STATE);

/**
 * The violation that the events before `end` prove, whatever follows; null if they prove none.
 * `verdict` is what the same checker says about the whole history.
 */
export function findProofBefore(
  end: number,
  verdict: CheckResult,
  { history, options }: { readonly history: History; readonly options: JudgeOptions },
): CheckResult | null {
  const { checker, status, witness } = verdict;

  // A failed recovery ends the run, so no fault can come after it.
  if (checker === "recovered") return null;

  // The witness of a crash is its event.
  if (isEvidence(verdict)) {
    const isEarlier = status === "invalid" && witness.some((index) => index < end);
    return isEarlier ? { ...verdict, provenBefore: end } : null;
  }

  // Availability is a share of all operations, so a part of the history cannot refute it.
  if (checker === "available") return null;

  const checkBefore = (event: number, budget: JudgeOptions): CheckResult | null => {
    const found = rememberVerdicts(cutHistory(history, event), budget)(checker);
    return found && { ...found, provenBefore: event };
  };
  if (end < history.events && !needsFinalReads(checker)) {
    const found = checkBefore(end, { ...options, knownVerdicts: {} });
    if (found?.status === "invalid") return found;
  }

  // Otherwise try the history up to the end of each trial. A shorter history may be easier to
  // decide, and the end of a trial has the final reads that some checkers need.
  const quick = narrowOptions(options, options.expectedChecks);
  const ends = listTrialEnds(history, checker).filter((event) => event < end);
  const validEnds = countWhile(
    ends.length,
    (i) => checkBefore(ends[i]!, quick)?.status === "valid",
  );
  const found = validEnds < ends.length ? checkBefore(ends[validEnds]!, quick) : null;
  return found?.status === "invalid" ? found : null;
}

/** The ends of those trials after which the checker can judge the history so far. */
function listTrialEnds(history: History, checker: CheckerName): readonly number[] {
  const record = readRunRecord(history);
  if (record === null) return [];

  return record.trials
    .filter((trial) => !needsFinalReads(checker) || isReadAtRest(record, trial))
    .map(({ to }) => to);
}

export interface EarlyVerdict {
  /** What the checkers would say if the run ended here. */
  readonly verdict: RunVerdict;
  /** Those of its invalid results that stay invalid, whatever follows. */
  readonly proven: readonly CheckResult[];
}

/**
 * Finds the violations that the beginning of a run proves, whatever follows, as far as a quick check
 * can. `isSettled` says that the history ends with a read-back of replicas at rest. Otherwise the
 * checkers that rely on final reads are left out.
 */
export function judgeBeginning(
  history: History,
  options: JudgeOptions,
  isSettled: boolean,
): EarlyVerdict {
  const hasFinalReads = isSettled && readRunRecord(history)?.readsBack === true;
  const expectedChecks = options.expectedChecks.filter(
    (checkName) => checkName !== "available" && (hasFinalReads || !needsFinalReads(checkName)),
  );
  const verdict = judgeHistory(history, narrowOptions(options, expectedChecks));

  const isProven = ({ checker, status }: CheckResult): boolean =>
    status === "invalid" &&
    verdict.expectedChecks.includes(checker) &&
    (isAmong(checker, ["logs", "assertions", "service"]) ||
      expectedChecks.some((checkName) => checkName === checker));
  return { verdict, proven: verdict.verdicts.filter(isProven) };
}

/**
 * The first fault that destroyed data which the database does not promise to keep, or that emptied a
 * node before another one was known to be repaired, or the end of an action that may not have been
 * undone. A node that was emptied too soon excuses nothing in a run that has kept every write.
 */
const findDestruction = (
  { faults }: History,
  { unpromised = [], expectedChecks }: JudgeOptions,
  mayHaveLost: () => boolean,
) =>
  faults.find(({ f, fault, phase, value }) => {
    if (phase === "end") return isObject(value) && value["mayRemain"] === true;
    if (listUnrepaired(value).length > 0 && mayHaveLost()) {
      // An action deletes data only after it has succeeded.
      const end = faults.find((event) => event.fault === fault && event.phase === "end");
      return fieldsOf(value)["action"] === undefined || fieldsOf(end?.value)["effective"] !== false;
    }
    if (
      phase !== "begin" ||
      expectedChecks.length === 0 ||
      !unpromised.some((kind) => kind === f)
    ) {
      return false;
    }

    const didNothing = faults.some(
      (event) => event.fault === fault && isObject(event.value) && "nothing" in event.value,
    );

    // A power failure destroys nothing that was synced.
    return !didNothing && !isRecordedPowerFailure(value);
  });

/** The nodes that may have lacked their data when a fault emptied another, by its begin event. */
function listUnrepaired(value: FaultEvent["value"]): readonly string[] {
  const { unrepaired = null } = fieldsOf(value);
  return isArray(unrepaired) ? unrepaired.flatMap((node) => textOf(node) ?? []) : [];
}

/** A checker in JavaScript may return anything, and only "valid" may count as a pass. */
function requireResult(result: CustomResult): CustomResult {
  if (result instanceof Promise) {
    throw new TypeError("it is async, but a checker must return its result");
  }
  if (Object.hasOwn(SEVERITY, result?.status) && typeof result.because === "string") return result;
  throw new TypeError(
    `it returned ${JSON.stringify(result)} (expected { status: "valid", "invalid" or "unknown", because: text })`,
  );
}

/**
 * A checker for the linearizability of your own object.
 *
 * @param model a model from `defineModel`, or the name of a built-in one
 * @param options the budget of the search in steps
 * @example
 * const checker = linearizable(defineModel({ name: "counter", init: 0, step: (n, op) => (op.result === n ? n + 1 : INCONSISTENT) }));
 */
export function linearizable(
  model?: LinearizableOptions["model"],
  options?: Omit<LinearizableOptions, "model">,
): Checker {
  const check = (history: History) => checkLinearizable(history, { ...options, model });
  builtInChecks.add(check);
  return { name: "linearizable", check };
}

/** The `check` functions that kvtest has created, as opposed to those that a user has written. */
export const builtInChecks = new WeakSet<Checker["check"]>();

/** The verdict if nothing is expected. Such a test cannot fail, so it must not pass either. */
function reportObservations({
  verdicts,
  lostWrites,
}: Pick<RunVerdict, "verdicts" | "lostWrites">): CheckResult<null> {
  const summarized = verdicts.filter(
    ({ status, checker }) => status === "invalid" && checker in SUMMARIES,
  );
  const otherViolations = verdicts.filter(
    ({ status, checker }) => status === "invalid" && checker !== "consistency",
  );
  const names = (summarized.length > 0 ? summarized : otherViolations).map(describeVerdict);

  const observed = `${names.join(", ") || "no violation"}; lost writes: ${formatAnswer(scoreLostWrites(lostWrites))}`;
  const because = `the database promises nothing in this test, so say what you expect with --expect. Observed: ${observed}.`;
  return { ...undecided("expected", because), role: "evidence" };
}

/**
 * Joins the reasons of the deciding verdicts, the worst first. If all verdicts are valid, the text
 * says what they have confirmed.
 */
function summarizeReasons(deciding: readonly CheckResult[]): string {
  const status = worstValidity(deciding);
  if (status === "valid") {
    const held = deciding.filter(
      (verdict) => !isEvidence(verdict) || hasAllowedExits(verdict) || verdict.checker === "logs",
    );
    const coverage = deciding.find(({ checker }) => checker === "completed")?.because ?? "";
    const confirmed = joinSentences(held.map(({ because }) => because));
    return coverage === "" ? confirmed : `${confirmed.replace(/\.$/, "")}. ${coverage}`;
  }

  // After a violation, missing evidence no longer matters.
  const shown = deciding
    .filter(
      (verdict) =>
        verdict.status === status || (verdict.status === "unknown" && !isEvidence(verdict)),
    )
    .toSorted((a, b) => SEVERITY[b.status] - SEVERITY[a.status]);
  const reasons = shown.map((one) =>
    one.role === undefined ? `${describeVerdict(one)}: ${one.because}` : one.because,
  );
  const isInconclusive = status === "unknown" && isEvidence(shown[0]!);
  return `${isInconclusive ? "Inconclusive: " : ""}${joinSentences(reasons)}`;
}

const joinSentences = (texts: readonly string[]): string =>
  texts.map((text, i) => (i === texts.length - 1 ? text : text.replace(/\.$/, ""))).join("; ");

/** Short descriptions of verdicts. Checkers without an entry are described by their names. */
const SUMMARIES: {
  readonly [checker in CheckerName]?: { readonly invalid: string; readonly unknown?: string };
} = {
  linearizable: { invalid: "not linearizable", unknown: "undecided whether linearizable" },
  intact: { invalid: "changed data" },
  robust: { invalid: "a key or value broke a node" },
  fresh: { invalid: "stale reads", unknown: "undecided whether reads are fresh" },
  converges: { invalid: "replicas diverged", unknown: "undecided whether the nodes converge" },
  durable: { invalid: "lost writes", unknown: "undecided whether writes were lost" },
};

/** What a verdict is about. Expected models are more specific than "consistency" or "isolation". */
export const listProperties = ({
  checker,
  properties = [checker],
}: CheckResult): readonly string[] => properties;

export const nameProperty = (verdict: CheckResult): string => listProperties(verdict).join(", ");

/** Like `listProperties`, without the expected models that hold. */
function listViolatedProperties(verdict: CheckResult): readonly string[] {
  const details = findDetails([verdict], "isolation") ?? findDetails([verdict], "consistency");
  return details?.broken?.length ? details.broken : listProperties(verdict);
}

export const nameViolatedProperty = (verdict: CheckResult): string =>
  listViolatedProperties(verdict).join(", ");

/** A few words, such as "not linearizable". */
export function describeVerdict(verdict: CheckResult): string {
  const { checker, status, role } = verdict;
  if (checker === "recovered" && status === "invalid") return "did not recover";
  if (checker === "service" && status === "invalid") return "did not serve in time";
  if (role === "evidence") return status === "invalid" ? "a node failed" : "inconclusive";

  if (checker === "converges" && status === "invalid" && !hasComparedDumps([verdict])) {
    return "reads diverged";
  }

  const summary = SUMMARIES[checker];
  if (status === "invalid") return summary?.invalid ?? checker;
  return summary?.unknown ?? `undecided whether "${nameProperty(verdict)}" holds`;
}

/**
 * A checker that throws has a bug. Its verdict is then unknown, never valid, and the other checkers
 * still run.
 */
function runChecker(name: CheckerName, check: () => CheckResult | null): CheckResult | null {
  try {
    return check();
  } catch (error) {
    const because = `the checker failed: ${errorMessage(error)}`;
    const mistakeOfModel = isModelError(error) ? error.message : undefined;
    const stack = (error instanceof Error && error.stack) || null;
    return { ...undecided(name, because), thrown: { stack, mistakeOfModel } };
  }
}

/** What is wrong with the user's model, if that left the verdict unknown. */
export const listModelMistakes = ({ status, verdicts }: RunVerdict): readonly string[] =>
  status !== "unknown" ? [] : verdicts.flatMap(({ thrown }) => thrown?.mistakeOfModel ?? []);
