/**
 * Summarizes the runs of a sweep, for `sweep.json`, the page and the terminal. A database is
 * configured before the faults are known, so runs that differ only in their faults belong to one
 * setting.
 */

import { addTo } from "../../../checker/base/lists.js";
import { toKebabCase } from "../../../checker/base/text.js";
import type { LatencyValue, OperationKind } from "../../../checker/run/performance-details.js";
import type { TrialServices } from "../../../checker/run/performance-text.js";
import type { Reached } from "../../../checker/run/situation-count.js";
import { sumReached } from "../../../checker/run/situations.js";
import type { Guarantees } from "../../core/guarantees.js";
import { hideInOptions } from "../../core/secrets.js";
import { truncate } from "../../diagnosis/format.js";
import type { MeasuredRun, RunFigures } from "./figures.js";
import { judgeProperties, needsWalks, type Property } from "./properties.js";
import { formatSettingShort, isAboutFaults, type Setting } from "./settings.js";
import { isMeasuring, type SweepPlan } from "./sweep-plan.js";

/** The percentiles of the runs of a setting, averaged by their numbers of samples. */
interface MeanLatency {
  readonly p50: LatencyValue;
  readonly p99: LatencyValue;
  /** The number of samples in all runs together. */
  readonly samples: number;
}

/** The figures of either reads or writes. Null always means "not measured". */
interface KindSummary {
  readonly ok: number;
  readonly throughput: number | null;
  /** The latency in the runs without faults, or else in the time between faults. */
  readonly latency: MeanLatency | null;
  /** The share of the due operations that its clients could send outside faults. */
  readonly sent: number | null;
}

export interface PlaceSummary extends Pick<KindSummary, "latency"> {
  readonly availability: number | null;
}

type ByKind<T> = { readonly [kind in OperationKind]: T };

/** How a setting did in all runs of a trial. */
export interface TrialSummary extends ByKind<TrialServices> {
  readonly name: string;
  /**
   * Reads and writes went on while the fault lasted, at least after a failover. Null if that was
   * not measured.
   */
  readonly survives: boolean | null;
}

export interface SettingSummary extends ByKind<KindSummary> {
  /** The options in which the settings differ. */
  readonly setting: Setting;
  /** A short name, such as `R=2 W=2`. */
  readonly name: string;
  /** What its quorums count, such as `2 followers and the leader`; empty if that is unknown. */
  readonly meaning: string;
  /** The number of runs with a result. */
  readonly runs: number;
  /** The number of planned runs, without the walks that are left out. */
  readonly planned: number;
  /** The indexes of the settings of the plan that this row joins. */
  readonly indexes: readonly number[];
  /** The state of the runs that try to refute its answers. It is "done" if the plan has none. */
  readonly walks: "done" | "due" | "left out";
  readonly properties: readonly Property[];
  /** Why a run is no evidence, each reason once. */
  readonly problems: readonly string[];
  /** If one of its runs is neither valid nor invalid: why, and what to do about it. */
  readonly unknown: string | null;
  /** Whether all its runs have ended with successful reads and writes, and without a crash. */
  readonly works: boolean;
  /** Whether the machine was too busy in a run that measured its latencies. */
  readonly wasBusy: boolean;
  /** The operations per second of a measuring run that could not have the rate of the test. */
  readonly loweredRate?: number;
  /** Its results in the trials that all settings had. Each setting lists them in the same order. */
  readonly trials: readonly TrialSummary[];
  /** A sentence on what its guarantees rest on, if they need anything special. */
  readonly assumes: string | null;
  /** If one of its runs is invalid, the reason. */
  readonly invalid: string | null;
  /** The situations that its runs have reached. Null if they had no faults. */
  readonly reached: Reached | null;
  /** Folders of its runs within `runs/`. */
  readonly folders: readonly string[];
}

/** An option or a setting of the database that has several values. */
export interface Dimension {
  /** The field of `SettingSummary.setting` that has its value. */
  readonly key: string;
  /** Its name on the command line. */
  readonly name: string;
  /** Its name, followed by its meaning if that is known. */
  readonly title: string;
}

export interface SweepSummary {
  readonly format: 5;
  readonly plan: SweepPlan;
  readonly database: string;
  /** The number of planned runs. */
  readonly planned: number;
  /** The number of runs with a result. */
  readonly finished: number;
  /** The kinds of faults that were injected. */
  readonly faults: readonly string[];
  /** Whether the sweep has kills, but a definition keeps them out of its walks. */
  readonly sparesNodes: boolean;
  readonly dimensions: readonly Dimension[];
  readonly settings: readonly SettingSummary[];
}

/** What is known about a setting of the plan before it runs. */
export interface Described {
  readonly database: string;
  readonly guarantees: Guarantees;
  /** Whether the definition forbids killing all nodes, so that walks kill none. Default: no. */
  readonly sparesNodes?: boolean;
}

/** A run that ended with an error, and so has no figures. */
export interface FailedRun {
  /** Index into the settings of the plan. */
  readonly setting: number;
  readonly error: string;
}

/** Summarizes the runs that have ended. `described` has an entry for each setting of the plan. */
export function summarizeSweep(
  plan: SweepPlan,
  described: readonly Described[],
  ended: readonly (MeasuredRun | FailedRun)[],
): SweepSummary {
  const judged = ended.filter((run): run is MeasuredRun => !("error" in run));
  const runs = judged.filter(({ isPartial }) => !isPartial);
  const partial = judged.filter(({ isPartial }) => isPartial);
  const failed = ended.filter((run) => "error" in run);

  // Settings of the plan that differ only in their faults form a group, which is one row.
  const all = plan.settings;
  const varying = [...new Set(all.flatMap(Object.keys))].filter(
    (key) => new Set(all.map((one) => one[key])).size > 1,
  );
  const keys = varying.filter((key) => !isAboutFaults(key));
  const select = (index: number, some: readonly string[]): Setting =>
    Object.fromEntries(some.map((key) => [key, all[index]?.[key] ?? ""]));
  const groups = [...groupBy(all.keys(), (index) => JSON.stringify(select(index, keys))).values()];
  const bySetting = groupBy(runs, ({ setting }) => setting);
  const runsOf = (indexes: readonly number[]): readonly MeasuredRun[] =>
    indexes.flatMap((index) => bySetting.get(index) ?? []);
  const judgedOf = (indexes: readonly number[]): readonly MeasuredRun[] => [
    ...runsOf(indexes),
    ...partial.filter(({ setting }) => indexes.includes(setting)),
  ];
  const measuredOf = (indexes: readonly number[]): readonly MeasuredRun[] =>
    runsOf(indexes.filter((index) => isMeasuring(plan, index)));

  const properties = judgeProperties(
    plan,
    groups.map((group) => ({
      runs: judgedOf(group),
      guarantees: group.map((index) => described[index]!.guarantees),
    })),
  );
  const trials = compareTrials(groups.map(measuredOf));

  const settings = groups.map((group, i): SettingSummary => {
    const own = runsOf(group);
    const setting = hideInOptions(select(group[0]!, keys));
    const { meanings = {}, assumes = null } = described[group[0]!]!.guarantees;
    const walking = group.filter((index) => !isMeasuring(plan, index));
    const missingWalks = walking.length * plan.repeat - runsOf(walking).length;
    let walks: SettingSummary["walks"] = "done";
    if (missingWalks > 0) walks = needsWalks(properties[i]!) ? "due" : "left out";
    const planned = group.length * plan.repeat - (walks === "left out" ? missingWalks : 0);

    const read = summarizeKind(measuredOf(group), "read");
    const write = summarizeKind(measuredOf(group), "write");
    const [unknown = null] = [
      ...failed.filter((run) => group.includes(run.setting)).map(explainFailure),
      ...own.filter(({ status }) => status === "unknown").map(explainUnknown),
    ];
    const works =
      own.length >= planned &&
      write.ok > 0 &&
      (read.ok > 0 || measuredOf(group).every((run) => run.read === null)) &&
      own.every(({ problem }) => problem?.isFailure !== true);

    return {
      setting,
      name: formatSettingShort(setting),
      meaning: Object.entries(meanings)
        .flatMap(([key, { value }]) => (keys.includes(key) ? (value ?? []) : []))
        .join(", "),
      runs: own.length,
      planned,
      indexes: group,
      walks,
      read,
      write,
      properties: properties[i]!,
      problems: [...new Set(own.flatMap(({ problem }) => problem?.because ?? []))],
      unknown,
      works,
      wasBusy: measuredOf(group).some(({ wasBusy }) => wasBusy),
      loweredRate: measuredOf(group).find(({ rate, config }) => rate !== config.rate)?.rate,
      trials: trials[i]!,
      assumes,
      invalid:
        judgedOf(group)
          .filter(({ status }) => status === "invalid")
          .map(explainInvalid)[0] ?? null,
      reached: sumReached(own.map(({ reached }) => reached)),
      folders: judgedOf(group).flatMap(({ dir }) => dir ?? []),
    };
  });

  const planned = settings.reduce((sum, one) => sum + one.planned, 0);
  const injected = runs.flatMap(({ faults, config: { nemesis } }) => {
    if (faults === 0) return [];
    return nemesis.faults.length === 0 ? "faults" : nemesis.faults;
  });
  return {
    format: 5,
    plan: hideInOptions(plan),
    database: [...new Set(described.map(({ database }) => database))].join("; "),
    planned,
    finished: runs.length,
    faults: [...new Set(injected)],
    sparesNodes:
      injected.includes("kill") &&
      all.some((_, i) => !isMeasuring(plan, i)) &&
      described.some(({ sparesNodes }) => sparesNodes),
    dimensions: keys.map((key) => describeDimension(key, described)),
    settings,
  };
}

/** Names an option, with the unit of its values if all settings agree on one. */
function describeDimension(key: string, described: readonly Described[]): Dimension {
  const name = key.startsWith("set ") ? key.slice(4) : toKebabCase(key);
  const units = new Set(described.map(({ guarantees }) => guarantees.meanings?.[key]?.unit));
  const [unit] = units.size === 1 ? units : [];
  if (unit === undefined) return { key, name, title: name };
  return { key, name, title: unit.includes("(") ? `${name}: ${unit}` : `${name} (${unit})` };
}

function summarizeKind(runs: readonly MeasuredRun[], kind: OperationKind): KindSummary {
  const figuresOf = (some: readonly MeasuredRun[]) => some.flatMap((run) => run[kind] ?? []);
  const faultless = runs.filter(({ faults }) => faults === 0);
  const usual = figuresOf(faultless.length > 0 ? faultless : runs);
  return {
    ok: figuresOf(runs).reduce((sum, { ok }) => sum + ok, 0),
    throughput: meanOf(usual.map(({ throughput }) => throughput)),
    latency: meanLatency(usual.map(({ latency }) => latency)),
    sent: meanOf(usual.map(({ sent }) => sent)),
  };
}

/**
 * Summarizes, for each setting, the trials that all settings had. Settings with other nodes or
 * leaders name their trials differently. In that case, or if no node has a role, trials that differ
 * only in the node that they hit count as one, such as "one node down".
 */
export function compareTrials(
  settings: readonly (readonly RunFigures[])[],
): readonly (readonly TrialSummary[])[] {
  const listTrials = (runs: readonly RunFigures[], kind: OperationKind) =>
    runs.flatMap((run) => run[kind]?.trials ?? []);
  const lists = settings
    .map((runs) => [...listTrials(runs, "read"), ...listTrials(runs, "write")])
    .filter((trials) => trials.length > 0);
  const [first = []] = lists;

  const listNames = (trials: typeof first): string =>
    [...new Set(trials.map(({ name }) => name))].sort().join();
  const keepsRoles =
    first.some(({ hasRoles }) => hasRoles) &&
    lists.every((trials) => listNames(trials) === listNames(first));
  const generalize = ({ name, family }: (typeof first)[number]): string =>
    keepsRoles ? name : family;
  const shared = [...new Set(first.map(generalize))]
    .sort()
    .filter((name) => lists.every((trials) => trials.map(generalize).includes(name)));

  return settings.map((runs) =>
    shared.map((name) => {
      const select = (kind: OperationKind) =>
        listTrials(runs, kind).filter((trial) => generalize(trial) === name);
      const read = select("read");
      const write = select("write");
      const all = [...read, ...write];
      if (all.some(({ hasStopped }) => hasStopped)) return { name, read, write, survives: false };

      // Reads that go on say nothing about writes, and the reverse.
      const kinds = [read, write].filter((trials) => trials.length > 0);
      const isMeasured =
        kinds.length > 0 &&
        kinds.every((trials) => trials.some(({ longestOutageMs }) => longestOutageMs !== null)) &&
        all.every(({ hasStopped }) => hasStopped !== null);
      return { name, read, write, survives: isMeasured ? true : null };
    }),
  );
}

function explainInvalid({ problem, scorecard }: MeasuredRun): string {
  const failed = scorecard.find(({ isExpected, status }) => isExpected && status === "invalid");
  if (failed === undefined) return problem?.because.replace(/\.$/, "") ?? "a check failed";

  return failed.count === undefined ? `it violated "${failed.name}"` : `it had ${failed.name}`;
}

const ERROR_LENGTH_MAX = 300;

function explainFailure({ error }: FailedRun): string {
  const reason = error.trim().replaceAll(/\s+/g, " ").replace(/\.$/, "");
  return truncate(`it ended with an error: ${reason}.`, ERROR_LENGTH_MAX);
}

/** Says why a run is unknown, and what to do. It is also unknown if nothing is expected of it. */
function explainUnknown({ problem, scorecard, advice }: MeasuredRun): string {
  const open = scorecard.find(({ isExpected, status }) => isExpected && status === "unknown");
  const reason =
    problem?.because ??
    open?.detail ??
    "the database promises nothing with this setting and these faults";
  return `${reason.replace(/\.$/, "")}. ${advice ?? ""}`.trim();
}

/** A median and a 99th percentile need so many samples, as in a single run. */
const SAMPLES_MIN = { p50: 10, p99: 100 } as const;

function meanLatency(latencies: readonly (MeanLatency | null)[]): MeanLatency | null {
  const all = latencies.filter((latency) => latency !== null);
  if (all.length === 0) return null;

  const samples = all.reduce((sum, latency) => sum + latency.samples, 0);
  const mean = (name: keyof typeof SAMPLES_MIN): LatencyValue => ({
    ms: all.reduce((sum, latency) => sum + latency[name].ms * latency.samples, 0) / samples,
    isLowerBound: all.some((latency) => latency[name].isLowerBound),
    hasFewSamples: samples / all.length < SAMPLES_MIN[name],
  });
  return { p50: mean("p50"), p99: mean("p99"), samples };
}

function meanOf(values: readonly (number | null)[]): number | null {
  const all = values.filter((value) => value !== null);
  return all.length === 0 ? null : all.reduce((sum, value) => sum + value, 0) / all.length;
}

function groupBy<Item, Key>(
  items: Iterable<Item>,
  keyOf: (item: Item) => Key,
): ReadonlyMap<Key, readonly Item[]> {
  const groups = new Map<Key, Item[]>();
  for (const item of items) addTo(groups, keyOf(item), item);
  return groups;
}
