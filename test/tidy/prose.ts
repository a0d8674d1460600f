/** Finds broken links in documentation, and packages that the README does not explain. */

import { posix } from "node:path";
import { isProse, type Rule } from "./source.js";

/** Relative links and images must lead to a file or folder. */
export const links =
  (exists: (path: string) => boolean): Rule =>
  (source) => {
    if (!isProse(source)) return [];
    const targets = [
      ...withoutCode(source.text).matchAll(/\]\(\s*<?([^)\s>]+)>?[^)]*\)|(?:src|href)="([^"]+)"/g),
    ];
    return targets
      .map((match) => match[1] ?? match[2] ?? "")
      .filter((target) => !/^([a-z]+:|#|\/\/)/i.test(target))
      .filter(
        (target) =>
          !exists(posix.join(posix.dirname(source.path), decodeURI(target.replace(/[#?].*$/, "")))),
      )
      .map((target) => `${source.path}: broken link: ${target}`);
  };

const withoutCode = (markdown: string): string =>
  markdown.replace(/^```.*?^```/gms, "").replace(/`[^`\n]*`/g, "");

/**
 * Every package must have a line in the section "Packages" of the README for contributors, if it
 * has this section.
 */
export const explained =
  (packages: readonly string[]): Rule =>
  ({ path, text }) => {
    if (path !== "src/README.md") return [];
    const section = /^#+ Packages\b.*?$(.*?)(?=^#+ |(?![^]))/ms.exec(text)?.[1];
    if (section === undefined) return [];
    const lines = section
      .split("\n")
      .map((line) => line.split(/[\s`*[\]():,|]+/).filter((word) => /\w/.test(word)));
    return packages
      .filter((name) => !lines.some((words) => words.includes(name) && words.length >= 3))
      .map((name) => `src/README.md: "Packages" does not explain ${name}`);
  };
