/**
 * The pending operations of a coordinator, and where their replies go. coordinator.ts explains
 * coordinators and stand-ins.
 */

import type { Effect } from "../protocol/protocol.js";
import type { Json, NodeName, Reply } from "../protocol/wire.js";
import { sendMessage } from "./context.js";
import type { CoordinatedRequest } from "./message.js";

/** A client of this node, or another node that forwarded a client's request. */
export type Requester =
  | { readonly kind: "client"; readonly id: number }
  | { readonly kind: "node"; readonly node: NodeName; readonly op: number };

/** Replicas of which at least `needed` must answer. */
export interface Quorum {
  readonly nodes: readonly NodeName[];
  readonly needed: number;
}

const countAnswers = ({ nodes }: Quorum, answered: ReadonlySet<NodeName>): number =>
  nodes.filter((node) => answered.has(node)).length;

/** Whether enough replicas of each quorum have answered. */
export const isReached = (quorums: readonly Quorum[], answered: ReadonlySet<NodeName>): boolean =>
  quorums.every((quorum) => countAnswers(quorum, answered) >= quorum.needed);

/** Returns text like `2 of 3` for the quorum that lacks the most answers. */
function describeProgress(quorums: readonly Quorum[], answered: ReadonlySet<NodeName>): string {
  const progress = quorums.map((quorum) => ({
    count: countAnswers(quorum, answered),
    needed: quorum.needed,
  }));
  const [slowest] = progress.toSorted((a, b) => b.needed - b.count - (a.needed - a.count));
  return `${slowest?.count ?? 0} of ${slowest?.needed ?? 0}`;
}

export interface PendingWrite<State> {
  readonly kind: "write";
  readonly requester: Requester;
  readonly key: string;
  /** The state to store, or null if the key is removed without a tombstone. */
  readonly state: State | null;
  readonly replicas: readonly NodeName[];
  /** During a ring change, the old and the new replicas each have a quorum. */
  readonly quorums: readonly Quorum[];
  /** The ring view in which the operation began. */
  readonly version: number;
  /** Replicas that have stored the write, or whose stand-in has. */
  readonly storedFor: Set<NodeName>;
  /** For each stand-in, the replica that it stands in for. */
  readonly standIns: Map<NodeName, NodeName>;
  /** Whether the requester has its reply. */
  answered: boolean;
}

export interface PendingRead<State> {
  readonly kind: "read";
  readonly requester: Requester;
  readonly key: string;
  /** The cas or delete that follows this read; null for a plain read. */
  readonly next: Exclude<CoordinatedRequest, { readonly op: "read" }> | null;
  readonly replicas: readonly NodeName[];
  readonly quorums: readonly Quorum[];
  /** The ring view in which the operation began. */
  readonly version: number;
  /** The state that each node returned. */
  readonly states: Map<NodeName, State | null>;
  /** Replicas that answered, or whose stand-in did. */
  readonly answeredFor: Set<NodeName>;
  /** For each stand-in, the replica that it stands in for. */
  readonly standIns: Map<NodeName, NodeName>;
  /** The merge of all states so far. */
  merged: State | null;
  /** Whether the read quorum was reached. Read repair continues after that. */
  answered: boolean;
}

interface PendingForward {
  readonly kind: "forward";
  readonly requester: Requester;
  readonly to: NodeName;
}

export type PendingOperation<State extends Json> =
  PendingWrite<State> | PendingRead<State> | PendingForward;

export function sendReply(requester: Requester, reply: Reply, effects: Effect[]): void {
  if (requester.kind === "client") effects.push({ kind: "reply", id: requester.id, reply });
  else sendMessage(requester.node, { kind: "forwarded", op: requester.op, reply }, effects);
}

export const OK_REPLY: Reply = { ok: true, value: null };

export function mismatchReply(found: Json): Reply {
  return { ok: false, error: "mismatch", message: `found ${JSON.stringify(found)}` };
}

/** The reply to an operation whose deadline has passed. */
export function timeoutReply<State extends Json>(open: PendingOperation<State>): Reply {
  if (open.kind === "forward") {
    return {
      ok: false,
      error: "partial",
      message: `${open.to}, which should do it, did not answer in time`,
    };
  }
  if (open.kind === "write") {
    const message = `stored at ${describeProgress(open.quorums, open.storedFor)} replicas in time`;
    return { ok: false, error: "partial", message };
  }
  const progress = describeProgress(open.quorums, open.answeredFor);
  const message = `${progress} replicas answered in time; nothing was done`;
  return { ok: false, error: "no-quorum", message };
}
