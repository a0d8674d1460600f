/** Searches the seeds of the deterministic simulation for one that detects a planted bug. */

import { Command } from "commander";
import {
  type CheckResult,
  checkConvergence,
  checkDurability,
  checkLinearizable,
  checkStaleness,
  checkWeakRegister,
  type History,
  type HistoryEvent,
  pairEvents,
} from "../../../../../checker/index.js";
import { addOptions, readTestFlags } from "../../../../../src/cli/test-options.js";
import { mergeOptions, TEST_OPTIONS } from "../../../../../src/config/options.js";
import type { GivenOptions } from "../../../../../src/core/option.js";
import type { PlantedBug } from "../../../../../src/store/reference/server/protocol/planted-bugs.js";
import { planReference } from "../../../../config/plan-test.js";
import { storeOf } from "../../simulate.js";
import { findBugSimulation } from "./bug-simulations.js";
import { type ClusterSimulationConfig, simulateCluster } from "./simulate-cluster.js";
import type { AnyBugName } from "./variants.js";

type HuntedProperty = PlantedBug["breaks"];

/** Limit of one linearizability check, in steps. These short histories need far fewer. */
const STEPS_MAX = 1e6;

/** Properties that a planted bug can break, with their checkers. */
const PROPERTY_CHECKS: {
  readonly [property in HuntedProperty]: (history: History, replicas?: number) => CheckResult;
} = {
  linearizable: (history) => checkLinearizable(history, { stepsMax: STEPS_MAX }),
  regular: (history) => checkWeakRegister(history, "regular"),
  fresh: checkStaleness,
  // The simulation has already waited long enough.
  converges: (history, replicas) => {
    const agreement = checkConvergence(history, { replicas });
    const durability = checkDurability(agreement);
    return durability.status === "invalid" ? durability : agreement;
  },
};

/**
 * Lost writes are visible only if nothing overwrites them, stale reads only if operations share
 * keys.
 */
const KEYS: { readonly [property in HuntedProperty]: number } = {
  linearizable: 2,
  regular: 2,
  fresh: 2,
  converges: 20,
};

/**
 * Shorter than on a real cluster, because everything in the simulation is a few times faster.
 * Milliseconds, as a flag.
 */
const QUORUM_TIMEOUT_MS = "120";

type HuntedBug = Pick<PlantedBug, "mode" | "flags" | "breaks"> & { readonly name: AnyBugName };

export interface BugHunt {
  readonly simulation: ClusterSimulationConfig;
  readonly breaks: HuntedProperty;
  /** Absent: the same cluster without the bug. */
  readonly bug?: AnyBugName;
}

export interface HuntedSeed {
  readonly seed: number;
  readonly verdict: CheckResult;
  readonly events: readonly HistoryEvent[];
}

/** The simulation that can detect the bug. */
export function createBugHunt({ name, mode, flags = "", breaks }: HuntedBug): BugHunt {
  const recipe = findBugSimulation(name);
  if (recipe !== undefined) {
    // With R + W > N, one read may see a write that reached no quorum, and the next may miss it.
    // That is stale but regular.
    return { simulation: recipe, breaks: breaks === "fresh" ? "regular" : breaks, bug: name };
  }
  const common = { mode, nodes: "3", set: { quorumTimeout: QUORUM_TIMEOUT_MS } };
  const { protocol } = storeOf(planReference(mergeOptions(parseFlagText(flags), common)).test);
  return { simulation: { protocol, workload: { keys: KEYS[breaks] } }, breaks, bug: name };
}

export const withoutBug = ({ simulation: recipe, breaks }: BugHunt): BugHunt => ({
  simulation: recipe,
  breaks,
});

/** Simulates the cluster with one seed. The verdict is invalid if this seed detects the bug. */
export async function huntWithSeed(
  { simulation: recipe, bug, breaks }: BugHunt,
  seed: number,
): Promise<HuntedSeed> {
  const { events } = await simulateCluster({ ...recipe, seed, bug });
  const replicas = "replicas" in recipe.protocol ? recipe.protocol.replicas : undefined;
  const verdict = PROPERTY_CHECKS[breaks](pairEvents(events), replicas);
  return { seed, verdict, events };
}

/** Returns the first of the seeds `from` .. `seedsMax` that detects the bug, or null. */
export async function huntBug(
  hunt: BugHunt,
  seedsMax: number,
  from = 1,
): Promise<HuntedSeed | null> {
  for (let seed = from; seed <= seedsMax; seed++) {
    const found = await huntWithSeed(hunt, seed);
    if (found.verdict.status === "invalid") return found;
  }
  return null;
}

/** "--nodes 2 --set reads=eventual" -> { nodes: "2", set: { reads: "eventual" } } */
export const parseFlagText = (text: string): GivenOptions =>
  readTestFlags(
    addOptions(new Command(), TEST_OPTIONS)
      .parse(text.split(" ").filter(Boolean), { from: "user" })
      .opts(),
  );
