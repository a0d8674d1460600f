/**
 * The standard plan: the scripts of the kinds that a test names, as many as fit into its time or
 * as `--trials` selects. Pure. The seed varies their order and timing, but not which scripts there
 * are. The baseline is what the run measures before its first trial, such as whether the cluster
 * has a leader.
 */

import { formatNumber, invalidValue, formatDuration } from "../../checker/base/text.js";
import type { Remark } from "../../checker/run/run-record.js";
import { explainUnsupported } from "../../nemesis/inject/capabilities.js";
import { createDraw, interpolate, shuffle } from "../../nemesis/schedule/draw.js";
import {
  findNeeds,
  listSharedTrials,
  type Measured,
  NO_FAULT,
  type PickTrial,
  type Plan,
  type SharedPlan,
  type Trial,
  type TrialResult,
} from "../core/trial.js";
import {
  assumeLeader,
  type Cast,
  createCast,
  type Script,
  toSteps,
  hasElections,
  type PlanInput,
} from "./cast.js";
import { CHURN, drawChurn } from "./churn.js";
import { drawHold, findDrawnNeeds, hasSettings } from "./drawn-faults.js";
import {
  CLIENT_SCRIPTS,
  killAll,
  listSlowDiskCrashes,
  measureFailover,
  PLANNED_KINDS,
  SCRIPTS,
} from "./scripts.js";
import { createNumbering } from "./written-plan.js";

/**
 * The calm time before and after the faults of a trial, as a share of the time that a fault is
 * held.
 */
const MARGIN = 1 / 3;
/** The same margin in a run that has no time limit. */
const MARGIN_MS = 500;
/** The writes and the time of the trial without faults. Rare defects need many operations. */
const CALM_WRITES = 500;
const CALM_MS = 3500;
/**
 * The writes that fill the database before its last restart. They are enough for most stores to
 * take two snapshots.
 */
const MANY_WRITES = 2500;
/**
 * Churn is divided into trials, so that clusters can share it and each part is read back. Without
 * elections, there are fewer orders of events to try.
 */
const CHURN_TRIALS = { withElections: 4, without: 2 };
/** The episodes in each trial of churn. */
const EPISODES = 6;

/** Creates the plan, and adds to `problems` whatever is wrong with `--trials`. */
export function createStandardPlan({ test, database }: PlanInput, problems: string[]): Plan {
  const { selectedFrom: kinds = test.nemesis.faults, trials: names } = test.nemesis;
  const input = { test: { ...test, nemesis: { ...test.nemesis, faults: kinds } }, database };
  const arrange = (measured: Measured) => arrangeTrials(input, assumeLeader(input, measured));

  // Before the baseline, the plan is known only as it would be without a measured leader.
  const unmeasured = arrangeTrials(input, assumeLeader(input, { leader: null }), problems);
  const known = unmeasured.trials.map(createNumbering());

  // The baseline decides which faults are drawn, unless there are only scripts.
  const hasDrawnFaults = names === undefined || known.some(({ name }) => name === CHURN);
  return {
    known,
    needs: findNeeds(known, hasDrawnFaults ? findDrawnNeeds(input, kinds) : undefined),
    arrange,
    *trials(baseline) {
      const number = createNumbering();
      let { trials, untested } = arrange(baseline);
      for (let i = 0; i < trials.length; i++) {
        const result = yield number(trials[i]!);
        untested = [...untested, ...describeShortfall(trials[i]!, result)];

        // The new plan begins with the same trials, and lacks the measurement.
        if (result.failover !== undefined) {
          ({ trials, untested } = arrange({ ...baseline, failover: result.failover }));
          i--;
        }
      }
      return untested;
    },
  };
}

/** What a trial has left out, because the database did not acknowledge writes in time. */
function describeShortfall(
  { name, load, warmUpWrites, steps }: Trial,
  result: TrialResult,
): readonly Remark[] {
  if (result.hasStalled === true) {
    return [
      { what: `some outages of ${name}`, why: "no write succeeded in time after an earlier one" },
    ];
  }

  const wanted = load === "fill" ? warmUpWrites : steps[0]!.until;
  const missing = (load === "fill" ? result : result.steps[0])?.missingWrites ?? 0;
  if (load === undefined || typeof wanted !== "number" || missing === 0) return [];

  const counts = `${formatNumber(wanted - missing)} of ${formatNumber(wanted)}`;
  const why = `it ran with only ${counts} writes, because no more were acknowledged in time`;
  return [{ what: name, why }];
}

/** The part of a standard plan that one of several clusters runs. */
export const sharePlan = (plan: Plan, pick: PickTrial): SharedPlan => ({
  ...plan,
  async *trials({ leader, failover }) {
    const number = createNumbering();
    const remarks: Remark[] = [];
    let needsRestart = false;
    for (;;) {
      const { trials, untested } = plan.arrange!({ leader, failover });
      const shared = listSharedTrials(trials);
      const trial = shared[(await pick(shared)) ?? -1];

      // The trial that fills the database restarts it too, and its many keys are to be read only
      // once.
      if (needsRestart && (trial === undefined || trial.load === "fill")) {
        for (const last of trials) if (!shared.includes(last)) yield number(last);
      }
      if (trial === undefined) return [...untested, ...remarks];

      const result = yield number(trial);
      remarks.push(...describeShortfall(trial, result));
      failover ??= result.failover;
      needsRestart = trial.load !== "fill";
    }
  },
});

/**
 * Whether a kind runs its fixed scripts. If the test has settings for the kind, its faults are
 * drawn from those settings instead.
 */
const isPlanned = (input: PlanInput, kind: string): boolean =>
  PLANNED_KINDS.includes(kind) && !hasSettings(input, kind);

/** Whether fixed scripts may use this kind. */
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
  params?.["disk.failures"]?.some((failure) => failure === "slow") !== false;

/** Chooses the trials for what has been measured, puts them in order, and gives each its time. */
function arrangeTrials(input: PlanInput, measured: Measured, problems: string[] = []) {
  const { nemesis, seed, timeLimitMs } = input.test;

  // A time limit must have room for one trial of each kind.
  const roomMs =
    nemesis.trials === undefined
      ? timeLimitMs / nemesis.faults.length / (1 + MARGIN) - 1
      : undefined;
  const cast = createCast(input, measured, roomMs);
  const { holdMs } = cast;

  // A lease must also be renewed, or run out, while no fault excuses its loss.
  const marginMs =
    roomMs === undefined ? Math.max(MARGIN_MS, nemesis.leaseMs ?? 0) : MARGIN * holdMs;
  const lengthOf = ({ steps }: Script): number => {
    const faultsMs = toSteps(steps, 0).reduce((ms, { forMs }) => ms + forMs, 0);
    return Math.floor(marginMs + (steps.length === 0 ? CALM_MS : faultsMs));
  };

  let chosen: readonly Script[];
  if (nemesis.trials === undefined) {
    chosen = fitInto(input, listScripts(input, cast), { holdMs, lengthOf });
  } else {
    const otherCast = createCast(input, { leader: cast.hasRoles ? null : "leader" });
    const plans = { plan: listWholePlan(input, cast), other: listWholePlan(input, otherCast) };
    chosen = addMeasurement(input, cast, select(nemesis.trials, plans, problems));
  }

  const possible = chosen.filter(({ obstacle }) => obstacle === undefined);
  const ordered = order(possible, seed);
  const spareMs = timeLimitMs - ordered.reduce((ms, script) => ms + lengthOf(script), 0);
  const trials = ordered.map((script, i) => {
    // About half of the margin comes before the faults.
    const leadShare = interpolate(0.3, 0.6, createDraw(seed, i, "trial")("begin"));
    const getsSpareTime = nemesis.trials === undefined && i === ordered.length - 1;
    const lengthMs = lengthOf(script) + (getsSpareTime ? spareMs : 0);
    const trial = toTrial(script, Math.floor(marginMs * leadShare), lengthMs);

    // A trial that has a fixed time waits for no situation.
    return roomMs === undefined ? trial : { ...trial, aims: undefined };
  });

  const reasons = new Map(
    chosen.flatMap(({ name, obstacle }) => (obstacle === undefined ? [] : [[name, obstacle]])),
  );
  const waitedMs = cast.hasRoles ? cast.failover?.waitedMs : undefined;
  if (waitedMs !== undefined) {
    reasons.set(
      "elections",
      `no node took over within ${formatDuration(waitedMs)}; --recovery-timeout waits longer`,
    );
  }
  const isFailoverGuessed = roomMs !== undefined && cast.hasRoles && cast.failover === undefined;
  if (isFailoverGuessed) reasons.set(`failovers of more than ${formatDuration(holdMs)}`, NO_TIME);

  return { trials, untested: [...reasons].map(([what, why]): Remark => ({ what, why })) };
}

/**
 * Puts the measurement of the failover first if it is needed. A script that waits for the other
 * nodes to take over must know whether they ever do.
 */
function addMeasurement(
  { test }: PlanInput,
  cast: Cast,
  scripts: readonly Script[],
): readonly Script[] {
  const waiting = scripts.filter(
    ({ obstacle, name, steps }) =>
      obstacle === undefined && (name === CHURN || steps.some(({ until }) => until === "failover")),
  );
  const kinds = waiting.flatMap(({ steps }) => steps.map(({ fault }) => fault.f));
  const measurement =
    cast.failover === undefined ? measureFailover(cast, kinds, test.recoveryTimeoutMs) : null;
  const others = scripts.filter(({ measuresFailover }) => !measuresFailover);
  return measurement === null ? others : [measurement, ...others];
}

/** Turns a script into a trial of `lengthMs`. The last step takes the time that is left. */
function toTrial(script: Script, leadMs: number, lengthMs: number): Trial {
  const steps = toSteps(script.steps, leadMs);
  const earlier = steps.slice(0, -1);
  const last = {
    faults: [],
    ...steps.at(-1),
    forMs: earlier.reduce((ms, { forMs }) => ms - forMs, lengthMs),
  };
  const { family, obstacle: _obstacle, ...trial } = script;
  return {
    ...trial,
    family: family === trial.name ? undefined : family,
    steps: [...earlier, last],
  };
}

/**
 * The scripts of all kinds of the test. The kinds take turns, so that a short run has the most
 * informative ones of each.
 */
function listScripts(input: PlanInput, cast: Cast): readonly Script[] {
  const { test, database } = input;
  const { faults: supported } = database.support;
  const { hasRoles, holdMs } = cast;

  const findUnsupported = ({ steps }: Script): string | undefined =>
    steps.flatMap((hold) => explainUnsupported(supported, hold) ?? [])[0];

  const listKind = (kind: string): readonly Script[] => {
    if (!isPlanned(input, kind)) return [drawScript(input, kind, holdMs, 0)];

    const hitsClients =
      test.nemesis.leaseMs !== undefined &&
      supported.clientKinds?.some((clientKind) => clientKind === kind);
    // A single node has no links to others.
    const hitsNodes = !hitsClients || test.nodes.length > 1 || kind === "pause";
    const ofClients = hitsClients ? CLIENT_SCRIPTS[kind]!(cast) : [];
    const ofNodes = hitsNodes ? SCRIPTS[kind]!(cast) : [];
    const ofDisks = kind === "kill" && wantsSlowDisks(input) ? listSlowDiskCrashes(cast) : [];

    return [...ofClients, ...ofNodes, ...ofDisks]
      .filter(({ steps }) => steps.every(({ fault }) => isWanted(input, fault.f)))
      .map((script, i) => ({
        ...script,
        ...(hasRoles && { hasRoles }),
        // The first script gets no obstacle, so that a kind that is not supported at all is
        // refused.
        obstacle: script.obstacle ?? (i === 0 ? undefined : findUnsupported(script)),
      }));
  };

  return test.nemesis.faults
    .flatMap((kind) => listKind(kind).map((script, turn) => ({ script, turn })))
    .toSorted((a, b) => a.turn - b.turn)
    .map(({ script }) => script);
}

const drawScript = (input: PlanInput, kind: string, forMs: number, turn: number): Script => ({
  family: kind,
  name: kind,
  steps: [drawHold(input, kind, { forMs, turn })],
});

/** Every script that this cluster can have, as `--trials all` runs them. */
function listWholePlan(input: PlanInput, cast: Cast): readonly Script[] {
  const calm: Script = {
    family: NO_FAULT,
    name: NO_FAULT,
    steps: [],
    load: "max",
    warmUpWrites: CALM_WRITES,
  };
  const name = "restart after many writes";
  const restart = { ...killAll({ ...cast, nodes: input.test.nodes }), family: name, name };
  const churn = Array.from(
    { length: hasElections(cast) ? CHURN_TRIALS.withElections : CHURN_TRIALS.without },
    (_, i) => drawChurn(input, cast, { first: i * EPISODES, count: EPISODES }) ?? [],
  );
  const measurement =
    cast.failover === undefined ? measureFailover(cast, input.test.nemesis.faults) : null;

  return [
    calm,
    ...(measurement === null ? [] : [measurement]),
    ...listScripts(input, cast),
    ...churn.flat(),
    ...(isWanted(input, "kill")
      ? [{ ...restart, load: "fill" as const, warmUpWrites: MANY_WRITES }]
      : []),
  ];
}

const NO_TIME = "no time; add --trials all";

/**
 * Marks the scripts that do not fit into the time limit. Earlier scripts have priority. Time that
 * is left gets drawn faults of each kind in turn.
 */
function fitInto(
  input: PlanInput,
  scripts: readonly Script[],
  { holdMs, lengthOf }: { readonly holdMs: number; readonly lengthOf: (script: Script) => number },
): readonly Script[] {
  const { faults: kinds } = input.test.nemesis;
  let leftMs = input.test.timeLimitMs;
  const fits = (script: Script): boolean => {
    if (lengthOf(script) > leftMs) return false;
    leftMs -= lengthOf(script);
    return true;
  };
  const chosen = scripts.map((script) =>
    script.obstacle !== undefined || fits(script) ? script : { ...script, obstacle: NO_TIME },
  );

  for (let i = 0; ; i++) {
    const turn = 1 + Math.floor(i / kinds.length);
    const drawn = drawScript(input, kinds[i % kinds.length]!, holdMs, turn);
    if (!fits(drawn)) break;
    chosen.push(drawn);
  }

  // A script that is repeated counts as tested if it ran once.
  const hasRun = (name: string): boolean =>
    chosen.some((script) => script.name === name && script.obstacle !== NO_TIME);
  return chosen.filter(({ name, obstacle }) => obstacle !== NO_TIME || !hasRun(name));
}

/**
 * Applies `--trials`: the scripts that it does not name get an obstacle.
 *
 * `plan` has the scripts of this cluster. `other` has those that it would have with a leader if it
 * has no leader, and the reverse. The names in `other` are accepted too, because only the baseline
 * shows which is the case.
 */
function select(
  names: readonly string[],
  { plan, other }: { readonly plan: readonly Script[]; readonly other: readonly Script[] },
  problems: string[],
): readonly Script[] {
  const match = (text: string, among: readonly Script[]): readonly Script[] => {
    const exact = among.filter(({ name, family }) => [name, family, "all"].includes(text));
    return exact.length > 0
      ? exact
      : among.filter(({ name }) => text !== "" && name.includes(text));
  };
  const find = (text: string): readonly Script[] => {
    const own = match(text, plan);
    // Without a leader, every node gets the trial of a role, if it exists for single nodes.
    const borrowed = match(text, other).flatMap((script) => {
      const ofNodes =
        script.hasRoles === true ? plan.filter(({ family }) => family === script.family) : [];
      return ofNodes.length > 0 ? ofNodes : script;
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

  const wantsAll = including.includes("all");
  const added = new Set(wanted.filter((script) => !plan.includes(script)));
  const chosen = [...plan, ...added].map((script): Script => {
    // A trial that is asked for by name runs even if another one repeats its outages.
    if (wanted.includes(script) && !unwanted.includes(script)) {
      return { ...script, repeatedIn: wantsAll ? script.repeatedIn : undefined };
    }
    const name = wantsAll ? script.name : "the other trials";
    return { ...script, name, obstacle: "the test runs only some trials" };
  });

  if (problems.length === 0 && chosen.every(({ obstacle }) => obstacle !== undefined)) {
    const why = wanted[0]?.obstacle ? ` (${wanted[0].obstacle})` : "";
    problems.push(`--trials ${names.join()} leaves no trial${why}`);
  }
  return chosen;
}

/**
 * The seed shuffles the scripts, except that the trial without faults is the first, and the trial
 * that leaves many keys to read is the last. The measurement of the failover, and the trial that
 * every cluster runs, come next to these.
 */
function order(scripts: readonly Script[], seed: number): readonly Script[] {
  const rank = ({ steps, load, measuresFailover, isOnEveryCluster }: Script): number => {
    if (steps.length === 0) return 0;
    if (measuresFailover) return 1;
    if (isOnEveryCluster) return 3;
    return load === "fill" ? 4 : 2;
  };
  return shuffle(scripts, createDraw(seed, 0, "trials"), "order").toSorted(
    (a, b) => rank(a) - rank(b),
  );
}
