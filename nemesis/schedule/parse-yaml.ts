/**
 * Parses YAML from other people: documents that would exhaust the stack or the memory are an error,
 * not a crash.
 */

import {
  type Document,
  type DocumentOptions,
  isCollection,
  isMap,
  isScalar,
  type LineCounter,
  parseDocument,
  type SchemaOptions,
  visit,
  YAMLParseError,
} from "yaml";
import { NESTING_MAX, TOO_DEEP } from "../../checker/base/nesting.js";

/** The parser needs several seconds and hundreds of megabytes for this much. */
const YAML_MIB_MAX = 2;
/**
 * Nested lists on one line (`- - - x`), and indentation that needs more levels than anybody writes.
 */
const DEEP_BLOCK = /^ *(?:[-?] +){100}|^ {1000}/m;

/**
 * Parses a document. Syntax errors are in `errors` of the document.
 *
 * @throws for a huge text and for deep nesting. `toJS` and `toJSON` of the result throw for aliases
 * that expand to a huge value.
 */
export function parseYaml(
  text: string,
  lineCounter: LineCounter,
  options: DocumentOptions & SchemaOptions = {},
): Document.Parsed {
  if (text.length > YAML_MIB_MAX * 2 ** 20) {
    throw new Error(`too large (expected at most ${YAML_MIB_MAX} MiB of YAML)`);
  }
  // The parser is recursive, and V8 aborts the process when the stack ends within a regular
  // expression.
  if (DEEP_BLOCK.test(text) || bracketDepth(text) > NESTING_MAX) throw new Error(TOO_DEEP);

  // The parser's own search for repeated keys takes quadratic time.
  const document = parseDocument(text, {
    ...options,
    lineCounter,
    prettyErrors: false,
    uniqueKeys: false,
  });
  for (const error of document.errors) {
    if (error.code === "MULTIPLE_DOCS") error.message = "a second document begins (expected one)";
  }
  visit(document, {
    Collection(_, collection, ancestors) {
      if (ancestors.filter(isCollection).length >= NESTING_MAX) throw new Error(TOO_DEEP);
      if (!isMap(collection)) return;

      const { items } = collection;
      const seen = new Set<unknown>();
      for (const { value, range } of items.map(({ key }) => key).filter(isScalar)) {
        const [start = 0, end = 0] = range ?? [];
        if (seen.has(value)) {
          const message = `the key ${String(value)} is there twice`;
          document.errors.push(new YAMLParseError([start, end], "DUPLICATE_KEY", message));
        }
        seen.add(value);
      }
    },
  });
  return document;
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
