/** Follows the records of a gate, and prepares and saves the reruns of each defect that they show. */

import { readRecordedTest, restoreRecorded } from "../config/recorded.js";
import type { ResolvedTest } from "../core/resolved-test.js";
import { requireValue } from "../core/usage-error.js";
import { MISSED_LIMIT } from "../diagnosis/signature.js";
import { describeRunError } from "../harness/worker.js";
import type { RunSummary } from "../record/cluster.js";
import { listClusterRecords, type SearchRecord } from "../record/records.js";
import type { SavedBaseline } from "../record/summary.js";
import { findBaseline } from "../rerun/baseline.js";
import { describeMeasured } from "../rerun/confirm.js";
import { openRerunFile, type RerunFile, type RerunFileOptions } from "../rerun/log-file.js";
import { describeDefect, type RerunPlan } from "../rerun/policy.js";
import { createTarget } from "../rerun/target.js";
import type { ClusterState } from "../search/policy.js";

interface Options extends Pick<RerunFileOptions, "out" | "searchId" | "forMs" | "warning"> {
  /** The test of the gate, which has the code of the store. */
  readonly resolved: ResolvedTest;
}

export class FoundDefects {
  readonly #options: Options;
  /** By signature. A defect that cannot be rerun has null. */
  readonly #files = new Map<string, RerunFile | null>();

  constructor(options: Options) {
    this.#options = options;
  }

  listPlans(): readonly RerunPlan[] {
    return [...this.#files.values()].flatMap((file) => file?.plan ?? []);
  }

  /** The reruns of a defect belong to the first run with trials that has shown it. */
  update(records: readonly SearchRecord[], clusters: readonly ClusterState[]): void {
    for (const { summary } of listClusterRecords(records)) {
      if (summary?.rerun === undefined) continue;

      for (const { violation } of summary.findings) {
        const { signature } = violation;
        if (this.#files.has(signature) || signature === MISSED_LIMIT) continue;
        this.#files.set(signature, this.#open(summary, signature));
      }
    }
    for (const file of this.#files.values()) file?.save(records, clusters);
  }

  /** The baseline of each defect that has reruns, by its signature. */
  listBaselines(records: readonly SearchRecord[]): ReadonlyMap<string, SavedBaseline> {
    const files = [...this.#files.values()].filter((file) => file !== null);
    const entries = files.map(({ runDir, plan }) => {
      const { shape, log } = describeDefect(plan, records, []);
      const measured = findBaseline(shape, log);
      const baseline = measured && describeMeasured(shape, log, measured);
      return [shape.signature, { dir: runDir, baseline }] as const;
    });
    return new Map(entries);
  }

  /** Whatever goes wrong here, the search goes on, and the defect stays in its result. */
  #open(run: RunSummary, signature: string): RerunFile | null {
    const { resolved, warning } = this.#options;
    const { dir } = run;
    if (dir === null) return null;

    try {
      const recorded = requireValue(readRecordedTest(dir), "cannot read the run:");
      // A violation may come before the first trial.
      if (recorded.written === null) return null;

      const restored = restoreRecorded(resolved.loaded, recorded);
      const target = createTarget(requireValue(restored, "cannot repeat the run:"), run, signature);
      return openRerunFile({ ...this.#options, dir, target });
    } catch (error) {
      warning(`${signature} gets no reruns: ${describeRunError(error)}`);
      return null;
    }
  }
}
