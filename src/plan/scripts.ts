/**
 * The scripts of the standard plan, by kind of fault. Pure.
 *
 * Like the functional tests of etcd, each script injects a fault, holds it and reverts it. The
 * scripts are about thresholds that the short outages of walks do not cross: timeouts, snapshots
 * and full speed.
 */

import { majorityOf } from "../../checker/base/quorum.js";
import { WALK } from "../../checker/run/run-record.js";
import { LONG_MS, type SituationId } from "../../checker/run/situations.js";
import type { Fault } from "../../nemesis/fault.js";
import { completeGrudge, isolate } from "../../nemesis/schedule/grudge.js";
import type { Version } from "../../nemesis/system.js";
import { AIMED_CLIENTS } from "../core/test-spec.js";
import { type Action, type Trial } from "../core/trial.js";
import { RECENT_KEYS } from "../workload/single-requests.js";
import {
  awaitTakeover,
  awaitWrites,
  type Cast,
  cut,
  cutIncoming,
  cutOff,
  cutOutgoing,
  cutPower,
  delayPastTimeouts,
  hasElections,
  IMPATIENT_MS,
  inject,
  injectAfterWrite,
  isReplaceable,
  listLinks,
  listOthers,
  REVERT_ALL,
  revert,
  type Subject,
  slowLinks,
  USUAL_LOAD,
  wait,
} from "./cast.js";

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
/** Where keys are said to stay blocked, the probes try for so long whether that is true. */
const CHECK_BLOCKED_MS = 200;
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

const kill = (...who: readonly string[]): Action => injectAfterWrite({ f: "kill", who });

const pause = (node: string): Fault => ({ f: "pause", who: [node] });

const hold = (fault: Fault, ms: number): readonly Action[] => [inject(fault), wait(ms)];

/** The beginning of a trial for defects that need a write at the right moment. */
const BUSY: readonly Action[] = [
  { kind: "load", load: { requests: "max" } },
  awaitWrites(BUSY_WRITES),
];

/** Marks trials whose outages also occur in the trials of another family. */
const repeatedIn = (family: string | undefined, trials: readonly Trial[]): readonly Trial[] =>
  trials.map((trial) => ({ ...trial, repeatedIn: family }));

/**
 * Marks trials as repeated in walks if the cluster has elections. Only then do most steps of a walk
 * last until timeouts expire.
 */
const repeatedInWalks = (cast: Cast, trials: readonly Trial[]): readonly Trial[] =>
  repeatedIn(hasElections(cast) ? WALK : undefined, trials);

/** The leader, if the cluster has elections and enough nodes for a majority without it. */
const listElected = (cast: Cast): readonly Subject[] =>
  hasElections(cast) && cast.nodes.length > 2 ? cast.leaders : [];

/** One trial for each subject, whose name takes the place of NODE in the `title`. */
const forEach = (
  subjects: readonly Subject[],
  title: string,
  listActions: (node: string) => readonly Action[],
  aims?: readonly SituationId[],
): readonly Trial[] =>
  subjects.map(({ node, name }) => ({
    family: title.replace("NODE", "one node"),
    name: title.replace("NODE", name),
    subject: node,
    aims,
    actions: listActions(node),
  }));

/**
 * Takes each subject away: until its keys are taken over if that is expected, and otherwise until
 * timeouts have expired. `aims` are the situations that follow the takeover from a leader.
 */
const takeEachAway = (
  cast: Cast,
  title: string,
  takeAway: (node: string) => Action,
  aims: readonly SituationId[] = [],
): readonly Trial[] =>
  forEach(cast.subjects, title, (node) => [takeAway(node)]).map((trial): Trial => {
    const isLeader = trial.subject === "leader";
    if (!isReplaceable(cast, trial.subject!)) {
      const check: Action[] = isLeader
        ? [{ kind: "await-takeover", limitMs: CHECK_BLOCKED_MS }]
        : [];
      return { ...trial, actions: [...trial.actions, wait(cast.holdMs), ...check] };
    }

    return {
      ...trial,
      // A node that is named may have lost its keys in an earlier trial.
      aims: isLeader ? ["all-served", "failover", ...aims] : ["all-served"],
      actions: [
        awaitWrites(WRITES_BEFORE_ELECTION),
        { kind: "await-recovery" },
        ...trial.actions,
        ...awaitTakeover(cast, cast.holdMs),
        wait(cast.deposedMs),
      ],
    };
  });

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
 * snapshot. The actions of `goOn` follow its return.
 */
const missManyWrites = (
  { nodes, subjects, limitMs, writesUntilSnapshot }: Cast,
  title: string,
  takeAway: (node: string) => Action,
  goOn: (node: string) => readonly Action[] = () => [],
): readonly Trial[] =>
  forEach(
    nodes.length < 2 ? [] : subjects.slice(-1),
    title,
    (node) => [
      ...BUSY,
      takeAway(node),
      awaitWrites(writesUntilSnapshot, Math.max(limitMs, SLOW_WRITE_MS * writesUntilSnapshot)),
      USUAL_LOAD,
      REVERT_ALL,
      ...goOn(node),
    ],
    ["far-behind"],
  );

/** Kills all nodes at once, after the actions of `warmUp`. */
export const killAll = (name: string, nodes: readonly string[], warmUp = BUSY): Trial => ({
  name,
  aims: ["all-down"],
  actions: [...warmUp, kill(...nodes), wait(RESTART_MS)],
});

/** The name of the only trial that writes large values. */
export const LARGE = "large values";

/**
 * Large values are replicated and changed, reach a node that has missed them, and are read from the
 * disks again, as far as the test has these `kinds` of faults. They are few, so that even a store that
 * sends its whole log in each message can bear them.
 */
export function writeLargeValues(cast: Cast, kinds: readonly string[]): Trial {
  const { nodes, holdMs, limitMs, hasRoles, againstKillingAll } = cast;
  const absent = nodes.at(-1)!;
  const to = nodes.length > 1 ? listOthers(cast, absent) : nodes;
  const awaitWrite: Action = { kind: "repeat", request: "write", to, limitMs };
  const requests: readonly Action[] = [
    { kind: "send", request: "write-large", to, count: 4, limitMs: holdMs },
    { kind: "send", request: "read", to: nodes, count: RECENT_KEYS, limitMs: holdMs },
    { kind: "send", request: "write", to, count: 4, limitMs: holdMs },
  ];

  const actions: Action[] = [{ kind: "load", load: { requests: "none" } }, ...requests];
  if (kinds.includes("partition") && nodes.length > 1) {
    actions.push(
      inject(cutOff(cast, absent)),
      awaitWrite,
      ...requests,
      wait(holdMs),
      REVERT_ALL,
      awaitWrite,
    );
  }
  actions.push(USUAL_LOAD);
  if (kinds.includes("kill") && againstKillingAll === undefined) {
    actions.push(kill(...nodes), wait(RESTART_MS));
  }
  return { name: LARGE, hasRoles: hasRoles || undefined, actions };
}

/** The end of the name of the trial that measures the failover. */
export const MEASUREMENT = "away until the others go on";
/**
 * How long the measurement waits for a failover. Election timeouts of 24 s have been seen, and the
 * first election may end in a tie.
 */
export const FAILOVER_PATIENCE_MS = 60_000;

/**
 * Measures whether the other nodes serve every key without the leader, and how soon. Without roles
 * it takes each node away in turn, and so finds those on which keys depend. Returns null if none of
 * the `kinds` of fault takes a node away.
 */
export function measureFailover(
  cast: Cast,
  kinds: readonly string[],
  patienceMs = FAILOVER_PATIENCE_MS,
): Trial | null {
  const { hasRoles, nodes, failover } = cast;
  const limitMs = failover === undefined ? patienceMs : cast.limitMs;
  // A test of partitions alone needs the true failover too. If a leader is cut off and no takeover
  // is seen, the plan measures again without roles.
  const mustSilence = failover === undefined && !hasRoles && cast.canPause;

  const actions = (hasRoles ? ["leader"] : nodes).flatMap((node): readonly Action[] => {
    // The outages in order of preference. A node that is only cut off still answers a client that
    // follows redirects by itself, and its answers then pass for those of the other nodes.
    const crash: Fault = { f: "kill", who: [node] };
    // A store that keeps its data only in memory may lose it if one node is killed after the other.
    const outages = cast.againstKillingAll
      ? [pause(node), cutOff(cast, node), crash]
      : [pause(node), crash, cutOff(cast, node)];
    const wanted = outages.find(({ f }) => kinds.includes(f));
    const fault = wanted?.f === "partition" && mustSilence ? pause(node) : wanted;
    return fault === undefined
      ? []
      : [
          { kind: "await-recovery" },
          inject(fault),
          ...awaitTakeover({ ...cast, limitMs }),
          REVERT_ALL,
        ];
  });
  if (actions.length === 0 || nodes.length < 2) return null;

  const trial: Trial = {
    name: `each node ${MEASUREMENT}`,
    aims: ["all-served"],
    measuresFailover: true,
    actions: [awaitWrites(1), ...actions],
  };
  return hasRoles
    ? { ...trial, name: `leader ${MEASUREMENT}`, subject: "leader", hasRoles }
    : trial;
}

/** The name of the trial that leaves only a minority of the nodes running. */
export const MAJORITY_LOST = "majority lost";

type Scripts = { readonly [kind: string]: (cast: Cast) => readonly Trial[] };

/** The scripts of each kind of fault, the most informative first. */
export const SCRIPTS: Scripts = {
  partition(cast) {
    const { nodes, subjects, leaders, holdMs, limitMs } = cast;
    const isolating = (node: string) => inject(cutOff(cast, node));
    const minorities = takeEachAway(
      { ...cast, subjects: nodes.length < 5 ? [] : leaders.slice(0, 1) },
      "NODE in a minority",
      (node) => inject(cut(completeGrudge(splitOff(cast, node)))),
    );

    const samples = subjects.filter((_, i) => i === 0 || i === subjects.length - 1);
    const oneWay = samples.flatMap((subject) => [
      ...forEach([subject], "NODE cannot send", (node) => hold(cutOutgoing(cast, node), holdMs)),
      ...forEach([subject], "NODE cannot receive", (node) => hold(cutIncoming(cast, node), holdMs)),
    ]);

    const long = takeEachAway(
      { ...cast, holdMs: Math.max(LONG_MS, holdMs), deposedMs: LONG_MS },
      "long partition of NODE",
      isolating,
    );
    const ofLast = long.at(-1)!;

    // Unlike a node that was killed, a node that was cut off still has its old state in memory. A
    // store that reads at its leader shows what the node has caught up on only if it leads. So
    // another node falls behind next, and then the leader goes.
    const handOver = listElected(cast)
      .flatMap(({ node }) => [nodes[1]!, node])
      .flatMap((node) => [isolating(node), awaitWrites(FEW_WRITES, limitMs), REVERT_ALL]);

    return [
      ...repeatedInWalks(cast, takeEachAway(cast, "NODE isolated", isolating, ["deposed-read"])),
      ...repeatedInWalks(cast, [...minorities, ...oneWay]),
      { ...ofLast, aims: [...(ofLast.aims ?? []), "long-isolated-read"] },
      ...long.slice(0, -1),
      ...missManyWrites(cast, "NODE cut off for many writes", isolating, () => handOver),
    ];
  },
  kill(cast) {
    const { nodes, holdMs } = cast;
    const allKilled = killAll("all nodes killed", nodes);
    const allStopped = hold({ f: "kill", who: nodes, signal: "SIGTERM" }, RESTART_MS);
    const loseMajority = [kill(...splitOff(cast, nodes[0]!)[1]), wait(holdMs)];
    const majorityLost: Trial = {
      name: MAJORITY_LOST,
      aims: ["no-majority"],
      actions: loseMajority,
    };
    const impatient: Trial = {
      name: "no quorum for impatient clients",
      aims: majorityLost.aims,
      actions: [
        { kind: "load", load: { timeout: { ms: IMPATIENT_MS } } },
        wait(IMPATIENT_MS),
        ...loseMajority,
      ],
    };

    // Slow links stretch the transfer of the snapshot. The node gets further each time.
    const interrupted = missManyWrites(cast, "NODE restarts while it catches up", kill, (node) => {
      const crash: Fault = { f: "kill", who: [node] };
      return [
        inject(slowLinks(cast, [node], 2 * LATENCY_MS.lagging)),
        ...UPTIMES_MS.flatMap((upMs) => [wait(upMs), inject(crash), revert(crash)]),
      ];
    });

    // Whether the kill of all nodes loses a write is a matter of chance, so it is repeated.
    return [
      ...repeatedInWalks(cast, takeEachAway(cast, "NODE down", kill)),
      // The early trials keep the rate of the test, so that short runs and sweeps measure latency at it.
      ...repeatedIn(allKilled.name, [killAll("all nodes down", nodes, [])]),
      ...(nodes.length < 3 ? [] : repeatedIn(impatient.name, [majorityLost])),
      { name: "all nodes stopped", actions: allStopped },
      allKilled,
      ...repeatedIn(WALK, [allKilled]),
      ...repeatedIn(interrupted[0]?.family, missManyWrites(cast, "NODE misses many writes", kill)),
      ...(nodes.length < 3 ? [] : [impatient]),
      ...interrupted,
      // What other trials have left only in memory, such as a snapshot or a shortened log, shows
      // after a restart.
      { ...killAll(allKilled.name, nodes, []), isOnEveryCluster: true },
    ];
  },
  pause(cast) {
    // After the quiet time, a node that has missed writes wakes up, and is the first candidate in
    // the election. The clients stay quiet during the election.
    const quiet = forEach(listElected(cast), "NODE lost after a quiet time", (leader) => [
      ...hold(pause("follower"), cast.deposedMs),
      { kind: "load", load: { requests: "none" } },
      wait(QUIET_MS),
      ...hold(cutOff(cast, leader), LATENCY_MS.lagging),
      revert(pause("follower")),
      wait(cast.holdMs),
      USUAL_LOAD,
      awaitWrites(FEW_WRITES, cast.limitMs),
    ]);
    const paused = takeEachAway(cast, "NODE paused", (node) => inject(pause(node)));
    return [...repeatedInWalks(cast, paused), ...quiet];
  },
  delay(cast) {
    const { nodes, subjects, holdMs } = cast;
    const slow = (to: readonly string[], ms: number) => hold(slowLinks(cast, to, ms), holdMs);

    return [
      ...repeatedInWalks(cast, [{ name: "slow links", actions: slow(nodes, LATENCY_MS.slow) }]),
      ...forEach(subjects.slice(-1), "slow links to NODE", (node) => [
        ...BUSY,
        ...slow([node], Math.round(LAG_SHARE * holdMs)),
      ]),
      // Every round of messages takes long, and one node still lags behind them.
      ...forEach(
        nodes.length < 3 ? [] : subjects.slice(-1),
        "all links slow and those to NODE slower",
        (node) => [
          ...BUSY,
          inject(slowLinks(cast, listOthers(cast, node), LATENCY_MS.slight)),
          ...slow([node], LATENCY_MS.noticeable),
        ],
      ),
      // A node passes on many writes, which are committed but time out. The clients of the other
      // nodes see what these writes did. Walks send too few requests for that. The fault lasts as
      // long as its latency, so that the requests have timed out before it ends.
      ...forEach(listElected(cast), "late replies from NODE to one other", (leader) => [
        { kind: "load", load: { timeout: { ms: IMPATIENT_MS, at: "follower" } } },
        ...hold(delayPastTimeouts(cast, leader, "follower"), 2 * holdMs),
      ]),
    ];
  },
};

/**
 * Runs an operator's action under load, on one node after the other. What it has done to the files
 * shows only after a restart, which follows if `mayKill` is set. With `cutsOff`, each node is also cut
 * off before the undo, so that a former member learns nothing of the writes of the others.
 */
export function actOnEachNode(
  cast: Cast,
  name: string,
  {
    nodes,
    mayKill,
    cutsOff,
  }: { readonly nodes: readonly string[]; readonly mayKill: boolean; readonly cutsOff: boolean },
): Trial {
  const isolateBriefly = (node: string): readonly Action[] => {
    const fault = cut(isolate(node, nodes));
    return [...hold(fault, cast.holdMs), revert(fault)];
  };
  const turns = nodes.flatMap((node): readonly Action[] => [
    inject({ f: "action", name, who: [node] }),
    wait(cast.deposedMs),
    ...(cutsOff ? isolateBriefly(node) : []),
    REVERT_ALL,
    { kind: "await-recovery" },
  ]);
  const trial = { name, actions: [awaitWrites(WRITES_BEFORE_ELECTION), ...turns] };
  return mayKill && !cast.againstKillingAll ? addRestart(trial, nodes) : trial;
}

const addRestart = ({ name, actions }: Trial, nodes: readonly string[]): Trial => ({
  name: `${name} and a full restart`,
  family: name,
  actions: [...actions, kill(...nodes), wait(RESTART_MS)],
});

/** Cuts the power of all nodes, of a majority and of one, each time right after an acknowledgement. */
export function listPowerFailures({ nodes, hasRoles, againstKillingAll }: Cast): readonly Trial[] {
  const majority = majorityOf(nodes.length);
  const groups = new Map([
    [1, "one node"],
    [majority, "a majority"],
    [nodes.length, "all nodes"],
  ]);
  return [...groups]
    .filter(([count]) => count === 1 || !againstKillingAll)
    .map(([count, whom]) => ({
      name: `power failure of ${whom}`,
      hasRoles: hasRoles || undefined,
      actions: [...BUSY, injectAfterWrite(cutPower(nodes.slice(0, count))), USUAL_LOAD],
    }))
    .toReversed();
}

/** The name of the trial that upgrades all nodes. A whole plan has it only if it is asked for. */
export const ROLLING_UPGRADE = "rolling upgrade";

/**
 * Lets the previous version write a snapshot and a log, and then upgrades one node after the other.
 * Other nodes may make up for what the new version misreads, but not after a restart of all.
 */
export function upgradeEachNode(
  cast: Cast,
  {
    nodes,
    mayKill,
    mayGoBack,
  }: { readonly nodes: readonly string[]; readonly mayKill: boolean; readonly mayGoBack: boolean },
): Trial {
  const { writesUntilSnapshot, limitMs, deposedMs, againstKillingAll } = cast;
  const change = (node: string, to: Version): readonly Action[] => [
    inject({ f: "upgrade", who: [node], to }),
    REVERT_ALL,
    { kind: "await-recovery" },
    wait(deposedMs),
  ];
  const trial: Trial = {
    name: ROLLING_UPGRADE,
    actions: [
      { kind: "load", load: { requests: "fill" } },
      awaitWrites(writesUntilSnapshot, Math.max(limitMs, SLOW_WRITE_MS * writesUntilSnapshot)),
      USUAL_LOAD,
      ...(mayGoBack ? [...change(nodes[0]!, "new"), ...change(nodes[0]!, "previous")] : []),
      ...nodes.flatMap((node) => change(node, "new")),
    ],
  };
  return mayKill && !againstKillingAll ? addRestart(trial, nodes) : trial;
}

/** The name of the trials of `listHalfDoneWrites`. */
export const HALF_DONE_WRITES = "half-done writes";

/**
 * Shows why overlapping quorums are not linearizable (Kleppmann, "Designing Data-Intensive
 * Applications", figure 9-6). Some writes reach only one node. It then returns them, and the others
 * are asked before its slow messages can repair them. Walks hardly ever come upon this order.
 */
export function listHalfDoneWrites(cast: Cast): readonly Trial[] {
  const { nodes, holdMs, hasRoles } = cast;
  const node = nodes[0]!;
  const others = listOthers(cast, node);
  const latencyMs = Math.round(LAG_SHARE * holdMs);
  const requests = { count: RECENT_KEYS, limitMs: holdMs };

  // The messages must be lost. A partition that only holds them would deliver them afterwards.
  const losses: readonly Fault[] = [
    { f: "partition", pattern: "by-hand", grudge: isolate(node, nodes), mode: "reset" },
    { f: "kill", who: others },
  ];
  return losses.map((loss) => ({
    name: HALF_DONE_WRITES,
    hasRoles: hasRoles || undefined,
    actions: [
      { kind: "load", load: { requests: "none" } },
      inject(loss),
      { kind: "send", request: "write", to: [node], ...requests },
      inject({ f: "delay", links: listLinks([node], others), latencyMs }),
      revert(loss),
      wait(holdMs),
      { kind: "send", request: "read", to: [node], ...requests },
      { kind: "send", request: "read", to: others, ...requests },
      // If reads are local, only a write gives the slow links something to delay.
      { kind: "send", request: "write", to: nodes, ...requests },
    ],
  }));
}

/** How much longer each call of a slow disk takes. */
const SLOW_DISK_MS = 100;

const slowDisks = (who: readonly string[], on: "write" | "fsync"): Fault => ({
  f: "disk",
  who,
  failure: { kind: "slow", on, delayMs: SLOW_DISK_MS },
});

/**
 * A slow disk stretches the moments between two calls, so that a crash can fall between any two
 * steps of an update.
 */
export function listSlowDiskCrashes(cast: Cast): readonly Trial[] {
  const { nodes, holdMs } = cast;
  const all: Trial = {
    name: "all nodes killed with slow disks",
    actions: [
      ...BUSY,
      ...hold(slowDisks(nodes, "write"), holdMs / 5),
      kill(...nodes),
      wait(RESTART_MS),
    ],
  };

  const catchingUp = missManyWrites(
    cast,
    "NODE crashes while it catches up",
    (node) => inject(cutOff(cast, node)),
    (node) => [
      inject(slowDisks([node], "fsync")),
      inject({ f: "crash-loop", who: [node], upMs: LONG_MS / 2, downMs: 1, atSlowCalls: true }),
      wait(2 * LONG_MS),
    ],
  );

  // Whether a crash hits the right moment is still a matter of chance, so the scripts are repeated.
  return [1, 2, 3].flatMap(() => [all, ...catchingUp]);
}

const [HOLDER, ASKER] = AIMED_CLIENTS;

/** A trial that only holds one fault. */
const single = (name: string, fault: Fault, ms: number): Trial => ({
  name,
  actions: hold(fault, ms),
});

/** The scripts that hit clients, for workloads with leases. They come before those of the nodes. */
export const CLIENT_SCRIPTS: Scripts = {
  partition(cast) {
    const { nodes, leaders, holdMs } = cast;
    const [minority, majority] = splitOff(cast, nodes[0]!);
    const split = cut(completeGrudge([[HOLDER, ...minority], majority]));
    const alone = { f: "partition", pattern: "by-hand", grudge: isolate(HOLDER, nodes) } as const;
    return [
      single("one client cut off", alone, holdMs),
      ...(nodes.length < 3 ? [] : [single("one client in a minority", split, holdMs)]),
      single("one client gets no replies", cut({ [ASKER]: nodes }), holdMs),
      ...forEach(nodes.length < 2 ? [] : leaders, "one client cut off from NODE", (node) =>
        hold(cut(isolate(HOLDER, [node])), holdMs),
      ),
      // With resets, the client library gets errors instead of silence.
      single("one client refused", { ...alone, mode: "reset" }, holdMs),
    ];
  },
  pause: ({ holdMs }) => [single("one client paused", pause(HOLDER), holdMs)],
  delay({ nodes, holdMs }) {
    // The latency is longer than a lease.
    const latencyMs = Math.ceil(0.4 * holdMs);
    const delay = (links: ReturnType<typeof listLinks>): Fault => ({
      f: "delay",
      links,
      latencyMs,
    });
    const ofHolder = [...listLinks([HOLDER], nodes), ...listLinks(nodes, [HOLDER])];
    return [
      single("late replies to one client", delay(listLinks(nodes, [ASKER])), 1.5 * holdMs),
      single("slow links of one client", delay(ofHolder), holdMs),
      single("late requests of one client", delay(listLinks([ASKER], nodes)), 1.5 * holdMs),
    ];
  },
};

/** The kinds with scripts of their own. The faults of other kinds are drawn. */
export const PLANNED_KINDS = Object.keys(SCRIPTS);
