/** `kvtest report --list`: prints all runs, and what each test has shown from commit to commit. */

import { nameCommit } from "../core/commit.js";
import { escapeInvisible, truncate } from "../result/diagnosis/format.js";
import { listRuns, type RunSummary } from "../result/directory/archive.js";
import { listResultFacts } from "../result/directory/result-facts.js";
import {
  type CommitRow,
  FIGURES,
  type Figure,
  formatChange,
  formatSpread,
  listHistories,
} from "../result/report/test-history.js";
import { paint, readTerminalStyle, type Style } from "./verdict-text.js";

export function printRuns(dir: string, isJson: boolean): void {
  const runs = listRuns(dir);
  const facts = listResultFacts(dir);
  const style = readTerminalStyle();
  const formatJson = ({ id, dir: path, verdict, commit }: RunSummary): string =>
    JSON.stringify({
      id,
      dir: path,
      status: verdict?.status ?? null,
      because: verdict?.because ?? null,
      commit: commit ?? null,
      tests: facts.find((one) => one.id === id)?.tests ?? [],
    });

  // With a single row for each test, the list of results says it all.
  const all = listHistories(facts).filter(({ rows }) => rows.some(({ commit }) => commit));
  const histories = (all.some(({ rows }) => rows.length > 1) ? all : []).flatMap(
    ({ name, rows }) => [
      "",
      `${escapeInvisible(name)}, from commit to commit:`,
      ...rows.flatMap((row) => formatRow(row, style)),
    ],
  );
  const lines = isJson
    ? runs.map(formatJson)
    : [...runs.map((run) => formatRun(run, style)), ...histories];
  if (runs.length === 0 && !isJson) lines.unshift(`no runs in ${dir}`);
  process.stdout.write(lines.map((line) => `${line}\n`).join(""));
}

function formatRun({ id, config, verdict, commit }: RunSummary, style: Style): string {
  const tested = config === null ? "" : `${config.database.name}, ${config.workload.name}: `;
  const because =
    tested + (verdict?.because ?? "no verdict yet: still running, or killed (see kvtest check)");
  const head =
    verdict === null ? "-       " : paint(style, verdict.status, verdict.status.padEnd(8));
  const name = commit === undefined ? id : `${id}  ${nameCommit(commit)}`;
  return `${head} ${name}  ${truncate(because, Math.max(20, style.columns - name.length - 12))}`;
}

function formatRow(
  { commit, status, defects, figures }: CommitRow,
  style: Style,
): readonly string[] {
  const name =
    commit === undefined ? "no commit" : `${nameCommit(commit)}  ${commit.subject ?? ""}`;
  // `Object.entries` does not keep the types of the keys.
  const measured = Object.entries(figures).flatMap(([figure, spread]) =>
    spread === null ? [] : `${FIGURES[figure as Figure]}: ${formatSpread(spread)}`,
  );
  return [
    `  ${paint(style, status, status.padEnd(8))} ${escapeInvisible(name)}`.trimEnd(),
    ...[...defects.map(formatChange), ...measured].map(
      (text) => `           ${escapeInvisible(text)}`,
    ),
  ];
}
