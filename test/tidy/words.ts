/** Finds outdated names. */

import type { Rule } from "./source.js";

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
  reign: "leader state",
  starver: "CPU throttle",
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
