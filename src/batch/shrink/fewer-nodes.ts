/**
 * Restricts a test to a subset of its nodes. The remaining nodes are renamed to n1, n2, ... in order, as in any cluster
 * of that size. Faults keep only their effect on the remaining nodes, and quorums are scaled so that a majority stays a
 * majority.
 */

import type { TimedFault } from "../../../nemesis/index.js";
import { restrictFault } from "../../../nemesis/schedule/restrict-fault.js";
import { type PlannedTest, restoreTest, withOptions } from "../../config/plan.js";
import { keepFaults } from "../../config/trials.js";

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
  const trials = schedule.trials?.map(({ leader = "", ...trial }) =>
    names.has(leader) ? { ...trial, leader: names.get(leader)! } : trial,
  );
  const fewer = restoreTest(withOptions(loaded, { set }), {
    test: { ...test, nodes: [...names.values()] },
    schedule: keepFaults({ ...schedule, ...(trials && { trials }) }, faults),
  });
  return fewer.ok ? fewer.value : null;
}
