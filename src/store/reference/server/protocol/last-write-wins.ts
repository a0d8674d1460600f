/**
 * Last write wins: the value with the greatest timestamp replaces all others. Ties are broken by
 * node name.
 *
 * The timestamp is the coordinator's wall clock. So a write can lose against an earlier one that
 * was stamped by a clock that runs ahead, although both were acknowledged.
 */

import { isCount, isObject } from "../../../../../checker/base/json.js";
import type { Versioning } from "./versioning.js";
import type { Json } from "./wire.js";

type State = {
  readonly clockMs: number;
  readonly node: string;
  /** Distinguishes two writes of one node with the same timestamp. */
  readonly sequence: number;
  readonly value: Json;
  /** A tombstone, whose value is null. */
  readonly deleted?: true;
};

export const lastWriteWins: Versioning<State> = {
  isState(json): json is State {
    return (
      isObject(json) &&
      typeof json["clockMs"] === "number" &&
      typeof json["node"] === "string" &&
      isCount(json["sequence"]) &&
      json["value"] !== undefined
    );
  },
  write(state, { value, delete: deleted }, { clockMs, node, sequence }) {
    const written: State = {
      clockMs,
      node,
      sequence,
      value,
      ...(deleted === true ? { deleted } : {}),
    };
    return state === null ? written : lastWriteWins.merge(state, written);
  },
  isContext: () => true,
  merge: (a, b) => (isLater(b, a) ? b : a),
  read: (state) => ({ ok: true, value: state?.value ?? null }),
  values: ({ value, deleted }) => (deleted === true ? [] : [value]),
  describeVersions: ({ clockMs, node }) => [`${(clockMs / 1000).toFixed(3)} s at ${node}`],
  deletedMs: ({ clockMs, deleted }) => (deleted === true ? clockMs : null),
  sequence: (state, node) => (state.node === node ? state.sequence : 0),
};

function isLater(a: State, b: State): boolean {
  if (a.clockMs !== b.clockMs) return a.clockMs > b.clockMs;
  if (a.node !== b.node) return a.node > b.node;
  return a.sequence > b.sequence;
}
