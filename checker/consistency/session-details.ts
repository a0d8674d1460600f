/** Session guarantees and causal models, and the details of their verdicts. */

/**
 * The four session guarantees of Terry et al. (Session guarantees for weakly consistent replicated
 * data, PDIS 1994), PRAM (Lipton and Sandberg 1988), and causal consistency in the three variants
 * of Bouajjani, Enea, Guerraoui and Hamza (On verifying causal consistency, POPL 2017): `causal` is
 * their CC, `causal-convergence` CCv, `causal-memory` CM.
 */
export const SESSION_GUARANTEES = [
  "read-your-writes",
  "monotonic-reads",
  "monotonic-writes",
  "writes-follow-reads",
  "pram",
  "causal",
  "causal-convergence",
  "causal-memory",
] as const;
export type SessionGuarantee = (typeof SESSION_GUARANTEES)[number];

export interface SessionDetails {
  readonly guarantee: SessionGuarantee;
  readonly sessions: number;
  /** ok reads and cas whose write is known, including reads of the initial value. */
  readonly reads: number;
  /** Writes that completed, or whose value was read. */
  readonly writes: number;
  /**
   * Reads that were not checked: repeated values, siblings, or keys changed by other operations.
   */
  readonly ambiguous: number;
  /** Reads of phantom values (never written). */
  readonly unwritten: number;
  /** Kind of the violation; null if there is none. */
  readonly pattern: string | null;
  /** Number of visited clock entries. */
  readonly steps: number;
  /** The budget for these steps. */
  readonly stepsMax: number;
}
