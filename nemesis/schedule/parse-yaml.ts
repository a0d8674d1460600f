/**
 * Parses YAML from other people: documents that would exhaust the stack or the memory are an error,
 * not a crash.
 */

import { type Document, type LineCounter, parseDocument } from "yaml";

const DEPTH_MAX = 100;
/**
 * Nested lists on one line (`- - - x`), and indentation that needs more levels than anybody writes.
 */
const DEEP_BLOCK = /^ *(?:[-?] +){100}|^ {1000}/m;

/**
 * Parses a document. Syntax errors are in `errors` of the document.
 *
 * @throws for deep nesting. `toJS` and `toJSON` of the result throw for aliases that expand to a
 * huge value.
 */
export function parseYaml(text: string, lineCounter: LineCounter): Document.Parsed {
  // The parser is recursive, and V8 aborts the process when the stack ends within a regular
  // expression.
  if (DEEP_BLOCK.test(text) || bracketDepth(text) > DEPTH_MAX) {
    throw new Error(`nested too deeply (expected at most ${DEPTH_MAX} levels)`);
  }
  return parseDocument(text, { lineCounter, prettyErrors: false });
}

/**
 * The deepest nesting of brackets. It counts brackets in strings too, which is harmless for real
 * documents.
 */
function bracketDepth(text: string): number {
  let depth = 0;
  let deepest = 0;
  for (const [bracket] of text.matchAll(/[[\]{}]/g)) {
    depth = Math.max(0, depth + ("[{".includes(bracket) ? 1 : -1));
    deepest = Math.max(deepest, depth);
  }
  return deepest;
}
