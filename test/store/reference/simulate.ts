/** Simulates a run in memory, without a run directory or report. */

import type { HistoryEvent } from "../../../checker/history/event.js";
import type { Time } from "../../../nemesis/time.js";
import { createPlan } from "../../../src/config/choose-plan.js";
import type { ClusterClients } from "../../../src/core/database.js";
import type { ResolvedTest } from "../../../src/core/resolved-test.js";
import type { TestSpec } from "../../../src/core/test-spec.js";
import { HistoryWriter } from "../../../src/result/directory/history-writer.js";
import { runTrials } from "../../../src/run/run-trials.js";
import { describeClients } from "../../../src/store/reference/reference.js";
import { configureStore, type StoreConfig } from "../../../src/store/reference/settings.js";
import {
  SimulatedCluster,
  type SimulatedClusterOptions,
} from "../../../src/store/reference/simulated-cluster.js";
import { leaveAlone } from "../../run/in-memory.js";

export interface SimulationSettings extends Pick<SimulatedClusterOptions, "network"> {
  /** Called before the clients start, for faults that are not in the schedule. */
  readonly prepare?: (cluster: SimulatedCluster, history: HistoryWriter) => void;
  /** Changes how clients use the cluster. */
  readonly wrap?: (
    clients: ClusterClients,
    history: HistoryWriter,
    time: Time,
    cluster: SimulatedCluster,
  ) => ClusterClients;
  /** Default: what the settings of the test configure. */
  readonly store?: Pick<StoreConfig, "nodes" | "protocol">;
}

/** The configuration of the reference store in this test. */
export const storeOf = (test: TestSpec): StoreConfig =>
  configureStore(test.database.settings, test, []);

/** The faults of `prepare` begin at once, so there is no calm in which to measure. */
const skipBaseline = async () => ({
  services: [],
  failed: [],
  failAbsent: [],
  rate: null,
  leader: null,
});

/** The history of a simulated run, unchecked. */
export async function simulateEvents(
  runnable: Omit<ResolvedTest, "loaded">,
  {
    network,
    prepare,
    wrap = (clients) => clients,
    store = storeOf(runnable.test),
  }: SimulationSettings = {},
): Promise<readonly HistoryEvent[]> {
  const { seed, timeoutMs } = runnable.test;
  const cluster = new SimulatedCluster({ ...store, seed, network });
  const events: HistoryEvent[] = [];
  const history = new HistoryWriter(null, {
    listener: (event) => events.push(event),
    time: cluster.time,
  });
  const own = describeClients({ ...store, timeoutMs }, cluster);
  const clients = wrap(own, history, cluster.time, cluster);
  prepare?.(cluster, history);
  await cluster.drive(
    runTrials(
      { ...runnable, plan: createPlan(runnable), cluster, clients, history, ...leaveAlone() },
      prepare && skipBaseline,
    ),
  );
  return events;
}
