/**
 * The faults that a system supports, as plain data. The support can be stated before the system
 * exists.
 */

import type { FaultKind } from "./fault-kinds.js";
import type {
  CutMode,
  Damage,
  DiskFailure,
  Distribution,
  PacketEffects,
  Signal,
  System,
} from "./system.js";

/** Limits on the options of faults. An absent list allows every value, unless it says otherwise. */
export interface FaultLimits {
  readonly hasLeader: boolean;
  /** Without this list, only "drop" is supported. */
  readonly cutModes?: readonly CutMode[];
  readonly distributions?: readonly Distribution[];
  readonly packetEffects?: readonly (keyof PacketEffects)[];
  /** If this is false, what clients send cannot be delayed or limited. */
  readonly shapesClients?: boolean;
  readonly signals?: readonly Signal[];
  /** Whether a node can be killed without closing its connections. Default: false. */
  readonly canVanish?: boolean;
  /** Whether a delay can hold a catch-up. Default: false. */
  readonly holdsCatchUps?: boolean;
  readonly diskFailures?: readonly DiskFailure["kind"][];
  readonly damages?: readonly Damage["kind"][];
  /** Whether a node may go back to the previous version. Default: true. */
  readonly allowsDowngrade?: boolean;
  /** The names of the actions of operators. Default: none. */
  readonly actions?: readonly string[];
  /** Those that have an undo. Until then, their node counts as lost. Default: none. */
  readonly undoable?: readonly string[];
  /** Those for which any node can be asked. Default: none. */
  readonly addressable?: readonly string[];
  /** Why a disk failure or a damage is missing from its list. */
  readonly optionReasons?: { readonly [kind in DiskFailure["kind"] | Damage["kind"]]?: string };
}

/** Which faults can be injected, and with which options. */
export interface FaultSupport extends FaultLimits {
  /**
   * Built-in kinds that can be injected and undone on every node, at least with their default
   * options.
   */
  readonly kinds: readonly FaultKind[];
  /** Whether the network can hold messages after a number of them. Default: false. */
  readonly countsMessages?: boolean;
  /** Whether a cut between nodes can drop packets, as `Network` describes it. Default: false. */
  readonly dropsPackets?: boolean;
  /** Whether the calls that a slow disk holds go on as soon as that fault ends. Default: false. */
  readonly hangsDisks?: boolean;
  /** The kinds that can hit a single client. Default: none. */
  readonly clientKinds?: readonly FaultKind[];
  /** Why a kind is missing. Without an entry, a general reason is given. */
  readonly reasons?: { readonly [kind in FaultKind]?: string };
}

export function describeLimits(system: System): FaultLimits {
  const { targets, network, actions } = system;
  const { cutModes, distributions, packetEffects, shapesClients } = network ?? {};
  const diskFailures = intersect(targets.map((target) => target.diskFailures));
  const damages = intersect(targets.map((target) => target.damages));
  return {
    hasLeader: system.leader !== undefined,
    ...(cutModes && { cutModes }),
    ...(distributions && { distributions }),
    ...(packetEffects && { packetEffects }),
    ...(shapesClients === false && { shapesClients }),
    ...(targets.some((target) => target.terminate === undefined) && { signals: ["SIGKILL"] }),
    ...(targets.some((target) => target.vanish !== undefined) && { canVanish: true }),
    ...(network?.holdCatchUp && { holdsCatchUps: true }),
    ...(diskFailures && { diskFailures }),
    ...(damages && { damages }),
    ...(actions && {
      actions: Object.keys(actions),
      undoable: Object.keys(actions).filter((name) => actions[name]!.undo),
      addressable: Object.keys(actions).filter((name) => actions[name]!.isAddressable),
    }),
  };
}

/** The values that all lists have. A list that is undefined stands for all values. */
const intersect = <T>(lists: readonly (readonly T[] | undefined)[]): readonly T[] | undefined =>
  lists
    .find((list) => list !== undefined)
    ?.filter((value) => lists.every((list) => list?.includes(value) ?? true));
