/**
 * Reads `.env` and `env_file` (Compose Specification, "Env_file format"). Pure.
 *
 * `util.parseEnv` has other rules, which also differ between the versions of Node.js.
 */

/** A line that sets a variable. */
interface Assignment {
  readonly line: number;
  readonly name: string;
  /**
   * The value for `expandVariables`, so a dollar sign that is meant as it is stands twice. Null for
   * a name alone, which takes its value from the environment.
   */
  readonly template: string | null;
}

/** The problems quote nothing of the file, because it has secrets. */
export interface EnvFile {
  readonly assignments: readonly Assignment[];
  readonly problems: readonly string[];
}

/** Parses a text whose lines end with "\n". With the format "raw", values are taken as they are. */
export function parseEnvFile(text: string, format: "compose" | "raw" = "compose"): EnvFile {
  const assignments: Assignment[] = [];
  const problems: string[] = [];
  let at = 0;
  let line = 1;
  /** Moves past what a sticky pattern matches here. */
  const take = (pattern: RegExp): string | undefined => {
    pattern.lastIndex = at;
    const [taken] = pattern.exec(text) ?? [];
    at += taken?.length ?? 0;
    line += (taken ?? "").split("\n").length - 1;
    return taken;
  };

  for (take(/\s*/y); at < text.length; take(/\s*/y)) {
    if (take(/#[^\n]*/y) !== undefined) continue;

    const first = line;
    if (format === "compose") take(/export[^\S\n]+/y);
    const name = take(format === "raw" ? /[^\s=]+/y : /[\p{L}\p{N}_.[\]-]+/uy);
    const sign = take(format === "raw" ? /=|(?=\n|$)/y : /[^\S\n]*(?:[=:][^\S\n]*|(?=\n|$))/y);
    if (name === undefined || sign === undefined) {
      problems.push(`line ${first}: expected NAME=VALUE, or a comment after #`);
      take(/[^\n]*/y);
    } else if (sign.trim() === "") {
      assignments.push({ line: first, name, template: null });
    } else if (format === "raw") {
      assignments.push({ line: first, name, template: escapeDollars(take(/[^\n]*/y)!) });
    } else if (text[at] !== '"' && text[at] !== "'") {
      const template = take(/[^\n]*/y)!
        .split(" #", 1)[0]!
        .trimEnd();
      assignments.push({ line: first, name, template });
    } else {
      const end = findClosingQuote(text, at);
      if (end < 0) {
        return { assignments, problems: [...problems, `line ${first}: a quote is not closed`] };
      }
      const quoted = text.slice(at, end + 1);
      assignments.push({ line: first, name, template: unquote(quoted) });
      line += quoted.split("\n").length - 1;
      at = end + 1;
    }
  }
  return { assignments, problems };
}

/**
 * The values of a file outside of Compose, where a dollar sign is part of a password. Lines that are
 * no assignments are left to whoever else reads the file.
 */
export const listPlainValues = (text: string): { readonly [name: string]: string } =>
  Object.fromEntries(
    // Once every dollar sign is hidden, the parser treats none of them specially. No file has a null.
    parseEnvFile(text.replaceAll("$", "\0")).assignments.flatMap(({ name, template }) =>
      template === null ? [] : [[name, template.replaceAll("\0", "$")]],
    ),
  );

const escapeDollars = (text: string): string => text.replaceAll("$", () => "$$");

function findClosingQuote(text: string, start: number): number {
  for (let at = start + 1; at < text.length; at += text[at] === "\\" ? 2 : 1) {
    if (text[at] === text[start]) return at;
  }
  return -1;
}

const ESCAPES: ReadonlyMap<string, string> = new Map(
  Object.entries({ a: "\u0007", b: "\b", f: "\f", n: "\n", r: "\r", t: "\t", v: "\v", $: "$$" }),
);

/** Within single quotes, only the quote itself has an escape, and there are no variables. */
function unquote(quoted: string): string {
  const inner = quoted.slice(1, -1);
  if (quoted.startsWith("'")) {
    return escapeDollars(inner.replaceAll(/\\./gs, (pair) => (pair === "\\'" ? "'" : pair)));
  }
  return inner.replaceAll(/\\(0[0-3][0-7]{2}|[abfnrtv$"\\])/g, (_, escape: string) =>
    escape.length > 1
      ? String.fromCharCode(Number.parseInt(escape, 8))
      : (ESCAPES.get(escape) ?? escape),
  );
}
