/**
 * Draws the test of a seed, as options of `kvtest run`. Swarm testing (Groce et al., "Swarm Testing", ISSTA 2012): tests that each
 * use a few features find more bugs than tests that use all, because features mask each other.
 *
 * Nothing here knows a database or a bug. Candidates come from the records of databases, workloads and faults, and each is planned
 * as `kvtest run` would plan it. One that is refused, or that expects nothing, is drawn again.
 */

import { toKebabCase } from "../../checker/base/text.js";
import { FAULT_PARAMS } from "../../nemesis/fault.js";
import { createDraw, type LabelledDraw, pickOne } from "../../nemesis/schedule/draw.js";
import { TIMINGS } from "../../nemesis/schedule/schedule-options.js";
import type { TestConfig } from "../config/config.js";
import type { ParseResult, RunFlags } from "../config/flags.js";
import { leadershipOf } from "../config/modes.js";
import type { Choices } from "../config/option.js";
import { readRunOptions } from "../config/run-options.js";
import type { Database } from "../run/database.js";
import { resolveFaultSchedule, type TestWithFaults } from "../spec/faults.js";
import { expectsSomething, listPossibleFaults, type PossibleFault, withoutFaults } from "../spec/possible-faults.js";
import { createCode, type PlannedCode, planTest, type TestSource } from "../spec/test.js";
import type { WorkloadOption } from "../workload/definition.js";
import { createWorkload, definitionOf, isRegister, WORKLOAD_NAMES } from "../workload/workload.js";
import { joinSettings, type Setting, splitSettings, toFlags } from "./settings.js";

export interface DrawnTest extends TestWithFaults {
  /** The given options and the drawn ones. */
  readonly setting: Setting;
}

const ATTEMPTS_MAX = 100;
/** Attempts that keep what is spread evenly over the seeds. Later ones draw everything again. */
const EVEN_ATTEMPTS = 10;

/** `given`: options that every test has. The same arguments give the same test on machines that support the same faults. */
export function drawTest(source: TestSource, given: Setting, seed: number): ParseResult<DrawnTest> {
  const problems: (readonly string[])[] = [];
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const pick = createDraw(seed, attempt, "test");
    const spread = attempt < EVEN_ATTEMPTS ? spreadEvenly(seed) : pick;
    const drawn = new Draft(source, given, seed, { pick, spread }).complete();
    if (drawn.ok) return drawn;
    problems.push(drawn.problems);
  }
  // What every attempt ran into is the fault of the given options.
  const [first = []] = problems;
  const common = first.filter((problem) => problems.every((others) => others.includes(problem)));
  return { ok: false, problems: common.length > 0 ? common : first };
}

/** Irrational steps, so that all combinations of these choices come up at the right frequency within a few seeds. */
const STEPS = { workload: 0.618_033_988_7, nodes: 0.414_213_562_4, pace: 0.732_050_807_6, cluster: 0.645_751_311_1 };
type Spread = (choice: keyof typeof STEPS) => number;

/** A Kronecker sequence. Ten minutes allow only some dozen real runs, and independent draws would leave gaps. */
const spreadEvenly =
  (seed: number): Spread =>
  (choice) =>
    (seed * STEPS[choice]) % 1;

const NOTHING_PROMISED = "the database promises nothing with these options: say what to check with --expect";

/** Options of a definition's `run` that are only suggestions. */
const SUGGESTED = ["workload", "nodes", "rate", "timeLimit", "nemesisInterval"];

/** Trying every workload and fault takes as long as a short simulation, and many seeds have the same cluster. */
type Remembered<T> = WeakMap<TestSource, Map<string, T>>;
const WORKLOADS_OF: Remembered<readonly TestConfig[]> = new WeakMap();
const FAULTS_OF: Remembered<readonly PossibleFault[]> = new WeakMap();

function remember<T>(all: Remembered<T>, source: TestSource, options: Setting, find: () => T): T {
  const known = all.get(source) ?? new Map<string, T>();
  const key = JSON.stringify(options);
  const found = known.get(key) ?? find();
  all.set(source, known.set(key, found));
  return found;
}

/** The options of one attempt. Each step adds to those before. */
class Draft {
  readonly #source: TestSource;
  readonly #seed: number;
  readonly #pick: LabelledDraw;
  readonly #spread: Spread;
  /** With a field for each setting. */
  #options: Setting;
  /** The options that decide which faults are possible: the given ones, the cluster and the name of the workload. */
  #subject: Setting = {};
  /** What the test's file or the definition decides. */
  #inherited: RunFlags;

  constructor(source: TestSource, given: Setting, seed: number, draws: { pick: LabelledDraw; spread: Spread }) {
    this.#source = source;
    this.#seed = seed;
    this.#pick = draws.pick;
    this.#spread = draws.spread;
    this.#options = splitSettings(given);
    this.#inherited = source.options ?? {};
  }

  complete(): ParseResult<DrawnTest> {
    const code = createCode(this.#source, this.#flags());
    if (!code.ok) return code;
    const { database } = code.value;
    const usual = Object.entries(readRunOptions(database.programs?.definition.run ?? {}, () => undefined));
    this.#inherited = {
      ...Object.fromEntries(usual.filter(([name]) => !SUGGESTED.includes(name))),
      ...this.#inherited,
    };
    this.#drawCluster(database);
    this.#subject = this.#options;
    const calm = this.#drawWorkload(database);
    if (!calm.ok) return calm;
    this.#drawLoadAndFaults(calm.value);
    const planned = planTest(this.#source, this.#flags(), this.#seed);
    if (!planned.ok) return planned;
    if (!expectsSomething(planned.value.test)) return { ok: false, problems: [NOTHING_PROMISED] };
    const scheduled = resolveFaultSchedule(planned.value.test, planned.value.flags.faults ?? null);
    return scheduled.ok ? { ok: true, value: { ...scheduled.value, setting: joinSettings(this.#options) } } : scheduled;
  }

  #flags(more: Setting = {}): RunFlags {
    const { db: _, ...options } = joinSettings({ ...this.#options, ...more });
    return toFlags(options);
  }

  #has(name: string): boolean {
    const settings = (this.#inherited.set ?? []).flatMap((text) => text.split(",")).map((text) => text.split("=")[0]);
    const isSet = settings.some((one) => name === `set ${one}` || toKebabCase(name) === one);
    const inherited: unknown = Reflect.get(this.#inherited, name.replace(/^faultParam .*/, "faultParam"));
    return name in this.#options || inherited !== undefined || isSet;
  }

  /** Unless the option has a value already. */
  #add(options: { readonly [name: string]: string | number | null }): void {
    for (const [name, value] of Object.entries(options))
      if (value !== null && !this.#has(name)) this.#options = { ...this.#options, [name]: String(value) };
  }

  #choose(choices: Choices): void {
    for (const [name, values] of Object.entries(choices))
      this.#add({ [name]: pickOne(values, name === "nodes" ? this.#spread(name) : this.#pick(name)) });
  }

  #drawCluster(database: Database): void {
    const clusters = database.listChoices?.({ ...this.#source.options, ...this.#flags() }) ?? [];
    if (clusters.length === 0) return;
    const { nodes = [null], ...settings } = pickOne(clusters, this.#spread("cluster"));
    // These name the nodes, or count them.
    const isPlaced = ["faults", "hosts", "datacenters", "readQuorum", "writeQuorum"].some((name) => this.#has(name));
    this.#choose(isPlaced ? settings : { nodes, ...settings });
  }

  /** The test so far, without faults. */
  #planCalm(more: Setting = {}): ParseResult<PlannedCode> {
    const options = withoutFaults(this.#source.options ?? {});
    return planTest({ ...this.#source, options }, withoutFaults(this.#flags(more)), this.#seed);
  }

  #drawWorkload(database: Database): ParseResult<PlannedCode> {
    // A program with workloads of its own has no way to say which it supports.
    if (this.#source.workload !== undefined || database.createWorkload !== undefined) return this.#planCalm();
    if (!this.#has("workload")) {
      const tests = remember(WORKLOADS_OF, this.#source, this.#options, () =>
        WORKLOAD_NAMES.flatMap((workload) => {
          const planned = this.#planCalm({ workload });
          return planned.ok && expectsSomething(planned.value.test) ? planned.value.test : [];
        }),
      );
      // Weaker models than linearizability often stay undecided if values repeat.
      const telling = tests.filter(({ claims, workload: { name } }) =>
        claims.some((claim) => claim !== "converges" && !(claim === "consistency" && name === "register")),
      );
      if (tests.length > 0)
        this.#add({ workload: chooseWorkload(telling.length > 0 ? telling : tests, this.#spread("workload")) });
    }
    this.#subject = this.#options;
    const name = this.#options["workload"] ?? this.#inherited.workload ?? "";
    // A delete is a write of null, and a definition does not say whether its store reads that back as absent.
    const options = Object.entries<WorkloadOption>(definitionOf({ name })?.options ?? {}).filter(
      ([option]) => option !== "deleteRate" || database.programs === undefined,
    );
    this.#choose(Object.fromEntries(options.flatMap(([option, { drawn }]) => (drawn ? [[option, drawn]] : []))));
    return this.#planCalm();
  }

  #drawLoadAndFaults(planned: PlannedCode): void {
    const { test, code } = planned;
    const { failoverMs = FAILOVER_MS, withoutFaults: excluded = [] } = code.database.tolerance?.(test) ?? {};
    // A single node has no others that go on without it.
    const paces = PACES.filter(({ needsPeers }) => !needsPeers || test.nodes.length > 1);
    const isStream = STREAMS.includes(test.workload.name);
    const wanted = chooseByWeight(
      paces.map((pace) => ({ pace, weight: (isStream && pace.streamWeight) || pace.weight })),
      this.#spread("pace"),
    ).pace;
    const faults = this.#chooseFaults(planned, wanted);
    const kinds = faults.map(({ kind }) => kind);
    const pace = kinds.length === 0 ? CALM : wanted === CALM ? BRIEF : wanted;
    const limitMs = this.#has("timeLimit") || this.#has("faults") ? test.timeLimitMs : null;
    const { faultLength, nemesisInterval, ...load } = drawTiming(
      { pace, failoverMs, kinds, test, limitMs },
      this.#pick,
    );
    this.#add(limitMs === null ? load : { ...load, timeLimit: null });
    if (kinds.length === 0) return;
    // Nobody asked for these kinds, so the run counts as a test of those that took effect.
    if (!this.#has("nemesis") && kinds.length > 1) this.#add({ allowIdleKinds: "" });
    this.#add({ nemesis: kinds.join(","), faultLength, nemesisInterval });
    const isOutage = pace === OUTAGE;
    const killsAll =
      !excluded.includes("kill-all") && !isOutage && (kinds.includes("kill") || kinds.includes("damage"));
    const targets = [null, null, leadershipOf(test.protocol) === "none" ? null : "leader", killsAll ? "all" : null];
    // A slow disk matters when its node crashes meanwhile, so the kinds must not take turns.
    const hasSlowCrashes = kinds.includes("disk") && kinds.includes("kill");
    if (hasSlowCrashes) this.#add({ "faultParam kill.signals": "SIGKILL" });
    this.#choose({
      target: test.nodes.length === 1 || this.#has("partitions") ? [null] : targets,
      schedule:
        kinds.length === 1 || isOutage || hasSlowCrashes ? [null] : [null, null, null, null, ...TIMINGS.slice(1)],
    });
    if (kinds.includes("partition") && this.#options["target"] !== "leader" && test.datacenters === undefined) {
      const shapes = isOutage ? ["one"] : drawSome(test.nemesis.partitions, 0.3, this.#pick, "shapes");
      this.#add({ partitions: shapes.join(",") });
    }
    this.#drawParams(faults, failoverMs, !isOutage && this.#pick("flaps") < 0.2);
  }

  #drawParams(faults: readonly Pick<PossibleFault, "kind" | "params">[], failoverMs: number, flaps: boolean): void {
    // The first word is the usual one, such as SIGKILL.
    for (const [param, words] of faults.flatMap(({ params }) => Object.entries(params))) {
      const some = this.#pick(`usual/${param}`) < 0.6 ? words.slice(0, 1) : drawSome(words, 0.5, this.#pick, param);
      this.#add({ [`faultParam ${param}`]: some.join(",") });
    }
    // Delays and downtimes matter in relation to the timeouts of the database.
    const times = `${formatMs(0.01 * failoverMs)}..${formatMs(0.4 * failoverMs)}`;
    for (const [param, spec] of FAULT_PARAMS) {
      const kind = faults.find((fault) => spec.kinds.some((owner) => owner === fault.kind))?.kind;
      if (kind === undefined || kind === "clock" || spec.among !== undefined) continue;
      if (param.startsWith("flap.")) {
        if (flaps) this.#add({ [`faultParam ${param}`]: spec.limits.unit === "ms" ? times : "0.5" });
      } else if (spec.limits.unit === "ms" && this.#pick(`times/${kind}`) < 0.6)
        this.#add({ [`faultParam ${param}`]: times });
    }
  }

  #chooseFaults({ test, code, flags }: PlannedCode, pace: Pace): readonly Pick<PossibleFault, "kind" | "params">[] {
    const given = this.#options["nemesis"] ?? this.#inherited.nemesis;
    if (this.#has("faults") || given === "none" || (given === undefined && pace === CALM)) return [];
    const custom = {
      faults: (code.faults ?? []).map(({ name }) => name),
      ...(test.workload.name === "custom" && { workload: test.workload }),
    };
    const possible = remember(FAULTS_OF, this.#source, this.#subject, () =>
      listPossibleFaults(code.database, { ...flags, custom }, test),
    );
    const promised = possible.filter(({ keepsClaims }) => keepsClaims || test.checkers !== undefined);
    if (given === undefined) return drawSubset(promised, pace, test.nodes.length, this.#pick);
    if (given === "all") return promised;
    return given.split(",").map((kind) => possible.find((one) => one.kind === kind) ?? { kind, params: {} });
  }
}

function chooseByWeight<T extends { readonly weight: number }>(items: readonly T[], share: number): T {
  let rest = share * items.reduce((sum, { weight }) => sum + weight, 0);
  return items.find(({ weight }) => (rest -= weight) < 0) ?? items.at(-1)!;
}

/** Each item with this probability, and at least one. */
function drawSome<T extends string>(all: readonly T[], rate: number, pick: LabelledDraw, label: string): readonly T[] {
  const some = all.filter((one) => pick(`${label}/${one}`) < rate);
  return some.length > 0 ? some : [pickOne(all, pick(label))];
}

/** Within their group. These checkers see most of what the others see. */
const WORKLOAD_WEIGHTS: { readonly [name: string]: number } = {
  "list-append": 20,
  "rw-register": 3,
  "unique-register": 2,
};

/** Each part of the database's interface gets the same share: registers, transactions, and every workload with operations of its own. */
function chooseWorkload(tests: readonly TestConfig[], share: number): string {
  const workloads = tests.map(({ workload }) => {
    const isTransactional = createWorkload(workload, { seed: 0, concurrency: 2 }).mapping !== null;
    const group = isRegister(workload) ? "registers" : isTransactional ? "transactions" : workload.name;
    return { name: workload.name, group, weight: WORKLOAD_WEIGHTS[workload.name] ?? 1 };
  });
  const sumOf = (group: string): number =>
    workloads.reduce((sum, one) => sum + (one.group === group ? one.weight : 0), 0);
  return chooseByWeight(
    workloads.map(({ name, group, weight }) => ({ name, weight: weight / sumOf(group) })),
    share,
  ).name;
}

const FAILOVER_MS = 2000;

/** How long faults last and how often they come, in multiples of the failover time. */
interface Pace {
  readonly weight: number;
  /** Instead of `weight`, for `STREAMS`. */
  readonly streamWeight?: number;
  readonly length: readonly [number, number];
  /** From the end of one fault to the next. */
  readonly calm: readonly [number, number];
  readonly needsPeers?: true;
}

/** No faults, and as much load as possible: races between clients. */
const CALM: Pace = { weight: 2, length: [0, 0], calm: [1, 1] };
/** Over before anyone notices, as a restart by a supervisor. */
const BRIEF: Pace = { weight: 3, length: [0.002, 0.3], calm: [0.3, 1.5] };
/** The cluster has just begun to react, or just finished. */
const FAILOVER: Pace = { weight: 4, length: [0.3, 3], calm: [0.7, 2], needsPeers: true };
/** One node is away while the others write as much as they can, so that it falls far behind. */
const OUTAGE: Pace = { weight: 2, streamWeight: 9, length: [8, 14], calm: [2, 3], needsPeers: true };
const PACES = [BRIEF, CALM, FAILOVER, OUTAGE];
/** Workloads whose readers need every change. A node that catches up from a snapshot gets only the final state. */
const STREAMS: readonly string[] = ["watch", "log"];
/** A client waits until its write is durable, so it takes many to outgrow the log that a real database keeps. */
const OUTAGE_CLIENTS = 32;

/** The share of the runs that have a kind. Most published bugs need one of these. */
const MAIN_KINDS: { readonly [kind: string]: number } = {
  partition: 0.65,
  kill: 0.5,
  pause: 0.35,
  disk: 0.45,
  damage: 0.35,
};
/** A single node has no replication to test, so most of its runs test recovery from a crash. */
const SINGLE_NODE_KINDS: typeof MAIN_KINDS = { ...MAIN_KINDS, pause: 0.15, disk: 0.75 };
/** They take a node away for as long as they last. */
const OUTAGES: readonly string[] = ["partition", "partition", "partition", "pause", "kill"];

function drawSubset(
  possible: readonly PossibleFault[],
  pace: Pace,
  nodes: number,
  pick: LabelledDraw,
): readonly PossibleFault[] {
  const outages = OUTAGES.flatMap((name) => possible.filter(({ kind }) => kind === name));
  if (pace === OUTAGE && outages.length > 0) return [pickOne(outages, pick("outage"))];
  // A slow close needs a connection that is closed during the fault, which is rare.
  const likely = possible.filter(({ kind }) => kind !== "slow-close" || pace === FAILOVER);
  // About one of the others, however many there are.
  const othersRate = 1 / (1 + likely.filter(({ kind }) => !Object.hasOwn(MAIN_KINDS, kind)).length);
  const rates = nodes === 1 ? SINGLE_NODE_KINDS : MAIN_KINDS;
  const isDrawn = (kind: string): boolean => pick(`kinds/${kind}`) < (rates[kind] ?? othersRate);
  // A slow disk matters when its node is killed.
  const needsKill = isDrawn("disk") && likely.some(({ kind }) => kind === "disk");
  const some = likely.filter(({ kind }) => isDrawn(kind) || (kind === "kill" && needsKill));
  return some.length > 0 || likely.length === 0 ? some : [pickOne(likely, pick("kinds"))];
}

interface TimingInput {
  readonly pace: Pace;
  readonly failoverMs: number;
  readonly kinds: readonly string[];
  readonly test: TestConfig;
  /** Null: the length of the run is drawn too. */
  readonly limitMs: number | null;
}

/**
 * A real run costs its time, and a simulated one its operations. `rounds`: faults of each kind in a run. `startMs`: the time that
 * a node needs to start. `runMs`: the shortest run, and the longest unless failovers take longer.
 */
const COSTS = {
  real: { rounds: 2.5, startMs: 1000, runMs: [8000, 30_000], timeoutMs: [1000, 5000] },
  simulated: { rounds: 8, startMs: 0, runMs: [1000, 6000], timeoutMs: [50, 5000] },
} as const;
const SIMULATED_OPERATIONS = [250, 1200] as const;

function drawTiming({ pace, failoverMs, kinds, test, limitMs }: TimingInput, pick: LabelledDraw) {
  const between = ([low, high]: readonly [number, number], label: string): number => low * (high / low) ** pick(label);
  const clamp = (value: number, [low, high]: readonly [number, number]): number => Math.min(Math.max(value, low), high);
  const { rounds, startMs, runMs, timeoutMs } = COSTS[test.simulated === true ? "simulated" : "real"];
  const [shortest, longest] = pace.length;
  const runMaxMs = limitMs ?? Math.max(runMs[1], 4 * failoverMs);
  const unitMs = Math.min(failoverMs, (0.7 * runMaxMs) / Math.max(1, longest));
  const cycleMs = unitMs * ((shortest + longest) / 2 + between(pace.calm, "calm")) + startMs;
  // Several kinds overlap, but must leave time in which operations succeed.
  const intervalMs = cycleMs * Math.sqrt(kinds.length);
  const timeLimitMs =
    limitMs ?? clamp(pace === OUTAGE ? 1.35 * longest * unitMs : rounds * intervalMs, [runMs[0], runMaxMs]);
  const realRates = pace === CALM || pace === OUTAGE ? ["max"] : ["max", "max", "100", "300"];
  const { protocol } = test;
  const delayMs = ("replicationDelayMs" in protocol ? protocol.replicationDelayMs?.[1] : null) ?? 0;
  // Without faults, an operation must have the time for its messages.
  const timeoutMinMs = Math.max(timeoutMs[0], 2 * delayMs);
  const clients = pace === OUTAGE && test.simulated !== true ? [OUTAGE_CLIENTS] : [4, 10, 10, 16];
  return {
    timeLimit: formatMs(timeLimitMs),
    rate:
      test.simulated === true
        ? Math.ceil((1000 * between(SIMULATED_OPERATIONS, "rate")) / timeLimitMs)
        : pickOne(realRates, pick("rate")),
    // Each node has a client that writes and one that reads.
    concurrency: Math.max(2 * test.nodes.length, pickOne(clients, pick("concurrency"))),
    timeout: formatMs(clamp(failoverMs * between([0.25, 3], "timeout"), [timeoutMinMs, timeoutMs[1]])),
    faultLength: `${formatMs(shortest * unitMs)}..${formatMs(longest * unitMs)}`,
    nemesisInterval: formatMs(Math.max(20, intervalMs)),
  };
}

/** With two digits, to keep commands readable. */
function formatMs(ms: number): string {
  const rounded = Math.max(1, Math.round(Number(ms.toPrecision(2))));
  return rounded < 1000 ? `${rounded}ms` : `${rounded / 1000}s`;
}
