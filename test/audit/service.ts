/** Which keys the cluster could not serve, by the state of the simulator and the arithmetic of quorums. */

import { Ring } from "../../src/reference/server/quorum/ring.js";
import { storeOf } from "../reference/simulate.js";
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

/** Whether a fault in this span may have blocked some keys and left others alone. */
export function mayBlockSomeKeys(truth: Truth, span: Pick<Span, "fromMs" | "toMs">): boolean {
  const { protocol } = storeOf(truth.test);
  return (
    "replicas" in protocol &&
    truth.periods.some(
      ({ fromMs, toMs, down, paused, hasCutLink }) =>
        fromMs < span.toMs && span.fromMs < toMs && (hasCutLink || down.length + paused.length > 0),
    )
  );
}

const listAway = (period: Period) =>
  new Set([...period.down, ...period.paused, ...period["cut off"]]);

/** Whether every possible key had its quorums throughout these trials. */
export function keepsQuorums(truth: Truth, trials: readonly Trial[]): boolean {
  const quorums = findQuorums(truth);
  if (quorums === null) return false;

  const spare = quorums.replicas - Math.max(quorums.readQuorum, quorums.writeQuorum);
  return truth.periods
    .filter((period) => trials.some((trial) => overlap(trial, period)))
    .every(
      (period) =>
        listAway(period).size <= spare && (!period.hasCutLink || period["cut off"].length > 0),
    );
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
