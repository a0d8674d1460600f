/**
 * Completes the proof of a violated session guarantee or causal model. Its check names a read and
 * the write that it missed, but not the operations by which the read had to see that write.
 */

import { countBelow } from "../base/lists.js";
import { minimize } from "../base/minimize.js";
import { pickRows } from "../history/int-columns.js";
import type { Operation } from "../history/operation.js";
import type { RuleFinding } from "./finding.js";
import { IS_WRITE, type Sessions } from "./sessions.js";

/** The checks of the search get this many operations in all, which takes a few seconds. */
const CHECKED_MAX = 2e6;
/** The links are first sought this many events around the named operations, and then further. */
const MARGINS = [1e4, 1e5];

/**
 * Returns the `named` operations and as few others as `check` needs to find their violation.
 * Returns null if the search takes too long.
 */
export function completeProof(
  sessions: Sessions,
  named: readonly Operation[],
  check: (part: Sessions) => RuleFinding,
): readonly Operation[] | null {
  const invocations = new Set(named.map(({ invoked }) => invoked));
  const isNamed = ({ invoked }: Operation): boolean => invocations.has(invoked);
  const invokedAt = (node: number): number => sessions.invoked[node]!;

  const nodes = sessions.invoked.map((_, node) => node);
  const sortByTime = (some: Int32Array): number[] =>
    Array.from(some).sort((a, b) => invokedAt(a) - invokedAt(b));
  const fixed = sortByTime(nodes.filter((node) => invocations.has(invokedAt(node))));

  // The links of a chain are close in time, so in this order large pieces can go at once.
  const listOthers = (margin: number): readonly number[] => {
    const from = named.reduce((first, { invoked }) => Math.min(first, invoked), Infinity) - margin;
    const to = named.reduce((last, { invoked }) => Math.max(last, invoked), 0) + margin;
    const isNear = (event: number): boolean =>
      from <= event && event <= to && !invocations.has(event);
    return sortByTime(nodes.filter((node) => isNear(invokedAt(node))));
  };

  const budget = { left: CHECKED_MAX };
  const keepIfViolated = (rest: readonly number[]): readonly number[] | null => {
    budget.left -= fixed.length + rest.length;
    const found = check(restrictSessions(sessions, [...fixed, ...rest]));
    return found.kind === "broken" && found.ops.every(isNamed) ? rest : null;
  };
  const findCandidates = (): readonly number[] => {
    for (const margin of MARGINS) {
      const near = listOthers(margin);
      // The first steps of the search get as far as a check of most of the history would.
      if (2 * near.length > nodes.length) break;
      if (keepIfViolated(near) !== null) return near;
    }
    return listOthers(Number.MAX_SAFE_INTEGER);
  };
  const links = keepIfViolated([]) ?? minimize(findCandidates(), keepIfViolated, budget);
  if (budget.left <= 0) return null;

  const { invoked, operation } = restrictSessions(sessions, [...fixed, ...links]);
  const proof = new Map(Array.from(invoked, (event, node) => [event, operation(node)]));
  return [...proof.values()].sort((a, b) => a.invoked - b.invoked);
}

/** Keeps only these nodes, and the writes that they have read. */
function restrictSessions(sessions: Sessions, chosen: readonly number[]): Sessions {
  const sources = chosen.map((node) => sessions.writer[node]!).filter((writer) => writer >= 0);
  const kept = new Int32Array(chosen.concat(sources))
    .sort()
    .filter((node, i, sorted) => i === 0 || node !== sorted[i - 1]);
  const select = (column: Int32Array): Int32Array => pickRows(column, kept);
  const renumber = (node: number): number => (node < 0 ? node : countBelow(kept, node));

  const writer = select(sessions.writer).map(renumber);
  const writes = writer.filter((source) => source === IS_WRITE).length;
  return {
    ...sessions,
    start: sessions.start.map(renumber),
    session: select(sessions.session),
    key: select(sessions.key),
    writer,
    invoked: select(sessions.invoked),
    operation: (node) => sessions.operation(kept[node]!),
    reads: kept.length - writes,
    writes,
  };
}
