/** What a setting of a database rules out, whatever a test happens to see. */

/**
 * Each property has its reason, such as "the leader answers all reads". Absent: nothing is known to
 * guarantee it.
 */
export interface Guarantees {
  /** Every read returns the writes that were acknowledged before it began. */
  readonly fresh?: string;
  /** An acknowledged write survives the failure of a node. */
  readonly durable?: string;
  readonly linearizable?: string;
  /** A sentence that says what these rest on, if a test can break that. */
  readonly assumes?: string;
  /**
   * What each option counts, by its name in camel case or by `set NAME`. `unit` says it in general,
   * and `value` for the value that the option has.
   */
  readonly meanings?: {
    readonly [option: string]: { readonly unit: string; readonly value?: string };
  };
}

/** All three properties, for the same reason. */
export const guaranteeAll = (reason: string): Guarantees => ({
  fresh: reason,
  durable: reason,
  linearizable: reason,
});
