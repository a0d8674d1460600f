/**
 * A file system for the data of one program, whose power can be cut: everything that was not synced
 * is then lost, as when the machine loses power. It is an ext4 image behind a loop device, which
 * needs root.
 */

import { closeSync, mkdirSync, openSync, rmdirSync, rmSync, statSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { formatCount } from "../../checker/base/text.js";
import { listOwnFiles } from "./files.js";
import { runAtEnd } from "./run-at-end.js";
import { findExecutable, runSystemTool } from "./run-program.js";

export interface DataDisk {
  /** Writes everything to the disk. */
  sync(): Promise<void>;
  /**
   * Loses what was not synced. No program may use the directory meanwhile. `release` ends other
   * mounts of the disk. Resolves with a description of the loss.
   */
  cutPower(release?: () => Promise<void>): Promise<string>;
  /** Unmounts the file system, which deletes its contents. */
  close(): Promise<void>;
}

/**
 * The size of the image. It can be generous, because the image occupies only what is written to it.
 */
const IMAGE_BYTES = 16 * 2 ** 30;

/** Why no data disk can be opened here, or null if one can. */
export function explainNoDataDisk(): string | null {
  if (process.getuid?.() !== 0) return "losing unsynced writes requires root";
  const missing = ["mkfs.ext4", "losetup", "perl"].filter(
    (program) => findExecutable(program) === null,
  );
  if (missing.length > 0) return `losing unsynced writes requires ${missing.join(" and ")}`;
  try {
    // In a container, the device may exist without being accessible.
    closeSync(openSync("/dev/loop-control", "r+"));
    return null;
  } catch {
    return "losing unsynced writes requires loop devices";
  }
}

/**
 * A Perl script that sends the ioctl EXT4_IOC_SHUTDOWN with the flag NOLOGFLUSH. Afterwards nothing
 * is written, not even by the unmount. The tests of Linux file systems simulate power failures in
 * the same way.
 */
const SHUT_DOWN =
  'open(my $d, "<", $ARGV[0]) or die $!; my $f = pack("L", 2); ioctl($d, 0x8004587d, $f) or die $!';

/**
 * Creates a data disk and mounts it at `path`, which is created too.
 * @throws if a system tool fails, as it does without root or loop devices
 */
export async function openDataDisk(path: string): Promise<DataDisk> {
  mkdirSync(path, { recursive: true });
  const image = `${path}.img`;
  closeSync(openSync(image, "w"));
  let device: string;
  let held: number;
  try {
    truncateSync(image, IMAGE_BYTES);
    await runSystemTool("mkfs.ext4", ["-q", "-m", "0", "-J", "size=16", image]);
    device = (await runSystemTool("losetup", ["--find", "--show", image])).trim();
    held = openSync(device, "r");
    // The device is detached when it is no longer used, neither by a mount nor by this process.
    await runSystemTool("losetup", ["--detach", device]);
  } finally {
    rmSync(image);
  }

  const unmounting = runAtEnd('umount -l "$1"', path);
  try {
    await runSystemTool("mount", [device, path]);
    rmdirSync(join(path, "lost+found"));
  } catch (error) {
    unmounting.runNow();
    closeSync(held);
    throw error;
  }

  return {
    sync: async () => void (await runSystemTool("sync", ["-f", path])),
    async cutPower(release) {
      const before = describeFiles(path);
      await runSystemTool("perl", ["-e", SHUT_DOWN, path]);
      await release?.();

      await runSystemTool("umount", [path]);
      // Removing a mount point unmounts it in the namespaces of the other nodes too.
      rmdirSync(path);
      mkdirSync(path);
      await runSystemTool("mount", [device, path]);

      const after = new Set(describeFiles(path));
      const changed = before.filter((line) => !after.has(line));
      return `power failure: ${changed.length} of ${formatCount(before.length, "file")} lost changes that were not synced`;
    },
    async close() {
      await runSystemTool("umount", ["-l", path]);
      unmounting.cancel();
      closeSync(held);
    },
  };
}

/** Name, size and time of the last change of each file. */
const describeFiles = (folder: string): readonly string[] =>
  listOwnFiles(folder).map((file) => {
    const { size, mtimeMs } = statSync(file);
    return `${file} ${size} ${mtimeMs}`;
  });
