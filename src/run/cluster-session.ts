/**
 * Starts, keeps and stops a cluster. A cluster usually serves one run. In a campaign it serves one
 * run after the other, and each run uses keys of its own.
 */

import { cpSync, existsSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type { NodeExit } from "../../checker/run/run-record.js";
import { FAULT_KINDS } from "../../nemesis/fault.js";
import { NO_UNDO_JOURNAL } from "../../nemesis/host/undo-journal.js";
import type { UndoJournal } from "../../nemesis/index.js";
import type { ConfiguredDatabase, StartContext, StartedDatabase } from "../core/database.js";
import type { Log } from "../core/log.js";
import type { TestSpec } from "../core/test-spec.js";
import { type FaultNeeds, mergeNeeds, NO_NEEDS } from "../core/trial.js";
import { createDirectory } from "../directory/create-run.js";
import { hideSecretsInLogs } from "../directory/node-logs.js";
import { createJournal, type JournalFile } from "./journals.js";

/** One cluster from its start to its stop, with its directory and its undo journal. */
export class ClusterSession {
  /** The nodes write to `data/` and `logs/` in this directory. */
  readonly dir: string;
  readonly needs: FaultNeeds;
  readonly startedMs = performance.now();
  readonly #test: TestSpec;
  #journalFile: JournalFile | null = null;
  #started: StartedDatabase | null = null;
  /** The nodes that have exited between two runs. The later run records these exits. */
  readonly #exits: NodeExit[] = [];
  /** The log of the latest run. */
  #log: Log | undefined;

  constructor(dir: string, test: TestSpec, needs: FaultNeeds) {
    this.dir = dir;
    this.#test = test;
    this.needs = needs;
  }

  get journal(): UndoJournal {
    return this.#journalFile?.journal ?? NO_UNDO_JOURNAL;
  }

  /**
   * Starts the cluster unless it is running, and makes the clients of a run.
   * @throws NodeStartError
   */
  async connect(
    database: ConfiguredDatabase,
    runContext: Omit<StartContext, "dir" | "journal" | "needs">,
  ): Promise<StartedDatabase> {
    // A simulated cluster changes nothing on this machine. Remote hosts have journals of their own.
    if (this.#test.simulated !== true && this.#test.network !== "hosts") {
      this.#journalFile ??= await createJournal(this.dir);
    }

    // The nodes keep the log function of the first run, so that function forwards to the latest
    // log.
    this.#log = runContext.log;
    const log: Log = (...line) => this.#log?.(...line);
    if (this.#started !== null) {
      const ageMs = Math.round(performance.now() - this.startedMs);
      log("the cluster of the run before is still running", { ageMs });
    }

    const context = { ...runContext, log, dir: this.dir, journal: this.journal, needs: this.needs };
    this.#started = await (this.#started === null
      ? database.start(context)
      : this.#started.reconnect!(context));

    const exitsBetweenRuns = this.#exits.splice(0);
    return { ...this.#started, exits: [...exitsBetweenRuns, ...(this.#started.exits ?? [])] };
  }

  /** Leaves the cluster running, and gives the run in `runDir` a copy of the logs so far. */
  detach(runDir: string): void {
    this.#started!.cluster.watchExits?.((exit) => void this.#exits.push(exit));
    cpSync(join(this.dir, "logs"), join(runDir, "logs"), { recursive: true });
    hideSecretsInLogs(runDir);
  }

  /** Stops the nodes and closes the undo journal. The files of the cluster stay. */
  async stop(): Promise<void> {
    try {
      await this.#started?.cluster.stop();
    } finally {
      this.#journalFile?.close();
      this.#journalFile = null;
      if (this.#test.database.logs !== "none") hideSecretsInLogs(this.dir);
    }
  }
}

/**
 * A cluster is replaced at this age. No run deletes its data, so an older cluster could fill its
 * disk or its quota, and the database would be blamed for the outage.
 */
const AGE_MAX_MS = 5 * 60_000;

/**
 * Keeps a cluster for runs that all have the same database, settings and nodes. The database must
 * have `canReconnect`.
 */
export class ClusterKeeper {
  #session: ClusterSession | null = null;

  get hasCluster(): boolean {
    return this.#session !== null;
  }

  /**
   * Returns the cluster of the previous run. If that cluster is too old, or is not set up for the
   * faults of this run, it is replaced by a new cluster in `out`.
   */
  async take(out: string, test: TestSpec, needed: FaultNeeds): Promise<ClusterSession> {
    const earlier = this.#session;
    // The next runs will select other trials of the same kinds.
    const kinds = FAULT_KINDS.filter((kind) => test.nemesis.selectedFrom?.includes(kind));
    const needs = mergeNeeds(earlier?.needs ?? { ...NO_NEEDS, kinds }, needed);
    const isYoung = earlier !== null && performance.now() - earlier.startedMs < AGE_MAX_MS;
    if (isYoung && isDeepStrictEqual(needs, earlier.needs)) return earlier;

    await this.release();
    const dir = join(out, createDirectory(out, "cluster"));
    this.#session = new ClusterSession(dir, test, needs);
    return this.#session;
  }

  /**
   * Stops the cluster and removes its files. `runDir` gets the data of the nodes, which may show
   * the cause of what that run has found.
   */
  async release(runDir?: string): Promise<void> {
    const session = this.#session;
    this.#session = null;
    if (session === null) return;

    await session.stop();
    const data = join(session.dir, "data");
    if (runDir !== undefined && existsSync(data)) renameSync(data, join(runDir, "data"));
    rmSync(session.dir, { recursive: true, force: true });
  }
}
