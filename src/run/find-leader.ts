/** Finds out which node leads: by asking the database, or else by what its nodes do. */

import type { LinkCounters } from "../../nemesis/system.js";
import { homeOfThread } from "../core/datacenters.js";
import type { Prober } from "./prober.js";
import type { ConnectedRun } from "./run-context.js";

/** Null: no node leads now, or kvtest cannot tell which. */
export async function findLeader(run: ConnectedRun): Promise<string | null> {
  const { system, test, prober, database, plan } = run;
  if (system.leader !== undefined) {
    const leader = await system.leader().catch(() => null);
    return test.nodes.find((node) => node === leader) ?? null;
  }
  if (prober === null || test.nodes.length < 2 || plan.needs.kinds.length === 0) return null;
  // All requests go to a hub, so every node seems to accept them.
  const writers =
    database.support.hub === undefined ? await prober.listWriters(test.nodes, "direct") : [];
  return writers.length === 1 ? writers[0]! : findByTraffic(run, prober);
}

const WRITES = 12;

/**
 * Followers that pass writes on accept them too. But they exchange messages only with the leader,
 * and not with each other.
 */
async function findByTraffic(
  { system: { network }, test, clients }: ConnectedRun,
  prober: Prober,
): Promise<string | null> {
  const count = async (): Promise<readonly LinkCounters[]> =>
    (await network?.counters().catch(() => [])) ?? [];
  const before = test.nodes.length < 3 ? [] : await count();
  if (before.length === 0) return null;
  for (let n = 0; n < WRITES; n++) {
    if ((await prober.send("write", homeOfThread(clients.homes, n), "routed")).type !== "ok") {
      return null;
    }
  }
  const after = await count();
  const sum = (links: readonly LinkCounters[], pair: readonly string[]): number =>
    links.reduce(
      (bytes, link) =>
        bytes + (pair.includes(link.from) && pair.includes(link.to) ? link.passedBytes : 0),
      0,
    );
  return findCentre(test.nodes, (...pair) => sum(after, pair) - sum(before, pair));
}

/** Followers still exchange some messages, for example to see that the others are alive. */
const TRAFFIC_RATIO = 4;

/**
 * The node that exchanges far more bytes with each other node than any two of those do with each
 * other. Null: there is none.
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
