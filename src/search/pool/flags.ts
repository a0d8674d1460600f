/** The options that all commands with a search have in common. */

import { duration, type Given, integer, nameOption, parseValue } from "../../core/option.js";

/** How long each search draws trials by default. */
export const WALKING_TIME = "1m";

/** What is not given is undefined. */
export interface SearchFlags {
  readonly seed: number | undefined;
  readonly runs: number | undefined;
  /** Null for as many clusters as the machine has room for. */
  readonly jobs: number | null;
  readonly forMs: number | undefined;
}

/** Reads the options, and adds what is wrong with them to `problems`. */
export function readSearchFlags(flags: Given, problems: string[]): SearchFlags {
  const readInteger = (name: string, min: number, max: number) =>
    parseValue(nameOption(name), flags[name], integer({ min, max }), problems);
  return {
    seed: readInteger("seed", 0, 2 ** 32 - 1),
    runs: readInteger("runs", 1, 1_000_000),
    jobs: readInteger("jobs", 1, 256) ?? null,
    forMs: parseValue(
      nameOption("for"),
      flags["for"],
      duration({ min: 0, max: 30 * 86_400 }, "s"),
      problems,
    ),
  };
}
