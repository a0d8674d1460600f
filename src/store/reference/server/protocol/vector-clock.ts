/**
 * Vector clocks with siblings: a write replaces the values that its client had seen and becomes a
 * sibling of all others.
 *
 * Each sibling has its own event, a dot (node, counter), separate from the vector of what it
 * replaces: dotted version vectors (Preguiça, Baquero, Almeida, Fonte, Gonçalves 2010, "Dotted
 * Version Vectors: Logical Clocks for Optimistic Replication", section 5). With a plain vector the
 * coordinator's counter would include all earlier events, so a write with an old context would
 * silently replace a sibling of the same coordinator that its client never saw.
 *
 * A replica that holds a dot of node n has seen every earlier dot of n for that key, because n
 * stores first and replicas send whole states. So the join of the vectors and dots of all siblings
 * is a valid context.
 */

import { isArray, isCount, isObject, sameJson } from "../../../../../checker/base/json.js";
import type { Versioning } from "./versioning.js";
import type { Json, NodeName } from "./wire.js";

type Vector = { readonly [node: NodeName]: number };

type Sibling = {
  readonly node: NodeName;
  readonly counter: number;
  /** The context of the write: the greatest counter of each node that its client had seen. */
  readonly seen: Vector;
  readonly value: Json;
  /** Only for tombstones, whose value is null: the coordinator's clock, ms since 1970. */
  readonly deletedMs?: number;
  /**
   * The coordinator's clock at the time of the write. Only present if siblings or vectors depend on
   * it.
   */
  readonly writtenMs?: number;
  /** When each node in `seen` wrote last. Only present if vectors are pruned. */
  readonly seenMs?: Vector;
};

/**
 * The siblings of a key, at least one. They are ordered by counter, then by node name, descending,
 * so that all replicas agree on the first one.
 */
type State = readonly Sibling[];

export interface VectorClockOptions {
  /**
   * What a read returns if there are several siblings. client: all of them. lww: the latest one.
   * merge: a value merged from all of them, where possible. The siblings stay until a write
   * replaces them.
   */
  readonly siblings: "client" | "lww" | "merge";
  /**
   * Maximum entries of a vector. The entries of the nodes that wrote longest ago are dropped
   * (DeCandia et al. 2007, "Dynamo", section 4.4), so values that they cover may come back. null:
   * no limit.
   */
  readonly entriesMax: number | null;
}

export function vectorClocks({ siblings, entriesMax }: VectorClockOptions): Versioning<State> {
  const needsWriteTimes = siblings === "lww" || entriesMax !== null;
  return {
    isState(json): json is State {
      return isArray(json) && json.length > 0 && json.every(isSibling);
    },
    isContext: isVector,
    /**
     * A blind write, which has no context, replaces what its coordinator holds. It is concurrent
     * with everything else.
     */
    write(state, { value, context, delete: deleted }, { node, clockMs, sequence }) {
      const known = contextOf(state ?? []);
      const writeContext = context !== undefined && isVector(context) ? context : known;

      // A pruned vector may lack this node's own count, and a reused dot would be taken for a dot
      // that was already replaced.
      const counterMin = entriesMax === null ? 0 : sequence - 1;
      const counter = Math.max(countOf(known, node), countOf(writeContext, node), counterMin) + 1;

      const seen =
        entriesMax === null ? writeContext : prune(writeContext, agesOf(state ?? []), entriesMax);
      const written: Sibling = {
        node,
        counter,
        seen,
        value,
        ...(deleted === true ? { deletedMs: clockMs } : {}),
        ...(needsWriteTimes ? { writtenMs: clockMs } : {}),
        ...(entriesMax === null ? {} : { seenMs: selectAges(agesOf(state ?? []), seen) }),
      };
      return state === null ? [written] : merge(state, [written]);
    },
    merge,
    read(state) {
      const context = contextOf(state ?? []);
      const live = (state ?? []).filter(({ deletedMs }) => deletedMs === undefined);
      const values = live.map(({ value }) => value);
      const value = values[0] ?? null;
      if (values.length < 2) return { ok: true, value, context };

      if (siblings === "merge") return { ok: true, value: mergeValues(values), context };
      if (siblings === "lww") return { ok: true, value: live.reduce(latest).value, context };
      return { ok: true, value, siblings: values, context };
    },
    values: (state) =>
      state.flatMap(({ value, deletedMs }) => (deletedMs === undefined ? [value] : [])),
    describeVersions: (state) =>
      state.filter(({ deletedMs }) => deletedMs === undefined).map(formatClock),
    deletedMs: (state) =>
      state.some(({ deletedMs }) => deletedMs === undefined)
        ? null
        : Math.max(...state.map(({ deletedMs }) => deletedMs ?? 0)),
    sequence: (state, node) => countOf(contextOf(state), node),
  };
}

export const vectorClock: Versioning<State> = vectorClocks({
  siblings: "client",
  entriesMax: null,
});

function merge(a: State, b: State): State {
  const kept = a.filter((sibling) => !isReplaced(sibling, b));
  const added = b.filter(
    (sibling) => !isReplaced(sibling, a) && !a.some((other) => isSameDot(other, sibling)),
  );
  if (added.length === 0 && kept.length === a.length) return a;
  return [...kept, ...added].sort((x, y) => y.counter - x.counter || (x.node < y.node ? 1 : -1));
}

function contextOf(state: State): Vector {
  const context = new Map<NodeName, number>();
  const saw = (node: NodeName, counter: number): void =>
    void context.set(node, Math.max(counter, context.get(node) ?? 0));
  for (const { node, counter, seen } of state) {
    saw(node, counter);
    for (const [name, count] of Object.entries(seen)) saw(name, count);
  }
  return Object.fromEntries(context);
}

/**
 * Formats how many writes of each node a value includes, as in `n1:2 n2:1`. A write may have missed
 * earlier writes of its own coordinator. The missed writes are named, because the write would
 * otherwise seem to replace them: `n1:3 without n1:2`.
 */
function formatClock(sibling: Sibling): string {
  const { node, counter, seen } = sibling;
  const counts = Object.entries(contextOf([sibling])).map(([name, count]) => `${name}:${count}`);
  const clock = counts.sort().join(" ");

  const firstMissed = countOf(seen, node) + 1;
  const lastMissed = counter - 1;
  if (firstMissed > lastMissed) return clock;
  const missed = firstMissed < lastMissed ? `${firstMissed}..${lastMissed}` : firstMissed;
  return `${clock} without ${node}:${missed}`;
}

/** When each node wrote last, according to these siblings. */
function agesOf(state: State): ReadonlyMap<NodeName, number> {
  const ages = new Map<NodeName, number>();
  const saw = (node: NodeName, ms: number): void =>
    void ages.set(node, Math.max(ms, ages.get(node) ?? 0));
  for (const { node, writtenMs, seenMs } of state) {
    saw(node, writtenMs ?? 0);
    for (const [name, ms] of Object.entries(seenMs ?? {})) saw(name, ms);
  }
  return ages;
}

/** Keeps the entries of the `entriesMax` nodes that wrote last. */
function prune(vector: Vector, ages: ReadonlyMap<NodeName, number>, entriesMax: number): Vector {
  const byAge = Object.entries(vector).sort(
    ([a], [b]) => (ages.get(b) ?? 0) - (ages.get(a) ?? 0) || (a < b ? -1 : 1),
  );
  return Object.fromEntries(byAge.slice(0, entriesMax));
}

/** Returns the ages of the nodes that are in the vector. */
function selectAges(ages: ReadonlyMap<NodeName, number>, vector: Vector): Vector {
  return Object.fromEntries([...ages].filter(([node]) => Object.hasOwn(vector, node)));
}

function latest(a: Sibling, b: Sibling): Sibling {
  const aMs = a.writtenMs ?? 0;
  const bMs = b.writtenMs ?? 0;
  if (aMs !== bMs) return aMs > bMs ? a : b;
  return a.node > b.node ? a : b;
}

/**
 * The counter of a node in a vector, or 0. Uses `hasOwn`, because a node may have a name like
 * "constructor".
 */
function countOf(vector: Vector, node: NodeName): number {
  return Object.hasOwn(vector, node) ? vector[node]! : 0;
}

function isReplaced(sibling: Sibling, by: State): boolean {
  return by.some(({ seen }) => countOf(seen, sibling.node) >= sibling.counter);
}

function isSameDot(a: Sibling, b: Sibling): boolean {
  return a.node === b.node && a.counter === b.counter;
}

function isVector(json: Json | undefined): json is Vector {
  return isObject(json) && Object.values(json).every(isCount);
}

/** A time in milliseconds, or absent. */
function isTime(json: Json | undefined): boolean {
  return json === undefined || typeof json === "number";
}

function isSibling(json: Json): json is Sibling {
  return (
    isObject(json) &&
    typeof json["node"] === "string" &&
    isCount(json["counter"]) &&
    isVector(json["seen"]) &&
    json["value"] !== undefined &&
    isTime(json["deletedMs"]) &&
    isTime(json["writtenMs"]) &&
    (json["seenMs"] === undefined ||
      (isObject(json["seenMs"]) && Object.values(json["seenMs"]).every(isTime)))
  );
}

/**
 * Merges the values of siblings. Lists become their union in order of first appearance, numbers
 * their maximum, and objects are merged field by field. For other types the first value wins; all
 * replicas have the same order. An element that was removed from one sibling can come back from
 * another, as in the shopping cart of the Dynamo paper (section 4.4).
 */
function mergeValues(values: readonly Json[]): Json {
  const [first = null, ...others] = values;
  return others.reduce(mergeTwo, first);
}

function mergeTwo(a: Json, b: Json): Json {
  if (isArray(a) && isArray(b)) {
    return [...a, ...b.filter((item) => !a.some((other) => sameJson(item, other)))];
  }
  if (typeof a === "number" && typeof b === "number") return Math.max(a, b);
  if (!isObject(a) || !isObject(b)) return a;

  const names = [...new Set([...Object.keys(a), ...Object.keys(b)])];
  const field = (name: string): Json => {
    if (!Object.hasOwn(a, name)) return b[name]!;
    return Object.hasOwn(b, name) ? mergeTwo(a[name]!, b[name]!) : a[name]!;
  };
  return Object.fromEntries(names.map((name) => [name, field(name)]));
}
