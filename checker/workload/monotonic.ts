/**
 * Checks that reads of several growing counters fit into one order in which no counter decreases.
 * An *observation* is what one transaction has read, and a *level* is the value that it saw for one
 * key.
 */

import { isObject, sameJson } from "../base/json.js";
import { countBelow } from "../base/lists.js";
import { formatCount } from "../base/text.js";
import { EdgeList, topological } from "../graph/digraph.js";
import { shortCycleAmong } from "../graph/short-cycle.js";
import { canonical, Interner } from "../history/canonical.js";
import type { Json } from "../history/event.js";
import { Ints } from "../history/growable.js";
import { groupRows } from "../history/int-columns.js";
import { clientOf, type History, type Operation } from "../history/operation.js";
import { addGivenOrder } from "../isolation/given-order.js";
import type { CheckResult } from "../verdict.js";
import {
  collectWitness,
  completionOf,
  locate,
  locateLongProof,
  unknownVerdict,
  unsupportedHistory,
} from "./evidence.js";
import { type MicroOp, parseMicroOps } from "./written-once.js";

export interface MonotonicOptions {
  /** Whether the order must also respect real time. Default: true. */
  readonly realTime?: boolean;
}

export interface MonotonicDetails {
  readonly keys: number;
  readonly observations: number;
  /** The number of observations that have at least two keys. */
  readonly wide: number;
  /**
   * A cycle of observations, each of which must precede the next, and the last the first. Each has
   * the reason why it must.
   */
  readonly cycle: readonly { readonly completed: number; readonly because: string }[];
}

/** The ok transactions that read anything. Objects for their values would take gigabytes. */
class Observations {
  readonly operations: Operation[] = [];
  readonly keys = new Interner();
  // For each value that was seen: the number of its observation, that of its key, and its level.
  readonly owner = new Ints();
  readonly key = new Ints();
  readonly level: number[] = [];
  /** The number of observations that have at least two keys. */
  wide = 0;

  add(op: Operation, seen: ReadonlyMap<number, number>): void {
    for (const [key, level] of seen) {
      this.owner.push(this.operations.length);
      this.key.push(key);
      this.level.push(level);
    }
    this.operations.push(op);
    if (seen.size > 1) this.wide++;
  }

  at(number: number): Observation {
    const seen = new Map<string, number>();
    const owners = this.owner.view();
    for (let i = countBelow(owners, number); owners[i] === number; i++) {
      seen.set(canonical(this.keys.values[this.key.buffer[i]!]!), this.level[i]!);
    }
    return { op: this.operations[number]!, seen };
  }
}

/** The values that one ok transaction read. */
interface Observation {
  readonly op: Operation;
  readonly seen: ReadonlyMap<string, number>;
}

/**
 * Checks ok transactions whose micro-operations add positive amounts to keys ("add") and read them
 * ("r"). The last read of each key is the transaction's observation; null means an untouched key.
 * An observation with a smaller value must come first; a cycle of these constraints, with
 * `realTime` also of real time, has no order. Sound for serializable (with `realTime` strictly
 * serializable) transactions, and for snapshot isolation if transactions that add read only their
 * own keys. Complete for ok observations: without a cycle there is an order in which no key
 * decreases. Values that cannot be reached by the additions are left to `counter`. O(n log n).
 *
 * In Jepsen's histories, `inc` and `read` return their observation as a map from keys to numbers.
 */
export const checkMonotonic = (
  history: History,
  { realTime = true }: MonotonicOptions = {},
): CheckResult<MonotonicDetails> => {
  const checker = "monotonic";
  const read = parseObservations(history);
  if (!read.ok) {
    const empty = { keys: 0, observations: 0, wide: 0, cycle: [] };
    return unsupportedHistory(checker, locate(history, read.op), read.why, empty);
  }

  const { observations } = read;
  const details: MonotonicDetails = {
    keys: observations.keys.values.length,
    observations: observations.operations.length,
    wide: observations.wide,
    cycle: [],
  };
  if (details.observations < 2) {
    return unknownVerdict(checker, "fewer than two transactions read anything", details);
  }

  if (read.torn !== null) {
    const { op, key } = read.torn;
    const because = `client ${clientOf(op)} read two values of key ${key} in one transaction without changing it (#${op.invoked})`;
    return { status: "invalid", checker, because, witness: collectWitness([op]), details };
  }

  const cycle = findCycle(observations, realTime);
  if (cycle.length > 0) {
    const shown = cycle.map((step, i) => ({
      completed: completionOf(step.op),
      because: explainPrecedence(step, cycle[(i + 1) % cycle.length] ?? step),
    }));
    const because = `some key decreases in every order: ${shown.map((step) => step.because).join("; ")}`;
    return {
      status: "invalid",
      checker,
      because,
      witness: collectWitness(cycle.map(({ op }) => op)),
      wholeProof: locateLongProof(cycle.map(({ op }) => op)),
      details: { ...details, cycle: shown },
    };
  }

  const because = `${formatCount(details.observations, "observation")} of ${formatCount(details.keys, "key")} fit into one order in which no key decreases${realTime ? ", also in real time" : ""}`;
  return { status: "valid", checker, because, witness: [], details };
};

type Read =
  | {
      readonly ok: true;
      readonly observations: Observations;
      /** The first transaction that read two values of a key without changing it. */
      readonly torn: { readonly op: Operation; readonly key: string } | null;
    }
  | { readonly ok: false; readonly op: Operation; readonly why: string };

const parseObservations = (history: History): Read => {
  const observations = new Observations();
  let torn: { readonly op: Operation; readonly key: string } | null = null;

  for (const op of history.operations) {
    const refuse = (why: string): Read => ({ ok: false, op, why });

    const isOfJepsen = (op.f === "inc" || op.f === "read") && isObject(op.result);
    const requested = isOfJepsen ? [] : parseMicroOps(op.value);
    if (requested === null && op.type === "ok" && op.f === "read") {
      return refuse(`read ${JSON.stringify(op.result).slice(0, 60)}, expected numbers by key`);
    }
    if (requested === null) continue;

    const wrong = requested.find((mop) => !isGrowing(mop));
    if (wrong !== undefined) {
      return refuse(`${JSON.stringify(wrong)}: expected reads, and additions of positive amounts`);
    }
    if (op.type !== "ok") continue;

    const completed = isOfJepsen
      ? Object.entries(op.result).map(([key, value]): MicroOp => ["r", key, value])
      : parseMicroOps(op.result);
    if (completed === null) {
      return refuse(`returned ${JSON.stringify(op.result)}, expected micro-operations`);
    }

    const seen = new Map<number, number>();
    for (const [at, [f, name, value]] of completed.entries()) {
      if (f !== "r") continue;

      const level = parseLevel(value);
      if (level === null) {
        return refuse(`read ${JSON.stringify(value)} of key ${canonical(name)}, expected a number`);
      }

      const key = observations.keys.intern(name);
      const hasChangedByItself =
        (seen.get(key) ?? level) !== level &&
        !completed.slice(0, at).some((step) => step[0] === "add" && sameJson(step[1], name));
      if (hasChangedByItself) torn ??= { op, key: canonical(name) };
      seen.set(key, level);
    }
    if (seen.size > 0) observations.add(op, seen);
  }
  return { ok: true, observations, torn };
};

const isGrowing = ([f, , value]: MicroOp): boolean =>
  f === "r" || (f === "add" && typeof value === "number" && value > 0);

/** An untouched key is smaller than every value. */
const parseLevel = (value: Json): number | null => {
  if (value === null) return Number.NEGATIVE_INFINITY;
  return typeof value === "number" ? value : null;
};

/**
 * Finds a cycle of constraints. Besides observations, the graph has a node for each value of each
 * key, which follows the observations of that value and precedes those of the next one, and a node
 * for each completion, which precedes the next completion and all later invocations. So the number
 * of edges is linear in the size of the history.
 */
const findCycle = (observations: Observations, realTime: boolean): readonly Observation[] => {
  const count = observations.operations.length;
  const edges = new EdgeList(3 * (count + observations.level.length));
  const { start, rows } = groupRows(observations.key.view(), observations.keys.values.length);
  let nodes = count;
  for (const key of observations.keys.values.keys()) {
    nodes = addLevels(edges, nodes, observations, rows.subarray(start[key], start[key + 1]));
  }

  const column = (read: (op: Operation) => number): Int32Array =>
    Int32Array.from(observations.operations, read);
  const times = {
    txns: count,
    process: column(({ process }) => process),
    begun: column(({ invoked }) => invoked),
    ended: column(completionOf),
  };
  addGivenOrder(
    times,
    realTime ? "realtime" : null,
    { begin: (node) => node, end: (node) => node, link: nodes },
    edges,
  );

  const graph = edges.forwards(nodes + count);
  if (topological(graph) !== null) return [];
  return shortCycleAmong(graph, count).map((node) => observations.at(node));
};

/** Compares without subtraction, because -Infinity - -Infinity is NaN. */
const ascending = (a: number, b: number): number => {
  if (a === b) return 0;
  return a < b ? -1 : 1;
};

/**
 * Adds a node for each value of one key, numbered from `first` on, and the edges that order the
 * observations by these values. Returns the new number of nodes.
 */
const addLevels = (
  edges: EdgeList,
  first: number,
  { owner, level: levels }: Observations,
  values: Int32Array,
): number => {
  let nodes = first;
  let previousLevelNode: number | null = null;
  let level: number | null = null;
  // The values are almost in order, which the sort of plain arrays makes use of.
  for (const value of Array.from(values).sort((a, b) => ascending(levels[a]!, levels[b]!))) {
    if (levels[value] !== level) {
      // The node of the previous value, if any, precedes all observations of this one.
      previousLevelNode = level === null ? null : nodes - 1;
      if (previousLevelNode !== null) edges.add(previousLevelNode, nodes);
      level = levels[value]!;
      nodes++;
    }

    const levelNode = nodes - 1;
    if (previousLevelNode !== null) edges.add(previousLevelNode, owner.buffer[value]!);
    edges.add(owner.buffer[value]!, levelNode);
  }
  return nodes;
};

const explainPrecedence = (a: Observation, b: Observation): string => {
  for (const [key, level] of a.seen) {
    const other = b.seen.get(key);
    if (other !== undefined && level < other) {
      return `client ${clientOf(a.op)} read key ${key} = ${formatLevel(level)} (#${a.op.invoked}) before client ${clientOf(b.op)} read ${formatLevel(other)} (#${b.op.invoked})`;
    }
  }
  return `client ${clientOf(a.op)}'s transaction (#${a.op.invoked}) completed before client ${clientOf(b.op)}'s (#${b.op.invoked}) began`;
};

const formatLevel = (level: number): string =>
  level === Number.NEGATIVE_INFINITY ? "nil" : String(level);
