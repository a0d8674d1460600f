/**
 * Decides which levels a history has. Each level has its own procedure, unless the result for
 * another level implies it.
 */

import type { RemainingSteps } from "../base/minimize.js";
import { chooseByOrder, countPassSteps, searchChoices } from "./choices.js";
import { findCommitOrder } from "./commit-order.js";
import { type Committed, restrict, withoutMissedRows } from "./committed.js";
import type { Decision } from "./decision.js";
import { findDifferingReads } from "./differing-reads.js";
import {
  type CommitRule,
  implies,
  type Level,
  READ_COMMITTED,
  REPEATABLE_READ,
  type VisibilityRule,
} from "./levels.js";
import { listOrder } from "./list-order.js";
import { replay } from "./replay.js";
import { createSerialSearch } from "./serial-search.js";
import { findVisibilityOrder } from "./visibility.js";

/**
 * Decides one level, with a search of at most `workMax` steps. All steps are also subtracted from
 * `budget`, which does not limit them.
 */
export const decide = (
  committed: Committed,
  level: Level,
  workMax: number,
  budget: RemainingSteps = { left: 0 },
): Decision => {
  if (level === REPEATABLE_READ) {
    const weak = decide(committed, READ_COMMITTED, workMax, budget);
    if (weak.kind !== "holds") return weak;
    const items = withoutMissedRows(committed);
    const found = decide(items, { ...level, name: "serializable" }, workMax, budget);
    return found.kind === "holds" ? { chosen: items, ...found } : found;
  }

  if (committed.alternatives !== null) {
    return searchChoices(committed, level, { stepsMax: workMax }, (chosen, left) =>
      decide(chosen, level, left, budget),
    );
  }

  budget.left -= countPassSteps(committed);
  const { rule, order } = level;
  if (isCommitRule(rule)) {
    // Correct databases need no search.
    const txns = rule === "serializable" && committed.cumulative ? listOrder(committed) : null;
    const events = txns === null ? null : serialEvents(txns);
    if (events !== null && replay(committed, level, events) === true) {
      return { kind: "holds", events, replayed: level };
    }

    const found = findCommitOrder(committed, rule, order, workMax);
    budget.left -= found.work;
    if (found.kind === "order") return { kind: "holds", events: found.events };
    return found.kind === "contradiction" ? violated(found.txns) : { kind: "unknown" };
  }

  const found = findVisibilityOrder(committed, rule, order, workMax);
  if (found.kind === "order") return { kind: "holds", events: serialEvents(found.txns) };
  return found.kind === "contradiction" ? violated(found.txns) : { kind: "unknown" };
};

/** A step of the serial search takes about as long as this many steps of `decide`. */
const SERIAL_STEP_COST = 25;

/**
 * Like `decide`, but uses a second search for strict serializability of registers. `decide` is slow
 * if reads have many possible writers, and the serial search is slow if many transactions overlap.
 * So the two searches take turns with growing budgets, up to `stepsMax` for each, and the first
 * proof wins.
 */
function decideInTurns(committed: Committed, level: Level, stepsMax: number): Decision {
  if (level.name !== "strict-serializable" || committed.cumulative) {
    return decide(committed, level, stepsMax);
  }
  const decideChosen = (chosen: Committed, left: number) => decide(chosen, level, left);
  let steps = Math.min(countPassSteps(committed), stepsMax);

  // The budget of one pass suffices for `decide` only if it has no writers to choose.
  if (committed.alternatives === null) {
    const decision = decideChosen(committed, steps);
    if (decision.kind !== "unknown") return decision;
  }

  const differing = findDifferingReads(committed);
  if (differing !== null) return violated(differing);

  const { search, byStart } = createSerialSearch(committed);
  for (; ; steps = Math.min(2 * steps, stepsMax)) {
    const answer = search.run(steps / SERIAL_STEP_COST);
    const order = search.order.map((position) => byStart[position]!);
    const chosen = chooseByOrder(committed, order);
    if (answer === "valid") {
      // The transactions of unknown outcome that no read needs come last.
      const all = Int32Array.from(new Set([...order, ...byStart]));
      return { kind: "holds", events: serialEvents(all), chosen };
    }

    // The search of choices begins where the serial search is stuck, because a violation would be
    // there. It runs even if the serial search has found a violation, because its proofs are
    // shorter.
    const settled = order.length;
    const decision =
      committed.alternatives === null
        ? decideChosen(committed, steps)
        : searchChoices(committed, level, { stepsMax: steps, settled }, decideChosen);
    if (decision.kind !== "unknown") return decision;
    if (answer === "invalid" && steps >= Math.min(SHORT_PROOF_STEPS, stepsMax)) {
      const likeliest = findViolatedPart(chosen, settled, (part) => decideChosen(part, steps));
      return { kind: "violated", txns: [...committed.id.keys()], likeliest };
    }
    if (steps >= stepsMax) return decision;
  }
}

/** Whether one turn of the serial search finds an order of register transactions. */
export const findsSerialOrder = (committed: Committed): boolean =>
  createSerialSearch(committed).search.run(countPassSteps(committed) / SERIAL_STEP_COST) ===
  "valid";

/** A short proof of a known violation is worth this many steps: a fraction of a second. */
const SHORT_PROOF_STEPS = 1e7;

/**
 * Finds a part around the transaction `middle` that violates a level, by doubling its width.
 * Returns the whole history if no smaller part is found.
 */
function findViolatedPart(
  whole: Committed,
  middle: number,
  decidePart: (part: Committed) => Decision,
): Committed {
  const all = [...whole.id.keys()];
  for (let width = 1; width < whole.txns; width *= 2) {
    const part = restrict(whole, all.slice(Math.max(0, middle - width), middle + width));
    if (decidePart(part).kind === "violated") return part;
  }
  return whole;
}

/** The events of a serial order: each transaction t begins (2t) and commits at once (2t + 1). */
const serialEvents = (txns: Int32Array): Int32Array => {
  const events = new Int32Array(2 * txns.length);
  for (let i = 0; i < txns.length; i++) {
    events[2 * i] = 2 * txns[i]!;
    events[2 * i + 1] = 2 * txns[i]! + 1;
  }
  return events;
};

const violated = (txns: readonly number[]): Decision => ({
  kind: "violated",
  txns: [...new Set(txns)].sort((a, b) => a - b),
});

const isCommitRule = (rule: VisibilityRule | CommitRule): rule is CommitRule =>
  rule === "serializable" ||
  rule === "snapshot" ||
  rule === "prefix" ||
  rule === "parallel-snapshot";

export interface Questions {
  /** The levels to decide, the weakest first. */
  readonly levels: readonly Level[];
  /** Decisions that were made before. */
  readonly known: ReadonlyMap<Level, Decision>;
  readonly stepsMax: (level: Level) => number;
  /** Whether the decision of a level says something about an expected level. */
  readonly isNeeded: (level: Level) => boolean;
  /** How many searches for an order of commits the levels that are not needed may take together. */
  readonly passesMax: number;
  /**
   * Once these levels are decided, a long history is checked only for the levels below causal,
   * which are cheap unless writers have to be chosen. Default: all levels.
   */
  readonly wanted?: readonly Level[];
}

/**
 * Decides all levels with as few searches as possible: a stronger level that holds, or a weaker one
 * that is violated, decides others.
 */
export const decideAll = (
  committed: Committed,
  { levels, known, stepsMax, isNeeded, passesMax, wanted = levels }: Questions,
): ReadonlyMap<Level, Decision> => {
  const found = new Map<Level, Decision>();
  const isOpen = (level: Level): boolean => (found.get(level)?.kind ?? "unknown") === "unknown";
  const settle = (level: Level, decision: Decision): void => {
    found.set(level, decision);
    for (const other of levels.filter(isOpen)) {
      const isImplied =
        decision.kind === "holds"
          ? implies(level, other)
          : decision.kind === "violated" && implies(other, level);
      if (isImplied) found.set(other, decision);
    }
  };

  /**
   * The few transactions that violate one level often violate others, whose search in the whole
   * history is harder.
   */
  const refuteWith = (txns: readonly number[]): void => {
    const part = restrict(committed, txns);
    for (const level of levels) {
      if (isOpen(level) && decide(part, level, stepsMax(level)).kind === "violated") {
        settle(level, violated(txns));
      }
    }
  };

  for (const [level, decision] of known) settle(level, decision);

  // The search starts with the strongest level, because databases usually keep their promises.
  const isLong = committed.txns > PART_MAX;
  const findNext = () => nextOf(levels.filter((level) => !found.has(level)));
  let passes = 0;
  for (let next = levels.at(-1); next !== undefined; next = findNext()) {
    if (found.has(next)) continue;

    // An expensive level stays unknown if the wanted levels of a long history are decided, or if
    // the level is not needed and the extra passes are used up.
    const isAnswered = isLong && !wanted.some(isOpen);
    let isSkipped: boolean;
    if (isCommitRule(next.rule)) {
      const isExtraPass = !isAnswered && !isNeeded(next);
      if (isExtraPass) passes++;
      isSkipped = isAnswered || (isExtraPass && passes > passesMax);
    } else {
      isSkipped = isAnswered && (next.rule === "causal" || committed.alternatives !== null);
    }

    const decision: Decision = isSkipped
      ? { kind: "unknown" }
      : decideInTurns(committed, next, stepsMax(next));
    settle(next, decision);
    if (decision.kind === "violated" && isLong && decision.txns.length <= PART_MAX) {
      refuteWith(decision.txns);
    }
  }
  return found;
};

/** Up to this many transactions, every search is fast. */
const PART_MAX = 200;

/**
 * Ranks a level from 0 (easy) to 3 (hard). Easier levels are decided first, because they often
 * decide the harder ones. A level without a given order is hard, because nothing guides its search.
 */
const difficulty = ({ rule, order }: Level): number => {
  const isEasy = !isCommitRule(rule) && (rule !== "causal" || order !== null);
  if (isEasy) return 0;

  const forMissingOrder = order === null ? 2 : 0;
  const forRule = rule === "prefix" || rule === "parallel-snapshot" ? 1 : 0;
  return forMissingOrder + forRule;
};

/** Of the easiest levels, the one that decides most others in the worst case. */
const nextOf = (open: readonly Level[]): Level | undefined => {
  const countDecided = (level: Level): number => {
    const weaker = open.filter((other) => implies(level, other)).length;
    const stronger = open.filter((other) => implies(other, level)).length;
    return Math.min(weaker, stronger);
  };
  return open.toSorted(
    (a, b) => difficulty(a) - difficulty(b) || countDecided(b) - countDecided(a),
  )[0];
};
