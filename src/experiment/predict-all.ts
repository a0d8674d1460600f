/** Predicts the staleness of the settings of a sweep in quorum mode, from the latencies that the sweep measured. */

import * as z from "zod";
import type { History } from "../../checker/history/operation.js";
import { listMainOperations } from "../../checker/run/run-record.js";
import { quantile, sortNumbers } from "../../checker/quantile.js";
import { wilsonInterval } from "../../checker/staleness/wilson.js";
import type { TestConfig } from "../config/flags.js";
import type { QuorumConfig } from "../replica/protocol/wire.js";
import type { SweepPlan } from "./sweep-plan.js";
import { findReadsAfterWrites, predictStaleShare } from "./prediction.js";
import { type OrderStatistic, estimateRoundTrip } from "./round-trips.js";

/** For reads that started after a write of their key was acknowledged, where no other write overlapped that one. */
export interface StalenessPrediction {
  readonly reads: number;
  /** Shares of stale reads, 0..1. */
  readonly predicted: number;
  readonly measured: number;
  /** 95 % Wilson interval of the measured share. */
  readonly interval: readonly [number, number];
}

/** What a prediction needs of a run. Of many samples, only evenly spaced ones are kept. */
export const predictionSamples = z.object({
  /** Latencies, ms, ascending. */
  readsMs: z.array(z.number()),
  writesMs: z.array(z.number()),
  afterWrites: z.array(z.object({ sinceMs: z.number(), sameNode: z.boolean(), fresh: z.boolean() })),
});
type Samples = z.output<typeof predictionSamples>;

interface SampledRun {
  readonly config: TestConfig;
  readonly samples: Samples | null;
}

/** Null unless the run meets the assumptions of the model (`prediction.ts`): no faults, no repair, distinct values. */
export function collectSamples({ protocol, nemesis, workload }: TestConfig, history: History): Samples | null {
  const isCalm = nemesis.faults.length === 0 && workload.name === "unique-register";
  if (protocol.mode !== "quorum" || protocol.readRepair || !isCalm) return null;
  const latenciesOf = (f: string): number[] =>
    sampleEvenly(
      sortNumbers(
        listMainOperations(history).flatMap((op) =>
          op.f === f && op.type === "ok" && op.completedTime !== null ? (op.completedTime - op.invokedTime) / 1e6 : [],
        ),
      ),
    );
  const afterWrites = sampleEvenly(findReadsAfterWrites(history));
  return { readsMs: latenciesOf("read"), writesMs: latenciesOf("write"), afterWrites };
}

/** A sweep of a thousand runs would otherwise store millions of samples. */
const SAMPLES_MAX = 1000;

/** Every n-th element, so that quantiles and shares stay the same. */
function sampleEvenly<T>(all: ArrayLike<T>): T[] {
  const step = Math.max(1, all.length / SAMPLES_MAX);
  return Array.from({ length: Math.floor(all.length / step) }, (_, i) => all[Math.floor((i + 0.5) * step)]!);
}

/** With fewer reads, the measured share says little. */
const READS_MIN = 200;

interface PredictableRun {
  readonly protocol: QuorumConfig;
  readonly nodes: number;
  readonly samples: Samples;
  /** Everything that affects latency, except for quorums. */
  readonly cluster: string;
}

const toPredictable = ({ samples, config }: SampledRun): readonly PredictableRun[] => {
  const { protocol, nodes } = config;
  if (samples === null || protocol.mode !== "quorum") return [];
  return [{ samples, protocol, nodes: nodes.length, cluster: describeCluster(config, protocol) }];
};

const describeCluster = (
  { nodes, fsync, concurrency, rate }: TestConfig,
  { replicationDelayMs }: QuorumConfig,
): string => JSON.stringify([nodes.length, replicationDelayMs, fsync, concurrency, rate]);

/** `runs[n]`: of setting n. The result is null for settings that cannot be predicted. */
export function predictSweep(
  plan: SweepPlan,
  runs: readonly (readonly SampledRun[])[],
): readonly (StalenessPrediction | null)[] {
  const predictable = runs.map((each) => each.flatMap(toPredictable));
  return predictable.map((own) => {
    const [first] = own;
    if (first === undefined) return null;
    const comparable = predictable.flat().filter(({ cluster }) => cluster === first.cluster);
    return predictSetting(own, first, comparable, plan.seed);
  });
}

function predictSetting(
  runs: readonly PredictableRun[],
  { protocol, nodes }: PredictableRun,
  comparable: readonly PredictableRun[],
  seed: number,
): StalenessPrediction | null {
  const reads = runs.flatMap(({ samples }) => samples.afterWrites);
  const writeTrip = estimateRoundTrip(latencyGroups(comparable, "writesMs"));
  // Without a write quorum of 2 or more, the round trip between replicas is unknown.
  if (reads.length < READS_MIN || writeTrip === null) return null;
  const stale = reads.filter(({ fresh }) => !fresh).length;
  const { readQuorum, writeQuorum } = protocol;
  // If no read waited for another replica, assume that reads between replicas take no time.
  const readTrip = estimateRoundTrip(latencyGroups(comparable, "readsMs")) ?? (() => 0);
  const hopMs = clientRoundTripMs(comparable, "readsMs");
  // Writes that wait for no other replica show how long the coordinator's own disk takes.
  const disks = sortNumbers(localLatencies(comparable, "writesMs").map((ms) => Math.max(0, ms - hopMs)));
  const disk = (u: number): number => (disks.length === 0 ? 0 : quantile(disks, u));
  const model = { replicas: nodes, readQuorum, writeQuorum, writeTrip, readTrip, hopMs, disk, seed };
  return {
    reads: reads.length,
    predicted: predictStaleShare(model, reads),
    measured: stale / reads.length,
    interval: wilsonInterval(stale, reads.length),
  };
}

type LatencyField = "readsMs" | "writesMs";

const quorumOf = ({ protocol }: PredictableRun, field: LatencyField): number =>
  field === "readsMs" ? protocol.readQuorum : protocol.writeQuorum;

/** Latencies without the client's round trip, by the number of other replicas that the coordinator waited for. */
function latencyGroups(runs: readonly PredictableRun[], field: LatencyField): readonly OrderStatistic[] {
  const hopMs = clientRoundTripMs(runs, field);
  return runs.map((run) => ({
    // The coordinator is itself part of the quorum.
    fastest: quorumOf(run, field) - 1,
    of: run.nodes - 1,
    latenciesMs: run.samples[field].map((ms) => Math.max(0, ms - hopMs)),
  }));
}

/** Round trip between client and coordinator, ms: the median latency of operations that wait for no other replica. */
function clientRoundTripMs(runs: readonly PredictableRun[], field: LatencyField): number {
  const latencies = localLatencies(runs, field);
  return latencies.length === 0 ? 0 : quantile(sortNumbers(latencies), 0.5);
}

/** Latencies of operations that waited for no other replica, ms. */
const localLatencies = (runs: readonly PredictableRun[], field: LatencyField): readonly number[] =>
  runs.flatMap((run) => (quorumOf(run, field) === 1 ? run.samples[field] : []));
