/** Measures how far a history is from atomic: in versions (k), in staleness (Δ) and in clock skew (Γ). */

import { formatValue } from "../history/canonical.js";
import { type Quantiles, quantiles } from "../quantile.js";
import { eventsOf, type History, type Operation } from "../history/operation.js";
import type { Validity, Verdict } from "../verdict.js";
import {
  BY_INDEX,
  BY_TIME,
  type ValueClusters,
  buildClusters,
  findConflict,
  lastInvocation,
  NO_SHIFT,
  type Zones,
  computeZones,
} from "./clusters.js";
import { computeReadBounds, NOBODY } from "./per-read.js";
import { type Register, registersOf } from "../history/registers.js";
import { checkTwoAtomic } from "./two-atomic.js";

export interface AtomicityDetails {
  /**
   * The smallest k for which some order that respects real time lets every read return one of the k latest writes; 1 is
   * linearizable. A lower bound unless `exact`. null: no k explains the history, or nothing could be checked.
   */
  readonly k: number | null;
  readonly exact: boolean;
  /** The smallest amount by which all reads must be invoked earlier to make the history atomic; resolution 1 ns. */
  readonly deltaMs: number | null;
  /** The smallest clock skew that explains the history: widening all operations by it at both ends makes it atomic. */
  readonly gammaMs: number | null;
  /** False if Δ and Γ are lower bounds, because keys were left out or a cas was split into a read and a write. */
  readonly timesExact: boolean;
  /** Number of values, initial ones included, and of those that conflict with another value. */
  readonly values: number;
  readonly valuesInvolved: number | null;
  /** For each involved value the widening that resolves its worst conflict. null: no such values, or too many conflicts. */
  readonly gammaByValueMs: Quantiles | null;
  readonly keys: number;
  /** Keys that were only checked read by read (a value was written twice) or not at all (changed by other operations). */
  readonly declinedKeys: number;
  /** Reads of phantom values, which no k, Δ or Γ explains. */
  readonly unexplained: number;
  readonly steps: number;
  readonly stepsMax: number;
}

export interface AtomicityOptions {
  /** Checks that every read returns one of the k latest writes. Default: 1. */
  readonly k: number;
  readonly stepsMax: number;
  /** Whether the history is already known to be linearizable, which implies k = 1. */
  readonly linearizable?: boolean;
}

const DEFAULTS = { k: 1, stepsMax: 1e8 };
/** Maximum number of value pairs compared for `gammaByValueMs`. */
const PAIRS_MAX = 1e7;
const LEFT_MAX = 1000;

/**
 * Checks whether a history is k-atomic (Golab, Li and Shah, Analyzing consistency properties for fun and profit, PODC
 * 2011). Decides k = 1 and 2; above that `invalid` is proven by a lower bound, and otherwise the verdict is `unknown`.
 * Needs values that are written once per key. Keys with repeated values are checked only for stale reads, so the verdict
 * is then `invalid` or `unknown`. A successful cas is treated as a read and an independent write: refutations stay
 * correct, but the result is not `exact`.
 *
 * Δ as in that paper, Γ as in Golab et al., Client-centric benchmarking of eventual consistency, ICDCS 2014. Both use the
 * recorded times and cover all keys.
 */
export const checkAtomicity = (
  history: History,
  options: Partial<AtomicityOptions> = {},
): Verdict<AtomicityDetails> => {
  const { k, stepsMax } = { ...DEFAULTS, ...options };
  if (options.linearizable === true) return linearizableVerdict(history, stepsMax);
  const { worst, unexplained, details } = analyseCached(history, stepsMax);
  const [phantom] = unexplained;
  if (phantom !== undefined) {
    const because = `No k explains client ${phantom.process}'s ${phantom.f} (#${phantom.invoked}): its value had not been written.`;
    return { checker: "k-atomic", status: "invalid", because, witness: eventsOf([phantom]), details };
  }
  const status: Validity = worst !== null && worst.k > k ? "invalid" : details.exact ? "valid" : "unknown";
  return {
    checker: "k-atomic",
    status,
    because: describeVerdict(k, worst, details),
    witness: status === "invalid" && worst !== null ? eventsOf(worst.proof) : [],
    details,
  };
};

/** Results that do not depend on the requested k. */
interface Analysis {
  readonly worst: Bound | null;
  readonly unexplained: readonly Operation[];
  readonly details: AtomicityDetails;
}

/** Both the k-atomicity check and the 2-atomic consistency model use the analysis. */
const known = new WeakMap<History, Analysis>();

const analyseCached = (history: History, stepsMax: number): Analysis => {
  const before = known.get(history);
  if (before !== undefined && before.details.stepsMax === stepsMax) return before;
  const analysis = analyse(history, stepsMax);
  known.set(history, analysis);
  return analysis;
};

const analyse = (history: History, stepsMax: number): Analysis => {
  const registers = registersOf(history);
  const budget = { steps: 0, stepsMax };
  const judged = registers.map((register) => analyseKey(register, budget));
  const keys = judged.filter((key) => key !== null);
  const bounds = registers.flatMap((register, i) => (judged[i] !== null ? [] : boundKey(register)));
  const worst = [...keys, ...bounds].reduce<Bound | null>(
    (most, key) => (most === null || key.k > most.k ? key : most),
    null,
  );
  const unexplained = keys.flatMap((key) => key.unexplained);
  const details: AtomicityDetails = {
    ...measureTimes(keys, bounds, unexplained.length),
    keys: registers.length,
    declinedKeys: registers.length - keys.length,
    k: worst === null || unexplained.length > 0 ? null : worst.k,
    exact: worst !== null && keys.every(({ exact }) => exact) && keys.length === registers.length,
    timesExact: keys.every(({ clusters }) => clusters.complete) && keys.length === registers.length,
    unexplained: unexplained.length,
    ...budget,
  };
  return { worst, unexplained, details };
};

/** The verdict for a history that is known to be linearizable. */
const linearizableVerdict = (history: History, stepsMax: number): Verdict<AtomicityDetails> => {
  const registers = registersOf(history);
  const values = registers.reduce((count, register) => count + register.valueCount, 0);
  return {
    checker: "k-atomic",
    status: "valid",
    because: ATOMIC,
    witness: [],
    details: {
      k: 1,
      exact: true,
      deltaMs: 0,
      gammaMs: 0,
      timesExact: true,
      values,
      valuesInvolved: 0,
      gammaByValueMs: null,
      keys: registers.length,
      declinedKeys: 0,
      unexplained: 0,
      steps: 0,
      stepsMax,
    },
  };
};

interface Bound {
  readonly key: string | null;
  readonly k: number;
  readonly exact: boolean;
  /** Operations that rule out a smaller k; empty for k = 1. */
  readonly proof: readonly Operation[];
}

interface KeyFacts extends Bound {
  readonly unexplained: readonly Operation[];
  readonly clusters: ValueClusters;
}

const analyseKey = (register: Register, budget: { steps: number; readonly stepsMax: number }): KeyFacts | null => {
  const clusters = buildClusters(register);
  if (clusters === null) return null;
  const { unexplained, complete } = clusters;
  const facts = { key: register.key, unexplained, clusters };
  if (unexplained.length > 0) return { ...facts, k: Number.POSITIVE_INFINITY, exact: false, proof: unexplained };
  const zones = computeZones(clusters.clusters, BY_INDEX);
  const clash = findConflict(zones, NO_SHIFT);
  if (clash === null) return { ...facts, k: 1, exact: complete, proof: [] };
  const two = checkTwoAtomic(clusters, budget);
  if (two.kind === "two-atomic") return { ...facts, k: 2, exact: complete, proof: collectProof(zones, clash) };
  const stale = findStalestRead(register);
  if (two.kind === "budget")
    return { ...facts, k: Math.max(2, stale.versions + 1), exact: false, proof: collectProof(zones, clash) };
  const proof = stale.versions + 1 > 3 ? stale.proof : two.left.slice(0, LEFT_MAX);
  return { ...facts, k: Math.max(3, stale.versions + 1), exact: false, proof };
};

/** For both conflicting clusters: the write, the operation that completed first, and the one that began last. */
const collectProof = (zones: Zones, clash: readonly [number, number]): Operation[] =>
  clash.flatMap((i) => {
    const { write, reads } = zones.clusters[i] ?? { write: null, reads: [] };
    const all = write === null ? reads : [write, ...reads];
    const first = all.find((op) => BY_INDEX.end(op) === zones.f[i]);
    const last = all.find((op) => op.invoked === lastInvocation(zones, i, NO_SHIFT));
    return [write, first ?? null, last ?? null].filter((op) => op !== null);
  });

/** Lower bounds from single stale reads, for keys with repeated values. Empty: no read is stale. */
const boundKey = (register: Register): readonly (Bound & { readonly deltaMs: number })[] => {
  if (register.isForeign) return [];
  const { versions, proof } = findStalestRead(register);
  if (versions === 0) return [];
  const { overwriter, provenBy } = computeReadBounds(register);
  let ns = 0;
  for (const [i, read] of register.reads.entries()) {
    const proof = provenBy[overwriter[i]!] ?? NOBODY;
    const since = proof === NOBODY ? read.invokedTime : (register.operation(proof).completedTime ?? read.invokedTime);
    ns = Math.max(ns, read.invokedTime - since);
  }
  return [{ key: register.key, k: versions + 1, exact: false, proof, deltaMs: ns / 1e6 }];
};

/** The read that is the most versions behind, with the operations that prove it. */
const findStalestRead = (register: Register): { readonly versions: number; readonly proof: readonly Operation[] } => {
  const bounds = computeReadBounds(register);
  let worst = -1;
  for (const [i, versions] of bounds.versionsBehind.entries()) {
    if (versions > (bounds.versionsBehind[worst] ?? 0)) worst = i;
  }
  const read = register.reads[worst];
  if (read === undefined) return { versions: 0, proof: [] };
  const source = bounds.inPlaceBy[worst]!;
  const since = source === NOBODY ? null : register.operation(source);
  const after = since === null ? -1 : BY_INDEX.end(since);
  const proof = [read, ...(since === null ? [] : [since])];
  for (const [i, write] of register.writes.entries()) {
    if (write.invoked < after || bounds.provenAt[i]! >= read.invoked) continue;
    if (proof.length < LEFT_MAX) proof.push(write, register.operation(bounds.provenBy[i]!));
  }
  return { versions: bounds.versionsBehind[worst]!, proof };
};

type Measures = Pick<AtomicityDetails, "deltaMs" | "gammaMs" | "values" | "valuesInvolved" | "gammaByValueMs">;

const measureTimes = (
  keys: readonly KeyFacts[],
  bounds: readonly { readonly deltaMs: number }[],
  unexplained: number,
): Measures => {
  const values = keys.reduce((count, { clusters }) => count + clusters.clusters.length, 0);
  if (unexplained > 0 || keys.length + bounds.length === 0) {
    return { deltaMs: null, gammaMs: null, values, valuesInvolved: null, gammaByValueMs: null };
  }
  let [delta, gamma, pairs] = [bounds.reduce((most, { deltaMs }) => Math.max(most, deltaMs * 1e6), 0), 0, 0];
  const scores: number[] = [];
  for (const { clusters } of keys) {
    const zones = computeZones(clusters.clusters, BY_TIME);
    delta = Math.max(
      delta,
      smallestShift(zones, (ns) => ({ reads: ns, all: 0 })),
    );
    // Widening both ends by g brings each invocation 2 g closer to each completion.
    gamma = Math.max(gamma, smallestShift(zones, (ns) => ({ reads: 0, all: ns })) / 2);
    if (pairs <= PAIRS_MAX) pairs += addScores(zones, PAIRS_MAX - pairs, scores);
  }
  const isComplete = pairs <= PAIRS_MAX;
  return {
    deltaMs: delta / 1e6,
    // Γ cannot be computed for keys with repeated values.
    gammaMs: keys.length === 0 ? null : gamma / 1e6,
    values,
    valuesInvolved: isComplete ? scores.length : null,
    gammaByValueMs: isComplete ? quantiles(scores) : null,
  };
};

/** The smallest shift in ns that resolves all conflicts. */
const smallestShift = (zones: Zones, shiftOf: (ns: number) => { reads: number; all: number }): number => {
  if (findConflict(zones, NO_SHIFT) === null) return 0;
  let [refuted, enough] = [0, 1];
  while (findConflict(zones, shiftOf(enough)) !== null) [refuted, enough] = [enough, 2 * enough];
  while (enough - refuted > 1) {
    const middle = Math.floor((refuted + enough) / 2);
    if (findConflict(zones, shiftOf(middle)) === null) enough = middle;
    else refuted = middle;
  }
  return enough;
};

/** Adds, for each value with conflicts, the widening in ms that resolves the worst one. Returns the number of pairs compared. */
const addScores = (zones: Zones, pairsMax: number, scores: number[]): number => {
  const worst = new Map<number, number>();
  let pairs = 0;
  for (let a = 0; a < zones.f.length && pairs <= pairsMax; a++) {
    const f = zones.f[a]!;
    const s = lastInvocation(zones, a, NO_SHIFT);
    for (let b = a + 1; b < zones.f.length && zones.f[b]! < s && pairs <= pairsMax; b++) {
      pairs++;
      const otherS = lastInvocation(zones, b, NO_SHIFT);
      if (f >= otherS) continue;
      const score = Math.min(otherS - f, s - zones.f[b]!) / 2e6;
      worst.set(a, Math.max(worst.get(a) ?? 0, score));
      worst.set(b, Math.max(worst.get(b) ?? 0, score));
    }
  }
  for (const score of worst.values()) scores.push(score);
  return pairs;
};

const ATOMIC = "Every read returned the latest write: k is 1, Δ and Γ are 0 ms.";

const describeVerdict = (k: number, worst: Bound | null, details: AtomicityDetails): string => {
  if (worst === null) {
    return details.keys === 0
      ? "The history contains no keys."
      : "Not decided: no single read is stale, and the full check needs values that are written only once.";
  }
  const left =
    details.declinedKeys > 0
      ? ` ${details.declinedKeys} of ${details.keys} keys have repeated values and were only checked for stale reads.`
      : "";
  const key = worst.key === null ? "" : ` (${formatValue(worst.key)})`;
  const least = details.timesExact ? "" : "at least ";
  const clocks =
    details.gammaMs === null ? "" : `, and so would a clock skew of ${least}${formatMs(details.gammaMs)} (Γ)`;
  const far = `Reads invoked ${least}${formatMs(details.deltaMs)} earlier would explain it (Δ)${clocks}.`;
  if (worst.k > k) {
    const some = worst.exact ? `needs the ${worst.k} latest` : `needs at least the ${worst.k} latest`;
    const asked = k === 1 ? "the latest write" : `one of the ${k} latest writes`;
    return `No order lets every read return ${asked}: one key${key} ${some}. ${far}${left}`;
  }
  if (!details.exact) return `Not decided: k is at least ${worst.k}.${left}`;
  return worst.k === 1 ? ATOMIC : `Every read returned one of the ${worst.k} latest writes. ${far}`;
};

const formatMs = (ms: number | null): string => `${(ms ?? 0) < 10 ? (ms ?? 0).toFixed(2) : (ms ?? 0).toFixed(0)} ms`;
