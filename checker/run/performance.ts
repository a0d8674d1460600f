/** Measures latency, throughput and availability of a history. Terminal, report, limits and sweeps all use this. */

import { addTo, countWhile } from "../base/lists.js";
import { memoize } from "../base/memoize.js";
import type { History } from "../history/operation.js";
import { columnsOf, OK, TYPES } from "../history/operation-columns.js";
import { sortNumbers } from "../quantile.js";
import type { Verdict } from "../verdict.js";
import { faultIntervals } from "./fault-times.js";
import { measureLatency, measureWindows, REJECTED, UNMEASURED } from "./latency.js";
import { findOutages, intersectRanges, lengthOf, mergeRanges, type OutageBounds, sumLengths } from "./outages.js";
import type {
  FaultFigures,
  FaultImpact,
  Figures,
  KindFigures,
  OperationKind,
  PerformanceDetails,
  PlaceFigures,
  TimeRange,
} from "./performance-details.js";
import { describePerformance } from "./performance-text.js";
import { readRunRecord } from "./run-record.js";
import { classifyOperations, errorName, groupByClient, OUTAGE_MIN_MS, type Samples } from "./samples.js";

const WINDOWS = 60;

/** The measurements as a verdict that is always valid, because they claim nothing. */
export const checkPerformance = (history: History): Verdict<PerformanceDetails> => {
  const details = measurePerformance(history);
  return { checker: "statistics", status: "valid", because: describePerformance(details), witness: [], details };
};

/**
 * Measures reads and writes separately, without `dump` operations and the final phase of a run, which belong to the
 * harness. README.md defines the figures.
 *
 * @example
 * const { write } = measurePerformance(history);
 * const isSlow = (write?.duringFaults?.latency?.p99.ms ?? 0) > 50;
 */
export const measurePerformance = memoize((history: History): PerformanceDetails => {
  const { span, rows } = classifyOperations(history);
  const [read, write] = [selectOperations(history, "read"), selectOperations(history, "write")];
  return {
    span,
    read: read?.measureAll() ?? null,
    write: write?.measureAll() ?? null,
    faults: listFaults(history).map(
      (fault): FaultFigures => ({
        ...fault,
        read: read?.measureFault(fault) ?? null,
        write: write?.measureFault(fault) ?? null,
      }),
    ),
    errors: countErrors(history, [...rows.read, ...rows.write]),
  };
});

/** The operations of a kind, or only those of them with the name `f`. Null if there are none. */
export function selectOperations(history: History, kind: OperationKind, f?: string): Selection | null {
  const columns = columnsOf(history);
  const all = classifyOperations(history).rows[kind];
  const rows = f === undefined ? all : all.filter((row) => columns.names[columns.f[row]!] === f);
  return rows.length === 0 ? null : new Selection(history, kind, rows);
}

/** `during`: a kind of fault, "faults" for any, or "calm" for the time outside them. Ascending and disjoint. */
function findPeriods(history: History, during: string): readonly TimeRange[] {
  const { span } = classifyOperations(history);
  if (span === null) return [];
  const faults = mergeRanges(listFaults(history).filter(({ f }) => [f, "faults", "calm"].includes(during)));
  const between = [...faults, null].map((next, i) => ({
    fromMs: faults[i - 1]?.toMs ?? span.fromMs,
    toMs: next?.fromMs ?? span.toMs,
  }));
  return intersectRanges(during === "calm" ? between : faults, [span]);
}

type FaultTime = Omit<FaultFigures, OperationKind>;

const listFaults = memoize((history: History): readonly FaultTime[] => {
  const { span } = classifyOperations(history);
  if (span === null) return [];
  const begins = new Map(history.faults.filter(({ phase }) => phase === "begin").map((event) => [event.fault, event]));
  return faultIntervals(history.faults, span.toMs, ({ time }) => time / 1e6)
    .map(({ id, from, to }) => ({ id, f: begins.get(id)!.f, fromMs: from, toMs: to }))
    .sort((a, b) => a.fromMs - b.fromMs || begins.get(a.id)!.index - begins.get(b.id)!.index);
});

/** Some operations of one kind, and their outages. */
class Selection {
  readonly #history: History;
  readonly #samples: Samples;
  readonly #kind: OperationKind;
  readonly #rows: readonly number[];
  /** Null: the history has no times. */
  readonly #bounds: OutageBounds | null;
  /** Periods in which no client was served, however short. */
  readonly #gaps: readonly TimeRange[];
  readonly #outages: readonly TimeRange[];
  /** By client. They include `#outages`, which a client misses if it sends nothing meanwhile. */
  readonly #clientOutages = new Map<number, readonly TimeRange[]>();

  constructor(history: History, kind: OperationKind, rows: readonly number[]) {
    const samples = classifyOperations(history);
    const faults = listFaults(history);
    const bounds = samples.span && {
      span: samples.span,
      faultBegins: sortNumbers(faults.map(({ fromMs }) => fromMs)),
      faultEnds: sortNumbers(faults.map(({ toMs }) => toMs)),
    };
    this.#history = history;
    this.#samples = samples;
    this.#kind = kind;
    this.#rows = rows;
    this.#bounds = bounds;
    this.#gaps = bounds === null ? [] : findOutages(samples, rows, bounds);
    this.#outages = this.#gaps.filter((gap) => lengthOf(gap) >= OUTAGE_MIN_MS);
    if (bounds === null) return;
    for (const [client, own] of groupByClient(samples.client, rows))
      this.#clientOutages.set(client, mergeRanges([...findOutages(samples, own, bounds), ...this.#outages]));
  }

  /** In the main phase, or in the periods of `findPeriods`. Null if there is no such period. */
  measure(during: string | null): Figures | null {
    const { span, rows: all, startMs, endMs, isRejected, unsent } = this.#samples;
    const periods = during === null ? (span === null ? [] : [span]) : findPeriods(this.#history, during);
    if (during !== null && periods.length === 0) return null;
    const faults = during === "calm" ? findPeriods(this.#history, "faults") : periods;
    const isIn = (row: number): boolean => during === null || this.#overlaps(row, faults) !== (during === "calm");
    const rows = this.#rows.filter(isIn);
    const { type } = columnsOf(this.#history);
    const counts = { ok: 0, fail: 0, info: 0 };
    for (const row of rows) counts[TYPES[type[row]!]!]++;
    const durationMs = sumLengths(periods);
    const blockers = [...all.read, ...all.write].filter((row) => isIn(row) && startMs[row]! >= (span?.fromMs ?? 0));
    const done = this.#rows.filter((row) => type[row] === OK && overlapsAny(periods, endMs[row]!, endMs[row]!));
    const outages = intersectRanges(this.#outages, periods);
    const isKnown = span !== null && (outages.length > 0 || this.#showsService(rows));
    return {
      durationMs: span === null ? null : durationMs,
      ...counts,
      rejected: rows.filter((row) => isRejected[row] === 1).length,
      unsent: unsent && blockers.reduce((sum, row) => sum + unsent[this.#kind][row]!, 0),
      throughput: span === null ? null : (1000 * done.length) / durationMs,
      latency: span === null ? null : measureLatency(this.#samples, rows),
      availability: isKnown ? measureAvailability([...this.#clientOutages.values()], periods) : null,
      unavailableMs: isKnown ? sumLengths(outages) : null,
      longestOutageMs: isKnown
        ? intersectRanges(this.#gaps, periods).reduce((ms, gap) => Math.max(ms, lengthOf(gap)), 0)
        : null,
    };
  }

  measureAll(): KindFigures {
    const { span } = this.#samples;
    const duringFaults = this.measure("faults");
    return {
      ...this.measure(null)!,
      duringFaults,
      outsideFaults: duringFaults && this.measure("calm"),
      outages: this.#outages,
      nodes: this.#measureNodes(),
      datacenters: this.#measureDatacenters(),
      windows: span === null ? [] : measureWindows(this.#samples, this.#rows, { ...span, count: WINDOWS }),
    };
  }

  measureFault(fault: TimeRange): FaultImpact | null {
    const { span } = this.#samples;
    if (span === null) return null;
    const nextMs = listFaults(this.#history).find(
      ({ fromMs }) => fromMs >= fault.toMs && fromMs > fault.fromMs,
    )?.fromMs;
    const own = [{ fromMs: fault.fromMs, toMs: nextMs ?? span.toMs }];
    const isOverlapping = ({ fromMs, toMs }: TimeRange): boolean => fromMs <= fault.toMs && toMs > fault.fromMs;
    const endsMs = [...this.#clientOutages.values()].flatMap((all) => all.findLast(isOverlapping)?.toMs ?? []);
    if (endsMs.length === 0 && !this.#rows.some((row) => this.#overlaps(row, [fault]))) return null;
    const servedMs = endsMs.reduce((latest, ms) => Math.max(latest, ms), 0);
    const outageMs = sumLengths(intersectRanges(this.#outages.filter(isOverlapping), own));
    const later = listFaults(this.#history).find(({ toMs }) => toMs > fault.toMs);
    const calmUntilMs = Math.max(fault.toMs, later?.fromMs ?? span.toMs);
    if (servedMs > calmUntilMs) return { outageMs, recoveryMs: calmUntilMs - fault.toMs, isCut: true };
    return { outageMs, recoveryMs: servedMs >= span.toMs ? null : Math.max(0, servedMs - fault.toMs) };
  }

  #measureNodes(): readonly PlaceFigures[] {
    const { node, nodes } = columnsOf(this.#history);
    const { startMs, endMs } = this.#samples;
    const bounds = this.#bounds;
    if (bounds === null) return [];
    const groups = new Map<string, number[]>();
    for (const row of this.#rows) if ((node[row] ?? -1) >= 0) addTo(groups, nodes[node[row]!]!, row);
    return [...groups]
      .sort(([a], [b]) => a.length - b.length || (a < b ? -1 : 1))
      .flatMap(([name, rows]) => {
        // Clients stop asking a node that has failed or is no longer the leader.
        const asked = { fromMs: startMs[rows[0]!]!, toMs: rows.reduce((ms, row) => Math.max(ms, endMs[row]!), 0) };
        return intersectRanges([asked], [bounds.span]).map((span) =>
          this.#measurePlace(name, rows, [findOutages(this.#samples, rows, { ...bounds, span })], span),
        );
      });
  }

  #measureDatacenters(): readonly PlaceFigures[] {
    const { span, client } = this.#samples;
    const places = readRunRecord(this.#history)?.load?.datacenters ?? [];
    return [...new Set(places)].flatMap((name) => {
      const rows = this.#rows.filter((row) => places[client[row]!] === name);
      const outages = [...this.#clientOutages].flatMap(([own, all]) => (places[own] === name ? [all] : []));
      return span === null || rows.length === 0 ? [] : this.#measurePlace(name, rows, outages, span);
    });
  }

  #measurePlace(name: string, rows: number[], outages: (readonly TimeRange[])[], span: TimeRange): PlaceFigures {
    const availability = this.#showsService(rows) ? measureAvailability(outages, [span]) : null;
    return { name, durationMs: lengthOf(span), availability, latency: measureLatency(this.#samples, rows) };
  }

  #overlaps(row: number, periods: readonly TimeRange[]): boolean {
    return overlapsAny(periods, this.#samples.startMs[row]!, this.#samples.endMs[row]!);
  }

  /** A node can reject a compare-and-set without being able to write. */
  #showsService(rows: readonly number[]): boolean {
    const { result } = this.#samples;
    return rows.some((row) => result[row] !== REJECTED && result[row] !== UNMEASURED);
  }
}

const overlapsAny = (periods: readonly TimeRange[], fromMs: number, toMs: number): boolean =>
  (periods[countWhile(periods.length, (i) => periods[i]!.toMs < fromMs)]?.fromMs ?? Number.POSITIVE_INFINITY) <= toMs;

/** User-uptime (Hauer et al., "Meaningful Availability", NSDI 2020, section 4). `outages`: those of each client. */
function measureAvailability(outages: readonly (readonly TimeRange[])[], periods: readonly TimeRange[]): number {
  const shares = outages.map((own) => sumLengths(intersectRanges(own, periods)) / sumLengths(periods));
  return 1 - shares.reduce((sum, share) => sum + share, 0) / shares.length;
}

/** Error names come from the database and are unbounded, so further names are counted together. */
const ERROR_NAMES_MAX = 100;

function countErrors(history: History, rows: readonly number[]): PerformanceDetails["errors"] {
  const { errors } = columnsOf(history);
  const counts = new Map<string, number>();
  for (const row of rows) {
    if (!errors.has(row)) continue;
    const name = errorName(errors.get(row));
    const known = counts.has(name) || counts.size < ERROR_NAMES_MAX ? name : "(other)";
    counts.set(known, (counts.get(known) ?? 0) + 1);
  }
  // fromEntries defines own properties, so an error named __proto__ is safe.
  return Object.fromEntries([...counts].sort(([a, m], [b, n]) => n - m || (a < b ? -1 : 1)));
}
