/** The main phase of a run: clients execute operations while the nemesis injects faults. */

import type { System, Time, UndoJournal } from "../../nemesis/index.js";
import { runSchedule } from "../../nemesis/run-schedule.js";
import type { RunObserver } from "../core/observer.js";
import type { FaultSchedule, RunConfig } from "../core/test-spec.js";
import { timeLimit } from "../workload/bounds.js";
import type { Generator } from "../workload/generator.js";
import { wrapStep } from "../workload/step.js";
import type { HistoryWriter } from "./history-writer.js";
import { type ClientThreads, interpret } from "./interpreter.js";
import { Pacer, type PacerOptions } from "./pacer.js";

export interface MainPhaseContext {
  readonly config: Pick<RunConfig, "rate" | "timeLimitMs" | "operations" | "concurrency" | "seed">;
  readonly schedule: FaultSchedule;
  readonly cluster: { readonly system: System; readonly time: Time };
  readonly journal: UndoJournal;
  readonly history: HistoryWriter;
  readonly signal: AbortSignal;
  /** When aborted, the main phase ends early and the other phases follow. */
  readonly endMainPhase: AbortSignal;
  readonly observer: RunObserver;
}

/** Runs the clients and the fault schedule until the time limit. Resolves with the rest of `main`, when all faults have been undone. */
export async function runMainPhase(
  { config, schedule, cluster, journal, history, signal, endMainPhase, observer }: MainPhaseContext,
  threads: ClientThreads,
  { main, ...pacing }: { readonly main: Generator } & Pick<PacerOptions, "kindOf" | "maySkip">,
): Promise<Generator> {
  let rest = main;
  const followed = follow(main, (latest) => {
    rest = latest;
  });
  const { rate, concurrency: clients, seed, timeLimitMs } = config;
  const onUnsent: PacerOptions["onUnsent"] = (entries) => history.record("unsent", entries);
  const pacer =
    rate === null || rate === 0 ? null : new Pacer(followed, { ...pacing, rate, clients, seed, timeLimitMs, onUnsent });
  const endSchedule = new AbortController();
  const enough = new AbortController();
  let missing = config.operations;
  if (missing !== undefined) history.listen(({ type }) => type === "ok" && --missing! === 0 && enough.abort());
  const endEarly = AbortSignal.any([signal, endMainPhase, enough.signal]);
  const injection = runSchedule({
    schedule: schedule.faults,
    system: cluster.system,
    injector: { journal, time: cluster.time },
    watchWrites: (onWrite) => {
      if (!schedule.faults.some(({ after }) => after === "write")) return;
      history.listen((event) => {
        if (event.type === "ok" && pacing.kindOf(event) === "write") onWrite();
      });
    },
    signal: AbortSignal.any([signal, endSchedule.signal]),
    onEvent: (event) => {
      history.fault(event);
      observer.fault(event);
    },
  });
  try {
    await interpret({
      generator: timeLimit(timeLimitMs * 1e6, pacer ?? followed),
      threads,
      history,
      signal: endEarly,
      time: cluster.time,
    });
    pacer?.finish(!endEarly.aborted);
  } finally {
    endSchedule.abort();
    // Resolves when all faults have been undone.
    await injection;
  }
  return rest;
}

/** Reports the state of the child after each event. Steps are no use for that, because they may be discarded. */
const follow = (child: Generator, onState: (latest: Generator) => void): Generator => ({
  next: (context) => wrapStep(child.next(context), (next) => follow(next, onState)),
  update(event) {
    const after = child.update(event);
    onState(after);
    return follow(after, onState);
  },
});
