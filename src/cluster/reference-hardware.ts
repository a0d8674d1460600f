/**
 * Hardware faults of a reference-store node. The node reads clock and disk faults from a file. Its
 * log is damaged directly while the node is stopped. Both happen on the machine where the node
 * runs.
 */

import { mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { damageFiles, wipeFolder } from "../../nemesis/index.js";
import { createDraw } from "../../nemesis/schedule/draw.js";
import type { Damage } from "../../nemesis/system.js";
import type { Address } from "../core/endpoint.js";
import type { HardwareFaults } from "./node-hardware.js";

/** Arguments and results are JSON values, because the node may be on a remote host. */
export interface ReferenceHardware
  extends Required<Pick<HardwareFaults, "setClock" | "setDisk" | "diskHits" | "wipe">> {
  readonly damage: (
    damage: Damage,
  ) => Promise<{ readonly description: string | null; readonly id: number }>;
  /** Restores the files from before the damage with this number. */
  readonly restore: (id: number) => Promise<void>;
}

interface ReferenceHardwareOptions {
  /** The `hardwareFile` in the node's configuration. Its directory is created. */
  readonly file: string;
  readonly dataDir: string;
  /** Determines which bits are flipped. */
  readonly seed: number;
}

/** The faults of a node. `http` returns the current address of the node's HTTP server. */
export const createReferenceFaults = (
  { damage, restore, ...hardware }: ReferenceHardware,
  http: () => Address,
): HardwareFaults => ({
  ...hardware,
  async damage(kind) {
    const { description, id } = await damage(kind);
    return { description, restore: () => restore(id) };
  },
  async readClock() {
    const { host, port } = http();
    const response = await fetch(`http://${host}:${port}/clock`, {
      signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS),
    });
    const { value } = (await response.json()) as { readonly value?: unknown };
    if (typeof value !== "number") {
      throw new Error(`invalid clock reading from the node: ${JSON.stringify(value)}`);
    }
    return value;
  },
});

export function createReferenceHardware({
  file,
  dataDir,
  seed,
}: ReferenceHardwareOptions): ReferenceHardware {
  mkdirSync(dirname(file), { recursive: true });
  const state: { clock: object | null; disk: object | null } = { clock: null, disk: null };
  const write = async (): Promise<void> => {
    // The file is renamed into place, so that the node never reads half of it. The wait gives the
    // node time to read it.
    writeFileSync(`${file}.new`, JSON.stringify(state));
    renameSync(`${file}.new`, file);
    await new Promise((resolve) => void setTimeout(resolve, NODE_POLL_MS));
  };

  const restores: (() => Promise<void>)[] = [];
  return {
    setClock(clock) {
      state.clock = clock === null ? null : { ...clock, sinceMs: Date.now() };
      return write();
    },
    setDisk(failure) {
      state.disk = failure;
      return write();
    },
    diskHits: async () => readNumberFile(`${file}.hits`) ?? 0,
    damage: async (damage) => {
      const pick = createDraw(seed, restores.length + 1, "damage");
      let draws = 0;
      const { description, restore } = damageFiles(damage, {
        files: () => [join(dataDir, "log")],
        copies: join(dirname(file), "copies"),
        syncedBytes: () => readNumberFile(`${file}.synced`),
        draw: () => pick(String(draws++)),
      });
      return { description, id: restores.push(restore) - 1 };
    },
    restore: async (id) => restores[id]?.(),
    wipe: async () => wipeFolder(dataDir),
  };
}

/**
 * How long the node gets to notice a change. This is three times the interval at which the node
 * reads the file (10 ms).
 */
const NODE_POLL_MS = 30;
const REQUEST_TIMEOUT_MS = 2_000;

function readNumberFile(path: string): number | null {
  try {
    return Number(readFileSync(path, "utf8"));
  } catch {
    return null;
  }
}
