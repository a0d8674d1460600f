/**
 * The standard plan: the situations of the kinds that a test names, as many as fit into its time or
 * as `--trials` selects. Pure. The seed varies their order and timing, but not which ones there
 * are.
 */

import { formatNumber, invalidValue } from "../../checker/base/text.js";
import type { Remark } from "../../checker/run/run-record.js";
import { explainUnsupported } from "../../nemesis/inject/capabilities.js";
import { createDraw, interpolate, shuffle } from "../../nemesis/schedule/draw.js";
import { FAILOVER_MS } from "../core/database.js";
import {
  findNeeds,
  listRoles,
  listSharedTrials,
  NO_FAULT,
  type PickTrial,
  type Plan,
  type SharedPlan,
  type Step,
  type Trial,
  type TrialResult,
} from "../core/trial.js";
import { drawHold, findDrawnNeeds, hasSettings, type PlanInput } from "./drawn-faults.js";
import {
  type Cast,
  CLIENT_SITUATIONS,
  type Hold,
  killAll,
  listSlowDiskCrashes,
  MANY_WRITES,
  measureFailover,
  PLANNED_KINDS,
  type Situation,
  SITUATIONS,
} from "./situations.js";
import { createNumbering, limitWriteWait } from "./written-plan.js";

const HOLD_MIN_MS = 1500;
/**
 * A holder may renew its lease as the fault begins. Then the lease runs out, and others need time
 * to ask for it.
 */
const HOLD_LEASES = 3;
/**
 * The calm time before and after the faults of a trial, as a share of the time that a fault is
 * held.
 */
const MARGIN = 1 / 3;
/** Rare defects need many operations. */
const CALM_WRITES = 500;
/** A node that has just started needs some writes to reach its speed. */
const BUSY_WRITES = 100;

/** Adds to `problems` what is wrong with `--trials`. */
export function createStandardPlan({ test, database }: PlanInput, problems: string[]): Plan {
  const { selectedFrom: kinds = test.nemesis.faults, trials: names } = test.nemesis;
  const input = { test: { ...test, nemesis: { ...test.nemesis, faults: kinds } }, database };
  const known = arrangeTrials(input, { hasLeader: database.support.faults.hasLeader }, problems);
  return {
    known: known.trials,
    // With a time limit, the baseline decides how much time is left for drawn faults.
    needs: findNeeds(known.trials, names === undefined ? findDrawnNeeds(input, kinds) : undefined),
    *trials({ leader }) {
      const hasLeader = database.support.faults.hasLeader || leader !== null;
      const planned = arrangeTrials(input, { hasLeader });
      let { trials } = planned;
      const untested = [...planned.untested];
      for (let i = 0; i < trials.length; i++) {
        const result = yield trials[i]!;
        untested.push(...describeMissingWrites(trials[i]!, result));
        const failoverMs = result.steps[0]?.failoverMs ?? null;
        // The same trials in the same order, with other times.
        if (failoverMs !== null) ({ trials } = arrangeTrials(input, { hasLeader, failoverMs }));
      }
      return untested;
    },
  };
}

/**
 * A trial that is about many writes has not arranged its situation if its time ran out before them.
 */
function describeMissingWrites(
  { name, load, warmUpWrites, steps }: Trial,
  result: TrialResult,
): readonly Remark[] {
  const wanted = load === "fill" ? warmUpWrites : steps[0]!.until;
  const missing = (load === "fill" ? result : result.steps[0])?.missingWrites ?? 0;
  if (load === undefined || typeof wanted !== "number" || missing === 0) return [];
  const counts = `${formatNumber(wanted - missing)} of ${formatNumber(wanted)}`;
  return [
    {
      what: name,
      why: `it ran with only ${counts} writes, because no more were acknowledged in time`,
    },
  ];
}

const NOT_RUN: TrialResult = { steps: [], elapsedMs: 0 };

/**
 * The part of a standard plan that one of several clusters runs. `pick` must go through the trials
 * in their order.
 */
export const sharePlan = (plan: Plan, pick: PickTrial): SharedPlan => ({
  ...plan,
  async *trials(baseline) {
    const all: Trial[] = [];
    const preview = plan.trials(baseline);
    for (let next = preview.next(); next.done !== true; next = preview.next(NOT_RUN)) {
      all.push(next.value);
    }
    const shared = listSharedTrials(all);
    let picked = await pick(shared);
    if (picked === null) return [];
    const listing = plan.trials(baseline);
    let next = listing.next();
    for (let i = 0; next.done !== true; i++) {
      const index = shared.indexOf(all[i]!);
      next = listing.next(index === picked || index < 0 ? yield next.value : NOT_RUN);
      if (index === picked) picked = await pick(shared);
    }
    return next.value;
  },
});

/**
 * Settings say what the faults of a kind are drawn from, so with them it has no fixed situations.
 */
const isPlanned = (input: PlanInput, kind: string): boolean =>
  PLANNED_KINDS.includes(kind) && !hasSettings(input, kind);

/** Whether fixed situations may use this kind. */
const isWanted = (input: PlanInput, kind: string): boolean =>
  input.test.nemesis.faults.includes(kind) &&
  (isPlanned(input, kind) || !PLANNED_KINDS.includes(kind));

/** The crashes with slow disks take long, so a run that must fit into a time limit has none. */
const wantsSlowDisks = ({
  test: {
    nemesis: { faults, params, trials },
  },
}: PlanInput): boolean =>
  trials !== undefined &&
  faults.includes("disk") &&
  params?.["disk.failures"]?.some((one) => one === "slow") !== false;

/** What the run has found out about its cluster. */
interface Measured {
  readonly hasLeader: boolean;
  /** Absent: it is taken from the definition. */
  readonly failoverMs?: number;
}

function arrangeTrials(
  input: PlanInput,
  { hasLeader, failoverMs }: Measured,
  problems: string[] = [],
) {
  const { nemesis, seed, timeLimitMs } = input.test;
  const holdMs = chooseHoldMs(input, failoverMs);
  const marginMs = MARGIN * holdMs;
  const lengthOf = ({ steps }: Situation): number =>
    Math.floor(
      marginMs +
        (steps.length === 0 ? holdMs : toSteps(steps, 0).reduce((ms, { forMs }) => ms + forMs, 0)),
    );
  const chosen =
    nemesis.trials === undefined
      ? fitInto(input, listSituations(input, holdMs, hasLeader), { holdMs, lengthOf })
      : select(
          nemesis.trials,
          [hasLeader, !hasLeader].map((roles) => listWholePlan(input, holdMs, roles)),
          problems,
        );
  const ordered = order(
    chosen.filter(({ obstacle }) => obstacle === undefined),
    seed,
  );
  const spareMs = timeLimitMs - ordered.reduce((ms, one) => ms + lengthOf(one), 0);
  const number = createNumbering();
  const trials = ordered.map((situation, i) => {
    const leadMs = Math.floor(
      marginMs * interpolate(0.3, 0.6, createDraw(seed, i, "trial")("begin")),
    );
    const getsSpareTime = nemesis.trials === undefined && i === ordered.length - 1;
    return number(toTrial(situation, leadMs, lengthOf(situation) + (getsSpareTime ? spareMs : 0)));
  });
  const reasons = new Map(
    chosen.flatMap(({ name, obstacle }) => (obstacle === undefined ? [] : [[name, obstacle]])),
  );
  return { trials, untested: [...reasons].map(([what, why]): Remark => ({ what, why })) };
}

/**
 * Long enough for the cluster to react, unless the time limit then had no room for one trial of
 * each kind.
 */
function chooseHoldMs(
  { test: { nemesis, timeLimitMs }, database: { campaign, support } }: PlanInput,
  failoverMs = campaign.failoverMs ?? FAILOVER_MS,
): number {
  const usualMs = Math.max(
    HOLD_MIN_MS,
    1.5 * failoverMs,
    2 * (support.delayMs ?? 0),
    HOLD_LEASES * (nemesis.leaseMs ?? 0),
  );
  const roomMs =
    nemesis.trials === undefined
      ? timeLimitMs / nemesis.faults.length / (1 + MARGIN) - 1
      : Infinity;
  return Math.floor(Math.min(usualMs, roomMs));
}

/**
 * Holds that overlap are one step, which ends with the last of them. The first fault begins after
 * `leadMs`.
 */
function toSteps(holds: readonly Hold[], leadMs: number): readonly Step[] {
  const steps: Step[] = [];
  for (const { until, timeoutMs, quietFromMs, overlapsAfterMs, ...hold } of holds) {
    const before = overlapsAfterMs === undefined ? undefined : steps.pop();
    const earlier = before?.faults ?? [];
    const atMs =
      (earlier.at(-1)?.atMs ?? (steps.length === 0 ? leadMs : 0)) +
      Math.floor(overlapsAfterMs ?? 0);
    const faults = [
      ...earlier,
      limitWriteWait({ ...hold, id: "", atMs, forMs: Math.floor(hold.forMs) }),
    ];
    const forMs = Math.max(...faults.map((one) => one.atMs + one.forMs));
    steps.push({
      ...before,
      faults,
      forMs,
      ...(until !== undefined && { until }),
      ...(timeoutMs !== undefined && { timeoutMs: Math.ceil(timeoutMs) }),
      ...(quietFromMs !== undefined && { quietFromMs: atMs + Math.floor(quietFromMs) }),
    });
  }
  return steps;
}

/** The last step takes what is left of `lengthMs`. */
function toTrial(situation: Situation, leadMs: number, lengthMs: number): Trial {
  const steps = toSteps(situation.steps, leadMs);
  const earlier = steps.slice(0, -1);
  const last = {
    faults: [],
    ...steps.at(-1),
    forMs: earlier.reduce((ms, { forMs }) => ms - forMs, lengthMs),
  };
  const { name, family, hasRoles, subject, load, warmUpWrites, onEveryCluster } = situation;
  return {
    name,
    ...(family !== name && { family }),
    hasRoles,
    subject,
    load,
    warmUpWrites,
    onEveryCluster,
    steps: [...earlier, last],
  };
}

/** The nodes by their roles if the cluster has a leader, and otherwise by their names. */
function createCast({ test, database }: PlanInput, holdMs: number, hasLeader: boolean): Cast {
  const common = {
    holdMs,
    writesUntilSnapshot: database.campaign.writesUntilSnapshot,
    againstKillingAll: database.campaign.withoutFaults?.includes("kill-all")
      ? "the definition lists it under campaign.withoutFaults"
      : undefined,
    // A run that must fit into a time limit keeps its rate.
    busy:
      test.nemesis.trials === undefined ? {} : { load: "max" as const, warmUpWrites: BUSY_WRITES },
  };
  if (!hasLeader) {
    const subjects = test.nodes.map((node) => ({ node, name: node }));
    return { ...common, nodes: test.nodes, subjects, leaders: subjects };
  }
  const leader = { node: "leader", name: "leader" };
  const follower = { node: "follower", name: "one follower" };
  return {
    ...common,
    nodes: listRoles(test.nodes.length),
    subjects: [leader, follower],
    leaders: [leader],
  };
}

/**
 * The situations of all kinds of the test. The kinds take turns, so that a short run has the most
 * telling of each.
 */
function listSituations(
  input: PlanInput,
  holdMs: number,
  mayHaveRoles: boolean,
): readonly Situation[] {
  const { test, database } = input;
  const { faults: supported, fixedLeader } = database.support;
  const hasRoles = mayHaveRoles && test.nodes.length > 1;
  const cast = createCast(input, holdMs, hasRoles);
  // Roles move between nodes, so only a fixed leader and the follower beside it need no trial under
  // their own names.
  const covered =
    fixedLeader === undefined
      ? []
      : [fixedLeader, test.nodes.findLast((node) => node !== fixedLeader)];
  const named = createCast(input, holdMs, false);
  const uncovered = {
    ...named,
    subjects: named.subjects.filter(({ node }) => hasRoles && !covered.includes(node)),
  };
  const listKind = (kind: string): readonly Situation[] => {
    if (!isPlanned(input, kind)) return [drawSituation(input, kind, holdMs, 0)];
    const hitsClients =
      test.nemesis.leaseMs !== undefined && supported.clientKinds?.some((one) => one === kind);
    // A single node has no links to others.
    const hitsNodes = !hitsClients || test.nodes.length > 1 || kind === "pause";
    const byName = new Set<Situation>();
    const ofNodes = SITUATIONS[kind]!(cast, (list) =>
      list(uncovered).filter((one) => byName.add(one)),
    );
    const ofDisks = kind === "kill" && wantsSlowDisks(input) ? listSlowDiskCrashes(cast) : [];
    return [
      ...(hitsClients ? CLIENT_SITUATIONS[kind]!(cast) : []),
      ...(hitsNodes ? ofNodes : []),
      ...ofDisks,
    ]
      .filter(({ steps }) => steps.every(({ fault }) => isWanted(input, fault.f)))
      .map((one, i) => ({
        ...one,
        ...(hasRoles && !byName.has(one) && { hasRoles }),
        // The first one stays, so that a kind that is not supported at all is refused.
        obstacle:
          one.obstacle ??
          (i === 0
            ? undefined
            : one.steps.flatMap((hold) => explainUnsupported(supported, hold) ?? [])[0]),
      }));
  };
  return test.nemesis.faults
    .flatMap((kind) => listKind(kind).map((situation, turn) => ({ situation, turn })))
    .toSorted((a, b) => a.turn - b.turn)
    .map(({ situation }) => situation);
}

const drawSituation = (input: PlanInput, kind: string, forMs: number, turn: number): Situation => ({
  family: kind,
  name: kind,
  steps: [drawHold(input, kind, { forMs, turn })],
});

function listWholePlan(input: PlanInput, holdMs: number, hasLeader: boolean): readonly Situation[] {
  const calm: Situation = {
    family: NO_FAULT,
    name: NO_FAULT,
    steps: [],
    load: "max",
    warmUpWrites: CALM_WRITES,
  };
  const name = "restart after many writes";
  const cast = createCast(input, holdMs, false);
  const restart = { ...killAll(cast), family: name, name };
  const { fixedLeader, hasFailover = fixedLeader === undefined } = input.database.support;
  const canMeasure =
    hasLeader && hasFailover && input.test.nodes.length > 1 && isWanted(input, "pause");
  return [
    calm,
    ...(canMeasure ? [measureFailover(cast)] : []),
    ...listSituations(input, holdMs, hasLeader),
    ...(isWanted(input, "kill")
      ? [{ ...restart, load: "fill" as const, warmUpWrites: MANY_WRITES }]
      : []),
  ];
}

const NO_TIME = "no time; add --trials all";

/**
 * Those that fit into the time limit, the most telling first. Time that is left gets drawn faults
 * of each kind in turn.
 */
function fitInto(
  input: PlanInput,
  situations: readonly Situation[],
  { holdMs, lengthOf }: { readonly holdMs: number; readonly lengthOf: (one: Situation) => number },
): readonly Situation[] {
  const { faults: kinds } = input.test.nemesis;
  let leftMs = input.test.timeLimitMs;
  const fits = (one: Situation): boolean => {
    if (lengthOf(one) > leftMs) return false;
    leftMs -= lengthOf(one);
    return true;
  };
  const chosen = situations.map((one) =>
    one.obstacle !== undefined || fits(one) ? one : { ...one, obstacle: NO_TIME },
  );
  for (let i = 0; ; i++) {
    const drawn = drawSituation(
      input,
      kinds[i % kinds.length]!,
      holdMs,
      1 + Math.floor(i / kinds.length),
    );
    if (!fits(drawn)) break;
    chosen.push(drawn);
  }
  // A situation that is repeated counts as tested if it ran once.
  const hasRun = (name: string): boolean =>
    chosen.some((one) => one.name === name && one.obstacle !== NO_TIME);
  return chosen.filter(({ name, obstacle }) => obstacle !== NO_TIME || !hasRun(name));
}

/**
 * Applies `--trials`. `plan`: the situations of this cluster. `other`: those that it would have
 * with a leader if it has none, or without one if it has one. Their names are accepted too, because
 * only the baseline shows which is the case.
 */
function select(
  names: readonly string[],
  [plan = [], other = []]: readonly (readonly Situation[])[],
  problems: string[],
): readonly Situation[] {
  const match = (text: string, among: readonly Situation[]): readonly Situation[] => {
    const exact = among.filter(({ name, family }) => [name, family, "all"].includes(text));
    return exact.length > 0
      ? exact
      : among.filter(({ name }) => text !== "" && name.includes(text));
  };
  const find = (text: string): readonly Situation[] => {
    const own = match(text, plan);
    // Without a leader, every node gets the trial of a role, if it exists for single nodes.
    const borrowed = match(text, other).flatMap((one) => {
      const ofNodes =
        one.hasRoles === true ? plan.filter(({ family }) => family === one.family) : [];
      return ofNodes.length > 0 ? ofNodes : one;
    });
    const known = [...new Set(plan.map(({ name }) => name))].join(", ");
    if (own.length + borrowed.length === 0) {
      problems.push(invalidValue("--trials", text, `expected all, or a part of: ${known}`));
    }
    return own.length > 0 ? own : borrowed;
  };
  const excluding = names.filter((text) => text.startsWith("not "));
  const unwanted = excluding.flatMap((text) => find(text.slice("not ".length)));
  const including =
    excluding.length === names.length ? ["all"] : names.filter((text) => !excluding.includes(text));
  const wanted = including.flatMap(find);
  const chosen = [...plan, ...new Set(wanted.filter((one) => !plan.includes(one)))].map((one) =>
    wanted.includes(one) && !unwanted.includes(one)
      ? one
      : {
          ...one,
          name: including.includes("all") ? one.name : "the other trials",
          obstacle: "the test runs only some trials",
        },
  );
  if (problems.length === 0 && chosen.every(({ obstacle }) => obstacle !== undefined)) {
    problems.push(
      `--trials ${names.join()} leaves no trial${wanted[0]?.obstacle ? ` (${wanted[0].obstacle})` : ""}`,
    );
  }
  return chosen;
}

/**
 * The seed shuffles them, except that the trial without faults is the first, and the one that
 * leaves many keys to read the last. Those that every cluster runs come next to these.
 */
function order(situations: readonly Situation[], seed: number): readonly Situation[] {
  const rank = ({ steps, load, onEveryCluster }: Situation): number => {
    if (steps.length === 0) return 0;
    return load === "fill" ? 4 : { first: 1, between: 2, last: 3 }[onEveryCluster ?? "between"];
  };
  return shuffle(situations, createDraw(seed, 0, "trials"), "order").toSorted(
    (a, b) => rank(a) - rank(b),
  );
}
