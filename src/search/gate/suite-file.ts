/** What a suite or a campaign appends to its file of results, and how that is read again. */

import type { SearchRecord } from "../record/records.js";
import { type ResultsFile, readResultsFile } from "../record/results-file.js";
import type { SearchScope } from "./conclusion.js";
import type { TestResult } from "./test-result.js";

/** A process begins the search of a test, or goes on with it. */
interface SearchStart {
  readonly kind: "search";
  readonly test: string;
  readonly seed: number;
  /** The attempts at a test count from 1. */
  readonly attempt: number;
  readonly scope: SearchScope;
}

/** A record, with the name of its test and the seed of that test's attempt. */
type TestRecord = SearchRecord & { readonly test: string; readonly seed: number };

interface ResultLine {
  readonly kind: "result";
  readonly result: TestResult;
  /** Set if the test was interrupted. A process that goes on with it appends another result. */
  readonly isSoFar?: boolean;
}

export type SuiteLine = SearchStart | TestRecord | ResultLine;

/** The search of one attempt at a test. */
export interface RecordedSearch extends Pick<SearchStart, "test" | "seed" | "scope"> {
  readonly records: readonly SearchRecord[];
  /** Whether another attempt at the test has followed. */
  readonly wasRetried: boolean;
}

export interface SuiteFile extends ResultsFile<SuiteLine> {
  readonly records: readonly TestRecord[];
  /** The records that follow the last result, and so belong to a test that has not ended. */
  readonly open: readonly TestRecord[];
  readonly searches: readonly RecordedSearch[];
  readonly results: readonly TestResult[];
}

/** Reads the results of a suite in a folder. Returns null if they have no header. */
export function readSuiteFile(dir: string): SuiteFile | null {
  const file = readResultsFile<SuiteLine>(dir);
  return file && interpretLines(file);
}

export function interpretLines(file: ResultsFile<SuiteLine>): SuiteFile {
  const lines = file.lines.filter((line) => line.kind !== "result" || !line.isSoFar);
  return {
    ...file,
    records: lines.filter(isRecord),
    open: lines.slice(lines.findLastIndex(({ kind }) => kind === "result") + 1).filter(isRecord),
    searches: listSearches(lines),
    results: lines.flatMap((line) => (line.kind === "result" ? line.result : [])),
  };
}

const isRecord = (line: SuiteLine): line is TestRecord =>
  line.kind === "trial" || line.kind === "cluster";

interface GrowingSearch extends RecordedSearch {
  readonly records: SearchRecord[];
  wasRetried: boolean;
}

function listSearches(lines: readonly SuiteLine[]): readonly RecordedSearch[] {
  const searches: GrowingSearch[] = [];
  let open = null as GrowingSearch | null;

  for (const line of lines) {
    if (isRecord(line)) open?.records.push(line);
    if (line.kind === "result") open = null;
    if (line.kind !== "search") continue;

    // A process that goes on from an earlier one begins with the first attempt again.
    const { test, seed, scope, attempt } = line;
    if (open?.seed === seed && attempt === 1) continue;

    if (open !== null) open.wasRetried = true;
    open = { test, seed, scope, records: [], wasRetried: false };
    searches.push(open);
  }
  return searches;
}
