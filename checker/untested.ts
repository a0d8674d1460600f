/** What a pass does not cover. */

/**
 * The things that a run left out for one reason. For example, `what` is `["deletes"]` and `why` is
 * `the definition has no request for them`.
 */
export interface Untested {
  readonly what: readonly string[];
  readonly why: string;
  /** Set if `why` says how the user can have them tested. */
  readonly isOptIn?: boolean;
  /** Set if the pass says little without them, so that they are named first. */
  readonly isLargest?: boolean;
}
