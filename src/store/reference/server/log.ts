/**
 * The durable log: an append-only file with one record per line, readable with `less`. Compaction
 * replaces the file.
 *
 * 00000021 9a3c41d0 {"key":"k","version":1,"value":7} length   crc32    entry: JSON, UTF-8, no line
 * break
 *
 * Length (bytes of the entry) and checksum (of the same bytes) have eight hexadecimal digits each.
 * The first record names the format of the entries. A crash can tear the last write; nothing in
 * such a tail was acknowledged, so it is cut off. A broken record with a valid record after it is
 * damage, and the log refuses to open.
 *
 * Compaction writes a new file next to the old one, syncs it, and renames it over the old one. If
 * the node is killed at any point, one of the two files is complete; an unfinished new file is
 * removed at the next start. The first record of a compacted log contains the number of its
 * entries. These entries were durable before the rename, so none of them may be torn.
 */

import fs from "node:fs";
import path from "node:path";
import { crc32 } from "node:zlib";
import { isCount, isObject, type JsonObject } from "../../../../checker/base/json.js";
import { type Disk, SYSTEM_DISK } from "./disk.js";
import type { Json } from "./protocol/wire.js";

/** The length and the checksum of a record: eight digits and a space each. */
const HEADER_BYTES = 18;
const NEWLINE = 0x0a;
const FILE_KIND = "kvtest replica log";

export interface LogOptions {
  /** The format of the entries. A log with another format does not open. */
  readonly format: string;
  /**
   * If false, an entry counts as durable once the operating system has it. It then survives
   * SIGKILL, but not a power failure.
   */
  readonly fsync: boolean;
  /** Default: the operating system's file functions. */
  readonly disk?: Disk;
}

/** Thrown if the content of the log is invalid. The file is left unchanged. */
export class DamagedLogError extends Error {
  override name = "LogDamaged";
}

export class Log {
  /** The entries found when the log was opened, oldest first. */
  readonly entries: readonly Json[];
  /** Bytes of the torn tail that was cut off when the log was opened. */
  readonly cutBytes: number;
  readonly #disk: Disk;
  readonly #file: string;
  readonly #format: string;
  readonly #fsync: boolean;
  #fd: number;
  /** The encoded records for the next `write`. */
  #pending: string[] = [];
  /** Whether `#pending` is the content of a compacted log. */
  #compacts = false;
  /** The compacted log, written but not renamed yet. */
  #nextFd: number | null = null;

  /** Opens the log, or creates it. Throws `DamagedLogError` and file system errors. */
  constructor(file: string, options: LogOptions) {
    this.#disk = options.disk ?? SYSTEM_DISK;
    this.#file = file;
    this.#format = options.format;

    fs.rmSync(nextOf(file), { force: true });
    const bytes = fs.existsSync(file) ? this.#disk.read(file) : Buffer.alloc(0);
    const { entries, wholeBytes } = recover(bytes, file);
    const [head, ...rest] = entries;
    if (head !== undefined) checkHead(head, rest.length, file, options.format);
    this.entries = rest;
    this.cutBytes = bytes.length - wholeBytes;
    this.#fsync = options.fsync;

    this.#fd = fs.openSync(file, "a");
    if (this.cutBytes > 0) fs.ftruncateSync(this.#fd, wholeBytes);
    if (head === undefined) {
      this.append(headOf(options.format));
      this.write();
    }

    if (options.fsync) {
      fs.fsyncSync(this.#fd);
      syncFolder(path.dirname(file));
    }
  }

  /** Adds an entry to the next `write`. */
  append(entry: Json): void {
    this.#pending.push(encodeRecord(entry));
  }

  /** Replaces the whole log by these entries with the next `write`. */
  compact(entries: readonly Json[]): void {
    this.#compacts = true;
    this.#pending = [{ ...headOf(this.#format), compacted: entries.length }, ...entries].map(
      encodeRecord,
    );
  }

  /** Passes all appended entries to the operating system. Throws file system errors. */
  write(): void {
    const bytes = Buffer.from(this.#pending.join(""));
    this.#pending = [];
    if (this.#compacts) this.#nextFd = fs.openSync(nextOf(this.#file), "w");
    this.#compacts = false;
    const fd = this.#nextFd ?? this.#fd;
    for (let at = 0; at < bytes.length; ) at += this.#disk.write(fd, bytes, at);
  }

  /**
   * Calls back when everything written so far is durable. Must be called once after each `write`.
   */
  sync(done: (error: Error | null) => void): void {
    const nextFd = this.#nextFd;
    const replaceLog = (): Error | null => (nextFd === null ? null : this.#replaceLog(nextFd));
    if (this.#fsync) this.#disk.sync(nextFd ?? this.#fd, replaceLog, done);
    else done(replaceLog());
  }

  /** Renames the compacted log over the old one. */
  #replaceLog(nextFd: number): Error | null {
    try {
      fs.renameSync(nextOf(this.#file), this.#file);
      fs.closeSync(this.#fd);
      this.#fd = nextFd;
      this.#nextFd = null;
      if (this.#fsync) syncFolder(path.dirname(this.#file));
      return null;
    } catch (error) {
      return error as Error; // fs only throws instances of Error
    }
  }

  close(): void {
    fs.closeSync(this.#fd);
  }
}

/** The first record of a log. */
function headOf(format: string): JsonObject {
  return { log: FILE_KIND, format };
}

/** The file to which a compacted log is written before the rename. */
function nextOf(file: string): string {
  return `${file}.next`;
}

export function encodeRecord(entry: Json): string {
  const json = JSON.stringify(entry);
  return `${hex(Buffer.byteLength(json))} ${hex(crc32(json))} ${json}\n`;
}

function hex(number: number): string {
  return number.toString(16).padStart(8, "0");
}

/**
 * Reads valid records from the start of the file and returns their total length. Linear in the
 * file's length.
 */
function recover(
  bytes: Buffer,
  file: string,
): { readonly entries: readonly Json[]; readonly wholeBytes: number } {
  const entries: Json[] = [];
  let at = 0;
  while (at < bytes.length) {
    const end = recordEnd(bytes, at);
    if (end === null) break;
    entries.push(entryOf(bytes, at, end));
    at = end;
  }

  const next = at < bytes.length ? findNextValidRecord(bytes, at) : null;
  if (next !== null) {
    throw new DamagedLogError(
      `${file}: record ${entries.length + 1} at byte ${at} is damaged, but a valid record follows at byte ${next}. ` +
        "A crash cannot cause this, so acknowledged writes are lost. Restore the file, or delete the data folder to start empty.",
    );
  }
  return { entries, wholeBytes: at };
}

/** The end of the valid record that starts at `at`; null if there is none. */
function recordEnd(bytes: Buffer, at: number): number | null {
  const length = claimedLength(bytes, at);
  if (length === null) return null;
  const end = at + HEADER_BYTES + length;
  // An entry contains no line break. Rejecting a record at its first line break also keeps the
  // search after damage linear, because no checksum is computed across several lines.
  if (bytes.indexOf(NEWLINE, at) !== end) return null;
  const checksum = bytes.toString("latin1", at + 9, at + 17);
  return hex(crc32(bytes.subarray(at + HEADER_BYTES, end))) === checksum ? end + 1 : null;
}

/** The length of the entry according to the header at `at`, or null if there is no valid header. */
function claimedLength(bytes: Buffer, at: number): number | null {
  const header = bytes.toString("latin1", at, at + HEADER_BYTES);
  return /^[0-9a-f]{8} [0-9a-f]{8} $/.test(header) ? Number.parseInt(header, 16) : null;
}

function entryOf(bytes: Buffer, at: number, end: number): Json {
  // The checksum proves that this is what JSON.stringify wrote.
  return JSON.parse(bytes.toString("utf8", at + HEADER_BYTES, end - 1)) as Json;
}

/** The start of the first valid record after the damage; null if there is none. */
function findNextValidRecord(bytes: Buffer, damaged: number): number | null {
  // The damage may have hit the line break, so first look where the header says the record ends.
  const length = claimedLength(bytes, damaged);
  if (length !== null) {
    const next = damaged + HEADER_BYTES + length + 1;
    if (next < bytes.length && recordEnd(bytes, next) !== null) return next;
  }

  for (let at = bytes.indexOf(NEWLINE, damaged) + 1; at > 0; at = bytes.indexOf(NEWLINE, at) + 1) {
    if (recordEnd(bytes, at) !== null) return at;
  }
  return null;
}

function checkHead(head: Json, entryCount: number, file: string, format: string): void {
  if (!isObject(head) || head["log"] !== FILE_KIND) {
    throw new DamagedLogError(`${file}: not a ${FILE_KIND}`);
  }
  if (head["format"] !== format) {
    throw new DamagedLogError(
      `${file}: the format of this log is ${JSON.stringify(head["format"])}, expected ${JSON.stringify(format)}`,
    );
  }
  const { compacted } = head;
  if (isCount(compacted) && entryCount < compacted) {
    throw new DamagedLogError(
      `${file}: found ${entryCount} valid records, expected at least the ${compacted} of the latest compaction. ` +
        "A crash cannot cause this, so acknowledged writes are lost. Restore the file, or delete the data folder to start empty.",
    );
  }
}

/** Makes the creation or rename of a file durable. */
function syncFolder(folder: string): void {
  const fd = fs.openSync(folder, "r");
  try {
    fs.fsyncSync(fd);
  } finally {
    fs.closeSync(fd);
  }
}
