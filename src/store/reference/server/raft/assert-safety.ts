/**
 * The safety properties of Raft (Ongaro and Ousterhout 2014, figure 3), which simulations assert
 * after every step.
 */

import type { Invariants } from "../protocol/invariants.js";
import type { RaftLeader } from "./leader.js";
import type { RaftLog } from "./raft-log.js";
import type { RaftState } from "./raft-state.js";

interface RaftNode {
  readonly name: string;
  readonly state: RaftState;
  readonly leadership: RaftLeader | null;
}

export function assertSafety(
  node: RaftNode,
  peers: readonly RaftNode[],
  invariants: Invariants,
): void {
  const { entries, snapshot, commit, term, vote } = node.state;
  invariants.assert(
    entries.baseIndex <= snapshot.index,
    "only entries in the snapshot are compacted",
  );
  invariants.assert(snapshot.index <= commit, "a snapshot has only committed entries");
  invariants.assert(commit <= entries.lastIndex, "the log has all committed entries");
  invariants.assert(
    entries.termOf(snapshot.index) === snapshot.term,
    "the log continues the snapshot",
  );
  invariants.assert(entries.lastTerm <= term, "no entry is from a future term");

  if (node.leadership !== null) {
    invariants.assert(vote === node.name, "a leader has voted for itself in its term");
    invariants.assert(
      entries.lastTerm === term,
      "a leader's log ends with an entry of its term (R4)",
    );
  }

  for (const peer of peers) {
    const other = peer.state;
    const committed = Math.min(commit, other.commit);
    invariants.assert(
      agree(entries, other.entries, committed),
      "all nodes commit the same entry at an index",
    );

    const shared = Math.min(entries.lastIndex, other.entries.lastIndex);
    if (entries.termOf(shared) === other.entries.termOf(shared)) {
      invariants.assert(
        agree(entries, other.entries, shared - 1),
        "logs with the same entry agree before it",
      );
    }

    assertLeadership(node, peer, invariants);
    assertLeadership(peer, node, invariants);
  }
}

function assertLeadership(
  { state, leadership }: RaftNode,
  peer: RaftNode,
  invariants: Invariants,
): void {
  const { term, commit, entries } = peer.state;
  if (leadership === null || term > state.term) return;
  invariants.assert(
    agree(state.entries, entries, commit),
    "a leader has all committed entries (R2)",
  );
  invariants.assert(term < state.term || peer.leadership === null, "a term has one leader (R1)");
  invariants.assert(
    agree(state.entries, entries, leadership.matchOf(peer.name)),
    "a follower has the entries that it acknowledged",
  );
}

/**
 * Whether both logs reach the index and have the same entry there. An entry that one of them has
 * compacted counts as the same.
 */
const agree = (a: RaftLog, b: RaftLog, index: number): boolean =>
  index <= Math.min(a.lastIndex, b.lastIndex) &&
  (index < Math.max(a.baseIndex, b.baseIndex) || a.termOf(index) === b.termOf(index));
