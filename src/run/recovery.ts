/** Waits after a trial until the database serves again what it served before the first fault. */

import { isRefusal } from "../../checker/history/outcome.js";
import type { FailedService, Service } from "../../checker/run/run-record.js";
import { LOAD_SHARE, type Run } from "./run-context.js";
import { chooseRecoveryPatience, findRecoveryLimit, waitFor } from "./wait-for.js";
import { checkDisk } from "./watches.js";

/**
 * Operations per second at the beginning of the wait. It is high, because a healthy database then
 * shows its health at once.
 */
const SERVICE_RATE = 200;
/** The rate is halved at this interval, so that an overloaded database can work off its backlog. */
const BACK_OFF_MS = 1000;

const ANY_WRITE: Service = { node: null, kind: "write" };

/**
 * Starts the nodes that are down, while the clients go on. Resolves with true when a write has
 * succeeded, every node has served its clients, and the nodes that accepted writes in the baseline
 * do so again. `clientsEnded`: the workload has no more operations.
 */
export async function awaitRecovery(run: Run, clientsEnded: AbortSignal): Promise<boolean> {
  const { cluster, tracker, history, time, signal, observer } = run;
  const stopBackingOff = backOff(run);
  try {
    if (signal.aborted) return false;
    history.record("reverted", null);
    observer.phase("recover", "");
    // The cluster reports each node that does not start again as an exit.
    const down = (await cluster.restartNodes?.(signal, findRecoveryLimit(run))) ?? [];
    if (down.length > 0) return false;
    const startMs = time.nowMs();
    const { missing, refused } = await awaitServices(run, clientsEnded);
    const failed = missing.flatMap((service) => {
      const error = tracker.sinceReverted.findError(service);
      return error !== null && !isRefusal(error) && tracker.beforeFaults.serves(service)
        ? { ...service, error }
        : [];
    });
    if (!(failed.some(({ node }) => node === null) && (await hasOtherWriter(run)))) {
      recordLost(run, [...failed, ...refused], time.nowMs() - startMs);
    }
    return missing.length === 0 && !tracker.hasFailed && !signal.aborted;
  } finally {
    stopBackingOff();
  }
}

/** Returns a function that stops it. */
function backOff({ pacer, history, time, baseline, test }: Run): () => void {
  let cancel = (): void => undefined;
  const firstRate = Math.min(SERVICE_RATE, LOAD_SHARE * (baseline.rate ?? Infinity));
  // Every node must still get requests now and then.
  const leastRate = Math.min(test.nodes.length, firstRate / 2);
  const setRate = (rate: number): void => {
    pacer.setRate(rate, history.now(), false);
    if (rate / 2 >= leastRate) cancel = time.after(BACK_OFF_MS, () => setRate(rate / 2));
  };
  setRate(firstRate);
  return () => cancel();
}

/**
 * `missing`: what the clients still lack when the time is up. `refused`: the nodes that do not
 * accept a probe as they did before. kvtest's own requests begin only when the clients are served,
 * so that they do not keep an overloaded database from recovering.
 */
async function awaitServices(run: Run, clientsEnded: AbortSignal) {
  const { cluster, tracker, serving, prober, baseline } = run;
  const wait = (look: () => boolean | Promise<boolean>, pauseMs: number) =>
    waitFor(
      run,
      () => chooseRecoveryPatience(run),
      look,
      () => pauseMs,
    );
  const needed = [ANY_WRITE, ...serving.map((node): Service => ({ node, kind: "operation" }))];
  const listMissing = () =>
    clientsEnded.aborted ? [] : needed.filter((one) => !tracker.sinceReverted.serves(one));
  await wait(() => listMissing().length === 0, 20);
  const missing = listMissing();
  if (missing.length > 0) return { missing, refused: [] };
  const isFormed = async (): Promise<boolean> => {
    for (const { name } of cluster.nodes) {
      if (!(await cluster.isResponding(name, 1000))) return false;
    }
    return (await cluster.isFormed?.()) ?? true;
  };
  const writers = serving.filter((node) =>
    baseline.services.some((one) => one.node === node && one.kind === "write"),
  );
  // To be the only node that accepts writes is a role, which another node may have taken over.
  const errors = new Map((writers.length > 1 ? writers : []).map((node) => [node, ""]));
  const acceptWrites = async (): Promise<boolean> => {
    for (const node of errors.keys()) {
      const { type, error = "" } = await prober!.send("write", node, "routed");
      // A write that loses a conflict with those of the clients was served too.
      if (type === "ok" || isRefusal(error)) errors.delete(node);
      else errors.set(node, error);
    }
    return errors.size === 0;
  };
  await Promise.all([wait(acceptWrites, 200), wait(isFormed, 50)]);
  return {
    missing,
    refused: [...errors].map(([node, error]): FailedService => ({ node, kind: "write", error })),
  };
}

/**
 * The definition may send all writes to a node that no longer leads. That is not the fault of the
 * database.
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

const ERROR_LENGTH_MAX = 120;

/**
 * Records the services that did not come back. It does not if the run has failed already, because
 * that explains them.
 */
export function recordLost(run: Run, lost: readonly FailedService[], waitedMs: number): void {
  if (lost.length === 0 || run.tracker.hasFailed || run.signal.aborted) return;
  checkDisk(
    run,
    lost.map(({ error }) => error),
  );
  run.history.record("unrecovered", {
    lost: lost.map((service) => ({ ...service, error: service.error.slice(0, ERROR_LENGTH_MAX) })),
    waitedMs: Math.round(waitedMs),
  });
}
