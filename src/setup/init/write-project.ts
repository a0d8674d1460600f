/** Writes the files of `kvtest init` into a project, without losing anything that is there. */

import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readFileSync,
  renameSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";
import { isObject, parseJson } from "../../../checker/base/json.js";

export const SUITE = "kvtest.config.yaml";
export const WORKFLOW = ".github/workflows/kvtest.yml";

/**
 * Writes the suite, and the workflow unless it is null. Returns what was done, with a line for each
 * file, and what is left to do.
 */
export function writeProject(
  dir: string,
  suite: string,
  workflow: string | null,
): { done: string[]; next: string[] } {
  const done: string[] = [];
  const next: string[] = [];
  const show = (file: string): string => relative(process.cwd(), resolve(dir, file));
  const read = (file: string): string | null =>
    existsSync(join(dir, file)) ? readFileSync(join(dir, file), "utf8") : null;
  const write = (file: string, text: string): void => {
    mkdirSync(dirname(join(dir, file)), { recursive: true });
    writeFileSync(join(dir, file), text);
    done.push(`wrote ${show(file)}`);
  };

  if ((read(SUITE) ?? suite) !== suite) {
    let count = 1;
    while (read(`${SUITE}.old${count}`) !== null) count++;
    renameSync(join(dir, SUITE), join(dir, `${SUITE}.old${count}`));
    done.push(`moved the earlier suite to ${show(`${SUITE}.old${count}`)}`);
  }
  write(SUITE, suite);
  if (workflow !== null && read(WORKFLOW) === null) write(WORKFLOW, workflow);
  else if (workflow !== null) done.push(`kept ${show(WORKFLOW)}`);

  const source = findNpmSource(dir);
  if (source === null) {
    return { done, next: workflow === null ? [] : [`git add ${SUITE} ${WORKFLOW}`] };
  }

  // `npm ci` in a fresh checkout finds only files of the repository.
  const path = source.startsWith("file:") ? source.slice("file:".length) : null;
  const isArchive =
    path !== null && statSync(resolve(dir, path), { throwIfNoEntry: false })?.isFile() === true;
  const isOutside = path !== null && relative(dir, resolve(dir, path)).startsWith("..");
  let archive: string | null;
  if (!isArchive) archive = null;
  else if (isOutside) archive = basename(path);
  else archive = relative(dir, resolve(dir, path));

  if (workflow !== null && isArchive && isOutside) {
    copyFileSync(resolve(dir, path), join(dir, basename(path)));
    done.push(`copied ${path} to ${show(basename(path))}`);
    for (const file of ["package.json", "package-lock.json"]) {
      const text = read(file);
      if (text !== null) {
        write(
          file,
          text.replaceAll(JSON.stringify(source), () => JSON.stringify(`file:${archive}`)),
        );
      }
    }
  }

  const isUnavailable = path !== null && !isArchive && isOutside;
  if (workflow !== null && isUnavailable) {
    next.push(
      "for the workflow: copy the archive of `npm pack` here, and npm install --prefix . --save-dev ./kvtest-VERSION.tgz",
    );
  } else if (workflow !== null) {
    const files = [".gitignore", ".github", SUITE, "package.json", "package-lock.json"];
    if (archive !== null) files.push(archive);
    next.push(`git add ${files.join(" ")}`);
  }

  const ignored = read(".gitignore") ?? "";
  const present = ignored.split("\n").map((line) => line.trim().replaceAll(/^\/|\/$/g, ""));
  const wanted = ["runs/", "node_modules/"];
  // The usual .gitignore for Node.js has *.tgz, so the archive needs an exception.
  if (archive !== null && workflow !== null) wanted.push(`!/${archive}`);
  const missing = wanted.filter((line) => !present.includes(line.replace(/\/$/, "")));
  if (missing.length > 0) {
    write(".gitignore", `${ignored.replace(/[^\n]$/, "$&\n")}${missing.join("\n")}\n`);
  }
  return { done, next };
}

/** Replaces the suite that was just written. Returns false if the user has changed it since. */
export function replaceSuite(dir: string, written: string, suite: string): boolean {
  const file = join(dir, SUITE);
  const isUnchanged = existsSync(file) && readFileSync(file, "utf8") === written;
  if (isUnchanged) writeFileSync(file, suite);
  return isUnchanged;
}

/** Where the package.json of a project takes kvtest from, or null if the project does not. */
export function findNpmSource(dir: string): string | null {
  const file = join(dir, "package.json");
  const json = existsSync(file) ? parseJson(readFileSync(file, "utf8")) : null;
  const lists = isObject(json) ? [json["devDependencies"], json["dependencies"]] : [];
  const sources = lists.map((list) => isObject(list) && list["kvtest"]);
  return sources.find((source) => typeof source === "string") ?? null;
}
