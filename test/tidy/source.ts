/** The input of the repository rules. */

import ts from "typescript-api";

export interface Source {
  /** From the root of the repository, with forward slashes. */
  readonly path: string;
  readonly text: string;
}

/** Returns the problems of a file, as "path: problem" or "path:line: problem". */
export type Rule = (source: Source) => readonly string[];

export const isCode = ({ path }: Source): boolean => /\.(ts|mts|mjs|js)$/.test(path);
export const isProse = ({ path }: Source): boolean => path.endsWith(".md");

const parsed = new WeakMap<Source, ts.SourceFile>();

export function syntaxOf(source: Source): ts.SourceFile {
  let syntax = parsed.get(source);
  if (syntax === undefined) {
    syntax = ts.createSourceFile(source.path, source.text, ts.ScriptTarget.Latest, true);
    parsed.set(source, syntax);
  }
  return syntax;
}

export const lineOf = (syntax: ts.SourceFile, node: ts.Node): number =>
  syntax.getLineAndCharacterOfPosition(node.getStart(syntax)).line + 1;

export function walk(node: ts.Node, visit: (node: ts.Node) => void): void {
  visit(node);
  ts.forEachChild(node, (child) => walk(child, visit));
}

/** Whether the file is in this folder, or is this file. The part has no file extension. */
export const isIn = (path: string, part: string): boolean =>
  path === `${part}.ts` || path.startsWith(`${part}/`);
