/**
 * Validates a test, fills in its defaults and chooses its faults. Starts nothing, and returns all
 * problems at once.
 */

import { randomInt } from "node:crypto";
import { formatList, invalidValue } from "../../checker/base/text.js";
import { CHECK_NAMES } from "../../checker/judge.js";
import type { ConfiguredDatabase, DatabaseSupport, Placement } from "../core/database.js";
import { needsLoad } from "../core/expectation.js";
import {
  choice,
  type Given,
  nameOption,
  parseValue,
  readOptions,
  readSettings,
  spell,
} from "../core/option.js";
import type { PlanInput } from "../core/plan/cast.js";
import { namesSearch } from "../core/plan/shares.js";
import { createStandardPlan } from "../core/plan/standard-plan.js";
import { limitTime } from "../core/plan/written-plan.js";
import type { ResolvedTest, TestSource } from "../core/resolved-test.js";
import { isRegister, type ParseResult, type TestSpec } from "../core/test-spec.js";
import { estimateDuration, type Trial } from "../core/trial.js";
import { requireValue } from "../core/usage-error.js";
import { WORKLOADS } from "../core/workload/presets.js";
import { listMethods, type Workload } from "../core/workload/workload.js";
import { findPlanProblems, listFaultNames, type NamedTrials, readNemesis } from "./choose-plan.js";
import { chooseExpectedChecks } from "./expected-checks.js";
import { readWrittenTrials } from "./faults-file.js";
import {
  CLUSTER_OPTIONS,
  LOAD_OPTIONS,
  mergeOptions,
  normalizeOptions,
  splitSettings,
  WORKLOAD_PREFIX,
  withOptions,
} from "./options.js";
import { readDatabaseSettings, readPlacement } from "./placement.js";
import { chooseAllFaults, chooseFaultsOfPlan, type FaultChoice } from "./possible-faults.js";

/** Resolves a test. `freshSeed` is used if the test has no seed of its own. */
export function resolveTest(
  loaded: TestSource,
  freshSeed = randomInt(2 ** 32),
): ParseResult<ResolvedTest> {
  const problems: string[] = [];
  const cluster = configureCluster(loaded, freshSeed, problems);
  if (cluster === null) return { ok: false, problems };
  return resolveOnCluster(loaded, cluster, problems);
}

/** @throws UsageError with all problems */
export function requireResolved(loaded: TestSource, freshSeed?: number): ResolvedTest {
  return requireValue(resolveTest(loaded, freshSeed), "invalid options:");
}

/** The test with another seed, which may give it other faults. */
export const withSeed = (resolved: ResolvedTest, seed: number): ResolvedTest =>
  seed === resolved.test.seed ? resolved : requireResolved(withOptions(resolved.loaded, { seed }));

/** Configures the database, which is the first half of `resolveTest`. Returns null if that fails. */
export function configureCluster(
  loaded: TestSource,
  freshSeed: number,
  problems: string[],
): ClusterContext | null {
  const placement = readPlacement(loaded.options, problems);
  const database = loaded.database.configure(
    readDatabaseSettings(loaded.database, loaded.options, problems),
    placement,
    problems,
  );
  return database && { database, placement, freshSeed };
}

export interface ClusterContext {
  readonly database: ConfiguredDatabase;
  readonly placement: Pick<Placement, "simulated">;
  readonly freshSeed: number;
}

/** The `deleteRate` of a register workload, unless the test sets one or cannot have deletes. */
const DELETE_RATE = 0.15;

/** The second half of `resolveTest`: chooses the workload, the faults and the expectations. */
export function resolveOnCluster(
  loaded: TestSource,
  { database, placement, freshSeed }: ClusterContext,
  problems: string[] = [],
): ParseResult<ResolvedTest> {
  const { info, nodes, network, support } = database;
  const { simulated } = placement;
  const defaults = normalizeOptions(database.defaults, (problem) =>
    problems.push(`run.${problem}, in the definition of ${info.name}`),
  );
  const options = mergeOptions(defaults, loaded.options);

  // A test that names trials but no faults gets the faults of the whole plan.
  const given = loaded.options;
  const namesOnlyTrials =
    (given["nemesis"] ?? given["faults"]) === undefined && given["trials"] !== undefined;
  // That plan writes unique values, because weaker models than linearizability often stay undecided
  // if values repeat.
  const usualWorkload =
    namesOnlyTrials && database.workloads === undefined ? "unique-register" : "register";

  const {
    seed = freshSeed,
    timeLimit: timeLimitMs,
    ...load
  } = readOptions({ seed: CLUSTER_OPTIONS.seed, ...LOAD_OPTIONS }, options, problems);
  const chosen = chooseWorkload(loaded, database, load.workload ?? usualWorkload, problems);
  const cluster = {
    seed,
    nodes,
    network,
    ...(simulated === true && { simulated }),
    timeLimitMs,
    // By default, every node has a client.
    concurrency: Math.max(
      load.concurrency,
      options["concurrency"] === undefined ? nodes.length : 0,
    ),
  };

  let faults: FaultChoice = { options: given };
  if (namesOnlyTrials || given["nemesis"]?.toString() === "all") {
    if (chosen === null) return { ok: false, problems };
    const choose = namesOnlyTrials ? chooseFaultsOfPlan : chooseAllFaults;
    faults = choose({ test: cluster, database, workload: chosen, loaded }, problems);
    cluster.timeLimitMs = faults.timeLimitMs ?? timeLimitMs;
  }

  const { actions } = support.faults;
  const drawn = readNemesis(
    mergeOptions(defaults, faults.options),
    { ...cluster, actions, leaseMs: chosen?.leaseMs },
    problems,
  );

  // A built-in workload of registers has a further trial, whose faults must be known here.
  const builtIn = loaded.workload === undefined ? { isBuiltIn: true, check: chosen?.check } : {};
  const input = { test: { ...cluster, nemesis: drawn, workload: builtIn }, database };
  const written = problems.length > 0 ? null : readWritten(loaded, input, problems);
  // Trials that are written down or chosen by name decide which kinds of faults there are, and how
  // long the run takes.
  const hasNames = written === null && drawn.trials !== undefined && problems.length === 0;
  const isSearch = hasNames && loaded.allowsSearch === true && namesSearch(drawn.trials);
  const isNamed = hasNames && !isSearch;
  const nameProblems: string[] = [];
  const fixedTrials = isNamed ? createStandardPlan(input, nameProblems).known : written;
  let nemesis = isSearch ? { ...drawn, search: true as const } : drawn;
  if (fixedTrials !== null) {
    nemesis = {
      ...drawn,
      faults: listFaultNames(fixedTrials),
      ...(written === null && { selectedFrom: drawn.faults }),
    };
  }
  if (chosen === null) return { ok: false, problems };

  const subject = { database, workload: chosen, faults: nemesis.faults };
  const expect = isSearch ? dropLoadLimits(load.expect) : load.expect;
  const { check, ...expected } = chooseExpectedChecks(subject, expect, problems);

  // After a delete, a read of nothing does not identify its write, which the checkers of weaker
  // models need.
  const canDelete =
    support.operations.includes("delete") && !expected.expectedChecks.includes("consistency");
  const workload =
    canDelete && loaded.workload === undefined && isRegister(chosen)
      ? WORKLOADS.get(chosen.name)!.create({ deleteRate: DELETE_RATE, ...chosen.options })
      : chosen;

  // A checker with the name of one of kvtest's would take its place, and the expectation would pass
  // unchecked.
  const taken: readonly string[] = check === null ? expected.expectedChecks : CHECK_NAMES;
  for (const checker of loaded.checkers.filter((ownChecker) => taken.includes(ownChecker.name))) {
    problems.push(
      invalidValue(
        "checkers",
        checker.name,
        'a checker of kvtest has this name; expected another, as in { ...checker, name: "mine" }',
      ),
    );
  }

  const { name, options: values = {}, description = [], operations } = workload;
  const test: TestSpec = {
    ...cluster,
    ...(fixedTrials !== null && { timeLimitMs: estimateDuration(fixedTrials) }),
    database: info,
    workload: {
      name,
      isBuiltIn: loaded.workload === undefined,
      options: values,
      description,
      check,
      operations,
    },
    operations: load.operations,
    rate: load.rate,
    timeoutMs:
      options["timeout"] === undefined ? (workload.timeoutMs ?? load.timeout) : load.timeout,
    recoveryTimeoutMs: load.recoveryTimeout,
    nemesis: { ...nemesis, ...(faults.omitted && { omitted: faults.omitted }) },
    ...expected,
    ...(loaded.checkers.length > 0 && { checkers: loaded.checkers.map((checker) => checker.name) }),
  };

  problems.push(...(database.findProblems?.(test) ?? []));
  if (problems.length > 0) return { ok: false, problems };

  const named = isNamed ? { trials: fixedTrials!, problems: nameProblems } : undefined;
  return checkPlan({ test, written, database, workload, loaded }, named);
}

/** A search has no steady load. If no other expectation is left, it expects what is promised. */
function dropLoadLimits(expect: readonly string[] | undefined): readonly string[] | undefined {
  const others = expect?.filter((text) => !needsLoad(text));
  return others?.length ? others : undefined;
}

/** Reads the trials of `--faults`. Returns null without that option, or after adding a problem. */
function readWritten(
  { scheduleFolder = ".", options }: TestSource,
  input: PlanInput,
  problems: string[],
): readonly Trial[] | null {
  const { test } = input;
  const { script } = test.nemesis;
  if (script === undefined) return null;

  const read = readWrittenTrials(script, input, scheduleFolder);
  if (!read.ok) {
    problems.push(...read.problems);
    return null;
  }
  return options["timeLimit"] === undefined ? read.value : limitTime(read.value, test.timeLimitMs);
}

/** Completes a resolved test, unless its plan cannot run on its database. */
function checkPlan(
  parts: Omit<ResolvedTest, "checkers">,
  named?: NamedTrials,
): ParseResult<ResolvedTest> {
  const { checkers } = parts.loaded;
  const problems = findPlanProblems(parts, named);
  return problems.length > 0
    ? { ok: false, problems }
    : { ok: true, value: { ...parts, checkers } };
}

/**
 * The test's own workload, or else the workload with this name. Returns null if the name is
 * unknown.
 */
function chooseWorkload(
  { workload: own, options }: TestSource,
  database: ConfiguredDatabase,
  name: string,
  problems: string[],
): Workload | null {
  const settings = splitSettings(options).workload;
  if (own !== undefined) {
    if ((options["workload"] ?? own.name) !== own.name) {
      problems.push(
        invalidValue(nameOption("workload"), name, `the test has its own, ${own.name}`),
      );
    }
    if (database.workloads !== undefined) {
      problems.push(`${database.info.name} supports only its own workloads`);
    }
    // The user's own workload has no settings, so each one is reported.
    readSettings({}, settings, problems, {
      owner: `the workload ${own.name}`,
      prefix: WORKLOAD_PREFIX,
    });
  }

  const workload = own ?? createWorkload(database, name, settings, problems);
  const problem = workload && explainUnsupportedWorkload(workload, database);
  if (problem !== null) problems.push(problem);
  return workload;
}

/** Creates a workload of the database, or else of kvtest. Returns null if the name is unknown. */
function createWorkload(
  { workloads, support }: ConfiguredDatabase,
  name: string,
  settings: Given,
  problems: string[],
): Workload | null {
  const names = workloads === undefined ? [...WORKLOADS.keys()] : Object.keys(workloads);
  if (parseValue(nameOption("workload"), name, choice(names), problems) === undefined) return null;

  const preset = workloads === undefined ? WORKLOADS.get(name) : undefined;
  const given = readSettings(preset?.options ?? {}, settings, problems, {
    owner: `the workload ${name}`,
    prefix: WORKLOAD_PREFIX,
  });
  if (preset === undefined) return workloads?.[name] ?? null;

  const chosen = Object.entries(given).filter(([, value]) => value !== undefined);
  const values = { ...given, ...preset.fitTo?.(support.operations), ...Object.fromEntries(chosen) };
  problems.push(...(preset.findProblems?.(values) ?? []));
  if (support.hasListRequests === true && name === "list-append") {
    if (Number(values["maxTxnLength"] ?? values["minTxnLength"]) > 1) {
      problems.push(
        "transactions of several steps require a `transaction` in the definition, or a client with transact (the requests append and readList allow only workload.max-txn-length=1)",
      );
    }
    return preset.create({ ...values, maxTxnLength: 1 });
  }
  if (!("cas" in preset.options)) return preset.create(values);

  // Compare-and-set is left out where there is none, and by default where it is not atomic.
  const hasCas = support.operations.includes("cas");
  if (values["cas"] === true && !hasCas) {
    problems.push(
      `${spell("set")} workload.cas=on: ${support.lacks?.["cas"] ?? "the client has no cas"}`,
    );
  }
  const isWanted = values["cas"] === true || Number(Reflect.get(values["mix"] ?? {}, "cas")) > 0;
  return preset.create(
    hasCas && (isWanted || support.hasWeakCas !== true) ? values : { ...values, cas: false },
  );
}

/** The names of kvtest's workloads that the client of the database supports. */
export const listWorkloads = (
  support: Pick<DatabaseSupport, "operations" | "transactions" | "scans">,
): readonly string[] =>
  [...WORKLOADS]
    .filter(
      ([, preset]) =>
        findMissingMethods(preset(preset.fitTo?.(support.operations)), support).length === 0,
    )
    .map(([name]) => name);

/** The methods that the workload needs and the client lacks. Scans count as a method here. */
function findMissingMethods(
  workload: Workload,
  {
    operations,
    transactions,
    scans = false,
  }: Pick<DatabaseSupport, "operations" | "transactions" | "scans">,
): readonly string[] {
  const isListed =
    transactions?.some((name) => name === workload.name || name === workload.check?.name) !== false;
  const missing = listMethods(workload).filter(
    (method) => !operations.includes(method) || (method === "transact" && !isListed),
  );
  return missing.length === 0 && workload.scans === true && !scans ? ["scans"] : missing;
}

function explainUnsupportedWorkload(
  workload: Workload,
  database: ConfiguredDatabase,
): string | null {
  const { support, info } = database;
  const missing = findMissingMethods(workload, support);
  if (missing.length === 0) return null;

  const others = listWorkloads(support);
  const hint =
    support.lacks?.[missing[0]!] ??
    (others.length === 0
      ? "it supports no workload of kvtest"
      : `expected one of ${others.join(", ")}`);
  return `${spell("workload")} ${workload.name} requires a client with ${formatList(missing)}, which ${info.title ?? info.name} does not have (${hint})`;
}

/** Whether the test has a workload or checkers that only its file can bring. */
export const hasOwnCode = ({ workload, checkers }: TestSpec): boolean =>
  !workload.isBuiltIn || checkers !== undefined;

/**
 * Joins a test that was resolved earlier with its code, which `loaded` has. The settings of the
 * database are also those of `loaded`.
 */
export function restoreTest(
  loaded: TestSource,
  { test, written }: Pick<ResolvedTest, "test" | "written">,
): ParseResult<ResolvedTest> {
  const problems: string[] = [];
  const { nodes, network, simulated } = test;
  const placement = {
    ...readPlacement(loaded.options, problems),
    nodes,
    network,
    simulated,
  };

  const database = loaded.database.configure(
    readDatabaseSettings(loaded.database, loaded.options, problems),
    placement,
    problems,
  );
  const workload =
    database &&
    (loaded.workload ??
      createWorkload(database, test.workload.name, test.workload.options, problems));
  if (database === null || workload === null || problems.length > 0) return { ok: false, problems };

  const { options = {}, description = [] } = workload;
  const restored = {
    ...test,
    database: database.info,
    workload: { ...test.workload, options, description },
  };
  return checkPlan({ test: restored, written, database, workload, loaded });
}
