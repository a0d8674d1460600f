/** Compares two runs: settings that differ, results of the checkers, and measurements with the better value marked. */

import { toKebabCase } from "../../checker/base/text.js";
import { type LatencyValue, OPERATION_KINDS } from "../../checker/run/performance-details.js";
import { formatLatency } from "../../checker/run/performance-text.js";
import type { Validity } from "../../checker/verdict.js";
import type { RunConfig } from "../core/test-spec.js";
import { formatNumber, formatDuration, formatPercent, formatRate, truncate } from "./chart/format.js";
import { type CheckerDetails, readCheckerDetails } from "./findings.js";
import type { RunVerdict } from "./report-input.js";

export interface ComparedRun {
  readonly name: string;
  /** null: unknown. */
  readonly config: RunConfig | null;
  readonly verdict: RunVerdict;
}

export interface ComparedSetting {
  /** The option of `kvtest run`, such as `--write-quorum`. */
  readonly name: string;
  /** As given on the command line; null: the run has no such setting. */
  readonly a: string | null;
  readonly b: string | null;
}

export interface CheckerAnswer {
  readonly status: Validity;
  readonly because: string;
}

export interface ComparedChecker {
  readonly name: string;
  /** null: the checker did not run. */
  readonly a: CheckerAnswer | null;
  readonly b: CheckerAnswer | null;
}

type Unit = "ms" | "share" | "per second" | "count";

export interface ComparedFigure {
  readonly name: string;
  readonly unit: Unit;
  /** In its unit, shares in 0..1; null: not measured. */
  readonly a: number | null;
  readonly b: number | null;
  /** b - a. */
  readonly difference: number | null;
  /** b / a; null also where a is 0. */
  readonly ratio: number | null;
  /** null: equal, or unknown for one run. A value of an invalid run is never better. */
  readonly better: "a" | "b" | null;
  /** Only for percentiles: the same values, with what limits their meaning. */
  readonly latencies?: { readonly a: LatencyValue | null; readonly b: LatencyValue | null };
}

export interface Comparison {
  readonly a: string;
  readonly b: string;
  /** Only those in which they differ. */
  readonly settings: readonly ComparedSetting[];
  /** The verdict on the whole run first. */
  readonly checkers: readonly ComparedChecker[];
  readonly figures: readonly ComparedFigure[];
}

export const compareRuns = (a: ComparedRun, b: ComparedRun): Comparison => ({
  a: a.name,
  b: b.name,
  settings: compareSettings(a.config, b.config),
  checkers: compareCheckers(a.verdict, b.verdict),
  figures: measure(readCheckerDetails(a.verdict), readCheckerDetails(b.verdict)).map((figure) => {
    const better = figure.better !== null && (figure.better === "a" ? a : b);
    return better !== false && better.verdict.status === "invalid" ? { ...figure, better: null } : figure;
  }),
});

/** The figures of the statistics are compared instead. */
const compareCheckers = (a: RunVerdict, b: RunVerdict): readonly ComparedChecker[] => {
  const names = new Set([...a.verdicts, ...b.verdicts].map(({ checker }) => checker));
  names.delete("statistics");
  return [
    { name: "verdict", a: { status: a.status, because: a.because }, b: { status: b.status, because: b.because } },
    ...[...names].map((name) => ({ name, a: said(a, name), b: said(b, name) })),
  ];
};

const said = ({ verdicts }: RunVerdict, name: string): CheckerAnswer | null => {
  const found = verdicts.find(({ checker }) => checker === name);
  return found === undefined ? null : { status: found.status, because: found.because };
};

/** Differ between all runs, or follow from other settings. */
const IGNORED: ReadonlySet<string> = new Set([
  "id",
  "startedAt",
  "command",
  "format",
  "suite",
  "database.title",
  "database.isBuiltIn",
  "database.description",
  "database.logs",
  "database.messages",
  "database.hasOwnClient",
  "database.keyPrefix",
  "database.weakSettings",
  "database.readsLocally",
  "database.latestWriteWins",
  "database.onlyLeaderAnswers",
  "workload.isBuiltIn",
  "workload.description",
  "workload.check.name",
]);

/** Options whose name or unit differs from that in config.json. Others are the last part of the path in kebab case. */
const OPTIONS: { readonly [path: string]: readonly [option: string, unit?: "s"] } = {
  version: ["kvtest version"],
  simulated: ["--simulate"],
  claims: ["--expect"],
  "workload.check.consistency": ["expected models"],
  timeLimitMs: ["--time-limit", "s"],
  "workload.name": ["--workload"],
  "nemesis.faults": ["--nemesis"],
  "nemesis.intervalMs": ["--nemesis-interval", "s"],
  "nemesis.timing": ["--schedule"],
  "nemesis.partitions": ["--set partition.shapes"],
  "database.name": ["--db"],
  "database.version": ["version"],
  "database.image": ["--db-image"],
};

/** Their fields are given with `--set`, and these words before them. */
const SETTINGS: { readonly [path: string]: string } = {
  "database.settings.": "",
  "workload.options.": "workload.",
  "nemesis.params.": "",
};
/** Settings that have flags of their own. */
const FLAGS: readonly string[] = [
  "mode",
  "write-quorum",
  "read-quorum",
  "read-from",
  "replication-delay",
  "isolation",
  "bug",
];

const compareSettings = (a: RunConfig | null, b: RunConfig | null): readonly ComparedSetting[] => {
  const [left, right] = [a, b].map((config) => new Map(config === null ? [] : listSettings(config, "")));
  return [...new Set([...(left?.keys() ?? []), ...(right?.keys() ?? [])])].flatMap((name) => {
    const setting = { name, a: left?.get(name) ?? null, b: right?.get(name) ?? null };
    return setting.a === setting.b ? [] : [setting];
  });
};

const listSettings = (node: object, prefix: string): readonly (readonly [option: string, value: string])[] =>
  Object.entries(node).flatMap(([name, value]: [string, unknown]) => {
    const path = `${prefix}${name}`;
    if (IGNORED.has(path) || value === null) return [];
    if (typeof value === "object" && !Array.isArray(value)) return listSettings(value, `${path}.`);
    const [option = `--${toKebabCase(name.replace(/Ms$/, ""))}`, unit] = OPTIONS[path] ?? [];
    const setting = prefix === "database.settings." ? name : toKebabCase(name);
    const given =
      Object.hasOwn(SETTINGS, prefix) && !FLAGS.includes(name) ? `--set ${SETTINGS[prefix]}${setting}` : option;
    return [[given, formatOption(path, value, unit)]];
  });

function formatOption(path: string, value: unknown, unit: "s" | undefined): string {
  if (path === "nodes" && Array.isArray(value)) return String(value.length);
  if (unit === "s" && typeof value === "number") return String(Number((value / 1000).toPrecision(3)));
  // Ranges of times are written with dots, lists of names with commas.
  if (Array.isArray(value)) return truncate(value.join(typeof value[0] === "number" ? ".." : ","), 120) || "none";
  return value === true ? "yes" : value === false ? "no" : truncate(String(value), 120);
}

const measure = (left: CheckerDetails, right: CheckerDetails): readonly ComparedFigure[] => {
  const figures: ComparedFigure[] = [];
  const add = (
    name: string,
    unit: Unit,
    want: "less" | "more" | "neither",
    of: (found: CheckerDetails) => number | null | undefined,
  ): void => {
    const figure = figureOf({ name, unit }, want, [of(left) ?? null, of(right) ?? null]);
    if (figure.a !== null || figure.b !== null) figures.push(figure);
  };
  for (const kind of OPERATION_KINDS) {
    const of = ({ statistics }: CheckerDetails) => statistics?.[kind];
    add(`${kind}s, throughput`, "per second", "more", (found) => of(found)?.throughput);
    add(`${kind}s, not sent`, "count", "less", (found) => of(found)?.unsent);
    add(`${kind}s, availability`, "share", "more", (found) => of(found)?.availability);
    add(`${kind}s, availability during faults`, "share", "more", (found) => of(found)?.duringFaults?.availability);
    add(`${kind}s, longest outage`, "ms", "less", (found) => of(found)?.longestOutageMs);
    for (const q of ["p50", "p95", "p99"] as const) {
      const [a = null, b = null] = [left, right].map((found) => of(found)?.latency?.[q]);
      if (a !== null || b !== null) figures.push(compareLatencies(`${kind}s, ${q}`, a, b));
    }
  }
  add("stale reads", "share", "less", ({ fresh }) => fresh?.share);
  add("inversions", "count", "less", ({ fresh }) => fresh?.inversions);
  add("staleness, p95", "ms", "less", ({ fresh }) => fresh?.staleForMs?.p95);
  add("staleness, max", "ms", "less", ({ fresh }) => fresh?.staleForMs?.max);
  add("versions behind, max", "count", "less", ({ fresh }) => fresh?.versionsBehindMax);
  add("keys not linearizable", "count", "less", ({ linearizable }) => linearizable?.invalidKeyCount);
  add("convergence time", "ms", "less", ({ converges }) => converges?.timeToAgreeMs);
  add("diverged keys", "count", "less", ({ converges }) => converges?.disagreementCount);
  add("lost writes", "count", "less", ({ lostWrites }) => lostWrites?.count);
  return figures;
};

/** A lower bound has no difference to anything, and is never the better value. */
function compareLatencies(name: string, a: LatencyValue | null, b: LatencyValue | null): ComparedFigure {
  const figure = figureOf({ name, unit: "ms" }, "less", [a?.ms ?? null, b?.ms ?? null]);
  const isExact = a?.isLowerBound !== true && b?.isLowerBound !== true;
  const best = figure.better === null ? null : { a, b }[figure.better];
  const better =
    best?.isLowerBound === true || a?.hasFewSamples === true || b?.hasFewSamples === true ? null : figure.better;
  return { ...figure, ...(isExact ? {} : { difference: null, ratio: null }), better, latencies: { a, b } };
}

const figureOf = (
  of: Pick<ComparedFigure, "name" | "unit">,
  want: "less" | "more" | "neither",
  [a, b]: readonly [number | null, number | null],
): ComparedFigure => {
  if (a === null || b === null) return { ...of, a, b, difference: null, ratio: null, better: null };
  const better = a === b || want === "neither" ? null : a < b === (want === "less") ? "a" : "b";
  return { ...of, a, b, difference: b - a, ratio: a === 0 ? null : b / a, better };
};

/** A dash stands for a value that was not measured. */
export const formatFigure = ({ unit, latencies, ...values }: ComparedFigure, side: "a" | "b"): string => {
  const [figure, latency = null] = [values[side], latencies?.[side]];
  if (latency !== null) return formatLatency(latency);
  if (figure === null) return "–";
  return { ms: formatDuration, share: formatPercent, "per second": formatRate, count: formatNumber }[unit](figure);
};

/**
 * The difference between b and a: in percentage points for shares, otherwise in percent, or as a factor above 10. Empty if
 * one of them was not measured.
 */
export const formatChange = ({ unit, difference, ratio }: ComparedFigure): string => {
  if (difference === null) return "";
  if (difference === 0) return "=";
  const sign = difference < 0 ? "−" : "+";
  if (unit === "share") return `${sign}${(100 * Math.abs(difference)).toFixed(1)} points`;
  if (ratio === null || !Number.isFinite(ratio)) return "";
  if (ratio > 10) return `× ${ratio.toFixed(ratio < 100 ? 1 : 0)}`;
  const change = Math.abs(ratio - 1) * 100;
  return `${sign}${change.toFixed(change < 10 ? 1 : 0)} %`;
};
