/**
 * The interface of versioning schemes for leaderless replicas: the state of a key, and how two
 * states are merged.
 */

import type { Json, NodeName, Reply } from "./wire.js";

/** The coordinator of a write, and when it happened. */
interface WriteStamp {
  readonly node: NodeName;
  readonly clockMs: number;
  /** Number of the write among all writes that this node coordinated, across restarts. */
  readonly sequence: number;
}

type ReadReply = Reply & { readonly ok: true };

interface ClientWrite {
  readonly value: Json;
  readonly context?: Json;
  /** A delete: leaves a tombstone, which reads like a key that was never written. */
  readonly delete?: true;
}

/**
 * `merge` is commutative, associative and idempotent (P6 merge-is-a-join). So replicas that have
 * seen the same states agree, in whatever order and however often they saw them.
 */
export interface Versioning<State extends Json> {
  /** Validates a state from a log or a peer. */
  isState(json: Json | undefined): json is State;
  /**
   * Applies a client's write to the coordinator's state. The write's `context` is the context that
   * a read returned to the client.
   */
  write(state: State | null, write: ClientWrite, stamp: WriteStamp): State;
  isContext(json: Json): boolean;
  /** The join of both states. Returns `a` itself if `b` adds nothing. */
  merge(a: State, b: State): State;
  /** The reply to a read. `state` is null if the key was never written. */
  read(state: State | null): ReadReply;
  /** All values that a reader can see. Empty for a deleted key. */
  values(state: State): readonly Json[];
  /** The version of each of these values, as text for people. Empty if values have no versions. */
  describeVersions(state: State): readonly string[];
  /** The coordinator's clock when the key was deleted, ms since 1970; null if it is not deleted. */
  deletedMs(state: State): number | null;
  /** The greatest sequence number of this node's writes in the state; 0 if there are none. */
  sequence(state: State, node: NodeName): number;
}

/** The versions of all keys, for a dump. */
export const listVersions = <State extends Json>(
  versioning: Versioning<State>,
  states: Iterable<readonly [string, State]>,
): ReadReply["versions"] =>
  Object.fromEntries([...states].map(([key, state]) => [key, versioning.describeVersions(state)]));
