/**
 * Draws trials one after the other, for `--random` and campaigns. Half of the time is churn. The
 * rest has the faults of every kind in their whole range, alone and in pairs. The same seed and
 * results give the same trials.
 *
 * Nothing here knows a database or a bug. The faults come from their own records, so a new kind is
 * drawn without a change here.
 */

import { FAULT_PARAMS } from "../../nemesis/fault.js";
import {
  createDraw,
  interpolate,
  type LabelledDraw,
  pickOne,
  shuffle,
} from "../../nemesis/schedule/draw.js";
import { drawFaults, stopsNodes } from "../../nemesis/schedule/draw-faults.js";
import type { TestSpec } from "../core/test-spec.js";
import { NO_FAULT, type Plan, type Trial } from "../core/trial.js";
import {
  assumeLeader,
  type Cast,
  createCast,
  type Hold,
  type Script,
  toSteps,
  type PlanInput,
} from "./cast.js";
import { drawChurn } from "./churn.js";
import { describeDraws, findDrawnNeeds, followsWrite } from "./drawn-faults.js";
import { measureFailover } from "./scripts.js";
import { createNumbering } from "./written-plan.js";

export interface RandomInput extends PlanInput {
  readonly test: TestSpec;
}

/**
 * The number of episodes in a trial of churn. It is small, so that a run ends soon after its time
 * limit.
 */
const EPISODES = 2;
/** How often a kind is tried before it counts as without effect. */
const TURNS_MAX = 2;
/**
 * The share of the trials besides churn that have no fault, since races between clients need no
 * fault.
 */
const CALM_SHARE = 0.15;

/** The share of the trials of churn in which a node misses many writes. */
const FAR_BEHIND_SHARE = 0.15;
/** Some databases keep fewer entries than this in their logs for a node that is behind. */
const LOG_LENGTH = 300;
/** The share of the kills that hit all nodes. */
const STOP_ALL_SHARE = 0.4;
/** The share of the trials with faults whose clients do not wait between operations. */
const FULL_SPEED_SHARE = 0.25;

export const createRandomPlan = (input: RandomInput): Plan => ({
  known: [],
  needs: findDrawnNeeds(input, input.test.nemesis.faults),
  *trials(baseline) {
    const { nemesis, seed, timeLimitMs, simulated, recoveryTimeoutMs } = input.test;
    const number = createNumbering();
    const toTrial = ({ steps, ...script }: Script): Trial =>
      number({
        ...script,
        steps: steps.length === 0 ? [{ faults: [], forMs: cast.holdMs }] : toSteps(steps, 0),
      });

    const measured = assumeLeader(input, baseline);
    let cast = createCast(input, measured);
    let elapsedMs = 0;
    const measurement = measureFailover(cast, nemesis.faults, recoveryTimeoutMs);
    if (cast.failover === undefined && measurement !== null) {
      const result = yield toTrial(measurement);
      cast = createCast(input, { ...measured, failover: result.failover });
      elapsedMs = result.elapsedMs;
    }

    // A simulation is short, and its timeouts are known.
    if (simulated === true) {
      cast = {
        ...cast,
        holdMs: input.database.campaign.failoverMs ?? cast.holdMs,
        limitMs: cast.holdMs,
      };
    }

    // `turns` lists a kind once for each trial that had it. `effective` has the kinds that have
    // taken effect.
    const effective = new Set<string>();
    const turns: string[] = [];
    const countTurns = (kind: string): number => turns.filter((tried) => tried === kind).length;
    let churnMs = 0;
    let episodes = 0;

    for (let turn = 0; ; turn++) {
      const pick = createDraw(seed, turn, "random trial");
      const useful = nemesis.faults.filter(
        (kind) => effective.has(kind) || countTurns(kind) < TURNS_MAX,
      );
      // Each kind that was asked for gets its turn, also after the time limit. The command of a
      // simulation names all its kinds.
      const missing = useful.filter(
        (kind) => !effective.has(kind) && (simulated === true || !nemesis.optional?.includes(kind)),
      );
      const isOver = elapsedMs >= timeLimitMs;
      if (isOver && missing.length === 0) return [];

      // Churn is due while it has had less than half of the time.
      const isChurnDue = !isOver && 2 * churnMs <= elapsedMs && (turn > 0 || pick("churn") < 0.5);
      const ofUseful = {
        ...input,
        test: { ...input.test, nemesis: { ...nemesis, faults: useful } },
      };
      const writes =
        pick("behind") < FAR_BEHIND_SHARE
          ? pickOne([LOG_LENGTH, cast.writesUntilSnapshot], pick("writes"))
          : undefined;
      const churn = isChurnDue
        ? drawChurn(ofUseful, cast, { first: episodes, count: EPISODES, writes })
        : null;

      // In a trial that is not churn, the kinds that have had the fewest turns come first.
      const byTurns = shuffle(useful, pick, "kinds").toSorted(
        (a, b) => countTurns(a) - countTurns(b),
      );
      const kinds = isOver ? missing.slice(0, 1) : drawKinds(byTurns, pick);
      const isRepeated = kinds.some((kind) => !effective.has(kind) && countTurns(kind) > 0);
      const result = yield toTrial(
        churn ?? drawScript(input, cast, { kinds, turn, isLong: isOver || isRepeated }),
      );

      if (churn === null) {
        turns.push(...kinds);
      } else {
        churnMs += result.elapsedMs - elapsedMs;
        episodes += EPISODES;
      }
      for (const step of result.steps) for (const kind of step.effective) effective.add(kind);
      elapsedMs = result.elapsedMs;
    }
  },
});

/**
 * The kinds of one trial: none, the first kind, or the first together with one that stops no nodes.
 * The second kind then begins earlier, and widens the moment for a crash.
 */
function drawKinds([first, ...others]: readonly string[], pick: LabelledDraw): readonly string[] {
  if (first === undefined || pick("calm") < CALM_SHARE) return [];
  const second = others.find((kind) => !stopsNodes(kind));
  if (second === undefined || pick("pair") < 0.5) return [first];
  return first === "remove" ? [first, second] : [second, first];
}

/**
 * Draws one fault of each kind. Each fault begins while the previous fault lasts. With `isLong`,
 * the faults last long enough to take effect.
 */
function drawScript(
  input: RandomInput,
  cast: Cast,
  { kinds, turn, isLong }: { kinds: readonly string[]; turn: number; isLong: boolean },
): Script {
  const { seed, simulated, concurrency, workload, timeLimitMs } = input.test;
  const pick = createDraw(seed, turn, "random faults");
  const name = kinds.join(" and ") || NO_FAULT;

  // Some faults are to outlast a lease several times. The workload of a user may have leases
  // without saying so, so their length is guessed from the time limit.
  const { lease = workload.isBuiltIn ? null : timeLimitMs / 12 } = workload.options;
  const unitMs = cast.holdMs;
  const shortestMs = isLong || kinds.length !== 1 ? unitMs / 2 : unitMs / 100;
  const fitsLease = typeof lease === "number" && pick("lease") < 0.5;
  // For a fault that is not fitted to a lease, each order of magnitude is equally likely, up to
  // three times the usual length.
  const forMs = Math.ceil(
    fitsLease
      ? lease * interpolate(3, 5, pick("length"))
      : shortestMs * ((3 * unitMs) / shortestMs) ** pick("length"),
  );

  // Delays and downtimes matter in relation to the timeouts of the database. Clocks have their own
  // scale.
  const scaled = [...FAULT_PARAMS].flatMap(([param, spec]) => {
    const isTime =
      spec.among === undefined && spec.limits.unit === "ms" && !spec.kinds.includes("clock");
    return isTime && pick(param) < 0.5
      ? [[param, [Math.ceil(unitMs / 150), Math.ceil(unitMs / 4)]]]
      : [];
  });
  const draws = describeDraws(input, { ...Object.fromEntries(scaled), "flap.rate": [0.2, 0.2] });
  const stopsAll = cast.againstKillingAll === undefined && pick("all") < STOP_ALL_SHARE;

  const clients = Array.from({ length: concurrency }, (_, client) => client);
  const waitingClients = clients.filter(
    (client) => pick(`waiting/${client}`) < pick("waiting") - 0.25,
  );
  const isAfterWrite = (kind: string): boolean =>
    followsWrite(seed, turn, kind) || (stopsAll && stopsNodes(kind));
  const steps = drawFaults(kinds, { ...draws, forMs, turn, stopsAll }).map(
    (fault, i): Hold => ({
      fault,
      forMs,
      waitingClients,
      after: isAfterWrite(kinds[i]!) ? "write" : undefined,
      joinsAfterMs: i === 0 ? undefined : forMs * interpolate(0.1, 0.7, pick("offset")),
    }),
  );

  // A simulation never runs at full speed: its time is virtual, so more operations would only make
  // it take longer.
  const isFullSpeed =
    simulated !== true && (kinds.length === 0 || pick("speed") < FULL_SPEED_SHARE);
  return {
    name,
    family: name,
    steps,
    load: isFullSpeed ? "max" : undefined,
    warmUpWrites: pickOne([1, 10], pick("warm-up")),
  };
}
