/**
 * A walk as plain data: a list of steps, each of which takes some nodes away. `plan/walk.ts` turns it
 * into instructions, and `plan/walk-text.ts` into lines.
 */

import * as z from "zod";
import { oneOf } from "../../nemesis/schedule/fault-params.js";
import { NAME } from "../../nemesis/schedule/target-fields.js";

export const WAY_NAMES = [
  "cut off",
  "disconnected",
  "killed",
  "vanished",
  "paused",
  "paused and cut off",
  "cannot send",
  "cannot receive",
  "cut off from one",
  "split from as many",
  "lagging",
  "answering late",
  "with slow disks",
  "with hanging disks",
  "with failing syncs",
  "with some failing syncs",
  "with failing writes",
  "with full disks",
  "up",
] as const;

/** The ways that can drop packets. TCP needs both directions, so a one-way cut can only hold messages. */
export const TWO_WAY_CUTS: readonly (typeof WAY_NAMES)[number][] = [
  "cut off",
  "paused and cut off",
  "cut off from one",
  "split from as many",
];

export const SERVED_ENDS = [
  "write",
  "read",
  "every key",
  "takeover",
  "reads and writes",
  "many writes",
  "snapshot",
  "unusual values",
  "read-back",
  "a moment",
  "timers",
  "timeouts",
  "service",
] as const;
export const COUNTED_ENDS = ["messages after a silence", "messages after a write"] as const;
export const TIMED_END = "seconds of open writes";
export const END_NAMES = [...SERVED_ENDS, ...COUNTED_ENDS, TIMED_END] as const;

/** Latency stretches an election, so that requests and faults arrive within it. */
export const LATENCIES = { "slow links": 0.005, "very slow links": 0.02 };

export const RESTART_NAMES = [
  "restart",
  "graceful restart",
  "silent restart",
  "new address",
  "power failure",
  "torn write",
  "flipped bit",
  "truncated file",
  "upgrade",
  "downgrade",
] as const;

export const MOMENTS = ["before", "during", "after"] as const;

/** With the test, this is all that it takes to build the instructions of a walk. */
export interface Walk {
  /** The time in which the timeouts of the cluster expire. All times of the walk follow from it. */
  readonly holdMs: number;
  readonly steps: readonly WalkStep[];
  /** Set if each step lasts until the others have taken over, and its requests are answered or timed out. */
  readonly isSlow?: boolean;
}

export interface WalkStep extends Sides {
  readonly way: (typeof WAY_NAMES)[number];
  /** The latency to nodes that are "lagging". Default: none. */
  readonly lagMs?: number;
  /**
   * Whether its cut is like a pulled cable: new connections time out, and a close can get lost. Only
   * the `TWO_WAY_CUTS` can have that. Default: no, and the cut holds the messages, which is quicker.
   */
  readonly dropsPackets?: boolean;
  /** Whether clients compete, so that the step begins right after an acknowledgement. Default: no. */
  readonly isBusy?: boolean;
  /**
   * Whether syncs are slow from before a write until the restart. If the step takes a node away, the
   * leader has its part, and only the present nodes are slow. Default: no.
   */
  readonly hasSlowSyncs?: boolean;
  /** Set if the step begins in the middle of a catch-up. It then has neither load nor slow syncs. */
  readonly catchUp?: CatchUp;
  /** The nodes that are killed and started again when the step begins. */
  readonly restarts: readonly string[];
  /** What happens to them. Default: "restart". */
  readonly restartAs?: (typeof RESTART_NAMES)[number];
  /** Default: none. */
  readonly action?: StepAction;
  /** The latency of all links, as a share of `Walk.holdMs`. */
  readonly latency: number;
  /** So many writes go to the absent nodes. Their answers may come in a later step. */
  readonly absentWrites: number;
  readonly until: (typeof END_NAMES)[number];
  /** How many messages pass, if the step ends by counting them. */
  readonly messages: number;
  /** How long the writes are open, if the step ends after that time. Default: 0. */
  readonly seconds?: number;
  /** So many recent keys are read at the other nodes in the end. */
  readonly reads: number;
}

/** The nodes that return from the step before over slow links, and how much one gets until the step begins. */
export interface CatchUp {
  readonly nodes: readonly string[];
  readonly bytes: number;
}

/** An operator's action. */
export interface StepAction {
  readonly name: string;
  /** The nodes that it is about. If it has an undo, it is open for all of them at once. */
  readonly nodes: readonly string[];
  /** The node that is asked. Default: as the definition says. */
  readonly at?: string;
  /** When it begins in relation to the outage. */
  readonly when: (typeof MOMENTS)[number];
  /** Whether its undo comes only at the end of the next step. Default: no. */
  readonly staysOpen?: boolean;
}

/** A single node is on both sides. */
export interface Sides {
  readonly away: readonly string[];
  readonly present: readonly string[];
}

export const endsByCounting = ({ until }: WalkStep): boolean =>
  COUNTED_ENDS.some((end) => end === until);

/** Whether each of these nodes is on exactly one side, and no other node is. */
export function dividesNodes({ away, present }: Sides, nodes: readonly string[]): boolean {
  const expected = nodes.length === 1 ? [...nodes, ...nodes] : nodes;
  return [...away, ...present].sort().join() === expected.toSorted().join();
}

/**
 * Leaves out whatever has no effect, such as the kind of a restart that hits no node, and puts the
 * fields in the order of the schema. So two walks that do the same have the same JSON.
 */
export const normalizeWalk = ({ holdMs, steps, isSlow }: Walk): Walk => ({
  holdMs,
  steps: steps.map(normalizeStep),
  ...(isSlow === true && { isSlow }),
});

function normalizeStep(step: WalkStep): WalkStep {
  const { way, lagMs, isBusy, hasSlowSyncs, restarts, restartAs = "restart", action } = step;
  return {
    away: step.away,
    present: step.present,
    way,
    ...(way === "lagging" && { lagMs }),
    ...(step.dropsPackets === true && TWO_WAY_CUTS.includes(way) && { dropsPackets: true }),
    ...(isBusy === true && { isBusy }),
    ...(hasSlowSyncs === true && isBusy !== true && { hasSlowSyncs }),
    ...(step.catchUp && { catchUp: { nodes: step.catchUp.nodes, bytes: step.catchUp.bytes } }),
    restarts,
    ...(restarts.length > 0 && { restartAs }),
    ...(action && { action: normalizeAction(action) }),
    latency: step.latency,
    absentWrites: step.absentWrites,
    until: step.until,
    messages: endsByCounting(step) ? step.messages : 0,
    ...(step.until === TIMED_END && { seconds: step.seconds }),
    reads: step.reads,
  };
}

const normalizeAction = ({ name, nodes, at, when, staysOpen }: StepAction): StepAction => ({
  name,
  nodes,
  ...(at !== undefined && { at }),
  when,
  ...(staysOpen === true && { staysOpen }),
});

const flag = z.literal(true, "true").exactOptional();

/** The limits are those of the lines that `--faults` accepts. */
const upTo = (max: number, what: string): z.ZodInt =>
  z.int(what).nonnegative(what).max(max, `at most ${max}`);
const count = upTo(999, "a count");

/** The schema of a walk on a cluster of these nodes. */
export const describeWalk = (nodes: readonly string[]): z.ZodType<Walk> =>
  z.strictObject(
    {
      holdMs: z.number("a time").nonnegative("a time").max(9_999_999, "at most 9999999"),
      steps: z.array(describeStep(nodes), "a list of steps").min(1, "a list of steps"),
      isSlow: flag,
    },
    "a walk",
  );

function describeStep(nodes: readonly string[]): z.ZodType<WalkStep> {
  const listOfNodes = z.array(oneOf(nodes), "a list of nodes");
  const side = listOfNodes.min(1, "a list of nodes");
  const latencies = [0, ...Object.values(LATENCIES)];
  const action = {
    name: NAME,
    nodes: side,
    at: oneOf(nodes).exactOptional(),
    when: oneOf(MOMENTS),
    staysOpen: flag,
  };
  return z
    .strictObject(
      {
        away: side,
        present: side,
        way: oneOf(WAY_NAMES),
        lagMs: upTo(99_999, "a time").positive("a time").exactOptional(),
        dropsPackets: flag,
        isBusy: flag,
        hasSlowSyncs: flag,
        catchUp: z
          .strictObject(
            { nodes: side, bytes: upTo(99_999_999, "a count").positive("a count") },
            "a catch-up",
          )
          .exactOptional(),
        restarts: listOfNodes,
        restartAs: oneOf(RESTART_NAMES).exactOptional(),
        action: z.strictObject(action, "an action").exactOptional(),
        latency: z.literal(latencies, `one of ${latencies.join(", ")}`),
        absentWrites: count,
        until: oneOf(END_NAMES),
        messages: count,
        seconds: count.positive("a time").exactOptional(),
        reads: count,
      },
      "a step",
    )
    .refine(
      (step) => dividesNodes(step, nodes),
      `expected each of ${nodes.join(", ")} either in "away" or in "present"`,
    )
    .refine(
      ({ way, lagMs }) => (way === "lagging") === (lagMs !== undefined),
      'expected "lagMs" if the way is "lagging", and only then',
    )
    .refine(
      ({ catchUp, isBusy, hasSlowSyncs }) => !catchUp || !(isBusy || hasSlowSyncs),
      'expected "catchUp" only without "isBusy" and "hasSlowSyncs"',
    )
    .refine(
      (step) => !endsByCounting(step) || step.messages > 0,
      'expected "messages" of 1 or more in a step that counts them',
    );
}
