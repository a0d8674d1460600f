/**
 * The leader's record of what each follower has not acknowledged yet, and of when to send that
 * again. The synced version of a follower is the version up to which it lacks nothing. The follower
 * persists it, so that a restarted leader need not resend everything.
 */

import { AtomicGroups } from "./atomic-groups.js";
import type { ReplicationDelay } from "./delay.js";
import type { Effect } from "./protocol.js";
import type { OrderedVersion, VersionedValue, VersionStore } from "./version-store.js";
import type { Json, NodeName } from "./wire.js";

/** Unacknowledged versions are sent again after this time plus twice the injected delay. */
const RESEND_AFTER_MS = 200;
/** The time until a resend doubles for a follower that does not respond, up to this factor. */
const BACKOFF_MAX = 4;
/** Interval of the resend timer. */
const RESEND_INTERVAL_MS = 50;
/**
 * One firing of the timer resends at most this many entries to a follower, so as not to flood it.
 */
const ENTRIES_PER_RESEND_MAX = 1024;
/** Independent versions are sent again in messages of at most this many entries. */
const ENTRIES_PER_MESSAGE_MAX = 16;

/** A follower is sent its synced version whenever that has grown by at least this much. */
const SYNC_EVERY = 16;

interface Unacked {
  /** The version that was last sent. */
  version: number;
  sentMs: number;
}

interface Follower {
  readonly name: NodeName;
  /** The unacknowledged keys, ordered by the time of sending, oldest first. */
  readonly unacked: Map<string, Unacked>;
  readonly atomicGroups: AtomicGroups;
  /** The factor by which the time until the next resend is stretched. */
  backoff: number;
  /**
   * Whether the follower has reported its synced version since the leader's restart. Until then all
   * keys count as unacknowledged.
   */
  hasReported: boolean;
  /** The synced version that was last sent to the follower, or received from it. */
  syncedVersion: number;
}

/**
 * Tracks, per follower, the keys whose latest version is unacknowledged. A follower that gets the
 * latest version needs no earlier version, so the memory is bounded by the number of keys, however
 * long a follower is down. Unacknowledged keys that were written together are sent together (P7
 * whole-transactions).
 */
export class ReplicationProgress {
  readonly timer = "resend";
  readonly #delay: ReplicationDelay;
  readonly #versions: Pick<VersionStore, "get" | "last">;
  readonly #resendAfterMs: number;
  readonly #followers: ReadonlyMap<NodeName, Follower>;
  #armed = false;

  constructor(
    followers: readonly NodeName[],
    delay: ReplicationDelay,
    versions: Pick<VersionStore, "get" | "last">,
  ) {
    this.#delay = delay;
    this.#versions = versions;
    this.#resendAfterMs = RESEND_AFTER_MS + 2 * delay.maxMs;
    this.#followers = new Map(followers.map((name) => [name, createFollower(name)]));
  }

  /** Sends the versions of one write or transaction to all followers. */
  replicate(entries: readonly OrderedVersion[], nowMs: number, effects: Effect[]): void {
    const single = createReplicateMessage(
      entries.map(({ key, version, value }) => ({ key, version, value })),
    );
    const group: Json = { kind: "together", entries };

    for (const { name, unacked, atomicGroups } of this.#followers.values()) {
      const isGroup = entries.length > 1 || entries.some(({ key }) => atomicGroups.has(key));
      atomicGroups.add(entries);
      for (const { key, version } of entries) markSent(unacked, key, { version, sentMs: nowMs });
      effects.push(this.#delay.send(name, isGroup ? group : single));
    }
    this.#arm(effects);
  }

  /**
   * Restores an atomic group from the log. Any follower may lack it, because acknowledgements are
   * not in the log.
   */
  restoreGroup(entries: readonly VersionedValue[]): void {
    for (const { atomicGroups } of this.#followers.values()) atomicGroups.add(entries);
  }

  /** The groups of keys that must be sent together to at least one follower. */
  unacknowledgedGroups(): readonly ReadonlySet<string>[] {
    const united = new AtomicGroups();
    for (const { atomicGroups } of this.#followers.values()) {
      for (const keys of atomicGroups.groupByKey().values()) {
        united.add([...keys].map((key) => ({ key, version: 0, value: null })));
      }
    }
    return [...new Set(united.groupByKey().values())];
  }

  /**
   * Marks all keys as unacknowledged by every follower. If `askedMs` is the current time, the
   * followers are first asked for their synced version. If it is null, they are not asked, and
   * everything is due at once.
   */
  markAllUnacknowledged(keys: Iterable<string>, askedMs: number | null, effects: Effect[]): void {
    for (const key of keys) {
      const version = this.#versions.get(key)?.version ?? 0;
      const sentMs = askedMs ?? Number.NEGATIVE_INFINITY;
      for (const { unacked } of this.#followers.values()) unacked.set(key, { version, sentMs });
    }

    for (const follower of this.#followers.values()) {
      follower.hasReported = askedMs === null || follower.unacked.size === 0;
      if (!follower.hasReported) {
        effects.push({ kind: "send", to: follower.name, message: { kind: "get-synced" } });
      }
    }
    this.#arm(effects);
  }

  /** A follower has reported its synced version. Sends what it lacks. */
  receiveSyncedVersion(from: NodeName, upTo: number, nowMs: number, effects: Effect[]): void {
    const follower = this.#followers.get(from);
    if (follower === undefined || follower.hasReported) return;

    follower.hasReported = true;
    follower.backoff = 1;
    follower.syncedVersion = upTo;
    for (const [key, { version }] of follower.unacked) {
      if (version <= upTo) this.acknowledge(from, key, version);
    }
    this.#resendAll(follower, nowMs, effects);
  }

  acknowledge(from: NodeName, key: string, version: number): void {
    const follower = this.#followers.get(from);
    if (follower === undefined) return;
    follower.backoff = 1;
    follower.atomicGroups.acknowledge(key, version);
    const unacked = follower.unacked.get(key);
    if (unacked !== undefined && unacked.version <= version) follower.unacked.delete(key);
  }

  /**
   * Messages sent on the previous connection may be lost, so everything unacknowledged is sent
   * again now.
   */
  connected(peer: NodeName, nowMs: number, effects: Effect[]): void {
    const follower = this.#followers.get(peer);
    if (follower === undefined) return;
    follower.backoff = 1;
    if (follower.hasReported) this.#resendAll(follower, nowMs, effects);
    else effects.push({ kind: "send", to: peer, message: { kind: "get-synced" } });
  }

  /** Called instead of `resend` when this node no longer leads. */
  stop(): void {
    this.#armed = false;
  }

  /** Must be called when the timer fires. */
  resend(nowMs: number, effects: Effect[]): void {
    this.#armed = false;
    for (const follower of this.#followers.values()) {
      this.#resendDue(follower, nowMs, effects);
      this.#sendSyncedVersion(follower, effects);
    }
    this.#arm(effects);
  }

  #sendSyncedVersion(follower: Follower, effects: Effect[]): void {
    let upTo = this.#versions.last;
    for (const { version } of follower.unacked.values()) upTo = Math.min(upTo, version - 1);
    if (upTo < follower.syncedVersion + SYNC_EVERY) return;
    follower.syncedVersion = upTo;
    effects.push({ kind: "send", to: follower.name, message: { kind: "set-synced", upTo } });
  }

  /** Number of unacknowledged keys per follower. */
  unacknowledged(): { readonly [follower: NodeName]: number } {
    return Object.fromEntries(
      [...this.#followers.values()].map(({ name, unacked }) => [name, unacked.size]),
    );
  }

  #resendAll(follower: Follower, nowMs: number, effects: Effect[]): void {
    for (const unacked of follower.unacked.values()) unacked.sentMs = Number.NEGATIVE_INFINITY;
    this.#resendDue(follower, nowMs, effects);
  }

  #resendDue(follower: Follower, nowMs: number, effects: Effect[]): void {
    const due = this.#due(follower, nowMs);
    if (due.length === 0) return;

    follower.backoff = Math.min(2 * follower.backoff, BACKOFF_MAX);
    for (const { key, version } of due.flat()) {
      markSent(follower.unacked, key, { version, sentMs: nowMs });
    }

    const single = due.filter(({ length }) => length === 1).flat();
    for (let at = 0; at < single.length; at += ENTRIES_PER_MESSAGE_MAX) {
      const batch = single.slice(at, at + ENTRIES_PER_MESSAGE_MAX);
      effects.push(this.#delay.send(follower.name, createReplicateMessage(batch)));
    }
    for (const entries of due.filter(({ length }) => length > 1)) {
      effects.push(this.#delay.send(follower.name, { kind: "together", entries }));
    }
  }

  /** Groups that are due, oldest first. A group is never split, even if it exceeds the limit. */
  #due({ unacked, atomicGroups, backoff }: Follower, nowMs: number): VersionedValue[][] {
    const due: VersionedValue[][] = [];
    const taken = new Set<string>();
    let groupByKey: ReturnType<AtomicGroups["groupByKey"]> | null = null;
    for (const [key, { sentMs }] of unacked) {
      const isTooRecent = sentMs + this.#resendAfterMs * backoff > nowMs;
      if (taken.size >= ENTRIES_PER_RESEND_MAX || isTooRecent) break;
      if (taken.has(key)) continue;

      groupByKey ??= atomicGroups.groupByKey();
      // Keys whose latest version is acknowledged need not be sent again.
      const keys = [...(groupByKey.get(key) ?? [key])].filter((each) => unacked.has(each));
      for (const each of keys) taken.add(each);
      due.push(keys.map((each) => this.#versions.get(each)).filter((entry) => entry !== undefined));
    }
    return due;
  }

  #arm(effects: Effect[]): void {
    if (this.#armed) return;
    if ([...this.#followers.values()].every(({ unacked }) => unacked.size === 0)) return;
    this.#armed = true;
    effects.push({ kind: "timer", name: this.timer, afterMs: RESEND_INTERVAL_MS });
  }
}

function createFollower(name: NodeName): Follower {
  return {
    name,
    unacked: new Map(),
    atomicGroups: new AtomicGroups(),
    backoff: 1,
    hasReported: true,
    syncedVersion: 0,
  };
}

/** Moves the key to the end, because the map is ordered by the time of sending. */
function markSent(unacked: Map<string, Unacked>, key: string, sent: Unacked): void {
  unacked.delete(key);
  unacked.set(key, sent);
}

function createReplicateMessage(entries: readonly VersionedValue[]): Json {
  return { kind: "replicate", entries };
}
