/**
 * A simulated transactional store for tests of workloads and checkers: serializable, or with a
 * planted anomaly.
 */

import { isReadOnlyTxn, type MicroOp } from "../../../checker/base/micro-op.js";
import { draw, uniformIndex } from "../../../checker/base/random.js";
import type { Json, OpEvent } from "../../../checker/history/event.js";
import type { TxnMapping } from "../../../src/core/workload/workload.js";
import type { SimulatedStore, StoreReply } from "./simulate-generator.js";

export interface TxnStoreOptions {
  readonly seed: number;
  readonly mapping: TxnMapping;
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
  /** The anomaly in a share of the transactions. Default: none. */
  readonly anomaly?: { readonly kind: TxnAnomaly; readonly share: number };
}

/**
 * stale: the transaction reads an older state, and its writes overwrite the current one (lost
 * update). fractured: each key is read from a different state. forgotten: the transaction is
 * acknowledged but its writes are dropped. repeated: the writes are applied twice. aborted: the
 * reply is `fail` although the transaction was committed.
 */
export type TxnAnomaly = "stale" | "fractured" | "forgotten" | "repeated" | "aborted";

/** Maximum age of an older state, in commits. */
const PAST_MAX = 8;

type Writes = ReadonlyMap<string, Json>;

interface Version {
  readonly commit: number;
  readonly value: Json;
}

/** Strictly serializable, except for the planted anomaly. */
export function transactionalStore(options: TxnStoreOptions): SimulatedStore {
  const { seed, mapping: dialect, latencyNs = 1_000_000, lost = 0, anomaly } = options;
  /** The versions of each key, oldest first. */
  const versions = new Map<string, Version[]>();
  let commits = 0;
  const commit = (writes: Writes): void => {
    if (writes.size > 0) commits++;
    for (const [key, value] of writes) {
      const version = { commit: commits, value };
      const earlier = versions.get(key);
      if (earlier === undefined) versions.set(key, [version]);
      else earlier.push(version);
    }
  };
  /** Reads the state after a number of commits. */
  const readAt = (key: string, commit: number): Json =>
    versions.get(key)?.findLast((version) => version.commit <= commit)?.value ?? null;
  const drawCommit = (n: number, label: string): number => {
    const age = Math.min(commits, PAST_MAX);
    return commits - age + uniformIndex(draw(seed, n, label), age + 1);
  };
  const execute = (op: OpEvent, n: number): StoreReply => {
    const planted =
      anomaly !== undefined && draw(seed, n, "world/lie") < anomaly.share ? anomaly.kind : null;
    const steps = dialect.steps(op.f, op.value);
    const base = planted === "stale" ? drawCommit(n, "world/moment") : commits;
    const commitOf = (key: string): number =>
      planted === "fractured" ? drawCommit(n, `world/moment ${key}`) : base;
    const done = applySteps(steps, versions, (key) => readAt(key, commitOf(key)));
    if (done === null) return { type: "fail", value: op.value, error: "mismatch: simulated" };
    if (planted !== "forgotten") commit(done.writes);
    if (planted === "repeated") {
      commit(applySteps(steps, versions, (key) => readAt(key, commits))?.writes ?? new Map());
    }
    if (planted === "aborted" && done.writes.size > 0) {
      return { type: "fail", value: op.value, error: "conflict: simulated" };
    }
    return { type: "ok", value: dialect.result(op.f, op.value, done.answers) };
  };
  return {
    timing: (n) => ({
      effectNs: Math.floor(draw(seed, n, "world/effect") * latencyNs),
      replyNs: Math.floor(draw(seed, n, "world/reply") * latencyNs),
    }),
    apply(op, n) {
      const u = draw(seed, n, "world/lost");
      const isRead = isReadOnlyTxn(dialect.steps(op.f, op.value));
      const lostReply: StoreReply = {
        type: isRead ? "fail" : "info",
        value: op.value,
        error: "timeout: simulated",
      };
      if (u < lost / 2) return lostReply;
      const answer = execute(op, n);
      return u < lost ? lostReply : answer;
    },
  };
}

/** Applies the steps to a state. Returns null if a step fails. */
function applySteps(
  steps: readonly MicroOp[],
  stored: ReadonlyMap<string, unknown>,
  read: (key: string) => Json,
): { readonly writes: Writes; readonly answers: readonly Json[] } | null {
  const writes = new Map<string, Json>();
  const answers: Json[] = [];
  for (const step of steps) {
    const [f, key] = step;
    const held = writes.has(key) ? writes.get(key)! : read(key);
    const list: readonly Json[] = Array.isArray(held) ? held : [];
    if (f === "r") answers.push([f, key, held]);
    else if (f === "scan") {
      const keys = [...stored.keys(), ...writes.keys()].filter(
        (one) => one >= key && one < step[2],
      );
      const rows = keys.map(
        (one) => [one, writes.has(one) ? writes.get(one)! : read(one)] as const,
      );
      answers.push([f, key, Object.fromEntries(rows.filter(([, value]) => value !== null))]);
    } else if (f === "delete") {
      if (held === null) return null;
      writes.set(key, null);
      answers.push(step);
    } else if (f === "w") writes.set(key, step[2]);
    else if (f === "append") writes.set(key, [...list, step[2]]);
    else if (f === "include") {
      if (!list.includes(step[2])) writes.set(key, [...list, step[2]]);
    } else if (f === "add") {
      const sum = (typeof held === "number" ? held : 0) + step[2];
      if (sum < (step[3] ?? Number.NEGATIVE_INFINITY)) return null;
      writes.set(key, sum);
    } else {
      answers.push([f, key, list[0] ?? null]);
      if (list.length > 0) writes.set(key, list.slice(1));
    }
    if (f === "w" || f === "append" || f === "include" || f === "add") {
      answers.push([f, key, step[2]]);
    }
  }
  return { writes, answers };
}
