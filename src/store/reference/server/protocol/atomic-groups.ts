/**
 * The atomic groups of one follower: keys that must be sent to it in one message, because it has
 * not acknowledged a transaction that wrote them.
 *
 * A follower only gets latest versions, so groups of different transactions can be connected. If
 * one transaction wrote x and y, and a later one y and z, then the latest y must come with z, and
 * also with x, because y replaced the version that was written with x. So all keys that are
 * connected by unacknowledged transactions form one group.
 */

import type { VersionedValue } from "./version-store.js";

/** Maps each key of a group to its unacknowledged version. */
type AtomicGroup = Map<string, number>;

/**
 * Connected groups are merged after this many additions, so that there are never many more groups
 * than keys.
 */
const MERGE_AFTER = 256;

export class AtomicGroups {
  #groups: AtomicGroup[] = [];
  #mergeAt = MERGE_AFTER;

  add(entries: readonly VersionedValue[]): void {
    if (entries.length < 2) return;
    this.#groups.push(new Map(entries.map(({ key, version }) => [key, version])));
    if (this.#groups.length < this.#mergeAt) return;
    this.#groups = mergeConnected(this.#groups);
    this.#mergeAt = this.#groups.length + MERGE_AFTER;
  }

  /** Removes an acknowledged key from its groups. A group ends when it has no keys left. */
  acknowledge(key: string, version: number): void {
    let ended = false;
    for (const group of this.#groups) {
      const unackedVersion = group.get(key);
      if (unackedVersion === undefined || unackedVersion > version) continue;
      group.delete(key);
      ended ||= group.size === 0;
    }
    if (ended) this.#groups = this.#groups.filter(({ size }) => size > 0);
  }

  has(key: string): boolean {
    return this.#groups.some((group) => group.has(key));
  }

  /** For each key in a group, all keys of its group including itself. */
  groupByKey(): ReadonlyMap<string, ReadonlySet<string>> {
    const groups = new Map<string, ReadonlySet<string>>();
    for (const group of mergeConnected(this.#groups)) {
      const keys = new Set(group.keys());
      for (const key of keys) groups.set(key, keys);
    }
    return groups;
  }
}

/** Merges groups that share a key, and keeps the greatest version of each key. */
function mergeConnected(groups: readonly AtomicGroup[]): AtomicGroup[] {
  const groupOf = new Map<string, AtomicGroup>();
  for (const group of groups) {
    const merged: AtomicGroup = new Map();
    const join = (other: AtomicGroup): void => {
      for (const [key, version] of other) merged.set(key, Math.max(version, merged.get(key) ?? 0));
    };

    join(group);
    const connected = new Set([...group.keys()].map((key) => groupOf.get(key)));
    for (const other of connected) {
      if (other !== undefined) join(other);
    }
    for (const key of merged.keys()) groupOf.set(key, merged);
  }
  return [...new Set(groupOf.values())];
}
