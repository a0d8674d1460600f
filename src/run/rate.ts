/**
 * Decides how many operations per second the clients send.
 *
 * The rate begins at what the database has sustained in the baseline, if the test asks for more. It is
 * halved while the database does not keep up, but never during a fault: an overload that a fault
 * causes is a finding.
 */

import type { Time } from "../../nemesis/time.js";
import type { RunObserver } from "../core/observer.js";
import type { TestSpec } from "../core/test-spec.js";
import type { Load } from "../core/trial.js";
import type { HistoryWriter } from "../result/directory/history-writer.js";
import type { Pacer } from "./pacer.js";
import type { RunTracker } from "./run-tracker.js";

/** The parts of a run that its rate depends on. */
interface RateContext {
  readonly test: TestSpec;
  readonly time: Time;
  readonly history: HistoryWriter;
  readonly observer: RunObserver;
  readonly pacer: Pacer;
  readonly tracker: RunTracker;
}

/** The load takes at most this share of what the database sustained in the baseline. */
export const LOAD_SHARE = 0.8;
/** The same for a light load. In a simple queue, requests then take a third longer than alone, and not five times as long. */
const LIGHT_LOAD_SHARE = 0.25;
/** A light load is not lowered below this rate, at which a few seconds give enough operations for a median. */
const LIGHT_RATE_MIN = 20;
/** The requests per second and node of the load "few". */
const FEW_REQUESTS = 15;
/** The rate at the beginning of a recovery. It is high, so that a healthy database shows that at once. */
const RECOVERY_RATE = 200;
/** In a recovery the rate is halved at this interval, so that a backlog can be worked off. */
export const BACK_OFF_MS = 1000;

/** The highest rate that a test may have, if its database has sustained this many operations per second. */
export function findHighestRate({ nemesis }: TestSpec, sustained: number): number {
  const bearable = LOAD_SHARE * sustained;
  const light = Math.max(LIGHT_RATE_MIN, LIGHT_LOAD_SHARE * sustained);
  return Math.max(1, Math.floor(nemesis.lightLoad ? Math.min(light, bearable) : bearable));
}

export class RateController {
  /** The operations per second of the trials, or null for as many as possible. */
  usual: number | null;
  /**
   * How many requests may be open at a time where kvtest itself goes at full speed: in read-backs,
   * and in some trials.
   */
  readonly requestsAtOnce: number;
  readonly #run: RateContext;
  /** The most operations per second that the database is known to bear. */
  readonly #bearable: number;
  /** The rate of the load "few". */
  readonly #light: number;
  /** What the current trial asks for. */
  #requests: Load["requests"];
  #cancelFall = (): void => undefined;

  /** `sustained` is the result of `measureRate`. */
  constructor(run: RateContext, sustained: number | null) {
    const { test, observer } = run;
    this.#run = run;
    this.#bearable = LOAD_SHARE * (sustained ?? Infinity);
    this.#light = FEW_REQUESTS * test.nodes.length;

    // If the database serves one request after the other, then by Little's law each of
    // `requestsAtOnce` open requests waits for half of the timeout.
    const servedPerTimeout = ((sustained ?? Infinity) * test.timeoutMs) / 1000;
    this.requestsAtOnce = Math.max(1, Math.floor(servedPerTimeout / 2));

    // A limit such as "p99 < 50ms" is a statement about the rate that the user asked for.
    const highest = test.limits ? Infinity : findHighestRate(test, sustained ?? Infinity);
    this.usual = test.rate === null ? null : Math.min(test.rate, highest);
    if (this.usual !== test.rate) {
      observer.warning(
        `without faults a cluster served ${sustained} operations per second, so the clients send ${this.usual} instead of ${test.rate}`,
      );
    }
  }

  /** Whether each client sends as soon as it has an answer, although the test may have a rate. */
  get isFullSpeed(): boolean {
    return this.#requests === "max" || this.#requests === "fill";
  }

  /** Sets the rate for these requests of a trial, and ends any fall of the rate. */
  follow(requests: Load["requests"]): void {
    this.hold();
    this.#requests = requests;

    // A test with the rate 0 has a workload without operations, which ends at once at full speed.
    let rate = this.isFullSpeed || this.usual === 0 ? null : this.usual;
    if (requests === "none") rate = 0;
    else if (requests === "few") rate = Math.min(rate ?? Infinity, this.#light);
    this.#run.pacer.setRate(rate, this.#run.history.now(), true);
  }

  /** Keeps the rate as it is now. */
  hold(): void {
    this.#cancelFall();
  }

  /**
   * The workload may swamp a database that was quick for the probes of the baseline, for example if
   * requests for one key wait for each other. So until the first fault, the usual rate is halved
   * whenever requests have timed out.
   */
  easeAfterTimeouts(onLowered: () => void): void {
    const { test, history, observer, tracker, pacer } = this.#run;
    let { timeouts } = tracker;

    this.#fall(2 * test.timeoutMs, () => {
      const { usual } = this;
      if (usual === null || usual <= this.#light || this.#requests !== undefined) return false;
      if (tracker.hasHadFault || test.limits !== undefined) return false;

      if (tracker.timeouts > timeouts) {
        this.usual = Math.max(this.#light, Math.floor(usual / 2));
        pacer.setRate(this.usual, history.now(), true);
        onLowered();
        observer.warning(
          `requests time out before any fault, so the clients send ${this.usual} operations per second instead of ${usual}`,
        );
      }
      timeouts = tracker.timeouts;
      return true;
    });
  }

  /** While the database recovers, the clients send at a rate that is halved each second. */
  backOff(): void {
    const { test, history, pacer } = this.#run;
    const isLight = this.#requests === "few" || this.#requests === "none";
    let rate = Math.min(RECOVERY_RATE, this.#bearable);
    // Every node must still get requests now and then.
    const least = Math.min(test.nodes.length, rate / 2);
    const apply = (): boolean => {
      pacer.setRate(isLight ? Math.min(rate, this.#light) : rate, history.now(), false);
      rate /= 2;
      return rate >= least;
    };

    apply();
    this.#fall(BACK_OFF_MS, apply);
  }

  /** Calls `lower` at this interval until it returns false, in place of any earlier fall. */
  #fall(intervalMs: number, lower: () => boolean): void {
    this.hold();
    this.#cancelFall = this.#run.time.after(intervalMs, () => {
      if (lower()) this.#fall(intervalMs, lower);
    });
  }
}
