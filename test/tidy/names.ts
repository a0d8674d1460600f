/** Rejects file names that do not describe their content. */

import { posix } from "node:path";
import { isCode, type Rule } from "./source.js";

const EMPTY_WORDS = /^(utils?|types?|common|helpers?|misc|shared|lib)$/;
const ENTRY_POINTS: readonly string[] = ["checker/index.ts", "nemesis/index.ts", "src/index.ts"];

export const names: Rule = (source) => {
  const problems: string[] = [];
  const file = posix.basename(source.path).replace(/(\.(test|system|soak|bench))?\.[a-z]+$/, "");
  const folders = posix.dirname(source.path).split("/");
  if (!isCode(source)) return [];
  for (const name of [file, ...folders]) {
    if (EMPTY_WORDS.test(name)) {
      problems.push(`${source.path}: "${name}" does not describe the content`);
    }
  }
  if (file === "index" && !ENTRY_POINTS.includes(source.path)) {
    problems.push(
      `${source.path}: only entry points are called index (${ENTRY_POINTS.join(", ")})`,
    );
  }
  return problems;
};
