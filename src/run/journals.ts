/**
 * Creates and lists undo journals: the files that say how to revert what a run has changed on this
 * machine.
 *
 * `kvtest heal` kills processes and writes files according to the journals. So they are kept in a
 * directory that only this user can write to, and never in a run directory, which may come from
 * somebody else.
 */

import { existsSync, lstatSync, mkdirSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import {
  openUndoJournal,
  readUndoJournal,
  type UndoJournal,
} from "../../nemesis/host/undo-journal.js";
import { UsageError } from "../core/usage-error.js";

export const journalFolder = (): string => join(tmpdir(), `kvtest-nemesis-${findUserId()}`);

/**
 * Returns the id that the user has outside of the user namespace, if there is one. Inside of
 * `unshare -Ur`, every user is root.
 */
function findUserId(): number {
  const map = existsSync("/proc/self/uid_map") ? readFileSync("/proc/self/uid_map", "utf8") : "";
  // A namespace of a single user has one line: the id inside, the id outside, and the count 1.
  const outerId = /^\s*\d+\s+(\d+)\s+1\s*$/.exec(map)?.[1];
  return Number(outerId ?? process.getuid?.() ?? 0);
}

/**
 * The journals of this user, or those of one run. Empty if the directory belongs to somebody else.
 */
export function listJournals(run: string | null): readonly string[] {
  const folder = journalFolder();
  if (!existsSync(folder) || !isPrivate(folder)) return [];
  return readdirSync(folder)
    .filter((name) => name.endsWith(".jsonl"))
    .map((name) => join(folder, name))
    .filter((file) => run === null || isOfRun(file, resolve(run)));
}

function isOfRun(file: string, run: string): boolean {
  try {
    return readUndoJournal(file).run === run;
  } catch {
    // The file is not a journal. `kvtest heal` reports such files when it is given no run.
    return false;
  }
}

export interface JournalFile {
  readonly journal: UndoJournal;
  /** Closes the journal, and removes it when there is nothing left to undo. */
  readonly close: () => void;
}

/** The number of journals that this process has created, which makes their names unique. */
let created = 0;

/**
 * Creates the journal for the faults of the run in the directory `run`.
 * @throws UsageError if the directory is not private
 */
export async function createJournal(run: string): Promise<JournalFile> {
  const folder = journalFolder();
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  if (!isPrivate(folder)) {
    throw new UsageError("cannot record the faults of the run:", [
      `${folder} can be changed by other users, so nothing is written there; remove it, or set TMPDIR`,
    ]);
  }

  const file = join(folder, `${process.pid}-${Date.now()}-${++created}.jsonl`);
  const journal = await openUndoJournal(file, { run: resolve(run) });
  return {
    journal,
    close: () => {
      journal.close();
      try {
        if (readUndoJournal(file).open.length === 0) rmSync(file);
      } catch {
        // `kvtest heal` removes a leftover journal, so this error need not fail the run.
      }
    },
  };
}

/** Whether the folder belongs to this user, and neither its group nor others can write to it. */
function isPrivate(folder: string): boolean {
  const status = lstatSync(folder);
  return (
    status.isDirectory() &&
    status.uid === (process.getuid?.() ?? status.uid) &&
    (status.mode & 0o022) === 0
  );
}
