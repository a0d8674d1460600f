/**
 * Says when the database has recovered from a trial: when it serves again what it served before the
 * first fault. `serving.ts` has the wait itself, and explains the words.
 */

import type { OpEvent } from "../../checker/history/event.js";
import { isMismatchError, isRefusal } from "../../checker/history/outcome.js";
import { type FailedService, ifKnown, type Service } from "../../checker/run/run-record.js";
import { ANY_OPERATION, ANY_UPDATE, describeFailure } from "../../checker/run/services.js";
import { homeOfThread } from "../core/client.js";
import { FAILOVER_MS } from "../core/database.js";
import { countMissing, type WaitState } from "../core/log.js";
import { BACK_OFF_MS } from "./rate.js";
import type { Run } from "./run-context.js";
import {
  ANY_WRITE,
  askFor,
  awaitServed,
  canProbe,
  explainLost,
  listDue,
  listFailed,
  type ServiceWait,
} from "./serving.js";
import {
  chooseProgressTimeout,
  chooseRecoveryTimeout,
  findRecoveryLimit,
  SHORT_TIMEOUT_MS,
} from "./wait-for.js";

interface RecoveryOptions {
  /** Aborted when the workload has no more operations. */
  readonly clientsEnded: AbortSignal;
  /** A walk has no load, so it gives this function, which has a client of the node write. */
  readonly write?: (node: string) => Promise<OpEvent | null>;
}

/**
 * Starts the nodes that are down, while the clients go on. Resolves with true when the database
 * serves every kind of operation as it did before.
 */
export async function awaitRecovery(run: Run, options: RecoveryOptions): Promise<boolean> {
  const { cluster, tracker, history, signal, observer, rate } = run;
  if (options.write === undefined) rate.backOff();

  try {
    if (signal.aborted) return false;
    history.record("reverted", null);
    observer.phase("recover", "");

    // The cluster reports each node that does not start again as an exit.
    const decided = AbortSignal.any([signal, run.checks.refuted]);
    const down = (await cluster.restartNodes?.(decided, findRecoveryLimit(run))) ?? [];
    if (down.length > 0) return false;

    const recovery = new Recovery(run, options);
    await awaitServed(run, recovery);
    return recovery.areClientsServed && !tracker.hasFailed && !signal.aborted;
  } finally {
    rate.hold();
  }
}

/**
 * What a recovery waits for, one after the other:
 * - writes: after a walk, a single write at each node. That is enough if it succeeds soon.
 * - clients: under load, a write at any node, and an operation at each.
 * - kinds: each kind of operation, by a client or a probe. Probes begin only now, so that they do not
 *   keep an overloaded database from recovering.
 * - cluster: all nodes answer, and form a cluster again.
 */
type Stage = "writes" | "clients" | "kinds" | "cluster";

/** The pauses between two polls. */
const PAUSE_MS = { writes: 20, clients: 20, kinds: 100, cluster: 50 };
/** After a walk, a write that has failed is repeated at this interval. */
const REPEAT_MS = 150;

class Recovery implements ServiceWait {
  readonly what = "the nodes to serve again";
  readonly #run: Run;
  readonly #options: RecoveryOptions;
  #stage: Stage = "writes";
  /** When the stage began, in the time of the run and in that of the history. */
  #began = { ms: 0, ns: 0 };
  /** The services that the stage waits for. */
  #services: readonly Service[] = [];
  /** The nodes whose single write has not succeeded yet, each with the time when the next is due. */
  readonly #unwritten: Map<string, number>;
  /** When the clients were last asked to read. */
  #askedMs = 0;
  /**
   * Clients mostly use new keys, so only the probes of the baseline show that old keys can still be
   * changed. This map has the services whose probe has not succeeded yet, each with its last failure.
   */
  readonly #unanswered = new Map<Service, FailedService | null>();
  /** Set if a node refuses every probe while the history has a violation. More waiting adds nothing. */
  #isRefuted = false;
  /** What keeps the nodes from being a cluster, as far as the last poll knows. */
  #unformed: string | null = null;

  constructor(run: Run, options: RecoveryOptions) {
    this.#run = run;
    this.#options = options;
    this.#unwritten = new Map(run.clients.homes.map((home) => [home, 0]));
    this.#begin(options.write === undefined ? "clients" : "writes");
  }

  get areClientsServed(): boolean {
    return this.#stage === "kinds" || this.#stage === "cluster";
  }

  readonly timeoutMs = (): number => chooseRecoveryTimeout(this.#run);
  readonly isRecovery = (): boolean => !this.#run.tracker.hasFailed;
  readonly pauseMs = (): number => PAUSE_MS[this.#stage];

  readonly poll = async (): Promise<boolean> => {
    if (this.#stage === "writes") this.#pollWrites();
    if (this.#stage === "clients" && this.#pollClients()) {
      // The rate starts high again, because rare kinds of operations would hardly occur at a low rate.
      this.#run.rate.backOff();
      this.#begin("kinds");
    }
    if (this.#stage === "kinds" && (await this.#pollKinds())) this.#begin("cluster");
    if (this.#stage !== "cluster") return false;

    this.#unformed = await findUnformed(this.#run);
    return this.#unformed === null;
  };

  readonly listLost = (): readonly FailedService[] => {
    if (this.#stage !== "kinds") return listFailed(this.#run, this.#services);

    // A failure that did not repeat in the second half of the stage shows only that the workload has
    // stopped sending this kind.
    const halfwayNs = (this.#began.ns + this.#run.history.now()) / 2;
    return this.#services.flatMap(
      (service) =>
        listFailed(this.#run, [service], halfwayNs)[0] ?? this.#unanswered.get(service) ?? [],
    );
  };

  readonly explain = async (): Promise<string> => {
    const lost = this.listLost();
    const isRefused = lost.length > 0 && lost.every(({ error }) => isMismatchError(error));
    this.#isRefuted = isRefused && this.#run.checks.hasViolation();
    return this.#isRefuted ? "" : explainLost(this.#run, lost);
  };

  readonly describe = (): WaitState => {
    const { sinceWait } = this.#run.tracker;
    if (this.#unformed !== null) return countMissing(1, [this.#unformed]);

    const missing = this.#services.flatMap((service) => {
      const failedProbe = this.#unanswered.get(service);
      if (!failedProbe && sinceWait.serves(service)) return [];

      const failure = failedProbe ?? sinceWait.findFailure(service);
      if (failure !== null) return describeFailure({ ...service, ...failure });
      return `the first ${service.kind} at ${service.node ?? "any node"}`;
    });
    return countMissing(this.#services.length, missing);
  };

  #begin(stage: Stage): void {
    const run = this.#run;
    this.#stage = stage;
    this.#began = { ms: run.time.nowMs(), ns: run.history.now() };
    this.#askedMs = this.#began.ms;
    this.#services = stage === "cluster" ? [] : [ANY_WRITE];

    if (stage === "clients") {
      const ofNodes = listNodesOfClients(run).map((node) => ({ node, kind: ANY_OPERATION }));
      this.#services = [ANY_WRITE, ...ofNodes];
    } else if (stage === "kinds") {
      this.#services = listServices(run);
      for (const service of this.#services.filter(({ kind }) => kind !== "read")) {
        const isSame = ({ node, kind }: Service) =>
          kind === service.kind && node === (service.node ?? node);
        if (run.baseline.services.some(isSame)) this.#unanswered.set(service, null);
      }
    }
  }

  /** Each node gets one write at a time. If that is not enough within two failovers, a load begins. */
  #pollWrites(): void {
    const { time, tracker, baseline, rate } = this.#run;
    const unwritten = this.#unwritten;
    const limitMs = 2 * Math.max(FAILOVER_MS, ifKnown(baseline.failover)?.ms ?? 0);
    const isOver = time.nowMs() - this.#began.ms >= limitMs || this.#options.clientsEnded.aborted;

    if (unwritten.size === 0 || isOver) {
      const isWritten = unwritten.size === 0 && tracker.sinceWait.serves(ANY_WRITE);
      const isEnough = isWritten && isEachKindTested(this.#run);
      if (!isEnough) rate.backOff();
      return this.#begin(isEnough ? "cluster" : "clients");
    }

    const write = async (node: string): Promise<void> => {
      const nextMs = time.nowMs() + REPEAT_MS;
      unwritten.set(node, Infinity);
      if ((await this.#options.write!(node))?.type === "ok") unwritten.delete(node);
      else unwritten.set(node, nextMs);
    };
    for (const [node, dueMs] of unwritten) if (dueMs <= time.nowMs()) void write(node);
  }

  #pollClients(): boolean {
    const { tracker, time } = this.#run;
    const unserved = this.#services.filter((service) => !tracker.sinceWait.serves(service));
    if (this.#options.clientsEnded.aborted || unserved.length === 0) return true;

    // Once the rate has fallen, a node whose clients mostly write at the leader may get no request
    // for a long time. Until a write succeeds, the database may be overloaded, and is left alone.
    if (time.nowMs() - this.#askedMs >= BACK_OFF_MS && !unserved.includes(ANY_WRITE)) {
      this.#askedMs = time.nowMs();
      for (const service of unserved) requestRead(this.#run, service);
    }
    return false;
  }

  async #pollKinds(): Promise<boolean> {
    const run = this.#run;
    const { tracker, test, time } = run;
    if (this.#isRefuted) return true;

    for (const service of this.#services) await this.#probe(service);
    if (this.listLost().length > 0) return false;

    // A kind that was sent only during faults so far gets its chance now. The generator of a user may
    // never send it again.
    const chanceMs = test.workload.isBuiltIn ? chooseProgressTimeout(run) : SHORT_TIMEOUT_MS;
    const hadChance = time.nowMs() - this.#began.ms >= chanceMs;
    if (this.#options.clientsEnded.aborted || hadChance) return true;
    return isEachKindTested(run) && this.#services.every((one) => tracker.sinceWait.serves(one));
  }

  /** Asks for a service that is not back yet. */
  async #probe(service: Service): Promise<void> {
    const { tracker, signal } = this.#run;
    const isServed = tracker.sinceWait.serves(service) && !this.#unanswered.has(service);
    if (isServed || tracker.hasFailed || signal.aborted) return;

    // A node that lags may refuse a probe although it works.
    const [lost] = await askFor(this.#run, service.kind, [service]);
    if (lost === undefined || (isRefusal(lost.error) && lost.kind !== "write")) {
      this.#unanswered.delete(service);
    } else if (this.#unanswered.has(service)) {
      this.#unanswered.set(service, { ...lost, key: "an existing key" });
    }
  }
}

/**
 * The nodes that can serve the clients. If the workload sends only updates, a node that refused
 * writes from the start cannot; probes then check that it still serves reads.
 */
function listNodesOfClients({ serving, baseline, tracker }: Run): readonly string[] {
  if (tracker.inTrials.kinds.includes("read")) return serving;

  const isReadOnly = (node: string): boolean =>
    baseline.failed.some((service) => service.node === node && service.kind === "write") &&
    !tracker.beforeFaults.serves({ node, kind: ANY_UPDATE });
  return serving.filter((node) => !isReadOnly(node));
}

/** Has a client of the node read now, if one is free and the workload has reads. */
function requestRead({ pacer, threads, clients, tracker }: Run, { node }: Service): void {
  if (!tracker.inTrials.kinds.includes("read")) return;

  const all = [...Array(threads.count).keys()];
  const own = all.filter((client) => homeOfThread(clients.homes, client) === node);
  void pacer.request("read", own);
}

/** Each kind of operation of the run, at each node that served it before the first fault. */
function listServices(run: Run): readonly Service[] {
  const { tracker, baseline } = run;
  const kinds = new Set([...baseline.services.map(({ kind }) => kind), ...tracker.inTrials.kinds]);
  kinds.delete(ANY_OPERATION);
  kinds.delete(ANY_UPDATE);
  return [...kinds].flatMap((kind) => listDue(run, kind));
}

const isEachKindTested = ({ tracker: { inTrials } }: Run): boolean =>
  inTrials.kinds.every((kind) => inTrials.serves({ node: null, kind }));

/** How long each node has to answer whether it is up. */
const RESPONSE_TIMEOUT_MS = 1000;

/** Says what keeps the nodes from being a cluster, or resolves with null if nothing does. */
async function findUnformed({ cluster }: Run): Promise<string | null> {
  for (const { name } of cluster.nodes) {
    if (!(await cluster.isResponding(name, RESPONSE_TIMEOUT_MS))) return `an answer of ${name}`;
  }
  return (await cluster.isFormed?.()) === false ? "a formed cluster" : null;
}

/** Whether every node answers now, and a write succeeds. It is false if kvtest cannot send one. */
export async function isHealthy(run: Run): Promise<boolean> {
  const { cluster } = run;
  const answers = cluster.nodes.map(({ name }) => cluster.isResponding(name, RESPONSE_TIMEOUT_MS));
  if (!canProbe(run, "write") || (await Promise.all(answers)).includes(false)) return false;

  return (await askFor(run, "write", [{ node: null, kind: "write" }])).length === 0;
}
