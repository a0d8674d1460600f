/** Messages between the nodes of a leaderless cluster, and their validation. */

import { isArray, isCount, isObject, type JsonObject } from "../../../../../checker/base/json.js";
import type { Json, NodeName, Reply, Request } from "../protocol/wire.js";
import { isRingView, type RingView } from "./view.js";

/** Requests that need a coordinator. */
export type CoordinatedRequest = Extract<Request, { readonly op: "read" | "write" | "cas" }>;

export type RingChange = { readonly change: "add" | "remove"; readonly node: NodeName };

export type QuorumMessage<State extends Json> =
  /**
   * Merge this state. If `op` is null (read repair, anti-entropy), no reply is expected. With
   * `for`, store the state as a hint for that replica, which seems to be down.
   */
  | {
      readonly kind: "store";
      readonly op: number | null;
      readonly key: string;
      readonly state: State;
      readonly for?: NodeName;
    }
  | { readonly kind: "stored"; readonly op: number }
  /** Remove this key without a tombstone. The reply is `stored`. */
  | { readonly kind: "remove"; readonly op: number; readonly key: string }
  | { readonly kind: "fetch"; readonly op: number; readonly key: string }
  | { readonly kind: "fetched"; readonly op: number; readonly state: State | null }
  /** From a node that is no replica of the key, to a replica: coordinate this request. */
  | { readonly kind: "forward"; readonly op: number; readonly request: CoordinatedRequest }
  | { readonly kind: "forwarded"; readonly op: number; readonly reply: Reply }
  /** A hint, or a key that belongs to the receiver since a ring change. The reply is `stored`. */
  | { readonly kind: "handoff"; readonly op: number; readonly key: string; readonly state: State }
  /** Anti-entropy: the hashes of the sixteen children of a node of the Merkle tree. */
  | { readonly kind: "tree"; readonly prefix: string; readonly hashes: readonly string[] }
  /** Anti-entropy: all keys of a leaf with the digests of their states. */
  | {
      readonly kind: "leaf";
      readonly prefix: string;
      readonly digests: { readonly [key: string]: string };
    }
  /** Anti-entropy: send the states of these keys. */
  | { readonly kind: "want"; readonly keys: readonly string[] }
  /**
   * Before collecting tombstones: does the receiver hold a value that one of these tombstones
   * deletes?
   */
  | { readonly kind: "tombstones"; readonly op: number; readonly keys: readonly string[] }
  /** The reply to `tombstones`: the keys for which the sender may still hold such a value. */
  | { readonly kind: "alive"; readonly op: number; readonly keys: readonly string[] }
  /** The greatest heartbeat that the sender knows of each node. */
  | { readonly kind: "gossip"; readonly beats: { readonly [node: NodeName]: Heartbeat } }
  /**
   * From the ring coordinator: the current view. The reply is `viewed` with its version, once the
   * receiver has completed its step.
   */
  | { readonly kind: "view"; readonly view: RingView }
  | { readonly kind: "viewed"; readonly at: number }
  /** To the ring coordinator: a client's request to change the ring. The reply is `changed`. */
  | { readonly kind: "change"; readonly op: number; readonly change: RingChange }
  | { readonly kind: "changed"; readonly op: number; readonly reply: Reply };

/** Heartbeats are compared by incarnation first, then by number. */
export type Heartbeat = readonly [incarnation: number, heartbeat: number];

type Guard<State extends Json> = (
  json: JsonObject,
  isState: (json: Json | undefined) => json is State,
) => boolean;

const isName = (json: Json | undefined): json is string => typeof json === "string";
const isNames = (json: Json | undefined): boolean => isArray(json) && json.every(isName);
const areStrings = (json: Json | undefined): boolean =>
  isObject(json) && Object.values(json).every(isName);
const isHeartbeat = (json: Json): boolean =>
  isArray(json) && json.length === 2 && json.every(isCount);

const isRingChange = (json: Json | undefined): boolean =>
  isObject(json) &&
  (json["change"] === "add" || json["change"] === "remove") &&
  isName(json["node"]);

const GUARDS: { readonly [kind in QuorumMessage<Json>["kind"]]: Guard<Json> } = {
  store: ({ op, key, state, for: to }, isState) =>
    (op === null || isCount(op)) &&
    isName(key) &&
    isState(state) &&
    (to === undefined || isName(to)),
  stored: ({ op }) => isCount(op),
  remove: ({ op, key }) => isCount(op) && isName(key),
  fetch: ({ op, key }) => isCount(op) && isName(key),
  fetched: ({ op, state }, isState) => isCount(op) && (state === null || isState(state)),
  // The node that forwards a request has validated it.
  forward: ({ op, request }) => isCount(op) && isObject(request) && isName(request["key"]),
  forwarded: ({ op, reply }) => isCount(op) && isObject(reply) && typeof reply["ok"] === "boolean",
  handoff: ({ op, key, state }, isState) => isCount(op) && isName(key) && isState(state),
  tree: ({ prefix, hashes }) => isName(prefix) && isNames(hashes),
  leaf: ({ prefix, digests }) => isName(prefix) && areStrings(digests),
  want: ({ keys }) => isNames(keys),
  tombstones: ({ op, keys }) => isCount(op) && isNames(keys),
  alive: ({ op, keys }) => isCount(op) && isNames(keys),
  gossip: ({ beats }) => isObject(beats) && Object.values(beats).every(isHeartbeat),
  view: ({ view }) => isRingView(view),
  viewed: ({ at }) => isCount(at),
  change: ({ op, change }) => isCount(op) && isRingChange(change),
  changed: ({ op, reply }) => isCount(op) && isObject(reply) && typeof reply["ok"] === "boolean",
};

/** Returns null for an invalid message. */
export function decodeMessage<State extends Json>(
  json: Json,
  isState: (json: Json | undefined) => json is State,
): QuorumMessage<State> | null {
  if (!isObject(json)) return null;
  const { kind } = json;
  if (typeof kind !== "string" || !Object.hasOwn(GUARDS, kind)) return null;
  // `kind` is one of the keys of `GUARDS`, as checked above.
  const guard = GUARDS[kind as QuorumMessage<Json>["kind"]];
  // The guard checked every field of this kind of message.
  return guard(json, isState) ? (json as unknown as QuorumMessage<State>) : null;
}
