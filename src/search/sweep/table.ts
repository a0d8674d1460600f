/** The table that compares the settings of a sweep, for the terminal and the top of the page. */

import { groupBy, maxBy, minBy } from "es-toolkit";
import { addTo } from "../../../checker/base/lists.js";
import { formatCount, formatList, formatPercent, formatRate } from "../../../checker/base/text.js";
import { describeExcuse } from "../../../checker/run/excuses.js";
import { formatSetting } from "../../config/axes.js";
import type { SweepTable } from "../../result/diagnosis/result.js";
import { STALE } from "../../result/diagnosis/scorecard.js";
import { formatSpeed } from "./figures.js";
import type { SweepReport } from "./report.js";
import {
  findNeeded,
  isGuaranteed,
  LINEARIZABLE,
  type Property,
  type SettingSummary,
} from "./rows.js";

export interface SweepColumn {
  readonly title: string;
  readonly format: (setting: SettingSummary) => string;
  /** What it says, unless the title is enough. */
  readonly legend?: string;
  /** Set if it has the answer of a check. */
  readonly isProperty?: boolean;
  /** Set if the load without faults is enough to fill it. */
  readonly isFigure?: boolean;
}

/** The first table of a sweep has only the figures, which the load without faults gives. */
export type TableContent = "figures" | "all";

/** The sentence above the table. It names the values of `--set` that all rows share. */
export function describeSweep({ settings, fixed, database, faults, merged }: SweepReport): string {
  // A sweep chooses the settings of the workload itself, and only the page lists them.
  const shared = Object.entries(fixed).filter(([field]) => /^set (?!workload\.)/.test(field));
  const own = shared.length > 0 ? `, with ${formatSetting(Object.fromEntries(shared))}` : "";
  const under = faults.length === 0 ? "without faults" : `under ${formatList(faults)}`;
  const parts = merged ? `, in ${formatCount(merged.parts, "part")}` : "";
  const begun = settings.filter(({ properties }) => properties.length > 0).length;
  const some = begun < settings.length ? `${begun} of ` : "";
  return `Compared ${some}${formatCount(settings.length, "setting")} of ${database}${own}${parts}, ${under}:`;
}

export const findProperty = ({ properties }: SettingSummary, name: string): Property | undefined =>
  properties.find((one) => one.name === name);

const NOT_REFUTED = "not refuted";

/** Violations of linearizability can be rare, so runs without one do not show that a setting has it. */
export function formatLinearizable(
  setting: SettingSummary,
  all: readonly SettingSummary[],
): string {
  const property = findProperty(setting, LINEARIZABLE);
  if (property === undefined) return "?";
  const hasHeld = property.status === "valid" || property.hasHeldSoFar === true;
  if (!hasHeld || isGuaranteed(property, all)) return property.answer;
  return property.status === "valid" ? NOT_REFUTED : `${NOT_REFUTED}?`;
}

const SOME = "some";

/** The share is that of the load without faults, because only there all settings get the same requests. */
function formatStale(setting: SettingSummary, hadFaults = true): string {
  const { staleShare, reads } = setting;
  const { status, answer } = findProperty(setting, STALE) ?? {};
  if (status === "valid") return answer!;
  if (reads.stale === 0 && status === "invalid") return SOME;
  if (reads.stale === 0 && staleShare === null) return "?";

  // Where one read is more than a percent, a share would look more exact than it is.
  const share = reads.total < 100 ? `${reads.stale} of ${reads.total}` : formatPercent(staleShare!);
  // Beside settings that went through faults, a share of 0 would look like a result of those.
  return reads.stale === 0 && hadFaults ? `${share}?` : share;
}

function formatFailed({ requests: { failed, total } }: SettingSummary): string {
  if (total === 0) return "?";
  return failed === 0 ? "none" : formatPercent(failed / total);
}

/** Successful reads and writes per second. */
export const sumThroughput = ({ read, write }: SettingSummary): number | null =>
  (read ?? write) && (read?.throughput ?? 0) + (write?.throughput ?? 0);

/** What theory guarantees, in the words of `--expect`. Linearizability includes the others. */
function formatGuarantees({ properties }: SettingSummary, all: readonly SettingSummary[]): string {
  if (properties.length === 0) return "?";

  const words = new Set(properties.filter((one) => isGuaranteed(one, all)).map(findNeeded));
  return words.has("linearizable") ? "linearizable" : [...words].join(", ") || "nothing";
}

/** Such as `2 down`, `4 down, not n1` or `none: reads stop`. */
function formatSurvival({ survives }: SettingSummary): string {
  if (survives === null) return "?";

  const { count, except, tried } = survives;
  if (count === 0) return `none: ${tried.find(({ blocked }) => blocked)!.blocked}s stop`;
  return `${count} down${except ? `, not ${except}` : ""}`;
}

/** The columns after the name of the setting. */
export function listColumns({
  settings,
  isClosedLoop,
  faults,
}: SweepReport): readonly SweepColumn[] {
  // A weaker model that only some settings promise was not checked for the others.
  const all = settings.flatMap(({ properties }) => properties);
  const compared = all.filter(
    ({ name, checker, isExpected }) =>
      checker !== "consistency" || name === "linearizable" || isExpected,
  );
  const ofProperties = [...new Set(compared.map(({ name }) => name))].map((title): SweepColumn => {
    if (title === LINEARIZABLE) {
      const legend = `"${NOT_REFUTED}" if no run has violated it, but nothing guarantees it`;
      return {
        title,
        format: (one) => formatLinearizable(one, settings),
        legend,
        isProperty: true,
      };
    }
    if (title !== STALE) {
      return { title, format: (one) => findProperty(one, title)?.answer ?? "?", isProperty: true };
    }

    const legend = `the share under the load without faults, or "${SOME}" if there were any only at other times`;
    return { title, format: (one) => formatStale(one, faults.length > 0), legend, isFigure: true };
  });
  const ofLatencies = (["write", "read"] as const).map((title): SweepColumn => {
    const format: SweepColumn["format"] = (one) => (one[title] ? formatSpeed(one[title]) : "?");
    const legend =
      "the median time without faults, and its spread within and between the runs. Settings whose spreads overlap do not differ";
    return { title, format, legend, isFigure: true };
  });

  return [
    ...ofProperties,
    // kvtest knows no theory for the settings of a user's store, so it must not deny a guarantee.
    all.some((one) => isGuaranteed(one, settings)) && {
      title: "guarantees",
      format: (one: SettingSummary) => formatGuarantees(one, settings),
      legend: "what theory or the definition promises; the other columns are what the runs showed",
    },
    isClosedLoop && {
      title: "throughput",
      format: (one: SettingSummary) =>
        sumThroughput(one) === null ? "?" : formatRate(sumThroughput(one)!),
      isFigure: true,
    },
    ...ofLatencies,
    settings.some(({ requests }) => requests.failed > 0) && {
      title: "failed requests",
      format: formatFailed,
      legend: "the requests that were refused, failed or got no answer, without faults",
      isFigure: true,
    },
    settings.some(({ survives, obstacle }) => survives ?? obstacle) && {
      title: "survives",
      format: formatSurvival,
      legend:
        "how many nodes were down while the others read and wrote every key, rightly or not. Each node is tried alone, and then one group of each size",
    },
  ].filter((column) => column !== false);
}

/** Smaller ratios between the loads of two settings are chance. */
const UNEQUAL_LOAD = 1.25;

/** Says what limits the figures, and why a cell is "?" although its setting has a verdict. */
export function listNotes(report: SweepReport, content: TableContent = "all"): readonly string[] {
  const { settings, isClosedLoop } = report;
  const machine = report.merged ? "the machine of a part" : "this machine";
  const byNote = new Map<string, string[]>();
  for (const one of settings) {
    const { name, properties, status, write, read, wasBusy, obstacle } = one;
    const open = listColumns(report)
      .flatMap(({ title }) => findProperty(one, title) ?? [])
      .filter(
        (property) => content === "all" && status !== "unknown" && property.status === "unknown",
      );
    const notes = [
      ...Object.entries(groupBy(open, ({ detail }) => detail)).map(
        ([detail, same]) =>
          `? ${same.map((row) => row.name).join(", ")}: ${detail.replace(/\.$/, "")}`,
      ),
      properties.length > 0 &&
        !(write && read) &&
        "? latency: too few requests succeeded within --time-limit",
      properties.some((one) => findNeeded(one) === "limit" && one.status === "invalid") &&
        "a limit also counts the time with faults, unlike the columns write and read",
      ...(one.excuses ?? []).map((excuse) => `excused: ${describeExcuse(excuse)}`),
      obstacle && `? survives: ${obstacle}`,
      wasBusy && `the latencies may be too long, because ${machine} was at times too busy`,
    ];
    for (const note of notes) if (note) addTo(byNote, note, name);
  }

  // Clients that cannot keep up flatter the latency of their setting.
  const loads = settings
    .filter((one) => one.write && !isClosedLoop)
    .map((one) => ({ name: one.name, rate: sumThroughput(one)! }));
  const least = minBy(loads, ({ rate }) => rate);
  const most = maxBy(loads, ({ rate }) => rate);
  const unequal =
    least && most && UNEQUAL_LOAD * least.rate < most.rate && !("rate" in settings[0]!.setting)
      ? [
          `The load differed: ${formatRate(least.rate)} with ${least.name}, ${formatRate(most.rate)} with ${most.name}. Lower --rate, or raise --concurrency.`,
        ]
      : [];
  return [...[...byNote].map(([note, names]) => `${note} (${formatList(names)})`), ...unequal];
}

export function tabulateSweep(report: SweepReport, content: TableContent = "all"): SweepTable {
  const { settings } = report;
  const hasSome = settings.some((one) => formatStale(one) === SOME);
  return {
    heading: content === "all" ? describeSweep(report) : "Under load without faults:",
    settings: settings.map(({ name }) => name),
    columns: listColumns(report)
      .filter(({ isFigure }) => content === "all" || isFigure)
      .map(({ title, format, legend, isProperty }) => ({
        title,
        cells: settings.map(format),
        legend,
        isProperty,
      })),
    briefLegends: hasSome
      ? [`${SOME}: there were stale reads, but none under the load without faults`]
      : [],
    notes: listNotes(report, content),
  };
}
