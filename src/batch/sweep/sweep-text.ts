/** The table that compares the settings of a sweep, for the terminal and the top of the page. */

import { addTo } from "../../../checker/base/lists.js";
import {
  formatCount,
  formatDuration,
  formatList,
  formatRate,
  formatTable,
  wrap,
} from "../../../checker/base/text.js";
import {
  describeTrialService,
  FEW_SAMPLES,
  formatLatency,
  hidesOutage,
  NOT_MEASURED,
  NOT_RETRIED,
  STALLED,
} from "../../../checker/run/performance-text.js";
import { formatGuarantees, formatProperty, type Property } from "./properties.js";
import { formatSettingShort } from "./settings.js";
import type { SettingSummary, SweepSummary } from "./summary.js";
import { isClosedLoop, isMeasuring } from "./sweep-plan.js";

type Note = readonly [words: string, meaning: string];

interface SweepTable {
  readonly head: readonly string[];
  /** A row for each setting. */
  readonly rows: readonly (readonly string[])[];
  /** Explains the marks in its cells. */
  readonly marks: readonly Note[];
  /** Explains its columns. */
  readonly legend: readonly Note[];
}

const MISSING = "-";
const SO_FAR = "so far";

/** The sentence above the table. It names the values of `--set` that all rows share. */
export function describeSweep({ settings, plan, database, faults }: SweepSummary): string {
  const compared = settings.filter(({ runs }) => runs > 0).length;
  const all = formatCount(settings.length, "setting");
  const count = compared < settings.length ? `${compared} of ${all}` : all;

  // A sweep chooses the settings of the workload itself, and only the page lists them.
  const shared = Object.entries(plan.fixed).filter(([field]) => /^set (?!workload\.)/.test(field));
  const parts = [`Compared ${count} of ${database}`];
  if (shared.length > 0) parts.push(`with ${formatSettingShort(Object.fromEntries(shared))}`);
  if (compared > 0) {
    parts.push(faults.length === 0 ? "without faults" : `under ${formatList(faults)}`);
  }
  return `${parts.join(", ")}:`;
}

export function tabulateSweep({ settings, plan, faults, sparesNodes }: SweepSummary): SweepTable {
  const failures = listFailures(settings, faults);
  const hasTrials = settings.some(({ trials }) => trials.length > 0);
  // kvtest knows no theory for the settings of a user's store, so it must not deny a guarantee.
  const hasGuarantees = settings.some(({ properties }) =>
    properties.some(({ guarantee }) => guarantee !== null),
  );
  const head = [
    "setting",
    ...(settings[0]?.properties ?? []).map(({ name }) => name),
    ...(hasGuarantees ? ["guarantees"] : []),
    ...(isClosedLoop(plan) ? ["throughput"] : []),
    "write",
    "read",
    ...(hasTrials ? ["survives"] : []),
  ];
  const rows = settings.map((one) => [
    one.name,
    ...one.properties.map((property) => formatAnswer(property, one)),
    ...(hasGuarantees ? [one.runs === 0 ? "?" : formatGuarantees(one.properties)] : []),
    ...(isClosedLoop(plan) ? [formatThroughput(one) ?? MISSING] : []),
    ...[one.write, one.read].map(({ latency }) =>
      latency === null ? MISSING : formatLatency(latency.p50),
    ),
    ...(hasTrials ? [describeSurvival(one, failures)] : []),
  ]);

  const legend: Note[] = [["write, read", "the median time without faults"]];
  if (hasGuarantees) {
    legend.unshift([
      "guarantees",
      "what theory or the definition promises, and no run refuted; the other columns are what the runs showed",
    ]);
  }
  if (hasTrials) {
    legend.push([
      "survives",
      "the failures during which reads and writes go on, whether or not they are right",
    ]);
  }
  if (plan.settings.some((_, i) => !isMeasuring(plan, i))) {
    legend.push([
      "yes, none",
      "no run has refuted it; one run of a setting has faults under load, and a second has walks",
    ]);
  }

  const marks = explainOpenCells(settings, failures);
  if (settings.some((one) => one.properties.some((property) => awaitsWalks(property, one)))) {
    const why = settings.some(({ walks }) => walks === "left out")
      ? '; they are left out for a setting that cannot be recommended and has no "yes"'
      : "";
    marks.push([
      SO_FAR,
      `it held under load, but walks (many outages in a row) may refute it${why}`,
    ]);
  }
  const kinds = settings.flatMap(({ read, write }) => [read, write]);
  if (kinds.some(({ latency }) => latency?.p50.hasFewSamples)) marks.push(["*", FEW_SAMPLES]);
  const busy = settings.filter(({ wasBusy }) => wasBusy).map(({ name }) => name);
  if (busy.length > 0) {
    marks.push([
      `times of ${formatList(busy)}`,
      "they may be too long, because this machine was at times too busy; lower --rate",
    ]);
  }
  const lowered = settings
    .filter(({ loweredRate }) => loweredRate !== undefined)
    .map(({ name, loweredRate }) => `${loweredRate} with ${name}`);
  if (lowered.length > 0) {
    marks.push([
      "load",
      `the store was too slow for --rate, so the operations per second were ${formatList(lowered)}`,
    ]);
  }
  if (sparesNodes) {
    marks.push([
      "not tested",
      "killing all nodes, at once or in quick succession, because withoutFaults has kill-all",
    ]);
  }
  return { head, rows, marks, legend };
}

/** Whether the walks of its setting have not put a good answer to the test. */
const awaitsWalks = ({ status }: Property, { walks }: SettingSummary): boolean =>
  status === "valid" && walks !== "done";

function formatAnswer(property: Property, setting: SettingSummary): string {
  const answer = formatProperty(property);
  return awaitsWalks(property, setting) ? `${answer} ${SO_FAR}` : answer;
}

/** The row of one setting as a line that needs no head, for the time before the table. */
export function formatRow(summary: SweepSummary, setting: SettingSummary): string {
  const { head, rows } = tabulateSweep({ ...summary, settings: [setting] });
  // What is guaranteed, and which failures are named, depends on the other settings.
  return rows[0]!
    .map((cell, i) => `${head[i]} ${cell}`)
    .filter((_, i) => !["setting", "guarantees", "survives"].includes(head[i]!))
    .join(", ");
}

/** Gives the reason of each "?" once, with all settings that have it. */
function explainOpenCells(
  settings: readonly SettingSummary[],
  failures: readonly string[],
): [string, string][] {
  const byReason = new Map<string, string[]>();
  for (const { name: setting, properties, trials, runs } of settings) {
    if (runs === 0) {
      addTo(byReason, "no run has finished", setting);
      continue;
    }
    for (const { name, status, detail } of properties) {
      if (status === "unknown") addTo(byReason, `${name}: ${detail}`, setting);
    }
    for (const { name, survives, read, write } of trials) {
      if (survives !== null || !failures.includes(name)) continue;
      const undecided = [...read, ...write].find(({ hasStopped }) => hasStopped === null);
      const why = undecided?.stall ? STALLED : NOT_RETRIED;
      addTo(byReason, `${name}: ${undecided ? why : NOT_MEASURED}`, setting);
    }
  }
  return [...byReason].map(([reason, names]) => [`? with ${formatList(names)}`, reason]);
}

/**
 * Formats the table for a terminal. Titles of two words take two lines, and the last column wraps
 * where it does not fit.
 */
export function formatSweepTable(summary: SweepSummary, columns: number): readonly string[] {
  const { head, rows, marks } = tabulateSweep(summary);
  const titles = head.map((title) => (/^\w+ \w+$/.test(title) ? title.split(" ") : ["", title]));
  const headLines = [0, 1].map((line) => titles.map((words) => words[line]!));
  const table = [...headLines, ...rows].filter((row) => row.some(Boolean));

  const usedWidth = formatTable(table.map((row) => [...row.slice(0, -1), "|"]))[0]!.length - 1;
  const lines = table.flatMap((row) =>
    wrap(row.at(-1)!, Math.max(LAST_COLUMN_MIN, columns - usedWidth)).map((text, i) => [
      ...row.slice(0, -1).map((cell) => (i === 0 ? cell : "")),
      text,
    ]),
  );

  const notes = marks.flatMap(([words, meaning]) => wrap(`${words}: ${meaning}`, columns));
  return [...formatTable(lines), ...notes];
}

/** The last column keeps this width even if the table is then wider than the terminal. */
const LAST_COLUMN_MIN = 14;

/**
 * Lists the trials in which the settings differ, the most often survived first. Trials that the
 * same settings survive are named once, by the shortest name that says more than a kind of fault or
 * the number of a node.
 */
function listFailures(
  settings: readonly SettingSummary[],
  kinds: readonly string[],
): readonly string[] {
  const listOutcomes = (name: string) =>
    settings.map(({ trials }) => trials.find((trial) => trial.name === name)!.survives);
  const countSurvivors = (name: string): number => listOutcomes(name).filter(Boolean).length;
  const isVague = (name: string): number => Number(kinds.includes(name) || /\d/.test(name));
  const names = (settings[0]?.trials ?? []).map(({ name }) => name);
  const plainestLast = names.sort((a, b) => isVague(b) - isVague(a) || b.length - a.length);
  const bySurvivors = new Map(plainestLast.map((name) => [listOutcomes(name).join(), name]));
  return [...bySurvivors.values()].sort((a, b) => countSurvivors(b) - countSurvivors(a));
}

/**
 * Says which failures a setting survives: `one node down, majority lost`, `none: writes stop`.
 */
function describeSurvival({ trials }: SettingSummary, failures: readonly string[]): string {
  const named = failures.map((name) => trials.find((trial) => trial.name === name)!);
  if (named.every(({ survives }) => survives === false)) {
    return `none: ${describeTrialService(named[0]!.read, named[0]!.write)}`;
  }

  const survived = named
    .filter(({ survives }) => survives)
    .map(({ name }) => name.replaceAll(" ", "\u00a0"));
  if (named.some(({ survives }) => survives === null)) survived.push("?");

  const services = trials.flatMap(({ survives, read, write }) =>
    survives ? [...read, ...write] : [],
  );
  const pauseMs = services.reduce(
    (ms, { longestOutageMs }) => Math.max(ms, longestOutageMs ?? 0),
    0,
  );
  const pauses =
    pauseMs === 0
      ? ""
      : `, with pauses of ${hidesOutage(services) ? "at least" : "up to"} ${formatDuration(pauseMs)}`;
  return `${survived.join(", ")}${pauses}`;
}

/** Successful reads and writes per second. */
export const throughputOf = ({ read, write }: SettingSummary): number | null =>
  read.throughput === null && write.throughput === null
    ? null
    : (read.throughput ?? 0) + (write.throughput ?? 0);

function formatThroughput(setting: SettingSummary): string | null {
  const perSecond = throughputOf(setting);
  return perSecond === null ? null : formatRate(perSecond);
}
