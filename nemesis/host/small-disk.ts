/**
 * A small tmpfs as the data disk of an external program. It fills up for real, for every program and every call. Needs
 * the right to mount.
 */

import { existsSync, mkdirSync, realpathSync, rmSync, writeSync } from "node:fs";
import { join, resolve } from "node:path";
import type { Target } from "../system.js";
import { changeOwnFile } from "./files.js";
import { type UndoJournal, NO_UNDO_JOURNAL } from "./undo-journal.js";
import { runSystemTool } from "./run-program.js";

export interface SmallDisk extends Required<Pick<Target, "setDisk" | "diskHits" | "diskFailures">> {
  /** Unmounts the file system, which deletes its contents. Idempotent. */
  close(): Promise<void>;
}

/** A tmpfs can only be full. */
export const SMALL_DISK_FAILURES = ["full"] as const;

const FILLER = ".kvtest-filler";
const CHUNK_BYTES = 65_536;

/** Mounts it at `path`, which is created. @throws if mounting is not permitted */
export async function openSmallDisk(
  path: string,
  bytes: number,
  journal: UndoJournal = NO_UNDO_JOURNAL,
): Promise<SmallDisk> {
  mkdirSync(path, { recursive: true });
  const entry = journal.begin({ undo: "unmount", path: resolve(path) });
  try {
    await runSystemTool("mount", ["-t", "tmpfs", "-o", `size=${bytes},mode=0777`, "kvtest", path]);
  } catch (error) {
    journal.end(entry);
    throw error;
  }
  let isOpen = true;
  let hits = 0;
  let isFull: (() => boolean) | null = null;
  const filler = join(realpathSync(path), FILLER);
  return {
    diskFailures: SMALL_DISK_FAILURES,
    async setDisk(failure) {
      if (failure !== null && failure.kind !== "full")
        throw new Error(`unsupported disk failure: ${failure.kind} (expected full)`);
      if (failure === null) rmSync(filler, { force: true });
      else changeOwnFile(filler, fill);
      isFull = failure === null ? null : () => !hasRoom(`${filler}-probe`);
    },
    // The program's own calls are not counted. A test write by the harness fails exactly when the program's writes
    // fail.
    diskHits: async () => {
      if (isFull?.() === true) hits += 1;
      return hits;
    },
    async close() {
      if (!isOpen) return;
      isOpen = false;
      if (existsSync(path)) await runSystemTool("umount", ["-l", path]);
      journal.end(entry);
    },
  };
}

/** Writes until not a single byte fits. */
function fill(fd: number): void {
  for (let size = CHUNK_BYTES; size >= 1; size = Math.floor(size / 2)) {
    const chunk = Buffer.alloc(size);
    while (tryWrite(fd, chunk)) {
      // Repeats until the write fails.
    }
  }
}

function tryWrite(fd: number, chunk: Buffer): boolean {
  try {
    return writeSync(fd, chunk) === chunk.length;
  } catch (error) {
    if (error instanceof Error && "code" in error && error.code === "ENOSPC") return false;
    throw error;
  }
}

function hasRoom(file: string): boolean {
  try {
    return changeOwnFile(file, (fd) => tryWrite(fd, Buffer.alloc(1)));
  } finally {
    rmSync(file, { force: true });
  }
}
