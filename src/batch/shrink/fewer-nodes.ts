/**
 * Restricts a test to a subset of its nodes. The remaining nodes are renamed to n1, n2, ... in
 * order, as in any cluster of that size. Faults keep only their effect on the remaining nodes, and
 * quorums are scaled so that a majority stays a majority.
 */

import { restrictFault } from "../../../nemesis/schedule/restrict-fault.js";
import { type PlannedTest, withOptions } from "../../config/loaded-test.js";
import { restoreTest } from "../../config/plan.js";
import { renameIfCalm } from "../../plan/written-plan.js";
import { changeFaults, listRoles } from "../../core/trial.js";

/**
 * Keeps the nodes of the test whose indices are in `kept`. Returns null if the database cannot run
 * with so few nodes.
 */
export function restrictToNodes(planned: PlannedTest, kept: readonly number[]): PlannedTest | null {
  const { test, written, database, loaded } = planned;
  const { nodes } = test;
  const { fixedLeader, hub } = database.support;

  // The node that leads from the start must remain. A database that cannot adapt itself may rely on
  // its first node.
  const required = fixedLeader ?? hub ?? (database.restrict === undefined ? nodes[0] : undefined);
  const remaining = nodes.filter((node, i) => node === required || kept.includes(i));
  if (remaining.length === nodes.length) return planned;
  // A test with data centres keeps its nodes, because renaming would move them to other centres.
  if (remaining.length === 0 || test.datacenters !== undefined) return null;

  const names = new Map(remaining.map((node, i) => [node, `n${i + 1}`]));
  const set = database.restrict === undefined ? {} : database.restrict(remaining);
  if (set === null) return null;
  const roles = new Map(listRoles(remaining.length).map((role) => [role, role]));
  const trials = written?.map((trial) =>
    changeFaults(trial, (timed) => {
      const fault = restrictFault(timed.fault, trial.hasRoles === true ? roles : names);
      return fault && { ...timed, fault };
    }),
  );

  const fewer = restoreTest(withOptions(loaded, { set }), {
    test: { ...test, nodes: [...names.values()] },
    written: trials?.map(renameIfCalm) ?? null,
  });
  return fewer.ok ? fewer.value : null;
}
