/** Writes kvtest's own log of a run: what it did, what it measured, and what it waited for. */

import { appendFileSync } from "node:fs";
import { join } from "node:path";
import { pino } from "pino";
import type { Log } from "../core/log.js";
import { hideSecrets, replaceTexts } from "../core/secrets.js";
import { RUN_FILES } from "./files.js";

export interface RunLog {
  readonly log: Log;
  /** Later lines are dropped, because the cluster may outlive the run and its directory. */
  readonly close: () => void;
}

/** Each line is written at once, so a run that is killed leaves all its lines. */
export function openRunLog(dir: string): RunLog {
  const file = join(dir, RUN_FILES.log);
  const logger = pino(
    {
      base: null,
      timestamp: pino.stdTimeFunctions.isoTime,
      formatters: { level: (level) => ({ level }) },
    },
    { write: (line) => appendFileSync(file, line) },
  );

  const log: Log = (message, facts = {}, level = "info") => {
    try {
      logger[level]({ msg: hideSecrets(message), ...replaceTexts(facts, hideSecrets) });
    } catch {
      // The log is no evidence, so a line that does not fit on the disk must not change the run.
    }
  };
  return { log, close: () => void (logger.level = "silent") };
}
