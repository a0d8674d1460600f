/**
 * Draws faults that are to be active at the same time. Pure: the same options give the same faults.
 *
 * The record of each kind chooses its nodes and its severity. When the faults begin and end is up
 * to the caller.
 */

import { BUILT_IN_KINDS, type BuiltInKind, definitionOf, type Fault } from "../fault.js";
import type { DrawContext } from "../fault-definition.js";
import type { NodeSelector } from "../system.js";
import { createDraw, pickOne } from "./draw.js";

/** One of `DRAWN_KINDS`. */
export type DrawnKind = Exclude<BuiltInKind, "add">;

/** The built-in kinds that `drawFaults` supports. */
export const DRAWN_KINDS: readonly DrawnKind[] = BUILT_IN_KINDS.filter(
  (kind): kind is DrawnKind => definitionOf(kind).draw !== undefined,
);

/** The cluster that faults are drawn for, what they are drawn from, and the seed. */
export interface DrawOptions extends Omit<DrawContext, "pick" | "name" | "stopped"> {
  /**
   * Single clients, the kinds of faults that can hit one, and the share of those faults that does.
   * Default: none.
   */
  readonly clients?: {
    readonly names: readonly string[];
    readonly kinds: readonly string[];
    readonly share: number;
  };
}

/**
 * The record that draws a fault with this name. Any name that is not a built-in kind is that of
 * an action.
 */
const findKind = (name: string) => DRAWN_KINDS.find((kind) => kind === name) ?? "action";

/** Whether faults with this name take their nodes down. */
export const stopsNodes = (name: string): boolean =>
  ["down", "restarting"].includes(definitionOf(findKind(name)).takesAway ?? "");

/**
 * Draws one fault for each name, in the same order. At most one of them should stop nodes: the
 * others avoid its nodes.
 * @param names built-in kinds, or the names of actions
 * @param options the cluster, the settings, and the seed and number of this draw
 *
 * @example
 * const options = { nodes: ["n1", "n2", "n3"], patterns: ["one"], params: {}, hasLeader: false, forMs: 1000 } as const;
 * const [partition, kill] = drawFaults(["partition", "kill"], { ...options, seed: 1, turn: 0 });
 */
export function drawFaults(names: readonly string[], options: DrawOptions): readonly Fault[] {
  const stopper = names.find(stopsNodes);
  const stopping = stopper === undefined ? null : drawFault(stopper, options, []);
  const stopped = stopping !== null && "who" in stopping ? stopping.who : [];
  return names.map((name) => (name === stopper ? stopping! : drawFault(name, options, stopped)));
}

function drawFault(name: string, options: DrawOptions, stopped: NodeSelector): Fault {
  const { clients, nodes, seed, turn } = options;
  const kind = findKind(name);
  const definition = definitionOf(kind);
  const pick = createDraw(seed, turn, name);
  const fields = definition.draw!({ ...options, pick, name, stopped });

  // A single node has no links to other nodes, so every fault but a pause is aimed at a client.
  const share = nodes.length === 1 && kind !== "pause" ? 1 : (clients?.share ?? 0);
  const hitsClient = clients?.kinds.includes(kind) === true && pick("client") < share;
  const aimed =
    hitsClient && definition.aimAtClient?.(pickOne(clients.names, pick("client/who")), nodes, pick);
  // The fields are those of this kind.
  return { f: kind, ...fields, ...aimed } as Fault;
}
