/**
 * A file that lists what must be undone, so that `heal` can repair the system after a crash of the
 * harness:
 *
 *     {"journal":1,"owner":{"pid":4242,"startTicks":77123}}
 *     {"n":1,"begun":{"undo":"continue","processes":[{"pid":4250,"startTicks":77140}]}}
 *     {"n":1,"ended":true}
 *
 * Each entry is written before its operation, so an entry may describe something that never
 * happened; every undo must be harmless then. If a crash cuts off the last line, its operation did
 * not happen.
 *
 * `heal` kills processes and writes files according to a journal, so only read journals that nobody
 * else could write.
 */

import {
  closeSync,
  existsSync,
  fstatSync,
  ftruncateSync,
  openSync,
  readFileSync,
  writeSync,
} from "node:fs";
import * as z from "zod";
import { parseJson } from "../../checker/base/json.js";
import type { ProcessId } from "../system.js";
import { readProcessId } from "./processes.js";

const processId = z.object({ pid: z.int().min(2), startTicks: z.int().nonnegative() });
const processes = z.array(processId).readonly();
const path = z.string().startsWith("/");

// Every kind of undo with what kvtest writes for it: `heal` must not do anything else.
const undo = z.discriminatedUnion("undo", [
  /** Sends SIGCONT to those processes that are still the original ones, and to their groups. */
  z.object({ undo: z.literal("continue"), processes }),
  /** Sends SIGKILL to programs that were started only for the run. */
  z.object({ undo: z.literal("end"), processes }),
  /** Deletes the packet filters of kvtest from the network namespace of this process. */
  z.object({ undo: z.literal("firewall") }),
  /** Removes the queueing discipline of kvtest from a network device. */
  z.object({ undo: z.literal("traffic-control"), device: z.string().regex(/^[^\s/]{1,15}$/) }),
  /** Restores the file from `copy`. */
  z.object({ undo: z.literal("file"), path, copy: path }),
]);

/**
 * How to undo one operation, by any process that reads it. Processes are identified by their number
 * and start time, so that no other process is hit.
 */
export type Undo = Readonly<z.output<typeof undo>>;

/** Records how to revert each change, so that `heal` can do it after a crash. */
export interface UndoJournal {
  /** Must be called before the operation. Returns the number of the entry for `end`. */
  begin(undo: Undo): number;
  /** Must be called after the undo. */
  end(n: number): void;
  close(): void;
}

/**
 * Opens a journal for appending, and keeps its existing entries.
 *
 * @param file the journal, which is created if it does not exist
 * @param options `run` is a directory that the entries belong to
 * @throws if the file cannot be opened, or is no journal
 */
export async function openUndoJournal(
  file: string,
  { run }: { readonly run?: string } = {},
): Promise<UndoJournal> {
  const read = existsSync(file) ? readUndoJournal(file) : null;
  const fd = openSync(file, "a");
  let last = read?.last ?? 0;

  // The lines are not synced: the file survives a crash of the harness, and a crash of the machine
  // reverts most faults anyway.
  const write = (line: object): void => {
    const { size } = fstatSync(fd);
    try {
      writeSync(fd, `${JSON.stringify(line)}\n`);
    } catch (error) {
      // Half a line would make the next entry unreadable.
      ftruncateSync(fd, size);
      throw error;
    }
  };

  if (read !== null && !read.isComplete) writeSync(fd, "\n");
  const own = await readProcessId(process.pid);
  let isOpen = true;
  write({ journal: 1, owner: { pid: process.pid, startTicks: own?.startTicks ?? 0 }, run });

  return {
    begin(undo) {
      if (!isOpen) throw new Error(`${file} is closed`);
      last += 1;
      write({ n: last, begun: undo });
      return last;
    },
    end: (n) => {
      // Entries that end after the journal was closed stay open, and `heal` finds nothing left to
      // do.
      if (isOpen) write({ n, ended: true });
    },
    close: () => {
      if (isOpen) closeSync(fd);
      isOpen = false;
    },
  };
}

/** Used when no journal is kept. */
export const NO_UNDO_JOURNAL: UndoJournal = {
  begin: () => 0,
  end: () => undefined,
  close: () => undefined,
};

export interface UndoJournalContents {
  /** The process that wrote last; null for an empty file. */
  readonly owner: ProcessId | null;
  /** The directory that the entries belong to, or null if none was given. */
  readonly run: string | null;
  /** Entries not yet undone, oldest first. */
  readonly open: readonly { readonly n: number; readonly undo: Undo }[];
  /** The highest entry number. */
  readonly last: number;
  /** False if the last line was cut off. */
  readonly isComplete: boolean;
}

/**
 * Reads a journal, and finds the entries that have not been undone.
 * @throws if the file cannot be read, or if a line other than a cut-off one is not a journal entry
 */
export function readUndoJournal(file: string): UndoJournalContents {
  const text = readFileSync(file, "utf8");
  const isComplete = text === "" || text.endsWith("\n");
  const lines = text.split("\n");

  const open = new Map<number, Undo>();
  let owner: ProcessId | null = null;
  let run: string | null = null;
  let last = 0;

  lines.forEach((line, i) => {
    if (line === "") return;
    const entry = parseLine(line);
    if (entry === null) {
      // A crash leaves half a line at the end of the file, or before the first line of the next
      // owner.
      if (i === lines.length - 1 || parseLine(lines[i + 1] ?? "")?.owner !== undefined) return;
      throw new Error(`${file}:${i + 1}: not an entry of an undo journal: ${line.slice(0, 80)}`);
    }

    if (entry.owner !== undefined) owner = entry.owner;
    if (entry.run !== undefined) run = entry.run;
    if (entry.n === undefined) return;
    last = Math.max(last, entry.n);
    if (entry.begun !== undefined) open.set(entry.n, entry.begun);
    if (entry.ended === true) open.delete(entry.n);
  });
  return { owner, run, open: [...open].map(([n, undo]) => ({ n, undo })), last, isComplete };
}

const line = z.object({
  owner: processId.nullish(),
  run: z.string().exactOptional(),
  n: z.int().positive().exactOptional(),
  begun: undo.exactOptional(),
  ended: z.boolean().exactOptional(),
});

const parseLine = (text: string): z.output<typeof line> | null =>
  line.safeParse(parseJson(text)).data ?? null;
