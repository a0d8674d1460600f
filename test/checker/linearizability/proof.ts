/** Verifies counterexamples by brute force. */

import { endOf, type Operation } from "../../../checker/history/operation.js";
import type { Counterexample } from "../../../checker/linearizability/details.js";
import { INCONSISTENT, type Model } from "../../../checker/model/model.js";

interface Row {
  readonly op: Operation;
  readonly end: number;
}

/**
 * Whether some order of the operations is legal from this state. Those without an end may be left
 * out.
 */
function isLegal(model: Model<unknown>, all: readonly Row[], first: unknown): boolean {
  const tried = new Set<string>();
  const extend = (rows: readonly Row[], state: unknown): boolean => {
    if (rows.every(({ end }) => end === Number.POSITIVE_INFINITY)) return true;
    const name = `${rows.map(({ op }) => op.invoked).join(" ")} ${JSON.stringify(state)}`;
    if (tried.has(name)) return false;
    tried.add(name);
    return rows.some(({ op }) => {
      if (rows.some((other) => other.end < op.invoked)) return false;
      const after = model.step(state, op);
      return (
        after !== INCONSISTENT &&
        extend(
          rows.filter((other) => other.op !== op),
          after,
        )
      );
    });
  };
  return extend(all, first);
}

/**
 * The states that legal orders can reach by a moment, with the operations left in each. Not all if
 * there are many.
 */
function endsOf(
  model: Model<unknown>,
  all: readonly Row[],
  moment: number,
): { state: unknown; left: ReadonlySet<number> }[] {
  const tried = new Set<string>();
  const found: { state: unknown; left: ReadonlySet<number> }[] = [];
  const open: { rows: readonly Row[]; state: unknown }[] = [{ rows: all, state: model.init }];
  for (let one = open.pop(); one !== undefined && tried.size < 5000; one = open.pop()) {
    const { rows, state } = one;
    const name = `${rows.map(({ op }) => op.invoked).join(" ")} ${JSON.stringify(state)}`;
    if (tried.has(name)) continue;
    tried.add(name);
    if (rows.every(({ end }) => end > moment)) {
      found.push({ state, left: new Set(rows.map(({ op }) => op.invoked)) });
    }
    for (const { op } of rows) {
      if (rows.some((other) => other.end < op.invoked)) continue;
      const after = model.step(state, op);
      if (after !== INCONSISTENT) {
        open.push({ rows: rows.filter((other) => other.op !== op), state: after });
      }
    }
  }
  return found;
}

/** Dead ends must use shown operations. */
function findDeadEndProblems(found: Counterexample): string[] {
  const { deadEnds, pattern } = found;
  if (pattern === "no order" && deadEnds === undefined) return ["it has no explanation"];
  const problems: string[] = [];
  for (const { order, steps } of deadEnds ?? []) {
    const named = [...order, ...steps.map(({ operation }) => operation)];
    if (
      named.some(
        (index) =>
          !found.operations.some((op) => op.invoked === index) && !found.beside?.includes(index),
      )
    ) {
      problems.push("a dead end names an operation that is not shown");
    }
  }
  return problems;
}

/** Returns an empty list if the counterexample is a proof. */
export function findProofProblems(
  model: Model<unknown>,
  all: readonly Operation[],
  found: Counterexample,
): string[] {
  const until = found.until ?? Number.POSITIVE_INFINITY;
  const kept = found.only === undefined ? null : new Set(found.only);
  const rowOf = (op: Operation): Row[] => {
    const left = kept === null ? op : (model.restrict?.(op, kept) ?? null);
    if (left === null) return [];
    return [{ op: left, end: endOf(op) > until ? Number.POSITIVE_INFINITY : endOf(op) }];
  };
  const listed = all.filter((op) => found.operations.some(({ invoked }) => invoked === op.invoked));
  const shown = listed.filter((op) => found.causes?.includes(op.invoked) !== true).flatMap(rowOf);
  // Operations that are not shown, and may take effect in between.
  const beside = all
    .filter((op) => found.beside?.includes(op.invoked) === true)
    .flatMap(rowOf)
    .map(({ op }): Row => ({ op, end: Number.POSITIVE_INFINITY }));
  const problems: string[] = [];
  if (listed.length !== found.operations.length) {
    problems.push("some operations are not in the history");
  }
  problems.push(...findDeadEndProblems(found));
  const alone = listed.filter((op) => op.type !== "fail").map((op) => ({ op, end: endOf(op) }));
  if (isLegal(model, alone, model.init)) problems.push("it is legal by itself");
  const isAccess = ({ f }: { f: string }): boolean => f === "read" || f === "write" || f === "cas";
  if (["register", "cas-register", "kv"].includes(model.name) && found.operations.every(isAccess)) {
    if (isLegal(model, shown, model.init)) problems.push("it is legal");
    return problems;
  }
  const starts: readonly {
    readonly state: unknown;
    readonly done: readonly number[];
    readonly holds?: string;
  }[] = found.context?.starts ?? [{ state: model.init, done: [] }];
  const legalWithout = (gone: Operation | null): boolean =>
    starts.some(({ state, done, holds }) =>
      isLegal(
        model,
        [...shown, ...beside].filter(({ op }) => op !== gone && !done.includes(op.invoked)),
        // Null stands for a string that no get returned.
        holds?.includes("no get returned") === true ? "\u0000" : state,
      ),
    );
  if (legalWithout(null)) problems.push("it is legal");
  const context = found.context;
  if (context?.starts !== undefined) {
    const relevant = all.filter(
      (op) => op.type === "ok" || (op.type === "info" && model.effect(op) !== "read"),
    );
    const before = relevant.filter((op) => op.invoked <= context.at).flatMap(rowOf);
    for (const { state, left } of endsOf(model, before, context.at)) {
      const rest = [...shown, ...beside].filter(
        ({ op }) => op.invoked > context.at || left.has(op.invoked),
      );
      if (isLegal(model, rest, state)) {
        problems.push(`it is legal from ${JSON.stringify(state)} after ${context.at}`);
      }
    }
  }
  // Two gets that contradict each other. Each is also illegal alone, because no put or append is
  // shown.
  if (model.name === "kv" && found.deadEnds === undefined) return problems;
  for (const { op } of shown) {
    if (model.effect(op) === "read" && !legalWithout(op)) {
      problems.push(`${op.f} at ${op.invoked} is not needed`);
    }
  }
  return problems;
}
