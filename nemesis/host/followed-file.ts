/**
 * One file whose changes kvtest follows. Each change is repeated in a copy, and what it has replaced
 * is kept until the file is synced. So the changes since the last sync can be undone.
 */

import * as fs from "node:fs";
import { dirname } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";

/** How a program has opened a file. Duplicates of a descriptor share one of these. */
export interface Descriptor {
  position: number;
  readonly appends: boolean;
  /** Whether each write is synced before it returns. */
  readonly syncs: boolean;
}

/** What a change has replaced: the size of the file, and the bytes at a position. */
interface Replaced {
  /** The line of the trace on which the change ended. */
  readonly endedAt: number;
  readonly size: number;
  readonly position: number;
  readonly bytes: Buffer;
}

export class FollowedFile {
  readonly descriptors = new Map<number, Descriptor>();
  /** Why it is not known what was synced, in a word or two, or null if that is known. */
  doubt: string | null = null;
  /** Whether it is mapped into memory, so that `msync` may sync it. */
  isMapped = false;
  hasChanged = false;
  size = 0;
  readonly #copy: string;
  #unsynced: Replaced[] = [];
  #wasEverSynced: boolean;

  /** @param size what `copy` has of an existing file, which counts as synced; null for a new file */
  constructor(copy: string, size: number | null) {
    this.#copy = copy;
    this.size = size ?? 0;
    this.#wasEverSynced = size !== null;
    this.#useCopy((fd) => {
      // The program went on while its files were copied. The trace repeats what it has added.
      if (fs.fstatSync(fd).size < this.size) this.doubt = UNSEEN;
      else fs.ftruncateSync(fd, this.size);
    });
  }

  write(position: number, data: Buffer, endedAt: number): void {
    if (data.length === 0) return;
    this.#useCopy((fd) => {
      this.#remember(fd, { from: position, to: position + data.length, endedAt });
      writeAt(fd, position, data);
      this.size = Math.max(this.size, position + data.length);
    });
  }

  resize(size: number, endedAt: number): void {
    if (size === this.size) return;
    this.#useCopy((fd) => {
      this.#remember(fd, { from: size, to: this.size, endedAt });
      fs.ftruncateSync(fd, size);
      this.size = size;
    });
  }

  /** A sync promises nothing for changes that ended after it began. */
  sync(beganAt: number): void {
    this.#unsynced = this.#unsynced.filter(({ endedAt }) => endedAt > beganAt);
    this.#wasEverSynced = true;
  }

  /**
   * Takes the name of another file. If this one has data and was never synced, a power failure brings back what the
   * other one had synced, as if the rename had not happened.
   */
  replace(other: FollowedFile): void {
    if (!this.#wasEverSynced && this.size > 0) {
      other.#useCopy((fd) => {
        other.#undo(fd);
        const bytes = readAt(fd, 0, fs.fstatSync(fd).size);
        this.#unsynced.unshift({ endedAt: 0, size: bytes.length, position: 0, bytes });
      });
      this.doubt ??= other.doubt;
    }
    other.remove();
  }

  remove(): void {
    this.#useCopy(() => fs.rmSync(this.#copy));
  }

  /**
   * Undoes the changes since the last sync in the real file, and resolves with whether there were any.
   * If the file differs from the copy, a change was missed. It then stays as it is, with a doubt.
   */
  async dropUnsynced(path: string): Promise<boolean> {
    if (this.doubt === null && !(await areEqual(path, this.#copy))) this.doubt = UNSEEN;
    if (this.doubt !== null || this.#unsynced.length === 0) return false;

    // A program may take away its own permission to write.
    const { mode } = fs.statSync(path);
    fs.chmodSync(path, mode | 0o600);
    useFile(path, fs.constants.O_RDWR, (fd) => this.#undo(fd));
    fs.chmodSync(path, mode);
    return true;
  }

  #remember(fd: number, { from, to, endedAt }: Record<"from" | "to" | "endedAt", number>): void {
    const bytes = readAt(fd, from, Math.max(0, Math.min(to, this.size) - from));
    this.#unsynced.push({ endedAt, size: this.size, position: from, bytes });
    this.hasChanged = true;
  }

  #undo(fd: number): void {
    for (const { size, position, bytes } of this.#unsynced.toReversed()) {
      fs.ftruncateSync(fd, size);
      writeAt(fd, position, bytes);
    }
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

/** The doubt about a file that the calls of its program do not explain. */
export const UNSEEN = "unseen changes";

/** @throws if the path has a link, which a node may have made to a file of the user */
export function useFile<T>(path: string, flags: number, use: (fd: number) => T): T {
  if (fs.realpathSync.native(dirname(path)) !== dirname(path)) {
    throw new Error(`${path} is behind a link`);
  }
  const fd = fs.openSync(path, flags | fs.constants.O_NOFOLLOW | fs.constants.O_NONBLOCK);
  try {
    return use(fd);
  } finally {
    fs.closeSync(fd);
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
