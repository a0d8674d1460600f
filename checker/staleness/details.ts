/** Details of the `fresh` verdict. */

export interface StaleRead {
  /** Event index of the read's invocation. */
  readonly invoked: number;
  readonly key: string | null;
  /** Time of the read's invocation, in ns since the start of the run. */
  readonly time: number;
  readonly node: string | null;
  /** A lower bound on how long before the read its value had been overwritten. */
  readonly staleForMs: number;
  /** A lower bound on the number of newer writes that the read missed. */
  readonly versionsBehind: number;
  /** Event index of the invocation of the newer write that was acknowledged first. */
  readonly overwrittenBy: number;
}

/** The `details` of `checkStaleness`. */
export interface StalenessDetails {
  /** The number of successful reads that were checked, without those outside the trials of a run. */
  readonly reads: number;
  /** How many reads missed a write that had been acknowledged, also outside the trials. */
  readonly stale: number;
  /** How many of `reads` are successful compare-and-sets. */
  readonly compares: number;
  /** How many of `stale` were sent outside the trials. */
  readonly readBacks: number;
  /** The reads of each trial and of its read-back, and how many of them were stale. */
  readonly trials: readonly { readonly reads: number; readonly stale: number }[];
  /**
   * Reads that missed no acknowledged write, but one that another read had already returned. They
   * are not stale.
   */
  readonly inversions: number;
  /** The share of stale reads, 0..1, or null if there were no reads. */
  readonly share: number | null;
  /** The 95 % Wilson interval of `share`. */
  readonly interval: readonly [number, number] | null;
  /**
   * Reads that were not checked because operations other than read, write and cas changed their
   * key.
   */
  readonly ambiguous: number;
  /** How many of `reads` have several possible writers. The newest of those is assumed. */
  readonly severalWriters?: number;
  /** Reads of phantom values (never written). They are wrong, but not stale. */
  readonly unwritten?: number;
  /** Quantiles over stale reads; null if there are none. */
  readonly staleForMs: {
    readonly p50: number;
    readonly p95: number;
    readonly p99: number;
    readonly max: number;
  } | null;
  readonly versionsBehindMax: number;
  /** At most 1000 stale reads, the largest `staleForMs` first. */
  readonly worst: readonly StaleRead[];
}
