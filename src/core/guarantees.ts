/** What a setting of a database rules out, whatever a test happens to see. */

/**
 * Each guaranteed property holds its reason, such as "the leader answers all reads". A property is
 * absent if nothing is known to guarantee it.
 */
export interface Guarantees {
  /** Every read returns the writes that were acknowledged before it began. */
  readonly fresh?: string;
  /** An acknowledged write survives the failure of a node. */
  readonly durable?: string;
  readonly linearizable?: string;
  /** A sentence that says what the guarantees rest on, if a test can break that assumption. */
  readonly assumes?: string;
  /**
   * What each option counts, by its name in camel case or by `set NAME`. `unit` explains the option
   * in general, and `value` explains its current value.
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
