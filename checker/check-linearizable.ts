/**
 * Checks whether a history is linearizable (Herlihy and Wing, 1990).
 *
 * The object is split into independent parts, usually its keys, and each is decided on its own.
 * Parts with distinct values are decided in one pass, the others by search. The searches take turns
 * with growing budgets, so that a hard key does not hide a violation in another one.
 *
 * Sound: `invalid` is a proof. Complete up to `stepsMax`; beyond it the verdict is `unknown`. The
 * budget counts steps instead of seconds, so the same history gets the same verdict on every
 * machine. Whether the history contains enough operations to be a test is checked in
 * `run/tested.ts`.
 */

import { decideAsTransactions } from "./check-as-transactions.js";
import { createKeyChecks } from "./check-keys.js";
import type { History } from "./history/operation.js";
import { columnsOf, withChanges } from "./history/operation-columns.js";
import type { LinearizabilityDetails } from "./linearizability/details.js";
import { showCounterexample } from "./linearizability/findings.js";
import type { KeyCheck, KeyResult } from "./linearizability/key-check.js";
import {
  countWork,
  createExplainBudget,
  EXPLAINED_MAX,
  mergeResults,
  ROUND_STEPS,
  STEPS_MAX,
} from "./linearizability/merge.js";
import { choose, type ModelChoice } from "./linearizability/split.js";
import { requireResults, requireUseOfResults } from "./linearizability/test-mistakes.js";
import type { CheckResult } from "./verdict.js";

/** The model, and the limits of the search. */
export interface LinearizableOptions extends ModelChoice {
  /** Search steps for each key. Default: 40 million, about twenty seconds. */
  readonly stepsMax?: number;
  /** Whether to look for counterexamples. Default: true. */
  readonly explain?: boolean;
  /**
   * Called as soon as a violation is proven, if the search for its counterexample may take a
   * noticeable time.
   */
  readonly onViolation?: () => void;
  /** Whether to list a legal order of each valid key, in `details.orders`. Default: false. */
  readonly order?: boolean;
}

/**
 * Decides linearizability (Herlihy and Wing 1990, section 2.2). `unknown` if the step budget runs
 * out.
 *
 * @param history paired operations, from `pairEvents` or `readHistory`
 * @param options the model, and the budget of the search in steps
 * @throws ModelError if a user's model throws, changes a state, breaks one of its declarations, or
 * does not get its results
 * @example
 * const { status, because } = checkLinearizable(history, { model: casRegister });
 */
export function checkLinearizable(
  history: History,
  options: LinearizableOptions = {},
): CheckResult<LinearizabilityDetails> {
  const stepsMax = options.stepsMax ?? STEPS_MAX;
  const chosen = choose(history, options);
  if (chosen.kind === "none") {
    // No model fits the history, which can be due to an ambiguous scan. Scans change nothing, so a
    // violation without them stands whatever they mean. All scans are dropped, because the others
    // may be misread too.
    const isKvWithScans =
      chosen.name === "kv" &&
      typeof options.model !== "object" &&
      columnsOf(history).names.includes("scan");
    if (isKvWithScans) {
      const withoutScans = withChanges(history, ({ f }) => (f === "scan" ? null : {}));
      const verdict = checkLinearizable(withoutScans, { ...options, model: "kv" });
      if (verdict.status === "invalid") return verdict;
    }
    return mergeResults({ model: chosen.name, results: [], stepsMax, problem: chosen.because });
  }

  const { model } = chosen;
  const conclude = (results: readonly KeyResult[]): CheckResult<LinearizabilityDetails> => {
    const verdict = mergeResults({ model: model.name, results, stepsMax, problem: null });
    if (verdict.status !== "invalid") return verdict;

    const shown = verdict.details.counterexamples.filter(({ operations }) => operations.length > 0);
    return { ...verdict, findings: shown.map((example) => showCounterexample(example, history)) };
  };

  const avoidsSearch = columnsOf(history).count > SHORT_HISTORY && options.order !== true;
  const decided = avoidsSearch ? decideAsTransactions(model, history, stepsMax) : null;
  if (decided !== null) {
    return conclude([options.explain === false ? { ...decided, counterexample: null } : decided]);
  }

  const search = (one: typeof model) =>
    searchKeys(createKeyChecks(one, history, options.initial), stepsMax);
  const { checks, abandoned } = search(model);

  // Before the database is accused, rule out that the user's model is at fault.
  if (hasViolation(checks)) {
    requireUseOfResults(model, history);
    requireResults(model, history, (other) => hasViolation(search(other).checks));
  }

  const explainedMax = options.explain === false ? 0 : EXPLAINED_MAX;
  const explained = new Set(
    checks.filter(({ answer }) => answer === "invalid").slice(0, explainedMax),
  );
  const budget = createExplainBudget(checks);
  if (explained.size > 0 && countWork(checks) > NOTICEABLE_STEPS) options.onViolation?.();

  const results = checks.map((check) => ({
    ...check.result,
    ...(options.order === true && check.answer === "valid" && { order: check.findOrder(stepsMax) }),
    counterexample: explained.has(check) && budget.left > 0 ? check.explain(budget, history) : null,
  }));
  return conclude([...results, ...abandoned]);
}

const hasViolation = (checks: readonly KeyCheck[]): boolean =>
  checks.some(({ answer }) => answer === "invalid");

/** Up to so many operations the search is quick, and it explains a violation in the model's terms. */
const SHORT_HISTORY = 10_000;
/**
 * If the verdict took fewer steps than this, its counterexample follows without a visible delay.
 */
const NOTICEABLE_STEPS = 100_000;
/** The steps that all keys share while they take turns. They take about a second. */
const SHARED_STEPS = 2_000_000;
/** Each round of a key's search has this many times the budget of the round before. */
const ROUND_GROWTH = 10;

/**
 * Lets all keys take turns, and then searches the keys that are still open one at a time, until one
 * is invalid. A search may hold a gigabyte, so a check that exceeds its budget is removed from
 * `checks`, and only its result is kept, in `abandoned`.
 */
function searchKeys(
  checks: KeyCheck[],
  stepsMax: number,
): { checks: KeyCheck[]; abandoned: KeyResult[] } {
  searchInTurn(checks, Math.min(SHARED_STEPS, stepsMax));

  const abandoned: KeyResult[] = [];
  let isInvalid = hasViolation(checks);
  for (let i = 0; i < checks.length && !isInvalid; i++) {
    const check = checks[i]!;
    if (!check.isOpen) continue;

    for (let round = ROUND_STEPS; check.isOpen && check.steps < stepsMax; round *= ROUND_GROWTH) {
      check.search(Math.min(round, stepsMax - check.steps));
    }

    isInvalid = check.answer === "invalid";
    if (check.answer !== "unknown") continue;
    abandoned.push(check.result);
    checks.splice(i--, 1);
  }
  return { checks, abandoned };
}

/** Searches all keys with one shared step budget. */
function searchInTurn(checks: readonly KeyCheck[], stepsMax: number): void {
  let spent = 0;
  let open = checks.filter(({ isOpen }) => isOpen);
  for (let round = ROUND_STEPS; open.length > 0 && spent < stepsMax; round *= ROUND_GROWTH) {
    for (const check of open) {
      if (spent >= stepsMax) break;
      const before = check.steps;
      check.search(Math.min(round, stepsMax - spent));
      spent += check.steps - before;
    }
    // One invalid key makes the history invalid. The other keys had the same budget so far; hard
    // ones stay unknown.
    if (hasViolation(checks)) break;
    open = open.filter(({ isOpen }) => isOpen);
  }
}
