/**
 * Emulated clock and disk faults. The configuration names a file that describes them:
 *
 *     {"clock":{"offsetMs":-500,"rate":1,"sinceMs":1795250738058},"disk":{"kind":"slow","on":"fsync","delayMs":40}}
 *
 * The node reads the file every 10 ms. If the file is missing or unreadable, there are no faults.
 */

import fs from "node:fs";

const POLL_MS = 10;

/**
 * The wall clock shows the true time + `offsetMs`; since `sinceMs` (true time) it runs at `rate`.
 */
export interface EmulatedClockSkew {
  readonly offsetMs: number;
  readonly rate: number;
  readonly sinceMs: number;
}

export type EmulatedDiskFault =
  | { readonly kind: "full" | "read-only" }
  | {
      readonly kind: "errors";
      readonly on: "read" | "write" | "fsync";
      readonly probability?: number;
    }
  | { readonly kind: "slow"; readonly on: "write" | "fsync"; readonly delayMs: number };

interface Hardware {
  readonly clock?: EmulatedClockSkew | null;
  readonly disk?: EmulatedDiskFault | null;
}

let hardware: Hardware = {};
let reload: (() => void) | null = null;

export const emulatedClockSkew = (): EmulatedClockSkew | null => hardware.clock ?? null;
export const emulatedDiskFault = (): EmulatedDiskFault | null => hardware.disk ?? null;

/** Reads the file immediately. A busy node may not have read it since the file last changed. */
export const reloadHardwareFile = (): void => reload?.();

/** Reads the file now and every `POLL_MS` from now on. */
export function watchHardwareFile(file: string): void {
  let lastText = "";
  const poll = (): void => {
    const text = readText(file);
    if (text === lastText) return;
    lastText = text;
    hardware = parseHardware(text);
  };
  reload = poll;
  poll();
  setInterval(poll, POLL_MS).unref();
}

function readText(file: string): string {
  try {
    // The file is mostly missing, and an exception costs several times as much as this look.
    return fs.existsSync(file) ? fs.readFileSync(file, "utf8") : "";
  } catch {
    return "";
  }
}

function parseHardware(text: string): Hardware {
  try {
    // The harness always replaces the file as a whole, so a parse error does not mean that the file
    // is half written, and reading it again would not help.
    return text === "" ? {} : (JSON.parse(text) as Hardware);
  } catch {
    return {};
  }
}
