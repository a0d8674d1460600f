/**
 * Waits after a trial until the database serves again what it served before the first fault.
 *
 * A service is one kind of operation at one node, or at any node if its node is null. A service is
 * lost if the database once gave it and now fails it. A probe is a request that kvtest sends
 * itself, outside of the workload.
 */

import { isMismatchError, isRefusal } from "../../checker/history/outcome.js";
import type { FailedService, Service } from "../../checker/run/run-record.js";
import {
  ANY_OPERATION,
  ANY_UPDATE,
  describeFailure,
  listDueServices,
} from "../../checker/run/services.js";
import { homeOfThread } from "../core/client.js";
import { countMissing, type WaitState } from "../core/log.js";
import { tryReadsAndWrites, waitOrPark } from "./parking.js";
import { LOAD_SHARE, type Run } from "./run-context.js";
import {
  chooseProgressTimeout,
  chooseRecoveryTimeout,
  findRecoveryLimit,
  listUnserved,
  SHORT_TIMEOUT_MS,
  waitFor,
} from "./wait-for.js";
import { checkDisk } from "./watches.js";

/**
 * Operations per second at the beginning of the wait. It is high, because a healthy database then
 * shows its health at once.
 */
const SERVICE_RATE = 200;
/** The rate is halved at this interval, so that an overloaded database can work off its backlog. */
const BACK_OFF_MS = 1000;

const ANY_WRITE: Service = { node: null, kind: ANY_UPDATE };

/**
 * Clients mostly use new keys, so only the probes of the baseline show that old keys can still be
 * changed. This map has the services whose probe has not succeeded yet, each with its last failure.
 */
type Unanswered = Map<Service, FailedService | null>;

interface RecoveryLoad {
  /** A walk has this instead of a load. The clients begin only if it resolves with false. */
  readonly askEachNode?: () => Promise<boolean>;
  /** The most operations per second. */
  readonly rate?: number;
}

/**
 * Starts the nodes that are down, while the clients go on. Resolves with true when the database
 * serves every kind of operation as it did before. `clientsEnded` is aborted when the workload has
 * no more operations.
 */
export async function awaitRecovery(
  run: Run,
  clientsEnded: AbortSignal,
  { askEachNode, rate = SERVICE_RATE }: RecoveryLoad,
): Promise<boolean> {
  const { cluster, tracker, history, time, signal, observer } = run;
  let stopBackingOff = askEachNode ? () => {} : backOff(run, rate);

  try {
    if (signal.aborted) return false;
    history.record("reverted", null);
    observer.phase("recover", "");

    // The cluster reports each node that does not start again as an exit.
    const decided = AbortSignal.any([signal, run.refuted?.signal ?? signal]);
    const down = (await cluster.restartNodes?.(decided, findRecoveryLimit(run))) ?? [];
    if (down.length > 0) return false;

    if (askEachNode) {
      if ((await askEachNode()) && isEachKindTested(run)) {
        await awaitFormed(run);
        return !tracker.hasFailed && !signal.aborted;
      }
      stopBackingOff = backOff(run, rate);
    }

    // Probes begin only when the clients are served, so that they do not keep an overloaded
    // database from recovering.
    const startMs = time.nowMs();
    if (!(await awaitClientsServed(run, clientsEnded))) return false;

    // The rate starts high again, because rare kinds of operations would hardly occur at a low
    // rate.
    stopBackingOff();
    stopBackingOff = backOff(run, rate);
    const [lost] = await Promise.all([awaitEachKind(run, clientsEnded), awaitFormed(run)]);
    recordLost(run, lost, time.nowMs() - startMs);
    return !tracker.hasFailed && !signal.aborted;
  } finally {
    stopBackingOff();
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

/** Lets the clients send at a rate that falls over time. Returns a function that ends the fall. */
function backOff({ pacer, history, time, baseline, test }: Run, rateMax: number): () => void {
  let cancel = (): void => undefined;
  const firstRate = Math.min(SERVICE_RATE, LOAD_SHARE * (baseline.rate ?? Infinity));
  // Every node must still get requests now and then.
  const leastRate = Math.min(test.nodes.length, firstRate / 2);
  const setRate = (rate: number): void => {
    pacer.setRate(Math.min(rate, rateMax), history.now(), false);
    if (rate / 2 >= leastRate) cancel = time.after(BACK_OFF_MS, () => setRate(rate / 2));
  };
  setRate(firstRate);
  return () => cancel();
}

/**
 * Lists the services that the database once gave, and whose requests have failed since `sinceNs`.
 */
const listLost = ({ tracker }: Run, services: readonly Service[], sinceNs = 0): FailedService[] =>
  services.flatMap((service) => {
    const failure = tracker.sinceReverted.findFailure(service);
    const isLost = failure !== null && failure.time >= sinceNs && tracker.hasServed(service);
    return isLost ? { ...service, error: failure.error } : [];
  });

/** Says which requests fail. Probes try every node, and the clients know the other kinds. */
const explainFailures = async (run: Run, failures: readonly FailedService[]): Promise<string> =>
  failures.length === 0 ? "" : (await tryReadsAndWrites(run)) || describeFailure(failures[0]!);

/**
 * Resolves with whether a write has succeeded in time, and an operation at each node. Records the
 * services that are lost.
 */
async function awaitClientsServed(run: Run, clientsEnded: AbortSignal): Promise<boolean> {
  const { tracker, time } = run;
  const services = [
    ANY_WRITE,
    ...listNodesOfClients(run).map((node) => ({ node, kind: ANY_OPERATION })),
  ];
  let askedMs = time.nowMs();
  const poll = (): boolean => {
    const unserved = services.filter((service) => !tracker.sinceReverted.serves(service));
    if (clientsEnded.aborted || unserved.length === 0) return true;

    // Once the rate has fallen, a node whose clients mostly write at the leader may get no request
    // for a long time. Until a write succeeds, the database may be overloaded, and is left alone.
    if (time.nowMs() - askedMs >= BACK_OFF_MS && !unserved.includes(ANY_WRITE)) {
      askedMs = time.nowMs();
      for (const service of unserved) requestRead(run, service);
    }
    return false;
  };

  const { isDone, waitedMs } = await waitOrPark(run, {
    what: "the clients to be served again",
    describe: () => countMissing(services.length, listUnserved(run, services)),
    timeoutMs: () => chooseRecoveryTimeout(run),
    poll,
    explain: () => explainFailures(run, listLost(run, services)),
  });
  if (isDone) return true;

  const lacksWrites = listLost(run, [ANY_WRITE]).length > 0;
  const isMisrouted = lacksWrites && (await hasOtherWriter(run));
  if (!isMisrouted) recordLost(run, listLost(run, services), waitedMs);
  return false;
}

/** Has a client of the node read now, if one is free and the workload has reads. */
function requestRead({ pacer, threads, clients, tracker }: Run, { node }: Service): void {
  if (!tracker.inTrials.kinds.includes("read")) return;

  const all = [...Array(threads.count).keys()];
  const own = all.filter((client) => homeOfThread(clients.homes, client) === node);
  void pacer.request("read", own);
}

/** Each kind of operation of the run, at each node that served it before the first fault. */
function listServices({ tracker, baseline, serving }: Run): Service[] {
  const kinds = new Set([...baseline.services.map(({ kind }) => kind), ...tracker.inTrials.kinds]);
  kinds.delete(ANY_OPERATION);
  kinds.delete(ANY_UPDATE);

  return [...kinds].flatMap((kind) => {
    const nodes = serving.filter((node) => tracker.beforeFaults.serves({ node, kind }));
    return listDueServices(kind, nodes);
  });
}

const isEachKindTested = ({ tracker: { inTrials } }: Run): boolean =>
  inTrials.kinds.every((kind) => inTrials.serves({ node: null, kind }));

const PROBE_INTERVAL_MS = 100;

/** Waits until a client or a probe has got each service. Resolves with the lost services. */
async function awaitEachKind(
  run: Run,
  clientsEnded: AbortSignal,
): Promise<readonly FailedService[]> {
  const { tracker, history, test, baseline } = run;
  const services = listServices(run);
  const unanswered: Unanswered = new Map();
  const startNs = history.now();
  for (const service of services.filter(({ kind }) => kind !== "read")) {
    const isSame = ({ node, kind }: Service) =>
      kind === service.kind && node === (service.node ?? node);
    if (baseline.services.some(isSame)) unanswered.set(service, null);
  }

  // A failure that did not repeat in the second half of the wait shows only that the workload has
  // stopped sending this kind.
  const listFailing = () =>
    services.flatMap((service) => {
      const halfwayNs = (startNs + history.now()) / 2;
      return listLost(run, [service], halfwayNs)[0] ?? unanswered.get(service) ?? [];
    });

  const poll = async (): Promise<boolean> => {
    for (const service of services) await sendProbe(run, service, unanswered);
    if (listFailing().length > 0) return false;
    if (clientsEnded.aborted) return true;

    // A kind that was sent only during faults so far gets its chance now.
    return (
      isEachKindTested(run) && services.every((service) => tracker.sinceReverted.serves(service))
    );
  };
  const chooseTimeout = (): number => {
    if (listFailing().length > 0) return chooseRecoveryTimeout(run);
    // The generator of a user may never send a kind again.
    return test.workload.isBuiltIn ? chooseProgressTimeout(run) : SHORT_TIMEOUT_MS;
  };

  const describe = (): WaitState => {
    const missing = services.flatMap((service) => {
      const failedProbe = unanswered.get(service);
      return failedProbe ? describeFailure(failedProbe) : listUnserved(run, [service]);
    });
    return countMissing(services.length, missing);
  };

  // A node that refuses every probe is not slow: its answers are wrong. If the history has a
  // violation already, more waiting adds nothing.
  let isRefuted = false;
  const explain = async (): Promise<string> => {
    const failures = listFailing();
    const isRefused = failures.length > 0 && failures.every(({ error }) => isMismatchError(error));
    isRefuted = isRefused && run.hasViolation?.() === true;
    return isRefuted ? "" : explainFailures(run, failures);
  };

  const { isDone } = await waitOrPark(run, {
    what: "the nodes to serve what they served before the faults",
    describe,
    timeoutMs: chooseTimeout,
    poll: async () => isRefuted || poll(),
    pauseMs: () => PROBE_INTERVAL_MS,
    explain,
  });
  return isDone ? [] : listFailing();
}

/** Sends a probe for a service that is not back yet, if such probes worked in the baseline. */
async function sendProbe(run: Run, service: Service, unanswered: Unanswered): Promise<void> {
  const { prober, clients, tracker, history, baseline, signal } = run;
  const kind = prober?.kinds.find((probeKind) => probeKind === service.kind);
  if (kind === undefined || !baseline.services.some((served) => served.kind === kind)) return;

  for (const home of service.node === null ? clients.homes : [service.node]) {
    const isServed = tracker.sinceReverted.serves(service) && !unanswered.has(service);
    if (isServed || tracker.hasFailed || signal.aborted) return;

    const { type, error = "" } = await prober!.send(kind, home, "routed");
    const failure = type === "ok" ? null : { error, time: history.now() };
    history.record("probe", { ...service, error: failure?.error.slice(0, ERROR_LENGTH_MAX) ?? "" });
    tracker.sinceReverted.add(service.node, [kind], failure);

    // A node that lags may refuse a probe although it works.
    if (failure === null || (isRefusal(error) && kind !== "write")) unanswered.delete(service);
    else if (unanswered.has(service)) {
      unanswered.set(service, { ...service, error, key: "an older key" });
    }
  }
}

/** How long each node has to answer whether it is up. */
const RESPONSE_TIMEOUT_MS = 1000;
const FORMED_POLL_MS = 50;

/** Whether every node answers now, and a write succeeds. It is false if kvtest cannot send one. */
export async function isHealthy({ cluster, prober, clients }: Run): Promise<boolean> {
  const answers = cluster.nodes.map(({ name }) => cluster.isResponding(name, RESPONSE_TIMEOUT_MS));
  if (prober === null || (await Promise.all(answers)).includes(false)) return false;

  const writes = await prober.sendToEach("write", clients.homes, "routed");
  return writes.some(({ type }) => type === "ok");
}

/** Waits until every node answers, and the nodes form a cluster again. */
async function awaitFormed(run: Run): Promise<void> {
  const { cluster } = run;
  const { nodes } = cluster;
  let answering = 0;
  const isFormed = async (): Promise<boolean> => {
    for (answering = 0; answering < nodes.length; answering++) {
      if (!(await cluster.isResponding(nodes[answering]!.name, RESPONSE_TIMEOUT_MS))) return false;
    }
    return (await cluster.isFormed?.()) ?? true;
  };

  await waitFor(run, {
    what: "all nodes to answer and form a cluster again",
    describe: () => ({
      done: answering,
      of: nodes.length,
      missing: [
        answering < nodes.length ? `an answer of ${nodes[answering]!.name}` : "a formed cluster",
      ],
    }),
    timeoutMs: () => chooseRecoveryTimeout(run),
    poll: isFormed,
    pauseMs: () => FORMED_POLL_MS,
  });
}

/**
 * Whether some node accepts writes that are sent to it directly. The definition may send all writes
 * to a node that no longer leads, and that is not the fault of the database.
 */
async function hasOtherWriter({ prober, clients, test, observer }: Run): Promise<boolean> {
  if (prober === null || clients.openDirect === undefined || clients.serving !== "each") {
    return false;
  }

  const writers = await prober.listWriters(test.nodes, "direct");
  if (writers.length > 0) {
    observer.warning(
      `the writes of the clients fail, but ${writers.join(", ")} accepts them; try writeNodes: leader`,
    );
  }
  return writers.length > 0;
}

/** The history gets at most this many characters of an error. */
const ERROR_LENGTH_MAX = 120;

/**
 * Records the services that did not come back. Nothing is recorded if the run has failed already,
 * because the earlier failure explains their loss.
 */
export function recordLost(run: Run, lost: readonly FailedService[], waitedMs: number): void {
  if (lost.length === 0 || run.tracker.hasFailed || run.signal.aborted) return;

  const errors = lost.map(({ error }) => error);
  checkDisk(run, errors);
  run.history.record("unrecovered", {
    lost: lost.map((service) => ({ ...service, error: service.error.slice(0, ERROR_LENGTH_MAX) })),
    waitedMs: Math.round(waitedMs),
    isUserLimit: run.test.recoveryTimeoutMs !== undefined,
  });
}
