/**
 * Keeps `index.html` in the directory of all runs up to date. The page contains its rows as JSON, so only runs that are new or
 * have changed are read. Like the run directories, it is untrusted.
 */

import { closeSync, lstatSync, readdirSync, readFileSync, type Stats } from "node:fs";
import { join } from "node:path";
import * as z from "zod";
import { parseJson } from "../../checker/base/json.js";
import { errorMessage } from "../../checker/base/text.js";
import type { RunObserver } from "../core/observer.js";
import { truncate } from "../report/chart/format.js";
import { findIndexData, renderRunIndex } from "../report/run-index.js";
import { writeFileAtomically } from "./create-run.js";
import { RUN_FILES } from "./files.js";
import { openRegularFile } from "./run-directory.js";

const FILE_BYTES_MAX = 256 * 2 ** 20;
const CONFIG_BYTES_MAX = 2 ** 20;
const ROUNDS_MAX = 10;

const cachedRow = z.object({
  id: z.string(),
  /** Changes when the files of the run do. */
  stamp: z.string(),
  status: z.enum(["valid", "invalid", "unknown"]).nullable(),
  because: z.string(),
  database: z.string(),
  version: z.string(),
  settings: z.array(z.string()),
  faults: z.array(z.string()),
  hasReport: z.boolean(),
});
type Row = z.infer<typeof cachedRow>;
type Listed = Pick<Row, "id" | "stamp">;

const verdictSummary = cachedRow.pick({ status: true, because: true }).extend({
  subject: z.object({ database: z.string(), version: z.string().nullable(), settings: z.array(z.string()) }).optional(),
});
const configuredFaults = z.object({ nemesis: z.object({ faults: z.array(z.string()) }) });

/** Never throws: a failure is a warning. */
export function updateIndex(out: string, observer: Pick<RunObserver, "warning">): void {
  const file = join(out, "index.html");
  try {
    let rows = readRows(file);
    let listed = listStamps(out);
    // There is no lock: this write may replace that of a run that ended meanwhile. So whoever writes looks again afterwards.
    for (let round = 0; round < ROUNDS_MAX; round++) {
      const known = new Map(rows.map((row) => [`${row.id}/${row.stamp}`, row]));
      rows = listed.map((run) => known.get(`${run.id}/${run.stamp}`) ?? readRow(out, run));
      writeFileAtomically(file, renderRunIndex(rows));
      const before = listed;
      listed = listStamps(out);
      if (JSON.stringify(listed) === JSON.stringify(before)) return;
    }
  } catch (error) {
    observer.warning(`${file} was not written: ${errorMessage(error)}`);
  }
}

/** @throws if the file is not an index of runs, and so must not be replaced */
function readRows(file: string): readonly Row[] {
  if (findFile(file) === null) return [];
  const data = findIndexData(readText(file, FILE_BYTES_MAX) ?? "");
  if (data === null) throw new Error("another page has this name");
  return z.array(cachedRow).safeParse(parseJson(data)).data ?? [];
}

/** Newest first. Links, such as `latest`, are not runs. */
function listStamps(out: string): readonly Listed[] {
  const directories = readdirSync(out, { withFileTypes: true }).filter((entry) => entry.isDirectory());
  return directories
    .flatMap(({ name }) => {
      const last = findFile(join(out, name, RUN_FILES.verdict)) ?? findFile(join(out, name, RUN_FILES.config));
      return last === null ? [] : [{ id: name, stamp: `${last.size} ${last.mtimeMs}` }];
    })
    .toSorted((a, b) => (a.id < b.id ? 1 : -1));
}

function readRow(out: string, run: Listed): Row {
  const dir = join(out, run.id);
  const readJson = (name: string, bytesMax: number) => parseJson(readText(join(dir, name), bytesMax) ?? "");
  const verdict = verdictSummary.safeParse(readJson(RUN_FILES.verdict, FILE_BYTES_MAX)).data;
  const config = configuredFaults.safeParse(readJson(RUN_FILES.config, CONFIG_BYTES_MAX));
  return {
    ...run,
    status: verdict?.status ?? null,
    because: truncate(verdict?.because ?? "still running, or killed", 300),
    database: shorten(verdict?.subject?.database ?? ""),
    version: shorten(verdict?.subject?.version ?? ""),
    settings: shortenAll(verdict?.subject?.settings),
    faults: shortenAll(config.data?.nemesis.faults),
    hasReport: findFile(join(dir, RUN_FILES.report)) !== null,
  };
}

const shorten = (text: string): string => truncate(text, 80);
const shortenAll = (texts: readonly string[] = []): string[] => texts.slice(0, 40).map(shorten);

/** Null unless it is a regular file. */
function findFile(file: string): Stats | null {
  try {
    const status = lstatSync(file, { throwIfNoEntry: false });
    return status?.isFile() === true ? status : null;
  } catch {
    return null;
  }
}

/** Null if it is too large or cannot be read. */
function readText(file: string, bytesMax: number): string | null {
  try {
    const { fd, bytes } = openRegularFile(file);
    try {
      return bytes > bytesMax ? null : readFileSync(fd, "utf8");
    } finally {
      closeSync(fd);
    }
  } catch {
    return null;
  }
}
