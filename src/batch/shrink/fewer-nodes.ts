/**
 * Restricts a test to a subset of its nodes. The remaining nodes are renamed to n1, n2, ... in order, as in any cluster
 * of that size. Faults keep only their effect on the remaining nodes, and quorums are scaled so that a majority stays a
 * majority.
 */

import { CLIENTS, type Fault, type Grudge, type NodeName, type TimedFault } from "../../../nemesis/index.js";
import { type PlannedTest, restoreTest, withOptions } from "../../config/plan.js";

/** `kept`: indices into the nodes of the test. Returns null if the database cannot run with so few nodes. */
export function restrictToNodes(planned: PlannedTest, kept: readonly number[]): PlannedTest | null {
  const { test, schedule, database, loaded } = planned;
  const { nodes } = test;
  const { fixedLeader, hub } = database.support;
  // The node that leads from the start must remain. A database that cannot adapt itself may rely on its first one.
  const required = fixedLeader ?? hub ?? (database.restrict === undefined ? nodes[0] : undefined);
  const remaining = nodes.filter((node, i) => node === required || kept.includes(i));
  if (remaining.length === nodes.length) return planned;
  // Renamed nodes would be in other data centres.
  if (remaining.length === 0 || test.datacenters !== undefined) return null;
  const names = new Map(remaining.map((node, i) => [node, `n${i + 1}`]));
  const set = database.restrict === undefined ? {} : database.restrict(remaining);
  if (set === null) return null;
  const faults = schedule.faults.flatMap((timed): readonly TimedFault[] => {
    const fault = restrictFault(timed.fault, names);
    return fault === null ? [] : [{ ...timed, fault }];
  });
  const fewer = restoreTest(withOptions(loaded, { set }), {
    test: { ...test, nodes: [...names.values()] },
    schedule: { format: 1, faults },
  });
  return fewer.ok ? fewer.value : null;
}

/** Old name -> new name, of the remaining nodes. */
type Names = ReadonlyMap<NodeName, NodeName>;

const rename = (nodes: readonly NodeName[], names: Names): readonly NodeName[] =>
  nodes.flatMap((node) => (node === CLIENTS ? [node] : (names.get(node) ?? [])));

/** Returns null if the fault has no effect on the remaining nodes. */
export function restrictFault(fault: Fault, names: Names): Fault | null {
  if (fault.f === "partition") {
    const { grudge } = fault;
    if (grudge === "isolate-leader") return names.size < 2 ? null : fault;
    const left = restrictGrudge(grudge, names);
    return Object.keys(left).length === 0 ? null : { ...fault, grudge: left };
  }
  if ("links" in fault) {
    const links = fault.links.flatMap(({ from, to }) => {
      const [a, b] = [rename([from], names)[0], rename([to], names)[0]];
      return a === undefined || b === undefined ? [] : [{ from: a, to: b }];
    });
    return links.length === 0 ? null : { ...fault, links };
  }
  if (fault.who === "leader") return fault;
  const who = rename(fault.who, names);
  return who.length === 0 ? null : { ...fault, who };
}

function restrictGrudge(grudge: Grudge, names: Names): Grudge {
  const entries = Object.entries(grudge).flatMap(([receiver, senders]) => {
    const [hears] = rename([receiver], names);
    const heard = rename(senders, names);
    return hears === undefined || heard.length === 0 ? [] : [[hears, heard] as const];
  });
  return Object.fromEntries(entries);
}
