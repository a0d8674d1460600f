/**
 * Cycles of transactions in the direct serialization graph (Adya, Liskov and O'Neil, ICDE 2000),
 * and their names.
 */

/**
 * The kinds of edges: write-write, write-read, read-write, the order of a process, and real time.
 */
export const WW = 1;
export const WR = 2;
export const RW = 4;
export const PROCESS = 8;
export const REALTIME = 16;

/** One edge of a cycle. The last step of a cycle leads back to the first one. */
export interface Step {
  readonly from: number;
  readonly to: number;
  readonly kind: number;
}

/**
 * The name of the anomaly: Adya's names with Elle's suffixes. Returns null if the cycle has only
 * edges of process order and real time, which cannot happen.
 */
export const classify = (steps: readonly Step[]): string | null => {
  const has = (kind: number): boolean => steps.some((step) => step.kind === kind);

  // An anti-dependency is a read-write edge. The name depends on how many the cycle has, and on
  // whether two of them follow each other.
  const isAnti = steps.map((step) => step.kind === RW);
  const antiCount = isAnti.filter(Boolean).length;
  const hasAdjacentAnti = isAnti.some((one, i) => one && isAnti[(i + 1) % isAnti.length] === true);

  let base: string;
  if (antiCount === 1) base = "G-single-item";
  else if (antiCount > 1) base = hasAdjacentAnti ? "G2-item" : "G-nonadjacent-item";
  else if (has(WR)) base = "G1c";
  else if (has(WW)) base = "G0";
  else return null;

  if (has(REALTIME)) return `${base}-realtime`;
  return has(PROCESS) ? `${base}-process` : base;
};

/** The kinds of cycles, the gravest first. */
export const CYCLE_KINDS: readonly string[] = [
  "G0",
  "G1c",
  "G-single-item",
  "G-nonadjacent-item",
  "G2-item",
];

/** All names of cycles, the most informative first. */
export const CYCLE_TYPES: readonly string[] = [
  "G-single-item",
  "G0",
  "G-nonadjacent-item",
  "G-single-item-process",
  "G1c",
  "G-nonadjacent-item-process",
  "G-single-item-realtime",
  "G2-item",
  "G-nonadjacent-item-realtime",
  "G0-process",
  "G1c-process",
  "G2-item-process",
  "G0-realtime",
  "G1c-realtime",
  "G2-item-realtime",
];
