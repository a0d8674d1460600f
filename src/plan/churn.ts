/**
 * Churn: outages that follow each other as fast as the database recovers. Pure.
 *
 * An episode begins when writes succeed and the leader is known. It takes a node away until the
 * others have acknowledged a few writes. Further nodes may follow before the first one is back.
 * Each episode draws its load too.
 * The actions name roles and events, so the same trial fits whichever node wins an election.
 */

import type { SituationId } from "../../checker/run/situations.js";
import type { Fault } from "../../nemesis/fault.js";
import { explainUnsupported } from "../../nemesis/inject/capabilities.js";
import { createDraw, type LabelledDraw, pickOne, shuffle } from "../../nemesis/schedule/draw.js";
import { drawFaults } from "../../nemesis/schedule/draw-faults.js";
import {
  type Cast,
  cut,
  cutIncoming,
  cutOff,
  cutOutgoing,
  hasElections,
  IMPATIENT_MS,
  listOthers,
  slowLinks,
  type PlanInput,
  delayPastTimeouts,
  awaitWrites,
  inject,
  injectAfterWrite,
  isReplaceable,
  REVERT_ALL,
  revert,
  USUAL_LOAD,
  wait,
} from "./cast.js";
import { describeDraws } from "./drawn-faults.js";
import { type Action, type Load, type Trial } from "../core/trial.js";
import { CHURN } from "../../checker/run/run-record.js";

/** A way to take a node away. */
interface Outage {
  /**
   * The faults that take `node` away. Some need a second node, `other`. Of two faults, the first
   * outlasts the second by a moment.
   */
  readonly faults: (cast: Cast, node: string, other: string) => readonly Fault[];
  /** A leader may stay in office, so there is no failover to wait for. */
  readonly isPartial?: true;
  /** The situations that this outage brings about. */
  readonly aims?: readonly SituationId[];
  /** The further situations if it hits an elected leader. */
  readonly electionAims?: readonly SituationId[];
}

const OUTAGES: readonly Outage[] = [
  { faults: (_, node) => [{ f: "kill", who: [node] }] },
  {
    faults: (_, node) => [{ f: "pause", who: [node] }],
    aims: ["returning-read"],
    electionAims: ["resumed-read"],
  },
  {
    faults: (cast, node) => [cutOff(cast, node)],
    aims: ["isolated-read"],
    electionAims: ["deposed-read", "open-write"],
  },
  { faults: (cast, node) => [cutOutgoing(cast, node)] },
  // The node wakes up alone, so that it hears from clients before it hears from its peers.
  { faults: (cast, node) => [cutOff(cast, node), { f: "pause", who: [node] }] },
  { faults: (cast, node) => [cutIncoming(cast, node)], isPartial: true },
  // Two nodes compete for the others. Writes that `other` forwards are committed, but no reply says
  // so.
  { faults: (_, node, other) => [cut({ [other]: [node] })], isPartial: true },
  { faults: (cast, node, other) => [delayPastTimeouts(cast, node, other)], isPartial: true },
];

/**
 * How an episode goes on after its first outage. "each other node" is listed twice to make it twice
 * as frequent, because only that sequel makes a deposed leader lead again while another node is
 * behind.
 */
const SEQUELS = {
  withElections: [
    "each other node",
    "each other node",
    "a follower before",
    "a loss at once",
    "a loss in the election",
  ],
  without: ["none", "each other node"],
} as const;
type Sequel = (typeof SEQUELS)[keyof typeof SEQUELS][number];

/**
 * Who gets which requests when an episode begins. A steady load on all nodes hides some defects:
 * their logs grow at the same pace, and each write repairs what a restart has forgotten. The length
 * of the list differs from that of the others, so that they combine in many ways.
 */
const LOADS = ["all", "all", "all", "absent node", "other nodes", "reads", "none"] as const;
/** The share of the partitions in which a node restarts. */
const RESTART_SHARE = 0.3;
/** So many writes of the clients show that the database has recovered from an outage. */
const RECOVERY_WRITES = 3;

/** Latency stretches the moments of an election, so that requests and faults arrive within them. */
const LATENCIES_MS = [0, 0, 5, 20, 50, 100];
/** With a longer latency than this share of a failover, elections may never end. */
const LATENCY_SHARE = 0.1;
/**
 * The numbers of writes that an absent node may miss. Without elections an outage costs no time,
 * and more writes are needed for a conflict.
 */
const WRITES = { withElections: [3, 3, 10, 30], without: [3, 10, 30, 100] };
/** For how long two outages overlap, or a second node is away. */
const MOMENTS_MS = [1, 1, 50, 200, 500];
/** Enough time for some clients to reach a node. */
const ASKING_MS = 200;
/** The share of the episodes in which the clients give up at once and try again. */
const IMPATIENT_SHARE = 0.25;

/**
 * Draws `count` episodes from number `first` on, as one trial. `writes` is the number of writes
 * that the first absent node misses; by default it is a few. Returns null if the test has no fault
 * that takes a node away.
 */
export function drawChurn(
  input: PlanInput,
  cast: Cast,
  { first, count, writes }: { first: number; count: number; writes?: number },
): Trial | null {
  const outages = OUTAGES.filter((outage) =>
    outage
      .faults(cast, cast.nodes[0]!, cast.nodes.at(-1)!)
      .every((fault) => isAllowed(input, cast, fault)),
  );
  const whole = outages.filter(({ isPartial }) => !isPartial);
  if (whole.length === 0 || cast.nodes.length < 2) return null;

  const episodes = Array.from({ length: count }, (_, i) => new Episode(input, cast, first + i));
  // A partial outage seldom changes the leader, so it is half as frequent.
  const actions = episodes.flatMap((episode) =>
    episode.draw([...whole, ...outages], episode === episodes[0] ? writes : undefined),
  );

  return {
    name: CHURN,
    hasRoles: cast.hasRoles || undefined,
    actions,
    aims: [...new Set(episodes.flatMap(({ aims }) => aims))],
  };
}

/** Whether the test asks for this kind of fault, and the database supports it. */
function isAllowed({ test: { nemesis }, database }: PlanInput, cast: Cast, fault: Fault): boolean {
  // A node that keeps its data in memory must have caught up before another one is lost.
  if (fault.f === "kill" && cast.againstKillingAll !== undefined) return false;
  if (fault.f === "partition" && !nemesis.partitions.includes("one")) return false;
  return (
    nemesis.faults.includes(fault.f) &&
    explainUnsupported(database.support.faults, { fault }) === null
  );
}

/** One outage and its sequel. */
class Episode {
  /** The situations that the episode brings about. `draw` fills it. */
  readonly aims: SituationId[] = [];
  readonly #input: PlanInput;
  readonly #cast: Cast;
  readonly #number: number;
  readonly #pick: LabelledDraw;
  readonly #actions: Action[] = [];
  readonly #load: (typeof LOADS)[number];
  /** The faults that keep a node away at the end of `#actions`. */
  #held: readonly Fault[] = [];
  /** The timeout of the clients, if they are impatient. */
  #timeout: Load["timeout"];

  constructor(input: PlanInput, cast: Cast, number: number) {
    this.#input = input;
    this.#cast = cast;
    this.#number = number;
    this.#pick = createDraw(input.test.seed, number, CHURN);
    this.#load = this.#deal(LOADS, "load");
  }

  /** Draws the outage and its sequel, and returns their actions. */
  draw(outages: readonly Outage[], writes?: number): readonly Action[] {
    const cast = this.#cast;
    const elects = hasElections(cast);
    const node = elects
      ? "leader"
      : this.#deal(cast.failover?.nodes?.length ? cast.failover.nodes : cast.nodes, "node");
    const [second, third] = shuffle(listOthers(cast, node), this.#pick, "others") as [
      string,
      string?,
    ];

    const outage = this.#deal(outages, "outage");
    const whole = outages.filter(({ isPartial }) => !isPartial);
    const drawOther = (label: string): Outage => pickOne(whole, this.#pick(label));
    const sequel: Sequel =
      third === undefined
        ? "none"
        : this.#deal<Sequel>(elects ? SEQUELS.withElections : SEQUELS.without, "sequel");

    this.#begin(outage, second);
    if (sequel === "a follower before") {
      this.#takeAway(drawOther("before"), third!, node);
      this.#letOthersWrite(third!);
    }

    this.#setLoad(node);
    this.#takeAway(outage, node, second);
    if (sequel === "a loss in the election") this.#add({ until: "election", limitMs: cast.holdMs });
    if (sequel === "a loss in the election" || sequel === "a loss at once") {
      const loss = this.#listFaults(drawOther("loss"), third!, node);
      const lossMs = pickOne(MOMENTS_MS, this.#pick("loss/ms"));
      this.#add(...loss.map(inject), wait(lossMs), ...loss.map(revert));
    }

    // Probes are writes, so an episode without writes can only wait for the timeouts to expire.
    const isTimed = outage.isPartial === true || this.#isQuiet;
    if (!isTimed && isReplaceable(cast, node)) {
      this.#add({ until: "takeover", limitMs: cast.limitMs });
    } else if (isTimed || this.#load === "absent node") this.#add(wait(cast.holdMs));
    this.#drawRestart(node);

    if (this.#load !== "other nodes") this.#add({ load: { timeout: this.#timeout } });
    if (!outage.isPartial) this.#letOthersWrite(node, writes);
    for (const next of sequel === "each other node" ? [second, third!] : []) {
      this.#takeAway(drawOther(next), next, node);
      this.#add({ load: { timeout: this.#timeout } });
      this.#letOthersWrite(next);
    }

    if (!isTimed && this.#load === "all") this.#addAims(outage, sequel);
    return [...this.#actions, USUAL_LOAD, REVERT_ALL];
  }

  get #isQuiet(): boolean {
    return this.#load === "reads" || this.#load === "none";
  }

  #add(...actions: readonly Action[]): void {
    this.#actions.push(...actions);
  }

  #addAims({ aims = [], electionAims = [] }: Outage, sequel: Sequel): void {
    this.aims.push(...aims);
    if (hasElections(this.#cast)) this.aims.push("failover", "early-read", ...electionAims);
    else if (aims.includes("isolated-read")) this.aims.push("conflict", "delete-conflict");

    if (sequel === "a follower before") this.aims.push("behind-votes");
    if (sequel === "a loss at once") this.aims.push("second-loss");
  }

  /**
   * Picks the item of this episode as from a shuffled deck of cards: every item has its turn before
   * any item is repeated.
   */
  #deal<T>(items: readonly T[], label: string): T {
    const round = createDraw(
      this.#input.test.seed,
      Math.floor(this.#number / items.length),
      "deck",
    );
    return shuffle(items, round, label)[this.#number % items.length]!;
  }

  /** Waits for the recovery, and draws the latency and the timeout of the clients. */
  #begin({ isPartial }: Outage, other: string): void {
    const cast = this.#cast;
    this.#add({ until: "recovery" }, awaitWrites(RECOVERY_WRITES));

    // A write passes the slow links first, so that the outage begins while messages are under way.
    const latencyMaxMs = hasElections(cast)
      ? LATENCY_SHARE * (cast.failover?.ms ?? Infinity)
      : Infinity;
    const latencyMs = Math.floor(Math.min(this.#deal(LATENCIES_MS, "latency"), latencyMaxMs));
    const delay = slowLinks(cast, cast.nodes, latencyMs);
    if (latencyMs > 0 && isAllowed(this.#input, cast, delay)) {
      this.#add(inject(delay), awaitWrites(1, cast.holdMs));
    }

    // In a partial outage, requests time out although they take effect. Impatient clients send more
    // requests of that kind. The writes that end an outage need their usual time, so some keep it.
    const everySecond = [...Array(this.#input.test.concurrency).keys()].filter((i) => i % 2 === 0);
    if (isPartial) this.#timeout = { ms: IMPATIENT_MS, at: other };
    else if (this.#pick("impatient") < IMPATIENT_SHARE) {
      this.#timeout = { ms: IMPATIENT_MS, clients: everySecond };
    }
  }

  /** Sets the load for the time until the other nodes go on without `node`. */
  #setLoad(node: string): void {
    const loads: Record<(typeof LOADS)[number], Load> = {
      all: { timeout: this.#timeout },
      // The clients of a node that cannot answer go on sending only if they give up at once.
      "absent node": { nodes: [node], timeout: { ms: IMPATIENT_MS } },
      "other nodes": { nodes: listOthers(this.#cast, node) },
      reads: { requests: "reads" },
      none: { requests: "none" },
    };
    this.#add({ load: loads[this.#load] });
  }

  #listFaults(outage: Outage, node: string, other: string): readonly Fault[] {
    return outage.faults(this.#cast, node, other).map((fault) => this.#applySettings(fault));
  }

  /** Takes `node` away. The node that was away so far comes back a moment later. */
  #takeAway(outage: Outage, node: string, other: string): void {
    const earlier = this.#held;
    this.#held = this.#listFaults(outage, node, other);

    // The first outage directly follows a write, so that the other nodes may not know yet that the
    // write is committed.
    const followsWrite = earlier.length === 0 && !this.#isQuiet;
    this.#add(
      ...this.#held.map((fault, i) => (followsWrite && i === 0 ? injectAfterWrite : inject)(fault)),
    );
    if (earlier.length === 0) return;

    this.#add(wait(pickOne(MOMENTS_MS, this.#pick(`overlap/${node}`))), ...earlier.map(revert));
  }

  /** Sometimes restarts a node inside a partition, and always if nothing is being written. */
  #drawRestart(absent: string): void {
    const who = [pickOne(this.#cast.nodes, this.#pick(`restart/${absent}`))];
    const crash: Fault = { f: "kill", who };
    const isDue = this.#isQuiet || this.#pick("restart") < RESTART_SHARE;
    const isPartition = this.#held.every(({ f }) => f === "partition");
    if (!isDue || !isPartition || !isAllowed(this.#input, this.#cast, crash)) return;

    const fault = this.#applySettings(crash);
    this.#add(inject(fault), revert(fault), wait(this.#isQuiet ? this.#cast.holdMs : ASKING_MS));
  }

  /** Keeps `node` away until it has missed some writes. */
  #letOthersWrite(node: string, writes?: number): void {
    const { holdMs, limitMs, failover } = this.#cast;
    const few = hasElections(this.#cast) ? WRITES.withElections : WRITES.without;
    const count = writes ?? pickOne(few, this.#pick(`writes/${node}`));
    this.#add(awaitWrites(count, failover?.ms === null ? holdMs : limitMs));
    if (this.#pick(`asking/${node}`) < 0.5) this.#add(wait(ASKING_MS));

    const [first, second] = this.#held;
    if (second !== undefined) this.#add(revert(second), wait(ASKING_MS));
    this.#held = [first!];
  }

  /** Gives a fault the signal or the kind of cut that the test asks for. */
  #applySettings(fault: Fault): Fault {
    const [drawn] = drawFaults([fault.f], {
      ...describeDraws(this.#input),
      forMs: 1,
      turn: this.#number,
    });
    if (fault.f === "kill" && drawn?.f === "kill" && drawn.signal) {
      return { ...fault, signal: drawn.signal };
    }
    if (fault.f === "partition" && drawn?.f === "partition" && drawn.mode) {
      return { ...fault, mode: drawn.mode };
    }
    return fault;
  }
}
