/**
 * Draws the test of a seed, as options of `kvtest run`. Swarm testing (Groce et al., "Swarm Testing", ISSTA 2012): tests that each
 * use a few features find more bugs than tests that use all, because features mask each other.
 *
 * Nothing here knows a database or a bug. Candidates come from the records of databases, workloads and faults, and each is planned
 * as `kvtest run` would plan it. One that is refused, or that expects nothing, is drawn again.
 */

import { toKebabCase } from "../../../checker/base/text.js";
import { FAULT_PARAMS } from "../../../nemesis/fault.js";
import { createDraw, type LabelledDraw, pickOne } from "../../../nemesis/schedule/draw.js";
import { TIMINGS } from "../../../nemesis/schedule/schedule-options.js";
import type { LoadedTest } from "../../config/load.js";
import {
  TEST_OPTIONS,
  type GivenOptions,
  normalizeOptions,
  mergeOptions,
  omit,
  WORKLOAD_PREFIX,
} from "../../config/options.js";
import { readDatabaseSettings } from "../../config/placement.js";
import {
  type PlannedTest,
  planTest,
  configureCluster,
  planOnCluster,
  withOptions,
  type PlanContext,
  replanTest,
} from "../../config/plan.js";
import {
  expectsSomething,
  listPossibleFaults,
  type PossibleFault,
  withoutFaults,
} from "../../config/possible-faults.js";
import { type Choices, FAILOVER_MS } from "../../core/database.js";
import { type TestSpec, type ParseResult, isRegister } from "../../core/test-spec.js";
import { readMeta } from "../../option.js";
import { REFERENCE } from "../../reference/reference.js";
import { WORKLOADS } from "../../workload/presets.js";
import { type Setting, toOptions } from "../sweep/settings.js";

export interface DrawnTest {
  readonly planned: PlannedTest;
  /** The given options and the drawn ones. */
  readonly setting: Setting;
}

const ATTEMPTS_MAX = 100;
/** Attempts that keep what is spread evenly over the seeds. Later ones draw everything again. */
const EVEN_ATTEMPTS = 10;

/** `given`: options that every test has. The same arguments give the same test on machines that support the same faults. */
export function drawTest(source: LoadedTest, given: Setting, seed: number): ParseResult<DrawnTest> {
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
type Remembered<T> = WeakMap<LoadedTest, Map<string, T>>;
const WORKLOADS_OF: Remembered<readonly TestSpec[]> = new WeakMap();
const FAULTS_OF: Remembered<readonly PossibleFault[]> = new WeakMap();

function remember<T>(all: Remembered<T>, source: LoadedTest, options: Setting, find: () => T): T {
  const known = all.get(source) ?? new Map<string, T>();
  const key = JSON.stringify(options);
  const found = known.get(key) ?? find();
  all.set(source, known.set(key, found));
  return found;
}

/** The field of a `Setting` for the name of an option or of a setting. */
const toField = (name: string): string =>
  name in TEST_OPTIONS || name.startsWith("set ") ? name : `set ${toKebabCase(name)}`;

/** The options of one attempt. Each step adds to those before. */
class Draft {
  readonly #source: LoadedTest;
  readonly #seed: number;
  readonly #pick: LabelledDraw;
  readonly #spread: Spread;
  #options: Setting;
  /** The options that decide which faults are possible: the given ones, the cluster and the name of the workload. */
  #subject: Setting = {};
  /** What the test's file or the definition decides. */
  #inherited: GivenOptions;
  /** Kinds of faults that nobody asked for. The run counts as a test of those that took effect. */
  #optional: readonly string[] = [];

  constructor(source: LoadedTest, given: Setting, seed: number, draws: { pick: LabelledDraw; spread: Spread }) {
    this.#source = source;
    this.#seed = seed;
    this.#pick = draws.pick;
    this.#spread = draws.spread;
    this.#options = given;
    this.#inherited = source.options;
  }

  complete(): ParseResult<DrawnTest> {
    const problems: string[] = [];
    const { database } = this.#source;
    const settings = readDatabaseSettings(database, this.#load().options, problems);
    this.#drawCluster(database.listChoices?.(settings) ?? []);
    const cluster = configureCluster(this.#load(), this.#seed, problems);
    if (cluster === null || problems.length > 0) return { ok: false, problems };
    const usual = normalizeOptions(cluster.database.defaults, () => undefined);
    // The timeout of the reference store follows from the delays that were just drawn.
    const suggested = database.name === REFERENCE ? [...SUGGESTED, "timeout"] : SUGGESTED;
    this.#inherited = mergeOptions(omit(usual, suggested), this.#inherited);
    const calm = this.#drawWorkload(cluster);
    if (!calm.ok) return calm;
    this.#drawLoadAndFaults(calm.value);
    const planned = this.#options["nemesis"] === "all" ? planTest(this.#load()) : planOnCluster(this.#load(), cluster);
    if (!planned.ok) return planned;
    if (!expectsSomething(planned.value.test)) return { ok: false, problems: [NOTHING_PROMISED] };
    const { test } = planned.value;
    const nemesis = { ...test.nemesis, ...(this.#optional.length > 0 && { optional: this.#optional }) };
    return { ok: true, value: { planned: { ...planned.value, test: { ...test, nemesis } }, setting: this.#options } };
  }

  #load(more: Setting = {}): LoadedTest {
    return withOptions(this.#source, { ...toOptions({ ...this.#options, ...more }), seed: this.#seed });
  }

  #has(name: string): boolean {
    const field = toField(name);
    const isSet = (written: string): boolean => [field, `set ${toKebabCase(field)}`].includes(written);
    const settings = Object.keys(this.#inherited.set ?? {}).map((setting) => `set ${setting}`);
    return this.#inherited[field] !== undefined || [...Object.keys(this.#options), ...settings].some(isSet);
  }

  /** Unless the option has a value already. */
  #add(options: { readonly [name: string]: string | number | null }): void {
    for (const [name, value] of Object.entries(options))
      if (value !== null && !this.#has(name)) this.#options = { ...this.#options, [toField(name)]: String(value) };
  }

  #choose(choices: Choices, prefix = ""): void {
    for (const [name, values] of Object.entries(choices))
      this.#add({ [prefix + name]: pickOne(values, name === "nodes" ? this.#spread(name) : this.#pick(name)) });
  }

  #drawCluster(clusters: readonly Choices[]): void {
    if (clusters.length === 0) return;
    const { nodes = [null], ...settings } = pickOne(clusters, this.#spread("cluster"));
    // These name the nodes, or count them.
    const isPlaced = ["faults", "hosts", "datacenters", "readQuorum", "writeQuorum"].some((name) => this.#has(name));
    this.#choose(isPlaced ? settings : { nodes, ...settings });
  }

  /** Returns the test so far, without faults. */
  #drawWorkload(cluster: PlanContext): ParseResult<PlannedTest> {
    const { database } = cluster;
    const plan = (more?: Setting) =>
      planOnCluster({ ...this.#source, options: withoutFaults(this.#load(more).options) }, cluster);
    this.#subject = this.#options;
    // A program with workloads of its own has no way to say which it supports.
    if (this.#source.workload !== undefined || database.workloads !== undefined) return plan();
    if (!this.#has("workload")) {
      const tests = remember(WORKLOADS_OF, this.#source, this.#options, () =>
        [...WORKLOADS.keys()].flatMap((workload) => {
          const planned = plan({ workload });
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
    const name = this.#options["workload"] ?? String(this.#inherited["workload"]);
    // A delete is a write of null, and a definition does not say whether its store reads that back as absent.
    const options = Object.entries(WORKLOADS.get(name)?.options ?? {}).filter(
      ([option]) => option !== "deleteRate" || database.info.name === REFERENCE,
    );
    const drawn = options.flatMap(([option, schema]) =>
      readMeta(schema).drawn ? [[option, readMeta(schema).drawn]] : [],
    );
    this.#choose(Object.fromEntries(drawn), WORKLOAD_PREFIX);
    return plan();
  }

  #drawLoadAndFaults(planned: PlannedTest): void {
    const { test, database } = planned;
    const { failoverMs = FAILOVER_MS, withoutFaults: excluded = [] } = database.campaign;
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
      { pace, failoverMs, kinds, test, limitMs, delayMs: database.support.delayMs ?? 0 },
      this.#pick,
    );
    this.#add(limitMs === null ? load : { ...load, timeLimit: null });
    if (kinds.length === 0) return;
    if (!this.#has("nemesis") && kinds.length > 1) this.#optional = kinds;
    this.#add({ nemesis: kinds.join(","), faultLength, nemesisInterval });
    const isOutage = pace === OUTAGE;
    const killsAll =
      !excluded.includes("kill-all") && !isOutage && (kinds.includes("kill") || kinds.includes("damage"));
    const targets = [null, null, database.support.faults.hasLeader ? "leader" : null, killsAll ? "all" : null];
    // A slow disk matters when its node crashes meanwhile, so the kinds must not take turns.
    const hasSlowCrashes = kinds.includes("disk") && kinds.includes("kill");
    if (hasSlowCrashes) this.#add({ "kill.signals": "SIGKILL" });
    this.#choose({
      target: test.nodes.length === 1 || this.#has("partition.shapes") ? [null] : targets,
      schedule:
        kinds.length === 1 || isOutage || hasSlowCrashes ? [null] : [null, null, null, null, ...TIMINGS.slice(1)],
    });
    if (kinds.includes("partition") && this.#options["target"] !== "leader" && test.datacenters === undefined) {
      const shapes = isOutage ? ["one"] : drawSome(test.nemesis.partitions, 0.3, this.#pick, "shapes");
      this.#add({ "partition.shapes": shapes.join(",") });
    }
    this.#drawParams(faults, failoverMs, !isOutage && this.#pick("flaps") < 0.2);
  }

  #drawParams(faults: readonly Pick<PossibleFault, "kind" | "params">[], failoverMs: number, flaps: boolean): void {
    // The first word is the usual one, such as SIGKILL.
    for (const [param, words] of faults.flatMap(({ params }) => Object.entries(params))) {
      const some = this.#pick(`usual/${param}`) < 0.6 ? words.slice(0, 1) : drawSome(words, 0.5, this.#pick, param);
      this.#add({ [param]: some.join(",") });
    }
    // Delays and downtimes matter in relation to the timeouts of the database.
    const times = `${formatMs(0.01 * failoverMs)}..${formatMs(0.4 * failoverMs)}`;
    for (const [param, spec] of FAULT_PARAMS) {
      const kind = faults.find((fault) => spec.kinds.some((owner) => owner === fault.kind))?.kind;
      if (kind === undefined || kind === "clock" || spec.among !== undefined) continue;
      if (param.startsWith("flap.")) {
        if (flaps) this.#add({ [param]: spec.limits.unit === "ms" ? times : "0.5" });
      } else if (spec.limits.unit === "ms" && this.#pick(`times/${kind}`) < 0.6) this.#add({ [param]: times });
    }
  }

  #chooseFaults(planned: PlannedTest, pace: Pace): readonly Pick<PossibleFault, "kind" | "params">[] {
    const given = this.#options["nemesis"] ?? this.#inherited["nemesis"]?.toString();
    const { test } = planned;
    if (this.#has("faults") || given === "none" || (given === undefined && pace === CALM)) return [];
    const possible = remember(FAULTS_OF, this.#source, this.#subject, () => listPossibleFaults(planned, replanTest));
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
function chooseWorkload(tests: readonly TestSpec[], share: number): string {
  const workloads = tests.map(({ workload }) => {
    const isTransactional = WORKLOADS.get(workload.name)?.().mapping !== undefined;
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
  readonly test: TestSpec;
  /** Null: the length of the run is drawn too. */
  readonly limitMs: number | null;
  /** By which the database delays replication on purpose. */
  readonly delayMs: number;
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

function drawTiming({ pace, failoverMs, kinds, test, limitMs, delayMs }: TimingInput, pick: LabelledDraw) {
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
