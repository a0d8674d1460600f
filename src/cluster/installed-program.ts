/** Finds the programs of external databases on this machine, and their versions. */

import { execFile } from "node:child_process";
import { existsSync, readdirSync, realpathSync, statSync } from "node:fs";
import { createRequire } from "node:module";
import { basename, join } from "node:path";
import { findExecutable } from "../../nemesis/host/run-program.js";

/** A program that must be installed. */
export interface RequiredProgram {
  readonly command: string;
  /** The package that contains it, such as "redis". */
  readonly package: string;
  /** Another program that installs a link with this name, and cannot take its place. */
  readonly notLinkTo?: string;
}

/** The programs that a test names cannot be used, for a reason outside of kvtest. */
export class ProgramError extends Error {}

const VERSION_TIMEOUT_MS = 10_000;

/** Folders outside of PATH in which packages of databases install programs. */
const FOLDERS: readonly string[] = ["/usr/lib/rabbitmq/bin", "/usr/share/zookeeper/bin"];
/** Contains a folder for each version of PostgreSQL. */
const POSTGRESQL = "/usr/lib/postgresql";

/**
 * Such folders. Of several versions of PostgreSQL, the latest comes first. `locate`: where a folder is on this machine; null:
 * it does not exist.
 */
export function listProgramFolders(locate: (path: string) => string | null = (path) => path): readonly string[] {
  const postgresql = locate(POSTGRESQL);
  const isFolder = postgresql !== null && statSync(postgresql, { throwIfNoEntry: false })?.isDirectory() === true;
  const versions = isFolder ? readdirSync(postgresql).toSorted((a, b) => Number(b) - Number(a)) : [];
  return [...versions.map((version) => join(POSTGRESQL, version, "bin")), ...FOLDERS];
}

/** The path of the program; null if it is not installed. */
export const findProgram = (command: string): string | null =>
  findExecutable(command) ??
  listProgramFolders()
    .map((folder) => join(folder, command))
    .find(existsSync) ??
  null;

export const findMissingPrograms = (programs: readonly RequiredProgram[] = []): readonly RequiredProgram[] =>
  programs.filter(({ command, notLinkTo }) => {
    const path = findProgram(command);
    return path === null || basename(realpathSync(path)) === notLinkTo;
  });

/** The npm packages that this installation of kvtest cannot load. */
export function findMissingPackages(names: readonly string[] = []): readonly string[] {
  const { resolve } = createRequire(import.meta.url);
  return names.filter((name) => {
    try {
      resolve(name);
      return false;
    } catch {
      return true;
    }
  });
}

/** The first number with a dot that the command prints, such as 3.4.23; null if it fails or prints none. */
export function readVersion([command = "", ...args]: readonly string[]): Promise<string | null> {
  return new Promise((resolve) => {
    execFile(findProgram(command) ?? command, args, { timeout: VERSION_TIMEOUT_MS }, (error, stdout, stderr) => {
      const version = /\d+(?:\.\d+)+/.exec(`${stdout}\n${stderr}`)?.[0];
      resolve(error === null ? (version ?? null) : null);
    });
  });
}
