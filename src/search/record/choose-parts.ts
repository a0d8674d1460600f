/**
 * Chooses the results that a merge joins. A folder such as `runs` also has those of earlier searches and
 * of other code, and none of them may stand in for a part of the search that is meant.
 */

import { existsSync } from "node:fs";
import { memoize, range, sortBy, uniqBy } from "es-toolkit";
import { addTo } from "../../../checker/base/lists.js";
import { UsageError } from "../../core/usage-error.js";
import { escapeInvisible } from "../../result/diagnosis/format.js";
import { abbreviateList } from "../../result/diagnosis/outline.js";
import { findChangeSince } from "./program-state.js";
import {
  findDifference,
  findResultFolders,
  type ResultsFile,
  type ResultsHeader,
  type ResultsLine,
  readResultsFile,
} from "./results-file.js";

/** What the choice needs to know of a file of results. */
export interface Candidate {
  readonly dir: string;
  readonly header: ResultsHeader;
}

export interface LeftOut<File> {
  readonly file: File;
  readonly why: string;
}

export interface ChosenParts<File> {
  /** At most one for each part, in the order of their numbers. */
  readonly files: readonly File[];
  readonly leftOut: readonly LeftOut<File>[];
}

export interface FoundParts<File> extends ChosenParts<File> {
  /** The folders whose results have no valid header. */
  readonly unreadable: readonly string[];
}

/** Says why results are not those that are wanted, or returns null if they are. */
type Objection = (header: ResultsHeader) => string | null;

/** The results that a command merges. */
export interface WantedResults {
  /** Such as "a sweep". */
  readonly name: string;
  /** As in `ResultsHeader`. */
  readonly writer: string;
  /** Objects to results that the command cannot read at all. */
  readonly refuse: Objection;
}

/**
 * Reads the results below these paths, and chooses the parts of the latest search of the present code.
 *
 * @throws UsageError if a path does not exist, has no such results, or the latest search is unclear
 */
export function findParts<Line extends ResultsLine>(
  paths: readonly string[],
  wanted: WantedResults,
): FoundParts<ResultsFile<Line>> {
  const absent = paths.filter((path) => !existsSync(path));
  const dirs = absent.length > 0 ? [] : paths.flatMap(findResultFolders);
  const read = dirs.flatMap((dir) => readResultsFile<Line>(dir) ?? []);
  const unreadable = dirs.filter((dir) => !read.some((file) => file.dir === dir));

  const { refuse } = wanted;
  const problems = absent.map((path) => `${path}: no such file or directory`);
  if (read.every(({ header }) => refuse(header) !== null)) {
    problems.push(...read.map(({ dir, header }) => `${dir}: ${refuse(header)}`));
  }
  if (dirs.length + problems.length === 0) {
    problems.push(`${paths.join(", ")}: no results of ${wanted.name}`);
  }
  if (problems.length > 0) throw new UsageError("cannot merge:", problems);

  // The parts of one search mostly have the same state, and each comparison runs git.
  const findChange = memoize(findChangeSince, { getCacheKey: (state) => JSON.stringify(state) });
  const chosen = chooseParts(dropCopies(read), [
    refuse,
    ({ writer }) => (writer === wanted.writer ? null : `results of a ${writer}`),
    ({ part }) => (part.count > 1 ? null : "not divided into parts"),
    ({ program }) => (program === undefined ? null : findChange(program)),
  ]);
  return { ...chosen, unreadable };
}

/** A copy of a part is no further evidence. Of copies that were made at different times, the latest counts. */
function dropCopies<File extends ResultsFile<ResultsLine>>(files: readonly File[]): File[] {
  const latestFirst = sortBy(files, [
    ({ lines }) => -lines.length,
    ({ isFinished }) => Number(!isFinished),
  ]);
  return uniqBy(latestFirst, ({ header }) => JSON.stringify(header));
}

/**
 * Chooses the parts of the latest search. Before that, each objection leaves out the results to which it
 * applies, unless it applies to all that remain. Pure.
 *
 * @throws UsageError if it is unclear which results the latest search has
 */
export function chooseParts<File extends Candidate>(
  all: readonly File[],
  objections: readonly Objection[],
): ChosenParts<File> {
  let remaining = sortBy(all, [({ header }) => header.startedAt, ({ dir }) => dir]);
  const leftOut: LeftOut<File>[] = [];
  for (const object of objections) {
    const accepted = remaining.filter(({ header }) => object(header) === null);
    if (accepted.length === 0) continue;

    const others = remaining.filter((file) => !accepted.includes(file));
    leftOut.push(...others.map((file) => ({ file, why: object(file.header)! })));
    remaining = accepted;
  }

  const latest = findLatestSearch(remaining);
  const earlier = remaining.filter((file) => !latest.includes(file));
  const explain = (file: File): LeftOut<File> => {
    const difference = findDifference(file.header, latest[0]!.header);
    return {
      file,
      why: difference === null ? "an earlier search" : `another search: ${difference}`,
    };
  };
  return {
    files: sortBy(latest, [({ header }) => header.part.index]),
    leftOut: [...leftOut, ...earlier.map(explain)],
  };
}

/**
 * Parts do not know of each other, so only their order shows which belong together: a search ends before
 * one of its parts starts again. After the parts 1, 2 and 1, the latest search may begin with the second
 * or with the third. It is then unclear, and so it is if the parts of two searches have started in turn.
 *
 * @param files in the order in which they have started
 */
function findLatestSearch<File extends Candidate>(files: readonly File[]): readonly File[] {
  const alike = files.filter(({ header }) => findDifference(files.at(-1)!.header, header) === null);
  const shortest = splitAtRepetitions(alike).at(-1) ?? [];
  const [longest = []] = splitAtRepetitions(alike.toReversed());
  const isUninterrupted = files.slice(-shortest.length).every((file) => shortest.includes(file));
  if (shortest.length === longest.length && isUninterrupted) return shortest;

  throw new UsageError(
    "it is unclear which search is meant, so give --merge the folders of its parts:",
    files.map(({ dir, header: { part, startedAt, options } }) =>
      [`${dir}: part ${part.index + 1} of ${part.count}, started ${startedAt}`, ...options].join(
        " ",
      ),
    ),
  );
}

/** Begins a new list whenever a part comes a second time. */
function splitAtRepetitions<File extends Candidate>(files: readonly File[]): readonly File[][] {
  const searches: Map<number, File>[] = [];
  for (const file of files) {
    const { index } = file.header.part;
    if (searches.at(-1)?.has(index) !== false) searches.push(new Map());
    searches.at(-1)!.set(index, file);
  }
  return searches.map((search) => [...search.values()]);
}

/** So many characters name the folders that are left out for one reason. The others are counted. */
const FOLDER_COLUMNS = 200;

/** Such as `left out: runs/a and runs/b (store.go has changed)`. Null if nothing is left out. */
export function describeLeftOut(leftOut: readonly LeftOut<Candidate>[]): string | null {
  const byReason = new Map<string, string[]>();
  for (const { file, why } of leftOut) addTo(byReason, why, file.dir);

  const groups = [...byReason].map(
    ([why, dirs]) => `${abbreviateList(dirs, FOLDER_COLUMNS)} (${why})`,
  );
  return groups.length === 0 ? null : escapeInvisible(`left out: ${groups.join("; ")}`);
}

/** Says why these files are not all parts of one search, each finished and intact. There must be one. */
export function listGaps(files: readonly ResultsFile<ResultsLine>[]): readonly string[] {
  const first = files[0]!;
  const { part, program } = first.header;
  const finished = new Set(files.flatMap((one) => (one.isFinished ? one.header.part.index : [])));
  const missing = range(part.count).flatMap((i) => (finished.has(i) ? [] : String(i + 1)));
  const change = program && findChangeSince(program);

  return [
    ...files.map(({ dir, header }) => {
      const difference = findDifference(first.header, header);
      return difference && `${first.dir} and ${dir} belong to different searches: ${difference}`;
    }),
    ...files.map(
      ({ dir, damaged }) => damaged && `line ${damaged} of the results in ${dir} is damaged`,
    ),
    missing.length > 0 &&
      `of ${part.count} parts, these have not finished: ${abbreviateList(missing, 50)}`,
    change && `the results may be out of date: ${change}`,
  ].filter((gap) => typeof gap === "string");
}
