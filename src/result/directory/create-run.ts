/** Creates run directories (`runs/<id>/`) and writes their files. */

import { randomBytes } from "node:crypto";
import {
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  readlinkSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import { FORMAT } from "../../core/format.js";
import { requireNoInput } from "../../core/inputs.js";
import type { RecordedMessage } from "../../core/message.js";
import { formatCommand, type StoreOptions } from "../../core/own-command.js";
import { hideInCommand, hideInOptions } from "../../core/secrets.js";
import type { RerunCommand, RunConfig } from "../../core/test-spec.js";
import { DEFAULT_OUT, RUN_FILES } from "./files.js";

/** The ID of a run is its start time in UTC, such as `20270102-183417`. IDs sort by time. */
export const formatRunId = (startedAt: Date): string =>
  startedAt.toISOString().slice(0, 19).replaceAll(/[-:]/g, "").replace("T", "-");

/**
 * Creates the directory of all runs, unless it exists. A new one ignores itself, so that results stay out
 * of git although no file of the project changes.
 */
export function createRunsFolder(out: string): void {
  const isNew = mkdirSync(out, { recursive: true }) !== undefined;
  if (isNew) writeFileSync(join(out, ".gitignore"), "*\n");
}

/** Creates the folder of a file that the user has named, which may be the first file in `out`. */
export function createFolderOf(file: string, out: string = DEFAULT_OUT): void {
  if (resolve(file).startsWith(join(resolve(out), "/"))) createRunsFolder(out);
  mkdirSync(dirname(file), { recursive: true });
}

/** Creates `out/<id>`, and returns its name. Appends -2, -3, ... to an ID in use. */
export function createDirectory(out: string, id: string): string {
  createRunsFolder(out);
  for (let n = 1; ; n++) {
    const unique = n === 1 ? id : `${id}-${n}`;
    try {
      mkdirSync(join(out, unique));
      return unique;
    } catch (error) {
      if (!isExistsError(error)) throw error;
    }
  }
}

/** A line with `--like` can be completed only once the directory of the run is known. */
interface NewRun extends Omit<RunConfig, "id" | "command" | "like" | "rerun"> {
  readonly command: string | Pick<RerunCommand, "store">;
  readonly rerunStore?: StoreOptions;
}

/** The command that reruns the defect which `like` names, without its secrets. */
export const describeRerun = (store: StoreOptions, like: string): RerunCommand =>
  hideInOptions({ start: formatCommand("run", store), like, store });

/** Creates the directory of a run with config.json and faults.json, and points `latest` to it. */
export function createRun(
  out: string,
  { command, rerunStore, ...config }: NewRun,
  id: string,
): { dir: string; config: RunConfig } {
  const unique = createDirectory(out, id);
  const dir = join(out, unique);

  const like = relative(".", dir);
  const complete = (store: StoreOptions): string =>
    hideInCommand(formatCommand("run", store, "--like", like));
  const full: RunConfig = {
    ...config,
    command: typeof command === "string" ? hideInCommand(command) : complete(command.store),
    like: rerunStore && complete(rerunStore),
    rerun: rerunStore && describeRerun(rerunStore, like),
    id: unique,
  };

  try {
    // The secrets of the command and the settings are hidden already, and kvtest chose the rest.
    writeFileAtomically(join(dir, RUN_FILES.config), formatJson(full));
    writeFileAtomically(join(dir, RUN_FILES.faults), formatJson({ format: FORMAT, trials: [] }));
  } catch (error) {
    rmSync(dir, { recursive: true, force: true });
    throw error;
  }

  updateLatestLink(out, unique);
  return { dir, config: full };
}

/**
 * Writes to a temporary file and renames it, so that the file is never incomplete. The temporary
 * file is new and the rename replaces a link, so nothing is written through links that somebody
 * left in the directory.
 */
export function writeFileAtomically(file: string, text: string | Iterable<string>): void {
  const temporary = `${file}.${randomBytes(6).toString("hex")}.part`;
  try {
    const descriptor = openSync(temporary, "wx");
    try {
      for (const piece of typeof text === "string" ? [text] : text) {
        writeFileSync(descriptor, piece);
      }
    } finally {
      closeSync(descriptor);
    }
    renameSync(temporary, file);
  } catch (error) {
    rmSync(temporary, { force: true });
    throw error;
  }
}

/**
 * Writes a file whose path the user has chosen.
 * @throws UsageError if the file is an input of the command
 */
export function writeOutput(file: string, text: string | Iterable<string>): void {
  requireNoInput(file);
  writeFileAtomically(file, text);
}

const formatJson = (value: unknown): string => `${JSON.stringify(value, null, 2)}\n`;

export const writeJson = (file: string, value: unknown): void =>
  writeFileAtomically(file, formatJson(value));

export const writeMessages = (dir: string, messages: readonly RecordedMessage[]): void =>
  writeFileAtomically(
    join(dir, RUN_FILES.messages),
    messages.map((message) => `${JSON.stringify(message)}\n`).join(""),
  );

/** Points the link `latest` to a run. The link is a convenience, so a failure is ignored. */
export function updateLatestLink(out: string, id: string): void {
  const link = join(out, "latest");
  const temporary = join(out, `.latest.${randomBytes(6).toString("hex")}`);
  try {
    // Throws for a file that is not a link, which must not be replaced.
    if (existsSync(link)) readlinkSync(link);
    symlinkSync(id, temporary);
    renameSync(temporary, link);
  } catch {
    rmSync(temporary, { force: true });
  }
}

const isExistsError = (error: unknown): boolean =>
  error instanceof Error && "code" in error && error.code === "EEXIST";
