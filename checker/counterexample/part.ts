/**
 * Parts of a history, and the check whether a part is illegal.
 *
 * A part can contain the read of an operation, its write, or both; a cas without its read counts as
 * a write. With each read, the part must contain all writes that may explain the read, while a
 * write needs nothing else. So every order of the history, restricted to the part, is an order of
 * the part. If the part has no order, neither has the history.
 */

import type { RemainingSteps } from "../base/minimize.js";
import { RegisterAutomaton } from "../linearizability/automaton.js";
import type { SearchInput } from "../linearizability/levels.js";
import { NONE, type RegisterHistory } from "../linearizability/register-history.js";
import { Search } from "../linearizability/search.js";

export interface Part {
  /** Positions of operations whose write counts. */
  readonly writes: ReadonlySet<number>;
  /** Positions of operations whose read counts. */
  readonly reads: ReadonlySet<number>;
}

export const positionsOf = ({ writes, reads }: Part): readonly number[] =>
  [...new Set([...writes, ...reads])].sort((a, b) => a - b);

export interface PartQuery {
  readonly part: Part;
  /** Event index at which the part ends. Operations that are open then count as never completed. */
  readonly until: number;
  readonly stepsMax: number;
}

/** The input for a search of the part. Its operations are in the order of `positionsOf`. */
export function createPartInput(history: RegisterHistory, part: Part, until: number): SearchInput {
  const positions = positionsOf(part);
  return {
    automaton: new RegisterAutomaton(
      positions.map((i) => (part.reads.has(i) ? history.from[i]! : NONE)),
      positions.map((i) => (part.writes.has(i) ? history.to[i]! : NONE)),
    ),
    start: positions.map((i) => history.start[i]!),
    end: positions.map((i) =>
      part.reads.has(i) && history.end[i]! > until ? Number.POSITIVE_INFINITY : history.end[i]!,
    ),
  };
}

/** Whether the search proves that the part has no order. */
export function isIllegal(
  history: RegisterHistory,
  question: PartQuery,
  budget: RemainingSteps,
): boolean {
  if (budget.left <= 0) return false;

  const input = createPartInput(history, question.part, question.until);
  const exact = new Search(input);
  const ask = (search: Search): boolean => {
    const answer = search.run(Math.min(question.stepsMax, Math.max(0, budget.left)));
    budget.left -= search.steps + input.end.length;
    return answer === "invalid";
  };

  if (ask(exact)) return true;

  // The exact search ran out of steps, or found an order. A second search can help only in the
  // first case, and only if there are operations of unknown outcome.
  if (exact.answer === "valid") return false;
  const hasUnknownOutcomes = Array.from(input.end).includes(Number.POSITIVE_INFINITY);
  if (!hasUnknownOutcomes) return false;
  return ask(new Search(input, { unlimited: true, levels: exact.levels }));
}
