/**
 * Planted bugs: realistic mistakes in the replication protocols, so that tests can show that the checkers find them.
 *
 * Each is a single deviation in one core, and is off unless the node's configuration names it. A core calls
 * `const hasBug = bugChecker(members)` and then checks `if (hasBug("abd-no-write-back"))` where the mistake is made. To
 * add a bug, add an entry here and such an `if`; the compiler checks the names.
 */

import type { ProtocolConfig } from "./wire.js";
import type { Members } from "./protocol.js";
import { LEADER_BUGS } from "./leader-bugs.js";
import { RAFT_BUGS } from "./raft-bugs.js";
import { QUORUM_BUGS } from "./quorum-bugs.js";

export interface PlantedBug {
  readonly name: string;
  readonly mode: ProtocolConfig["mode"];
  /** The violated property, named after the checker that detects it. */
  readonly breaks: "linearizable" | "regular" | "fresh" | "converges";
  /** One line that explains the mistake. */
  readonly description: string;
  /** The `--workload` and `--nemesis` that reveal it. */
  readonly workload: string;
  readonly nemesis: string;
  /** Further flags that are needed to reveal it. */
  readonly flags?: string;
  /**
   * `cluster`: real processes reveal it within a few runs. `scheduler`: it needs a rare order of events or a power
   * failure.
   */
  readonly shows: "cluster" | "scheduler";
}

export const PLANTED_BUGS = [
  {
    name: "gossip-ack-before-fsync",
    mode: "gossip",
    breaks: "converges",
    description: "a write succeeds before it is in the log, and is sent to the other replicas only afterwards",
    workload: "unique-register",
    nemesis: "kill",
    flags: "--set anti-entropy=200 --replication-delay 0..60",
    shows: "scheduler",
  },
  {
    name: "gossip-ack-after-first-replica",
    mode: "gossip",
    breaks: "regular",
    description: "a write with strong propagation succeeds when the first other replica has it",
    workload: "unique-register",
    nemesis: "none",
    flags: "--set propagation=strong --replication-delay 0..60",
    shows: "cluster",
  },
  {
    name: "gossip-last-arrival-wins",
    mode: "gossip",
    breaks: "converges",
    description: "an update from another replica always replaces the current value",
    workload: "unique-register",
    nemesis: "none",
    flags: "--set anti-entropy=200 --replication-delay 0..60",
    shows: "cluster",
  },
  {
    name: "gossip-sibling-dropped",
    mode: "gossip",
    breaks: "converges",
    description: "when siblings are merged only one is kept, even if another was written later",
    workload: "unique-register",
    nemesis: "partition",
    flags: "--set versioning=vector-clock --set anti-entropy=200",
    shows: "cluster",
  },
  {
    name: "sequencer-read-without-waiting",
    mode: "sequencer",
    breaks: "linearizable",
    description: "a read asks for the latest position but does not wait until its replica has reached it",
    workload: "register",
    nemesis: "none",
    flags: "--replication-delay 0..60",
    shows: "cluster",
  },
  {
    name: "sequencer-retry-ordered-twice",
    mode: "sequencer",
    breaks: "linearizable",
    description: "a write without a reply is sent again, and the sequencer assigns the duplicate a second position",
    workload: "register",
    nemesis: "partition,delay",
    flags: "--replication-delay 0..60",
    shows: "cluster",
  },
  {
    name: "sequencer-cas-on-stale-copy",
    mode: "sequencer",
    breaks: "linearizable",
    description: "a cas compares with the asked replica's own value and is then ordered as a plain write",
    workload: "register",
    nemesis: "none",
    flags: "--replication-delay 0..60",
    shows: "cluster",
  },
  {
    name: "sequencer-skips-gap",
    mode: "sequencer",
    breaks: "converges",
    description: "a replica that missed some entries applies the ones after them",
    workload: "unique-register",
    nemesis: "partition,kill",
    shows: "scheduler",
  },
  {
    name: "sequencer-ack-before-quorum",
    mode: "sequencer",
    breaks: "regular",
    description: "a write succeeds when one replica has it, whatever the write quorum is",
    workload: "unique-register",
    nemesis: "none",
    flags: "--set reads=eventual --read-quorum majority --replication-delay 0..60",
    shows: "cluster",
  },
  {
    name: "abd-late-reply-counted",
    mode: "abd",
    breaks: "linearizable",
    description: "a late reply to the first phase is counted for the second phase",
    workload: "register",
    nemesis: "none",
    flags: "--replication-delay 0..60",
    shows: "cluster",
  },
  {
    name: "abd-no-tie-break",
    mode: "abd",
    breaks: "linearizable",
    description: "of two writes with the same count a replica keeps the one that arrived first",
    workload: "register",
    nemesis: "none",
    flags: "--replication-delay 0..60",
    shows: "cluster",
  },
  {
    name: "abd-majority-off-by-one",
    mode: "abd",
    breaks: "linearizable",
    description: "the majority is computed one too small",
    workload: "register",
    nemesis: "partition",
    flags: "--replication-delay 0..60",
    shows: "cluster",
  },
  {
    name: "abd-ack-before-fsync",
    mode: "abd",
    breaks: "linearizable",
    description: "a replica acknowledges a value before it is in its log",
    workload: "register",
    nemesis: "kill",
    shows: "scheduler",
  },
  {
    name: "abd-no-write-back",
    mode: "abd",
    breaks: "linearizable",
    description: "a read returns the greatest value it found without storing it on a majority",
    workload: "register",
    nemesis: "kill",
    flags: "--replication-delay 0..60",
    shows: "cluster",
  },
  {
    name: "abd-no-query",
    mode: "abd",
    breaks: "linearizable",
    description: "a write takes the next version after its coordinator's own, without asking a majority",
    workload: "register",
    nemesis: "partition",
    shows: "cluster",
  },
  ...QUORUM_BUGS,
  ...LEADER_BUGS,
  ...RAFT_BUGS,
] as const satisfies readonly PlantedBug[];

export type BugName = (typeof PLANTED_BUGS)[number]["name"];

/** null: there is no bug of this name. */
export function findPlantedBug(name: string): (PlantedBug & { readonly name: BugName }) | null {
  return PLANTED_BUGS.find((bug) => bug.name === name) ?? null;
}

/** A bug of the Raft core, which raft mode and leader mode with failover share, without the mode in front. */
type RaftBugName<Name = BugName> = Name extends `${"raft" | "leader"}-${infer Rest}` ? Rest : never;
export type RaftBugChecker = (name: RaftBugName) => boolean;

export function raftBugChecker({ bug }: Members, mode: "raft" | "leader"): RaftBugChecker {
  return (name) => bug === `${mode}-${name}`;
}

/** Returns a function that tells whether this node has a given bug. */
export function bugChecker({ bug }: Members): (name: BugName) => boolean {
  return (name) => bug === name;
}
