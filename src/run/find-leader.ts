/**
 * Finds out which node leads: by asking the database, or else by what its nodes do. In a sharded
 * database, it is the owner of one key. The leader only says where to aim, and proves nothing.
 */

import type { LinkCounters } from "../../nemesis/system.js";
import { homeOfThread } from "../core/client.js";
import type { Prober } from "./prober.js";
import type { ConnectedRun, Run } from "./run-context.js";

/** Resolves with the current leader, or with null if no node leads or kvtest cannot find it. */
export const findLeader = async (run: ConnectedRun): Promise<string | null> =>
  (await lookForLeader(run)) ?? null;

/**
 * Like `findLeader`, but resolves with undefined if nothing was measured because a write failed, as
 * it does during an election.
 */
export async function lookForLeader(run: ConnectedRun): Promise<string | null | undefined> {
  const { system, test, prober, database, plan } = run;
  if (system.leader !== undefined) {
    const leader = await system.leader().catch(() => null);
    return test.nodes.find((node) => node === leader) ?? null;
  }
  if (prober === null || test.nodes.length < 2 || plan.needs.kinds.length === 0) return null;

  // A node that alone accepts writes is the leader. If all requests first go to one node (a
  // hub), every node seems to accept writes, so trying them would show nothing.
  const writers =
    database.support.hub === undefined ? await prober.listWriters(test.nodes, "direct") : [];
  return writers.length === 1 ? writers[0]! : findByTraffic(run, prober);
}

/**
 * The leader of the baseline, if the definition sends all writes to one node and says that no other
 * takes over. Looking for it again by writes would take a second before each trial.
 */
export function findFixedLeader({ system, database, baseline }: Run): string | null {
  const isFixed = database.support.hasFailover === false && database.tolerance.failoverMs === null;
  return isFixed && system.leader === undefined ? baseline.leader : null;
}

/**
 * Whether the database can be asked for its leader at any time. Finding the leader by writing would
 * add operations that the history does not have.
 */
export const reportsLeader = ({ system, database }: Run): boolean =>
  system.leader !== undefined && database.support.findsLeaderByWrites !== true;

/** Records a new leader, if the database has reported it. A guess would pass for evidence. */
export function noteLeader(run: Run, leader: string | null): void {
  if (reportsLeader(run) && leader !== run.tracker.recordedLeader) {
    run.history.record("leader", leader);
  }
}

const readCounters = async ({ system }: ConnectedRun): Promise<readonly LinkCounters[]> =>
  (await system.network?.counters(["passedBytes"]).catch(() => [])) ?? [];

/** The bytes that have passed between these nodes. */
const sumBytes = (links: readonly LinkCounters[], nodes: readonly string[]): number =>
  links
    .filter(({ from, to }) => nodes.includes(from) && nodes.includes(to))
    .reduce((bytes, { passedBytes }) => bytes + passedBytes, 0);

/** The number of writes whose traffic `findByTraffic` measures. */
const TRAFFIC_WRITES = 12;

/**
 * Finds the leader by the bytes that some writes cause on the links. Followers that forward writes
 * look like leaders to a client, but they exchange messages only with the leader, and not with each
 * other. Resolves with undefined if a write fails.
 */
async function findByTraffic(
  run: ConnectedRun,
  prober: Prober,
): Promise<string | null | undefined> {
  const { test, clients } = run;
  const before = test.nodes.length < 3 ? [] : await readCounters(run);
  if (before.length === 0) return null;

  for (let n = 0; n < TRAFFIC_WRITES; n++) {
    const { type } = await prober.send("write", homeOfThread(clients.homes, n), "routed");
    if (type !== "ok") return undefined;
  }

  const after = await readCounters(run);
  return findCentre(test.nodes, (...pair) => sumBytes(after, pair) - sumBytes(before, pair));
}

/**
 * The links of the leader must carry more than this many times the bytes of any other link. The
 * other links are not silent, because followers check, for example, that their peers are alive.
 */
const TRAFFIC_RATIO = 4;

/**
 * Returns the node whose quietest link carries far more bytes than any link between two other
 * nodes, or null if there is no such node.
 */
export function findCentre(
  nodes: readonly string[],
  bytesBetween: (a: string, b: string) => number,
): string | null {
  const isCentre = (centre: string): boolean => {
    const others = nodes.filter((node) => node !== centre);
    const least = Math.min(...others.map((node) => bytesBetween(centre, node)));
    return others.every((a, i) =>
      others.slice(i + 1).every((b) => TRAFFIC_RATIO * bytesBetween(a, b) < least),
    );
  };
  return nodes.find(isCentre) ?? null;
}
