/**
 * Walks: many outages in a row, with a few requests for each. Pure.
 *
 * Most defects of replication need a rare order of outages, and hardly any requests. A steady load
 * even hides them, because each write brings the logs level and repairs what a fault has left.
 *
 * A step takes some nodes away, in place of those of the step before. It does not ask which node
 * leads: if they were followers, the step ends at once and has cost nothing. `mixes.ts` draws the
 * steps, and this file turns them into instructions.
 */

import { mayFailOver, WALK } from "../../checker/run/run-record.js";
import { LONG_MS } from "../../checker/run/situations.js";
import { definitionOf, type Fault } from "../../nemesis/fault.js";
import { drawFaults } from "../../nemesis/schedule/draw-faults.js";
import { completeGrudge } from "../../nemesis/schedule/grudge.js";
import type { Instruction, Trial } from "../core/trial.js";
import type { RequestKind } from "../workload/generator.js";
import { RECENT_KEYS } from "../workload/single-requests.js";
import {
  type Cast,
  createCast,
  cut,
  cutOneWay,
  cutPower,
  FAILOVER_LIMIT_MS,
  inject,
  injectAfterWrite,
  listLinks,
  NO_LOAD,
  type PlanInput,
  REVERT_ALL,
  revert,
  slowLinks,
  wait,
  withHold,
} from "./cast.js";
import { describeDraws } from "./drawn-faults.js";
import { formatWalk, parseWalk, type Sides, type Step, type Walk } from "./walk-text.js";
import { createNumbering } from "./written-plan.js";

/** A way to take nodes away, or to hinder them. */
interface Way {
  readonly faults: (step: Sides & Pick<Step, "lagMs">, holdMs: number) => readonly Fault[];
  /** The fewest nodes that it takes. Default: 2. */
  readonly nodesMin?: number;
  /** Set if a leader may stay in office although it cannot serve, so that waiting is in vain. */
  readonly isPartial?: true;
  /** Set if a drawn step ends with a write, whichever end was drawn. */
  readonly needsWrite?: true;
  /** Set if it is in effect from the beginning of a busy step, and so at its restart. */
  readonly comesFirst?: true;
}

const cutBetween = (...sides: readonly (readonly string[])[]): Fault =>
  cut(completeGrudge(sides), "hold");

const delay = (links: ReturnType<typeof listLinks>, latencyMs = 0): Fault => ({
  f: "delay",
  links,
  latencyMs,
});

/** How much longer each call takes. A sync must outlast an acknowledgement and a kill on a busy machine. */
const SLOW_DISK_MS = { write: 100, fsync: 400 };

const slowDisk = (who: readonly string[], on: keyof typeof SLOW_DISK_MS): Fault => ({
  f: "disk",
  who,
  failure: { kind: "slow", on, delayMs: SLOW_DISK_MS[on] },
});

export const WAYS: Record<Step["way"], Way> = {
  "cut off": { faults: ({ away, present }) => [cutBetween(away, present)] },
  // The messages on their way are lost, whereas a cut only holds them up.
  disconnected: {
    faults: ({ away, present }) => [cut(completeGrudge([away, present]), "reset")],
  },
  killed: { faults: ({ away }) => [{ f: "kill", who: away }] },
  paused: { faults: ({ away }) => [{ f: "pause", who: away }] },
  // The nodes wake up alone, so that they hear from clients before they hear from their peers.
  // Their answers can be stale only if the others have written meanwhile.
  "paused and cut off": {
    needsWrite: true,
    faults: ({ away, present }) => [cutBetween(away, present), { f: "pause", who: away }],
  },
  "cannot send": { faults: ({ away, present }) => [cutOneWay(away, present, "hold")] },
  "cannot receive": {
    faults: ({ away, present }) => [cutOneWay(present, away, "hold")],
    isPartial: true,
  },
  // Two nodes compete for the others.
  "cut off from one": {
    faults: ({ away, present }) => [cutBetween(away, present.slice(0, 1))],
    isPartial: true,
  },
  // Two against two. A fifth node reaches both sides.
  "split from as many": {
    faults: ({ away, present }) => [cutBetween(away, present.slice(0, away.length))],
    nodesMin: 4,
    isPartial: true,
  },
  lagging: {
    faults: ({ away, present, lagMs }) => [
      delay([...listLinks(away, present), ...listLinks(present, away)], lagMs),
    ],
    comesFirst: true,
  },
  // What one node passes on is committed, but the answer comes after the timeout.
  "answering late": {
    faults: ({ away, present }, holdMs) => [delay(listLinks(away, present.slice(0, 1)), holdMs)],
    isPartial: true,
  },
  // A slow disk stretches the moments between two calls, so that a crash can fall between them.
  "with slow disks": {
    faults: ({ away }) => [slowDisk(away, "write")],
    nodesMin: 1,
    comesFirst: true,
  },
  up: { faults: () => [], nodesMin: 1 },
};

export const RESTARTS: Record<NonNullable<Step["restartAs"]>, (who: readonly string[]) => Fault> = {
  restart: (who) => ({ f: "kill", who }),
  "graceful restart": (who) => ({ f: "kill", who, signal: "SIGTERM" }),
  "power failure": cutPower,
  upgrade: (who) => ({ f: "upgrade", who }),
  downgrade: (who) => ({ f: "upgrade", who, to: "previous" }),
};

export const changesVersion = ({ restartAs, restarts }: Step): boolean =>
  restarts.length > 0 && (restartAs === "upgrade" || restartAs === "downgrade");

/** What the end of a step follows from. */
interface Bounds extends Pick<Cast, "holdMs" | "writesUntilSnapshot"> {
  /** The time in which the present nodes should serve. */
  readonly limitMs: number;
  /** The time after which they are taken not to serve at all. */
  readonly takeoverMs: number;
}

/** What ends a step. */
interface End {
  /** No instruction may send "read-latest", because `findStep` counts the steps by it. */
  readonly actions: (step: Step, bounds: Bounds) => Instruction[];
  readonly countsMessages?: true;
  /** Set if it needs the requests that only a workload of registers has. */
  readonly needsRegisters?: true;
}

// The times of a walk are shares of `Cast.holdMs`, in which the timeouts of the cluster expire.
/** A pair of nodes that is silent for so long exchanges no heartbeats. */
const SILENCE = 0.1;
/** For so long a step waits for a node that starts. It may need absent nodes to become ready. */
const START = 0.2;
/** For so long a step waits for the answers to its last reads. They may still come later. */
const ANSWERS = 0.15;
/** Within this time a node acknowledges a write for which it asks no other. */
const LOCAL_WRITE = 0.03;
/** Within this time a request has reached its node. */
const ARRIVAL = 0.01;

/** A moment lasts this long, and longer by so many trips of a message to a lagging node. */
const MOMENT = { ms: 300, trips: 5 };
/** The most writes of a step that ends after many. Nearly each edge case is drawn by one of their keys. */
export const MANY_WRITES = 100;
/** The time that a step allows for each of many writes, while other clusters share the machine. */
const SLOW_WRITE_MS = 32;

const repeat = (request: RequestKind, to: readonly string[], limitMs: number) =>
  ({ kind: "repeat", request, to, limitMs }) as const;

const repeatMany = (count: number, single: ReturnType<typeof repeat>): Instruction => ({
  ...single,
  count,
  withinMs: single.limitMs + SLOW_WRITE_MS * count,
});

export const ENDS: Record<Step["until"], End> = {
  write: { actions: ({ present }, { limitMs }) => [repeat("write", present, limitMs)] },
  read: { actions: ({ present }, { limitMs }) => [repeat("read", present, limitMs)] },
  // In a sharded store, one write says nothing about the keys of the absent nodes.
  "every key": { actions: (_, { limitMs }) => [{ kind: "await-takeover", limitMs }] },
  takeover: { actions: (_, { takeoverMs }) => [{ kind: "await-takeover", limitMs: takeoverMs }] },
  "reads and writes": {
    actions: (_, { takeoverMs, holdMs }) => [
      { kind: "await-takeover", limitMs: takeoverMs, readsWithinMs: holdMs },
    ],
  },
  // A store that compacts its log early must now send a snapshot. The first requests to the absent
  // nodes have timed out meanwhile, so they get another, which is open when they return.
  "many writes": {
    actions: ({ away, present }, { limitMs, writesUntilSnapshot }) => [
      repeatMany(Math.min(writesUntilSnapshot, MANY_WRITES), repeat("write", present, limitMs)),
      { kind: "send", request: "write", to: away, count: away.length },
    ],
  },
  // A snapshot that is merged into the old state, and does not replace it, brings deleted keys back.
  snapshot: {
    actions: ({ away, present }, { limitMs, writesUntilSnapshot }) => [
      repeatMany(3, repeat("write-delete", present, limitMs)),
      repeatMany(writesUntilSnapshot, repeat("write-new", present, limitMs)),
      { kind: "send", request: "write", to: away, count: away.length },
    ],
  },
  // Large values are few, so that even a store that sends its whole log in each message bears them.
  "unusual values": {
    actions: ({ present }, { limitMs }) => [
      // A compare-and-set sends a large value back. The next ones must stay for the read-back, so
      // they come early: later steps change only the latest keys.
      repeat("write-large", present, limitMs),
      repeat("write-latest", present, limitMs),
      repeatMany(4, repeat("write-large", present, limitMs)),
      repeatMany(MANY_WRITES, repeat("write-unusual", present, limitMs)),
    ],
    needsRegisters: true,
  },
  // A restart may repair what a node has got wrong while it caught up, so that node is asked before.
  "read-back": {
    actions: ({ away }, { limitMs }) => [
      repeat("write", away, limitMs),
      { kind: "read-back", to: away, limitMs },
    ],
    needsRegisters: true,
  },
  "a moment": {
    actions: ({ way, present, lagMs = 0 }, { holdMs }) => [
      repeat("write-new", present, MOMENT.ms),
      wait(MOMENT.ms + (way === "answering late" ? holdMs : MOMENT.trips * lagMs)),
    ],
  },
  // Leases expire, hints are dropped, and some stores do certain work only when they are idle.
  timers: {
    actions: ({ present }, { limitMs }) => [
      repeat("write", present, limitMs),
      wait(LONG_MS),
      repeat("write", present, limitMs),
    ],
  },
  // The first messages after a silence are those of a timeout, such as a request for a vote.
  "messages after a silence": {
    actions: ({ messages }, { holdMs }) => [
      { kind: "pass", count: messages, silenceMs: Math.ceil(SILENCE * holdMs), limitMs: holdMs },
    ],
    countsMessages: true,
  },
  "messages after a write": {
    actions: ({ messages, present }, { holdMs }) => [
      { kind: "send", request: "write", to: present, count: 1 },
      { kind: "pass", count: messages, limitMs: holdMs },
    ],
    countsMessages: true,
  },
};

/** Turns a walk into a trial, whose faults are not numbered yet. */
export function buildWalk(
  input: PlanInput,
  walk: Walk,
  cast = withHold(createCast(input, { leader: null }), walk.holdMs),
): Trial {
  const actions = listInstructions(walk, input, cast).map((instruction, turn) =>
    instruction.kind === "inject"
      ? { ...instruction, fault: applySettings(input, instruction.fault, turn) }
      : instruction,
  );
  return { name: WALK, isWalk: true, lines: formatWalk(walk), actions };
}

/** Returns null for another trial, and for a walk of a run that did not record its steps. */
export function readWalk({ lines }: Trial, { test }: PlanInput): Walk | null {
  const walk = lines && parseWalk(lines, test.nodes);
  return walk?.ok ? walk.value : null;
}

/** Changes each walk among these trials, and leaves the others as they are. */
export const changeWalks = (
  trials: readonly Trial[],
  input: PlanInput,
  change: (walk: Walk, trial: Trial) => Partial<Walk>,
): readonly Trial[] =>
  trials.map((trial, i) => {
    const walk = readWalk(trial, input);
    if (walk === null) return trial;

    const changed = buildWalk(input, { ...walk, ...change(walk, trial) });
    return createNumbering(`w${i + 1}f`)({ ...trial, ...changed });
  });

/**
 * Turns each walk that is for each node into as many walks, in which the nodes change places. The
 * names of their faults begin with the turn, as in `2/w1f3`. Other trials stay as they are.
 */
export const listTurns = (trials: readonly Trial[], input: PlanInput): readonly Trial[] =>
  trials.flatMap((trial, place) => {
    const { nodes } = input.test;
    const walk = readWalk(trial, input);
    if (!walk?.isForEachNode) return trial;

    return nodes.map((_, turn) => {
      const rename = (node: string) => nodes[(nodes.indexOf(node) + turn) % nodes.length]!;
      const steps = walk.steps.map((step) => ({
        ...step,
        away: step.away.map(rename),
        present: step.present.map(rename),
        restarts: step.restarts.map(rename),
        action: step.action && { ...step.action, node: rename(step.action.node) },
      }));
      const renamed = buildWalk(input, { ...walk, steps, isForEachNode: false });
      return createNumbering(`${turn + 1}/w${place + 1}f`)({ ...trial, ...renamed });
    });
  });

/**
 * A step ends after a time, so a slower election or a later answer would look like a fix. So the
 * trials that are to confirm one are followed by a slow copy of each of their walks. A cluster can
 * change its version only once, so such walks get no copy. Returns `trials` itself if none gets one.
 */
export function addSlowWalks(trials: readonly Trial[], input: PlanInput): readonly Trial[] {
  const walks = trials.filter((one) => readWalk(one, input)?.steps.some(changesVersion) === false);
  const slow = changeWalks(walks, input, () => ({ isSlow: true })).map(createNumbering("slow"));
  return slow.length === 0 ? trials : [...trials, ...slow];
}

const AWAIT_RECOVERY: Instruction = { kind: "await-recovery" };
const COMPETITION: Instruction = { kind: "load", load: { requests: "competing" } };

/** Turns steps into the instructions of a trial. */
function listInstructions(
  { steps, isSlow }: Walk,
  input: PlanInput,
  cast: Cast,
): readonly Instruction[] {
  const { nodes } = input.test;
  const { undoable = [] } = input.database.support.faults;
  const { holdMs, failover, writesUntilSnapshot } = cast;
  const knownMs = mayFailOver(failover) ? cast.limitMs : holdMs;
  const takeoverMs = failover ? knownMs : (input.test.recoveryTimeoutMs ?? FAILOVER_LIMIT_MS);
  const toMs = (share: number): number => Math.ceil(share * holdMs);

  // A fault can only lose data that exists, so a write and a change come first. A pass needs a
  // success of each kind of request, so a read follows.
  const actions: Instruction[] = [
    NO_LOAD,
    repeat("write", nodes, cast.limitMs),
    { kind: "send", request: "write", to: nodes, count: 1, limitMs: holdMs },
    { kind: "send", request: "read", to: nodes, count: 1, limitMs: holdMs },
  ];

  // New faults begin before the old ones end, so that the cluster cannot recover in between.
  let active: readonly string[] = [];
  const changeTo = (faults: readonly Fault[], begin = inject): void => {
    const wanted = new Map(faults.map((fault) => [JSON.stringify(fault), fault]));
    for (const [name, fault] of wanted) {
      // A fault that starts its nodes by itself may have to wait for those that are away.
      const limitMs = definitionOf(fault.f).takesAway === "restarting" ? holdMs : undefined;
      if (!active.includes(name)) actions.push({ ...begin(fault), ...(limitMs && { limitMs }) });
    }
    for (const name of active) {
      if (!wanted.has(name)) actions.push({ kind: "revert", id: name, limitMs: toMs(START) });
    }
    active = [...wanted.keys()];
  };

  const recover = (): void => {
    if (actions.at(-1) !== AWAIT_RECOVERY) actions.push(REVERT_ALL, AWAIT_RECOVERY);
    active = [];
  };

  for (const [i, step] of steps.entries()) {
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
    // A node that restarts without its data needs all the others.
    const empties =
      cast.againstKillingAll !== undefined && (step.way === "killed" || step.restarts.length > 0);
    // A node that is still starting cannot shut down in order, so a whole cluster first recovers.
    const shutsDown =
      step.way === "up" && step.restarts.length > 0 && step.restartAs === "graceful restart";
    if (empties || shutsDown) recover();
    operate("before");

    // On a link, a later delay takes the place of an earlier one. So the slow links come first.
    const delays =
      step.latency === 0 ? [] : [slowLinks({ ...cast, nodes }, nodes, toMs(step.latency))];
    const faults = [...delays, ...way.faults(step, holdMs)];
    const isHalted = faults.some(({ f }) => f === "kill" || f === "pause");
    const who = step.restarts.filter(
      (node) => !isHalted || present.includes(node) || changesVersion(step),
    );
    const restart = who.length === 0 ? null : RESTARTS[step.restartAs ?? "restart"](who);

    // The first election may end in a tie, so there is time for a second.
    const limitMs = way.isPartial || !mayFailOver(failover) ? holdMs : 2 * holdMs;
    const writeAtAbsent = {
      kind: "send",
      request: "write",
      to: away,
      count: step.absentWrites,
    } as const;
    // A node that is paused for a whole takeover gets its writes while it can still answer them.
    const writesFirst = step.until === "takeover" && step.way === "paused and cut off";
    if (writesFirst) {
      changeTo(faults.filter(({ f }) => f !== "pause"));
      actions.push({ ...writeAtAbsent, limitMs: toMs(LOCAL_WRITE) });
    }

    if (step.isBusy) {
      // A write that was acknowledged too early is lost only if the fault comes at once. So the
      // cluster must serve when the restart comes, and again when the outage does.
      const compete = (): void => void actions.push(repeat("write", nodes, limitMs), COMPETITION);
      const ongoing = way.comesFirst ? faults : delays;
      changeTo(ongoing);
      if (step.way === "lagging") actions.push(...readBothSides(step, limitMs));
      compete();
      if (restart !== null) {
        changeTo([...ongoing, restart], injectAfterWrite);
        changeTo(ongoing);
        compete();
      }
      changeTo(faults, injectAfterWrite);
    } else {
      // A power failure drops only the latest writes, so a whole cluster acknowledges one just before.
      const hitsAllNodes = step.way === "up" || who.length === nodes.length;
      const cutsPower = restart !== null && step.restartAs === "power failure" && hitsAllNodes;
      const leader = step.way === "up" ? undefined : away[0];
      const slowSyncs = step.hasSlowSyncs ? [slowDisk(leader ? present : nodes, "fsync")] : [];
      if (cutsPower || step.hasSlowSyncs) {
        recover();
        if (step.hasSlowSyncs && leader) actions.splice(-1, 1, { kind: "await-recovery", leader });
        changeTo(slowSyncs);
        actions.push(repeat("write-new", [...new Set([...away, ...present])], limitMs));
      }
      if (restart !== null) changeTo([...slowSyncs, ...faults, restart]);
      // A pass needs a request during a fault, and the walk may have no other fault.
      if (cutsPower || (restart !== null && steps.every((one) => one.way === "up"))) {
        actions.push({ kind: "send", request: "read", to: who, count: 1, limitMs: toMs(ANSWERS) });
      }
      changeTo(faults);
    }

    if (step.absentWrites > 0 && !writesFirst) actions.push(writeAtAbsent);
    // A minority may rightly refuse to take over.
    const mayServe = !way.isPartial && (step.way === "up" || present.length >= away.length);
    if (isSlow && mayServe && !end.countsMessages && mayFailOver(failover)) {
      // A node that restarts may need the absent ones, so only without one must every key be served.
      actions.push({ kind: restart ? "await-takeover" : "await-recovery", limitMs: takeoverMs });
    }
    actions.push(...end.actions(step, { holdMs, limitMs, takeoverMs, writesUntilSnapshot }));
    if (step.isBusy) actions.push(NO_LOAD);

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
    if (isSlow && (!end.countsMessages || i === steps.length - 1)) {
      actions.push({ kind: "await-answers" });
    }

    // The next takeover is measured from a whole cluster, unless these nodes stay away for it.
    const staysAway = away.every((node) => steps[i + 1]?.away.includes(node));
    if (step.until === "takeover" || (step.until === "reads and writes" && !staysAway)) recover();

    operate("after");
    if (hasUndo) {
      // A node that is no member any more must not answer from its old state.
      actions.push(repeat("write", present, limitMs), {
        kind: "send",
        request: "read",
        to: away,
        count: RECENT_KEYS,
        limitMs: toMs(ANSWERS),
      });
      changeTo([]);
      actions.push(revert(operation!), repeat("write", away, cast.limitMs));
    }
    if (hasUndo || empties || changesVersion(step)) recover();
  }
  return actions;
}

/**
 * Asks the smaller side for the latest write, and then the other. If an outage has left that write with
 * only some nodes, a read may go back in time before the lagging messages repair that (Kleppmann,
 * "Designing Data-Intensive Applications", figure 9-6).
 */
function readBothSides({ away, present }: Sides, limitMs: number): readonly Instruction[] {
  const [few, many] = away.length > present.length ? [present, away] : [away, present];
  return [
    repeat("read-sent", few, limitMs),
    { kind: "send", request: "read-sent", to: many, count: many.length, limitMs },
  ];
}

/** The number of the step, from 0, in which the instruction of a walk at this position is. */
export const findStep = ({ actions }: Trial, position: number): number =>
  actions.slice(0, position).filter((one) => one.kind === "send" && one.request === "read-latest")
    .length;

/** Gives a fault the signal or the kind of cut that the test asks for. */
function applySettings(input: PlanInput, fault: Fault, turn: number): Fault {
  if (fault.f !== "kill" && fault.f !== "partition") return fault;

  const [drawn] = drawFaults([fault.f], { ...describeDraws(input), forMs: 1, turn });
  if (fault.f === "kill" && drawn?.f === "kill" && drawn.signal) {
    return { signal: drawn.signal, ...fault };
  }
  if (fault.f === "partition" && drawn?.f === "partition" && drawn.mode) {
    return { ...fault, mode: drawn.mode };
  }
  return fault;
}
