/**
 * The named trials of `kvtest run`: the faults that a person would try first. Pure.
 *
 * Like the functional tests of etcd, each injects a fault under a steady load, holds it and reverts
 * it. Rare defects are left to the walks of a search (`mixes.ts`).
 */

import { majorityOf } from "../../../checker/base/quorum.js";
import type { SituationId } from "../../../checker/run/situations.js";
import type { Fault } from "../../../nemesis/fault.js";
import { completeGrudge, isolate } from "../../../nemesis/schedule/grudge.js";
import type { Version } from "../../../nemesis/system.js";
import { AIMED_CLIENTS } from "../test-spec.js";
import { type Instruction, type Trial } from "../trial.js";
import {
  awaitTakeover,
  awaitWrites,
  type Cast,
  cut,
  cutOff,
  cutOneWay,
  cutPower,
  FAILOVER_LIMIT_MS,
  groupUpgrades,
  inject,
  injectAfterWrite,
  isReplaceable,
  type Link,
  listLinks,
  listOthers,
  type NamedNode,
  NO_LOAD,
  type PlanInput,
  REVERT_ALL,
  revert,
  slowLinks,
  USUAL_LOAD,
  wait,
} from "./cast.js";

/** A node that is restarted is down for no longer than a supervisor would take. */
const RESTART_MS = 500;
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
/** The latency of slow links, which is within the usual timeouts. */
const SLOW_LINKS_MS = 50;

const kill = (...who: readonly string[]): Instruction => injectAfterWrite({ f: "kill", who });

const pause = (node: string): Fault => ({ f: "pause", who: [node] });

const hold = (fault: Fault, ms: number): readonly Instruction[] => [inject(fault), wait(ms)];

/** The beginning of a trial for defects that need a write at the right moment. */
const BUSY: readonly Instruction[] = [
  { kind: "load", load: { requests: "max" } },
  awaitWrites(BUSY_WRITES),
];

/** One trial for each subject, whose name takes the place of NODE in the `title`. */
const forEach = (
  subjects: readonly NamedNode[],
  title: string,
  listInstructions: (node: string) => readonly Instruction[],
  aims?: readonly SituationId[],
): readonly Trial[] =>
  subjects.map(({ node, name }) => ({
    family: title.replace("NODE", "one node"),
    name: title.replace("NODE", name),
    purpose: "named",
    subject: node,
    aims,
    actions: listInstructions(node),
  }));

/**
 * Takes each subject away: until its keys are taken over if that is expected, and otherwise until
 * timeouts have expired. `aims` are the situations that follow the takeover from a leader.
 */
const takeEachAway = (
  cast: Cast,
  title: string,
  takeAway: (node: string) => Instruction,
  aims: readonly SituationId[] = [],
): readonly Trial[] =>
  forEach(cast.subjects, title, (node) => [takeAway(node)]).map((trial): Trial => {
    const isLeader = trial.subject === "leader";
    if (!isReplaceable(cast, trial.subject!)) {
      const check: Instruction[] = isLeader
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

/** The end of the name of the trial that measures the failover. */
export const MEASUREMENT = "away until the others go on";

/**
 * Measures whether the other nodes serve every key without the leader, and how soon. Without roles
 * it takes each node away in turn, and so finds those on which keys depend. Returns null if none of
 * the `kinds` of fault takes a node away.
 */
export function measureFailover(
  cast: Cast,
  kinds: readonly string[],
  timeoutMs = FAILOVER_LIMIT_MS,
): Trial | null {
  const { hasRoles, nodes, failover } = cast;
  const limitMs = failover === undefined ? timeoutMs : cast.limitMs;
  // A test of partitions alone needs the true failover too. If a leader is cut off and no takeover
  // is seen, the plan measures again without roles.
  const mustSilence = failover === undefined && !hasRoles && cast.canPause;

  const actions = (hasRoles ? ["leader"] : nodes).flatMap((node): readonly Instruction[] => {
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
    purpose: "failover",
    aims: ["all-served"],
    actions: [awaitWrites(1), ...actions],
  };
  return hasRoles
    ? { ...trial, name: `leader ${MEASUREMENT}`, subject: "leader", hasRoles }
    : trial;
}

/** A row of the table below: a kind of fault, and the trials that it gives on a cluster. */
type Row = readonly [kind: string, list: (cast: Cast) => readonly Trial[]];

/** The first and the last subject, each with a trial that holds a fault. */
const holdAtSamples = (cast: Cast, title: string, hinder: (node: string) => Fault) =>
  forEach(
    cast.subjects.filter((_, i) => i === 0 || i === cast.subjects.length - 1),
    title,
    (node) => hold(hinder(node), cast.holdMs),
  );

/** The named trials. Within a kind, the most informative come first. */
export const NAMED_TRIALS: readonly Row[] = [
  [
    "partition",
    (cast) =>
      takeEachAway(cast, "NODE isolated", (node) => inject(cutOff(cast, node)), ["deposed-read"]),
  ],
  [
    "partition",
    (cast) =>
      takeEachAway(
        { ...cast, subjects: cast.nodes.length < 5 ? [] : cast.subjects.slice(0, 1) },
        "NODE in a minority",
        (node) => inject(cut(completeGrudge(splitOff(cast, node)))),
      ),
  ],
  [
    "partition",
    (cast) => {
      const mute = holdAtSamples(cast, "NODE cannot send", (node) =>
        cutOneWay([node], listOthers(cast, node)),
      );
      const deaf = holdAtSamples(cast, "NODE cannot receive", (node) =>
        cutOneWay(listOthers(cast, node), [node]),
      );
      return mute.flatMap((trial, i) => [trial, deaf[i]!]);
    },
  ],
  ["kill", (cast) => takeEachAway(cast, "NODE down", kill)],
  [
    "kill",
    ({ nodes }) => [
      {
        name: "all nodes down",
        purpose: "named",
        aims: ["all-down"],
        actions: [kill(...nodes), wait(RESTART_MS)],
      },
    ],
  ],
  [
    "kill",
    (cast) => {
      const actions = [kill(...splitOff(cast, cast.nodes[0]!)[1]), wait(cast.holdMs)];
      return cast.nodes.length < 3
        ? []
        : [{ name: "majority lost", purpose: "named", aims: ["no-majority"], actions }];
    },
  ],
  ["pause", (cast) => takeEachAway(cast, "NODE paused", (node) => inject(pause(node)))],
  [
    "delay",
    (cast) => [
      {
        name: "slow links",
        purpose: "named",
        actions: hold(slowLinks(cast, cast.nodes, SLOW_LINKS_MS), cast.holdMs),
      },
    ],
  ],
];

/**
 * Runs an operator's action under load, on one node after the other. What it has done to the files
 * shows only after a restart, which follows if `mayKill` is set.
 */
export function actOnEachNode(
  cast: Cast,
  name: string,
  { nodes, mayKill }: { readonly nodes: readonly string[]; readonly mayKill: boolean },
): Trial {
  const turns = nodes.flatMap((node): readonly Instruction[] => [
    inject({ f: "action", name, who: [node] }),
    wait(cast.deposedMs),
    REVERT_ALL,
    { kind: "await-recovery" },
  ]);
  const trial: Trial = {
    name,
    purpose: "named",
    actions: [awaitWrites(WRITES_BEFORE_ELECTION), ...turns],
  };
  return mayKill && !cast.againstKillingAll ? addRestart(trial, nodes) : trial;
}

const addRestart = ({ name, actions }: Trial, nodes: readonly string[]): Trial => ({
  name: `${name} and a full restart`,
  purpose: "named",
  family: name,
  actions: [...actions, kill(...nodes), wait(RESTART_MS)],
});

/** A timer may sync a write just in time, so the power fails several times. */
const QUIET_POWER_FAILURES = 12;

/** Cuts the power of all nodes right after an acknowledgement. The mix `power` also cuts that of fewer. */
export function cutAllPower({ nodes, hasRoles, limitMs }: Cast): Trial {
  // A busy store may need longer for an acknowledgement than until its next sync. So the nodes also
  // lose power after single writes. The probes of the recovery have opened their connections.
  const fault = cutPower(nodes);
  const again: Instruction[] = [
    revert(fault),
    { kind: "await-recovery" },
    { kind: "repeat", request: "write-new", to: nodes, limitMs },
    inject(fault),
  ];
  const quiet = Array.from({ length: QUIET_POWER_FAILURES }, () => again).flat();
  return {
    name: "power failure of all nodes",
    purpose: "named",
    hasRoles: hasRoles || undefined,
    actions: [...BUSY, injectAfterWrite(fault), NO_LOAD, ...quiet, USUAL_LOAD],
  };
}

/** The name of the trial that upgrades all nodes. A whole plan has it only if it is asked for. */
export const ROLLING_UPGRADE = "rolling upgrade";

/**
 * Lets the previous version write a snapshot and a log, and then upgrades one node after the other.
 * Other nodes may make up for what the new version misreads, but not after a restart of all.
 */
export function upgradeEachNode(
  cast: Cast,
  { test: { nodes }, database }: PlanInput,
  mayKill: boolean,
): Trial {
  const groups = groupUpgrades(database, nodes);
  const mayGoBack = database.support.faults.allowsDowngrade;
  const { writesUntilSnapshot, limitMs, deposedMs, againstKillingAll } = cast;
  const change = (who: readonly string[], to: Version): readonly Instruction[] => [
    inject({ f: "upgrade", who, to }),
    REVERT_ALL,
    { kind: "await-recovery" },
    wait(deposedMs),
  ];
  const trial: Trial = {
    name: ROLLING_UPGRADE,
    purpose: "named",
    actions: [
      { kind: "load", load: { requests: "fill" } },
      awaitWrites(writesUntilSnapshot, Math.max(limitMs, SLOW_WRITE_MS * writesUntilSnapshot)),
      USUAL_LOAD,
      ...(mayGoBack ? [...change(groups[0]!, "new"), ...change(groups[0]!, "previous")] : []),
      ...groups.flatMap((who) => change(who, "new")),
    ],
  };
  return mayKill && !againstKillingAll ? addRestart(trial, nodes) : trial;
}

const [HOLDER, ASKER] = AIMED_CLIENTS;

/** A trial that only holds one fault. */
const single = (name: string, fault: Fault, ms: number): Trial => ({
  name,
  purpose: "named",
  actions: hold(fault, ms),
});

/** The trials that hit clients, for workloads with leases. They come before those of the nodes. */
export const CLIENT_TRIALS: { readonly [kind: string]: Row[1] } = {
  partition(cast) {
    const { nodes, subjects, holdMs } = cast;
    const [minority, majority] = splitOff(cast, nodes[0]!);
    const split = cut(completeGrudge([[HOLDER, ...minority], majority]));
    return [
      single("one client cut off", cutOff(cast, HOLDER), holdMs),
      ...(nodes.length < 3 ? [] : [single("one client in a minority", split, holdMs)]),
      single("one client gets no replies", cut({ [ASKER]: nodes }), holdMs),
      ...forEach(nodes.length < 2 ? [] : subjects, "one client cut off from NODE", (node) =>
        hold(cut(isolate(HOLDER, [node])), holdMs),
      ),
      // With resets, the client library gets errors instead of silence.
      single("one client refused", cut(isolate(HOLDER, nodes), "reset"), holdMs),
    ];
  },
  pause: ({ holdMs }) => [single("one client paused", pause(HOLDER), holdMs)],
  delay({ nodes, holdMs }) {
    // The latency is longer than a lease.
    const latencyMs = Math.ceil(0.4 * holdMs);
    const delay = (links: readonly Link[]): Fault => ({
      f: "delay",
      links,
      latencyMs,
    });
    const ofHolder = [...listLinks([HOLDER], nodes), ...listLinks(nodes, [HOLDER])];
    return [
      single("late replies to one client", delay(listLinks(nodes, [ASKER])), 1.5 * holdMs),
      single("slow links of one client", delay(ofHolder), holdMs),
    ];
  },
};

/** The kinds with named trials. The faults of other kinds are drawn. */
export const PLANNED_KINDS = [...new Set(NAMED_TRIALS.map(([kind]) => kind))];
