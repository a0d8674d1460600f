/**
 * Knows what a program has not synced, so that a power failure or a failed sync can lose it. Its files are
 * copied, and from then on strace shows its calls, also across restarts.
 *
 * No call may be missed, because it could be a sync. If one may have been, the watch begins anew, and all
 * that the files have then counts as synced.
 */

import * as fs from "node:fs";
import { basename, join } from "node:path";
import { formatCount } from "../../checker/base/text.js";
import type { DamageResult, ProcessId } from "../system.js";
import { poll } from "../timeout.js";
import { CallTracer, RING_CALLS, STRACE_WAIT_MS, type SyncFault } from "./call-tracer.js";
import { explainFailure, isBusy, isUntraced, listThreads } from "./faulty-disk.js";
import { attempt } from "./file-boundary.js";
import { findAll, listOwnFiles } from "./files.js";
import {
  type DroppedWrites,
  FollowedFolder,
  listProgramFiles,
  MAPPED,
  type ProgramFiles,
  READS,
  SYNCS,
} from "./followed-folder.js";
import { runSystemTool } from "./run-program.js";
import { CallReader, readPath, type TracedCall } from "./traced-calls.js";

export interface PowerCut extends Omit<DamageResult, "restore"> {
  /** The files that are now as a disk might have them, relative to the folder. */
  readonly followed?: readonly string[];
  /** Set if other files have kept all that was written. */
  readonly isPartial?: boolean;
}

/** The result of a power failure that was only a kill. */
const keepAll = (why: string): PowerCut => ({
  description: `power failure: nothing could be lost, because ${why}`,
  isUnfollowed: true,
  isPartial: true,
  untested: [{ what: "some power failures", why }],
});

/** The flag in /proc/PID/stat of a thread that the kernel runs for io_uring. */
const PF_IO_WORKER = 0x10;
const USES_RING = "kvtest cannot follow syncs through io_uring";
const HAS_MISSED = "strace has missed calls";

export interface WatchedProgram {
  readonly processes: () => Promise<readonly ProcessId[]>;
  /** Does some work while no thread of the program runs. */
  readonly whileStopped: (work: () => Promise<void>) => Promise<void>;
  /** A text that the keys of the test have, and so marks a file with data. Default: no file is known to have any. */
  readonly keyPrefix?: string;
}

/** Each method must have ended before the next is called. */
export class SyncWatch {
  readonly #folder: string;
  readonly #copies: string;
  readonly #program: WatchedProgram;
  readonly #reader = new CallReader();
  #tracer: CallTracer | null = null;
  /** What the calls have done. It is null while the files are copied, and if calls may have been missed. */
  #followed: FollowedFolder | null = null;
  /** The calls that wait for that copy. */
  #queue: TracedCall[] | null = null;
  /** Why `#followed` is null. */
  #obstacle = "kvtest did not follow the syncs";

  /** @param folder has the files of the program, and is a path without links */
  constructor(folder: string, program: WatchedProgram) {
    this.#folder = folder;
    this.#copies = `${folder}.followed`;
    this.#program = program;
  }

  get isHoldingSync(): boolean {
    const isSlow = this.#tracer?.fault?.failure.kind === "slow";
    return isSlow && this.#reader.listUnfinished().some(({ name }) => SYNCS.includes(name));
  }

  /** Follows a process that waits to become the program. What the earlier ones have not synced stays known. */
  async followStart(pid: number, fault: SyncFault | null): Promise<void> {
    await this.#endRun();
    const processes = [{ pid, startTicks: 0 }];
    if (this.#followed !== null) {
      this.#followed.adoptFiles();
    } else {
      const start = attempt(() => listProgramFiles(this.#folder, processes), null);
      if (start !== null) await this.#copyFiles(start);
    }

    if (!(await this.#attach(processes, fault).awaitRest(processes))) {
      this.#giveUp(this.#explainStrace(HAS_MISSED));
    }
  }

  /** Follows the program from now on if it runs, and gives its syncs this fault. */
  async follow(fault: SyncFault | null): Promise<void> {
    if (this.#followed !== null && this.#tracer?.fault === fault) return;

    // A program that is just starting or ending has no processes, but its strace runs.
    const findProcesses = async (): Promise<readonly ProcessId[] | null> => {
      const found = await this.#program.processes();
      return found.length > 0 || this.#tracer?.isRunning !== true ? found : null;
    };
    const processes = (await poll(STRACE_WAIT_MS, findProcesses)) ?? [];
    if (processes.length === 0) return;

    if (this.#followed !== null && this.#tracer !== null) {
      await this.#program.whileStopped(() => this.#replaceTracer(fault));
    }
    if (this.#followed === null) await this.#beginWhileRunning(fault);
  }

  /**
   * Drops what failed syncs were to save, as a restart may. The program must be dead. Resolves with
   * whether a file has changed.
   */
  async dropFailed(): Promise<boolean> {
    await this.#endRun();
    return (await this.#followed?.dropFailed()) ?? false;
  }

  /** Drops all that was not synced, or with `draw` a part of it. The program must be dead. */
  async cutPower(draw?: () => number): Promise<PowerCut> {
    await this.#endRun();
    const followed = this.#followed;
    if (followed === null) return keepAll(this.#obstacle);

    this.#giveUp("the node has not run since its last power failure");
    const dropped = await followed.dropUnsynced(draw);
    return describeLoss(dropped, draw !== undefined, this.#findKeptData(dropped));
  }

  /**
   * Finds the files that have kept all their changes, and have the data of the test or may have it. Many
   * programs map a file only to share memory, which is harmless if their data is seen elsewhere.
   */
  #findKeptData({ unknown }: DroppedWrites): KeptData {
    const { keyPrefix } = this.#program;
    const hasKeys = (path: string): boolean =>
      Boolean(keyPrefix) && attempt(() => findAll(path, keyPrefix!).length > 0, false);
    const certain = unknown.filter(({ file }) => hasKeys(join(this.#folder, file)));
    const isMapped = unknown.some(({ why }) => why === MAPPED);
    return {
      certain,
      isPossible: certain.length > 0 || (isMapped && !listOwnFiles(this.#folder).some(hasKeys)),
    };
  }

  /** Ends strace and removes the copy, so that all counts as synced. `why` follows "because". */
  async stop(why: string): Promise<void> {
    this.#giveUp(why);
    await this.#tracer?.detach();
    this.#tracer = null;
    await fs.promises.rm(this.#copies, { recursive: true, force: true });
  }

  #giveUp(why: string): void {
    this.#followed = null;
    this.#queue = null;
    this.#obstacle = why;
  }

  /** What strace itself says is the better reason, such as that it may not attach. */
  #explainStrace(otherwise: string): string {
    const { complaint } = this.#reader;
    return complaint === null || this.#tracer?.isRunning ? otherwise : explainFailure(complaint);
  }

  #attach(processes: readonly ProcessId[], fault: SyncFault | null): CallTracer {
    const pids = processes.map(({ pid }) => pid);
    const onCall = (call: TracedCall): void => {
      const usesRing = RING_CALLS.includes(call.name) && hasRingThread(call.thread || pids[0]!);
      if (usesRing) this.#giveUp(USES_RING);
      this.#queue?.push(call);
      this.#followed?.follow(call);
    };
    const listProcesses = this.#program.processes;
    this.#reader.beginAgain();
    this.#tracer = new CallTracer(pids, { reader: this.#reader, fault, onCall, listProcesses });
    return this.#tracer;
  }

  /** Reads the last calls of a program that has ended. */
  async #endRun(): Promise<void> {
    if (this.#tracer === null) return;

    const hasSeenAll = await this.#tracer.awaitEnd();
    this.#tracer = null;
    if (this.#followed === null) return;
    if (!hasSeenAll || this.#reader.complaint !== null) return this.#giveUp(HAS_MISSED);
    this.#followed.endCalls(this.#reader.listUnfinished());
  }

  /** The program is stopped, so it makes no call between the two runs of strace. */
  async #replaceTracer(fault: SyncFault | null): Promise<void> {
    const processes = await this.#program.processes();
    const tracer = this.#tracer!;
    const isAtRest = await tracer.awaitRest(processes);
    // It has been killed meanwhile.
    if ((await this.#program.processes()).length === 0) return;

    await tracer.detach();
    if (!isAtRest || this.#reader.complaint !== null) return this.#giveUp(HAS_MISSED);

    // The syncs that were held go on, and nobody sees them end.
    const released = this.#reader
      .listUnfinished()
      .map((call) =>
        SYNCS.includes(call.name) ? { ...call, result: "0", endedAt: call.beganAt } : call,
      );
    if (!(await this.#attach(processes, fault).awaitRest(processes))) {
      return this.#giveUp(HAS_MISSED);
    }
    this.#followed?.endCalls(released);
  }

  /** The program goes on while its files are copied, because that can take longer than its timeouts. */
  async #beginWhileRunning(fault: SyncFault | null): Promise<void> {
    await this.#tracer?.detach();
    let processes = await this.#program.processes();
    if (processes.length === 0) return;
    const tracer = this.#attach(processes, fault);

    // strace never shows a call that had begun before it attached. That call is over once the thread
    // has been seen to stop or to sleep.
    const settled = new Set<string>();
    const haveAllSettled = (): boolean => {
      const threads = listThreads(processes);
      for (const thread of threads) if (!isBusy(thread)) settled.add(thread);
      return threads.every((thread) => settled.has(thread));
    };

    // The trace must go on exactly where the list ends.
    const listAtRest = (): ProgramFiles | null => {
      const isWriting = this.#reader.listUnfinished().some((call) => this.#mayChangeFile(call));
      if (!haveAllSettled() || isWriting) return null;

      this.#queue = [];
      this.#reader.complaint = null;
      return attempt(() => listProgramFiles(this.#folder, processes), null);
    };
    const start = await poll(STRACE_WAIT_MS, async () => {
      processes = await this.#program.processes();
      return listThreads(processes).some(isUntraced) ? null : tracer.whileStopped(listAtRest);
    });

    if (start !== null) return this.#copyFiles(start);
    const usesRing = processes.some(({ pid }) => hasRingThread(pid));
    this.#giveUp(
      usesRing ? USES_RING : this.#explainStrace("kvtest could not begin to follow the syncs"),
    );
  }

  async #copyFiles(start: ProgramFiles): Promise<void> {
    this.#queue ??= [];
    // This fails if the program removes a file meanwhile. A file without a full copy is not followed.
    await copyFolder(this.#folder, this.#copies).catch(() => undefined);
    if (this.#queue === null) return;

    this.#followed = new FollowedFolder(this.#folder, this.#copies, start);
    for (const call of this.#queue) this.#followed.follow(call);
    this.#queue = null;
  }

  /** A read or a sync changes nothing, and neither does a call on a descriptor of something else. */
  #mayChangeFile({ name, args: [first = ""] }: TracedCall): boolean {
    const isElsewhere = /^\d+</.test(first) && !readPath(first)?.startsWith(this.#folder);
    return !SYNCS.includes(name) && !READS.includes(name) && !isElsewhere;
  }
}

async function copyFolder(folder: string, copies: string): Promise<void> {
  await fs.promises.rm(copies, { recursive: true, force: true });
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

const NEVER_SYNCED_FOLDER = {
  what: "the loss of a synced file whose folder is not synced",
  why: "kvtest keeps its name, as ext4, XFS and Btrfs do",
};

/** The data of the test in files that a power failure has spared. */
interface KeptData {
  /** The files in which its keys were found. */
  readonly certain: DroppedWrites["unknown"];
  readonly isPossible: boolean;
}

const UNFOLLOWED =
  "kvtest cannot tell what was synced; to test it, run kvtest as root on a machine with loop devices";

function describeLoss(dropped: DroppedWrites, isTorn: boolean, kept: KeptData): PowerCut {
  const { changed, lost, names, unknown, hasUnsyncedFolder } = dropped;
  const isIdle = changed.length === 0 && names === 0;
  const parts = [
    isIdle
      ? "nothing could be lost, because kvtest saw no write to a file"
      : `${lost.length} of ${formatCount(changed.length, "changed file")} lost ${isTorn ? "a part of " : ""}what was not synced`,
    ...(names > 0
      ? [`${formatCount(names, "change")} of names that no sync had saved got lost`]
      : []),
    ...unknown.map(({ file, why }) => `${file} was kept (${why})`),
  ];
  const listed = lost.slice(0, LISTED_MAX).map((file) => basename(file));
  if (listed.length > 0) {
    parts[0] += ` (${listed.join(", ")}${lost.length > LISTED_MAX ? ", ..." : ""})`;
  }

  const unfollowed = unknown.map(({ file, why }) => ({
    what: `power failures for ${basename(file)} (${why})`,
    why: UNFOLLOWED,
    isOptIn: kept.isPossible || undefined,
    preventsPass: (why === MAPPED && kept.certain.some((one) => one.file === file)) || undefined,
  }));
  return {
    description: `power failure: ${parts.join(", ")}`,
    isIdle,
    hasKeptData: kept.isPossible,
    followed: changed,
    isPartial: unknown.length > 0,
    untested: [...unfollowed, ...(hasUnsyncedFolder ? [NEVER_SYNCED_FOLDER] : [])],
  };
}

/** So many of the files that have lost something are named. */
const LISTED_MAX = 3;
