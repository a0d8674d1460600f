/** Finds tests that are skipped without a reason, and tests that disable all others. */

import ts from "typescript-api";
import { isCode, lineOf, type Rule, syntaxOf, walk } from "./source.js";

const TEST = /^(test|it|describe|suite|bench)\b/;

/** `.only` is forbidden. `.skip` and `.todo` need a comment with the reason on the line above. */
export const focus: Rule = (source) => {
  if (!isCode(source) || !source.path.startsWith("test/")) return [];
  const syntax = syntaxOf(source);
  const lines = source.text.split("\n");
  const problems: string[] = [];
  walk(syntax, (node) => {
    if (!ts.isPropertyAccessExpression(node) || !TEST.test(node.expression.getText(syntax))) return;
    const line = lineOf(syntax, node);
    const what = `.${node.name.text}`;
    if (what === ".only") problems.push(`${source.path}:${line}: ${what} disables all other tests`);
    const explained = /^\s*(\/\/|\*)\s*\S+/.test(lines[line - 2] ?? "");
    if ((what === ".skip" || what === ".todo") && !explained) {
      problems.push(`${source.path}:${line}: ${what} without a reason on the line above`);
    }
  });
  return problems;
};

/**
 * `npm test` is the same on every machine, so only system tests may depend on what is installed.
 */
export const unconditional: Rule = (source) => {
  if (!source.path.endsWith(".test.ts")) return [];
  const syntax = syntaxOf(source);
  const problems: string[] = [];
  walk(syntax, (node) => {
    if (!ts.isPropertyAccessExpression(node) || !TEST.test(node.expression.getText(syntax))) return;
    if (["skip", "skipIf", "runIf", "todo"].includes(node.name.text)) {
      problems.push(
        `${source.path}:${lineOf(syntax, node)}: a test that may be skipped belongs into *.system.ts`,
      );
    }
  });
  return problems;
};
