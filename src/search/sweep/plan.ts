/** Turns the options of a sweep into its settings, and those into shares of a search. Starts nothing. */

import { randomInt } from "node:crypto";
import { range, uniq } from "es-toolkit";
import type { CheckName } from "../../../checker/judge.js";
import type { Remark } from "../../../checker/run/run-record.js";
import {
  combineSettings,
  formatArguments,
  formatSetting,
  loadDatabases,
  parseValues,
  readAxes,
  SETTINGS_MAX,
  type Setting,
  toOptions,
} from "../../config/axes.js";
import { findLoadOptions } from "../../config/further-tests.js";
import {
  formatOptions,
  normalizeOptions,
  splitSettings,
  withOptions,
} from "../../config/options.js";
import { withoutFaults } from "../../config/possible-faults.js";
import { configureCluster, resolveTest, withSeed } from "../../config/resolve-test.js";
import type { Guarantees } from "../../core/guarantees.js";
import type { Given } from "../../core/option.js";
import { KVTEST } from "../../core/own-command.js";
import { createCast } from "../../core/plan/cast.js";
import { buildFailures } from "../../core/plan/mixes.js";
import { PLANNED_KINDS } from "../../core/plan/named-trials.js";
import type { Share } from "../../core/plan/shares.js";
import { quoteArgument } from "../../core/quote-argument.js";
import type { ResolvedTest, TestSource } from "../../core/resolved-test.js";
import { hideInCommand, hideInOptions } from "../../core/secrets.js";
import { isRegister } from "../../core/test-spec.js";
import { UsageError } from "../../core/usage-error.js";
import { WORKLOADS } from "../../core/workload/presets.js";
import { findMode, MODES } from "../../store/reference/modes/modes.js";
import { REFERENCE } from "../../store/reference/reference.js";
import { DEFAULT_STORE_NODES } from "../../store/reference/settings.js";
import type { SearchShare } from "../pool/evidence.js";
import { readSearchFlags, WALKING_TIME } from "../pool/flags.js";
import { findUntestedPromise, joinShares, type SubjectShare } from "../pool/shares.js";
import { findSeedOfPart, type Part, readWantedPart, WHOLE } from "../record/parts.js";
import { findUnfinished } from "../record/results-file.js";
import { SWEEP_RESULTS } from "./files.js";

/** The options of `kvtest sweep`, by their names in camel case. They have not been validated. */
export interface SweepFlags extends Given {
  readonly db?: string;
  readonly out?: string;
  readonly shard?: string;
}

/** Repeated values hide stale reads, so sweeps use distinct values by default. */
export const WORKLOAD = "unique-register";
/**
 * The default number of keys. With few keys, writes replace each other. That hides lost writes, and
 * lets a slow write share the reply of a fast one.
 */
export const KEYS = "50";
/**
 * The default rate of real processes. At the rate of a run, the nodes of a small store wait for the
 * cores that they share, and all settings seem equally slow. Simulated nodes share nothing.
 */
export const RATE = "100";
/** For how long a setting is measured by default. At the default rate, that gives 150 writes. */
export const MEASURING_TIME = "3s";
/** How often a real setting is measured by default. The median of three is safe from one busy moment. */
export const RUNS = 3;
const PROBLEMS_MAX = 20;

/** The mixes that a sweep leaves to a gate, because they take long and hardly depend on a quorum. */
const LEFT_OUT = {
  bulk: "snapshots",
  long: "long outages",
  data: "unusual data",
  disk: "slow disks",
  partial: "service during partial faults",
};
/** Blocked keys are a result here, so the walks of `SHARES` take the place of the takeovers. */
const MIXES = [
  "all",
  ...["takeovers", "losses", ...Object.keys(LEFT_OUT)].map((name) => `not ${name}`),
];

/** The shares that only a sweep has. Their names follow the index of their setting. */
export const SHARES = {
  /** Whole runs under a steady load without faults. Only these give latencies. */
  figures: "figures",
  /** A whole run with faults, if the user names its trials or expects a limit under load. */
  load: "under load",
  oneDown: "one node down",
  moreDown: "more nodes down",
} as const;

/** The name of a share of this setting, which is unique in the search. */
export const nameShare = ({ index }: { readonly index: number }, name: string): string =>
  `${index}: ${name}`;

/** What the row of a setting needs besides the records. It is plain data, and names no code. */
export interface SettingScope {
  /** Its position in the sweep, from 0. Its records have it as their `group`. */
  readonly index: number;
  /** The options in which the settings differ, without secrets. */
  readonly values: Setting;
  /** Such as `R=2 W=2`. */
  readonly name: string;
  /** Those of `values` that only become variables of the nodes, although the definition does not name them. */
  readonly undeclared?: readonly string[];
  readonly nodeCount: number;
  /** The checks that it must pass besides those of its test, because the user expects nothing. */
  readonly goal: readonly CheckName[];
  /** The checks that only the table needs. */
  readonly shown: readonly CheckName[];
  /** What theory or the definition promises under the faults of its test. */
  readonly guarantees: Guarantees;
  /** Its whole runs, which have a `count`, and then its walks. */
  readonly shares: readonly SearchShare[];
  /** What even a pass does not cover. */
  readonly untested: readonly Remark[];
  /** Why it cannot pass, if it lacks a fault that the definition names. */
  readonly untestedPromise?: string;
}

/** A setting, with the tests that its clusters run. */
export interface PlannedSetting extends SettingScope {
  /** Its test with faults. It expects what the user does, or else what the database promises. */
  readonly resolved: ResolvedTest;
  readonly shares: readonly SubjectShare[];
}

/** What the report of a sweep needs besides the records. It is plain data, and names no code. */
export interface SweepScope {
  readonly settings: readonly SettingScope[];
  /** The options that all settings have, without secrets. */
  readonly fixed: Setting;
  /** The title of the database, or those of all that are compared. */
  readonly database: string;
  readonly isSimulated: boolean;
  /** Whether each client sends its next operation at once, so that the throughput is a result. */
  readonly isClosedLoop: boolean;
  /** The command that repeats the sweep, without secrets. */
  readonly command: string;
}

/** A sweep that is ready to run. */
export interface PlannedSweep extends SweepScope {
  readonly settings: readonly PlannedSetting[];
  /** The definitions, by the values of `--db`. */
  readonly databases: ReadonlyMap<string, TestSource>;
  /** The seed of the whole sweep. Each part derives its own from it. */
  readonly seed: number;
  /** Every part measures and searches all settings. */
  readonly part: Part;
  /** How often each setting is measured. */
  readonly runs: number;
  /** The number of clusters of the search, or null for as many as the machine has room for. */
  readonly jobs: number | null;
  /** For how long the search draws walks, after the whole runs. */
  readonly forMs: number;
}

/**
 * Plans a sweep from the options, and logs the defaults that it adds. `args` are the same options as
 * words of a command line.
 * @throws UsageError with all problems
 */
export async function planSweep(
  flags: SweepFlags,
  args: readonly string[],
  log: (line: string) => void,
): Promise<PlannedSweep> {
  const problems: string[] = [];
  const {
    runs,
    jobs,
    seed: givenSeed,
    forMs: givenMs,
  } = readSearchFlags({ ...flags, for: flags["for"] ?? WALKING_TIME }, problems);
  const part = readWantedPart(flags.shard, problems) ?? WHOLE;
  const seed =
    givenSeed ??
    findUnfinished(flags.out ?? "runs", SWEEP_RESULTS, part)?.header.seed ??
    randomInt(2 ** 31);

  const { db = REFERENCE } = flags;
  const databases = await loadDatabases(db.split(",").map((one) => ({ db: one.trim() })));
  const usual = db === REFERENCE ? chooseUsualSweep(flags) : {};
  const { axes, fixed } = readSettings({ ...usual, ...flags }, [...databases.values()], problems);
  const count = axes.reduce((product, { values }) => product * values.length, 1);
  if (count > SETTINGS_MAX) problems.push(`${count} settings: more than ${SETTINGS_MAX}`);
  if (problems.length > 0) throw new UsageError("invalid options:", problems);

  // Each problem is named once, with the first setting that has it.
  const refusals = new Map<string, string>();
  const settings = combineSettings(axes).flatMap((values, index) => {
    const setting = { ...fixed, ...values };
    const source = withOptions(databases.get(setting["db"] ?? REFERENCE)!, {
      ...toOptions(setting),
      seed: findSeedOfPart(seed, part),
    });
    const refuse = (problem: string): void => {
      if (!refusals.has(problem)) refusals.set(problem, `${problem} (${formatSetting(values)})`);
    };
    const wishes = { index, values: hideInOptions(values), runs, hasRate: "rate" in setting };
    return planSetting(source, wishes, refuse) ?? [];
  });
  if (refusals.size > 0) {
    throw new UsageError("invalid options:", [...refusals.values()].slice(0, PROBLEMS_MAX));
  }

  // A simulation that runs only what a recommendation needs has the same result on every machine.
  const isSimulated = settings.every(({ resolved }) => resolved.test.simulated);
  const forMs = isSimulated && flags["for"] === undefined ? 0 : givenMs!;

  if (Object.keys(usual).length > 0) {
    log(`no setting has several values, so adding ${formatArguments(usual)}`);
  }
  if (axes.length === 0) {
    log("there is only one setting; to compare several, add a range such as --set NAME=1..3");
  }
  if (settings.some(({ resolved }) => needsRate(resolved))) {
    log(`no rate is named, so adding --rate ${RATE}`);
  }

  const added = { ...toOptions(usual), seed: givenSeed === undefined ? seed : undefined };
  const words = [...args, ...formatOptions(added)].map(quoteArgument);
  const command = hideInCommand([`${KVTEST} sweep`, ...words].join(" "));
  const tests = settings.map(({ resolved }) => resolved.test);
  return {
    databases,
    settings,
    fixed: hideInOptions(fixed),
    seed,
    part,
    runs: Math.max(...settings.map(({ resolved }) => countRuns(resolved, runs))),
    jobs,
    forMs,
    database: uniq(tests.map(({ database }) => database.title ?? database.name)).join("; "),
    isSimulated,
    isClosedLoop: tests.every(({ rate }) => rate === null),
    command,
  };
}

/** Divides the options into axes and fixed ones, and adds the defaults that all settings share. */
function readSettings(flags: SweepFlags, sources: readonly TestSource[], problems: string[]) {
  const hasOwnKeys = sources.some(({ options }) => "keys" in splitSettings(options).workload);
  const hasOwnWorkload = sources.some(
    (loaded) =>
      (loaded.workload ??
        loaded.options["workload"] ??
        configureCluster(loaded, 0, [])?.database.workloads) !== undefined,
  );
  const isReference = (flags.db ?? REFERENCE) === REFERENCE;
  const usesDefaultWorkload = !hasOwnWorkload && flags["workload"] === undefined;

  const { axes, fixed } = readAxes(
    {
      ...(usesDefaultWorkload && { workload: WORKLOAD }),
      ...(isReference && chooseNodeCount(flags)),
      ...flags,
    },
    problems,
  );
  const defaults = Object.entries({
    ...(usesDefaultWorkload && !hasOwnKeys && { "set workload.keys": KEYS }),
    ...(isReference && chooseCommonOperations(flags)),
  }).filter(([field]) => !axes.some(({ flag }) => flag === field));
  return { axes, fixed: { ...Object.fromEntries(defaults), ...fixed } };
}

/** No other program disturbs a simulation, so once is enough. */
const countRuns = ({ test }: ResolvedTest, given: number | undefined): number =>
  given ?? (test.simulated ? 1 : RUNS);

const needsRate = ({ test, loaded, database }: ResolvedTest): boolean =>
  !test.simulated && (loaded.options["rate"] ?? database.defaults["rate"]) === undefined;

/** What the command says about a setting, besides the options of its test. */
interface SettingWishes extends Pick<SettingScope, "index" | "values"> {
  readonly runs: number | undefined;
  /** Whether the command itself names a rate, which is then the load that the user wants to compare. */
  readonly hasRate: boolean;
}

/** Returns null after it has passed the problems of the setting to `refuse`. */
function planSetting(
  source: TestSource,
  { index, values, runs, hasRate }: SettingWishes,
  refuse: (problem: string) => void,
): PlannedSetting | null {
  const resolve = (loaded: TestSource): ResolvedTest | null => {
    const resolved = resolveTest(loaded);
    if (!resolved.ok) resolved.problems.forEach(refuse);
    return resolved.ok ? resolved.value : null;
  };

  const { options } = source;
  const isChosen = (options["trials"] ?? options["faults"]) !== undefined;
  const gate = { ...source, allowsSearch: true, expectsMore: true } as const;
  const resolved = resolve(isChosen ? gate : withOptions(gate, { trials: MIXES }));
  if (resolved === null) return null;

  const { test, database } = resolved;
  const paced = withOptions(source, needsRate(resolved) ? { rate: RATE } : {});
  const calm = { timeLimit: MEASURING_TIME, ...withoutFaults(paced.options), nemesis: "none" };
  const figures = resolve({ ...source, options: calm });
  const loadOptions = test.nemesis.search ? findLoadOptions(resolved) : {};
  const load = loadOptions && resolve(withOptions(paced, loadOptions));
  if (figures === null) return null;

  const runWhole = (name: string, whole: ResolvedTest, onlyMeasures?: true) => ({
    name,
    share: 0,
    effects: [],
    count: onlyMeasures ? countRuns(resolved, runs) : 1,
    draw(number: number) {
      const seeded = withSeed(whole, (test.seed + number) % 2 ** 32);
      const lightLoad =
        (onlyMeasures && !hasRate && !test.simulated && test.rate !== null) || undefined;
      const nemesis = { ...seeded.test.nemesis, plainData: true, onlyMeasures, lightLoad } as const;
      // A limit on outages would be met without a fault, so the figures decide no limit.
      const limits = onlyMeasures ? undefined : whole.test.limits;
      return { resolved: { ...seeded, test: { ...seeded.test, nemesis, limits } } };
    },
  });
  const shares = [
    runWhole(SHARES.figures, figures, true),
    ...(load ? [runWhole(SHARES.load, load)] : []),
    ...(test.nemesis.search ? listWalks(resolved) : []),
  ];

  const hasRegisters = test.workload.isBuiltIn && isRegister(test.workload);
  const isStated = (options["expect"] ?? database.defaults["expect"]) !== undefined;
  // Without faults no write is in danger, so a recommendation must not call them durable.
  const wished: readonly CheckName[] =
    test.nemesis.faults.length > 0 ? ["fresh", "durable"] : ["fresh"];
  const goal = hasRegisters && !isStated ? wished : [];
  const ofTable: readonly CheckName[] = hasRegisters ? ["linearizable", "fresh", "durable"] : [];
  return {
    index,
    values,
    name: formatSetting(values),
    undeclared: source.database
      .listUndeclared?.(splitSettings(options).database)
      .filter((name) => `set ${name}` in values),
    nodeCount: test.nodes.length,
    resolved,
    goal,
    shown: ofTable.filter((check) => ![...test.expectedChecks, ...goal].includes(check)),
    // Of the other faults, kvtest chooses only those that the database promises to survive.
    guarantees: database.guarantees(
      test.nemesis.faults.filter((kind) => !test.nemesis.omitted || PLANNED_KINDS.includes(kind)),
    ),
    shares: shares.map(
      (share): SubjectShare => ({
        ...share,
        name: nameShare({ index }, share.name),
        title: share.name,
        subject: String(index),
        group: index,
      }),
    ),
    untested: listUntested(resolved, isChosen),
    untestedPromise: findUntestedPromise(resolved)?.because,
  };
}

/** The walks that show how many nodes may be down, and then the mixes. */
function listWalks(resolved: ResolvedTest) {
  // The first node comes last, because it stands for the leader, which nobody may replace.
  const nodes = resolved.test.nodes.toReversed();
  const groupsByShare = {
    [SHARES.oneDown]: nodes.length > 1 ? nodes.map((node) => [node]) : [],
    [SHARES.moreDown]: range(2, nodes.length).map((count) => nodes.slice(0, count)),
  };
  const ofFailures = Object.entries(groupsByShare)
    .filter(([, groups]) => buildFailures(resolved, createCast(resolved, { leader: null }), groups))
    .map(([name, groups]) => {
      const draw: Share["draw"] = (cast) => buildFailures(resolved, cast, groups)!;
      const own = { name, share: 0, effects: [], draw };
      return { name, share: 0, effects: [], resolved, own };
    });
  // The settings divide the time among them, so one may get no walks but those that its pass needs.
  const ofMixes = joinShares([{ prefix: "", resolved, weight: 1 }]).map((share) => ({
    ...share,
    hasShortWalk: false,
    isSearch: undefined,
  }));
  return [...ofFailures, ...ofMixes];
}

function listUntested({ test, database }: ResolvedTest, isChosen: boolean): readonly Remark[] {
  const { survives = [], withoutFaults: excluded = [] } = database.tolerance;
  const { omitted } = test.nemesis;
  const explain = (why: string, all: readonly string[]): readonly Remark[] =>
    all.map((what) => ({ what, why }));
  return [
    // If kvtest has chosen the faults, the runs say which it has left out.
    ...explain("the options name other faults", omitted ? [] : survives),
    ...explain(
      "withoutFaults has kill-all",
      excluded.includes("kill-all") ? ["killing all nodes"] : [],
    ),
    ...explain("kvtest ci does that", isChosen ? [] : Object.values(LEFT_OUT)),
  ];
}

/**
 * Chooses the usual settings of the mode if the user names nothing to compare. Given options stay.
 */
function chooseUsualSweep(flags: SweepFlags): Setting {
  const { mode = "leader", nodes, hosts, set } = flags;
  const name = findMode(mode);
  const usual = name && MODES[name].sweep;
  const count = Number(nodes ?? usual?.nodes);
  const isComparing = readAxes(flags, []).axes.length > 0;
  const isCustomized = hosts !== undefined || Object.keys(splitSet(set).database).length > 0;
  if (usual === undefined || isComparing || isCustomized || !(count > 1)) return {};

  const axes = usual.axes(count);
  if (Object.keys(axes).some((option) => option in flags)) return {};
  return nodes === undefined ? { nodes: String(count), ...axes } : axes;
}

/** Mistakes in `--set` are reported when the axes are read. */
const splitSet = (set: unknown) => splitSettings(normalizeOptions({ set }, () => undefined));

/**
 * Turns compare-and-set off unless it is atomic in all compared modes, so that all settings run the
 * same operations.
 */
function chooseCommonOperations({
  mode = "leader",
  workload = WORKLOAD,
  set,
}: SweepFlags): Setting {
  const hasCas = String(workload)
    .split(",")
    .every((name) => WORKLOADS.get(name)?.options["cas"] !== undefined);
  if (!hasCas || "mix" in splitSet(set).workload) return {};

  const modes = String(mode)
    .split(",")
    .flatMap((name) => findMode(name.trim()) ?? []);
  return modes.some((name) => MODES[name].cas !== "atomic") ? { "set workload.cas": "off" } : {};
}

/** Chooses a larger cluster if a write quorum needs more followers than the default cluster has. */
function chooseNodeCount({ mode = "leader", nodes, writeQuorum }: SweepFlags): Setting {
  const values = parseValues(String(writeQuorum), false);
  if (findMode(mode) !== "leader" || nodes !== undefined || "problem" in values) return {};

  const largestQuorum = Math.max(...values.map((value) => Number(value) || 0));
  return largestQuorum < DEFAULT_STORE_NODES ? {} : { nodes: String(largestQuorum + 1) };
}
