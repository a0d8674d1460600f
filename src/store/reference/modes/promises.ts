/**
 * This matrix says what the reference store promises. It has a row for each configuration of
 * a mode and a column for each property, and a cell lists the faults under which the property
 * holds. The conformance tests check the matrix.
 */

/** The columns of the matrix, in order. */
export const PROPERTIES = ["linearizable", "session", "converges", "survives"] as const;
export type MatrixProperty = (typeof PROPERTIES)[number];

/** Column titles. */
export const PROPERTY_LABELS: { readonly [property in MatrixProperty]: string } = {
  linearizable: "linearizable",
  session: "session guarantees",
  converges: "converges",
  survives: "acknowledged writes survive",
};

/** Faults during the run, as values of `--nemesis`. */
export const MATRIX_FAULTS = ["none", "partition", "kill", "pause", "delay"] as const;
export type MatrixFault = (typeof MATRIX_FAULTS)[number];

/** What one configuration of a mode promises. */
export interface ModePromise {
  readonly name: string;
  /** Options and settings besides --mode, in camel case. By default there are none. */
  readonly settings?: { readonly [name: string]: string };
  /**
   * Options and settings that override those of all rows, if violations of unpromised properties
   * would otherwise be too rare.
   */
  readonly load?: { readonly [flag: string]: string };
  /** Promised properties, and the faults under which each is promised. */
  readonly promises: { readonly [property in MatrixProperty]?: readonly MatrixFault[] };
}

export interface MatrixRowSpec extends ModePromise {
  readonly settings: { readonly mode: string; readonly [name: string]: string };
}

/** The faults that lose no message, for configurations that never resend a lost message. */
export const UNLESS_LOST: readonly MatrixFault[] = ["none", "pause", "delay"];

/** The promises of a configuration that has every property under every fault. */
export const EVERYTHING = {
  linearizable: MATRIX_FAULTS,
  session: MATRIX_FAULTS,
  converges: MATRIX_FAULTS,
  survives: MATRIX_FAULTS,
} as const;
/** The promises of an eventually consistent configuration that repairs its replicas. */
export const EVENTUAL = { converges: MATRIX_FAULTS, survives: MATRIX_FAULTS } as const;

/**
 * One key for all clients, so that a session often reads that key from different replicas during a
 * write.
 */
export const ONE_KEY = { "workload.keys": "1", replicationDelay: "0..50" } as const;
