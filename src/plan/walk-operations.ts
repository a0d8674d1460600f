/** Adds to the steps of a drawn walk what only some definitions offer. Pure. */

import { createDraw, type LabelledDraw, pickOne, shuffle } from "../../nemesis/schedule/draw.js";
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
  const restarted = steps.map((step): Step => ({ ...step, restartAs }));
  return addActions(addUpgrades(restarted, input, pick), input, pick);
}

export const changesVersion = ({ restartAs, restarts }: Step): boolean =>
  restarts.length > 0 && (restartAs === "upgrade" || restartAs === "downgrade");

/** Upgrades each node in a step of its own. The first one may go back before the others follow. */
function addUpgrades(
  steps: readonly Step[],
  { test, database }: PlanInput,
  pick: LabelledDraw,
): readonly Step[] {
  // Like any restart, an upgrade during an outage would cost a store in memory too many copies.
  const mayRestart = !database.tolerance.withoutFaults?.includes("kill-all");
  if (!test.nemesis.faults.includes("upgrade") || !mayRestart) return steps;

  const upgrades = shuffle(test.nodes, pick, "order").map(
    (node) => ({ restartAs: "upgrade", restarts: [node] }) as const,
  );
  const goesBack = database.support.faults.allowsDowngrade === true && pick("back") < 0.5;
  const first = upgrades[0]!;
  const changes = goesBack
    ? [first, { ...first, restartAs: "downgrade" } as const, ...upgrades]
    : upgrades;

  const places = shuffle([...steps.keys()], pick, "places")
    .slice(0, changes.length)
    .toSorted((a, b) => a - b);
  return steps.map((step, i) => ({ ...step, ...changes[places.indexOf(i)] }));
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
