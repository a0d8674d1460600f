/**
 * Members that leave and rejoin, and new nodes that join for a while. The evidence are the members
 * that the system reports.
 */

import type { FaultDefinition } from "../fault-definition.js";
import { type InjectionContext, nameChange, unsupported } from "../inject/injection-context.js";
import { drawNodes } from "../schedule/draw-targets.js";
import { listOf, NAME, NODES, parseNodes } from "../schedule/target-fields.js";
import type { InjectionResult, NodeName, NodeSelector, System } from "../system.js";

const findMissingCapability = (system: System): string | null =>
  system.remove === undefined || system.add === undefined
    ? "the system cannot change its members"
    : null;

const removeFields = { who: NODES };

export const REMOVE: FaultDefinition<typeof removeFields> = {
  fields: removeFields,
  findMissingCapability,
  parseSubject: parseNodes,
  takesAway: "down",
  draw: (context) => ({ who: drawNodes(context, "one") }),
  inject: (context, { who }) => changeMembers(context, who, "remove"),
  describe: (_, nodes) => `${nodes} removed from the cluster`,
};

const addFields = { who: listOf(NAME) };

/**
 * Adds a node for a while. This fault is never drawn, because the node to add is not one of the
 * nodes of the run.
 */
export const ADD: FaultDefinition<typeof addFields> = {
  fields: addFields,
  findMissingCapability,
  parseSubject: (subject) => ({ who: subject.split(/[\s,]+/) }),
  inject: (context, { who }) => changeMembers(context, who, "add"),
  describe: (_, nodes) => `${nodes} added to the cluster`,
};

/** Removes or adds the nodes, and makes the opposite change when the fault ends. */
async function changeMembers(
  context: InjectionContext,
  who: NodeSelector,
  change: "remove" | "add",
): Promise<InjectionResult> {
  const { system } = context;
  const remove = system.remove?.bind(system);
  const add = system.add?.bind(system);
  if (remove === undefined || add === undefined) {
    return unsupported("the system cannot change its members");
  }

  const resolved = await context.resolveNodes(who);
  if ("why" in resolved) return unsupported(resolved.why);

  const isMember = change === "remove";
  const members = async (): Promise<readonly NodeName[] | null> =>
    (await system.members?.().catch(() => null)) ?? null;
  const before = await members();
  const nodes = resolved.nodes.filter(
    (node) => before === null || before.includes(node) === isMember,
  );
  if (nodes.length === 0) {
    return unsupported(
      `${resolved.nodes.join(", ")}: ${isMember ? "not a member" : "already a member"}`,
    );
  }

  const states = nodes.map((node) =>
    // "remove" and "add" have separate states. Null means "is a member" for "remove" and "is no
    // member" for "add".
    context.sharedFault<true>(nameChange(change, node), (value) =>
      (value === null) === isMember ? add(node) : remove(node),
    ),
  );
  const applied = await context.apply(states, true);
  const during = await members();

  let after: readonly NodeName[] | null = null;
  return {
    kind: "done",
    value: { nodes },
    undo: async () => {
      await applied.undo();
      after = await members();
    },
    evidence: async () => {
      if (during === null) {
        const evidence = "the system does not report its members, so there is no evidence";
        return { effective: false, evidence };
      }
      const afterwards = after === null ? "" : `, then ${after.join(", ")}`;
      return {
        effective: nodes.every((node) => during.includes(node) !== isMember),
        evidence: `members were ${during.join(", ")}${afterwards}`,
      };
    },
  };
}
