/** Loads and validates a suite file. Problems are reported with their lines. */

import { basename, dirname, extname, resolve } from "node:path";
import type { TestSource } from "../spec/test.js";
import type { ParseResult } from "../config/flags.js";
import { parseSuite, type Suite, type SuiteProblem } from "./definition.js";
import { findSuiteFile, locateIn, readConfigFile, type ReadSuccess, SUITE_FILES } from "../spec/config-file.js";
import { findSource, isTest } from "../spec/database.js";

export interface LoadedSuite {
  readonly file: string;
  /** The directory of the suite file. */
  readonly cwd: string;
  readonly suite: Suite;
  /** The line where test 0, 1, ... is defined; null for a suite in TypeScript or JavaScript. */
  readonly lineOf: (test: number) => number | null;
}

export type LoadResult =
  | { readonly ok: true; readonly loaded: LoadedSuite }
  | { readonly ok: false; readonly what: string; readonly problems: readonly string[] };

/** `given`: a file, or a directory to search. Default: the current directory. `seed`: for tests without one. */
export async function loadSuite(given: string | undefined, seed: number): Promise<LoadResult> {
  const file = findSuiteFile(given ?? ".");
  if (file === null) {
    const where = given ?? "this folder";
    const problems = [`${where}: expected a suite file, or a directory with one of ${SUITE_FILES.join(", ")}`];
    return { ok: false, what: "no suite found:", problems };
  }
  const what = `invalid suite ${file}:`;
  const read = await readConfigFile(file);
  if ("problems" in read) return { ok: false, what, problems: read.problems };
  const cwd = resolve(dirname(file));
  const named = new Map<string, ParseResult<TestSource>>();
  for (const name of listNamedDatabases(read.data)) named.set(name, await findSource(name, cwd));
  // A file that exports one test is a suite too.
  const data = isTest(read.data) ? { tests: [{ name: basename(file, extname(file)), test: read.data }] } : read.data;
  const parsed = parseSuite(data, seed, { named, cwd, locate: locateIn(file, read, ["database"]) });
  if (!parsed.ok)
    return { ok: false, what, problems: parsed.problems.map((problem) => formatProblem(problem, read.lineOf)) };
  return { ok: true, loaded: { file, cwd, suite: parsed.suite, lineOf: (test) => read.lineOf(["tests", test]) } };
}

/** The values of the flag `db` in a suite that has not been validated yet. */
function listNamedDatabases(data: unknown): ReadonlySet<string> {
  const runOf = (value: unknown): unknown => (value as { readonly run?: unknown } | null | undefined)?.run;
  const tests = (data as { readonly tests?: unknown } | null | undefined)?.tests;
  const names = [data, ...(Array.isArray(tests) ? tests : [])]
    .map((part) => (runOf(part) as { readonly db?: unknown } | null | undefined)?.db)
    .filter((name) => name !== undefined);
  return new Set(names.map(String));
}

function formatProblem({ path, message }: SuiteProblem, lineOf: ReadSuccess["lineOf"]): string {
  const line = lineOf(path);
  const place = path.map((part, i) => (typeof part === "number" ? `[${part}]` : i === 0 ? part : `.${part}`)).join("");
  return `${line === null ? "" : `line ${line}: `}${place === "" ? "" : `${place}: `}${message}`;
}
