/** Finds out whether the disk of a run is full. A node that fails then is not to blame. */

import { statfsSync } from "node:fs";

/** With fewer free bytes than this, the next write of a node is likely to fail. */
const FREE_BYTES_MIN = 2 ** 20;

/**
 * Whether the disk of a directory is full. What a node has printed to its `log` counts too, because
 * a large file that does not fit leaves some space free.
 */
export function isDiskFull(dir: string, log: readonly string[]): boolean {
  const { bavail, bsize } = statfsSync(dir);
  return (
    bavail * bsize < FREE_BYTES_MIN ||
    log.some((line) => /no space left on device|ENOSPC/i.test(line))
  );
}

export const describeFullDisk = (dir: string): string =>
  `the disk of ${dir} was full; free some space, or choose another disk with --out`;
