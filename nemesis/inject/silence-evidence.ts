/** Says what was measured when nodes vanished, or that they could not. */

import { formatCount } from "../../checker/base/text.js";
import type { FaultEvidence, SilenceCounts, Target } from "../system.js";

/** What a test lacks if its nodes cannot vanish. */
export const NO_SILENCE = {
  what: "nodes that vanish in silence",
  why: "this network closes the connections of a killed node; that needs --network namespaces",
};

/** The counts of each node that has just vanished, by its name. */
export type Silences = ReadonlyMap<string, SilenceCounts>;

export const readSilences = (targets: readonly Target[]): Silences =>
  new Map(
    targets.flatMap((target) => {
      const counts = target.countSilence?.();
      return counts ? [[target.name, counts] as const] : [];
    }),
  );

/** Adds to the evidence of a fault whose nodes were to vanish. */
export function addSilences(ofFault: FaultEvidence, silences: Silences): FaultEvidence {
  const { evidence, untested = [] } = ofFault;
  if (silences.size === 0) return { ...ofFault, untested: [...untested, NO_SILENCE] };

  const sentences = [...silences].map(([name, { withheldCloses, passedPackets }]) =>
    passedPackets === 0
      ? `${name} was silent: ${formatCount(withheldCloses, "close")} withheld, no packet got through`
      : `${name} was not silent: ${formatCount(passedPackets, "packet")} got through`,
  );
  const wasSilent = [...silences.values()].every(({ passedPackets }) => passedPackets === 0);
  return { ...ofFault, evidence: [evidence, ...sentences].join("; "), wasSilent };
}
