/**
 * A set of processes as a target: signals go to all of them. The set is a process group, or
 * everything that runs for a node (`node-processes.ts`).
 *
 * A signal takes effect asynchronously, and `kill(pid, 0)` succeeds for zombies, so the state is
 * read from /proc, or from ps where there is no /proc.
 */

import type { NodeName, ProcessId, Target } from "../system.js";
import { poll } from "../timeout.js";
import { CpuThrottle } from "./cpu-throttle.js";
import {
  addDescendants,
  hasEnded,
  isStopped,
  listGroupProcesses,
  listProcesses,
  type ProcessInfo,
  readProcesses,
} from "./processes.js";
import { killProcesses, recordStops, sendSignal, stopProcesses } from "./signal.js";
import { NO_UNDO_JOURNAL, type UndoJournal } from "./undo-journal.js";

export type ProcessState = "running" | "stopped" | "gone";

/** Capabilities of every set of processes. Only the owner can add `start`. */
export type ProcessTarget = Required<
  Pick<
    Target,
    | "name"
    | "kill"
    | "terminate"
    | "pause"
    | "resume"
    | "state"
    | "processes"
    | "starve"
    | "starvedMs"
  >
>;

export interface ProcessTargetOptions {
  /** Records stopped and throttled processes for repair after a crash. Default: no journal. */
  readonly journal?: UndoJournal;
}

/**
 * How long the processes may take to exit after SIGTERM, ms. Then they are killed, as `docker stop`
 * does.
 */
const END_MAX_MS = 10_000;

/**
 * Kills, terminates, pauses, resumes and throttles the process group and all its descendants, which
 * may have groups of their own, such as PostgreSQL's backends. The owner adds `start`:
 * `{ ...createProcessGroupTarget("n1", () => group), start }`.
 *
 * @param name the name of the node
 * @param pgid the group, or a function that returns the current one. While that returns null, the
 * group counts as gone.
 * @throws (each method) if the number is not that of another group: signals to 0, 1 and -1 would
 * reach far more processes
 */
export function createProcessGroupTarget(
  name: NodeName,
  pgid: number | (() => number | null),
  options: ProcessTargetOptions = {},
): ProcessTarget {
  const list = async (): Promise<readonly ProcessInfo[]> => {
    const group = typeof pgid === "number" ? pgid : pgid();
    if (group === null) return [];
    if (!Number.isSafeInteger(group) || group <= 1) {
      throw new Error(`invalid process group: ${group} (expected an integer above 1)`);
    }
    if (group === (await readOwnGroup())) throw new Error(`process group ${group} is kvtest's own`);

    const others = (await listProcesses()).filter(({ pid }) => pid !== process.pid);
    const members = new Set(others.flatMap(({ pid, pgid: own }) => (own === group ? [pid] : [])));
    addDescendants(members, others);
    return others.filter(({ pid }) => members.has(pid));
  };
  return createProcessTarget(name, list, options);
}

/**
 * Kills, terminates, pauses, resumes and throttles any set of processes.
 *
 * @param name the name of the node
 * @param list returns the processes that run for the node now
 */
export function createProcessTarget(
  name: NodeName,
  list: () => Promise<readonly ProcessInfo[]>,
  options: ProcessTargetOptions = {},
): ProcessTarget {
  let known: readonly ProcessInfo[] = [];
  const listAll = async (): Promise<readonly ProcessInfo[]> => {
    known = await list();
    return known;
  };
  // This is quicker than `listAll`, which looks at all processes of the machine.
  const listKnown = async (): Promise<readonly ProcessInfo[]> =>
    (await readProcesses(known.map(({ pid }) => pid))).filter((current) =>
      known.some(({ pid, startTicks }) => pid === current.pid && startTicks === current.startTicks),
    );

  const state = async (): Promise<ProcessState> => {
    const now = await listKnown();
    // The strace of a disk fault stops a process at each of its system calls.
    const isTraced = !isPaused && now.some((member) => member.state === "t");
    return isTraced || summarizeStates(now) === "running"
      ? "running"
      : summarizeStates(await listAll());
  };
  const processes = async (): Promise<readonly ProcessId[]> =>
    (await listAll()).map(({ pid, startTicks }) => ({ pid, startTicks }));

  // Pause and CPU throttle both use SIGSTOP and SIGCONT: a paused node must stay stopped.
  let isPaused = false;
  const { journal = NO_UNDO_JOURNAL } = options;
  const throttle = new CpuThrottle({ processes, isPaused: () => isPaused, journal });

  const kill = async (): Promise<void> => {
    isPaused = false;
    const stops = recordStops(journal);
    const record = (members: readonly ProcessInfo[]): readonly ProcessInfo[] => {
      // A journal that cannot be written must not keep processes alive.
      tryTo(() => stops.add(members));
      return members;
    };

    // The known processes are stopped at once, because a kill that follows a write must leave them
    // no time to finish that write.
    const first = record(await listKnown());
    sendSignal(first, "SIGSTOP");
    // Some of the first processes may have left the set, and must not stay stopped.
    await killProcesses(async () => record(await listAll())).finally(() =>
      sendSignal(first, "SIGCONT"),
    );
    tryTo(() => stops.end());
  };

  return {
    name,
    kill,
    terminate: async () => {
      sendSignal(await listAll(), "SIGTERM");
      const gone = await poll(END_MAX_MS, async () => ((await state()) === "gone" ? true : null));
      if (gone === null) await kill();
    },
    pause: async () => {
      if ((await stopProcesses(listAll)).length === 0) {
        throw new Error(`${name} can't be paused: none of its processes is left`);
      }
      isPaused = true;
    },
    resume: async () => {
      isPaused = false;
      sendSignal(await listAll(), "SIGCONT");
    },
    state,
    processes,
    starve: (cpuShare) => throttle.setLimit(cpuShare),
    starvedMs: async () => throttle.throttledMs(),
  };
}

function tryTo(write: () => unknown): void {
  try {
    write();
  } catch {
    // The processes end in any case, so there is nothing to heal.
  }
}

let ownGroup: Promise<number | null> | null = null;

/** The harness's own process group. Read once, because it never changes. */
function readOwnGroup(): Promise<number | null> {
  ownGroup ??= listProcesses().then(
    (processes) => processes.find(({ pid }) => pid === process.pid)?.pgid ?? null,
  );
  return ownGroup;
}

export const readGroupState = async (pgid: number): Promise<ProcessState> =>
  summarizeStates(await listGroupProcesses(pgid));

/** `gone` if only zombies are left; `stopped` if all remaining processes are stopped. */
function summarizeStates(processes: readonly ProcessInfo[]): ProcessState {
  const left = processes.filter((member) => !hasEnded(member));
  if (left.length === 0) return "gone";
  return left.every(isStopped) ? "stopped" : "running";
}
