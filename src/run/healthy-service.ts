/**
 * Measures the baseline: what a cluster does without faults. Everything that the trials show is
 * compared with the baseline.
 *
 * A probe is a read or write that kvtest sends besides the workload. A service is one kind of
 * operation at one node. The home of a client is the node to which it is assigned.
 */

import { isErrorOf } from "../../checker/history/outcome.js";
import type { FailedService, HealthyService, Service } from "../../checker/run/run-record.js";
import { describeFailure, isConditional } from "../../checker/run/services.js";
import { UNKNOWN_NODE } from "../core/client.js";
import { PROBE_PREFIX } from "../core/encoding.js";
import { countMissing } from "../core/log.js";
import { findLeader, lookForLeader } from "./find-leader.js";
import { measureRate } from "./measure-rate.js";
import { type Prober } from "./prober.js";
import type { ConnectedRun } from "./run-context.js";
import { waitFor } from "./wait-for.js";

/** A node that is ready may still need this long to join the others. */
const JOIN_MS = 5000;
const RETRY_MS = 100;

/**
 * Measures which services the cluster gives, how fast it is, and which node leads. Only probes are
 * sent, so the history of the workload is not affected. What the smoke test of a definition has
 * found out about reads is not measured again.
 */
export async function measureHealthyService(run: ConnectedRun): Promise<HealthyService> {
  const { prober, clients } = run;
  const unknown = { services: [], failed: [], failAbsent: [], rate: null };
  if (run.skipsBaseline) return { ...unknown, leader: null };
  if (prober === null) return { ...unknown, leader: await findLeader(run) };

  // Unless each node serves its own clients, a node that answers reads may never get any.
  const tried = clients.serving === "each" ? clients.knownReaders : undefined;
  const { services, failed } = await measureServices(run, prober, [...(tried?.keys() ?? [])]);
  const ended = (clients.endedServices ?? []).filter(
    ({ kind }) => !services.some((service) => service.kind === kind),
  );
  if (ended.length > 0) {
    return { ...unknown, services: [...services, ...ended], hasStopped: true, leader: null };
  }

  const acceptsWrites = services.some(({ kind }) => kind === "write");
  // A cluster that accepts no write yet, such as one in its first election, can be probed later.
  const canProbeKeys = [
    ...services,
    ...failed.filter(({ error }) => !isErrorOf(["unsupported"], error)),
  ].some(({ kind, node }) => kind === "write" && node !== UNKNOWN_NODE);
  if (!acceptsWrites) return { ...unknown, canProbeKeys, leader: await findLeader(run) };

  // Some databases answer the read of a key that was never written with an error.
  const readers = services.flatMap(({ node, kind }) =>
    kind === "read" && node !== null ? node : [],
  );
  const failsForAbsentKey = async (node: string): Promise<boolean> => {
    const home = node === UNKNOWN_NODE ? clients.homes[0]! : node;
    return (await prober.send("read", home, "routed", `${PROBE_PREFIX}Absent`)).type !== "ok";
  };
  const failures = await Promise.all(
    readers.map(async (node) => tried?.get(node) ?? failsForAbsentKey(node)),
  );

  // The leader is only a hint that there is one. A trial that needs it looks for it again.
  // Trials that choose their own load need neither, so their first fault comes at once.
  const known = run.plan.choosesLoad ? { rate: null, leader: null } : run.earlier?.baseline;
  const baseline = known ?? {
    rate: await measureRate(run, prober),
    leader: await measureLeader(run),
  };
  run.observer.measured({ baseline });
  return {
    services,
    failed,
    canProbeKeys,
    failAbsent: readers.filter((_, i) => failures[i]),
    ...baseline,
  };
}

/** The plan depends on whether there is a leader, so an attempt that has failed is repeated. */
async function measureLeader(run: ConnectedRun): Promise<string | null> {
  let leader: string | null | undefined;
  const isMeasured = async (): Promise<boolean> => {
    leader = await lookForLeader(run);
    return leader !== undefined;
  };

  const { isDone } = await waitFor(run, {
    what: "a measurement of which node leads",
    describe: () => countMissing(1, ["a series of writes without a failure"]),
    timeoutMs: () => JOIN_MS,
    poll: isMeasured,
    pauseMs: () => RETRY_MS,
  });
  if (!isDone && !run.signal.aborted) {
    run.observer.warning(
      "writes failed while kvtest looked for a leader, so the trials hit each node in turn",
    );
  }
  return leader ?? null;
}

/**
 * Writes through the home node of each client, and reads there what was written, unless the node is
 * among the `knownReaders`. The writes are always needed, because later probes use their keys.
 */
async function measureServices(
  run: ConnectedRun,
  prober: Prober,
  knownReaders: readonly string[],
): Promise<Pick<HealthyService, "services" | "failed">> {
  const { clients, serving, test } = run;
  const services: Service[] = [];
  let failed: FailedService[] = [];
  const servedHomes = { read: new Set(knownReaders), write: new Set<string>() };
  let writtenKey: string | undefined;

  // Sends one probe through each home that has not served this kind yet.
  const tryEach = async (kind: "read" | "write"): Promise<void> => {
    const unserved = clients.homes.filter((home) => !servedHomes[kind].has(home));
    const key = kind === "read" ? writtenKey : undefined;
    const answers = await prober.sendToEach(kind, unserved, "routed", key);

    // A request may have been routed to another node than its home, and then says nothing about the
    // home.
    for (const [i, { type, node, error = "" }] of answers.entries()) {
      if (type !== "ok") {
        failed.push({ node, kind, error });
        continue;
      }
      servedHomes[kind].add(unserved[i]!);
      if (!services.some((service) => service.node === node && service.kind === kind)) {
        services.push({ node, kind });
      }
      if (kind === "write") writtenKey ??= prober.keyOf(unserved[i]!);
    }
  };

  const isMeasured = async (): Promise<boolean> => {
    failed = [];
    await tryEach("write");
    if (writtenKey === undefined) {
      return failed.every(({ error }) => isErrorOf(["unsupported"], error));
    }
    await tryEach("read");
    const answering = [...knownReaders, ...services.map(({ node }) => node)];
    return serving.every((node) => answering.includes(node));
  };

  await waitFor(run, {
    what: "the nodes to serve kvtest's first requests",
    describe: () => ({
      done: servedHomes.write.size + servedHomes.read.size,
      of: 2 * clients.homes.length,
      missing: failed.map(describeFailure),
    }),
    timeoutMs: () => Math.max(JOIN_MS, 2 * test.timeoutMs),
    poll: isMeasured,
    pauseMs: () => RETRY_MS,
  });
  for (const node of knownReaders) services.push({ node, kind: "read" });

  // Compare-and-set and delete are tried once, at the homes that accept writes.
  for (const kind of prober.kinds.filter(isConditional)) {
    const answers = await prober.sendToEach(kind, [...servedHomes.write], "routed");
    const nodes = answers.filter(({ type }) => type === "ok").map(({ node }) => node);
    for (const node of new Set(nodes)) services.push({ node, kind });
  }
  return { services, failed };
}
