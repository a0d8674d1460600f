/** Audits the timeline of outages, and the situations that are counted in it. */

import { findTakeover, type Outage } from "../../checker/run/outages.js";
import type { SituationId } from "../../checker/run/situations.js";
import { type Output, type Statements, state } from "./output.js";
import { isAcknowledged } from "./recount.js";
import { listReplicas } from "./service.js";
import { contains, overlap, type Request, type Truth } from "./truth.js";

export function* auditOutages(truth: Truth, { outages, situations }: Output): Statements {
  for (const outage of outages) {
    const { keys, ...said } = outage;
    const { nodes, how, fromMs, toMs } = outage;
    const periods = truth.periods.filter((period) => overlap(period, outage));
    const wasAway = periods.every((period) => nodes.every((node) => period[how].includes(node)));
    yield state("outage: nodes away", periods.length > 0 && wasAway, { said, periods });

    const listProbes = (key: string) =>
      truth.probes.filter(
        ({ request, node, atMs }) =>
          request.includes(`"${key}"`) && !nodes.includes(node) && fromMs < atMs && atMs <= toMs,
      );
    const { served } = keys;
    if (served.length + keys.blocked.length > 0) {
      const unserved = served.filter(
        ({ key, node, ms }) =>
          !listProbes(key).some((one) => one.node === node && one.atMs <= fromMs + ms),
      );
      const wrong = [...unserved, ...keys.blocked.flatMap(listProbes)];
      yield state("outage: probe keys", wrong.length === 0, { said, wrong });
    }
    if (findTakeover(outage) !== Infinity) {
      const facts = { said, keys, elections: truth.elections };
      yield state("outage: takeover", hasTakeover(truth, outage), facts);
    }
  }

  // kvtest may overlook a situation, which it then calls not tested. It must not invent one.
  const happened = outages.map((outage) => judgeSituations(truth, outage, outages));
  for (const { id, count } of situations.filter((situation) => situation.count > 0)) {
    const most = happened.filter((one) => one[id as SituationId]).length;
    yield state(`situation: ${id}`, count <= most, { count, most });
  }
}

/**
 * Whether a node that was not away became the leader during the outage. With a sloppy quorum, other
 * nodes take the place of an absent one without an election. So does the next replica of a key, when a
 * node that has no copy gives up forwarding writes to the first one.
 */
export function hasTakeover(truth: Truth, { from, to, nodes, keys }: Outage): boolean {
  const wasForwarded = keys.served.some(({ key, node, refusedMs }) => {
    const replicas = listReplicas(truth, key);
    return (
      refusedMs !== undefined &&
      !replicas.includes(node) &&
      replicas.some((one) => nodes.includes(one))
    );
  });
  return (
    truth.scenario.options["sloppyQuorum"] === "on" ||
    wasForwarded ||
    truth.elections.some(({ node, at }) => from < at && at <= to && !nodes.includes(node))
  );
}

/** Says for each situation whether the outage had what its name states. */
function judgeSituations(
  truth: Truth,
  outage: Outage,
  all: readonly Outage[],
): Record<SituationId, boolean> {
  const { requests, test, events } = truth;
  const { nodes, how, from, to, keys } = outage;
  const isAtAbsent = (one: Request) => nodes.includes(one.asked) || nodes.includes(one.answeredBy);

  const during = requests.filter((request) => overlap(request, outage));
  const writes = during.filter(({ isWrite }) => isWrite);
  const acknowledged = writes.filter(
    (one) => isAcknowledged(one) && from < one.from && one.to < to,
  );
  const missed = acknowledged.filter(({ answeredBy }) => !nodes.includes(answeredBy));
  const own = acknowledged.filter(({ answeredBy }) => nodes.includes(answeredBy));
  const listRivals = ({ key }: Request) =>
    missed.filter((write) => key !== null && write.key === key);

  const readsOfMissed = requests.filter(
    (read) =>
      !read.isWrite && isAtAbsent(read) && listRivals(read).some((write) => write.to < read.from),
  );
  const isCutOff = how === "cut off";
  const isAskedInCut = isCutOff && readsOfMissed.some((read) => read.from < to);
  const servedAgain = requests.find((one) => one.type === "ok" && isAtAbsent(one) && one.to > to);
  const isAskedAtReturn = readsOfMissed.some(
    (read) => read.to > to && read.from < (servedAgain?.to ?? Infinity),
  );
  const isReadLater = ({ key }: Request) =>
    requests.some(
      (read) => read.key === key && !read.isWrite && read.type === "ok" && read.from > to,
    );

  const isReplaced = hasTakeover(truth, outage);
  const firstWrite = missed[0]?.to ?? to;
  const others = all.filter((other) => !other.nodes.some((node) => nodes.includes(node)));
  const down = how === "down" ? nodes.length : 0;
  const plan = events.find(({ f }) => f === "start")!.value as { writesUntilSnapshot: number };
  const diedMs = truth.periods.find((period) => contains(period, from))?.fromMs;

  return {
    "all-served": keys.served.length === 16,
    failover: isReplaced,
    "deposed-read": isReplaced && isAskedInCut,
    "resumed-read": isReplaced && how === "paused" && isAskedAtReturn,
    "open-write":
      isReplaced &&
      writes.some((one) => one.type !== "fail" && isAtAbsent(one) && isReadLater(one)),
    "early-read":
      isReplaced &&
      during.some(
        (one) => !one.isWrite && one.type === "ok" && !isAtAbsent(one) && one.from < firstWrite,
      ),
    "behind-votes":
      isReplaced && others.some((other) => other.from < from && other.to < firstWrite),
    "second-loss":
      isReplaced && others.some((other) => from < other.from && other.from < firstWrite),
    conflict: isCutOff && own.some((write) => listRivals(write).length > 0),
    "delete-conflict":
      isCutOff &&
      own.some((a) => listRivals(a).some((b) => (a.value === null) !== (b.value === null))),
    "isolated-write": isCutOff && writes.some(isAtAbsent),
    "isolated-read": isAskedInCut,
    "long-isolated-read": isAskedInCut && Math.round((outage.toMs - outage.fromMs) / 1000) >= 10,
    "returning-read": isAskedAtReturn,
    "far-behind": missed.length >= plan.writesUntilSnapshot,
    "no-majority":
      2 * down > test.nodes.length &&
      down < test.nodes.length &&
      writes.some((one) => one.from > from),
    "all-down":
      down === test.nodes.length &&
      requests.some((one) => isAcknowledged(one) && one.toMs === diedMs),
  };
}
