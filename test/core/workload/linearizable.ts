/**
 * Checks by brute force whether the history of one register is linearizable. For short histories
 * only. Shares no code with the checker.
 */

import type { Json, OpEvent } from "../../../checker/history/event.js";

interface Interval {
  readonly f: string;
  readonly argument: Json;
  readonly result: Json;
  readonly definite: boolean;
  readonly from: number;
  readonly to: number;
}

export function isLinearizable(events: readonly OpEvent[]): boolean {
  const ops = intervals(events);
  const tried = new Set<string>();
  const search = (left: readonly Interval[], value: Json): boolean => {
    if (left.every(({ definite }) => !definite)) return true;
    const state = `${left.map(({ from }) => from).join()}|${JSON.stringify(value)}`;
    if (tried.has(state)) return false;
    tried.add(state);
    const deadline = Math.min(...left.map(({ to }) => to));
    return left.some((op) => {
      const after = op.from < deadline ? apply(op, value) : undefined;
      return (
        after !== undefined &&
        search(
          left.filter((other) => other !== op),
          after,
        )
      );
    });
  };
  return search(ops, null);
}

/** Returns the new value, or undefined if the operation is not possible in this state. */
function apply({ f, argument, result }: Interval, value: Json): Json | undefined {
  if (f === "write") return argument;
  if (f === "read") return result === value ? value : undefined;
  const [from, to] = argument as readonly [Json, Json];
  return from === value ? to : undefined;
}

/**
 * Operations of unknown outcome have an open end. Failed operations and reads without a reply are
 * left out.
 */
function intervals(events: readonly OpEvent[]): readonly Interval[] {
  const ops: Interval[] = [];
  for (const { index, process, type, f, value } of events) {
    if (type !== "invoke") continue;
    const end = events.find((other) => other.index > index && other.process === process);
    if (end?.type === "fail" || (f === "read" && end?.type !== "ok")) continue;
    const definite = end?.type === "ok";
    const to = definite ? end.index : Number.POSITIVE_INFINITY;
    ops.push({ f, argument: value, result: end?.value ?? null, definite, from: index, to });
  }
  return ops;
}
