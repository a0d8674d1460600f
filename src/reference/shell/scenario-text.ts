/** Formats a scenario and its results for the terminal. Pure. */

import { formatCell, type ScenarioResult, type PartResult, type StepResult } from "./run-scenario.js";

const WIDTH = 100;

export const formatScenarioTitle = ({ name, title }: Pick<ScenarioResult, "name" | "title">): string =>
  `${name}: ${title}\n${"=".repeat(name.length + title.length + 2)}\n`;

export const formatScenarioPart = ({ text, nodes, cluster }: Omit<PartResult, "steps">): string =>
  `\n${wrapText(text, "")}\n  ${nodes}\n  (${cluster})\n`;

export function formatScenarioStep({ text, typed, answer, states, deviations }: StepResult, number: number): string {
  const lines = [
    "",
    wrapText(text, `${number}. `),
    ...(typed === null ? [] : [`     ${typed}`, ...answer.map((line) => `     ${line}`)]),
    ...formatStateTable(states),
    ...deviations.map((deviation) => `     !! Unexpected result: ${deviation}`),
  ];
  return `${lines.join("\n")}\n`;
}

/** A table with a column per node and a line per key. */
function formatStateTable(states: StepResult["states"]): readonly string[] {
  const nodes = Object.entries(states);
  const keys = [...new Set(nodes.flatMap(([, values]) => Object.keys(values ?? {})))].toSorted();
  const rows = [["", ...nodes.map(([node]) => node)]];
  for (const key of keys) rows.push([key, ...nodes.map(([, values]) => formatCell(values, key))]);
  const widths = rows[0]?.map((_, i) => Math.max(...rows.map((row) => row[i]?.length ?? 0))) ?? [];
  return rows.map((row) => `          ${row.map((cell, i) => cell.padEnd(widths[i] ?? 0)).join("   ")}`.trimEnd());
}

export const formatConclusion = ({
  conclusion,
  asExpected,
}: Pick<ScenarioResult, "conclusion" | "asExpected">): string =>
  `\n${wrapText(conclusion, "=> ")}\n${asExpected ? "" : "\nThis run did not have the expected result.\n"}`;

/** Wraps the text at spaces. `first` starts the first line; the others are indented by its length. */
function wrapText(text: string, first: string): string {
  const lines: string[] = [];
  let line = first;
  for (const word of text.split(" ")) {
    const longer = line === first || line.trim() === "" ? `${line}${word}` : `${line} ${word}`;
    if (longer.length <= WIDTH) line = longer;
    else {
      lines.push(line);
      line = `${" ".repeat(first.length)}${word}`;
    }
  }
  return [...lines, line].join("\n");
}
