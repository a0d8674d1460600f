/** Reads the history that a run has recorded. */

import { join } from "node:path";
import type { History } from "../../../checker/history/operation.js";
import { readHistoryFile } from "../../../src/result/directory/history-file.js";

export async function readRecordedHistory(dir: string): Promise<History> {
  const read = await readHistoryFile(join(dir, "history.jsonl"), {});
  if (!read.ok) throw new Error(`${dir}: cannot read the history`);
  return read.history;
}
