/**
 * `kvtest heal` reverts the faults that a killed kvtest process left behind. It reads them from
 * journals, the files in which kvtest records how to undo the faults that it injects.
 */

import { realpathSync, rmSync } from "node:fs";
import { Command } from "commander";
import { sumBy } from "es-toolkit";
import { errorMessage } from "../../checker/base/text.js";
import { describeUndo } from "../../nemesis/heal.js";
import { readUndoJournal } from "../../nemesis/host/undo-journal.js";
import { heal } from "../../nemesis/index.js";
import { openHosts } from "../cluster/open-hosts.js";
import { HOST_OPTIONS } from "../config/options.js";
import { requireHostNames } from "../config/placement.js";
import { isDirectory } from "../result/directory/files.js";
import { listJournals } from "../run/journals.js";
import { EXIT, UsageError } from "./exit.js";
import { addOptions } from "./test-options.js";

interface Flags {
  readonly hosts?: string;
  readonly via?: string;
  readonly json?: boolean;
}

/** The result for one journal. */
interface Report {
  readonly journal: string;
  /** The run directory, or null if the journal belongs to a remote host or cannot be read. */
  readonly run: string | null;
  readonly done: readonly string[];
  /** What is still in effect. */
  readonly left: readonly string[];
  /**
   * Whether the process that injected the faults still runs, so that it will revert them itself.
   */
  readonly isActive: boolean;
}

export function healCommand(): Command {
  return addOptions(new Command("heal"), HOST_OPTIONS)
    .argument("[run...]", "run directories (default: everything that kvtest started as this user)")
    .option("--json", "print the results as JSON")
    .addHelpText(
      "after",
      `
Examples:
  kvtest heal
  kvtest heal runs/latest
  kvtest heal --hosts db-1,db-2,db-3

Healing twice is harmless. Faults of a kvtest that still runs are left to it.
Exit codes: 0 nothing is left, 254 a fault is still in effect, or invalid input`,
    )
    .action(healAll);
}

async function healAll(runs: readonly string[], { hosts, via, json }: Flags): Promise<void> {
  const problems = runs
    .filter((run) => !isDirectory(run))
    .map((run) => `${run}: expected a run directory`);
  if (via !== undefined && hosts === undefined) problems.push(`--via "${via}" requires --hosts`);
  if (problems.length > 0) throw new UsageError("cannot heal:", problems);

  const isEverythingLocal = runs.length === 0 && hosts === undefined;
  const journals = isEverythingLocal
    ? listJournals(null)
    : runs.flatMap((run) => listJournals(realpathSync(run)));
  const reports: Report[] = hosts === undefined ? [] : await healHosts(hosts, via);
  for (const journal of journals) reports.push(await healJournal(journal));

  process.stdout.write(
    json === true ? `${JSON.stringify({ format: 1, reports })}\n` : formatReports(reports),
  );
  process.exitCode = reports.every(({ left }) => left.length === 0) ? EXIT.valid : EXIT.usage;
}

/**
 * Heals remote hosts. A host reverts its faults itself when kvtest is gone, so this is needed only
 * if kvtest's processes on the host were killed too.
 */
async function healHosts(names: string, via: string | undefined): Promise<Report[]> {
  const hosts = await openHosts(requireHostNames(names, via), via);
  try {
    const healed = hosts.map(async ({ name, agent }) =>
      (await agent.heal()).map(({ done, broken }) => ({
        journal: name,
        run: null,
        done,
        left: broken,
        isActive: false,
      })),
    );
    return (await Promise.all(healed)).flat();
  } finally {
    await Promise.all(hosts.map((host) => host.close()));
  }
}

/** Reverts the open faults of a journal, and deletes the journal if none is left. */
async function healJournal(journal: string): Promise<Report> {
  try {
    const { run, open } = readUndoJournal(journal);
    const result = await heal(journal);
    if (result === null) {
      return {
        journal,
        run,
        done: [],
        left: open.map(({ undo }) => describeUndo(undo)),
        isActive: true,
      };
    }
    if (result.broken.length === 0) rmSync(journal, { force: true });
    return { journal, run, done: result.done, left: result.broken, isActive: false };
  } catch (error) {
    const message = errorMessage(error);
    return { journal, run: null, done: [], left: [message], isActive: false };
  }
}

function formatReports(reports: readonly Report[]): string {
  const lines = reports.flatMap(({ journal, run, done, left, isActive }) => [
    `${run ?? journal}${isActive ? ": its kvtest still runs and will revert this itself" : ""}`,
    ...done.map((text) => `  done: ${text}`),
    ...left.map((text) => `  ${isActive ? "in effect" : "failed"}: ${text}`),
  ]);
  const left = sumBy(reports, (report) => report.left.length);
  const end = left === 0 ? "nothing is left to revert" : `${left} still in effect`;
  return `${[...lines, end].join("\n")}\n`;
}
