/**
 * The other half of a power failure without root. A file system writes some data without being asked,
 * such as a file that replaces another. So the blocks on the disk do not reveal every missing sync.
 *
 * This copies the files of a program, and has strace watch it from then on. If it asks for no sync of
 * any kind until it is killed, the copy is a state that a power failure may leave. At the first sync,
 * and at any doubt, the copy is given up.
 */

import * as fs from "node:fs";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { ProcessId } from "../system.js";
import { poll } from "../timeout.js";
import { describeFiles } from "./data-disk.js";
import { DETACH_MAX_MS, isUntraced, listThreads, STRACE } from "./faulty-disk.js";
import { attempt, createFolder } from "./file-boundary.js";
import { listOwnFiles } from "./files.js";
import { runSystemTool, startDetached } from "./run-program.js";
import { syncFiles } from "./unwritten-data.js";

export interface SyncWatch {
  /** Puts the copy back if nothing was synced, and resolves with whether it did. The program must be dead. */
  rollBack(): Promise<boolean>;
  /** Ends strace and removes the copy. Idempotent. */
  close(): Promise<void>;
}

/** The calls that sync, or may. */
const SYNCS =
  "fsync fdatasync sync syncfs sync_file_range sync_file_range2 msync pwritev2 io_submit io_uring_setup io_uring_enter".split(
    " ",
  );
const OPENS = ["open", "openat", "openat2"];
const SYNC_SEEN = new RegExp(`\\b(${SYNCS.join("|")})\\(|\\bO_(D?SYNC|DIRECT)\\b`);

/** The longest wait for strace to attach, and to end after the program. */
const STRACE_WAIT_MS = 2000;

/** Begins to watch the program whose files are below `folder`. Resolves with null if that is impossible. */
export async function watchSyncs(
  folder: string,
  listProcesses: () => Promise<readonly ProcessId[]>,
): Promise<SyncWatch | null> {
  const calls = [...SYNCS, ...OPENS].map((name) => `?${name}`).join();
  const pids = (await listProcesses()).flatMap(({ pid }) => ["-p", String(pid)]);
  const strace = startDetached(
    "setpriv",
    [...STRACE, "-f", "-e", "signal=none", "-e", `trace=${calls}`, ...pids],
    {
      stdio: ["ignore", "ignore", "pipe"],
      forceKillAfterDelay: DETACH_MAX_MS,
    },
  );

  let mayHaveSynced = false;
  const giveUp = (): void => {
    mayHaveSynced = true;
    if (strace.pid !== undefined) strace.kill();
  };
  let lastLine = "";
  strace.stderr.on("data", (chunk: Buffer) => {
    const printed = lastLine + chunk.toString();
    lastLine = printed.slice(printed.lastIndexOf("\n") + 1);
    if (SYNC_SEEN.test(printed) || printed.includes("strace: attach:")) giveUp();
  });

  const copy = `${folder}.before`;
  const close = async (): Promise<void> => {
    giveUp();
    await strace;
    attempt(() => fs.rmSync(copy, { recursive: true }), undefined);
  };

  const isSettled = async () =>
    mayHaveSynced || !listThreads(await listProcesses()).some(isUntraced) || null;
  const isAttached = (await poll(STRACE_WAIT_MS, isSettled)) !== null;
  const isWatched = isAttached && !mayHaveSynced && !(await listProcesses()).some(hasSyncingFile);
  if (!isWatched || !(await copyAtRest(folder, copy).catch(() => false))) {
    await close();
    return null;
  }

  return {
    close,
    async rollBack() {
      // Only a strace that has outlived the program has seen all of its calls.
      const end = await Promise.race([strace, sleep(STRACE_WAIT_MS, null, { ref: false })]);
      if (mayHaveSynced || end?.exitCode !== 0) return false;

      mayHaveSynced = true;
      await restoreFiles(folder, copy);
      return true;
    },
  };
}

/** Whether the process has a file open whose writes need no sync, or a queue of io_uring that needs no call. */
function hasSyncingFile({ pid }: ProcessId): boolean {
  const folder = `/proc/${pid}/fdinfo`;
  const isSyncing = (descriptor: string): boolean => {
    const info = attempt(() => fs.readFileSync(join(folder, descriptor), "utf8"), "");
    const flags = Number.parseInt(/^flags:\s+(\d+)/m.exec(info)?.[1] ?? "0", 8);
    return (
      (flags & (fs.constants.O_DSYNC | fs.constants.O_DIRECT)) !== 0 ||
      /^SqThread:\s+\d/m.test(info)
    );
  };
  return attempt(() => fs.readdirSync(folder).some(isSyncing), true);
}

/** Resolves with false if the files have changed meanwhile, so that the copy is of no single moment. */
async function copyAtRest(folder: string, copy: string): Promise<boolean> {
  fs.rmSync(copy, { recursive: true, force: true });
  const before = describeFiles(folder).join("\n");
  await runSystemTool("cp", ["--archive", "--sparse=always", folder, copy]);
  return describeFiles(folder).join("\n") === before;
}

/** Folders stay, because the node has mounts on them. */
async function restoreFiles(folder: string, copy: string): Promise<void> {
  for (const file of listOwnFiles(folder)) fs.rmSync(file);
  for (const file of listOwnFiles(copy)) {
    const path = file.slice(copy.length);
    createFolder(folder, dirname(path));
    fs.renameSync(file, join(folder, path));
  }

  // The copy has data that was synced, which the next power failure must find on the disk.
  await syncFiles(folder);
}
