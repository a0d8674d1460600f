/**
 * What a system under test offers to the nemesis. Every capability is an optional method; a missing
 * method disables the faults that need it.
 */

import type { JsonObject } from "../checker/base/json.js";

/** The name of a node, such as n1. */
export type NodeName = string;

/**
 * Node names become names of files, folders and network devices, so a schedule or configuration
 * with others is rejected.
 */
export const NODE_NAME = /^[A-Za-z0-9][A-Za-z0-9_.-]{0,62}$/;

/** The client end of every link that clients use. Never the name of a node. */
export const CLIENTS = "clients";

/**
 * One client as the target of a fault, by its number in the history. No node can have such a name.
 */
export const nameClient = (number: number): string => `client:${number}`;

export const CLIENT_NAME = /^client:(?:0|[1-9]\d{0,4})$/;

export const isClient = (name: unknown): name is `client:${number}` =>
  typeof name === "string" && CLIENT_NAME.test(name);

export const numberOfClient = (name: string): number => Number(name.slice("client:".length));

/** A directed link. Each end is a node, CLIENTS or one client. */
export type LinkName = { readonly from: NodeName; readonly to: NodeName };

/** Explicit nodes, or whichever node leads when the fault begins. */
export type NodeSelector = readonly NodeName[] | "leader";

/**
 * How a cut link from > to behaves:
 *
 * - drop: no traffic. Bytes and handshakes are held until the heal.
 * - reset: open connections are reset at both ends, new ones as soon as they are accepted.
 *
 * A network that has both a firewall and a relay drops in the firewall. With the further mode
 * "hold" it uses the relay, which is much quicker to cut and to heal, but accepts new connections and
 * delivers every close. Elsewhere that is a drop.
 */
export const CUT_MODES = ["drop", "reset"] as const;
export type CutMode = (typeof CUT_MODES)[number] | "hold";

/**
 * The distribution of the delay of a chunk of bytes, in ms:
 *
 * - constant: `latencyMs`.
 * - uniform: `latencyMs` ± `jitterMs`.
 * - normal: mean `latencyMs`, standard deviation `jitterMs`, never below 0.
 * - exponential, pareto (Lomax, shape 3): `latencyMs` plus a long-tailed part with mean `jitterMs`.
 */
export const DISTRIBUTIONS = ["constant", "uniform", "normal", "exponential", "pareto"] as const;
export type Distribution = (typeof DISTRIBUTIONS)[number];

/** Effects on whole messages. Each field is a probability from 0 to 1; absent means 0. */
export interface PacketEffects {
  readonly loss?: number;
  readonly duplicate?: number;
  /** The message is swapped with the next one. */
  readonly reorder?: number;
}

export const VERSIONS = ["previous", "new"] as const;
export type Version = (typeof VERSIONS)[number];

/** One node. */
export interface Target {
  readonly name: NodeName;
  kill?(): Promise<void>;
  /**
   * Kills the node like a machine that loses its power. Nothing reaches it or leaves it until its next
   * start, and its connections are never closed. The other end gets a reset when it then uses one.
   */
  vanish?(): Promise<void>;
  /** What was measured when the node last vanished, or null if it never has. */
  countSilence?(): SilenceCounts | null;
  /** Gives the node, which must be down, another address. Its names then lead there, and the old one nowhere. */
  changeAddress?(): Promise<AddressChange>;
  /** Sends SIGTERM; resolves when the node has exited. */
  terminate?(): Promise<void>;
  /** Resolves when the node is ready. */
  start?(): Promise<void>;
  /**
   * Declares that for the next `forMs` an exit of the node, or a failure to start, is no violation.
   * A later call with the same `reason` replaces that period. A finite one begins when the node next answers.
   * A node whose disk or files are harmed may also panic, but not one that `isRemoved`. No node may
   * end with a segmentation fault.
   */
  allowExit?(reason: string, forMs: number, options?: { readonly isRemoved?: boolean }): void;
  /** Chooses the version of the program for all later starts. */
  setVersion?(version: Version): void;
  /** The version of the latest start. */
  startedVersion?(): Version;
  pause?(): Promise<void>;
  resume?(): Promise<void>;
  /** Process state as reported by the operating system; evidence for process faults. */
  state?(): Promise<"running" | "stopped" | "gone">;
  /**
   * Current processes, with start times so that they can be identified after a crash of the
   * harness.
   */
  processes?(): Promise<readonly ProcessId[]>;
  /** Leaves the node this share of a CPU, between 0 and 1; null removes the limit. */
  starve?(cpuShare: number | null): Promise<void>;
  /** Total time for which the limit kept the node from running, ms. */
  starvedMs?(): Promise<number>;
  /** Sets the node's wall clock; null restores the true time. */
  setClock?(clock: ClockSetting | null): Promise<void>;
  /** Wall clock as the node itself reads it, ms since 1970. */
  readClock?(): Promise<number>;
  /** Failures that `setDisk` supports. Default: all. */
  readonly diskFailures?: readonly DiskFailure["kind"][];
  /**
   * Makes the node's disk misbehave; null ends it. A slow disk must stay slow when the node is
   * restarted.
   */
  setDisk?(failure: DiskFailure | null): Promise<void>;
  /**
   * Number of disk calls affected so far. It may include calls that other kinds of failure
   * affected.
   */
  diskHits?(kind: DiskFailure["kind"]): Promise<number>;
  /** Kinds that `damage` supports. Default: all. */
  readonly damages?: readonly Damage["kind"][];
  /**
   * Lets later power failures lose what is not synced from now on. With `losesParts`, it also prepares for
   * torn writes and failed syncs. Resolves with how to end that.
   */
  watchSyncs?(losesParts?: boolean): Promise<() => Promise<void>>;
  /**
   * Holds the syncs of the node until it is killed, so that a power failure can tear a write. Resolves
   * when one is held, or when `signal` is aborted.
   */
  holdSyncs?(signal: AbortSignal): Promise<void>;
  /** Damages files of the node. The node must be down. */
  damage?(damage: Damage): Promise<DamageResult>;
  /** Deletes all data of the node, which must be down. Resolves to the number of bytes deleted. */
  wipe?(): Promise<number>;
  /** Like `wipe`, but it never replaces the member, because an action does that. */
  deleteData?(): Promise<number>;
}

/** What became of the connections of a node that has vanished. */
export interface SilenceCounts {
  /** The connections that its kernel has tried to close. */
  readonly withheldCloses: number;
  /** The packets from or to vanished nodes that were delivered all the same. */
  readonly passedPackets: number;
}

/** The old and the new address of a node. */
export interface AddressChange {
  readonly from: string;
  readonly to: string;
}

/**
 * A process and its start time (field 22 of /proc/PID/stat), because the kernel reuses process
 * numbers.
 */
export interface ProcessId {
  readonly pid: number;
  readonly startTicks: number;
}

/** The wall clock shows true time + `offsetMs` now and then advances at `rate` (1: true speed). */
export interface ClockSetting {
  readonly offsetMs: number;
  readonly rate: number;
}

export interface DamageResult {
  /** The file, position and bytes that were damaged, or null if there was nothing to damage. */
  readonly description: string | null;
  /** Whether a power failure has found no change that it could have lost, synced or not. */
  readonly isIdle?: boolean;
  /** Whether a power failure was only a kill, because the syncs of the node were not followed. */
  readonly isUnfollowed?: boolean;
  /** Whether a power failure has spared a file that has the data of the test, or may have it. */
  readonly hasKeptData?: boolean;
  /** What a power failure has spared, although it may not have been synced. */
  readonly untested?: FaultEvidence["untested"];
  /** Restores the original files. The node must be down. Idempotent. */
  readonly restore: () => Promise<void>;
}

/**
 * Counters of one directed link since it was opened. Optional counters are absent if the network
 * cannot count them.
 */
export interface LinkCounters {
  readonly from: NodeName;
  readonly to: NodeName;
  readonly passedBytes: number;
  /**
   * Bytes that arrived while the link was cut. They are held until the heal, or dropped if the
   * connection ends.
   */
  readonly heldBytes: number;
  /** Connections attempted while the link was cut. */
  readonly heldConnections: number;
  readonly delayedBytes: number;
  /** Connections reset by a cut. */
  readonly resetConnections?: number;
  /** Bytes delayed by a bandwidth limit. */
  readonly throttledBytes?: number;
  readonly lostMessages?: number;
  readonly duplicatedMessages?: number;
  readonly reorderedMessages?: number;
}

/** Latency of a link; see DISTRIBUTIONS for the meaning of both numbers. Default: uniform. */
export interface LinkDelay {
  readonly latencyMs: number;
  readonly jitterMs: number;
  readonly distribution?: Distribution;
}

/** How many more messages may pass between the nodes. */
export interface MessageLimit {
  readonly count: number;
  /** The count begins with a message between two nodes that were silent for so long. Default: 0. */
  readonly silenceMs?: number;
}

/** The sender and the receiver of each message that was counted, in their order. */
export type PassedMessages = readonly { readonly from: NodeName; readonly to: NodeName }[];

/** Controls directed links. Null removes an effect. All methods are idempotent. */
export interface Network {
  /** Supported cut modes besides drop. */
  readonly cutModes?: readonly CutMode[];
  /**
   * Whether the mode "drop" loses packets, as a pulled cable does: new connections time out, and a
   * reset never arrives. Default: false, and a relay only holds the bytes.
   */
  readonly dropsPackets?: boolean;
  /** Cuts the direction from > to. Default mode: drop. */
  cut(from: NodeName, to: NodeName, mode?: CutMode): Promise<void>;
  heal(from: NodeName, to: NodeName): Promise<void>;
  /** Distributions that `delay` supports. Default: all. */
  readonly distributions?: readonly Distribution[];
  /** Delays bytes without reordering them. */
  delay?(from: NodeName, to: NodeName, latency: LinkDelay | null): Promise<void>;
  bandwidth?(from: NodeName, to: NodeName, bytesPerSecond: number | null): Promise<void>;
  /** Whether `delay` and `bandwidth` also affect what clients send. Default: true. */
  readonly shapesClients?: boolean;
  /** Names the traffic that delays and bandwidth limits do not reach. Their evidence quotes it. */
  readonly unaffected?: string;
  /** Effects that `packet` supports. Default: all. */
  readonly packetEffects?: readonly (keyof PacketEffects)[];
  packet?(from: NodeName, to: NodeName, effects: PacketEffects | null): Promise<void>;
  /**
   * Releases the messages that an earlier call holds, lets those of `limit` pass, and holds all
   * further ones between nodes. Resolves with those that passed when the holding begins, or with
   * null at the next call. With null it only releases.
   */
  holdAfter?(limit: MessageLimit | null): Promise<PassedMessages | null>;
  /**
   * Lets so many bytes of a catch-up pass on the link, and holds all further ones. If `from` ends
   * meanwhile, they are lost. Resolves with true when the holding begins, or with false at the next
   * call for this link. With null it only releases.
   */
  holdCatchUp?(from: NodeName, to: NodeName, bytes: number | null): Promise<boolean>;
  /** Counters that are not `wanted` may be zero, if that is quicker. Default: all are wanted. */
  counters(wanted?: readonly (keyof LinkCounters)[]): Promise<readonly LinkCounters[]>;
}

/** Observes whether nodes reach each other although their links are cut. */
export interface BypassWatch {
  /** Idempotent. */
  stop(): void;
  /**
   * Resolves with why the nodes were not separated so far, or why that cannot be confirmed, and
   * with null if they were. Never rejects.
   */
  explain(): Promise<string | null>;
}

/** What faults act on. A fault is supported if the members that it needs are present. */
export interface System {
  readonly actions?: { readonly [name: string]: OperatorAction };
  readonly targets: readonly Target[];
  /** Single clients that are processes, so that they can be paused. */
  readonly clients?: readonly Target[];
  readonly network?: Network;
  /** For a network that nodes can go around. Called when these links have been cut. */
  watchBypass?(links: readonly LinkName[]): BypassWatch;
  /** The current leader, or null if unknown. */
  leader?(): Promise<NodeName | null>;
  /** Removes a member through the system's own interface; resolves when the other members agree. */
  remove?(node: NodeName): Promise<void>;
  /** Adds a node that is not a member yet. */
  add?(node: NodeName): Promise<void>;
  /** Current members as reported by the system. */
  members?(): Promise<readonly NodeName[]>;
  /** Makes this node the leader through the system's own interface; resolves when it leads. */
  promote?(node: NodeName): Promise<void>;
  /** Rejects until this emptied node is repaired. */
  checkRepair?(node: NodeName): Promise<unknown>;
  /** What a node says about itself, such as its role and its term. Rejects if it does not answer. */
  status?(node: NodeName): Promise<StatusFields>;
}

export type StatusFields = { readonly [name: string]: string | number | boolean | null };

/** What was actually done, with resolved nodes and grudge. Recorded in the history as JSON. */
export type FaultDetails = JsonObject;

/** Whether a fault had an effect (`effective`), and the counters or states that show it. */
export interface FaultEvidence {
  readonly effective: boolean;
  readonly evidence: string;
  /**
   * Whether the nodes reached each other in spite of the fault, or may have. The run then does not
   * count as having tested this kind of fault, even if other faults of the kind took effect.
   */
  readonly bypassed?: boolean;
  /** Of nodes that were to vanish: whether no packet from or to them got through. */
  readonly wasSilent?: boolean;
  /** Whether the fault could not be undone, so that it stayed active until the end of the run. */
  readonly stuck?: boolean;
  /** Whether it is unknown what the fault has left behind. Later violations then do not count. */
  readonly mayRemain?: boolean;
  /** What the fault could not reach, and why. A pass lists it as not tested, unless it `preventsPass`. */
  readonly untested?: readonly {
    readonly what: string;
    readonly why: string;
    /** Set if `why` says how the user can have it tested. */
    readonly isOptIn?: boolean;
    readonly preventsPass?: boolean;
  }[];
}

/** What an injection did, or why it did nothing. */
export type InjectionResult =
  | {
      readonly kind: "done";
      readonly value: FaultDetails;
      /** Reverts this fault, except for what other active faults still need. Idempotent. */
      readonly undo: () => Promise<void>;
      /** Evidence so far; complete after the undo. */
      readonly evidence: () => Promise<FaultEvidence>;
    }
  /** A capability, node or leader is missing. Nothing was changed. */
  | { readonly kind: "unsupported"; readonly why: string }
  /** Injection failed. Changes already made were reverted, or will be by `revertAll`. */
  | { readonly kind: "failed"; readonly why: string };

/** Something that an operator does to a node. A schedule names it as `action NAME n1`. */
export interface OperatorAction {
  /**
   * Resolves with what it did, or with null if there was nothing to do. Rejects if it fails. `asked` is
   * given only if the action `isAddressable`.
   */
  readonly run: (node: NodeName, asked?: NodeName) => Promise<string | null>;
  /** Whether any node can be asked for it, whichever node it is about. Default: no. */
  readonly isAddressable?: boolean;
  /** Called when the fault ends. Default: `run` is repeated until then. */
  readonly undo?: OperatorAction["run"];
  /** Whether the node is killed and loses its data before `undo`, and starts after it. Default: no. */
  readonly wipes?: boolean;
}

/** Damage that a node finds on its disk after a crash. */
export type Damage =
  | { readonly kind: "lose-unsynced" }
  | { readonly kind: "torn" }
  | { readonly kind: "flip"; readonly bits?: number }
  | { readonly kind: "truncate"; readonly bytes: number };

/** How a node's disk misbehaves until the fault ends. */
export type DiskFailure =
  | { readonly kind: "full" }
  | { readonly kind: "read-only" }
  | {
      readonly kind: "errors";
      readonly on: "read" | "write" | "fsync";
      readonly probability?: number;
    }
  | { readonly kind: "slow"; readonly on: "write" | "fsync"; readonly delayMs: number };

export type Signal = "SIGKILL" | "SIGTERM";
