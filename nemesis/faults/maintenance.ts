/**
 * Runs the system's own maintenance, such as compaction, while clients work. The evidence is what
 * the system reports.
 */

import type { FaultDefinition } from "../fault-definition.js";
import { describeTargets, type InjectionContext } from "../inject/injection-context.js";
import type { Values } from "../schedule/fault-params.js";
import { drawNodes } from "../schedule/draw-targets.js";
import { NODES, parseNodes } from "../schedule/target-fields.js";
import type { InjectionResult, System } from "../system.js";
import { errorMessage, formatCount } from "../../checker/base/text.js";

const fields = { who: NODES };

const findMissingCapability = (system: System): string | null =>
  system.maintain === undefined ? "the system has no maintenance to run" : null;

export const MAINTENANCE: FaultDefinition<typeof fields> = {
  fields,
  findMissingCapability,
  parseSubject: parseNodes,
  draw: (context) => ({ who: drawNodes(context, "minority") }),
  inject: repeatMaintenance,
  describe: (_, nodes) => `maintenance of ${nodes}`,
};

/** Time between the end of one maintenance and the next one. */
const INTERVAL_MS = 100;

/** Maintains one node after the other, as operators do, again and again until the fault ends. */
async function repeatMaintenance(
  context: InjectionContext,
  { who }: Values<typeof fields>,
): Promise<InjectionResult> {
  const { system } = context;
  const selected = await context.selectTargets(who, () => findMissingCapability(system));
  if ("why" in selected) return selected;

  const nodes = selected.targets.map(({ name }) => ({ name, runs: 0, last: "did not finish" }));
  const repeater = context.repeat(
    nodes.map((node) => ({
      afterMs: INTERVAL_MS,
      act: async () => {
        try {
          const report = await context.withTimeout(
            `maintenance of ${node.name}`,
            system.maintain!(node.name),
          );
          if (report !== null) node.runs += 1;
          node.last = report ?? "had nothing to do";
        } catch (error) {
          // A failure is only noted, because another fault may be active and have caused it.
          node.last = errorMessage(error);
        }
      },
    })),
  );

  return {
    kind: "done",
    value: describeTargets(selected),
    undo: () => repeater.stop(),
    evidence: async () => ({
      effective: nodes.every(({ runs }) => runs > 0),
      evidence: nodes
        .map(({ name, runs, last }) => `${name}: ${formatCount(runs, "run")}, last: ${last}`)
        .join("; "),
    }),
  };
}
