/** Writes kvtest's own log of a run: what kvtest did, what it measured, and what it waited for. */

import { appendFileSync } from "node:fs";
import { join } from "node:path";
import { pino } from "pino";
import type { CommandEvent } from "../../cluster/commands.js";
import { describeCommand } from "../../cluster/launch.js";
import { describeStatus } from "../../cluster/node.js";
import { shorten } from "../../core/exchange-text.js";
import type { Log } from "../../core/log.js";
import { hideSecrets, replaceTexts } from "../../core/secrets.js";
import { RUN_FILES } from "./files.js";

export interface RunLog {
  readonly log: Log;
  readonly logCommand: (event: CommandEvent) => void;
  /**
   * Closes the log. Later lines are dropped, because the cluster may outlive the run and its
   * directory.
   */
  readonly close: () => void;
}

/**
 * Opens the log of a run. Each line is written at once, so a run that is killed leaves them all.
 */
export function openRunLog(dir: string): RunLog {
  const file = join(dir, RUN_FILES.log);
  const logger = pino(
    {
      base: null,
      // A command from before the run brings its own time.
      timestamp: false,
      formatters: { level: (level) => ({ level }) },
    },
    { write: (line) => appendFileSync(file, line) },
  );

  const write: Log = (message, facts = {}, level = "info") => {
    try {
      const time = new Date().toISOString();
      logger[level]({ time, msg: hideSecrets(message), ...replaceTexts(facts, hideSecrets) });
    } catch {
      // The log is no evidence, so a line that does not fit on the disk must not change the run.
    }
  };

  const commands = new CommandLog(write);
  return {
    log(...line) {
      commands.writeRepetitions();
      write(...line);
    },
    logCommand: (event) => commands.add(event),
    close() {
      commands.writeRepetitions();
      logger.level = "silent";
    },
  };
}

/**
 * A command that runs this long is logged before it exits, so that the log shows a command that
 * hangs.
 */
const RUNNING_MS = 1000;

/**
 * Logs the commands that kvtest runs. Some commands are polled, and a client program starts again
 * after each timeout. So a line that repeats is only counted, until a line that is not about a
 * command is due.
 *
 * A failure is no warning, because kvtest also runs commands to find out whether they work.
 */
class CommandLog {
  readonly #write: Log;
  /** The timers of the running commands, by host and process number. */
  readonly #running = new Map<string, NodeJS.Timeout>();
  /** The lines that were written, and how often each has been repeated since. */
  readonly #written = new Map<string, { readonly facts: object; times: number }>();

  constructor(write: Log) {
    this.#write = write;
  }

  add({ time, words, pid, host, end }: CommandEvent): void {
    const [program = "", ...args] = words;
    const command = shorten(describeCommand({ command: program, args }).command);
    const id = `${host} ${pid}`;

    if (end === undefined) {
      const write = () =>
        this.#writeOnce("a command is running", { host, command }, { since: time });
      this.#running.set(id, setTimeout(write, RUNNING_MS).unref());
      return;
    }

    clearTimeout(this.#running.get(id));
    this.#running.delete(id);
    const status = end.error ?? describeStatus(end);
    this.#writeOnce("a command ended", { host, command, status }, { time, tookMs: end.tookMs });
  }

  writeRepetitions(): void {
    const commands = [...this.#written.values()].flatMap(({ facts, times }) =>
      times === 0 ? [] : { ...facts, times },
    );
    if (commands.length > 0) this.#write("commands were repeated", { commands });
    this.#written.clear();
  }

  /**
   * Writes a line, or counts it if a line with the same `facts` was written. `details` may differ.
   */
  #writeOnce(message: string, facts: object, details: object): void {
    const identity = JSON.stringify(facts);
    const earlier = this.#written.get(identity);
    if (earlier !== undefined) {
      earlier.times++;
      return;
    }

    this.#written.set(identity, { facts, times: 0 });
    this.#write(message, { ...facts, ...details });
  }
}
