/**
 * The colours of every page, and its whole style sheet. Colours are never the only distinction: a
 * shape, a height or a word says the same.
 */

import { readFileSync } from "node:fs";
import { packageFile } from "../../../nemesis/host/package-file.js";
import { PLOT_HEIGHTS } from "./plot-legend.js";

const LIGHT = {
  bg: "#fff",
  soft: "#f5f6f8",
  ink: "#15181d",
  dim: "#5a626e",
  line: "#dfe3e8",
  edge: "#7a8491",
  bad: "#c0320c",
  "bad-soft": "#fdece6",
  good: "#0b7557",
  warn: "#8a5a00",
  on: "#fff",
  unsure: "#d98a00",
  unsent: "#e9b9a8",
  tail: "#b0248f",
  write: "#2463c4",
  quiet: "#7a8695",
  fault: "#71559c",
  "fault-soft": "#efeaf6",
  focus: "#2463c4",
};

const DARK: typeof LIGHT = {
  bg: "#101318",
  soft: "#191d24",
  ink: "#eceef1",
  dim: "#a2abb8",
  line: "#2b313a",
  edge: "#717b89",
  bad: "#ff8b66",
  "bad-soft": "#3a1d14",
  good: "#53c7a1",
  warn: "#e2b04d",
  on: "#15181d",
  unsure: "#e2b04d",
  unsent: "#74453a",
  tail: "#f58ad9",
  write: "#6ca4ff",
  quiet: "#667280",
  fault: "#b89ee2",
  "fault-soft": "#231e30",
  focus: "#8cb8ff",
};

/** The colours of the light theme by name, for pictures that stand outside a page. */
export const COLOURS_OF_LIGHT: ReadonlyMap<string, string> = new Map(Object.entries(LIGHT));

const declareColours = (colours: typeof LIGHT): string =>
  Object.entries(colours)
    .map(([name, colour]) => `--${name}:${colour}`)
    .join(";");

/**
 * Returns style.css, after the rules that depend on values in the code.
 *
 * @throws Error if the style sheet was not built (`npm run build`)
 */
export function readStyle(): string {
  return [
    `:root{${declareColours(LIGHT)}}`,
    `@media (prefers-color-scheme:dark){:root:not([data-theme=light]){${declareColours(DARK)}}}`,
    ...Object.keys(LIGHT).map((name) => `.swatch.${name}{color:var(--${name})}`),
    // Each plot needs room for its axes too.
    `#plots .latency{height:${PLOT_HEIGHTS.latency + 14}px}`,
    `#plots .throughput{height:${PLOT_HEIGHTS.throughput + 29}px}`,
    readFileSync(packageFile("dist/src/result/report/style.css"), "utf8"),
  ].join("\n");
}
