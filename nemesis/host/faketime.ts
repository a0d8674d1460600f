/**
 * Clock faults for external programs by libfaketime, a preloaded library that reads the clock
 * offset from a file. It affects only dynamically linked programs that ask the C library for the
 * time (not programs written in Go), so only the program's own clock (`readClock`) proves the
 * fault.
 */

import { existsSync, mkdirSync, readdirSync, renameSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import type { ClockSetting, Target } from "../system.js";
import { replaceFile } from "./files.js";

export interface FakeClock extends Required<Pick<Target, "setClock">> {
  /** Environment variables that the program must be started with. */
  readonly env: { readonly [name: string]: string };
}

const FOLDERS = ["/usr/lib", "/usr/local/lib", "/usr/lib64", "/opt/homebrew/lib"];
const LIBRARY = "libfaketimeMT.so.1";
/** The interval at which a clock that runs fast or slow is adjusted. */
const STEP_MS = 10;

/** Path of the library; null if libfaketime is not installed. */
export function findFaketime(): string | null {
  for (const folder of FOLDERS) {
    const below = existsSync(folder) ? readdirSync(folder).map((name) => join(folder, name)) : [];
    for (const place of [folder, ...below]) {
      for (const path of [join(place, LIBRARY), join(place, "faketime", LIBRARY)]) {
        if (existsSync(path)) return path;
      }
    }
  }
  return null;
}

/**
 * Creates a clock for one program, which shows the true time at first.
 *
 * With a speed of its own, libfaketime would also stretch the timeouts of `epoll_wait` and `sleep`, and
 * so the timers of the program. A clock with another rate therefore gains or loses in small steps.
 *
 * @param file where the offset is written; its folder is created
 * @throws if libfaketime is not installed
 */
export function createFakeClock(file: string): FakeClock {
  const library = findFaketime();
  if (library === null) throw new Error("libfaketime is not installed");

  mkdirSync(dirname(file), { recursive: true });
  const write = (offsetMs: number): void => {
    replaceFile(`${file}.new`, `${formatSeconds(offsetMs)}\n`);
    renameSync(`${file}.new`, file);
  };
  write(0);

  let steps: NodeJS.Timeout | undefined;
  const setClock = async (clock: ClockSetting | null): Promise<void> => {
    const { offsetMs, rate } = clock ?? { offsetMs: 0, rate: 1 };
    clearInterval(steps);
    write(offsetMs);
    if (rate === 1) return;

    const startMs = performance.now();
    const step = (): void => {
      try {
        write(offsetMs + (rate - 1) * (performance.now() - startMs));
      } catch {
        // The clock keeps its offset until the next step. If that lasts, the evidence shows it.
      }
    };
    steps = setInterval(step, STEP_MS).unref();
  };

  return {
    env: {
      LD_PRELOAD: library,
      FAKETIME_TIMESTAMP_FILE: file,
      // Otherwise the library reads the file only every ten seconds.
      FAKETIME_NO_CACHE: "1",
      // Timers and timeouts use the monotonic clock, which a wall clock fault must not change.
      FAKETIME_DONT_FAKE_MONOTONIC: "1",
      // Child processes need no shared memory. Older versions ignore this, see
      // `removeFaketimeFiles`.
      FAKETIME_DISABLE_SHM: "1",
    },
    setClock,
  };
}

/**
 * Removes the shared memory that libfaketime leaves when its program is killed. The process must
 * have ended.
 */
export function removeFaketimeFiles(pid: number): void {
  for (const name of [`faketime_shm_${pid}`, `sem.faketime_sem_${pid}`]) {
    rmSync(join("/dev/shm", name), { force: true });
  }
}

const formatSeconds = (ms: number): string =>
  `${ms < 0 ? "-" : "+"}${(Math.abs(ms) / 1000).toFixed(6)}`;
