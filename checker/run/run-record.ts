/**
 * What kvtest records in a history about the run itself: the evidence that a pass needs besides the
 * operations.
 *
 * A run consists of *trials*. In each trial, clients work while faults are injected; then the
 * faults are reverted, the clients stop, and keys are read back. The *final phase* follows the last
 * trial. A *probe* is a request with which kvtest tests whether a node gives a service.
 */

import { isArray, isCount, isObject, type Json } from "../base/json.js";
import { countBelow } from "../base/lists.js";
import { memoize } from "../base/memoize.js";
import type { RunEvent } from "../history/event.js";
import type { History } from "../history/operation.js";
import { columnsOf, NEVER } from "../history/operation-columns.js";
import { faultIntervals } from "./fault-times.js";

/** Something that a cluster does for its clients: one kind of operation, at one node or at any. */
export type Service = {
  /** The node that gives the service; null if any node will do. */
  readonly node: string | null;
  /** A kind of operation, such as "read" or "cas"; see `listServiceKinds`. */
  readonly kind: string;
};

/** A service that the cluster did not give. */
export type FailedService = Service & {
  /** The error of the last attempt. */
  readonly error: string;
  /** If present, only the requests for this key are known to fail. */
  readonly key?: string;
};

/** The values of run events, by their `f`. */
export type RunEventValues = {
  readonly start: RunPlan;
  readonly baseline: Baseline;
  readonly exit: NodeExit;
  readonly logged: LoggedFailure;
  readonly unsent: readonly UnsentEntry[];
  readonly trial: TrialStart;
  /** A fault has taken nodes away, and is fully in effect. */
  readonly away: OutageStart;
  /** The probe keys were sent to the nodes that are not away. */
  readonly keys: ProbedKeys;
  /** A fault that has kept nodes away is about to be reverted. */
  readonly back: { readonly fault: string };
  /** What the trials have found out about the failover. */
  readonly measured: Failover;
  /** On purpose, the clients send no writes, or nothing, for a while. */
  readonly quiet: null;
  /**
   * The time of a trial is over and its faults are reverted. The clients go on until the database
   * serves them again.
   */
  readonly reverted: null;
  readonly unrecovered: LostService;
  /** During the wait for recovery, a probe has asked for a service. `error` is "" on success. */
  readonly probe: FailedService;
  /** The clients have stopped, and keys are read back. */
  readonly "read-back": null;
  /** The database reports another leader, or null if it now has none. */
  readonly leader: string | null;
  /** A timer of kvtest has fired so many milliseconds late. */
  readonly late: { readonly ms: number };
  /** Why the machine keeps a node or the run from writing, such as a full disk. */
  readonly unwritable: string;
  /**
   * The method of a user's client for this operation has returned nothing, which the history has as
   * null. This is recorded once for each method.
   */
  readonly "no-result": string;
  /** What the plan did not test, and the ids of the planned faults whose trials did not begin. */
  readonly "left-out": { readonly untested: readonly Remark[]; readonly faults: readonly string[] };
  /** The last trial has ended. What follows is the final phase. */
  readonly final: null;
  /** Every final read has succeeded. */
  readonly "final-reads": null;
  readonly replicas: ReplicaWait;
  readonly end: { readonly interrupted: boolean };
  readonly files: FileFindings;
};

/** Whether the other nodes serve every key while one node is away. */
export type Failover = {
  /** How long it takes until the last key is served; null if keys stay blocked. */
  readonly ms: number | null;
  /** The nodes whose keys were taken over, if each node was taken away in turn. */
  readonly nodes?: readonly string[];
  /** What was seen, in words, if keys stayed blocked although the definition does not say so. */
  readonly blocked?: string;
};

export const OUTAGE_KINDS = ["down", "paused", "cut off"] as const;

export type OutageStart = {
  readonly fault: string;
  readonly nodes: readonly string[];
  readonly how: (typeof OUTAGE_KINDS)[number];
  /** Whether the fault followed an acknowledgement at once. */
  readonly isAfterWrite: boolean;
};

/** What became of each probe key while nodes were away; see `outages.ts`. */
export type ProbedKeys = {
  readonly atOnce: readonly ServedKey[];
  readonly takenOver: readonly ServedKey[];
  readonly blocked: readonly string[];
};

export type ServedKey = {
  readonly key: string;
  /** The node that acknowledged the write, after any redirect. */
  readonly node: string;
  /** The time since the outage began. */
  readonly ms: number;
  /** The event that followed the acknowledgement. */
  readonly index: number;
};

/** Files that may falsify a test. The paths are those that the nodes see. */
export type FileFindings = {
  /** Files from before the run, in places where nodes keep their data. */
  readonly earlier: readonly string[];
  /** Files with keys of the test that belong to no single node. */
  readonly shared: readonly string[];
};

/** What the cluster did before the first fault, as far as probes could measure it. */
export type Baseline = {
  /** What each node served. Empty: the workload or the database allows no probes. */
  readonly services: readonly Service[];
  /** What the nodes did not serve. */
  readonly failed: readonly FailedService[];
  /** The nodes that answer the read of a key that does not exist with an error. */
  readonly failAbsent: readonly string[];
  /**
   * Operations per second that the database sustained; it may be capable of more. Null if no limit
   * was found.
   */
  readonly rate: number | null;
  /** Set if kvtest can write keys of its own, and learns which node has acknowledged them. */
  readonly canProbeKeys?: boolean;
  /** The node that leads; null if none does, or if kvtest cannot find out which. */
  readonly leader: string | null;
  /**
   * The failover as the database states it, or as an earlier cluster has shown it. Absent if it is
   * not known yet.
   */
  readonly failover?: Failover;
};

/** What the history records when a trial begins. */
export type TrialStart = {
  readonly name: string;
  /**
   * The common name of the trials that differ only in the node that they hit. Absent if that is the
   * name of the trial itself.
   */
  readonly family?: string;
  /** The ids of the faults that must begin for the run to pass. */
  readonly faults: readonly string[];
  /** The ids of the situations that the trial is meant to bring about (see `situations.ts`). */
  readonly aims?: readonly string[];
  /**
   * For a trial that assigns roles, such as "leader", to nodes: the node that plays the role in the
   * name of the trial, or else the node that plays `role`. `isConfirmed` is false if no leader was
   * found, so that the node is a guess.
   */
  readonly cast?: { readonly node: string; readonly role?: string; readonly isConfirmed: boolean };
};

/** What the history records when a run begins. */
export type RunPlan = {
  readonly nodes: readonly string[];
  /** Whether the workload reads and overwrites a few keys all the time. */
  readonly hasRegisters: boolean;
  /** The number of writes after which the database is likely to have taken a snapshot. */
  readonly writesUntilSnapshot: number;
  /**
   * Nodes that must each serve clients. Empty: any node will do, for example the current leader.
   */
  readonly serving: readonly string[];
  /**
   * Kinds of faults that nobody asked for by name, or that the nodes need not notice. They need no
   * effect.
   */
  readonly optional: readonly string[];
  /**
   * For a workload of the user: which operations are reads and which are writes. If absent, the
   * names of the operations decide.
   */
  readonly operations?: { readonly [f: string]: Json };
  /** Whether the reads after each trial are all that the checker of the workload needs. */
  readonly readsBack?: boolean;
  /**
   * What a pass needs besides its checks: that no keys stayed blocked ("takeovers"), and that the
   * trials reached their situations ("aims"). Whoever joins several runs judges the aims instead.
   */
  readonly requires: readonly string[];
  /** Whether kvtest would notice that a node exits. */
  readonly seesExits: boolean;
  /** The nodes that the definition names for writes. */
  readonly writing?: readonly string[];
  readonly load?: Load;
} & DataCoverage;

/**
 * A trial or a kind of data, such as "deletes" or the name of a shape, and what was found out about
 * it.
 */
export type Remark = { readonly what: string; readonly why: string };

/** Which data an external database gets, and what the run leaves out. */
export type DataCoverage = {
  /** The names of the shapes in use; see `../shapes.ts`. */
  readonly shapes?: readonly string[];
  readonly untested?: readonly Remark[];
  /** The shapes that the database accepted before the run, and did not return as they were. */
  readonly changed?: readonly Remark[];
  /** The shapes after which a node exited or the writes failed, before the run. */
  readonly harmful?: readonly Remark[];
  /** How to correct the definition, should it mistake another reply for a refused cas. */
  readonly refusalAdvice?: string;
};

/** What the database served before a trial, and no longer did after it. */
type LostService = {
  readonly lost: readonly FailedService[];
  readonly waitedMs: number;
  /** The wait ended at a limit that the user had set. */
  readonly isUserLimit?: boolean;
};

/** A trial as the history records it. Fields without a unit are event indexes. */
export interface RecordedTrial extends Pick<TrialStart, "name" | "family" | "faults" | "cast"> {
  readonly aims: readonly string[];
  /** The event with which the trial began. */
  readonly from: number;
  /**
   * The event at which its faults had been reverted. `reverted`, `stopped` and `to` are infinite if
   * the history ends before them.
   */
  readonly reverted: number;
  /** The event at which its clients had stopped. */
  readonly stopped: number;
  /** The event with which the next trial began. */
  readonly to: number;
  /** The time of `from`. */
  readonly fromMs: number;
  /** The time of `reverted`, which ends the measured part of the trial. */
  readonly toMs: number;
}

/** What the clients are asked to do in the trials. */
export type Load = {
  readonly clients: number;
  /** The clients and their stand-ins, which send while a client waits. Absent: there are none. */
  readonly threads?: number;
  readonly timeLimitMs: number;
  /** Operations per second; null for as many as possible, in which case none is ever due. */
  readonly rate: number | null;
  /** The data centre of each client; empty if there is only one data centre. */
  readonly datacenters: readonly string[];
};

/**
 * Numbers of operations that were due but not sent, with the invocation of the operation that was
 * in their way.
 */
export type UnsentEntry = readonly [index: number, reads: number, writes: number];

/** A node that ended although kvtest did not stop it, or that did not start again. */
export type NodeExit = {
  readonly node: string;
  /**
   * - running: it had been ready.
   * - starting: it exited before it was ready.
   * - not-ready: it was killed after a timeout.
   */
  readonly state: "running" | "starting" | "not-ready";
  /** Such as "exit code 2" or "signal SIGSEGV". */
  readonly status: string;
  /** The last lines of its log. */
  readonly log: readonly string[];
  /**
   * Why this exit is correct behaviour, or not the fault of the database. Null if neither a fault
   * nor the definition allows the exit.
   */
  readonly allowed: string | null;
};

/** A line in which a node reports its own failure. */
export type LoggedFailure = {
  readonly node: string;
  readonly text: string;
  /** Whether the definition of the database forbids such a line. */
  readonly isForbidden: boolean;
};

/**
 * How the wait for the replicas ended.
 * - agreed: they are equal.
 * - stalled: new writes were acknowledged, and nothing else changed for `waitedMs`.
 * - not-replicating: no new write succeeded.
 * - changing: they never came to rest.
 * - abandoned: kvtest gave up early, because the verdict did not depend on them.
 */
const WAIT_OUTCOMES = ["agreed", "stalled", "not-replicating", "changing", "abandoned"] as const;

export type ReplicaWait = {
  readonly outcome: (typeof WAIT_OUTCOMES)[number];
  readonly waitedMs: number;
  /** Whose limit ended the wait. */
  readonly limit?: "default" | "expected" | "shortened";
  /** The nodes that were asked for their state. */
  readonly nodes: readonly string[];
  /** The nodes that cannot be asked. */
  readonly skipped: readonly string[];
  /** After a stall, the nodes that did not even get all of the new writes. */
  readonly behind: readonly string[];
  /** `converges` is claimed, because nodes that serve no clients answer reads. */
  readonly addsClaim?: boolean;
  /** Number of nodes that hold each key; null: all. */
  readonly replicas: number | null;
  /**
   * How the states were read. Answers to reads may come from another node, so their agreement says
   * less.
   */
  readonly source: "dump" | "reads";
  /** The keys that were compared. Absent if all were. */
  readonly keys?: readonly string[];
  /** What the replicas lacked, for workloads other than registers. Absent if not measured. */
  readonly shortfall?: {
    /** The least number of acknowledged writes that no replica had. */
    readonly lost: number;
    /** The number of keys that had the value of an earlier write. */
    readonly older: number;
    /** Some of the affected keys. */
    readonly keys: readonly string[];
  };
};

/** A value with the index of its event, and the time of that event in ns. */
type Recorded<Value> = Value & { readonly index: number; readonly time: number };

/** A recorded comparison of the replicas. `from` is the event that precedes its first dump. */
export type RecordedWait = Recorded<ReplicaWait> & { readonly from: number };

/** Everything that a history says about the run that produced it. */
export interface RunRecord extends RunPlan {
  /** The ids of the planned faults. */
  readonly faults: readonly string[];
  /** Null if the history records no baseline. */
  readonly baseline: Baseline | null;
  /** Undefined if the failover was neither stated nor measured. */
  readonly failover: Failover | undefined;
  readonly exits: readonly Recorded<NodeExit>[];
  readonly logged: readonly Recorded<LoggedFailure>[];
  /** Never empty: a history that records no trials counts as one trial. */
  readonly trials: readonly RecordedTrial[];
  /** What had not returned when kvtest gave up waiting for a recovery; null if it never gave up. */
  readonly unrecovered: Recorded<LostService> | null;
  readonly probes: readonly Recorded<FailedService>[];
  /** The timers of kvtest that fired late, each with its delay. */
  readonly late: readonly Recorded<{ readonly ms: number }>[];
  /** When and why the machine first kept something from writing; null if it never did. */
  readonly unwritable: Recorded<{ readonly why: string }> | null;
  /** Index of the event that begins the final phase; null: the run did not get there. */
  readonly finalFrom: number | null;
  readonly hasFinalReads: boolean;
  readonly sharedFiles?: readonly string[];
  readonly earlierFiles?: readonly string[];
  /** Each comparison of the replicas, in their order. */
  readonly waits: readonly RecordedWait[];
  /**
   * How the run ended. It is "missing" if the history just stops, for example because kvtest was
   * killed.
   */
  readonly end: "complete" | "interrupted" | "missing";
}

/**
 * Reads the events about the run. Returns null for histories that kvtest did not record. The events
 * are untrusted, so a malformed field counts as no evidence.
 */
export const readRunRecord = memoize(({ run = [] }: History): RunRecord | null => {
  if (run.length === 0) return null;

  const last = (f: keyof RunEventValues) => run.findLast((event) => event.f === f);
  const all = <Value>(f: keyof RunEventValues, parse: (value: Json) => readonly Value[]) =>
    run
      .filter((event) => event.f === f)
      .flatMap(({ index, time, value }) => parse(value).map((one) => ({ index, time, ...one })));

  const plan = fieldsOf(last("start")?.value);
  const { operations = null } = plan;
  const { shared, earlier } = fieldsOf(last("files")?.value);
  const leftOut = fieldsOf(last("left-out")?.value);
  const trials = parseTrials(run);

  const { interrupted } = fieldsOf(last("end")?.value);
  let end: "interrupted" | "complete" | "missing" = "missing";
  if (interrupted === true) end = "interrupted";
  else if (interrupted === false && last("start")) end = "complete";

  return {
    faults: [
      ...textsOf(plan["faults"]),
      ...trials.flatMap(({ faults }) => faults),
      ...textsOf(leftOut["faults"]),
    ],
    baseline: parseBaseline(last("baseline")?.value),
    failover: parseFailover(
      last("measured")?.value ?? fieldsOf(last("baseline")?.value)["failover"],
    ),
    nodes: textsOf(plan["nodes"]),
    hasRegisters: plan["hasRegisters"] === true,
    writesUntilSnapshot: toNumber(plan["writesUntilSnapshot"]) || Infinity,
    serving: textsOf(plan["serving"]),
    optional: textsOf(plan["optional"]),
    requires: textsOf(plan["requires"]),
    ...(isObject(operations) && { operations }),
    readsBack: plan["readsBack"] === true,
    seesExits: plan["seesExits"] === true,
    ...(plan["writing"] !== undefined && { writing: textsOf(plan["writing"]) }),
    load: parseLoad(plan["load"]),
    shapes: textsOf(plan["shapes"]),
    untested: [...parseRemarks(leftOut["untested"]), ...parseRemarks(plan["untested"])],
    changed: parseRemarks(plan["changed"]),
    harmful: parseRemarks(plan["harmful"]),
    refusalAdvice: textOf(plan["refusalAdvice"]),
    exits: all("exit", (value) => [parseExit(value)]),
    logged: all("logged", parseLogged),
    trials,
    unrecovered: all("unrecovered", parseUnrecovered).at(-1) ?? null,
    probes: all("probe", (value) => parseServices([value])),
    late: all("late", (value) => [{ ms: toNumber(fieldsOf(value)["ms"]) }]),
    unwritable: all("unwritable", (value) => [{ why: textOf(value) ?? "" }])[0] ?? null,
    finalFrom: last("final")?.index ?? null,
    ...(last("files") && { sharedFiles: textsOf(shared), earlierFiles: textsOf(earlier) }),
    hasFinalReads: last("final-reads") !== undefined,
    waits: parseWaits(run),
    end,
  };
});

/** Whether the data was read back after this trial, from replicas that had come to rest. */
export function isReadAtRest(record: RunRecord, { from, to }: RecordedTrial): boolean {
  const outcome = record.waits.findLast(({ index }) => from < index && index < to)?.outcome;
  return record.readsBack === true && (outcome === "agreed" || outcome === "stalled");
}

/**
 * Whether a run of kvtest stopped while updates may still have been on their way, as after Ctrl-C.
 * Its last reads then say nothing about the state in which the nodes would have ended.
 */
export function isCutShort(history: History): boolean {
  const record = readRunRecord(history);
  if (record === null || record.end === "complete" || record.hasFinalReads) return false;
  return !isReadAtRest(record, record.trials.at(-1)!);
}

function parseBaseline(value: Json | undefined): Baseline | null {
  if (value === undefined) return null;
  const { services, failed, failAbsent, rate, leader, canProbeKeys } = fieldsOf(value);
  return {
    services: parseServices(services),
    failed: parseServices(failed),
    failAbsent: textsOf(failAbsent),
    canProbeKeys: canProbeKeys === true || undefined,
    rate: typeof rate === "number" ? rate : null,
    leader: textOf(leader) ?? null,
  };
}

function parseFailover(value: Json | undefined): Failover | undefined {
  const { ms, blocked } = fieldsOf(value);
  if (typeof ms === "number") return { ms };
  return ms === null ? { ms, blocked: textOf(blocked) } : undefined;
}

const parseServices = (value: Json = null): readonly FailedService[] =>
  objectsOf(value).flatMap(({ node, kind, error, key }) =>
    typeof kind === "string"
      ? {
          node: textOf(node) ?? null,
          kind,
          error: textOf(error) ?? "",
          key: textOf(key),
        }
      : [],
  );

function parseWaits(run: readonly RunEvent[]): readonly RecordedWait[] {
  // The dumps of a wait follow the previous wait, or the start of a read-back or of the final
  // phase.
  let from = -1;
  return run.flatMap(({ f, index, time, value }): RecordedWait | [] => {
    const before = from;
    if (f === "read-back" || f === "final" || f === "replicas") from = index;

    const wait = fieldsOf(value);
    const outcome = WAIT_OUTCOMES.find((one) => f === "replicas" && one === wait["outcome"]);
    if (outcome === undefined) return [];

    const { lost, older, keys } = fieldsOf(wait["shortfall"]);
    return {
      index,
      time,
      from: before,
      outcome,
      waitedMs: toNumber(wait["waitedMs"]),
      limit: (["expected", "shortened"] as const).find((one) => one === wait["limit"]),
      nodes: textsOf(wait["nodes"]),
      skipped: textsOf(wait["skipped"]),
      behind: textsOf(wait["behind"]),
      addsClaim: wait["addsClaim"] === true,
      replicas: typeof wait["replicas"] === "number" ? wait["replicas"] : null,
      source: wait["source"] === "reads" ? "reads" : "dump",
      ...(wait["keys"] !== undefined && { keys: textsOf(wait["keys"]) }),
      ...(isCount(lost) && isCount(older) && { shortfall: { lost, older, keys: textsOf(keys) } }),
    };
  });
}

const parseRemarks = (value: Json = null): readonly Remark[] =>
  objectsOf(value).flatMap(({ what, why }) =>
    typeof what === "string" && typeof why === "string" ? { what, why } : [],
  );

function parseTrials(run: readonly RunEvent[]): readonly RecordedTrial[] {
  // Without any trial, the position -1 stands for one that covers the whole history.
  const starts = run.flatMap(({ f }, i) => (f === "trial" ? i : []));

  return (starts.length === 0 ? [-1] : starts).map((start, i) => {
    const begin = run[start];
    const next = run[starts[i + 1] ?? run.length];
    const trialEvents = run.slice(start + 1, starts[i + 1]);
    const stop = trialEvents.find(({ f }) => f === "read-back" || f === "final") ?? next;
    const end = trialEvents.find(({ f }) => f === "reverted") ?? stop;

    const { name, family, faults, aims, cast } = fieldsOf(begin?.value);
    const { role, node, isConfirmed } = fieldsOf(cast);
    return {
      name: textOf(name) ?? "",
      family: textOf(family),
      faults: textsOf(faults),
      ...(typeof node === "string" && {
        cast: {
          node,
          role: textOf(role),
          isConfirmed: isConfirmed === true,
        },
      }),
      aims: textsOf(aims),
      from: begin?.index ?? -1,
      reverted: end?.index ?? Infinity,
      stopped: stop?.index ?? Infinity,
      to: next?.index ?? Infinity,
      fromMs: (begin?.time ?? 0) / 1e6,
      toMs: (end?.time ?? Infinity) / 1e6,
    };
  });
}

/** The trials of a history. A history of another tool counts as one trial. */
export const listTrials = (history: History): readonly RecordedTrial[] =>
  readRunRecord(history)?.trials ?? parseTrials([]);

const toNumber = (value: Json | undefined): number => (typeof value === "number" ? value : 0);

function parseLoad(value: Json | undefined): Load | undefined {
  const { clients, timeLimitMs, rate, datacenters } = fieldsOf(value);
  if (!isCount(clients) || clients === 0 || typeof timeLimitMs !== "number") return undefined;
  return {
    clients,
    timeLimitMs,
    rate: typeof rate === "number" ? rate : null,
    datacenters: textsOf(datacenters),
  };
}

/**
 * Each unsent operation becomes a sample of the latency, so a forged count must not exhaust the
 * memory.
 */
const UNSENT_MAX = 2e7;

/** The operations that were due and not sent. Null without due times, or with malformed counts. */
export function readUnsent(history: History): readonly UnsentEntry[] | null {
  if ((readRunRecord(history)?.load?.rate ?? null) === null) return null;

  const entries = (history.run ?? []).flatMap(({ f, value }) => {
    if (f !== "unsent") return [];
    return isArray(value) ? value : null;
  });

  const isEntry = (entry: Json): entry is UnsentEntry =>
    isArray(entry) && entry.length === 3 && entry.every(isCount);
  if (!entries.every(isEntry)) return null;

  const total = entries.reduce((sum, [, reads, writes]) => sum + reads + writes, 0);
  return total <= UNSENT_MAX ? entries : null;
}

export function parseExit(value: Json): NodeExit {
  const { node, state, status, log, allowed } = fieldsOf(value);
  return {
    node: textOf(node) ?? "a node",
    state: state === "starting" || state === "not-ready" ? state : "running",
    status: textOf(status) ?? "unknown status",
    log: textsOf(log),
    allowed: textOf(allowed) ?? null,
  };
}

function parseUnrecovered(value: Json): readonly LostService[] {
  const { lost, waitedMs, isUserLimit } = fieldsOf(value);
  return [
    { lost: parseServices(lost), waitedMs: toNumber(waitedMs), isUserLimit: isUserLimit === true },
  ];
}

function parseLogged(value: Json): readonly LoggedFailure[] {
  const { node, text, isForbidden } = fieldsOf(value);
  if (typeof node !== "string" || typeof text !== "string") return [];
  return [{ node, text, isForbidden: isForbidden === true }];
}

export const fieldsOf = (value: Json | undefined): { readonly [name: string]: Json | undefined } =>
  typeof value === "object" && value !== null && !isArray(value) ? value : {};

export const objectsOf = (value: Json = null) => (isArray(value) ? value.map(fieldsOf) : []);

export const textOf = (value?: Json) => (typeof value === "string" ? value : undefined);

export const textsOf = (value: Json | undefined): readonly string[] =>
  value !== undefined && isArray(value) ? value.filter((one) => typeof one === "string") : [];

/**
 * Marks the operations that belong to the load with 1, and all others with 0. The load is what was
 * invoked within the time of a trial; with the other operations, kvtest inspects the database. An
 * operation is also excluded if a fault hit its own client meanwhile, because its waiting says
 * nothing about the database.
 */
export const markLoad = memoize((history: History): Uint8Array => {
  const { count, invoked, completed, process } = columnsOf(history);
  const isLoad = new Uint8Array(count);
  for (const { from, reverted } of listTrials(history)) {
    isLoad.fill(1, countBelow(invoked, from), countBelow(invoked, reverted));
  }

  // Exclude the operations that were open during a fault of their client.
  const threads = readRunRecord(history)?.load?.clients ?? Infinity;
  const ofClients = history.faults.filter(
    ({ phase, value }) => phase === "end" || "clients" in fieldsOf(value),
  );
  for (const { id, from, to } of faultIntervals(ofClients, Infinity, ({ index }) => index)) {
    const { clients = null } = fieldsOf(ofClients.find(({ fault }) => fault === id)?.value);
    if (!isArray(clients)) continue;

    for (let row = countBelow(invoked, to) - 1; row >= 0; row--) {
      const wasOpen = completed[row] === NEVER || completed[row]! > from;
      if (wasOpen && clients.includes(process[row]! % threads)) isLoad[row] = 0;
    }
  }
  return isLoad;
});
