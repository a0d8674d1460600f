/**
 * The charts of a sweep: each figure against the setting. One numeric option gives lines, two give
 * a grid, and anything else gives bars.
 */

import type { TopLevelSpec } from "vega-lite";
import { formatPercent, formatRate } from "../../../checker/base/text.js";
import type { OperationKind } from "../../../checker/run/performance-details.js";
import { formatLatency } from "../../../checker/run/performance-text.js";
import { CHART_COLOURS, CHART_CONFIG, type Chart } from "../../report/chart/svg-chart.js";
import { formatSettingShort } from "./settings.js";
import type { SettingSummary } from "./summary.js";
import type { SweepReport } from "./sweep-report.js";
import { sumThroughput } from "./sweep-text.js";

type Dimension = SweepReport["dimensions"][number];

export interface SweepChart extends Chart {
  readonly title: string;
}

/** How a point is drawn. */
const MARKS = { measured: "circle", "or more": "triangle-up" } as const;

interface Value {
  readonly value: number;
  readonly text: string;
  readonly mark: keyof typeof MARKS;
}

interface Figure {
  readonly id: string;
  readonly title: string;
  readonly unit: string;
  /** Returns the value for a setting, or null if it was not measured. */
  readonly of: (setting: SettingSummary) => Value | null;
  /** Returns the value for a second, dashed line. */
  readonly p99?: Figure["of"];
  readonly colour: string;
}

/** Lists the charts in the order of the page. Figures that no setting has are left out. */
export function listSweepCharts(report: SweepReport): readonly SweepChart[] {
  const { settings, isClosedLoop } = report;
  if (settings.length < 2) return [];

  const figures = [
    ...(isClosedLoop ? [THROUGHPUT] : []),
    latencyFigure("write"),
    latencyFigure("read"),
    STALE_READS,
  ];

  return figures
    .filter((figure) => settings.some((one) => figure.of(one) !== null))
    .map((figure) => {
      const values = settings.map((one) => `${one.name}: ${formatFigure(figure, one)}`);
      const label = `${figure.title}. ${values.join("; ")}`.replaceAll("\u00a0", " ");
      const spec = (width: number): TopLevelSpec => ({
        config: CHART_CONFIG,
        autosize: { type: "fit-x", contains: "padding" },
        width,
        ...drawFigure(figure, report, width),
      });
      return { id: figure.id, title: figure.title, label, spec };
    });
}

const formatFigure = (figure: Figure, setting: SettingSummary): string =>
  figure.of(setting)?.text ?? "?";

const THROUGHPUT: Figure = {
  id: "throughput",
  title: "Throughput",
  unit: "successful operations per second",
  colour: "var(--write)",
  of(setting) {
    const value = sumThroughput(setting);
    return value === null ? null : { value, text: formatRate(value), mark: "measured" };
  },
};

function latencyFigure(kind: OperationKind): Figure {
  const select =
    (name: "p50" | "p99"): Figure["of"] =>
    (setting) => {
      const found = setting[kind]?.[name];
      if (found === undefined || found.hasFewSamples) return null;
      return {
        value: found.ms,
        text: formatLatency(found),
        mark: found.isLowerBound ? "or more" : "measured",
      };
    };
  const title = `Median latency of ${kind}s`;
  return {
    id: `${kind}-latency`,
    title,
    unit: "ms",
    colour: "var(--write)",
    of: select("p50"),
    p99: select("p99"),
  };
}

const STALE_READS: Figure = {
  id: "stale-reads",
  title: "Stale reads",
  unit: "% of reads",
  colour: "var(--bad)",
  of: ({ staleShare }) =>
    staleShare === null
      ? null
      : { value: 100 * staleShare, text: formatPercent(staleShare), mark: "measured" },
};

/** More lines than colours would look alike. */
const LINES_MAX = CHART_COLOURS.length;
/** With more columns, the cells of a grid are too narrow for their text on a phone. */
const GRID_COLUMNS_MAX = 7;

type Drawing = Extract<TopLevelSpec, { readonly layer: unknown }>;

function drawFigure(figure: Figure, report: SweepReport, width: number): Drawing {
  const { settings, dimensions } = report;
  const valuesOf = ({ key }: Dimension): readonly string[] => [
    ...new Set(settings.map(({ setting }) => setting[key]!)),
  ];
  // The write quorum goes on the x axis, if it varies.
  const numeric = dimensions
    .filter((one) => valuesOf(one).every((value) => /^\d+(\.\d+)?$/.test(value)))
    .sort((a, b) => Number(b.key === "writeQuorum") - Number(a.key === "writeQuorum"));
  const [x, y] = numeric;
  if (x === undefined) return drawBars(figure, settings);

  const columns = valuesOf(x).length;
  const fitsGrid = y !== undefined && dimensions.length === 2 && columns <= GRID_COLUMNS_MAX;
  if (fitsGrid) return drawGrid(figure, report, [x, y], width / columns);

  const fitsLines = columns > 2 && settings.length / columns <= LINES_MAX;
  return fitsLines ? drawLines(figure, settings, x) : drawBars(figure, settings);
}

function drawGrid(
  figure: Figure,
  { settings, recommendation }: SweepReport,
  [across, down]: readonly [Dimension, Dimension],
  cellWidth: number,
): Drawing {
  const max = Math.max(...settings.map((one) => figure.of(one)?.value ?? 0));
  const values = settings.map((one, i) => {
    const found = figure.of(one);
    const shade = found === null || max === 0 ? 0 : found.value / max;
    return {
      x: Number(one.setting[across.key]),
      y: Number(one.setting[down.key]),
      text: formatFigure(figure, one),
      // A rare violation must still stand out.
      opacity: shade === 0 ? 0 : 0.1 + 0.4 * shade,
      isRecommended: i === recommendation.setting,
    };
  });

  const axis = { labelAngle: 0, domain: false, ticks: false, labelColor: "var(--ink)" } as const;
  const encoding = {
    x: { field: "x", type: "ordinal", axis: { ...axis, title: across.title } },
    y: {
      field: "y",
      type: "ordinal",
      sort: "descending",
      axis: { ...axis, title: down.name },
    },
  } as const;
  return {
    height: 44 * new Set(values.map(({ y }) => y)).size,
    data: { values },
    encoding,
    layer: [
      {
        mark: { type: "rect", fill: figure.colour, stroke: "var(--line)" },
        encoding: { fillOpacity: { field: "opacity", type: "quantitative", scale: null } },
      },
      {
        transform: [{ filter: "datum.isRecommended" }],
        mark: { type: "rect", filled: false, stroke: "var(--ink)", strokeWidth: 2 },
      },
      {
        mark: { type: "text", fontSize: cellWidth < 80 ? 10 : 13, color: "var(--ink)" },
        encoding: { text: { field: "text" } },
      },
    ],
  };
}

function drawLines(
  figure: Figure,
  settings: readonly SettingSummary[],
  { key, title }: Dimension,
): Drawing {
  const values = settings.flatMap((one) => {
    const { [key]: x, ...rest } = one.setting;
    const group = Object.keys(rest).length === 0 ? "" : formatSettingShort(rest);
    const lines = { median: figure.of(one), p99: figure.p99?.(one) ?? null };
    return Object.entries(lines).flatMap(([line, found]) =>
      found === null ? [] : { ...found, x: Number(x), group, line, width: group },
    );
  });

  const groups = [...new Set(values.map(({ group }) => group))];
  const marks = Object.entries(MARKS).filter(([mark]) => values.some((one) => one.mark === mark));
  const legend = { title: null, orient: "bottom", direction: "vertical" } as const;
  const isLabelled = groups.length === 1 && settings.length <= 6;
  const top = Math.max(...values.map(({ value }) => value));
  const color = {
    field: "group",
    type: "nominal",
    scale: { domain: groups, range: groups.length === 1 ? [figure.colour] : CHART_COLOURS },
    legend: groups.length === 1 ? null : { ...legend, symbolType: "stroke", symbolStrokeWidth: 3 },
  } as const;
  const dashes = [
    [1, 0],
    [4, 4],
  ];

  return {
    height: 190,
    data: { values },
    encoding: {
      x: {
        field: "x",
        type: "ordinal",
        axis: { title, labelAngle: 0, labelOverlap: true, labelColor: "var(--ink)" },
      },
      y: {
        field: "value",
        type: "quantitative",
        scale: { domain: [0, top === 0 ? 1 : top * 1.15] },
        axis: { title: figure.unit, tickCount: 4, ...(top === 0 && { values: [0], format: "d" }) },
      },
    },
    layer: [
      {
        mark: { type: "line" },
        encoding: {
          color,
          // Lines often coincide, so the one below is wider. With the field of the colour, Vega
          // would merge their legends.
          strokeWidth: {
            field: "width",
            type: "ordinal",
            scale: {
              domain: groups,
              range: groups.map((_, i) => (i === 0 && groups.length > 1 ? 5 : 2)),
            },
            legend: null,
          },
          strokeDash: {
            field: "line",
            type: "nominal",
            scale: { domain: ["median", "p99"], range: dashes },
            legend: figure.p99 === undefined ? null : { ...legend, symbolType: "stroke" },
          },
        },
      },
      {
        mark: { type: "point", filled: true, size: 60, opacity: 1 },
        encoding: {
          color,
          shape: {
            field: "mark",
            type: "nominal",
            scale: { domain: marks.map(([mark]) => mark), range: marks.map(([, shape]) => shape) },
            legend: marks.every(([mark]) => mark === "measured")
              ? null
              : { ...legend, symbolFillColor: "var(--dim)" },
          },
        },
      },
      {
        transform: [{ filter: isLabelled ? "datum.line === 'median'" : "false" }],
        mark: { type: "text", dy: -12, fontSize: 11, color: "var(--ink)" },
        encoding: { text: { field: "text" } },
      },
    ],
  };
}

function drawBars(figure: Figure, settings: readonly SettingSummary[]): Drawing {
  const values = settings.map((one) => ({
    name: one.name,
    ...(figure.of(one) ?? { value: 0, text: formatFigure(figure, one) }),
  }));
  const top = Math.max(...values.map(({ value }) => value));
  return {
    height: 24 * values.length,
    data: { values },
    encoding: {
      y: {
        field: "name",
        type: "nominal",
        sort: null,
        axis: { title: null, labelColor: "var(--ink)", labelLimit: 180 },
      },
      // The room on the right is for the labels.
      x: {
        field: "value",
        type: "quantitative",
        scale: { domain: [0, top === 0 ? 1 : top * 1.45] },
        axis: null,
      },
    },
    layer: [
      { mark: { type: "bar", height: 14, color: figure.colour } },
      {
        mark: { type: "text", align: "left", dx: 5, color: "var(--ink)" },
        encoding: { text: { field: "text" } },
      },
    ],
  };
}
