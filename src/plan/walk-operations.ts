/** Adds to the steps of a drawn walk what only some definitions offer. Pure. */

import { createDraw, type LabelledDraw, pickOne } from "../../nemesis/schedule/draw.js";
import { hasPowerFailures, type PlanInput } from "./cast.js";
import { MOMENTS, type Step } from "./walk-text.js";

/** `number` is that of the walk. These draws are apart from those of its outages, which stay the same. */
export function addOperations(
  steps: readonly Step[],
  input: PlanInput,
  number: number,
): readonly Step[] {
  const pick = createDraw(input.test.seed, number, "operations");

  // A power failure is a kill that also loses data, so it finds all that a kill does.
  const restartAs = hasPowerFailures(input) ? "power failure" : undefined;
  return addActions(
    steps.map((step) => ({ ...step, restartAs })),
    input,
    pick,
  );
}

/** Each walk draws one of these, as the share of its steps that have an action. */
const ACTION_SHARES = [0, 0.2, 0.5];

function addActions(
  steps: readonly Step[],
  { test, database }: PlanInput,
  pick: LabelledDraw,
): readonly Step[] {
  const { actions = [], undoable = [] } = database.support.faults;
  const names = actions.filter((name) => test.nemesis.faults.includes(name));
  const share = names.length === 0 ? 0 : pickOne(ACTION_SHARES, pick("share"));

  return steps.map((step, i) => {
    if (pick(`${i}/action`) >= share) return step;

    // An action with an undo may cost its node, so it goes to one that is away anyway.
    const name = pickOne(names, pick(`${i}/name`));
    const node = pickOne(undoable.includes(name) ? step.away : test.nodes, pick(`${i}/node`));
    return { ...step, action: { name, node, when: pickOne(MOMENTS, pick(`${i}/when`)) } };
  });
}
