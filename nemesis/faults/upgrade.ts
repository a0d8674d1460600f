/**
 * Stops nodes, and starts them with the other of two versions on the same data. That is not reverted.
 * The evidence is the version with which each node runs afterwards.
 */

import { type FaultDefinition, needNodeMethods } from "../fault-definition.js";
import { describeTargets, explainMissing } from "../inject/injection-context.js";
import { drawNodes } from "../schedule/draw-targets.js";
import { oneOf } from "../schedule/fault-params.js";
import { NODES, parseNodes } from "../schedule/target-fields.js";
import { type Target, VERSIONS } from "../system.js";

const fields = { who: NODES, to: oneOf(VERSIONS).exactOptional() };

export const UPGRADE: FaultDefinition<typeof fields> = {
  fields,
  findMissingCapability: needNodeMethods({
    setVersion: "change the version of",
    terminate: "terminate",
    start: "start",
  }),
  findUnsupportedOption: ({ allowsDowngrade }, { to }) =>
    to === "previous" && allowsDowngrade === false
      ? "going back requires previous.allowsDowngrade in the definition"
      : null,
  parseSubject: parseNodes,
  words: { to: (to) => ({ to }) },
  takesAway: "restarting",
  draw: (context) => ({ who: drawNodes(context, "one") }),
  async inject(context, { who, to = "new" }, begin) {
    const explain = (target: Target): string | null =>
      target.startedVersion?.() === to
        ? `${target.name} has the ${to} version already`
        : explainMissing(target, "setVersion", "terminate", "start");

    // A node that another fault keeps down gets the version when that fault ends.
    const selected = await context.selectTargets(who, explain, { mayBeDown: true });
    if ("why" in selected) return selected;

    const { targets } = selected;
    const value = { ...describeTargets(selected), to };
    begin(value);
    for (const target of targets) target.setVersion!(to);

    // All stop before any starts, so that the two versions do not meet among them.
    const states = targets.map((target) => context.nodeFault(target));
    const stopped = await context.apply(states, "terminated");
    // A node that does not start is a finding about the database, and no failure of this fault.
    await stopped.undo().catch(() => undefined);

    return {
      kind: "done",
      value,
      undo: () => Promise.resolve(),
      evidence: async () => ({
        effective: targets.every((target) => target.startedVersion?.() === to),
        evidence: targets
          .map(
            (target) =>
              `${target.name} last started with the ${target.startedVersion?.() ?? "?"} version`,
          )
          .join("; "),
      }),
    };
  },
  describe: ({ to = "new" }, nodes) => `${nodes} restarted with the ${to} version`,
};
