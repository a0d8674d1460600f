/**
 * What kvtest records in a history about the run itself: the evidence that a pass needs besides the
 * operations.
 *
 * A run consists of *trials*. In each trial, clients work while faults are injected; then the
 * faults are reverted, the clients stop, and keys are read back. The *final phase* follows the last
 * trial. A *probe* is a request with which kvtest tests whether a node gives a service.
 */

// oxlint-disable promise/valid-params -- the rule takes `z.catch` for the method of a promise

import { sumBy } from "es-toolkit";
import * as z from "zod/mini";
import { isArray, isObject, type Json, type JsonObject } from "../base/json.js";
import { countBelow } from "../base/lists.js";
import { memoize } from "../base/memoize.js";
import type { RunEvent } from "../history/event.js";
import type { History } from "../history/operation.js";
import { columnsOf, NEVER } from "../history/operation-columns.js";
import { EXCUSE_REASONS, type Excuse, excuseOnce, joinExcuses } from "./excuses.js";
import { faultIntervals } from "./fault-times.js";

/** The values of run events, by their `f`. */
export type RunEventValues = {
  readonly start: RunStarted;
  readonly baseline: HealthyService;
  readonly exit: NodeExit;
  readonly missed: MissedWrite;
  readonly logged: LoggedFailure;
  readonly assertion: Assertion;
  /** The probe keys were written again and again during a fault. */
  readonly service: TimedService;
  readonly unsent: readonly UnsentEntry[];
  readonly trial: TrialStart;
  /** A fault has taken nodes away, and is fully in effect. */
  readonly away: OutageStart;
  /** The probe keys were sent to the nodes that are not away. */
  readonly keys: ProbedKeys;
  /** Those nodes have served only some requests of a kind, so all probe keys were tried at last. */
  readonly "last-keys": LastKeys;
  /** A fault that has kept nodes away is about to be reverted. */
  readonly back: { readonly fault: string };
  /** kvtest has waited for nodes that had lost their data, or changed their version. */
  readonly returned: NodeReturn;
  /** What the trials have found out about the failover. */
  readonly measured: Failover;
  /** So many messages have passed between the nodes. All others are held until the next step. */
  readonly held: {
    readonly messages: number;
    readonly passed: readonly { readonly from: string; readonly to: string }[];
  };
  /** On purpose, the clients send nothing, or only single requests, for a while. */
  readonly quiet: null;
  /**
   * The time of a trial is over and its faults are reverted. The clients go on until the database
   * serves them again.
   */
  readonly reverted: null;
  /** No fault has been in effect for a few failovers. The text says what is still wrong. */
  readonly parked: string;
  /** The wait for a parked cluster has succeeded. */
  readonly unparked: Parsed<typeof unparked>;
  readonly unrecovered: LostService;
  /** kvtest has restarted all nodes of a cluster that did not recover. */
  readonly restarted: Restart;
  /** The clients have stopped, and keys are read back. */
  readonly "read-back": null;
  /** The database reports another leader, or null if it now has none. */
  readonly leader: string | null;
  /** A node was asked about itself. No verdict rests on that. */
  readonly status: NodeStatus;
  /** A timer of kvtest has fired so many milliseconds late. */
  readonly late: Parsed<typeof lateTimer>;
  /** The disk of the run was measured to be full. The text says what to do. */
  readonly unwritable: string;
  /** A node has failed with an error about a folder that kvtest keeps read-only. The text says what to do. */
  readonly "read-only": string;
  /** An answer or a wait does not count. */
  readonly excused: Parsed<typeof excused>;
  /** Reads have returned this key, and no dump had it before or after. From here on, keys are read. */
  readonly "partial-dump": string;
  /** A signal or a search has asked the run to stop. */
  readonly stopping: null;
  /**
   * The method of a user's client for this operation has returned nothing, which the history has as
   * null. This is recorded once for each method.
   */
  readonly "no-result": string;
  /** What the plan did not test, and the ids of the planned faults whose trials did not begin. */
  readonly "left-out": Parsed<typeof leftOut>;
  /** The last trial has ended. What follows is the final phase. */
  readonly final: null;
  /** Every final read has succeeded. */
  readonly "final-reads": null;
  readonly replicas: ReplicaWait;
  readonly end: { readonly interrupted: boolean };
  readonly files: FileFindings;
};

// A history is untrusted, so what is malformed counts as no evidence. A field that has a fallback
// gets it, and the rest of its event still counts. Any other malformed field voids its object.
const maybe = <T>(schema: z.ZodMiniType<T>) => z.catch(z.optional(schema), undefined);
const orNull = <T>(schema: z.ZodMiniType<T>) => z.catch(z.nullable(schema), null);
const textOr = (fallback: string) => z.catch(z.string(), fallback);
const flag = z.catch(z.boolean(), false);
const amount = z.catch(z.number(), 0);
const count = z.int().check(z.nonnegative());

/** A list without its malformed items. Anything but a list counts as an empty one. */
const listOf = <T>(item: z.ZodMiniType<T>): z.ZodMiniType<readonly T[]> =>
  z.pipe(
    z.catch(z.array(orNull(item)), []),
    z.transform((items) => items.filter((one) => one !== null)),
  );
const texts = listOf(z.string());

type Parsed<Schema> = Readonly<z.output<Schema>>;

/** Something that a cluster does for its clients: one kind of operation, at one node or at any. */
export type Service = Parsed<typeof service>;
const service = z.object({
  /** The node that gives the service; null if any node will do. */
  node: orNull(z.string()),
  /** A kind of operation, such as "read" or "cas"; see `listServiceKinds`. */
  kind: z.string(),
});

/** A service that the cluster did not give. */
export type FailedService = Parsed<typeof failedService>;
const failedService = z.extend(service, {
  /** The error of the last attempt. */
  error: textOr(""),
  /** If present, only the requests for this key are known to fail. */
  key: maybe(z.string()),
});

/**
 * Whether the other nodes serve every key while one node is away. As long as that is neither stated
 * nor measured, there is no such value.
 */
export type Failover = Parsed<typeof failover>;
const failover = z.discriminatedUnion("state", [
  z.object({
    state: z.literal("known"),
    /** How long it takes until the last key is served. */
    ms: z.number(),
    /** The nodes whose keys were taken over, if each node was taken away in turn. */
    nodes: z.optional(texts),
  }),
  // The definition says that keys stay blocked.
  z.object({
    state: z.literal("never"),
    /** Set if nobody has stated that, but other settings leave no node to go on. */
    isImplied: maybe(z.boolean()),
  }),
  // Keys stayed blocked although the definition does not say so. `blocked` has what was seen.
  z.object({ state: z.literal("blocked"), blocked: z.string() }),
]);

/** Whether nothing says that the keys of an absent node stay blocked. */
export const mayFailOver = (given: Failover | undefined): boolean =>
  given === undefined || given.state === "known";

/** The failover with its time, if the database is known to have one. */
export const ifKnown = (
  given: Failover | undefined,
): Extract<Failover, { state: "known" }> | undefined =>
  given?.state === "known" ? given : undefined;

export type OutageStart = Parsed<typeof outageStart>;
export const outageStart = z.object({
  fault: z.string(),
  nodes: texts,
  how: z.enum(["down", "paused", "cut off"]),
  /** Whether the fault followed an acknowledgement at once. */
  isAfterWrite: flag,
});

export type NodeReturn = Parsed<typeof nodeReturn>;
export const nodeReturn = z.object({
  nodes: texts,
  after: z.enum(["wipe", "upgrade"]),
  waitedMs: amount,
  /** Why the nodes do not count as back, or null if they do. */
  missing: orNull(z.string()),
});

export type ServedKey = Parsed<typeof servedKey>;
const servedKey = z.object({
  key: z.string(),
  /** The node that acknowledged the write, after any redirect. */
  node: z.string(),
  /** The time since the outage began. */
  ms: count,
  /** The event that followed the acknowledgement. */
  index: count,
  /** When the last probe was sent that failed at the node through which the key was then served. */
  refusedMs: maybe(count),
});

/** What became of each probe key while nodes were away; see `outages.ts`. */
export type ProbedKeys = Parsed<typeof probedKeys>;
const probedKeys = z.object({
  served: listOf(servedKey),
  blocked: texts,
  /** The leader that the database then reported, in place of one that was away. */
  successor: maybe(z.string()),
});

export const readProbedKeys = (fields: JsonObject): ProbedKeys => probedKeys.parse(fields);

/** The probe keys that were not served at the end of an outage, although they were tried for `ms`. */
export type LastKeys = Parsed<typeof lastKeys>;
export const lastKeys = z.object({ kind: z.enum(["read", "write"]), blocked: texts, ms: count });

/** Files that may falsify a test. The paths are those that the nodes see. */
export type FileFindings = Parsed<typeof fileFindings>;
const fileFindings = z.object({
  /** Files from before the run, in places where nodes keep their data. */
  earlier: texts,
  /** Files with keys of the test that belong to no single node. */
  shared: texts,
});

/**
 * The value of a probe in the history. A "routed" probe goes the way of a client of the workload whose
 * home is the node. A "direct" probe goes to the node itself.
 */
export type ProbeRequest = Parsed<typeof probeRequest>;
export const probeRequest = z.object({ kind: z.string(), route: z.enum(["routed", "direct"]) });

/** What the cluster did before the first fault, as far as probes could measure it. */
export type HealthyService = Parsed<typeof baseline>;
const baseline = z.object({
  /** What each node served. Empty: the workload or the database allows no probes. */
  services: listOf(service),
  /** What the nodes did not serve. */
  failed: listOf(failedService),
  /** Set if some kind of the `services` was seen only in the first requests, and then failed everywhere. */
  hasStopped: maybe(z.boolean()),
  /** The nodes that answer the read of a key that does not exist with an error. */
  failAbsent: texts,
  /**
   * Operations per second that the database sustained; it may be capable of more. Null if no limit
   * was found.
   */
  rate: orNull(z.number()),
  /** Set if kvtest can write keys of its own, and learns which node has acknowledged them. */
  canProbeKeys: maybe(z.boolean()),
  /** The node that leads; null if none does, or if kvtest cannot find out which. */
  leader: orNull(z.string()),
  /**
   * The failover as the database states it, or as an earlier cluster has shown it. Absent if it is
   * not known yet.
   */
  failover: maybe(failover),
});

/** What the history records when a trial begins. */
export type TrialStart = Parsed<typeof trialStart>;
const trialStart = z.object({
  name: textOr(""),
  /**
   * The common name of the trials that differ only in the node that they hit. Absent if that is the
   * name of the trial itself.
   */
  family: maybe(z.string()),
  /** Set if the trial has no load, so that it measures neither latency nor availability. */
  isWalk: maybe(z.boolean()),
  /** The ids of the faults that must begin for the run to pass. */
  faults: texts,
  /** The ids of the situations that the trial is meant to bring about (see `situations.ts`). */
  aims: z.optional(texts),
  /**
   * For a trial that assigns roles, such as "leader", to nodes: the node that plays the role in the
   * name of the trial, or else the node that plays `role`. `isConfirmed` is false if no leader was
   * found, so that the node is a guess.
   */
  cast: maybe(z.object({ node: z.string(), role: maybe(z.string()), isConfirmed: flag })),
});

/**
 * A trial or a kind of data, such as "deletes" or the name of an edge case, and what was found out
 * about it.
 */
export type Remark = Parsed<typeof remark>;
const remark = z.object({
  what: z.string(),
  why: z.string(),
  /** Set if `why` says how the user can have it tested. */
  isOptIn: maybe(z.boolean()),
  /** The requests and replies that show it, a line for each. */
  exchanges: z.optional(texts),
  /** Set if a fault has missed what it is for, as a power failure does that cannot reach the data. */
  preventsPass: maybe(z.boolean()),
});
const remarks = listOf(remark);

/** What a fault could not reach, according to the value of its end event. */
export const readSpared = (value: Json): readonly Remark[] =>
  remarks.safeParse(fieldsOf(value)["untested"]).data ?? [];

/** Which data an external database gets, and what the run leaves out. */
export type DataCoverage = Parsed<typeof dataCoverage>;
const dataCoverage = z.object({
  /** The names of the edge cases in use; see `../edge-cases.ts`. */
  edgeCases: z.optional(texts),
  /** Whether the usual keys of walks were sent without the prefix of the run. */
  hasBareKeys: maybe(z.boolean()),
  /** Set if 0 was sent as another number although no edge case is in use. Earlier releases do not say. */
  avoidsZero: maybe(z.boolean()),
  untested: z.optional(remarks),
  /** The edge cases that the database accepted before the run, and did not return as they were. */
  changed: z.optional(remarks),
  /** The edge cases after which a node exited or the writes failed, before the run. */
  harmful: z.optional(remarks),
  /** How to correct the definition, should it mistake another reply for a refused cas. */
  refusalAdvice: maybe(z.string()),
  /** How the definition can declare what an unexpected reply to a read means. */
  replyAdvice: maybe(z.string()),
  /** Whether the client is code of the user, so that its errors are exceptions of that code. */
  hasUserClient: maybe(z.boolean()),
});

/** What the clients are asked to do in the trials. */
const load = z.object({
  clients: count.check(z.positive()),
  /** The clients and their stand-ins, which send while a client waits. Absent: there are none. */
  threads: maybe(z.number()),
  timeLimitMs: z.number(),
  /** Operations per second; null for as many as possible, in which case none is ever due. */
  rate: orNull(z.number()),
});

/** What the history records when a run begins. */
export type RunStarted = Parsed<typeof runStarted>;
const runStarted = z.extend(dataCoverage, {
  nodes: texts,
  /** The ids of planned faults that belong to no trial. */
  faults: z.optional(texts),
  /** Whether the workload reads and overwrites a few keys all the time. */
  hasRegisters: flag,
  /** The number of writes after which the database is likely to have taken a snapshot. */
  writesUntilSnapshot: z.catch(z.number().check(z.positive()), Infinity),
  /**
   * Nodes that must each serve clients. Empty: any node will do, for example the current leader.
   */
  serving: texts,
  /**
   * Kinds of faults that nobody asked for by name, or that the nodes need not notice. They need no
   * effect.
   */
  optional: texts,
  /**
   * For a workload of the user: which operations are reads and which are writes. If absent, the
   * names of the operations decide.
   */
  operations: maybe(z.custom<JsonObject>(isObject)),
  /** Whether the reads after each trial are all that the checker of the workload needs. */
  readsBack: maybe(z.boolean()),
  /** Set if the database has no request for the whole state of a node. */
  lacksDump: maybe(z.boolean()),
  /** Whether kvtest would notice that a node exits. */
  seesExits: flag,
  /** The nodes that the definition names for writes. */
  writing: z.optional(texts),
  load: maybe(load),
});

const leftOut = z.object({ untested: remarks, faults: texts });
const unparked = z.object({ waitedMs: count });
const lateTimer = z.object({ ms: amount });

/** What a node has said about itself, or why it has not. */
export type NodeStatus = Parsed<typeof nodeStatus>;
const nodeStatus = z.object({
  node: z.string(),
  /** By their paths in the reply, such as `raft/term`. */
  fields: maybe(z.record(z.string(), z.union([z.string(), z.number(), z.boolean(), z.null()]))),
  error: maybe(z.string()),
});

/** The answers of the nodes to the request for their status, in their order. */
export const listStatuses = ({ run = [] }: History) =>
  run.flatMap(({ f, index, time, value }) => {
    const status = f === "status" ? nodeStatus.safeParse(value).data : undefined;
    return status === undefined ? [] : [{ index, time, ...status }];
  });

/** How busy the machine was while a parked cluster was waited for. */
export type WaitLoad = Parsed<typeof waitLoad>;
const waitLoad = z.object({
  /** The largest share of the time in which a thread of a node waited for a processor. */
  starvedShare: maybe(z.number()),
  /** If the search has made room for the cluster: for how long it then waited. The share is of that time. */
  aloneMs: maybe(z.number()),
});

/** What the database served before a trial, and no longer did after it. */
type LostService = Parsed<typeof lostService>;
const lostService = z.extend(waitLoad, {
  lost: listOf(failedService),
  waitedMs: amount,
  /** The wait ended at a limit that the user had set. */
  isUserLimit: maybe(z.boolean()),
  /** The wait ended early, because the lost reads succeeded right after a probe had written. */
  endedByWrite: maybe(z.boolean()),
});

type Restart = Parsed<typeof restart>;
const restart = z.object({
  /** The index of its first event. */
  from: amount,
  /** Whether probes could read and write again, and how long they were tried. */
  serves: z.boolean(),
  waitedMs: amount,
});

/**
 * Numbers of operations that were due but not sent, with the invocation of the operation that was
 * in their way: `[index, reads, writes]`.
 */
export type UnsentEntry = Parsed<typeof unsentEntry>;
const unsentEntry = z.tuple([count, count, count]);

/** What the log of a node says about its exit. */
export type ExitCause = Parsed<typeof exitCause>;
const exitCause = z.object({
  /**
   * - fatal: an error after which its runtime ends a process, such as a panic.
   * - error: its last error, which it may have survived.
   * - new: no error was recognised, so these are lines whose form it had not logged before.
   */
  kind: z.enum(["fatal", "error", "new"]),
  /** The error, or the last new line. It is empty if nothing is new. */
  why: z.string(),
  /** The error and the top of its stack, or the last new lines. */
  lines: texts,
});

/** A node that ended although kvtest did not stop it, or that did not start again. */
export type NodeExit = Parsed<typeof nodeExit>;
export const nodeExit = z.object({
  node: textOr("a node"),
  /**
   * - running: it had been ready.
   * - starting: it exited before it was ready.
   * - first-start: likewise, when its cluster was new.
   * - not-ready: it was killed after a timeout.
   */
  state: z.catch(z.enum(["running", "starting", "first-start", "not-ready"]), "running"),
  /** Such as "exit code 2" or "signal SIGSEGV". */
  status: textOr("unknown status"),
  /** The last lines of its log. */
  log: texts,
  /** What all of its log says about the exit. Default: what `log` does. */
  cause: maybe(exitCause),
  /**
   * Why this exit is correct behaviour, or not the fault of the database. Null if neither a fault
   * nor the definition allows the exit.
   */
  allowed: orNull(z.string()),
  /** The kind of that reason. Default: may-exit. */
  excuse: maybe(z.enum(EXCUSE_REASONS)),
});

const excused = z.object({ reason: z.enum(EXCUSE_REASONS), example: textOr("") });

/** An acknowledged write of the smoke test that reads have missed, although the test forbids that. */
export type MissedWrite = Parsed<typeof missedWrite>;
const missedWrite = z.object({
  /** Such as "no write to n1 reached another node within 60 s". */
  what: z.string(),
  /** The node whose read is shown. */
  node: z.string(),
  /** The write and that read, with their replies. */
  exchanges: texts,
});

/** A line in which a node reports its own failure. */
export type LoggedFailure = Parsed<typeof loggedFailure>;
const loggedFailure = z.object({
  node: z.string(),
  text: z.string(),
  /** Whether the definition of the database forbids such a line. */
  isForbidden: flag,
});

/** What a node has written about an assertion in its own code. */
export type Assertion = Parsed<typeof assertion>;
const assertion = z.object({
  node: z.string(),
  kind: z.enum(["always", "sometimes", "reachable", "unreachable"]),
  /** It names the assertion. */
  message: z.string(),
  /** Such as "raft.go:12, in Step". It is empty if the node has not said that. */
  place: textOr(""),
  /**
   * A "pending" one should come about at some time, and has not yet. Of an "unreadable" one nothing is
   * known, and `message` quotes its text.
   */
  state: z.enum(["pending", "reached", "broken", "unreadable"]),
  /** Of a broken one: the values that the node has added, as JSON. */
  details: maybe(z.string()),
});

/** The longest time in which the nodes that could reach each other did not serve some probe key. */
export type TimedService = Parsed<typeof timedService>;
const timedService = z.extend(waitLoad, {
  /** What was wrong meanwhile, such as "a disk hung". */
  during: z.string(),
  waitedMs: amount,
  /** Whether that wait has ended because all keys were served. */
  isServed: flag,
  /** The time that the definition promises, if it does. */
  promisedMs: maybe(z.number()),
});

/**
 * How the wait for the replicas ended.
 * - agreed: they are equal.
 * - stalled: new writes were acknowledged, and nothing else changed for `waitedMs`.
 * - not-replicating: no new write succeeded.
 * - changing: they never came to rest.
 * - abandoned: kvtest gave up early, because the verdict did not depend on them.
 */
export type ReplicaWait = Parsed<typeof replicaWait>;
const replicaWait = z.extend(waitLoad, {
  outcome: z.enum(["agreed", "stalled", "not-replicating", "changing", "abandoned"]),
  waitedMs: amount,
  /** Whose limit ended the wait. */
  limit: maybe(z.enum(["default", "expected", "recovery", "shortened"])),
  /** The nodes that were asked for their state. */
  nodes: texts,
  /** The nodes that cannot be asked. */
  skipped: texts,
  /** After a stall, the nodes that did not even get all of the new writes. */
  behind: texts,
  /** `converges` is expected, because nodes that serve no clients answer reads. */
  expectsConvergence: maybe(z.boolean()),
  /** Number of nodes that hold each key; null: all. */
  replicas: orNull(z.number()),
  /**
   * How the states were read. Answers to reads may come from another node, so their agreement says
   * less.
   */
  source: z.catch(z.enum(["dump", "reads"]), "dump"),
  /** The keys that were compared. Absent if all were. */
  keys: z.optional(texts),
  /** What the replicas lacked, for workloads other than registers. Absent if not measured. */
  shortfall: maybe(
    z.object({
      /** The least number of acknowledged writes that no replica had. */
      lost: count,
      /** The invocations of those that had replaced a value. */
      invoked: maybe(z.array(count)),
      /** The number of keys that had the value of an earlier write. */
      older: count,
      /** Some of the affected keys. */
      keys: texts,
    }),
  ),
});

/** A trial as the history records it. Fields without a unit are event indexes. */
export interface RecordedTrial extends TrialStart {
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

/** A value with the index of its event, and the time of that event in ns. */
type Recorded<Value> = Value & { readonly index: number; readonly time: number };

/** A recorded comparison of the replicas. `from` is the event that precedes its first dump. */
export type RecordedWait = Recorded<ReplicaWait> & { readonly from: number };

/** Everything that a history says about the run that produced it. */
export interface RunRecord extends RunStarted {
  /** The ids of the planned faults. */
  readonly faults: readonly string[];
  /** Null if the history records no baseline. */
  readonly baseline: HealthyService | null;
  /** Undefined if the failover was neither stated nor measured. */
  readonly failover: Failover | undefined;
  readonly exits: readonly Recorded<NodeExit>[];
  readonly missed?: Recorded<MissedWrite>;
  readonly logged: readonly Recorded<LoggedFailure>[];
  readonly assertions: readonly Recorded<Assertion>[];
  readonly timedServices: readonly Recorded<TimedService>[];
  /** Never empty: a history that records no trials counts as one trial. */
  readonly trials: readonly RecordedTrial[];
  /** What had not returned when kvtest gave up waiting for a recovery; null if it never gave up. */
  readonly unrecovered: Recorded<LostService> | null;
  /** What a restart of all nodes did about that, if there was one. */
  readonly restarted?: Restart;
  /** What was wrong with the cluster, if it was still parked at the end. */
  readonly parked?: string;
  /** How long each wait took for which the cluster was parked, and after which it went on. */
  readonly slowRecoveriesMs: readonly number[];
  /** The timers of kvtest that fired late, each with its delay. */
  readonly late: readonly Recorded<RunEventValues["late"]>[];
  /** When and why the machine first kept something from writing; null if it never did. */
  readonly unwritable: {
    readonly index: number;
    readonly why: string;
    readonly reason: "full-disk" | "read-only";
  } | null;
  /** The answers and waits that did not count when they were recorded. */
  readonly excuses: readonly Excuse[];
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

const PARTIAL_DUMP: Remark = {
  what: "the replicas themselves",
  why: "the dump lacks keys that reads return",
  isOptIn: true,
};

/** Reads the events about the run. Returns null for histories that kvtest did not record. */
export const readRunRecord = memoize(({ run = [] }: History): RunRecord | null => {
  if (run.length === 0) return null;

  const last = (f: keyof RunEventValues) => run.findLast((event) => event.f === f);
  // A value that is no object counts as one without fields, so that an exit, say, does not vanish.
  const all = <Value>(f: keyof RunEventValues, schema: z.ZodMiniType<Value>) =>
    run
      .filter((event) => event.f === f)
      .flatMap(({ index, time, value }) => {
        const parsed = schema.safeParse(fieldsOf(value));
        return parsed.success ? [{ index, time, ...parsed.data }] : [];
      });
  const parseLast = <Value>(f: keyof RunEventValues, schema: z.ZodMiniType<Value>) =>
    schema.parse(fieldsOf(last(f)?.value));

  const plan = parseLast("start", runStarted);
  const omitted = parseLast("left-out", leftOut);
  const before = last("baseline") ? parseLast("baseline", baseline) : null;
  const files = all("files", fileFindings).at(-1);
  const unwritable = run.find(({ f }) => f === "unwritable" || f === "read-only");
  const parking = run.findLast(({ f }) => f === "parked" || f === "unparked");
  const trials = parseTrials(run);

  // The dumps of a wait follow the previous wait, or the start of a read-back or of the final
  // phase.
  const bounds = run.filter(({ f }) => f === "read-back" || f === "final" || f === "replicas");
  const waits = all("replicas", replicaWait).map((wait) => ({
    ...wait,
    from: bounds.findLast(({ index }) => index < wait.index)?.index ?? -1,
  }));

  const { interrupted } = fieldsOf(last("end")?.value);
  let end: "interrupted" | "complete" | "missing" = "missing";
  if (interrupted === true) end = "interrupted";
  else if (interrupted === false && last("start")) end = "complete";

  return {
    ...plan,
    faults: [plan, ...trials, omitted].flatMap(({ faults = [] }) => faults),
    untested: [
      ...(last("partial-dump") ? [PARTIAL_DUMP] : []),
      ...omitted.untested,
      ...(plan.untested ?? []),
    ],
    baseline: before,
    failover: last("measured") ? parseLast("measured", maybe(failover)) : before?.failover,
    exits: all("exit", nodeExit),
    missed: all("missed", missedWrite)[0],
    logged: all("logged", loggedFailure),
    assertions: all("assertion", assertion),
    timedServices: all("service", timedService),
    trials,
    unrecovered: all("unrecovered", lostService).at(-1) ?? null,
    restarted: all("restarted", restart).at(-1),
    parked: parking?.f === "parked" ? textOf(parking.value) : undefined,
    slowRecoveriesMs: all("unparked", unparked).map(({ waitedMs }) => waitedMs),
    late: all("late", lateTimer),
    unwritable: unwritable
      ? {
          index: unwritable.index,
          why: textOf(unwritable.value) ?? "",
          reason: unwritable.f === "read-only" ? "read-only" : "full-disk",
        }
      : null,
    excuses: joinExcuses(all("excused", excused).map((one) => excuseOnce(one.reason, one.example))),
    finalFrom: last("final")?.index ?? null,
    sharedFiles: files?.shared,
    earlierFiles: files?.earlier,
    hasFinalReads: last("final-reads") !== undefined,
    waits,
    end,
  };
});

/**
 * The answers to the probes that were sent like requests of clients while kvtest waited for a
 * recovery. `error` is "" for a success, and `time` is that of the answer in ns.
 */
export const listRecoveryProbes = memoize((history: History) =>
  (history.probes ?? []).flatMap(({ value, node, type, error, invoked, completedTime: time }) => {
    const { kind, route } = probeRequest.safeParse(value).data ?? {};
    const isInRecovery = listTrials(history).some(
      ({ reverted, stopped }) => reverted < invoked && invoked < stopped,
    );
    if (route !== "routed" || time === null || !isInRecovery) return [];
    return { node, kind: kind!, time, error: type === "ok" ? "" : (error ?? type) };
  }),
);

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

function parseTrials(run: readonly RunEvent[]): readonly RecordedTrial[] {
  // Without any trial, the position -1 stands for one that covers the whole history.
  const starts = run.flatMap(({ f }, i) => (f === "trial" ? i : []));

  return (starts.length === 0 ? [-1] : starts).map((start, i) => {
    const begin = run[start];
    const next = run[starts[i + 1] ?? run.length];
    const trialEvents = run.slice(start + 1, starts[i + 1]);
    const stop = trialEvents.find(({ f }) => f === "read-back" || f === "final") ?? next;
    const end = trialEvents.find(({ f }) => f === "reverted") ?? stop;

    const { aims = [], ...trial } = trialStart.parse(fieldsOf(begin?.value));
    return {
      ...trial,
      aims,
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

/**
 * Each unsent operation becomes a sample of the latency, so a forged count must not exhaust the
 * memory.
 */
const UNSENT_MAX = 2e7;

/** The operations that were due and not sent. Null without due times, or with malformed counts. */
export function readUnsent(history: History): readonly UnsentEntry[] | null {
  if ((readRunRecord(history)?.load?.rate ?? null) === null) return null;

  const values = (history.run ?? []).filter(({ f }) => f === "unsent").map(({ value }) => value);
  const entries = z.array(z.array(unsentEntry)).safeParse(values).data?.flat();
  if (entries === undefined) return null;

  const total = sumBy(entries, ([, reads, writes]) => reads + writes);
  return total <= UNSENT_MAX ? entries : null;
}

export const fieldsOf = (value: Json | undefined): JsonObject => (isObject(value) ? value : {});

export const textOf = (value?: Json): string | undefined =>
  typeof value === "string" ? value : undefined;

/**
 * Marks the operations that belong to the load with 1, and all others with 0. The load is what was
 * invoked within the time of a trial; with the other operations, kvtest inspects the database. An
 * operation is also excluded if a fault hit its own client meanwhile, because its waiting says
 * nothing about the database.
 */
export const markLoad = memoize((history: History): Uint8Array => {
  const { count: rows, invoked, completed, process } = columnsOf(history);
  const isLoad = new Uint8Array(rows);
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

/** The name of the trials in which short outages follow each other, with a few requests for each. */
export const WALK = "walk";
