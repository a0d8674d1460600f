/**
 * The state that the parts of a run share. It grows in three stages: `RunInput` has a started
 * cluster, `ConnectedRun` adds the clients, and `Run` adds the baseline (what the cluster does
 * without faults) and the load.
 */

import { errorMessage } from "../../checker/base/text.js";
import type { History } from "../../checker/history/operation.js";
import type { Pattern } from "../../checker/pattern.js";
import type { HealthyService, RunStarted } from "../../checker/run/run-record.js";
import { effectsOf } from "../../checker/run/tested.js";
import type { System, Time, UndoJournal } from "../../nemesis/index.js";
import { nameClient } from "../../nemesis/system.js";
import { NodeStartError } from "../cluster/node.js";
import { homeOfThread } from "../core/client.js";
import { type StartedDatabase, WRITES_UNTIL_SNAPSHOT } from "../core/database.js";
import { createLoad } from "../core/load.js";
import type { Log } from "../core/log.js";
import type { Measurements, RunObserver } from "../core/observer.js";
import type { ResolvedTest } from "../core/resolved-test.js";
import { hideSecrets } from "../core/secrets.js";
import { hasStandardTrials, isRegister, needsSessions } from "../core/test-spec.js";
import { isWait, type MakeRoom, type Plan, type Trial } from "../core/trial.js";
import { findProbe, type WorkloadParameters } from "../core/workload/workload.js";
import type { HistoryWriter } from "../result/directory/history-writer.js";
import { ClientThreads } from "./interpreter.js";
import { Pacer } from "./pacer.js";
import { type ProbeKind, Prober } from "./prober.js";
import { RateController } from "./rate.js";
import { RunTracker } from "./run-tracker.js";
import type { NextTrial, TrialSource } from "./trial-source.js";

/** What the caller of `runTrials` provides. */
export interface RunInput extends Omit<ResolvedTest, "loaded">, StartedDatabase {
  readonly plan: Plan;
  /** Says where the trials come from, once the baseline is known. */
  readonly openSource: (run: Run) => TrialSource;
  /** Present if other clusters share the machine. */
  readonly makeRoom?: MakeRoom;
  /** Whether the faults may all be without effect, because other clusters can show that. Default: no. */
  readonly mayLackEffects?: boolean;
  /** As in `RunOptions`. */
  readonly skipsBaseline?: boolean;
  /** As in `RunOptions`. Default: the nodes are not asked. */
  readonly statusWaitMs?: number;
  /** Present if a person attends the run. */
  readonly hold?: RunHold;
  readonly journal: UndoJournal;
  readonly history: HistoryWriter;
  readonly observer: RunObserver;
  /** A simulated run keeps no log. */
  readonly log?: Log;
  /** When aborted, the run reverts its faults and stops. */
  readonly signal: AbortSignal;
  /** When aborted, the current trial ends early, and the last read-back follows. */
  readonly endTrials: AbortSignal;
  readonly checks: RunChecks;
  /** What earlier clusters of the same database have shown. Default: nothing. */
  readonly earlier?: Measurements;
  /** Where the nodes and the run keep their files, if they have any. */
  readonly dir?: string;
  /** Gets the trials so far whenever one begins or ends. */
  readonly onTrials?: (trials: readonly Trial[]) => void;
}

/** What the history says while its run goes on. Each question holds up the clients. */
export interface RunChecks {
  /** Aborted once a violation has ended the trials. The verdict is then certain, so no wait is long. */
  readonly refuted: AbortSignal;
  /** False once the defect that a rerun looks for has shown, unless a read-back may still prove a loss. */
  readonly needsLastReadBack: boolean;
  /** Whether a check has passed over a defect that may be known, and after which the cluster does not go on. */
  readonly hasShownKnown: boolean;
  /** Returns the history so far, or null if it cannot be read. */
  readHistory(): History | null;
  hasViolation(): boolean;
  /** Of the violations that only a wait proves, those that the suite would now accept. A rerun must prove each. */
  listAccepted(): readonly Pattern[];
  /** From now on, `hasViolation` passes over the defects with these signatures. */
  accept(signatures: readonly string[]): void;
  /** Follows a read-back between two trials. `isSettled`: whether the replicas had come to rest before it. */
  afterReadBack(isSettled: boolean): void;
}

/** A cluster with its clients, before any of them has sent an operation of the workload. */
export interface ConnectedRun extends RunInput {
  /** Unlike `signal`, this ignores a failure of the cluster, whose last replies may be the proof. */
  readonly interruption: AbortSignal;
  readonly time: Time;
  /** The system of the cluster, with the user's own faults. */
  readonly system: System;
  readonly threads: ClientThreads;
  /** The prober is null if the workload does not say how it is probed, or the rate is 0. */
  readonly prober: Prober | null;
  /**
   * The nodes that must each serve clients. It is empty if any node will do, for example the
   * current leader.
   */
  readonly serving: readonly string[];
}

/** What the faults of a run have done to its nodes. It lasts from trial to trial. */
export class ChangedNodes {
  /** By the id of a fault: the nodes that it has emptied, and that nobody has waited for yet. */
  readonly emptied = new Map<string, readonly string[]>();
  /** The ids of those faults that are actions, and have not ended. They empty their node only then. */
  readonly openActions = new Set<string>();
  /** The nodes that were waited for, and are not known to have their data again. */
  readonly unrepaired = new Set<string>();
  /** The nodes whose version has changed, and that nobody has waited for yet. */
  readonly upgraded = new Set<string>();
  /** The names of the actions that have succeeded. */
  readonly succeeded = new Set<string>();
  /** When the latest fault ended. A repair may not have been possible before. */
  calmSinceMs = 0;
  /** Whether a node was emptied while another was unrepaired. No later violation counts then. */
  hasRiskedData = false;
}

/** What the comparisons of the replicas have shown. It lasts from trial to trial. */
interface Agreement {
  /** Set once they were seen to diverge, so that no later wait can change that verdict. */
  hasDiverged: boolean;
  /** Whether the latest read-back did not see them agree, although the verdict depends on that. */
  isLacking: boolean;
  /** Set once their dumps were seen to leave out keys. */
  isDumpPartial: boolean;
}

/** A run whose history has begun. */
export interface Run extends ConnectedRun {
  /** The failover is added to the baseline when a trial has measured it. */
  baseline: HealthyService;
  readonly rate: RateController;
  readonly parameters: WorkloadParameters;
  readonly tracker: RunTracker;
  readonly changes: ChangedNodes;
  readonly agreement: Agreement;
  /** How the latest trial is run. */
  current: Pick<NextTrial, "isSerial" | "freeUntilMs">;
  /** The load, which continues from trial to trial. */
  readonly pacer: Pacer;
  /** The time of the history at which the load began. */
  readonly startNs: number;
}

/** Creates the client threads and the prober of a run. Nothing is sent yet. */
export function prepareRun(input: RunInput): ConnectedRun {
  const { test, cluster, clients, workload, plan } = input;
  const { homes } = clients;
  const probe = findProbe(workload, input.database.support.operations);
  const open = (thread: number) =>
    clients.open(
      homeOfThread(homes, thread),
      workload.mapping ?? null,
      plan.needs.clients.find((name) => name === nameClient(thread)),
    );
  const signals = cluster.failed ? [input.signal, cluster.failed] : [input.signal];

  return {
    ...input,
    signal: AbortSignal.any(signals),
    interruption: AbortSignal.any([input.signal]),
    time: input.hold?.time ?? cluster.time,
    system: { ...cluster.system, clients: clients.targets },
    threads: new ClientThreads(test.concurrency, open, {
      openPerClient: chooseOpenPerClient(input),
    }),
    prober:
      probe === null || test.rate === 0
        ? null
        : new Prober(clients, probe, listConditionalKinds(input)),
    // With leases, a client may wait for its turn for a long time.
    serving:
      clients.serving === "each" && workload.leaseMs === undefined
        ? homes.slice(0, test.concurrency)
        : [],
  };
}

/** Each open request has a connection. PostgreSQL accepts 100, and one node may get them all. */
const CONNECTIONS_MAX = 80;
/** With this many requests within one timeout, a client soon notices the end of an outage. */
const OPEN_PER_CLIENT = 8;

/** How many requests of one client may wait for their replies. */
function chooseOpenPerClient({ test, workload, plan }: RunInput): number {
  const { rate, concurrency } = test;
  const waitsForReplies =
    needsSessions(test) || workload.isSessionless !== true || plan.needs.clients.length > 0;
  const isClosedLoop = rate === null && plan.choosesLoad !== true;
  if (isClosedLoop || concurrency === 1 || waitsForReplies) return 1;
  return Math.max(1, Math.min(OPEN_PER_CLIENT, Math.floor(CONNECTIONS_MAX / concurrency)));
}

/** What a register workload sends besides reads and writes. */
function listConditionalKinds({ test: { workload }, database }: RunInput): readonly ProbeKind[] {
  if (!workload.isBuiltIn || !isRegister(workload)) return [];

  const { cas, deleteRate } = workload.options;
  const kinds: ProbeKind[] = [];
  if (cas !== false && database.support.operations.includes("cas")) kinds.push("cas");
  if (deleteRate) kinds.push("delete");
  return kinds;
}

/**
 * Connects every client. Connecting can take long, so it happens before the first fault.
 * @throws NodeStartError if no client can connect
 */
export async function connectClients({ threads }: ConnectedRun): Promise<void> {
  const connecting = Array.from({ length: threads.count }, async (_, thread) =>
    threads.client(thread).connect?.(),
  );
  const results = await Promise.allSettled(connecting);
  const errors = results.flatMap((result) =>
    result.status === "rejected" ? [errorMessage(result.reason)] : [],
  );
  if (errors.length === results.length) {
    throw new NodeStartError(`no client can connect: ${hideSecrets(errors[0]!)}`);
  }
}

/**
 * Workloads replace their keys a number of times in a run. In a series of trials they do so as
 * often as in a run of this length.
 */
const KEY_PERIOD_MS = 15_000;

/** Begins the history with the set-up of the run and its baseline. */
export function beginRun(connected: ConnectedRun, baseline: HealthyService): Run {
  const { test, clients, workload, database, plan, history } = connected;
  const { seed, concurrency } = test;
  const timeLimitMs =
    plan.known.length === 1 ? test.timeLimitMs : Math.min(test.timeLimitMs, KEY_PERIOD_MS);
  // Unlike a schedule, the trials of an earlier run wait for events.
  const repeatsTrials =
    test.nemesis.script !== undefined &&
    plan.known
      .flatMap(({ actions }) => actions)
      .some((instruction) => isWait(instruction) && instruction.kind !== "sleep");
  const parameters = {
    seed,
    concurrency,
    homes: clients.homes.length,
    timeLimitMs,
    isThorough: (hasStandardTrials(test.nemesis) && !database.writeSchedule) || repeatsTrials,
    measuresStaleness: test.nemesis.onlyMeasures,
  };

  const tracker = new RunTracker(workload, baseline, connected.checks.refuted);
  const enough = new AbortController();
  history.listen((event) => {
    tracker.add(event);
    if (tracker.succeeded.operations === test.operations) enough.abort();
  });

  const pacer = new Pacer(createLoad({ test, workload, support: database.support }, parameters), {
    threads: connected.threads,
    timeoutMs: test.timeoutMs,
    seed,
    kindOf: ({ f, value }) => (effectsOf(f, value, workload.operations).writes ? "write" : "read"),
    maySkip: workload.check !== undefined,
    onUnsent: (entries) => history.record("unsent", entries),
  });

  const rate = new RateController({ ...connected, pacer, tracker }, baseline.rate);

  history.startClock();
  history.record("start", describeRun(connected, rate.usual));
  history.record("baseline", baseline);
  if (connected.prober !== null) connected.prober.history = history;

  return {
    ...connected,
    endTrials: AbortSignal.any([connected.endTrials, enough.signal]),
    baseline,
    rate,
    parameters,
    tracker,
    changes: new ChangedNodes(),
    agreement: {
      hasDiverged: connected.earlier?.hasDiverged ?? false,
      isLacking: false,
      isDumpPartial: false,
    },
    current: {},
    pacer,
    startNs: history.now(),
  };
}

function describeRun(run: ConnectedRun, rate: number | null): RunStarted {
  const { test, cluster, clients, workload, data, serving } = run;
  const { concurrency, timeLimitMs, nemesis } = test;
  return {
    nodes: test.nodes,
    hasRegisters: test.workload.isBuiltIn && isRegister(test.workload),
    writesUntilSnapshot: run.database.tolerance.writesUntilSnapshot ?? WRITES_UNTIL_SNAPSHOT,
    serving,
    optional: listOptional(run),
    ...data,
    untested: [...(nemesis.omitted ?? []), ...(data?.untested ?? [])],
    readsBack: workload.readBack !== undefined && workload.final === undefined,
    lacksDump: clients.dump === undefined || undefined,
    seesExits: cluster.watchExits !== undefined,
    operations: workload.operations,
    writing: clients.writing,
    load: {
      clients: concurrency,
      threads: run.threads.processes.length,
      timeLimitMs,
      rate,
    },
  };
}

/** The kinds of faults that need no effect. */
function listOptional({ test: { nemesis }, plan, mayLackEffects, database }: RunInput) {
  if (mayLackEffects) return [...new Set([...nemesis.faults, ...plan.needs.kinds, "disk"])];
  if (database.writeSchedule) return nemesis.faults;
  return plan.optionalFaults ?? nemesis.optional ?? [];
}

/** The faults of a trial, as far as a person may end them. */
export interface EndableFaults {
  end(id: string): Promise<undefined>;
}

/** What a run tells whoever holds it for a person. `hold/hold.ts` says when each is called. */
export interface RunHold {
  readonly time: Time;
  begin(run: Run): Promise<void>;
  follow(faults: EndableFaults): void;
  beforeInstruction(trial: Trial, position: number): Promise<void>;
  beforeEnd(id: string): Promise<void>;
  beforeRecovery(): Promise<void>;
  beforeRestart(): Promise<void>;
  end(): Promise<void>;
  close(): Promise<void>;
}
