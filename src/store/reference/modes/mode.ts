/**
 * The interface of a mode, which is a replication protocol that the reference store can run. Each
 * mode is one record in its own file. The record tells the rest of kvtest how to configure the mode
 * and what it promises. The protocols themselves are in `../server`.
 */

import { majorityOf } from "../../../../checker/base/quorum.js";
import { invalidValue } from "../../../../checker/base/text.js";
import type { Choices, Tolerance } from "../../../core/database.js";
import type { Guarantees } from "../../../core/guarantees.js";
import {
  choice,
  duration,
  type Given,
  nameOption,
  nameSetting,
  type Options,
  option,
  orWord,
  readOptions,
  text,
} from "../../../core/option.js";
import type { LeaderConfig, NodeName, ProtocolConfig } from "../server/protocol/wire.js";
import type { ModePromise } from "./promises.js";

/**
 * Describes one mode. The functions use method syntax, because only then is a `Mode<RaftConfig>`,
 * for example, assignable to `Mode`. `modeOf` returns the record that fits a configuration.
 */
export interface Mode<Config extends ProtocolConfig = ProtocolConfig> {
  /** The options of `MODE_OPTIONS` that this mode has. */
  readonly shared: readonly (keyof typeof MODE_OPTIONS)[];
  /** The mode's own settings, for `--set`. */
  readonly settings: Options;
  configure(input: ModeInput): Config;
  /** The settings in words, without the replication delay. */
  describe(protocol: Config, nodes: number): readonly string[];
  /**
   * Rows of the matrix of promises: configurations, what each promises, and the faults under which
   * it does.
   */
  readonly promises: readonly ModePromise[];
  /**
   * The consistency model of registers that a run expects by default, or null for none. Without
   * this method, a run expects linearizability. A setting that weakens the mode does not lower the
   * expectation, so that the run shows what the setting costs.
   */
  expectedModel?(protocol: Config, nodes: number): string | null;
  /**
   * Whether replicas get the writes that they missed. If not, they need not converge after a lost
   * message. Default: true.
   */
  repairsReplicas?(protocol: Config): boolean;
  /** Settings that permit violations of linearizability. */
  listWeakSettings(protocol: Config, nodes: number): readonly SettingProblem[];
  /** The properties that these settings guarantee, each with its reason. Default: none. */
  guarantees?(protocol: Config, nodes: number): Guarantees;
  /**
   * What `kvtest sweep` compares if the user names nothing: the default number of nodes, and the
   * values of each option for a number of nodes.
   */
  readonly sweep?: {
    readonly nodes: number;
    axes(nodes: number): { readonly [option: string]: string };
  };
  /**
   * The configurations that `kvtest campaign` draws from. None of them weakens what a run expects.
   */
  readonly campaign: readonly Choices[];
  /**
   * Which faults the mode tolerates, and how long it takes to notice them. By default it tolerates
   * the usual faults and notices them after the quorum timeout.
   */
  tolerance?(protocol: Config): Tolerance;
  leadership(protocol: Config): Leadership;
  /**
   * Returns the setting that excludes transactions, or null. A mode without this method has no
   * transactions.
   */
  findTransactionProblem?(protocol: Config): SettingProblem | null;
  /**
   * The kind of compare-and-set. If it is weak, two cas operations can succeed from the same value.
   */
  readonly cas: "atomic" | "weak" | "none";
  /** Whether nodes can join and leave. Default: false. */
  supportsMembershipChange?(protocol: Config, nodes: number): boolean;
  /** Whether a follower can be promoted. Default: false. */
  supportsPromotion?(protocol: Config): boolean;
  /** The node that all requests of clients go to at first. By default clients use any node. */
  hub?(protocol: Config): NodeName;
  /** Whether clients read from their own node although there is a leader. Default: false. */
  readsAnywhere?(protocol: Config): boolean;
  readonly client?: ClientTraits;
  /** Whether a node answers reads from its own state, without asking others. Default: false. */
  readonly readsLocally?: true;
  /**
   * How many replicas a read and a write wait for, including the node that the client asked. A mode
   * without this method has no fixed quorums.
   */
  quorums?(protocol: Config, nodes: number): Quorums;
}

const QUORUM = text<number | "majority" | "all">();

/** The settings that several modes share. */
export const MODE_OPTIONS = {
  writeQuorum: option("acknowledgements per write", QUORUM, {
    placeholder: "<n>",
    default: "majority",
    group: "The reference store, without --db:",
  }),
  readQuorum: option("replicas per read", QUORUM, {
    placeholder: "<n>",
    default: "majority",
    group: "The reference store, without --db:",
  }),
  readFrom: option("leader, any or quorum", choice(["leader", "any", "quorum"]), {
    placeholder: "<node>",
    default: "leader",
    group: "The reference store, without --db:",
  }),
};

/** The interval of a periodic task. */
export const INTERVAL = orWord("off", duration({ min: 1, max: 600_000 }, "ms"));

type Shared = Pick<LeaderConfig, "replicationDelayMs" | "quorumTimeoutMs">;

export interface ModeInput {
  /** The settings that were given, by their names in camel case. */
  readonly given: Given;
  readonly nodes: number;
  readonly shared: Shared;
  /**
   * The factor by which default timeouts are stretched for configured delays. See `scaleTimeout`.
   */
  readonly timeoutFactor: number;
  readonly problems: string[];
}

/** The longest timeout that can be given as a setting. */
const TIMEOUT_MAX_MS = 600_000;

/** Stretches a default timeout for longer delays. */
export const scaleTimeout = (ms: number, factor: number): number =>
  Math.min(TIMEOUT_MAX_MS, Math.round(ms * factor));

export const readModeSettings = <Shape extends Options>(
  shape: Shape,
  { given, problems }: Pick<ModeInput, "given" | "problems">,
) => readOptions(shape, given, problems, nameSetting);

interface ClientTraits {
  /** A request that is sent again takes effect once. */
  readonly sessions?: true;
  /** A delete leaves a tombstone. In other modes it writes null. */
  readonly tombstones?: true;
  /** A client switches to the next node when its own does not answer. */
  readonly switchesNodes?: true;
}

export interface SettingProblem {
  /** The setting as it is written on the command line. */
  readonly option: string;
  readonly reason: string;
}

interface Quorums {
  readonly readQuorum: number;
  readonly writeQuorum: number;
}

/** Parses `--read-quorum` and `--write-quorum`. Each counts replicas, from 1 to all. */
export const parseReplicaQuorums = (
  { readQuorum = "majority", writeQuorum = "majority" }: Given,
  nodes: number,
  problems: string[],
): Quorums => ({
  readQuorum: parseReplicaQuorum(nameOption("readQuorum"), String(readQuorum), nodes, problems),
  writeQuorum: parseReplicaQuorum(nameOption("writeQuorum"), String(writeQuorum), nodes, problems),
});

/** Parses a quorum that counts replicas, from 1 to all. */
export const parseReplicaQuorum = (
  flag: string,
  text: string,
  nodes: number,
  problems: string[],
): number =>
  parseQuorum(
    flag,
    text,
    { min: 1, all: nodes, majority: majorityOf(nodes), unit: "replicas" },
    problems,
  );

/** Parses a number, "majority" or "all". For invalid text, appends a problem and returns `min`. */
export function parseQuorum(
  flag: string,
  text: string,
  bounds: {
    readonly min: number;
    readonly all: number;
    readonly majority: number;
    readonly unit: string;
  },
  problems: string[],
): number {
  const { min, all, majority, unit } = bounds;
  if (text === "majority") return Math.max(min, majority);
  if (text === "all") return all;

  const value = Number(text);
  if (text.trim() === "" || !Number.isInteger(value) || value < min || value > all) {
    problems.push(invalidValue(flag, text, `expected ${min}..${all} ${unit}, "majority" or "all"`));
    return min;
  }
  return value;
}

/**
 * No node leads, the nodes elect a leader, or always the same node leads (in sequencer mode the
 * sequencer).
 */
export type Leadership = "none" | "elected" | { readonly always: string };
