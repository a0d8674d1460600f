/** Joins the results that the parts of a suite, a campaign or reruns have written. It runs nothing. */

import { maxBy } from "es-toolkit";
import { KVTEST } from "../../core/own-command.js";
import { quoteArgument } from "../../core/quote-argument.js";
import { UsageError } from "../../core/usage-error.js";
import { describeLeftOut, findParts, type LeftOut, listGaps } from "../record/choose-parts.js";
import { acceptKnown } from "../record/known.js";
import { findChangeSince } from "../record/program-state.js";
import {
  joinSearches,
  keepSettled,
  listClusterRecords,
  type SearchRecord,
} from "../record/records.js";
import type { ResultsFile, ResultsHeader } from "../record/results-file.js";
import { locateFailure, type RerunResults } from "../record/summary.js";
import { selectClusters, weighRecords } from "../record/weigh.js";
import { canConclude, concludeSearch } from "./conclusion.js";
import type { FinishedSuite } from "./page.js";
import {
  interpretLines,
  type RecordedSearch,
  type SuiteFile,
  type SuiteLine,
} from "./suite-file.js";
import { type Attempt, decideOutcome, describeFailure, type TestResult } from "./test-result.js";

export interface MergedParts extends Pick<FinishedSuite, "searches"> {
  readonly header: ResultsHeader;
  /** Those of the tests, and then an unknown one for each reason why the parts are not the whole search. */
  readonly results: readonly TestResult[];
  /** Names the results that belong to other searches, in one line. Null if there are none. */
  readonly leftOut: string | null;
}

/**
 * Judges the parts of the latest search below these paths together. A violation counts even if its part
 * has not finished, but not if the code has changed since. `name` is that of the command.
 *
 * @throws UsageError if a path does not exist, there are no results, or it is unclear which are meant
 */
export function mergeParts(paths: readonly string[], name: string): MergedParts {
  const { unreadable, ...chosen } = findParts<SuiteLine>(paths, {
    name: "a suite or a campaign",
    writer: name === "ci" ? "suite" : name,
    refuse: ({ writer }) =>
      writer === "sweep" ? "results of a sweep (kvtest sweep --merge joins those)" : null,
  });
  const damaged = unreadable.map((dir) => `${dir} has no valid header`);
  if (chosen.files.length === 0) throw new UsageError("cannot merge:", damaged);

  // These results are out of date only if there are none of the present code.
  const { header } = chosen.files[0]!;
  const change = header.program && findChangeSince(header.program);
  const outdated = change ? chosen.files.map((file) => ({ file, why: change })) : [];
  const files = change ? [] : chosen.files.map(interpretLines);

  const command = [`${KVTEST} ${name} --merge`, ...paths.map(quoteArgument)].join(" ");
  const gaps = [...damaged, ...listGaps(chosen.files)];
  const results = [
    ...header.tests.flatMap((test) => mergeTest(test, files)),
    ...gaps.map((gap) => describeFailure(gap, "all parts", command, "a-part-is-missing")),
  ];
  const leftOut = describeLeftOut([...chosen.leftOut, ...outdated].map(noteFailure));
  const searches = files.flatMap((file) =>
    file.searches.map((search) => ({
      ...search,
      records: selectEvidence(search),
      part: file.header.part.index + 1,
    })),
  );
  return { header, results, searches, leftOut };
}

/** A failure that does not count must not go unnoticed, because a later pass may have missed its defect. */
function noteFailure({
  file,
  why,
}: LeftOut<ResultsFile<SuiteLine>>): LeftOut<ResultsFile<SuiteLine>> {
  const hasFailed = interpretLines(file).results.some(({ outcome }) => outcome === "fail");
  if (hasFailed) return { file, why: `${why}; a test had failed` };

  // A part that was killed may have found a violation, and not yet have written it into its results.
  return { file, why: file.isFinished ? why : `${why}; unfinished, so it may have failed` };
}

/** Each part runs each search, so their records are judged together. Other tests run in one part only. */
function mergeTest(
  test: ResultsHeader["tests"][number],
  files: readonly SuiteFile[],
): TestResult[] {
  const results = files.flatMap((file) => file.results.filter(({ name }) => name === test.name));
  const searches = files.flatMap((file) => file.searches.filter((one) => one.test === test.name));
  const records = joinSearches(searches.map(selectEvidence));
  const clusters = listClusterRecords(records);
  const weighed = weighRecords(records, acceptKnown(searches[0]?.scope.known));
  const hasViolation = selectClusters(weighed, "failed").length > 0;
  if (clusters.length === 0 || (results.length === 0 && !hasViolation)) return results;

  const lastAttempts = results.map(({ attempts }) => attempts.at(-1)!);
  const { seed = files[0]!.header.seed, tookMs = 0 } =
    maxBy(lastAttempts, (one) => one.tookMs) ?? {};
  const { scope } = searches[0]!;
  if (!canConclude(scope, records)) return results;

  const baselines = listBaselines(lastAttempts);
  const { status, because, ...joined } = concludeSearch(scope, records, baselines);
  const decided = decideOutcome(test, { status, because });
  const attempt = {
    ...joined,
    ...decided,
    command: status === "invalid" ? joined.command : lastAttempts[0]!.command,
    seed,
    tookMs,
  };
  const { name, index, expect, expected } = test;
  return [{ name, index, expect, expected, ...decided, flaky: false, attempts: [attempt] }];
}

/** Of an attempt that the suite has made again, only the violations still count. */
function selectEvidence({ records, wasRetried }: RecordedSearch): readonly SearchRecord[] {
  const settled = keepSettled(records);
  const failed = selectClusters(weighRecords(settled), "failed").map(({ record }) => record);
  return wasRetried ? failed : settled;
}

/** The failures that the parts have reported, each with what its reruns have measured. */
const listBaselines = (attempts: readonly Attempt[]): RerunResults["baselines"] =>
  new Map(
    attempts.flatMap(({ defects, violations }) =>
      defects.map(
        ({ name, baseline }, i) => [locateFailure(violations[i]!.dir, name), baseline] as const,
      ),
    ),
  );
