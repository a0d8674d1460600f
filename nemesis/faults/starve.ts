/** Leaves nodes only a share of a CPU. The evidence is the time for which they could not run. */

import { type FaultDefinition, formatShare, needNodeMethods } from "../fault-definition.js";
import {
  describeTargets,
  explainMissing,
  type InjectionContext,
} from "../inject/injection-context.js";
import { drawNodes } from "../schedule/draw-targets.js";
import { numberParam, type Values } from "../schedule/fault-params.js";
import { parseNumber } from "../schedule/statement-values.js";
import { NODES, parseNodes } from "../schedule/target-fields.js";
import type { InjectionResult } from "../system.js";

const SHARE = numberParam("starve.share", [0.02, 0.3], { min: 0.001, max: 0.999, digits: 3 });

const fields = { who: NODES, cpuShare: SHARE.schema };

export const STARVE: FaultDefinition<typeof fields> = {
  fields,
  findMissingCapability: needNodeMethods({ starve: "limit the CPU time of" }),
  parseSubject: parseNodes,
  words: { share: (text) => ({ cpuShare: parseNumber(text) }) },
  params: [SHARE],
  draw: (context) => ({
    who: drawNodes(context, "minority"),
    cpuShare: SHARE.draw(context, "share"),
  }),
  inject: limitCpu,
  describe: ({ cpuShare }, nodes) => `${nodes} limited to ${formatShare(cpuShare)} of a CPU`,
};

async function limitCpu(
  context: InjectionContext,
  { who, cpuShare }: Values<typeof fields>,
): Promise<InjectionResult> {
  const selected = await context.selectTargets(who, (target) =>
    explainMissing(target, "starve", "starvedMs"),
  );
  if ("why" in selected) return selected;

  const { targets } = selected;
  const limits = targets.map((target) =>
    context.sharedFault<number>(`CPU limit of ${target.name}`, async (value) =>
      target.starve?.(value),
    ),
  );

  const starvedMs = (): Promise<readonly number[]> =>
    Promise.all(targets.map(async (target) => (await target.starvedMs?.().catch(() => 0)) ?? 0));
  const before = await starvedMs();
  const startMs = performance.now();
  const applied = await context.apply(limits, cpuShare);

  let last: readonly number[] | null = null;
  let tookMs = 0;
  return {
    kind: "done",
    value: { ...describeTargets(selected), cpuShare },
    undo: async () => {
      last ??= await starvedMs();
      tookMs ||= performance.now() - startMs;
      await applied.undo();
    },
    evidence: async () => {
      const after = last ?? (await starvedMs());
      const gained = targets.map((_, i) => (after[i] ?? 0) - (before[i] ?? 0));
      const durationMs = Math.round(tookMs || performance.now() - startMs);
      return {
        effective: gained.every((ms) => ms > 0),
        evidence: targets
          .map(
            ({ name }, i) =>
              `${name} was kept from running for ${Math.round(gained[i] ?? 0)} of ${durationMs} ms`,
          )
          .join("; "),
      };
    },
  };
}
