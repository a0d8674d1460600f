/**
 * A power failure without root. The files of a program are copied, and from then on strace shows its
 * writes and syncs. Once the program is killed, each file goes back to what it had at its last sync.
 *
 * What a file has when the watch begins counts as synced. So do the names of files: a missing sync of
 * a folder is not found.
 */

import * as fs from "node:fs";
import { basename, join } from "node:path";
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import { formatCount } from "../../checker/base/text.js";
import type { DamageResult, ProcessId } from "../system.js";
import { REAL_TIME } from "../time.js";
import { poll } from "../timeout.js";
import {
  CALLS,
  DETACH_MAX_MS,
  formatDelay,
  isBusy,
  isUntraced,
  listThreads,
  STRACE,
} from "./faulty-disk.js";
import { attempt } from "./file-boundary.js";
import {
  type DroppedWrites,
  FOLLOWED_CALLS,
  FollowedFolder,
  listProgramFiles,
  type ProgramFiles,
  SYNCS,
} from "./followed-folder.js";
import { readProcesses } from "./processes.js";
import { runSystemTool, startDetached } from "./run-program.js";
import { CallReader, readPath, TRACE_FORMAT, type TracedCall } from "./traced-calls.js";

export interface SyncWatch {
  /** Drops what was not synced. The program must be dead. */
  cutPower(): Promise<PowerCut>;
  /** Ends strace and removes the copy. Idempotent. */
  close(): Promise<void>;
}

export type PowerCut = Omit<DamageResult, "restore">;

/** The result of a power failure that was only a kill. */
export const keepAll = (why: string): PowerCut => ({
  description: `power failure: nothing could be lost, because ${why}`,
  isUnfollowed: true,
  untested: [{ what: "some power failures", why }],
});

/** strace does not see what these calls ask for, but the kernel starts a thread for a sync. */
const RING_CALLS = ["io_uring_setup", "io_uring_enter"];
/** The flag of such a thread in /proc/PID/stat. */
const PF_IO_WORKER = 0x10;
const USES_RING = "kvtest cannot follow syncs through io_uring";

/** strace prints the name of a call when it begins to hold it. */
const BEGUN_SYNC = new RegExp(
  `\\b(${CALLS.fsync.replaceAll("?", "").replaceAll(",", "|")})\\(`,
  "g",
);

/** The longest wait for strace to attach, for a moment between two writes, and for the end of strace. */
const STRACE_WAIT_MS = 2000;

/** A process can have only one tracer, so the watch also does the work of a disk whose syncs are slow. */
export interface SlowSyncs {
  /** How long each sync is held before the kernel sees it. */
  readonly delayMs: number;
  readonly onHeld: (count: number) => void;
}

/** Begins to watch the program whose files are below `folder`, which is a path without links. */
export async function watchSyncs(
  folder: string,
  listProcesses: () => Promise<readonly ProcessId[]>,
  slow?: SlowSyncs,
): Promise<SyncWatch> {
  let processes = await listProcesses();
  const calls = [...FOLLOWED_CALLS, ...RING_CALLS].map((name) => `?${name}`).join();
  const pids = processes.flatMap(({ pid }) => ["-p", String(pid)]);
  const holds = slow ? ["-e", `inject=${CALLS.fsync}:${formatDelay(slow.delayMs)}`] : [];
  const strace = startDetached(
    "setpriv",
    [...STRACE, ...TRACE_FORMAT, "-e", "signal=none", "-e", `trace=${calls}`, ...holds, ...pids],
    { stdio: ["ignore", "ignore", "pipe"], forceKillAfterDelay: DETACH_MAX_MS },
  );

  // Why nothing may be dropped, or null as long as all syncs were seen.
  let obstacle: string | null = null;
  const giveUp = (why: string): void => {
    obstacle ??= why;
    if (strace.pid !== undefined) strace.kill();
  };

  // The calls wait in the queue until the copy is made.
  const reader = new CallReader();
  const queue: TracedCall[] = [];
  let followed: FollowedFolder | null = null;
  strace.stderr.on("data", (chunk: Buffer) => {
    const text = chunk.toString("latin1");
    slow?.onHeld(text.match(BEGUN_SYNC)?.length ?? 0);
    for (const call of reader.read(text)) {
      if (RING_CALLS.includes(call.name) && hasRingThread(call.thread || processes[0]!.pid)) {
        giveUp(USES_RING);
      }
      if (followed === null) queue.push(call);
      else followed.follow(call);
    }
  });

  // strace never shows a call that had begun before it attached. That call is over once the thread
  // has been seen to stop or to sleep.
  const settled = new Set<string>();
  const haveAllSettled = (): boolean => {
    const threads = listThreads(processes);
    for (const thread of threads) if (!isBusy(thread)) settled.add(thread);
    return threads.every((thread) => settled.has(thread));
  };

  // The trace must go on exactly where the list ends. While strace is stopped, no new call begins.
  const listAtRest = async (): Promise<ProgramFiles | null> => {
    processes = await listProcesses();
    if (strace.pid === undefined || listThreads(processes).some(isUntraced)) return null;

    strace.kill("SIGSTOP");
    try {
      const stopped = await poll(STRACE_WAIT_MS, () => findStopped(strace.pid!), REAL_TIME, 1);
      if (stopped === null || !haveAllSettled()) return null;

      // Between two turns, the event loop reads all that strace has printed.
      await nextTurn();
      await nextTurn();
      if (reader.listUnfinished().some((call) => mayChangeFile(call, folder))) return null;

      queue.length = 0;
      reader.hasComplained = false;
      return attempt(() => listProgramFiles(folder, processes), null);
    } finally {
      strace.kill("SIGCONT");
    }
  };

  const copies = `${folder}.followed`;
  const start = processes.length === 0 ? null : await poll(STRACE_WAIT_MS, listAtRest);
  if (start === null) {
    const usesRing = processes.some(({ pid }) => hasRingThread(pid));
    giveUp(usesRing ? USES_RING : "kvtest could not begin to follow the syncs");
  } else {
    // This fails if the program removes a file meanwhile. A file without a full copy is not followed.
    await copyFolder(folder, copies).catch(() => undefined);
    followed = new FollowedFolder(folder, copies, start);
    for (const call of queue.splice(0)) followed.follow(call);
  }

  return {
    async cutPower() {
      // Only a strace that has outlived the program has seen all of its calls.
      const end = await Promise.race([strace, sleep(STRACE_WAIT_MS, null, { ref: false })]);
      if (end?.exitCode !== 0 || reader.hasComplained) giveUp("strace has missed calls");
      if (obstacle !== null) return keepAll(obstacle);

      giveUp("the node has not run since its last power failure");
      for (const call of reader.listUnfinished()) followed!.follow(call);
      return describeLoss(await followed!.dropUnsynced());
    },
    async close() {
      giveUp("kvtest had stopped following the syncs");
      await strace;
      await fs.promises.rm(copies, { recursive: true, force: true });
    },
  };
}

const findStopped = async (pid: number) =>
  (await readProcesses([pid])).find(({ state }) => state === "T") ?? null;

/** A sync changes nothing, and neither does a call on a descriptor of something else. */
function mayChangeFile({ name, args: [first = ""] }: TracedCall, folder: string): boolean {
  const isElsewhere = /^\d+</.test(first) && !readPath(first)?.startsWith(folder);
  return !SYNCS.includes(name) && !isElsewhere;
}

async function copyFolder(folder: string, copies: string): Promise<void> {
  fs.rmSync(copies, { recursive: true, force: true });
  fs.mkdirSync(copies, { mode: 0o700 });
  const options = ["--recursive", "--no-preserve=mode", "--sparse=always"];
  await runSystemTool("cp", [...options, folder, join(copies, "start")]);
}

/** Whether the kernel runs a thread for io_uring in the process of this thread. */
function hasRingThread(thread: string | number): boolean {
  const isRingThread = (id: string): boolean => {
    const stat = attempt(() => fs.readFileSync(`/proc/${id}/stat`, "latin1"), "");
    const flags = Number(stat.slice(stat.lastIndexOf(")")).split(" ")[7]);
    return (flags & PF_IO_WORKER) !== 0;
  };
  return attempt(() => fs.readdirSync(`/proc/${thread}/task`), []).some(isRingThread);
}

function describeLoss({ changed, lost, unknown }: DroppedWrites): PowerCut {
  const loss =
    changed.length === 0
      ? "nothing could be lost, because kvtest saw no write to a file"
      : `${lost.length} of ${formatCount(changed.length, "changed file")} lost what was not synced`;
  const kept = unknown.map(({ file, why }) => `, ${file} was kept (${why})`);
  return {
    description: `power failure: ${loss}${kept.join("")}`,
    isIdle: changed.length === 0,
    untested: unknown.map(({ file, why }) => ({
      what: `power failures for ${basename(file)} (${why})`,
      why: "kvtest cannot tell what was synced",
    })),
  };
}
