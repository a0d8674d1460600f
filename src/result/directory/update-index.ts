/**
 * Keeps `index.html` in the directory of all runs up to date. The index is made from the pages in
 * that directory, which are untrusted.
 */

import { closeSync, lstatSync, readdirSync, readSync, type Stats } from "node:fs";
import { join } from "node:path";
import { errorMessage } from "../../../checker/base/text.js";
import type { RunObserver } from "../../core/observer.js";
import { PAGE_FILES, readPageSummary, SUMMARY_BYTES_MAX } from "../report/page-summary.js";
import { INDEX_MARK, type IndexEntry, renderRunIndex } from "../report/run-index.js";
import { writeFileAtomically } from "./create-run.js";
import { RUN_FILES } from "./files.js";
import { listResultFacts } from "./result-facts.js";
import { openRegularFile } from "./run-directory.js";

/**
 * The mark of an index comes after its style sheet, so this much of the page is searched for it.
 */
const MARK_BYTES_MAX = 2 ** 20;
/**
 * The index is written at most this often in a row while other runs keep changing the directory.
 */
const ROUNDS_MAX = 10;

export const locateIndex = (out: string): string => join(out, "index.html");

export const hasIndex = (out: string): boolean =>
  readHead(locateIndex(out), MARK_BYTES_MAX).includes(INDEX_MARK);

/** Writes the index of the runs in `out`. It never throws: a failure is a warning. */
export function updateIndex(out: string, observer: Pick<RunObserver, "warning">): void {
  const file = locateIndex(out);
  try {
    if (findFile(file) !== null && !hasIndex(out)) throw new Error("another page has this name");

    let entries = listEntries(out);
    // There is no lock: this write may replace the index of a run that ended meanwhile. So whoever
    // writes looks again afterwards.
    for (let round = 0; round < ROUNDS_MAX; round++) {
      writeFileAtomically(file, renderRunIndex(entries, listResultFacts(out)));
      const written = entries;
      entries = listEntries(out);
      if (JSON.stringify(entries) === JSON.stringify(written)) return;
    }
  } catch (error) {
    observer.warning(`${file} was not written: ${errorMessage(error)}`);
  }
}

/**
 * Updates the index above a directory that the user has named. The parent may be anything, so only
 * an index that already exists there is updated.
 */
export function updateIndexAbove(dir: string, observer: Pick<RunObserver, "warning">): void {
  const out = join(dir, "..");
  if (hasIndex(out)) updateIndex(out, observer);
}

/** Lists the runs, the newest first. Links, such as `latest`, are not runs. */
export function listEntries(out: string): readonly IndexEntry[] {
  const order = ({ startedAt, id }: IndexEntry): string => `${startedAt} ${id}`;
  return readdirSync(out, { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .flatMap(({ name }) => readEntry(out, name) ?? [])
    .toSorted((a, b) => (order(a) < order(b) ? 1 : -1));
}

/** Describes the folder `id` in `out`. Returns null if it has neither a page nor a run. */
export function readEntry(out: string, id: string): IndexEntry | null {
  for (const name of Object.values(PAGE_FILES)) {
    const summary = readPageSummary(readHead(join(out, id, name), SUMMARY_BYTES_MAX));
    if (summary !== null) return { ...summary, id, hasPage: true };
  }

  const config = findFile(join(out, id, RUN_FILES.config));
  if (config === null) return null;
  return {
    id,
    hasPage: false,
    kind: "run",
    // A run writes this file when it starts.
    startedAt: config.mtime.toISOString(),
    status: "unknown",
    title: "No report",
    because:
      "The run may be in progress. If not, kvtest report with its directory checks what it has recorded.",
    tested: "",
    settings: "",
    faults: [],
  };
}

/** The status of a regular file, or null for anything else. */
function findFile(file: string): Stats | null {
  try {
    const status = lstatSync(file, { throwIfNoEntry: false });
    return status?.isFile() === true ? status : null;
  } catch {
    return null;
  }
}

/** Reads the start of a file. The result is empty if the file cannot be read. */
function readHead(file: string, bytesMax: number): string {
  try {
    const { fd } = openRegularFile(file);
    try {
      const head = Buffer.allocUnsafe(bytesMax);
      return head.toString("utf8", 0, readSync(fd, head));
    } finally {
      closeSync(fd);
    }
  } catch {
    return "";
  }
}
