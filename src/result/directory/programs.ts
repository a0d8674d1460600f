/**
 * `programs.json` of a run: the files that the processes of its nodes were seen to run. A definition may
 * name only a start script, so this is how kvtest knows the program behind that.
 */

import { readFileSync, readlinkSync, statSync } from "node:fs";
import { join, relative, resolve } from "node:path";
import { attempt } from "es-toolkit";
import * as z from "zod";
import { FORMAT } from "../../core/format.js";
import { writeJson } from "./create-run.js";
import { RUN_FILES } from "./files.js";
import { parseRunFile } from "./run-directory.js";

/** The size and the time of the last change of each file, by its absolute path. */
export type RunningPrograms = { readonly [file: string]: string };

const fileSchema = z.object({
  format: z.literal(FORMAT),
  programs: z.record(z.string(), z.string()),
});

/** Returns undefined unless it is a regular file. */
export function stampFile(file: string): string | undefined {
  const [, status] = attempt(() => statSync(file));
  return status?.isFile() ? `${status.size} ${status.mtimeMs}` : undefined;
}

/** Saves what these processes run. The files in the directory of the run are data, and are left out. */
export function savePrograms(dir: string, pids: readonly number[]): void {
  const own = join(resolve(dir), "/");
  const entries = pids.flatMap((pid) =>
    listFilesOfProcess(pid).flatMap((file) => {
      // In a container, the same path may be another file.
      const stamp = stampFile(file);
      const isSame = stamp !== undefined && stamp === stampFile(`/proc/${pid}/root${file}`);
      return isSame && !file.startsWith(own) ? [[file, stamp] as const] : [];
    }),
  );
  if (entries.length === 0) return;
  writeJson(join(dir, RUN_FILES.programs), {
    format: FORMAT,
    programs: Object.fromEntries(entries),
  });
}

/** Its executable, and whatever its arguments may name, such as a script, a jar or a file of options. */
function listFilesOfProcess(pid: number): readonly string[] {
  const [, files] = attempt(() => {
    // Seen from outside of a sandbox, each of its paths begins with its root.
    const root = readlinkSync(`/proc/${pid}/root`);
    const follow = (link: string): string =>
      join("/", relative(root, readlinkSync(`/proc/${pid}/${link}`)));
    const words = readFileSync(`/proc/${pid}/cmdline`, "utf8").split(/[\0=:]/);
    return [follow("exe"), ...words.map((word) => resolve(follow("cwd"), word))];
  });
  return files ?? [];
}

/** The result is empty if the run has no such file, or that is invalid. */
export function readPrograms(dir: string): RunningPrograms {
  const read = parseRunFile(dir, "programs", (text) => ({
    ok: true,
    value: fileSchema.parse(JSON.parse(text)).programs,
  }));
  return read.ok ? read.value : {};
}
