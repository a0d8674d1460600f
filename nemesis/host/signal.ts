/** Sends signals to sets of processes that may grow meanwhile. */

import type { ProcessId } from "../system.js";
import type { ProcessInfo } from "./processes.js";
import type { UndoJournal } from "./undo-journal.js";

/**
 * Records processes before they are stopped, so that `heal` continues them after a crash. Call
 * `end` of the result when none of them is stopped any more.
 */
export function recordStops(journal: UndoJournal): {
  add<T extends ProcessId>(list: readonly T[]): readonly T[];
  end(): void;
} {
  const recorded = new Set<string>();
  const entries: number[] = [];
  const identify = ({ pid, startTicks }: ProcessId): string => `${pid} ${startTicks}`;
  return {
    add<T extends ProcessId>(list: readonly T[]): readonly T[] {
      const processes = list
        .filter((member) => !recorded.has(identify(member)))
        .map(({ pid, startTicks }) => ({ pid, startTicks }));
      for (const member of processes) recorded.add(identify(member));
      if (processes.length > 0) entries.push(journal.begin({ undo: "continue", processes }));
      return list;
    },
    end(): void {
      for (const n of entries.splice(0)) journal.end(n);
      recorded.clear();
    },
  };
}

/** Stops every process, also those that are forked meanwhile. Resolves to the stopped processes. */
export async function stopProcesses(
  list: () => Promise<readonly ProcessInfo[]>,
): Promise<readonly ProcessInfo[]> {
  const stopped = new Map<number, ProcessInfo>();
  for (;;) {
    const next = (await list()).filter(({ pid }) => !stopped.has(pid));
    if (next.length === 0) return [...stopped.values()];
    sendSignal(next, "SIGSTOP");
    for (const process of next) stopped.set(process.pid, process);
  }
}

/**
 * Kills the processes. It stops all of them first, because the later children of a killed process
 * might not be found any more.
 */
export async function killProcesses(list: () => Promise<readonly ProcessInfo[]>): Promise<void> {
  sendSignal(await stopProcesses(list), "SIGKILL");
}

/** Sends a signal to each process, and ignores processes that have ended. */
export function sendSignal(processes: readonly ProcessId[], signal: NodeJS.Signals): void {
  for (const { pid } of processes) {
    try {
      process.kill(pid, signal);
    } catch (error) {
      if (!(error instanceof Error && "code" in error && error.code === "ESRCH")) throw error;
    }
  }
}

/** Kills the process group that a detached child leads, if the child was started. */
export function killGroup({ pid }: { readonly pid?: number }): void {
  try {
    if (pid !== undefined) process.kill(-pid, "SIGKILL");
  } catch {
    // No process of the group is left.
  }
}
