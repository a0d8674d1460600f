/** Draws a whole search: a lane for each cluster, with its trials in the colours of their mixes. */

import { groupBy } from "es-toolkit";
import type { TopLevelSpec } from "vega-lite";
import { countEach } from "../../../checker/base/lists.js";
import { formatCount, formatNumber } from "../../../checker/base/text.js";
import { MIX_MEANINGS } from "../../core/plan/mix-meanings.js";
import { type Html, html } from "../../result/report/chart/html.js";
import { CHART_CONFIG, renderChart } from "../../result/report/chart/svg-chart.js";
import type { ClusterRecord } from "../record/cluster.js";
import {
  listClusterRecords,
  listEndedClusters,
  listTrialRecords,
  type SearchRecord,
} from "../record/records.js";
import type { TrialRecord } from "../record/trial.js";
import { hasVerdict, hasViolation } from "../record/weigh.js";
import { isRerun } from "../rerun/policy.js";
import type { SearchScope } from "./conclusion.js";

/** The records that one part has of a search. */
export interface PartRecords {
  /** The number of the part, from 1, or null if the page has only one. */
  readonly part: number | null;
  readonly scope: Pick<SearchScope, "shares">;
  readonly records: readonly SearchRecord[];
}

/** A time, in ms since the search of its part began. */
interface Span {
  readonly fromMs: number;
  readonly toMs: number;
}

/** The life of one cluster, from its start to its verdict. */
export interface Lane extends Span {
  /** Its number, after that of its part and its workload if the page has several: "3" or "lock 2.3". */
  readonly name: string;
  readonly trials: readonly (Span & { readonly mix: string })[];
  readonly cluster: ClusterRecord;
}

/** The mix of all trials that repeat a defect. */
export const RERUNS = "reruns";

/**
 * Lists the clusters of each part in the order in which they started. Those that were stopped count only in
 * the result so far of a test that was interrupted.
 */
export function listLanes(parts: readonly PartRecords[], isSoFar = false): readonly Lane[] {
  return parts.flatMap((search) => {
    const trials = groupBy(listTrialRecords(search.records), ({ cluster }) => cluster);
    return (isSoFar ? listEndedClusters : listClusterRecords)(search.records)
      .toSorted((a, b) => a.cluster - b.cluster)
      .map((cluster) => describeLane(cluster, trials[cluster.cluster] ?? [], search));
  });
}

function describeLane(
  cluster: ClusterRecord,
  records: readonly TrialRecord[],
  { part, scope }: PartRecords,
): Lane {
  const findShare = (name?: string) => scope.shares.find((share) => share.name === name);
  const trials = records.flatMap((trial) => {
    const { endedMs, tookMs, share } = trial;
    const mix = isRerun(trial) ? RERUNS : (findShare(share)?.mix ?? share);
    return endedMs === undefined ? [] : { mix, fromMs: endedMs - tookMs, toMs: endedMs };
  });

  // The start of a cluster that got its verdict from a later process was not recorded.
  const { endedMs = 0, tookMs } = cluster;
  const fromMs = tookMs === undefined ? (trials[0]?.fromMs ?? endedMs) : endedMs - tookMs;

  const subject = findShare(records[0]?.share)?.workload;
  const number = `${part === null ? "" : `${part}.`}${cluster.cluster + 1}`;
  const name = subject === undefined ? number : `${subject} ${number}`;
  return { name, cluster, trials, fromMs, toMs: endedMs };
}

/** The text at the end of a lane whose cluster has not passed. */
export interface LaneMark {
  readonly text: string;
  /** Whether the cluster has a defect that the suite does not accept. */
  readonly isNew: boolean;
  /** Where a click leads. */
  readonly href: string;
}

/** Red is left to the failures, and grey to the reruns. A test with more mixes repeats the colours. */
const MIX_COLOURS = [
  "#3b78d8",
  "#e9a820",
  "#2ba58b",
  "#9467bd",
  "#7cc4ea",
  "#9a6b44",
  "#a3c644",
  "#e48ac8",
  "#22657f",
  "#d8c58a",
  "#3f7d32",
  "#b7a6e8",
  "#5b2f78",
  "#7fdcc4",
];

/** In pixels. The lanes of a long search become thinner, so that it still fits on a screen. */
const LANE_HEIGHT = 20;
const PICTURE_HEIGHT_MAX = 480;

/** Renders the picture of these lanes, below its legend. `id` must be unique within the page. */
export async function drawSearch(
  id: string,
  lanes: readonly Lane[],
  markLane: (lane: Lane) => LaneMark,
): Promise<Html> {
  const counts = countEach(lanes.flatMap(({ trials }) => trials.map(({ mix }) => mix)));
  const mixes = [...counts.keys()].sort(
    (a, b) => Number(a === RERUNS) - Number(b === RERUNS) || a.localeCompare(b, "en"),
  );
  const label = (mix: string): string => `${mix} (${formatNumber(counts.get(mix)!)})`;
  const colours = mixes.map((mix, i) =>
    mix === RERUNS ? "var(--edge)" : MIX_COLOURS[i % MIX_COLOURS.length]!,
  );

  const toRow = (lane: string, { fromMs, toMs }: Span) => ({
    lane,
    from: fromMs / 1000,
    to: toMs / 1000,
  });
  const lives = lanes.map((lane) => toRow(lane.name, lane));
  const bars = lanes.flatMap(({ name, trials }) =>
    trials.map((trial) => ({ ...toRow(name, trial), mix: label(trial.mix) })),
  );
  const marks = lanes
    .filter(({ cluster }) => !hasVerdict(cluster) || hasViolation(cluster))
    .map((lane) => ({ ...toRow(lane.name, lane), ...markLane(lane) }));

  const spec = (width: number): TopLevelSpec => ({
    width,
    height: Math.min(PICTURE_HEIGHT_MAX, LANE_HEIGHT * lanes.length),
    // The names of the lanes and the marks take their room from the width.
    autosize: "fit-x",
    config: CHART_CONFIG,
    encoding: {
      y: {
        field: "lane",
        type: "ordinal",
        scale: {
          domain: lanes.map(({ name }) => name),
          type: "band",
          paddingInner: 0.25,
          paddingOuter: 0.2,
        },
        axis: {
          title: null,
          ticks: false,
          domain: false,
          labelOverlap: true,
          labelPadding: 6,
        },
      },
    },
    layer: [
      {
        data: { values: lives },
        mark: { type: "bar", color: "var(--line)" },
        encoding: { x: encodeTime("from", width), x2: { field: "to" } },
      },
      {
        data: { values: bars },
        mark: { type: "bar", stroke: "var(--bg)", strokeWidth: 0.5 },
        encoding: {
          x: encodeTime("from", width),
          x2: { field: "to" },
          fill: {
            field: "mix",
            type: "nominal",
            scale: { domain: mixes.map(label), range: colours },
            legend: null,
          },
        },
      },
      {
        data: { values: marks },
        mark: { type: "text", align: "left", dx: 4, fontWeight: 700 },
        encoding: {
          x: encodeTime("to", width),
          text: { field: "text" },
          href: { field: "href" },
          color: {
            condition: { test: "datum.isNew", value: "var(--bad)" },
            value: "var(--warn)",
          },
        },
      },
    ],
  });

  const failed = marks.filter(({ isNew }) => isNew).length;
  const summary = `${formatCount(lanes.length, "cluster")}, of which ${failed} failed. Trials: ${mixes.map(label).join(", ")}.`;
  const chart = { id, label: summary, hasLinks: true, spec };
  // The legend of a chart has fixed columns, whereas this one wraps on a narrow screen.
  const legend = mixes.map(
    (mix, i) =>
      html`<li><svg width="11" height="11" aria-hidden="true"><rect width="11" height="11" fill="${colours[i]!}"/></svg> ${label(mix)}</li>`,
  );
  return html`<ul class="legend">${legend}</ul>${await renderChart(chart, { wide: 1190, narrow: 360 })}`;
}

const encodeTime = (field: string, width: number) =>
  ({
    field,
    type: "quantitative",
    scale: { nice: false },
    axis: { title: null, labelExpr: "datum.label + ' s'", tickCount: Math.ceil(width / 90) },
  }) as const;

/** Says what the names in the legend of the picture stand for. */
export function explainMixes(lanes: readonly Lane[]): Html {
  const used = new Set(lanes.flatMap(({ trials }) => trials.map(({ mix }) => mix)));
  const items = Object.entries({ ...MIX_MEANINGS, [RERUNS]: "trials that repeat a defect" })
    .filter(([name]) => used.has(name))
    .map(([name, meaning]) => html`<dt>${name}</dt><dd>${meaning}</dd>`);
  return html`<p class="note">A mix is a list of faults with a theme, from which a trial takes its steps.</p><dl class="mixes">${items}</dl>`;
}
