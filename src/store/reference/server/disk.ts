/**
 * The log's file functions: those of the operating system, or a wrapper that injects disk faults.
 */

import fs from "node:fs";
import { type EmulatedDiskFault, emulatedDiskFault } from "./hardware.js";

export interface Disk {
  read(file: string): Buffer;
  /** Appends `bytes` from the offset `at` on, and returns the number of bytes written. */
  write(fd: number, bytes: Buffer, at: number): number;
  /** `beforeDone` runs once everything is durable, before `done` is called. */
  sync(fd: number, beforeDone: () => Error | null, done: (error: Error | null) => void): void;
}

export const SYSTEM_DISK: Disk = {
  read: (file) => fs.readFileSync(file),
  write: (fd, bytes, at) => fs.writeSync(fd, bytes, at),
  sync: (fd, beforeDone, done) => fs.fdatasync(fd, (error) => done(error ?? beforeDone())),
};

/**
 * Injects the disk faults of the hardware file. Writes two files next to it for the test harness:
 * `.synced` contains how many bytes of the log are certainly durable, `.hits` how many calls were
 * affected by a fault.
 */
export function createFaultyDisk(hardwareFile: string, seed: number): Disk {
  let hits = 0;
  let calls = seed;

  const draw = (): number => fraction(++calls);

  const faultFor = (on: "read" | "write" | "fsync"): EmulatedDiskFault | null => {
    const fault = emulatedDiskFault();
    const isHit = fault !== null && affectsCall(fault, on, draw);
    if (!isHit) return null;
    hits += 1;
    writeCount(`${hardwareFile}.hits`, hits);
    return fault;
  };

  const recordSynced = (bytes: number): void => writeCount(`${hardwareFile}.synced`, bytes);

  try {
    hits = Number(fs.readFileSync(`${hardwareFile}.hits`, "utf8"));
  } catch {
    // There is no such file at the first start of this node.
  }

  return {
    read(file) {
      if (faultFor("read") !== null) throw systemError("EIO", "read");
      const bytes = SYSTEM_DISK.read(file);
      // It is unknown which part was synced before a restart, so everything that survived the
      // restart counts as durable.
      recordSynced(bytes.length);
      return bytes;
    },
    write(fd, bytes, at) {
      const fault = faultFor("write");
      if (fault?.kind === "slow") {
        // Blocks the whole process, as a slow synchronous write does.
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, fault.delayMs);
      } else if (fault !== null) {
        throw systemError(CODES[fault.kind], "write");
      }
      return SYSTEM_DISK.write(fd, bytes, at);
    },
    sync(fd, beforeDone, done) {
      const fault = faultFor("fsync");
      if (fault !== null && fault.kind !== "slow") {
        setImmediate(() => done(systemError("EIO", "fdatasync")));
        return;
      }

      const { size } = fs.fstatSync(fd);
      const synced = (error: Error | null): void => {
        if (error === null) recordSynced(size);
        done(error);
      };
      if (fault === null) SYSTEM_DISK.sync(fd, beforeDone, synced);
      else setTimeout(() => SYSTEM_DISK.sync(fd, beforeDone, synced), fault.delayMs);
    },
  };
}

/** The digits of the greatest exact integer. */
const COUNT_WIDTH = 16;

/** Overwrites a count in place. A file that is first emptied would say 0 after a kill at that moment. */
function writeCount(file: string, count: number): void {
  const fd = fs.openSync(file, fs.constants.O_WRONLY | fs.constants.O_CREAT);
  try {
    fs.writeSync(fd, String(count).padStart(COUNT_WIDTH), 0);
  } finally {
    fs.closeSync(fd);
  }
}

const CODES = { full: "ENOSPC", "read-only": "EROFS", errors: "EIO" } as const;

function affectsCall(
  fault: EmulatedDiskFault,
  on: "read" | "write" | "fsync",
  draw: () => number,
): boolean {
  if (fault.kind === "slow") return fault.on === on;
  if (fault.kind !== "errors") return on === "write";
  return fault.on === on && draw() < (fault.probability ?? 1);
}

function systemError(code: string, call: string): Error {
  return Object.assign(new Error(`${code}: ${call} failed (injected disk fault)`), {
    code,
    syscall: call,
  });
}

/** Maps an integer to a number in [0, 1): the 32-bit finalizer of MurmurHash3 (Appleby). */
function fraction(n: number): number {
  let x = Math.imul(n >>> 0, 0x9e3779b9);
  x = Math.imul(x ^ (x >>> 16), 0x85ebca6b);
  x = Math.imul(x ^ (x >>> 13), 0xc2b2ae35);
  return ((x ^ (x >>> 16)) >>> 0) / 2 ** 32;
}
