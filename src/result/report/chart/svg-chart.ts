/**
 * Renders vega-lite charts as SVG, so that the page needs no script. Colours are the page's CSS
 * variables. Each chart is rendered twice, for wide and narrow pages, because scaled-down text
 * would be unreadable.
 */

import type { TopLevelSpec } from "vega-lite";
import { COLOURS_OF_LIGHT } from "../style.js";
import { type Html, html, trusted } from "./html.js";

/** The width of the plot area in a standalone SVG file, in pixels. */
const FILE_PX = 640;

export const CHART_CONFIG = {
  background: "transparent",
  font: "system-ui, sans-serif",
  view: { stroke: null },
  axis: {
    gridColor: "var(--line)",
    domainColor: "var(--line)",
    tickColor: "var(--line)",
    labelColor: "var(--dim)",
    titleColor: "var(--dim)",
    titleFontWeight: 400,
    labelFontSize: 12,
    titleFontSize: 12,
  },
  legend: {
    labelColor: "var(--ink)",
    titleColor: "var(--dim)",
    titleFontWeight: 400,
    labelFontSize: 12,
    symbolSize: 90,
    symbolOpacity: 1,
  },
  header: { labelColor: "var(--ink)", titleColor: "var(--dim)" },
  text: { color: "var(--ink)", fontSize: 12 },
} as const;

/** A chart that can be drawn at any width. */
export interface Chart {
  /** A name that is unique within the page. */
  readonly id: string;
  /** The content of the chart as text, for screen readers. */
  readonly label: string;
  /** Set if its marks are links, which an image would hide from screen readers. */
  readonly hasLinks?: boolean;
  /** The specification for a plot area of this many pixels. */
  readonly spec: (width: number) => TopLevelSpec;
}

/** Renders both sizes of a chart. The style sheet shows the one that fits. */
export async function renderChart(
  chart: Chart,
  widths = { wide: 940, narrow: 250 },
): Promise<Html> {
  const { id, label, hasLinks = false } = chart;
  const role = hasLinks ? "group" : "img";
  // Vega numbers the clip paths of every chart from 0, so they are renamed to be unique in the
  // page.
  const svg = async (width: number): Promise<string> =>
    (await renderSvg(chart, width)).replaceAll(/\bclip(\d+)\b/g, `${id}-${width}-clip$1`);

  const wide = await svg(widths.wide);
  const narrow = await svg(widths.narrow);
  return html`<div class="picture wide" role="${role}" aria-label="${label}">${trusted(wide)}</div><div class="picture narrow" role="${role}" aria-label="${label}">${trusted(narrow)}</div>`;
}

/**
 * Renders a standalone SVG file with fixed light colours, because viewers may not support CSS
 * variables.
 */
export async function renderSvgFile(chart: Chart): Promise<string> {
  const svg = (await renderSvg(chart, FILE_PX)).replaceAll(
    /var\(--([a-z\d-]+)\)/g,
    (_, name: string) => COLOURS_OF_LIGHT.get(name) ?? "#000",
  );

  // The title and the background are inserted right after the opening tag.
  const tagEnd = svg.indexOf(">") + 1;
  const background = COLOURS_OF_LIGHT.get("bg") ?? "#fff";
  const title = html`<title>${chart.label}</title>`.markup;
  return `${svg.slice(0, tagEnd)}${title}<rect width="100%" height="100%" fill="${background}"/>${svg.slice(tagEnd)}\n`;
}

async function renderSvg({ spec }: Chart, width: number): Promise<string> {
  // Vega and vega-lite are imported only here, because loading them takes a third of a second.
  const [{ compile }, { parse, View }] = await Promise.all([import("vega-lite"), import("vega")]);
  const view = new View(parse(compile(spec(width)).spec), { renderer: "none" });
  const text = await view.toSVG();
  view.finalize();

  // Remove the roles of single marks: the whole chart has one label.
  return text.replaceAll(/ (role="graphics-[a-z]+"|aria-[a-z]+="[^"]*")/g, "");
}
