/**
 * Hides the secrets that nodes have logged. They write their logs themselves, so that can happen only once
 * they have ended: kvtest does it, or its guardian if kvtest was killed.
 *
 * Until then the directory of the run has a mark. If both were killed, a workflow deletes the logs beside it.
 */

import { existsSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { hideSecrets } from "../core/secrets.js";

export const RAW_LOGS_MARK = "logs-may-have-secrets";

export const markLogs = (dir: string): void => writeFileSync(join(dir, RAW_LOGS_MARK), "");

/** Does nothing unless the directory has the mark. It follows no link. */
export function hideSecretsInLogs(dir: string): void {
  const mark = join(dir, RAW_LOGS_MARK);
  if (!existsSync(mark)) return;

  const folder = join(dir, "logs");
  const entries = existsSync(folder) ? readdirSync(folder, { withFileTypes: true }) : [];
  for (const { name } of entries.filter((entry) => entry.isFile())) {
    const file = join(folder, name);
    const text = readFileSync(file, "utf8");
    const hidden = hideSecrets(text);
    if (hidden === text) continue;

    writeFileSync(`${file}.new`, hidden);
    renameSync(`${file}.new`, file);
  }
  rmSync(mark);
}
