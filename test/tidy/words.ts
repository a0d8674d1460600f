/** Finds outdated names, and words that users should not have to learn. */

import ts from "typescript-api";
import { isCode, isProse, lineOf, type Rule, type Source, syntaxOf, walk } from "./source.js";

/**
 * Old names and their replacements. Ordinary words are not listed, because they have other uses.
 */
const OLD_NAMES: { readonly [old: string]: string } = {
  asUsual: "a verb",
  bitten: "took effect",
  catchup: "replication progress",
  DiskTrouble: "DiskFailure",
  foresight: "pruner",
  SightRule: "VisibilityRule",
  "reference database": "reference store",
  clerk: "coordinator",
  graves: "tombstone GC",
  grip: "injection context",
  letGo: "revert",
  mangler: "message faults",
  overhear: "message capture",
  preflight: "smoke test",
  reign: "leader state",
  starver: "CPU throttle",
  vacuous: "inconclusive or untested",
  wordsOf: "describe or format",
};

const PATTERN = new RegExp(`\\b(${Object.keys(OLD_NAMES).join("|")})\\b`, "gi");

export const words: Rule = ({ path, text }) =>
  path.startsWith("test/tidy")
    ? []
    : text.split("\n").flatMap((line, i) =>
        Array.from(line.matchAll(PATTERN), ([old]) => {
          const name = Object.keys(OLD_NAMES).find(
            (known) => known.toLowerCase() === old.toLowerCase(),
          )!;
          return `${path}:${i + 1}: "${old}": write ${OLD_NAMES[name]}`;
        }),
      );

/** Words that the code may use, and what a sentence for users says instead. */
const JARGON: { readonly [word: string]: string } = {
  baseline: "before the first fault",
  checklist: "test matrix",
  claim: "expectation",
  probe: "kvtest's own request",
  "read-back": "final reads",
  scorecard: "summary",
};

/** Names are not words: code in Markdown, the targets of links, and ids in HTML. */
const NAMES = /`[^`\n]*`|\]\([^)]*\)|\b(id|class)="[^"]*"/g;

export const jargon: Rule = (source) =>
  listSentences(source).flatMap(({ line, text }) => {
    const prose = text.replace(NAMES, "");
    return Object.entries(JARGON)
      .filter(([word]) => new RegExp(`\\b${word}(s|e?d)?\\b`, "i").test(prose))
      .map(([word, instead]) => `${source.path}:${line}: "${word}": write ${instead}`);
  });

/** The lines of a page for users, or the strings of the product that have several words. */
function listSentences(source: Source): readonly { line: number; text: string }[] {
  if (isProse(source) && /^(README\.md|src\/docs\/)/.test(source.path)) {
    return source.text.split("\n").map((text, i) => ({ line: i + 1, text }));
  }
  if (!isCode(source) || source.path.startsWith("test/")) return [];

  const syntax = syntaxOf(source);
  const sentences: { line: number; text: string }[] = [];
  walk(syntax, (node) => {
    if ((ts.isStringLiteral(node) || ts.isTemplateLiteralToken(node)) && node.text.includes(" ")) {
      sentences.push({ line: lineOf(syntax, node), text: node.text });
    }
  });
  return sentences;
}
