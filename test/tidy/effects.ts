/** Restricts printing, clocks and randomness to the code that may use them. */

import ts from "typescript-api";
import { PURE } from "./imports.js";
import { isCode, isIn, lineOf, type Rule, type Source, syntaxOf, walk } from "./source.js";

/** Except for src/cli, these are separate programs, whose output kvtest reads. */
const MAY_PRINT: readonly string[] = [
  "src/cli",
  "src/reference/server/main",
  "src/cluster/host-agent",
];
const PRINTING = /^console\.|^process\.(stdout|stderr)$/;

/** Only src/cli prints. Other code returns values. */
export const prints: Rule = (source) =>
  shipped(source) && !MAY_PRINT.some((part) => isIn(source.path, part))
    ? uses(source, PRINTING, (what) => `prints (${what}): only src/cli does`)
    : [];

/** Code that gets the time and random numbers as arguments. */
const TIMELESS: readonly string[] = [...PURE, "src/workload", "src/plan", "src/config"];
const CLOCKS = /^(Date\.now|performance\.now|process\.hrtime|Math\.random|crypto\.\w+)$/;

export const clocks: Rule = (source) =>
  shipped(source) && TIMELESS.some((part) => isIn(source.path, part))
    ? uses(source, CLOCKS, (what) => `uses ${what}: pass time and random numbers as arguments`)
    : [];

/** In all other code, random numbers come from the seed of the run, with these exceptions. */
const UNSEEDED: { readonly [path: string]: string } = {
  "src/cli/run-command.ts": "draws and prints the default seed",
  "src/cli/sweep-command.ts": "draws and prints the default seed",
  "src/cli/ci-command.ts": "draws and prints the default seed",
  "src/cli/maelstrom-command.ts": "draws and prints the default seed",
  "src/cli/nemesis-command.ts": "draws and prints the default seed",
  "nemesis/network/link.ts": "draws the jitter of real packets, which cannot be repeated anyway",
};

export const draws: Rule = (source) =>
  shipped(source) && !Object.hasOwn(UNSEEDED, source.path)
    ? uses(
        source,
        /^Math\.random$/,
        (what) => `uses ${what}: random numbers must come from the seed`,
      )
    : [];

const shipped = (source: Source): boolean =>
  isCode(source) && /^(checker|nemesis|src)\//.test(source.path);

function uses(
  source: Source,
  pattern: RegExp,
  describe: (what: string) => string,
): readonly string[] {
  const syntax = syntaxOf(source);
  const problems: string[] = [];
  walk(syntax, (node) => {
    if (!ts.isPropertyAccessExpression(node)) return;
    const what = `${node.expression.getText(syntax)}.${node.name.text}`;
    if (pattern.test(what)) {
      problems.push(`${source.path}:${lineOf(syntax, node)}: ${describe(what)}`);
    }
  });
  return problems;
}
