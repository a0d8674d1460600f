/** The latency plot of the panel: quantiles over time for each kind of operation, drawn by vega-lite. */

import type { TopLevelSpec } from "vega-lite";
import type { PerformanceDetails } from "../../checker/run/performance-details.js";
import { truncate } from "./chart/format.js";
import type { Payload } from "./payload.js";
import { quantileColumns } from "./plot-data.js";

export const buildLatencyPlot = async (
  statistics: PerformanceDetails | null,
  end: number,
): Promise<Payload["plots"]> => {
  const panels = (["read", "write"] as const).filter((kind) => (statistics?.[kind]?.windows.length ?? 0) > 0);
  if (statistics === null || panels.length === 0) return [];
  // Imported late, because it takes a third of a second that other commands need not spend.
  const { compile } = await import("vega-lite");
  const { spec } = compile(
    latencySpec(
      panels.map((f) => truncate(f, 24)),
      end / 1e9,
    ),
  );
  return [{ id: "latency", spec, data: { quantiles: quantileColumns(statistics, panels) } }];
};

/** Colours are the page's CSS variables; its script replaces them by the values of the theme. */
const latencySpec = (panels: readonly string[], seconds: number): TopLevelSpec => ({
  width: 240,
  background: "transparent",
  data: { name: "quantiles" },
  spacing: 18,
  config: {
    view: { stroke: "var(--line)" },
    axis: {
      labelColor: "var(--dim)",
      titleColor: "var(--dim)",
      gridColor: "var(--line)",
      domainColor: "var(--line)",
      tickColor: "var(--line)",
    },
    title: { color: "var(--ink)", anchor: "start", fontSize: 12 },
  },
  vconcat: panels.map((name, panel) => ({
    title: name,
    width: 240,
    height: 90,
    transform: [{ filter: `datum.panel === ${panel}` }],
    mark: { type: "line" as const, strokeWidth: 1.5, clip: true, tooltip: { content: "data" as const } },
    encoding: {
      x: {
        field: "t",
        type: "quantitative",
        scale: { domain: [0, seconds], nice: false },
        axis: { title: panel === panels.length - 1 ? "seconds" : null, grid: false, tickCount: 5 },
      },
      y: { field: "ms", type: "quantitative", scale: { type: "log" }, axis: { title: "ms", tickCount: 3 } },
      detail: { field: "run", type: "nominal" },
      color: {
        field: "q",
        type: "nominal",
        scale: { domain: ["p50", "p95", "p99"], range: ["var(--quiet)", "var(--write)", "var(--ink)"] },
        legend: null,
      },
      strokeDash: {
        field: "q",
        type: "nominal",
        scale: {
          domain: ["p50", "p95", "p99"],
          range: [
            [1, 0],
            [6, 3],
            [2, 2],
          ],
        },
        legend: null,
      },
    },
  })),
});
