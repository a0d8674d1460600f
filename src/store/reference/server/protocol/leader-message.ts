/** Messages between the nodes in leader mode without failover, or with `failover: naive`. */

import { isArray, isCount, isObject } from "../../../../../checker/base/json.js";
import {
  isOrderedVersion,
  isVersionedValue,
  type OrderedVersion,
  type VersionedValue,
} from "./version-store.js";
import type { Json } from "./wire.js";

export type LeaderMessage =
  /** Independent versions of keys. */
  | { readonly kind: "replicate"; readonly entries: readonly VersionedValue[] }
  /** Versions that must be applied atomically, and only after the versions in `after`. */
  | { readonly kind: "together"; readonly entries: readonly OrderedVersion[] }
  /** For each key, the sender holds this version or a later one. */
  | { readonly kind: "ack"; readonly acks: readonly Ack[] }
  /** From the leader: the follower has acknowledged everything up to this version. */
  | { readonly kind: "set-synced"; readonly upTo: number }
  /** From a restarted leader, which asks for the version of the last `set-synced`. */
  | { readonly kind: "get-synced" }
  /** The reply to `get-synced`. */
  | { readonly kind: "synced"; readonly upTo: number }
  /** Heartbeat with naive failover: the sender is the leader. */
  | { readonly kind: "lead" }
  /** From the coordinator of a quorum read, which asks for the receiver's version of the key. */
  | { readonly kind: "read"; readonly op: number; readonly key: string }
  | QuorumReadReply;

export type QuorumReadReply = {
  readonly kind: "answer";
  readonly op: number;
  readonly version: number;
  readonly value: Json;
};
export type Ack = readonly [key: string, version: number];

export function isLeaderMessage(json: Json): json is LeaderMessage {
  if (!isObject(json)) return false;
  const { kind, upTo, op, key, value, version, entries, acks } = json as {
    readonly [field: string]: Json | undefined;
  };
  if (kind === "lead" || kind === "get-synced") return true;
  if (kind === "synced" || kind === "set-synced") return isCount(upTo);
  if (kind === "replicate") return isArray(entries) && entries.every(isVersionedValue);
  if (kind === "together") return isArray(entries) && entries.every(isOrderedVersion);
  if (kind === "ack") return isArray(acks) && acks.every(isAck);
  if (kind === "read") return isCount(op) && typeof key === "string";
  return kind === "answer" && isCount(op) && isCount(version) && value !== undefined;
}

function isAck(json: Json): json is Ack {
  return isArray(json) && json.length === 2 && typeof json[0] === "string" && isCount(json[1]);
}
