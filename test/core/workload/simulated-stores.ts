/**
 * Simulated stores for tests of generators. The first three ignore the operation, like Jepsen's
 * `quick`, `perfect` and `imperfect`; `atomicRegisters` is linearizable and `staleRegisters` is
 * not.
 */

import { draw } from "../../../checker/base/random.js";
import type { Json, OpEvent } from "../../../checker/history/event.js";
import type { SimulatedStore, StoreReply } from "./simulate-generator.js";

/** Success with the requested value; reads return null. */
const success = (op: OpEvent): StoreReply => ({ type: "ok", value: op.value });

/** Every operation succeeds immediately. */
export const instantStore = (): SimulatedStore => ({
  timing: () => ({ effectNs: 0, replyNs: 0 }),
  apply: success,
});

/** Every operation succeeds after `latencyNs`. */
export const reliableStore = (latencyNs = 10_000_000): SimulatedStore => ({
  timing: () => ({ effectNs: latencyNs, replyNs: 0 }),
  apply: success,
});

/** ok, fail, info in rotation, each after `latencyNs`. */
export const unreliableStore = (latencyNs = 10_000_000): SimulatedStore => ({
  timing: () => ({ effectNs: latencyNs, replyNs: 0 }),
  apply: (op, n) => {
    if (n % 3 === 0) return success(op);
    return n % 3 === 1
      ? { type: "fail", value: op.value, error: "refused: simulated" }
      : { type: "info", value: op.value, error: "timeout: simulated" };
  },
});

export interface RegisterStoreOptions {
  readonly seed: number;
  /**
   * Bound of two random delays, until the operation takes effect and from then until the reply, ns.
   * Default 1 ms.
   */
  readonly latencyNs?: number;
  /**
   * Share of operations whose reply is lost: `info`, for reads `fail`. Half of them took effect.
   * Default 0.
   */
  readonly lost?: number;
}

/**
 * One atomic register per key: every operation takes effect at one point in time within its
 * interval. Linearizable.
 */
export function atomicRegisters(options: RegisterStoreOptions): SimulatedStore {
  const values = new Map<string | null, Json>();
  return registers(options, values, (op) => values.get(op.key) ?? null);
}

/**
 * As `atomicRegisters`, but the share `stale` of the reads returns the value before the last
 * change, like a lagging replica. Not linearizable if such a read starts after the change was
 * acknowledged.
 */
export function staleRegisters(
  options: RegisterStoreOptions & { readonly stale: number },
): SimulatedStore {
  const values = new Map<string | null, Json>();
  const previous = new Map<string | null, Json>();
  const recording = {
    get: (key: string | null) => values.get(key),
    set(key: string | null, value: Json) {
      previous.set(key, values.get(key) ?? null);
      values.set(key, value);
    },
  };
  return registers(options, recording, (op, n) => {
    const isStale = draw(options.seed, n, "world/stale") < options.stale;
    return (isStale ? previous : values).get(op.key) ?? null;
  });
}

interface Values {
  get(key: string | null): Json | undefined;
  set(key: string | null, value: Json): unknown;
}

function registers(
  options: RegisterStoreOptions,
  values: Values,
  read: (op: OpEvent, n: number) => Json,
): SimulatedStore {
  const { seed, latencyNs = 1_000_000, lost = 0 } = options;
  return {
    timing: (n) => ({
      effectNs: Math.floor(draw(seed, n, "world/effect") * latencyNs),
      replyNs: Math.floor(draw(seed, n, "world/reply") * latencyNs),
    }),
    apply(op, n) {
      const u = draw(seed, n, "world/lost");
      if (u < lost / 2) return lostReply(op);
      const answer = execute(op, values, () => read(op, n));
      return u < lost ? lostReply(op) : answer;
    },
  };
}

/** A read without a reply changed nothing, so it counts as failed. */
const lostReply = (op: OpEvent): StoreReply => ({
  type: op.f === "read" ? "fail" : "info",
  value: op.value,
  error: "timeout: simulated",
});

function execute(op: OpEvent, values: Values, read: () => Json): StoreReply {
  if (op.f === "read") return { type: "ok", value: read() };
  if (op.f === "write") {
    values.set(op.key, op.value);
    return success(op);
  }
  if (op.f === "cas" && Array.isArray(op.value)) {
    const [from, to]: readonly Json[] = op.value;
    if ((values.get(op.key) ?? null) !== from) {
      return { type: "fail", value: op.value, error: "mismatch: simulated" };
    }
    values.set(op.key, to ?? null);
    return success(op);
  }
  return { type: "fail", value: op.value, error: `unsupported: ${op.f}` };
}
