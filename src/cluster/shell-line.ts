/** Fills placeholders in a line of shell, so that each value stays the text that it is. Pure. */

import { basename } from "node:path";

/** Whether the argument at this index is the script of a shell, as in `sh -ec SCRIPT`. */
export function isShellScript(words: readonly unknown[], index: number): boolean {
  const isShell = (word: unknown): boolean =>
    typeof word === "string" && /^(?:a|ba|da|k|z)?sh$/.test(basename(word));
  const flag = words[index - 1];
  const takesScript = typeof flag === "string" && /^-[a-z]+$/.test(flag) && flag.includes("c");
  return takesScript && words.slice(0, index - 1).some(isShell);
}

/** How the shell reads a place of a line. A document is the body of `<<END`, or of `<<'END'`. */
type Quoting = "none" | "single" | "double" | "document" | "literal document" | "comment";

/**
 * Writes a value for the place `at` of a line, with the quotes and escapes that this place needs.
 * So `{data}`, `"{data}"` and `'{data}'` all mean the same.
 */
export function quoteInLine(value: string, line: string, at: number): string {
  if (/^[\w@%+=:,./-]*$/.test(value)) return value;

  const withinSingle = value.replaceAll("'", String.raw`'\''`);
  const quoted: Record<Quoting, string> = {
    none: `'${withinSingle}'`,
    single: withinSingle,
    double: value.replaceAll(/["$`\\]/g, "\\$&"),
    document: value.replaceAll(/[$`\\]/g, "\\$&"),
    "literal document": value,
    comment: value.replaceAll("\n", " "),
  };
  return quoted[findQuoting(line.slice(0, at))];
}

/** The quoting that is in force after the beginning of a line (POSIX, "Shell Command Language"). */
function findQuoting(before: string): Quoting {
  // What ends each quote and each inner command that is open, the innermost last.
  const open: string[] = [];
  // The documents that begin with the next line.
  const documents: { readonly end: string; readonly quoting: Quoting }[] = [];
  const heading = /<<-?[ \t]*(["'\\]?)([\w.-]+)["']?/y;

  for (let at = 0; at < before.length; at++) {
    const character = before[at]!;
    const innermost = open.at(-1);
    if (character === innermost) open.pop();
    else if (innermost === "'") continue;
    else if (character === "\\") at++;
    else if (character === "`") open.push("`");
    else if (character === "(" && (innermost !== '"' || before[at - 1] === "$")) open.push(")");
    else if (innermost === '"') continue;
    else if (character === '"' || character === "'") open.push(character);
    else if (character === "#" && /^[\s;&|(]?$/.test(before[at - 1] ?? "")) {
      at = before.indexOf("\n", at) - 1;
      if (at < 0) return "comment";
    } else if (character === "<" && before[at - 1] !== "<") {
      heading.lastIndex = at;
      const [whole = "<", quote, end] = heading.exec(before) ?? [];
      const quoting = quote ? "literal document" : "document";
      if (end !== undefined) documents.push({ end, quoting });
      at += whole.length - 1;
    } else if (character === "\n") {
      for (const { end, quoting } of documents.splice(0)) {
        at = findLineEnd(before, end, at);
        if (at < 0) return quoting;
      }
    }
  }

  if (open.at(-1) === "'") return "single";
  return open.at(-1) === '"' ? "double" : "none";
}

/** The end of the first line after the line break at `from` that is just `wanted`, or -1. */
function findLineEnd(text: string, wanted: string, from: number): number {
  for (let start = from; ; ) {
    const end = text.indexOf("\n", start + 1);
    if (end < 0 || text.slice(start + 1, end).trimStart() === wanted) return end;
    start = end;
  }
}
