/**
 * Everything that kvtest knows about a kind of fault. Each kind is one record in `faults/`, listed
 * in `fault.ts`.
 */

import type * as z from "zod";
import type { Begin, InjectionContext } from "./inject/injection-context.js";
import type { LabelledDraw } from "./schedule/draw.js";
import type { Draws, FaultParams, Param, Values } from "./schedule/fault-params.js";
import type { PartitionShape } from "./schedule/grudge.js";
import type { FaultLimits, FaultSupport } from "./fault-support.js";
import type { InjectionResult, NodeName, NodeSelector, System, Target } from "./system.js";

/** Method syntax, so that the record of one kind is assignable to `FaultDefinition`. */
export interface FaultDefinition<F extends z.ZodRawShape = z.ZodRawShape> {
  /** The schemas of the fields of the fault besides `f`. */
  readonly fields: F;
  /** Why the system does not support the kind, even with its default options; null if it does. */
  findMissingCapability(system: System): string | null;
  /** Why the system does not support these options. Absent: it supports all. */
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
  /** Draws whom a fault hits, and how hard. Absent: faults of this kind are not drawn. */
  draw?(context: DrawContext): Values<F>;
  /**
   * Draws the fields with which a fault hits this client instead of nodes. Absent: drawn faults
   * never do.
   */
  aimAtClient?(client: string, nodes: readonly NodeName[], pick: LabelledDraw): Partial<Values<F>>;
  /** Faults of this kind take their nodes down. */
  readonly stopsNodes?: true;

  inject(context: InjectionContext, fault: Values<F>, begin: Begin): Promise<InjectionResult>;
  /** `whom`: the nodes or the number of links. */
  describe(fault: Values<F>, whom: string): string;
}

export interface StatementOptions {
  readonly nodes: readonly NodeName[];
  /** For targets that are drawn: a shape, `one`, `minority`, `majority`. */
  readonly seed: number;
  readonly index: number;
}

/** What is known when a fault is drawn. */
export interface DrawContext extends Draws {
  /** The kind of the fault, or the name of a user's fault. */
  readonly name: string;
  /** The seed of the run, and the number of this draw in it. */
  readonly seed: number;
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
   * The shapes that partitions have in turn. There must be at least one, and enough nodes for each.
   */
  readonly shapes: readonly PartitionShape[];
  /** The nodes of each data centre, for the shape `datacenter`. */
  readonly datacenters?: readonly (readonly NodeName[])[];
  /**
   * The node that all traffic between nodes goes through, such as a fixed leader. Every partition
   * then cuts one of its links.
   */
  readonly hub?: NodeName;
}

/** For kinds that call methods of nodes: method -> what it does, as in "no way to kill a node". */
export const needNodeMethods =
  (methods: { readonly [method in keyof Target]?: string }) =>
  ({ targets }: System): string | null => {
    const names = Object.keys(methods) as (keyof Target)[]; // see its type
    const missing = names.find((name) => targets.some((target) => target[name] === undefined));
    return missing === undefined ? null : `no way to ${methods[missing]} a node`;
  };

/** `supported`: undefined if all values are. `why`: the reason why this one is not. */
export const explainUnsupportedValue = (
  what: string,
  value: string,
  supported: readonly string[] | undefined,
  why?: string,
): string | null =>
  supported === undefined || supported.includes(value)
    ? null
    : `unsupported ${what}: ${value} (supported: ${supported.join(", ") || "none"})${why === undefined ? "" : ` (${why})`}`;

/** 0..1 -> `12.5 %`. */
export const formatShare = (share: number): string => `${Number((100 * share).toFixed(1))} %`;
