/** Runs for the recount: settings that permit violations, in all modes, under different faults. */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { normalizeOptions } from "../../../src/config/options.js";
import type { Test } from "../../../src/config/test.js";
import { workloads } from "../../../src/core/workload/presets.js";
import { runTest } from "../../../src/library/run.js";
import { drawIntervals } from "../../../src/store/maelstrom/schedule.js";
import { freshDir } from "../../cli/kvtest.js";
import { planReference } from "../../config/plan-test.js";
import { recountExplanations } from "./recount.js";
import { recountFigures } from "./recount-figures.js";

type Settings = Partial<Test<never>>;

const ASYNCHRONOUS = { writeQuorum: 0, replicationDelay: "0..80ms" } as const;
const NAIVE = { ...ASYNCHRONOUS, set: { failover: "naive" } } as const;

/** Instead of the drawn faults. */
const KILLS_OF_LEADER = {
  nemesis: undefined,
  faults: "at 1s kill leader for 600ms; at 2s kill leader for 600ms; at 3s kill leader for 600ms",
} as const;

const SETTINGS: readonly Settings[] = [
  { ...ASYNCHRONOUS, readFrom: "any" },
  {
    ...NAIVE,
    ...KILLS_OF_LEADER,
    workload: workloads.uniqueRegister({ keys: 20 }),
    replicationDelay: "200..400ms",
  },
  { mode: "quorum", readQuorum: 1, writeQuorum: 1, workload: "unique-register" },
  { ...ASYNCHRONOUS, readFrom: "any", workload: "list-append" },
  {
    mode: "quorum",
    replicationDelay: "0..20ms",
    expect: ["linearizable"],
    workload: workloads.register({ cas: true, keys: 2 }),
  },
  { mode: "gossip", expect: ["linearizable", "converges"] },
  { set: { isolation: "read-committed" }, workload: "rw-register", expect: ["serializable"] },
  { mode: "abd", set: { bug: "abd-no-write-back" }, replicationDelay: "0..60ms" },
  { ...NAIVE, ...KILLS_OF_LEADER, workload: "list-append" },
  { mode: "raft", set: { bug: "raft-no-read-index" } },
  { set: { isolation: "snapshot-isolation" }, workload: "list-append", expect: ["serializable"] },
  { mode: "sequencer", expect: ["linearizable"] },
  NAIVE,
  { mode: "raft", workload: "unique-register", rate: 30 },
  {
    mode: "quorum",
    nodes: 3,
    replicationDelay: "36..44ms",
    workload: "unique-register",
  },
  { workload: "bank", concurrency: 4 },
  {
    workload: "unique-register",
    readFrom: "any",
    writeQuorum: 2,
    replicationDelay: "0..400ms",
    timeout: "3s",
  },
];
const FAULTS = [["partition"], ["kill"], ["kill", "partition"], ["pause"]] as const;

/**
 * Runs a test of the reference store, and recounts its report. Returns the titles, and what its
 * figures included.
 */
export async function recountRun(settings: Settings): Promise<readonly string[]> {
  const out = mkdtempSync(join(tmpdir(), "kvtest-recount-"));
  const { dir, violations } = await runTest({ database: "reference", ...settings }, { out });
  const titles = [...recountExplanations(dir, violations), ...recountFigures(dir)];
  rmSync(out, { recursive: true });
  return titles;
}

/** Returns how often each title occurred. */
export async function recountSimulatedRuns(
  runs: number,
  seed: number,
): Promise<{ readonly [title: string]: number }> {
  const counts: { [title: string]: number } = {};
  for (let i = 0; i < runs; i++) {
    const common = {
      simulate: true,
      nodes: 3,
      timeLimit: "4s",
      rate: 200,
      seed: seed + i,
    } as const;
    const settings = {
      ...common,
      nemesis: FAULTS[i % FAULTS.length],
      ...SETTINGS[i % SETTINGS.length],
    };
    const titles = await recountRun(i % 5 === 4 ? settings : addFrequentFaults(settings));
    for (const title of titles) counts[title] = (counts[title] ?? 0) + 1;
  }
  return counts;
}

/** Replaces the standard trials by one, with a fault of each kind in every second. */
function addFrequentFaults(settings: Settings): Settings {
  if (settings.nemesis === undefined) return settings;

  const trials = [
    drawIntervals(
      planReference({
        ...settings,
        workload: undefined,
        expect: undefined,
        set: {
          ...normalizeOptions({ set: settings.set }, () => undefined).set,
          isolation: undefined,
        },
      }),
      1000,
    ),
  ];
  const faults = join(freshDir(), "faults.json");
  writeFileSync(faults, JSON.stringify({ trials }));
  return { ...settings, nemesis: undefined, faults };
}
