/** Lists the steps that explain a counterexample in more detail than its sentence. */

import type { Counterexample } from "../linearizability/details.js";

export interface StepList {
  readonly title: string;
  readonly steps: readonly string[];
}

/** Empty if the sentence already says everything. `#12` refers to the event with index 12. */
export function listSteps(example: Pick<Counterexample, "deadEnds" | "deadEndCount">): readonly StepList[] {
  const { deadEnds = [], deadEndCount = 0 } = example;
  const steps = deadEnds.reduce((sum, end) => sum + end.steps.length, 0);
  if (steps <= 1) return [];
  const lists = deadEnds.map(({ order, holds, steps: left }): StepList => {
    const state = `${holds}, and nothing can come next:`;
    const after = order.length === 0 ? "" : `After ${order.map((index) => `#${index}`).join(", ")} `;
    return { title: after === "" ? capital(state) : after + state, steps: left.map(({ because }) => because) };
  });
  const more = deadEndCount - deadEnds.length;
  return more <= 0
    ? lists
    : [...lists, { title: `${more} more ${more === 1 ? "order ends" : "orders end"} there or earlier.`, steps: [] }];
}

const capital = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1);
