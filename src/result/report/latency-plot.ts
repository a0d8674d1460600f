/**
 * The vega-lite specifications of the latency and throughput plots. They contain no data: the page
 * computes it for the visible range (`page/plots.ts`), and sets the width and the domains.
 */

import { compile, type TopLevelSpec } from "vega-lite";
import { OUTCOMES, PERCENTILES, PLOT_HEIGHTS } from "./plot-legend.js";

/**
 * Compiles the specifications for Vega. The build puts the result into the script of the page, so
 * that no run spends a third of a second on compiling them.
 */
export function compilePlots(): { readonly latency: object; readonly throughput: object } {
  return { latency: compile(LATENCY).spec, throughput: compile(THROUGHPUT).spec };
}

/** What both plots share. The page replaces the CSS variables by the colours of its theme. */
const SHARED = {
  width: 100,
  autosize: "none",
  background: "transparent",
  params: [
    { name: "range", value: [0, 1] },
    { name: "extent", value: [1, 10] },
    { name: "ticks", value: [1, 10] },
  ],
  config: {
    aria: false,
    font: "var(--font)",
    view: { stroke: null },
    axis: {
      title: null,
      labelColor: "var(--dim)",
      labelFontSize: 11,
      gridColor: "var(--line)",
      domain: false,
      ticks: false,
      labelPadding: 6,
    },
  },
} satisfies Partial<TopLevelSpec>;

/** The time axis. Its domain is the parameter `range`, which the page sets to the visible range. */
const encodeTime = (field: string, hasLabels: boolean) =>
  ({
    field,
    type: "quantitative",
    scale: { domain: { expr: "range" }, nice: false, zero: false },
    axis: {
      labels: hasLabels,
      labelExpr: "datum.label + ' s'",
      tickCount: { expr: "ceil(width / 90)" },
      title: null,
    },
  }) as const;

const encodeColour = (
  field: string,
  legend: readonly { readonly name: string; readonly colour: string }[],
) =>
  ({
    field,
    type: "nominal",
    scale: {
      domain: legend.map(({ name }) => name),
      range: legend.map((entry) => `var(--${entry.colour})`),
    },
    legend: null,
  }) as const;

/** The layer that shades the times of faults. */
const faultBands = (hasLabels: boolean) =>
  ({
    data: { name: "faults" },
    mark: { type: "rect", clip: true, color: "var(--fault-soft)" },
    encoding: { x: encodeTime("from", hasLabels), x2: { field: "to" }, tooltip: { field: "name" } },
  }) as const;

const LATENCY_AXIS = {
  field: "ms",
  type: "quantitative",
  scale: { type: "log", domain: { expr: "extent" }, nice: false, clamp: true },
  axis: {
    values: { expr: "ticks" },
    // Small values are in microseconds, because "0.01 ms" would be wider than the margin of the
    // plot.
    labelExpr:
      "datum.value < 0.1 ? datum.value * 1000 + ' µs' : datum.value < 1000 ? datum.value + ' ms' : datum.value / 1000 + ' s'",
    title: null,
  },
} as const;

const LATENCY: TopLevelSpec = {
  ...SHARED,
  height: PLOT_HEIGHTS.latency,
  layer: [
    faultBands(false),
    {
      data: { name: "points" },
      mark: { type: "point", filled: true, clip: true },
      encoding: {
        x: encodeTime("at", false),
        y: LATENCY_AXIS,
        color: encodeColour("outcome", OUTCOMES),
        shape: {
          field: "outcome",
          type: "nominal",
          scale: {
            domain: OUTCOMES.map(({ name }) => name),
            range: OUTCOMES.map(({ shape }) => shape),
          },
          legend: null,
        },
        size: { field: "size", type: "quantitative", scale: null },
        opacity: { field: "opacity", type: "quantitative", scale: null },
      },
    },
    {
      data: { name: "percentiles" },
      mark: { type: "rule", clip: true, strokeWidth: 2, strokeCap: "round" },
      encoding: {
        x: encodeTime("from", false),
        x2: { field: "to" },
        y: LATENCY_AXIS,
        y2: { field: "toMs" },
        stroke: encodeColour("name", PERCENTILES),
        strokeDash: { condition: { test: "datum.isLowerBound", value: [2, 4] }, value: [1, 0] },
        strokeOpacity: { condition: { test: "datum.isGap", value: 0.3 }, value: 1 },
        tooltip: { field: "text" },
      },
    },
  ],
};

const THROUGHPUT: TopLevelSpec = {
  ...SHARED,
  height: PLOT_HEIGHTS.throughput,
  layer: [
    faultBands(true),
    {
      data: { name: "rates" },
      mark: { type: "rect", clip: true, x2Offset: -1 },
      encoding: {
        x: encodeTime("from", true),
        x2: { field: "to" },
        y: {
          field: "low",
          type: "quantitative",
          scale: { domain: { expr: "extent" }, nice: false },
          axis: { tickCount: 2, labelExpr: "datum.label + '/s'", format: "~s", title: null },
        },
        y2: { field: "high" },
        color: encodeColour("outcome", OUTCOMES),
        tooltip: { field: "text" },
      },
    },
  ],
};
