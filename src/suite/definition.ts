/** Validates the suite of tests that `kvtest ci` runs. All problems are reported with their position in the data. */

import * as z from "zod";
import type { DatabaseDefinition } from "../definition/database.js";
import { databaseDefinition } from "../config/database-schema.js";
import { type Expectation, parseExpectation } from "../config/expectation.js";
import { REFERENCE_DB } from "../config/external-test.js";
import type { TestCode } from "../run/database.js";
import { isTest } from "../spec/database.js";
import { planTest, readDatabase, readTest, REFERENCE_SOURCE, type Test, type TestSource } from "../spec/test.js";
import { type ParseResult, type RunFlags, type TestConfig } from "../config/flags.js";
import { mergeSettings, readRunOptions, type TestOptions } from "../config/run-options.js";
import { toKebabCase } from "../../checker/base/text.js";

const UNKNOWN_POLICIES = ["fail", "retry", "pass"] as const;
type UnknownPolicy = (typeof UNKNOWN_POLICIES)[number];

/** Options of `kvtest run`. A suite in YAML may also spell them as on the command line (time-limit). */
export type SuiteFlags = Omit<TestOptions, "expect" | "hosts" | "via">;

/** One test of a suite. */
export interface TestDefinition {
  readonly name: string;
  /** Override the flags of the suite. */
  readonly run?: SuiteFlags;
  /** Claims (linearizable, fresh, converges, ...) and limits ("p99 < 50ms during partition"). Default: what the database promises. */
  readonly expect?: readonly string[] | string;
  /** "invalid": the test passes when a claim is refuted or a limit is missed. Default: valid. */
  readonly expected?: "valid" | "invalid";
  /** Replaces the database of the suite. */
  readonly database?: DatabaseDefinition;
  /** A whole test, as for `runTest`. The flags of the suite override its options. */
  readonly test?: Test<never>;
  readonly unknown?: UnknownPolicy;
  readonly retries?: number;
}

/** The default export of a `kvtest.config.ts`, or the content of a `kvtest.config.yaml`. */
export interface SuiteDefinition {
  /** Default: the reference store. */
  readonly database?: DatabaseDefinition;
  /** How to treat an unknown verdict. Default: fail. */
  readonly unknown?: UnknownPolicy;
  /** How often a test is repeated after an unknown verdict (with `unknown: retry`) or a missed limit. Default: 2. */
  readonly retries?: number;
  /** Flags of all tests. */
  readonly run?: SuiteFlags;
  readonly tests: readonly TestDefinition[];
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
  readonly test: TestConfig;
  readonly code: TestCode;
  readonly expect: readonly Expectation[];
  readonly expected: "valid" | "invalid";
  readonly unknown: UnknownPolicy;
  readonly retries: number;
  readonly allowVacuous: boolean;
  /** Path of the file with the fault schedule, as written in the suite; null: faults are drawn at random. */
  readonly faults: string | null;
  /** Whether the suite sets the seed. Otherwise each retry uses another one. */
  readonly isSeeded: boolean;
}

export interface Suite {
  readonly tests: readonly SuiteTest[];
}

export interface SuiteProblem {
  /** Position in the data, such as ["tests", 0, "expect", 1]. */
  readonly path: readonly (string | number)[];
  readonly message: string;
}

/** Distance between the seeds of two tests, so that retries of one test do not reuse seeds of the next. */
const SEEDS_APART = 1009;

/** Where the tests of a suite come from. */
export interface SuiteSources {
  /** What the flag `db` names. */
  readonly named: ReadonlyMap<string, ParseResult<TestSource>>;
  /** The directory of the suite. */
  readonly cwd: string;
  /** The file and line of a field of the suite's database. */
  readonly locate?: (field: readonly string[]) => string;
}

const scalar = z.union([z.string(), z.number(), z.boolean()]);
const flags = z.record(z.string(), z.union([scalar, z.array(scalar), z.record(z.string(), scalar)]));
const policy = z.enum(UNKNOWN_POLICIES);
const retries = z.int().min(0).max(100);
const suite = z.strictObject({
  database: databaseDefinition.exactOptional(),
  unknown: policy.exactOptional(),
  retries: retries.exactOptional(),
  run: flags.exactOptional(),
  tests: z
    .array(
      z.strictObject({
        name: z.string().min(1),
        run: flags.exactOptional(),
        expect: z
          .union([z.string(), z.array(z.string())], "expected one expectation or a list of them")
          .exactOptional(),
        expected: z.enum(["valid", "invalid"]).exactOptional(),
        database: databaseDefinition.exactOptional(),
        test: z.custom(isTest, "expected a test with a database").exactOptional(),
        unknown: policy.exactOptional(),
        retries: retries.exactOptional(),
      }),
    )
    .min(1, "expected at least one test"),
});

export type ParsedSuite =
  { readonly ok: true; readonly suite: Suite } | { readonly ok: false; readonly problems: readonly SuiteProblem[] };

/** `input`: the unvalidated content of a YAML file, or default export of a module. `seed`: for tests without one. */
export function parseSuite(input: unknown, seed: number, sources: SuiteSources): ParsedSuite {
  const parsed = suite.safeParse(input);
  if (!parsed.success) return { ok: false, problems: parsed.error.issues.map(toSuiteProblem) };
  // The schema checks that functions are functions. Their signatures are checked by the compiler only.
  const definition = parsed.data as unknown as SuiteDefinition;
  const problems: SuiteProblem[] = [];
  const tests = definition.tests.map((test, i) =>
    buildTest(definition, test, i, { seed: (seed + i * SEEDS_APART) % 2 ** 32, sources }, problems),
  );
  const names = new Map<string, number>();
  for (const [i, { name }] of tests.entries()) {
    const first = names.get(name);
    if (first !== undefined)
      problems.push({
        path: ["tests", i, "name"],
        message: `duplicate name ${JSON.stringify(name)} (already used by tests[${first}])`,
      });
    else names.set(name, i);
  }
  return problems.length === 0 ? { ok: true, suite: { tests } } : { ok: false, problems };
}

const toSuiteProblem = (issue: { readonly path: readonly PropertyKey[]; readonly message: string }): SuiteProblem => ({
  path: issue.path.map((part) => (typeof part === "symbol" ? String(part) : part)),
  message: issue.message,
});

/** Flags of `kvtest run` that a suite does not accept, with the alternative. */
const UNSUPPORTED_FLAGS: { readonly [flag: string]: string } = {
  expect: "belongs to the test, next to its name",
  "fail-fast": "not supported in a suite",
  like: "not supported in a suite (use kvtest ci --like)",
  out: "not supported in a suite (use kvtest ci --out)",
  json: "not supported in a suite (use kvtest ci --json)",
  quiet: "not supported in a suite (use kvtest ci --quiet)",
  messages: "not supported in a suite",
  hosts: "not supported in a suite",
  via: "not supported in a suite",
  verbose: "not supported in a suite",
  open: "not supported in a suite",
};

function buildTest(
  definition: SuiteDefinition,
  test: TestDefinition,
  index: number,
  options: { readonly seed: number; readonly sources: SuiteSources },
  problems: SuiteProblem[],
): SuiteTest {
  const at = (...path: readonly (string | number)[]) => ["tests", index, ...path];
  const shared = readFlags(definition.run ?? {}, ["run"], index === 0 ? problems : []);
  const own = readFlags(test.run ?? {}, at("run"), problems);
  const flags: RunFlags = {
    ...shared,
    // The interval of the suite is for its tests with faults.
    ...((own.nemesis ?? shared.nemesis ?? "none") === "none" && { nemesisInterval: undefined }),
    ...own,
    ...(own.db === undefined && own.set !== undefined && { set: mergeSettings(shared.set ?? [], own.set) }),
  };
  const source = chooseSource(definition, test, flags, options.sources);
  const stated = test.expect === undefined ? null : readExpectations(test.expect, at, problems);
  const expect = (stated ?? []).map(({ text }) => text).join(",");
  const parsed = source.ok
    ? planTest(source.value, expect === "" ? flags : { ...flags, expect }, options.seed)
    : source;
  for (const message of parsed.ok ? [] : parsed.problems) problems.push({ path: at("run"), message });
  const planned = parsed.ok ? parsed : planTest(REFERENCE_SOURCE, {}, 0);
  if (!planned.ok) throw new Error("the defaults of kvtest run do not make a test");
  const { test: config, code, flags: all } = planned.value;
  const { claims } = config;
  return {
    name: test.name,
    test: config,
    code,
    expect: stated ?? claims.map((claim) => ({ kind: "claim", text: claim, claim })),
    expected: test.expected ?? "valid",
    unknown: test.unknown ?? definition.unknown ?? "fail",
    retries: test.retries ?? definition.retries ?? 2,
    allowVacuous: all.allowVacuous === true,
    faults: all.faults ?? null,
    isSeeded: all.seed !== undefined,
  };
}

/** That of the test, or else that of the suite. `db` has precedence over `database`. */
function chooseSource(
  suite: SuiteDefinition,
  test: TestDefinition,
  { db }: RunFlags,
  { named, cwd, locate }: SuiteSources,
): ParseResult<TestSource> {
  if (test.test !== undefined) {
    const problems = ["a test has its own database, so it cannot be combined with database or db"];
    return test.database === undefined && test.run?.db === undefined
      ? readTest(test.test as Test, cwd)
      : { ok: false, problems };
  }
  const isNamed = db !== undefined && (test.database === undefined || test.run?.db !== undefined);
  const own = test.database === undefined ? undefined : readDatabase(test.database, cwd);
  return (isNamed ? named.get(db) : undefined) ?? own ?? readDatabase(suite.database ?? REFERENCE_DB, cwd, locate);
}

function readExpectations(
  expect: readonly string[] | string,
  at: (...path: readonly (string | number)[]) => readonly (string | number)[],
  problems: SuiteProblem[],
): readonly Expectation[] {
  const texts = typeof expect === "string" ? [expect] : expect;
  const found = texts.flatMap((text, i): readonly Expectation[] => {
    const one = parseExpectation(text);
    if (one.kind !== "problem")
      return one.kind === "limit" && one.metric === "converges within" ? [CONVERGES, one] : [one];
    problems.push({ path: typeof expect === "string" ? at("expect") : at("expect", i), message: one.problem });
    return [];
  });
  if (texts.length === 0) problems.push({ path: at("expect"), message: "expected at least one claim or limit" });
  return found.filter((one, i) => found.findIndex(({ text }) => text === one.text) === i);
}

const CONVERGES: Expectation = { kind: "claim", text: "converges", claim: "converges" };

function readFlags(given: SuiteFlags, path: readonly (string | number)[], problems: SuiteProblem[]): RunFlags {
  const report = (name: string, problem: string): void =>
    void problems.push({ path: [...path, name], message: `${name}: ${problem}` });
  const supported = Object.entries(given).filter(([name]) => {
    const problem = UNSUPPORTED_FLAGS[toKebabCase(name.replace(/^--/, ""))];
    if (typeof problem === "string") report(name, problem);
    return typeof problem !== "string";
  });
  return readRunOptions(Object.fromEntries(supported), report);
}
