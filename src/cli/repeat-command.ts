/** Builds the command lines that repeat a run. People copy them; no program parses them. */

import type { SuiteTestReference } from "../config/config.js";
import type { RunFlags } from "../config/flags.js";
import { HIDDEN } from "../core/secrets.js";
import { quoteArgument } from "../core/quote-argument.js";

/** The arguments of `kvtest run`, and the seed if it was drawn. Without the commands for nodes, where any word may be a password. */
export function repeatCommand(argv: readonly string[], seed: number): string {
  const hasSeed = argv.some((word) => word === "--seed" || word.startsWith("--seed="));
  const shown = argv.map((word, i) =>
    argv[i - 1] === "--node-command" || word.startsWith("--node-command=")
      ? word.replace(/^((?:--node-command=)?\w*=?).*/s, `$1${HIDDEN}`)
      : word,
  );
  const words = [...shown.filter((word) => word !== "--open"), ...(hasSeed ? [] : ["--seed", String(seed)])];
  return ["npx kvtest run", ...words.map(quoteArgument)].join(" ");
}

/**
 * Repeats the run in `dir`. `suite`: the suite that starts its database; null: none. `flags`: those that a run directory cannot
 * choose, because they name code.
 */
export function likeCommand(
  dir: string,
  suite: SuiteTestReference | null,
  { db, dbBin, dbImage }: Pick<RunFlags, "db" | "dbBin" | "dbImage"> = {},
): string {
  if (suite !== null)
    return `npx kvtest ci ${quoteArgument(suite.file)} --only ${quoteArgument(suite.test)} --like ${quoteArgument(dir)}`;
  const named = Object.entries({ db, "db-bin": dbBin, "db-image": dbImage }).flatMap(([name, value]) =>
    value === undefined ? [] : [`--${name}`, quoteArgument(value)],
  );
  return ["npx kvtest run", ...named, "--like", quoteArgument(dir)].join(" ");
}
