/**
 * Draws trials one after the other, for `--trials random` and campaigns. Each depends on what the ones before have shown: how long
 * a failover takes, which kinds of faults have an effect, and where the time went. The same seed and results give the same trials.
 *
 * Nothing here knows a database or a bug. The faults come from their own records, so a new kind is drawn without a change here.
 */

import { deriveSeed } from "../../checker/base/random.js";
import { definitionOf, FAULT_KINDS, FAULT_PARAMS, nameFault, type TimedFault } from "../../nemesis/fault.js";
import { createDraw, interpolate, type LabelledDraw, pickOne, shuffle } from "../../nemesis/schedule/draw.js";
import type { FaultParams } from "../../nemesis/schedule/fault-params.js";
import { isolate } from "../../nemesis/schedule/grudge.js";
import type { RunnableTest } from "../core/database.js";
import { type NemesisConfig, NO_FAULT } from "../core/test-spec.js";
import type { TimedTrial, TrialResult, TrialSource } from "../run/trial.js";
import { drawFaults } from "./fault-schedule.js";

type Fault = Omit<TimedFault, "id">;
type Situation = Pick<TimedTrial, "name" | "until" | "load"> & { readonly faults: readonly Fault[] };

/** They take a node away for as long as they last, and destroy nothing. */
const OUTAGES = ["partition", "pause", "kill"];
/** The situations that only take the leader away, or a node. They get twice the time if that causes an election. */
const OF_LEADER = ["failover", "away"];
/** Stands for the failover time until that is measured, and where nodes go on without an election. */
const UNIT_MS = 200;
/** Faults are drawn for at least this long, because their records need some room. Shorter ones are cut. */
const DRAWN_MIN_MS = 100;
/** Of the runs. Thousands of writes take a whole run, so this is how they get their share of the time. */
const FAR_BEHIND_SHARE = 0.25;
/** How often a kind that was asked for is tried before it counts as without effect. */
const TURNS_MAX = 2;
const ATTEMPTS_MAX = 50;

const stopsNodes = (name: string): boolean =>
  FAULT_KINDS.some((kind) => kind === name && definitionOf(kind).halts === "down");

export class RandomTrials implements TrialSource {
  readonly #run: RunnableTest;
  /** Whether the database names its leader, and replaces one that is lost. */
  readonly #elects: boolean;
  /** Whether it loses data if several nodes are down at once. */
  readonly #isFragile: boolean;
  readonly #outages: readonly string[];
  /** The longest that a trial waits for an event. */
  readonly #longMs: number;
  /** By the node that was away, or "leader". Empty: it was not replaced in time. */
  readonly #failoversMs = new Map<string, number[]>();
  readonly #kinds = new Map<string, { drawn: number; effective: number }>();
  readonly #spentMs = new Map<string, number>();
  #last: { readonly situation: string; readonly away: string; readonly isHurried: boolean } | null = null;
  #away = "";
  #index = 0;
  #faults = 0;
  #pick: LabelledDraw = () => 0;

  constructor(run: RunnableTest) {
    const { test, database } = run;
    const { faults, fixedLeader, hasFailover = fixedLeader === undefined } = database.support;
    const cutsNodes = test.nodes.length > 1 && test.nemesis.partitions.includes("one");
    this.#run = run;
    this.#elects = faults.hasLeader && hasFailover && test.nodes.length > 1;
    this.#isFragile = database.campaign.withoutFaults?.includes("kill-all") === true;
    this.#outages = OUTAGES.filter((kind) => test.nemesis.faults.includes(kind) && (kind !== "partition" || cutsNodes));
    this.#longMs = test.timeLimitMs / 3;
  }

  /** Each gets about the same share of the time. Null: it is not possible here, or not needed any more. */
  readonly #situations: { readonly [name: string]: () => Situation | null } = {
    failover: () => {
      const { test, database } = this.#run;
      const isUnmeasured = (node: string): boolean => !this.#failoversMs.has(node);
      // Without a leader to ask for, any node may turn out to be one.
      const hasHiddenLeader = !database.support.faults.hasLeader && test.nodes.length > 1;
      const node = this.#elects ? "leader" : hasHiddenLeader ? test.nodes.find(isUnmeasured) : undefined;
      if (node === undefined || this.#failoversMs.get(node)?.length === 0) return null;
      // A paused node delays the answer to who leads.
      const kinds = this.#outages.filter((kind) => kind !== "pause" || this.#outages.length === 1);
      const away = this.#takeAway(node, this.#longMs, kinds);
      return away && { ...away, name: `${away.name} until the others go on`, until: "failover" };
    },
    // A lease must expire several times on one node, while the others renew it.
    lease: () => {
      const forMs = this.#drawLeasesMs();
      const kinds = !this.#spentMs.has("lease") && this.#outages.includes("pause") ? ["pause"] : this.#outages;
      const away = forMs === null ? null : this.#takeAway(this.#drawNode(), forMs, kinds);
      return away && { ...away, name: `${away.name} for long` };
    },
    // The holder of a lease must notice by itself that it no longer reaches the nodes.
    client: () => {
      const { clientKinds = [] } = this.#run.database.support.faults;
      // That a kind has no effect between the nodes says nothing about clients.
      const kinds = clientKinds.filter((one) => this.#run.test.nemesis.faults.includes(one));
      if (kinds.length === 0) return null;
      const kind =
        !this.#spentMs.has("client") && kinds.includes("partition") ? "partition" : pickOne(kinds, this.#pick("kind"));
      const forMs = this.#run.test.nemesis.leaseMs === undefined ? null : this.#drawLeasesMs();
      const drawn = forMs === null ? null : this.#overlap([kind], { forMs, target: "client" });
      return drawn && { ...drawn, name: `${drawn.name} of one client for long` };
    },
    long: () => {
      const forMs = this.#drawLeasesMs();
      const kind = this.#drawKind((one) => !stopsNodes(one));
      const drawn = forMs === null ? null : this.#overlap([kind], { forMs });
      return drawn && { ...drawn, name: `${drawn.name} for long` };
    },
    // A leader comes back after it was deposed, with the writes that it has accepted meanwhile.
    away: () => this.#takeAway(this.#elects ? "leader" : this.#drawNode(), this.#drawMs(0.5, 4, "away")),
    // Databases keep some dozens to some thousands of entries for a node that is behind. Then it needs a snapshot.
    behind: () => {
      const { seed, nodes, timeLimitMs } = this.#run.test;
      const isFar = !this.#spentMs.has("behind") && createDraw(seed, 0, "random run")("behind") < FAR_BEHIND_SHARE;
      const away = nodes.length > 1 ? this.#takeAway(this.#drawNode(), isFar ? timeLimitMs : this.#longMs) : null;
      const until = isFar ? 10_000 : pickOne([30, 300], this.#pick("writes"));
      return away && { ...away, name: `${away.name} during many writes`, until, ...this.#fullSpeed };
    },
    // A node is hit again while it catches up.
    again: () =>
      this.#last?.isHurried === true && this.#run.test.nodes.includes(this.#last.away)
        ? this.#takeAway(this.#last.away, this.#drawMs(0.02, 1, "again"))
        : null,
    alone: () => this.#overlap([this.#drawKind(() => true)]),
    together: () => {
      const first = this.#drawKind(() => true);
      return this.#overlap([first, this.#drawKind((kind) => kind !== first && !stopsNodes(kind), "second")]);
    },
    members: () =>
      this.#overlap([this.#drawKind((kind) => kind === "remove"), this.#drawKind((kind) => !stopsNodes(kind))]),
    // A write that was acknowledged too early is lost only if the crash comes at once. Another fault widens that moment.
    crash: () => {
      const crash = this.#drawKind((kind) => stopsNodes(kind) && kind !== "remove");
      const other = this.#drawKind((kind) => !stopsNodes(kind) && kind !== "pause", "second");
      const target = !this.#isFragile && this.#pick("all") < 0.5 ? "all" : undefined;
      return this.#overlap(other === null ? [crash] : [other, crash], { target, after: "write" });
    },
    // Races between clients.
    calm: () => ({ name: NO_FAULT, faults: [], ...this.#fullSpeed }),
  };

  next(elapsedMs: number): TimedTrial | null {
    const { test, workload } = this.#run;
    const isOver = elapsedMs >= test.timeLimitMs;
    // The command of a simulation must draw the same trials, and names all its kinds.
    const { faults: all, optional = [] } = test.nemesis;
    const isUntested = ({ drawn, effective } = { drawn: 0, effective: 0 }) => effective === 0 && drawn < TURNS_MAX;
    const missing = all.find(
      (kind) => isUntested(this.#kinds.get(kind)) && (test.simulated === true || !optional.includes(kind)),
    );
    const isRecovering = this.#last?.isHurried === true;
    if (isOver && missing === undefined && !isRecovering) return null;
    this.#away = "";
    const [situation, drawn] = this.#drawSituation(isOver ? missing : undefined, isRecovering);
    const pick = this.#pick;
    const leadMs = this.#drawMs(0.01, 1, "lead");
    const faults = drawn.faults.map((one) => ({ ...one, atMs: leadMs + one.atMs, id: `f${++this.#faults}` }));
    for (const kind of faults.map(({ fault }) => nameFault(fault))) this.#countsOf(kind).drawn++;
    const kinds = drawn.faults.map(({ fault }) => fault.f);
    // The first measurement, and whatever changes data or members, needs a cluster that has recovered.
    const mayHurry =
      !isOver && this.#last !== null && kinds.length > 0 && kinds.every((kind) => this.#outages.includes(kind));
    const isHurried = mayHurry && !(this.#isFragile && kinds.includes("kill")) && pick("hurry") < 1 / 3;
    // Clients that give up early find the new leader. A real operation may need its time, if nothing says how long that is.
    const mayGiveUp =
      (this.#elects || test.simulated === true) && test.workload.isBuiltIn && workload.methods === undefined;
    const timeoutMs = Math.min(test.timeoutMs, this.#drawMs(0.5, 2, "timeout"));
    const threads = Array.from({ length: test.concurrency }, (_, thread) => thread);
    const patient = threads.filter((thread) => pick(`patient/${thread}`) < pick("patient") - 0.25);
    const isFirst = this.#last === null;
    this.#last = { situation, away: this.#away, isHurried };
    return {
      ...drawn,
      name: isRecovering ? `${drawn.name}, during recovery` : drawn.name,
      atMs: 0,
      faults,
      forMs: faults.length === 0 ? this.#drawMs(2, 8, "calm") : Math.max(...faults.map((one) => one.atMs + one.forMs)),
      // A fault before the first write would have nothing to lose.
      ...(isFirst && { writes: 1 }),
      ...(isHurried && { isHurried }),
      ...(mayGiveUp && faults.length > 0 && { timeoutMs }),
      ...(drawn.until === undefined && faults.length > 0 && patient.length > 0 && { patient }),
    };
  }

  learn({ until }: TimedTrial, { tookMs, failoverMs, effective }: TrialResult): void {
    const { situation, away } = this.#last!;
    this.#spentMs.set(situation, (this.#spentMs.get(situation) ?? 0) + tookMs);
    for (const kind of effective) this.#countsOf(kind).effective++;
    if (until === "failover" && effective.length > 0)
      this.#failoversMs.set(away, [
        ...(this.#failoversMs.get(away) ?? []),
        ...(failoverMs === null ? [] : [failoverMs]),
      ]);
  }

  /** `missing`: a kind that must have its turn before the run ends. */
  #drawSituation(missing: string | undefined, isRecovering: boolean): readonly [string, Situation] {
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      this.#pick = createDraw(this.#run.test.seed, this.#index++, "random trial");
      const names = isRecovering ? [...OF_LEADER, "again"] : Object.keys(this.#situations);
      const urgent = ["failover", "lease", "client"].filter((name) => names.includes(name) && !this.#spentMs.has(name));
      const owed = (name: string): number =>
        ((this.#spentMs.get(name) ?? 0) * interpolate(0.5, 1, this.#pick(name))) /
        (this.#elects && OF_LEADER.includes(name) ? 2 : 1);
      const order = shuffle(names, this.#pick, "order").toSorted((a, b) => owed(a) - owed(b));
      const isForced = missing !== undefined && !isRecovering;
      for (const name of isForced ? ["alone"] : [...urgent, ...order]) {
        const drawn = isForced
          ? this.#overlap([missing], { forMs: this.#drawMs(2, 5, "length") })
          : this.#situations[name]!();
        if (drawn !== null) return [name, drawn];
      }
    }
    // The plan has drawn every kind once, and a hurried trial has shown that there is an outage.
    throw new Error(`no trial can be drawn with ${missing ?? "an outage"}`);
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
    return Math.ceil(Math.min(this.#unitMs * low * (high / low) ** this.#pick(label), 2 * this.#longMs));
  }

  /** Several leases; null: the workload has none. That of a user may, without saying so. */
  #drawLeasesMs(): number | null {
    const { options, isBuiltIn } = this.#run.test.workload;
    const { lease } = options;
    if (typeof lease === "number") return Math.ceil(lease * interpolate(3, 5, this.#pick("leases")));
    return isBuiltIn ? null : Math.ceil(this.#longMs);
  }

  /** A simulation has no speed of its own, and would only take longer. */
  get #fullSpeed(): Pick<Situation, "load"> {
    return this.#run.test.simulated === true ? {} : { load: "max" };
  }

  #drawNode(): string {
    return pickOne(this.#run.test.nodes, this.#pick("node"));
  }

  #countsOf(kind: string): { drawn: number; effective: number } {
    return this.#kinds.get(kind) ?? this.#kinds.set(kind, { drawn: 0, effective: 0 }).get(kind)!;
  }

  /**
   * A kind is the less likely, the more of its faults had no effect. One that has not had its turn is more likely.
   * `noneBelow`: if the weights add up to less, the rest is the chance of none.
   */
  #drawKind(isWanted: (kind: string) => boolean, label = "kind", noneBelow = 1): string | null {
    const weighted = this.#run.test.nemesis.faults.filter(isWanted).map((kind) => {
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
    const [drawn] = kind === null ? [] : this.#drawEach([kind], forMs, {});
    if (drawn === undefined) return null;
    const isLeader = node === "leader";
    const grudge = isLeader ? ("isolate-leader" as const) : isolate(node, this.#run.test.nodes);
    const { fault } = drawn;
    // The kinds of `OUTAGES`.
    const aimed = (
      fault.f === "partition"
        ? { ...fault, shape: isLeader ? "leader" : "one", grudge }
        : { ...fault, who: isLeader ? node : [node] }
    ) as Fault["fault"];
    this.#away = node;
    const what = { partition: "isolated", pause: "paused" }[kind!] ?? "down";
    return { name: `${node} ${what}`, faults: [{ ...drawn, atMs: 0, fault: aimed }] };
  }

  /** One fault of each kind. Each begins while the one before lasts. */
  #overlap(
    wanted: readonly (string | null)[],
    more: Pick<NemesisConfig, "target" | "after"> & { readonly forMs?: number } = {},
  ): Situation | null {
    const kinds = wanted.filter((kind) => kind !== null);
    if (kinds.length < wanted.length) return null;
    const aimsAtLeader = this.#run.database.support.faults.hasLeader && this.#pick("leader") < 1 / 3;
    const target = more.target ?? (aimsAtLeader && this.#outages.includes("partition") ? "leader" : undefined);
    const params = this.#drawParams();
    const { forMs = this.#drawMs(kinds.length > 1 ? 1 : 0.02, 5, "length") } = more;
    const drawn = this.#drawEach(kinds, forMs, { target, params });
    const faults = drawn.map((one, i): Fault => {
      const atMs = Math.floor(i * forMs * interpolate(0.1, 0.7, this.#pick("offset")));
      if (more.after === undefined || i < drawn.length - 1) return { ...one, atMs };
      return { ...one, atMs, after: more.after, withinMs: Math.floor(one.forMs / 2) };
    });
    return faults.length < kinds.length ? null : { name: kinds.join(" and "), faults };
  }

  /** Delays and downtimes matter in relation to the timeouts of the database. Clocks have their own scale. */
  #drawParams(): FaultParams {
    const times = [Math.ceil(0.01 * this.#unitMs), Math.ceil(0.4 * this.#unitMs)] as const;
    const scaled = [...FAULT_PARAMS].filter(
      ([param, spec]) =>
        spec.among === undefined &&
        spec.limits.unit === "ms" &&
        !spec.kinds.includes("clock") &&
        this.#pick(param) < 0.5,
    );
    return { ...Object.fromEntries(scaled.map(([param]) => [param, times])), "flap.rate": [0.2, 0.2] };
  }

  /** The first fault of each kind in a drawn schedule, whose records know which nodes suit each other. */
  #drawEach(kinds: readonly string[], lengthMs: number, more: Pick<NemesisConfig, "target" | "params">): Fault[] {
    const { test, database } = this.#run;
    const drawnMs = Math.max(DRAWN_MIN_MS, Math.ceil(lengthMs));
    const intervalMs = 3000 + 2 * drawnMs;
    const params = { ...more.params, ...test.nemesis.params };
    const drawn = drawFaults(
      {
        ...test,
        seed: deriveSeed(test.seed, this.#index, "faults"),
        runSeed: test.seed,
        timeLimitMs: 2 * intervalMs,
        nemesis: { ...test.nemesis, ...more, faults: kinds, intervalMs, lengthMs: [drawnMs, drawnMs], params },
      },
      database.support,
    );
    const forMs = Math.ceil(lengthMs);
    return kinds.flatMap((kind) => {
      const first = drawn.ok ? drawn.value.find(({ fault }) => nameFault(fault) === kind) : undefined;
      return first === undefined ? [] : { ...first, forMs, ...(first.after && { withinMs: Math.floor(forMs / 2) }) };
    });
  }
}
