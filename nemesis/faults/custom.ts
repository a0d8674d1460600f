/** Faults that users write. The schedule has only their names, and the system has their code. */

import type { FaultDefinition } from "../fault-definition.js";
import { describeTargets, unsupported } from "../inject/injection-context.js";
import { drawNodes } from "../schedule/draw-targets.js";
import { NAME, NODES, parseNodes } from "../schedule/target-fields.js";

const fields = { name: NAME, who: NODES };

export const CUSTOM: FaultDefinition<typeof fields> = {
  fields,
  findMissingCapability: ({ custom }) =>
    custom === undefined ? "the test defines no fault of its own" : null,
  findUnsupportedOption: ({ own = [] }, { name }) => {
    if (own.length === 0) return "the test defines no fault of its own";
    return own.includes(name)
      ? null
      : `the test defines no fault ${name} (it has ${own.join(", ")})`;
  },
  // Such as `custom expire-sessions n1`.
  parseSubject: (subject, options) => {
    const [name, ...nodes] = subject.trim().split(/\s+/);
    return { name, ...parseNodes(nodes.join(" ") || "one", options) };
  },
  draw: (context) => ({ name: context.name, who: drawNodes(context, "one") }),
  async inject(context, { name, who }, begin) {
    const inject = context.system.custom?.[name];
    if (inject === undefined) return unsupported(`the test defines no fault ${name}`);
    const selected = await context.selectTargets(who, () => null);
    if ("why" in selected) return selected;

    begin(describeTargets(selected));
    const injected = await context.withTimeout(
      name,
      inject(selected.targets.map((target) => target.name)),
    );

    let undone: Promise<void> | null = null;
    return {
      kind: "done",
      value: describeTargets(selected),
      undo: () => (undone ??= context.withTimeout(`the end of ${name}`, injected.undo())),
      evidence: injected.evidence,
    };
  },
  describe: ({ name }, nodes) => `${name} on ${nodes}`,
};
