/**
 * Damages files of a node that is down, as a crash or a bad disk would. Works for every program that stores its data in
 * files; which bytes were synced must come from the program's owner.
 */

import {
  closeSync,
  copyFileSync,
  existsSync,
  fstatSync,
  ftruncateSync,
  mkdirSync,
  openSync,
  readdirSync,
  readSync,
  rmSync,
  statSync,
  writeSync,
} from "node:fs";
import { join, resolve } from "node:path";
import type { Damage } from "../faults/damage.js";
import type { DamageResult } from "../system.js";
import { type UndoJournal, NO_UNDO_JOURNAL } from "./undo-journal.js";

export interface DamageOptions {
  /** Candidate files. One that is not empty is chosen. */
  readonly files: () => readonly string[];
  /** Folder for copies of the original files. Must be outside the node's data and have enough space. */
  readonly copies: string;
  /** How many bytes of the file are synced; null: unknown, so that lose-unsynced is impossible. */
  readonly syncedBytes?: (file: string) => number | null;
  /** Random numbers in [0, 1) that choose the file and the bits. */
  readonly draw: () => number;
  readonly journal?: UndoJournal;
}

/** Damage that needs no knowledge of what was synced. */
export const FILE_DAMAGES = ["torn", "flip", "truncate"] as const satisfies readonly Damage["kind"][];

let copied = 0;

/**
 * The node must be down. Zeros at the end of a file count as unused: databases preallocate their logs, and damage there
 * would change nothing.
 */
export function damageFiles(damage: Damage, options: DamageOptions): DamageResult {
  const { files, draw, copies, journal = NO_UNDO_JOURNAL } = options;
  const candidates = files().filter((path) => existsSync(path) && statSync(path).size > 0);
  const file = candidates[Math.floor(draw() * candidates.length)];
  if (file === undefined) return { description: null, restore: () => Promise.resolve() };
  mkdirSync(copies, { recursive: true });
  const copy = join(copies, `${process.pid}-${++copied}`);
  copyFileSync(file, copy);
  const n = journal.begin({ undo: "file", path: resolve(file), copy: resolve(copy) });
  const fd = openSync(file, "r+");
  let done: string | null;
  try {
    done = DAMAGES[damage.kind](fd, damage, options.syncedBytes?.(file) ?? null, draw);
  } finally {
    closeSync(fd);
  }
  // The damage is meant to stay, so nothing is left to undo after a crash.
  journal.end(n);
  return {
    description: done === null ? null : `${file}: ${done}`,
    restore: async () => copyFileSync(copy, file),
  };
}

type ApplyDamage = (fd: number, damage: Damage, syncedBytes: number | null, draw: () => number) => string | null;

const DAMAGES: Readonly<Record<Damage["kind"], ApplyDamage>> = {
  "lose-unsynced": (fd, _, syncedBytes) => {
    const { size } = fstatSync(fd);
    if (syncedBytes === null || syncedBytes >= size) return null;
    ftruncateSync(fd, syncedBytes);
    return `lost the last ${size - syncedBytes} of ${size} bytes, which were not synced`;
  },
  torn: (fd, _, syncedBytes, draw) => {
    const size = findUsedSize(fd);
    // Tears the unsynced bytes. If everything was synced, appends part of a write that was never acknowledged.
    if (syncedBytes !== null && syncedBytes < size) {
      const kept = syncedBytes + Math.floor(draw() * (size - syncedBytes));
      ftruncateSync(fd, kept);
      return `tore the last write: lost ${size - kept} of its ${size - syncedBytes} bytes`;
    }
    const last = lastLine(fd, size);
    if (last.length < 2) return null;
    const part = last.subarray(0, 1 + Math.floor(draw() * (last.length - 1)));
    writeSync(fd, part, 0, part.length, size);
    return `appended ${part.length} bytes of an incomplete write`;
  },
  flip: (fd, damage, _, draw) => {
    const size = findUsedSize(fd);
    if (size === 0) return null;
    const bits = damage.kind === "flip" ? (damage.bits ?? 1) : 1;
    const byte = Buffer.alloc(1);
    const places: number[] = [];
    for (let i = 0; i < bits; i++) {
      const at = Math.floor(draw() * size);
      readSync(fd, byte, 0, 1, at);
      byte[0] = (byte[0] ?? 0) ^ (1 << Math.floor(draw() * 8));
      writeSync(fd, byte, 0, 1, at);
      places.push(at);
    }
    return `flipped ${bits} ${bits === 1 ? "bit" : "bits"} at byte ${places.slice(0, 6).join(", ")}`;
  },
  truncate: (fd, damage) => {
    const size = findUsedSize(fd);
    const bytes = Math.min(size, damage.kind === "truncate" ? damage.bytes : 0);
    if (bytes === 0) return null;
    ftruncateSync(fd, size - bytes);
    return `truncated the last ${bytes} of ${size} used bytes`;
  },
};

/** The size without the zeros at the end. */
function findUsedSize(fd: number): number {
  const chunk = Buffer.alloc(2 ** 16);
  const zeros = Buffer.alloc(chunk.length);
  for (let end = fstatSync(fd).size; end > 0; ) {
    const from = Math.max(0, end - chunk.length);
    const part = chunk.subarray(0, readSync(fd, chunk, 0, end - from, from));
    if (!part.equals(zeros.subarray(0, part.length))) return from + part.findLastIndex((byte) => byte !== 0) + 1;
    end = from;
  }
  return 0;
}

/** The last line of the file, at most 64 KiB; a sample of what a write looks like. */
function lastLine(fd: number, size: number): Buffer {
  const from = Math.max(0, size - 2 ** 16);
  const tail = Buffer.alloc(size - from);
  readSync(fd, tail, 0, tail.length, from);
  return tail.subarray(tail.lastIndexOf(0x0a, tail.length - 2) + 1);
}

/** Deletes everything in the folder but not the folder itself. Returns the number of bytes in deleted files. */
export function wipeFolder(folder: string): number {
  if (!existsSync(folder)) return 0;
  let bytes = 0;
  for (const entry of readdirSync(folder, { withFileTypes: true, recursive: true }))
    if (entry.isFile()) bytes += statSync(join(entry.parentPath, entry.name)).size;
  for (const name of readdirSync(folder)) rmSync(join(folder, name), { recursive: true, force: true });
  return bytes;
}
