/** Formats the table of a sweep for the terminal. */

import { formatTable, wrap } from "../../checker/base/text.js";
import type { SweepTable } from "../result/diagnosis/result.js";

type Column = SweepTable["columns"][number];

export const formatComparison = (table: SweepTable, width: number): readonly string[] => [
  ...wrap(table.heading, width),
  "",
  ...formatSweepTable(table, width),
];

/**
 * Formats the table with one line for each setting, and with its notes. If that is wider than `width`,
 * answers that all settings share become a note, then the guarantees are left to the page, and then the
 * settings get numbers.
 */
export function formatSweepTable(table: SweepTable, width: number): readonly string[] {
  const { settings, columns: all } = table;
  const isShared = ({ isProperty, cells }: Column): boolean =>
    isProperty === true && cells.length > 1 && new Set(cells).size === 1;
  const differing = all.filter((column) => !isShared(column));
  const fewest = differing.filter(({ title }) => title !== "guarantees");
  const fitting = [all, differing, fewest].find((columns) =>
    formatRows(settings, columns).every(({ length }) => length <= width),
  );

  const labels = fitting ? settings : settings.map((_, i) => `(${i + 1})`);
  const names = fitting ? [] : settings.map((name, i) => `${labels[i]} ${name}`);
  const columns = fitting ?? all.filter(({ title }) => title !== "guarantees");
  const answers = all
    .filter((column) => isShared(column) && !columns.includes(column))
    .map(({ title, cells }) => `${title}: ${cells[0]}`);
  const shared = answers.length > 0 ? [`with every setting, ${answers.join("; ")}`] : [];
  const notes = [...names, ...shared, ...table.briefLegends, ...table.notes];
  return [...formatRows(labels, columns), ...notes.flatMap((note) => wrap(note, width))];
}

function formatRows(labels: readonly string[], columns: readonly Column[]): readonly string[] {
  const titles = ["setting", ...columns.map(({ title }) => title)].map((title) => {
    const middle = title.indexOf(" ", title.length / 2 - 1);
    return middle < 0 ? ["", title] : [title.slice(0, middle), title.slice(middle + 1)];
  });
  const head = [0, 1].map((line) => titles.map((words) => words[line]!));
  const rows = labels.map((label, i) => [label, ...columns.map(({ cells }) => cells[i]!)]);
  return formatTable([...head, ...rows].filter((row) => row.some(Boolean)));
}
