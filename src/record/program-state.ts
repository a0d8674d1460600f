/** Identifies the program that a search tests, so that its results are never taken for those of another. */

import { createHash } from "node:crypto";
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { hostname } from "node:os";
import { join, relative, resolve } from "node:path";
import { attempt } from "es-toolkit";
import { execaSync } from "execa";
import * as z from "zod";
import type { ConfiguredDatabase } from "../core/database.js";

const digests = z.record(z.string(), z.string());

export const programStateSchema = z.object({
  /** The commit of the working directory; null: not a Git repository. */
  commit: z.string().nullable(),
  /**
   * Digests of the source files that the commit does not describe, by their paths from the working
   * directory.
   */
  sources: digests,
  /**
   * Digests of the files that start commands name. Every machine may have built its own, so they
   * count only on `host`.
   */
  programs: digests,
  host: z.string(),
  /** The working directory on that host. */
  folder: z.string(),
});
export type ProgramState = Readonly<z.output<typeof programStateSchema>>;

/** A file that git does not track counts only if it looks like source, since it may be a log. */
const SOURCE =
  /\.([cm]?[jt]sx?|py|rb|go|rs|c|cc|cpp|h|hpp|java|kt|scala|clj|exs?|erl|hs|ml|cs|zig|lua|php|sh|sql|ya?ml|toml|conf)$/;
const SKIPPED_FOLDER = /^(\..*|node_modules|runs|target|__pycache__)$/;
/** Outside of a repository the working directory may be anything, such as a home directory. */
const FOLDERS_MAX = 500;

/** @param results folders with results of kvtest. The files of nodes in them are no source. */
export function readProgramState(
  databases: readonly Pick<ConfiguredDatabase, "listFiles">[],
  suite: string,
  results: readonly string[] = [],
): ProgramState {
  const commit = git(".", "rev-parse", "HEAD");
  const list = (...args: readonly string[]): readonly string[] =>
    git(".", ...args)
      ?.split("\0")
      .filter(Boolean) ?? [];

  // The programs of the reference store are part of kvtest, so no file of the user belongs to them.
  const isPartOfKvtest = databases.every((database) => database.listFiles === undefined);
  let uncommitted: readonly string[];
  if (isPartOfKvtest) uncommitted = [];
  else if (commit === null) uncommitted = listFiles(".");
  else uncommitted = list("ls-files", "-z", "--others", "--exclude-standard");

  const isSource = (file: string): boolean => {
    const folders = file.split("/").slice(0, -1);
    const isResult = results.some(
      (dir) => resolve(file).startsWith(join(resolve(dir), "/")) && resolve(dir) !== process.cwd(),
    );
    return SOURCE.test(file) && !isResult && !folders.some((name) => SKIPPED_FOLDER.test(name));
  };
  const sources = [
    ...(isFile(suite) ? [relative(".", suite)] : []),
    ...(commit === null ? [] : listChangedFiles(".")),
    ...uncommitted.filter(isSource),
  ];

  const programs = databases.flatMap((database) => database.listFiles?.() ?? []).filter(isFile);
  const digestAll = (files: readonly string[]) =>
    Object.fromEntries(files.toSorted().map((file) => [file, digest(file)]));
  return {
    commit,
    sources: digestAll(sources),
    programs: digestAll(programs),
    host: hostname(),
    folder: process.cwd(),
  };
}

/** How two states differ, in words; null: they are the same program. */
export function compareProgramStates(a: ProgramState, b: ProgramState): string | null {
  if (a.commit !== b.commit) return `commit ${shortCommit(a.commit)}, not ${shortCommit(b.commit)}`;
  const fields = a.host === b.host ? (["sources", "programs"] as const) : (["sources"] as const);
  const changed = fields.flatMap((field) =>
    Object.keys({ ...a[field], ...b[field] }).filter((file) => a[field][file] !== b[field][file]),
  );
  return changed[0] === undefined ? null : `${changed[0]} has changed`;
}

/**
 * Says how the program differs from a recorded state, or returns null if it does not. It is looked for
 * where it was tested. Elsewhere the working directory may have only some of its files, or none.
 */
export function findChangeSince(state: ProgramState): string | null {
  const isOnHost = state.host === hostname();
  const isInPlace = isOnHost && existsSync(state.folder);
  const folder = isInPlace ? state.folder : ".";

  const files = Object.entries({ ...state.sources, ...(isOnHost ? state.programs : {}) });
  for (const [file, recorded] of files) {
    const current = digest(resolve(folder, file));
    const mayBeMissing = !isInPlace || !Object.hasOwn(state.sources, file);
    if (current !== recorded && !(current === MISSING && mayBeMissing)) {
      return `${file} has changed`;
    }
  }

  if (state.commit === null) return null;
  // The folder comes from a file that anyone may have written, and git can start programs there.
  if (!`${process.cwd()}/`.startsWith(join(resolve(folder), "/"))) {
    return `they were not compared with their repository; merge them in ${folder}`;
  }

  const commit = git(folder, "rev-parse", "HEAD");
  if (commit === null) return null;
  if (commit !== state.commit) {
    return `it tested commit ${shortCommit(state.commit)}, and this is ${shortCommit(commit)}`;
  }
  const edited = listChangedFiles(folder).find((file) => !Object.hasOwn(state.sources, file));
  return edited === undefined ? null : `${edited} has changed`;
}

const shortCommit = (commit: string | null): string => commit?.slice(0, 10) ?? "unknown";

/** Tracked files that differ from the commit, except for results and pages. */
function listChangedFiles(folder: string): readonly string[] {
  const root = git(folder, "rev-parse", "--show-cdup") ?? "";
  const files =
    git(folder, "diff", "-z", "--name-only", "--no-relative", "HEAD")?.split("\0") ?? [];
  return files
    .filter((file) => file !== "" && !/\.(jsonl|html)$/.test(file))
    .map((file) => relative(folder, join(folder, root, file)));
}

function listFiles(root: string): readonly string[] {
  const folders: string[] = [root];
  const files: string[] = [];
  for (const folder of folders) {
    for (const entry of attempt(() => readdirSync(folder, { withFileTypes: true }))[1] ?? []) {
      const path = join(folder, entry.name);
      if (entry.isFile()) files.push(path);
      const isSearched = entry.isDirectory() && !SKIPPED_FOLDER.test(entry.name);
      if (isSearched && folders.length < FOLDERS_MAX) folders.push(path);
    }
  }
  return files;
}

const MISSING = "missing";
const isFile = (file: string): boolean => attempt(() => statSync(file).isFile())[1] === true;
const digest = (file: string): string =>
  (isFile(file)
    ? attempt(() => createHash("sha256").update(readFileSync(file)).digest("hex").slice(0, 16))[1]
    : null) ?? MISSING;

const git = (cwd: string, ...args: readonly string[]): string | null =>
  attempt(() => execaSync("git", args, { cwd }).stdout)[1];
