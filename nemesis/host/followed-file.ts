/**
 * One file whose changes kvtest follows. Each change is repeated in a copy, and what it has replaced
 * is kept until the file is synced. So the changes since the last sync can be undone.
 */

import * as fs from "node:fs";
import { dirname } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import { type Descriptor, OpenDescriptors } from "./open-descriptors.js";
import type { TracedCall } from "./traced-calls.js";
import {
  type Change,
  type Edit,
  omitSaved,
  restore,
  undoAll,
  undoSome,
} from "./unsynced-changes.js";

/** What a file keeps beside its data. */
export interface Attributes {
  readonly mode: number;
  readonly mtimeMs: number;
}

/** When a change was made. */
type Moment = Pick<TracedCall, "endedAt" | "timeMs">;

interface TracedChange extends Change {
  /** The line of the trace on which the change ended. */
  readonly endedAt: number;
  /** The time of the file before it. */
  readonly mtimeMs: number;
}

/** A part of a write whose sync has failed. No later sync saves it, unless it is written again. */
interface FailedWrite {
  readonly write: TracedChange;
  readonly from: number;
  readonly to: number;
  /** The line on which that sync ended. */
  readonly failedAt: number;
}

export class FollowedFile {
  readonly descriptors = new OpenDescriptors();
  /** Why it is not known what was synced, in a word or two, or null if that is known. */
  doubt: string | null = null;
  /** Whether it is mapped into memory, so that `msync` may sync it. */
  isMapped = false;
  hasChanged = false;
  size: number;
  /** Its attributes, as the calls have left them. A removed file can no longer be asked. */
  mode: number;
  mtimeMs: number;
  readonly #copy: string;
  #unsynced: TracedChange[] = [];
  #failed: readonly FailedWrite[] = [];
  /** The line on which the latest sync began that has failed. */
  #failedAt = 0;

  /** `size` is what `copy` has of the file, which counts as synced. */
  constructor(copy: string, { size, mode, mtimeMs }: Attributes & { readonly size: number }) {
    this.mode = mode;
    this.mtimeMs = mtimeMs;
    this.#copy = copy;
    this.size = size;
    this.#useCopy((fd) => {
      // The program went on while its files were copied. The trace repeats what it has added.
      if (fs.fstatSync(fd).size < this.size) this.doubt = UNSEEN;
      else fs.ftruncateSync(fd, this.size);
    });
  }

  get hasUnsynced(): boolean {
    return this.#unsynced.length > 0;
  }

  get hasFailedWrites(): boolean {
    return this.#failed.length > 0;
  }

  write(position: number, data: Buffer, { endedAt, timeMs }: Moment): void {
    if (data.length === 0) return;
    this.#useCopy((fd) => {
      this.#remember(fd, { position, length: data.length, endedAt }, position + data.length);
      writeAt(fd, position, data);
      this.size = Math.max(this.size, position + data.length);
    });
    this.mtimeMs = timeMs;
  }

  resize(size: number, { endedAt, timeMs }: Moment): void {
    if (size === this.size) return;
    this.#useCopy((fd) => {
      this.#remember(fd, { position: size, length: 0, endedAt }, Infinity);
      fs.ftruncateSync(fd, size);
      this.size = size;
    });
    this.mtimeMs = timeMs;
  }

  /** A sync promises nothing for changes that ended after it began. */
  sync(beganAt: number): void {
    this.#unsynced = this.#unsynced.filter(({ endedAt }) => endedAt > beganAt);
  }

  /** Saves only this write, as O_DSYNC does. */
  syncWrite(write: Pick<Change, "position" | "length">): void {
    if (write.length > 0) this.#unsynced = omitSaved(this.#unsynced, write, this.size);
  }

  /**
   * Takes note that a sync through one of these descriptors has succeeded. Linux reports a failure to every
   * descriptor that was open at the time (fsync(2)), but strace fails only one call. So a failure that this
   * sync would have reported must lose nothing.
   */
  confirmSync(descriptors: readonly Descriptor[], endedAt: number): void {
    const checkedAt = Math.min(...descriptors.map((one) => one.checkedAt));
    this.#failed = this.#failed.filter(({ failedAt }) => failedAt <= checkedAt);
    noteChecked(descriptors, endedAt);
  }

  /**
   * Linux takes the pages of a failed sync for clean, so they last only as long as its cache has them
   * (Rebello et al., "Can Applications Recover from fsync Failures?", ATC 2020, section 3).
   */
  failSync(
    descriptors: readonly Descriptor[],
    call: Pick<TracedCall, "beganAt" | "endedAt">,
  ): void {
    const { beganAt, endedAt: failedAt } = call;
    noteChecked(descriptors, failedAt);
    for (const change of this.#unsynced.filter(({ endedAt }) => endedAt > this.#failedAt)) {
      const { position, length, endedAt } = change;
      if (endedAt > beganAt) {
        this.#rewrite(position, length === 0 ? Infinity : position + length);
      } else if (length === 0) {
        this.#rewrite(position, Infinity);
      } else {
        this.#failed = [
          ...this.#failed,
          { write: change, from: position, to: position + length, failedAt },
        ];
      }
    }
    this.#failedAt = Math.max(this.#failedAt, beganAt);
  }

  /** If the real file differs from the copy, a change was missed. It then gets a doubt. */
  async verify(path: string): Promise<void> {
    if (this.doubt === null && !(await areEqual(path, this.#copy))) this.doubt = UNSEEN;
  }

  /** Drops from a verified file what failed syncs were to save. What is left counts as synced. */
  dropFailed(path: string): void {
    const edits = this.#listFailedEdits();
    editFile(path, edits);
    this.#useCopy((fd) => applyEdits(fd, edits));
    this.size = fs.statSync(path).size;
    this.#unsynced = [];
    this.#failed = [];
  }

  /**
   * Undoes the changes since the last sync in a verified file: all, or with `draw` some of them. The file
   * cannot be followed any further.
   */
  dropUnsynced(path: string, draw?: () => number): void {
    const isTorn = draw !== undefined && !this.hasFailedWrites;
    if (isTorn) editFile(path, undoSome(this.#unsynced, draw));
    else editFile(path, this.#listLosses(), this.#unsynced[0]?.mtimeMs);
  }

  /** Brings back a file that has lost its name, with what it had synced. */
  restoreAt(path: string): void {
    fs.copyFileSync(this.#copy, path, fs.constants.COPYFILE_EXCL);
    fs.chmodSync(path, this.mode);
    setTime(path, this.mtimeMs);
    this.dropUnsynced(path);
  }

  remove(): void {
    fs.rmSync(this.#copy, { force: true });
  }

  #listLosses(): readonly Edit[] {
    const unsynced = new Set(this.#unsynced);
    const ofFailed = this.#failed
      .filter(({ write }) => !unsynced.has(write))
      .map(({ write, from, to }) => restore(write, from, to));
    return [...undoAll(this.#unsynced), ...ofFailed.toReversed()];
  }

  /** A file has a hole only if a later sync has saved its size. Otherwise it has not grown. */
  #listFailedEdits(): readonly Edit[] {
    const unsynced = new Set(this.#unsynced);
    const growth = this.#failed.find(
      ({ write, from }) => from === write.size && unsynced.has(write),
    );
    const holes = this.#failed.map(({ write, from, to }) => restore(write, from, to));
    return [...holes.toReversed(), { size: growth?.from ?? this.size }];
  }

  /** Keeps the bytes up to `to` that a change is about to replace. */
  #remember(
    fd: number,
    change: Omit<TracedChange, "size" | "bytes" | "mtimeMs">,
    to: number,
  ): void {
    const { position } = change;
    const bytes = readAt(fd, position, Math.max(0, Math.min(to, this.size) - position));
    this.#unsynced.push({ ...change, size: this.size, bytes, mtimeMs: this.mtimeMs });
    this.#rewrite(position, to);
    this.hasChanged = true;
  }

  /** These bytes are replaced, so the next sync saves them whatever has failed before. */
  #rewrite(from: number, to: number): void {
    if (this.#failed.length === 0) return;
    this.#failed = this.#failed
      .flatMap((part) => [
        { ...part, to: Math.min(part.to, from) },
        { ...part, from: Math.max(part.from, to) },
      ])
      .filter((part) => part.from < part.to);
  }

  #useCopy(use: (fd: number) => void): void {
    if (this.doubt !== null) return;
    try {
      useFile(this.#copy, fs.constants.O_RDWR | fs.constants.O_CREAT, use);
    } catch {
      this.doubt = "no copy";
    }
  }
}

/** If it is not known which descriptor has made the sync, each of them may still report a failure. */
function noteChecked(descriptors: readonly Descriptor[], at: number): void {
  if (descriptors.length === 1) descriptors[0]!.checkedAt = at;
}

/** The doubt about a file that the calls of its program do not explain. */
export const UNSEEN = "unseen changes";

/** @throws if the folder of the path has a link, which a node may have made to a folder of the user */
export function refuseLinks(path: string): void {
  if (fs.realpathSync.native(dirname(path)) !== dirname(path)) {
    throw new Error(`${path} is behind a link`);
  }
}

/** @throws if the path has a link, which a node may have made to a file of the user */
export function useFile<T>(path: string, flags: number, use: (fd: number) => T): T {
  refuseLinks(path);
  const fd = fs.openSync(path, flags | fs.constants.O_NOFOLLOW | fs.constants.O_NONBLOCK);
  try {
    return use(fd);
  } finally {
    fs.closeSync(fd);
  }
}

/** Without `mtimeMs`, the file keeps its time. */
function editFile(path: string, edits: readonly Edit[], mtimeMs?: number): void {
  // A program may take away its own permission to write.
  const before = fs.statSync(path);
  fs.chmodSync(path, before.mode | 0o600);
  useFile(path, fs.constants.O_RDWR, (fd) => applyEdits(fd, edits));
  fs.chmodSync(path, before.mode);
  setTime(path, mtimeMs ?? before.mtimeMs);
}

export function setTime(path: string, mtimeMs: number): void {
  fs.lutimesSync(path, fs.lstatSync(path).atimeMs / 1000, mtimeMs / 1000);
}

function applyEdits(fd: number, edits: readonly Edit[]): void {
  for (const edit of edits) {
    if ("size" in edit) fs.ftruncateSync(fd, edit.size);
    else writeAt(fd, edit.position, edit.bytes);
  }
}

/** The result is shorter if the file ends before. */
export function readAt(fd: number, position: number, length: number): Buffer {
  const bytes = Buffer.allocUnsafe(length);
  return bytes.subarray(0, fs.readSync(fd, bytes, 0, length, position));
}

function writeAt(fd: number, position: number, bytes: Buffer): void {
  for (let done = 0; done < bytes.length; ) {
    done += fs.writeSync(fd, bytes, done, bytes.length - done, position + done);
  }
}

const COMPARED_BYTES = 2 ** 20;

async function areEqual(one: string, other: string): Promise<boolean> {
  for (let position = 0; ; position += COMPARED_BYTES) {
    const read = (path: string): Buffer =>
      useFile(path, fs.constants.O_RDONLY, (fd) => readAt(fd, position, COMPARED_BYTES));
    const part = read(one);
    if (!part.equals(read(other))) return false;
    if (part.length < COMPARED_BYTES) return true;

    // The clients of other nodes go on meanwhile.
    await nextTurn();
  }
}
