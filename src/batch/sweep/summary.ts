/**
 * Summarizes the runs of a sweep, for `sweep.json`, the page and the terminal. A database is configured before the faults
 * are known, so runs that differ only in their faults belong to one setting.
 */

import { addTo } from "../../../checker/base/lists.js";
import { toKebabCase } from "../../../checker/base/text.js";
import type { Latency, LatencyValue, OperationKind } from "../../../checker/run/performance-details.js";
import { type Validity, worstValidity } from "../../../checker/verdict.js";
import type { Guarantees } from "../../core/guarantees.js";
import type { MeasuredRun } from "./figures.js";
import { judgeProperties, type Property } from "./properties.js";
import { formatSettingShort, type Setting, isAboutFaults } from "./settings.js";
import type { SweepPlan } from "./sweep-plan.js";

/** Means over the runs. */
export interface MeanLatency {
  readonly p50: LatencyValue;
  readonly p99: LatencyValue;
  /** Of all runs together. */
  readonly samples: number;
}

/** The share of the time without an outage: its mean over the runs, and the lowest and highest of them. */
export interface Served {
  readonly availability: number | null;
  readonly range?: readonly [number, number];
}

/** Of reads or of writes, which are served during faults if there were any. Null always means "not measured". */
export interface KindSummary extends Served {
  readonly ok: number;
  readonly throughput: number | null;
  /** Without faults: from the runs that had none, or else from the time between faults. */
  readonly latency: MeanLatency | null;
  readonly latencyInFaults: MeanLatency | null;
  /** The share of the due operations that its clients could send outside faults. */
  readonly sent: number | null;
}

type ByKind<T> = { readonly [kind in OperationKind]: T };

export interface SettingSummary extends ByKind<KindSummary> {
  /** Only what differs between the settings. */
  readonly setting: Setting;
  /** Such as `R=2 W=2`. */
  readonly name: string;
  /** What its quorums count, such as `2 followers and the leader`; empty if that is unknown. */
  readonly meaning: string;
  /** Number of runs with a result, and of planned ones. */
  readonly runs: number;
  readonly planned: number;
  readonly properties: readonly Property[];
  /** Why a run is no evidence, each reason once. */
  readonly problems: readonly string[];
  /** Why one of its runs is neither valid nor invalid; null: none is. */
  readonly unknown: string | null;
  /** Whether all its runs have ended with successful reads and writes, and without a crash. */
  readonly works: boolean;
  /** For each choice of faults, if there are several. */
  readonly byFaults: readonly (ByKind<KindSummary> & { readonly name: string })[];
  /** For each trial by name, if a run has several. */
  readonly trials: readonly (ByKind<Served> & { readonly name: string })[];
  /** Why one of its runs is invalid; null: none is. */
  readonly invalid: string | null;
  /** For the clients in each data centre, if there are several. */
  readonly datacenters: readonly (ByKind<Pick<KindSummary, "latency" | "availability">> & { readonly name: string })[];
  /** Folders of its runs within `runs/`. */
  readonly folders: readonly string[];
}

/** An option or a setting of the database that has several values. */
export interface Dimension {
  /** As in `SettingSummary.setting`. */
  readonly key: string;
  /** With its meaning, if that is known. */
  readonly title: string;
}

export interface SweepSummary {
  readonly format: 3;
  readonly plan: SweepPlan;
  readonly database: string;
  /** The worst verdict of the runs. A run that is missing counts as unknown. */
  readonly status: Validity;
  /** Number of planned and of finished runs. */
  readonly planned: number;
  readonly finished: number;
  /** The kinds of faults that were injected. */
  readonly faults: readonly string[];
  readonly dimensions: readonly Dimension[];
  readonly settings: readonly SettingSummary[];
}

/** What is known about a setting of the plan before it runs. */
export interface Described {
  readonly database: string;
  readonly guarantees: Guarantees;
}

/** `described`: for each setting of the plan. */
export function summarizeSweep(
  plan: SweepPlan,
  described: readonly Described[],
  runs: readonly MeasuredRun[],
): SweepSummary {
  const all = plan.settings;
  const varying = [...new Set(all.flatMap(Object.keys))].filter((key) => new Set(all.map((one) => one[key])).size > 1);
  const keys = varying.filter((key) => !isAboutFaults(key));
  const select = (index: number, some: readonly string[]): Setting =>
    Object.fromEntries(some.map((key) => [key, all[index]?.[key] ?? ""]));
  const groups = [...groupBy(all.keys(), (index) => JSON.stringify(select(index, keys))).values()];
  const bySetting = groupBy(runs, ({ setting }) => setting);
  const runsOf = (indexes: readonly number[]): readonly MeasuredRun[] =>
    indexes.flatMap((index) => bySetting.get(index) ?? []);
  const properties = judgeProperties(
    plan,
    groups.map((group) => ({ runs: runsOf(group), guarantees: group.map((index) => described[index]!.guarantees) })),
  );
  const faultKeys = varying.filter(isAboutFaults);
  const settings = groups.map((group, i): SettingSummary => {
    const [own, setting] = [runsOf(group), select(group[0]!, keys)];
    const { meanings = {} } = described[group[0]!]!.guarantees;
    const planned = group.length * plan.repeat;
    const [read, write] = [summarizeKind(own, "read"), summarizeKind(own, "write")];
    return {
      setting,
      name: formatSettingShort(setting),
      meaning: Object.entries(meanings)
        .flatMap(([key, { value }]) => (keys.includes(key) ? (value ?? []) : []))
        .join(", "),
      runs: own.length,
      planned,
      read,
      write,
      properties: properties[i]!,
      problems: [...new Set(own.flatMap(({ problem }) => problem?.because ?? []))],
      unknown: own.filter(({ status }) => status === "unknown").map(explainUnknown)[0] ?? null,
      works:
        own.length >= planned &&
        write.ok > 0 &&
        (read.ok > 0 || own.every((run) => run.read === null)) &&
        own.every(({ problem }) => problem?.isFailure !== true),
      byFaults: (group.length < 2 ? [] : group).map((index) => ({
        name: formatSettingShort(select(index, faultKeys)),
        read: summarizeKind(runsOf([index]), "read"),
        write: summarizeKind(runsOf([index]), "write"),
      })),
      trials: summarizeTrials(own),
      invalid: own.filter(({ status }) => status === "invalid").map(explainInvalid)[0] ?? null,
      datacenters: summarizeDatacenters(own),
      folders: own.flatMap(({ dir }) => dir ?? []),
    };
  });
  const planned = plan.settings.length * plan.repeat;
  return {
    format: 3,
    plan,
    database: [...new Set(described.map(({ database }) => database))].join(", "),
    status: worstValidity([...runs, ...(runs.length < planned ? [{ status: "unknown" as const }] : [])]),
    planned,
    finished: runs.length,
    faults: [
      ...new Set(
        runs.flatMap(({ faults, config: { nemesis } }) =>
          faults === 0 ? [] : nemesis.faults.length === 0 ? "faults" : nemesis.faults,
        ),
      ),
    ],
    dimensions: keys.map((key) => {
      const units = new Set(described.map(({ guarantees }) => guarantees.meanings?.[key]?.unit));
      const [unit] = units.size === 1 ? units : [];
      const name = key.startsWith("set ") ? key.slice(4) : toKebabCase(key);
      return { key, title: unit === undefined ? name : unit.includes("(") ? `${name}: ${unit}` : `${name} (${unit})` };
    }),
    settings,
  };
}

function summarizeKind(runs: readonly MeasuredRun[], kind: OperationKind): KindSummary {
  const figuresOf = (some: readonly MeasuredRun[]) => some.flatMap((run) => run[kind] ?? []);
  const calm = runs.filter(({ faults }) => faults === 0);
  const usual = figuresOf(calm.length > 0 ? calm : runs);
  const troubled = figuresOf(calm.length < runs.length ? runs.filter(({ faults }) => faults > 0) : runs);
  return {
    ok: figuresOf(runs).reduce((sum, { ok }) => sum + ok, 0),
    throughput: meanOf(usual.map(({ throughput }) => throughput)),
    latency: meanLatency(usual.map(({ latency }) => latency)),
    latencyInFaults: meanLatency(figuresOf(runs).map(({ latencyInFaults }) => latencyInFaults)),
    availability: meanOf(troubled.map(({ availability }) => availability)),
    // Runs with other faults are no repetitions.
    ...(new Set(runs.map(({ setting }) => setting)).size === 1 && summarizeServed(troubled)),
    sent: meanOf(usual.map(({ sent }) => sent)),
  };
}

function summarizeServed(runs: readonly Served[]): Served {
  const shares = runs.flatMap(({ availability }) => availability ?? []);
  const range = [Math.min(...shares), Math.max(...shares)] as const;
  return { availability: meanOf(shares), ...(range[0] < range[1] && { range }) };
}

function summarizeTrials(runs: readonly MeasuredRun[]): SettingSummary["trials"] {
  const listTrials = (kind: OperationKind) =>
    runs.flatMap((run) => ((run[kind]?.trials.length ?? 0) > 1 ? run[kind]!.trials : []));
  const summarize = (kind: OperationKind, trial: string) =>
    summarizeServed(listTrials(kind).filter(({ name }) => name === trial));
  const names = new Set([...listTrials("read"), ...listTrials("write")].map(({ name }) => name));
  return [...names].sort().map((name) => ({ name, read: summarize("read", name), write: summarize("write", name) }));
}

const explainInvalid = ({ problem, checks }: MeasuredRun): string =>
  checks.find(({ isClaimed, status }) => isClaimed && status === "invalid")?.name ?? problem?.because ?? "invalid";

/** A run is also unknown if nothing is expected of it. */
const explainUnknown = ({ problem, checks }: MeasuredRun): string =>
  (problem ?? checks.find(({ isClaimed, status }) => isClaimed && status === "unknown"))?.because ??
  "the database promises nothing with this setting and these faults; --expect says what must hold";

function summarizeDatacenters(runs: readonly MeasuredRun[]): SettingSummary["datacenters"] {
  const places = (kind: OperationKind) => runs.flatMap((run) => run[kind]?.datacenters ?? []);
  const summarize = (kind: OperationKind, place: string) => {
    const own = places(kind).filter(({ name }) => name === place);
    return {
      latency: meanLatency(own.map(({ latency }) => latency)),
      availability: meanOf(own.map(({ availability }) => availability)),
    };
  };
  const names = new Set([...places("read"), ...places("write")].map(({ name }) => name));
  return [...names].map((name) => ({ name, read: summarize("read", name), write: summarize("write", name) }));
}

/** Samples that a median and a 99th percentile need, as in a single run. */
const SAMPLES_MIN = { p50: 10, p99: 100 } as const;

function meanLatency(latencies: readonly (Latency | null)[]): MeanLatency | null {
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

function groupBy<Item, Key>(items: Iterable<Item>, keyOf: (item: Item) => Key): ReadonlyMap<Key, readonly Item[]> {
  const groups = new Map<Key, Item[]>();
  for (const item of items) addTo(groups, keyOf(item), item);
  return groups;
}
