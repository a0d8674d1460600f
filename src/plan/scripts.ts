/**
 * The scripts of the standard plan, by kind of fault. Pure.
 *
 * Like the functional tests of etcd, each script injects a fault, holds it and reverts it. The
 * scripts are about thresholds that the short outages of churn do not cross: timeouts, snapshots
 * and full speed.
 */

import { majorityOf } from "../../checker/base/quorum.js";
import { LONG_MS, type SituationId } from "../../checker/run/situations.js";
import type { Fault } from "../../nemesis/fault.js";
import { completeGrudge, isolate } from "../../nemesis/schedule/grudge.js";
import { AIMED_CLIENTS } from "../core/test-spec.js";
import type { Trial } from "../core/trial.js";
import {
  type Cast,
  cut,
  cutIncoming,
  cutOff,
  cutOutgoing,
  hasElections,
  type Hold,
  IMPATIENT_MS,
  listLinks,
  listOthers,
  type Script,
  slowLinks,
  type Subject,
  delayPastTimeouts,
} from "./cast.js";
import { CHURN } from "./churn.js";

/** A node that is restarted is down for no longer than a supervisor would take. */
const RESTART_MS = 500;
/** So many writes are enough to show that a new leader has taken over. */
const FEW_WRITES = 5;
/**
 * The warm-up before a leader is taken away. An election may be long, and a run in which hardly any
 * request has succeeded proves nothing.
 */
const WRITES_BEFORE_ELECTION = 50;
/**
 * The warm-up of a trial at full speed. A node that has just started needs some writes to reach its
 * speed.
 */
const BUSY_WRITES = 100;
/** The time that a trial allows for each of the writes that a database needs until a snapshot. */
const SLOW_WRITE_MS = 16;
/** For so long after a failover, clients ask the old leader and the new one. */
const DEPOSED_MS = 1000;
/**
 * How long the clients send nothing. Some databases do certain work only after several idle
 * seconds.
 */
const QUIET_MS = 5000;
/**
 * How long a node that catches up stays up each time: for about one, two and four rounds of slow
 * messages.
 */
const UPTIMES_MS = [400, 800, 1600];
/** Latencies between nodes, all within the usual timeouts. */
const LATENCY_MS = { slight: 3, noticeable: 20, slow: 50, lagging: 120 };
/**
 * The latency to a lagging node, as a share of `Cast.holdMs`. The node is to lag as far as it can
 * without timeouts, and `holdMs` grows with the timeouts of the cluster.
 */
const LAG_SHARE = 0.08;

/**
 * Kills nodes directly after a write, because a write that was acknowledged too early is lost only
 * if the kill comes at once.
 */
const kill = (who: readonly string[], forMs: number): Hold => ({
  fault: { f: "kill", who },
  forMs,
  after: "write",
});

const pause = (node: string, forMs: number): Hold => ({
  fault: { f: "pause", who: [node] },
  forMs,
});

/**
 * The load for defects that need a write at the right moment. A run that must fit into a time limit
 * keeps its rate.
 */
const busy = ({ limitMs }: Cast): Pick<Trial, "load" | "warmUpWrites"> =>
  limitMs === null ? {} : { load: "max", warmUpWrites: BUSY_WRITES };

/** Marks scripts whose outages also occur in the trials of another family. */
const repeatedIn = (family: string | undefined, scripts: readonly Script[]): readonly Script[] =>
  scripts.map((script) => ({ ...script, repeatedIn: family }));

/**
 * Marks scripts as repeated in churn if the cluster has elections. Only then do the outages of
 * churn last until timeouts expire.
 */
const repeatedInChurn = (cast: Cast, scripts: readonly Script[]): readonly Script[] =>
  repeatedIn(hasElections(cast) ? CHURN : undefined, scripts);

/** Whether the cluster has elections, and enough nodes for a majority without its leader. */
const survivesLeader = (cast: Cast): boolean => hasElections(cast) && cast.nodes.length > 2;

/** A script that occurs once in a plan. */
const single = (name: string, ...steps: readonly Hold[]): Script => ({ family: name, name, steps });

/** One script for each subject. `describe` gets the name of the subject. */
const forEach = (
  subjects: readonly Subject[],
  describe: (name: string) => string,
  holds: (node: string) => Hold | readonly Hold[],
): readonly Script[] =>
  subjects.map(({ node, name }) => ({
    family: describe("one node"),
    name: describe(name),
    subject: node,
    steps: [holds(node)].flat(),
  }));

/**
 * Takes each subject away: an elected leader until it is replaced, and any other node until
 * timeouts have expired.
 */
function takeEachAway(
  cast: Cast,
  describe: (name: string) => string,
  away: (node: string) => Omit<Hold, "forMs">,
  aims: readonly SituationId[] = [],
): readonly Script[] {
  const { subjects, holdMs, limitMs } = cast;
  return subjects.flatMap((subject) => {
    const isReplaced = subject.node === "leader" && hasElections(cast) && limitMs !== null;
    const end = isReplaced
      ? ({ forMs: limitMs, until: "failover", thenMs: DEPOSED_MS } as const)
      : { forMs: holdMs };
    return forEach([subject], describe, (node) => ({ ...away(node), ...end })).map(
      (script): Script =>
        isReplaced
          ? { ...script, aims: ["failover", ...aims], warmUpWrites: WRITES_BEFORE_ELECTION }
          : script,
    );
  });
}

/** Splits the nodes into a minority with `node` in it, and a majority. */
function splitOff(
  cast: Cast,
  node: string,
): readonly [minority: readonly string[], majority: readonly string[]] {
  const majority = listOthers(cast, node).slice(-majorityOf(cast.nodes.length));
  return [cast.nodes.filter((peer) => !majority.includes(peer)), majority];
}

/**
 * A node is away until the others have dropped their logs, so that it must catch up from a
 * snapshot.
 */
const missManyWrites = (
  cast: Cast,
  describe: (name: string) => string,
  away: (node: string) => Omit<Hold, "forMs">,
): readonly Script[] =>
  forEach(cast.nodes.length < 2 ? [] : cast.subjects.slice(-1), describe, (node) => ({
    ...away(node),
    forMs: Math.max(cast.limitMs ?? 0, SLOW_WRITE_MS * cast.writesUntilSnapshot),
    until: cast.writesUntilSnapshot,
  })).map((script) => ({ ...script, ...busy(cast), load: "max", aims: ["far-behind"] }));

export const killAll = (cast: Cast): Script => ({
  ...single("all nodes killed", kill(cast.nodes, Math.min(RESTART_MS, cast.holdMs))),
  aims: ["all-down"],
  obstacle: cast.againstKillingAll,
});

/** The end of the name of the trial that measures the failover. */
export const MEASUREMENT = "away until the others go on";
/**
 * How long the measurement waits for a failover. Election timeouts of 24 s have been seen, and the
 * first election may end in a tie.
 */
export const FAILOVER_PATIENCE_MS = 60_000;

/**
 * Measures whether the cluster goes on without its leader, and how soon. Null: no kind of fault of
 * the test takes a node away.
 */
export function measureFailover(
  cast: Cast,
  kinds: readonly string[],
  patienceMs = FAILOVER_PATIENCE_MS,
): Script | null {
  // The outages in order of preference. A paused leader holds up its clients as long as an isolated
  // leader does, and acknowledges nothing.
  const listOutages = (node: string): readonly Fault[] => [
    { f: "pause", who: [node] },
    cutOff(cast, node),
    { f: "kill", who: [node] },
  ];
  const steps = cast.leaders.flatMap(({ node }): Hold | [] => {
    const fault = listOutages(node).find(({ f }) => kinds.includes(f));
    return fault === undefined
      ? []
      : { fault, forMs: patienceMs, until: "failover", isAfterRecovery: true };
  });
  if (steps.length === 0 || cast.nodes.length < 2) return null;

  const name = `${cast.hasRoles ? "leader" : "each node"} ${MEASUREMENT}`;
  const roles = cast.hasRoles ? ({ subject: "leader", hasRoles: true } as const) : {};
  return { ...single(name, ...steps), ...roles, measuresFailover: true };
}

/** The name of the trial that leaves only a minority of the nodes running. */
export const MAJORITY_LOST = "majority lost";

/** The scripts of each kind of fault, the most informative first. */
export const SCRIPTS: { readonly [kind: string]: (cast: Cast) => readonly Script[] } = {
  partition(cast) {
    const { nodes, subjects, leaders, holdMs: forMs, limitMs } = cast;
    const isolating = (node: string) => ({ fault: cutOff(cast, node) });
    const minorities = takeEachAway(
      { ...cast, subjects: nodes.length < 5 ? [] : leaders.slice(0, 1) },
      (name) => `${name} in a minority`,
      (node) => ({ fault: cut(completeGrudge(splitOff(cast, node))) }),
    );

    // Nodes without roles are alike, so the first and the last stand for all.
    const samples = subjects.filter((_, i) => i === 0 || i === subjects.length - 1);
    const oneWay = samples.flatMap((subject) => [
      ...forEach(
        [subject],
        (name) => `${name} cannot send`,
        (node) => ({ fault: cutOutgoing(cast, node), forMs }),
      ),
      ...forEach(
        [subject],
        (name) => `${name} cannot receive`,
        (node) => ({ fault: cutIncoming(cast, node), forMs }),
      ),
    ]);

    // The long time counts from an event, because a busy machine may need a second for the cut.
    const holdLong = (node: string): Omit<Hold, "fault"> => {
      const longMs = Math.max(LONG_MS, forMs);
      if (limitMs === null) return { forMs: longMs };

      return node === "leader" && hasElections(cast)
        ? { forMs: limitMs + LONG_MS, until: "failover", thenMs: LONG_MS }
        : { forMs: limitMs + longMs, until: 0, thenMs: longMs };
    };
    const long = forEach(
      subjects.toReversed(),
      (name) => `long partition of ${name}`,
      (node) => ({ ...isolating(node), ...holdLong(node) }),
    );

    // Unlike a node that was killed, a node that was cut off still has its old state in memory. A
    // store that reads at its leader shows what the node has caught up on only if it leads. So
    // another node falls behind next, and then the leader goes.
    const handOver = (survivesLeader(cast) ? [nodes[1]!, nodes[0]!] : []).map((node) => ({
      ...isolating(node),
      forMs: limitMs ?? forMs,
      until: FEW_WRITES,
    }));
    const farBehind = missManyWrites(cast, (name) => `${name} cut off for many writes`, isolating);

    return [
      ...repeatedInChurn(
        cast,
        takeEachAway(cast, (name) => `${name} isolated`, isolating, ["deposed-read"]),
      ),
      ...minorities,
      ...oneWay,
      ...long.map(
        (script, i): Script => ({ ...script, aims: i === 0 ? ["long-isolated-read"] : undefined }),
      ),
      ...farBehind.map((script) => ({ ...script, steps: [...script.steps, ...handOver] })),
    ];
  },
  kill(cast) {
    const { nodes, holdMs: forMs, againstKillingAll: obstacle } = cast;
    const allKilled = { ...killAll(cast), ...busy(cast) };
    const stop: Hold = {
      fault: { f: "kill", who: nodes, signal: "SIGTERM" },
      forMs: Math.min(RESTART_MS, forMs),
    };
    const ofMajority = kill(splitOff(cast, nodes[0]!)[1], forMs);
    const majorityLost: Script = {
      ...single(MAJORITY_LOST, ofMajority),
      aims: ["no-majority"],
      obstacle,
    };
    const impatient = {
      ...single("no quorum for impatient clients", { ...ofMajority, timeoutMs: IMPATIENT_MS }),
      obstacle,
    };
    const killing = (node: string) => kill([node], 0);

    // Slow links stretch the transfer of the snapshot. The node gets further each time.
    const interrupted = missManyWrites(
      cast,
      (name) => `${name} restarts while it catches up`,
      killing,
    ).map((script) => {
      const slow = slowLinks(cast, [script.subject!], 2 * LATENCY_MS.lagging);
      const restarts = UPTIMES_MS.flatMap((upMs) => [
        { fault: slow, forMs: upMs + LATENCY_MS.slow },
        { ...kill([script.subject!], LATENCY_MS.slow), joinsAfterMs: upMs },
      ]);
      return { ...script, steps: [...script.steps, ...restarts] };
    });

    // Whether the kill of all nodes loses a write is a matter of chance, so it is repeated.
    return [
      ...repeatedInChurn(
        cast,
        takeEachAway(cast, (name) => `${name} down`, killing),
      ),
      allKilled,
      ...(nodes.length < 3 ? [] : [majorityLost]),
      { ...single("all nodes stopped", stop), obstacle },
      allKilled,
      ...repeatedIn(
        interrupted[0]?.family,
        missManyWrites(cast, (name) => `${name} misses many writes`, killing),
      ),
      ...(nodes.length < 3 ? [] : [impatient]),
      ...interrupted,
      // What other trials have left only in memory, such as a snapshot or a shortened log, shows
      // after a restart.
      { ...allKilled, isOnEveryCluster: true },
    ];
  },
  pause(cast) {
    const { holdMs, limitMs } = cast;
    // After the quiet time, a node that has missed writes wakes up, and is the first candidate in
    // the election. The clients stay quiet during the election.
    const quiet = forEach(
      survivesLeader(cast) ? cast.leaders : [],
      (name) => `${name} lost after a quiet time`,
      (leader) => [
        {
          ...pause("follower", DEPOSED_MS + QUIET_MS + holdMs),
          quietFromMs: DEPOSED_MS,
          until: 0,
          thenMs: DEPOSED_MS + QUIET_MS,
        },
        {
          fault: cutOff(cast, leader),
          overlapMs: LATENCY_MS.lagging,
          forMs: limitMs ?? holdMs,
          until: FEW_WRITES,
        },
      ],
    );
    const paused = takeEachAway(
      cast,
      (name) => `${name} paused`,
      (node) => pause(node, 0),
    );
    return [...repeatedInChurn(cast, paused), ...quiet];
  },
  delay(cast) {
    const { nodes, subjects, holdMs: forMs } = cast;
    const slow = (to: readonly string[], latencyMs: number): Hold => ({
      fault: slowLinks(cast, to, latencyMs),
      forMs,
    });
    const toOne = forEach(
      subjects.slice(-1),
      (name) => `slow links to ${name}`,
      (node) => slow([node], Math.round(LAG_SHARE * forMs)),
    );
    // Every round of messages takes long, and one node still lags behind them.
    const uneven = forEach(
      nodes.length < 3 ? [] : subjects.slice(-1),
      (name) => `all links slow and those to ${name} slower`,
      (node) => [
        slow(listOthers(cast, node), LATENCY_MS.slight),
        { ...slow([node], LATENCY_MS.noticeable), joinsAfterMs: 0 },
      ],
    );

    // A node passes on many writes, which are committed but time out. Churn draws this situation
    // too seldom.
    const elected = survivesLeader(cast) ? cast.leaders : [];
    const lateReplies = forEach(
      elected,
      (name) => `late replies from ${name} to one other`,
      (leader) => ({
        fault: delayPastTimeouts(cast, leader, "follower"),
        forMs,
        timeoutMs: IMPATIENT_MS,
      }),
    );

    return [
      ...repeatedInChurn(cast, [single("slow links", slow(nodes, LATENCY_MS.slow))]),
      ...[...toOne, ...uneven].map((script) => ({ ...script, ...busy(cast) })),
      ...lateReplies,
    ];
  },
};

const slowDisks = (
  who: readonly string[],
  on: "write" | "fsync",
  delayMs: number,
  forMs: number,
): Hold => ({
  fault: { f: "disk", who, failure: { kind: "slow", on, delayMs } },
  forMs,
});

/** How much longer each call of a slow disk takes. */
const SLOW_DISK_MS = { write: 100, fsync: 100 };

/**
 * A slow disk stretches the moments between two calls, so that a crash can fall between any two
 * steps of an update.
 */
export function listSlowDiskCrashes(cast: Cast): readonly Script[] {
  const { nodes, holdMs, againstKillingAll: obstacle } = cast;
  const slowWrites = slowDisks(nodes, "write", SLOW_DISK_MS.write, 2 * holdMs);
  const crash = { ...kill(nodes, 1.8 * holdMs), joinsAfterMs: holdMs / 5 };
  const all = { ...single("all nodes killed with slow disks", slowWrites, crash), obstacle };

  const crashAgain = (who: readonly string[]): readonly Hold[] => [
    {
      fault: { f: "crash-loop", who, upMs: LONG_MS / 2, downMs: 1, atSlowCalls: true },
      forMs: 2 * LONG_MS,
    },
    { ...slowDisks(who, "fsync", SLOW_DISK_MS.fsync, 2 * LONG_MS), joinsAfterMs: 0 },
  ];
  const catchingUp = missManyWrites(
    cast,
    (name) => `${name} crashes while it catches up`,
    (node) => ({ fault: cutOff(cast, node) }),
  ).map((script) => ({ ...script, steps: [...script.steps, ...crashAgain([script.subject!])] }));

  // Whether a crash hits the right moment is still a matter of chance, so the scripts are repeated.
  return [1, 2, 3].flatMap(() => [{ ...all, ...busy(cast) }, ...catchingUp]);
}

const [HOLDER, ASKER] = AIMED_CLIENTS;

/** The scripts that hit clients, for workloads with leases. They come before those of the nodes. */
export const CLIENT_SCRIPTS: { readonly [kind: string]: (cast: Cast) => readonly Script[] } = {
  partition(cast) {
    const { nodes, leaders, holdMs: forMs } = cast;
    const [minority, majority] = splitOff(cast, nodes[0]!);
    const split = cut(completeGrudge([[HOLDER, ...minority], majority]));
    const alone = { f: "partition", shape: "by-hand", grudge: isolate(HOLDER, nodes) } as const;
    return [
      single("one client cut off", { fault: alone, forMs }),
      ...(nodes.length < 3 ? [] : [single("one client in a minority", { fault: split, forMs })]),
      single("one client gets no replies", { fault: cut({ [ASKER]: nodes }), forMs }),
      ...forEach(
        nodes.length < 2 ? [] : leaders,
        (name) => `one client cut off from ${name}`,
        (node) => ({ fault: cut(isolate(HOLDER, [node])), forMs }),
      ),
      // With resets, the client library gets errors instead of silence.
      single("one client refused", { fault: { ...alone, mode: "reset" }, forMs }),
    ];
  },
  pause: ({ holdMs: forMs }) => [single("one client paused", pause(HOLDER, forMs))],
  delay({ nodes, holdMs }) {
    // The latency is longer than a lease.
    const delay = (links: ReturnType<typeof listLinks>, forMs: number): Hold => ({
      fault: { f: "delay", links, latencyMs: Math.ceil(0.4 * holdMs) },
      forMs,
    });
    return [
      single("late replies to one client", delay(listLinks(nodes, [ASKER]), 1.5 * holdMs)),
      single(
        "slow links of one client",
        delay([...listLinks([HOLDER], nodes), ...listLinks(nodes, [HOLDER])], holdMs),
      ),
      single("late requests of one client", delay(listLinks([ASKER], nodes), 1.5 * holdMs)),
    ];
  },
};

/** The kinds with scripts of their own. The faults of other kinds are drawn. */
export const PLANNED_KINDS = Object.keys(SCRIPTS);
