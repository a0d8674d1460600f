/**
 * Saves the reruns of a defect, each as soon as it has ended. They are the lines of `reruns.jsonl`, in a
 * folder with the name of the defect, in the directory of the run that has found it.
 *
 * People share run directories, so the file is untrusted: each line is validated, and no link is followed.
 */

import { createHash, randomUUID } from "node:crypto";
import {
  closeSync,
  constants,
  lstatSync,
  mkdirSync,
  openSync,
  readFileSync,
  writeSync,
} from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { attempt, omit, pick, sortBy } from "es-toolkit";
import * as z from "zod";
import { parseJson } from "../../../checker/base/json.js";
import { errorMessage } from "../../../checker/base/text.js";
import { FORMAT } from "../../core/format.js";
import type { ResolvedTest } from "../../core/resolved-test.js";
import { hideInOptions } from "../../core/secrets.js";
import { UsageError } from "../../core/usage-error.js";
import { readPrograms } from "../../result/directory/programs.js";
import { openRegularFile } from "../../result/directory/run-directory.js";
import { refuseLaterFormat } from "../../result/upgrade/formats.js";
import { upgradeRerunLine } from "../../result/upgrade/reruns.js";
import type { ClusterState } from "../pool/policy.js";
import { readProgramState } from "../record/program-state.js";
import type { SearchRecord } from "../record/records.js";
import { findOpenVersion } from "./next-rerun.js";
import { listReruns, type RerunPlan } from "./policy.js";
import { type Rerun, type RerunLog, rerunSchema, type Version, versionSchema } from "./reruns.js";
import { fitToVersion, type RerunTarget } from "./target.js";

export const RERUNS_FILE = "reruns.jsonl";

/** No real file reaches this size. */
const BYTES_MAX = 64 * 2 ** 20;

const lineSchema = z.union([
  z.object({ format: z.literal(FORMAT), version: versionSchema }),
  z.object({ format: z.literal(FORMAT), rerun: rerunSchema }),
]);

export interface RerunFileOptions
  extends Pick<RerunPlan, "target" | "searchId" | "forMs" | "repeats"> {
  /** The directory of the run that has found the defect. */
  readonly dir: string;
  /** The folder that gets the results of runs. Its files are no part of the store. */
  readonly out: string;
  /** Tells apart processes that make reruns side by side. Default: there is only one. */
  readonly part?: number;
  readonly warning: (text: string) => void;
}

export interface RerunFile {
  /** The folder of the defect, in the directory of its run. */
  readonly dir: string;
  readonly plan: RerunPlan;
  /** Saves the reruns among these records that are new or have changed, while the `clusters` still run. */
  readonly save: (records: readonly SearchRecord[], clusters: readonly ClusterState[]) => void;
}

/** Reads the earlier reruns of a defect, and finds the version that the store now has. */
export function openRerunFile(options: RerunFileOptions): RerunFile {
  const { searchId, forMs, repeats, warning } = options;
  const dir = join(options.dir, options.target.shape.signature);
  const read = readRerunLog(options.dir, options.target);

  const now = identifyVersion(options.target.resolved, options);
  const target = fitToVersion(options.target, read, now);
  const open = findOpenVersion(target.shape, read, now);
  const earlier = open === null ? { ...read, versions: [...read.versions, now] } : read;
  // The code cannot change during a gate, whose few reruns are to give a short story above all.
  const countsFirst = repeats === undefined;
  const plan = { target, earlier, version: open ?? now, searchId, forMs, repeats, countsFirst };

  const saved = new Map<string, string>();
  let unsavedVersion = open === null ? `${JSON.stringify({ format: FORMAT, version: now })}\n` : "";
  let hasWarned = false;

  const save: RerunFile["save"] = (records, clusters) => {
    const changed = listReruns(plan, records, clusters)
      .map((rerun) => ({
        id: rerun.id,
        line: `${JSON.stringify(hideInOptions({ format: FORMAT, rerun }))}\n`,
      }))
      .filter(({ id, line }) => saved.get(id) !== line);
    if (changed.length === 0) return;

    try {
      appendLines(dir, unsavedVersion + changed.map(({ line }) => line).join(""));
      unsavedVersion = "";
      for (const { id, line } of changed) saved.set(id, line);
    } catch (error) {
      if (!hasWarned) {
        warning(`cannot save the reruns, so no fix can be confirmed: ${errorMessage(error)}`);
      }
      hasWarned = true;
    }
  };
  return { dir, plan, save };
}

/** A shell changes these by itself, from one command to the next. */
const SHELL_VARIABLES = ["_", "OLDPWD", "PWD", "SHLVL"];

function identifyVersion(
  { test, database, loaded }: ResolvedTest,
  { dir, out, part = 0 }: RerunFileOptions,
): Version {
  const file = typeof loaded.origin?.database === "string" ? loaded.origin.database : "";
  // The nodes get the variables of this process.
  const variables = sortBy(Object.entries(omit(process.env, SHELL_VARIABLES)), [([name]) => name]);
  const programs = pick(loaded.options, ["dbBin", "dbImage", "hosts"]);
  const setup = JSON.stringify([hostname(), part, variables, programs, test.database.settings]);
  return {
    id: randomUUID(),
    code: readProgramState([database], file, [dir, out], Object.keys(readPrograms(dir))),
    setup: digest(setup, 8),
    variables: Object.fromEntries(variables.map(([name, value = ""]) => [name, digest(value, 1)])),
  };
}

const digest = (text: string, bytes: number): string =>
  createHash("sha256").update(text).digest().subarray(0, bytes).toString("hex");

/**
 * Reads the reruns of a defect of this run. Leaves out the lines that are invalid, such as the half that a killed process has written.
 * @throws UsageError if a later release has written one
 */
export function readRerunLog(run: string, { shape }: RerunTarget): RerunLog {
  const dir = join(run, shape.signature);
  const versions: Version[] = [];
  const reruns = new Map<string, Rerun>();
  const [, text] = attempt(() => readText(dir));

  for (const line of text?.split("\n") ?? []) {
    const stored = parseJson(line);
    const refusal = refuseLaterFormat(stored);
    if (refusal !== null) {
      throw new UsageError("cannot read the reruns:", [`${join(dir, RERUNS_FILE)}: ${refusal}`]);
    }
    const { data } = lineSchema.safeParse(upgradeRerunLine(stored));
    if (data === undefined) continue;

    if ("version" in data) versions.push(data.version);
    else if (areValidParts(data.rerun.parts, shape.partCount)) {
      reruns.set(data.rerun.id, data.rerun);
    }
  }
  return { versions, reruns: [...reruns.values()] };
}

const areValidParts = (parts: readonly number[], count: number): boolean =>
  parts.every((part, i) => part < (parts[i + 1] ?? count));

function readText(dir: string): string {
  requireFolder(dir);
  const { fd, bytes } = openRegularFile(join(dir, RERUNS_FILE));
  try {
    return bytes > BYTES_MAX ? "" : readFileSync(fd, "utf8");
  } finally {
    closeSync(fd);
  }
}

function appendLines(dir: string, lines: string): void {
  mkdirSync(dir, { recursive: true });
  requireFolder(dir);
  const { O_WRONLY, O_CREAT, O_APPEND, O_NOFOLLOW, O_NONBLOCK } = constants;
  const fd = openSync(
    join(dir, RERUNS_FILE),
    O_WRONLY | O_CREAT | O_APPEND | O_NOFOLLOW | O_NONBLOCK,
  );
  try {
    // The line break ends any half line that is there.
    writeSync(fd, `\n${lines}`);
  } finally {
    closeSync(fd);
  }
}

function requireFolder(dir: string): void {
  if (!lstatSync(dir).isDirectory()) {
    throw new Error(`${dir} is a link or a file (expected a folder)`);
  }
}
