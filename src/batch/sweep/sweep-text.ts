/** Formats a sweep for the terminal: the recommendation and a table. */

import { formatPercent, formatRate } from "../../../checker/base/text.js";
import { FEW_SAMPLES_NOTE, formatLatency } from "../../../checker/run/performance-text.js";
import type { Property } from "./properties.js";
import type { SweepReport } from "./recommendation.js";
import { isClosedLoop } from "./sweep-plan.js";
import type { MeanLatency, Served, SettingSummary } from "./summary.js";

const MISSING = "-";

/** Only the table: the sentences need the width of the terminal. */
export function formatSweepTable({ settings, plan }: SweepReport): readonly string[] {
  const head = [
    "setting",
    ...(isClosedLoop(plan) ? ["ok/s"] : []),
    "write p50/p99",
    "read p50/p99",
    "writes available",
    "reads available",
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
  const lines = alignColumns(head, rows);
  const trials = listTrialNames(settings);
  const byTrial = settings.map((one) => [one.name, ...trials.map((name) => formatTrial(one, name) ?? MISSING)]);
  return [
    ...lines,
    ...(lines.some((line) => /s\*/.test(line)) ? [FEW_SAMPLES_NOTE] : []),
    // A long row would wrap, so the trials come in groups.
    ...trials.flatMap((_, i) => {
      const select = (row: readonly string[]) => [row[0]!, ...row.slice(i + 1, i + 1 + TRIALS_PER_ROW)];
      return i % TRIALS_PER_ROW > 0
        ? []
        : ["", ...alignColumns(select(["writes / reads", ...trials]), byTrial.map(select))];
    }),
  ];
}

const TRIALS_PER_ROW = 4;

const listTrialNames = (settings: readonly SettingSummary[]): readonly string[] => [
  ...new Set(settings.flatMap(({ trials }) => trials.map(({ name }) => name))),
];

function formatTrial({ trials }: SettingSummary, name: string): string | null {
  const trial = trials.find((one) => one.name === name);
  const shares = trial && [trial.write, trial.read].map((kind) => formatAvailability(kind) ?? MISSING);
  return shares?.join(" / ").replaceAll("\u00a0", " ") ?? null;
}

/** Leaves out columns without a figure. */
function alignColumns(head: readonly string[], rows: readonly (readonly string[])[]): readonly string[] {
  const kept = [...head.keys()].filter((i) => rows.some((row) => row[i] !== MISSING));
  const widths = head.map((title, i) => Math.max(title.length, ...rows.map((row) => row[i]!.length)));
  return [head, ...rows].map((row) =>
    kept
      .map((i) => row[i]!.padEnd(widths[i]!))
      .join("  ")
      .trimEnd(),
  );
}

const formatProperty = ({ state, text }: Property): string =>
  (state === "violated" ? `violated: ${text}` : text).replace("violated: in", "violated in");

export const formatPercentiles = (latency: MeanLatency | null): string | null =>
  latency && `${formatLatency(latency.p50)} / ${formatLatency(latency.p99)}`;

/** As a range if the repetitions differ. */
export function formatAvailability({ availability, range }: Served): string | null {
  if (availability === null) return null;
  const [low, high = ""] = (range ?? [availability, availability]).map((share) => formatPercent(share));
  return low === high ? high : `${low?.replace(/\s%$/, "")}..${high}`;
}

/** Successful reads and writes per second. */
export const throughputOf = ({ read, write }: SettingSummary): number | null =>
  read.throughput === null && write.throughput === null ? null : (read.throughput ?? 0) + (write.throughput ?? 0);

export function formatThroughput(setting: SettingSummary): string | null {
  const perSecond = throughputOf(setting);
  return perSecond === null ? null : formatRate(perSecond);
}
