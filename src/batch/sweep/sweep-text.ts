/** The table that compares the settings of a sweep, for the terminal and the top of the page. */

import { formatDuration, formatRate, formatTable } from "../../../checker/base/text.js";
import {
  describeTrialService,
  FEW_SAMPLES_NOTE,
  formatLatency,
} from "../../../checker/run/performance-text.js";
import { wrap } from "../../diagnosis/diagnosis-text.js";
import { formatProperty } from "./properties.js";
import { isClosedLoop } from "./sweep-plan.js";
import type { MeanLatency, SettingSummary, SweepSummary } from "./summary.js";

interface SweepTable {
  readonly head: readonly string[];
  /** A row for each setting. */
  readonly rows: readonly (readonly string[])[];
  /** Explains the words that the table has. */
  readonly legend: readonly (readonly [words: string, meaning: string])[];
}

const MISSING = "-";

/** The legend has those of these entries whose words are in the table. */
const MEANINGS: readonly (readonly [words: readonly string[], meaning: string])[] = [
  [["guaranteed", "ruled out"], "the setting does not allow a violation"],
  [["yes", "not seen"], "these runs had no violation, which is no guarantee"],
  [["?"], "some run could not tell"],
  [["write", "read"], "the median time without faults"],
  [["survives"], "reads and writes go on during this failure, whether or not they are right"],
];

export function tabulateSweep({ settings, plan, faults }: SweepSummary): SweepTable {
  const failures = listFailures(settings, faults);
  const hasTrials = settings.some(({ trials }) => trials.length > 0);
  const head = [
    "setting",
    ...(settings[0]?.properties ?? []).map(({ name }) => name),
    ...(isClosedLoop(plan) ? ["throughput"] : []),
    "write",
    "read",
    ...(hasTrials ? ["survives"] : []),
  ];
  const rows = settings.map((one) => [
    one.name,
    ...one.properties.map(formatProperty),
    ...(isClosedLoop(plan) ? [formatThroughput(one) ?? MISSING] : []),
    ...[one.write, one.read].map(({ latency }) =>
      latency === null ? MISSING : formatLatency(latency.p50),
    ),
    ...(hasTrials ? [describeSurvival(one, failures)] : []),
  ]);

  const shown = [...head, ...rows.flat()];
  const legend = MEANINGS.flatMap(([words, meaning]) => {
    const used = words.filter((word) => shown.includes(word));
    return used.length === 0 ? [] : [[used.join(", "), meaning] as const];
  });
  const examples = settings.slice(0, 1).filter(({ meaning }) => meaning !== "");
  const hasFewSamples = shown.some((cell) => cell.endsWith("s*"));
  return {
    head,
    rows,
    legend: [
      ...examples.map(({ name, meaning }) => [name, meaning] as const),
      ...legend,
      ...(hasFewSamples ? [["*", FEW_SAMPLES_NOTE.replace(/^\* /, "")] as const] : []),
    ],
  };
}

/** Formats the table for a terminal. The last column wraps where it does not fit. */
export function formatSweepTable(summary: SweepSummary, columns: number): readonly string[] {
  const { head, rows, legend } = tabulateSweep(summary);
  const usedWidth =
    formatTable([head, ...rows].map((row) => [...row.slice(0, -1), "|"]))[0]!.length - 1;
  const lines = [head, ...rows].flatMap((row) =>
    wrap(row.at(-1)!, Math.max(LAST_COLUMN_MIN, columns - usedWidth)).map((text, i) => [
      ...row.slice(0, -1).map((cell) => (i === 0 ? cell : "")),
      text,
    ]),
  );
  const notes = legend.flatMap(([words, meaning]) => wrap(`${words}: ${meaning}`, columns));
  return [...formatTable(lines), "", ...notes];
}

/** The last column keeps this width even if the table is then wider than the terminal. */
const LAST_COLUMN_MIN = 20;

/**
 * Lists the trials in which the settings differ, the most often survived first. Trials that the
 * same settings survive are named once, by the shortest name that says more than a kind of fault or
 * the number of a node.
 */
function listFailures(
  settings: readonly SettingSummary[],
  kinds: readonly string[],
): readonly string[] {
  const listSurvivors = (name: string): readonly number[] =>
    settings.flatMap(({ trials }, i) =>
      trials.some((trial) => trial.name === name && trial.survives) ? i : [],
    );
  const isVague = (name: string): number => Number(kinds.includes(name) || /\d/.test(name));
  const names = (settings[0]?.trials ?? []).map(({ name }) => name);
  const plainestLast = names.sort((a, b) => isVague(b) - isVague(a) || b.length - a.length);
  const bySurvivors = new Map(plainestLast.map((name) => [listSurvivors(name).join(), name]));
  return [...bySurvivors.values()].sort(
    (a, b) => listSurvivors(b).length - listSurvivors(a).length,
  );
}

/**
 * Says which failures a setting survives: `one node down, majority lost`, `nothing: writes stop`.
 */
function describeSurvival({ trials }: SettingSummary, failures: readonly string[]): string {
  const named = failures.map((name) => trials.find((trial) => trial.name === name)!);
  const survived = named
    .filter(({ survives }) => survives)
    .map(({ name }) => name.replaceAll(" ", "\u00a0"));
  if (survived.length === 0) {
    const service = describeTrialService(named[0]!.read, named[0]!.write);
    return service === "" ? MISSING : `nothing: ${service}`;
  }

  const services = trials.flatMap(({ survives, read, write }) =>
    survives ? [...read, ...write] : [],
  );
  const pauseMs = services.reduce(
    (ms, { longestOutageMs }) => Math.max(ms, longestOutageMs ?? 0),
    0,
  );
  const pauses = pauseMs === 0 ? "" : `, with pauses of up to ${formatDuration(pauseMs)}`;
  return `${survived.join(", ")}${pauses}`;
}

export const formatPercentiles = (latency: MeanLatency | null): string | null =>
  latency && `${formatLatency(latency.p50)} / ${formatLatency(latency.p99)}`;

/** Successful reads and writes per second. */
export const throughputOf = ({ read, write }: SettingSummary): number | null =>
  read.throughput === null && write.throughput === null
    ? null
    : (read.throughput ?? 0) + (write.throughput ?? 0);

function formatThroughput(setting: SettingSummary): string | null {
  const perSecond = throughputOf(setting);
  return perSecond === null ? null : formatRate(perSecond);
}
