/** Receives the progress of a run. */

import type { Pattern } from "../../checker/pattern.js";
import type { Failover, HealthyService } from "../../checker/run/run-record.js";
import type { ScheduleEvent } from "../../nemesis/index.js";
import type { WaitObserver } from "./log.js";
import type { TestCluster } from "./test-cluster.js";
import type { TrialReport } from "./trial.js";

/** What one cluster of a database has shown, so that later clusters need not spend time on it. */
export interface Measurements {
  /** Whether and how soon the database replaces its leader. */
  readonly failover?: Failover;
  /** What the first cluster has measured while it had the machine to itself. */
  readonly baseline?: Pick<HealthyService, "rate" | "leader">;
  /** Set if replicas were seen to diverge, so that no later wait can change that verdict. */
  readonly hasDiverged?: boolean;
  /** The edge cases that the database has kept intact, so that they need not be tried again. */
  readonly edgeCases?: readonly string[];
  /** The forms in which it returned them and other values, each with its kind of value. */
  readonly replyForms?: readonly (readonly [kind: string, form: string])[];
  /**
   * The edge cases that the database was reported to change, or to be harmed by.
   * While a run looks for the edge case that did harm, all edge cases are listed.
   */
  readonly failedEdgeCases?: readonly string[];
}

/** Called while a run is in progress, to show it to the user. */
export interface ProgressObserver {
  /** A part of the run begins. `detail` is, for example, the name of the trial. */
  phase(
    name: "start" | "run" | "recover" | "read" | "final" | "check" | "done",
    detail: string,
  ): void;
  /** A fault begins or ends. */
  fault(event: ScheduleEvent): void;
  /**
   * The first violation of each kind that is proven during the run, in one sentence. Only
   * violations of what the test requires are reported.
   */
  violation(text: string): void;
  /**
   * Something went wrong that does not change the verdict, such as a report that could not be
   * written.
   */
  warning(this: void, text: string): void;
  /** Something that the user should know before the start, such as where programs come from. */
  note(this: void, text: string): void;
  /** The completed operations so far, several times a second. */
  progress(counts: { readonly ok: number; readonly fail: number; readonly info: number }): void;
}

/** Adds what kvtest needs to know about its own runs. */
export interface RunObserver extends ProgressObserver, WaitObserver {
  /**
   * An exception that the client library of an external database threw in a callback. It is
   * reported once for each node and message.
   */
  clientError(node: string, message: string): void;
  /**
   * The run has been waiting for the database for a long time, so the machine has room for another.
   * `suspected` is the violation that the wait proves if it is in vain, and `leftMs` the time until then.
   */
  waiting(suspected?: Pattern, leftMs?: number): void;
  /** How late the timers of the run have been in the last seconds, on average. */
  eventLoopLag(ms: number): void;
  /** The processor time that the nodes have used so far, if they run on this machine. */
  processorTime(ms: number): void;
  /** A trial of the test's own plan has ended. */
  trialEnded(report: TrialReport): void;
  /** A fact that later clusters of the same database need not find out again. */
  measured(facts: Measurements): void;
  /**
   * The cluster has started in this process, so that it can be killed at once when kvtest crashes.
   */
  cluster(cluster: TestCluster): void;
}

/** An observer with all methods. Those that `given` lacks do nothing. */
export const completeObserver = (given: Partial<RunObserver> = {}): RunObserver => ({
  phase: (name, detail) => given.phase?.(name, detail),
  fault: (event) => given.fault?.(event),
  violation: (text) => given.violation?.(text),
  clientError: (node, message) => given.clientError?.(node, message),
  warning: (text) => given.warning?.(text),
  note: (text) => given.note?.(text),
  waiting: (suspected, leftMs) => given.waiting?.(suspected, leftMs),
  waitContinues: (what, timeoutMs) => given.waitContinues?.(what, timeoutMs),
  waitEnded: (what) => given.waitEnded?.(what),
  eventLoopLag: (ms) => given.eventLoopLag?.(ms),
  processorTime: (ms) => given.processorTime?.(ms),
  trialEnded: (report) => given.trialEnded?.(report),
  measured: (facts) => given.measured?.(facts),
  progress: (counts) => given.progress?.(counts),
  cluster: (cluster) => given.cluster?.(cluster),
});

export const SILENT_OBSERVER = completeObserver();
