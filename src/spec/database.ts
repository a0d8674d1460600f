/** Finds the database that `--db` names, or that an earlier run tested. */

import { existsSync } from "node:fs";
import * as z from "zod";
import { isObject } from "../../checker/base/json.js";
import { toKebabCase } from "../../checker/base/text.js";
import { dirname, extname, resolve } from "node:path";
import type { DatabaseDefinition } from "../definition/database.js";
import type { TestConfig } from "../config/config.js";
import { configureDatabase, type DatabaseFlags, PLAIN_VALUE, REFERENCE_DB } from "../config/external-test.js";
import type { ParseResult } from "../config/flags.js";
import { invalidValue } from "../config/invalid-value.js";
import type { BuiltInDatabase } from "../database/built-in.js";
import { DATABASES } from "../database/catalogue.js";
import type { TestCode } from "../run/database.js";
import { quoteArgument } from "../core/quote-argument.js";
import { HIDDEN } from "../core/secrets.js";
import { UsageError } from "../core/usage-error.js";
import { findSuiteFile, locateIn, readConfigFile } from "./config-file.js";
import {
  createCode,
  DATABASE_NAMES,
  findNamedSource,
  hasCustomParts,
  readDatabase,
  readTest,
  type Test,
  type TestSource,
} from "./test.js";

/** @throws UsageError if kvtest has no database of that name */
export function requireBuiltIn(name: string): BuiltInDatabase {
  const database = Object.hasOwn(DATABASES, name) ? DATABASES[name] : undefined;
  if (database !== undefined) return database;
  throw new UsageError("invalid options:", [
    invalidValue("--db", name, `expected one of ${Object.keys(DATABASES).join(", ")}`),
  ]);
}

/** With the default settings. */
export function defineBuiltIn(database: BuiltInDatabase): DatabaseDefinition {
  const chosen = configureDatabase({ database, isBuiltIn: true }, {});
  if (!chosen.ok) throw new Error(`invalid definition of a built-in database: ${chosen.problems.join("; ")}`);
  return chosen.value.definition;
}

/** `db`: a name or a file, whose code is executed. Default: the reference store. @throws UsageError */
export async function requireSource(db = REFERENCE_DB): Promise<TestSource> {
  const source = await findSource(db, ".");
  if (source.ok) return source.value;
  throw new UsageError("invalid database:", source.problems);
}

/** What a message calls the database of a test. */
export const nameDatabase = ({ protocol }: TestConfig): string =>
  protocol.mode === "external" ? protocol.database : "the reference store";

/** Whether a test can be repeated only with a file that the user names. */
export const needsUserCode = (test: TestConfig): boolean =>
  hasCustomParts(test) || (test.protocol.mode === "external" && test.protocol.isBuiltIn !== true);

/**
 * The code of a recorded run, with the recorded settings. A run directory is untrusted: it can only choose among the built-in
 * databases. `db`: the file that the user named for anything else. Its programs are those that the user names too.
 */
export async function findRecordedCode(
  test: TestConfig,
  { db, ...programs }: Pick<DatabaseFlags, "db" | "dbBin" | "dbImage">,
): Promise<ParseResult<TestCode>> {
  const refuse = (problem: string) => ({ ok: false, problems: [problem] }) as const;
  const { protocol, maelstrom } = test;
  const name = nameDatabase(test);
  const { settings = {}, attached, image } = protocol.mode === "external" ? protocol : {};
  if (attached !== undefined) return refuse(`${name} was running already: test it again with --endpoints`);
  if (image !== undefined && programs.dbBin === undefined && programs.dbImage === undefined)
    return refuse(`its programs were those of an image: add --db-image ${quoteArgument(image)}`);
  const builtIn = protocol.mode !== "external" ? REFERENCE_DB : Object.hasOwn(DATABASES, name) ? name : undefined;
  const named = db ?? (needsUserCode(test) ? undefined : builtIn);
  if (named === undefined) {
    if (hasCustomParts(test))
      return refuse("the test has code of its own: name the file that exports it with --db FILE");
    const what = maelstrom === undefined ? "its definition with --db FILE" : "its program with --db maelstrom:PROGRAM";
    return refuse(`${name} is not built in: name ${what}`);
  }
  const source = await findSource(named, ".");
  // Secrets were not recorded. Other values may end up in a command, so they must not be code.
  const recorded = Object.entries(settings).filter(([, value]) => value !== HIDDEN);
  const [unsafe] = recorded.find(([, value]) => !PLAIN_VALUE.test(value)) ?? [];
  if (unsafe !== undefined)
    return refuse(`its setting ${quoteArgument(unsafe)} is not a plain word or number: use the command in its report`);
  const set = recorded.map((setting) => setting.join("="));
  const code = source.ok ? createCode(source.value, { ...programs, set }) : source;
  const problem = code.ok ? findMismatch(test, code.value) : null;
  return problem === null ? code : refuse(`--db ${quoteArgument(named)} ${problem}`);
}

/** Why this is not the code of the recorded test; null if it is. */
export function findMismatch(
  test: TestConfig,
  { database, workload, faults = [], checkers = [] }: TestCode,
): string | null {
  if (
    database.name !== nameDatabase(test) ||
    (database.createWorkload === undefined) !== (test.maelstrom === undefined)
  )
    return `defines ${database.name}, but the run tests ${nameDatabase(test)}`;
  const recorded = test.workload.name === "custom" ? test.workload.title : undefined;
  if (workload?.name !== recorded)
    return `has ${workload === undefined ? "no workload" : `the workload ${workload.name}`}, but the run has ${recorded ?? test.workload.name}`;
  const lacking = [
    ...(test.nemesis.custom ?? []).filter((name) => !faults.some((fault) => fault.name === name)),
    ...(test.checkers ?? []).filter((name) => !checkers.some((checker) => checker.name === name)),
  ];
  return lacking.length === 0 ? null : `does not define ${lacking.join(", ")}`;
}

/** A test has a database, a suite has tests, and a definition has neither. */
export const isTest = (data: unknown): data is Test =>
  typeof data === "object" && data !== null && "database" in data && !("tests" in data);

/** `name`: as for `--db`. A file, seen from `cwd`, has a definition, a test or a suite. Code in it is executed. */
export async function findSource(name: string, cwd: string): Promise<ParseResult<TestSource>> {
  const named = findNamedSource(name, cwd);
  if (named !== null) return named;
  const file = resolve(cwd, name);
  if (!existsSync(file) || extname(file) === "") {
    const expected = `expected one of ${DATABASE_NAMES}, or the file of a definition or test such as ./mydb.ts`;
    const isPath = /[/\\.]/.test(name);
    return { ok: false, problems: [invalidValue("--db", name, isPath ? "no such file" : expected)] };
  }
  const refuse = (problems: readonly string[]) => ({
    ok: false as const,
    problems: problems.map((one) => `${name}: ${one}`),
  });
  const read = await readConfigFile(file);
  if ("problems" in read) return refuse(read.problems);
  const suite = suiteOutline.safeParse(read.data);
  const tested = suite.success ? findTestedDatabase(suite.data) : { database: read.data };
  if ("problem" in tested) return refuse([tested.problem]);
  if (tested.database === undefined) return refuse(["defines no database"]);
  const source = isTest(tested.database)
    ? readTest(tested.database, dirname(file))
    : readDatabase(tested.database, dirname(file), locateIn(name, read, suite.success ? ["database"] : []));
  return source.ok ? source : refuse(source.problems);
}

const suitePart = z.object({
  database: z.unknown().optional(),
  test: z.unknown().optional(),
  run: z.record(z.string(), z.unknown()).optional(),
});
/** The parts of a suite that choose its database. */
const suiteOutline = suitePart.extend({ tests: z.array(suitePart) });
type SuitePart = z.output<typeof suitePart>;

/** The database of the whole suite, or else the one that its tests agree on. Neither field: the reference store. */
function findTestedDatabase({
  tests,
  ...suite
}: z.output<typeof suiteOutline>): SuitePart | { readonly problem: string } {
  const identify = ({ run, database, test }: SuitePart): unknown => run?.["db"] ?? test ?? database;
  const [first = suite, ...others] = identify(suite) === undefined ? tests : [suite];
  if (others.some((test) => identify(test) !== identify(first)))
    return { problem: "its tests use different databases (choose one with --db NAME, --db FILE or --db reference)" };
  const run = { ...suite.run, ...first.run };
  return run["db"] === undefined ? { database: first.test ?? first.database, run } : { run };
}

const toTexts = (value: unknown): readonly string[] =>
  isObject(value) ? Object.entries(value).map((pair) => pair.map(String).join("=")) : [value].flat().map(String);

/** Options of a suite that belong to its database, and not to a test of it. */
export const DATABASE_OPTIONS = "db set isolation db-bin db-image endpoints node-command nodes network".split(" ");

/**
 * The database of the `kvtest.config.*` in the current directory, as options of `kvtest run` with their values. Null: there is
 * no such file, or it tests the reference store. Code in the file is executed.
 * @throws UsageError if the file cannot be read, or has several databases
 */
export async function findProjectDatabase(): Promise<{
  readonly file: string;
  readonly options: ReadonlyMap<string, readonly string[]>;
} | null> {
  const file = findSuiteFile(".");
  if (file === null) return null;
  const refuse = (problems: readonly string[]) => new UsageError(`cannot use the database of ${file}:`, problems);
  const read = await readConfigFile(file);
  if ("problems" in read) throw refuse(read.problems);
  if (isTest(read.data)) return { file, options: new Map([["db", [file]]]) };
  const suite = suiteOutline.safeParse(read.data);
  if (!suite.success) throw refuse(["expected a suite with a list of tests (kvtest ci lists all its problems)"]);
  const tested = findTestedDatabase(suite.data);
  if ("problem" in tested) throw refuse([tested.problem]);
  const run: { readonly [name: string]: unknown } = {
    db: tested.database === undefined ? REFERENCE_DB : file,
    ...tested.run,
  };
  if (run["db"] === REFERENCE_DB) return null;
  const options = Object.entries(run)
    .map(([name, value]) => [toKebabCase(name.replace(/^--/, "")), toTexts(value)] as const)
    .filter(([name]) => DATABASE_OPTIONS.includes(name));
  return { file, options: new Map(options) };
}
