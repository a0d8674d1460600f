/** Writes the report of a checked run or history as a page. */

import { basename, dirname } from "node:path";
import type { CheckedPath } from "../result/check/check-path.js";
import { type Diagnosis, diagnose } from "../result/diagnosis/violations.js";
import { isDirectory } from "../result/directory/archive.js";
import { createFolderOf, writeOutput } from "../result/directory/create-run.js";
import { readNodeLogs } from "../result/directory/node-logs.js";
import { readSurroundings } from "../result/directory/page-surroundings.js";
import { readMessages, readTraces } from "../result/directory/run-directory.js";
import { renderReport } from "../result/report/report.js";

/** Writes the report to `file`. `path` is the run directory or history, or - for standard input. */
export async function writeReport(
  file: string,
  path: string,
  result: CheckedPath & { readonly diagnosis?: Diagnosis },
): Promise<void> {
  const { config } = result;
  const isRun = path !== "-" && isDirectory(path);
  const messages = isRun ? readMessages(path) : [];
  const diagnosis = result.diagnosis ?? diagnose({ ...result, messages });
  createFolderOf(file);

  const page = await renderReport({
    ...result,
    ...(isRun && readSurroundings(path, diagnosis, dirname(file))),
    diagnosis,
    title: config?.id ?? (path === "-" ? "standard input" : basename(path)),
    notes: result.input.notes,
    messages,
    traces: isRun ? readTraces(path) : [],
    logs: isRun ? readNodeLogs(path, config) : [],
  });
  writeOutput(file, page);
}
