/**
 * Disk faults for external programs by libfiu: makes system calls of a running program fail. The program must be
 * dynamically linked. Calls are matched by name, so a program that uses `write` instead of `send` for sockets has
 * network errors as well.
 */

import { existsSync } from "node:fs";
import type { DiskFailure } from "../faults/disk.js";
import type { Target } from "../system.js";
import { type UndoJournal, NO_UNDO_JOURNAL } from "./undo-journal.js";
import { poll } from "../timeout.js";
import { readProcessId } from "./processes.js";
import { findExecutable, runSystemTool } from "./run-program.js";
import { sendFiuCommands } from "./failure-points.js";

export interface FailingCalls extends Required<Pick<Target, "setDisk" | "diskFailures">> {
  /** Launch wrapper: arguments to put before the program's command. The process id stays the same. */
  readonly wrap: readonly string[];
  /** Alternative to `wrap`: environment variables, for programs that need other preloaded libraries as well. */
  readonly env: { readonly [name: string]: string };
}

const WRITES = ["write", "writev", "pwrite", "pwritev"].map((call) => `posix/io/rw/${call}`);
const POINTS = {
  read: ["read", "readv", "pread", "preadv"].map((call) => `posix/io/rw/${call}`),
  write: WRITES,
  fsync: ["posix/io/sync/fsync", "posix/io/sync/fdatasync"],
} as const;

/** libfiu makes calls fail; it cannot delay them. */
export const FAILING_CALL_FAILURES = ["full", "read-only", "errors"] as const satisfies readonly DiskFailure["kind"][];

const ERRNO = { EIO: 5, ENOSPC: 28, EROFS: 30 } as const;

/** How long a new process may take until it accepts commands. */
const LISTENS_MS = 5_000;

/**
 * `prefix`: path prefix of libfiu's named pipes. `pid`: returns the current process, or null while it is down.
 *
 * @throws if fiu-run and fiu-ctrl are not installed
 */
export async function createFailingCalls(
  prefix: string,
  pid: () => number | null,
  journal: UndoJournal = NO_UNDO_JOURNAL,
): Promise<FailingCalls> {
  const program = findExecutable("fiu-run");
  if (program === null || findExecutable("fiu-ctrl") === null) throw new Error("libfiu is not installed");
  let enabled: { readonly pid: number; readonly points: readonly string[]; readonly entry: number } | null = null;
  const disable = async (): Promise<void> => {
    const before = enabled;
    enabled = null;
    if (before === null) return;
    // A process that has ended took its pipes and failure points with it.
    if (existsSync(`${prefix}-${before.pid}.in`) && pid() === before.pid)
      await sendFiuCommands(
        before.pid,
        prefix,
        before.points.map((point) => `disable name=${point}`),
      );
    journal.end(before.entry);
  };
  return {
    wrap: [program, "-x", "-f", prefix],
    env: { FIU_ENABLE: "", FIU_CTRL_FIFO: prefix, LD_PRELOAD: await findPreloadedLibraries(program, prefix) },
    diskFailures: FAILING_CALL_FAILURES,
    async setDisk(failure) {
      await disable();
      if (failure === null) return;
      const { points, command } = planFailures(failure);
      const current = pid();
      const process = current === null ? null : await readProcessId(current);
      if (current === null || process === null)
        throw new Error("cannot inject disk faults: the program is not running");
      const listens = await poll(LISTENS_MS, async () => (existsSync(`${prefix}-${current}.in`) ? true : null));
      if (listens === null) throw new Error(`process ${current} was not started with ${program} -x`);
      const entry = journal.begin({ undo: "failures", process, prefix, points });
      enabled = { pid: current, points, entry };
      await sendFiuCommands(current, prefix, points.map(command));
    },
  };
}

/** The libraries that fiu-run preloads, from its dry run. Needed because fiu-run replaces an existing LD_PRELOAD. */
async function findPreloadedLibraries(program: string, prefix: string): Promise<string> {
  const output = await runSystemTool(program, ["-n", "-x", "-f", prefix, "true"]);
  const libraries = /LD_PRELOAD="([^"]*)"/.exec(output)?.[1]?.split(/\s+/).filter(Boolean) ?? [];
  if (libraries.length === 0) throw new Error(`unexpected output of ${program} -n: ${output.trim()}`);
  return libraries.join(":");
}

/** @throws for a slow disk: libfiu cannot delay calls */
function planFailures(failure: DiskFailure): {
  readonly points: readonly string[];
  readonly command: (point: string) => string;
} {
  if (failure.kind === "slow") throw new Error("libfiu cannot make calls slow, only make them fail");
  if (failure.kind !== "errors") {
    const errno = failure.kind === "full" ? ERRNO.ENOSPC : ERRNO.EROFS;
    return { points: WRITES, command: (point) => `enable name=${point},failnum=-1,failinfo=${errno}` };
  }
  const { on, probability = 1 } = failure;
  const how = `failnum=-1,failinfo=${ERRNO.EIO}`;
  return {
    points: POINTS[on],
    command: (point) =>
      probability < 1 ? `enable_random name=${point},probability=${probability},${how}` : `enable name=${point},${how}`,
  };
}
