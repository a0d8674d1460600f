/**
 * Removes the private keys that nodes and clients have made, copied or logged, because people share
 * run directories. The guardian does it, so that it also happens when kvtest is killed.
 */

import { lstatSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { hidePrivateKeys } from "../core/secrets.js";

/** Files with keys or settings are smaller than this. Larger ones would take long to search. */
const KEY_FILE_BYTES_MAX = 2 ** 20;

/** Searches a file, or all files below a folder. It follows no link, and never throws. */
export function removePrivateKeys(path: string, bytesMax = KEY_FILE_BYTES_MAX): void {
  try {
    const status = lstatSync(path);
    if (status.isDirectory()) {
      for (const name of readdirSync(path)) removePrivateKeys(join(path, name), bytesMax);
    }
    if (!status.isFile() || status.size > bytesMax) return;

    const text = readFileSync(path, "latin1");
    const hidden = hidePrivateKeys(text);
    if (hidden === text) return;

    // The file may be read-only, or a hard link to the user's own key.
    rmSync(path);
    writeFileSync(path, hidden, { encoding: "latin1", flag: "wx", mode: status.mode & 0o777 });
  } catch {
    // A file that is gone or closed to this user must not keep the others from being searched.
  }
}

/** These folders of a run have all that its nodes and clients write (see `node-files.ts`). */
export function removeKeysOfRun(dir: string): void {
  removePrivateKeys(join(dir, "data"));
  removePrivateKeys(join(dir, ".clients"));
  removePrivateKeys(join(dir, "logs"), Number.POSITIVE_INFINITY);
}
