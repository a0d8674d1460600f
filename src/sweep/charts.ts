/** The charts of a sweep: each figure against the setting. Pure. */

import type { TopLevelSpec } from "vega-lite";
import { formatPercent, formatRate } from "../../checker/base/text.js";
import { formatLatency } from "../../checker/run/performance-text.js";
import { CHART_CONFIG, type Chart } from "../report/chart/svg-chart.js";
import type { SweepReport } from "./report.js";
import type { SettingSummary } from "./rows.js";
import { sumThroughput } from "./table.js";

export interface SweepChart extends Chart {
  readonly title: string;
}

/** What a chart shows of a setting. `p99` is drawn as a tick beyond the bar. */
interface Bar {
  readonly value?: number;
  readonly text: string;
  readonly p99?: number;
}

const drawLatency =
  (kind: "read" | "write") =>
  ({ [kind]: speed }: SettingSummary): Bar | null =>
    speed && {
      value: speed.p50.ms,
      text: formatLatency(speed.p50),
      p99: speed.p99.hasFewSamples ? undefined : speed.p99.ms,
    };

/** The figures by their titles. Each returns null for a setting in which it was not measured. */
const FIGURES: Record<string, (setting: SettingSummary) => Bar | null> = {
  Throughput(setting) {
    const value = sumThroughput(setting);
    return value === null ? null : { value, text: formatRate(value) };
  },
  "Median latency of writes": drawLatency("write"),
  "Median latency of reads": drawLatency("read"),
  "Stale reads": ({ staleShare }) =>
    staleShare === null ? null : { value: 100 * staleShare, text: formatPercent(staleShare) },
};

/** A chart for each figure that some setting has, with a bar for each setting. */
export function listSweepCharts({ settings, isClosedLoop }: SweepReport): readonly SweepChart[] {
  return Object.entries(FIGURES).flatMap(([figure, draw], i): SweepChart | [] => {
    const values = settings.map((one) => ({ name: one.name, ...(draw(one) ?? { text: "?" }) }));
    const top = Math.max(...values.map(({ value = -1, p99 = value }) => p99));
    if (settings.length < 2 || top < 0 || (figure === "Throughput" && !isClosedLoop)) return [];

    const title = values.some(({ p99 }) => p99) ? `${figure}, with a tick at p99` : figure;
    const texts = values.map(({ name, text }) => `${name}: ${text}`);
    const x = {
      type: "quantitative",
      scale: { domainMin: 0, domainMax: top || 1 },
      title: null,
    } as const;
    const spec = (width: number): TopLevelSpec => ({
      config: CHART_CONFIG,
      autosize: { type: "fit-x", contains: "padding" },
      width,
      height: 24 * values.length,
      data: { values: values.map((one, row) => ({ ...one, name: texts[row] })) },
      encoding: {
        y: {
          field: "name",
          type: "nominal",
          sort: null,
          axis: { title: null, labelColor: "var(--ink)", labelLimit: 240 },
        },
      },
      layer: [
        {
          mark: { type: "bar", height: 14, color: "var(--write)" },
          encoding: { x: { ...x, field: "value" } },
        },
        {
          mark: { type: "tick", size: 14, color: "var(--ink)" },
          encoding: { x: { ...x, field: "p99" } },
        },
      ],
    });
    const label = `${figure}. ${texts.join("; ")}`.replaceAll("\u00a0", " ");
    return { id: `figure-${i}`, title, label, spec };
  });
}
