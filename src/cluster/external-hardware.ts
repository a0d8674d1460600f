/**
 * Hardware faults for a node of an external database: its clock through libfaketime, its disk
 * through strace, and its files while it is stopped.
 */

import { realpathSync } from "node:fs";
import { resolve } from "node:path";
import { explainNoDataDisk } from "../../nemesis/host/data-disk.js";
import { removeFaketimeFiles } from "../../nemesis/host/faketime.js";
import { locateInRoot } from "../../nemesis/host/file-boundary.js";
import { FILE_DAMAGES, listOwnFiles } from "../../nemesis/host/files.js";
import {
  keepAll,
  type PowerCut,
  type SlowSyncs,
  type SyncWatch,
  watchSyncs,
} from "../../nemesis/host/sync-watch.js";
import {
  createFakeClock,
  createFaultyDisk,
  damageFiles,
  type FaultKind,
  openDataDisk,
  wipeFolder,
} from "../../nemesis/index.js";
import { createDraw } from "../../nemesis/schedule/draw.js";
import type { Address } from "../core/endpoint.js";
import { explainNoPowerFailure } from "./fault-support.js";
import type { HardwareAccess, LaunchCommand, NodeSpec } from "./launch.js";
import type { HardwareFaults, NodeHardware, NodeHardwareOptions } from "./node-hardware.js";

export interface ExternalHardwareOptions extends NodeHardwareOptions {
  readonly spec: NodeSpec;
  readonly config: HardwareAccess;
  /** The kinds of faults in the schedule. */
  readonly faultKinds: ReadonlySet<FaultKind>;
  /** The run directory. Clock settings and file copies are kept in its subdirectory `hardware/`. */
  readonly dir: string;
  readonly seed: number;
  /** The prefix of all keys of the test, if it is known. */
  readonly keyPrefix?: string;
}

/**
 * Sets up the clock, the disk and the file faults of a node.
 * @throws when libfaketime is not installed
 */
export async function openExternalHardware(
  options: ExternalHardwareOptions,
): Promise<NodeHardware> {
  const { spec, config, faultKinds, unmount } = options;
  const address: Address = { host: spec.host, port: spec.port };

  // libfaketime is loaded only if the schedule has clock faults.
  const needsClock = config.clock !== undefined && faultKinds.has("clock");
  const clock = needsClock ? createClock(options, address) : null;

  // A disk of its own loses all that was not synced, but needs root.
  const canMount = explainNoDataDisk() === null;
  const dataDisk =
    canMount && faultKinds.has("damage") ? await openDataDisk(resolve(spec.dataDir)) : null;

  let formedMs: number | undefined;
  const dataDir = realpathSync(spec.dataDir);
  const disk = createFaultyDisk(dataDir, options.processes, (path) => locateInRoot(dataDir, path));

  // Without a disk of its own, strace follows the syncs of the node while a trial asks for that. A
  // process can have only one tracer, so a disk fault interrupts it, unless it only slows the syncs.
  let isWatchWanted = false;
  let hasDiskFault = false;
  let slowSyncs: SlowSyncs | undefined;
  let heldSyncs = 0;
  let watch = Promise.resolve<SyncWatch | null>(null);
  const replaceWatch = async (isWanted: boolean): Promise<void> => {
    watch = watch.then(async (earlier) => {
      await earlier?.close();
      return isWanted ? watchSyncs(dataDir, options.processes, slowSyncs) : null;
    });
    await watch;
  };
  const renewWatch = () => replaceWatch(isWatchWanted && !hasDiskFault);

  const cutPower = async (): Promise<PowerCut> => {
    if (dataDisk !== null) return { description: await dataDisk.cutPower(unmount) };

    // The end of a disk fault must not close the watch while it drops writes.
    const current = watch;
    const cut = current.then((one) => one?.cutPower());
    watch = Promise.allSettled([cut]).then(() => current);
    return (
      (await cut) ?? keepAll("without root, a disk fault keeps kvtest from following the syncs")
    );
  };

  return {
    faults: {
      ...clock?.faults,
      diskHits: async (kind) => (await disk.diskHits(kind)) + (kind === "slow" ? heldSyncs : 0),
      async setDisk(failure) {
        hasDiskFault = true;
        await renewWatch();

        const isForWatch = isWatchWanted && failure?.kind === "slow" && failure.on === "fsync";
        slowSyncs = isForWatch
          ? { delayMs: failure.delayMs, onHeld: (count) => (heldSyncs += count) }
          : undefined;
        await disk.setDisk(isForWatch ? null : failure);
        hasDiskFault = failure !== null && !isForWatch;
        await renewWatch();
      },
      async watchSyncs() {
        isWatchWanted = dataDisk === null;
        await renewWatch();
        return () => {
          isWatchWanted = false;
          return renewWatch();
        };
      },
      ...createFileFaults(
        options,
        explainNoPowerFailure() === null ? cutPower : null,
        () => formedMs,
      ),
    },
    wrapLaunch: (launch) => {
      // The new process is watched once it is ready.
      void replaceWatch(false);
      return clock === null ? launch : addLibrary(launch, clock.env, hardwarePath(options, ""));
    },
    processReady: renewWatch,
    processEnded: (pid) => clock?.processEnded(pid),
    formed: async () => {
      formedMs = Date.now();
      // An installation is long on the disk when the power fails.
      await dataDisk?.sync();
    },
    close: async () => {
      await replaceWatch(false);
      await disk.setDisk(null);
      await unmount();
      await dataDisk?.close();
    },
  };
}

interface FakeClock extends Pick<NodeHardware, "faults" | "processEnded"> {
  readonly env: { readonly [name: string]: string };
}

const hardwarePath = ({ dir, spec }: ExternalHardwareOptions, what: string): string =>
  resolve(realpathSync(dir), "hardware", "nodes", spec.name, what);

function createClock(options: ExternalHardwareOptions, address: Address): FakeClock {
  const { env, setClock } = createFakeClock(hardwarePath(options, "clock"));
  const { readClock } = options.config;
  return {
    env,
    faults: {
      setClock,
      ...(readClock && { readClock: () => readClock(address, PROBE_TIMEOUT_MS) }),
    },
    processEnded: removeFaketimeFiles,
  };
}

/** Faults in the files of a stopped node. */
function createFileFaults(
  options: ExternalHardwareOptions,
  cutPower: (() => Promise<PowerCut>) | null,
  formedMs: () => number | undefined,
): HardwareFaults {
  const { spec, dir, seed, journal, unmount } = options;
  // Unmounting syncs the file system, which the fault need not wait for.
  const changeFiles = async <Result>(change: () => Result | Promise<Result>): Promise<Result> => {
    try {
      return await change();
    } finally {
      void unmount();
    }
  };

  let damages = 0;
  return {
    damages: cutPower === null ? FILE_DAMAGES : [...FILE_DAMAGES, "lose-unsynced"],
    damage: async (damage) => {
      if (damage.kind === "lose-unsynced" && cutPower !== null) {
        return { ...(await changeFiles(cutPower)), restore: () => Promise.resolve() };
      }

      damages += 1;
      const pick = createDraw(seed + spec.index, damages, "damage");
      let draws = 0;
      const damaging = () =>
        damageFiles(damage, {
          files: () => listOwnFiles(spec.dataDir),
          marker: options.keyPrefix,
          sinceMs: formedMs(),
          copies: resolve(dir, "hardware", "copies"),
          draw: () => pick(String(draws++)),
          journal,
        });
      const result = await changeFiles(damaging);
      return { ...result, restore: () => changeFiles(() => result.restore()) };
    },
    wipe: () => changeFiles(() => wipeFolder(spec.dataDir)),
  };
}

const PROBE_TIMEOUT_MS = 2_000;

/**
 * Adds a library to LD_PRELOAD, before those that are there already. `folder` has the files that
 * control the library.
 */
function addLibrary(launch: LaunchCommand, added: FakeClock["env"], folder: string): LaunchCommand {
  const inherited = launch.env?.["LD_PRELOAD"] ?? process.env["LD_PRELOAD"];
  const libraries = [added["LD_PRELOAD"], inherited].filter(Boolean).join(":");
  return { ...launch, env: { ...launch.env, ...added, LD_PRELOAD: libraries }, writable: [folder] };
}
