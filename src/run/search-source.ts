/** Gives a cluster the trials that a search picks for it, perhaps in another process. */

import type { RunEventValues } from "../../checker/run/run-record.js";
import { type Remark } from "../../checker/run/run-record.js";
import { createNumbering } from "../core/plan/written-plan.js";
import type { PickedTrial } from "../core/trial.js";
import { isReadBack, type PickTrial, type TrialReport } from "../core/trial.js";
import { type Run } from "./run-context.js";
import { joinReports, reportTrial } from "./trial-report.js";
import type { EndedTrial, NextTrial, TrialSource } from "./trial-source.js";

export class SearchSource implements TrialSource {
  readonly #run: Run;
  readonly #pickTrial: PickTrial;
  readonly #number = createNumbering();
  readonly #untested: Remark[] = [];
  /** The trials of the latest pick that have not run yet, and the reports of those that have. */
  #waiting: NextTrial[] = [];
  #reports: TrialReport[] = [];
  #isRerun = false;

  constructor(run: Run, pickTrial: PickTrial) {
    this.#run = run;
    this.#pickTrial = pickTrial;
  }

  async next(ended: EndedTrial | null): Promise<NextTrial | null> {
    if (ended !== null) await this.#report(ended);
    if (this.#waiting.length === 0) {
      const picked = await this.#pickTrial(ended && joinReports(this.#reports));
      if (picked === null) return null;
      this.#begin(picked);
    }

    const next = this.#waiting.shift()!;
    return { ...next, trial: this.#number(next.trial) };
  }

  async #report(ended: EndedTrial): Promise<void> {
    // What has kept a trial from its aim is in its report, and another one may still get there.
    if (ended.trial.aims === undefined) this.#untested.push(...ended.outcome.untested);

    const report = await reportTrial(this.#run, ended, this.#isRerun);
    this.#reports.push(report);
    // A violation does not end a series of trials, because a later one may show another defect.
    if (!isReadBack(report.end)) this.#waiting = [];
  }

  #begin(picked: PickedTrial): void {
    const { earlier = [], failover, accepted, isSerial, leftMs = 0 } = picked;
    const freeUntilMs = this.#run.time.nowMs() + leftMs;
    this.#waiting = [...earlier, picked.trial].map((trial, position) => ({
      trial,
      // A later trial of the series keeps what an earlier one has measured.
      failover: position === 0 ? failover : undefined,
      accepted,
      isSerial,
      freeUntilMs,
    }));
    this.#reports = [];
    this.#isRerun = picked.isRerun ?? false;
  }

  listLeftOut(): RunEventValues["left-out"] {
    return { untested: this.#untested, faults: [] };
  }
}
