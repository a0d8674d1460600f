/**
 * The disk of a node of an external database: its faults, and what a power failure or a failed sync
 * leaves on it. strace does both, but a process can have only one tracer. So the watch of the syncs also
 * holds or fails them, and any other fault of the disk interrupts it.
 */

import { existsSync, realpathSync } from "node:fs";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { SyncFault } from "../../nemesis/host/call-tracer.js";
import { type DataDisk, explainNoDataDisk, openDataDisk } from "../../nemesis/host/data-disk.js";
import {
  createFaultyDisk,
  explainNoDiskFaults,
  type FaultyDisk,
} from "../../nemesis/host/faulty-disk.js";
import { locateInRoot } from "../../nemesis/host/file-boundary.js";
import { runSystemTool } from "../../nemesis/host/run-program.js";
import { type PowerCut, SyncWatch } from "../../nemesis/host/sync-watch.js";
import type { DiskFailure } from "../../nemesis/system.js";
import type { HardwareFaults, NodeHardwareOptions } from "./node-hardware.js";

interface NodeDiskOptions extends Pick<NodeHardwareOptions, "processes" | "unmount"> {
  readonly dataDir: string;
  /** Whether the power may fail at some time. */
  readonly mayLosePower: boolean;
  /** As in `FaultNeeds`. */
  readonly followsSyncs: boolean;
  /** The prefix of the keys of the test, if it is known. */
  readonly keyPrefix?: string;
}

/** A sync that is held for a torn write must outlast a kill on a busy machine. */
const HELD_SYNCS: SyncFault = {
  failure: { kind: "slow", on: "fsync", delayMs: 1000 },
  onHit: () => undefined,
};
const HOLD_POLL_MS = 5;

export class NodeDisk {
  readonly #options: NodeDiskOptions;
  readonly #folder: string;
  /** With root, a file system of its own also loses what strace cannot follow. */
  readonly #dataDisk: DataDisk | null;
  readonly #faultyDisk: FaultyDisk;
  readonly #watch: SyncWatch;
  readonly #hitsOfWatch = { slow: 0, errors: 0, full: 0, "read-only": 0 };
  #failure: DiskFailure | null = null;
  /** The same failure, if it is one of syncs. */
  #syncFault: SyncFault | null = null;
  #isWatchWanted: boolean;
  #holdsSyncs = false;
  #isPaused = false;
  #hasStarted = false;
  #queue: Promise<unknown> = Promise.resolve();

  static async open(options: NodeDiskOptions): Promise<NodeDisk> {
    const canMount = options.mayLosePower && explainNoDataDisk() === null;
    return new NodeDisk(options, canMount ? await openDataDisk(resolve(options.dataDir)) : null);
  }

  private constructor(options: NodeDiskOptions, dataDisk: DataDisk | null) {
    const { processes } = options.processes;
    const folder = realpathSync(options.dataDir);
    this.#options = options;
    this.#folder = folder;
    this.#dataDisk = dataDisk;
    this.#isWatchWanted = options.followsSyncs;
    this.#faultyDisk = createFaultyDisk(folder, processes, (path) => locateInRoot(folder, path));
    this.#watch = new SyncWatch(folder, {
      processes,
      keyPrefix: options.keyPrefix,
      whileStopped: (work) => this.#whileStopped(work),
    });
  }

  readonly faults: HardwareFaults = {
    diskHits: async (kind) => (await this.#faultyDisk.diskHits(kind)) + this.#hitsOfWatch[kind],
    setDisk: (failure) =>
      this.#change(() => {
        const isOfSyncs = failure !== null && "on" in failure && failure.on === "fsync";
        const onHit = (count: number) => void (this.#hitsOfWatch[failure!.kind] += count);
        this.#failure = failure;
        this.#syncFault = isOfSyncs ? { failure, onHit } : null;
      }),
    watchSyncs: async (losesParts = false) => {
      // A file system of its own can lose everything without slowing the node down.
      await this.#change(() => (this.#isWatchWanted ||= losesParts || this.#dataDisk === null));
      return () => this.#change(() => (this.#isWatchWanted = this.#options.followsSyncs));
    },
    holdSyncs: async (signal) => {
      await this.#change(() => (this.#holdsSyncs = true));
      while (this.#isWatched && !this.#watch.isHoldingSync && !signal.aborted) {
        await sleep(HOLD_POLL_MS);
      }
    },
    // The watch stops the node for a moment, and must neither end a pause nor be ended by a resume.
    pause: () =>
      this.#enqueue(async () => {
        await this.#options.processes.pause();
        this.#isPaused = true;
      }),
    resume: () =>
      this.#enqueue(() => {
        this.#isPaused = false;
        return this.#options.processes.resume();
      }),
  };

  /** As in `NodeHardware`. */
  beforeStart(): Promise<((pid: number) => Promise<void>) | undefined> {
    return this.#enqueue(async () => {
      this.#isPaused = false;
      this.#holdsSyncs = false;
      if (!this.#isWatched) return undefined;

      if (await this.#watch.dropFailed()) await this.#options.unmount();
      return (pid: number) => this.#enqueue(() => this.#followStart(pid));
    });
  }

  /** A watch that has missed calls, or the start, begins anew. */
  processReady(): Promise<void> {
    return this.#enqueue(async () => {
      if (this.#isWatched) await this.#watch.follow(this.#chooseSyncFault());
    });
  }

  /** Unless the first start was followed, what it has written counts as synced. */
  async formed(): Promise<void> {
    if (!this.#options.followsSyncs) await this.#dataDisk?.sync();
  }

  /** Drops all that was not synced, or with `draw` a part of it. The node must be down. */
  cutPower(draw?: () => number): Promise<PowerCut> {
    return this.#enqueue(async () => {
      const cut = await this.#watch.cutPower(draw);
      if (this.#dataDisk === null) return cut;
      if (cut.isPartial !== true) return this.#dataDisk.sync().then(() => cut);

      // The file system drops the rest, and must keep what the watch has left.
      const kept = (cut.followed ?? []).map((file) => join(this.#folder, file)).filter(existsSync);
      if (kept.length > 0) await runSystemTool("sync", [this.#folder, ...kept]);
      const description = await this.#dataDisk.cutPower(this.#options.unmount);
      return {
        description: cut.isUnfollowed ? description : `${cut.description}; then ${description}`,
      };
    });
  }

  /** Changes the files of the node, which must be down. All that they have then counts as synced. */
  changeFiles<Result>(change: () => Result | Promise<Result>): Promise<Result> {
    return this.#enqueue(async () => {
      await this.#watch.stop("the node has not run since kvtest changed its files");
      return change();
    });
  }

  close(): Promise<void> {
    return this.#enqueue(async () => {
      this.#isWatchWanted = false;
      await this.#watch.stop("the node was stopped");
      await this.#faultyDisk.setDisk(null);
      await this.#options.unmount();
      await this.#dataDisk?.close();
    });
  }

  get #isWatched(): boolean {
    const isFree = this.#failure === null || this.#syncFault !== null;
    return this.#isWatchWanted && isFree && explainNoDiskFaults() === null;
  }

  #chooseSyncFault(): SyncFault | null {
    return this.#syncFault ?? (this.#holdsSyncs ? HELD_SYNCS : null);
  }

  async #followStart(pid: number): Promise<void> {
    // What kvtest has put there is no work of the node.
    if (!this.#hasStarted) await this.#dataDisk?.sync();
    this.#hasStarted = true;
    if (this.#isWatched) await this.#watch.followStart(pid, this.#chooseSyncFault());
  }

  /** Changes the state, and gives the node the tracer that it then needs. */
  #change(changeState: () => unknown): Promise<void> {
    return this.#enqueue(async () => {
      changeState();
      if (this.#isWatched) {
        await this.#faultyDisk.setDisk(null);
        await this.#watch.follow(this.#chooseSyncFault());
      } else {
        await this.#watch.stop(
          "without root, kvtest cannot follow syncs while it delays or fails writes",
        );
        await this.#faultyDisk.setDisk(this.#failure);
      }
    });
  }

  async #whileStopped(work: () => Promise<void>): Promise<void> {
    if (this.#isPaused) return work();

    // This fails if the node has just ended.
    const { pause, resume } = this.#options.processes;
    await pause().catch(() => undefined);
    try {
      await work();
    } finally {
      await resume();
    }
  }

  #enqueue<Result>(work: () => Promise<Result>): Promise<Result> {
    const done = this.#queue.then(work);
    this.#queue = done.catch(() => undefined);
    return done;
  }
}
