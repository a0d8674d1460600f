/** Measures whether the disk of a run is full. A node that fails then is not to blame. */

import { readdirSync, statfsSync, statSync } from "node:fs";
import { join } from "node:path";
import { attempt } from "es-toolkit";

/** With fewer free bytes than this, the next write of a node is likely to fail. */
const FREE_BYTES_MIN = 2 ** 20;

/**
 * Whether the disk of a directory has no room for another file. A large file that does not fit leaves
 * some space free. So if one of the `errors` speaks of a lack of space, the disk is also full if it has
 * no room for a second copy of the largest file in the directory.
 */
export function isDiskFull(dir: string, errors: readonly string[]): boolean {
  const { bavail, bsize, files, ffree } = statfsSync(dir);
  const freeBytes = bavail * bsize;
  if (freeBytes < FREE_BYTES_MIN || (files > 0 && ffree === 0)) return true;

  const lacksSpace = errors.some((error) => /no space left on device|ENOSPC/i.test(error));
  return lacksSpace && listSizes(dir).some((bytes) => bytes > freeBytes);
}

/** The nodes may still add and remove files. */
function listSizes(dir: string): readonly number[] {
  const [, paths] = attempt(() => readdirSync(dir, { recursive: true, encoding: "utf8" }));
  return (paths ?? []).map((path) => attempt(() => statSync(join(dir, path)).size)[1] ?? 0);
}

export const describeFullDisk = (dir: string): string =>
  `the disk of ${dir} was full; free some space, or choose another disk with --out`;
