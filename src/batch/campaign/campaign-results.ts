/** Reads what campaigns have left on disk: the results of parts, and known failures. */

import { existsSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { toValidity } from "../../../checker/verdict.js";
import { readInput } from "../../core/inputs.js";
import { UsageError } from "../../core/usage-error.js";
import {
  findPartFiles,
  type KnownFailure,
  knownFailureSchema,
  type PartFile,
  readPartFile,
} from "./campaign-file.js";
import { type CampaignReport, reportCampaign } from "./campaign-report.js";
import { hasViolation, listOpenQuestions } from "./judge-campaign.js";
import { findChangeSince } from "./program-state.js";

/**
 * Judges the runs of one part of several. Whether the campaign passes is decided by
 * `mergeResults`.
 */
export function judgePart(file: string) {
  const read = readPartFile(file);
  if ("problem" in read) throw new UsageError("cannot read the results:", [read.problem]);
  const report = reportCampaign([read]);

  const problems: string[] = [];
  if (!read.isFinished || read.damaged.length > 0) {
    problems.push(findChangeSince(read.header.program) ?? "the part did not finish");
  }
  for (const { name, failed, error } of report.tests) {
    if (failed > 0) problems.push(`${name}: ${error}`);
  }
  problems.push(...listOpenQuestions(report));

  const status = toValidity({ isViolated: hasViolation(report), isUndecided: problems.length > 0 });
  return { status, report, problems } as const;
}

/** Reads `failures.jsonl`. Adds its problems to `problems`. */
export function readKnown(file: string, problems: string[]): readonly KnownFailure[] {
  if (!existsSync(file)) {
    problems.push(`--known ${file}: no such file`);
    return [];
  }

  const lines = readInput(file)
    .split("\n")
    .filter((line) => line.trim() !== "");
  return lines.flatMap((line, i) => {
    try {
      return [knownFailureSchema.parse(JSON.parse(line))];
    } catch {
      problems.push(`--known ${file}: line ${i + 1} is not a failure of a campaign`);
      return [];
    }
  });
}

/** Makes the folders of failed runs relative to `page`, instead of to the part's file. */
const withLinksFrom = (page: string, part: PartFile): PartFile => {
  const linked = (dir: string | null): string | null =>
    dir === null ? null : join(relative(page, dirname(part.file)), dir);
  const blocks = part.blocks.map((block) => ({
    ...block,
    failures: block.failures.map((failure) => ({ ...failure, dir: linked(failure.dir) })),
  }));
  return { ...part, blocks };
};

/**
 * Combines the results of all parts.
 * @param html the page that will link to their runs
 * @throws UsageError if there are no results
 */
export function mergeResults(paths: readonly string[], html?: string): CampaignReport {
  const found = findPartFiles(paths);
  if (found.length === 0) {
    throw new UsageError("cannot merge:", [`${paths.join(", ")}: no results of a campaign`]);
  }

  const read = found.map(readPartFile);
  const unreadable = read.flatMap((file) => ("problem" in file ? [file.problem] : []));
  const files = read.flatMap((file) => ("problem" in file ? [] : [file]));
  if (files.length === 0) throw new UsageError("cannot merge:", unreadable);

  const merged = reportCampaign(
    html === undefined ? files : files.map((file) => withLinksFrom(dirname(html), file)),
  );
  const change = findChangeSince(merged.header.program);
  return {
    ...merged,
    problems: [
      ...merged.problems,
      ...unreadable,
      ...(change === null ? [] : [`the results are out of date: ${change}`]),
    ],
  };
}
