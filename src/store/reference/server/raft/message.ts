/** Messages between Raft nodes, and what they persist: entries and snapshots. */

import { isArray, isCount, isObject } from "../../../../../checker/base/json.js";
import type { Json, MicroOp, NodeName, Session } from "../protocol/wire.js";

/** The command in a log entry. */
export type RaftCommand =
  /** No effect. A leader's first entry, which commits all entries before it. */
  | { readonly op: "noop" }
  /** A voter configuration. It applies as soon as it is in a node's log. */
  | { readonly op: "voters"; readonly voters: readonly NodeName[] }
  | { readonly op: "write"; readonly key: string; readonly value: Json; readonly session?: Session }
  | {
      readonly op: "cas";
      readonly key: string;
      readonly from: Json;
      readonly to: Json;
      readonly session?: Session;
    }
  | { readonly op: "txn"; readonly ops: readonly MicroOp[]; readonly session?: Session };

export type RaftEntry = {
  readonly index: number;
  readonly term: number;
  readonly command: RaftCommand;
};

/** The state after all entries up to and including `index`, and the voters at that point. */
export type RaftSnapshot = {
  readonly index: number;
  readonly term: number;
  readonly voters: readonly NodeName[];
  readonly state: Json;
};

export type RaftMessage =
  /**
   * RequestVote. `pre`: a pre-vote, which changes nobody's term. `force`: the election was
   * requested, so nodes vote even if they still hear a leader (the flag of Ongaro 2014, 4.2.3).
   */
  | {
      readonly kind: "vote";
      readonly term: number;
      readonly lastIndex: number;
      readonly lastTerm: number;
      readonly pre: boolean;
      readonly force?: boolean;
    }
  /** The reply to RequestVote. `requestTerm`: the term of the request. */
  | {
      readonly kind: "voted";
      readonly term: number;
      readonly requestTerm: number;
      readonly pre: boolean;
      readonly granted: boolean;
    }
  /** AppendEntries. */
  | RaftAppend
  /** InstallSnapshot, for followers whose next entry is already compacted. */
  | {
      readonly kind: "snapshot";
      readonly term: number;
      readonly snapshot: RaftSnapshot;
      readonly round: number;
    }
  /**
   * The reply to AppendEntries and InstallSnapshot. If `ok`, the log matches up to `index`.
   * Otherwise the leader must continue from `index`.
   */
  | {
      readonly kind: "appended";
      readonly term: number;
      readonly ok: boolean;
      readonly index: number;
      readonly round: number;
    }
  /**
   * Rejects an append or a snapshot of an earlier term. This does not acknowledge the round,
   * because the sender may have become the leader of a later term since (P4).
   */
  | { readonly kind: "late"; readonly term: number };

export type RaftAppend = {
  readonly kind: "append";
  readonly term: number;
  readonly prevIndex: number;
  readonly prevTerm: number;
  readonly entries: readonly RaftEntry[];
  /** The leader's commit index. */
  readonly commit: number;
  /**
   * Number of the heartbeat round. Replies repeat the number, which proves that they were sent
   * after the round started.
   */
  readonly round: number;
};

export function isRaftMessage(json: Json): json is RaftMessage {
  if (!isObject(json)) return false;
  const { kind, term, index, round, prevIndex, prevTerm, entries, commit, snapshot } =
    json as Fields;
  const { lastIndex, lastTerm, pre, requestTerm, granted, ok } = json as Fields;
  if (!isCount(term)) return false;
  if (kind === "late") return true;
  if (kind === "vote") return isCount(lastIndex) && isCount(lastTerm) && typeof pre === "boolean";
  if (kind === "voted") {
    return isCount(requestTerm) && typeof pre === "boolean" && typeof granted === "boolean";
  }
  if (!isCount(round)) return false;
  if (kind === "append") {
    return (
      [prevIndex, prevTerm, commit].every(isCount) &&
      isArray(entries) &&
      entries.every((each) => isRaftEntry(each))
    );
  }
  if (kind === "snapshot") return isRaftSnapshot(snapshot);
  return kind === "appended" && typeof ok === "boolean" && isCount(index);
}

type Fields = { readonly [field: string]: Json | undefined };

export function isRaftEntry(json: Json | undefined): json is RaftEntry {
  // The command was validated when the client sent it. Entries only come from peers and from the
  // log.
  return (
    isObject(json) && isCount(json["index"]) && isCount(json["term"]) && isObject(json["command"])
  );
}

export function isRaftSnapshot(json: Json | undefined): json is RaftSnapshot {
  return (
    isObject(json) &&
    isCount(json["index"]) &&
    isCount(json["term"]) &&
    isNodeNames(json["voters"]) &&
    json["state"] !== undefined
  );
}

function isNodeNames(json: Json | undefined): json is readonly NodeName[] {
  return isArray(json) && json.every((name) => typeof name === "string");
}
