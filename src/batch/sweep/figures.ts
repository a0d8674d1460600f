/**
 * What a sweep keeps of one run. It measures nothing itself: the figures are those of the run's
 * verdict and report.
 */

import * as z from "zod";
import { isEvidence } from "../../../checker/judge.js";
import { quantile, sortNumbers } from "../../../checker/quantile.js";
import { SERVED } from "../../../checker/run/latency.js";
import { measurePerformance } from "../../../checker/run/performance.js";
import type { Figures, KindFigures } from "../../../checker/run/performance-details.js";
import { wasMachineBusy } from "../../../checker/run/performance-text.js";
import { listTrials, type RecordedTrial, readRunRecord } from "../../../checker/run/run-record.js";
import { classifyOperations } from "../../../checker/run/samples.js";
import { reachedSchema } from "../../../checker/run/situation-count.js";
import type { TestSpec } from "../../core/test-spec.js";
import { NO_FAULT } from "../../core/trial.js";
import { ADVICE } from "../../diagnosis/advice.js";
import { truncate } from "../../diagnosis/format.js";
import { findNextStep } from "../../diagnosis/next-step.js";
import { findReached } from "../../diagnosis/outline.js";
import { scoreSchema } from "../../diagnosis/result-schemas.js";
import { scoreVerdict } from "../../diagnosis/scorecard.js";
import type { JudgedHistory } from "../../run/result.js";

const status = z.enum(["valid", "unknown", "invalid"]);
const latencyValue = z.object({
  ms: z.number(),
  isLowerBound: z.boolean(),
  hasFewSamples: z.boolean(),
});
const latency = z.object({ samples: z.number(), p50: latencyValue, p99: latencyValue }).nullable();
const measured = z.number().nullable();

const kindFigures = z.object({
  ok: z.number(),
  throughput: measured,
  /** The latency outside of faults. */
  latency,
  /** The trials that had faults. */
  trials: z.array(
    z.object({
      name: z.string(),
      family: z.string(),
      hasRoles: z.boolean(),
      longestOutageMs: measured,
      hasStopped: z.boolean().nullable(),
      isPartial: z.literal(true).optional(),
      stall: z.object({ availability: z.number(), longestOutageMs: z.number() }).optional(),
    }),
  ),
  /** The share of the due operations that were sent, outside faults. */
  sent: measured,
});

/** The figures of a run. They are validated because a sweep's folder may come from anyone. */
export const runFigures = z.object({
  status,
  scorecard: z.array(scoreSchema).readonly(),
  /**
   * Why the run is no evidence, such as a fault without effect, or null if it is evidence.
   * `isFailure` says that a node crashed.
   */
  problem: z.object({ because: z.string(), isFailure: z.boolean() }).nullable(),
  /** What to do about an unknown verdict. Absent for others. */
  advice: z.string().optional(),
  faults: z.number(),
  /** How many such runs the median latency of writes needs. */
  neededRuns: z.number().optional(),
  /** Whether the machine was too busy to run kvtest on time. */
  wasBusy: z.boolean().optional(),
  /** The operations per second with which the trials began. Absent at full speed. */
  rate: z.number().optional(),
  /** Null if there were no faults. */
  reached: z.nullable(reachedSchema),
  /** The figures of reads. Within them too, null means "not measured". */
  read: kindFigures.nullable(),
  /** The figures of writes. */
  write: kindFigures.nullable(),
});
export type RunFigures = Readonly<z.output<typeof runFigures>>;

/** A run with its place in the sweep. */
export interface MeasuredRun extends RunFigures {
  readonly config: TestSpec;
  /** Index into the settings of the plan. */
  readonly setting: number;
  readonly repeat: number;
  /** Set if the run broke off. Then only its violations count. */
  readonly isPartial?: boolean;
  /** Name of the run's folder within `runs/`; null: it was simulated in memory. */
  readonly dir: string | null;
}

/** A longer reason is cut off, since every run has a line in the file of results. */
const BECAUSE_MAX = 300;

export function measureRun({
  history,
  verdict,
}: Pick<JudgedHistory, "history" | "verdict">): RunFigures {
  const details = measurePerformance(history);
  const { read, write, faults } = details;

  // A database that promises nothing is compared like any other.
  const evidence = verdict.verdicts.filter(
    (one) =>
      isEvidence(one) && verdict.expectedChecks.includes(one.checker) && one.checker !== "expected",
  );
  const problem =
    evidence.find((one) => one.status === "invalid") ??
    evidence.find((one) => one.status !== "valid");
  const nextStep = findNextStep(verdict);

  return {
    status: verdict.status,
    scorecard: scoreVerdict(verdict),
    problem:
      problem === undefined
        ? null
        : {
            because: truncate(problem.because, BECAUSE_MAX),
            isFailure: problem.status === "invalid",
          },
    advice: nextStep === null ? undefined : ADVICE[nextStep],
    faults: faults.length,
    neededRuns: countNeededRuns(listCalmWrites(history)),
    wasBusy: wasMachineBusy(details),
    rate: readRunRecord(history)?.load?.rate ?? undefined,
    reached: findReached([verdict]),
    read: read && selectFigures(read, listTrials(history)),
    write: write && selectFigures(write, listTrials(history)),
  };
}

/** The latencies of the writes that were served outside of faults, in ms. */
function listCalmWrites(history: JudgedHistory["history"]): readonly number[] {
  const { rows, result, startMs, endMs } = classifyOperations(history);
  const { faults } = measurePerformance(history);
  const isCalm = (row: number): boolean =>
    faults.every(({ fromMs, toMs }) => endMs[row]! < fromMs || toMs < startMs[row]!);
  return rows.write
    .filter((row) => result[row] === SERVED && isCalm(row))
    .map((row) => endMs[row]! - startMs[row]!);
}

/**
 * How many runs with such latencies give their median to within a tenth, and the 100 samples of a
 * 99th percentile. Whatever the distribution, the true median lies within √n ranks of the median of
 * n samples in 19 of 20 cases.
 */
export function countNeededRuns(latenciesMs: readonly number[]): number {
  const sorted = sortNumbers(latenciesMs);
  const medianMs = quantile(sorted, 0.5);
  if (!(medianMs > 0)) return 1;

  const share = 1 / Math.sqrt(sorted.length);
  const errorMs = (quantile(sorted, 0.5 + share) - quantile(sorted, 0.5 - share)) / 2;
  return Math.ceil(Math.max((errorMs / (medianMs / 10)) ** 2, 100 / sorted.length));
}

/** Returns the share of the due operations that were sent, or null if that is not known. */
function measureSent({ ok, fail, info, unsent }: Figures): number | null {
  if (unsent === null) return null;
  const due = ok + fail + info + unsent;
  return due === 0 ? null : 1 - unsent / due;
}

/** Selects what a sweep keeps of the figures of either reads or writes. */
const selectFigures = (
  all: KindFigures,
  trials: readonly RecordedTrial[],
): z.output<typeof kindFigures> => ({
  ok: all.ok,
  throughput: all.throughput,
  latency: (all.duringFaults === null ? all : all.outsideFaults)?.latency ?? null,
  trials: all.trials.flatMap(({ name, longestOutageMs, hasStopped, isPartial, stall }) => {
    if (all.duringFaults === null || name === NO_FAULT) return [];
    const { family = name, cast } = trials.find((trial) => trial.name === name)!;
    return {
      name,
      family,
      hasRoles: cast !== undefined,
      longestOutageMs,
      hasStopped,
      isPartial,
      stall,
    };
  }),
  sent: measureSent(all.outsideFaults ?? all),
});
