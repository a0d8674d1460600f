/** Tab completion for `kvtest shell`: commands, names of nodes, and keys. */

export interface CompletionContext {
  readonly nodes: readonly string[];
  /** Keys that occurred in requests or replies. */
  readonly keys: Iterable<string>;
  readonly commands: readonly string[];
}

const NODE_COMMANDS: ReadonlySet<string> = new Set([
  "at",
  "kill",
  "start",
  "pause",
  "resume",
  "promote",
  "dump",
  "partition",
  "log",
  "exec",
]);
/** What a command accepts besides the names of nodes. */
const MORE_WORDS: { readonly [command: string]: readonly string[] } = { dump: ["all"] };
const KEY_COMMANDS: ReadonlySet<string> = new Set(["get", "put", "cas", "del"]);

/**
 * Returns the completions and the part of the line that they replace, in the format of readline.
 */
export function completeLine(
  line: string,
  { nodes, keys, commands }: CompletionContext,
): [completions: string[], part: string] {
  const [name = "", ...rest] = line.trimStart().split(/\s+/);
  if (rest.length === 0) {
    return [filterByPrefix(name, commands).map((word) => `${word} `), name];
  }

  if (NODE_COMMANDS.has(name)) {
    // Completes the last name of a list such as "n1,n".
    const part = rest.at(-1)?.split(/[,|]/).at(-1) ?? "";
    return [filterByPrefix(part, [...nodes, ...(MORE_WORDS[name] ?? [])]), part];
  }

  const [key = ""] = rest;
  const isKey = rest.length === 1 && KEY_COMMANDS.has(name);
  return isKey ? [filterByPrefix(key, [...keys]), key] : [[], line];
}

const filterByPrefix = (part: string, candidates: readonly string[]): string[] =>
  candidates.filter((word) => word.startsWith(part));
