/**
 * Everything that kvtest knows about a kind of fault. Each kind is one record in `faults/`, listed
 * in `fault.ts`.
 *
 * A statement is a line of a written schedule, such as `at 2s kill n1 for 1s`. A drawn fault is a
 * fault whose targets and severity are chosen from the seed.
 */

import type * as z from "zod";
import type { FaultLimits, FaultSupport } from "./fault-support.js";
import type { Begin, InjectionContext } from "./inject/injection-context.js";
import type { LabelledDraw } from "./schedule/draw.js";
import type { Draws, FaultParams, Param, Values } from "./schedule/fault-params.js";
import type { PartitionPattern } from "./schedule/grudge.js";
import type { InjectionResult, NodeName, NodeSelector, System, Target } from "./system.js";

/**
 * One kind of fault. Its functions have method syntax, so that the record of one kind is assignable
 * to `FaultDefinition`.
 */
export interface FaultDefinition<F extends z.ZodRawShape = z.ZodRawShape> {
  /** The schemas of the fields of the fault besides `f`. */
  readonly fields: F;
  /** Why the system does not support the kind, even with its default options; null if it does. */
  findMissingCapability(system: System): string | null;
  /**
   * Why the system does not support these options. Without this method, the system supports all
   * options.
   */
  findUnsupportedOption?(limits: FaultLimits, fault: Values<F>): string | null;
  /** What the parameters of drawn faults are limited to, because the system supports only this. */
  limitParams?(support: FaultSupport): FaultParams;

  /**
   * Parses what a statement names before its parameters, such as `n1,n2` in
   * `kill n1,n2 signal=term`.
   */
  readonly parseSubject: (subject: string, options: StatementOptions) => object;
  /**
   * Parses the parameters of a statement into fields. `flap=100ms/50ms` calls `flap` with two
   * texts.
   */
  readonly words?: { readonly [word: string]: (...texts: string[]) => object };
  /** Other statements for faults of this kind, by their first word. */
  readonly shorthands?: {
    readonly [verb: string]: (subject: string, options: StatementOptions) => object;
  };
  /** A statement that ends faults of this kind, like `heal`. */
  readonly endVerb?: string;
  /** Faults of this kind are never reverted, so a statement needs no duration. */
  readonly isPermanent?: true;

  /** The settings that `draw` uses. */
  readonly params?: readonly Param[];
  /** Draws whom a fault hits, and how hard. A kind without this method is not drawn. */
  draw?(context: DrawContext): Values<F>;
  /**
   * Draws the fields with which a fault hits this client instead of nodes. Without this method,
   * drawn faults never hit a client.
   */
  aimAtClient?(client: string, nodes: readonly NodeName[], pick: LabelledDraw): Partial<Values<F>>;
  /**
   * How faults of this kind take nodes away, if they do. Nodes that are "restarting" go down and
   * come back while the fault lasts. The begin event names the `nodes`, or has the `grudge` of a cut.
   */
  readonly takesAway?: "down" | "restarting" | "paused" | "cut off";

  inject(context: InjectionContext, fault: Values<F>, begin: Begin): Promise<InjectionResult>;
  /** Describes a fault for people. `whom` names the nodes, or the number of links. */
  describe(fault: Values<F>, whom: string): string;
}

export interface StatementOptions {
  readonly nodes: readonly NodeName[];
  /** The seed for targets that are drawn: a pattern, `one`, `minority` or `majority`. */
  readonly seed: number;
  /** The number of the statement, so that each statement has draws of its own. */
  readonly index: number;
}

/** What is known when a fault is drawn. */
export interface DrawContext extends Draws {
  /** The kind of the fault, or the name of an action. */
  readonly name: string;
  /** The seed of the run. */
  readonly seed: number;
  /** The number of this draw in the run. */
  readonly turn: number;
  /** How long the fault will last. */
  readonly forMs: number;
  readonly nodes: readonly NodeName[];
  /** Whether the system reports its leader, so that a fault can be aimed at it. */
  readonly hasLeader: boolean;
  /** The nodes that another fault takes down meanwhile. */
  readonly stopped: NodeSelector;
  /** Whether a crash hits all nodes at once. Default: it hits at most a minority. */
  readonly stopsAll?: boolean;
  /**
   * The patterns that partitions have in turn. There must be at least one, and enough nodes for
   * each.
   */
  readonly patterns: readonly PartitionPattern[];
  /**
   * The node that all traffic between nodes goes through, such as a fixed leader. Every partition
   * then cuts one of its links.
   */
  readonly hub?: NodeName;
}

/**
 * Creates `findMissingCapability` for a kind that calls methods of nodes. `methods` says what each
 * of them does, as in "no way to kill a node".
 */
export const needNodeMethods =
  (methods: { readonly [method in keyof Target]?: string }): ((system: System) => string | null) =>
  ({ targets }: System): string | null => {
    // The type of `methods` allows no other keys.
    const names = Object.keys(methods) as (keyof Target)[];
    const missing = names.find((name) => targets.some((target) => target[name] === undefined));
    return missing === undefined ? null : `no way to ${methods[missing]} a node`;
  };

/**
 * Explains that `value` is not supported, or returns null if it is. `supported` is undefined if
 * every value is supported. `why` is added to the explanation as its reason.
 */
export function explainUnsupportedValue(
  what: string,
  value: string,
  supported: readonly string[] | undefined,
  why?: string,
): string | null {
  if (supported === undefined || supported.includes(value)) return null;

  const reason = why === undefined ? "" : ` (${why})`;
  return `unsupported ${what}: ${value} (supported: ${supported.join(", ") || "none"})${reason}`;
}

/** Formats a share from 0 to 1, such as 0.125 as `12.5 %`. */
export const formatShare = (share: number): string => `${Number((100 * share).toFixed(1))} %`;
