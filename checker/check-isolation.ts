/**
 * Decides which isolation levels a history of transactions has.
 *
 * Every level is decided completely (`isolation/README.md`): `invalid` comes with a minimal set of
 * transactions that contradict it, `valid` with a commit order that explains every read, and
 * `unknown` means that the step budget ran out.
 */

import type { RemainingSteps } from "./base/minimize.js";
import { explainContradiction, findWitnesses } from "./counterexample/dependencies.js";
import { type Candidate, candidatesOf, selectAnomalies } from "./counterexample/select.js";
import type { History } from "./history/operation.js";
import {
  eventOf,
  eventsOf,
  isUntimed,
  type TransactionWorkload,
  type TxnHistory,
} from "./history/transaction-columns.js";
import { transactionsAs } from "./history/transactions.js";
import { countPassSteps } from "./isolation/choices.js";
import { type Committed, restrict, withoutMissedRows } from "./isolation/committed.js";
import { decide, decideAll, findsSerialOrder } from "./isolation/decide.js";
import type { Decision } from "./isolation/decision.js";
import { derive } from "./isolation/derivation.js";
import { type Certificate, emptyDetails, type IsolationDetails } from "./isolation/details.js";
import { listAnomalies } from "./isolation/findings.js";
import { txnsOf } from "./isolation/inferred-anomaly.js";
import {
  implies,
  LEVELS,
  type Level,
  levelNamed,
  levelProblems,
  REPEATABLE_READ,
  strongestOf,
  weakestOf,
} from "./isolation/levels.js";
import { countLostAppends } from "./isolation/lost-appends.js";
import { minimalTransactions } from "./isolation/minimal.js";
import { type Observed, observe } from "./isolation/observed.js";
import { withMissedRows } from "./isolation/predicates.js";
import { separateWrites } from "./isolation/repeats.js";
import { replay } from "./isolation/replay.js";
import { checkRetries, findRetries } from "./isolation/retries.js";
import { type CheckResult, toValidity } from "./verdict.js";

/** What the transactions do, and which levels they must have. */
export interface IsolationOptions {
  readonly workload: TransactionWorkload;
  /** The expected levels, by any of their names. Default: strict-serializable. */
  readonly consistency?: readonly string[];
  /**
   * Steps that the search may take for each level. Default: a billion for an expectation, up to a
   * minute, and fewer for others.
   */
  readonly stepsMax?: number;
  /**
   * Set this if only the expected levels are of interest. Other levels that take long are then left
   * undecided. Default: false.
   */
  readonly isBrief?: boolean;
  /** The history of the transactions. Its nodes and final reads can prove that appends are lost. */
  readonly source?: History;
}

/** The default budget for a level that is expected. A search uses it up within about a minute. */
export const STEPS_MAX = 1e9;
/**
 * The budget for a level that says nothing about an expectation. Its search should not take much
 * longer than reading the history.
 */
const informationalStepsMax = (history: TxnHistory): number => 3e7 + 20 * history.mopKind.length;
/**
 * The budget that is shared by finding and minimizing all counterexamples. It is enough for any
 * short counterexample, plus a quarter of a pass over all transactions.
 */
const explainStepsMax = (committed: Committed): number => 4e7 + countPassSteps(committed) / 4;
/** What a search for an order of commits costs for each micro-operation, even if it is easy. */
const PASS_STEPS = 100;

/**
 * Decides the isolation levels of transactions (Adya 1999, chapters 3 and 4; Biswas and Enea 2019).
 *
 * @param given a history with operations named `txn`, or only its transactions
 * @param options the levels that must hold, and the budget of the search in steps
 * @example
 * checkIsolation(history, { workload: "list-append", consistency: ["snapshot-isolation"] });
 * @throws RangeError if the history was read for another workload, or for a level that `levelProblems` refuses
 */
export const checkIsolation = (
  given: History | TxnHistory,
  options: IsolationOptions,
): CheckResult<IsolationDetails> => {
  const verdict =
    "faults" in given
      ? checkTransactions(transactionsAs(given, options.workload), { ...options, source: given })
      : checkTransactions(given, options);
  return verdict.status === "invalid" ? { ...verdict, findings: listAnomalies(verdict) } : verdict;
};

const checkTransactions = (
  history: TxnHistory,
  options: IsolationOptions,
): CheckResult<IsolationDetails> => {
  const { workload, consistency = ["strict-serializable"] } = options;
  if (history.workload !== workload) {
    throw new RangeError(`the history was read as ${history.workload}, not as ${workload}`);
  }
  const problems = levelProblems(consistency);
  if (problems.length > 0) throw new RangeError(problems.join("; "));

  // Each expectation is replaced by the strongest level that it implies and that this history can
  // show. In a history without times, an expectation about real time thus becomes one about program
  // order. The result names that level, and `unshown-models.ts` keeps it from being a pass.
  const levels = levelsShownBy(history);
  const expected = [
    ...new Set(
      consistency
        .flatMap((name) => levelOf(name, history.predicates.size > 0))
        .map((expectation) => levels.findLast((level) => implies(expectation, level))!),
    ),
  ];
  const baseDetails = emptyDetails(history, listNames(expected));
  const unknown = (because: string, details: IsolationDetails): CheckResult<IsolationDetails> => {
    return {
      status: "unknown",
      checker: "isolation",
      properties: details.models,
      because,
      witness: [],
      details,
    };
  };
  if (history.problemCount > 0) return unknown(describeProblems(history), baseDetails);

  const retries = findRetries(history);
  if (retries.size > 0) {
    const check = (distinct: TxnHistory) => checkTransactions(distinct, options);
    return checkRetries(history, retries, { check, stepsMax: options.stepsMax ?? STEPS_MAX });
  }

  const separated = separateWrites(withMissedRows(history));
  const observed = observe(separated);
  const withLostAppends =
    workload === "list-append"
      ? {
          ...baseDetails,
          lostAppends: countLostAppends(separated.history, observed.writers, options.source),
        }
      : baseDetails;
  if (observed.committed.txns === 0) {
    return unknown("no transaction committed: there was nothing to check", withLostAppends);
  }
  return judgeLevels(separated.history, observed, expected, withLostAppends, options);
};

/**
 * Returns a check of register transactions for strict serializability and no other level. It can be
 * repeated with a larger budget.
 */
export function prepareStrictCheck(
  history: TxnHistory,
): (stepsMax: number) => CheckResult<IsolationDetails> {
  const { workload } = history;
  const separated = separateWrites(history);
  const observed = observe(separated);
  const levels = levelOf("strict-serializable");
  const empty = emptyDetails(history, ["strict-serializable"]);
  if (history.problemCount > 0) throw new Error(describeProblems(history));

  return (stepsMax) =>
    judgeLevels(separated.history, observed, levels, empty, { workload, stepsMax, levels });
}

/** The levels that this history can prove or refute. Those of real time need times. */
function levelsShownBy(history: TxnHistory): readonly Level[] {
  const levels = listLevels(history.predicates.size > 0);
  return isUntimed(history) ? levels.filter(({ order }) => order !== "realtime") : levels;
}

const listNames = (levels: readonly Level[]): readonly string[] =>
  levels.map(({ name }) => name).sort();

/** All levels, the weakest first. Only predicates separate repeatable read from serializable. */
const listLevels = (hasPredicates: boolean): readonly Level[] =>
  LEVELS.flatMap((level) =>
    hasPredicates && level.name === "serializable" ? [REPEATABLE_READ, level] : level,
  );

/** The level with this name in a list of one, or an empty list if the name is not a level's. */
const levelOf = (name: string, hasPredicates = false): readonly Level[] => {
  const named = levelNamed(name, hasPredicates);
  return named.kind === "level" ? [named.level] : [];
};

const describeProblems = (history: TxnHistory): string => {
  const [first] = history.problems;
  const more = history.problemCount > 1 ? ` (and ${history.problemCount - 1} more)` : "";
  return `not a history that can be judged: line ${first?.line ?? 0}: ${first?.message ?? ""}${more}`;
};

/** Anomalies that single reads prove, with the weakest level that forbids them. */
const FORBIDDEN_FROM: { readonly [type: string]: string } = {
  G1a: "read-committed",
  G1b: "read-committed",
  "garbage-read": "read-committed",
  "wrong-row": "read-committed",
  "future-read": "read-committed",
  "incompatible-order": "read-committed",
  "duplicate-elements": "read-committed",
  "skipped-append": "read-committed",
  "dirty-update": "read-committed",
  internal: "read-atomic",
  "lost-update": "parallel-snapshot-isolation",
};

const forbids = (level: Level, type: string): boolean => {
  const from = FORBIDDEN_FROM[type];
  return from !== undefined && levelOf(from).some((weakest) => implies(level, weakest));
};

/** Decides every level, and explains the violations of those that are expected. */
const judgeLevels = (
  history: TxnHistory,
  observed: Observed,
  expected: readonly Level[],
  baseDetails: IsolationDetails,
  {
    stepsMax: budget,
    isBrief = false,
    levels = levelsShownBy(history),
  }: IsolationOptions & { readonly levels?: readonly Level[] },
): CheckResult<IsolationDetails> => {
  const { committed, findings, writers, missedOwnWrites } = observed;
  const stepsMax = budget ?? STEPS_MAX;

  // A level proves an expectation if it has the same rule and is at least as strong. Such a level
  // also fixes part of the order, so it is often the fastest way to decide the expectation.
  const provesExpected = (level: Level): boolean =>
    expected.some((expectation) => expectation.rule === level.rule && implies(level, expectation));
  const decisions = decideAll(committed, {
    levels,
    wanted: isBrief ? expected : levels,
    known: knownViolations(observed),
    isNeeded: (level) => budget !== undefined || provesExpected(level),
    passesMax: informationalStepsMax(history) / (PASS_STEPS * history.mopKind.length),
    stepsMax: (level) => {
      if (provesExpected(level)) return stepsMax;
      return budget ?? informationalStepsMax(history);
    },
  });

  const listDecided = (kind: Decision["kind"]): readonly Level[] =>
    levels.filter((level) => decisions.get(level)!.kind === kind);
  const violated = listDecided("violated");
  const weakestViolated = weakestOf(violated);

  // Count the anomalies that single reads prove: in `counts` if an expectation forbids them, and in
  // `tolerated` if none does.
  const types = findings.types.filter((type) => expected.some((level) => forbids(level, type)));
  const counts: { [type: string]: number } = {};
  const tolerated: { [type: string]: number } = {};
  for (const type of findings.types) {
    const tally = types.includes(type) ? counts : tolerated;
    tally[type] = findings.counts.get(type)!;
  }
  const candidates = [...candidatesOf(history, writers, findings, types)];

  // Levels that allow reading a key twice with different results still forbid missing an own write.
  if (!types.includes("internal") && expected.some((level) => forbids(level, "G1a"))) {
    for (const [type, count] of missedOwnWrites.counts) {
      counts[type] = count;
      tolerated[type] = (tolerated[type] ?? 0) - count;
      if (tolerated[type] <= 0) delete tolerated[type];
      candidates.push(...candidatesOf(history, writers, missedOwnWrites, [type]));
    }
  }

  // Add the anomalies between committed transactions. The forbidden ones get the budget first.
  const brokenLevels = expected.filter((level) => decisions.get(level)!.kind === "violated");
  const isForbidden = (level: Level): boolean => brokenLevels.some((one) => implies(one, level));
  const weakest = weakestViolated.toSorted(
    (a, b) => Number(isForbidden(b)) - Number(isForbidden(a)),
  );
  const explainBudget = { left: explainStepsMax(committed) };
  const contradictions = findContradictions(
    observed,
    { decisions, weakest, broken: brokenLevels },
    explainBudget,
  );
  for (const contradiction of contradictions) {
    const { level } = contradiction;
    const { type, txns, explain } = describeContradiction(
      { history, observed },
      contradiction,
      explainBudget,
    );
    const tally = isForbidden(level) ? counts : tolerated;
    tally[type] = (tally[type] ?? 0) + 1;
    if (isForbidden(level)) candidates.push({ type, txns, explain });
  }
  const { anomalies, txns } = selectAnomalies(history, candidates);

  const undecidedLevels = expected.filter((level) => decisions.get(level)!.kind === "unknown");
  const status = toValidity({
    isViolated: brokenLevels.length > 0,
    isUndecided: undecidedLevels.length > 0,
  });
  const strongest = strongestOf(listDecided("holds"));
  const anomalyTypes = Object.keys(counts).sort();

  // The types of the selected anomalies come first, because those are the clearest.
  const found = new Set([...anomalies.map(({ type }) => type), ...anomalyTypes]);
  const because = {
    invalid: `not ${listNames(brokenLevels).join(" and ")}: ${[...found].join(", ")}. ${anomalies[0]?.because ?? ""}`,
    unknown: `${listNames(undecidedLevels).join(" and ")} could not be decided within ${stepsMax} steps`,
    valid: `${listNames(expected).join(" and ")}: an order of all ${committed.txns} commits explains every read`,
  }[status];
  const { judged = 0, lost = 0, proven = [] } = baseDetails.lostAppends ?? {};
  const missing = `${lost} of ${judged} acknowledged appends ${lost === 1 ? "is" : "are"} missing in the last reads`;

  return {
    status,
    checker: "isolation",
    properties: baseDetails.models,
    because: lost === 0 ? because : `${because}; ${missing}`,
    witness: status === "invalid" ? eventsOf(history, txns) : [],
    ...(judged > 0 && {
      lostWrites: {
        count: proven.length,
        possibly: lost - proven.length,
        total: judged,
        invoked: proven,
      },
    }),
    details: {
      ...baseDetails,
      decided: true,
      ...(brokenLevels.length === 0 ? {} : { broken: listNames(brokenLevels) }),
      anomalyTypes,
      counts,
      tolerated,
      anomalies,
      explainSteps: Math.round(explainStepsMax(committed) - explainBudget.left),
      not: listNames(weakestViolated),
      alsoNot: listNames(violated.filter((level) => !weakestViolated.includes(level))),
      strongest: listNames(strongest),
      undecided: listNames(listDecided("unknown")),
      certificate: certificateOf(history, committed, strongest, decisions),
    },
  };
};

/**
 * The levels that single reads refute. Their decisions name no transactions, because the findings
 * already have them.
 */
const knownViolations = ({ findings, missedOwnWrites }: Observed): ReadonlyMap<Level, Decision> => {
  const known = new Map<Level, Decision>();
  const violate = (name: string): void => {
    for (const level of levelOf(name)) known.set(level, { kind: "violated", txns: [] });
  };

  if (missedOwnWrites.types.length > 0) violate("read-committed");
  for (const type of findings.types) {
    if (FORBIDDEN_FROM[type] !== undefined) violate(FORBIDDEN_FROM[type]);
  }
  return known;
};

/**
 * Committed transactions that contradict a level. Without any one of them, the others would not.
 */
interface Contradiction {
  readonly part: Committed;
  /** The weakest level that they contradict, or one of several. */
  readonly level: Level;
  /** If reads have several possible writers: a part that shows the contradiction for one choice. */
  readonly likeliest?: Committed;
}

/**
 * Whether these transactions contradict the level. One attempt may use a quarter of the budget;
 * if that is too little, the answer is false.
 */
const violates = (part: Committed, level: Level, budget: RemainingSteps): boolean =>
  budget.left > 0 && decide(part, level, budget.left / 4, budget).kind === "violated";

/** Shrinks `txns` until no transaction can be left out, or until the budget is used up. */
const minimizePart = (
  whole: Committed,
  txns: readonly number[],
  level: Level,
  budget: RemainingSteps,
): Committed =>
  restrict(
    whole,
    minimalTransactions(whole, txns, (some) => violates(some, level, budget), budget),
  );

/**
 * One contradiction for each of the weakest violated levels, then further disjoint ones for the
 * violated expectations.
 */
const findContradictions = (
  { committed, findings }: Observed,
  {
    decisions,
    weakest,
    broken,
  }: {
    decisions: ReadonlyMap<Level, Decision>;
    weakest: readonly Level[];
    broken: readonly Level[];
  },
  budget: RemainingSteps,
): readonly Contradiction[] => {
  const found: Contradiction[] = [];

  // Half of the budget is kept for describing the contradictions.
  const reserve = budget.left / 2;

  // Minimizes a violation, and records it under the weakest level that the result contradicts.
  const addContradiction = (
    whole: Committed,
    { txns, likeliest }: Extract<Decision, { kind: "violated" }>,
    level: Level,
  ): void => {
    // A proof that goes through many possible writers is too expensive to repeat.
    if (whole.alternatives !== null && txns.length > WRITERS_MAX) {
      found.push({ part: restrict(whole, txns), level, likeliest });
      return;
    }

    const part = minimizePart(whole, txns, level, budget);
    const weaker = listLevels(whole.readStep !== null).find(
      (one) => implies(level, one) && violates(part, one, budget),
    );
    if (weaker === undefined && whole.alternatives === null && budget.left > reserve) {
      throw new Error(`${level.name} was refuted without a proof`);
    }
    found.push({ part, level: weaker ?? level });
  };

  for (const level of weakest) {
    const decision = decisions.get(level)!;
    // A violation without transactions was proven by single reads, and is explained elsewhere.
    if (decision.kind !== "violated" || decision.txns.length === 0) continue;

    // A contradiction that was already found may refute this level too. One that was too large to
    // minimize is not searched again: it counts only if this level implies its own.
    const isShown = ({ part, level: other }: Contradiction): boolean =>
      part.alternatives !== null && part.txns > WRITERS_MAX
        ? implies(level, other)
        : violates(part, level, budget);
    if (budget.left > 0 && !found.some(isShown)) addContradiction(committed, decision, level);
  }

  // Look for more contradictions among the transactions that no explanation has used yet.
  const explained = new Set(
    PROVED_BY_READS.flatMap((type) => findings.samples.get(type) ?? []).flatMap(txnsOf),
  );
  for (const level of broken) {
    while (found.length < CONTRADICTIONS_MAX && budget.left - countPassSteps(committed) > reserve) {
      for (const { part } of found) for (const txn of part.id) explained.add(txn);
      const others = [...committed.id.keys()].filter((txn) => !explained.has(committed.id[txn]!));
      const rest = restrict(committed, others);

      // If the remaining transactions have a serial order, searching them only wastes the budget.
      if (rest.alternatives !== null && findsSerialOrder(rest)) break;

      const decision = decide(rest, level, budget.left - reserve, budget);
      if (decision.kind !== "violated") break;
      addContradiction(rest, decision, level);
    }
  }
  return found;
};

/** Anomalies that are visible both in single reads and between committed transactions. */
const PROVED_BY_READS = ["lost-update", "internal"];
/** Further contradictions would only repeat the same defect. */
const CONTRADICTIONS_MAX = 10;
/**
 * If reads have several possible writers, a proof with more transactions than this is too expensive
 * to minimize.
 */
const WRITERS_MAX = 40;

const describeContradiction = (
  { history, observed }: { readonly history: TxnHistory; readonly observed: Observed },
  { part: whole, level, likeliest: given }: Contradiction,
  budget: RemainingSteps,
): Candidate => {
  const part = level === REPEATABLE_READ ? withoutMissedRows(whole) : whole;
  // Of several choices of writers, the likeliest is explained.
  const likeliest = given ?? { ...part, alternatives: null };
  const core =
    part.alternatives === null
      ? part
      : minimizePart(likeliest, [...likeliest.id.keys()], level, budget);

  // A derivation tries both orders of all versions, which only a minimal part can afford.
  const derivation = budget.left > 0 || core.txns <= WRITERS_MAX ? derive(core, level) : null;
  const txns = [
    ...part.id,
    ...findWitnesses(history, { core, derivation }, observed.decidingReaders),
  ];
  const explained = explainContradiction(history, { txns, core, derivation, level: level.name });

  const because = `a read has several possible writers, and each choice leads to a contradiction. With the likeliest, ${explained.because}`;
  const anomaly = part.alternatives === null ? explained : { ...explained, because };
  return { type: anomaly.type, txns, explain: () => anomaly };
};

/**
 * The order of commits that proves the strongest level. It is replayed as a check of the search.
 */
const certificateOf = (
  history: TxnHistory,
  committed: Committed,
  strongest: readonly Level[],
  decisions: ReadonlyMap<Level, Decision>,
): Certificate | null => {
  const level = strongest.at(-1);
  const decision = level === undefined ? undefined : decisions.get(level);
  if (level === undefined || decision?.kind !== "holds") return null;

  const replayed =
    decision.replayed === level || replay(decision.chosen ?? committed, level, decision.events);
  if (replayed === false) {
    throw new Error(`the order found for ${level.name} does not explain the history`);
  }

  // Transaction t has the events 2t, its beginning, and 2t + 1, its commit. So the commits are the
  // odd events, and `event >> 1` is the transaction of an event.
  const transactions = committed.txns;
  const commits =
    transactions > COMMITS_SHOWN_MAX
      ? null
      : [...decision.events].filter((event) => (event & 1) === 1);
  return {
    level: level.name,
    replayed: replayed === true,
    transactions,
    commits: commits?.map((event) => eventOf(history, committed.id[event >> 1]!)) ?? null,
  };
};

/** Longer orders would only make the verdict large. */
const COMMITS_SHOWN_MAX = 1000;
