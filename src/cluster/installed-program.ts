/** Finds the programs of external databases on this machine, and their versions. */

import { existsSync, mkdtempSync, readdirSync, realpathSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { canChangeUser } from "../../nemesis/host/privileges.js";
import { findExecutable, runWithin } from "../../nemesis/host/run-program.js";
import { type ProgramOptions, wrapProgram } from "../../nemesis/host/sandbox.js";
import { findLibrary } from "./client-libraries.js";
import type { RequiredProgram } from "./launch.js";
import { NodeFiles } from "./node-files.js";

/** The programs that a test names cannot be used, for a reason outside of kvtest. */
export class ProgramError extends Error {}

const VERSION_TIMEOUT_MS = 10_000;

/** Folders outside of PATH in which packages of databases install programs. */
const FOLDERS: readonly string[] = ["/usr/lib/rabbitmq/bin"];
/** Contains a folder for each version of PostgreSQL. */
const POSTGRESQL = "/usr/lib/postgresql";

/**
 * Lists the folders outside of PATH that may have programs of databases. Of several versions of
 * PostgreSQL, the latest comes first. `locate` returns where a folder is on this machine, or null
 * if it does not exist.
 */
export function listProgramFolders(
  locate: (path: string) => string | null = (path) => path,
): readonly string[] {
  const postgresql = locate(POSTGRESQL);
  const isFolder =
    postgresql !== null && statSync(postgresql, { throwIfNoEntry: false })?.isDirectory() === true;
  const versions = isFolder
    ? readdirSync(postgresql).toSorted((a, b) => Number(b) - Number(a))
    : [];
  return [...versions.map((version) => join(POSTGRESQL, version, "bin")), ...FOLDERS];
}

type FindProgram = (command: string) => string | null;
let findElsewhere: FindProgram | null = null;

/**
 * Makes `findProgram` use `find`, for example to look in an image, until the next call. With null
 * it looks on this machine again.
 */
export const findProgramsWith = (find: FindProgram | null): void => void (findElsewhere = find);

/** The path of the program; null if it is not installed. */
export function findProgram(command: string): string | null {
  if (findElsewhere !== null) return findElsewhere(command);
  const others = listProgramFolders().map((folder) => join(folder, command));
  return findExecutable(command) ?? others.find(existsSync) ?? null;
}

export const findMissingPrograms = (
  programs: readonly RequiredProgram[] = [],
): readonly RequiredProgram[] =>
  programs.filter(({ command, notLinkTo }) => {
    const path = findProgram(command);
    return path === null || (findElsewhere === null && basename(realpathSync(path)) === notLinkTo);
  });

/** The npm packages that kvtest cannot load in a version that it allows. */
export const findMissingPackages = (names: readonly string[] = []): readonly string[] =>
  names.filter((name) => findLibrary(name) === null);

/**
 * The first number with a dot that the command prints, such as 3.4.23; null if it fails or prints
 * none.
 */
export async function readVersion(
  [command = "", ...args]: readonly string[],
  image?: { readonly root: string; readonly env: ProgramOptions["env"] },
): Promise<string | null> {
  const dir = mkdtempSync(join(tmpdir(), "kvtest-"));
  const launch = { command: findProgram(command) ?? command, args };
  // There is no `warn` here, because a run warns by itself if there is no boundary.
  const files = image
    ? null
    : await NodeFiles.open({ dir, project: ".", commands: JSON.stringify(launch) });

  try {
    const { words, env } = wrapProgram({
      words: [launch.command, ...args],
      prefix: files?.boundary?.enter("."),
      env: image?.env,
      boundary: image && {
        folder: dir,
        layers: [image.root],
        mounts: [],
        cwd: "/",
        isVolatile: true,
        user: chooseImageUser(),
      },
    });
    const { exitCode, stdout, stderr } = await runWithin(VERSION_TIMEOUT_MS, words, { env });
    if (exitCode !== 0) return null;
    return /(?<!\d)\d+(?:\.\d+)+/.exec(`${stdout}\n${stderr}`)?.[0] ?? null;
  } catch {
    return null;
  } finally {
    files?.close();
    rmSync(dir, { recursive: true, force: true });
  }
}

/**
 * How the programs of an image give up root (see `FileBoundary.user`). Images are untrusted, and
 * some of their programs refuse to run as root.
 */
export const chooseImageUser = (): "changed" | "mapped" => (canChangeUser() ? "changed" : "mapped");
