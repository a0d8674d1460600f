/** Everything that kvtest knows about a kind of fault. Each kind is one record in `faults/`, listed in `fault.ts`. */

import type * as z from "zod";
import type { Begin, InjectionContext } from "./inject/injection-context.js";
import type { LabelledDraw } from "./schedule/draw.js";
import type { FaultWindow } from "./schedule/fault-windows.js";
import type { Draws, FaultParams, Param, Values } from "./schedule/fault-params.js";
import type { ScheduleOptions } from "./schedule/schedule-options.js";
import type { FaultKind } from "./fault.js";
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

  /** Parses what a statement names before its parameters, such as `n1,n2` in `kill n1,n2 signal=term`. */
  readonly parseSubject: (subject: string, options: StatementOptions) => object;
  /** Parses the parameters of a statement into fields. `flap=100ms/50ms` calls `flap` with two texts. */
  readonly words?: { readonly [word: string]: (...texts: string[]) => object };
  /** Other statements for faults of this kind, by their first word. */
  readonly shorthands?: { readonly [verb: string]: (subject: string, options: StatementOptions) => object };
  /** A statement that ends faults of this kind, like `heal`. */
  readonly endVerb?: string;
  /** Faults of this kind are never reverted, so a statement needs no duration. */
  readonly isPermanent?: true;

  /** The settings that `drawFields` uses. */
  readonly params?: readonly Param[];
  /** Draws the fields that `place` does not. */
  drawFields?(draws: Draws): Partial<Values<F>>;
  /** Draws when the faults happen and whom they hit. Absent: faults of this kind are not drawn. */
  place?(context: PlacementContext): readonly Placement[];
  /** Draws the fields with which a fault hits this client instead of nodes. Absent: drawn faults never do. */
  aimAtClient?(client: string, nodes: readonly NodeName[], pick: LabelledDraw): Placement["fields"];
  /** Why no fault of this kind can be drawn with these options. */
  findPlacementProblems?(options: ScheduleOptions): readonly string[];
  /** What drawn faults do to their nodes. Faults of later kinds avoid these nodes or times. Absent: the nodes work. */
  readonly halts?: Halt;
  /** Whether a fault halts its nodes. Absent: every fault does. */
  isHalting?(fault: Values<F>): boolean;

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

/** Kinds are drawn in this order, those that do not halt nodes last. at-risk: the nodes may stop by themselves. */
export const HALTS = ["down", "paused", "at-risk"] as const;
type Halt = (typeof HALTS)[number];

/** A time during which these nodes do nothing. */
export type HaltedPeriod = FaultWindow & { readonly who: NodeSelector; readonly halt: Halt };

export interface PlacementContext {
  readonly kind: FaultKind;
  readonly options: ScheduleOptions;
  /** By the faults that are drawn already. */
  readonly halted: readonly HaltedPeriod[];
}

export type Placement = FaultWindow & {
  /** For the fields that are drawn by themselves. */
  readonly pick: LabelledDraw;
  /** All others. */
  readonly fields: { readonly [name: string]: unknown };
};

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
