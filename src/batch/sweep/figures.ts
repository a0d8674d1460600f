/** What a sweep keeps of a run. It measures nothing itself: the figures are those of the verdict. */

import { findDetails } from "../../../checker/checks.js";
import { isEvidence } from "../../../checker/judge.js";
import type { KindFigures } from "../../../checker/run/performance-details.js";
import { wasMachineBusy } from "../../../checker/run/performance-text.js";
import type { FinishedRun } from "../../run/result.js";
import type { RunSummary, Speed } from "../../search/records.js";
import { summarizeRun } from "../../search/summary.js";

export function summarizeWithFigures(run: FinishedRun): RunSummary {
  const { verdicts, expectedChecks } = run.verdict;
  // A run that has nothing left to refute is evidence like any other.
  const lacking = verdicts.filter(
    (one) =>
      isEvidence(one) &&
      one.status !== "valid" &&
      one.checker !== "expected" &&
      expectedChecks.includes(one.checker),
  );
  const worst = lacking.find(({ status }) => status === "invalid") ?? lacking[0];
  const details = findDetails(verdicts, "statistics");
  return {
    ...summarizeRun(run),
    problem: worst && { status: worst.status, because: worst.because },
    figures: details
      ? {
          read: selectSpeed(details.read),
          write: selectSpeed(details.write),
          wasBusy: wasMachineBusy(details),
        }
      : undefined,
  };
}

function selectSpeed(figures: KindFigures | null): Speed | null {
  if (!figures?.latency) return null;

  const { p50, p99 } = figures.latency;
  const mediansMs = figures.windows.map(({ latency }) => Number(latency.p50.ms.toPrecision(3)));
  return { p50, p99, throughput: figures.throughput ?? 0, mediansMs };
}
