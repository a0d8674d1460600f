/**
 * The durable data of one replica: the state of each key, hints (writes that it keeps for replicas
 * that were down), and the forwarded requests that it has seen.
 */

import { isCount, isObject, type JsonObject } from "../../../../../checker/base/json.js";
import type { Effect } from "../protocol/protocol.js";
import type { Versioning } from "../protocol/versioning.js";
import type { Json, NodeName } from "../protocol/wire.js";

export type KeyChangeListener<State> = (
  key: string,
  before: State | null,
  after: State | null,
) => void;

/** Number of forwarded requests that are remembered per node, to recognize duplicates. */
const SEEN_REQUESTS_MAX = 1024;

export class KeyStore<State extends Json> {
  readonly #self: () => NodeName;
  readonly #versioning: Versioning<State>;
  readonly #states = new Map<string, State>();
  readonly #tombstones = new Set<string>();
  readonly #hints = new Map<NodeName, Map<string, State>>();
  /** The latest forwarded requests of each node. All numbers up to `floor` count as seen too. */
  readonly #seenRequests = new Map<NodeName, { readonly ops: Set<number>; floor: number }>();
  /** How often this node has changed its writer name, see `currentWriterName`. */
  #writerGeneration = 0;
  /** Whether the next write needs a new writer name. */
  #lostSequence = false;
  /** Called for every change of a key that this replica holds. */
  onChange: KeyChangeListener<State> = () => undefined;
  /** Called for every stored hint. */
  onHint: (to: NodeName, key: string) => void = () => undefined;

  /**
   * `self` returns the name under which this node numbers its writes (see
   * `Incarnation.writerName`).
   */
  constructor(self: () => NodeName, versioning: Versioning<State>) {
    this.#self = self;
    this.#versioning = versioning;
  }

  /**
   * Restores a log entry; entries must come oldest first. Returns the state if the entry contains
   * one.
   */
  recover(entry: Json): State | null {
    if (!isObject(entry)) return null;
    const { key, for: to, state, asked, op, epoch } = entry;
    if (isCount(epoch)) {
      this.#writerGeneration = epoch;
      this.#lostSequence = false;
      return null;
    }
    if (typeof asked === "string" && isCount(op)) {
      this.#remember(asked, op);
      return null;
    }

    if (typeof key !== "string") return null;
    if (!this.#versioning.isState(state)) {
      this.#recoverRemoval(entry, key);
      return null;
    }
    if (typeof to === "string") this.#hintsFor(to).set(key, state);
    else this.#put(key, state);
    return state;
  }

  #recoverRemoval({ for: to, gone }: JsonObject, key: string): void {
    if (gone !== true) return;
    if (typeof to === "string") this.#deleteHint(to, key);
    else this.#removeKey(key);
  }

  /** The number of keys that are not deleted. */
  get size(): number {
    return this.#states.size - this.#tombstones.size;
  }

  /** Keys that have only a tombstone. */
  get tombstones(): ReadonlySet<string> {
    return this.#tombstones;
  }

  get hints(): ReadonlyMap<NodeName, ReadonlyMap<string, State>> {
    return this.#hints;
  }

  entries(): IterableIterator<[string, State]> {
    return this.#states.entries();
  }

  get(key: string): State | null {
    return this.#states.get(key) ?? null;
  }

  /** The state of the key merged with its hints. */
  getWithHints(key: string): State | null {
    let known = this.get(key);
    for (const states of this.#hints.values()) known = this.join(known, states.get(key) ?? null);
    return known;
  }

  join(a: State | null, b: State | null): State | null {
    if (a === null || b === null) return a ?? b;
    return this.#versioning.merge(a, b);
  }

  /**
   * Merges a state into a key. Rule P5, never-older: a state only grows, by merging. A merge that
   * changes nothing is not written to the log.
   */
  merge(key: string, state: State, effects: Effect[]): void {
    const held = this.get(key);
    const merged = held === null ? state : this.#versioning.merge(held, state);
    if (merged !== held) this.replace(key, merged, effects);
  }

  /** Replaces the state without merging. */
  replace(key: string, state: State, effects: Effect[]): void {
    this.#put(key, state);
    effects.push({ kind: "persist", entry: { key, state } });
  }

  /** Removes the key and leaves no tombstone. */
  drop(key: string, effects: Effect[]): void {
    if (!this.#states.has(key)) return;
    this.#removeKey(key);
    effects.push({ kind: "persist", entry: { key, gone: true } });
  }

  /** Stores a hint for a replica that seems to be down. */
  storeHint(to: NodeName, key: string, state: State, effects: Effect[]): void {
    const hints = this.#hintsFor(to);
    const held = hints.get(key) ?? null;
    const merged = held === null ? state : this.#versioning.merge(held, state);
    if (merged === held) return;
    hints.set(key, merged);
    effects.push({ kind: "persist", entry: { key, state: merged, for: to } });
    this.onHint(to, key);
  }

  /** Removes a hint that its replica has acknowledged, unless the hint has grown since. */
  removeHint(to: NodeName, key: string, state: State, effects: Effect[]): void {
    if (this.#hints.get(to)?.get(key) !== state) return;
    this.#deleteHint(to, key);
    effects.push({ kind: "persist", entry: { key, for: to, gone: true } });
  }

  /**
   * Whether this forwarded request is new. A request is logged before it is executed, so it is
   * executed at most once.
   */
  isNewRequest(asked: NodeName, op: number, effects: Effect[]): boolean {
    const known = this.#seenRequests.get(asked);
    if (known !== undefined && (op <= known.floor || known.ops.has(op))) return false;
    this.#remember(asked, op);
    effects.push({ kind: "persist", entry: { asked, op } });
    return true;
  }

  /**
   * The name under which this node numbers its writes. A node that dropped a key no longer knows
   * the greatest number that it used for it. Other replicas would take a write with a reused number
   * for a write that was replaced long ago, and lose it. So the node continues under a new name,
   * for which it knows all numbers.
   */
  currentWriterName(effects: Effect[]): NodeName {
    if (this.#lostSequence) {
      this.#lostSequence = false;
      this.#writerGeneration++;
      effects.push({ kind: "persist", entry: { epoch: this.#writerGeneration } });
    }
    return this.writerName;
  }

  /** The current name for numbering writes. */
  get writerName(): NodeName {
    return this.#writerGeneration === 0
      ? this.#self()
      : `${this.#self()}~${this.#writerGeneration}`;
  }

  #put(key: string, state: State | null): void {
    const before = this.get(key);
    if (state === null) this.#states.delete(key);
    else this.#states.set(key, state);
    if (state !== null && this.#versioning.deletedMs(state) !== null) this.#tombstones.add(key);
    else this.#tombstones.delete(key);
    this.onChange(key, before, state);
  }

  #hintsFor(to: NodeName): Map<string, State> {
    const hints = this.#hints.get(to) ?? new Map<string, State>();
    this.#hints.set(to, hints);
    return hints;
  }

  #deleteHint(to: NodeName, key: string): void {
    const hints = this.#hints.get(to);
    const lost = hints?.get(key) ?? null;
    hints?.delete(key);
    if (hints?.size === 0) this.#hints.delete(to);
    this.#checkLostSequence(key, lost);
  }

  #removeKey(key: string): void {
    const lost = this.get(key);
    this.#put(key, null);
    this.#checkLostSequence(key, lost);
  }

  /**
   * Sets `#lostSequence` if the lost state was the only one with the latest numbers of this node's
   * writes for the key.
   */
  #checkLostSequence(key: string, lost: State | null): void {
    if (this.#ownCount(lost) > this.#ownCount(this.getWithHints(key))) this.#lostSequence = true;
  }

  #ownCount(state: State | null): number {
    return state === null ? 0 : this.#versioning.sequence(state, this.writerName);
  }

  /**
   * Remembers a forwarded request, and forgets the oldest if there are too many. The operation
   * numbers of a node grow, so a number below all remembered numbers belongs to an old request.
   */
  #remember(node: NodeName, op: number): void {
    const asked = this.#seenRequests.get(node) ?? { ops: new Set<number>(), floor: -1 };
    this.#seenRequests.set(node, asked);
    asked.ops.add(op);
    if (asked.ops.size <= SEEN_REQUESTS_MAX) return;
    asked.floor = Math.min(...asked.ops);
    asked.ops.delete(asked.floor);
  }
}
