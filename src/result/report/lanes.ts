/**
 * The data for two lanes (horizontal bands) of the timeline: the trials, and the states of each
 * node, such as leader, paused or cut off. Times are in seconds.
 */

import type { History } from "../../../checker/history/operation.js";
import { listLeaderships } from "../../../checker/run/leaders.js";
import { describeKeys } from "../../../checker/run/outages.js";
import { listTrials, readRunRecord } from "../../../checker/run/run-record.js";
import { readCutLinks } from "../../../nemesis/absent-nodes.js";
import { areClients } from "../../../nemesis/schedule/target-fields.js";
import { collectFaults, type RecordedFault } from "../diagnosis/spans.js";
import type { NodeState } from "./plot-legend.js";

export interface Lanes {
  /**
   * The trials. Between one trial's `to` and the next, kvtest waits for recovery and reads back.
   */
  readonly trials: readonly { readonly name: string; readonly from: number; readonly to: number }[];
  readonly states: readonly NodePeriod[];
}

interface NodePeriod {
  readonly node: string;
  readonly state: NodeState;
  readonly from: number;
  readonly to: number;
  /** How the state is known, such as the name of the fault that caused it. */
  readonly source: string;
}

/** Lists the trials and the states of the nodes, on a time axis that ends at `end`. */
export function describeLanes(history: History, nodes: readonly string[], end: number): Lanes {
  const toSeconds = (ns = Infinity): number => Math.min(end, ns / 1e9);

  const leaders = listLeaderships(history).map(({ node, fromTime, toTime }): NodePeriod => {
    const source = "as the database reported it";
    return { node, state: "leader", from: toSeconds(fromTime), to: toSeconds(toTime), source };
  });

  const underFaults = collectFaults(history).flatMap((fault) => {
    const from = toSeconds(fault.begin.time);
    const to = toSeconds(fault.end?.time);
    const keys = fault.outage && describeKeys(fault.outage.keys);
    const source = keys ? `${fault.name}: ${keys}` : fault.name;
    return listStates(fault).map(([node, state]) => ({ node, state, from, to, source }));
  });

  // An exit is a single point in time, because the history does not record when the node runs
  // again.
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

/** The states into which a fault puts nodes. Cut links are shown only if no node is cut off. */
function listStates(fault: RecordedFault): readonly (readonly [string, NodeState])[] {
  const { away, done } = fault;
  if (away !== null) {
    return fault.isEffective === false ? [] : away.nodes.map((node) => [node, away.how]);
  }

  const ends = readCutLinks(done).map(({ from, to }) => [from, to]);
  const betweenNodes = ends.filter((names) => !names.some((name) => areClients(name)));
  return [...new Set(betweenNodes.flat())].sort().map((node) => [node, "links cut"]);
}
