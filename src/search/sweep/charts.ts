/** The charts of a sweep: each figure against the setting. Pure. */

import type { TopLevelSpec } from "vega-lite";
import { formatList, formatPercent, formatRate } from "../../../checker/base/text.js";
import { formatSetting } from "../../config/axes.js";
import { capitalize } from "../../result/diagnosis/format.js";
import { CHART_CONFIG, type Chart } from "../../result/report/chart/svg-chart.js";
import { formatSpeed } from "./figures.js";
import type { SweepReport } from "./report.js";
import type { SettingSummary } from "./rows.js";
import { sumThroughput } from "./table.js";

export interface SweepChart extends Chart {
  readonly title: string;
}

/** What a chart shows of a setting. */
interface Point {
  readonly value: number;
  readonly text: string;
  readonly spread?: number | null;
}

/** One entry of the key. `measure` returns null for a setting in which it was not measured. */
interface Series {
  readonly name: string;
  readonly colour: string;
  readonly measure: (setting: SettingSummary) => Point | null;
}

/** The series that share an axis of values. */
interface Figure {
  readonly name: string;
  readonly axis: string;
  readonly series: readonly Series[];
}

const measureLatency =
  (kind: "read" | "write") =>
  ({ [kind]: speed }: SettingSummary): Point | null =>
    speed && { value: speed.p50.ms, text: formatSpeed(speed), spread: speed.spreadMs };

const LATENCY: Figure = {
  name: "latency",
  axis: "median and its spread (ms)",
  series: [
    { name: "writes", colour: "var(--write)", measure: measureLatency("write") },
    { name: "reads", colour: "var(--dim)", measure: measureLatency("read") },
  ],
};

const STALE_READS: Figure = {
  name: "stale reads",
  axis: "share of the reads (%)",
  series: [
    {
      name: "stale reads",
      colour: "var(--bad)",
      measure: ({ staleShare }) =>
        staleShare === null ? null : { value: 100 * staleShare, text: formatPercent(staleShare) },
    },
  ],
};

const THROUGHPUT: Figure = {
  name: "throughput",
  axis: "operations per second",
  series: [
    {
      name: "reads and writes",
      colour: "var(--good)",
      measure(setting) {
        const value = sumThroughput(setting);
        return value === null ? null : { value, text: formatRate(value) };
      },
    },
  ],
};

/** The options in which the settings differ, each with its values in their order. */
export const listAxes = (settings: readonly SettingSummary[]) =>
  Object.keys(settings[0]?.setting ?? {}).map((field) => ({
    field,
    values: [...new Set(settings.map(({ setting }) => setting[field]!))],
  }));

/**
 * If the settings differ in one number, one chart has all figures over that number. Otherwise each figure
 * gets a chart with bars. A figure that is zero or unknown for all settings is left out.
 */
export function listSweepCharts({ settings, isClosedLoop }: SweepReport): readonly SweepChart[] {
  const hasValue = ({ measure }: Series): boolean => settings.some((one) => measure(one)?.value);
  const figures = [...(isClosedLoop ? [THROUGHPUT] : []), LATENCY, STALE_READS]
    .map((figure) => ({ ...figure, series: figure.series.filter(hasValue) }))
    .filter(({ series }) => series.length > 0);
  if (settings.length < 2 || figures.length === 0) return [];

  const [axis, ...others] = listAxes(settings);
  const isNumeric = others.length === 0 && axis?.values.every((value) => /^[\d.]+$/.test(value));
  return isNumeric === true
    ? [drawOverNumber(figures, settings, axis!.field)]
    : figures.map((figure) => drawBars(figure, settings));
}

/** The same chart for a file of its own, where no heading of a page names it. */
export const addTitle = (chart: SweepChart): SweepChart => ({
  ...chart,
  spec: (width) => ({
    ...chart.spec(width),
    title: { text: `${chart.title}, without faults`, anchor: "start", color: "var(--ink)" },
    padding: 12,
  }),
});

const listPoints = ({ series }: Figure, settings: readonly SettingSummary[]) =>
  series.flatMap(({ name, measure }) =>
    settings.flatMap((one) => {
      const point = measure(one);
      if (point === null) return [];

      const { value, spread } = point;
      const ends = spread ? { low: Math.max(0, value - spread), high: value + spread } : {};
      return {
        series: name,
        name: one.name,
        number: Number(Object.values(one.setting)[0]),
        value,
        ...ends,
      };
    }),
  );

/** The content of a chart as text, such as `Writes. W=1: 3.2 ms ±0.1; W=2: ?.` */
function describeFigures(figures: readonly Figure[], settings: readonly SettingSummary[]): string {
  const sentences = figures
    .flatMap(({ series }) => series)
    .map(({ name, measure }) => {
      const texts = settings.map((one) => `${one.name}: ${measure(one)?.text ?? "?"}`);
      return `${capitalize(name)}. ${texts.join("; ")}.`;
    });
  return sentences.join(" ").replaceAll("\u00a0", " ");
}

const encodeColour = (series: readonly Series[]) =>
  ({
    field: "series",
    type: "nominal",
    scale: { domain: series.map(({ name }) => name), range: series.map(({ colour }) => colour) },
    legend: { title: null, orient: "top" },
  }) as const;

/** Room for the axis of values, beside a plot whose width does not adapt by itself. */
const AXIS_PX = 60;

function drawOverNumber(
  figures: readonly Figure[],
  settings: readonly SettingSummary[],
  field: string,
): SweepChart {
  const option = formatSetting({ [field]: "0" }).replace(/=0$/, "");
  const numbers = settings.map(({ setting }) => Number(setting[field])).toSorted((a, b) => a - b);
  const color = encodeColour(figures.flatMap(({ series }) => series));
  const x = {
    field: "number",
    type: "ordinal",
    scale: { domain: numbers },
    axis: { title: option, labelAngle: 0, labelOverlap: true },
  } as const;

  const spec = (width: number): TopLevelSpec => ({
    config: CHART_CONFIG,
    vconcat: figures.map((figure) => {
      const y = { type: "quantitative", title: figure.axis } as const;
      return {
        width: width - AXIS_PX,
        height: 170,
        data: { values: listPoints(figure, settings) },
        layer: [
          {
            mark: { type: "line", point: true },
            encoding: { x, color, y: { ...y, field: "value" } },
          },
          {
            mark: { type: "rule", strokeWidth: 2 },
            encoding: { x, color, y: { ...y, field: "low" }, y2: { field: "high" } },
          },
        ],
      };
    }),
  });
  const title = capitalize(`${formatList(figures.map(({ name }) => name))} by ${option}`);
  return { id: "figures", title, label: describeFigures(figures, settings), spec };
}

function drawBars(figure: Figure, settings: readonly SettingSummary[]): SweepChart {
  const { name, axis, series } = figure;
  const x = { type: "quantitative", title: axis } as const;
  const spec = (width: number): TopLevelSpec => ({
    config: CHART_CONFIG,
    autosize: { type: "fit-x", contains: "padding" },
    width,
    height: Math.max(60, (12 + 12 * series.length) * settings.length),
    data: { values: listPoints(figure, settings) },
    encoding: {
      y: {
        field: "name",
        type: "nominal",
        scale: { domain: settings.map((one) => one.name) },
        axis: { title: "setting", labelColor: "var(--ink)", labelLimit: 240 },
      },
      yOffset: { field: "series", sort: series.map((one) => one.name) },
    },
    layer: [
      { mark: "bar", encoding: { x: { ...x, field: "value" }, color: encodeColour(series) } },
      {
        mark: { type: "rule", color: "var(--ink)" },
        encoding: { x: { ...x, field: "low" }, x2: { field: "high" } },
      },
    ],
  });
  const title = capitalize(`${name} by setting`);
  return { id: name.replaceAll(" ", "-"), title, label: describeFigures([figure], settings), spec };
}
