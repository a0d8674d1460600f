/**
 * Faults as plain data, so that a schedule can be printed, saved, replayed and shrunk.
 *
 * A fault may name targets that are known only when it begins ("leader"). `Injector.inject`
 * resolves them and returns what was actually done.
 */

import type { FaultDefinition } from "./fault-definition.js";
import { FAULT_KINDS, type FaultKind } from "./fault-kinds.js";
import { ACTION } from "./faults/action.js";
import { CLOCK } from "./faults/clock.js";
import { DAMAGE, WIPE } from "./faults/damage.js";
import { DISK } from "./faults/disk.js";
import { KILL } from "./faults/kill.js";
import { BANDWIDTH, DELAY, PACKET } from "./faults/links.js";
import { ADD, REMOVE } from "./faults/membership.js";
import { NEW_ADDRESS } from "./faults/new-address.js";
import { PARTITION } from "./faults/partition.js";
import { PAUSE } from "./faults/pause.js";
import { PROMOTE } from "./faults/promote.js";
import { CRASH_LOOP, ROLLING } from "./faults/restarts.js";
import { STARVE } from "./faults/starve.js";
import { UPGRADE } from "./faults/upgrade.js";
import { MILLISECONDS, oneOf, type Param, type Values } from "./schedule/fault-params.js";
import { listCutLinks } from "./schedule/grudge.js";
import { isClient, type LinkName } from "./system.js";

export { BUILT_IN_KINDS, type BuiltInKind, FAULT_KINDS, type FaultKind } from "./fault-kinds.js";

const DEFINITIONS = {
  partition: PARTITION,
  kill: KILL,
  pause: PAUSE,
  delay: DELAY,
  bandwidth: BANDWIDTH,
  packet: PACKET,
  "crash-loop": CRASH_LOOP,
  rolling: ROLLING,
  starve: STARVE,
  clock: CLOCK,
  disk: DISK,
  damage: DAMAGE,
  wipe: WIPE,
  remove: REMOVE,
  add: ADD,
  promote: PROMOTE,
  upgrade: UPGRADE,
  "new-address": NEW_ADDRESS,
  action: ACTION,
} satisfies { readonly [kind in FaultKind]: object };

export const definitionOf = (kind: FaultKind): FaultDefinition => DEFINITIONS[kind];

/** The parameters of faults for `--set`, and the kinds that have them. */
export const FAULT_PARAMS: ReadonlyMap<string, Param & { readonly kinds: readonly FaultKind[] }> =
  new Map(
    FAULT_KINDS.flatMap((kind) => definitionOf(kind).params ?? []).map((param) => [
      param.name,
      { ...param, kinds: FAULT_KINDS.filter((kind) => definitionOf(kind).params?.includes(param)) },
    ]),
  );

type Fields = { readonly [kind in FaultKind]: (typeof DEFINITIONS)[kind]["fields"] };

/** A fault as plain data: `f` is its kind, which determines the other fields. */
export type Fault = { [kind in FaultKind]: { readonly f: kind } & Values<Fields[kind]> }[FaultKind];

/** The kind of a fault, or its name if it is an action. */
export const nameFault = (fault: Fault): string => ("name" in fault ? fault.name : fault.f);

/** The single clients that a fault hits. */
export function listClients(fault: Fault): readonly string[] {
  if ("who" in fault) return fault.who === "leader" ? [] : fault.who.filter(isClient);
  let links: readonly LinkName[];
  if ("links" in fault) links = fault.links;
  else if (fault.grudge === "isolate-leader") links = [];
  else links = listCutLinks(fault.grudge);

  return [...new Set(links.flatMap(({ from, to }) => [from, to]).filter(isClient))];
}

/**
 * Events that a fault can wait for: a change of leader, the acknowledgement of a write, or a catch-up
 * that a delay holds.
 */
export const TRIGGERS = ["election", "write", "catch-up"] as const;

export const timingFields = {
  /** Milliseconds after the first operation. */
  atMs: MILLISECONDS,
  forMs: MILLISECONDS,
  /**
   * The fault waits from `atMs` on until the leader has changed, a write has been acknowledged, or a
   * catch-up is held; `forMs` counts from then.
   */
  after: oneOf(TRIGGERS).exactOptional(),
  /**
   * The fault begins after this wait even without the event. The wait then counts as part of
   * `forMs`, so the fault ends on time.
   */
  withinMs: MILLISECONDS.exactOptional(),
};

/** A fault in a schedule. */
export interface TimedFault extends Values<typeof timingFields> {
  /** f1, f2, ... in order of `atMs`. */
  readonly id: string;
  readonly fault: Fault;
}
