/**
 * The root directory of a container: layers of files that are only read, under a folder that takes all changes (overlayfs).
 *
 * The lowest layer is an image, or stands for this machine: it has links into /.machine, where the folders with the programs
 * of this machine are mounted read-only. So a Dockerfile can put files anywhere, also in /usr/src, and nothing outside changes.
 */

import { createHash, randomUUID } from "node:crypto";
import * as fs from "node:fs";
import { homedir } from "node:os";
import { basename, delimiter, dirname, isAbsolute, join, relative } from "node:path";
import { USER_ID } from "../../../nemesis/host/privileges.js";
import { findExecutable } from "../../../nemesis/host/run-program.js";
import { locateCache } from "./container-image.js";

export interface Root {
  /** The highest first. They must have the mount points. */
  readonly layers: readonly string[];
  /** Its `files` take the changes. */
  readonly folder: string;
  readonly workdir: string;
  /** The value of PATH inside. */
  readonly path: string;
  /** Folders of this machine that are visible below /.machine. */
  readonly trees: readonly string[];
  /** Writable folders: where they are on this machine, and inside. */
  readonly volumes: readonly (readonly [string, string])[];
  /** For root: the program runs as another user of this machine, who must own the layers. */
  readonly changesUser?: boolean;
}

export const MACHINE = "/.machine";

/** Arguments: the folder, the number of layers, the layers, pairs of "ro" or "rw", source and target, "--" and the command. */
const ENTER = `
folder=$1 owner=$2 workdir=$3 path=$4 user=$5 count=$6 layers=
shift 6
mount() { command mount --no-canonicalize "$@"; }
mkdir -p "$folder/files" "$folder/work" "$folder/root"
cd "$folder"
# Options of a mount cannot have every character of a path.
mount -t tmpfs kvtest root
for i in $(seq $count); do ln -s "$1" root/$i; layers=$layers:root/$i; shift; done
[ -z "$owner" ] || chown "$owner" files
mount -t overlay -o "userxattr,nosuid,nodev,lowerdir=\${layers#:},upperdir=files,workdir=work" kvtest root ||
  { echo "kvtest: cannot keep the files of a container in $folder (expected Linux 5.11 and a local file system that is no overlay)" >&2; exit 1; }
chmod 700 work/work
for name in dev proc sys; do mount --rbind /$name root/$name; done
mount -t tmpfs -o nosuid kvtest root/dev/shm
mount --bind -o ro /etc/hosts root/etc/hosts 2>/dev/null || true
while [ "$1" != -- ]; do
  [ "$1" = ro ] || mkdir -p "$2"
  [ "$1" = ro ] || [ -z "$owner" ] || chown "$owner" "$2"
  mount --rbind "$2" "root$3"
  [ "$1" = rw ] || command mount -o remount,bind,ro "root$3"
  shift 3
done
shift
unshare=$(command -v unshare)
unset http_proxy https_proxy HTTP_PROXY HTTPS_PROXY ALL_PROXY all_proxy TMPDIR
export PATH="$path" PWD="$workdir"
exec "$unshare" $user --root=root --wd="$workdir" "$@"`;

/**
 * The words that run the rest of a command in the root. The process number stays the same. The program runs as user 1, who owns
 * all files and has no capabilities.
 */
export function enterRoot({ layers, folder, workdir, path, trees, volumes, changesUser }: Root): readonly string[] {
  const mounts = [
    ...trees.flatMap((tree) => ["ro", tree, join(MACHINE, tree)]),
    ...volumes.flatMap((volume) => ["rw", ...volume]),
  ];
  const [enter, owner, user] = changesUser
    ? [["setpriv", "--no-new-privs", "unshare"], `${USER_ID}:${USER_ID}`, `--setuid=${USER_ID} --setgid=${USER_ID}`]
    : [["unshare", "--map-root-user"], "", `--map-user=${USER_ID} --map-group=${USER_ID}`];
  const script = ["/bin/sh", "-ec", ENTER, "kvtest-container", folder, owner, workdir, path, user];
  return [...enter, "--mount", "--propagation=slave", ...script, String(layers.length), ...layers, ...mounts, "--"];
}

/** The path under which the kernel knows a file of `folder/files` or `folder/volumes` when the container has opened it. */
export const locateInRoot = (folder: string, path: string): string =>
  folder + path.slice(folder.length).replace(/^\/(?:files|volumes)(?=\/|$)/, "/root");

/** Folders and files that every root has, and that hide links of an image in their place. */
export function addMountPoints(layer: string, folders: readonly string[]): void {
  for (const folder of ["dev", "proc", "sys", "tmp", "etc", ...folders])
    fs.mkdirSync(join(layer, folder), { recursive: true });
  fs.rmSync(join(layer, "etc/hosts"), { force: true });
  fs.writeFileSync(join(layer, "etc/hosts"), "");
}

const SYSTEM_TREES = ["/usr", "/etc", "/opt", "/bin", "/sbin", "/lib", "/lib32", "/lib64", "/nix", "/snap"];
/** Libraries and settings of compilers and interpreters. */
const HOME_TREES = [".local", ".config/go", ".rustup", ".npmrc", ".gem"];
const SEARCH_PATHS = ["PATH", "PYTHONPATH", "NODE_PATH", "GOPATH", "LD_LIBRARY_PATH"];

/** What programs of this machine need: the system, and what is around the folders of PATH. None contains another. */
export function listProgramTrees(more: readonly string[]): readonly string[] {
  const searched = SEARCH_PATHS.flatMap((name) => process.env[name]?.split(delimiter) ?? []).filter(isAbsolute);
  // The interpreter of a virtual environment is a link.
  const python = findExecutable("python3");
  const around = [...searched, ...(python === null ? [] : [dirname(fs.realpathSync(python))])].map((folder) =>
    ["bin", ".bin", "shims"].includes(basename(folder)) && !isWithin(homedir(), dirname(folder))
      ? dirname(folder)
      : folder,
  );
  const home = HOME_TREES.map((name) => join(homedir(), name));
  const existing = [...SYSTEM_TREES, ...home, ...around, ...more, "/etc/resolv.conf"].filter(fs.existsSync);
  const all = [...new Set(existing.flatMap((path) => [path.replace(/\/+$/, ""), fs.realpathSync(path)]))];
  return all.filter(
    (path) => path.length > 1 && !all.some((other) => other.length > 1 && other !== path && isWithin(path, other)),
  );
}

const isWithin = (path: string, folder: string): boolean => !/^\.\.(?:\/|$)/.test(relative(folder, path));

/** Dockerfiles and programs create files here. */
const WRITABLE = ["/usr", "/usr/local", "/usr/local/bin", "/usr/src", "/etc", "/opt"];
const EMPTY_FOLDERS = ["/run", "/var/lib", "/var/log", "/var/run", "/var/tmp", "/home", "/root"];
/** At the end of PATH. */
export const STAND_INS = "/.kvtest";

/**
 * Makes the lowest layer, which stands for this machine. Folders that the layers `above` have too are real ones, so that the
 * contents of both are visible.
 */
export function linkMachine(layer: string, trees: readonly string[], above: readonly string[]): void {
  const link = (path: string): void => {
    const isShared = WRITABLE.includes(path) || above.some((other) => isFolder(join(other, path)));
    if (!isShared || !isFolder(path)) return fs.symlinkSync(join(MACHINE, path), join(layer, path));
    fs.mkdirSync(join(layer, path), { recursive: true });
    for (const name of fs.readdirSync(path)) link(join(path, name));
  };
  for (const tree of trees) {
    const point = join(layer, MACHINE, tree);
    for (const folder of [dirname(point), dirname(join(layer, tree))]) fs.mkdirSync(folder, { recursive: true });
    if (isFolder(tree)) fs.mkdirSync(point);
    else fs.writeFileSync(point, "");
    link(tree);
  }
  addMountPoints(layer, [...EMPTY_FOLDERS.filter((path) => !trees.includes(path)), STAND_INS]);
  const python = findExecutable("python3");
  if (python !== null) fs.symlinkSync(python, join(layer, STAND_INS, "python"));
}

export const isFolder = (path: string): boolean => {
  try {
    return fs.statSync(path).isDirectory();
  } catch {
    return false;
  }
};

const UNUSED_MS = 7 * 24 * 3600 * 1000;

/**
 * A folder in the cache, made by `create` unless one with the same `content` is there. Folders that have not been used for a
 * week are removed. Other users cannot reach them.
 */
export async function findCached(content: unknown, create: (folder: string) => unknown): Promise<string> {
  const layers = join(locateCache(), "layers");
  fs.mkdirSync(layers, { recursive: true });
  fs.chmodSync(layers, 0o700);
  const folder = join(layers, createHash("sha256").update(JSON.stringify(content)).digest("hex").slice(0, 32));
  const remove = (path: string): void => fs.rmSync(path, { recursive: true, force: true });
  if (!fs.existsSync(folder)) {
    for (const other of fs.readdirSync(layers).map((name) => join(layers, name)))
      if (Date.now() - (fs.statSync(other, { throwIfNoEntry: false })?.mtimeMs ?? Date.now()) > UNUSED_MS)
        remove(other);
    const incomplete = `${folder}-${randomUUID()}`;
    try {
      fs.mkdirSync(incomplete);
      await create(incomplete);
      // Another process may have done the same in the meantime.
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
