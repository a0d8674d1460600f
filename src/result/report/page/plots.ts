/**
 * Draws the latency and throughput plots for the range and filter of the timeline, in the colours
 * of the page.
 */

import { parse, type Spec, View as VegaView } from "vega";
import { expressionInterpreter } from "vega-interpreter";
import { UNMEASURED } from "../../../../checker/run/latency.js";
import { OPERATION_KINDS } from "../../../../checker/run/performance-details.js";
import type { compilePlots } from "../latency-plot.js";
import type { Payload } from "../payload.js";
import { clipToSpan, listFaultBands } from "../plot-layout.js";
import { writeNames } from "./names.js";
import type { Operations } from "./operations.js";
import { listPercentiles, listPoints, listRates, listRows } from "./plot-data.js";
import type { View } from "./view.js";

/** The compiled specifications of the plots. The build defines this constant (see build.mjs). */
declare const PLOTS: ReturnType<typeof compilePlots>;

/** The room for the axes, in pixels. */
const PADDING = { left: 48, right: 12, top: 7 };
/** The plots are drawn when the range has rested this long, so that the timeline stays fast. */
const REST_MS = 120;
/** A pointer that moved fewer pixels than this has selected no range. */
const DRAG_MIN = 4;

export interface PlotOptions {
  readonly payload: Payload;
  readonly operations: Operations;
  readonly view: () => View;
  readonly zoomTo: (from: number, to: number) => void;
}

/** Returns a function to call after the range, filter, width or theme has changed. */
export function showPlots(options: PlotOptions): () => void {
  const { payload, operations, view } = options;
  const box = document.getElementById("plots");
  if (box === null) return () => {};
  const drawn = new Map<Element, { readonly theme: string; readonly plot: VegaView }>();

  // If one trial has several faults, the bands are named after the faults instead of the trial.
  const { faults, lanes } = payload;
  const isByTrial = lanes.trials.length > 1 || lanes.trials.length >= faults.length;
  const named = isByTrial ? lanes.trials : faults.map((fault) => ({ ...fault, name: fault.kind }));
  const names = document.getElementById("plots-names");

  const measureWidth = (): number => Math.max(50, box.clientWidth - PADDING.left - PADDING.right);

  const drawPlot = (
    container: HTMLElement,
    spec: object,
    input: { data: object; signals: object },
  ): Promise<unknown> => {
    const theme = useThemeColours(spec);
    let cached = drawn.get(container);
    if (cached?.theme !== theme) {
      cached?.plot.finalize();
      // The same version of kvtest compiled the specification. The interpreter evaluates its
      // expressions without `eval`, which the page's policy forbids.
      const runtime = parse(JSON.parse(theme) as Spec, {}, { ast: true });
      const plot = new VegaView(runtime, {
        renderer: "canvas",
        container,
        hover: false,
        expr: expressionInterpreter,
      });
      cached = { theme, plot };
      drawn.set(container, cached);
    }

    const { plot } = cached;
    plot.width(measureWidth()).padding({ ...PADDING, bottom: spec === PLOTS.latency ? 7 : 22 });
    for (const [name, value] of Object.entries(input.signals)) plot.signal(name, value);
    for (const [name, rows] of Object.entries(input.data)) plot.data(name, rows);
    return plot.runAsync();
  };

  const draw = async (): Promise<void> => {
    const currentView = view();
    const width = measureWidth();
    const range = [currentView.from, currentView.to];
    const { extent, ticks } = chooseLatencyScale(operations);
    // Vega marks the rows that it is given, so each plot gets its own copy of the faults.
    const listFaults = () => listFaultBands(payload.faults, currentView, width);
    if (names !== null) writeNames(names, named, { view: currentView, width });

    const main = clipToSpan(currentView, width, payload.span);
    for (const kind of OPERATION_KINDS) {
      const latency = document.getElementById(`${kind}-latency`);
      const throughput = document.getElementById(`${kind}-throughput`);
      if (!latency || !throughput) continue;

      const rows = listRows(operations, currentView, kind);
      const points = listPoints(operations, rows, { view: currentView, width, extent });
      const percentiles =
        main === null ? [] : listPercentiles(operations, rows, { ...main, faults: payload.faults });
      await drawPlot(latency, PLOTS.latency, {
        data: { faults: listFaults(), points, percentiles },
        signals: { range, extent, ticks },
      });

      const rates =
        main === null
          ? []
          : listRates(operations, main.view, kind, { width: main.width, count: rows.length });
      await drawPlot(throughput, PLOTS.throughput, {
        data: { faults: listFaults(), rates },
        signals: { range, extent: [0, Math.max(1, ...rates.map(({ high }) => high))] },
      });
    }

    box.dataset["range"] = range.join(" ");
  };

  let timer: ReturnType<typeof setTimeout> | undefined;
  let drawing = Promise.resolve();
  listenToDrag(box, options, measureWidth);
  return () => {
    clearTimeout(timer);
    timer = setTimeout(() => {
      drawing = drawing.then(draw);
    }, REST_MS);
  };
}

/**
 * Chooses the axis of latency. The axis is the same for reads, writes and every range, so that the
 * plots can be compared.
 */
function chooseLatencyScale({ count, duration, result }: Operations) {
  let fastestMs = Number.POSITIVE_INFINITY;
  let slowestMs = 0.1;
  for (let i = 0; i < count; i++) {
    if (result[i] === UNMEASURED) continue;
    fastestMs = Math.min(fastestMs, Math.max(0.01, duration[i]! * 1000));
    slowestMs = Math.max(slowestMs, duration[i]! * 1000);
  }

  // The axis begins at a power of ten, and leaves 4 % of room above the slowest operation.
  const low = Math.floor(Math.log10(Math.min(fastestMs, slowestMs)));
  const extent = [
    10 ** low,
    Math.max(10 ** (low + 1), slowestMs) * (slowestMs / 10 ** low) ** 0.04,
  ] as const;
  const ticks = Array.from({ length: Math.floor(Math.log10(extent[1])) - low + 1 }, (_, i) =>
    Number(`1e${low + i}`),
  );
  return { extent, ticks };
}

/** Lets a drag select the range to zoom to, and a double click show the whole run. */
function listenToDrag(
  box: HTMLElement,
  { payload, view, zoomTo }: PlotOptions,
  width: () => number,
): void {
  const cursor = document.getElementById("plots-cursor") as HTMLElement;
  const positionOf = ({ clientX }: PointerEvent): number =>
    clientX - box.getBoundingClientRect().left;
  const timeAt = (x: number): number =>
    view().from + ((x - PADDING.left) / width()) * (view().to - view().from);

  let from: number | null = null;
  const follow = (event: PointerEvent): void => {
    const x = positionOf(event);
    if (event.type === "pointerdown") from = x;
    if (event.type === "pointerup" && from !== null && Math.abs(x - from) >= DRAG_MIN) {
      zoomTo(timeAt(Math.min(x, from)), timeAt(Math.max(x, from)));
    }
    if (event.type !== "pointerdown" && event.type !== "pointermove") from = null;

    cursor.hidden = from === null;
    cursor.style.left = `${Math.min(x, from ?? x)}px`;
    cursor.style.width = `${Math.abs(x - (from ?? x))}px`;
  };

  const types = [
    "pointerdown",
    "pointermove",
    "pointerup",
    "pointercancel",
    "pointerleave",
  ] as const;
  for (const type of types) box.addEventListener(type, follow);
  box.addEventListener("dblclick", () => zoomTo(0, payload.seconds));
}

/** Returns a specification as JSON, with the colours of the current theme for its CSS variables. */
function useThemeColours(spec: object): string {
  const style = getComputedStyle(document.documentElement);
  return JSON.stringify(spec).replace(/var\((--[\w-]+)\)/g, (_, name: string) =>
    JSON.stringify(style.getPropertyValue(name).trim()).slice(1, -1),
  );
}
