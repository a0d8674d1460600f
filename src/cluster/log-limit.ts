/** Limits the size of a log that a program appends to. */

import {
  closeSync,
  constants,
  fstatSync,
  ftruncateSync,
  openSync,
  readSync,
  writeSync,
} from "node:fs";

const LOG_BYTES_MAX = 32 * 2 ** 20;
const INTERVAL_MS = 50;

/** The line in the place of the middle of a log. */
export const OMISSION = "kvtest: the log was too long, so lines are left out here\n";

/**
 * Watches a log until the returned function is called. A log that exceeds the limit is cut down to
 * its first and its last lines, each a quarter of the limit.
 */
export function limitLog(file: string, bytesMax = LOG_BYTES_MAX): () => void {
  const fd = openSync(file, constants.O_RDWR | constants.O_CREAT);
  const read = (from: number, length: number): Buffer => {
    const buffer = Buffer.allocUnsafe(length);
    return buffer.subarray(0, readSync(fd, buffer, 0, length, from));
  };

  const shorten = (): void => {
    const { size } = fstatSync(fd);
    if (size <= bytesMax) return;

    const kept = Math.floor(bytesMax / 4);
    const start = read(0, kept);
    // The start ends where an earlier omission is, or else after its last whole line.
    const cut = start.includes(OMISSION)
      ? start.indexOf(OMISSION)
      : start.lastIndexOf("\n") + 1 || kept;
    const end = read(size - kept, kept);

    let length = cut + writeSync(fd, OMISSION, cut);
    const append = (bytes: Buffer): void => {
      length += writeSync(fd, bytes, 0, bytes.length, length);
    };
    append(end.subarray(end.indexOf("\n") + 1));
    // The program may have written more in the meantime.
    append(read(size, kept));
    ftruncateSync(fd, length);
  };

  const check = (): void => {
    try {
      shorten();
    } catch {
      // The error is ignored, because the program notices a broken disk itself.
    }
  };
  const timer = setInterval(check, INTERVAL_MS).unref();
  return () => {
    clearInterval(timer);
    check();
    closeSync(fd);
  };
}
