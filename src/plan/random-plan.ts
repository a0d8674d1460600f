/**
 * Draws trials one after the other, for `--random` and campaigns. Each depends on what the ones
 * before have shown: how long a failover takes, which kinds of faults have an effect, and where the
 * time went. The same seed and results give the same trials.
 *
 * Nothing here knows a database or a bug. The faults come from their own records, so a new kind is
 * drawn without a change here.
 */

import { FAULT_PARAMS, type Fault, nameFault, type TimedFault } from "../../nemesis/fault.js";
import {
  createDraw,
  interpolate,
  type LabelledDraw,
  pickOne,
  shuffle,
} from "../../nemesis/schedule/draw.js";
import { drawFaults, type DrawOptions, stopsNodes } from "../../nemesis/schedule/draw-faults.js";
import type { FaultParams } from "../../nemesis/schedule/fault-params.js";
import { isolate } from "../../nemesis/schedule/grudge.js";
import type { TestSpec } from "../core/test-spec.js";
import { NO_FAULT, type Plan, type Step, type Trial, type TrialResult } from "../core/trial.js";
import type { Workload } from "../workload/workload.js";
import { describeDraws, findDrawnNeeds, followsWrite, type PlanInput } from "./drawn-faults.js";
import { createNumbering, limitWriteWait } from "./written-plan.js";

export interface RandomInput extends PlanInput {
  readonly test: TestSpec;
  readonly workload: Workload;
}

export const createRandomPlan = (input: RandomInput): Plan => ({
  known: [],
  needs: findDrawnNeeds(input, input.test.nemesis.faults),
  *trials() {
    const drawer = new TrialDrawer(input);
    const number = createNumbering();
    for (let trial = drawer.next(); trial !== null; trial = drawer.next()) {
      drawer.learn(yield number(trial));
    }
    return [];
  },
});

/** The faults of one step, before it has its times. */
interface Situation extends Pick<Step, "faults" | "until">, Pick<Trial, "name" | "load"> {
  /** The node that they take away, or "leader". Absent: they do something else. */
  readonly away?: string;
}

/** A step that was drawn, and the entry of the table of situations that it came from. */
type DrawnStep = Situation & { readonly source: string; readonly step: Step };

/** These kinds take a node away for as long as they last, and destroy nothing. */
const OUTAGES = ["partition", "pause", "kill"];
/**
 * The situations that only take the leader away, or a node. They get twice the time if that causes
 * an election.
 */
const OF_LEADER = ["failover", "away"];
/**
 * Stands for the failover time until that is measured, and where nodes go on without an election.
 */
const UNIT_MS = 200;
/**
 * The share of the runs in which a node misses thousands of writes. That takes a whole run, so it
 * cannot have a share of each.
 */
const FAR_BEHIND_SHARE = 0.25;
/** The share of the outages that the next one follows at once, while the cluster recovers. */
const FOLLOWED_SHARE = 1 / 3;
/** How often a kind that was asked for is tried before it counts as without effect. */
const TURNS_MAX = 2;
const ATTEMPTS_MAX = 50;

class TrialDrawer {
  readonly #input: RandomInput;
  /** Whether the database names its leader, and replaces one that is lost. */
  readonly #elects: boolean;
  /** Whether it loses data if several nodes are down at once. */
  readonly #isFragile: boolean;
  readonly #outages: readonly string[];
  /** The longest that a step waits for an event. */
  readonly #longMs: number;
  /**
   * The measured failover times, by the node that was away, or "leader". An empty list: it was not
   * replaced in time.
   */
  readonly #failoversMs = new Map<string, number[]>();
  readonly #kinds = new Map<string, { drawn: number; effective: number }>();
  /** The time that each situation has had so far. */
  readonly #spentMs = new Map<string, number>();
  /** The steps of the latest trial. */
  #steps: DrawnStep[] = [];
  #elapsedMs = 0;
  #turn = 0;
  #pick: LabelledDraw = () => 0;

  constructor(input: RandomInput) {
    const { test, database } = input;
    const { faults, fixedLeader, hasFailover = fixedLeader === undefined } = database.support;
    const cutsNodes = test.nodes.length > 1 && test.nemesis.partitions.includes("one");
    this.#input = input;
    this.#elects = faults.hasLeader && hasFailover && test.nodes.length > 1;
    this.#isFragile = database.campaign.withoutFaults?.includes("kill-all") === true;
    this.#outages = OUTAGES.filter(
      (kind) => test.nemesis.faults.includes(kind) && (kind !== "partition" || cutsNodes),
    );
    this.#longMs = test.timeLimitMs / 3;
  }

  /**
   * Each gets about the same share of the time. Null: it is not possible here, or not needed any
   * more.
   */
  readonly #situations: { readonly [name: string]: () => Situation | null } = {
    failover: () => {
      const { test, database } = this.#input;
      const isUnmeasured = (node: string): boolean => !this.#failoversMs.has(node);
      // Without a leader to ask for, any node may turn out to be one.
      const hasHiddenLeader = !database.support.faults.hasLeader && test.nodes.length > 1;
      let node: string | undefined;
      if (this.#elects) node = "leader";
      else if (hasHiddenLeader) node = test.nodes.find(isUnmeasured);

      if (node === undefined || this.#failoversMs.get(node)?.length === 0) return null;
      // A paused node delays the answer to who leads.
      const kinds = this.#outages.filter((kind) => kind !== "pause" || this.#outages.length === 1);
      const away = this.#takeAway(node, this.#longMs, kinds);
      return away && { ...away, name: `${away.name} until the others go on`, until: "failover" };
    },
    // A lease must expire several times on one node, while the others renew it.
    lease: () => {
      const forMs = this.#drawLeasesMs();
      const kinds =
        !this.#spentMs.has("lease") && this.#outages.includes("pause") ? ["pause"] : this.#outages;
      const away = forMs === null ? null : this.#takeAway(this.#drawNode(), forMs, kinds);
      return away && { ...away, name: `${away.name} for long` };
    },
    // The holder of a lease must notice by itself that it no longer reaches the nodes.
    client: () => {
      const { clients } = describeDraws(this.#input);
      // That a kind has no effect between the nodes says nothing about clients.
      const kinds =
        clients?.kinds.filter((one) => this.#input.test.nemesis.faults.includes(one)) ?? [];
      const forMs = this.#drawLeasesMs();
      if (clients === undefined || kinds.length === 0 || forMs === null) return null;
      const kind =
        !this.#spentMs.has("client") && kinds.includes("partition")
          ? "partition"
          : pickOne(kinds, this.#pick("kind"));
      const drawn = this.#overlap([kind], { forMs, clients: { ...clients, share: 1 } });
      return drawn && { ...drawn, name: `${drawn.name} of one client for long` };
    },
    long: () => {
      const forMs = this.#drawLeasesMs();
      const drawn =
        forMs === null
          ? null
          : this.#overlap([this.#drawKind((one) => !stopsNodes(one))], { forMs });
      return drawn && { ...drawn, name: `${drawn.name} for long` };
    },
    // A leader comes back after it was deposed, with the writes that it has accepted meanwhile.
    away: () =>
      this.#takeAway(this.#elects ? "leader" : this.#drawNode(), this.#drawMs(0.5, 4, "away")),
    // Databases keep some dozens to some thousands of entries for a node that is behind. Then it
    // needs a snapshot.
    behind: () => {
      const { seed, nodes, timeLimitMs } = this.#input.test;
      const isFar =
        !this.#spentMs.has("behind") &&
        createDraw(seed, 0, "random run")("behind") < FAR_BEHIND_SHARE;
      const away =
        nodes.length > 1
          ? this.#takeAway(this.#drawNode(), isFar ? timeLimitMs : this.#longMs)
          : null;
      const until = isFar ? 10_000 : pickOne([30, 300], this.#pick("writes"));
      return (
        away && { ...away, name: `${away.name} during many writes`, until, ...this.#fullSpeed }
      );
    },
    // A node is hit again while it catches up.
    again: () => {
      const node = this.#input.test.nodes.find((one) => one === this.#steps.at(-1)?.away);
      return node === undefined ? null : this.#takeAway(node, this.#drawMs(0.02, 1, "again"));
    },
    alone: () => this.#overlap([this.#drawKind(() => true)]),
    together: () => {
      const first = this.#drawKind(() => true);
      return this.#overlap([
        first,
        this.#drawKind((kind) => kind !== first && !stopsNodes(kind), "second"),
      ]);
    },
    members: () =>
      this.#overlap([
        this.#drawKind((kind) => kind === "remove"),
        this.#drawKind((kind) => !stopsNodes(kind)),
      ]),
    // A write that was acknowledged too early is lost only if the crash comes at once. Another
    // fault widens that moment.
    crash: () => {
      const crash = this.#drawKind((kind) => stopsNodes(kind) && kind !== "remove");
      const other = this.#drawKind((kind) => !stopsNodes(kind) && kind !== "pause", "second");
      const stopsAll = !this.#isFragile && this.#pick("all") < 0.5;
      return this.#overlap(other === null ? [crash] : [other, crash], {
        stopsAll,
        isAfterWrite: true,
      });
    },
    // Races between clients need no fault.
    calm: () => ({ name: NO_FAULT, faults: [], ...this.#fullSpeed }),
  };

  /** Null: the time is over, and every kind that was asked for has had its turn. */
  next(): Trial | null {
    const { test } = this.#input;
    const isOver = this.#elapsedMs >= test.timeLimitMs;
    // The command of a simulation must draw the same trials, and names all its kinds.
    const { faults: all, optional = [] } = test.nemesis;
    const isUntested = ({ drawn, effective } = { drawn: 0, effective: 0 }) =>
      effective === 0 && drawn < TURNS_MAX;
    const missing = all.find(
      (kind) =>
        isUntested(this.#kinds.get(kind)) && (test.simulated === true || !optional.includes(kind)),
    );
    if (isOver && missing === undefined) return null;
    this.#steps = [];
    // The first trial measures the failover time, which needs a cluster that can recover.
    const mayChain = !isOver && this.#spentMs.size > 0;
    do this.#steps.push(this.#drawStep(isOver ? missing : undefined));
    while (
      mayChain &&
      this.#canBeFollowed(this.#steps.at(-1)!) &&
      this.#pick("followed") < FOLLOWED_SHARE
    );
    const { load } = this.#steps[0]!;
    const name = this.#steps.map((one) => one.name).join(", then ");
    return { name, steps: this.#steps.map(({ step }) => step), ...(load && { load }) };
  }

  learn({ steps, elapsedMs }: TrialResult): void {
    // The recovery belongs to the last step.
    const recoveryMs = elapsedMs - this.#elapsedMs - steps.reduce((ms, { forMs }) => ms + forMs, 0);
    this.#elapsedMs = elapsedMs;
    for (const [i, { forMs, failoverMs, effective }] of steps.entries()) {
      const { source, away = "", until } = this.#steps[i]!;
      const tookMs = forMs + (i === steps.length - 1 ? recoveryMs : 0);
      this.#spentMs.set(source, (this.#spentMs.get(source) ?? 0) + tookMs);
      for (const kind of effective) this.#countsOf(kind).effective++;
      if (until === "failover" && effective.length > 0) {
        this.#failoversMs.set(away, [
          ...(this.#failoversMs.get(away) ?? []),
          ...(failoverMs === null ? [] : [failoverMs]),
        ]);
      }
    }
  }

  /** Whatever changes data or members needs a cluster that has recovered. */
  #canBeFollowed({ faults }: Situation): boolean {
    const kinds = faults.map(({ fault }) => fault.f);
    const areOutages = kinds.length > 0 && kinds.every((kind) => this.#outages.includes(kind));
    return areOutages && !(this.#isFragile && kinds.includes("kill"));
  }

  /** `missing`: a kind that must have its turn before the run ends. */
  #drawStep(missing: string | undefined): DrawnStep {
    const { test, workload } = this.#input;
    const [source, situation] = this.#drawSituation(missing);
    const pick = this.#pick;
    const leadMs = this.#drawMs(0.01, 1, "lead");
    const faults = situation.faults.map((one) => ({ ...one, atMs: leadMs + one.atMs }));
    for (const { fault } of faults) this.#countsOf(nameFault(fault)).drawn++;
    if (faults.length === 0) {
      return { ...situation, source, step: { faults, forMs: this.#drawMs(2, 8, "calm") } };
    }
    // Clients that give up early find the new leader. A real operation may need its time, if
    // nothing says how long that is.
    const mayGiveUp =
      (this.#elects || test.simulated === true) &&
      test.workload.isBuiltIn &&
      workload.methods === undefined;
    const threads = Array.from({ length: test.concurrency }, (_, thread) => thread);
    const waitingClients = threads.filter(
      (thread) => pick(`waiting/${thread}`) < pick("waiting") - 0.25,
    );
    const { until } = situation;
    const step: Step = {
      faults,
      forMs: Math.max(...faults.map((one) => one.atMs + one.forMs)),
      ...(until !== undefined && { until }),
      ...(mayGiveUp && { timeoutMs: Math.min(test.timeoutMs, this.#drawMs(0.5, 2, "timeout")) }),
      ...(until === undefined && waitingClients.length > 0 && { waitingClients }),
    };
    return { ...situation, source, step };
  }

  #drawSituation(missing: string | undefined): readonly [source: string, Situation] {
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      this.#pick = createDraw(this.#input.test.seed, this.#turn++, "random trial");
      if (missing !== undefined) {
        return ["alone", this.#overlap([missing], { forMs: this.#drawMs(2, 5, "length") })!];
      }
      const names =
        this.#steps.length > 0 ? [...OF_LEADER, "again"] : Object.keys(this.#situations);
      const urgent = ["failover", "lease", "client"].filter(
        (name) => names.includes(name) && !this.#spentMs.has(name),
      );
      const weighSpent = (name: string): number =>
        ((this.#spentMs.get(name) ?? 0) * interpolate(0.5, 1, this.#pick(name))) /
        (this.#elects && OF_LEADER.includes(name) ? 2 : 1);
      const order = shuffle(names, this.#pick, "order").toSorted(
        (a, b) => weighSpent(a) - weighSpent(b),
      );
      for (const name of [...urgent, ...order]) {
        const drawn = this.#situations[name]!();
        if (drawn !== null) return [name, drawn];
      }
    }
    // A trial can always be calm, and a step is only followed by another if the test has outages.
    throw new Error("no trial can be drawn");
  }

  /** The longest of the typical times in which the cluster went on without a node. */
  get #unitMs(): number {
    const medians = [...this.#failoversMs.values()].flatMap(
      (all) => all.toSorted((a, b) => a - b)[Math.floor((all.length - 1) / 2)] ?? [],
    );
    return Math.max(...medians, this.#elects && medians.length > 0 ? UNIT_MS / 10 : UNIT_MS);
  }

  /** Between these multiples of the failover time. Each order of magnitude is as likely. */
  #drawMs(low: number, high: number, label: string): number {
    return Math.ceil(
      Math.min(this.#unitMs * low * (high / low) ** this.#pick(label), 2 * this.#longMs),
    );
  }

  /**
   * The time of several leases; null: the workload has none. That of a user may have some without
   * saying so.
   */
  #drawLeasesMs(): number | null {
    const { options, isBuiltIn } = this.#input.test.workload;
    const { lease } = options;
    if (typeof lease === "number") {
      return Math.ceil(lease * interpolate(3, 5, this.#pick("leases")));
    }
    return isBuiltIn ? null : Math.ceil(this.#longMs);
  }

  /** A simulation has no speed of its own, and would only take longer. */
  get #fullSpeed(): Pick<Situation, "load"> {
    return this.#input.test.simulated === true ? {} : { load: "max" };
  }

  #drawNode(): string {
    return pickOne(this.#input.test.nodes, this.#pick("node"));
  }

  #countsOf(kind: string): { drawn: number; effective: number } {
    return this.#kinds.get(kind) ?? this.#kinds.set(kind, { drawn: 0, effective: 0 }).get(kind)!;
  }

  /**
   * A kind is the less likely, the more of its faults had no effect. One that has not had its turn
   * is more likely. `noneBelow`: if the weights add up to less, the rest is the chance of none.
   */
  #drawKind(isWanted: (kind: string) => boolean, label = "kind", noneBelow = 1): string | null {
    const weighted = this.#input.test.nemesis.faults.filter(isWanted).map((kind) => {
      const { drawn, effective } = this.#kinds.get(kind) ?? { drawn: 0, effective: 1 };
      return { kind, weight: ((effective + 1) / (drawn + 1)) ** 2 };
    });
    const total = weighted.reduce((sum, { weight }) => sum + weight, 0);
    let rest = this.#pick(label) * Math.max(noneBelow, total);
    return weighted.find(({ weight }) => (rest -= weight) <= 0)?.kind ?? null;
  }

  /** `node`: a name, or "leader". */
  #takeAway(node: string, forMs: number, kinds = this.#outages): Situation | null {
    const kind = this.#drawKind((one) => kinds.includes(one), "outage", 0);
    if (kind === null) return null;
    const [drawn] = this.#drawEach([kind], { forMs, clients: undefined }, {});
    const { fault } = drawn!;
    const isLeader = node === "leader";
    const grudge = isLeader ? ("isolate-leader" as const) : isolate(node, this.#input.test.nodes);
    // The kinds of `OUTAGES` have either a grudge or nodes.
    const aimed = (
      fault.f === "partition"
        ? { ...fault, shape: isLeader ? "leader" : "one", grudge }
        : { ...fault, who: isLeader ? node : [node] }
    ) as Fault;
    const what = { partition: "isolated", pause: "paused" }[kind] ?? "down";
    return { name: `${node} ${what}`, away: node, faults: [{ ...drawn!, fault: aimed }] };
  }

  /**
   * One fault of each kind. Each begins while the one before lasts. Null if one of the kinds is.
   */
  #overlap(
    wanted: readonly (string | null)[],
    {
      isAfterWrite = false,
      ...more
    }: Partial<DrawOptions> & { readonly isAfterWrite?: boolean } = {},
  ): Situation | null {
    const kinds = wanted.filter((kind) => kind !== null);
    if (kinds.length < wanted.length) return null;
    const { forMs = this.#drawMs(kinds.length > 1 ? 1 : 0.02, 5, "length") } = more;
    const faults = this.#drawEach(kinds, { ...more, forMs }, this.#drawParams()).map((one, i) => {
      const timed = {
        ...one,
        atMs: Math.floor(i * forMs * interpolate(0.1, 0.7, this.#pick("offset"))),
      };
      return isAfterWrite && i === kinds.length - 1
        ? limitWriteWait({ ...timed, after: "write" })
        : timed;
    });
    return { name: kinds.join(" and "), faults };
  }

  /**
   * Delays and downtimes matter in relation to the timeouts of the database. Clocks have their own
   * scale.
   */
  #drawParams(): FaultParams {
    const times = [Math.ceil(0.01 * this.#unitMs), Math.ceil(0.4 * this.#unitMs)] as const;
    const scaled = [...FAULT_PARAMS].filter(
      ([param, spec]) =>
        spec.among === undefined &&
        spec.limits.unit === "ms" &&
        !spec.kinds.includes("clock") &&
        this.#pick(param) < 0.5,
    );
    return {
      ...Object.fromEntries(scaled.map(([param]) => [param, times])),
      "flap.rate": [0.2, 0.2],
    };
  }

  #drawEach(
    kinds: readonly string[],
    more: Partial<DrawOptions> & { forMs: number },
    params: FaultParams,
  ): TimedFault[] {
    const options = { ...describeDraws(this.#input, params), ...more, turn: this.#turn };
    return drawFaults(kinds, options).map((fault, i) => {
      const isAfterWrite = followsWrite(options.seed, options.turn, kinds[i]!);
      return limitWriteWait({
        id: "",
        atMs: 0,
        forMs: Math.ceil(more.forMs),
        fault,
        ...(isAfterWrite && { after: "write" }),
      });
    });
  }
}
