/**
 * Walks: many outages in a row, with a few requests for each. Pure.
 *
 * Most defects of replication need a rare order of outages, and hardly any requests. A steady load
 * even hides them, because each write brings the logs level and repairs what a fault has left.
 *
 * A step takes some nodes away, in place of those of the step before. It does not ask which node
 * leads: if they were followers, the step ends at once and has cost nothing.
 */

import * as fc from "fast-check";
import { majorityOf } from "../../checker/base/quorum.js";
import { deriveSeed } from "../../checker/base/random.js";
import { mayFailOver, WALK } from "../../checker/run/run-record.js";
import { definitionOf, type Fault } from "../../nemesis/fault.js";
import { drawFaults } from "../../nemesis/schedule/draw-faults.js";
import { completeGrudge, type Grudge } from "../../nemesis/schedule/grudge.js";
import type { Action, Trial } from "../core/trial.js";
import { RECENT_KEYS } from "../workload/single-requests.js";
import {
  type Cast,
  createCast,
  cutPower,
  inject,
  type PlanInput,
  revert,
  slowLinks,
  withHold,
} from "./cast.js";
import { describeDraws } from "./drawn-faults.js";
import { addOperations, changesVersion } from "./walk-operations.js";
import { formatWalk, LATENCIES, parseWalk, type Sides, type Step, type Walk } from "./walk-text.js";
import { createNumbering } from "./written-plan.js";

/** A way to take nodes away. */
interface Way {
  /** How often it is drawn, compared with the others. */
  readonly weight: number;
  readonly faults: (sides: Sides) => readonly Fault[];
  /** Set if a leader may stay in office although it cannot serve, so that waiting is in vain. */
  readonly isPartial?: true;
  /** Set if the step ends with a write, whichever end was drawn. */
  readonly needsWrite?: true;
}

const cut = (grudge: Grudge): Fault => ({
  f: "partition",
  pattern: "by-hand",
  grudge,
  mode: "hold",
});

const cutBetween = (...sides: readonly (readonly string[])[]): Fault => cut(completeGrudge(sides));

const cutOneWay = (senders: readonly string[], receivers: readonly string[]): Fault =>
  cut(Object.fromEntries(receivers.map((receiver) => [receiver, senders])));

const WAYS: Record<Step["way"], Way> = {
  "cut off": { weight: 8, faults: ({ away, present }) => [cutBetween(away, present)] },
  killed: { weight: 1, faults: ({ away }) => [{ f: "kill", who: away }] },
  paused: { weight: 1, faults: ({ away }) => [{ f: "pause", who: away }] },
  // The nodes wake up alone, so that they hear from clients before they hear from their peers.
  // Their answers can be stale only if the others have written meanwhile.
  "paused and cut off": {
    weight: 3,
    needsWrite: true,
    faults: ({ away, present }) => [cutBetween(away, present), { f: "pause", who: away }],
  },
  "cannot send": { weight: 1, faults: ({ away, present }) => [cutOneWay(away, present)] },
  "cannot receive": {
    weight: 1,
    faults: ({ away, present }) => [cutOneWay(present, away)],
    isPartial: true,
  },
  // Two nodes compete for the others.
  "cut off from one": {
    weight: 2,
    faults: ({ away, present }) => [cutBetween(away, present.slice(0, 1))],
    isPartial: true,
  },
};

const RESTARTS: Record<NonNullable<Step["restartAs"]>, (who: readonly string[]) => Fault> = {
  restart: (who) => ({ f: "kill", who }),
  "power failure": cutPower,
  upgrade: (who) => ({ f: "upgrade", who }),
  downgrade: (who) => ({ f: "upgrade", who, to: "previous" }),
};

/** What ends a step. */
interface End {
  readonly weight: number;
  /** Its weight in a quick walk. */
  readonly quickWeight: number;
  /**
   * `limitMs` is the time in which the present nodes should serve. No action may send "read-latest",
   * because `findStep` counts the steps by it.
   */
  readonly actions: (step: Step, times: { holdMs: number; limitMs: number }) => Action[];
  readonly countsMessages?: true;
}

// The times of a walk are shares of `Cast.holdMs`, in which the timeouts of the cluster expire.
/** A pair of nodes that is silent for so long exchanges no heartbeats. */
const SILENCE = 0.1;
/** For so long a step waits for a node that starts. It may need absent nodes to become ready. */
const START = 0.2;
/** For so long a step waits for the answers to its last reads. They may still come later. */
const ANSWERS = 0.15;
/** Within this time a request has reached its node. */
const ARRIVAL = 0.01;

/** The writes of a step that ends after many. They cost as much as all requests of a usual walk. */
const MANY_WRITES = 100;
const WRITES_AT_ONCE = 10;

const ENDS: Record<Step["until"], End> = {
  write: {
    weight: 3,
    quickWeight: 1,
    actions: ({ present }, { limitMs }) => [
      { kind: "repeat", request: "write", to: present, limitMs },
    ],
  },
  read: {
    weight: 3,
    quickWeight: 1,
    actions: ({ present }, { limitMs }) => [
      { kind: "repeat", request: "read", to: present, limitMs },
    ],
  },
  // In a sharded store, one write says nothing about the keys of the absent nodes.
  "every key": {
    weight: 1,
    quickWeight: 0,
    actions: (_, { limitMs }) => [{ kind: "await-takeover", limitMs }],
  },
  // A store that compacts its log early must now send a snapshot. The first requests to the absent
  // nodes have timed out meanwhile, so they get another, which is open when they return.
  "many writes": {
    weight: 2,
    quickWeight: 2,
    actions: ({ away, present }, { holdMs, limitMs }) => [
      { kind: "repeat", request: "write", to: present, limitMs },
      ...Array.from(
        { length: MANY_WRITES / WRITES_AT_ONCE },
        (): Action => ({
          kind: "send",
          request: "write",
          to: present,
          count: WRITES_AT_ONCE,
          limitMs: Math.ceil(ANSWERS * holdMs),
        }),
      ),
      { kind: "send", request: "write", to: away, count: away.length },
    ],
  },
  // The first messages after a silence are those of a timeout, such as a request for a vote.
  "messages after a silence": {
    weight: 3,
    quickWeight: 1,
    actions: ({ messages }, { holdMs }) => [
      { kind: "pass", count: messages, silenceMs: Math.ceil(SILENCE * holdMs), limitMs: holdMs },
    ],
    countsMessages: true,
  },
  "messages after a write": {
    weight: 3,
    quickWeight: 3,
    actions: ({ messages, present }, { holdMs }) => [
      { kind: "send", request: "write", to: present, count: 1 },
      { kind: "pass", count: messages, limitMs: holdMs },
    ],
    countsMessages: true,
  },
};

const STEPS = 10;
/** The walks that a pass needs. A gate draws more for as long as it has time. */
export const WALKS = 4;

/** The kinds of faults that the walks of this test use. Empty if it cannot have walks. */
export function listWalkKinds(input: PlanInput): readonly string[] {
  const { nemesis, nodes } = input.test;
  const isExcluded = {
    partition: !nemesis.partitions.includes("one"),
    // A node that keeps its data in memory must have caught up before another one is lost.
    kill: createCast(input, { leader: null }).againstKillingAll !== undefined,
    pause: false,
    delay: false,
  };
  const kinds = Object.entries(isExcluded)
    .filter(([kind, excluded]) => !excluded && nemesis.faults.includes(kind))
    .map(([kind]) => kind);
  return nodes.length > 1 && kinds.some((kind) => kind !== "delay") ? kinds : [];
}

/**
 * Draws the walk with this number. The same test, seed and number give the same steps. The first
 * four walks have all kinds of `listWalkKinds`, which must not be empty.
 */
export function drawWalk(input: PlanInput, cast: Cast, number: number): Trial {
  const kinds = listWalkKinds(input);
  const dueKind = kinds[number];
  const hasDueKind = (steps: readonly Step[]): boolean =>
    dueKind === undefined ||
    listActions(steps, input, cast).some((one) => one.kind === "inject" && one.fault.f === dueKind);
  const isQuick = number >= WALKS && number % 3 !== 0;
  const walks = describeSteps(input, cast, isQuick).filter(hasDueKind);
  const seed = deriveSeed(input.test.seed, number, WALK);
  const [steps] = fc.sample(walks, { seed, numRuns: 1, unbiased: true });
  return buildWalk(
    input,
    { holdMs: cast.holdMs, steps: addOperations(steps!, input, number) },
    cast,
  );
}

/** Turns a walk into a trial, whose faults are not numbered yet. */
export function buildWalk(
  input: PlanInput,
  walk: Walk,
  cast = withHold(createCast(input, { leader: null }), walk.holdMs),
): Trial {
  const actions = listActions(walk.steps, input, cast).map((action, turn) =>
    action.kind === "inject"
      ? { ...action, fault: applySettings(input, action.fault, turn) }
      : action,
  );
  return { name: WALK, isWalk: true, lines: formatWalk(walk), actions };
}

/** Returns null for a script, and for a walk of a run that did not record its steps. */
export function readWalk({ lines }: Trial, { test }: PlanInput): Walk | null {
  const walk = lines && parseWalk(lines, test.nodes);
  return walk?.ok ? walk.value : null;
}

/**
 * Turns a walk that is for each node into as many walks, in which the nodes change places. The
 * names of their faults begin with the turn, as in `2/w1f3`. Other trials stay as they are.
 */
export function listTurns(trial: Trial, place: number, input: PlanInput): readonly Trial[] {
  const { nodes } = input.test;
  const walk = readWalk(trial, input);
  if (!walk?.isForEachNode) return [trial];

  return nodes.map((_, turn) => {
    const rename = (node: string) => nodes[(nodes.indexOf(node) + turn) % nodes.length]!;
    const steps = walk.steps.map((step) => ({
      ...step,
      away: step.away.map(rename),
      present: step.present.map(rename),
      restarts: step.restarts.map(rename),
      action: step.action && { ...step.action, node: rename(step.action.node) },
    }));
    const renamed = buildWalk(input, { holdMs: walk.holdMs, steps });
    return createNumbering(`${turn + 1}/w${place + 1}f`)({ ...trial, ...renamed });
  });
}

/**
 * Draws a few of the values, from which all steps of one walk then draw. So a series of like steps,
 * such as three without a write, is common (Groce et al., "Swarm Testing", ISSTA 2012, section 1).
 */
const someOf = <T>(values: readonly T[]): fc.Arbitrary<fc.Arbitrary<T>> =>
  fc
    .constantFrom(1, 2, 4)
    .chain((length) =>
      fc.array(fc.constantFrom(...values), { minLength: length, maxLength: length }),
    )
    .map((some) => fc.constantFrom(...some));

/** Lists the name of each entry as often as its weight says. */
const listByWeight = <Name extends string, Entry>(
  table: Readonly<Record<Name, Entry>>,
  weigh: (entry: Entry) => number,
): readonly Name[] =>
  // The tables above have no other keys.
  (Object.keys(table) as Name[]).flatMap((name) =>
    Array.from({ length: weigh(table[name]) }, () => name),
  );

/**
 * The steps of all walks that this test allows.
 *
 * A quick walk stops no process, and mostly cuts nodes off between two messages. It waits for no
 * start and for few elections to end, so it tries more orders of outages in the same time. Each absent
 * node gets writes, so that the logs differ. Without elections, the other walks are quick anyway.
 */
function describeSteps(
  input: PlanInput,
  { failover }: Cast,
  prefersQuick: boolean,
): fc.Arbitrary<readonly Step[]> {
  const { nodes, nemesis, simulated } = input.test;
  const kinds = listWalkKinds(input);
  const minority = Math.max(1, nodes.length - majorityOf(nodes.length));

  // To hold messages is to cut their links.
  const canCount =
    kinds.includes("partition") && input.database.support.faults.countsMessages === true;
  const hasFailover = mayFailOver(failover);
  const isQuick = prefersQuick && canCount && hasFailover;
  // A campaign draws settings, which may make snapshots frequent, and has the time for them.
  const { writesUntilSnapshot = Infinity } = input.database.tolerance;
  const mayCompactEarly =
    !simulated && (nemesis.random === true || writesUntilSnapshot <= MANY_WRITES);

  const ways = listByWeight(WAYS, ({ faults, weight }) =>
    faults({ away: [], present: [] }).every(({ f }) => kinds.includes(f)) ? weight : 0,
  );
  const ends = listByWeight(ENDS, (end) => {
    if (end === ENDS["many writes"] && !mayCompactEarly) return 0;
    if (isQuick) return end.quickWeight;
    const isPossible = end === ENDS["every key"] ? hasFailover : !end.countsMessages || canCount;
    return isPossible ? end.weight : 0;
  });

  const mixes = fc.record({
    way: someOf(isQuick ? ["cut off" as const] : ways),
    absent: someOf([1, minority]),
    // A start costs as much processor time as several steps without one.
    hasRestart: someOf([false, false, false, false, false, kinds.includes("kill") && !isQuick]),
    latency: someOf(kinds.includes("delay") ? [0, 0, ...Object.values(LATENCIES)] : [0]),
    absentWrites: someOf([isQuick ? 1 : 0, 1, 1, 3, 8]),
    until: someOf(ends),
    reads: someOf([0, 6, 6]),
  });
  return mixes
    .chain(({ hasRestart, ...mix }) => {
      const restarts = fc.constantFrom(
        nodes,
        ...[...nodes, ...nodes].map((one) => [one]),
        ...nodes.map((spared) => nodes.filter((one) => one !== spared)),
      );
      const step = fc.record({
        ...mix,
        nodes: fc.shuffledSubarray([...nodes], { minLength: nodes.length }),
        restarts: hasRestart.chain((has) => (has ? restarts : fc.constant([]))),
        messages: fc.constantFrom(1, 2, 2, 3, 4).map((count) => count * minority),
      });
      return fc.array(step, { minLength: STEPS, maxLength: STEPS });
    })
    .map(alternateNodes);
}

/** `nodes` are in a drawn order, and the first `absent` of them are taken away. */
type DrawnStep = Omit<Step, keyof Sides> & {
  readonly nodes: readonly string[];
  readonly absent: number;
};

/** Taking the same node away again would change nothing, so such a step gets other nodes. */
function alternateNodes(steps: readonly DrawnStep[]): readonly Step[] {
  const result: Step[] = [];
  for (const { nodes, absent, ...step } of steps) {
    const ordered = nodes[0] === result.at(-1)?.away[0] ? nodes.toReversed() : nodes;
    const way = WAYS[step.way];
    const until = way.needsWrite ? "write" : step.until;
    const end = ENDS[until];
    result.push({
      ...step,
      away: ordered.slice(0, absent),
      present: ordered.slice(absent),
      until,
      // While messages are held, no read could be answered.
      reads: end.countsMessages ? 0 : step.reads,
    });
  }
  return result;
}

/** Turns steps into the actions of a trial. */
function listActions(steps: readonly Step[], input: PlanInput, cast: Cast): readonly Action[] {
  const { nodes } = input.test;
  const { undoable = [] } = input.database.support.faults;
  const { holdMs, failover } = cast;
  const toMs = (share: number): number => Math.ceil(share * holdMs);

  // A fault can only lose data that exists, so a write and a change come first. A pass needs a
  // success of each kind of request, so a read follows.
  const actions: Action[] = [
    { kind: "load", load: { requests: "none" } },
    { kind: "repeat", request: "write", to: nodes, limitMs: cast.limitMs },
    { kind: "send", request: "write", to: nodes, count: 1, limitMs: holdMs },
    { kind: "send", request: "read", to: nodes, count: 1, limitMs: holdMs },
  ];

  // New faults begin before the old ones end, so that the cluster cannot recover in between.
  let active: readonly string[] = [];
  const changeTo = (faults: readonly Fault[]): void => {
    const wanted = new Map(faults.map((fault) => [JSON.stringify(fault), fault]));
    for (const [name, fault] of wanted) {
      // A fault that starts its nodes by itself may have to wait for those that are away.
      const limitMs = definitionOf(fault.f).takesAway === "restarting" ? holdMs : undefined;
      if (!active.includes(name)) actions.push({ ...inject(fault), ...(limitMs && { limitMs }) });
    }
    for (const name of active) {
      if (!wanted.has(name)) actions.push({ kind: "revert", id: name, limitMs: toMs(START) });
    }
    active = [...wanted.keys()];
  };

  for (const step of steps) {
    const way = WAYS[step.way];
    const end = ENDS[step.until];
    const { away, present, action } = step;

    // A slow action goes on beside the next outages, which is where it is likeliest to do harm. One
    // with an undo may cost its node, so it overlaps with no outage but that of its own step.
    const operation: Fault | undefined = action && {
      f: "action",
      name: action.name,
      who: [action.node],
    };
    const hasUndo = action !== undefined && undoable.includes(action.name);
    const operate = (when: NonNullable<Step["action"]>["when"]): void => {
      if (action?.when !== when) return;
      if (when === "after" || (when === "before" && hasUndo)) changeTo([]);
      actions.push({ ...inject(operation!), limitMs: hasUndo ? holdMs : toMs(ANSWERS) });
      if (!hasUndo) actions.push({ ...revert(operation!), limitMs: 0 });
    };
    operate("before");

    const delays =
      step.latency === 0 ? [] : [slowLinks({ ...cast, nodes }, nodes, toMs(step.latency))];
    const faults = [...way.faults({ away, present }), ...delays];
    const isHalted = faults.some((fault) => "who" in fault);
    const who = step.restarts.filter(
      (node) => !isHalted || present.includes(node) || changesVersion(step),
    );
    if (who.length > 0) changeTo([...faults, RESTARTS[step.restartAs ?? "restart"](who)]);
    changeTo(faults);

    // The first election may end in a tie, so there is time for a second.
    const limitMs = way.isPartial || !mayFailOver(failover) ? holdMs : 2 * holdMs;
    if (step.absentWrites > 0) {
      actions.push({ kind: "send", request: "write", to: away, count: step.absentWrites });
    }
    actions.push(...end.actions(step, { holdMs, limitMs }));

    operate("during");

    // Both sides are asked for the latest write. A paused node finds that request as it wakes up.
    actions.push({
      kind: "send",
      request: "read-latest",
      to: nodes,
      count: nodes.length,
      limitMs: toMs(ARRIVAL),
    });
    changeTo(faults.filter(({ f }) => f !== "pause"));
    if (step.reads > 0) {
      actions.push({
        kind: "send",
        request: "read",
        to: present,
        count: step.reads,
        limitMs: toMs(ANSWERS),
      });
    }

    operate("after");
    if (hasUndo) {
      // A node that is no member any more must not answer from its old state.
      actions.push(
        { kind: "repeat", request: "write", to: present, limitMs },
        { kind: "send", request: "read", to: away, count: RECENT_KEYS, limitMs: toMs(ANSWERS) },
      );
      changeTo([]);
      actions.push(revert(operation!), {
        kind: "repeat",
        request: "write",
        to: away,
        limitMs: cast.limitMs,
      });
    }
  }
  return actions;
}

/** The number of the step, from 0, in which the action of a walk at this position is. */
export const findStep = ({ actions }: Trial, position: number): number =>
  actions.slice(0, position).filter((one) => one.kind === "send" && one.request === "read-latest")
    .length;

/** Gives a fault the signal or the kind of cut that the test asks for. */
function applySettings(input: PlanInput, fault: Fault, turn: number): Fault {
  if (fault.f !== "kill" && fault.f !== "partition") return fault;

  const [drawn] = drawFaults([fault.f], { ...describeDraws(input), forMs: 1, turn });
  if (fault.f === "kill" && drawn?.f === "kill" && drawn.signal) {
    return { ...fault, signal: drawn.signal };
  }
  if (fault.f === "partition" && drawn?.f === "partition" && drawn.mode) {
    return { ...fault, mode: drawn.mode };
  }
  return fault;
}
