/**
 * A run is a series of trials. Each trial injects some faults, and is then judged by itself. A plan
 * says which trials there are.
 */

import * as z from "zod";
import type { Outage } from "../../checker/run/outages.js";
import type { Failover, HealthyService, Remark } from "../../checker/run/run-record.js";
import type { SituationCount } from "../../checker/run/situation-count.js";
import { SITUATION_IDS } from "../../checker/run/situations.js";
import {
  type Fault,
  type FaultKind,
  listClients,
  nameFault,
  type TimedFault,
  TRIGGERS,
} from "../../nemesis/fault.js";
import { isPowerFailure } from "../../nemesis/faults/damage.js";
import { oneOf } from "../../nemesis/schedule/fault-params.js";
import { describeFault } from "../../nemesis/schedule/validate-schedule.js";
import { CLIENTS } from "../../nemesis/system.js";
import { describeWalk } from "./walk.js";
import { ACCESSES, REQUEST_KINDS } from "./workload/generator.js";

export const DAY_MS = 86_400_000;
const NUMBER = "a positive number";

const milliseconds = z.number(NUMBER).nonnegative(NUMBER).max(DAY_MS, "at most a day");
const faultName = z.string("a name").min(1, "a name");

const sentRequests = z
  .array(
    z.strictObject({ access: oneOf(ACCESSES), key: z.string("a key").max(1000, "a short key") }),
    "a list of requests",
  )
  .readonly();

const PURPOSES = ["named", "failover", "walk", "takeovers", "losses", "survival"] as const;

/**
 * What a trial is for.
 *
 * - named: it shows what the faults in its name do under load. They may be chosen, drawn or scheduled.
 * - failover: it measures the failover under load. The rest of the plan depends on its result.
 * - walk: it tries many outages in a row, with a few requests for each.
 * - takeovers: it is a walk that measures the failover, and needs the others to take over from each node.
 * - losses: it is a walk that needs a takeover after each other way of losing nodes, and measures none.
 * - survival: it is a walk that asks how many nodes may be down. Blocked keys are an answer to that.
 */
export type Purpose = (typeof PURPOSES)[number];

/** Whether the trial is a walk of any purpose: it has no steady load, and its faults need not all begin. */
export const isWalk = ({ purpose }: { readonly purpose: Purpose }): boolean =>
  purpose !== "named" && purpose !== "failover";

/** Whether the trial gives each takeover its whole time, and records how long it took. */
export const measuresFailover = ({ purpose }: { readonly purpose: Purpose }): boolean =>
  purpose === "failover" || purpose === "takeovers" || purpose === "survival";

/** One experiment of a run, as plain data. `faults.json` has the trials in this form. */
export type Trial = Described<typeof describeTrial>;

/** The values of the schemas that a function makes. */
type Described<Describe extends (names: string[]) => unknown> = Readonly<
  z.output<ReturnType<Describe>>
>;

/** The schema of a trial that may name these nodes or roles. */
export function describeTrial(names: readonly string[]) {
  return z
    .strictObject(
      {
        /** In the user's words, such as "leader isolated". */
        name: z.string("a name").max(10_000, "a short name"),
        purpose: oneOf(PURPOSES),
        /** Its instructions: what is done, in order, while the clients work. Afterwards all faults are reverted. */
        actions: z
          .array(describeInstruction(names), "a list of actions")
          .min(1, "a list of actions")
          .readonly(),
        /**
         * The name of all trials that differ from this trial only in the node that they hit, such as
         * "one node isolated". The default is `name`.
         */
        family: z.string("a name").max(10_000, "a short name").exactOptional(),
        /**
         * Set if the instructions name roles (see `listRoles`) instead of nodes. The roles get their
         * nodes when the trial starts, and anew after each recovery.
         */
        hasRoles: z.literal(true, "true").exactOptional(),
        /** The role or the node that the trial is about, if it is about a single node. */
        subject: z.string().max(100).exactOptional(),
        /** The steps from which the instructions of a walk were made. Early versions did not record them. */
        walk: describeWalk(names).exactOptional(),
        /**
         * For each of those steps, the position in `actions` of its first instruction. Earlier versions
         * did not record them.
         */
        stepStarts: z.array(count, "a list of positions").readonly().exactOptional(),
        /**
         * The requests that a walk has drawn while it ran, by the position of their instruction in
         * `actions`. A rerun gives them to its instructions as `same`.
         */
        sent: z.record(z.string(), sentRequests, "requests by position").exactOptional(),
        /** After this time the remaining instructions are left out. Default: no limit. */
        limitMs: milliseconds.exactOptional(),
        /** The situations that the trial is to bring about. Default: none. */
        aims: z.array(oneOf(SITUATION_IDS), "a list of situations").readonly().exactOptional(),
      },
      "a trial",
    )
    .refine(
      ({ purpose, walk, hasRoles }) => walk === undefined || (isWalk({ purpose }) && !hasRoles),
      'expected "walk" only in a trial whose purpose is a walk, and which has no roles',
    );
}

/** One instruction of a trial. `run/run-trial.ts` has one case for each kind. */
export type Instruction = Described<typeof describeInstruction>;

export type InstructionOf<Kind extends Instruction["kind"]> = Extract<Instruction, { kind: Kind }>;

const describeInstruction = (names: readonly string[]) =>
  z.discriminatedUnion(
    "kind",
    [
      describeInjection(names),
      reversion,
      describeSending(names),
      describeRepetition(names),
      // Reads each key that the trial has written, once at each of these nodes.
      z.strictObject({
        kind: z.literal("read-back"),
        to: describeNodes(names),
        /** The reading ends if no read is served for this long. */
        limitMs: milliseconds,
      }),
      passing,
      timing,
      // Replaces the load. A trial begins with `{}`, which is the load of the test.
      z.strictObject({ kind: z.literal("load"), load: describeLoad(names) }),
      z.strictObject({ kind: z.literal("sleep"), ms: milliseconds }),
      // Waits until each request of `send` has been answered, or has timed out.
      z.strictObject({ kind: z.literal("await-answers") }),
      ...waits,
    ],
    "a kind of action, such as inject, revert or sleep",
  );

/**
 * Injects a fault. The next instruction follows when the fault is in effect. With `forMs`, it follows at
 * once, and the fault ends by itself.
 */
const describeInjection = (names: readonly string[]) =>
  z.strictObject({
    kind: z.literal("inject"),
    fault: describeFault(names),
    /** The name by which `revert` and the history know the fault. */
    id: faultName,
    /** After this time the next instruction follows, even if the fault is not in effect yet. */
    limitMs: milliseconds.exactOptional(),
    // These fields mean the same as in `TimedFault`.
    forMs: milliseconds.exactOptional(),
    after: oneOf(TRIGGERS).exactOptional(),
    withinMs: milliseconds.exactOptional(),
  });

/**
 * Reverts the fault with this id, or "all" faults. After `limitMs` the next instruction follows, even if
 * a node is still starting.
 */
const reversion = z.strictObject({
  kind: z.literal("revert"),
  id: faultName,
  limitMs: milliseconds.exactOptional(),
});

const positiveCount = z.int("a count").min(1, "a count").max(1000, "at most 1000");

const describeNodes = (names: readonly string[]) =>
  z.array(oneOf(names), "a list of nodes").min(1, "a list of nodes").readonly();

/** Sends `count` requests of the workload, to the nodes in turn. */
const describeSending = (names: readonly string[]) =>
  z.strictObject({
    kind: z.literal("send"),
    request: oneOf(REQUEST_KINDS),
    to: describeNodes(names),
    count: positiveCount,
    /** The requests that an earlier run has sent here. Default: they are drawn. */
    same: sentRequests.exactOptional(),
    /** The longest wait for their answers, which may still come later. Default: none. */
    limitMs: milliseconds.exactOptional(),
  });

/** Sends a request to one node after the other, until a node that is not away has served one. */
const describeRepetition = (names: readonly string[]) =>
  z.strictObject({
    kind: z.literal("repeat"),
    request: oneOf(REQUEST_KINDS),
    to: describeNodes(names),
    limitMs: milliseconds,
    /** The request that was served here in an earlier run. Default: each is drawn. */
    same: sentRequests.exactOptional(),
    /** So many are to be served, several at a time, and each within `limitMs`. Default: 1. */
    count: z.int("a count").min(1, "a count").exactOptional(),
    /** After this time no further one of them is begun. Default: no limit. */
    withinMs: milliseconds.exactOptional(),
  });

/**
 * Waits until so many messages have passed between the nodes. All further ones are held, so that
 * the next faults fall between two messages. The next wait, `repeat` or `pass` releases them.
 */
const passing = z.strictObject({
  kind: z.literal("pass"),
  count: positiveCount,
  /** As in `MessageLimit`. */
  silenceMs: milliseconds.exactOptional(),
  limitMs: milliseconds,
});

/** Writes every probe key again and again, and records the longest time in which one was not served. */
const timing = z.strictObject({
  kind: z.literal("time-service"),
  /** What is wrong meanwhile, such as "a disk hung". */
  during: z.string("a text").max(100, "a short text"),
  /** For so long further rounds begin. */
  forMs: milliseconds,
  /** The longest wait for one round, unless the definition promises a time. */
  limitMs: milliseconds,
});

const waitFields = {
  /** The longest wait. Default: as long as the database may take to recover. */
  limitMs: milliseconds.exactOptional(),
};
const count = z.int("a count").nonnegative("a count");

/** What a trial can wait for. */
const waits = [
  // If keys were taken over, the clients have sent `count` more requests to both sides.
  z.strictObject({ kind: z.literal("await-requests"), count, ...waitFields }),
  // The nodes that are not away have acknowledged `count` more writes.
  z.strictObject({ kind: z.literal("await-writes"), count, ...waitFields }),
  // Those nodes have served every probe key.
  z.strictObject({
    kind: z.literal("await-takeover"),
    ...waitFields,
    /**
     * How long the wait lasts at least if every key is served and no takeover is seen. The absent
     * node itself may have answered, behind a redirect that the client does not report.
     */
    holdMs: milliseconds.exactOptional(),
    /** If they have, each key is also read, for at most this long. Default: it is not read. */
    readsWithinMs: milliseconds.exactOptional(),
  }),
  // Every probe key is served, emptied and upgraded nodes are back, and the roles have their nodes.
  // The trial ends here if that does not happen, or if keys stayed blocked earlier in the trial.
  z.strictObject({
    kind: z.literal("await-recovery"),
    ...waitFields,
    /** Until the next recovery, this node and the leader exchange their parts, if a leader is found. */
    leader: z.string().exactOptional(),
  }),
] as const;

/** Whether the instruction only lets time pass, while the clients go on as they are. */
export const isWait = ({ kind }: Instruction): boolean =>
  kind === "sleep" || waits.some(({ shape }) => shape.kind.value === kind);

/** How the load differs from that of the test. */
export type Load = Described<typeof describeLoad>;

const describeLoad = (names: readonly string[]) =>
  z.strictObject(
    {
      /**
       * - max: the clients do not wait between operations.
       * - fill: likewise, and they write new objects.
       * - few: they send only enough to keep asking each node.
       * - none: they send only what `send` and `repeat` ask for.
       * - competing: likewise, but a few of them also send a short burst, mostly for one key.
       */
      requests: oneOf(["max", "fill", "few", "none", "competing"]).exactOptional(),
      /** How long clients wait for a reply: all of them, those `at` one node, or those listed. */
      timeout: z
        .strictObject({
          ms: milliseconds.positive(NUMBER),
          at: oneOf(names).exactOptional(),
          clients: z.array(z.int("a client"), "a list of clients").readonly().exactOptional(),
        })
        .exactOptional(),
    },
    "an object",
  );

/** What a network leaves out of walks if it cannot count messages. */
export const UNCOUNTED_MESSAGES: Remark = {
  what: "faults between two messages",
  why: "kvtest does not carry the traffic between these nodes",
};

export const NO_FAULT = "no fault";

/**
 * The roles in a cluster of this size, one for each node. A smaller cluster has some of the roles
 * of a larger one.
 */
export const listRoles = (count: number): readonly string[] =>
  Array.from({ length: count }, (_, i) => {
    if (i === 0) return "leader";
    return i === count - 1 ? "follower" : `follower-${i + 1}`;
  });

export const listFaults = (
  trials: readonly Trial[],
): readonly Pick<TimedFault, "id" | "fault" | "after">[] =>
  trials
    .flatMap(({ actions }) => actions.filter((instruction) => instruction.kind === "inject"))
    .map(({ id, fault, after }) => ({ id, fault, after }));

export const POWER_FAILURE = "power failure";
export const SLOW_DISK = "slow disk";
export const FAILED_SYNC = "failed sync";

/**
 * Names what these faults do, without duplicates. That is mostly their kind. But a power failure says
 * nothing about damaged files, and a slow disk nothing about a full one.
 */
export const listEffects = (faults: readonly Fault[]): readonly string[] => [
  ...new Set(
    faults.flatMap((fault) => {
      if (fault.f === "damage" && isPowerFailure(fault.damage)) return POWER_FAILURE;
      if (fault.f !== "disk") return nameFault(fault);

      const { failure } = fault;
      if (failure.kind === "slow") return SLOW_DISK;
      return failure.kind === "errors" && failure.on === "fsync" ? [fault.f, FAILED_SYNC] : fault.f;
    }),
  ),
];

/** Whether what a fault of the trial loses depends on what a node has synced. */
export const needsSyncs = (trial: Trial): boolean =>
  listEffects(listFaults([trial]).map(({ fault }) => fault)).some(
    (effect) => effect === POWER_FAILURE || effect === FAILED_SYNC,
  );

/** Whether a fault of the trial loses only a part of what was not synced. */
export const losesParts = (trial: Trial): boolean =>
  listFaults([trial]).some(({ fault }) =>
    fault.f === "damage"
      ? fault.damage.kind === "torn"
      : listEffects([fault]).includes(FAILED_SYNC),
  );

/** Only a minority may lose synced data, and a rerun gives the parts of a walk to other nodes. */
export const isDamagingWalk = (trial: Trial): boolean =>
  isWalk(trial) && listEffects(listFaults([trial]).map(({ fault }) => fault)).includes("damage");

/** A cluster has the previous version only until its first such trial. */
export const hasUpgrades = (trial: Trial): boolean =>
  listFaults([trial]).some(({ fault }) => fault.f === "upgrade");

export const hasInstruction = ({ actions }: Trial, kind: Instruction["kind"]): boolean =>
  actions.some((instruction) => instruction.kind === kind);

/** Puts an instruction at this position. Each other instruction stays in its step. */
export function insertInstruction(trial: Trial, position: number, added: Instruction): Trial {
  const actions = trial.actions.toSpliced(position, 0, added);
  const stepStarts = trial.stepStarts?.map((start) => (start < position ? start : start + 1));
  return { ...trial, actions, ...(stepStarts && { stepStarts }) };
}

/** Whether the trial has this load at some time. */
export const hasLoad = ({ actions }: Trial, requests: Load["requests"]): boolean =>
  actions.some(
    (instruction) => instruction.kind === "load" && instruction.load.requests === requests,
  );

/** What a request, a write, a takeover and a recovery usually take. */
const USUAL_MS = { request: 2, write: 5, takeover: 1500, recovery: 500 };

/** Most steps of a walk hit no leader, so they take only about this share of their limits. */
const USUAL_SHARE = 0.2;

function estimateInstruction(instruction: Instruction): number {
  switch (instruction.kind) {
    case "inject":
    case "revert":
    case "send":
    case "load":
    case "await-answers":
      return 0;
    case "repeat":
    case "read-back":
    case "pass":
      return Math.ceil(USUAL_SHARE * instruction.limitMs);
    case "sleep":
      return instruction.ms;
    case "time-service":
      return instruction.forMs;
    case "await-requests":
      return Math.min(instruction.limitMs ?? Infinity, instruction.count * USUAL_MS.request);
    case "await-writes":
      return Math.min(instruction.limitMs ?? Infinity, instruction.count * USUAL_MS.write);
    case "await-takeover":
      return Math.min(instruction.limitMs ?? Infinity, USUAL_MS.takeover);
    case "await-recovery":
      return Math.min(instruction.limitMs ?? Infinity, USUAL_MS.recovery);
    default:
      return instruction satisfies never;
  }
}

/** The time that the waits of these trials usually take, in ms. */
export const estimateDuration = (trials: readonly Pick<Trial, "actions">[]): number =>
  trials
    .flatMap(({ actions }) => actions)
    .reduce((ms, instruction) => ms + estimateInstruction(instruction), 0);

/** What a plan learns from a trial. */
export interface TrialResult {
  /** The faults that took effect. */
  readonly effective: readonly Fault[];
  readonly outages: readonly Outage[];
  /** What is known about the failover after the trial. */
  readonly failover?: Failover;
  /** The time since the first trial of the run began. */
  readonly elapsedMs: number;
}

/** What a plan needs to know about its cluster. */
export type Measured = Pick<HealthyService, "leader" | "failover">;

/** Says which trials a run has. */
export interface Plan {
  /**
   * The trials that are expected before the run. The run may still change them, and there are
   * none if they are drawn at random.
   */
  readonly known: readonly Trial[];
  readonly needs: FaultNeeds;
  /** Whether its faults are drawn, so that one may be impossible when its time comes. Default: all must begin. */
  readonly drawsFaults?: boolean;
  /**
   * Whether each trial chooses its own load and its nodes. Neither a rate nor a leader is then measured
   * before the first one. Default: no.
   */
  readonly choosesLoad?: boolean;
  /** The kinds of faults that need no effect. Default: those that the test lists. */
  readonly optionalFaults?: readonly string[];
  /**
   * Yields each trial after receiving the result of the previous trial. Returns what the plan has
   * left out.
   */
  trials(run: Measured): AsyncGenerator<Trial, readonly Remark[], TrialResult>;
}

/** What the other nodes did while these were away. */
export interface ServiceWithout {
  readonly nodes: readonly string[];
  /** The kind of request for which some key stayed blocked, or null if none did. */
  readonly blocked: "read" | "write" | null;
}

/**
 * How a trial has ended. After the first three, its data was read back.
 *
 * - whole: it has run all its steps.
 * - late: so it has, but its cluster was parked for a while.
 * - stalled: a wait for writes or probes was in vain, so it has left out the steps after that.
 * - no-takeover: it needed a takeover and got none, although its cluster has had one and the machine was not busy.
 * - cut: its time limit, a failure or a stop has ended it.
 * - waiting: likewise, after its cluster was parked.
 */
export const TRIAL_ENDS = ["whole", "late", "stalled", "no-takeover", "cut", "waiting"] as const;
export type TrialEnd = (typeof TRIAL_ENDS)[number];

/** Whether the trial got to its read-back, and so could have shown a loss. */
export const isReadBack = (end: TrialEnd): boolean =>
  end === "whole" || end === "late" || end === "stalled";

/** What a cluster of a search says about the trial that it has run and read back. */
export interface TrialReport {
  /** What the faults that took effect did, as `listEffects` names it. */
  readonly effects: readonly string[];
  /** Whether the situation at which the trial aims has come about, if it aims at one. */
  readonly aim?: Pick<SituationCount, "name" | "count" | "obstacle" | "isRuledOut">;
  /** The failover, if the trial has measured it. */
  readonly failover?: Failover;
  /** Of a walk that asks how many nodes may be down: what it has found in each outage. */
  readonly services?: readonly ServiceWithout[];
  /** Of a rerun: the situations that it went through, or that are ruled out. */
  readonly situations?: readonly string[];
  /** The traits of this trial and of the earlier ones of its cluster, whose harm may show only now. */
  readonly traits?: readonly string[];
  readonly end: TrialEnd;
  /** Whether the cluster takes no further trial, because it is broken or has done what it can. */
  readonly isLast: boolean;
}

/** The next trial of a cluster of a search. */
export interface PickedTrial {
  readonly trial: Trial;
  /** The trials that come before it, and have the same report. Default: none. */
  readonly earlier?: readonly Trial[];
  /** The failover that any cluster has measured. */
  readonly failover?: Failover;
  /** For so long the search goes on whatever this cluster does. */
  readonly leftMs?: number;
  /** The signatures of the defects after which the cluster goes on. Default: none. */
  readonly accepted?: readonly string[];
  /** Whether its single requests do without competing clients. Default: no. */
  readonly isSerial?: boolean;
  /**
   * Whether it repeats a trial that has failed. Its report then names its situations, and its cluster ends
   * unless the replicas were seen to agree. Default: no.
   */
  readonly isRerun?: boolean;
}

/**
 * Gives a cluster of a search its next trial. It gets the report of the trial before, and resolves
 * with null if the cluster is to end.
 */
export type PickTrial = (ended: TrialReport | null) => Promise<PickedTrial | null>;

/**
 * Asks a search for the machine. Resolves once no other cluster works, or the cluster that asks is
 * stopped. The search begins no further trial until that cluster has ended. With `stopsParked`, it also
 * stops the clusters that only wait, and can then no longer pass.
 */
export type MakeRoom = (stopsParked?: boolean) => Promise<void>;

/** What the cluster must be set up for before it starts. */
export interface FaultNeeds {
  readonly kinds: readonly FaultKind[];
  /** The single clients that faults may hit. Only they need links of their own. */
  readonly clients: readonly string[];
  /** The distributions of delays. */
  readonly distributions: readonly string[];
  /**
   * Whether the links that all clients share are slowed down too. Default: only those between
   * nodes, and of single clients.
   */
  readonly slowsClients?: boolean;
  /** Whether kvtest should carry the traffic between the nodes, as walks want. Default: no. */
  readonly isRelayed?: boolean;
  /** Whether the trials send no unusual keys and values, so that none need be tried. Default: no. */
  readonly isPlain?: boolean;
  /**
   * Whether the syncs of the nodes are followed from their first start on, which slows them down.
   * Default: only during the trials that need that.
   */
  readonly followsSyncs?: boolean;
}

export const NO_NEEDS: FaultNeeds = { kinds: [], clients: [], distributions: [] };

/** What these trials need, in addition to `more`. */
export function findNeeds(trials: readonly Trial[], more = NO_NEEDS): FaultNeeds {
  const faults = listFaults(trials).map(({ fault }) => fault);
  const distributions = faults.flatMap((fault) =>
    fault.f === "delay" ? (fault.distribution ?? "uniform") : [],
  );
  const links = faults.flatMap((fault) => ("links" in fault ? fault.links : []));
  return mergeNeeds(more, {
    kinds: faults.map(({ f }) => f),
    clients: faults.flatMap(listClients),
    distributions,
    slowsClients: links.some(({ from, to }) => from === CLIENTS || to === CLIENTS),
    isRelayed:
      trials.some((trial) => isWalk(trial) || hasInstruction(trial, "pass")) ||
      faults.some((fault) => "catchUpBytes" in fault),
  });
}

const mergeNeeds = (a: FaultNeeds, b: FaultNeeds): FaultNeeds => ({
  kinds: [...new Set([...a.kinds, ...b.kinds])],
  clients: [...new Set([...a.clients, ...b.clients])],
  distributions: [...new Set([...a.distributions, ...b.distributions])],
  ...((a.slowsClients === true || b.slowsClients === true) && { slowsClients: true }),
  ...((a.isRelayed === true || b.isRelayed === true) && { isRelayed: true }),
  ...((a.followsSyncs === true || b.followsSyncs === true) && { followsSyncs: true }),
});

/** Whether the trial is a walk that sends only plain keys and values. */
export const isPlainWalk = (trial: Trial): boolean =>
  isWalk(trial) &&
  !trial.actions.some(
    (instruction) => "request" in instruction && instruction.request === "write-unusual",
  );
