/** Finds the results that are old and that nothing needs, and removes them. */

import { existsSync, lstatSync, readdirSync, readFileSync, realpathSync, rmSync } from "node:fs";
import { join } from "node:path";
import { attempt, sumBy } from "es-toolkit";
import { removeTree } from "../../cluster/remove-tree.js";
import { RUN_FILES } from "../../result/directory/files.js";
import { keepResultFacts, readResultFacts } from "../../result/directory/result-facts.js";
import { readEntry } from "../../result/directory/update-index.js";
import type { ResultFacts } from "../../result/report/test-history.js";
import { EARLIER_BASELINE_FILE } from "../../result/upgrade/reruns.js";
import { RERUNS_FILE } from "../rerun/log-file.js";
import { findAddedFile, hasOwnName, NAMING_FILES } from "./own-folders.js";
import { listUsedPaths } from "./used-folders.js";

export interface StoredResult {
  /** The name of its folder. */
  readonly id: string;
  /** When a file in it was last changed, in ms since 1970. */
  readonly changedMs: number;
  readonly bytes: number;
  readonly facts: ResultFacts | null;
  readonly hasEnded: boolean;
  /** Whether a process has it open, or a file in it. */
  readonly isInUse: boolean;
  /** A file in it that kvtest has not written, if there is one. */
  readonly addedFile: string | null;
  /** The texts of the files in which it has baselines. They name the folders of their reruns. */
  readonly baselines: readonly string[];
}

export const DAY_MS = 24 * 3600_000;

/** Says why each result stays, by its folder. Those without an entry can go. Pure. */
export function explainKept(
  results: readonly StoredResult[],
  { nowMs, ageMs }: { readonly nowMs: number; readonly ageMs: number },
): ReadonlyMap<string, string> {
  const reasons = new Map<string, string>();
  const keep = (id: string, why: string): void => void (reasons.has(id) || reasons.set(id, why));

  const found = new Set<string>();
  /** Whether no newer result has had this. */
  const isLatest = (...what: readonly string[]): boolean =>
    found.size < found.add(JSON.stringify(what)).size;

  for (const result of results.toSorted((a, b) => (a.id < b.id ? 1 : -1))) {
    const { id, changedMs, facts, hasEnded, isInUse, addedFile, baselines } = result;
    if (nowMs - changedMs < ageMs) keep(id, RECENT);
    if (isInUse) keep(id, "a command is using it");
    if (addedFile !== null) keep(id, `it has ${addedFile}, which kvtest has not written`);
    if (baselines.length > 0) keep(id, "it has the baseline of a defect");

    const owner = results.find(
      (one) => one.id !== id && one.baselines.some((text) => text.includes(`${id}/`)),
    );
    if (owner !== undefined) keep(id, `it has reruns of a baseline in ${owner.id}`);

    for (const { name: test, defects } of facts?.tests ?? []) {
      for (const { name } of defects.filter(({ isKnown }) => isKnown)) {
        if (isLatest(test, name)) keep(id, `it is the latest that shows the known defect ${name}`);
      }
      if (isLatest(test)) keep(id, "it is the latest result of its test");
    }
    if (!hasEnded && nowMs - changedMs < DAY_MS) keep(id, "it may still be running");
  }
  return reasons;
}

export const RECENT = "it is recent";

/** Lists the results in the directory of all runs. A folder that kvtest has not named is none. */
export function readStoredResults(out: string): readonly StoredResult[] {
  const realOut = realpathSync(out);
  const used = listUsedPaths();
  return readdirSync(out, { withFileTypes: true })
    .filter((entry) => entry.isDirectory() && /^\d{8}-\d{6}(?:-|$)/.test(entry.name))
    .filter(({ name }) => hasOwnName(join(out, name)))
    .map(({ name: id }) => {
      const dir = join(out, id);
      const files = listFiles(dir);
      const entry = readEntry(out, id);
      const named = (...names: readonly string[]) =>
        files.filter(({ name }) => names.includes(name));
      return {
        id,
        changedMs: files.reduce((ms, { mtimeMs }) => Math.max(ms, mtimeMs), 0),
        bytes: sumBy(files, ({ bytes }) => bytes),
        facts: readResultFacts(dir),
        hasEnded: entry !== null && entry.hasPage && entry.isUnfinished !== true,
        isInUse: used.some((path) => `${path}/`.startsWith(join(realOut, id, "/"))),
        addedFile: findAddedFile(dir),
        baselines: named(RERUNS_FILE, EARLIER_BASELINE_FILE).map(
          ({ path }) => attempt(() => readFileSync(path, "utf8"))[1] ?? "",
        ),
      };
    });
}

interface StoredFile {
  readonly name: string;
  readonly path: string;
  readonly mtimeMs: number;
  readonly bytes: number;
}

/** Lists the regular files in and below a folder, as far as they can be seen. No link is followed. */
function listFiles(dir: string): readonly StoredFile[] {
  return (attempt(() => readdirSync(dir))[1] ?? []).flatMap((name) => {
    const path = join(dir, name);
    const status = attempt(() => lstatSync(path))[1];
    if (status?.isDirectory()) return listFiles(path);
    return status?.isFile()
      ? { name, path, mtimeMs: status.mtimeMs, bytes: 512 * status.blocks }
      : [];
  });
}

/** Removes results. The history of their tests stays. */
export function removeResults(out: string, results: readonly StoredResult[]): void {
  // The history needs space, which a full disk has only after this. Until the history is written, each
  // folder keeps its facts and its name, so that a later call can finish the work.
  const last = [RUN_FILES.tests, ...NAMING_FILES];
  for (const { id } of results) {
    const names = readdirSync(join(out, id)).filter((name) => !last.includes(name));
    for (const name of names) removeTree(join(out, id, name));
  }

  for (const { id, facts } of results) {
    if (facts !== null) keepResultFacts(out, facts);
    removeTree(join(out, id));
  }

  const latest = join(out, "latest");
  if (lstatSync(latest, { throwIfNoEntry: false })?.isSymbolicLink() && !existsSync(latest)) {
    rmSync(latest);
  }
}
