/**
 * What the timeline shows besides operations and faults: the trials, and what each node was. Times
 * are in seconds.
 */

import { isObject } from "../../checker/base/json.js";
import type { History } from "../../checker/history/operation.js";
import { listLeaderships } from "../../checker/run/leaders.js";
import { listTrials, readRunRecord } from "../../checker/run/run-record.js";
import { definitionOf, FAULT_KINDS } from "../../nemesis/fault.js";
import { cutLinks, isEffective, listNodes } from "../diagnosis/causes.js";
import { collectFaults, type RecordedFault } from "../diagnosis/spans.js";
import type { NodeState } from "./plot-legend.js";

export interface Lanes {
  /** After `to`, a trial waits for the database to recover and reads back. */
  readonly trials: readonly { readonly name: string; readonly from: number; readonly to: number }[];
  readonly states: readonly NodePeriod[];
}

interface NodePeriod {
  readonly node: string;
  readonly state: NodeState;
  readonly from: number;
  readonly to: number;
  /** How it is known, such as the name of a fault. */
  readonly source: string;
}

/** Lists the trials and the states of the nodes, on a time axis that ends at `end`. */
export function describeLanes(history: History, nodes: readonly string[], end: number): Lanes {
  const toSeconds = (ns = Infinity): number => Math.min(end, ns / 1e9);

  const isReported = history.run?.some(({ f }) => f === "leader") === true;
  const leaders = listLeaderships(history).map(({ node, fromTime, toTime }): NodePeriod => {
    const source = isReported ? "as the database reported it" : "it accepted writes";
    return { node, state: "leader", from: toSeconds(fromTime), to: toSeconds(toTime), source };
  });

  const underFaults = collectFaults(history).flatMap((fault) => {
    const from = toSeconds(fault.begin.time);
    const to = toSeconds(fault.end?.time);
    const source = fault.name;
    return listStates(fault, nodes).map(([node, state]) => ({ node, state, from, to, source }));
  });

  // An exit has no length, because it is not recorded when the node runs again.
  const exits = (readRunRecord(history)?.exits ?? []).map(({ node, time, status }): NodePeriod => {
    const at = toSeconds(time);
    return { node, state: "exited", from: at, to: at, source: status };
  });

  const periods = [...leaders, ...underFaults, ...exits];
  return {
    trials: listTrials(history).flatMap(({ name, fromMs, toMs }) =>
      name === "" ? [] : { name, from: toSeconds(fromMs * 1e6), to: toSeconds(toMs * 1e6) },
    ),
    states: periods.filter(({ node }) => nodes.includes(node)),
  };
}

/**
 * The states into which a fault puts nodes. A node is cut off if it can exchange messages with no
 * majority. Cut links are shown only if no node is cut off.
 */
function listStates(
  fault: RecordedFault,
  nodes: readonly string[],
): readonly (readonly [string, NodeState])[] {
  const links = cutLinks(fault);
  if (links.length > 0) {
    const cut = new Set(links.flatMap(({ from, to }) => [`${from}\n${to}`, `${to}\n${from}`]));
    const countReached = (node: string): number =>
      nodes.filter((other) => !cut.has(`${node}\n${other}`)).length;
    const alone = nodes.filter((node) => 2 * countReached(node) <= nodes.length);
    return alone.length > 0
      ? alone.map((node) => [node, "cut off"])
      : nodes
          .filter((node) => countReached(node) < nodes.length)
          .map((node) => [node, "links cut"]);
  }

  const kind = FAULT_KINDS.find((one) => one === fault.kind);
  let halts: "paused" | "down" | null = null;
  if (kind === "pause") halts = "paused";
  else if (kind !== undefined && definitionOf(kind).stopsNodes === true) halts = "down";

  if (halts === null || !isEffective(fault)) return [];

  // A fault with `downMs` stops and starts its nodes repeatedly, at times that are not recorded.
  const isRepeated = isObject(fault.done) && "downMs" in fault.done;
  return listNodes(fault).map((node) => [node, isRepeated ? "restarting" : halts]);
}
