/** Formats a sweep for the terminal: the recommendation and a table. */

import { formatPercent, formatRate } from "../../../checker/base/text.js";
import { FEW_SAMPLES_NOTE, formatLatency } from "../../../checker/run/performance-text.js";
import type { Property } from "./properties.js";
import type { SweepReport } from "./recommendation.js";
import { isClosedLoop } from "./sweep-plan.js";
import type { KindSummary, MeanLatency, SettingSummary } from "./summary.js";

const MISSING = "-";

/** Only the table: the sentences need the width of the terminal. */
export function formatSweepTable({ settings, plan }: SweepReport): readonly string[] {
  const head = [
    "setting",
    ...(isClosedLoop(plan) ? ["ok/s"] : []),
    "write p50/p99",
    "read p50/p99",
    "writes up",
    "reads up",
    ...(settings[0]?.properties ?? []).map(({ name }) => name),
  ];
  const rows = settings.map((one) =>
    [
      one.name,
      ...(isClosedLoop(plan) ? [formatThroughput(one) ?? MISSING] : []),
      ...[one.write, one.read].map(({ latency }) => formatPercentiles(latency) ?? MISSING),
      ...[one.write, one.read].map((kind) => formatAvailability(kind) ?? MISSING),
      ...one.properties.map(formatProperty),
    ].map((cell) => cell.replaceAll("\u00a0", " ")),
  );
  const kept = [...head.keys()].filter((i) => rows.some((row) => row[i] !== MISSING));
  const widths = head.map((title, i) => Math.max(title.length, ...rows.map((row) => row[i]!.length)));
  const lines = [head, ...rows].map((row) =>
    kept
      .map((i) => row[i]!.padEnd(widths[i]!))
      .join("  ")
      .trimEnd(),
  );
  return lines.some((line) => /s\*/.test(line)) ? [...lines, FEW_SAMPLES_NOTE] : lines;
}

const formatProperty = ({ state, text }: Property): string =>
  (state === "violated" ? `violated: ${text}` : text).replace("violated: in", "violated in");

export const formatPercentiles = (latency: MeanLatency | null): string | null =>
  latency && `${formatLatency(latency.p50)} / ${formatLatency(latency.p99)}`;

export const formatAvailability = ({ availability }: Pick<KindSummary, "availability">): string | null =>
  availability === null ? null : formatPercent(availability);

/** Successful reads and writes per second. */
export const throughputOf = ({ read, write }: SettingSummary): number | null =>
  read.throughput === null && write.throughput === null ? null : (read.throughput ?? 0) + (write.throughput ?? 0);

export function formatThroughput(setting: SettingSummary): string | null {
  const perSecond = throughputOf(setting);
  return perSecond === null ? null : formatRate(perSecond);
}
