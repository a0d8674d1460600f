/** Identifies the history that a verdict is about, so that a changed file is noticed. */

import { createHash } from "node:crypto";
import { closeSync, readSync } from "node:fs";
import { join } from "node:path";
import { errorMessage } from "../../../checker/base/text.js";
import { RUN_FILES } from "./files.js";
import { openRegularFile, readVerdict } from "./run-directory.js";

const CHUNK_BYTES = 1 << 20;

/**
 * The SHA-256 hash of a file, in hexadecimal.
 * @throws when the file cannot be read
 */
export function hashFile(file: string): string {
  const hash = createHash("sha256");
  const { fd } = openRegularFile(file);
  try {
    const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
    for (let size = readSync(fd, chunk); size > 0; size = readSync(fd, chunk)) {
      hash.update(chunk.subarray(0, size));
    }
  } finally {
    closeSync(fd);
  }
  return hash.digest("hex");
}

/**
 * Describes how the history has changed since `verdict.json` was written. Returns null if the
 * history is unchanged, or if there is no verdict.
 */
export function describeChangedHistory(dir: string): string | null {
  const judged = readVerdict(dir)?.history;
  if (judged === undefined) return null;

  const file = join(dir, RUN_FILES.history);
  try {
    if (hashFile(file) === judged.sha256) return null;
  } catch (error) {
    return `${file} cannot be compared with the history that ${RUN_FILES.verdict} is about: ${errorMessage(error)}`;
  }
  return `${file} has changed since ${RUN_FILES.verdict} was written (for ${judged.events} events, SHA-256 ${judged.sha256.slice(0, 12)}...)`;
}
