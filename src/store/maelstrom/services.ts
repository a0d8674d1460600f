/**
 * The services that Maelstrom offers to nodes: the key-value stores `lin-kv` (linearizable),
 * `seq-kv` (sequentially consistent) and `lww-kv` (eventually consistent), and the timestamp oracle
 * `lin-tso`.
 *
 * Each service is as weak as its consistency model allows, so that nodes cannot rely on more:
 * `seq-kv` returns old values, `lww-kv` loses writes.
 */

import { isDeepStrictEqual } from "node:util";
import { type JsonObject } from "../../../checker/base/json.js";
import { draw, uniformIndex } from "../../../checker/base/random.js";
import type { Json } from "../../../checker/history/event.js";
import { type Body, createMessage, type Message } from "./message.js";

export type Service = (request: JsonObject, from: string) => Body;

/** Creates all services, by name. Their random choices depend on the seed. */
export const createServices = (seed: number): { readonly [name: string]: Service } => ({
  "lin-kv": createLinearizableStore(),
  "seq-kv": createSequentialStore(seed),
  "lww-kv": createLastWriteWinsStore(seed),
  "lin-tso": createTimestampOracle(),
});

/** Handles a message to a service and returns its reply. */
export const replyTo = ({ src, dest, body }: Message, service: Service): Message => {
  const { msg_id: id } = body;
  return createMessage(dest, src, {
    ...service(body, src),
    ...(id === undefined ? {} : { in_reply_to: id }),
  });
};

/** Returns the value of a key, or undefined if the key does not exist. */
type Lookup = (key: string) => Json | undefined;

interface Write {
  readonly key: string;
  readonly value: Json;
}

/** Executes a request on one state. Returns the reply and the resulting write, if any. */
function execute(lookup: Lookup, request: JsonObject): readonly [reply: Body, write: Write | null] {
  const key = keyOf(request);
  const current = lookup(key);
  const { value = null, from = null, to = null } = request;
  const type: unknown = request["type"];

  switch (type) {
    case "read":
      return [
        current === undefined ? KEY_DOES_NOT_EXIST : { type: "read_ok", value: current },
        null,
      ];
    case "write":
      return [{ type: "write_ok" }, { key, value }];
    case "cas":
      if (current === undefined && request["create_if_not_exists"] !== true) {
        return [KEY_DOES_NOT_EXIST, null];
      }
      if (current !== undefined && !isDeepStrictEqual(current, from)) {
        const text = `current value ${JSON.stringify(current)} is not ${JSON.stringify(from)}`;
        return [error(22, text), null];
      }
      return [{ type: "cas_ok" }, { key, value: to }];
    default:
      return [unsupportedRequest(request, "read, write, cas"), null];
  }
}

/** Keys can be any JSON value: 1 and "1" are different keys. */
const keyOf = (request: JsonObject): string => JSON.stringify(request["key"] ?? null);

const error = (code: number, text: string): Body => ({ type: "error", code, text });
const KEY_DOES_NOT_EXIST = error(20, "key does not exist");

const unsupportedRequest = ({ type }: JsonObject, supported: string): Body =>
  error(10, `unsupported request type ${JSON.stringify(type ?? null)} (supported: ${supported})`);

function createLinearizableStore(): Service {
  const state = new Map<string, Json>();
  return (request) => {
    const [reply, write] = execute((key) => state.get(key), request);
    if (write !== null) state.set(write.key, write.value);
    return reply;
  };
}

function createTimestampOracle(): Service {
  let next = 0;
  return (request) =>
    request["type"] === "ts" ? { type: "ts_ok", ts: next++ } : unsupportedRequest(request, "ts");
}

/** Number of states that reads can return, including the latest. */
const STATES_MAX = 32;

/**
 * Creates `seq-kv`. All clients see the states in the same order, but may lag behind. A request
 * that changes nothing is answered from a random state between the latest state that its client has
 * seen and the current state. Any other request is executed on the current state.
 */
function createSequentialStore(seed: number): Service {
  /** All values of a key, with the number of the state in which each was written. */
  const versions = new Map<string, { readonly since: number; readonly value: Json }[]>();
  /** The latest state that each client has seen. */
  const seenBy = new Map<string, number>();
  let latest = 0;
  let requests = 0;

  const lookupAt =
    (state: number): Lookup =>
    (key) =>
      versions.get(key)?.findLast(({ since }) => since <= state)?.value;

  return (request, from) => {
    const oldest = Math.max(latest - STATES_MAX + 1, seenBy.get(from) ?? 0);
    const chosen = oldest + uniformIndex(draw(seed, requests++, "seq-kv"), latest - oldest + 1);
    const [oldReply, oldWrite] = execute(lookupAt(chosen), request);
    if (oldWrite === null || isDeepStrictEqual(lookupAt(chosen)(oldWrite.key), oldWrite.value)) {
      seenBy.set(from, chosen);
      return oldReply;
    }

    const [reply, write] = execute(lookupAt(latest), request);
    if (write !== null) {
      latest++;
      const kept = (versions.get(write.key) ?? []).slice(1 - STATES_MAX);
      versions.set(write.key, [...kept, { since: latest, value: write.value }]);
    }
    seenBy.set(from, latest);
    return reply;
  };
}

/** The replicas of `lww-kv`. */
const REPLICAS = 2;

interface Replica {
  /** A Lamport clock. */
  time: number;
  readonly entries: Map<string, { readonly value: Json; readonly time: number }>;
}

/**
 * Creates `lww-kv`. Each request first merges one random replica into another, and then runs on a
 * random replica. The write with the later timestamp wins.
 */
function createLastWriteWinsStore(seed: number): Service {
  const replicas = Array.from(
    { length: REPLICAS },
    (): Replica => ({ time: 0, entries: new Map() }),
  );
  let requests = 0;
  return (request) => {
    const n = requests++;
    const chooseReplica = (label: string): Replica =>
      replicas[uniformIndex(draw(seed, n, label), REPLICAS)]!;
    mergeReplica(chooseReplica("lww-kv from"), chooseReplica("lww-kv to"));

    const replica = chooseReplica("lww-kv");
    const { create_if_not_exists: _, ...supported } = request;
    const [reply, write] = execute((key) => replica.entries.get(key)?.value, supported);
    if (write !== null) {
      replica.entries.set(write.key, { value: write.value, time: replica.time++ });
    }
    return reply;
  };
}

function mergeReplica(from: Replica, to: Replica): void {
  to.time = Math.max(to.time, from.time);
  for (const [key, entry] of from.entries) {
    const own = to.entries.get(key);
    if (own === undefined || own.time <= entry.time) to.entries.set(key, entry);
  }
}
