/** Gives a cluster the trials of its own plan: named, written or drawn ones. */

import type { RunEventValues } from "../../checker/run/run-record.js";
import { type Remark } from "../../checker/run/run-record.js";
import type { Plan } from "../core/trial.js";
import { listFaults, type Trial } from "../core/trial.js";
import { needsTakeover } from "./failover.js";
import { type Run } from "./run-context.js";
import { nameReadBackEnd } from "./trial-report.js";
import type { EndedTrial, NextTrial, TrialSource } from "./trial-source.js";

export class PlanSource implements TrialSource {
  readonly #run: Run;
  readonly #trials: ReturnType<Plan["trials"]>;
  readonly #startMs: number;
  readonly #done: Trial[] = [];
  readonly #untested: Remark[] = [];
  #isFinished = false;

  constructor(run: Run) {
    this.#run = run;
    this.#trials = run.plan.trials(run.baseline);
    this.#startMs = run.time.nowMs();
  }

  async next(ended: EndedTrial | null): Promise<NextTrial | null> {
    const next = await (ended === null ? this.#trials.next() : this.#goOnAfter(ended));
    if (next.done === true) {
      this.#untested.push(...next.value);
      this.#isFinished = true;
      return null;
    }

    const trial = next.value;
    const isFirstTakeover = needsTakeover(trial) && !this.#done.some(needsTakeover);
    return { trial, hasSecondChance: true, givesUpEarly: isFirstTakeover, defersReadBack: true };
  }

  #goOnAfter({ trial, outcome, effects, traits, canGoOn }: EndedTrial) {
    const { observer, baseline, time } = this.#run;
    this.#done.push(trial);
    this.#untested.push(...outcome.untested);

    const end = canGoOn ? nameReadBackEnd(outcome) : "cut";
    observer.trialEnded({ effects, traits, end, isLast: !canGoOn });
    const elapsedMs = time.nowMs() - this.#startMs;
    return this.#trials.next({ ...outcome, failover: baseline.failover, elapsedMs });
  }

  listLeftOut(): RunEventValues["left-out"] {
    if (this.#isFinished) return { untested: this.#untested, faults: [] };

    const remaining = this.#run.plan.known.slice(this.#done.length);
    return {
      untested: [{ what: "the remaining trials", why: "the run ended early" }],
      faults: listFaults(remaining).map(({ id }) => id),
    };
  }
}
