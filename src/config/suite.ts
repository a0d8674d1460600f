/**
 * A suite is a list of tests with shared defaults. All its problems are reported with their lines.
 */

import { basename, dirname, extname, resolve } from "node:path";
import { omit } from "es-toolkit";
import * as z from "zod";
import { parseExpectation } from "../core/expectation.js";
import { explainUnknownField, type Parsed } from "../core/fields.js";
import type { DescribeField, Given, GivenOptions } from "../core/option.js";
import { KVTEST } from "../core/own-command.js";
import { quoteArgument } from "../core/quote-argument.js";
import type { Origin, ResolvedTest, TestSource } from "../core/resolved-test.js";
import type { SuiteTestReference } from "../core/test-spec.js";
import { type KnownDefect, listPossibleTraits } from "../core/traits.js";
import { requireValue, UsageError } from "../core/usage-error.js";
import {
  canHaveKind,
  hasSeveralKinds,
  isCrash,
  isSignature,
  LOST_WRITES,
} from "../result/diagnosis/signature.js";
import { REFERENCE } from "../store/reference/reference.js";
import { findLoadOptions } from "./further-tests.js";
import { addParts, isSingleTest, loadDatabase } from "./load.js";
import { type Expect, mergeOptions, PLAN_OPTIONS, withOptions } from "./options.js";
import { findSuiteFile, locateIn, readConfigFile, SUITE_FILES } from "./read-file.js";
import { resolveTest } from "./resolve-test.js";
import { splitTest, type Test } from "./test.js";

const UNKNOWN_POLICIES = ["fail", "retry", "pass"] as const;
type UnknownPolicy = (typeof UNKNOWN_POLICIES)[number];

/** Options of a test. A suite in YAML may also spell them as on the command line (time-limit). */
export type SuiteOptions = Omit<Test, "database" | "checkers">;

/**
 * The fields that a suite and each of its tests may have. A second step validates `database`, `run`
 * and the `expect` of a test, so the interfaces below give them narrower types.
 */
export const SHARED_FIELDS = {
  database: z.unknown().optional(),
  /** How to treat an unknown verdict. Default: fail. */
  unknown: z.enum(UNKNOWN_POLICIES).optional(),
  /**
   * How often a test is repeated after an unknown verdict (with `unknown: retry`) or a missed
   * limit. Default: 2.
   */
  retries: z.int().min(0).max(100).optional(),
  run: z.record(z.string(), z.unknown()).optional(),
};

const expectField = z
  .union([z.string(), z.array(z.string())], "expected one expectation or a list of them")
  .optional();

const textsField = z
  .union(
    [z.string().transform((text) => text.split(",").map((one) => one.trim())), z.array(z.string())],
    "expected a list, or a text with commas",
  )
  .refine((texts) => texts.length > 0 && !texts.includes(""), "expected no empty list or name")
  .optional();

const knownField = z
  .array(
    z
      .strictObject({
        /** Its name, as a failed test prints it, such as lost-writes. */
        defect: z
          .string()
          .refine(isSignature, "expected the name of a defect, as a failed test prints it"),
        /** The kinds of violation that it accepts, such as stale read. YAML may have one text with commas. Default: all with that name. */
        kinds: textsField,
        /** For a crash: the places that it accepts, such as recover < main. YAML may have one text with commas. Default: any. */
        places: textsField,
        /** The most writes that may be lost at once, in a row or of those between two faults, or all. Default: any number. */
        maxLost: z
          .union([z.int().min(1), z.literal("all")], "expected a positive whole number, or all")
          .optional(),
        /** The trait without which a failure of that name is a new defect, such as restart. Default: none is new. */
        trigger: z.string().optional(),
        /** For people, such as the address of its issue. */
        note: z.union([z.string(), z.number().transform(String)]).optional(),
      })
      .superRefine((entry, context) => {
        for (const [field, message] of listMisfits(entry)) {
          context.addIssue({ code: "custom", path: [field], message });
        }
      }),
  )
  .readonly()
  .optional();

/** The fields of an entry that no failure with its name could match, each with its problem. */
function listMisfits(entry: KnownDefect): readonly (readonly [field: string, problem: string])[] {
  const { defect, kinds, places, maxLost } = entry;
  if (!isSignature(defect)) return [];

  const foreign = kinds?.find((kind) => !canHaveKind(defect, kind));
  const ofKinds = hasSeveralKinds(defect)
    ? foreign && `"${foreign}" is no kind of ${defect} (expected one that a failed test prints)`
    : kinds && `${defect} has only one kind, so leave this out`;
  const problems = {
    kinds: ofKinds,
    places: places && !isCrash(defect) && "only a crash has places",
    maxLost:
      maxLost !== undefined && defect !== LOST_WRITES && `only ${LOST_WRITES} has this limit`,
  };
  return Object.entries(problems).flatMap(([field, problem]) =>
    problem ? [[field, problem] as const] : [],
  );
}

const testFields = {
  name: z.string().min(1),
  database: SHARED_FIELDS.database,
  /** Replaces `unknown` of the suite. */
  unknown: SHARED_FIELDS.unknown,
  /** Replaces `retries` of the suite. */
  retries: SHARED_FIELDS.retries,
  run: SHARED_FIELDS.run,
  expect: expectField,
  /** The defects that do not fail this test, besides those of the suite. */
  known: knownField,
  /** "invalid": the test is meant to fail, and passes with any defect. Default: valid. */
  expected: z.enum(["valid", "invalid"]).optional(),
  /** How often `kvtest ci` runs it unless it fails, for a defect that does not show every time. Default: 1. */
  runs: z.int().min(1).max(1000).optional(),
};

/** One test of a suite. */
export interface TestDefinition
  extends Omit<Parsed<typeof testFields>, "run" | "expect" | "known"> {
  /** The defects that do not fail this test, besides those of the suite. */
  readonly known?: readonly KnownDefect[];
  /** These options override those of the suite. */
  readonly run?: SuiteOptions;
  /**
   * What must hold: checks (linearizable, fresh, converges, ...) and limits ("p99 < 50ms during
   * partition"). Default: what the database promises.
   */
  readonly expect?: readonly Expect[] | Expect;
  /** Replaces the database of the suite. */
  readonly database?: SuiteDefinition["database"];
}

const suiteFields = {
  ...SHARED_FIELDS,
  expect: expectField,
  /** The defects that fail no test. A failed test prints this list. */
  known: knownField,
  /** If true, a test that needs Linux may run in a container on macOS and Windows. Default: ask. */
  container: z.boolean().optional(),
  tests: z.array(z.strictObject(testFields)).min(1, "expected at least one test").optional(),
};

export const suiteSchema = z.strictObject(suiteFields);

/** The default export of a `kvtest.config.ts`, or the content of a `kvtest.config.yaml`. */
export interface SuiteDefinition
  extends Omit<Parsed<typeof suiteFields>, "run" | "expect" | "known" | "tests"> {
  /** The defects that fail no test. A failed test prints this list. */
  readonly known?: readonly KnownDefect[];
  /**
   * What `database` of a test takes, or a whole test, whose options those of the suite override.
   * Default: the reference store.
   */
  readonly database?: Test<never>["database"] | Test<never>;
  /** Options of all tests. */
  readonly run?: SuiteOptions;
  /** What must hold in each test that does not say so itself. Default: what the database promises. */
  readonly expect?: readonly Expect[] | Expect;
  /** Default: one test, which is a search unless `run` names its trials. */
  readonly tests?: readonly TestDefinition[];
}

/**
 * Returns its argument. It exists for type checking and completion in editors.
 *
 * @example
 * export default defineConfig({ tests: [{ name: "kills", run: { nemesis: "kill" } }] });
 */
export const defineConfig = (suite: SuiteDefinition): SuiteDefinition => suite;

export interface SuiteTest {
  readonly name: string;
  readonly resolved: ResolvedTest;
  /** The expected checks and limits of the test. */
  readonly expect: readonly string[];
  readonly expected: "valid" | "invalid";
  /** The defects that do not fail it. A test that is meant to fail has none. */
  readonly known: readonly KnownDefect[];
  readonly unknown: UnknownPolicy;
  readonly retries: number;
  readonly runs: number;
  /** Whether the suite sets the seed. Otherwise each retry uses another one. */
  readonly isSeeded: boolean;
  /** The line at which the test is defined, or null for a suite in TypeScript or JavaScript. */
  readonly line: number | null;
}

export interface Suite {
  /** The file of the suite, as the user named it. */
  readonly file: string;
  readonly tests: readonly SuiteTest[];
}

type Path = readonly PropertyKey[];
type Report = (path: Path, message: string) => void;

/**
 * Distance between the seeds of two tests, so that retries of one test do not reuse seeds of the
 * next.
 */
const SEEDS_APART = 1009;

/**
 * Reads a suite and resolves its tests. `given` is a file, or a directory to search, by default the
 * current one. Tests without a seed get one that derives from `seed`. Code in the file is executed.
 * `flags` override the options of every test.
 * @throws UsageError with all problems
 */
export async function loadSuite(
  given: string | undefined,
  seed: number,
  flags: GivenOptions = {},
): Promise<Suite> {
  const { file, tests, problems, report } = await readSuite(given);
  const planned = tests.flatMap(({ loaded, known, ...test }, i): SuiteTest | [] => {
    if (loaded === null) return [];

    const plan = resolveTest(withOptions(loaded, flags), (seed + i * SEEDS_APART) % 2 ** 32);
    if (!plan.ok) {
      for (const problem of plan.problems) report(["tests", i, "run"], problem);
      return [];
    }

    const traits = listPossibleTraits(plan.value.database.support.faults.actions);
    for (const { entry, path } of known) {
      if (entry.trigger === undefined || traits.includes(entry.trigger)) continue;
      report([...path, "trigger"], `expected one of ${traits.join(", ")}`);
    }
    return {
      ...test,
      known: test.expected === "valid" ? known.map(({ entry }) => entry) : [],
      resolved: plan.value,
      expect: test.expect ?? plan.value.test.expectedChecks,
      isSeeded: plan.value.loaded.options["seed"] !== undefined,
    };
  });
  if (problems.length > 0) throw new UsageError(`invalid suite ${file}:`, [...new Set(problems)]);
  return { file, tests: planned.flatMap((test) => addLoadTest(test, file)) };
}

/** Limits on latency are measured in a run of their own, which has the machine to itself. */
function addLoadTest(search: SuiteTest, file: string): readonly SuiteTest[] {
  const { loaded, test } = search.resolved;
  const options = findLoadOptions(search.resolved);
  if (options === null) return [search];

  const resolved = requireValue(
    resolveTest(withOptions(loaded, options), test.seed),
    `invalid suite ${file}:`,
  );
  const expect = [...test.expectedChecks, ...(test.limits ?? [])];
  return [
    { ...search, expect },
    { ...search, name: `${search.name}: under load`, resolved },
  ];
}

/**
 * Loads the code that a test of this or another process was loaded from.
 * @throws UsageError if that is no longer possible
 */
export async function loadOrigin({ database, cwd, test }: Origin): Promise<TestSource> {
  if (test === undefined) {
    return requireValue(await loadDatabase(database, cwd), "invalid database:");
  }

  const { file, tests, problems } = await readSuite(String(database));
  const loaded = tests[test]?.loaded;
  if (loaded === undefined || loaded === null) {
    throw new UsageError(`invalid suite ${file}:`, problems);
  }
  return loaded;
}

/** Whether the suite in the current directory has `tests`, and does not only define a database. */
export const listsTests = async (): Promise<boolean> => (await readSuite(undefined)).hasList;

/** The defects that a suite accepts in all of its tests, or in the one with this name. */
export async function readKnownDefects(
  file: string,
  name: string,
): Promise<readonly KnownDefect[]> {
  const { tests } = await readSuite(file);
  return tests
    .flatMap((test) => test.known.filter(({ path }) => path[0] === "known" || test.name === name))
    .map(({ entry }) => entry);
}

/** Reads a suite and loads its tests, without resolving them. `report` adds to its `problems`. */
async function readSuite(given = ".") {
  const file = findSuiteFile(given);
  if (file === null) {
    throw new UsageError("no suite found:", [
      `${given === "." ? "this folder" : given}: expected a suite file, or a directory with one of ${SUITE_FILES.join(", ")}`,
      `to write one for your store, run: ${KVTEST} init`,
    ]);
  }

  const read = await readConfigFile(file);
  if ("problems" in read) throw new UsageError(`invalid suite ${file}:`, read.problems);

  const problems: string[] = [];
  // A file that exports one test is a suite too.
  const isOneTest = isSingleTest(read.data);
  const located = new Set<string>();
  const describeField: DescribeField = (written, message) => {
    // The test that a suite without tests implies has no place in the file.
    const isImplied =
      written[0] === "tests" && !isOneTest && !Object.hasOwn(Object(read.data), "tests");
    const path = isImplied ? written.slice(2) : written;
    const line = read.lineOf(path.filter((part) => typeof part !== "symbol"));
    const field = formatPath(path);
    const linePrefix = line === null ? "" : `line ${line}: `;
    const fieldPrefix = field === "" ? "" : `${field}: `;
    const problem = linePrefix + fieldPrefix + message;
    located.add(problem);
    return problem;
  };
  const describeUnder =
    (path: Path): DescribeField =>
    (field, message) =>
      describeField([...path, ...field], message);
  // A problem that has come back with its own field keeps that place.
  const report: Report = (path, problem) =>
    void problems.push(located.has(problem) ? problem : describeField(path, problem));

  const parsed = suiteSchema.safeParse(
    isOneTest
      ? { tests: [{ name: basename(file, extname(file)), database: read.data }] }
      : read.data,
    { error: explainUnknownField },
  );
  for (const { path, message } of parsed.error?.issues ?? []) report(path, message);

  const cwd = resolve(dirname(file));
  const load = async (
    database: unknown,
    path: readonly (string | number)[],
  ): Promise<TestSource | null> => {
    const loaded = await loadDatabase(database, cwd, {
      locate: locateIn(file, read, path),
      describeField: describeUnder(path),
    });
    for (const problem of loaded.ok ? [] : loaded.problems) report(path, problem);
    return loaded.ok ? loaded.value : null;
  };

  if (!parsed.success) {
    // The problems of the database are reported together with those of the suite.
    const { database } =
      z.object({ database: SHARED_FIELDS.database }).safeParse(read.data).data ?? {};
    if (database !== undefined) await load(database, ["database"]);
    throw new UsageError(`invalid suite ${file}:`, problems);
  }

  const readRun = (run: Given = {}, path: Path) => {
    for (const [name, place] of MISPLACED) if (name in run) report([...path, name], place);

    const found: string[] = [];
    const parts = splitTest(omit(run, [...MISPLACED.keys()]), found, describeUnder(path));
    for (const problem of found) report(path, problem);
    return parts;
  };

  const suite = parsed.data;
  const common = {
    loaded: await load(suite.database ?? REFERENCE, ["database"]),
    parts: readRun(suite.run, ["run"]),
    expect: readExpectations(suite.expect, ["expect"], report),
  };
  if (common.expect !== undefined && common.parts.options["expect"] !== undefined) {
    report(["run", "expect"], "is set twice");
  }

  const listed: NonNullable<typeof suite.tests> = suite.tests ?? [implyTest(common.parts.options)];
  const tests = [];
  for (const [i, test] of listed.entries()) {
    const {
      name,
      expected = "valid",
      runs = 1,
      unknown = suite.unknown ?? "fail",
      retries = suite.retries ?? 2,
    } = test;
    const first = listed.findIndex((other) => other.name === name);
    if (first < i) {
      report(
        ["tests", i, "name"],
        `duplicate name ${JSON.stringify(name)} (already used by tests[${first}])`,
      );
    }

    const base =
      test.database === undefined
        ? common.loaded
        : await load(test.database, ["tests", i, "database"]);
    const own = readRun(test.run, ["tests", i, "run"]);
    const ownExpect = readExpectations(test.expect, ["tests", i, "expect"], report);
    if (ownExpect !== undefined && own.options["expect"] !== undefined) {
      report(["tests", i, "run", "expect"], "is set twice");
    }
    const expect = ownExpect ?? (own.options["expect"] === undefined ? common.expect : undefined);
    const whole = base && addParts(base, { ...common.parts, options: {} });
    const options = {
      ...mergeOptions(common.parts.options, own.options),
      ...(expect?.length && { expect }),
    };
    const loaded = whole && {
      ...searchByDefault(addParts(whole, { ...own, options })),
      origin: { database: file, cwd: ".", test: i },
      scheduleFolder: cwd,
    };
    if (expected === "invalid" && test.known !== undefined) {
      report(
        ["tests", i, "known"],
        'has no effect with "expected: invalid", which accepts any defect',
      );
    }
    const locate = (entries: readonly KnownDefect[] | undefined, path: Path) =>
      (entries ?? []).map((entry, place) => ({ entry, path: [...path, "known", place] }));
    tests.push({
      name,
      known: [...locate(suite.known, []), ...locate(test.known, ["tests", i])],
      loaded,
      expect,
      expected,
      unknown,
      retries,
      runs,
      line: read.lineOf(suite.tests ? ["tests", i] : []),
    });
  }
  return { file, tests, problems, report, hasList: suite.tests !== undefined };
}

/** A test that names neither its trials nor its faults would otherwise pass without any fault. */
function searchByDefault(loaded: TestSource): TestSource {
  const isNamed = [...PLAN_OPTIONS, "nemesis"].some((name) => loaded.options[name] !== undefined);
  return { ...(isNamed ? loaded : withOptions(loaded, { trials: "all" })), allowsSearch: true };
}

/** Formats a path like `tests[0].run`. */
function formatPath(path: Path): string {
  const parts = path.map((part, i) => {
    if (typeof part === "number") return `[${part}]`;
    return i === 0 ? String(part) : `.${String(part)}`;
  });
  return parts.join("");
}

/** The test of a suite that lists none, given the options of the suite. */
const implyTest = (
  options: Given,
): { readonly name: string; readonly run?: { readonly trials: string } } =>
  PLAN_OPTIONS.some((name) => options[name] !== undefined)
    ? { name: "the test" }
    : { name: "the search", run: { trials: "all" } };

/** Names that users expect among the options, and where they belong. */
const MISPLACED: ReadonlyMap<string, string> = new Map([
  ["db", "write database, next to run"],
  ...["json", "out", "quiet", "verbose"].map(
    (name) => [name, `not supported in a suite (use kvtest ci --${name})`] as const,
  ),
  ...["messages", "fail-fast", "open", "like"].map(
    (name) => [name, "not supported in a suite (use kvtest run)"] as const,
  ),
]);

function readExpectations(
  expect: readonly string[] | string | undefined,
  path: Path,
  report: Report,
): readonly string[] | undefined {
  if (expect === undefined) return undefined;
  if (expect.length === 0) report(path, "expected at least one check or limit");
  const texts = [expect].flat().flatMap((written, i) => {
    const expectation = parseExpectation(written);
    if (expectation.kind === "problem") {
      report(typeof expect === "string" ? path : [...path, i], expectation.problem);
      return [];
    }
    const impliesConvergence =
      expectation.kind === "limit" && expectation.metric === "converges within";
    return impliesConvergence ? ["converges", expectation.text] : expectation.text;
  });
  return [...new Set(texts)];
}

/** The beginning of a command that runs one test of a suite, for people to copy. */
export const formatSuiteCommand = ({ file, test }: SuiteTestReference): string =>
  `${KVTEST} ci ${quoteArgument(file)} --only ${quoteArgument(test)}`;
