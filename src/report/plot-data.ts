/** The data of the plots, in columns that the page converts back to rows. */

import type { OperationKind, PerformanceDetails } from "../../checker/run/performance-details.js";

/** Numbers as they are. Texts as indexes into `words`. */
export type PlotColumn = readonly number[] | { readonly words: readonly string[]; readonly at: readonly number[] };
export interface PlotColumns {
  readonly [name: string]: PlotColumn;
}

const round = (n: number, digits: number): number => Number(n.toPrecision(digits));

const text = (values: readonly string[]): PlotColumn => {
  const words = [...new Set(values)];
  const at = new Map(words.map((word, i) => [word, i]));
  return { words, at: values.map((each) => at.get(each) ?? 0) };
};

export const quantileColumns = (statistics: PerformanceDetails, panels: readonly OperationKind[]): PlotColumns => {
  const rows = panels.flatMap((kind, panel) => {
    let run = 0;
    return (statistics[kind]?.windows ?? []).flatMap((row, i, all) => {
      // Lines are interrupted where a window is missing: `run` numbers the uninterrupted parts.
      if (all[i - 1]?.toMs !== row.fromMs) run++;
      return (["p50", "p95", "p99"] as const).map((q) => ({ row, q, panel, run }));
    });
  });
  return {
    t: rows.map(({ row }) => (row.fromMs + row.toMs) / 2000),
    ms: rows.map(({ row, q }) => round(Math.max(1e-3, row.latency[q].ms), 4)),
    q: text(rows.map(({ q }) => q)),
    run: rows.map(({ run }) => run),
    panel: rows.map(({ panel }) => panel),
  };
};
