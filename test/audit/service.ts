/** Which keys the cluster could not serve, by the state of the simulator and the arithmetic of quorums. */

import { Ring } from "../../src/store/reference/server/quorum/ring.js";
import { storeOf } from "../store/reference/simulate.js";
import {
  contains,
  overlap,
  type Period,
  type Request,
  type Span,
  type Trial,
  type Truth,
} from "./truth.js";

/** The quorums of a store in which only the replicas of a key can serve it. Null for other stores. */
function findQuorums({ test }: Truth) {
  const { protocol, bug } = storeOf(test);
  if (protocol.mode !== "quorum" || protocol.sloppyQuorum || bug) return null;

  const { readQuorum, writeQuorum, replicas = test.nodes.length, virtualNodes } = protocol;
  return { readQuorum, writeQuorum, replicas, ring: new Ring(test.nodes, virtualNodes) };
}

/** The nodes that hold the copies of a key. */
export function listReplicas({ test }: Truth, key: string): readonly string[] {
  const { protocol } = storeOf(test);
  if (protocol.mode !== "quorum") return test.nodes;
  return new Ring(test.nodes, protocol.virtualNodes).walk(key).slice(0, protocol.replicas);
}

type Times = Pick<Span, "fromMs" | "toMs">;

/**
 * The times in which some keys may have been blocked while others were served. That needs a fault
 * that takes the quorum of some keys, or the replica to which a node without a copy forwards writes.
 */
export function listPartialTimes(truth: Truth, isWrite: boolean): readonly Times[] {
  const { nodes, timeoutMs } = truth.test;
  if (listReplicas(truth, "").length === nodes.length) return [];

  const quorums = findQuorums(truth);
  const spare = quorums === null || isWrite ? 0 : quorums.replicas - quorums.readQuorum;
  const times: Times[] = [];
  for (const { fromMs, toMs } of truth.periods.filter((one) => !losesAtMost(one, spare))) {
    // The requests that are open when a fault begins or ends may wait for their whole timeout.
    const beginMs = fromMs - IN_FLIGHT_MS;
    const earlier = beginMs <= (times.at(-1)?.toMs ?? -Infinity) ? times.pop() : undefined;
    times.push({ fromMs: earlier?.fromMs ?? beginMs, toMs: toMs + timeoutMs });
  }
  return times;
}

export const mayBlockSomeKeys = (truth: Truth, span: Times, isWrite: boolean): boolean =>
  listPartialTimes(truth, isWrite).some(
    ({ fromMs, toMs }) => fromMs < span.toMs && span.fromMs < toMs,
  );

/** A reply that has left its node arrives within this time, also over a delayed link. */
export const IN_FLIGHT_MS = 50;

const losesAtMost = (period: Period, nodes: number): boolean =>
  listAway(period).size <= nodes && (!period.hasCutLink || period["cut off"].length > 0);

const listAway = (period: Period) =>
  new Set([...period.down, ...period.paused, ...period["cut off"]]);

/** Whether every possible key had its quorums throughout these trials. */
export function keepsQuorums(truth: Truth, trials: readonly Trial[]): boolean {
  const quorums = findQuorums(truth);
  if (quorums === null) return false;

  const spare = quorums.replicas - Math.max(quorums.readQuorum, quorums.writeQuorum);
  return truth.periods
    .filter((period) => trials.some((trial) => overlap(trial, period)))
    .every((period) => losesAtMost(period, spare));
}

/**
 * The times for which these requests certainly waited: for a leader, or for the quorum of their key.
 * Each lasts from the first request at a node that was not away until the last one.
 */
export function listCertainWaits(
  truth: Truth,
  trials: readonly Trial[],
  requests: readonly Request[],
) {
  const isInTrial = ({ from }: Span) =>
    trials.some(({ load, isWalk }) => !isWalk && contains(load, from));
  const measure = (span: Span, waiting: readonly Request[]): number => {
    const sent = waiting.filter(
      ({ from, error }) => contains(span, from) && !error?.startsWith("mismatch"),
    );
    const lastMs = Math.min(span.toMs, Math.max(...sent.map(({ toMs }) => toMs)));
    return Math.max(0, lastMs - Math.min(...sent.map(({ fromMs }) => fromMs)));
  };

  // A client that finds the leader by itself has asked the whole cluster.
  const writes = requests.filter(({ isWrite }) => isWrite && truth.scenario.routing === "direct");
  const forLeader = truth.vacancies.filter(isInTrial).map((span) => measure(span, writes));

  const quorums = findQuorums(truth);
  if (quorums === null) return { forLeader, forQuorum: [] };

  const forQuorum = truth.periods.filter(isInTrial).flatMap((period) => {
    const away = listAway(period);
    const blocked = requests.filter(({ key, asked, isWrite }) => {
      const present = quorums.ring
        .walk(key!)
        .slice(0, quorums.replicas)
        .filter((node) => !away.has(node));
      return (
        !away.has(asked) && present.length < (isWrite ? quorums.writeQuorum : quorums.readQuorum)
      );
    });
    return [...new Set(blocked.map(({ key }) => key))].map((key) =>
      measure(
        period,
        blocked.filter((request) => request.key === key),
      ),
    );
  });
  return { forLeader, forQuorum };
}
