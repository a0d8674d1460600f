/** Puts texts into Markdown so that they stay texts. */

import { escapeInvisible } from "../diagnosis/format.js";

/** A text within a line. Underscores inside of a word mean nothing, and stay. */
export const escapeMarkdown = (text: string): string =>
  escapeInvisible(text).replaceAll(
    /[\\`*[\]<>|~&#!@$]|(?<![^\W_])_|_(?![^\W_])|:(?=\/\/)/g,
    "\\$&",
  );

/** A block of code, whose fence is longer than any row of backticks in it. */
export function fence(lines: readonly string[], language = "text"): string {
  const text = lines
    .flatMap((line) => line.split(/\r?\n/))
    .map((line) => escapeInvisible(line.replaceAll("\t", "    ")))
    .join("\n");
  const longest = (text.match(/`+/g) ?? []).reduce((most, row) => Math.max(most, row.length), 2);
  const marks = "`".repeat(longest + 1);
  return `${marks}${language}\n${text}\n${marks}`;
}
