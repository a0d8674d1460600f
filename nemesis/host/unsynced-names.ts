/**
 * The changes of names that no sync has saved yet: files and folders that were created, renamed or
 * removed. A sync of a folder saves the names in it. A sync of a file also saves the path to that file,
 * which POSIX does not promise, but ext4, XFS and Btrfs do.
 */

import * as fs from "node:fs";
import { dirname } from "node:path";
import { attempt } from "./file-boundary.js";
import { type Attributes, FollowedFile, refuseLinks, setTime } from "./followed-file.js";

export interface NameChange {
  /** The name that has gone, and the one that has come. A rename has both. */
  readonly from?: string;
  readonly to?: string;
  /** What no longer has a name because of it: a file, or the attributes of a folder. */
  readonly removed?: FollowedFile | Attributes;
  /** The line of the trace on which the change ended. */
  readonly endedAt: number;
}

/** Older changes count as saved, as they are when the journal of a file system is full. */
const CHANGES_MAX = 2000;

/** All paths here are absolute and normalized, and each sync compares many of them. */
const isWithin = (path: string, folder: string): boolean =>
  path.startsWith(folder) && (path.length === folder.length || path[folder.length] === "/");

const listPaths = ({ from, to }: NameChange): readonly string[] =>
  [from, to].filter((path) => path !== undefined);

export class UnsyncedNames {
  /** The folders with a name that only the sync of its file has saved. */
  readonly neverSynced = new Set<string>();
  #changes: NameChange[] = [];

  get count(): number {
    return this.#changes.length;
  }

  add(change: NameChange): void {
    this.#changes.push(change);
    const [oldest] = this.#changes;
    if (this.#changes.length > CHANGES_MAX) this.#save((one) => one === oldest);
  }

  /** Takes note of a sync of this file or folder. It promises nothing for changes that ended after it began. */
  sync(path: string, { beganAt, isFile }: { beganAt: number; isFile: boolean }): void {
    const earlier = this.#changes.filter(({ endedAt }) => endedAt <= beganAt);
    if (!isFile) this.neverSynced.delete(path);
    else if (earlier.some(({ to }) => to === path)) this.neverSynced.add(dirname(path));

    const isSaved = (name: string): boolean => dirname(name) === path || isWithin(path, name);
    this.#save((change) => change.endedAt <= beganAt && listPaths(change).some(isSaved));
  }

  syncAll(beganAt: number): void {
    this.neverSynced.clear();
    this.#save(({ endedAt }) => endedAt <= beganAt);
  }

  /** Leaves this path as it is, because it is not known what has happened to it. */
  keep(path: string): void {
    this.#save((change) => listPaths(change).some((name) => isWithin(path, name)));
  }

  /** Undoes all changes but the first `kept`. The program must be dead. */
  undo(kept = 0): void {
    // A folder that has a socket, say, stays.
    for (const change of this.#changes.splice(kept).toReversed()) {
      attempt(() => keepFolderTimes(change, undoChange), undefined);
    }
  }

  /** A change can be saved only with the earlier ones that have touched its paths. */
  #save(isWanted: (change: NameChange) => boolean): void {
    const savedPaths = new Set<string>();
    const isNeeded = (path: string): boolean =>
      [...savedPaths].some((saved) => isWithin(saved, path) || isWithin(path, saved));

    const left: NameChange[] = [];
    for (const change of this.#changes.toReversed()) {
      if (isWanted(change) || listPaths(change).some(isNeeded)) {
        for (const path of listPaths(change)) savedPaths.add(path);
        if (change.removed instanceof FollowedFile) change.removed.remove();
      } else {
        left.push(change);
      }
    }
    this.#changes = left.reverse();
  }
}

/** A folder must not look as if it was changed while the power was off. */
function keepFolderTimes(change: NameChange, undo: (change: NameChange) => void): void {
  for (const path of listPaths(change)) refuseLinks(path);
  const folders = listPaths(change).map((path) => dirname(path));
  const times = folders.map((folder) => fs.statSync(folder).mtimeMs);
  undo(change);
  for (const [i, folder] of folders.entries()) setTime(folder, times[i]!);
}

function undoChange({ from, to, removed }: NameChange): void {
  if (to !== undefined && from !== undefined) fs.renameSync(to, from);
  else if (to !== undefined && fs.lstatSync(to).isDirectory()) fs.rmdirSync(to);
  else if (to !== undefined) fs.rmSync(to);
  if (removed === undefined) return;

  // An overlay leaves a device in the place of what was removed.
  const path = to ?? from!;
  fs.rmSync(path, { force: true });
  if (removed instanceof FollowedFile) {
    removed.restoreAt(path);
  } else {
    fs.mkdirSync(path);
    fs.chmodSync(path, removed.mode);
    setTime(path, removed.mtimeMs);
  }

  const { uid, gid } = fs.statSync(dirname(path));
  fs.lchownSync(path, uid, gid);
}
