/**
 * Reads the options of a test that concern faults, chooses its plan, and checks that the database
 * supports the plan.
 */

import { definitionOf, listClients, nameFault, type TimedFault } from "../../nemesis/fault.js";
import type { FaultLimits } from "../../nemesis/fault-support.js";
import { explainUnsupported } from "../../nemesis/inject/capabilities.js";
import { DRAWN_KINDS, drawFaults } from "../../nemesis/schedule/draw-faults.js";
import type { FaultParams } from "../../nemesis/schedule/fault-params.js";
import { NODES_MIN, type PartitionPattern } from "../../nemesis/schedule/grudge.js";
import { numberOfClient } from "../../nemesis/system.js";
import {
  formatValue,
  type GivenOptions,
  nameOption,
  parseValue,
  readOptions,
  readSettings,
  someOf,
  spell,
} from "../core/option.js";
import type { PlanInput } from "../core/plan/cast.js";
import { describeDraws, findKinds, listUsualPatterns } from "../core/plan/drawn-faults.js";
import { createSearchPlan } from "../core/plan/shares.js";
import { createStandardPlan, RANDOM_TRIALS } from "../core/plan/standard-plan.js";
import { createWrittenPlan, wrapSchedule } from "../core/plan/written-plan.js";
import type { ResolvedTest } from "../core/resolved-test.js";
import type { NemesisConfig, TestSpec } from "../core/test-spec.js";
import { listFaults, type Plan, type Trial } from "../core/trial.js";
import { FAULT_SETTINGS } from "./faults.js";
import { formatOptions, NEMESIS_OPTIONS, PLAN_OPTIONS, splitSettings } from "./options.js";

/**
 * Reads the options about faults, and adds what is wrong with them to `problems`. `actions` are
 * those of the definition, and `leaseMs` is the lease of the workload.
 */
export function readNemesis(
  options: GivenOptions,
  test: Pick<TestSpec, "nodes"> & Pick<NemesisConfig, "leaseMs"> & Pick<FaultLimits, "actions">,
  problems: string[],
): NemesisConfig {
  const { nodes, actions = [], leaseMs } = test;
  const { nemesis, faults: script, trials } = readOptions(NEMESIS_OPTIONS, options, problems);
  const random = trials?.join() === RANDOM_TRIALS;

  const written = nemesis.join();
  const known = someOf([...DRAWN_KINDS, ...actions], 'or "all" or "none"');
  const faults =
    written === "none" ? [] : (parseValue(nameOption("nemesis"), written, known, problems) ?? []);
  if (script !== undefined && options["nemesis"] !== undefined) {
    problems.push(
      `${spell("faults")} ${script} cannot be combined with ${spell("nemesis")} ${written} (a schedule names all its faults, so leave these out of nemesis)`,
    );
  }

  const givenSettings = splitSettings(options).faults;
  const settings = readSettings(FAULT_SETTINGS, givenSettings, problems, { owner: "the nemesis" });
  for (const [name, value] of Object.entries(givenSettings)) {
    if (name in FAULT_SETTINGS && !findKinds(name).some((kind) => nemesis.includes(kind))) {
      problems.push(
        `${spell("set")} ${name}=${formatValue(value)} requires ${spell("nemesis")} ${findKinds(name).join(" or ")}`,
      );
    }
  }

  const plans = PLAN_OPTIONS.map((name) =>
    formatOptions({ [name]: options[name] }).join(" "),
  ).filter(Boolean);
  if (plans.length > 1) {
    problems.push(
      `${plans[0]} cannot be combined with ${plans[1]} (each says which trials there are)`,
    );
  }

  // The settings have the types that their schemas return.
  const { "partition.patterns": patterns, ...ranges } = settings as FaultParams & {
    readonly "partition.patterns"?: readonly PartitionPattern[];
  };
  const partitions = patterns ?? listUsualPatterns(nodes);

  const needsPeers = faults.filter(
    (kind) =>
      LINK_KINDS.includes(kind) && (kind !== "partition" || partitions.join() !== "clients"),
  );
  if (nodes.length < 2 && needsPeers.length > 0 && leaseMs === undefined) {
    const or =
      needsPeers.join() === "partition" ? `, or ${spell("set")} partition.patterns=clients` : "";
    problems.push(
      `${spell("nemesis")} ${written} requires ${spell("nodes")} 2 or more${or} (a single node has no peers)`,
    );
  }

  if (faults.includes("partition") && nodes.length > 1) {
    problems.push(...findPatternProblems(partitions, nodes));
  }

  const params = Object.entries(ranges).filter(([, value]) => value !== undefined);
  return {
    faults,
    partitions,
    leaseMs,
    ...(params.length > 0 && { params: Object.fromEntries(params) }),
    ...(trials && !random && { trials }),
    ...(random && { random }),
    script,
  };
}

/** Each pattern of partition needs a least number of nodes. */
const findPatternProblems = (patterns: readonly PartitionPattern[], nodes: readonly string[]) =>
  patterns
    .filter((pattern) => nodes.length < NODES_MIN[pattern])
    .map((pattern) => `the partition "${pattern}" requires at least ${NODES_MIN[pattern]} nodes`);

/** The kinds of faults that act on the links between nodes. */
const LINK_KINDS = DRAWN_KINDS.filter(
  (kind) => kind === "partition" || "links" in definitionOf(kind).fields,
).map(String);

/**
 * Creates the plan that the options ask for. `findPlanProblems` tells whether that plan can run.
 */
export function createPlan(
  input: PlanInput & Pick<ResolvedTest, "test" | "written">,
  problems: string[] = [],
): Plan {
  const plan = choosePlan(input, problems);

  // A walk of a search is repeated with the data that it had.
  const { search, trials, plainData } = input.test.nemesis;
  const isPlain = plainData ?? (input.written !== null && search && !trials?.includes("data"));
  return isPlain ? { ...plan, needs: { ...plan.needs, isPlain } } : plan;
}

function choosePlan(input: Parameters<typeof createPlan>[0], problems: string[]): Plan {
  const { nemesis, timeLimitMs } = input.test;
  if (input.written !== null) return createWrittenPlan(input.written);
  if (nemesis.search) return createSearchPlan(input, problems);
  if (nemesis.trials ?? nemesis.random) return createStandardPlan(input, problems);
  if (nemesis.faults.length === 0) return createWrittenPlan([wrapSchedule([], timeLimitMs)]);

  const schedule = input.database.writeSchedule?.(input.test);
  return schedule ? createWrittenPlan([schedule]) : createStandardPlan(input, problems);
}

/** The trials that `--trials` has chosen, and what is wrong with that option. */
export interface NamedTrials {
  readonly trials: readonly Trial[];
  readonly problems: readonly string[];
}

/**
 * Why the plan of this test cannot run on its database and with its clients. Planning takes long, so
 * a caller that has already chosen the trials by name passes them on.
 */
export function findPlanProblems(
  input: PlanInput & Pick<ResolvedTest, "test" | "written">,
  named?: NamedTrials,
): readonly string[] {
  const { nemesis, concurrency } = input.test;
  const problems = input.written === null ? findUnsupportedKinds(input) : [];
  if (problems.length > 0) return problems;

  problems.push(...(named?.problems ?? []));
  const faults = listFaults(named?.trials ?? createPlan(input, problems).known);
  const source = nemesis.script === undefined ? "" : `${nemesis.script}: `;
  problems.push(...findUnsupportedFaults(input, faults).map((problem) => source + problem));

  for (const client of new Set(faults.flatMap(({ fault }) => listClients(fault)))) {
    if (numberOfClient(client) >= concurrency) {
      problems.push(
        `a fault hits ${client}, which requires ${spell("concurrency")} ${numberOfClient(client) + 1} or more (clients count from 0)`,
      );
    }
  }
  return problems;
}

/**
 * Why the database does not support the kinds of faults of the test. Each kind is drawn once with
 * all settings, and once for each single word that a setting allows.
 */
export function findUnsupportedKinds(input: PlanInput): string[] {
  const { faults: kinds, params = {} } = input.test.nemesis;
  const draws = { ...describeDraws(input), forMs: 1, turn: 0, clients: undefined };
  if (kinds.includes("partition") && draws.patterns.length === 0) {
    return [
      'the partition "leader" requires a database that reports its leader (add the field leader to its definition, or let kvtest init --status find it)',
    ];
  }

  const words = Object.entries(params).flatMap(([name, values = []]) =>
    [...values]
      .filter((word) => typeof word === "string")
      .map((word): FaultParams => ({ [name]: [word] })),
  );
  const faults = [{}, ...words].flatMap((word) =>
    kinds.flatMap((kind) => drawFaults([kind], { ...draws, params: { ...draws.params, ...word } })),
  );
  return findUnsupportedFaults(
    input,
    faults.map((fault) => ({ fault })),
  );
}

/** The reasons why the database does not support these faults, without duplicates. */
export function findUnsupportedFaults(
  { test: { simulated, nodes }, database }: PlanInput,
  faults: readonly Pick<TimedFault, "fault" | "after">[],
): string[] {
  const { faults: supported, fixedLeader, findsLeaderByWrites } = database.support;
  const cluster = simulated === true ? "a simulated cluster" : "this cluster";
  const kinds = [...supported.kinds, ...(supported.actions ?? [])].join(", ") || "no faults";
  const instead = `${cluster} supports ${kinds}`;

  const reasons = faults.flatMap((timed) => {
    if (timed.after === "election" && fixedLeader !== undefined) {
      return `after election: there are no elections, because ${fixedLeader} always leads`;
    }
    // Writes can find the leader when a fault begins, but cannot watch for an election.
    const mayFind = findsLeaderByWrites === true && nodes.length > 1 && timed.after !== "election";
    const why = explainUnsupported(mayFind ? { ...supported, hasLeader: true } : supported, timed);
    return why === null ? [] : `${timed.fault.f}: ${why}; ${instead}`;
  });
  return [...new Set(reasons)];
}

/** The kinds of faults in these trials, and the names of actions. */
export const listFaultNames = (trials: readonly Trial[]): readonly string[] => [
  ...new Set(listFaults(trials).map(({ fault }) => nameFault(fault))),
];
