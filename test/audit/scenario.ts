/** Draws the runs that the audit examines. A scenario is plain data, and decides its whole run. */

import * as fc from "fast-check";
import { toKebabCase } from "../../checker/base/text.js";
import { readSchedule } from "../../nemesis/schedule/read-schedule.js";
import { TEST_OPTIONS } from "../../src/config/options.js";
import { createNumbering, wrapSchedule } from "../../src/core/plan/written-plan.js";
import type { ResolvedTest } from "../../src/core/resolved-test.js";
import { WORKLOADS } from "../../src/core/workload/presets.js";
import { PLANTED_BUGS } from "../../src/store/reference/server/protocol/planted-bugs.js";
import { listProblems, planReference } from "../config/plan-test.js";
import { MATRIX_ROWS } from "../store/reference/server/matrix/rows.js";
import { between, type Draw, drawn, oneOf } from "../support/drawn.js";

export interface Scenario {
  /** The options of the test and the settings of the store, in camel case. */
  readonly options: { readonly [name: string]: string | number };
  /** Whether the store is linearizable by construction, so that every accusation is false. */
  readonly isCorrect: boolean;
  /** Whether clients find the right node, or their home node forwards or redirects to it. */
  readonly routing: "direct" | "forward" | "redirect";
  /** The schedule of each trial. Without any, the standard plan for `options.nemesis` runs. */
  readonly schedules: readonly string[];
  /** kvtest stands still for `forMs`, beginning `afterMs` after its first fault. */
  readonly stall: { readonly afterMs: number; readonly forMs: number } | null;
}

/** The defaults for scenarios that are written by hand. */
export const PLAIN: Scenario = {
  options: {},
  isCorrect: false,
  routing: "direct",
  schedules: [],
  stall: null,
};

export const WALKS = { trials: "walk", nemesis: "partition,kill,pause,delay" };

/** Draws scenarios that kvtest accepts as tests. */
export const drawScenarios = (count: number, seed: number): readonly Scenario[] =>
  fc.sample(
    drawn(drawScenario).filter((scenario) => listProblems(listOptions(scenario)).length === 0),
    { numRuns: count, seed },
  );

interface Store {
  readonly settings: Scenario["options"];
  readonly isCorrect: boolean;
}

const STORES: readonly Store[] = [
  ...MATRIX_ROWS.map(({ settings, promises }) => ({
    settings,
    isCorrect: "linearizable" in promises,
  })),
  ...PLANTED_BUGS.map(({ name, mode }) => ({ settings: { mode, bug: name }, isCorrect: false })),
  { settings: { mode: "leader", isolation: "read-committed" }, isCorrect: false },
];

/** Only these stores have takeovers, and most losses need one, so they are drawn more often. */
const ELECTING_STORES = STORES.filter(
  ({ settings }) => settings["mode"] === "raft" || "failover" in settings,
);

/** With more nodes than copies, an outage blocks some keys and leaves others alone. */
const SHARDED_STORES: readonly Store[] = [1, 2, 3].flatMap((readQuorum) =>
  [1, 2, 3].map((writeQuorum) => ({
    settings: { mode: "quorum", nodes: 5, replicas: 3, antiEntropy: 200, readQuorum, writeQuorum },
    isCorrect: false,
  })),
);

function drawScenario(draw: Draw): Scenario {
  const store = oneOf(draw, oneOf(draw, [ELECTING_STORES, SHARDED_STORES, STORES, STORES]));
  const workloads = draw() < 0.5 ? ["register", "unique-register"] : [...WORKLOADS.keys()];
  const workload = oneOf(draw, workloads);
  const options: Record<string, string | number> = {
    ...store.settings,
    workload,
    seed: between(draw, 1, 1e9),
    rate: oneOf(draw, [5, 20, 40, 80]),
    replicationDelay: oneOf(draw, ["0..0", "0..20", "0..60"]),
  };
  if (["register", "unique-register"].includes(workload) && draw() < 0.5) {
    options["expect"] = "linearizable";
  }

  const trials = oneOf(draw, [0, 1, 2, 2]);
  if (trials === 0) options["nemesis"] = oneOf(draw, ["none", "partition", "kill", "pause"]);
  if (trials === 0 && draw() < 0.5) Object.assign(options, WALKS);
  const schedules = Array.from({ length: trials }, () => drawSchedule(draw));

  const stall = { afterMs: oneOf(draw, [0, 50, 400, 1500]), forMs: between(draw, 300, 4000) };
  return {
    options,
    // No store promises to survive the loss of its disks.
    isCorrect: store.isCorrect && !schedules.join().includes("wipe"),
    routing: oneOf(draw, ["direct", "direct", "forward", "redirect"]),
    schedules,
    stall: draw() < 0.3 ? stall : null,
  };
}

/** Draws a fault of the nodes, a fault of the network, or one of each, which may overlap. */
function drawSchedule(draw: Draw): string {
  const node = (): string => oneOf(draw, ["n1", "n2", "n3"]);
  const nodes = oneOf(draw, [node(), node(), "n1,n2", "all"]);
  const ofNodes = oneOf(draw, [
    `kill ${nodes}`,
    `after write kill ${nodes}`,
    `pause ${nodes}`,
    `pause ${node()}`,
    `wipe ${nodes}`,
    `disk ${node()} slow=write/50ms`,
  ]);
  const ofNetwork = oneOf(draw, [
    `isolate ${node()}`,
    `isolate ${node()}`,
    `isolate ${node()}`,
    "cut n1 > n2",
    "delay all latency=40ms",
  ]);

  return oneOf(draw, [[ofNodes], [ofNetwork], [ofNodes, ofNetwork]])
    .map((fault) => `at ${between(draw, 200, 900)}ms ${fault} for ${between(draw, 100, 1800)}ms`)
    .join("; ");
}

function listOptions({ options }: Scenario): object {
  const entries = Object.entries(options);
  const set = entries
    .filter(([name]) => !(name in TEST_OPTIONS))
    .map(([name, value]) => `${toKebabCase(name)}=${value}`);
  const given = Object.fromEntries(entries.filter(([name]) => name in TEST_OPTIONS));
  return { simulate: true, nodes: 3, timeLimit: 3, recoveryTimeout: 5, ...given, set };
}

/** A trial goes on for this long after its last fault. */
const CALM_MS = 300;

export function planScenario(scenario: Scenario): ResolvedTest {
  const resolved = planReference(listOptions(scenario));
  if (scenario.schedules.length === 0) return resolved;

  const trials = scenario.schedules.map((text, i) => {
    const schedule = readSchedule(text, { nodes: resolved.test.nodes });
    if (!schedule.ok) throw new Error(`${text}: ${JSON.stringify(schedule)}`);

    const endMs = Math.max(...schedule.faults.map(({ atMs, forMs }) => atMs + forMs));
    return { ...wrapSchedule(schedule.faults, endMs + CALM_MS), name: `trial ${i + 1}` };
  });
  return { ...resolved, written: trials.map(createNumbering()) };
}
