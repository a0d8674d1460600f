/** Lists the files of a working directory as git sees them, also within submodules and nested clones. */

import { readdirSync } from "node:fs";
import { basename, join, relative } from "node:path";
import { attempt } from "es-toolkit";
import { askGit, isRepository, listWithGit, readHead } from "../../result/directory/git.js";

/** All paths begin at the folder that was surveyed. */
export interface Survey {
  /** The commit of each submodule and nested clone, at any depth. */
  readonly nested: { readonly [folder: string]: string };
  /** The tracked files that differ from their commit, except for results and pages. */
  readonly changed: readonly string[];
  /** The files that git neither tracks nor ignores. Where git knows nothing, these are all files. */
  readonly untracked: readonly string[];
  /** The ignored files, without those in ignored folders, which may be of any size. */
  readonly ignored: readonly string[];
}

/** Results, and what tools keep for themselves. */
export const SKIPPED_FOLDER = /^(\..*|.*-walks|node_modules|runs|target|__pycache__)$/;
/** A clone may well be in a folder such as `.deps`, so fewer folders are skipped in the search for one. */
const WITHOUT_CLONES = /^(\.git|node_modules|runs|__pycache__)$/;
/** A folder that git does not know may be anything, such as a home directory. */
const FOLDERS_MAX = 500;

/** @param isResult whether a folder has results, in which nodes may have made repositories */
export function surveyFolder(root: string, isResult: (folder: string) => boolean): Survey {
  const folders = [root];
  const surveys: Omit<Survey, "nested">[] = [];
  const nested: { [folder: string]: string } = {};

  for (const folder of folders) {
    const { repositories, ...files } = surveyOne(folder);
    const locate = (paths: readonly string[]): readonly string[] =>
      paths.map((path) => relative(root, join(folder, path)));
    surveys.push({
      changed: locate(files.changed),
      untracked: locate(files.untracked),
      ignored: locate(files.ignored),
    });

    for (const path of locate(repositories)) {
      if (path === "" || Object.hasOwn(nested, path) || isResult(join(root, path))) continue;
      nested[path] = readHead(join(root, path)) ?? "unknown";
      folders.push(join(root, path));
    }
  }
  return {
    nested,
    changed: surveys.flatMap(({ changed }) => changed),
    untracked: surveys.flatMap(({ untracked }) => untracked),
    ignored: surveys.flatMap(({ ignored }) => ignored),
  };
}

/** Surveys one repository, and names those directly within it. */
function surveyOne(
  folder: string,
): Omit<Survey, "nested"> & { readonly repositories: readonly string[] } {
  if (askGit(folder, "rev-parse", "HEAD") === null) {
    const untracked = walk(folder, SKIPPED_FOLDER).files.map((file) => relative(folder, file));
    return { changed: [], untracked, ignored: [], repositories: findClones(folder, ["."]) };
  }

  const list = (...words: readonly string[]): readonly string[] =>
    listWithGit(folder, "ls-files", "-z", ...words);
  const top = askGit(folder, "rev-parse", "--show-cdup") ?? "";
  const diff = ["diff", "-z", "--name-only", "--no-relative", "--ignore-submodules=all", "HEAD"];
  const changed = listWithGit(folder, ...diff)
    .filter((file) => !/\.(jsonl|html)$/.test(file))
    .map((file) => join(top, file));

  // The store may be beside the folder of its tests, so repositories count in the whole checkout (":/").
  const untracked = list("--others", "--exclude-standard", ":/");
  const ignored = list("--others", "--ignored", "--exclude-standard", "--directory", ":/");
  const submodules = list("--stage", ":/").flatMap(
    (line) => /^160000 .*?\t(.*)/s.exec(line)?.[1] ?? [],
  );
  const unknownFolders = [...untracked, ...ignored].filter((path) => path.endsWith("/"));

  const isFileWithin = (path: string): boolean => !path.endsWith("/") && !path.startsWith("../");
  return {
    changed,
    untracked: untracked.filter(isFileWithin),
    ignored: ignored.filter(isFileWithin),
    repositories: [
      ...submodules.filter((path) => isRepository(join(folder, path))),
      ...findClones(folder, unknownFolders),
    ],
  };
}

/** The repositories in and below these folders of `root`. */
const findClones = (root: string, folders: readonly string[]): readonly string[] =>
  folders
    .filter((folder) => !WITHOUT_CLONES.test(basename(folder)))
    .flatMap((folder) => {
      const path = join(root, folder);
      return folder !== "." && isRepository(path)
        ? [path]
        : walk(path, WITHOUT_CLONES).repositories;
    })
    .map((path) => relative(root, path));

/** Lists what is below a folder, the nearest first. It enters no repository and follows no link. */
function walk(
  root: string,
  skipped: RegExp,
): { readonly files: readonly string[]; readonly repositories: readonly string[] } {
  const folders: string[] = [root];
  const files: string[] = [];
  const repositories: string[] = [];
  for (const folder of folders) {
    for (const entry of attempt(() => readdirSync(folder, { withFileTypes: true }))[1] ?? []) {
      const path = join(folder, entry.name);
      if (entry.isFile()) files.push(path);
      if (!entry.isDirectory() || skipped.test(entry.name)) continue;

      if (isRepository(path)) repositories.push(path);
      else if (folders.length < FOLDERS_MAX) folders.push(path);
    }
  }
  return { files, repositories };
}
