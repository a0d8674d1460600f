/**
 * Tells `kvtest clean` which results are in use. The kernel keeps that record, so it needs no space on a
 * disk, and ends with the process however that ends.
 */

import { closeSync, constants, openSync, readdirSync, readlinkSync } from "node:fs";
import { dirname } from "node:path";
import { attempt } from "es-toolkit";

/**
 * Opens the folders that the arguments of a command name, until the returned function is called. A path
 * that is no folder, such as `RUN/report.html` or `RUN/DEFECT`, stands for the folder above it.
 */
export function holdNamedFolders(args: readonly string[]): () => void {
  const open = (path: string): number | null =>
    attempt(() => openSync(path, constants.O_RDONLY | constants.O_DIRECTORY))[1];
  const descriptors = args
    .map((word) => word.replace(/^--[\w-]+=/, ""))
    .map((path) => open(path) ?? (path.includes("/") ? open(dirname(path)) : null))
    .filter((descriptor) => descriptor !== null);
  return () => descriptors.forEach((descriptor) => closeSync(descriptor));
}

/** The files and folders that the processes of this user have open, or work in. */
export function listUsedPaths(): readonly string[] {
  const list = (folder: string): readonly string[] => attempt(() => readdirSync(folder))[1] ?? [];
  return list("/proc")
    .filter((name) => /^\d+$/.test(name))
    .flatMap((pid) =>
      ["cwd", ...list(`/proc/${pid}/fd`).map((fd) => `fd/${fd}`)].map(
        (link) => `/proc/${pid}/${link}`,
      ),
    )
    .flatMap((link) => attempt(() => readlinkSync(link))[1] ?? []);
}
