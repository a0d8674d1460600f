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

import { chunk, union } from "es-toolkit";
import { HANGING_DISK } from "../../../checker/run/partial-service.js";
import { mayFailOver, WALK } from "../../../checker/run/run-record.js";
import { LONG_MS } from "../../../checker/run/situations.js";
import { definitionOf, type Fault } from "../../../nemesis/fault.js";
import { drawFaults } from "../../../nemesis/schedule/draw-faults.js";
import { completeGrudge } from "../../../nemesis/schedule/grudge.js";
import type { Damage, DiskFailure } from "../../../nemesis/system.js";
import type { Instruction, InstructionOf, Trial } from "../trial.js";
import {
  type CatchUp,
  LATENCIES,
  normalizeWalk,
  type Sides,
  type StepAction,
  type Walk,
  type WalkStep,
} from "../walk.js";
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
  type Link,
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

type WayOptions = Sides & Pick<WalkStep, "lagMs" | "dropsPackets">;

/** A way to take nodes away, or to hinder them. */
interface Way {
  readonly faults: (step: WayOptions, holdMs: number) => readonly Fault[];
  /** The fewest nodes that it takes. Default: 2. */
  readonly nodesMin?: number;
  /** Set if a leader may stay in office although it cannot serve, so that waiting is in vain. */
  readonly isPartial?: true;
  /** Set if a drawn step ends with a write, whichever end was drawn. */
  readonly needsWrite?: true;
  /** Set if it is in effect from the beginning of a busy step, and so at its restart. */
  readonly comesFirst?: true;
  /** What is wrong meanwhile, for a step that times the service. Default: from the name of the way. */
  readonly during?: string;
}

/** Cuts the absent nodes off from the first `count` of the others. */
const cutAway = ({ away, present, dropsPackets }: WayOptions, count = present.length): Fault =>
  cut(completeGrudge([away, present.slice(0, count)]), dropsPackets ? "drop" : "hold");

const killSilently = (who: readonly string[]): Fault => ({ f: "kill", who, silent: true });

const delay = (links: readonly Link[], latencyMs = 0): Fault => ({
  f: "delay",
  links,
  latencyMs,
});

/** How much longer each call takes. A power failure counts only if it comes before a sync can have ended. */
const SLOW_DISK_MS = { write: 100, fsync: 400 };

const slowDisk = (who: readonly string[], on: keyof typeof SLOW_DISK_MS): Fault => ({
  f: "disk",
  who,
  failure: { kind: "slow", on, delayMs: SLOW_DISK_MS[on] },
});

/** It outlasts every step. The calls go on when the fault ends. */
const HANG_MS = 3_600_000;

/** A leader may stay in office whatever its disk does. */
const breakDisks = (failure: DiskFailure): Way => ({
  faults: ({ away }) => [{ f: "disk", who: away, failure }],
  nodesMin: 1,
  isPartial: true,
});

const ONE_DIRECTION = "one direction was cut";

export const WAYS: Record<WalkStep["way"], Way> = {
  "cut off": { faults: (step) => [cutAway(step)] },
  // The messages on their way are lost, whereas a cut only holds them up.
  disconnected: {
    faults: ({ away, present }) => [cut(completeGrudge([away, present]), "reset")],
  },
  killed: { faults: ({ away }) => [{ f: "kill", who: away }] },
  vanished: { faults: ({ away }) => [killSilently(away)] },
  paused: { faults: ({ away }) => [{ f: "pause", who: away }] },
  // The nodes wake up alone, so that they hear from clients before they hear from their peers.
  // Their answers can be stale only if the others have written meanwhile.
  "paused and cut off": {
    needsWrite: true,
    faults: (step) => [cutAway(step), { f: "pause", who: step.away }],
  },
  "cannot send": {
    faults: ({ away, present }) => [cutOneWay(away, present, "hold")],
    during: ONE_DIRECTION,
  },
  "cannot receive": {
    faults: ({ away, present }) => [cutOneWay(present, away, "hold")],
    isPartial: true,
    during: ONE_DIRECTION,
  },
  // Two nodes compete for the others.
  "cut off from one": {
    faults: (step) => [cutAway(step, 1)],
    isPartial: true,
    during: "one link was cut",
  },
  // Two against two. A fifth node reaches both sides.
  "split from as many": {
    faults: (step) => [cutAway(step, step.away.length)],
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
  // Only syncs hang, so a node that does them in the background still sends its heartbeats.
  "with hanging disks": {
    ...breakDisks({ kind: "slow", on: "fsync", delayMs: HANG_MS }),
    during: HANGING_DISK,
  },
  "with failing syncs": breakDisks({ kind: "errors", on: "fsync" }),
  // A second try succeeds, although it saves nothing.
  "with some failing syncs": breakDisks({ kind: "errors", on: "fsync", probability: 0.5 }),
  "with failing writes": breakDisks({ kind: "errors", on: "write" }),
  "with full disks": breakDisks({ kind: "full" }),
  up: { faults: () => [], nodesMin: 1 },
};

const damageWith =
  (damage: Damage) =>
  (who: readonly string[]): Fault => ({ f: "damage", who, damage });

/** That is the end of the last record, or a few small ones. */
const TRUNCATED_BYTES = 64;

export const RESTARTS: Record<
  NonNullable<WalkStep["restartAs"]>,
  (who: readonly string[]) => Fault
> = {
  restart: (who) => ({ f: "kill", who }),
  "graceful restart": (who) => ({ f: "kill", who, signal: "SIGTERM" }),
  "silent restart": killSilently,
  "new address": (who) => ({ f: "new-address", who }),
  "power failure": cutPower,
  "torn write": damageWith({ kind: "torn" }),
  "flipped bit": damageWith({ kind: "flip" }),
  "truncated file": damageWith({ kind: "truncate", bytes: TRUNCATED_BYTES }),
  upgrade: (who) => ({ f: "upgrade", who }),
  downgrade: (who) => ({ f: "upgrade", who, to: "previous" }),
};

/** Whether the absent nodes of the step are down. */
export const killsNodes = ({ way }: WalkStep): boolean => way === "killed" || way === "vanished";

export const changesVersion = ({ restartAs, restarts }: WalkStep): boolean =>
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
  readonly actions: (step: WalkStep, bounds: Bounds) => Instruction[];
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
/** So many writes are open at each node that lacks a majority. */
const OPEN_WRITES = 2;
/** The time that a step allows for each of many writes, while other clusters share the machine. */
const SLOW_WRITE_MS = 32;

const repeat = (
  request: RequestKind,
  to: readonly string[],
  limitMs: number,
): InstructionOf<"repeat"> => ({ kind: "repeat", request, to, limitMs });

const repeatMany = (count: number, single: InstructionOf<"repeat">): Instruction => ({
  ...single,
  count,
  withinMs: single.limitMs + SLOW_WRITE_MS * count,
});

export const ENDS: Record<WalkStep["until"], End> = {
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
  // A node that has started by itself holds an election.
  timeouts: {
    actions: ({ present }, { limitMs, holdMs }) => [
      repeat("write", present, limitMs),
      wait(holdMs),
    ],
  },
  // A cut may disturb the leader only when a timeout expires. A disk that hangs does so at once.
  service: {
    actions: ({ way }, { holdMs }) => [
      {
        kind: "time-service",
        during: WAYS[way].during ?? `nodes were ${way}`,
        forMs: way === "with hanging disks" ? 0 : holdMs,
        limitMs: 2 * holdMs,
      },
    ],
  },
  // A store may give a write up, and then try it again although it can still take effect.
  "seconds of open writes": {
    actions: ({ present, seconds = 0 }) => [
      { kind: "send", request: "write", to: present, count: OPEN_WRITES * present.length },
      wait(1000 * seconds),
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
  const { instructions, stepStarts } = listInstructions(walk, input, cast);
  const actions = instructions.map((instruction, turn) =>
    instruction.kind === "inject"
      ? { ...instruction, fault: applySettings(input, instruction.fault, turn) }
      : instruction,
  );
  return { name: WALK, purpose: "walk", actions, walk: normalizeWalk(walk), stepStarts };
}

/** The same step with other nodes. `rename` must not give two nodes the same name. */
export const renameNodes = (step: WalkStep, rename: (node: string) => string): WalkStep => ({
  ...step,
  away: step.away.map(rename),
  present: step.present.map(rename),
  restarts: step.restarts.map(rename),
  ...(step.catchUp && { catchUp: { ...step.catchUp, nodes: step.catchUp.nodes.map(rename) } }),
  ...(step.action && { action: renameAction(step.action, rename) }),
});

const renameAction = (action: StepAction, rename: (node: string) => string): StepAction => ({
  ...action,
  nodes: action.nodes.map(rename),
  ...(action.at !== undefined && { at: rename(action.at) }),
});

/**
 * The position in `trial.walk.steps` of the step that has the instruction at this position. Returns null
 * for the requests before the first step, and if the trial has not recorded where its steps begin.
 */
export function findStep({ stepStarts = [] }: Trial, position: number): number | null {
  const step = stepStarts.findLastIndex((start) => start <= position);
  return step < 0 ? null : step;
}

/** The step that injects the fault with this id, by which the history knows it, or null if none does. */
export function findStepOfFault(trial: Trial, id: string): number | null {
  const position = trial.actions.findIndex((one) => one.kind === "inject" && one.id === id);
  return position < 0 ? null : findStep(trial, position);
}

const AWAIT_RECOVERY: Instruction = { kind: "await-recovery" };
const COMPETITION: Instruction = { kind: "load", load: { requests: "competing" } };

/** The instructions of a walk so far, and the faults that they leave in effect. */
class Script {
  readonly instructions: Instruction[] = [];
  readonly #holdMs: number;
  /** The ids of the faults that are in effect. */
  #active: readonly string[] = [];
  /** The action whose undo is still to come, if there is one. */
  openAction: StepAction | null = null;

  constructor(holdMs: number) {
    this.#holdMs = holdMs;
  }

  add(...instructions: readonly Instruction[]): void {
    this.instructions.push(...instructions);
  }

  /** Converts a share of the hold, such as `ANSWERS`, to milliseconds. */
  toMs(share: number): number {
    return Math.ceil(share * this.#holdMs);
  }

  /** Sends `count` requests, and waits for their answers for at most this share of the hold. */
  send(request: RequestKind, to: readonly string[], count: number, share: number): void {
    this.add({ kind: "send", request, to, count, limitMs: this.toMs(share) });
  }

  /**
   * Leaves exactly these faults in effect. The new ones begin before the old ones end, so that the
   * cluster cannot recover in between.
   */
  changeTo(faults: readonly Fault[], begin = inject): void {
    const wanted = new Map(faults.map((fault) => [inject(fault).id, fault]));
    for (const [id, fault] of wanted) {
      if (this.#active.includes(id)) continue;

      // A fault that starts its nodes by itself may have to wait for those that are away.
      const limitMs = definitionOf(fault.f).takesAway === "restarting" ? this.#holdMs : undefined;
      this.add({ ...begin(fault), ...(limitMs && { limitMs }) });
    }
    for (const id of this.#active) {
      if (!wanted.has(id)) this.add({ kind: "revert", id, limitMs: this.toMs(START) });
    }
    this.#active = [...wanted.keys()];
  }

  /** Reverts all faults, and waits until that is done. */
  revertAll(): void {
    this.add(REVERT_ALL);
    this.#active = [];
    this.openAction = null;
  }

  /**
   * Reverts all faults and waits until the cluster serves, unless that has just been done. With `leader`,
   * that node and the leader then exchange their parts.
   */
  recover(leader?: string): void {
    if (this.instructions.at(-1) !== AWAIT_RECOVERY) this.add(REVERT_ALL, AWAIT_RECOVERY);
    if (leader !== undefined) this.instructions.splice(-1, 1, { kind: "await-recovery", leader });
    this.#active = [];
    this.openAction = null;
  }
}

/** A step, with all that follows from it, from its walk and from the cluster. */
interface PlannedStep extends WalkStep {
  /** All nodes of the cluster. */
  readonly nodes: readonly string[];
  readonly cast: Cast;
  readonly bounds: Bounds;
  readonly walk: Walk;
  /** The step after this one, or null if this is the last. */
  readonly next: WalkStep | null;
  /** The slow links, if the step has any. */
  readonly delays: readonly Fault[];
  /** The faults that last for the whole step. They include the delays. */
  readonly faults: readonly Fault[];
  /** The nodes that restart. One that is killed or paused for the whole step only changes its version. */
  readonly restarted: readonly string[];
  /** The fault that restarts them, or null if there are none. */
  readonly restart: Fault | null;
  /** Whether the step has an action with an undo. Such an action may cost its node. */
  readonly hasUndo: boolean;
  /** Whether a node comes back without its data, and so needs all the others. */
  readonly emptiesNode: boolean;
  /** Whether the absent nodes are paused for a whole takeover, and so get their writes before that. */
  readonly writesBeforePause: boolean;
}

interface WalkInstructions {
  readonly instructions: readonly Instruction[];
  /** For each step, the position of its first instruction. */
  readonly stepStarts: readonly number[];
}

/** Turns the steps of a walk into instructions. Each step has four phases: begin, hold, read and end. */
function listInstructions(walk: Walk, input: PlanInput, cast: Cast): WalkInstructions {
  const { nodes } = input.test;
  const script = new Script(cast.holdMs);

  // A fault can only lose data that exists, so a write and a change come first. A pass needs a
  // success of each kind of request, so a read follows.
  script.add(
    NO_LOAD,
    repeat("write", nodes, cast.limitMs),
    { kind: "send", request: "write", to: nodes, count: 1, limitMs: cast.holdMs },
    { kind: "send", request: "read", to: nodes, count: 1, limitMs: cast.holdMs },
  );

  const stepStarts: number[] = [];
  for (const step of planSteps(walk, input, cast)) {
    stepStarts.push(script.instructions.length);
    beginStep(script, step);
    holdStep(script, step);
    readInStep(script, step);
    endStep(script, step);
  }
  return { instructions: script.instructions, stepStarts };
}

function planSteps(walk: Walk, input: PlanInput, cast: Cast): readonly PlannedStep[] {
  const { nodes } = input.test;
  const { undoable = [] } = input.database.support.faults;

  return walk.steps.map((step, i): PlannedStep => {
    // On a link, a later delay takes the place of an earlier one. So the slow links come first.
    const latencyMs = Math.ceil(step.latency * cast.holdMs);
    const delays = step.latency === 0 ? [] : [slowLinks({ ...cast, nodes }, nodes, latencyMs)];
    const faults = [...delays, ...WAYS[step.way].faults(step, cast.holdMs)];

    const isHalted = faults.some(({ f }) => f === "kill" || f === "pause");
    const restarted = step.restarts.filter(
      (node) => !isHalted || step.present.includes(node) || changesVersion(step),
    );
    const stopsNode = killsNodes(step) || step.restarts.length > 0;
    return {
      ...step,
      nodes,
      cast,
      bounds: findBounds(step, input, cast),
      walk,
      next: walk.steps[i + 1] ?? null,
      delays,
      faults,
      restarted,
      restart: restarted.length === 0 ? null : RESTARTS[step.restartAs ?? "restart"](restarted),
      hasUndo: step.action !== undefined && undoable.includes(step.action.name),
      emptiesNode: stopsNode && cast.againstKillingAll !== undefined,
      writesBeforePause: step.until === "takeover" && step.way === "paused and cut off",
    };
  });
}

function findBounds({ way }: WalkStep, { test }: PlanInput, cast: Cast): Bounds {
  const { holdMs, failover, writesUntilSnapshot } = cast;
  // The first election may end in a tie, so there is time for a second.
  const limitMs = WAYS[way].isPartial || !mayFailOver(failover) ? holdMs : 2 * holdMs;
  const knownMs = mayFailOver(failover) ? cast.limitMs : holdMs;
  const takeoverMs = failover ? knownMs : (test.recoveryTimeoutMs ?? FAILOVER_LIMIT_MS);
  return { holdMs, limitMs, takeoverMs, writesUntilSnapshot };
}

/** The first phase restarts nodes, and puts the faults of the step in the place of the earlier ones. */
function beginStep(script: Script, step: PlannedStep): void {
  // A node that is still starting cannot shut down in order, so a whole cluster first recovers.
  const shutsDown =
    step.way === "up" && step.restarts.length > 0 && step.restartAs === "graceful restart";
  // An action on several nodes is to find them all in the same state.
  const needsAllNodes = step.action?.when === "before" && step.action.nodes.length > 1;
  const followsOpenAction = step.hasUndo && script.openAction !== null;
  const needsWholeCluster =
    step.emptiesNode || (shutsDown && !step.catchUp) || step.until === "service";
  if (needsWholeCluster || needsAllNodes || followsOpenAction) script.recover();
  if (step.action?.when === "before") startAction(script, step);

  if (step.writesBeforePause) {
    script.changeTo(dropPauses(step.faults));
    script.send("write", step.away, step.absentWrites, LOCAL_WRITE);
  }

  if (step.catchUp) beginInCatchUp(script, step, step.catchUp);
  else if (step.isBusy) beginUnderLoad(script, step);
  else beginWithoutLoad(script, step);
}

/**
 * Ends the step before, while the links to its nodes are slow and stop after some bytes. The restart of this
 * step, or else its outage, comes when one has stopped. If none does within one hold, it is left out, because
 * a restart may repair what a node has got wrong in a catch-up that is over.
 */
function beginInCatchUp(
  script: Script,
  step: PlannedStep,
  { nodes: behind, bytes }: CatchUp,
): void {
  const { nodes, faults, restart, cast } = step;
  const slow: Fault = {
    f: "delay",
    links: listLinks(nodes, behind),
    latencyMs: script.toMs(LATENCIES["slow links"]),
    catchUpBytes: bytes,
  };
  const interruption = restart ?? faults.at(-1);

  script.changeTo([slow]);
  if (interruption !== undefined) {
    script.changeTo([slow, interruption], (fault) => ({
      ...inject(fault),
      after: "catch-up",
      limitMs: cast.holdMs,
    }));
  }
  script.changeTo(faults);
}

/**
 * A write that was acknowledged too early is lost only if the fault comes at once. So the cluster must
 * serve competing clients when the restart comes, and again when the outage does.
 */
function beginUnderLoad(script: Script, step: PlannedStep): void {
  const { nodes, faults, delays, restart } = step;
  const { limitMs } = step.bounds;
  const competition = [repeat("write", nodes, limitMs), COMPETITION];
  const ongoing = WAYS[step.way].comesFirst ? faults : delays;

  script.changeTo(ongoing);
  if (step.way === "lagging") script.add(...readBothSides(step, limitMs));
  script.add(...competition);

  if (restart !== null) {
    script.changeTo([...ongoing, restart], injectAfterWrite);
    script.changeTo(ongoing);
    script.add(...competition);
  }
  script.changeTo(faults, injectAfterWrite);
}

function beginWithoutLoad(script: Script, step: PlannedStep): void {
  const { nodes, away, present, faults, restart, restarted, hasSlowSyncs } = step;
  const hitsAllNodes = step.way === "up" || restarted.length === nodes.length;
  const tears = restart !== null && step.restartAs === "torn write";
  const cutsPower = restart !== null && step.restartAs === "power failure" && hitsAllNodes;

  // The leader takes the part of the node that is to be away, and its syncs are spared.
  const leader = hasSlowSyncs && step.way !== "up" ? away[0] : undefined;
  const slowSyncs = hasSlowSyncs ? [slowDisk(leader ? present : nodes, "fsync")] : [];

  // A power failure drops only the latest writes, so a whole cluster acknowledges one just before.
  if (cutsPower || hasSlowSyncs) {
    script.recover(leader);
    script.changeTo(slowSyncs);
    script.add(repeat("write-new", [...new Set([...away, ...present])], step.bounds.limitMs));
  }

  // Only a write that is still open can be torn.
  if (tears) script.add({ kind: "send", request: "write-new", to: nodes, count: nodes.length });

  if (restart !== null) {
    script.changeTo([...slowSyncs, ...faults, restart]);
    // A pass needs a request during a fault, and the walk may have no other fault.
    const hasNoOutage = step.walk.steps.every(({ way }) => way === "up");
    if (cutsPower || hasNoOutage) script.send("read", restarted, 1, ANSWERS);
  }
  script.changeTo(faults);
}

/** The second phase writes to the absent nodes, and keeps the faults for as long as `until` says. */
function holdStep(script: Script, step: PlannedStep): void {
  const { away, absentWrites, action, bounds } = step;
  // A leader that is cut off may soon step down, so it is asked at once.
  const asksFirst = action?.when === "during" && action.at !== undefined;
  if (asksFirst) startAction(script, step);
  if (absentWrites > 0 && !step.writesBeforePause) {
    script.add({ kind: "send", request: "write", to: away, count: absentWrites });
  }

  // Without a member, the present nodes may be no majority.
  const lacksMember = script.openAction?.nodes.some((node) => !away.includes(node)) === true;
  if (step.walk.isSlow && !lacksMember && mayAwaitTakeover(step)) {
    // A node that restarts may need the absent ones, so only without one must every key be served.
    const kind = step.restart === null ? "await-recovery" : "await-takeover";
    script.add({ kind, limitMs: bounds.takeoverMs });
  }

  script.add(...ENDS[step.until].actions(step, bounds));
  if (step.isBusy) script.add(NO_LOAD);
  if (action?.when === "during" && !asksFirst) startAction(script, step);
}

/** A minority may rightly refuse to take over, and a wait would release the messages that a step counts. */
function mayAwaitTakeover({ way, away, present, until, cast }: PlannedStep): boolean {
  const mayServe = !WAYS[way].isPartial && (way === "up" || present.length >= away.length);
  return mayServe && !ENDS[until].countsMessages && mayFailOver(cast.failover);
}

/** The third phase reads, while the nodes are still away. */
function readInStep(script: Script, step: PlannedStep): void {
  const { nodes, present, reads } = step;

  // Both sides are asked for the latest write. A paused node finds that request as it wakes up.
  script.send("read-latest", nodes, nodes.length, ARRIVAL);
  script.changeTo(dropPauses(step.faults));
  if (reads > 0) script.send("read", present, reads, ANSWERS);

  const holdsMessagesForNext = ENDS[step.until].countsMessages === true && step.next !== null;
  if (step.walk.isSlow && !holdsMessagesForNext) script.add({ kind: "await-answers" });
}

/** The last phase heals the cluster if that is needed. Otherwise the faults stay until the next step begins. */
function endStep(script: Script, step: PlannedStep): void {
  const { away, until, next, action, hasUndo } = step;

  // The next takeover is measured from a whole cluster, unless these nodes stay away for it.
  const staysAway = away.every((node) => next?.away.includes(node));
  if (until === "takeover" || (until === "reads and writes" && !staysAway)) script.recover();

  // A node that has ended because of its disk must run again, or the next step could not restart it.
  if (step.faults.some((one) => one.f === "disk" && one.failure.kind !== "slow")) {
    script.revertAll();
  }

  // An outage that has waited for a catch-up in vain must not stand in for the same one of the next step.
  if (step.catchUp) script.changeTo([]);

  // The writes that were open are answered, or tried again.
  if (until === "seconds of open writes") script.recover();

  if (action?.when === "after") startAction(script, step);
  const staysOpen = hasUndo && action?.staysOpen === true && next !== null;
  const undone = staysOpen ? null : script.openAction;
  if (undone !== null) undoAction(script, step, undone);

  // A node may be removed again while it still joins, because that risks no further copy.
  const joining = undone?.nodes.join();
  const isHitAgain = next?.action?.when === "before" && next.action.nodes.join() === joining;
  const waitsForNode = undone !== null && !isHitAgain;
  if (waitsForNode || step.emptiesNode || changesVersion(step)) script.recover();
}

/**
 * A slow action goes on beside the next outages, which is where it is likeliest to do harm. One with an
 * undo is a lasting state, in which no service is expected.
 */
function startAction(script: Script, { action, hasUndo, bounds }: PlannedStep): void {
  const { when, nodes, at } = action!;
  if (when === "after" || (when === "before" && hasUndo)) script.changeTo([]);

  // A node that cannot commit does not answer, and the next request must reach it meanwhile.
  const mustEnd = hasUndo ? at === undefined : nodes.length > 1;
  const limitMs = mustEnd ? bounds.holdMs : script.toMs(ANSWERS);
  for (const fault of listActionFaults(action!, hasUndo)) {
    script.add({ ...inject(fault), limitMs });
    if (!hasUndo) script.add({ ...revert(fault), limitMs: 0 });
  }
  if (hasUndo) script.openAction = action!;
}

function undoAction(script: Script, step: PlannedStep, action: StepAction): void {
  const { away, present, bounds, cast } = step;
  // A node that is no member any more must not answer from its old state.
  script.add(repeat("write", present, bounds.limitMs));
  script.send("read", union(away, action.nodes), RECENT_KEYS, ANSWERS);

  script.changeTo([]);
  script.add(...listActionFaults(action, true).map(revert), repeat("write", away, cast.limitMs));
  script.openAction = null;
}

/** An action with an undo is a state of a single node. */
const listActionFaults = ({ name, nodes, at }: StepAction, hasUndo: boolean): readonly Fault[] =>
  (hasUndo ? chunk(nodes, 1) : [nodes]).map((who) => ({
    f: "action",
    name,
    who,
    ...(at !== undefined && { at }),
  }));

const dropPauses = (faults: readonly Fault[]): readonly Fault[] =>
  faults.filter(({ f }) => f !== "pause");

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

/** Gives a fault the signal or the kind of cut that the test asks for. */
function applySettings(input: PlanInput, fault: Fault, turn: number): Fault {
  if (fault.f !== "kill" && fault.f !== "partition") return fault;

  const [drawn] = drawFaults([fault.f], { ...describeDraws(input), forMs: 1, turn });
  if (fault.f === "kill" && drawn?.f === "kill" && drawn.signal && !fault.silent) {
    return { signal: drawn.signal, ...fault };
  }
  if (fault.f === "partition" && drawn?.f === "partition" && drawn.mode) {
    return { ...fault, mode: drawn.mode };
  }
  return fault;
}
