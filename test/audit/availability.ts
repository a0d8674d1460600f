/** Audits the counts of operations, and what is said about the times without service. */

import { isRoundedFrom, type Output, parseDuration, type Statements, state } from "./output.js";
import {
  IN_FLIGHT_MS,
  keepsQuorums,
  listCertainWaits,
  listPartialTimes,
  mayBlockSomeKeys,
} from "./service.js";
import { contains, type Period, type Request, type Trial, type Truth } from "./truth.js";

export function* auditAvailability(
  truth: Truth,
  { performance, availability, table, limits }: Output,
): Statements {
  for (const kind of ["read", "write"] as const) {
    const figures = performance[kind];
    if (figures === null) continue;

    const requests = truth.requests.filter(({ isWrite }) => isWrite === (kind === "write"));
    const measured = requests.filter(({ from }) =>
      truth.trials.some(({ load, isWalk }) => !isWalk && contains(load, from)),
    );
    for (const type of ["ok", "fail", "info"] as const) {
      const count = measured.filter((request) => request.type === type).length;
      yield state("figures: operations", figures[type] === count, {
        kind,
        type,
        said: figures[type],
        count,
      });
    }

    const partial = listPartialTimes(truth, kind === "write");
    for (const { fromMs, toMs } of figures.outages) {
      const served = requests
        .filter((one) => one.type === "ok" && fromMs < one.toMs && one.toMs < toMs)
        .find((one) => !partial.some((time) => time.fromMs <= one.toMs && one.toMs <= time.toMs));
      yield state("availability: time of an outage", served === undefined, {
        fromMs,
        toMs,
        served,
      });
    }
    if (figures.isPartial) yield state("availability: some keys", partial.length > 0, { kind });

    const saidMs = figures.longestOutageMs;
    const isUnknown = [`${kind}s ?`, "outage is unknown"].some((words) =>
      availability.includes(words),
    );
    if (saidMs !== null && !isUnknown) {
      const { leastMs, mostMs } = boundOutage(truth, truth.trials, requests);
      const isLowerBound = new RegExp(`${kind}s( of some keys)? at least`).test(availability);
      const isTrue = (isLowerBound || leastMs <= saidMs) && saidMs <= mostMs;
      yield state("availability: longest outage", isTrue, { kind, saidMs, leastMs, mostMs });
    }

    for (const { ms, holds } of limits.filter((one) => one.kind === kind && one.holds !== null)) {
      const { leastMs, mostMs } = boundOutage(truth, truth.trials, requests);
      const facts = { kind, ms, leastMs, mostMs };
      yield holds
        ? state("limit: met", leastMs < ms, facts)
        : state("limit: missed", mostMs >= ms, facts);
    }

    for (const { name, available } of table?.rows ?? []) {
      const trials = truth.trials.filter((trial) => trial.name === name);
      const { leastMs } = boundOutage(truth, trials, requests);
      const facts = { name, kind, available, leastMs };
      const afterMs = parseDuration(available, `(?:^|${kind}s(?: of some keys)? resume )after`);

      if (available === "yes" || available.includes(`${kind}s yes`)) {
        yield state("table: available, yes", leastMs === 0, facts);
      } else if (afterMs !== null) {
        yield state(
          "table: available, after",
          leastMs <= afterMs || isRoundedFrom(afterMs, leastMs),
          facts,
        );
      } else if (new RegExp(`${kind}s( and writes)? of some keys stop`).test(available)) {
        const isTrue =
          trials.some((one) => mayBlockSomeKeys(truth, one, kind === "write")) &&
          !keepsQuorums(truth, trials);
        yield state("table: available, some keys stop", isTrue, facts);
      } else if (new RegExp(`${kind}s( and writes)? stop`).test(available)) {
        yield state("table: available, stop", hasStopped(truth, trials, requests), facts);
      }
    }
  }
}

/** By the documented definition, a shorter wait need not count as an outage. */
const OUTAGE_MIN_MS = 200;
/** Nor need a wait of less than this many times the usual latency. */
const USUAL_LATENCIES = 10;

/** Bounds the longest outage of these requests in these trials. */
function boundOutage(truth: Truth, trials: readonly Trial[], requests: readonly Request[]) {
  const { periods, stall } = truth;
  const successes = requests.filter(({ type }) => type === "ok");
  const latencies = successes.map(({ fromMs, toMs }) => toMs - fromMs).sort((a, b) => a - b);
  const usualMs = latencies[Math.floor(latencies.length / 2)] ?? 0;

  // A dead cluster is unavailable from the first request to the last. A stall of kvtest counts like
  // a request, because it must not shorten an outage.
  const deadMs = periods
    .filter(
      (period) => isDead(period, truth) && trials.some(({ load }) => contains(load, period.from)),
    )
    .map(({ fromMs, toMs, down, paused }) => {
      // By definition, a wait at a dead node is no outage while another node has not been asked.
      const running = truth.test.nodes.filter((node) => ![...down, ...paused].includes(node));
      const telling = requests.filter(({ asked }) => running.every((node) => node === asked));
      const waits = [...telling, stall].filter((one) => fromMs <= one.fromMs && one.fromMs < toMs);
      const firstMs = Math.min(...waits.map((wait) => wait.fromMs));
      const lastMs = Math.max(...waits.map((wait) => wait.toMs));
      return Math.min(toMs, lastMs) - firstMs - IN_FLIGHT_MS;
    });
  const { forLeader, forQuorum } = listCertainWaits(truth, trials, requests);
  const certainMs = [
    ...deadMs,
    ...[...forLeader, ...forQuorum].map((ms) => ms - IN_FLIGHT_MS),
  ].filter((ms) => ms > Math.max(OUTAGE_MIN_MS, USUAL_LATENCIES * usualMs));

  const times = [0, ...successes.map(({ toMs }) => toMs), requests.at(-1)!.toMs];
  const pausesMs = times.slice(1).map((ms, i) => ms - times[i]!);
  // A pause of all keys may come just before or after the wait of some.
  const partialMs = listPartialTimes(truth, requests[0]!.isWrite).map(
    ({ fromMs, toMs }) =>
      (times.find((ms) => ms >= toMs) ?? toMs) - (times.findLast((ms) => ms <= fromMs) ?? 0),
  );
  return { leastMs: Math.max(0, ...certainMs), mostMs: Math.max(...pausesMs, ...partialMs) };
}

/** Whether too few nodes run to serve anything. */
function isDead({ down, paused }: Period, { scenario, test }: Truth): boolean {
  const running = test.nodes.length - down.length - paused.length;
  const needsMajority =
    scenario.isCorrect && ["raft", "abd"].includes(`${scenario.options["mode"]}`);
  return running === 0 || (needsMajority && 2 * running <= test.nodes.length);
}

/** Whether some fault ended while service was away: the last request before its end was not served. */
function hasStopped(
  { events }: Truth,
  trials: readonly Trial[],
  requests: readonly Request[],
): boolean {
  const ends = events.filter(
    (event) =>
      "fault" in event &&
      event.phase === "end" &&
      trials.some((trial) => contains(trial, event.index)),
  );
  return ends.some(({ index, time }) => {
    const served = requests.findLast(({ type, toMs }) => type === "ok" && toMs < time / 1e6);
    return requests.some(({ from, to }) => from < index && to > (served?.to ?? -1));
  });
}
