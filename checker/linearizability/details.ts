/** Details of the linearizability verdict, for reports and verdict.json. */

import type { Json } from "../history/event.js";
import type { ProofExtent } from "../history/proof-extent.js";
import type { Pattern } from "../pattern.js";

/**
 * One operation of a counterexample, with everything needed to draw it. Times in ns; `end` is null
 * if it never completed.
 */
export interface ShownOperation {
  readonly invoked: number;
  readonly completed: number | null;
  readonly start: number;
  readonly end: number | null;
  /** The number of its client, as `clientOf` gives it. */
  readonly process: number;
  /** Set if this is no request of a client, but one key of a state that was read back. */
  readonly isReadBack?: true;
  /** The node that the client asked. */
  readonly node: string | null;
  /** The node that answered, if that is another one. */
  readonly redirectedTo?: string;
  readonly type: "ok" | "fail" | "info";
  readonly f: string;
  readonly key: string | null;
  /** The argument of a write or cas, or the result of a read. */
  readonly value: Json;
  /** Set if its result had further elements, which are left out because the proof is not about them. */
  readonly hasOthers?: true;
}

/** Operations on one key that prove a violation, with their explanation. */
export interface Counterexample {
  readonly key: string | null;
  /** One sentence that explains the violation and names the operations by index. */
  readonly because: string;
  /**
   * A part of the history that is not linearizable by itself, as small as could be found. In order
   * of invocation.
   */
  readonly operations: readonly ShownOperation[];
  /**
   * The moment at which the shown operations begin, if showing all earlier ones would be too much.
   * Registers have no context.
   */
  readonly context?: Context;
  /**
   * Invocations of those `operations` that only show how the state came about. The explanation is
   * about the others.
   */
  readonly causes?: readonly number[];
  /** The invocation that no order can pass, if `operations` were not shrunk around it. */
  readonly accused?: number;
  /** Set if `operations` are only an excerpt of the proof. */
  readonly wholeProof?: ProofExtent;
  /** Name of the pattern, if it has one: "stale read", "lost update", "new-old inversion", ... */
  readonly pattern: Pattern;
  /**
   * The counterexample ends at this event. Operations that complete later count as having an
   * unknown outcome. Absent: no limit.
   */
  readonly until?: number;
  /** The counterexample considers only these elements (as texts) of the operations. Absent: all. */
  readonly only?: readonly string[];
  /**
   * Invocations of further operations that are not shown because there are too many. The shown
   * operations have no order, whether or not these take effect in between.
   */
  readonly beside?: readonly number[];
  /**
   * How far the possible orders of the operations get, the longest first. At most four;
   * `deadEndCount` has the total.
   */
  readonly deadEnds?: readonly ShownDeadEnd[];
  readonly deadEndCount?: number;
  /** How far a legal order gets. It is present only for a user's model, if the budget sufficed. */
  readonly longestOrder?: LongestOrder;
}

/**
 * The last steps of a legal order that has every operation up to the first one that no order can
 * pass. States are JSON texts.
 */
export interface LongestOrder {
  /** The number of steps before those that are listed. */
  readonly earlier: number;
  /** The state before the first listed step. */
  readonly before: string;
  readonly steps: readonly (OrderedOperation & { readonly state: string })[];
  /**
   * The other operations that had begun by then and succeeded. The model rejects each in the last
   * state.
   */
  readonly rejected: readonly OrderedOperation[];
}

interface OrderedOperation {
  readonly operation: ShownOperation;
  /** Such as "client 2's withdraw of 5 returned true". */
  readonly text: string;
}

/**
 * An order that is legal as far as it goes, and why it cannot continue. Operations are named by
 * their invocations.
 */
export interface ShownDeadEnd {
  readonly order: readonly number[];
  /** Description of the state that is reached. */
  readonly holds: string;
  /** Why each of the remaining operations cannot come next. */
  readonly steps: readonly { readonly operation: number; readonly because: string }[];
}

/**
 * One moment in the history. The operations of the counterexample that were open at that moment or
 * began later have no order from any state that the object can have had.
 */
export interface Context {
  /** The moment is between this event and the next one. */
  readonly at: number;
  /**
   * All states in which the completed operations can have left the object. The operations in `done`
   * had taken effect; other open operations had not.
   */
  readonly starts: readonly ShownStart[];
}

interface ShownStart {
  /** The state as plain data, or null if it has no such form. */
  readonly state: Json;
  /** The description of the state. */
  readonly holds: string;
  /** The invocations of the open operations that had taken effect. */
  readonly done: readonly number[];
}

/** The `details` of `checkLinearizable`. */
export interface LinearizabilityDetails {
  readonly model: string;
  readonly keys: number;
  readonly operations: number;
  /** The keys that are not linearizable. They are sorted, and at most a hundred are listed. */
  readonly invalidKeys: readonly string[];
  /** The keys that were not decided within the budget, also sorted and at most a hundred. */
  readonly unknownKeys: readonly string[];
  readonly invalidKeyCount: number;
  readonly unknownKeyCount: number;
  /** At most ten counterexamples, those with the fewest operations first. */
  readonly counterexamples: readonly Counterexample[];
  /** The steps that the searches of all keys have used. */
  readonly steps: number;
  /** The budget of steps for each key. */
  readonly stepsMax: number;
  /**
   * If requested, for each valid key the invocations in a legal order. Operations that need not
   * have taken effect may be missing. null: the key is valid, but no order was found within the
   * budget.
   */
  readonly orders?: readonly {
    readonly key: string | null;
    readonly order: readonly number[] | null;
  }[];
}
