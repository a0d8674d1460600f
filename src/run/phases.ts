/** The phases of a run: clients under faults, recovery, and the evidence that the database still works and lost nothing. */

import { uniformIndex } from "../../checker/base/random.js";
import { errorMessage } from "../../checker/base/text.js";
import type { DataCoverage, Load, NodeExit } from "../../checker/run/run-record.js";
import { effectsOf } from "../../checker/run/vacuity.js";
import type { UndoJournal } from "../../nemesis/index.js";
import { poll, sleepUntil } from "../../nemesis/timeout.js";
import { NodeStartError } from "../cluster/node.js";
import type { Client } from "../core/client.js";
import type { ClusterClients, RunnableTest } from "../core/database.js";
import { datacenterOf, homeOfThread } from "../core/datacenters.js";
import { findConvergenceLimit } from "../core/expectation.js";
import type { RunObserver } from "../core/observer.js";
import type { TestCluster } from "../core/test-cluster.js";
import { type TestSpec, isRegister } from "../core/test-spec.js";
import { UsageError } from "../core/usage-error.js";
import { generateOps } from "../workload/generate-ops.js";
import type { Generator } from "../workload/generator.js";
import { microOpMapping } from "../workload/micro-ops.js";
import { replaceOps } from "../workload/replace.js";
import { emptyGenerator } from "../workload/step.js";
import type { TxnMapping } from "../workload/txn.js";
import type { WorkloadParameters, Workload } from "../workload/workload.js";
import { awaitReplicas } from "./await-replicas.js";
import { addCustomFaults } from "./custom-faults.js";
import { awaitService, type FinalPhase, readUntilConverged, runFinalReads } from "./final-phase.js";
import type { HistoryWriter } from "./history-writer.js";
import { ClientThreads } from "./interpreter.js";
import { runMainPhase } from "./main-phase.js";
import { RunTracker } from "./run-tracker.js";

export interface RunContext extends RunnableTest {
  readonly cluster: TestCluster;
  readonly journal: UndoJournal;
  readonly clients: ClusterClients;
  /** Those before the run. */
  readonly exits?: readonly NodeExit[];
  readonly data?: DataCoverage;
  readonly history: HistoryWriter;
  readonly signal: AbortSignal;
  /** When aborted, the main phase ends early and the other phases follow. */
  readonly endMainPhase: AbortSignal;
  readonly observer: RunObserver;
}

/** Runs all phases. The history contains their events afterwards. */
export async function runPhases(context: RunContext): Promise<void> {
  const { test: config, schedule, cluster, clients, workload, history, observer } = context;
  const { seed, concurrency, timeLimitMs } = config;
  const { homes } = clients;
  const signal = cluster.failed === undefined ? context.signal : AbortSignal.any([context.signal, cluster.failed]);
  const parameters = { seed, concurrency, homes: homes.length, timeLimitMs };
  const plan = {
    faults: schedule.faults.map(({ id }) => id),
    serving: clients.serving === "each" ? homes.slice(0, concurrency) : [],
    allowIdleFaults: cluster.allowsIdleFaults === true,
    ...(config.nemesis.allowIdleKinds && { allowIdleKinds: true }),
    seesExits: cluster.watchExits !== undefined,
    ...(workload.operations && { operations: workload.operations }),
    load: describeLoad(config, homes),
  };
  const tracker = new RunTracker(workload, plan);
  history.listen((event) => tracker.add(event));
  history.record("start", { ...plan, ...context.data });
  const recordExit = (exit: NodeExit): void => {
    history.record("exit", exit);
    tracker.hasCrash ||= exit.allowed === null && exit.state === "running";
  };
  for (const exit of context.exits ?? []) recordExit(exit);
  const stopWatching = cluster.watchExits?.(recordExit);
  const threads = new ClientThreads(concurrency, (thread) =>
    clients.open(homeOfThread(homes, thread), workload.mapping ?? null),
  );
  try {
    await connectClients(threads);
    observer.phase("run", `${config.timeLimitMs / 1000} s`);
    const main = config.rate === 0 ? emptyGenerator : createMainGenerator(context, parameters);
    const system = addCustomFaults(cluster, context.faults);
    const leaders = isLeaderWatched(context) ? watchLeader(cluster) : null;
    const rest = await runMainPhase({ ...context, config, signal, cluster: { system, time: cluster.time } }, threads, {
      main,
      kindOf: ({ f, value }) => (effectsOf(f, value, plan.operations).writes ? "write" : "read"),
      maySkip: workload.check !== undefined,
    }).finally(() => leaders?.stop());
    if (!signal.aborted) {
      history.record("final", leaders && { leaderChanges: leaders.count() });
      const timeoutMs = () => (tracker.hasCrash ? AFTER_CRASH_TIMEOUT_MS : chooseTimeout(context, tracker));
      const phase: FinalPhase = { threads, history, time: cluster.time, signal, tracker, timeoutMs };
      observer.phase("recover", "");
      observer.phase("final", await recover(cluster, phase));
      await awaitService(phase, rest);
      await inspect(context, phase, parameters);
    }
    history.record("end", { interrupted: context.signal.aborted });
  } finally {
    stopWatching?.();
    threads.close();
    clients.close?.();
  }
}

/** Not if the leader is found by writing, which would add operations that the history does not have. */
const isLeaderWatched = ({ schedule, cluster, database }: RunContext): boolean =>
  schedule.faults.length > 0 && cluster.system.leader !== undefined && database.support.findsLeaderByWrites !== true;

const LEADER_POLL_MS = 500;

/** Counts how often another node is reported as the leader. Leaders that come and go between two polls are missed. */
function watchLeader({ system, time }: TestCluster): { readonly count: () => number; readonly stop: () => void } {
  const stopped = new AbortController();
  let [latest, changes]: [string | null, number] = [null, 0];
  const watch = async (): Promise<void> => {
    do {
      const leader = (await system.leader?.().catch(() => null)) ?? latest;
      if (latest !== null && leader !== latest) changes++;
      latest = leader;
    } while (await sleepUntil(time.nowMs() + LEADER_POLL_MS, stopped.signal, time));
  };
  void watch();
  return { count: () => changes, stop: () => stopped.abort() };
}

const describeLoad = ({ concurrency, timeLimitMs, rate, datacenters }: TestSpec, homes: readonly string[]): Load => ({
  clients: concurrency,
  timeLimitMs,
  rate,
  datacenters:
    datacenters === undefined
      ? []
      : Array.from({ length: concurrency }, (_, i) => datacenterOf(datacenters, homeOfThread(homes, i)) ?? ""),
});

/** A crash has decided the verdict, so the rest is not worth waiting for. */
const AFTER_CRASH_TIMEOUT_MS = 1500;
const TIMEOUT_MS = 8000;

/** After a partition, TCP may wait as long again before it retransmits, and so do many databases. */
function chooseTimeout(
  { test: { timeoutMs, limits = [] }, database }: RunContext,
  { longestFaultMs }: RunTracker,
): number {
  const { delayMs = 0 } = database.support;
  return Math.max(TIMEOUT_MS + 2 * (longestFaultMs + delayMs), 2 * timeoutMs, findConvergenceLimit(limits) ?? 0);
}

const FORMED_TIMEOUT_MS = 30_000;

/** Starts the nodes that are down, and waits until all answer and form a cluster. Returns what is still wrong. */
async function recover(cluster: TestCluster, { time, signal, tracker, timeoutMs }: FinalPhase): Promise<string> {
  const awaitTrue = async (boundMs: number, ask: () => Promise<boolean>): Promise<boolean> =>
    (await poll(boundMs, async () => (signal.aborted || (await ask()) ? true : null), time, 50)) !== null;
  const down = (await cluster.restartNodes?.(signal)) ?? [];
  // One that did not start has been recorded, and decides the verdict unless it is excused.
  tracker.hasCrash ||= down.length > 0;
  const names = cluster.nodes.map(({ name }) => name);
  const answers = await Promise.all(
    names.map((name) => awaitTrue(timeoutMs(), () => cluster.isResponding(name, 1000))),
  );
  const silent = names.filter((_, i) => answers[i] === false);
  if (silent.length > 0) return `no answer from ${silent.join(", ")}`;
  const isFormed = await awaitTrue(
    Math.max(FORMED_TIMEOUT_MS, timeoutMs()),
    async () => (await cluster.isFormed?.()) ?? true,
  );
  return isFormed ? "" : "the nodes have not formed a cluster again";
}

/** Waits for the replicas to agree, and runs the final reads. */
async function inspect(
  { test: config, cluster, clients, workload }: RunContext,
  phase: FinalPhase,
  parameters: WorkloadParameters,
): Promise<void> {
  const { mapping = null, final, hasConverged } = workload;
  const { threads, history, tracker, signal } = phase;
  const count = threads.processes.length;
  // A process number also names its thread, so the first one is a multiple of their count.
  const findUnusedProcess = (): number =>
    Math.ceil((Math.max(history.lastProcess, ...threads.processes) + 1) / count) * count;
  let finalReads: Promise<void> | null = null;
  const readAll = async (): Promise<void> => {
    const reads = final?.([...tracker.keys], parameters) ?? emptyGenerator;
    if (hasConverged !== undefined) return readUntilConverged(phase, reads, hasConverged, cluster);
    const open = (thread: number) => followLeader(clients, thread, mapping);
    const readers = clients.serving === "leader" ? new ClientThreads(count, open, findUnusedProcess()) : threads;
    await runFinalReads({ ...phase, threads: readers }, reads).finally(() => readers.close());
  };
  const readOnce = (): Promise<void> => (finalReads ??= readAll());
  const { openDirect = clients.open, homes, unreadable = [] } = clients;
  const readable = config.nodes.filter((node) => homes.includes(node) || !unreadable.includes(node));
  const others = config.convergesIfReadable === true ? readable.filter((node) => !homes.includes(node)) : [];
  const addsClaim = (await Promise.all(others.map((node) => answersRead(openDirect(node, null))))).includes(true);
  const isClaimed = addsClaim || config.claims.includes("converges");
  const hasDump = clients.state === "dump";
  const isReadable =
    workload.check === undefined
      ? hasDump && isClaimed
      : hasDump || (clients.state === "keys" && isRegister(config.workload));
  if (!isReadable || workload.methods !== undefined) return readOnce();
  const nodes = hasDump ? config.nodes : isClaimed ? readable : homes;
  let probes = 0;
  const wait = (): ReturnType<typeof awaitReplicas> =>
    awaitReplicas({
      ...phase,
      nodes,
      replicas: clients.replicas,
      hasDump,
      open: (node) => openDirect(node, null),
      writeProbe: (node, key) => writeProbe(clients.open(node, mapping && microOpMapping), key, mapping, --probes),
      repair: mapping === null ? readOnce : () => Promise.resolve(),
      firstProcess: findUnusedProcess(),
    });
  let waited = await wait();
  const writes = tracker.finalWrites;
  if (!signal.aborted) await readOnce();
  // Draining a queue changes the replicas again.
  if (tracker.finalWrites > writes && !signal.aborted) waited = await wait();
  if (waited !== null)
    history.record("replicas", {
      ...waited,
      ...(addsClaim && { addsClaim }),
      skipped: config.nodes.filter((node) => !nodes.includes(node)),
    });
}

async function answersRead(client: Client): Promise<boolean> {
  const op = { f: "read", key: "probe", value: null, process: -1, time: 0 };
  return (await client.invoke(op).finally(() => client.close())).type === "ok";
}

/** Not part of the history, so `process` only identifies the session. */
async function writeProbe(client: Client, key: string, mapping: TxnMapping | null, process: number): Promise<boolean> {
  const op = mapping === null ? { f: "write", key, value: 1 } : { f: "txn", key: null, value: [["w", key, 1]] };
  const { type } = await client.invoke({ ...op, process, time: 0 }).finally(() => client.close());
  return type === "ok";
}

/** A client that tries the next node after a failure. */
function followLeader({ homes, open }: ClusterClients, thread: number, mapping: TxnMapping | null): Client {
  let at = thread;
  let client = open(homeOfThread(homes, at), mapping);
  return {
    nodeFor: (op) => client.nodeFor(op),
    async invoke(op, index) {
      const completion = await client.invoke(op, index);
      if (completion.type !== "ok") {
        client.close();
        client = open(homeOfThread(homes, ++at), mapping);
      }
      return completion;
    },
    close: () => client.close(),
  };
}

/** Before the first fault, because connecting can take long. @throws NodeStartError if no client can connect */
async function connectClients(threads: ClientThreads): Promise<void> {
  const connecting = threads.processes.map(async (_, thread) => threads.client(thread).connect?.());
  const results = await Promise.allSettled(connecting);
  const errors = results.flatMap((result) => (result.status === "rejected" ? [errorMessage(result.reason)] : []));
  if (errors.length === results.length) throw new NodeStartError(`no client can connect: ${errors[0]}`);
}

/** Ends the run at an operation that no client or checker understands, which would otherwise be held against the database. */
function createOwnGenerator(workload: Workload, parameters: WorkloadParameters): Generator | undefined {
  if (workload.generator === undefined) return undefined;
  const refuse = (problem: string): never => {
    throw new UsageError("invalid test:", [`workload.generator ${problem}`]);
  };
  const generator = workload.generator(parameters);
  if (typeof generator?.next !== "function")
    refuse("returned no generator (expected one from gen, such as gen.generateOps)");
  const names = isRegister(workload)
    ? ["read", "write", "cas"]
    : workload.operations && Object.keys(workload.operations);
  return replaceOps(generator, ({ f, key }) => {
    if (names?.includes(f) === false)
      refuse(`returned the operation ${JSON.stringify(f)} (expected ${names.join(", ")})`);
    if (isRegister(workload) && typeof key !== "string")
      refuse(`returned a ${f} with the key ${key} (expected a string)`);
    return null;
  });
}

function createMainGenerator({ test, workload, database }: RunContext, parameters: WorkloadParameters): Generator {
  const names = Object.keys(workload.operations ?? {});
  const main =
    (test.workload.isBuiltIn ? workload.generator?.(parameters) : createOwnGenerator(workload, parameters)) ??
    generateOps(parameters.seed, (_, random) => ({ f: names[uniformIndex(random("f"), names.length)]! }));
  // A workload that was created without knowing the database may have cas, which then becomes a write of the new value.
  if (database.support.operations.includes("cas") || !isRegister(workload)) return main;
  return replaceOps(main, ({ f, value }) =>
    f === "cas" && Array.isArray(value) ? { f: "write", value: value[1] } : null,
  );
}
