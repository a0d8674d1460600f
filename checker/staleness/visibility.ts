/** Measures t-visibility: the share of fresh reads by the time since the last completed write to the key. */

import type { History } from "../history/operation.js";
import { columnsOf, NO_KEY, rowsByCompletion } from "../history/operation-columns.js";
import { computeReadBounds, FRESH, UNWRITTEN } from "./per-read.js";
import { registersOf } from "../history/registers.js";
import { wilsonInterval } from "./wilson.js";

interface VisibilityBin {
  /** Range of times between the completion of the latest write to the key and the read's invocation, in ms. */
  readonly fromMs: number;
  /** null: open-ended. */
  readonly toMs: number | null;
  readonly reads: number;
  readonly fresh: number;
  readonly share: number;
  /** 95 % Wilson interval. */
  readonly interval: readonly [number, number];
}

export interface Visibility {
  /** Sorted by time, without empty bins. */
  readonly bins: readonly VisibilityBin[];
  readonly reads: number;
  /** Lower end of the first bin from which on at least the share `target` of reads is fresh; null if there is none. */
  readonly freshAfterMs: number | null;
  readonly target: number;
}

/** 0.1, 0.2, 0.5, 1, ... ms up to more than an hour. */
const EDGES_MS = [1e-1, 1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6].flatMap((ms) => [ms, 2 * ms, 5 * ms]);

/**
 * Measures the curve that Bailis et al. (VLDB 2012) predict. A read counts as fresh unless it is proven stale (see
 * `checkStaleness`), so the shares are upper bounds. Leaves out reads before the first completed write of their key, reads
 * of phantom values, and keys changed by operations other than read, write and cas.
 */
export const measureVisibility = (history: History, target = 0.999): Visibility => {
  const counts = Array.from({ length: EDGES_MS.length + 1 }, () => ({ reads: 0, fresh: 0 }));
  const columns = columnsOf(history);
  const { count, key, keys, invoked, completed, invokedTime, completedTime } = columns;
  const kinds = kindsOf(history);
  const completions = rowsByCompletion(columns.completed);
  /** For each key (operations without a key first), the time of the latest completed write. */
  const latest = new Float64Array(keys.length + 1).fill(Number.NEGATIVE_INFINITY);
  let next = 0;
  for (let row = 0; row < count; row++) {
    for (; next < completions.length && completed[completions[next]!]! < invoked[row]!; next++) {
      const write = completions[next]!;
      const place = key[write]! - NO_KEY;
      if ((kinds[write]! & WRITE) !== 0) latest[place] = Math.max(latest[place]!, completedTime[write]!);
    }
    const since = latest[key[row]! - NO_KEY]!;
    if ((kinds[row]! & READ) === 0 || since === Number.NEGATIVE_INFINITY) continue;
    const sinceMs = (invokedTime[row]! - since) / 1e6;
    let bin = 0;
    while (bin < EDGES_MS.length && EDGES_MS[bin]! <= sinceMs) bin++;
    counts[bin]!.reads++;
    if ((kinds[row]! & STALE) === 0) counts[bin]!.fresh++;
  }
  const bins = counts.flatMap(({ reads, fresh }, i): VisibilityBin[] =>
    reads === 0
      ? []
      : [
          {
            fromMs: EDGES_MS[i - 1] ?? 0,
            toMs: EDGES_MS[i] ?? null,
            reads,
            fresh,
            share: fresh / reads,
            interval: wilsonInterval(fresh, reads),
          },
        ],
  );
  return {
    bins,
    reads: bins.reduce((sum, { reads }) => sum + reads, 0),
    freshAfterMs: freshFrom(bins, target),
    target,
  };
};

const freshFrom = (bins: readonly VisibilityBin[], target: number): number | null =>
  bins.slice(bins.findLastIndex(({ share }) => share < target) + 1)[0]?.fromMs ?? null;

const [READ, STALE, WRITE] = [1, 2, 4];

/** For each row: whether it is a read of a written value, perhaps a stale one, and whether it is a completed write. */
const kindsOf = (history: History): Uint8Array => {
  const kinds = new Uint8Array(columnsOf(history).count);
  for (const register of registersOf(history)) {
    if (register.isForeign) continue;
    const { overwriter, missed } = computeReadBounds(register);
    const { readSpans, writeSpans } = register;
    for (let i = 0; i < overwriter.length; i++) {
      if (overwriter[i] !== UNWRITTEN) kinds[readSpans.rows[i]!]! |= missed[i] === FRESH ? READ : READ | STALE;
    }
    for (let i = 0; i < writeSpans.rows.length; i++) {
      if (writeSpans.end[i] !== Number.POSITIVE_INFINITY) kinds[writeSpans.rows[i]!]! |= WRITE;
    }
  }
  return kinds;
};
