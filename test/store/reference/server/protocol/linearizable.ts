/**
 * A simple and slow linearizability check for registers with compare-and-set, as a reference for
 * the tests of this folder (Wing and Gong 1993, with memoized states).
 */

import { type HistoryEvent, type Operation, pairEvents } from "../../../../../checker/index.js";

export interface RegisterOp {
  readonly f: "read" | "write" | "cas";
  readonly key: string;
  /** The value that was read or written, or the new value of a cas. null: never written. */
  readonly value: number | null;
  /** The expected value of a cas. */
  readonly from?: number | null;
  /**
   * mismatch: a cas found another value than `from`. info: the outcome is unknown. Failed
   * operations are omitted.
   */
  readonly type: "ok" | "mismatch" | "info";
  readonly invokedMs: number;
  /** Infinity if unknown. */
  readonly completedMs: number;
}

/** The operations of a history that happened or may have happened. Times are indices of events. */
export function registerOps(events: readonly HistoryEvent[]): readonly RegisterOp[] {
  return pairEvents(events).operations.flatMap((op) => {
    const { f, key, type, error, invoked, completed } = op;
    if (key === null || !(f === "read" || f === "write" || f === "cas")) return [];
    if (type === "fail" && error !== "mismatch") return [];
    const times = { key, invokedMs: invoked, completedMs: completed ?? Number.POSITIVE_INFINITY };
    return [{ f, ...valuesOf(op), ...times, type: type === "fail" ? "mismatch" : type }];
  });
}

function valuesOf({ f, value, result }: Operation): Pick<RegisterOp, "value" | "from"> {
  if (f === "read") return { value: result as number | null };
  if (f === "write") return { value: value as number };
  const [from, to] = value as [number, number];
  return { from, value: to };
}

export function isLinearizable(operations: readonly RegisterOp[]): boolean {
  const keys = new Set(operations.map(({ key }) => key));
  return [...keys].every((key) => isRegister(operations.filter((op) => op.key === key)));
}

function isRegister(all: readonly RegisterOp[]): boolean {
  // Reads without a result have no effect.
  const ops = all
    .filter(({ f, type }) => f !== "read" || type === "ok")
    .map((op) => (op.type === "info" ? { ...op, completedMs: Number.POSITIVE_INFINITY } : op))
    .sort((a, b) => a.invokedMs - b.invokedMs);
  const tried = new Set<string>();
  const search = (done: bigint, value: number | null): boolean => {
    const state = `${done} ${value}`;
    if (tried.has(state)) return false;
    tried.add(state);
    let firstEndMs = Number.POSITIVE_INFINITY;
    ops.forEach((op, i) => {
      if ((done & (1n << BigInt(i))) === 0n) firstEndMs = Math.min(firstEndMs, op.completedMs);
    });
    // The remaining operations have unknown outcomes, so they may never have happened.
    if (firstEndMs === Number.POSITIVE_INFINITY) return true;
    for (const [i, op] of ops.entries()) {
      if (op.invokedMs > firstEndMs) break;
      if ((done & (1n << BigInt(i))) !== 0n) continue;
      const next = apply(op, value);
      if (next !== undefined && search(done | (1n << BigInt(i)), next)) return true;
    }
    return false;
  };
  return search(0n, null);
}

/** The next value of the register; undefined if the operation cannot have this result now. */
function apply(op: RegisterOp, value: number | null): number | null | undefined {
  if (op.f === "write") return op.value;
  if (op.f === "read") return op.value === value ? value : undefined;
  if (op.type === "mismatch") return op.from === value ? undefined : value;
  return op.from === value ? op.value : undefined;
}
