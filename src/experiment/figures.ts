/** Measurements of one run of a sweep. */

import * as z from "zod";
import { quantile, sortNumbers } from "../../checker/quantile.js";
import type { History, Operation } from "../../checker/history/operation.js";
import { registersOf } from "../../checker/history/registers.js";
import { computeReadBounds, FRESH, UNWRITTEN } from "../../checker/staleness/per-read.js";
import type { RunVerdict } from "../../checker/judge.js";
import { datacenterOf, homeOfThread } from "../config/datacenters.js";
import type { TestConfig } from "../config/flags.js";
import { readCheckerDetails } from "../report/findings.js";
import { findReadsAfterWrites } from "./prediction.js";
import { summarizeOutcome, violation } from "./run-outcome.js";
import type { Figures } from "../../checker/run/performance-details.js";
import { measurePerformance } from "../../checker/run/performance.js";
import { listMainOperations } from "../../checker/run/run-record.js";

export interface JudgedRun {
  readonly config: TestConfig;
  readonly history: History;
  readonly verdict: RunVerdict;
}

const latency = z.object({ p50: z.number(), p95: z.number(), p99: z.number() });
export type Latency = Readonly<z.output<typeof latency>>;

/** They are stored in the folder of the sweep, which may come from somebody else. */
export const runFigures = z.object({
  status: z.enum(["valid", "unknown", "invalid"]),
  /** null: not checked. */
  linearizable: z.enum(["valid", "unknown", "invalid"]).nullable(),
  violations: z.array(violation),
  /** Latencies of successful operations, ms; null: there were none. */
  operations: latency.nullable(),
  read: latency.nullable(),
  write: latency.nullable(),
  /** Successful operations per second, without the final reads. */
  throughput: z.number(),
  /** Share of operations that were answered, while a fault was active if the run had one. */
  availability: z.number(),
  /** Number of reads that could be checked, and of those that are proven stale. */
  reads: z.number(),
  stale: z.number(),
  /** How long the value of the stalest read had been overwritten, ms. */
  stalestMs: z.number().nullable(),
  /** Time until all replicas agreed, ms; null: no agreement was observed. */
  convergeMs: z.number().nullable(),
  agreed: z.boolean().nullable(),
  /** null: no replica reported its state. */
  lostWrites: z.number().nullable(),
  /** Of the clients in each data centre; empty if there is only one. */
  datacenters: z.array(
    z.object({ name: z.string(), operations: latency.nullable(), reads: z.number(), stale: z.number() }),
  ),
  /** What predictions are based on; null: the run does not meet their assumptions. */
  samples: z
    .object({
      /** Latencies, ms, ascending. Of many, only evenly spaced quantiles are kept. */
      readsMs: z.array(z.number()),
      writesMs: z.array(z.number()),
      afterWrites: z.array(z.object({ sinceMs: z.number(), sameNode: z.boolean(), fresh: z.boolean() })),
    })
    .nullable(),
});
export type RunFigures = Readonly<z.output<typeof runFigures>>;

/** A run with its place in the sweep. */
export interface MeasuredRun extends RunFigures {
  readonly config: TestConfig;
  readonly seed: number;
  /** Name of the run's folder within `runs/`; null: it was simulated. */
  readonly dir: string | null;
}

export function measureRun({ config, history, verdict }: JudgedRun): RunFigures {
  const { fresh, converges } = readCheckerDetails(verdict);
  const { read, write } = measurePerformance(history);
  const latenciesOf = (names: readonly string[]): Float64Array =>
    sortNumbers(
      listMainOperations(history).flatMap((op) =>
        names.includes(op.f) && op.type === "ok" && op.completedTime !== null
          ? [(op.completedTime - op.invokedTime) / 1e6]
          : [],
      ),
    );
  const [readsMs, writesMs] = [latenciesOf(["read"]), latenciesOf(["write"])];
  const hasStates = converges !== null && converges.replicas.length > 0;
  return {
    status: verdict.status,
    linearizable: verdict.verdicts.find(({ checker }) => checker === "linearizable")?.status ?? null,
    violations: [...summarizeOutcome({ verdict }).violations],
    operations: toLatency(latenciesOf(["read", "write", "cas"])),
    read: toPercentiles(read?.latency ?? null),
    write: toPercentiles(write?.latency ?? null),
    throughput: measureThroughput(history, config.timeLimitMs),
    availability: Math.min(...[read, write].map((kind) => (kind?.duringFaults ?? kind)?.availability ?? 1)),
    reads: fresh?.reads ?? 0,
    stale: fresh?.stale ?? 0,
    stalestMs: fresh?.staleForMs?.max ?? null,
    convergeMs: converges?.timeToAgreeMs ?? null,
    agreed: hasStates ? converges.agreed : null,
    lostWrites: verdict.lostWrites?.count ?? null,
    datacenters: measureDatacenters(config, history),
    samples: isPredictable(config)
      ? {
          readsMs: sampleEvenly(readsMs),
          writesMs: sampleEvenly(writesMs),
          afterWrites: sampleEvenly(findReadsAfterWrites(history)),
        }
      : null,
  };
}

function measureDatacenters(
  { datacenters, nodes, concurrency }: TestConfig,
  history: History,
): RunFigures["datacenters"] {
  if (datacenters === undefined) return [];
  const placeOf = ({ process }: Operation): string | null =>
    datacenterOf(datacenters, homeOfThread(nodes, process % concurrency));
  const latencies = new Map<string | null, number[]>();
  for (const op of history.operations) {
    if (op.type !== "ok" || op.completedTime === null || op.f === "dump") continue;
    const own = latencies.get(placeOf(op)) ?? [];
    own.push((op.completedTime - op.invokedTime) / 1e6);
    latencies.set(placeOf(op), own);
  }
  const reads = registersOf(history).flatMap((register) => {
    const { overwriter, missed } = computeReadBounds(register);
    return register.reads.map((read, i) => ({
      place: placeOf(read),
      position: overwriter[i] === UNWRITTEN ? UNWRITTEN : missed[i]!,
    }));
  });
  return Object.keys(datacenters.nodes).map((name) => {
    const own = reads.filter(({ place, position }) => place === name && position !== UNWRITTEN);
    return {
      name,
      operations: toLatency(sortNumbers(latencies.get(name) ?? [])),
      reads: own.length,
      stale: own.filter(({ position }) => position !== FRESH).length,
    };
  });
}

const toPercentiles = (found: Figures["latency"]): Latency | null =>
  found && { p50: found.p50.ms, p95: found.p95.ms, p99: found.p99.ms };

const toLatency = (ascending: Float64Array): Latency | null =>
  ascending.length === 0
    ? null
    : { p50: quantile(ascending, 0.5), p95: quantile(ascending, 0.95), p99: quantile(ascending, 0.99) };

/** Whether the run meets the assumptions of the model (`prediction.ts`): no faults, no repair, distinct values. */
const isPredictable = ({ protocol, nemesis, workload }: TestConfig): boolean =>
  protocol.mode === "quorum" &&
  !protocol.readRepair &&
  nemesis.faults.length === 0 &&
  workload.name === "unique-register";

/** A sweep of a thousand runs would otherwise store millions of samples. */
const SAMPLES_MAX = 1000;

/** Every n-th element, so that quantiles and shares stay the same. */
function sampleEvenly<T>(all: ArrayLike<T>): T[] {
  const step = Math.max(1, all.length / SAMPLES_MAX);
  return Array.from({ length: Math.floor(all.length / step) }, (_, i) => all[Math.floor((i + 0.5) * step)]!);
}

/**
 * Successful operations per second, from the first operation to the time limit or the last completion if that is
 * earlier.
 */
export function measureThroughput(history: History, timeLimitMs: number): number {
  const operations = listMainOperations(history);
  let from = Number.POSITIVE_INFINITY;
  let last = 0;
  for (const { invokedTime, completedTime } of operations) {
    from = Math.min(from, invokedTime);
    last = Math.max(last, completedTime ?? invokedTime);
  }
  const until = Math.min(from + timeLimitMs * 1e6, last);
  const ok = operations.filter(({ type, completedTime }) => type === "ok" && (completedTime ?? last + 1) <= until);
  return ok.length === 0 ? 0 : ok.length / ((until - from) / 1e9);
}
