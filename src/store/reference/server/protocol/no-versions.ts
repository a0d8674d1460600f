/**
 * Two incorrect ways to order versions. Their `merge` depends on the order of its arguments, which
 * breaks rule P6 (merge-is-a-join), so replicas can diverge.
 */

import { isCount, isObject } from "../../../../../checker/base/json.js";
import type { Versioning } from "./versioning.js";
import type { Json } from "./wire.js";

type Plain = { readonly value: Json };

/**
 * No versions: the value that arrives last wins. Replicas that receive two writes in different
 * orders stay different.
 */
export const noVersions: Versioning<Plain> = {
  isState: (json): json is Plain => isObject(json) && json["value"] !== undefined,
  write: (_state, { value }) => ({ value }),
  isContext: () => true,
  merge: (_a, b) => b,
  read: (state) => ({ ok: true, value: state?.value ?? null }),
  values: ({ value }) => [value],
  describeVersions: () => [],
  deletedMs: () => null,
  sequence: () => 0,
};

type Counted = { readonly version: number; readonly value: Json };

/**
 * One counter per key: a write increments it, and a replica accepts a value with a greater counter.
 * Two concurrent writes on two replicas get the same number, so each replica keeps its own value
 * and ignores the other's.
 */
export const counterVersions: Versioning<Counted> = {
  isState: (json): json is Counted =>
    isObject(json) && isCount(json["version"]) && json["value"] !== undefined,
  write: (state, { value }) => ({ version: (state?.version ?? 0) + 1, value }),
  isContext: () => true,
  merge: (a, b) => (b.version > a.version ? b : a),
  read: (state) => ({ ok: true, value: state?.value ?? null }),
  values: ({ value }) => [value],
  describeVersions: ({ version }) => [`version ${version}`],
  deletedMs: () => null,
  sequence: () => 0,
};
