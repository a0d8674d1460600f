/**
 * The tests that come with a search, so that a gate uses all that a definition offers. They cannot
 * share its clusters, which have one workload, plain data and the new version.
 */

import type { Remark } from "../../checker/run/run-record.js";
import type { ConfiguredDatabase } from "../core/database.js";
import { needsLoad } from "../core/expectation.js";
import { formatValue, type GivenOptions } from "../core/option.js";
import type { MixName } from "../core/plan/mixes.js";
import { PLANNED_KINDS } from "../core/plan/named-trials.js";
import { listImpossibleEvents } from "../core/plan/rare-events.js";
import { LOAD, listShares } from "../core/plan/shares.js";
import type { ResolvedTest } from "../core/resolved-test.js";
import { WORKLOADS } from "../core/workload/presets.js";
import { chooseExpectedChecks, isPromised } from "./expected-checks.js";
import { withOptions } from "./options.js";
import { listWorkloads, resolveTest } from "./resolve-test.js";

/** A test that a search runs on some of its clusters. */
export interface Subject {
  /** What the names of its shares begin with. It is empty if they are unique without. */
  readonly prefix: string;
  readonly resolved: ResolvedTest;
  /** The factor for the time of its shares. */
  readonly weight: number;
}

/** A further test gets about a sixth as much time as the first. */
const FURTHER_WEIGHT = 0.25;

/** The mix that looks for repeated writes. A register hardly shows those, so it goes to a better workload if there is one. */
const WAITING: MixName = "waiting";

/**
 * The mixes that have clusters of their own. Unusual data must be tried before the first trial, and may
 * break a cluster. Syncs must be followed from the first start, which would slow all other walks down.
 */
const APART: readonly string[] = ["data", "power"] satisfies MixName[];

/**
 * The workloads of a group use the same methods of a client. A gate has the first that it supports.
 * Those of the first group show a write that takes effect twice.
 */
const WORKLOAD_GROUPS = [
  ["list-append", "rw-register", "bank", "total-queue", "counter"],
  ["scan"],
  ["watch"],
  ["lock"],
  ["jobs"],
  ["log"],
];

/** kvtest cannot see whether a node has taken a snapshot, and usual thresholds are out of its reach. */
const UNKNOWN_SNAPSHOTS: Remark = {
  what: "snapshots that need many writes",
  why: "make them frequent, and state writesUntilSnapshot",
  isOptIn: true,
};

/** A proxy accepts every connection, and delivers every close. */
const NO_PULLED_CABLES: Remark = {
  what: "connections that time out or are refused",
  why: "proxies accept them all; that needs --network namespaces",
};

/**
 * Lists the subjects of a search, beginning with the test itself. A further test that does not fit
 * the options of that one is listed as not tested.
 */
export function listSubjects(first: ResolvedTest): {
  readonly subjects: readonly Subject[];
  readonly untested: readonly Remark[];
} {
  const { loaded, test } = first;
  const select = (trials: readonly string[]): Subject => {
    const resolved = { ...first, test: { ...test, nemesis: { ...test.nemesis, trials } } };
    return { prefix: "", resolved, weight: 1 };
  };

  const further = listFurtherTests(first);
  const showsRepetitions = further.some(({ name }) => WORKLOAD_GROUPS[0]!.includes(name));
  const names = listShares(first)
    .map(({ name }) => name)
    .filter((name) => name !== WAITING || !showsRepetitions);
  const groups = [
    names.filter((name) => !APART.includes(name)),
    ...APART.map((apart) => names.filter((name) => name === apart)),
  ];
  const subjects = groups.filter(({ length }) => length > 0).map(select);

  const { info, tolerance } = first.database;
  const knowsSnapshots = info.isBuiltIn || tolerance.writesUntilSnapshot !== undefined;
  const untested: Remark[] = knowsSnapshots ? [] : [UNKNOWN_SNAPSHOTS];
  const hasProxies = test.network === "proxies" && test.simulated !== true;
  if (hasProxies && test.nodes.length > 1) untested.push(NO_PULLED_CABLES);
  untested.push(...listImpossibleEvents(first));
  for (const { name, options } of further) {
    const other = resolveTest(withOptions(loaded, options), test.seed);
    if (other.ok) {
      subjects.push({ prefix: `${name}: `, resolved: other.value, weight: FURTHER_WEIGHT });
    } else {
      untested.push({ what: name, why: other.problems.join("; ") });
    }
  }
  return { subjects, untested };
}

/** A test with only these of its trials or shares. Returns null if it has none of them. */
export function narrowTest(
  { loaded }: ResolvedTest,
  trials: readonly string[],
  seed: number,
): ResolvedTest | null {
  const narrowed = resolveTest(withOptions(loaded, { trials }), seed);
  return trials.length > 0 && narrowed.ok ? narrowed.value : null;
}

/**
 * Narrows a search to its share or trial with this name, or else to the shares of a further test whose
 * whole names, such as "upgrade: operations", contain it.
 */
export function narrowSearch(first: ResolvedTest, text: string, seed: number): ResolvedTest | null {
  const further = listSubjects(first).subjects.filter(({ prefix }) => prefix !== "");
  let narrowed = narrowTest(first, [text], seed);
  for (const { prefix, resolved } of further) {
    const names = listShares(resolved).map(({ name }) => name);
    const trials = names.filter((name) => (prefix + name).includes(text));
    narrowed ??= narrowTest(resolved, trials, seed);
  }
  return narrowed;
}

/** The options of the run that a search needs besides, for its limits on latency. Mostly null. */
export function findLoadOptions({ loaded, test, database }: ResolvedTest): GivenOptions | null {
  const expect = formatValue(loaded.options["expect"] ?? database.defaults["expect"] ?? "");
  const hasLoadLimits = test.nemesis.search && expect.split(",").some(needsLoad);
  if (!hasLoadLimits) return null;

  // The faults of hazards keep the settings that were chosen for them.
  const { faults, params } = test.nemesis;
  return { nemesis: faults.join() || "none", set: { ...params, ...loaded.options.set } };
}

/** Lists each further test with its name and the options in which it differs. Most tests have none. */
function listFurtherTests({
  loaded,
  test,
  database,
}: ResolvedTest): readonly { readonly name: string; readonly options: GivenOptions }[] {
  const { support } = database;
  const { trials = [], faults, omitted } = test.nemesis;
  const hasAllTrials = omitted !== undefined && trials.includes("all");
  if (!hasAllTrials || support.offered === undefined) return [];

  const kinds = faults.filter((kind) => PLANNED_KINDS.includes(kind));
  const canUpgrade =
    support.faults.kinds.includes("upgrade") &&
    !database.tolerance.withoutFaults?.includes("upgrade");
  const ofUpgrades = {
    nemesis: [...kinds, "upgrade"].join(),
    trials: ["operations", LOAD],
    workload: test.workload.name,
  };
  const upgrades = canUpgrade ? [{ name: "upgrade", options: ofUpgrades }] : [];

  // What a test says about its workload and its checks would not fit another workload.
  const { workload = loaded.workload, expect } = loaded.options;
  const supported = (workload ?? expect) === undefined ? listWorkloads(support) : [];
  const actions = faults.filter((kind) => support.faults.actions?.includes(kind));
  const nemesis = [...kinds, ...actions].join() || "none";
  const workloads = WORKLOAD_GROUPS.filter((group) => !group.includes(test.workload.name))
    .flatMap((group) => group.find((name) => supported.includes(name)) ?? [])
    // A database need not promise anything for a workload that its client supports.
    .filter((name) => isExpectedToPass(name, database, [...kinds, ...actions]))
    .map((name) => {
      const mixes = ["usual", "busy", ...(WORKLOAD_GROUPS[0]!.includes(name) ? [WAITING] : [])];
      return { name, options: { workload: name, nemesis, trials: [...mixes, LOAD] } };
    });
  return [...upgrades, ...workloads];
}

function isExpectedToPass(
  name: string,
  database: ConfiguredDatabase,
  faults: readonly string[],
): boolean {
  const preset = WORKLOADS.get(name)!;
  const workload = preset(preset.fitTo?.(database.support.operations));
  const { expectedChecks } = chooseExpectedChecks({ database, workload, faults }, undefined, []);
  return expectedChecks.length > 0 && isPromised(workload, database.promises);
}
