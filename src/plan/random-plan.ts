/**
 * Draws trials one after the other, for campaigns. The same seed and results give
 * the same trials.
 *
 * Half of the time goes to churn: episodes in which nodes are taken away as fast as the database
 * recovers (see churn.ts). The other trials have one fault or two, of any kind and with any
 * parameters. The cast (see cast.ts) says which nodes they hit and how long they usually last.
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
import { assumeLeader, type Cast, createCast, type PlanInput, awaitWrites } from "./cast.js";
import { drawChurn } from "./churn.js";
import { describeDraws, findDrawnNeeds, followsWrite } from "./drawn-faults.js";
import { measureFailover } from "./scripts.js";
import { createNumbering, limitWriteWait, listScheduleActions } from "./written-plan.js";

/** The value of `--trials` that selects this plan, so that a run of a campaign can be repeated. */
export const RANDOM_TRIALS = "random";

export interface RandomInput extends PlanInput {
  readonly test: TestSpec;
}

/**
 * The number of episodes in a trial of churn. It is small, so that a run ends soon after its time
 * limit.
 */
const EPISODES = 2;
/** How often a kind is tried before it counts as without effect. */
const TRIES_MAX = 2;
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
/** The share of the faults that come and go while they last. */
const FLAP_SHARE = 0.2;
/** The share of the trials in which no client waits for its replies until the fault is over. */
const NO_WAITING_SHARE = 0.25;
/**
 * The workload of a user may have leases without saying so. They are taken to be this share of the
 * time limit, so that a fault of several leases fits into the run.
 */
const GUESSED_LEASE_SHARE = 1 / 12;

export const createRandomPlan = (input: RandomInput): Plan => ({
  known: [],
  needs: findDrawnNeeds(input, input.test.nemesis.faults),
  async *trials(baseline) {
    const { nemesis, seed, timeLimitMs, simulated, recoveryTimeoutMs } = input.test;
    const number = createNumbering();

    // The length of the faults depends on the time of a failover. If that is not known, the first
    // trial measures it.
    const measured = assumeLeader(input, baseline);
    let cast = createCast(input, measured);
    let elapsedMs = 0;
    const measurement = measureFailover(cast, nemesis.faults, recoveryTimeoutMs);
    if (cast.failover === undefined && measurement !== null) {
      const result = yield number(measurement);
      cast = createCast(input, { ...measured, failover: result.failover });
      elapsedMs = result.elapsedMs;
    }
    if (simulated === true) cast = shortenForSimulation(cast, input);

    /** The kinds of fault that have taken effect. */
    const effective = new Set<string>();
    /** Lists a kind once for each trial that had it, apart from churn. */
    const tries: string[] = [];
    const countTries = (kind: string): number => tries.filter((tried) => tried === kind).length;
    // In a real run, the kinds that kvtest chose by itself may be left out. The command that repeats
    // a simulation names all its kinds, so there they all count as asked for.
    const isAskedFor = (kind: string): boolean =>
      simulated === true || !nemesis.optional?.includes(kind);
    let churnMs = 0;
    let episodes = 0;

    for (let turn = 0; ; turn++) {
      const pick = createDraw(seed, turn, "random trial");

      // A kind that keeps having no effect is given up. The run goes on after its time limit while
      // a kind that was asked for has neither taken effect nor been given up.
      const usable = nemesis.faults.filter(
        (kind) => effective.has(kind) || countTries(kind) < TRIES_MAX,
      );
      const owed = usable.filter((kind) => !effective.has(kind) && isAskedFor(kind));
      const isOver = elapsedMs >= timeLimitMs;
      if (isOver && owed.length === 0) return [];

      // Churn is due while it has had less than half of the time.
      const isChurnDue = !isOver && 2 * churnMs <= elapsedMs && (turn > 0 || pick("churn") < 0.5);
      const missedWrites =
        pick("behind") < FAR_BEHIND_SHARE
          ? pickOne([LOG_LENGTH, cast.writesUntilSnapshot], pick("writes"))
          : undefined;
      const nextEpisodes = { first: episodes, count: EPISODES, writes: missedWrites };
      const churn = isChurnDue ? drawChurn(withKinds(input, usable), cast, nextEpisodes) : null;

      // In a trial that is not churn, the kinds that have been tried least often come first.
      const leastTriedFirst = shuffle(usable, pick, "kinds").toSorted(
        (a, b) => countTries(a) - countTries(b),
      );
      const kinds = isOver ? owed.slice(0, 1) : drawKinds(leastTriedFirst, pick);
      const isSecondTry = kinds.some((kind) => !effective.has(kind) && countTries(kind) > 0);
      const result = yield number(
        churn ?? drawTrial(input, cast, { kinds, turn, isLong: isOver || isSecondTry }),
      );

      if (churn === null) {
        tries.push(...kinds);
      } else {
        churnMs += result.elapsedMs - elapsedMs;
        episodes += EPISODES;
      }
      for (const kind of result.effective) effective.add(kind);
      elapsedMs = result.elapsedMs;
    }
  },
});

/**
 * The times of a real cluster have margins for timeouts that kvtest does not know. A simulation has
 * none of those, so its faults last for one failover, and a trial waits only as long as a real fault
 * would last.
 */
const shortenForSimulation = (cast: Cast, { database }: PlanInput): Cast => ({
  ...cast,
  holdMs: database.tolerance.failoverMs ?? cast.holdMs,
  limitMs: cast.holdMs,
});

/** The same input with only these kinds of fault. */
const withKinds = (input: RandomInput, faults: readonly string[]): RandomInput => ({
  ...input,
  test: { ...input.test, nemesis: { ...input.test.nemesis, faults } },
});

/**
 * Draws the kinds of one trial, in the order in which they begin: none, the first of the given
 * kinds, or that one together with a second kind that stops no nodes.
 */
function drawKinds([first, ...others]: readonly string[], pick: LabelledDraw): readonly string[] {
  if (first === undefined || pick("calm") < CALM_SHARE) return [];
  const second = others.find((kind) => !stopsNodes(kind));
  if (second === undefined || pick("pair") < 0.5) return [first];

  // The second kind begins earlier: a crash is likelier to hit a write that a delay holds up. Only
  // the removal of a member comes first, because a disturbed cluster may not accept it.
  return first === "remove" ? [first, second] : [second, first];
}

/** What `drawTrial` draws a trial for. */
interface Wanted {
  readonly kinds: readonly string[];
  /** The number of the trial in the run, which decides its random choices. */
  readonly turn: number;
  /** Whether the faults must last long enough to take effect. */
  readonly isLong: boolean;
}

/** Draws one fault of each kind. Each fault begins while the previous fault lasts. */
function drawTrial(input: RandomInput, cast: Cast, wanted: Wanted): Trial {
  const { kinds, turn } = wanted;
  const { seed, simulated, concurrency, timeoutMs } = input.test;
  const pick = createDraw(seed, turn, "random faults");
  const name = kinds.join(" and ") || NO_FAULT;
  const forMs = drawLength(input.test, cast, wanted, pick);

  const draws = describeDraws(input, {
    ...scaleTimes(cast, pick),
    "flap.rate": [FLAP_SHARE, FLAP_SHARE],
  });
  const mayStopAll = cast.againstKillingAll === undefined;
  const stopsAll = mayStopAll && pick("all") < STOP_ALL_SHARE;

  // Some clients wait for their replies until the fault is over, and so see answers that come late.
  // Their share differs from trial to trial.
  const waitingShare = pick("waiting") - NO_WAITING_SHARE;
  const clients = Array.from({ length: concurrency }, (_, client) => client);
  const waitingClients = clients.filter((client) => pick(`waiting/${client}`) < waitingShare);

  const isAfterWrite = (kind: string): boolean =>
    followsWrite(seed, turn, kind) || (stopsAll && stopsNodes(kind));
  const offsetMs = Math.floor(forMs * interpolate(0.1, 0.7, pick("offset")));
  const faults = drawFaults(kinds, { ...draws, forMs, turn, stopsAll }).map((fault, i) => {
    const after = isAfterWrite(kinds[i]!) ? "write" : undefined;
    return limitWriteWait({ id: "", fault, atMs: i * offsetMs, forMs, after });
  });
  const lengthMs = faults.length === 0 ? cast.holdMs : faults.at(-1)!.atMs + forMs;
  const timeout = { ms: lengthMs + timeoutMs, clients: waitingClients };

  // A simulation never runs at full speed: its time is virtual, so more operations would only make
  // it take longer.
  const isFullSpeed =
    simulated !== true && (kinds.length === 0 || pick("speed") < FULL_SPEED_SHARE);
  return {
    name,
    actions: [
      { load: { requests: isFullSpeed ? "max" : undefined, timeout } },
      awaitWrites(pickOne([1, 10], pick("warm-up"))),
      ...listScheduleActions(faults, lengthMs),
    ],
  };
}

/** Draws how long the faults of a trial last, in milliseconds. */
function drawLength(
  { workload, timeLimitMs }: TestSpec,
  { holdMs }: Cast,
  { kinds, isLong }: Wanted,
  pick: LabelledDraw,
): number {
  // If the workload has leases, half of the faults outlast a lease several times.
  const { lease = workload.isBuiltIn ? null : GUESSED_LEASE_SHARE * timeLimitMs } =
    workload.options;
  if (typeof lease === "number" && pick("lease") < 0.5) {
    return Math.ceil(lease * interpolate(3, 5, pick("length")));
  }

  // Otherwise each order of magnitude is equally likely. Only a single fault may be very short.
  const shortestMs = isLong || kinds.length !== 1 ? holdMs / 2 : holdMs / 100;
  const longestMs = 3 * holdMs;
  return Math.ceil(shortestMs * (longestMs / shortestMs) ** pick("length"));
}

/**
 * Returns new ranges for about half of the parameters that are times, such as delays. These matter
 * in relation to the timeouts of the database, so the new range goes from a time that it hardly
 * notices to one that comes close to its timeouts. The jumps of clocks keep their own scale.
 */
function scaleTimes({ holdMs }: Cast, pick: LabelledDraw) {
  const rangeMs = [Math.ceil(holdMs / 150), Math.ceil(holdMs / 4)] as const;
  const scaled = [...FAULT_PARAMS].filter(([param, spec]) => {
    const isTime = spec.among === undefined && spec.limits.unit === "ms";
    return isTime && !spec.kinds.includes("clock") && pick(param) < 0.5;
  });
  return Object.fromEntries(scaled.map(([param]) => [param, rangeMs]));
}
