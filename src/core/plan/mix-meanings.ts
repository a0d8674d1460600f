/** Says what the trials of each mix do, for pages and for the manual. */

import type { MixName } from "./mixes.js";

export const MIX_MEANINGS: Readonly<Record<MixName | "takeovers" | "losses" | "load", string>> = {
  takeovers:
    "each node in turn is cut off, until the others serve every key. It measures the failover",
  quick: "only cuts, mostly between two messages, if the nodes talk over TCP on this machine",
  usual: "also pauses, kills, silent kills, one-way cuts and latency",
  busy: "clients compete; nodes lag, or die right after an acknowledgement",
  bulk: "a node misses deletes and many writes, and its catch-up is interrupted; then all restart",
  long: "three nodes in turn are down or cut off for ten seconds, without requests",
  waiting:
    "the majority is down or cut off for seconds while writes are open; on lists, counters or transactions if the store has them",
  data: "unusual keys and values, across a catch-up and a restart",
  disk: "slow writes, then a kill",
  power: "repeated power failures, also during a write",
  errors: "writes and syncs fail; then nodes restart or lose power",
  damage: "the files of a minority are damaged while other nodes are down or cut off",
  partial:
    "each node in turn has a disk that hangs, or loses one link or one direction. It times the service meanwhile",
  operations: "actions and upgrades",
  members: "a removed node restarts, and a node that is cut off is asked to remove the others",
  losses:
    "each node is killed, paused or cut off, and then the largest minority. The others must serve",
  load: "no walk, but one fault at a time under a steady load, such as a wipe",
};
