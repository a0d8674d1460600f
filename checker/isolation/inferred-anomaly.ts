/**
 * The anomalies that single reads and writes prove, in terms of the numbers of transactions,
 * micro-operations (`mop`) and elements. `../counterexample` turns them into sentences.
 */

/** Stands for the initial state of a key where a version is expected. Others are elements. */
export const INITIAL = -1;

export type InferredAnomaly =
  /** `txn` read (in `mop`) a value that `writer` aborted, or overwrote itself. */
  | {
      readonly kind: "bad-read";
      readonly txn: number;
      readonly mop: number;
      readonly writer: number;
      readonly element: number;
    }
  /** A read contains an invalid element: repeated, from the future, or never written. */
  | {
      readonly kind: "odd-element";
      readonly txn: number;
      readonly mop: number;
      readonly element: number;
    }
  /** A read contradicts an earlier operation of the same transaction. */
  | {
      readonly kind: "internal";
      readonly txn: number;
      readonly mop: number;
      /** The elements that it should have returned. Empty if it should have returned nothing. */
      readonly expected: readonly number[];
      /** Whether more elements may precede the expected ones. */
      readonly prefix: boolean;
    }
  /** Committed writes that replaced aborted ones: `txns` wrote `elements`, in this order. */
  | {
      readonly kind: "dirty-update";
      readonly key: number;
      readonly txns: readonly number[];
      readonly elements: readonly number[];
    }
  /** Two reads of a list, neither of which is a prefix of the other. */
  | {
      readonly kind: "disagreement";
      readonly key: number;
      readonly txns: readonly number[];
      readonly mops: readonly number[];
    }
  /** All of `txns` read this version of the key and then wrote the key. */
  | {
      readonly kind: "lost-update";
      readonly key: number;
      readonly txns: readonly number[];
      readonly version: number;
    };

/** All transactions of the finding. */
export const txnsOf = (finding: InferredAnomaly): readonly number[] => {
  if (finding.kind === "bad-read") return [finding.txn, finding.writer];
  return "txns" in finding ? finding.txns : [finding.txn];
};

/** The most findings of one type that are kept. */
const SAMPLES_MAX = 32;

/** Counts the findings of each type and keeps some of them. */
export class InferredAnomalies {
  readonly counts = new Map<string, number>();
  readonly samples = new Map<string, InferredAnomaly[]>();

  add(type: string, finding: InferredAnomaly): void {
    this.addMany(type, 1, () => finding);
  }

  /** Adds `count` findings of one type. At most one of them is created and kept. */
  addMany(type: string, count: number, sample: () => InferredAnomaly): void {
    if (count === 0) return;
    this.counts.set(type, (this.counts.get(type) ?? 0) + count);
    const samples = this.samples.get(type);
    if (samples === undefined) this.samples.set(type, [sample()]);
    else if (samples.length < SAMPLES_MAX) samples.push(sample());
  }

  get types(): readonly string[] {
    return [...this.counts.keys()].sort();
  }
}
