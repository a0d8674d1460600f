/**
 * Hardware faults for a node of an external database: its clock through libfaketime, its disk through strace and libfiu or
 * a small in-memory file system, and its files while it is stopped. The database definition chooses the libraries.
 */

import { existsSync, mkdirSync, readFileSync, realpathSync, rmSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { explainNoDataDisk } from "../../nemesis/host/data-disk.js";
import { removeFaketimeFiles } from "../../nemesis/host/faketime.js";
import { keepMounts, locateInRoot } from "../../nemesis/host/file-boundary.js";
import { FILE_DAMAGES, listOwnFiles } from "../../nemesis/host/files.js";
import { canMount } from "../../nemesis/host/privileges.js";
import type { FaultyDisk } from "../../nemesis/host/faulty-disk.js";
import {
  damageFiles,
  createFailingCalls,
  type FaultKind,
  createFakeClock,
  createFaultyDisk,
  openDataDisk,
  openSmallDisk,
  wipeFolder,
} from "../../nemesis/index.js";
import { createDraw } from "../../nemesis/schedule/draw.js";
import type { Address } from "../core/endpoint.js";
import { HostError } from "../core/usage-error.js";
import type { HardwareAccess, LaunchCommand, NodeSpec } from "./launch.js";
import type { HardwareFaults, NodeHardware, NodeHardwareOptions } from "./node-hardware.js";

export interface ExternalHardwareOptions extends NodeHardwareOptions {
  readonly spec: NodeSpec;
  readonly config: HardwareAccess;
  /** The kinds of faults in the schedule. */
  readonly faultKinds: ReadonlySet<FaultKind>;
  /** The run directory. Clock settings, file copies and pipes are kept in its subdirectory `hardware/`. */
  readonly dir: string;
  readonly seed: number;
  /** All keys of the test begin with it. Default: unknown. */
  readonly keyPrefix?: string;
}

/** @throws when a library is not installed, or mounting is not permitted */
export async function openExternalHardware(options: ExternalHardwareOptions): Promise<NodeHardware> {
  const { spec, config, faultKinds } = options;
  const address: Address = { host: spec.host, port: spec.port };
  // Libraries are loaded only for faults in the schedule. libfaketime and libfiu crash each other.
  const clock = config.clock === undefined || !faultKinds.has("clock") ? null : createClock(options, address);
  const disk =
    config.disk === undefined || !faultKinds.has("disk") ? null : await openDisk(options, config.disk, address);
  const canLoseUnsynced = typeof config.disk !== "object" && explainNoDataDisk() === null;
  const dataDisk = canLoseUnsynced && faultKinds.has("damage") ? await openDataDisk(resolve(spec.dataDir)) : null;
  let formedMs: number | undefined;
  const dataDir = realpathSync(spec.dataDir);
  const slow = createFaultyDisk(dataDir, options.processes, (path) => locateInRoot(dataDir, path));
  const mounts: ReturnType<typeof keepMounts>[] = [];
  const release = async (): Promise<void> =>
    void (await Promise.all(mounts.splice(0).map(async (kept) => (await kept)?.close())));
  return {
    faults: {
      ...clock?.faults,
      ...combineDisks(slow, disk?.faults ?? {}),
      ...createFileFaults(options, dataDisk && (() => dataDisk.cutPower(release)), () => formedMs),
    },
    wrapLaunch: (launch) => addLibraries(launch, [clock?.env ?? {}, disk?.env ?? {}], hardwarePath(options, "")),
    processReady: async () => {
      const [first] = await options.processes();
      if (first !== undefined) mounts.push(keepMounts(first.pid));
      await mounts.at(-1);
    },
    processEnded: (pid) => {
      clock?.processEnded(pid);
      disk?.processEnded(pid);
    },
    formed: async () => {
      formedMs = Date.now();
      await dataDisk?.sync();
    },
    close: async () => {
      await slow.setDisk(null);
      await release();
      await disk?.close();
      await dataDisk?.close();
    },
  };
}

/** Every disk can be slow. `failing` has the failures that the definition adds. */
const combineDisks = (slow: FaultyDisk, failing: HardwareFaults): HardwareFaults => ({
  diskFailures: [...(failing.diskFailures ?? []), ...slow.diskFailures],
  async setDisk(failure) {
    const isSlow = failure?.kind === "slow";
    await failing.setDisk?.(isSlow ? null : failure);
    await slow.setDisk(isSlow ? failure : null);
  },
  diskHits: async (kind) => (await (kind === "slow" ? slow : failing).diskHits?.(kind)) ?? 0,
});

interface HardwarePart extends Pick<NodeHardware, "faults" | "processEnded"> {
  readonly env: { readonly [name: string]: string };
}

const hardwarePath = ({ dir, spec }: ExternalHardwareOptions, what: string): string =>
  resolve(realpathSync(dir), "hardware", "nodes", spec.name, what);

function createClock(options: ExternalHardwareOptions, address: Address): HardwarePart {
  const { env, setClock } = createFakeClock(hardwarePath(options, "clock"), options.pid);
  const { readClock } = options.config;
  return {
    env,
    faults: { setClock, ...(readClock === undefined ? {} : { readClock: () => read(readClock, address) }) },
    processEnded: removeFaketimeFiles,
  };
}

type Disk = NonNullable<HardwareAccess["disk"]>;

async function openDisk(
  options: ExternalHardwareOptions,
  disk: Disk,
  address: Address,
): Promise<HardwarePart & { close(): Promise<void> }> {
  const { spec, config, pid, journal } = options;
  if (disk !== "libfiu") {
    if (!canMount()) throw new HostError("mounting an in-memory disk requires --network namespaces, or root");
    const small = await openSmallDisk(resolve(spec.dataDir), disk.tmpfsMb * 2 ** 20, journal);
    const { setDisk, diskHits, diskFailures } = small;
    return {
      env: {},
      faults: { setDisk, diskHits, diskFailures },
      close: () => small.close(),
      processEnded: () => undefined,
    };
  }
  const prefix = hardwarePath(options, "calls");
  mkdirSync(dirname(prefix), { recursive: true });
  const { env, setDisk, diskFailures } = await createFailingCalls(prefix, pid, journal);
  const { diskHits } = config;
  return {
    env,
    faults: {
      setDisk,
      diskFailures,
      diskHits: diskHits === undefined ? async () => countDiskErrors(options.logFile) : () => read(diskHits, address),
    },
    // libfiu leaves the pipes of a killed process behind.
    processEnded: (ended) => {
      for (const end of ["in", "out"]) rmSync(`${prefix}-${ended}.${end}`, { force: true });
    },
    close: () => Promise.resolve(),
  };
}

const DISK_ERROR = /ENOSPC|EROFS|\bEIO\b|No space left on device|Read-only file system|Input\/output error/i;

/** Counts the lines of a node's log that report failed disk calls. */
function countDiskErrors(logFile: string): number {
  if (!existsSync(logFile)) return 0;
  return readFileSync(logFile, "utf8")
    .split("\n")
    .filter((line) => DISK_ERROR.test(line)).length;
}

/** Faults in the files of a stopped node. Only a data disk knows which writes were not synced. */
function createFileFaults(
  options: ExternalHardwareOptions,
  cutPower: (() => Promise<string>) | null,
  formedMs: () => number | undefined,
): HardwareFaults {
  const { spec, dir, seed, journal } = options;
  let damages = 0;
  return {
    damages: cutPower === null ? FILE_DAMAGES : [...FILE_DAMAGES, "lose-unsynced"],
    damage: async (damage) => {
      if (damage.kind === "lose-unsynced" && cutPower !== null)
        return { description: await cutPower(), restore: () => Promise.resolve() };
      damages += 1;
      const pick = createDraw(seed + spec.index, damages, "damage");
      let draws = 0;
      return damageFiles(damage, {
        files: () => listOwnFiles(spec.dataDir),
        marker: options.keyPrefix,
        sinceMs: formedMs(),
        copies: resolve(dir, "hardware", "copies"),
        draw: () => pick(String(draws++)),
        journal,
      });
    },
    wipe: async () => wipeFolder(spec.dataDir),
  };
}

const PROBE_TIMEOUT_MS = 2_000;

const read = (probe: NonNullable<HardwareAccess["readClock"]>, address: Address): Promise<number> =>
  probe(address, PROBE_TIMEOUT_MS);

/** Libraries in an existing LD_PRELOAD are kept. `folder` has the files that control them. */
function addLibraries(launch: LaunchCommand, parts: readonly HardwarePart["env"][], folder: string): LaunchCommand {
  const added = Object.fromEntries(parts.flatMap((part) => Object.entries(part)));
  if (Object.keys(added).length === 0) return launch;
  const inherited = launch.env?.["LD_PRELOAD"] ?? process.env["LD_PRELOAD"];
  const libraries = [...parts.map(({ LD_PRELOAD }) => LD_PRELOAD), inherited].filter(Boolean).join(":");
  return { ...launch, env: { ...launch.env, ...added, LD_PRELOAD: libraries }, writable: [folder] };
}
