/** Turns the interval of Maelstrom's nemesis into a written schedule. Pure. */

import type { TimedFault } from "../../../nemesis/fault.js";
import { createDraw, interpolate } from "../../../nemesis/schedule/draw.js";
import { drawFaults, stopsNodes } from "../../../nemesis/schedule/draw-faults.js";
import { awaitWrites, type PlanInput } from "../../core/plan/cast.js";
import { describeDraws, followsWrite } from "../../core/plan/drawn-faults.js";
import { createNumbering, limitWriteWait, toInstructions } from "../../core/plan/written-plan.js";
import type { Trial } from "../../core/trial.js";

/** At most this many kinds of faults overlap, because with more no operation would succeed. */
const OVERLAPPING_MAX = 3;

/** The share of its step that a fault lasts. It may begin halfway, and must end within the step. */
const FAULT_SHARE = 0.45;

/**
 * The one trial of `kvtest maelstrom`, which does as Maelstrom does: in each interval, one fault
 * of each kind lasts for about half of the time. Up to `OVERLAPPING_MAX` kinds overlap. The kinds
 * take turns instead if there are more, or if several of them stop nodes.
 */
export function drawIntervals(input: PlanInput, intervalMs: number): Trial {
  const { nemesis, seed, timeLimitMs } = input.test;
  const { faults: kinds } = nemesis;
  const overlap = kinds.length <= OVERLAPPING_MAX && kinds.filter(stopsNodes).length <= 1;
  const groups = overlap ? [kinds] : kinds.map((kind) => [kind]);

  const turns = Math.max(1, Math.round(timeLimitMs / intervalMs));
  const stepMs = Math.floor(timeLimitMs / turns / groups.length);
  const forMs = Math.ceil(FAULT_SHARE * stepMs);

  const drawStep = (group: readonly string[], turn: number, step: number): readonly TimedFault[] =>
    drawFaults(group, { ...describeDraws(input), forMs, turn }).map((fault, i) => {
      const kind = group[i]!;

      // Nodes are stopped last, so that the other faults have had an effect by then.
      const [earliest, latest] = stopsNodes(kind) ? [0.35, 0.5] : [0.05, 0.3];
      const share = interpolate(earliest, latest, createDraw(seed, turn, kind)("begin"));
      return limitWriteWait({
        id: "",
        atMs: Math.floor(stepMs * (step + share)),
        forMs,
        fault,
        ...(followsWrite(seed, turn, kind) && { after: "write" }),
      });
    });
  const faults = Array.from({ length: turns }, (_, turn) =>
    groups.flatMap((group, i) => drawStep(group, turn, turn * groups.length + i)),
  ).flat();

  const actions = [awaitWrites(1), ...toInstructions(faults, timeLimitMs)];
  return createNumbering()({ name: "faults at intervals", purpose: "named", actions });
}
