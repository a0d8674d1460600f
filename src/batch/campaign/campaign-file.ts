/**
 * The results of one part of a campaign: a header, then a line for each finished block of runs.
 */

import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import * as z from "zod";
import { checkerName } from "../../diagnosis/result-schemas.js";
import { openResults, readResults } from "../../search/results-file.js";
import { programStateSchema } from "./program-state.js";
import { exercised, violation } from "./run-outcome.js";

export const PARTS_MAX = 100_000;

/** Part `index` (from 0) of `count`. */
export type Part = Readonly<CampaignHeader["part"]>;

const countSchema = z.int().nonnegative();

const headerSchema = z.object({
  format: z.literal(9),
  kind: z.literal("part"),
  version: z.string(),
  program: programStateSchema,
  startedAt: z.string(),
  part: z.object({ index: countSchema, count: z.int().positive().max(PARTS_MAX) }),
  /**
   * Seed number j of the campaign is `seed` + j. It belongs to part j modulo the number of parts.
   */
  seed: countSchema,
  tests: z
    .array(
      z.object({
        name: z.string(),
        /** "invalid": the test documents a known bug. */
        expected: z.enum(["valid", "invalid"]),
        simulated: z.boolean(),
        /** Whether each seed draws the options that `command` does not have. */
        drawn: z.boolean(),
        /** What the commands of all its runs have in common. */
        command: z.string(),
      }),
    )
    .min(1),
});
export type CampaignHeader = Readonly<z.output<typeof headerSchema>>;

const failureSchema = violation.extend({
  seed: countSchema,
  /** The command that repeats the run. */
  command: z.string(),
  costMs: z.number(),
  /** The time from the start of its part to the end of the run. */
  foundAfterMs: z.number(),
  /** The folder of a real run that was kept, relative to the file; null: none. */
  dir: z
    .string()
    .regex(/^runs\/[\w+][\w.+-]*$/)
    .nullable(),
});
export type CampaignFailure = Readonly<z.output<typeof failureSchema>>;

/** The runs of one test that have ended in a part since that test's previous block. */
const blockSchema = z.object({
  kind: z.literal("block"),
  /** The index of the test in the header. */
  test: countSchema,
  /** How many of the part's seeds had begun. A part that is resumed continues from here. */
  begun: countSchema,
  /** The positions, among the seeds that had begun, of those whose runs had not ended. */
  unfinished: z.array(countSchema).readonly(),
  runs: countSchema,
  valid: countSchema,
  invalid: countSchema,
  /** Runs that prove nothing, because a fault had no effect or no operation succeeded. */
  inconclusive: countSchema,
  /** Other runs without a verdict, for example after the budget of a check. */
  unknown: countSchema,
  /** Runs that ended without a result. */
  failed: countSchema,
  /** Why the first of the failed runs had no result. */
  error: z.string().nullable(),
  /** Processor time of simulated runs, duration of real ones. */
  costMs: z.number(),
  /** The time of the part since its previous line. */
  tookMs: z.number(),
  exercised,
  /** The reason and the command of the first run without a verdict. */
  firstInconclusive: z.object({ because: z.string(), command: z.string() }).nullable(),
  /** The first uncaught exception of each run in which a client library threw one. */
  thrown: z.array(z.string()).optional(),
  /** Number of runs with each kind of failure, by its title. */
  refuted: z.record(z.string(), countSchema),
  /** The first and the quickest failures of each kind. */
  failures: z.array(failureSchema),
});
export type CampaignBlock = Readonly<z.output<typeof blockSchema>>;

/**
 * The first drawn test with a kind of failure was run again: `recurred` of `runs` had the same
 * violation.
 */
const repeatSchema = z.object({
  kind: z.literal("repeat"),
  test: countSchema,
  title: z.string(),
  seed: countSchema,
  runs: countSchema,
  recurred: countSchema,
  /**
   * The shortest series of trials that reproduced the violation, or null if none did. `of` is the
   * number of trials of the original run. `runs` and `recurred` count the runs of this series.
   */
  shortest: z
    .object({
      trials: z.array(z.string()),
      of: countSchema,
      command: z.string(),
      finding: violation.optional(),
    })
    .nullable(),
  tookMs: z.number(),
});
export type RepeatedFailure = Readonly<z.output<typeof repeatSchema>>;

/** A failure of an earlier campaign, as in `failures.jsonl`. */
export const knownFailureSchema = z.object({
  test: z.string(),
  checker: checkerName,
  seed: countSchema,
  commit: z.string().nullable(),
});
export type KnownFailure = Readonly<z.output<typeof knownFailureSchema>>;

/** A known failure that was run again. Its `status` is also unknown if the run had no result. */
const recheckSchema = knownFailureSchema.extend({
  kind: z.literal("known"),
  status: z.enum(["valid", "invalid", "unknown"]),
});
export type RecheckedFailure = Readonly<z.output<typeof recheckSchema>>;

/** When to stop. A part that continues from its file counts what it has done before. */
const budgetSchema = z.object({
  /** Time of each part. */
  forMs: z.number().nullable(),
  /** Runs of each test, in all parts together. */
  runs: countSchema.nullable(),
});
export type CampaignBudget = Readonly<z.output<typeof budgetSchema>>;

/** The line that is written whenever a part starts or continues. */
const beginSchema = z.object({
  kind: z.literal("begin"),
  budget: budgetSchema,
  /** The share of the runs of a test that may prove nothing. */
  unknownMax: z.number().min(0).max(1),
});

/** The budget is used up or `--fail-fast` ended the part, and the program is still the same. */
const endSchema = z.object({ kind: z.literal("end") });

const lineSchema = z.discriminatedUnion("kind", [
  headerSchema,
  beginSchema,
  blockSchema,
  repeatSchema,
  recheckSchema,
  endSchema,
]);
type Line = z.output<typeof lineSchema>;

export interface PartFile {
  readonly file: string;
  readonly header: CampaignHeader;
  readonly blocks: readonly CampaignBlock[];
  readonly repeats: readonly RepeatedFailure[];
  readonly known: readonly RecheckedFailure[];
  /** What the part was last asked to do; null: it never began. */
  readonly goal: Omit<z.output<typeof beginSchema>, "kind"> | null;
  readonly isFinished: boolean;
  /** Numbers of the lines that are not as they were written, or follow a lost one. */
  readonly damaged: readonly number[];
}

export const partFileName = ({ index, count }: Part): string =>
  `results-${index + 1}-of-${count}.jsonl`;
const PART_FILE = /^results-\d+-of-\d+\.jsonl$/;

export const openPartFile: (file: string) => (line: Line) => void = openResults;

/** Returns a problem if the file has no valid header. */
export function readPartFile(file: string): PartFile | { readonly problem: string } {
  const { lines, isTorn } = readResults(file, lineSchema);
  const [header] = lines;
  if (header?.kind !== "part") return { problem: `${file}: no valid header of a campaign` };

  return {
    file,
    header,
    blocks: lines.filter((line) => line?.kind === "block"),
    repeats: lines.filter((line) => line?.kind === "repeat"),
    known: lines.filter((line) => line?.kind === "known"),
    goal: lines.findLast((line) => line?.kind === "begin") ?? null,
    isFinished: !isTorn && lines.at(-1)?.kind === "end",
    damaged: lines.flatMap((line, i) => (line === undefined ? [i + 1] : [])),
  };
}

/** Lists the part files in or below these paths. */
export function findPartFiles(paths: readonly string[]): readonly string[] {
  return paths.flatMap((path) => {
    if (!statSync(path).isDirectory()) return [path];

    const entries = readdirSync(path, { withFileTypes: true }).toSorted((a, b) =>
      a.name < b.name ? -1 : 1,
    );
    return entries.flatMap((entry) => {
      const inner = join(path, entry.name);
      if (entry.isDirectory()) return entry.name === "runs" ? [] : findPartFiles([inner]);
      return entry.isFile() && PART_FILE.test(entry.name) ? [inner] : [];
    });
  });
}
