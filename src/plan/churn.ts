/**
 * Churn: outages that follow each other as fast as the database recovers. Pure.
 *
 * An episode begins when writes succeed and the leader is known. It takes a node away until the
 * others have acknowledged a few writes. Further nodes may follow before the first one is back.
 * The steps name roles and events, so the same trial fits whichever node wins an election.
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
  type Hold,
  IMPATIENT_MS,
  listOthers,
  type Script,
  slowLinks,
  type PlanInput,
  delayPastTimeouts,
} from "./cast.js";
import { describeDraws } from "./drawn-faults.js";

export const CHURN = "churn";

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
}

const OUTAGES: readonly Outage[] = [
  { faults: (_, node) => [{ f: "kill", who: [node] }] },
  { faults: (_, node) => [{ f: "pause", who: [node] }], aims: ["resumed-read", "returning-read"] },
  {
    faults: (cast, node) => [cutOff(cast, node)],
    aims: ["deposed-read", "open-write", "isolated-read"],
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
): Script | null {
  const outages = OUTAGES.filter((outage) =>
    outage
      .faults(cast, cast.nodes[0]!, cast.nodes.at(-1)!)
      .every((fault) => isAllowed(input, cast, fault)),
  );
  const whole = outages.filter(({ isPartial }) => !isPartial);
  if (whole.length === 0 || cast.nodes.length < 2) return null;

  const episodes = Array.from({ length: count }, (_, i) => new Episode(input, cast, first + i));
  // A partial outage seldom changes the leader, so it is half as frequent.
  const steps = episodes.flatMap((episode) =>
    episode.draw([...whole, ...outages], episode === episodes[0] ? writes : undefined),
  );

  return {
    name: CHURN,
    family: CHURN,
    hasRoles: cast.hasRoles || undefined,
    steps,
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
  /** The faults of each step, and when it ends. */
  readonly #steps: (Omit<Hold, "fault"> & { readonly faults: readonly Fault[] })[] = [];

  constructor(input: PlanInput, cast: Cast, number: number) {
    this.#input = input;
    this.#cast = cast;
    this.#number = number;
    this.#pick = createDraw(input.test.seed, number, CHURN);
  }

  /** Draws the outage and its sequel, and returns their holds. */
  draw(outages: readonly Outage[], writes?: number): readonly Hold[] {
    const cast = this.#cast;
    const elects = hasElections(cast);
    const node = elects ? "leader" : this.#deal(cast.nodes, "node");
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

    const faults = outage.faults(cast, node, second);
    if (sequel === "a follower before") this.#takeAway(drawOther("before"), third!, node);
    if (sequel === "a loss in the election") {
      this.#steps.push({ faults, ...this.#await(outage, node), until: "election" });
    }
    if (sequel === "a loss in the election" || sequel === "a loss at once") {
      const loss = drawOther("loss").faults(cast, third!, node);
      const thenMs = pickOne(MOMENTS_MS, this.#pick("loss/ms"));
      this.#steps.push({ faults: [...faults, ...loss], forMs: cast.holdMs, until: 0, thenMs });
    }
    this.#takeAway(outage, node, second, writes);
    if (sequel === "each other node") {
      this.#takeAway(drawOther("second"), second, node);
      this.#takeAway(drawOther("third"), third!, node);
    }

    if (!outage.isPartial) this.aims.push("failover", "early-read", ...(outage.aims ?? []));
    if (!outage.isPartial && sequel === "a follower before") this.aims.push("behind-votes");
    if (!outage.isPartial && sequel === "a loss at once") this.aims.push("second-loss");
    if (!elects && this.aims.includes("isolated-read")) {
      this.aims.push("conflict", "delete-conflict");
    }
    return this.#listHolds(outage);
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

  /** Adds the steps in which `outage` takes `node` away. */
  #takeAway(outage: Outage, node: string, other: string, writes?: number): void {
    const faults = outage.faults(this.#cast, node, other);
    const overlapMs = pickOne(MOMENTS_MS, this.#pick(`overlap/${node}`));
    this.#steps.push({ faults, overlapMs, ...this.#await(outage, node, writes) });
    if (faults.length > 1) {
      this.#steps.push({
        faults: faults.slice(0, 1),
        forMs: this.#cast.holdMs,
        until: 0,
        thenMs: ASKING_MS,
      });
    }
  }

  /** Says when the outage of this node ends. */
  #await({ isPartial }: Outage, node: string, writes?: number): Omit<Hold, "fault"> {
    const { holdMs, limitMs, failover, leaders } = this.#cast;
    const mayStopWrites = failover?.ms === null && leaders.some((leader) => leader.node === node);
    if (isPartial || mayStopWrites) return { forMs: holdMs };

    const few = hasElections(this.#cast) ? WRITES.withElections : WRITES.without;
    const thenMs = pickOne([0, ASKING_MS], this.#pick(`asking/${node}`));
    return { forMs: limitMs!, until: writes ?? pickOne(few, this.#pick(`writes/${node}`)), thenMs };
  }

  /**
   * Turns the steps into holds, and adds what all steps of the episode have in common: the latency,
   * and the timeout of the clients.
   */
  #listHolds({ isPartial }: Outage): readonly Hold[] {
    const cast = this.#cast;
    const latencyMaxMs = hasElections(cast)
      ? LATENCY_SHARE * (cast.failover?.ms ?? Infinity)
      : Infinity;
    const latencyMs = Math.floor(Math.min(this.#deal(LATENCIES_MS, "latency"), latencyMaxMs));
    const delay = slowLinks(cast, cast.nodes, latencyMs);
    const slow = latencyMs > 0 && isAllowed(this.#input, cast, delay) ? [delay] : [];

    // Slow links get a step of their own first, so that the outage begins while messages are under
    // way.
    const steps =
      slow.length === 0
        ? this.#steps
        : [{ faults: [], forMs: cast.holdMs, until: 1 }, ...this.#steps];

    // In a partial outage, requests time out although they take effect. Impatient clients send more
    // requests of that kind.
    const isImpatient = isPartial || this.#pick("impatient") < IMPATIENT_SHARE;
    return steps.flatMap(({ faults, ...step }, i) =>
      [...slow, ...faults.map((fault) => this.#applySettings(fault))].map(
        (fault, j): Hold => ({
          ...step,
          fault,
          // The first outage directly follows a write, so that the other nodes may not know yet
          // that the write is committed.
          after: faults === this.#steps[0]!.faults && j >= slow.length ? "write" : undefined,
          isAfterRecovery: i === 0 || undefined,
          overlapMs: i === 0 ? undefined : ((step as Hold).overlapMs ?? 0),
          joinsAfterMs: j === 0 ? undefined : 0,
          timeoutMs: isImpatient && faults.length > 0 ? IMPATIENT_MS : undefined,
        }),
      ),
    );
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
