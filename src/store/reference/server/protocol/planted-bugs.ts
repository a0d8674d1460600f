/**
 * Planted bugs: classic mistakes in the replication protocols, with which users can see the
 * checkers find a violation.
 *
 * Each bug breaks one rule of one protocol. To find it, search for its name: the core compares that
 * with `members.bug`. Real processes reveal each bug within a few runs. Further bugs, which serve
 * only to measure the checkers, are patches in `test/store/reference/server/hunt/patched-bugs.ts`.
 */

export interface PlantedBug {
  readonly name: string;
  /** The mode that can have the bug, as for `--mode`. */
  readonly mode: string;
  /** The violated property, named after the checker that detects it. */
  readonly breaks: "linearizable" | "regular" | "fresh" | "converges";
  /** One line that explains the mistake. */
  readonly description: string;
  /** The `--workload` that reveals the bug. */
  readonly workload: string;
  /** The `--nemesis` that reveals the bug. */
  readonly nemesis: string;
  /** Further flags that are needed to reveal it. */
  readonly flags?: string;
}

export const PLANTED_BUGS = [
  {
    name: "leader-no-version-check",
    mode: "leader",
    breaks: "converges",
    description: "a follower takes whatever arrives last, without comparing versions",
    workload: "register",
    nemesis: "none",
    flags: "--replication-delay 0..60",
  },
  {
    name: "raft-no-election-restriction",
    mode: "raft",
    breaks: "linearizable",
    description: "nodes vote for a candidate whose log lacks entries of their own",
    workload: "register",
    nemesis: "partition,kill",
  },
  {
    name: "raft-ack-before-quorum",
    mode: "raft",
    breaks: "linearizable",
    description: "a leader commits an entry and replies as soon as its own log has it",
    workload: "register",
    nemesis: "partition",
  },
  {
    name: "raft-conflict-not-truncated",
    mode: "raft",
    breaks: "converges",
    description:
      "a follower keeps its own entry where the leader has a different one, and acknowledges the leader's",
    workload: "register",
    nemesis: "partition,kill",
  },
  {
    name: "raft-no-read-index",
    mode: "raft",
    breaks: "linearizable",
    description: "a leader answers reads from its own state without confirming that it still leads",
    workload: "register",
    nemesis: "partition",
  },
  {
    name: "quorum-read-ignores-replies",
    mode: "quorum",
    breaks: "regular",
    description:
      "a read waits for its quorum but returns the value that its coordinator held before",
    workload: "unique-register",
    nemesis: "none",
    flags: "--replication-delay 0..60",
  },
  {
    name: "quorum-read-repair-overwrites",
    mode: "quorum",
    breaks: "regular",
    description: "read repair replaces the value of a replica even if that value is newer",
    workload: "unique-register",
    nemesis: "none",
    flags: "--replication-delay 0..60",
  },
  {
    name: "gossip-last-arrival-wins",
    mode: "gossip",
    breaks: "converges",
    description: "an update from another replica always replaces the current value",
    workload: "unique-register",
    nemesis: "none",
    flags: "--set anti-entropy=200 --replication-delay 0..60",
  },
  {
    name: "sequencer-read-without-waiting",
    mode: "sequencer",
    breaks: "linearizable",
    description:
      "a read asks for the latest position but does not wait until its replica has reached it",
    workload: "register",
    nemesis: "none",
    flags: "--replication-delay 0..60",
  },
  {
    name: "abd-majority-off-by-one",
    mode: "abd",
    breaks: "linearizable",
    description: "the majority is computed one too small",
    workload: "register",
    nemesis: "partition",
    flags: "--replication-delay 0..60",
  },
  {
    name: "abd-no-query",
    mode: "abd",
    breaks: "linearizable",
    description:
      "a write takes the next version after its coordinator's own, without asking a majority",
    workload: "register",
    nemesis: "partition",
  },
  {
    name: "abd-no-write-back",
    mode: "abd",
    breaks: "linearizable",
    description: "a read returns the greatest value it found without storing it on a majority",
    workload: "register",
    nemesis: "kill",
    flags: "--replication-delay 0..60",
  },
] as const satisfies readonly PlantedBug[];

export type BugName = (typeof PLANTED_BUGS)[number]["name"];

/** Returns the bug of this name, or null if there is none. */
export function findPlantedBug(name: string): (PlantedBug & { readonly name: BugName }) | null {
  return PLANTED_BUGS.find((bug) => bug.name === name) ?? null;
}
