/**
 * The interface of a replication protocol: a core receives inputs and returns effects.
 *
 * A core only owns its state: it has no sockets, files, clocks or random source. The replica
 * program (`../node.ts`) and the deterministic simulation (`simulate.ts`) run the same cores, so
 * the simulated code is the code that runs.
 *
 * P1 to P7 are the rules that all protocols share. `../README.md` lists them.
 */

import type { Invariants } from "./invariants.js";
import type { BugName } from "./planted-bugs.js";
import type { Json, NodeName, Reply, Request } from "./wire.js";

/** The times that come with every input. */
export interface Now {
  /** Milliseconds since an arbitrary moment, monotonic. For timeouts. */
  readonly nowMs: number;
  /**
   * The wall clock, ms since 1970, with fractions. It may jump and differs between nodes. For
   * timestamps only.
   */
  readonly clockMs: number;
}

export type Input = Now &
  (
    | {
        /** The first input after every start: the entries of the log, oldest first. */
        readonly kind: "start";
        readonly entries: readonly Json[];
      }
    | { readonly kind: "request"; readonly id: number; readonly request: Request }
    /**
     * A message from a peer. It may be reordered, duplicated, lost, or sent before the latest
     * restart of the sender (P3).
     */
    | { readonly kind: "message"; readonly from: NodeName; readonly message: Json }
    | { readonly kind: "timer"; readonly name: string }
    /** A connection to this peer was established. This input is only a hint, and may never come. */
    | { readonly kind: "connected"; readonly peer: NodeName }
  );

/**
 * The effects of all steps of a node form one sequence. P1 durable-first: no effect that follows a
 * `persist` leaves the node before that entry is durable. So a core can rely on an entry as soon as
 * it has requested it.
 */
export type Effect =
  | { readonly kind: "persist"; readonly entry: Json }
  /** Replaces the whole log by these entries. */
  | { readonly kind: "compact"; readonly entries: readonly Json[] }
  /** A message to a peer, which may be lost. `delayMs`, the injected delay, holds it back. */
  | {
      readonly kind: "send";
      readonly to: NodeName;
      readonly message: Json;
      readonly delayMs?: number;
    }
  | { readonly kind: "reply"; readonly id: number; readonly reply: Reply }
  /** Requests one `timer` input of this name. Requesting a timer again moves it. */
  | { readonly kind: "timer"; readonly name: string; readonly afterMs: number };

/** P2 pure-step: the same inputs in the same order give the same effects. */
export interface Core {
  step(input: Input): readonly Effect[];
  /** Asks this node to become the leader. `id` gets a `reply`. Absent if the leader is fixed. */
  promote?(id: number, now: Now): readonly Effect[];
  /** Such as "leader of term 3", for the log. Absent if all nodes are alike. */
  describeRole?(): string;
}

/** The cluster as one node sees it. */
export interface Members {
  readonly self: NodeName;
  /** Every other replica. */
  readonly peers: readonly NodeName[];
  /** Seed of all random draws, including the injected delays. */
  readonly seed: number;
  /** How often this node was started before, counted by whoever starts it. Default: 0. */
  readonly previousStarts?: number;
  /** The planted bug of this node, if it has one. */
  readonly bug?: BugName;
  /** Lets the core assert its invariants. If absent, they are not checked. */
  readonly invariants?: Invariants;
}
