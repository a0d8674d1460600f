/**
 * The state of a replica in leader mode: the greatest version of every key, with transactions
 * applied atomically.
 */

import { isArray, isCount, isObject } from "../../../../../checker/base/json.js";
import type { Effect } from "./protocol.js";
import type { Json } from "./wire.js";

/** A version of a key, as in messages and logs. */
export type VersionedValue = {
  readonly key: string;
  readonly version: number;
  readonly value: Json;
};

/** The log entry for several versions that are applied atomically. */
export type AtomicGroupEntry = { readonly together: readonly VersionedValue[] };

/**
 * A version that names the version that it replaces, in `after`. Without `after` it replaces any
 * smaller version.
 */
export type OrderedVersion = VersionedValue & { readonly after?: number };

/**
 * At most this many groups wait for the versions that they replace. Beyond that the oldest group is
 * dropped, which is safe because the leader sends it again.
 */
const EARLY_MAX = 256;

/**
 * This class enforces rule P7, whole-transactions: for every transaction a replica holds all keys
 * in that version or a greater one, or none.
 *
 * Messages may be reordered, so two rules are needed. All writes of a transaction come in one
 * message and are applied atomically. And a version of such a key is not applied before the version
 * that it replaces: otherwise a later write of x could be visible on a replica that lacks the other
 * keys written with the previous version of x. Early versions wait.
 */
export class VersionStore {
  readonly #state = new Map<string, VersionedValue>();
  /** Groups that wait for earlier versions, by the version of their first entry. */
  readonly #early = new Map<number, readonly OrderedVersion[]>();
  /** The greatest version seen (a Lamport counter). */
  #last = 0;

  get last(): number {
    return this.#last;
  }

  get size(): number {
    return this.#state.size;
  }

  keys(): Iterable<string> {
    return this.#state.keys();
  }

  get(key: string): VersionedValue | undefined {
    return this.#state.get(key);
  }

  valueOf(key: string): Json {
    return this.#state.get(key)?.value ?? null;
  }

  versionOf(key: string): number {
    return this.#state.get(key)?.version ?? 0;
  }

  dump(): Json {
    return Object.fromEntries([...this.#state].map(([key, { value }]) => [key, [value]]));
  }

  /** The version of each key, as text for people. */
  describe(): { readonly [key: string]: readonly string[] } {
    return Object.fromEntries(
      [...this.#state].map(([key, { version }]) => [key, [`version ${version}`]]),
    );
  }

  /** The entries for a compacted log. Each of the `groups` becomes a single entry. */
  entries(groups: readonly ReadonlySet<string>[]): Json[] {
    const grouped = new Set(groups.flatMap((keys) => [...keys]));
    const groupEntries = groups.map((keys) => ({
      together: [...keys].map((key) => this.#state.get(key)).filter((entry) => entry !== undefined),
    }));
    const singleEntries = [...this.#state.values()].filter(({ key }) => !grouped.has(key));
    return [...groupEntries, ...singleEntries];
  }

  /** Returns the next version. Only the leader may call this. */
  next(): number {
    return ++this.#last;
  }

  /**
   * Stores a version if it is greater than the current one (P5 never-older), and returns whether it
   * was stored. Only a planted bug sets `ignoresVersions`.
   */
  store(entry: VersionedValue, ignoresVersions = false): boolean {
    this.#last = Math.max(this.#last, entry.version);
    if (!ignoresVersions && entry.version <= this.versionOf(entry.key)) return false;
    this.#state.set(entry.key, entry);
    return true;
  }

  /**
   * Stores all versions that are greater than the current ones and returns them. Returns null if
   * the group is early and must wait.
   */
  storeGroup(entries: readonly OrderedVersion[]): readonly VersionedValue[] | null {
    if (this.#isEarly(entries)) {
      this.#wait(entries);
      return null;
    }
    const fresh = entries.filter(({ key, version }) => version > this.versionOf(key));
    const kept = fresh.map(({ key, version, value }) => ({ key, version, value }));
    for (const entry of kept) this.store(entry);
    return kept;
  }

  /**
   * Removes and returns a waiting group that can be applied now; null if there is none. Call it
   * after every change.
   */
  takeReadyGroup(): readonly OrderedVersion[] | null {
    for (const [version, entries] of this.#early) {
      if (this.#isEarly(entries)) continue;
      this.#early.delete(version);
      return entries;
    }
    return null;
  }

  #isEarly(entries: readonly OrderedVersion[]): boolean {
    return entries.some(({ key, version, after = 0 }) => {
      const held = this.versionOf(key);
      return held < version && held < after;
    });
  }

  #wait(entries: readonly OrderedVersion[]): void {
    const [first] = entries;
    if (first === undefined) return;
    this.#early.set(first.version, entries);
    const [oldest] = this.#early.keys();
    if (this.#early.size > EARLY_MAX && oldest !== undefined) this.#early.delete(oldest);
  }
}

export function persistVersions(entries: readonly VersionedValue[], effects: Effect[]): void {
  const [first] = entries;
  if (first === undefined) return;
  effects.push({ kind: "persist", entry: entries.length === 1 ? first : { together: entries } });
}

export function isVersionedValue(json: Json | undefined): json is VersionedValue {
  return (
    isObject(json) &&
    typeof json["key"] === "string" &&
    isCount(json["version"]) &&
    json["value"] !== undefined
  );
}

export function isAtomicGroupEntry(json: Json): json is AtomicGroupEntry {
  return isObject(json) && isArray(json["together"]) && json["together"].every(isVersionedValue);
}

export function isOrderedVersion(json: Json): json is OrderedVersion {
  return isVersionedValue(json) && isAfter((json as { readonly after?: Json }).after);
}

function isAfter(json: Json | undefined): boolean {
  return json === undefined || isCount(json);
}
