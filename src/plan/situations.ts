/**
 * The situations of the standard plan, by kind of fault. Pure.
 *
 * Like the functional tests of etcd, each injects a fault, holds it and reverts it. The run then
 * waits for service and reads back.
 */

import { majorityOf } from "../../checker/base/quorum.js";
import type { Fault, TimedFault } from "../../nemesis/fault.js";
import { completeGrudge, type Grudge, isolate } from "../../nemesis/schedule/grudge.js";
import { AIMED_CLIENTS } from "../core/test-spec.js";
import type { Step, Trial } from "../core/trial.js";

/** A trial before it has a place in the run. */
export interface Situation extends Omit<Trial, "steps"> {
  readonly family: string;
  readonly steps: readonly Hold[];
  /** Why it cannot run on this cluster. Absent: it can. */
  readonly obstacle?: string | undefined;
}

/** One fault, which is held for a while. */
export interface Hold
  extends Pick<TimedFault, "fault" | "forMs" | "after">,
    Pick<Step, "until" | "timeoutMs" | "quietFromMs"> {
  /**
   * It begins so long after the beginning of the hold before, while that still lasts. Absent: after
   * its end.
   */
  readonly overlapsAfterMs?: number;
}

/** A node or a role, and what the name of a trial calls it. */
interface Subject {
  readonly node: string;
  readonly name: string;
}

export interface Cast {
  /**
   * The names of all nodes, or all roles. The first and the last are the leader and a follower, if
   * the cluster has those.
   */
  readonly nodes: readonly string[];
  /**
   * Those whose faults show what a fault of any node does: a leader and a follower, or else every
   * node.
   */
  readonly subjects: readonly Subject[];
  /** Those that may lead. */
  readonly leaders: readonly Subject[];
  /** How long a fault lasts so that the cluster reacts to it. */
  readonly holdMs: number;
  /**
   * How many writes a node must miss so that it needs a snapshot. Absent: the database does not
   * say.
   */
  readonly writesUntilSnapshot: number | undefined;
  /** Why all nodes, or most of them, must not be down at once. Absent: they may. */
  readonly againstKillingAll: string | undefined;
  /** The load for defects that need a write at the right moment. */
  readonly busy: Pick<Trial, "load" | "warmUpWrites">;
}

/** Leases and timers of several seconds expire meanwhile. */
const LONG_MS = 10_000;
/** Down for no longer than a supervisor takes to restart a node. */
const RESTART_MS = 500;
/** Enough for most stores to take a snapshot and to drop the log before it. */
export const MANY_WRITES = 2500;
/** Enough to show that a new leader has taken over. */
const FEW_WRITES = 5;
/** The time that a trial allows for each of the writes that a database needs until a snapshot. */
const SLOW_WRITE_MS = 8;

const listOthers = ({ nodes }: Cast, node: string): readonly string[] =>
  nodes.filter((one) => one !== node);
const cut = (grudge: Grudge): Fault => ({ f: "partition", shape: "by-hand", grudge });
const cutOff = (cast: Cast, node: string): Fault => cut(isolate(node, cast.nodes));
/** A write that was acknowledged too early is lost only if the kill comes at once. */
const kill = (who: readonly string[], forMs: number): Hold => ({
  fault: { f: "kill", who },
  forMs,
  after: "write",
});
const listLinks = (froms: readonly string[], tos: readonly string[]) =>
  froms.flatMap((from) => tos.filter((to) => to !== from).map((to) => ({ from, to })));

const pause = (node: string, forMs: number): Hold => ({
  fault: { f: "pause", who: [node] },
  forMs,
});

/**
 * A client that waits for its timeout sends only a few requests to a node that cannot answer. These
 * clients give up at once and try again, so that failed requests pile up there, and those that the
 * node wrongly answers get their turn.
 */
const withImpatientClients = ({ holdMs }: Cast, hold: Hold): Hold => ({
  ...hold,
  timeoutMs: holdMs / 40,
});

/**
 * Slows the links to these nodes by a share of the hold. That is within the timeouts of the
 * database.
 */
function slowLinks({ nodes, holdMs }: Cast, to: readonly string[], share: number): Hold {
  const latencyMs = Math.ceil(share * holdMs);
  return {
    fault: {
      f: "delay",
      links: listLinks(nodes, to),
      latencyMs,
      jitterMs: Math.ceil(latencyMs / 2),
    },
    forMs: holdMs,
  };
}

/** A situation that occurs once in a plan. */
const single = (name: string, ...steps: readonly Hold[]): Situation => ({
  family: name,
  name,
  steps,
});

/** One situation for each subject. `describe` gets the name of the subject. */
const forEach = (
  subjects: readonly Subject[],
  describe: (name: string) => string,
  holds: (node: string) => Hold | readonly Hold[],
): readonly Situation[] =>
  subjects.map(({ node, name }) => ({
    family: describe("one node"),
    name: describe(name),
    subject: node,
    steps: [holds(node)].flat(),
  }));

/**
 * One situation for each node that may lead, if the others can elect a new one. `holds` also gets
 * two of those others.
 */
const aroundElection = (
  cast: Cast,
  describe: (name: string) => string,
  holds: (leader: string, follower: string, third: string) => readonly Hold[],
): readonly Situation[] =>
  forEach(cast.nodes.length < 3 ? [] : cast.leaders, describe, (leader) => {
    const others = listOthers(cast, leader);
    return holds(leader, others.at(-1)!, others[0]!);
  });

/** Splits the nodes into a minority with `node` in it, and a majority. */
function splitOff(
  cast: Cast,
  node: string,
): readonly [minority: readonly string[], majority: readonly string[]] {
  const majority = listOthers(cast, node).slice(-majorityOf(cast.nodes.length));
  return [cast.nodes.filter((one) => !majority.includes(one)), majority];
}

const isolateEach = (cast: Cast): readonly Situation[] =>
  forEach(
    cast.subjects,
    (name) => `${name} isolated`,
    (node) => ({ fault: cutOff(cast, node), forMs: cast.holdMs }),
  );

const killEach = (cast: Cast): readonly Situation[] =>
  forEach(
    cast.subjects,
    (name) => `${name} down`,
    (node) => kill([node], cast.holdMs),
  );

/**
 * A node is away until the others have dropped their logs, so that it must catch up from a
 * snapshot.
 */
const missManyWrites = (
  cast: Cast,
  describe: (name: string) => string,
  away: (node: string) => Omit<Hold, "forMs">,
): readonly Situation[] =>
  forEach(cast.nodes.length < 2 ? [] : cast.subjects.slice(-1), describe, (node) => ({
    ...away(node),
    forMs: Math.max(10 * cast.holdMs, SLOW_WRITE_MS * (cast.writesUntilSnapshot ?? 0)),
    until: cast.writesUntilSnapshot ?? MANY_WRITES / 2,
  })).map((one) => ({ ...one, ...cast.busy, load: "max" }));

export const killAll = (cast: Cast): Situation => ({
  ...single("all nodes killed", kill(cast.nodes, Math.min(RESTART_MS, cast.holdMs))),
  obstacle: cast.againstKillingAll,
});

/**
 * Measures the failover as clients see it. A paused leader acknowledges nothing, and holds up its
 * clients as long as an isolated one does. It then comes back at the instant at which another node
 * has taken over.
 */
export const measureFailover = ({ holdMs }: Cast): Situation => ({
  ...single("leader away until the others go on", {
    ...pause("leader", Math.max(LONG_MS, 2 * holdMs)),
    until: "service",
  }),
  subject: "leader",
  hasRoles: true,
  onEveryCluster: "first",
});

/** `byName`: the same situation for nodes that the subjects do not cover for certain. */
type ListSituations = (
  cast: Cast,
  byName: (list: typeof killEach) => readonly Situation[],
) => readonly Situation[];

/** By kind of fault, the most telling first. */
export const SITUATIONS: { readonly [kind: string]: ListSituations } = {
  partition(cast, byName) {
    const { nodes, subjects, leaders, holdMs: forMs } = cast;
    const minorities = forEach(
      nodes.length < 5 ? [] : leaders,
      (name) => `${name} in a minority`,
      (node) => ({ fault: cut(completeGrudge(splitOff(cast, node))), forMs }),
    );
    const oneWay = subjects.flatMap((subject) => {
      const others = listOthers(cast, subject.node);
      const unheard = Object.fromEntries(others.map((other) => [other, [subject.node]]));
      return Object.entries({ send: unheard, receive: { [subject.node]: others } }).flatMap(
        ([verb, grudge]) =>
          forEach(
            [subject],
            (name) => `${name} cannot ${verb}`,
            () => ({ fault: cut(grudge), forMs }),
          ),
      );
    });
    const handOver = [
      { fault: cutOff(cast, nodes[1]!), forMs: forMs / 2 },
      { fault: cutOff(cast, nodes[0]!), forMs },
    ].filter(() => nodes.length > 2);
    return [
      ...isolateEach(cast),
      ...minorities,
      ...oneWay,
      ...byName(isolateEach),
      single(
        "partition during recovery",
        { fault: cutOff(cast, nodes.at(-1)!), forMs: forMs / 2 },
        { fault: cutOff(cast, nodes[0]!), forMs },
      ),
      ...forEach(
        subjects.toReversed(),
        (name) => `long partition of ${name}`,
        (node) => ({ fault: cutOff(cast, node), forMs: Math.max(LONG_MS, 2 * forMs) }),
      ),
      // Unlike a node that was killed, it still has its old state in memory. A store that reads at
      // its leader shows what the node has caught up on only if it leads. So another node falls
      // behind next, and then the leader goes.
      ...missManyWrites(
        cast,
        (name) =>
          `${name} cut off for many writes${nodes.length > 2 ? " and then two others" : ""}`,
        (node) => ({ fault: cutOff(cast, node) }),
      ).map((one) => ({ ...one, steps: [...one.steps, ...handOver] })),
      ...aroundElection(
        cast,
        (name) => `${name} cut off with impatient clients`,
        (leader) => [withImpatientClients(cast, { fault: cutOff(cast, leader), forMs: 2 * forMs })],
      ),
      // The writes that it passes on are committed, but no reply says so. It may send them again.
      ...aroundElection(
        cast,
        (name) => `${name} not heard by one other`,
        (leader, follower) => [{ fault: cut({ [follower]: [leader] }), forMs }],
      ),
      // A deposed leader returns with writes that nobody else has, and the node that was behind may
      // be the next to lead.
      ...aroundElection(
        cast,
        (name) => `${name} and then each other node cut off`,
        (...inTurn) =>
          inTurn.map((node) => ({ fault: cutOff(cast, node), forMs: (2 / 3) * forMs })),
      ),
      // Each term ends after its first writes. The first leader has piled up more than that, and
      // leads again before all have caught up.
      ...aroundElection(
        cast,
        (name) => `short terms after ${name} is cut off`,
        (...inTurn) =>
          inTurn
            .map(
              (node): Hold => ({
                fault: cutOff(cast, node),
                forMs: 1.5 * forMs,
                until: FEW_WRITES,
              }),
            )
            .map((hold, i) => (i === 0 ? withImpatientClients(cast, hold) : hold)),
      ),
      // Two candidates do not hear each other, and the requests of one reach the voter when the
      // other has won.
      ...aroundElection(
        cast,
        (name) => `late votes in an election against ${name}`,
        (leader, voter, rival) => [
          { fault: cut(isolate(leader, [leader, rival])), forMs: 2.5 * forMs },
          { fault: cutOff(cast, voter), forMs: 1.25 * forMs, overlapsAfterMs: 0 },
          { ...slowLinks(cast, [leader], 0.15), forMs: 2.5 * forMs, overlapsAfterMs: 0 },
          { ...slowLinks(cast, [rival], 0.06), forMs: 2.5 * forMs, overlapsAfterMs: 0 },
        ],
      ),
    ];
  },
  kill(cast, byName) {
    const { nodes, holdMs: forMs, againstKillingAll: obstacle } = cast;
    const first = nodes[0]!;
    const last = nodes.at(-1)!;
    const all = { ...killAll(cast), ...cast.busy };
    const stop: Hold = {
      fault: { f: "kill", who: nodes, signal: "SIGTERM" },
      forMs: Math.min(RESTART_MS, forMs),
    };
    const majorityLost = {
      ...single("majority lost", kill(splitOff(cast, first)[1], forMs)),
      obstacle,
    };
    const impatient = {
      ...single(
        "no quorum for impatient clients",
        withImpatientClients(cast, majorityLost.steps[0]!),
      ),
      obstacle,
    };
    const duringRecovery = {
      ...single("kill during recovery", kill([last], forMs / 2), kill([first], forMs / 2)),
      obstacle,
    };
    const behind = missManyWrites(
      cast,
      (name) => `${name} misses many writes`,
      (node) => kill([node], 0),
    );
    // Slow links stretch the transfer of the snapshot. The node gets further each time.
    const interrupted = missManyWrites(
      cast,
      (name) => `${name} restarts while it catches up`,
      (node) => kill([node], 0),
    ).map((one) => {
      const restarts = [forMs / 8, forMs / 4, forMs / 2].flatMap((upMs) => [
        { ...slowLinks(cast, [one.subject!], 0.08), forMs: upMs + forMs / 30 },
        { ...kill([one.subject!], forMs / 30), overlapsAfterMs: upMs },
      ]);
      return { ...one, steps: [...one.steps, ...restarts] };
    });
    // Slow links stretch the moment in which a new leader does not yet know what was committed, so
    // that requests arrive in it.
    const slowElection = aroundElection(
      cast,
      (name) => `${name} lost with slow links`,
      (leader) => [
        slowLinks(cast, nodes, 0.03),
        { ...kill([leader], forMs), overlapsAfterMs: forMs / 6 },
      ],
    );
    // Two nodes that do not reach each other compete for the third, which must remember whom it has
    // promised its vote.
    const voterRestarts = aroundElection(
      cast,
      (name) => `a voter restarts in an election against ${name}`,
      (leader, voter, rival) => [
        { fault: cut(isolate(leader, [leader, rival])), forMs: 1.5 * forMs },
        ...[1, 2].map(() => ({ ...kill([voter], forMs / 30), overlapsAfterMs: forMs / 2 })),
      ],
    );
    // Whether the kill of all nodes loses a write is a matter of chance, so it is repeated.
    return [
      ...killEach(cast),
      all,
      ...(nodes.length < 3 ? [] : [majorityLost]),
      { ...single("all nodes stopped", stop), obstacle },
      all,
      ...byName(killEach),
      ...(nodes.length < 2 ? [] : [duringRecovery, ...behind]),
      ...(nodes.length < 3 ? [] : [impatient]),
      ...slowElection,
      ...interrupted,
      ...voterRestarts.map((one) => ({ ...one, obstacle })),
      // What other trials have left only in memory, such as a snapshot or a shortened log, shows
      // after a restart.
      { ...all, onEveryCluster: "last" },
    ];
  },
  pause: (cast) => [
    ...forEach(
      cast.subjects,
      (name) => `${name} paused`,
      (node) => pause(node, cast.holdMs),
    ),
    // It wakes up with requests in its sockets, and with no message that says that it was deposed.
    ...aroundElection(
      cast,
      (name) => `${name} resumes in isolation`,
      (leader) => [
        pause(leader, cast.holdMs),
        {
          fault: cutOff(cast, leader),
          forMs: 1.4 * cast.holdMs,
          overlapsAfterMs: cast.holdMs / 10,
        },
      ],
    ),
    // Some work is done only when nothing happens. After it, a node that has missed writes wakes
    // up, and is the first to stand.
    ...aroundElection(
      cast,
      (name) => `${name} lost after a quiet time`,
      (leader, follower) => {
        const forMs = cast.holdMs + Math.max(LONG_MS / 2, cast.holdMs);
        return [
          { ...pause(follower, forMs), quietFromMs: cast.holdMs },
          {
            fault: cutOff(cast, leader),
            forMs: cast.holdMs,
            overlapsAfterMs: forMs - cast.holdMs / 10,
          },
        ];
      },
    ),
  ],
  delay(cast) {
    const { nodes, subjects, busy, holdMs } = cast;
    const toOne = forEach(
      subjects.slice(-1),
      (name) => `slow links to ${name}`,
      (node) => slowLinks(cast, [node], 0.08),
    );
    // Every round of messages takes long, and one node still lags behind them.
    const uneven = forEach(
      nodes.length < 3 ? [] : subjects.slice(-1),
      (name) => `all links slow and those to ${name} slower`,
      (node) => [
        slowLinks(cast, listOthers(cast, node), 0.002),
        { ...slowLinks(cast, [node], 0.012), overlapsAfterMs: 0 },
      ],
    );
    return [
      single("slow links", slowLinks(cast, nodes, 0.03)),
      ...[...toOne, ...uneven].map((one) => ({ ...one, ...busy })),
      // A node passes on many writes, which are committed but time out. Behind a partition it could
      // open no connection for them.
      ...aroundElection(
        cast,
        (name) => `late replies from ${name} to one other`,
        (leader, follower) => [
          withImpatientClients(cast, {
            fault: { f: "delay", links: listLinks([leader], [follower]), latencyMs: 2 * holdMs },
            forMs: holdMs,
          }),
        ],
      ),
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

const SLOW_DISK_MS = { write: 100, fsync: 100 };

/**
 * A slow disk stretches the moments between two calls, so that a crash can fall between any two
 * steps of an update.
 */
export function listSlowDiskCrashes(cast: Cast): readonly Situation[] {
  const { nodes, holdMs, againstKillingAll: obstacle } = cast;
  const all = {
    ...single(
      "all nodes killed with slow disks",
      slowDisks(nodes, "write", SLOW_DISK_MS.write, 2 * holdMs),
      {
        ...kill(nodes, 1.8 * holdMs),
        overlapsAfterMs: holdMs / 5,
      },
    ),
    obstacle,
  };
  const crashAgain = (who: readonly string[]): readonly Hold[] => [
    {
      fault: { f: "crash-loop", who, upMs: LONG_MS / 2, downMs: 1, atSlowCalls: true },
      forMs: 2 * LONG_MS,
    },
    { ...slowDisks(who, "fsync", SLOW_DISK_MS.fsync, 2 * LONG_MS), overlapsAfterMs: 0 },
  ];
  const catchingUp = missManyWrites(
    cast,
    (name) => `${name} crashes while it catches up`,
    (node) => ({ fault: cutOff(cast, node) }),
  ).map((one) => ({ ...one, steps: [...one.steps, ...crashAgain([one.subject!])] }));
  // Whether a crash hits the right moment is still a matter of chance, so they are repeated.
  return [1, 2, 3].flatMap(() => [{ ...all, ...cast.busy }, ...catchingUp]);
}

const [HOLDER, ASKER] = AIMED_CLIENTS;

/** For workloads with leases. They come before the situations of the nodes. */
export const CLIENT_SITUATIONS: { readonly [kind: string]: (cast: Cast) => readonly Situation[] } =
  {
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
        // The library gets errors instead of silence.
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

/** The kinds with situations of their own. The faults of other kinds are drawn. */
export const PLANNED_KINDS = Object.keys(SITUATIONS);
