/** Follows the records of a gate, and prepares and saves the reruns of each defect that they show. */

import { groupBy } from "es-toolkit";
import { readRecordedTest, restoreRecorded } from "../../config/recorded.js";
import type { ResolvedTest } from "../../core/resolved-test.js";
import type { KnownDefect } from "../../core/traits.js";
import { requireValue } from "../../core/usage-error.js";
import { MISSED_LIMIT } from "../../result/diagnosis/signature.js";
import { describeRunError } from "../../run/placement/worker.js";
import type { ClusterState } from "../pool/policy.js";
import type { ClusterSummary } from "../record/cluster.js";
import { listClusterRecords, type SearchRecord } from "../record/records.js";
import { locateFailure, type RerunResults } from "../record/summary.js";
import { groupFailures, listSightings, type Sighting } from "../record/triggers.js";
import { findBaseline } from "../rerun/baseline.js";
import { describeMeasured } from "../rerun/confirm.js";
import { openRerunFile, type RerunFile, type RerunFileOptions } from "../rerun/log-file.js";
import { describeDefect, isOfReruns, type RerunPlan } from "../rerun/policy.js";
import { createTarget } from "../rerun/target.js";
import { chooseFailureToRerun } from "../rerun/turns.js";

interface Options extends Pick<RerunFileOptions, "out" | "searchId" | "forMs" | "warning"> {
  /** The test of the gate, which has the code of the store. */
  readonly resolved: ResolvedTest;
  /** These get no reruns. */
  readonly known: readonly KnownDefect[];
}

export class FoundDefects {
  readonly #options: Options;
  /** By `locateFailure`. A failure that cannot be rerun has null. */
  readonly #files = new Map<string, RerunFile | null>();
  /** For each defect, the reruns of the failure whose turn it is. */
  #plans: readonly RerunPlan[] = [];

  constructor(options: Options) {
    this.#options = options;
  }

  listPlans(): readonly RerunPlan[] {
    return this.#plans;
  }

  update(records: readonly SearchRecord[], clusters: readonly ClusterState[]): void {
    const { known } = this.#options;
    const groups = groupFailures(
      records.filter((record) => !isOfReruns(record)),
      known,
    );
    const reruns = listClusterRecords(records.filter(isOfReruns)).flatMap(
      ({ summary }) => summary ?? [],
    );
    const further = listSightings(reruns, known);
    const bySignature = groupBy(further, ({ failure }) => failure.violation.signature);
    for (const { signature } of groups) delete bySignature[signature];

    const defects = [...groups.map((group) => group.sightings), ...Object.values(bySignature)];
    this.#plans = defects.flatMap((sightings) => this.#choose(sightings, records, clusters) ?? []);
    for (const file of this.#files.values()) file?.save(records, clusters);
  }

  listBaselines(records: readonly SearchRecord[]): RerunResults["baselines"] {
    const entries = this.listPlans().map((plan) => {
      const { shape, log } = describeDefect(plan, records, []);
      const measured = findBaseline(shape, log);
      return [plan.repeats!, measured && describeMeasured(shape, log, measured)] as const;
    });
    return new Map(entries);
  }

  /** Returns null if none of these failures of one defect can be rerun. */
  #choose(
    sightings: readonly Sighting[],
    records: readonly SearchRecord[],
    clusters: readonly ClusterState[],
  ): RerunPlan | null {
    const { signature } = sightings[0]!.failure.violation;
    const find = ({ dir }: ClusterSummary) => this.#files.get(locateFailure(dir, signature));
    const runs = sightings
      .map(({ run }) => run)
      .filter((run) => run.rerun && run.dir !== null && find(run) !== null);
    const chosen = chooseFailureToRerun(runs, (run) => {
      const file = find(run);
      return file ? describeDefect(file.plan, records, clusters) : null;
    });
    if (chosen === undefined || signature === MISSED_LIMIT) return null;

    const file = find(chosen) ?? this.#open(chosen, signature);
    this.#files.set(locateFailure(chosen.dir, signature), file);
    return file?.plan ?? null;
  }

  /** Whatever goes wrong here, the search goes on, and the defect stays in its result. */
  #open(run: ClusterSummary, signature: string): RerunFile | null {
    const { resolved, known, warning } = this.#options;
    const { dir } = run;
    if (dir === null) return null;

    try {
      const recorded = requireValue(readRecordedTest(dir), "cannot read the run:");
      // A violation may come before the first trial.
      if (recorded.written === null) return null;

      const restored = restoreRecorded(resolved.loaded, recorded);
      const target = createTarget(requireValue(restored, "cannot repeat the run:"), run, {
        signature,
        knownThen: known,
      });
      return openRerunFile({
        ...this.#options,
        dir,
        target,
        repeats: locateFailure(dir, signature),
      });
    } catch (error) {
      warning(`${signature} gets no reruns: ${describeRunError(error)}`);
      return null;
    }
  }
}
