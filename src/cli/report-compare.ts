/** `kvtest report RUN RUN`: compares two runs. */

import { existsSync } from "node:fs";
import { basename, resolve } from "node:path";
import { formatTable } from "../../checker/base/text.js";
import { escapeInvisible } from "../report/chart/html.js";
import { renderComparison } from "../report/compare-page.js";
import {
  formatChange,
  type ComparedFigure,
  type ComparedRun,
  compareRuns,
  type Comparison,
  formatFigure,
} from "../report/compare.js";
import { isDirectory } from "../run/archive.js";
import { writeFileAtomically } from "../run/create-run.js";
import { describeChangedHistory } from "../run/fingerprint.js";
import { readConfig, readVerdict } from "../run/run-directory.js";
import { UsageError } from "./exit.js";

/** `page`: also write the comparison to this file. */
export async function printComparison(
  [a, b]: readonly [string, string],
  page: string | undefined,
  isJson: boolean,
): Promise<void> {
  const problems: string[] = [];
  const [left, right] = [runIn(a, problems), runIn(b, problems)];
  if (left === null || right === null) throw new UsageError("cannot compare these runs:", problems);
  const comparison = compareRuns(left, right);
  if (page !== undefined) writeFileAtomically(page, await renderComparison(left, right));
  process.stdout.write(isJson ? `${JSON.stringify(comparison)}\n` : formatComparison(comparison));
}

function runIn(dir: string, problems: string[]): ComparedRun | null {
  if (!isDirectory(dir)) {
    problems.push(`${dir}: ${existsSync(dir) ? "not a directory" : "no such directory"}`);
    return null;
  }
  const config = readConfig(dir);
  const verdict = readVerdict(dir);
  if (!config.ok) problems.push(...config.problems);
  if (verdict === null) problems.push(`${dir}: no verdict (run kvtest check ${dir} first)`);
  const changed = describeChangedHistory(dir, verdict);
  if (changed !== null) process.stderr.write(`kvtest: ${changed}\n`);
  return config.ok && verdict !== null ? { name: basename(resolve(dir)), config: config.value, verdict } : null;
}

/** Columns: name, A, B, difference. Names come from files, so control characters are escaped. */
function formatComparison({ a, b, settings, checkers, figures }: Comparison): string {
  const rows = [
    ["", "A", "B", ""],
    ...settings.map(({ name, a: left, b: right }) => [name, cutTo(left ?? "–"), cutTo(right ?? "–"), ""]),
    ...(settings.length === 0 ? [["same settings", "", "", ""]] : []),
    [],
    ...checkers.map((row) => [
      row.name,
      row.a?.status ?? "–",
      row.b?.status ?? "–",
      row.a?.status === row.b?.status ? "" : "differs",
    ]),
    [],
    ...figures.map((row) => [row.name, shown(row, "a"), shown(row, "b"), formatChange(row)]),
  ].map((row) => row.map(plain));
  return `A  ${plain(a)}\nB  ${plain(b)}\n\n${formatTable(rows).join("\n")}\n`;
}

const shown = (row: ComparedFigure, side: "a" | "b"): string =>
  `${row.better === side ? "* " : "  "}${formatFigure(row, side)}`;

const CELL_MAX = 34;
const cutTo = (text: string): string => (text.length <= CELL_MAX ? text : `${text.slice(0, CELL_MAX - 1)}…`);

const plain = (text: string): string => escapeInvisible(text.replaceAll("\u00a0", " "));
