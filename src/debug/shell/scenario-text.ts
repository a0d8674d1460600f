/** Formats a scenario and its results for the terminal. */

import { wrapAfter } from "../../../checker/base/text.js";
import type { PartResult, ScenarioResult, StepResult } from "./run-scenario.js";
import { formatStates } from "./state-text.js";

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

const wrapText = (text: string, label: string): string => wrapAfter(label, text, WIDTH).join("\n");
