/** Repairs what a crashed run left broken, according to its undo journal. */

import { existsSync } from "node:fs";
import { errorMessage } from "../checker/base/text.js";
import { removeFaketimeFiles } from "./host/faketime.js";
import { restoreFile } from "./host/files.js";
import { hasEnded, isAlive, readProcess } from "./host/processes.js";
import { findExecutable, runSystemTool } from "./host/run-program.js";
import { openUndoJournal, readUndoJournal, type Undo } from "./host/undo-journal.js";
import { TABLE } from "./network/firewall.js";
import { closeSharedDevice } from "./network/shared-devices.js";
import type { ProcessId } from "./system.js";
import { poll } from "./timeout.js";

export interface HealResult {
  /** Descriptions of everything that was repaired or no longer needed repair. */
  readonly done: readonly string[];
  /** Descriptions of what is still broken. The next call tries again. */
  readonly broken: readonly string[];
}

/**
 * Applies every open entry of the journal, latest first, continues after errors and marks
 * successful entries as done. Idempotent. Killed nodes stay down, because only their owner knows
 * how to start them.
 *
 * @param file the journal that `openUndoJournal` has written
 * @returns null while the process that wrote the journal is still running, because that process
 * undoes its own faults
 * @throws if the file cannot be read, or is no journal
 */
export async function heal(file: string): Promise<HealResult | null> {
  const { owner, open } = readUndoJournal(file);
  if (owner !== null && owner.pid !== process.pid && (await isAlive(owner))) return null;

  const done: string[] = [];
  const broken: string[] = [];
  if (open.length === 0) return { done, broken };

  const journal = await openUndoJournal(file);
  try {
    for (const { n, undo } of [...open].reverse()) {
      try {
        done.push(await applyUndo(undo));
        journal.end(n);
      } catch (error) {
        broken.push(`${describeUndo(undo)}: ${errorMessage(error)}`);
      }
    }
  } finally {
    journal.close();
  }
  return { done, broken };
}

/** Describes what the entry will undo. */
export function describeUndo(undo: Undo): string {
  if (undo.undo === "continue") return `continue ${formatPids(undo.processes)}`;
  if (undo.undo === "end") return `kill ${formatPids(undo.processes)}`;
  if (undo.undo === "file") return `restore ${undo.path}`;
  if (undo.undo === "firewall") return "remove the packet filters";
  return `remove the traffic control of ${undo.device}`;
}

const formatPids = (processes: readonly ProcessId[]): string =>
  processes.length === 0 ? "no process" : `process ${processes.map(({ pid }) => pid).join(", ")}`;

async function applyUndo(undo: Undo): Promise<string> {
  const description = describeUndo(undo);
  if (undo.undo === "continue") {
    return `${description}${await forEachAlive(undo.processes, continueGroup)}`;
  }
  if (undo.undo === "end") {
    const gone = await forEachAlive(undo.processes, killProcess);
    // Zombies count as ended.
    for (const { pid } of undo.processes) if (!(await isPidInUse(pid))) removeFaketimeFiles(pid);
    return `${description}${gone}`;
  }
  if (undo.undo === "file") {
    // The copy is made before the damage, so without a copy the file is intact.
    if (!existsSync(undo.copy)) return `${description}: never changed`;
    restoreFile(undo.path, undo.copy);
    return description;
  }
  if (undo.undo === "firewall") {
    return (await removeFilters()) ? description : `${description}: already gone`;
  }
  return (await closeSharedDevice(undo.device)) ? description : `${description}: already gone`;
}

/** Calls `act` for every process that is still the original one and describes how many are gone. */
async function forEachAlive(
  processes: readonly ProcessId[],
  act: (process: ProcessId) => Promise<void>,
): Promise<string> {
  let gone = 0;
  for (const process of processes) {
    if (await isAlive(process)) await act(process);
    else gone += 1;
  }
  if (gone === 0) return "";
  return gone === processes.length ? ": gone" : `: ${gone} of them gone`;
}

/** How long a signal may take to show in the state of a process. */
const SIGNAL_MAX_MS = 2_000;

/** Continues the whole group: a child forked between listing and SIGSTOP was stopped too. */
async function continueGroup({ pid, startTicks }: ProcessId): Promise<void> {
  const pgid = (await readProcess(pid))?.pgid ?? 0;
  process.kill(pid, "SIGCONT");
  if (pgid > 1) process.kill(-pgid, "SIGCONT");

  const runs = await poll(SIGNAL_MAX_MS, async () => {
    const now = await readProcess(pid);
    return now === null || now.startTicks !== startTicks || !"Tt".includes(now.state) ? true : null;
  });
  if (runs === null) throw new Error(`process ${pid} is still stopped`);
}

/** Whether a live process has this number, even if it is a different process than before. */
async function isPidInUse(pid: number): Promise<boolean> {
  const member = await readProcess(pid);
  return member !== null && !hasEnded(member);
}

async function killProcess(target: ProcessId): Promise<void> {
  const leads = (await readProcess(target.pid))?.pgid === target.pid;
  process.kill(leads ? -target.pid : target.pid, "SIGKILL");

  const isGone = await poll(SIGNAL_MAX_MS, async () => ((await isAlive(target)) ? null : true));
  if (isGone === null) throw new Error(`process ${target.pid} is still running`);
}

/** Removes the packet filters of kvtest. Resolves with false if there are none. */
async function removeFilters(): Promise<boolean> {
  const nft = findExecutable("nft") ?? "nft";
  const tables = await runSystemTool(nft, ["list", "tables"]);
  if (!tables.split("\n").includes(`table inet ${TABLE}`)) return false;
  await runSystemTool(nft, ["delete", "table", "inet", TABLE]);
  return true;
}
