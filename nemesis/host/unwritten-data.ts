/**
 * A power failure without root. The file system is asked which blocks of a file have never reached
 * the disk (FIEMAP, through filefrag), and those at its end are dropped.
 *
 * Whatever a program has synced is on the disk, whether by fsync, O_DSYNC, msync or io_uring, and under
 * whichever name. So it stays. The file system does not say what else was not synced: changes within a
 * block that is on the disk, and the names of files. These stay too, unless `sync-watch.ts` knows more.
 */

import * as fs from "node:fs";
import { join } from "node:path";
import { formatCount } from "../../checker/base/text.js";
import { attempt } from "./file-boundary.js";
import { listOwnFiles } from "./files.js";
import { findExecutable, runWithin } from "./run-program.js";

/** Why unwritten data cannot be found on this machine, or null if it can. */
export const explainNoExtents = (): string | null =>
  findExecutable("filefrag") === null
    ? "losing unsynced writes requires filefrag, of the package e2fsprogs"
    : null;

/**
 * Drops the blocks at the ends of the files below `folder` that are not on the disk. No program may
 * use them meanwhile. Resolves with a description of the loss.
 *
 * @throws if the file system does not say which blocks those are
 */
export async function dropUnwrittenData(folder: string): Promise<string> {
  // The files are asked for first, because the sync of the probe may write some of them. A file with a
  // second name may be one of the user.
  const files = listOwnFiles(folder).filter(
    (file) => !file.includes("\n") && fs.statSync(file).nlink === 1,
  );
  const written = await measureWritten(files);
  if (!(await isTrusted(folder))) {
    throw new Error(
      `the file system of ${folder} does not say which data is on the disk (expected --out on one that does, such as ext4)`,
    );
  }

  const changed = [...written].filter(([file, bytes]) =>
    attempt(() => dropEnd(file, bytes), false),
  );
  return `power failure: ${changed.length} of ${formatCount(files.length, "file")} lost blocks that had never reached the disk, and other unsynced changes were kept`;
}

/** Returns whether the file has lost data. */
function dropEnd(file: string, writtenBytes: number): boolean {
  const { size, blksize } = fs.statSync(file);
  if (size <= writtenBytes) return false;

  // The length of a file may have been synced before its data. A file that ends in zeros has such
  // room, and keeps its length. Of one that ends with a full block it is not known, so it stays whole.
  const hasRoom = isBlank(file, Math.max(writtenBytes, size - blksize), blksize);
  if (hasRoom ? isBlank(file, writtenBytes, blksize) : size % blksize === 0) return false;

  fs.truncateSync(file, writtenBytes);
  if (hasRoom) fs.truncateSync(file, size);
  return true;
}

function isBlank(file: string, position: number, length: number): boolean {
  const descriptor = fs.openSync(file, "r");
  try {
    const bytes = Buffer.alloc(length);
    fs.readSync(descriptor, bytes, { position });
    return bytes.every((byte) => byte === 0);
  } finally {
    fs.closeSync(descriptor);
  }
}

/** A command line has limited room. */
const FILES_AT_ONCE = 200;
const FILEFRAG_TIMEOUT_MS = 10_000;
const UNIT_BYTES = 1024;

/** Matches a line of filefrag, such as `1:  8..  15:  0..  0:  0:  last,unknown_loc,delalloc,eof`. */
const EXTENT = /^ *\d+: +\d+\.\. *(?<last>\d+):.*$/gm;

/** For each file, the end of its last block on the disk. Files without a full answer are left out. */
async function measureWritten(files: readonly string[]): Promise<ReadonlyMap<string, number>> {
  const written = new Map<string, number>();
  for (let i = 0; i < files.length; i += FILES_AT_ONCE) {
    const command = [
      findExecutable("filefrag")!,
      "-e",
      `-b${UNIT_BYTES}`,
      ...files.slice(i, i + FILES_AT_ONCE),
    ];
    const { stdout } = await runWithin(FILEFRAG_TIMEOUT_MS, command, { env: {} });

    for (const answer of stdout.split(/^File size of /m)) {
      const file = /^(.+): \d+ extents? found/m.exec(answer)?.[1];
      const extents = [...answer.matchAll(EXTENT)];
      if (file === undefined || extents.length === 0) continue;

      const onDisk = extents.findLast(([line]) => !/delalloc|unwritten/.test(line));
      written.set(file, onDisk ? (Number(onDisk.groups!["last"]) + 1) * UNIT_BYTES : 0);
    }
  }
  return written;
}

/** The devices whose file systems have passed the probe. */
const trusted = new Set<number>();
/** A probe also fails if another program syncs the whole file system at that moment. */
const PROBES_MAX = 10;

async function isTrusted(folder: string): Promise<boolean> {
  const { dev } = fs.statSync(folder);
  for (let probes = 0; probes < PROBES_MAX && !trusted.has(dev); probes++) {
    if (await reportsUnwritten(folder)) trusted.add(dev);
  }
  return trusted.has(dev);
}

/** The synced part of the probe ends within a block, which the rest then changes. */
const PROBE_BYTES = { synced: 5000, all: 200_000 };

/**
 * Tries whether the file system reports synced data as written, and other data not.
 */
async function reportsUnwritten(folder: string): Promise<boolean> {
  const file = join(folder, ".kvtest-probe");
  const probe = await fs.promises.open(file, "wx");
  try {
    await probe.write(Buffer.alloc(PROBE_BYTES.synced, 1));
    await probe.sync();
    await probe.write(Buffer.alloc(PROBE_BYTES.all - PROBE_BYTES.synced, 1));
    const bytes = (await measureWritten([file])).get(file) ?? 0;
    return PROBE_BYTES.synced <= bytes && bytes < PROBE_BYTES.all;
  } finally {
    await probe.close();
    fs.rmSync(file);
  }
}

/** Syncs these files alone. A sync of their file system would leave other nodes nothing to lose. */
export async function syncFiles(folder: string): Promise<void> {
  for (const file of listOwnFiles(folder)) {
    // A running program may have removed the file meanwhile.
    const opened = await fs.promises.open(file).catch(() => null);
    try {
      await opened?.sync();
    } finally {
      await opened?.close();
    }
  }
}
