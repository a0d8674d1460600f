/** What a workload is. Those of kvtest and those of users have the same type. */

import type { JsonObject } from "../../../checker/base/json.js";
import type { MicroOp } from "../../../checker/base/micro-op.js";
import { toKebabCase } from "../../../checker/base/text.js";
import type { Json, OpEvent } from "../../../checker/history/event.js";
import type { Checker } from "../../../checker/judge.js";
import type { CheckableWorkload } from "../../../checker/workload/workload.js";
import { createPreset, formatValue, type Options, type Preset, type Values } from "../option.js";
import type { Op } from "./generate-ops.js";
import type { Generator } from "./generator.js";

export interface TxnMapping {
  /** The transaction that executes the operation. */
  steps(f: string, value: Json): readonly MicroOp[];
  /**
   * The result for the client, from the steps in the store's reply, where `r` and `pop` carry the
   * value they found.
   */
  result(f: string, value: Json, done: readonly Json[]): Json;
}

/** A read changes nothing, so it has failed if it times out. A write may then still take effect. */
export type OperationKinds<F extends string = string> = { readonly [f in F]: "read" | "write" };

/**
 * Which operations clients invoke, and what their results must satisfy.
 *
 * @example
 * const workload = {
 *   name: "lease",
 *   operations: { acquire: "write", release: "write" },
 *   checkers: [linearizable(model)],
 * };
 * const extended = { ...workloads.bank({ accounts: 5 }), checkers: [mine] };
 */
export interface Workload<F extends string = string> {
  readonly name: string;
  /** Operations of your own. Each is a method of the database's client. */
  readonly operations?: OperationKinds<F>;
  /**
   * Creates the operations of the trials. They should be endless: the run limits their time and
   * rate. Default: random `operations` without a key or value.
   */
  readonly generator?: (parameters: WorkloadParameters) => Generator;
  /**
   * Reads these keys without changing anything. It runs after every trial, and with all keys at the
   * end. It must end with a success on every thread. Default: nothing is read between the trials.
   */
  readonly readBack?: (keys: readonly string[], parameters: WorkloadParameters) => Generator;
  /**
   * Like `readBack`, but it runs only once, after the last one, and may use up the data, as
   * draining a queue does. Default: nothing.
   */
  readonly final?: (keys: readonly string[], parameters: WorkloadParameters) => Generator;
  /**
   * How kvtest writes and reads a single key for its own measurements. Default: `read` and `write`,
   * if the database has them and the workload has no `operations` or `mapping`. Without a probe
   * kvtest measures no rate, finds no leader by itself, and compares replicas only if the database
   * has a dump.
   */
  readonly probe?: Probe;
  /**
   * What an operation writes, as steps such as `["append", key, element]`. After each trial, what
   * the probe reads must show those that were acknowledged. Default: the steps of `mapping`.
   */
  readonly writesOf?: (invocation: OpEvent) => readonly MicroOp[];
  /** Endless writes that nothing overwrites, so that every lost one shows. Default: `generator`. */
  readonly fill?: (parameters: WorkloadParameters) => Generator;
  /**
   * The few requests of one walk, each of the kind that `context.wants` names. No earlier walk has
   * sent as many as `first`, so numbers from there on make new keys. With `isSerial`, no two writes of a
   * key should overlap. Default: `generator`.
   */
  readonly walk?: (
    parameters: WorkloadParameters & { readonly first: number; readonly isSerial?: boolean },
  ) => Generator;
  /**
   * Whether a client may send its next operation before it has a reply. Only for the workloads of
   * kvtest. Default: no.
   */
  readonly isSessionless?: boolean;
  /** Checkers of your own, all of which must find the history valid. */
  readonly checkers?: readonly Checker[];
  /** Lets the checkers of kvtest judge the history, as one of this workload. */
  readonly check?: CheckableWorkload;
  /**
   * The methods that a client needs for this workload. Default: `operations`, `transact` with a
   * `mapping`, or else `read` and `write`.
   */
  readonly methods?: readonly string[];
  /** Maps operations to transactions. Absent: the client has a method for each. */
  readonly mapping?: TxnMapping;
  /**
   * Whether the transactions have the steps `scan` and `delete`, which not every client supports.
   */
  readonly scans?: boolean;
  /** The keys that an operation uses, for `readBack` and `final`. Default: its own key. */
  readonly keysOf?: (event: OpEvent) => readonly string[];
  /**
   * If present, `final` is one read per thread, which is repeated until their results satisfy this.
   */
  readonly hasConverged?: (results: readonly Json[], writes: WriteSummary) => boolean;
  /**
   * The weakest isolation level under which `check` must find nothing. Default: snapshot isolation.
   */
  readonly requiredIsolation?: string;
  /**
   * Whether `check` takes a stale read for a violation. Most isolation levels allow stale reads, so
   * the check is then expected only of a database that promises fresh ones.
   */
  readonly needsFreshReads?: boolean;
  /**
   * Whether it asks for more than any database promises, so that nothing is expected by default.
   */
  readonly needsExpect?: boolean;
  /** How long a client waits for a reply, unless the test says so. Default: as for any workload. */
  readonly timeoutMs?: number;
  /**
   * The length of the leases that its clients hold. Faults then hit single clients too, and trials
   * outlast a lease.
   */
  readonly leaseMs?: number;
  /** The options that the workload was created with. */
  readonly options?: JsonObject;
  /** Those options in words. */
  readonly description?: readonly string[];
}

/**
 * How kvtest writes and reads a single key outside of the history: for the baseline, and to compare
 * the replicas.
 */
export interface Probe {
  /** Must give the key a value. kvtest names only keys that the workload does not use. */
  write(key: string): Op;
  /** Must return the value of the key, or null if it has none. */
  read(key: string): Op;
  /** Takes that value out of the result of the read. Default: the result is the value. */
  readonly unwrap?: (result: Json, key: string) => Json;
  /** Maps these two operations to transactions. Absent: the client has a method for each. */
  readonly mapping?: TxnMapping;
}

export interface WorkloadParameters {
  readonly seed: number;
  readonly concurrency: number;
  /**
   * The number of nodes that the threads are assigned to, in turn. Default: each thread has its
   * own.
   */
  readonly homes?: number;
  /** How long the trials last. Default: not known. */
  readonly timeLimitMs?: number;
  /** Whether the trials aim at situations, which need reads of recent writes. Default: no. */
  readonly isThorough?: boolean;
  /** Whether the run measures the share of stale reads, for which keys must have a value. Default: no. */
  readonly measuresStaleness?: boolean;
}

export interface WriteSummary {
  /** The values of all acknowledged writes. */
  readonly acknowledged: readonly Json[];
  /** Number of writes with an unknown outcome. */
  readonly unknown: number;
}

export const listMethods = ({ methods, operations, mapping }: Workload): readonly string[] => {
  const builtInMethods = mapping === undefined ? ["read", "write"] : ["transact"];
  return methods ?? (operations === undefined ? builtInMethods : Object.keys(operations));
};

const KEY_PROBE: Probe = {
  write: (key) => ({ f: "write", key, value: 1 }),
  read: (key) => ({ f: "read", key, value: null }),
};

/**
 * `supported` lists the methods of the database's client. Returns null if the workload does not say
 * how it is probed, and no default fits.
 */
export function findProbe(
  { probe, operations, mapping }: Workload,
  supported: readonly string[],
): Probe | null {
  // In a workload with operations of its own, `read` and `write` may mean anything.
  const hasKeys =
    (operations ?? mapping) === undefined &&
    supported.includes("read") &&
    supported.includes("write");
  return probe ?? (hasKeys ? KEY_PROBE : null);
}

/** The part of a built-in workload that its file writes. */
export type WorkloadParts = Omit<Workload<never>, "name" | "options">;

export interface WorkloadDefinition<Shape extends Options> {
  /** What clients do, for the list of `kvtest run --workload`. */
  readonly operations: string;
  /** The violations that the workload finds, for the same list. */
  readonly finds: string;
  readonly options: Shape;
  /** Rejects options that are valid only one by one. */
  findProblems?(options: Values<Shape>): readonly string[];
  /** The defaults of options that depend on the methods of the client. */
  fitTo?(methods: readonly string[]): Partial<Values<Shape>>;
  /** Creates the workload. If that has no `check`, it gets the checker of the same name. */
  readonly create: (options: Values<Shape>) => WorkloadParts;
}

export type WorkloadPreset<Shape extends Options = Options> = Preset<Shape, Workload<never>> &
  Pick<WorkloadDefinition<Shape>, "operations" | "finds" | "findProblems" | "fitTo">;

export function defineWorkload<Shape extends Options>(
  name: string,
  { options: shape, create, ...about }: WorkloadDefinition<Shape>,
): WorkloadPreset<Shape> {
  const preset = createPreset(name, shape, (values): Workload<never> => {
    // Drops the options that have no value.
    const options: JsonObject = JSON.parse(JSON.stringify(values));
    const description = Object.entries(options).map(
      ([option, value]) => `${toKebabCase(option).replaceAll("-", " ")} ${formatValue(value)}`,
    );
    // A workload has the checker of its name, unless `create` names another.
    const check = { name } as CheckableWorkload;
    return { name, options, description, check, ...create(values) };
  });
  return Object.assign(preset, about);
}
