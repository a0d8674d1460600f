/** Identifies the program that a search tests, so that its results are never taken for those of another. */

import { createHash } from "node:crypto";
import { existsSync, lstatSync, readdirSync, readFileSync, readlinkSync, statSync } from "node:fs";
import { hostname } from "node:os";
import { dirname, join, relative, resolve } from "node:path";
import { attempt, partition } from "es-toolkit";
import * as z from "zod";
import { findImageId, listImages } from "../../cluster/container/container-image.js";
import type { ConfiguredDatabase } from "../../core/database.js";
import { RUN_FILES } from "../../result/directory/files.js";
import { askGit, isRepository } from "../../result/directory/git.js";
import { stampFile } from "../../result/directory/programs.js";
import { RESULTS_FILE } from "./records.js";
import { SKIPPED_FOLDER, surveyFolder } from "./repositories.js";

const digests = z.record(z.string(), z.string());

export const programStateSchema = z.object({
  /** The commit of the working directory; null: not a Git repository. */
  commit: z.string().nullable(),
  /** The commits of its submodules and nested clones, by their paths. */
  nested: digests.optional(),
  /** The container images of the nodes, by their names. As with `programs`, each checkout may have built its own. */
  images: digests.optional(),
  /** The digests that a registry has for those images. They are the same on every machine. */
  pulled: digests.optional(),
  /**
   * Digests of the source files that the commit does not describe, by their paths from the working
   * directory.
   */
  sources: digests,
  /**
   * Digests of the files that start commands name. Every checkout may have built its own, so the parts
   * of a search are compared by them only within one.
   */
  programs: digests,
  /** Digests of the programs that the nodes were seen to run, and of the other files in the working directory. */
  inputs: digests.optional(),
  /** The files there into which a process was writing, as a shell does that keeps the output of kvtest. */
  outputs: z.array(z.string()).readonly().optional(),
  /** As `RunningPrograms`. They are known only once a cluster has run, and are not stored with this. */
  running: digests.optional(),
  host: z.string(),
  /** Tells this copy of the working directory from those on other machines with the same host name. */
  checkout: z.string().optional(),
  /** The working directory on that host. */
  folder: z.string(),
});
export type ProgramState = Readonly<z.output<typeof programStateSchema>>;

/** A file that git does not track counts only if it looks like source, since it may be a log. */
const SOURCE =
  /\.([cm]?[jt]sx?|py|rb|go|rs|c|cc|cpp|h|hpp|java|kt|scala|clj|exs?|erl|hs|ml|cs|zig|lua|php|sh|sql|ya?ml|toml|conf)$/;

/** A store gets its options from such files, so one that appears or vanishes is a change. */
const OPTIONS = /(?:^|\/)\.env(?:\.\w+)?$|\.(?:env|json|ini|cfg|properties)$/;
/** What tools write about a test. A store does not read it. */
const REPORT = /\.(?:log|out|err|xml|html|jsonl|md)$/;
/** A larger input is known by its size and its time, because it may be data of any size. */
const DIGESTED_BYTES_MAX = 2 ** 20;

/**
 * @param results folders with results of kvtest. The files of nodes in them are no source.
 * @param seen the programs that the nodes were seen to run
 */
export function readProgramState(
  databases: readonly Pick<ConfiguredDatabase, "listFiles">[],
  suite: string,
  results: readonly string[] = [],
  seen: readonly string[] = [],
): ProgramState {
  const commit = askGit(".", "rev-parse", "HEAD");
  const isResult = (path: string): boolean =>
    results.some(
      (dir) => resolve(path).startsWith(join(resolve(dir), "/")) && resolve(dir) !== process.cwd(),
    );
  const survey = surveyFolder(".", (folder) => isResult(folder) || isInResults(folder));

  // The programs of the reference store are part of kvtest, so no file of the user belongs to them.
  const isPartOfKvtest = databases.every((database) => database.listFiles === undefined);
  const uncommitted = isPartOfKvtest ? [] : survey.untracked;
  const ignored = isPartOfKvtest ? [] : survey.ignored;

  const isOfStore = (file: string): boolean => {
    // The name of a folder says nothing about a repository within it.
    const repository = findNested(survey.nested, file) ?? ".";
    const folders = relative(repository, file).split("/").slice(0, -1);
    return !isResult(file) && !folders.some((name) => SKIPPED_FOLDER.test(name));
  };
  const sources = [
    ...(isFile(suite) ? [relative(".", suite)] : []),
    ...survey.changed.filter((file) => !isPartOfKvtest || !findNested(survey.nested, file)),
    ...uncommitted.filter((file) => isOfStore(file) && SOURCE.test(file)),
  ];

  // Git ignores `.env` and what was built.
  const others = [...uncommitted, ...ignored]
    .filter((file) => isOfStore(file) && !REPORT.test(file) && !sources.includes(file))
    .filter((file) => !isInResults(file) && lstatSync(file, { throwIfNoEntry: false })?.isFile());
  const written = others.length === 0 ? new Set<string>() : listFilesBeingWritten();
  const [outputs, inputs] = partition(others, (file) => written.has(resolve(file)));

  const programs = databases.flatMap((database) => database.listFiles?.() ?? []).filter(isFile);
  const digestAll = (files: readonly string[]) =>
    Object.fromEntries(files.toSorted().map((file) => [file, digest(file)]));
  const images = isPartOfKvtest ? [] : listImages();
  return {
    commit,
    nested: isPartOfKvtest ? {} : survey.nested,
    images: Object.fromEntries(images.map(({ name, id }) => [name, id])),
    pulled: Object.fromEntries(
      images.flatMap(({ name, digest }) => (digest ? [[name, digest]] : [])),
    ),
    sources: digestAll(sources),
    programs: digestAll(programs),
    inputs: {
      ...Object.fromEntries(inputs.map((file) => [file, digestInput(file)])),
      ...digestAll(seen),
    },
    outputs,
    host: hostname(),
    checkout: identifyCheckout("."),
    folder: process.cwd(),
  };
}

/** The innermost of these repositories that has the file. */
const findNested = (nested: Digests | undefined, file: string): string | undefined =>
  Object.keys(nested ?? {}).findLast((folder) => file.startsWith(`${folder}/`));

/** Whether the file is in the folder of a run or a search, whichever `--out` that had. */
function isInResults(file: string): boolean {
  const folder = dirname(file);
  if (folder === "." || folder === file) return false;
  const marks = [RESULTS_FILE, RUN_FILES.faults];
  return marks.some((mark) => existsSync(join(folder, mark))) || isInResults(folder);
}

/** The files that the processes of this user have open for writing. */
function listFilesBeingWritten(): ReadonlySet<string> {
  const list = (folder: string): readonly string[] => attempt(() => readdirSync(folder))[1] ?? [];
  const descriptors = list("/proc")
    .filter((name) => /^\d+$/.test(name))
    .flatMap((pid) => list(`/proc/${pid}/fd`).map((fd) => `/proc/${pid}/fd/${fd}`));
  // The link of a descriptor has the rights with which that was opened.
  const readIfWritable = (link: string): readonly string[] =>
    attempt(() => (lstatSync(link).mode & 0o200 ? [readlinkSync(link)] : []))[1] ?? [];
  return new Set(descriptors.flatMap(readIfWritable));
}

/** The runners of GitHub have one image, with one host name, and each has a name of its own. */
function identifyCheckout(folder: string): string {
  const [, status] = attempt(() => statSync(folder));
  const facts = [hostname(), process.env["RUNNER_NAME"], status?.ino, status?.birthtimeMs];
  return createHash("sha256").update(JSON.stringify(facts)).digest("hex").slice(0, 16);
}

const isSameCheckout = (a: ProgramState, b: Pick<ProgramState, "host" | "checkout">): boolean =>
  a.host === b.host && (a.checkout ?? b.checkout) === (b.checkout ?? a.checkout);

type Digests = ProgramState["sources"];

/** The files that differ, or that only one side has. */
const listDifferent = (a: Digests, b: Digests): readonly string[] =>
  Object.keys({ ...a, ...b }).filter((file) => a[file] !== b[file]);

/** The files that both sides have, and that differ. */
const listEdited = (a: Digests = {}, b: Digests = {}): readonly string[] =>
  Object.keys(a).filter((file) => Object.hasOwn(b, file) && a[file] !== b[file]);

const describeChange = ([file]: readonly string[]): string | null =>
  file === undefined ? null : `${file} has changed`;

/** Lists the images that differ, with the word that tells them from files. */
const listOtherImages = (a?: Digests, b?: Digests): readonly string[] =>
  listEdited(a, b).map((name) => `the image ${name}`);

const compareSources = (a: ProgramState, b: ProgramState): string | null =>
  a.commit === b.commit
    ? describeChange([
        ...listEdited(a.nested, b.nested),
        ...listDifferent(a.sources, b.sources),
        ...listOtherImages(a.pulled, b.pulled),
      ])
    : `commit ${shortCommit(a.commit)}, not ${shortCommit(b.commit)}`;

/** How the programs of two parts of a search differ, in words; null: they are the same program. */
export function compareParts(a: ProgramState, b: ProgramState): string | null {
  const edited = listEdited(a.inputs, b.inputs);
  // Other checkouts have built their own programs, but must have had the same options.
  const changed = isSameCheckout(a, b)
    ? [
        ...listDifferent(a.programs, b.programs),
        ...listEdited(a.running, b.running),
        ...listOtherImages(a.images, b.images),
        ...edited,
      ]
    : edited.filter((file) => OPTIONS.test(file));
  return compareSources(a, b) ?? describeChange(changed);
}

/** Says what has changed since `then`, so that its results cannot go on `now`. Returns null if nothing has. */
export function findChangeBeforeGoingOn(then: ProgramState, now: ProgramState): string | null {
  const outputs = [...(then.outputs ?? []), ...(now.outputs ?? [])];
  const options = then.inputs && now.inputs ? listDifferent(then.inputs, now.inputs) : [];
  const changed = [
    ...(then.host === now.host ? listDifferent(then.programs, now.programs) : []),
    ...(then.host === now.host ? listOtherImages(then.images, now.images) : []),
    ...listEdited(then.inputs, now.inputs),
    ...options.filter((file) => OPTIONS.test(file) && !outputs.includes(file)),
    ...listRebuilt(then),
  ];
  return compareSources(then, now) ?? describeChange(changed);
}

/** The programs that the nodes have run, and that are now other files. */
const listRebuilt = ({ running = {} }: ProgramState): readonly string[] =>
  Object.keys(running).filter((file) => (stampFile(file) ?? running[file]) !== running[file]);

/**
 * Says how the program differs from a recorded state, or returns null if it does not. It is looked for
 * where it was tested. Elsewhere the working directory may have only some of its files, or none.
 */
export function findChangeSince(state: ProgramState): string | null {
  const isInPlace = state.host === hostname() && existsSync(state.folder);
  const isOwn = isSameCheckout(state, {
    host: hostname(),
    checkout: identifyCheckout(state.folder),
  });
  const folder = isInPlace ? state.folder : ".";

  const files = Object.entries({ ...state.sources, ...(isOwn ? state.programs : {}) });
  for (const [file, recorded] of files) {
    const current = digest(resolve(folder, file));
    // A job that only merges need not fetch the submodules and clones of the others.
    const repository = findNested(state.nested, file);
    const isFetched = repository === undefined || isRepository(resolve(folder, repository));
    const mayBeMissing = !isInPlace || !isFetched || !Object.hasOwn(state.sources, file);
    if (current !== recorded && !(current === MISSING && mayBeMissing)) {
      return `${file} has changed`;
    }
  }

  const inputs = Object.entries(isOwn ? (state.inputs ?? {}) : {})
    .filter(([file, recorded]) => ![recorded, MISSING].includes(digestInput(resolve(folder, file))))
    .map(([file]) => file);
  const rebuilt = isOwn ? [...listRebuilt(state), ...listReplacedImages(state)] : [];
  const change = describeChange([...inputs, ...rebuilt]);
  const hasRepository = state.commit !== null || Object.keys(state.nested ?? {}).length > 0;
  if (change !== null || !hasRepository) return change;

  // The folder comes from a file that anyone may have written, and git can start programs there.
  if (!`${process.cwd()}/`.startsWith(join(resolve(folder), "/"))) {
    return `they were not compared with their repository; merge them in ${folder}`;
  }

  const commit = askGit(folder, "rev-parse", "HEAD");
  if (commit !== null && state.commit !== null && commit !== state.commit) {
    return `it tested commit ${shortCommit(state.commit)}, and this is ${shortCommit(commit)}`;
  }
  const { nested, changed } = surveyFolder(folder, isInResults);
  // Only the repositories that the results have recorded can be compared.
  const isComparable = (file: string): boolean => {
    const repository = findNested(nested, file);
    return repository === undefined
      ? state.commit !== null
      : Object.hasOwn(state.nested ?? {}, repository);
  };
  const edited = changed.filter(
    (file) => isComparable(file) && !Object.hasOwn(state.sources, file),
  );
  return describeChange([...listEdited(state.nested, nested), ...edited]);
}

/** The images whose names now stand for others. Without an engine, none is known to. */
function listReplacedImages({ images = {} }: ProgramState): readonly string[] {
  const present = Object.entries(images).map(
    ([name, id]) => [name, findImageId(name) ?? id] as const,
  );
  return listOtherImages(images, Object.fromEntries(present));
}

const shortCommit = (commit: string | null): string => commit?.slice(0, 10) ?? "unknown";

const MISSING = "missing";
const isFile = (file: string): boolean => attempt(() => statSync(file).isFile())[1] === true;
const digest = (file: string): string =>
  (isFile(file)
    ? attempt(() => createHash("sha256").update(readFileSync(file)).digest("hex").slice(0, 16))[1]
    : null) ?? MISSING;

const digestInput = (file: string): string =>
  (attempt(() => statSync(file).size)[1] ?? 0) > DIGESTED_BYTES_MAX
    ? (stampFile(file) ?? MISSING)
    : digest(file);
