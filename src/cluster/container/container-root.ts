/**
 * The layers that make up the root directory of a container.
 *
 * The lowest layer is an image, or stands for this machine: it has links into /.machine, where the
 * folders with the programs of this machine are mounted read-only. So a Dockerfile can put files
 * anywhere, also in /usr/src, and nothing outside changes.
 */

import { createHash, randomUUID } from "node:crypto";
import * as fs from "node:fs";
import { homedir } from "node:os";
import { basename, delimiter, dirname, isAbsolute, join } from "node:path";
import { isFolder, isOpen, isWithin, type Mount } from "../../../nemesis/host/file-boundary.js";
import { findExecutable } from "../../../nemesis/host/run-program.js";
import { locateCache } from "./container-image.js";

export const MACHINE = "/.machine";

export const mountTrees = (trees: readonly string[]): readonly Mount[] =>
  trees.map((from) => ({ kind: "read", from, path: join(MACHINE, from) }));

const SYSTEM_TREES = [
  "/usr",
  "/etc",
  "/opt",
  "/bin",
  "/sbin",
  "/lib",
  "/lib32",
  "/lib64",
  "/nix",
  "/snap",
];
/** Libraries and toolchains, without the credentials next to them. */
const HOME_TREES = [".local/lib", ".rustup", ".gem/ruby"];
/** These folders of the home directory have credentials or data next to their `bin`. */
const MIXED_FOLDERS = [".local", ".cargo"];
const SEARCH_PATHS = ["PATH", "PYTHONPATH", "NODE_PATH", "GOPATH", "LD_LIBRARY_PATH"];
/** The variables with which the programs of this machine find their parts. */
const LOCATIONS = [
  ...SEARCH_PATHS,
  "HOME",
  "JAVA_HOME",
  "GOROOT",
  "RUSTUP_HOME",
  "PYENV_ROOT",
  "PYENV_VERSION",
];

/**
 * The only variables of the user that a container gets, and only with the programs of this machine.
 */
export const listLocations = (): { readonly [name: string]: string } =>
  Object.fromEntries(
    LOCATIONS.flatMap((name) =>
      process.env[name] === undefined ? [] : [[name, process.env[name]]],
    ),
  );

/**
 * Lists the folders that the programs of this machine need: the system, and the installations
 * around the folders of PATH. No folder in the result contains another.
 */
export function listProgramTrees(more: readonly string[]): readonly string[] {
  const searched = SEARCH_PATHS.flatMap((name) => process.env[name]?.split(delimiter) ?? []).filter(
    isAbsolute,
  );
  const inHome = (name: string): string => join(homedir(), name);

  // The interpreter of a virtual environment is a link, and so are the programs of pipx and uv.
  const local = inHome(".local/bin");
  const links = [
    findExecutable("python3") ?? [],
    isFolder(local) ? fs.readdirSync(local).map((name) => join(local, name)) : [],
  ];
  const linked = links
    .flat()
    .filter(fs.existsSync)
    .map((link) => dirname(fs.realpathSync(link)));

  const isPrivate = (folder: string): boolean =>
    isWithin(homedir(), folder) || MIXED_FOLDERS.map(inHome).includes(folder);
  const around = [...searched, ...linked]
    .map((folder) => {
      const isInInstallation =
        /^(?:\.?bin|shims)$/.test(basename(folder)) && !isPrivate(dirname(folder));
      return isInInstallation ? dirname(folder) : folder;
    })
    .filter((folder) => !isPrivate(folder));

  const existing = [
    ...SYSTEM_TREES,
    ...HOME_TREES.map(inHome),
    ...around,
    ...more,
    "/etc/resolv.conf",
  ].filter(isOpen);
  const trees = [
    ...new Set(
      existing.flatMap((path) => [path.replace(/(?<!\/)\/+$/, ""), fs.realpathSync(path)]),
    ),
  ];
  const isInsideAnother = (path: string): boolean =>
    trees.some((other) => other.length > 1 && other !== path && isWithin(path, other));
  return trees.filter((path) => path.length > 1 && !isInsideAnother(path));
}

/**
 * Dockerfiles and programs create files in these folders, so they are real folders and not links.
 */
const WRITABLE = ["/usr", "/usr/local", "/usr/local/bin", "/usr/src", "/etc", "/opt"];
const EMPTY_FOLDERS = ["/run", "/var/lib", "/var/log", "/var/run", "/var/tmp", "/home", "/root"];
/** A folder at the end of PATH. It offers this machine's python3 under the name python. */
export const STAND_INS = "/.kvtest";

/**
 * Makes the lowest layer, which stands for this machine. A folder that one of the layers `above`
 * has too becomes a real folder instead of a link, so that the contents of both layers are visible.
 */
export function linkMachine(
  layer: string,
  trees: readonly string[],
  above: readonly string[],
): void {
  const link = (path: string): void => {
    const isShared = WRITABLE.includes(path) || above.some((other) => isFolder(join(other, path)));
    if (!isShared || !isFolder(path)) return fs.symlinkSync(join(MACHINE, path), join(layer, path));
    fs.mkdirSync(join(layer, path), { recursive: true });
    for (const name of fs.readdirSync(path)) link(join(path, name));
  };

  for (const tree of trees) {
    fs.mkdirSync(dirname(join(layer, tree)), { recursive: true });
    link(tree);
  }

  for (const path of [...EMPTY_FOLDERS, STAND_INS]) {
    if (!trees.includes(path)) fs.mkdirSync(join(layer, path), { recursive: true });
  }
  const python = findExecutable("python3");
  if (python !== null) fs.symlinkSync(python, join(layer, STAND_INS, "python"));
}

/** A cached folder that has not been used for this long is removed. */
const UNUSED_MS = 7 * 24 * 3600 * 1000;

/**
 * A folder in the cache, made by `create` unless one with the same `content` is there. Folders that
 * have not been used for a week are removed. Other users cannot reach them.
 */
export async function findCached(
  content: unknown,
  create: (folder: string) => unknown,
): Promise<string> {
  const layers = join(locateCache(), "layers");
  fs.mkdirSync(layers, { recursive: true });
  fs.chmodSync(layers, 0o700);

  const key = createHash("sha256").update(JSON.stringify(content)).digest("hex").slice(0, 32);
  const folder = join(layers, key);
  const remove = (path: string): void => fs.rmSync(path, { recursive: true, force: true });
  if (!fs.existsSync(folder)) {
    for (const other of fs.readdirSync(layers).map((name) => join(layers, name))) {
      const usedAtMs = fs.statSync(other, { throwIfNoEntry: false })?.mtimeMs ?? Date.now();
      if (Date.now() - usedAtMs > UNUSED_MS) remove(other);
    }

    const incomplete = `${folder}-${randomUUID()}`;
    try {
      fs.mkdirSync(incomplete);
      await create(incomplete);
      // Another process may have created the same folder in the meantime.
      await fs.promises.rename(incomplete, folder).catch((error: unknown) => {
        if (!fs.existsSync(folder)) throw error;
      });
    } finally {
      remove(incomplete);
    }
  }

  fs.utimesSync(folder, new Date(), new Date());
  return folder;
}
