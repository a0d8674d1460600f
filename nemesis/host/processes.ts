/** Process information from /proc, or from ps where there is no /proc. */

import { existsSync, readdirSync, readFileSync } from "node:fs";
import type { ProcessId } from "../system.js";

export interface ProcessInfo extends ProcessId {
  /** Name of the program, at most 15 characters. */
  readonly name: string;
  /** Parent process. */
  readonly ppid: number;
  readonly pgid: number;
  /** Session, named after the process that created it. */
  readonly sid: number;
  /**
   * State letter as in ps: T stopped by a signal, t by a debugger, Z zombie, X dead; all others
   * count as running.
   */
  readonly state: string;
  /** CPU time of the process and its ended children, ms. */
  readonly cpuMs: number;
}

/**
 * Whether /proc exists. This is decided once, because the start times from /proc and from ps cannot
 * be compared.
 */
const HAS_PROC = existsSync("/proc/self/stat");

/** The kernel reports CPU times in hundredths of a second (USER_HZ). */
const TICK_MS = 10;

/**
 * What reading a file in /proc fails with if the process is gone or hidden, or if there is no
 * /proc.
 */
const MISSING = new Set(["ENOENT", "ESRCH", "EACCES", "EPERM"]);

/**
 * Reads one process from /proc. Resolves with null if the process is gone, or if there is no /proc.
 */
export const readProcess = async (pid: number): Promise<ProcessInfo | null> => readStat(pid);

function readStat(pid: number): ProcessInfo | null {
  try {
    // The read is synchronous, because /proc never blocks and each read through the thread pool
    // takes about ten times as long.
    return parseStat(pid, readFileSync(`/proc/${pid}/stat`, "utf8"));
  } catch (error) {
    // Other errors are passed on. Otherwise, with too many open files for example, every process
    // would seem to be gone.
    if (!(error instanceof Error && "code" in error && MISSING.has(String(error.code)))) {
      throw error;
    }
    return null;
  }
}

/**
 * The process with its start time, which distinguishes it from a later process with the same
 * number. Resolves with null if it is gone.
 */
export async function readProcessId(pid: number): Promise<ProcessId | null> {
  const [member] = await readProcesses([pid]);
  return member === undefined ? null : { pid, startTicks: member.startTicks };
}

/** How long a thread has run, and how long it has been ready to run without getting a processor. */
export interface ProcessorTimes {
  readonly runMs: number;
  readonly waitMs: number;
}

/**
 * The times of each thread of the process, by its id (see sched-stats in the documentation of Linux).
 * The map is empty if they are unknown.
 */
export function readProcessorTimes(pid: number): ReadonlyMap<string, ProcessorTimes> {
  const times = new Map<string, ProcessorTimes>();
  try {
    for (const thread of readdirSync(`/proc/${pid}/task`)) {
      const [runNs, waitNs] = readFileSync(`/proc/${pid}/task/${thread}/schedstat`, "utf8").split(
        " ",
      );
      times.set(thread, { runMs: Number(runNs) / 1e6, waitMs: Number(waitNs) / 1e6 });
    }
  } catch {
    // The process or one of its threads has ended, or the kernel keeps no such figures.
  }
  return times;
}

/** Parses /proc/PID/stat: "pid (command) state ppid pgrp ...". */
function parseStat(pid: number, line: string): ProcessInfo {
  // The command may contain spaces and parentheses, so parsing starts after the last one. Field
  // numbers are those of proc(5).
  const fields = line.slice(line.lastIndexOf(")") + 2).split(" ");
  const field = (n: number): number => Number(fields[n - 3] ?? 0);
  const ticks = field(14) + field(15) + field(16) + field(17);
  return {
    pid,
    name: line.slice(line.indexOf("(") + 1, line.lastIndexOf(")")),
    ppid: field(4),
    pgid: field(5),
    sid: field(6),
    state: fields[0] ?? "X",
    startTicks: field(22),
    cpuMs: ticks * TICK_MS,
  };
}

export async function listProcesses(): Promise<readonly ProcessInfo[]> {
  if (!HAS_PROC) return listProcessesWithPs();
  const numbers = readdirSync("/proc")
    .map(Number)
    .filter((pid) => Number.isInteger(pid));
  return numbers.map(readStat).filter((process) => process !== null);
}

export const listGroupProcesses = async (pgid: number): Promise<readonly ProcessInfo[]> =>
  (await listProcesses()).filter((process) => process.pgid === pgid);

/** Adds the children of members, their children and so on. */
export function addDescendants(members: Set<number>, candidates: readonly ProcessInfo[]): void {
  let sizeBefore = -1;
  while (sizeBefore !== members.size) {
    sizeBefore = members.size;
    for (const { pid, ppid } of candidates) if (members.has(ppid)) members.add(pid);
  }
}

/**
 * Whether the original process is still running: neither ended, nor a zombie, nor replaced by
 * another process with the same number.
 */
export async function isAlive({ pid, startTicks }: ProcessId): Promise<boolean> {
  const now = (await readProcesses([pid]))[0];
  return now !== undefined && now.startTicks === startTicks && !hasEnded(now);
}

/** Whether the process has ended and is only listed until its parent reaps it. */
export const hasEnded = ({ state }: ProcessInfo): boolean => "ZXx".includes(state);

/** Whether the process was stopped by a signal (T) or by a debugger (t). */
export const isStopped = ({ state }: ProcessInfo): boolean => "Tt".includes(state);

export async function readProcesses(pids: readonly number[]): Promise<readonly ProcessInfo[]> {
  if (!HAS_PROC) return (await listProcessesWithPs()).filter(({ pid }) => pids.includes(pid));
  return pids.map(readStat).filter((process) => process !== null);
}

async function listProcessesWithPs(): Promise<readonly ProcessInfo[]> {
  const columns = ["pid", "ppid", "pgid", "sess", "state", "lstart", "comm"];
  const args = ["-A", ...columns.flatMap((column) => ["-o", `${column}=`])];
  // The guardian of every cluster imports this file, and loading execa would cost it 20 ms.
  const { runSystemTool } = await import("./run-program.js");
  return parsePsTable(await runSystemTool("ps", args));
}

/**
 * Parses the output of `ps -o pid= -o ppid= -o pgid= -o sess= -o state= -o lstart= -o comm=`. Only
 * the first letter of the state counts ("Ss+" on macOS). `startTicks` is a date in ms here; it is
 * only compared with values from the same source.
 */
export function parsePsTable(table: string): readonly ProcessInfo[] {
  return table.split("\n").flatMap((line) => {
    const [pid, ppid, pgid, sid, state, ...rest] = line.trim().split(/\s+/);
    if (state === undefined) return [];
    const startTicks = Date.parse(rest.slice(0, 5).join(" ")) || 0;
    const name = rest.slice(5).join(" ");
    const ids = { pid: Number(pid), ppid: Number(ppid), pgid: Number(pgid), sid: Number(sid) };
    return [{ ...ids, name, state: state.slice(0, 1), startTicks, cpuMs: 0 }];
  });
}
