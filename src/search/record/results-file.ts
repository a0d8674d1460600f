/**
 * The `results.jsonl` of a suite, a campaign or a sweep: a header, the lines that its command appends,
 * and an end. A part that was killed continues from its file, and the files of all parts are merged.
 *
 * The file is only appended to, so a process that was killed loses one line at most. Each line has a
 * checksum that covers the one before, so a line that was changed or lost is noticed.
 */

import { createHash } from "node:crypto";
import {
  appendFileSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  truncateSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { attempt, pick } from "es-toolkit";
import * as z from "zod";
import { isObject, parseJson } from "../../../checker/base/json.js";
import { commitSchema } from "../../core/commit.js";
import { FORMAT } from "../../core/format.js";
import { readInput, recordInput } from "../../core/inputs.js";
import type { ResolvedTest } from "../../core/resolved-test.js";
import { hideInOptions } from "../../core/secrets.js";
import { UsageError } from "../../core/usage-error.js";
import { readVersionOfKvtest } from "../../core/version.js";
import { readCommit } from "../../result/directory/checkout.js";
import { createDirectory, formatRunId } from "../../result/directory/create-run.js";
import { CLUSTERS_DIR } from "../../result/directory/files.js";
import { type RunningPrograms, readPrograms } from "../../result/directory/programs.js";
import { upgradeCommands } from "../../result/upgrade/commands.js";
import { refuseLaterFormat } from "../../result/upgrade/formats.js";
import { upgradeResults } from "../../result/upgrade/results.js";
import { PARTS_MAX, type Part, WHOLE } from "./parts.js";
import {
  compareParts,
  findChangeBeforeGoingOn,
  programStateSchema,
  readProgramState,
} from "./program-state.js";
import { RESULTS_FILE } from "./records.js";
import { lineSchema } from "./schemas.js";

const headerSchema = z.object({
  kind: z.literal("header"),
  format: z.literal(FORMAT),
  version: z.string(),
  startedAt: z.string(),
  commit: commitSchema.optional(),
  /** What has written the file, such as "sweep". It decides which kinds of lines follow. */
  writer: z.string(),
  /** The folder of the file, as the paths in it begin. */
  dir: z.string(),
  /** The suite file, as the user named it. */
  file: z.string(),
  seed: z.int().nonnegative(),
  part: z.object({ index: z.int().nonnegative(), count: z.int().positive().max(PARTS_MAX) }),
  /** Only a part has it, because only a part can be continued or merged. */
  program: programStateSchema.optional(),
  /** The options that say what runs, and for how long. */
  options: z.array(z.string()).readonly(),
  tests: z
    .array(
      z.object({
        name: z.string(),
        index: z.int().nonnegative(),
        expect: z.array(z.string()).readonly(),
        expected: z.enum(["valid", "invalid"]),
        unknown: z.enum(["fail", "retry", "pass"]),
        database: z.string(),
        faults: z.array(z.string()).readonly(),
      }),
    )
    .readonly(),
});
export type ResultsHeader = Readonly<z.output<typeof headerSchema>>;

/** A line of the file. Each command declares the kinds of its own. */
export interface ResultsLine {
  readonly kind: string;
}

export interface ResultsFile<Line extends ResultsLine> {
  readonly header: ResultsHeader;
  /** The folder in which it was found. */
  readonly dir: string;
  /** What the command has appended, as far as it is intact. */
  readonly lines: readonly Line[];
  readonly isFinished: boolean;
  /** The number of the first line that is not as it was written, or follows a lost one. */
  readonly damaged: number | null;
}

/**
 * Reads the results in a folder, in today's format. Returns null if they have no header.
 *
 * @throws UsageError if a later release has written them
 */
export function readResultsFile<Line extends ResultsLine>(dir: string): ResultsFile<Line> | null {
  const file = join(dir, RESULTS_FILE);
  const read = readResults(file);
  const [first, ...others] = read.lines;
  const refusal = refuseLaterFormat(read.unchecked);
  if (refusal !== null) throw new UsageError("cannot read the results:", [`${file}: ${refusal}`]);
  if (!isObject(first)) return null;

  const readSweep = () => parseJson(attempt(() => readInput(join(dir, "sweep.json")))[1] ?? "");
  const upgraded = upgradeResults(first, others.filter(isObject), readSweep);
  const stored = headerSchema.safeParse(upgraded.header).data;
  if (stored === undefined) return null;

  // The folder may have been moved. Its texts must not control a terminal.
  const revise = (field: string, given: unknown): unknown => {
    const value = upgradeCommands(field, given);
    return typeof value === "string"
      ? value.replaceAll(stored.dir, () => dir).replace(CONTROLS, "")
      : value;
  };
  const revised = JSON.parse(JSON.stringify(upgraded.lines), revise) as readonly Line[];
  const areValid = revised.map((line) => lineSchema.safeParse(line).success);
  const lines = revised.filter((_, i) => areValid[i]);

  const program = stored.program && { ...stored.program, running: listRunningPrograms(dir) };
  const invalid = areValid.indexOf(false);
  return {
    header: { ...stored, program },
    dir,
    lines: lines.filter(({ kind }) => kind !== "end"),
    isFinished: !read.isTorn && lines.at(-1)?.kind === "end",
    damaged: read.lines.indexOf(undefined) + 1 || (invalid < 0 ? null : invalid + 2),
  };
}

/** What the nodes of the clusters in this folder of results have run. */
function listRunningPrograms(dir: string): RunningPrograms {
  const clusters = join(dir, CLUSTERS_DIR);
  const names = existsSync(clusters) ? readdirSync(clusters) : [];
  return Object.assign({}, ...names.map((name) => readPrograms(join(clusters, name))));
}

const CONTROLS = /[^\P{Cc}\n]/gu;

/** Lists the folders with results in or below this path, which may also be such a file. */
export function findResultFolders(path: string): readonly string[] {
  if (!statSync(path).isDirectory()) return [dirname(path)];
  if (existsSync(join(path, RESULTS_FILE))) return [path];

  return readdirSync(path, { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => join(path, name))
    .sort()
    .flatMap(findResultFolders);
}

/** What a command is about to run. */
interface Planned extends Pick<ResultsHeader, "file" | "seed" | "options"> {
  /** Learns what becomes of the unfinished results of the same part. */
  readonly note: (text: string) => void;
  /** Null if the work is not divided. */
  readonly part: Part | null;
  readonly tests: readonly (Omit<ResultsHeader["tests"][number], "database" | "faults"> & {
    readonly resolved: ResolvedTest;
  })[];
}

export interface OpenResults<Line extends ResultsLine> {
  readonly dir: string;
  readonly header: ResultsHeader;
  /** What an earlier process has written, or null if these results are new. */
  readonly earlier: ResultsFile<Line> | null;
  readonly append: (line: Line) => void;
  /** Marks the results as finished, so that no later process continues them. */
  readonly finish: () => void;
}

/**
 * Continues the unfinished results of the same part in `out`, or else begins new ones in a folder
 * with this name.
 */
export function openResultsFile<Line extends ResultsLine>(
  out: string,
  name: string,
  planned: Planned,
): OpenResults<Line> {
  const { file, seed, options, part, tests, note } = planned;
  const startedAt = new Date();
  const databases = tests.map(({ resolved }) => resolved.database);
  const wanted: ResultsHeader = {
    kind: "header",
    format: FORMAT,
    version: readVersionOfKvtest(),
    startedAt: startedAt.toISOString(),
    commit: readCommit(),
    writer: name,
    dir: "",
    file,
    seed,
    part: part ?? WHOLE,
    program: part === null ? undefined : readProgramState(databases, file, [out]),
    options,
    tests: tests.map(({ resolved: { test }, ...one }) => ({
      ...pick(one, ["name", "index", "expect", "expected", "unknown"]),
      database: test.database.title ?? test.database.name,
      faults: test.nemesis.faults,
    })),
  };

  const found = part && findUnfinished<Line>(out, name, part);
  const obstacle = found && findObstacle(found.header, wanted);
  const earlier = obstacle === null ? found : null;
  if (found && obstacle) note(`the results in ${found.dir} are not continued: ${obstacle}`);
  if (earlier !== null) note(`continuing the results in ${earlier.dir}`);
  const id = `${formatRunId(startedAt)}-${nameFolder(name, part ?? WHOLE)}`;
  const dir = earlier?.dir ?? join(out, createDirectory(out, id));
  const header = earlier?.header ?? { ...wanted, dir };

  const append = openResults(join(dir, RESULTS_FILE));
  if (earlier === null) append(header);
  return { dir, header, earlier, append, finish: () => append({ kind: "end" }) };
}

/** Says why a command cannot go on with unfinished results, or returns null if it can. */
function findObstacle(found: ResultsHeader, wanted: ResultsHeader): string | null {
  const other =
    findOtherSearch(found, wanted) ?? describeDifference("the seed", found.seed, wanted.seed);
  return other === null
    ? findChangeBeforeGoingOn(found.program!, wanted.program!)
    : `they have ${other}`;
}

/** The end of the name of a part's folder. */
const nameFolder = (name: string, { index, count }: Part): string =>
  count === 1 ? name : `${name}-${index + 1}-of-${count}`;

/** The latest results with this name and of this part in `out`, unless they are finished or damaged. */
export function findUnfinished<Line extends ResultsLine>(
  out: string,
  name: string,
  part: Part,
): ResultsFile<Line> | null {
  const latest = (existsSync(out) ? readdirSync(out, { withFileTypes: true }) : [])
    .filter((entry) => entry.isDirectory() && entry.name.includes(`-${nameFolder(name, part)}`))
    .map((entry) => join(out, entry.name))
    .filter((dir) => lstatSync(join(dir, RESULTS_FILE), { throwIfNoEntry: false })?.isFile())
    .sort()
    .at(-1);
  const file = latest === undefined ? null : attempt(() => readResultsFile<Line>(latest))[1];
  const canGoOn = file?.header.program && !file.isFinished && file.damaged === null;
  return canGoOn && isDeepStrictEqual(file.header.part, part) ? file : null;
}

/** Says why two headers are not those of the same search, or returns null. Seeds may differ. */
export const findDifference = (a: ResultsHeader, b: ResultsHeader): string | null =>
  findOtherSearch(a, b) ?? (a.program && b.program ? compareParts(a.program, b.program) : null);

function findOtherSearch(a: ResultsHeader, b: ResultsHeader): string | null {
  const listNames = ({ tests }: ResultsHeader) => tests.map(({ name }) => name);
  return (
    describeDifference("kvtest", a.version, b.version) ??
    describeDifference("number of parts", a.part.count, b.part.count) ??
    describeDifference("options", a.options.join(" "), b.options.join(" ")) ??
    describeDifference("tests", listNames(a), listNames(b))
  );
}

const describeDifference = (what: string, one: unknown, other: unknown): string | null =>
  isDeepStrictEqual(one, other) ? null : `${what} ${String(one)}, not ${String(other)}`;

/**
 * Returns a function that appends a line. Half a line, as a killed process may have left, is
 * removed first.
 */
function openResults(file: string): (line: object) => void {
  mkdirSync(dirname(file), { recursive: true });
  const bytes = existsSync(file) ? readFileSync(file) : Buffer.alloc(0);
  const length = bytes.lastIndexOf("\n") + 1;
  if (length < bytes.length) truncateSync(file, length);

  // The next checksum continues from that of the last whole line.
  let { sum } = splitLine(bytes.toString("utf8", 0, length).split("\n").at(-2) ?? "");

  return (line) => {
    const json = JSON.stringify(hideInOptions(line));
    sum = checksum(sum, json);
    appendFileSync(file, `${json.slice(0, -1)},"sum":"${sum}"}\n`);
  };
}

/**
 * Reads the lines of a results file. A line is undefined if it is not as it was written, or follows
 * a lost one. `isTorn` says whether half a line follows the last one.
 */
function readResults(file: string) {
  // A killed process may have left half a character, and the checksums notice any other damage.
  recordInput(file);
  const texts = readFileSync(file, "utf8").split("\n");
  const isTorn = texts.pop() !== "";
  const split = texts.map(splitLine);
  const lines = split.map(({ json, sum }, i) =>
    sum === checksum(split[i - 1]?.sum ?? "", json) ? parseJson(json) : undefined,
  );
  // A later format may have other checksums.
  return { lines, isTorn, unchecked: parseJson(texts[0] ?? "") };
}

const checksum = (previous: string, json: string): string =>
  createHash("sha256").update(previous).update(json).digest("hex").slice(0, 16);

/** Takes the checksum out of a line. It is empty if the line has none. */
function splitLine(text: string): { readonly json: string; readonly sum: string } {
  const [, start, sum = ""] = /^(.*),"sum":"(\w+)"}\r?$/s.exec(text) ?? [];
  return { json: start === undefined ? text : `${start}}`, sum };
}
