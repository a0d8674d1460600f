/**
 * The one wait for a database to serve although no fault is in effect, and what follows if it does not.
 *
 * A service is one kind of operation at one node, or at any node if its node is null. It is lost if the
 * database once gave it and now fails it.
 *
 * After a few failovers the cluster is parked: kvtest says which requests fail, and another cluster
 * takes its place in the pool. The wait goes on until the limit. If the machine was busy meanwhile, the
 * search makes room, and the same cluster gets its limit again. If that was in vain too, the lost services
 * are recorded, and kvtest restarts the nodes to find out whether that helps.
 */

import { clamp } from "es-toolkit";
import { formatDuration } from "../../checker/base/text.js";
import { isErrorOf } from "../../checker/history/outcome.js";
import type { Pattern } from "../../checker/pattern.js";
import { checkRecovery } from "../../checker/run/completion.js";
import { blameMachine, isStarved } from "../../checker/run/machine.js";
import {
  type FailedService,
  type RunEventValues,
  readRunRecord,
  type Service,
  type WaitLoad,
} from "../../checker/run/run-record.js";
import {
  ANY_OPERATION,
  ANY_UPDATE,
  describeFailure,
  describeFailures,
  listDueServices,
} from "../../checker/run/services.js";
import { sleepUntil } from "../../nemesis/timeout.js";
import { FAILOVER_MS } from "../core/database.js";
import { shorten } from "../core/exchange-text.js";
import { countMissing } from "../core/log.js";
import type { ProbeKind } from "./prober.js";
import type { Run } from "./run-context.js";
import {
  ELECTIONS,
  findFailoverMs,
  SHORT_TIMEOUT_MS,
  type Wait,
  type Waited,
  waitFor,
} from "./wait-for.js";
import { checkDisk, watchStarvation } from "./watches.js";

/** Only a client can show this service. A probe that writes shows the service "write". */
export const ANY_WRITE: Service = { node: null, kind: ANY_UPDATE };

type Lost = readonly FailedService[];

export interface ServiceWait extends Wait {
  /** The services that are lost, as far as this wait has seen. Default: writing, if no write succeeds. */
  readonly listLost?: () => Lost | Promise<Lost>;
  /** Says what is wrong, or "" if there is no reason to park the cluster yet. Default: what is lost. */
  readonly explain?: () => string | Promise<string>;
  readonly onParked?: () => void;
  /** Whether it is now a wait for a recovery, which has that limit and can prove a hang. Default: no. */
  readonly isRecovery?: () => boolean;
  /** The violation that the wait proves if it is in vain. Default: no service. */
  readonly suspected?: Pattern;
  /** Whether the wait could prove only violations with these patterns. Default: if it is for a recovery. */
  readonly isKnown?: (accepted: readonly Pattern[]) => boolean;
}

/** A quick failover does not make a restart any quicker. */
export const findParkingMs = (failoverMs: number): number =>
  ELECTIONS * Math.max(FAILOVER_MS, failoverMs);

/**
 * How long a wait that began at this time goes on for a known defect. A longer one mistakes fewer slow
 * recoveries for that defect, but only the time until a cluster is parked may outlast its search.
 */
function findKnownLimit(run: Run, startMs: number): number {
  const parkingMs = findParkingMs(findFailoverMs(run));
  const { freeUntilMs = Infinity } = run.current;
  return clamp(freeUntilMs - startMs, parkingMs, 2 * parkingMs);
}

/**
 * Waits like `waitFor`, and parks the cluster if nothing progresses for a few failovers. If the wait had
 * the whole time of a recovery and was in vain, the lost services are recorded, which fails the run.
 */
export async function awaitServed(
  run: Run,
  wait: ServiceWait,
): Promise<
  Waited & { readonly lost: Lost; readonly load: WaitLoad; readonly wasShortened: boolean }
> {
  const { time, tracker, history, observer, signal } = run;
  const {
    listLost = () => listLostWriting(run, { node: null, kind: "write" }),
    explain = async () => explainLost(run, await listLost()),
    suspected = "no service",
    isRecovery = () => false,
    isKnown = (patterns) => isRecovery() && patterns.includes(suspected),
  } = wait;
  const startMs = time.nowMs();
  let quietSinceMs = startMs;
  let isParked = false;
  let accepted: readonly Pattern[] = [];
  let measureStarvation = (): number | undefined => undefined;

  // The whole limit only tells a defect from a slow recovery, and a suite that accepts it passes with either.
  const isAccepted = (): boolean => isParked && isKnown(accepted);
  const limitMs = (): number =>
    Math.min(wait.timeoutMs(), isAccepted() ? findKnownLimit(run, startMs) : Infinity);

  // While its search goes on, a parked cluster can wait at no cost. Only a limit of the user ends that
  // earlier. The longer time is shown from the beginning, so that the limit does not grow.
  const timeoutMs = (): number => {
    const ownMs = limitMs();
    const mayBeParked = isParked || time.nowMs() - startMs < ownMs;
    const mayGoOn =
      mayBeParked && isRecovery() && run.test.recoveryTimeoutMs === undefined && !isAccepted();
    return Math.max(ownMs, mayGoOn ? (run.current.freeUntilMs ?? 0) - startMs : 0);
  };

  const poll: Wait["poll"] = async () => {
    const seen = await wait.poll();
    if (seen !== false) quietSinceMs = time.nowMs();
    const quietMs = time.nowMs() - quietSinceMs;
    if (isParked || tracker.hasFailed || quietMs < findParkingMs(findFailoverMs(run))) return seen;

    const why = await explain();
    quietSinceMs = time.nowMs();
    if (why === "" || tracker.hasFailed || signal.aborted) return seen;

    isParked = true;
    if (run.test.recoveryTimeoutMs === undefined) accepted = run.checks.listAccepted();
    history.record("parked", why);
    measureStarvation = await watchStarvation(run);
    wait.onParked?.();
    observer.waiting(suspected, timeoutMs() - (time.nowMs() - startMs));
    const flag = isRecovery() ? " (--recovery-timeout)" : "";
    const reason = isAccepted() ? " (the suite accepts this defect)" : flag;
    const longer =
      timeoutMs() > limitMs()
        ? `, but the wait goes on with the test, for ${formatDuration(timeoutMs())} in all`
        : "";
    observer.note(
      `kvtest: no fault is in effect, but ${why}. The limit is ${formatDuration(limitMs())}${reason}${longer}.`,
    );
    return seen;
  };

  tracker.beginWait(history.events);
  // An earlier failure of the run explains any loss.
  const isOpen = (): boolean => !tracker.hasFailed && !signal.aborted;
  let { isDone, waitedMs } = await waitFor(run, { ...wait, poll, timeoutMs });

  let load: WaitLoad = { starvedShare: measureStarvation() };

  // Only the whole time of a recovery, or of a comparison, can prove anything.
  const isDecisive = isParked && (isRecovery() || wait.suspected !== undefined);
  if (!isDone && isOpen() && isDecisive && run.makeRoom && wasBusy(run, waitedMs, load)) {
    observer.note(
      `kvtest: the machine was busy during that wait. So the other clusters make room, and the same cluster then gets ${formatDuration(limitMs())} more.`,
    );
    await run.makeRoom();
    // Clusters that are parked stay, but they too may be caught in an endless loop.
    if (await isStillStarved(run)) await run.makeRoom(true);
    observer.waiting(suspected, limitMs());
    measureStarvation = await watchStarvation(run);
    const again = await waitFor(run, { ...wait, poll, timeoutMs: limitMs });
    isDone = again.isDone;
    if (isDone) {
      const example = `the wait for ${wait.what} took ${formatDuration(waitedMs + again.waitedMs)}`;
      history.record("excused", { reason: "busy-machine", example });
    }
    waitedMs += again.waitedMs;
    load = { starvedShare: measureStarvation(), aloneMs: again.waitedMs };
  }
  if (isParked && isDone && !tracker.hasFailed) {
    const wholeMs = Math.round(time.nowMs() - startMs);
    history.record("unparked", { waitedMs: wholeMs });
    observer.note(`kvtest: the wait has ended after ${formatDuration(wholeMs)}.`);
  }

  const lost = !isDone && isOpen() && isRecovery() ? await listLost() : [];
  if (lost.length > 0 && !(await isMisrouted(run, lost)) && isOpen()) {
    recordLost(run, { lost, waitedMs, ...load });
  }
  return { isDone, waitedMs, lost, load, wasShortened: isAccepted() };
}

/** Watches for a moment whether other processes keep the nodes from running. */
async function isStillStarved(run: Run): Promise<boolean> {
  const { time, signal } = run;
  const measureStarvation = await watchStarvation(run);
  await sleepUntil(time.nowMs() + SHORT_TIMEOUT_MS, signal, time);
  return !signal.aborted && isStarved(measureStarvation());
}

/** Whether the checkers would blame the load of the machine for a wait that has just ended. */
function wasBusy({ history, checks }: Run, waitedMs: number, load: WaitLoad): boolean {
  const soFar = checks.readHistory();
  const { late = [] } = (soFar && readRunRecord(soFar)) ?? {};
  const ended = { ...load, waitedMs, index: history.events, time: history.now() };
  return blameMachine({ late, unwritable: null }, ended) !== null;
}

/**
 * Lists the services that the database once gave, and whose requests have only failed in the current
 * wait. The last failure must be from `sinceNs` or later.
 */
export function listFailed(run: Run, services: readonly Service[], sinceNs = 0): Lost {
  const { sinceWait } = run.tracker;
  return services.flatMap((service) => {
    const latest = sinceWait.findFailure(service);
    if (latest === null || latest.time < sinceNs || !run.tracker.hasServed(service)) return [];

    const [telling = latest] = listFormerNodes(run, service).flatMap(
      (node) => sinceWait.findFailure({ ...service, node }) ?? [],
    );
    return { ...service, error: telling.error };
  });
}

/** If this service of writing has failed, lists it, and the nodes that serve their clients nothing. */
export function listLostWriting(run: Run, writing: Service): Lost {
  const lost = listFailed(run, [writing]);
  const ofNodes = run.serving.map((node) => ({ node, kind: ANY_OPERATION }));
  return lost.length === 0 ? [] : [...lost, ...listFailed(run, ofNodes)];
}

/**
 * The nodes that gave a service before the first fault. Only their errors say why it is lost, because
 * the others may refuse it at all times.
 */
const listFormerNodes = ({ test, tracker }: Run, { node, kind }: Service): readonly string[] =>
  node === null ? test.nodes.filter((one) => tracker.beforeFaults.serves({ node: one, kind })) : [];

/** The services of this kind that must return after a fault. */
export function listDue({ serving, tracker }: Run, kind: string): readonly Service[] {
  const nodes = serving.filter((node) => tracker.beforeFaults.serves({ node, kind }));
  return listDueServices(kind, nodes);
}

/** The key of a probe may not exist, and the error that some databases give for that is no outage. */
export const canProbe = ({ prober, baseline }: Run, kind: string): kind is ProbeKind =>
  prober !== null &&
  baseline.services.some((service) => service.kind === kind) &&
  (kind !== "read" || baseline.failAbsent.length === 0);

/**
 * Asks for services of one kind with probes, and lists those that the database does not give now. The
 * list is empty if probes cannot ask for this kind.
 */
export async function askFor(run: Run, kind: string, services = listDue(run, kind)): Promise<Lost> {
  if (!canProbe(run, kind)) return [];

  const isAt = (home: string, { node }: Service): boolean => (node ?? home) === home;
  const homes = run.clients.homes.filter((home) => services.some((one) => isAt(home, one)));
  const answers = await run.prober!.sendToEach(kind, homes, "routed");

  return services.flatMap((service) => {
    const own = answers.filter((_, i) => isAt(homes[i]!, service));
    if (own.length === 0 || own.some(({ type }) => type === "ok")) return [];

    const former = listFormerNodes(run, service);
    const { error = "" } = own.find(({ node }) => former.includes(node)) ?? own[0]!;
    return { ...service, error };
  });
}

/** Says which requests fail. Probes try every node, and the clients know the other kinds. */
export const explainLost = async (run: Run, [first]: Lost): Promise<string> =>
  first === undefined ? "" : (await tryReadsAndWrites(run)) || describeFailure(first);

/**
 * Tries reads and then writes at each node, and says which of them fail. Resolves with "" if none does.
 *
 * Some databases hold reads until the next write. If `hasNoWrites`, the clients have sent none for the
 * whole wait, so reads that work right after the probes are recorded as such a hang.
 */
export async function tryReadsAndWrites(run: Run, hasNoWrites = false): Promise<string> {
  const { succeeded } = run.tracker;
  const ask = async (kind: ProbeKind): Promise<Lost> =>
    (await askFor(run, kind)).map((one) => ({ ...one, error: shorten(one.error) }));

  const atFirst = succeeded.operations;
  const reads = await ask("read");
  const wasStuck = succeeded.operations === atFirst;
  const writes = await ask("write");
  if (reads.length === 0 || writes.length > 0) {
    const areReadsServed = reads.length === 0 && writes.length > 0 && canProbe(run, "read");
    const failures = [...reads, ...(await nameNodes(run, writes))];
    return describeFailures(failures) + (areReadsServed ? ", although reads succeed" : "");
  }

  const stillLost = await ask("read");
  // The clients may be served first, and reads may hang again before the probes arrive.
  const hasResumed = stillLost.length < reads.length || succeeded.operations > atFirst;
  if (hasNoWrites && wasStuck && hasResumed && !run.signal.aborted) {
    const waitedMs = findParkingMs(findFailoverMs(run));
    run.history.record("unrecovered", { lost: reads, waitedMs, endedByWrite: true });
    return "";
  }
  return stillLost.length === 0 ? "" : `${describeFailures(stillLost)}, although writes succeed`;
}

/** Sends a probe to each node itself, and lists the failures. There are none if the clients choose the node. */
async function askDirectly({ prober, clients }: Run, kind: ProbeKind): Promise<Lost> {
  if (prober === null || !["each", "leader"].includes(clients.serving)) return [];

  const answers = await prober.sendToEach(kind, clients.homes, "direct");
  return answers.flatMap(({ type, error = "" }, i) =>
    type === "ok" ? [] : { node: clients.homes[i]!, kind, error: shorten(error) },
  );
}

/** If any node may write, one error does not show which of them is at fault, so each is asked. */
async function nameNodes(run: Run, writes: Lost): Promise<Lost> {
  const ofNodes = writes[0]?.node === null ? await askDirectly(run, "write") : [];
  return ofNodes.length === run.clients.homes.length ? ofNodes : writes;
}

/** Lists the nodes that do not even refuse a read. No fault must be in effect. */
export const listHungNodes = async (run: Run): Promise<readonly string[]> =>
  (await askDirectly(run, "read")).flatMap(({ node, error }) =>
    isErrorOf(["timeout"], error) ? node! : [],
  );

/**
 * Whether the writes of the clients fail although some node accepts those that are sent to it directly.
 * The definition may send all writes to a node that no longer leads, and that is not the fault of the
 * database.
 */
async function isMisrouted(run: Run, lost: Lost): Promise<boolean> {
  const { prober, clients, test, observer, history } = run;
  const canAskNodes = prober !== null && clients.openDirect && clients.serving === "each";
  if (!canAskNodes || !lost.some(({ kind }) => kind === ANY_WRITE.kind)) return false;

  const writers = await prober.listWriters(test.nodes, "direct");
  if (writers.length > 0) {
    const example = `the writes of the clients fail, but ${writers.join(", ")} accepts them`;
    observer.warning(`${example}; try writeNodes: leader`);
    history.record("excused", { reason: "wrong-route", example });
  }
  return writers.length > 0;
}

/** The history gets at most this many characters of an error. */
const ERROR_LENGTH_MAX = 120;

function recordLost(run: Run, { lost, ...wait }: RunEventValues["unrecovered"]): void {
  const errors = lost.map(({ error }) => error);
  checkDisk(run, errors);
  run.history.record("unrecovered", {
    lost: lost.map((service) => ({ ...service, error: service.error.slice(0, ERROR_LENGTH_MAX) })),
    ...wait,
    isUserLimit: run.test.recoveryTimeoutMs !== undefined,
  });
}

/** The pause between two rounds of probes after a restart. */
const PAUSE_MS = 200;

/**
 * Restarts all nodes of a cluster that has not recovered, and records whether it serves afterwards.
 * Nothing happens if the verdict is in doubt, the hang is known, or the definition does not allow such a restart.
 */
export async function restartIfStuck(run: Run, restart: () => Promise<void>): Promise<void> {
  const { cluster, database, history, signal, tracker } = run;
  const { support, tolerance } = database;
  const isAllowed =
    cluster.restartNodes !== undefined &&
    support.faults.kinds.includes("kill") &&
    !tolerance.withoutFaults?.some((name) => name === "kill" || name === "kill-all");
  const soFar = isAllowed && tracker.hasFailed && !signal.aborted && run.checks.readHistory();
  const record = soFar && readRunRecord(soFar);
  if (!record || record.restarted || checkRecovery(soFar, record)?.status !== "invalid") return;
  if (run.checks.listAccepted().includes("no service")) return;

  const listLost = async () => [...(await askFor(run, "write")), ...(await askFor(run, "read"))];
  let lost = await listLost();
  if (lost.length === 0) return;

  run.observer.note(
    "kvtest: the database has not recovered within the limit. Its nodes are restarted to see whether that helps.",
  );
  const from = history.events;
  await restart();
  const { waitedMs } = await awaitServed(run, {
    what: "the nodes to serve after a restart",
    describe: () => countMissing(1, [describeFailures(lost)]),
    timeoutMs: () => findParkingMs(findFailoverMs(run)),
    pauseMs: () => PAUSE_MS,
    async poll() {
      lost = await listLost();
      return lost.length === 0;
    },
  });
  if (!signal.aborted) history.record("restarted", { from, waitedMs, serves: lost.length === 0 });
}
