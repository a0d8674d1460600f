/** Reads what `kvtest ci` and `kvtest campaign` print with `--json`, and what they record. */

import { existsSync } from "node:fs";
import { readSuiteFile } from "../../src/search/gate/suite-file.js";
import type { TestResult } from "../../src/search/gate/test-result.js";
import { findResultFolders } from "../../src/search/record/results-file.js";

export const parseResults = (stdout: string): readonly TestResult[] =>
  (JSON.parse(stdout) as { results: TestResult[] }).results;

export const readResultFiles = (out: string) =>
  (existsSync(out) ? findResultFolders(out) : []).flatMap((dir) => readSuiteFile(dir) ?? []);

/** The records of the clusters that have run drawn tests, in all results below `out`. */
export const listDrawnClusters = (out: string) =>
  readResultFiles(out)
    .flatMap(({ records }) => records)
    .filter((record) => record.kind === "cluster")
    .filter(({ whole, end }) => whole !== undefined && end.kind !== "stopped");
