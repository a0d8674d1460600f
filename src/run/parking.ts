/**
 * What a run does about a cluster that does not serve although no fault is in effect.
 *
 * After a few failovers the cluster is parked: kvtest says which requests fail, and another cluster
 * takes its place in the pool. The wait goes on until the limit. If it was in vain, kvtest restarts the
 * nodes to find out whether that helps.
 */

import { formatDuration } from "../../checker/base/text.js";
import { checkRecovery } from "../../checker/run/completion.js";
import { type FailedService, readRunRecord } from "../../checker/run/run-record.js";
import { describeFailures, listDueServices } from "../../checker/run/services.js";
import { FAILOVER_MS } from "../core/database.js";
import { shorten } from "../core/exchange-text.js";
import { countMissing } from "../core/log.js";
import type { Run } from "./run-context.js";
import { findFailoverMs, findRecoveryLimit, type Wait, type Waited, waitFor } from "./wait-for.js";

/** An election may end in a tie twice. A quick failover does not make a restart any quicker. */
const findParkingMs = (run: Run): number => 3 * Math.max(FAILOVER_MS, findFailoverMs(run));

interface ParkedWait extends Wait {
  /** Says what is wrong, or "" if the wait is no reason to park the cluster yet. */
  readonly explain: () => string | Promise<string>;
}

/** Waits like `waitFor`, and parks the cluster if nothing progresses for a few failovers. */
export async function waitOrPark(run: Run, wait: ParkedWait): Promise<Waited> {
  const { time, tracker, history, observer } = run;
  const startMs = time.nowMs();
  let quietSinceMs = startMs;
  let isParked = false;
  const isRecovery = (): boolean => wait.timeoutMs() === findRecoveryLimit(run);

  const poll: Wait["poll"] = async () => {
    const seen = await wait.poll();
    if (seen !== false) quietSinceMs = time.nowMs();
    const quietMs = time.nowMs() - quietSinceMs;
    if (isParked || tracker.hasFailed || quietMs < findParkingMs(run)) return seen;

    const why = await wait.explain();
    quietSinceMs = time.nowMs();
    if (why === "" || tracker.hasFailed || run.signal.aborted) return seen;

    isParked = true;
    history.record("parked", why);
    observer.waiting();
    const flag = isRecovery() ? " (--recovery-timeout)" : "";
    observer.note(
      `kvtest: no fault is in effect, but ${why}. The limit is ${formatDuration(wait.timeoutMs())}${flag}.`,
    );
    return seen;
  };

  // While its search goes on, waiting costs nothing. Only a limit of the user ends that earlier.
  const timeoutMs = (): number => {
    const mayGoOn = isParked && isRecovery() && run.test.recoveryTimeoutMs === undefined;
    return Math.max(wait.timeoutMs(), mayGoOn ? (run.searchEndsMs ?? 0) - startMs : 0);
  };

  const waited = await waitFor(run, { ...wait, poll, timeoutMs });
  if (isParked && waited.isDone && !tracker.hasFailed) {
    const waitedMs = Math.round(time.nowMs() - startMs);
    history.record("unparked", { waitedMs });
    observer.note(`kvtest: the wait has ended after ${formatDuration(waitedMs)}.`);
  }
  return waited;
}

/** The key of a probe may not exist, and the error that some databases give for that is no outage. */
const canProbe = ({ baseline }: Run, kind: "read" | "write"): boolean =>
  baseline.services.some((service) => service.kind === kind) &&
  (kind === "write" || baseline.failAbsent.length === 0);

/** Sends a probe through each node, and lists the services of this kind that the cluster has lost. */
async function probeEachNode(run: Run, kind: "read" | "write"): Promise<readonly FailedService[]> {
  const { prober, clients, serving, tracker } = run;
  if (prober === null || !canProbe(run, kind)) return [];

  const answers = await prober.sendToEach(kind, clients.homes, "routed");
  const nodes = serving.filter((node) => tracker.beforeFaults.serves({ node, kind }));
  return listDueServices(kind, nodes).flatMap((service) => {
    const own = answers.filter((_, i) => (service.node ?? clients.homes[i]) === clients.homes[i]);
    const isLost = own.every(({ type }) => type !== "ok");
    return isLost ? { ...service, error: shorten(own[0]!.error ?? "") } : [];
  });
}

/**
 * Tries reads and then writes at each node, and says which of them fail. Resolves with "" if none does.
 *
 * Some databases hold reads until the next write. If `hasNoWrites`, the clients have sent none for the
 * whole wait, so reads that work right after the probes are recorded as such a hang.
 */
export async function tryReadsAndWrites(run: Run, hasNoWrites = false): Promise<string> {
  const { succeeded } = run.tracker;
  const atFirst = succeeded.operations;
  const reads = await probeEachNode(run, "read");
  const wasStuck = succeeded.operations === atFirst;
  const writes = await probeEachNode(run, "write");
  if (reads.length === 0 || writes.length > 0) {
    const areReadsServed = reads.length === 0 && writes.length > 0 && canProbe(run, "read");
    return (
      describeFailures([...reads, ...writes]) + (areReadsServed ? ", although reads succeed" : "")
    );
  }

  const stillLost = await probeEachNode(run, "read");
  // The clients may be served first, and reads may hang again before the probes arrive.
  const hasResumed = stillLost.length < reads.length || succeeded.operations > atFirst;
  if (hasNoWrites && wasStuck && hasResumed && !run.signal.aborted) {
    const waitedMs = findParkingMs(run);
    run.history.record("unrecovered", { lost: reads, waitedMs, endedByWrite: true });
    return "";
  }
  return stillLost.length === 0 ? "" : `${describeFailures(stillLost)}, although writes succeed`;
}

/**
 * Restarts all nodes of a cluster that has not recovered, and records whether it serves afterwards.
 * Nothing happens if the verdict is in doubt, or the definition does not allow such a restart.
 */
export async function restartIfStuck(run: Run, restart: () => Promise<void>): Promise<void> {
  const { cluster, database, history, signal, tracker } = run;
  const { support, tolerance } = database;
  const isAllowed =
    cluster.restartNodes !== undefined &&
    support.faults.kinds.includes("kill") &&
    !tolerance.withoutFaults?.some((name) => name === "kill" || name === "kill-all");
  const soFar = isAllowed && tracker.hasFailed && !signal.aborted && run.readHistory?.();
  const record = soFar && readRunRecord(soFar);
  if (!record || record.restarted || checkRecovery(soFar, record)?.status !== "invalid") return;

  const listLost = async () => [
    ...(await probeEachNode(run, "write")),
    ...(await probeEachNode(run, "read")),
  ];
  let lost = await listLost();
  if (lost.length === 0) return;

  const from = history.events;
  await restart();
  const { waitedMs } = await waitFor(run, {
    what: "the nodes to serve after a restart",
    describe: () => countMissing(1, [describeFailures(lost)]),
    timeoutMs: () => findParkingMs(run),
    pauseMs: () => PAUSE_MS,
    async poll() {
      lost = await listLost();
      return lost.length === 0;
    },
  });
  if (!signal.aborted) history.record("restarted", { from, waitedMs, serves: lost.length === 0 });
}

/** The pause between two rounds of probes after a restart. */
const PAUSE_MS = 200;
