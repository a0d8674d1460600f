/** Writes, and subscribers that receive them as a stream of changes. */

import { isArray, isObject } from "../../../checker/base/json.js";
import { uniformIndex } from "../../../checker/base/random.js";
import type { Json } from "../../../checker/history/event.js";
import { timeLimit } from "./bounds.js";
import { generateObservingOps } from "./generate-ops.js";
import type { Generator } from "./generator.js";
import { pace } from "./pacing.js";
import { DONE_STEP, PENDING_STEP } from "./step.js";
import { defineWorkload, type WorkloadParameters } from "./workload.js";

/** All keys of the workload begin with this prefix. */
export const WATCHED_PREFIX = "w";

/**
 * The value of the operation `watch`. `reconnect`: close the stream first, and resume it on the
 * next node.
 */
export type WatchRequest = { readonly subscriber: number; readonly reconnect?: true };

const KEYS = 8;
/**
 * The subscribers that move from node to node. Each node also has one that keeps its stream open
 * for as long as it can.
 */
const ROAMING_SUBSCRIBERS = 2;
/** The share of `watch`. Streams are received all the time, so it only collects what arrived. */
const WATCH_SHARE = 0.15;
/** The share of a roaming subscriber's operations that reconnect. */
const RECONNECT_SHARE = 0.1;

export const watch = defineWorkload("watch", {
  operations: "writes, and subscribers to them",
  finds: "missed, repeated or reordered changes",
  options: {},
  create: () => ({
    methods: ["write", "watch"],
    generator: (parameters) => watchOps(parameters.seed, countSubscribers(parameters)),
    final: (_, parameters) => {
      const subscribers = Array.from({ length: countSubscribers(parameters) }, (_unused, i) => i);
      return timeLimit(
        CATCH_UP_NS,
        pace(CATCH_UP_RATE, awaitMarker({ subscribers, marker: 0, behind: null, rewriteNs: 0 })),
      );
    },
    writesOf: ({ f, key, value }) => (f === "write" ? [["w", key!, value]] : []),
  }),
});

const countSubscribers = ({ concurrency, homes = concurrency }: WorkloadParameters): number =>
  homes + ROAMING_SUBSCRIBERS;

/** The first operations subscribe. The state is the process of each subscriber's open operation. */
const watchOps = (seed: number, count: number): Generator =>
  generateObservingOps<readonly (number | null)[]>({
    seed,
    state: Array.from({ length: count }, () => null),
    op(n, random, _, open) {
      const subscriber = n < count ? n : uniformIndex(random("subscriber"), count);
      const wantsWatch = n < count || random("f") < WATCH_SHARE;
      if (!wantsWatch || open[subscriber] !== null) {
        const key = `${WATCHED_PREFIX}${uniformIndex(random("key"), KEYS)}`;
        return { f: "write", key, value: n };
      }

      const isRoaming = subscriber >= count - ROAMING_SUBSCRIBERS;
      const reconnect = isRoaming && random("reconnect") < RECONNECT_SHARE;
      return { f: "watch", value: { subscriber, ...(reconnect && { reconnect }) } };
    },
    observe(open, { f, type, value, process }) {
      if (f !== "watch") return open;
      // The value is one that `op` generated.
      if (type === "invoke") return open.with((value as WatchRequest).subscriber, process);
      return open.map((one) => (one === process ? null : one));
    },
  });

const MARKER_KEY = `${WATCHED_PREFIX}End`;
/** The time limit of the final phase. */
const CATCH_UP_NS = 20e9;
/** The operations per second in the final phase. */
const CATCH_UP_RATE = 50;
/** The marker is written again after this time, and then after twice as long each time. */
const FIRST_REWRITE_NS = 0.5e9;

interface MarkerState {
  readonly subscribers: readonly number[];
  /** The value of the latest write of the marker. */
  readonly marker: number;
  /**
   * The subscribers that have not received the marker, with the one that was asked last at the end.
   * Null until the write of the marker is acknowledged.
   */
  readonly behind: readonly number[] | null;
  /** When the marker is written again. */
  readonly rewriteNs: number;
}

/**
 * Writes a marker, and asks the subscribers until all have received it: whatever they lack then,
 * they have missed. The marker is written again at growing intervals, because it may itself be
 * missed, or precede a new subscription.
 */
function awaitMarker(state: MarkerState): Generator {
  const { subscribers, marker, behind, rewriteNs } = state;
  const self: Generator = {
    next({ time, free, processes: [process = 0] }) {
      if (behind?.length === 0) return DONE_STEP;
      if (!free.includes(process)) return PENDING_STEP;

      if (behind === null || time >= rewriteNs) {
        const op = { f: "write", key: MARKER_KEY, value: marker + 1, process, time };
        const next = awaitMarker({
          ...state,
          marker: op.value,
          behind: null,
          rewriteNs: 2 * time + FIRST_REWRITE_NS,
        });
        return { kind: "op", op, next };
      }

      const [subscriber = 0, ...others] = behind;
      const op = { f: "watch", key: null, value: { subscriber }, process, time };
      return { kind: "op", op, next: awaitMarker({ ...state, behind: [...others, subscriber] }) };
    },
    update({ f, type, value }) {
      if (type !== "ok") return self;
      if (f === "write") return awaitMarker({ ...state, behind: subscribers });
      return behind !== null && hasMarker(value, marker)
        ? awaitMarker({ ...state, behind: behind.slice(0, -1) })
        : self;
    },
  };
  return self;
}

function hasMarker(result: Json, marker: number): boolean {
  const changes = isObject(result) ? (result["changes"] ?? null) : null;
  return (
    isArray(changes) &&
    changes.some((one) => isArray(one) && one[0] === MARKER_KEY && one[1] === marker)
  );
}
