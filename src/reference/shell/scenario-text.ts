/** Formats a scenario and its results for the terminal. */

import type { ScenarioResult, PartResult, StepResult } from "./run-scenario.js";
import { formatStates } from "./session.js";

const WIDTH = 100;

export const formatScenarioTitle = ({
  name,
  title,
}: Pick<ScenarioResult, "name" | "title">): string =>
  `${name}: ${title}\n${"=".repeat(name.length + title.length + 2)}\n`;

export const formatScenarioPart = ({ text, nodes, cluster }: Omit<PartResult, "steps">): string =>
  `\n${wrapText(text, "")}\n  ${nodes}\n  (${cluster})\n`;

export function formatScenarioStep(
  { text, typed, answer, states, deviations }: StepResult,
  number: number,
): string {
  const lines = [
    "",
    wrapText(text, `${number}. `),
    ...(typed === null ? [] : [`     ${typed}`, ...answer.map((line) => `     ${line}`)]),
    ...formatStates(Object.entries(states)).map((line) => `          ${line}`),
    ...deviations.map((deviation) => `     !! Unexpected result: ${deviation}`),
  ];
  return `${lines.join("\n")}\n`;
}

export function formatConclusion({
  conclusion,
  asExpected,
}: Pick<ScenarioResult, "conclusion" | "asExpected">): string {
  const warning = asExpected ? "" : "\nThis run did not have the expected result.\n";
  return `\n${wrapText(conclusion, "=> ")}\n${warning}`;
}

/**
 * Wraps the text at spaces. `first` starts the first line; the others are indented by its length.
 */
function wrapText(text: string, first: string): string {
  const lines: string[] = [];
  let line = first;
  for (const word of text.split(" ")) {
    const isStart = line === first || line.trim() === "";
    const longer = isStart ? `${line}${word}` : `${line} ${word}`;
    if (longer.length <= WIDTH) {
      line = longer;
    } else {
      lines.push(line);
      line = `${" ".repeat(first.length)}${word}`;
    }
  }
  return [...lines, line].join("\n");
}
