/** Looks up the names and files in a test. Code in those files is executed. */

import { existsSync } from "node:fs";
import { dirname, extname, resolve } from "node:path";
import { omit } from "es-toolkit";
import * as z from "zod";
import { formatList, invalidValue } from "../../checker/base/text.js";
import type { Database } from "../core/database.js";
import {
  createPreset,
  describeByPath,
  findPresetCall,
  type Given,
  nameOption,
  spell,
} from "../core/option.js";
import type { TestSource } from "../core/resolved-test.js";
import type { ParseResult } from "../core/test-spec.js";
import { requireValue } from "../core/usage-error.js";
import type { DefinitionSource } from "../store/database/configure.js";
import { createDatabase } from "../store/database/create-database.js";
import type { DatabasePreset } from "../store/database/definition.js";
import { parseDefinition } from "../store/database/definition-schema.js";
import { DATABASES } from "../store/database/known/catalogue.js";
import { createMaelstromDatabase, findNodeProgram } from "../store/maelstrom/create-database.js";
import { createReference, REFERENCE } from "../store/reference/reference.js";
import { NEMESIS_OPTIONS, normalizeOptions, splitSettings, withOptions } from "./options.js";
import { findSuiteFile, locateIn, readConfigFile } from "./read-file.js";
import { isTest, splitTest, type Test } from "./test.js";

const MAELSTROM_PREFIX = "maelstrom:";
const NAMES = [REFERENCE, ...DATABASES.keys(), `${MAELSTROM_PREFIX}PROGRAM`].join(", ");

export const isBuiltIn = (name: string): boolean => name === REFERENCE || DATABASES.has(name);

export const refuse = (
  ...problems: readonly string[]
): { readonly ok: false; readonly problems: readonly string[] } =>
  ({ ok: false, problems }) as const;

const hasFunctions = (value: unknown): boolean =>
  typeof value === "function" ||
  (typeof value === "object" && value !== null && Object.values(value).some(hasFunctions));

/** Where a test or a database was named. */
interface Place extends Pick<DefinitionSource, "locate" | "describeField"> {
  /**
   * The files that are being loaded, to detect a file that names itself as its database. Default:
   * none.
   */
  readonly outer?: readonly string[];
}

/**
 * Loads the database of a test, and adds the test's own parts. Files are named relative to `cwd`,
 * and the programs of a definition start there.
 */
export async function loadTest(
  { database, ...rest }: Test<string, string>,
  cwd: string,
  { outer }: Place = {},
): Promise<ParseResult<TestSource>> {
  const problems: string[] = [];
  const own = splitTest(rest, problems);
  const loaded = await loadDatabase(database, cwd, { outer });
  if (!loaded.ok || problems.length > 0) {
    return refuse(...problems, ...(loaded.ok ? [] : loaded.problems));
  }
  return {
    ok: true,
    value: { ...addParts(loaded.value, own), ...(hasCode(own) && { origin: null }) },
  };
}

const hasCode = ({ workload, checkers }: ReturnType<typeof splitTest>): boolean =>
  workload !== undefined || checkers.length > 0;

export const addParts = (
  base: TestSource,
  { workload = base.workload, checkers, options }: ReturnType<typeof splitTest>,
): TestSource => ({
  ...withOptions(base, options),
  workload,
  checkers: [...base.checkers, ...checkers],
});

/** Loads anything that `database` of a test takes, or a whole test. */
export async function loadDatabase(
  given: unknown,
  cwd: string,
  { locate, describeField, outer }: Place = {},
): Promise<ParseResult<TestSource>> {
  // `portable` is what another process can load the database from, or null if there is nothing.
  const succeed = (
    database: Database,
    portable: unknown,
    set: Given = {},
  ): ParseResult<TestSource> => ({
    ok: true,
    value: {
      database,
      checkers: [],
      options: { set },
      origin: portable === null ? null : { database: portable, cwd },
    },
  });
  if (isTest(given)) return loadTest(given, cwd, { outer });

  // A value without a name is a finished database, a preset that was not called, or a definition.
  const call = findPresetCall(given);
  const name = call?.name ?? (typeof given === "string" ? given : undefined);
  if (name === undefined) {
    const isObject = typeof given === "object" && given !== null;
    // The compiler has checked the rest of a finished database.
    if (isObject && "configure" in given) return succeed(given as Database, null);

    const isPreset = typeof given === "function" && "create" in given;
    if (!isPreset && (typeof given !== "object" || given === null)) {
      return refuse(
        invalidValue("database", String(given), `expected a definition, or one of ${NAMES}`),
      );
    }
    let preset = isPreset ? (given as unknown as DatabasePreset) : null;
    if ("extends" in given) {
      const { extends: base, ...fields } = given;
      const original = DATABASES.get(String(base));
      if (original === undefined) {
        const expected = `expected one of ${[...DATABASES.keys()].join(", ")}`;
        return refuse((describeField ?? describeByPath)(["extends"], expected));
      }
      preset = createPreset(null, original.options, (values) => ({
        ...original.create(values),
        ...fields,
      }));
    }
    const known = [...DATABASES].find(([, builtIn]) => builtIn === preset)?.[0];
    if (known !== undefined) return loadDatabase(known, cwd);

    const parsed = parseDefinition(preset === null ? given : preset(), describeField);
    if (!parsed.ok) return parsed;
    const source = {
      definition: preset ?? parsed.value,
      isBuiltIn: false,
      cwd: resolve(cwd),
      locate,
      describeField,
    };
    return succeed(createDatabase(source, parsed.value.name), hasFunctions(given) ? null : given);
  }

  // A name is that of a built-in database, a file, or a program for Maelstrom.
  if (name === REFERENCE) return succeed(createReference(), name, call?.given);
  const definition = DATABASES.get(name);
  if (definition !== undefined) {
    const database = createDatabase({ definition, isBuiltIn: true, cwd: resolve(".") }, name);
    return succeed(database, name, call?.given);
  }
  if (!name.startsWith(MAELSTROM_PREFIX)) return loadFile(name, cwd, outer);

  const file = findNodeProgram(name.slice(MAELSTROM_PREFIX.length), cwd);
  if (file === null) return refuse(invalidValue(nameOption("db"), name, "no such program"));
  return succeed(createMaelstromDatabase({ file, args: [] }), name);
}

/**
 * Loads the database with this name or in this file, by default the reference store.
 * @throws UsageError if it cannot be loaded
 */
export async function requireDatabase(db: string = REFERENCE): Promise<TestSource> {
  return requireValue(await loadDatabase(db, "."), "invalid database:");
}

/** Options of a suite that belong to its database, and not to a test of it. */
export const DATABASE_OPTIONS = [
  "set",
  "dbBin",
  "dbImage",
  "endpoints",
  "nodeCommand",
  "nodes",
  "network",
];

const suitePart = z.object({
  database: z.unknown().optional(),
  run: z.record(z.string(), z.unknown()).optional(),
});
/** The parts of a suite that choose its database. */
const suiteOutline = suitePart
  // A definition has `run` too, but unlike a suite it has a name.
  .extend({ tests: z.array(suitePart).optional(), name: z.unknown().optional() })
  .refine(
    ({ tests, run, database, name }) =>
      tests !== undefined || (name === undefined && (run ?? database) !== undefined),
  );

/**
 * Whether a file holds a single test. A file that only names a database counts as a suite, which
 * gets all trials.
 */
export const isSingleTest = (data: unknown): boolean =>
  isTest(data) && Object.keys(data).length > 1;

/** Loads a file with a definition, a test, or a suite whose tests agree on their database. */
async function loadFile(
  name: string,
  cwd: string,
  outer: readonly string[] = [],
): Promise<ParseResult<TestSource>> {
  const file = resolve(cwd, name);
  if (!existsSync(file) || extname(file) === "") {
    const expected = `expected one of ${NAMES}, or the file of a definition or test such as ./mydb.ts`;
    return refuse(
      invalidValue(nameOption("db"), name, /[/\\.]/.test(name) ? "no such file" : expected),
    );
  }

  const inFile = (...problems: readonly string[]) =>
    refuse(...problems.map((problem) => `${name}: ${problem}`));
  if (outer.includes(file)) return inFile("names itself as its database");
  const read = await readConfigFile(file);
  if ("problems" in read) return inFile(...read.problems);

  const suite = isTest(read.data) ? undefined : suiteOutline.safeParse(read.data).data;
  let tests: z.output<typeof suitePart>[];
  if (suite === undefined) tests = [{ database: read.data }];
  else if (suite.database === undefined) tests = suite.tests ?? [];
  else tests = [suite];

  const [first, ...others] = tests;
  if (others.some(({ database }) => database !== first?.database)) {
    return inFile(
      `its tests use different databases (choose one with ${spell("db")} NAME, ${spell("db")} FILE or ${spell("db")} reference)`,
    );
  }

  const given = suite === undefined ? read.data : (first?.database ?? REFERENCE);
  const locate = locateIn(name, read, suite === undefined ? [] : ["database"]);
  const loaded = await loadDatabase(given, dirname(file), { locate, outer: [...outer, file] });
  if (!loaded.ok) return inFile(...loaded.problems);

  const problems: string[] = [];
  const { parts, unusedFields } = readSharedOptions(suite?.run ?? {}, problems);
  if (problems.length > 0) return inFile(...problems.map((problem) => `run: ${problem}`));

  // A test that brings the database also brings the options that belong to it.
  const run = normalizeOptions({ ...first?.run }, () => undefined);
  const ofTest = {
    ...Object.fromEntries(DATABASE_OPTIONS.map((option) => [option, run[option]])),
    set: splitSettings(run).database,
  };
  return {
    ok: true,
    value: {
      ...withOptions(addParts(loaded.value, parts), ofTest),
      origin: { database: name, cwd },
      unusedFields: suite?.tests === undefined ? unusedFields : [...unusedFields, "tests"],
    },
  };
}

/** Says which fields of a suite have no effect on a test of its database, if there are any. */
export function reportUnusedFields(
  { origin, unusedFields = [] }: TestSource,
  warn: (text: string) => void,
): void {
  if (unusedFields.length === 0) return;
  warn(
    `this command ignores ${formatList(unusedFields)} in ${String(origin?.database)} (kvtest ci does not)`,
  );
}

/** Runs, sweeps and campaigns choose their own faults and seeds. */
const SUITE_ONLY_OPTIONS = [...Object.keys(NEMESIS_OPTIONS), "seed"];

/** Divides `run` of a suite into what every command uses, and the names of the other fields. */
function readSharedOptions(run: Given, problems: string[]) {
  const { options, ...code } = splitTest(omit(run, SUITE_ONLY_OPTIONS), problems);
  const faultSettings = Object.keys(splitSettings(options).faults);
  const unused = [
    ...SUITE_ONLY_OPTIONS.filter((option) => run[option] !== undefined),
    ...faultSettings.map((setting) => `set.${setting}`),
  ];
  return {
    parts: { ...code, options: { ...options, set: omit(options.set ?? {}, faultSettings) } },
    unusedFields: unused.map((field) => `run.${field}`),
  };
}

/**
 * Loads the database of the `kvtest.config.*` in the current directory. Resolves with null if there
 * is no such file, or if it only tests the reference store.
 * @throws UsageError if the file cannot be read, or has several databases
 */
export async function findProjectDatabase(): Promise<{
  readonly file: string;
  readonly loaded: TestSource;
} | null> {
  const file = findSuiteFile(".");
  if (file === null) return null;

  const loaded = requireValue(await loadFile(file, "."), `cannot use the database of ${file}:`);
  return loaded.database.name === REFERENCE && !hasCode(loaded) ? null : { file, loaded };
}
