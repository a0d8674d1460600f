/** Tells what kvtest has written in the directory of all runs from what belongs to the user. */

import { closeSync, type Dirent, existsSync, readdirSync, readSync } from "node:fs";
import { basename, join } from "node:path";
import { attempt } from "es-toolkit";
import * as z from "zod";
import { parseJson } from "../../../checker/base/json.js";
import { RAW_LOGS_MARK } from "../../cluster/log-secrets.js";
import { SIGNATURE_FORM } from "../../result/diagnosis/signature.js";
import {
  CLUSTERS_DIR,
  nameBugReport,
  nameScript,
  RUN_FILES,
  SWEEP_FILES,
} from "../../result/directory/files.js";
import { openRegularFile } from "../../result/directory/run-directory.js";
import { PAGE_FILES } from "../../result/report/page-summary.js";
import { ANY_KVTEST } from "../../result/upgrade/commands.js";
import { EARLIER_BASELINE_FILE, EARLIER_SHRUNK_FILE } from "../../result/upgrade/reruns.js";
import { RESULTS_FILE } from "../record/records.js";
import { RERUNS_FILE } from "../rerun/log-file.js";

/** The files in which a result has recorded the name of its folder. */
export const NAMING_FILES: readonly string[] = [
  RUN_FILES.config,
  RESULTS_FILE,
  SWEEP_FILES.summary,
];

/** Whether kvtest has written this folder, and has given it the name that it has now. */
export function hasOwnName(dir: string): boolean {
  const name = basename(dir);
  const read = (file: string): unknown => readFirstRecord(join(dir, file));

  const run = runSchema.safeParse(read(RUN_FILES.config)).data;
  if (run !== undefined) return run.id === name;

  const header = headerSchema.safeParse(read(RESULTS_FILE)).data;
  if (header !== undefined) return basename(header.dir) === name;

  // The merge of a sweep records no name, but each gets one of the same form.
  const isMerge = /^\d{8}-\d{6}-sweep-merged(?:-\d)?$/.test(name);
  return isMerge && sweepSchema.safeParse(read(SWEEP_FILES.summary)).success;
}

// These have only fields that every release has written.
const startSchema = z.object({
  version: z.string(),
  startedAt: z.iso.datetime(),
  seed: z.number(),
});
const runSchema = startSchema.extend({
  format: z.int(),
  nodes: z.array(z.string()),
  id: z.string(),
});
const headerSchema = startSchema.extend({ kind: z.literal("header"), dir: z.string() });
const sweepSchema = z.object({ format: z.int(), command: z.string().regex(ANY_KVTEST) });

/** The first record of a result is far shorter, and a file of another tool may have any size. */
const RECORD_BYTES_MAX = 2 ** 24;

/** Reads a file of JSON, or the first line of a file of JSON lines. */
function readFirstRecord(file: string): unknown {
  const [, opened] = attempt(() => openRegularFile(file));
  if (opened === null) return undefined;
  try {
    const start = Buffer.allocUnsafe(Math.min(opened.bytes, RECORD_BYTES_MAX));
    const text = start.toString("utf8", 0, readSync(opened.fd, start));
    return parseJson(file.endsWith(".jsonl") ? text.split("\n", 1)[0]! : text);
  } finally {
    closeSync(opened.fd);
  }
}

const OWN_FILES: readonly string[] = [
  ...Object.values(RUN_FILES),
  ...Object.values(PAGE_FILES),
  ...Object.values(SWEEP_FILES),
  RESULTS_FILE,
  RERUNS_FILE,
  EARLIER_BASELINE_FILE,
  EARLIER_SHRUNK_FILE,
  RAW_LOGS_MARK,
  "index.html",
  ".gitignore",
];

/** Finds a file or folder that somebody has put among those of a result, at any depth. */
export function findAddedFile(dir: string, folder = "."): string | null {
  const entries = attempt(() => readdirSync(join(dir, folder), { withFileTypes: true }))[1] ?? [];
  for (const entry of entries) {
    const path = join(folder, entry.name);
    if (!isOwnEntry(join(dir, folder), entry)) return path;

    const isSearched = entry.isDirectory() && !FOLDERS_OF_PROGRAMS.includes(entry.name);
    const added = isSearched ? findAddedFile(dir, path) : null;
    if (added !== null) return added;
  }
  return null;
}

/** The nodes and the clients name the files in these. */
const FOLDERS_OF_PROGRAMS: readonly string[] = ["data", "hardware", ".clients"];
const OWN_FOLDERS: readonly string[] = [CLUSTERS_DIR, "logs", ...FOLDERS_OF_PROGRAMS];
/** The folder of a rerun or of a defect has one of these. */
const MARKS: readonly string[] = [RUN_FILES.config, RERUNS_FILE, EARLIER_BASELINE_FILE];

/** Removing a link loses nothing. */
function isOwnEntry(folder: string, entry: Dirent): boolean {
  const { name } = entry;
  const parent = basename(folder);
  if (entry.isDirectory()) {
    const isMarked = (mark: string): boolean => existsSync(join(folder, name, mark));
    return parent === CLUSTERS_DIR || OWN_FOLDERS.includes(name) || MARKS.some(isMarked);
  }
  return !entry.isFile() || isOwnFile(name) || (parent === "logs" && name.endsWith(".log"));
}

function isOwnFile(name: string): boolean {
  // A killed process may have left the temporary file of `writeFileAtomically`.
  const final = name.replace(/\.[0-9a-f]{12}\.part$/, "");
  const [, signature = ""] = /^(?:bug-report|reproduce)-(.+)\.\w+$/.exec(final) ?? [];
  const ofDefect = SIGNATURE_FORM.test(signature)
    ? [nameBugReport(signature), nameScript(signature)]
    : [];
  return [...OWN_FILES, ...ofDefect].includes(final);
}
