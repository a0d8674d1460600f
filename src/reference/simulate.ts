/** Simulates a run in memory, without a run directory or report. */

import type { HistoryEvent } from "../../checker/history/event.js";
import type { History } from "../../checker/history/operation.js";
import { pairEvents } from "../../checker/history/pair.js";
import { judgeHistory, type RunVerdict } from "../../checker/judge.js";
import { NO_UNDO_JOURNAL } from "../../nemesis/host/undo-journal.js";
import type { FaultSchedule } from "../config/config.js";
import type { TestConfig } from "../config/flags.js";
import { HistoryWriter } from "../run/history-writer.js";
import { SimulatedCluster, type SimulatedClusterOptions } from "./simulated-cluster.js";
import { createJudgeOptions, type CheckOptions } from "../run/judge-options.js";
import { SILENT_OBSERVER } from "../run/observer.js";
import { runPhases } from "../run/phases.js";
import { describeClients, REFERENCE_STORE, requireReferenceTest } from "./database.js";

export interface SimulationResult {
  readonly history: History;
  readonly verdict: RunVerdict;
}

export interface SimulationSettings extends Pick<SimulatedClusterOptions, "network"> {
  /** Called before the clients start, for faults that are not in the schedule. */
  readonly prepare?: (cluster: SimulatedCluster, history: HistoryWriter) => void;
}

/** @throws for external databases, which cannot be simulated */
export async function simulateRun(
  test: TestConfig,
  schedule: FaultSchedule,
  leniency: CheckOptions,
): Promise<SimulationResult> {
  const history = pairEvents(await simulateEvents(test, schedule));
  return { history, verdict: judgeHistory(history, createJudgeOptions(test, leniency)) };
}

/** The history of a simulated run, unchecked. */
export async function simulateEvents(
  test: TestConfig,
  schedule: FaultSchedule,
  { network, prepare }: SimulationSettings = {},
): Promise<readonly HistoryEvent[]> {
  const reference = requireReferenceTest(test);
  const { protocol, nodes, seed, datacenters, bug } = reference;
  const cluster = new SimulatedCluster({ nodes, protocol, seed, datacenters, bug, network });
  const events: HistoryEvent[] = [];
  const history = new HistoryWriter(null, { listener: (event) => events.push(event), time: cluster.time });
  const { signal } = new AbortController();
  const control = { journal: NO_UNDO_JOURNAL, signal, endMainPhase: signal, observer: SILENT_OBSERVER };
  const clients = describeClients(reference, cluster);
  prepare?.(cluster, history);
  await cluster.drive(
    runPhases({ config: test, schedule, cluster, clients, code: { database: REFERENCE_STORE }, history, ...control }),
  );
  return events;
}
