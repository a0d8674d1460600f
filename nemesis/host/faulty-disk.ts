/**
 * Disk faults for any program, even one that is linked statically or written in Go: strace attaches
 * to its processes, and holds or fails calls on data files before the kernel sees them. A write
 * that is held when the node is killed never happens.
 *
 * strace takes exact file names and process numbers, so it must be restarted for new files and
 * processes. A restart releases the calls that strace holds, so it is put off where possible: new
 * files come with snapshots and compactions, where crashes matter most.
 */

import {
  type FSWatcher,
  readdirSync,
  readFileSync,
  readlinkSync,
  realpathSync,
  watch,
} from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { execaSync } from "execa";
import { Repeater } from "../inject/repeat.js";
import type { DiskFailure, ProcessId, Target } from "../system.js";
import { isAlive } from "./processes.js";
import { describeEnd, findExecutable, quoteFailure, startDetached } from "./run-program.js";

/**
 * The members of a target that make its disk slow or failing. `setDisk(null)` ends everything that
 * runs for it.
 */
export type FaultyDisk = Required<Pick<Target, "setDisk" | "diskHits">>;

/**
 * The system calls of each kind. With `?`, strace accepts a call that this processor does not have.
 * strace cannot see the file of an `io_submit`, so that counts as a sync: databases use it to write
 * past the page cache. `sync_file_range` is no sync, and its failure need not hide one from the next.
 */
export const CALLS = {
  read: "read,readv,pread64,preadv,?preadv2",
  write: "write,writev,pwrite64,pwritev,?pwritev2",
  fsync: "fsync,fdatasync,msync,io_submit",
} as const;

/** What strace does for a failure. */
export interface Injection {
  readonly on: keyof typeof CALLS;
  /** The tampering, in the syntax of strace's option `inject`. */
  readonly tampering: string;
  /** What strace prints once for each call that it affects. */
  readonly hit: RegExp;
  /** How long a call is held. */
  readonly delayMs: number;
}

const ERRORS = { full: "ENOSPC", "read-only": "EROFS", errors: "EIO" } as const;
/** The largest number that strace accepts in `when`. */
const STEP_MAX = 65_535;

/** The tampering with which strace holds a call before the kernel sees it. */
const formatDelay = (delayMs: number): string =>
  `delay_enter=${Math.max(1, Math.round(1000 * delayMs))}`;

export function planInjection(failure: DiskFailure): Injection {
  if (failure.kind === "slow") {
    const { on, delayMs } = failure;
    // The arguments of a call are printed when it begins to be held.
    return {
      on,
      tampering: formatDelay(delayMs),
      hit: /\w\(0x/g,
      delayMs,
    };
  }

  const { on, probability = 1 } = failure.kind === "errors" ? failure : { on: "write" as const };
  // strace draws no random numbers, so every n-th call of each thread fails.
  const step = Math.min(STEP_MAX, Math.round(1 / probability));
  return {
    on,
    tampering: `error=${ERRORS[failure.kind]}:when=${step}+${step}`,
    hit: /\(INJECTED\)/g,
    delayMs: 0,
  };
}

/** How often new files and processes are looked for. */
const REFRESH_MS = 100;
/** How long the restart of strace for new files is put off while it holds calls on other files. */
const NEW_FILES_MAX_MS = 1500;
/**
 * strace gets at most this many names of files, because a command line has limited room. The names
 * that were found last are kept.
 */
const FILES_MAX = 4_000;
/**
 * strace is killed if it takes longer than this to detach. After SIGTERM, strace may wait forever
 * for a killed process with several threads.
 */
export const DETACH_MAX_MS = 250;

/** The arguments of setpriv that end strace with this process, even after SIGKILL. */
export const STRACE = ["--pdeathsig", "KILL", "strace"];

/**
 * Attaches strace, whose command is the arguments, to a process that ends once it is traced. A system may
 * let strace start a program, and yet not attach to one. Like a node, that process is in a user namespace
 * if possible, where fewer systems forbid it.
 */
const TRY_TO_ATTACH = `
enter="unshare --user --map-root-user"
$enter true 2>/dev/null || enter=
$enter /bin/sh -c '
  trap exit TERM
  echo $$
  while [ -r /proc/self/status ]; do
    while read -r name value; do
      if [ "$name" = TracerPid: ] && [ "$value" != 0 ]; then exit; fi
    done </proc/self/status
  done' | {
  read -r pid
  "$@" -p "$pid"
  status=$?
  kill "$pid" 2>/dev/null
  exit $status
}`;

/** The result of trying strace, which is done once. */
let obstacle: { readonly why: string | null } | null = null;

/** Why no disk can be made slow or failing here, or null if one can. */
export function explainNoDiskFaults(): string | null {
  if (process.platform !== "linux") return "disk faults require Linux";
  const missing = ["strace", "setpriv"].find((program) => findExecutable(program) === null);
  if (missing !== undefined) return `disk faults require ${missing}, which is not installed`;

  if (obstacle === null) {
    const strace = [...STRACE, "-qq", "-e", "trace=fsync", "-e", "inject=fsync:delay_enter=1"];
    const result = execaSync("/bin/sh", ["-c", TRY_TO_ATTACH, "sh", "setpriv", ...strace], {
      reject: false,
    });
    obstacle = { why: result.failed ? explainFailure(quoteFailure(result)) : null };
  }
  return obstacle.why;
}

export function explainFailure(printed: string): string {
  const last = printed.trim().split("\n").at(-1) ?? "";
  return /not permitted|denied/i.test(printed)
    ? `disk faults require ptrace, which is denied (${last}); allow it with sysctl kernel.yama.ptrace_scope=0, ` +
        "or in a container with --cap-add SYS_PTRACE"
    : `strace cannot change calls: ${last}`;
}

/**
 * Affects all syncs, or the reads or writes of files below `folder`, also of later files and of
 * processes that start later. Sockets, pipes and the standard output are left alone.
 *
 * @param folder the data of the node
 * @param processes returns the processes that run for the node now
 * @param alias returns a second path under which they may open a file, if they have mounts of their
 * own
 * @throws (`setDisk`) if strace is missing or may not attach
 */
export function createFaultyDisk(
  folder: string,
  processes: () => Promise<readonly ProcessId[]>,
  alias: (path: string) => string = (path) => path,
): FaultyDisk {
  const hits = { slow: 0, full: 0, "read-only": 0, errors: 0 };
  let end = (): Promise<void> => Promise.resolve();
  return {
    diskHits: async (kind) => hits[kind],
    async setDisk(failure) {
      await end();
      if (failure === null) return;

      const why = explainNoDiskFaults();
      if (why !== null) throw new Error(why);

      const files = new DataFiles(realpathSync(folder));
      const injection = planInjection(failure);
      let tracer: Tracer | null = null;
      let heldAtMs = -Infinity;
      let completeAtMs = 0;
      const onHit = (count: number): void => {
        hits[failure.kind] += count;
        if (count > 0 && failure.kind === "slow") heldAtMs = performance.now();
      };

      // Replaces strace if it misses a process or a file.
      const refresh = async (): Promise<void> => {
        const running = await processes();
        // Only files can be synced, so strace needs no names to tell syncs from other calls.
        const paths = injection.on === "fsync" ? [] : files.list();
        const names = omitOutputs(
          [...new Set(paths.flatMap((path) => [path, alias(path)]))],
          running,
        );

        const nowMs = performance.now();
        if (tracer?.follows(running) === true) {
          const isComplete = tracer.knows(names);
          if (isComplete) completeAtMs = nowMs;
          const isHolding = nowMs < heldAtMs + injection.delayMs + REFRESH_MS;
          const canWait = isHolding && nowMs < completeAtMs + NEW_FILES_MAX_MS;
          if (isComplete || canWait) return;
        }

        completeAtMs = nowMs;
        await tracer?.detach();
        tracer = null;
        if (running.length > 0) tracer = await attach(running, names, injection, onHit);
      };

      // A failure while the node starts or ends says nothing about the next attempt.
      const step = { afterMs: REFRESH_MS, act: () => refresh().catch(() => undefined) };
      const refreshing = refresh().then(() => new Repeater([step]));
      end = async () => {
        const repeater = await refreshing.catch(() => null);
        await repeater?.stop();
        files.close();
        await tracer?.detach();
      };
      await refreshing;
    },
  };
}

interface Tracer {
  /** Whether strace traces all threads of these processes. */
  follows(processes: readonly ProcessId[]): boolean;
  /** Whether strace was given all of these names of files. */
  knows(names: readonly string[]): boolean;
  /** Calls that are held continue at once. Idempotent. */
  detach(): Promise<void>;
}

/**
 * Attaches strace to the processes. Without `names`, all calls are affected. Resolves with null if
 * the processes have ended meanwhile.
 */
async function attach(
  processes: readonly ProcessId[],
  names: readonly string[],
  { on, tampering, hit }: Injection,
  onHit: (count: number) => void,
): Promise<Tracer | null> {
  const threads = new Set(listThreads(processes));
  const inject = `inject=${CALLS[on]}:${tampering}`;
  const args = [
    "-f",
    ...["signal=none", "raw=all", `trace=${CALLS[on]}`, inject].flatMap((option) => ["-e", option]),
    ...names.flatMap((name) => ["-P", name]),
    ...processes.flatMap(({ pid }) => ["-p", String(pid)]),
  ];
  const child = startDetached("setpriv", [...STRACE, ...args], {
    stdio: ["ignore", "ignore", "pipe"],
    env: { PATH: process.env["PATH"] },
    extendEnv: false,
    // SIGTERM comes first, because after SIGKILL a signal that strace was passing on would be lost.
    forceKillAfterDelay: DETACH_MAX_MS,
  });

  let printed = "";
  let isRunning = true;
  const ended = child.then((result) => {
    isRunning = false;
    printed ||= describeEnd(result);
    return false;
  });
  child.stderr.on("data", (chunk: Buffer) => onHit(chunk.toString().match(hit)?.length ?? 0));
  const attached = new Promise<true>((resolve) => {
    createInterface({ input: child.stderr }).on("line", (line) => {
      if (/Process \d+ attached/.test(line)) resolve(true);
      else printed = line;
    });
  });

  if (!(await Promise.race([attached, ended]))) {
    if ((await Promise.all(processes.map(isAlive))).includes(true)) {
      throw new Error(explainFailure(printed));
    }
    return null;
  }

  const known = new Set(names);
  return {
    // strace follows new threads and children by itself. It would let killed processes end only
    // when their delay is over.
    follows: (now) =>
      isRunning &&
      now.length > 0 &&
      !now.some(isKilled) &&
      listThreads(now).every((thread) => threads.has(thread) || !isUntraced(thread)),
    knows: (now) => now.every((name) => known.has(name)),
    async detach() {
      child.kill();
      await ended;
    },
  };
}

/** The folders in /proc of the threads of these processes. */
export const listThreads = (processes: readonly ProcessId[]): readonly string[] =>
  processes.flatMap(
    ({ pid }) =>
      unlessGone(() => readdirSync(`/proc/${pid}/task`))?.map((id) => `/proc/${id}`) ?? [],
  );

const readStatus = (thread: string): string =>
  unlessGone(() => readFileSync(`${thread}/status`, "latin1")) ?? "";

export const isUntraced = (thread: string): boolean => /^TracerPid:\s0$/m.test(readStatus(thread));

/** Whether the thread runs, waits for a processor or waits for the disk. */
export const isBusy = (thread: string): boolean => /^State:\s[RD]/m.test(readStatus(thread));

/** Whether SIGKILL is pending, which is the ninth bit of the pending signals. */
export const isKilled = ({ pid }: ProcessId): boolean =>
  /^ShdPnd:\s\w+[13579bdf]\w\w$/m.test(readStatus(`/proc/${pid}`));

/**
 * Leaves out the files of the standard output and error. Those are logs, wherever they are written
 * to.
 */
function omitOutputs(names: readonly string[], processes: readonly ProcessId[]): readonly string[] {
  const outputs = new Set(
    processes.flatMap(({ pid }) =>
      [1, 2].map((fd) => unlessGone(() => readlinkSync(`/proc/${pid}/fd/${fd}`))),
    ),
  );
  return names.filter((name) => !outputs.has(name));
}

/** A name is in regular use after so many events: it was created, renamed and created again. */
const REUSED_EVENTS = 3;

/** The names that the files of a folder have had since the fault began. */
class DataFiles {
  readonly #folder: string;
  readonly #names = new Set<string>();
  readonly #watchers = new Map<string, FSWatcher | null>();
  /** How often each name appeared or disappeared. */
  readonly #events = new Map<string, number>();

  constructor(folder: string) {
    this.#folder = folder;
  }

  /**
   * Lists the names. The list is never empty, which matters because without a name strace would
   * affect all calls.
   */
  list(): readonly string[] {
    this.#addFolder(this.#folder);
    return [...this.#names].slice(-FILES_MAX);
  }

  close(): void {
    for (const watcher of this.#watchers.values()) watcher?.close();
  }

  #addFolder(folder: string): void {
    // Folders are synced too.
    this.#names.add(folder);
    if (!this.#watchers.has(folder)) {
      this.#watchers.set(
        folder,
        unlessGone(() => this.#watch(folder)),
      );
    }
    for (const entry of unlessGone(() => readdirSync(folder, { withFileTypes: true })) ?? []) {
      if (entry.isDirectory()) this.#addFolder(join(folder, entry.name));
      else if (entry.isFile()) this.#names.add(join(folder, entry.name));
    }
  }

  /**
   * Watches a folder, because a listing misses temporary files that are renamed as soon as they are
   * written.
   */
  #watch(folder: string): FSWatcher {
    return watch(folder, { persistent: false }, (event, file) => {
      if (event !== "rename" || file === null) return;
      const name = join(folder, file);
      const count = (this.#events.get(name) ?? 0) + 1;
      this.#events.set(name, count);
      if (count === REUSED_EVENTS) this.#names.add(name);
    }).on("error", () => undefined);
  }
}

/** Returns null if `read` fails, because files and processes may disappear at any time. */
function unlessGone<T>(read: () => T): T | null {
  try {
    return read();
  } catch {
    return null;
  }
}
