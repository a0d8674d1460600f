/** Starts and stops the cluster of a run. */

import { NO_UNDO_JOURNAL } from "../../nemesis/host/undo-journal.js";
import type { UndoJournal } from "../../nemesis/index.js";
import { hideSecretsInLogs, markLogs } from "../cluster/log-secrets.js";
import type { ConfiguredDatabase, StartContext, StartedDatabase } from "../core/database.js";
import type { TestSpec } from "../core/test-spec.js";
import { createJournal, type JournalFile } from "./journals.js";

/** One cluster from its start to its stop, with its undo journal. */
export class ClusterSession {
  /** The nodes write to `data/` and `logs/` in this directory. */
  readonly #dir: string;
  readonly #test: TestSpec;
  #journalFile: JournalFile | null = null;
  #started: StartedDatabase | null = null;

  constructor(dir: string, test: TestSpec) {
    this.#dir = dir;
    this.#test = test;
  }

  get journal(): UndoJournal {
    return this.#journalFile?.journal ?? NO_UNDO_JOURNAL;
  }

  /**
   * Starts the cluster, and makes its clients.
   * @throws NodeStartError
   */
  async start(
    database: ConfiguredDatabase,
    context: Omit<StartContext, "dir" | "journal">,
  ): Promise<StartedDatabase> {
    // A simulated cluster changes nothing on this machine. Remote hosts have journals of their own.
    if (this.#test.simulated !== true && this.#test.network !== "hosts") {
      this.#journalFile = await createJournal(this.#dir);
    }
    if (this.#test.database.logs !== "none") markLogs(this.#dir);
    this.#started = await database.start({ ...context, dir: this.#dir, journal: this.journal });
    return this.#started;
  }

  /** Stops the nodes and closes the undo journal. The files of the cluster stay. */
  async stop(): Promise<void> {
    try {
      await this.#started?.cluster.stop();
    } finally {
      this.#journalFile?.close();
      this.#journalFile = null;
      hideSecretsInLogs(this.#dir);
    }
  }
}
