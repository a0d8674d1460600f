/**
 * Computes the data of the latency and throughput plots for one range of time and one width in
 * pixels. Operations are merged into bins, so the amount of data depends on the width and not on
 * the number of operations.
 */

import { countWhile } from "../../../../checker/base/lists.js";
import { measureWindows, UNMEASURED } from "../../../../checker/run/latency.js";
import type { OperationKind } from "../../../../checker/run/performance-details.js";
import { formatLatency } from "../../../../checker/run/performance-text.js";
import { formatRate } from "../../diagnosis/format.js";
import type { Payload } from "../payload.js";
import { joinWindows } from "../plot-layout.js";
import { OUTCOMES, PERCENTILES, PLOT_HEIGHTS } from "../plot-legend.js";
import { createFilter, type Operations } from "./operations.js";
import type { View } from "./view.js";

type Range = Pick<View, "from" | "to" | "only">;

/** The outcome of an operation, as an index into `OUTCOMES`. */
const outcomeOf = ({ outcome, isRejected }: Operations, i: number): number => {
  if (outcome[i] === 0) return 0;
  // `OUTCOMES` has "rejected" at index 1, which moves "failed" and "unknown" up by one.
  return isRejected[i] === 1 ? 1 : outcome[i]! + 1;
};
/** The index in `OUTCOMES` of operations that were due, but could not be sent. */
const NOT_SENT = 4;

/** Calls `visit` for the measured operations that pass the filter and may overlap the range. */
function visitOperations(operations: Operations, view: Range, visit: (i: number) => void): void {
  const passes = createFilter(operations, view);
  const end = operations.firstFrom(view.to);
  for (let i = operations.firstFrom(view.from - operations.longest); i < end; i++) {
    if (operations.result[i] !== UNMEASURED && passes(i)) visit(i);
  }
}

/** Lists the positions of the reads, or of the writes, that began in the range. */
export function listRows(
  operations: Operations,
  view: Range,
  kind: OperationKind,
): readonly number[] {
  const rows: number[] = [];
  const isWrite = Number(kind === "write");
  visitOperations(operations, view, (i) => {
    if (operations.isWrite[i] === isWrite && operations.start[i]! >= view.from) rows.push(i);
  });
  return rows;
}

/**
 * Counts operations by the bin in which they ended: `counts[bin * OUTCOMES.length + outcome]`.
 * Operations that were due but not sent are spread over the duration of the operation that blocked
 * them.
 */
function countOutcomes(
  operations: Operations,
  view: Range,
  kind: OperationKind,
  bins: number,
): Float64Array {
  const { start, duration, isWrite, unsent } = operations;
  const counts = new Float64Array(bins * OUTCOMES.length);
  const perSecond = bins / (view.to - view.from);
  const wanted = Number(kind === "write");

  visitOperations(operations, view, (i) => {
    const from = (start[i]! - view.from) * perSecond;
    const end = from + duration[i]! * perSecond;
    if (isWrite[i] === wanted && end >= 0 && end <= bins) {
      counts[Math.min(bins - 1, Math.floor(end)) * OUTCOMES.length + outcomeOf(operations, i)]!++;
    }

    const blocked = unsent[kind][i]!;
    if (blocked === 0) return;
    const to = from + Math.max(1e-6, duration[i]! * perSecond);
    for (let bin = Math.max(0, Math.floor(from)); bin < Math.min(bins, to); bin++) {
      counts[bin * OUTCOMES.length + NOT_SENT]! +=
        (blocked * (Math.min(to, bin + 1) - Math.max(from, bin))) / (to - from);
    }
  });
  return counts;
}

/** The least width of a bar of the throughput plot, in pixels, unless that gives too few bars. */
const BAR_PX = 10;
/** Fewer operations per bar would show only noise. */
const PER_BAR = 15;

/** The bars of the throughput plot: for each bin of time, a stack of the rates of the outcomes. */
export function listRates(
  operations: Operations,
  view: Range,
  kind: OperationKind,
  size: PlotSize,
) {
  const bins = Math.round(Math.max(10, Math.min(size.width / BAR_PX, size.count / PER_BAR)));
  const seconds = (view.to - view.from) / bins;
  const counts = countOutcomes(operations, view, kind, bins);

  return Array.from({ length: bins }, (_, bin) => {
    const from = view.from + bin * seconds;
    let high = 0;
    return OUTCOMES.flatMap(({ name: outcome }, i) => {
      const low = high;
      const rate = counts[bin * OUTCOMES.length + i]! / seconds;
      high += rate;
      return rate === 0
        ? []
        : { from, to: from + seconds, low, high, outcome, text: `${formatRate(rate)} ${outcome}` };
    });
  }).flat();
}

export interface PlotSize {
  /** The width of the plot, in pixels. */
  readonly width: number;
  /** The number of operations in the plot. */
  readonly count: number;
}

/** The width and height of a cell of the latency plot, in pixels. */
const CELL_PX = 3;

/**
 * The points of the latency plot. One point stands for all operations with the same outcome in a
 * cell of a few pixels, and is darker the more there are.
 */
export function listPoints(
  operations: Operations,
  rows: readonly number[],
  {
    view,
    width,
    extent: [low, high],
  }: { readonly view: Range; readonly width: number; readonly extent: readonly [number, number] },
) {
  const { start, duration } = operations;
  const columns = Math.ceil(width / CELL_PX);
  const lines = Math.ceil(PLOT_HEIGHTS.latency / CELL_PX);

  const cells = new Map<
    number,
    { readonly at: number; readonly ms: number; readonly outcome: number; count: number }
  >();
  for (const i of rows) {
    const at = start[i]!;
    const ms = Math.max(low, duration[i]! * 1000);
    const outcome = outcomeOf(operations, i);
    const column = Math.floor(((at - view.from) / (view.to - view.from)) * columns);
    const line = Math.floor((Math.log(ms / low) / Math.log(high / low)) * lines);
    const id = (line * (columns + 1) + column) * OUTCOMES.length + outcome;
    const cell = cells.get(id);
    if (cell === undefined) cells.set(id, { at, ms, outcome, count: 1 });
    else cell.count++;
  }

  const countMax = [...cells.values()].reduce((max, { count }) => Math.max(max, count), 2);
  const isSparse = rows.length < width;
  // Failures are drawn last and larger, so that successes do not cover them.
  return [...cells.values()]
    .sort((a, b) => a.outcome - b.outcome)
    .map(({ at, ms, outcome, count }) => {
      const usualSize = isSparse ? 18 : 9;
      return {
        at,
        ms,
        outcome: OUTCOMES[outcome]!.name,
        size: outcome > 1 ? 44 : usualSize,
        opacity:
          outcome > 1 || isSparse ? 0.85 : 0.3 + (0.55 * Math.log(count)) / Math.log(countMax),
      };
    });
}

/** The narrowest window in which percentiles are measured, in pixels. */
const WINDOW_PX = 14;

/**
 * The lines of the percentiles. No window spans the beginning or end of a fault, unless these edges
 * are too close together. A percentile with too few samples is left out, unless it falls among
 * timeouts.
 */
export function listPercentiles(
  operations: Operations,
  rows: readonly number[],
  {
    view,
    width,
    faults,
  }: { readonly view: Range; readonly width: number; readonly faults: Payload["faults"] },
) {
  const shortest = ((view.to - view.from) * WINDOW_PX) / width;
  const findRow = (seconds: number): number =>
    countWhile(rows.length, (i) => operations.start[rows[i]!]! < seconds);

  // Moves the beginning of a fault back to the start of the operations that the fault caught in
  // progress, because their latency is an effect of the fault.
  const widen = (from: number): number => {
    const caught = rows
      .slice(findRow(from - shortest), findRow(from))
      .find((i) => operations.latency.endMs[i]! > from * 1000);
    return caught === undefined ? from : operations.start[caught]!;
  };

  // Divide the range into periods at the edges of the faults.
  const edges = [view.from];
  for (const edge of faults.flatMap(({ from, to }) => [widen(from), to]).sort((a, b) => a - b)) {
    if (edge - edges.at(-1)! >= shortest && view.to - edge >= shortest) edges.push(edge);
  }
  const periods = edges.map((from, i) => {
    const to = edges[i + 1] ?? view.to;
    return { fromMs: from * 1000, toMs: to * 1000, own: rows.slice(findRow(from), findRow(to)) };
  });

  return PERCENTILES.toReversed().flatMap(({ name, perWindow }) => {
    const windows = periods
      .flatMap(({ own, ...period }) => {
        const count = Math.min(
          (period.toMs - period.fromMs) / 1000 / shortest,
          own.length / perWindow,
        );
        return measureWindows(operations.latency, own, {
          ...period,
          count: Math.max(1, Math.floor(count)),
        });
      })
      .flatMap(({ fromMs, toMs, latency: { [name]: value } }) =>
        value.hasFewSamples && !value.isLowerBound
          ? []
          : {
              ...value,
              name,
              from: fromMs / 1000,
              to: toMs / 1000,
              text: `${name} ${formatLatency(value)}`,
            },
      );
    return joinWindows(windows, shortest / 2);
  });
}
