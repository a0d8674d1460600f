/**
 * Draws the test of a seed, as options of `kvtest run`. Swarm testing (Groce et al., "Swarm
 * Testing", ISSTA 2012): tests that each use a few features find more bugs than tests that use all,
 * because features mask each other.
 *
 * Nothing here knows a database or a bug. Candidates come from the records of databases, workloads
 * and faults, and each is planned as `kvtest run` would plan it. One that is refused, or that
 * expects nothing, is drawn again. The run draws its own trials.
 */

import { groupBy, omit } from "es-toolkit";
import { memoize } from "../../../checker/base/memoize.js";
import { toKebabCase } from "../../../checker/base/text.js";
import { checkerForWorkload } from "../../../checker/judge.js";
import { createDraw, type LabelledDraw, pickOne } from "../../../nemesis/schedule/draw.js";
import { type Setting, toOptions } from "../../config/axes.js";
import { isPromised } from "../../config/expected-checks.js";
import {
  mergeOptions,
  normalizeOptions,
  TEST_OPTIONS,
  WORKLOAD_PREFIX,
  withOptions,
} from "../../config/options.js";
import { readDatabaseSettings } from "../../config/placement.js";
import {
  expectsSomething,
  listPossibleFaults,
  type PossibleFault,
  withoutFaults,
} from "../../config/possible-faults.js";
import {
  type ClusterContext,
  configureCluster,
  resolveOnCluster,
} from "../../config/resolve-test.js";
import type { Choices } from "../../core/database.js";
import { type GivenOptions, readMeta } from "../../core/option.js";
import { PLANNED_KINDS } from "../../core/plan/named-trials.js";
import { RANDOM_TRIALS } from "../../core/plan/standard-plan.js";
import type { ResolvedTest, TestSource } from "../../core/resolved-test.js";
import type { ParseResult, TestSpec } from "../../core/test-spec.js";
import { WORKLOADS } from "../../core/workload/presets.js";
import { REFERENCE } from "../../store/reference/reference.js";

export interface DrawnTest {
  readonly resolved: ResolvedTest;
  /** The given options and the drawn ones. */
  readonly setting: Setting;
}

/** If so many drawn tests in a row are refused, the given options are to blame. */
const ATTEMPTS_MAX = 100;
/** So many attempts keep the choices that are spread over the seeds. Later ones draw those too. */
const EVEN_ATTEMPTS = 10;

/** What a campaign asks of the test of one seed. */
interface DrawRequest {
  readonly seed: number;
  /** The time that is left, ms. It shortens a real run. Default: enough. */
  readonly leftMs?: number;
}

/**
 * Draws the test for a seed. Every test has the options in `given`. The same arguments give the
 * same test on machines that support the same faults.
 */
export function drawTest(
  source: TestSource,
  given: Setting,
  request: DrawRequest,
): ParseResult<DrawnTest> {
  const problems: (readonly string[])[] = [];
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const drawn = new Draft(source, given, request, attempt).complete();
    if (drawn.ok) return drawn;
    problems.push(drawn.problems);
  }

  // A problem that every attempt ran into must come from the given options.
  const [first = []] = problems;
  const common = first.filter((problem) => problems.every((others) => others.includes(problem)));
  return { ok: false, problems: common.length > 0 ? common : first };
}

/**
 * Irrational steps, so that all combinations of these choices come up at the right frequency within
 * a few seeds.
 */
const STEPS = {
  workload: 0.618_033_988_7,
  nodes: 0.414_213_562_4,
  kinds: 0.732_050_807_6,
  cluster: 0.645_751_311_1,
};
type Spread = (choice: keyof typeof STEPS) => number;

/**
 * A Kronecker sequence. Ten minutes allow only some dozen real runs, and independent draws would
 * leave gaps.
 */
const spreadEvenly =
  (seed: number): Spread =>
  (choice) =>
    (seed * STEPS[choice]) % 1;

const NOTHING_PROMISED =
  "the database promises nothing with these options: say what to check with --expect";

/** Options of a definition's `run` that are only suggestions. */
const SUGGESTED = ["workload", "nodes", "rate", "timeLimit", "trials"];

/**
 * A cache for each test, by its options. Trying every workload and fault takes as long as a short
 * simulation, and many seeds have the same cluster.
 */
const findCache = memoize(() => ({
  workloads: new Map<string, readonly TestSpec[]>(),
  faults: new Map<string, readonly PossibleFault[]>(),
}));

function remember<T>(known: Map<string, T>, options: Setting, find: () => T): T {
  const key = JSON.stringify(options);
  return known.get(key) ?? known.set(key, find()).get(key)!;
}

/** The field of a `Setting` for the name of an option or of a setting. */
const toField = (name: string): string =>
  name in TEST_OPTIONS || name.startsWith("set ") ? name : `set ${toKebabCase(name)}`;

/** The options of one attempt to draw a test. Each step adds to the options of the steps before. */
class Draft {
  readonly #source: TestSource;
  readonly #request: DrawRequest;
  readonly #pick: LabelledDraw;
  readonly #spread: Spread;
  #options: Setting;
  /**
   * The options that decide which faults are possible: the given ones, the cluster and the name of
   * the workload.
   */
  #subject: Setting = {};
  /** What the test's file or the definition decides. */
  #inherited: GivenOptions;

  constructor(source: TestSource, given: Setting, request: DrawRequest, attempt: number) {
    this.#source = source;
    this.#request = request;
    this.#pick = createDraw(request.seed, attempt, "test");
    this.#spread = attempt < EVEN_ATTEMPTS ? spreadEvenly(request.seed) : this.#pick;
    this.#options = given;
    this.#inherited = source.options;
  }

  /** Draws the cluster, the workload, the load and the faults, and resolves the test. */
  complete(): ParseResult<DrawnTest> {
    const problems: string[] = [];
    const cluster = this.#drawCluster(problems);
    if (cluster === null) return { ok: false, problems };
    const faultless = this.#drawWorkload(cluster);
    if (!faultless.ok) return faultless;
    this.#drawLoad(faultless.value);
    const optional = this.#drawFaults(faultless.value);

    const resolved = resolveOnCluster(this.#load(), cluster);
    if (!resolved.ok) return resolved;
    if (!expectsSomething(resolved.value.test)) return { ok: false, problems: [NOTHING_PROMISED] };

    const { test } = resolved.value;
    const nemesis = { ...test.nemesis, optional };
    const complete = optional ? { ...resolved.value, test: { ...test, nemesis } } : resolved.value;
    return { ok: true, value: { resolved: complete, setting: this.#options } };
  }

  #load(more: Setting = {}): TestSource {
    return withOptions(this.#source, {
      ...toOptions({ ...this.#options, ...more }),
      seed: this.#request.seed,
    });
  }

  /** Whether this option has a value, be it given, drawn or inherited. */
  #has(name: string): boolean {
    const field = toField(name);
    const isSet = (written: string): boolean =>
      [field, `set ${toKebabCase(field)}`].includes(written);
    const settings = Object.keys(this.#inherited.set ?? {}).map((setting) => `set ${setting}`);
    return (
      this.#inherited[field] !== undefined ||
      [...Object.keys(this.#options), ...settings].some(isSet)
    );
  }

  /** Sets those of the options that have no value yet. */
  #add(options: { readonly [name: string]: string | number | null }): void {
    for (const [name, value] of Object.entries(options)) {
      if (value !== null && !this.#has(name)) {
        this.#options = { ...this.#options, [toField(name)]: String(value) };
      }
    }
  }

  #choose(choices: Choices, pick: LabelledDraw, prefix = ""): void {
    for (const [name, values] of Object.entries(choices)) {
      this.#add({ [prefix + name]: pickOne(values, pick(name)) });
    }
  }

  /** Returns null if the cluster cannot be configured, and adds the reasons to `problems`. */
  #drawCluster(problems: string[]): ClusterContext | null {
    const { database } = this.#source;
    const clusters =
      database.listChoices?.(readDatabaseSettings(database, this.#load().options, problems)) ?? [];

    const pick: LabelledDraw = (name) =>
      name === "nodes" || name === "cluster" ? this.#spread(name) : this.#pick(name);
    const { nodes = [null], ...settings }: Choices =
      clusters.length === 0 ? {} : pickOne(clusters, pick("cluster"));

    // Each of these options names or counts the nodes, so their number cannot be drawn.
    const isPlaced = ["nodes", "faults", "hosts", "readQuorum", "writeQuorum"].some((name) =>
      this.#has(name),
    );
    this.#choose(isPlaced ? settings : { nodes, ...settings }, pick);

    const cluster = configureCluster(this.#load(), this.#request.seed, problems);
    if (cluster === null || problems.length > 0) return null;
    const usual = normalizeOptions(cluster.database.defaults, () => undefined);
    // The timeout of the reference store follows from the delays that were just drawn.
    const suggested = database.name === REFERENCE ? [...SUGGESTED, "timeout"] : SUGGESTED;
    this.#inherited = mergeOptions(omit(usual, suggested), this.#inherited);
    return cluster;
  }

  /** Resolves the test as far as it is drawn, with `more` options. */
  #resolveWithoutFaults(cluster: ClusterContext, more?: Setting): ParseResult<ResolvedTest> {
    return resolveOnCluster(
      { ...this.#source, options: withoutFaults(this.#load(more).options) },
      cluster,
    );
  }

  /**
   * A test without faults for each workload that the cluster supports, and of which something is
   * expected.
   */
  #listWorkloads(cluster: ClusterContext): readonly TestSpec[] {
    const tests = remember(findCache(this.#source).workloads, this.#options, () =>
      [...WORKLOADS.keys()].flatMap((workload) => {
        const resolved = this.#resolveWithoutFaults(cluster, { workload });
        if (!resolved.ok) return [];

        // Nobody has chosen this workload, so it must not ask for more than is promised.
        const { test, loaded, database } = resolved.value;
        const isWanted =
          loaded.options["expect"] !== undefined ||
          isPromised(resolved.value.workload, database.promises);
        return isWanted && expectsSomething(test) ? test : [];
      }),
    );

    // Weaker models than linearizability often stay undecided if values repeat.
    const decisive = tests.filter(({ expectedChecks, workload: { name } }) =>
      expectedChecks.some(
        (checkName) =>
          checkName !== "converges" && !(checkName === "consistency" && name === "register"),
      ),
    );
    return decisive.length > 0 ? decisive : tests;
  }

  /** Draws the workload and its options. Returns the test so far, without faults. */
  #drawWorkload(cluster: ClusterContext): ParseResult<ResolvedTest> {
    const { database } = cluster;
    this.#subject = this.#options;
    // A workload of the user, or of the database itself, leaves none to draw.
    if (this.#source.workload ?? database.workloads) return this.#resolveWithoutFaults(cluster);

    const tests = this.#has("workload") ? [] : this.#listWorkloads(cluster);
    if (tests.length > 0) this.#add({ workload: chooseWorkload(tests, this.#spread("workload")) });
    this.#subject = this.#options;

    const name = this.#options["workload"] ?? String(this.#inherited["workload"]);
    // A delete is a write of null, and a definition does not say whether its store reads that back
    // as absent.
    const options = Object.entries(WORKLOADS.get(name)?.options ?? {}).filter(
      ([option]) => option !== "deleteRate" || database.info.name === REFERENCE,
    );
    const drawn = options.flatMap(([option, schema]) =>
      readMeta(schema).drawn ? [[option, readMeta(schema).drawn]] : [],
    );
    this.#choose(Object.fromEntries(drawn), this.#pick, WORKLOAD_PREFIX);
    return this.#resolveWithoutFaults(cluster);
  }

  #drawLoad({ test, database }: ResolvedTest): void {
    // This draws uniformly on a logarithmic scale.
    const between = (low: number, high: number, label: string): number =>
      low * (high / low) ** this.#pick(label);

    // Each node has a client that writes and one that reads.
    const drawnClients = pickOne([4, 10, 16, 32], this.#pick("concurrency"));
    this.#add({ concurrency: Math.max(2 * test.nodes.length, drawnClients) });

    const hasLimit = this.#has("timeLimit") || this.#has("faults");
    if (test.simulated !== true) {
      // Starting a cluster and checking its history should take a small part of the time.
      const limitMs = Math.min(
        2 * test.timeLimitMs,
        Math.max(RUN_MIN_MS, this.#request.leftMs ?? Infinity),
      );
      this.#add({
        timeLimit: hasLimit ? null : formatMs(limitMs),
        rate: pickOne(["max", "300"], this.#pick("rate")),
      });
      return;
    }

    // The cost of a simulation depends on the number of its operations, and not on its duration.
    const limitMs = hasLimit ? test.timeLimitMs : between(1500, 6000, "time");
    this.#add({
      timeLimit: hasLimit ? null : formatMs(limitMs),
      rate: Math.ceil((1000 * between(250, 1200, "rate")) / limitMs),
      // Without faults, an operation must have the time for its messages.
      timeout: formatMs(
        Math.max(between(250, 1000, "timeout"), 2 * (database.support.delayMs ?? 0)),
      ),
    });
  }

  /**
   * Chooses the kinds of faults and their parameters. Returns the kinds if nobody has asked for them.
   * The run then counts as a test of those that took effect.
   */
  #drawFaults(resolved: ResolvedTest): readonly string[] | undefined {
    const given = this.#options["nemesis"] ?? this.#inherited["nemesis"]?.toString();
    const { trials = RANDOM_TRIALS } = this.#options;
    const areFaultsFixed =
      this.#has("faults") || given === "none" || (given === undefined && "trials" in this.#options);
    if (areFaultsFixed) return undefined;

    const faults = this.#chooseFaults(resolved, given);
    const kinds = faults.map(({ kind }) => kind);
    if (kinds.length === 0) return undefined;

    this.#options = { ...this.#options, nemesis: kinds.join(","), trials };
    this.#drawFaultParams(faults);
    return given === undefined && kinds.length > 1 ? kinds : undefined;
  }

  /**
   * Returns the faults that `given` names, or else draws some under which the expectations must
   * hold.
   */
  #chooseFaults(resolved: ResolvedTest, given: string | undefined): readonly ChosenFault[] {
    const possible = remember(findCache(this.#source).faults, this.#subject, () =>
      listPossibleFaults(resolved),
    );
    if (given !== undefined && given !== "all") {
      return given
        .split(",")
        .map((kind) => possible.find((one) => one.kind === kind) ?? { kind, params: {} });
    }

    // Half of the tests have every kind, and the others have about half of the kinds.
    const promised = possible.filter(
      ({ keepsExpectations }) => keepsExpectations || resolved.test.checkers !== undefined,
    );
    const hasEveryKind = given === "all" || this.#spread("kinds") > 0.5;
    return drawSome(promised, hasEveryKind ? 1 : 0.5, this.#pick, "kinds");
  }

  #drawFaultParams(faults: readonly ChosenFault[]): void {
    // A kind with parameters has no named trials, so in most tests such a kind gets none.
    const keepsNamed = this.#pick("scripts") < NAMED_SHARE;
    const params = faults
      .filter(({ kind }) => !keepsNamed || !PLANNED_KINDS.includes(kind))
      .flatMap((fault) => Object.entries<readonly string[]>(fault.params));
    for (const [param, words] of params) {
      // The first word is the usual one, such as SIGKILL.
      const isUsual = this.#pick(`usual/${param}`) < 0.5;
      const some = isUsual ? words.slice(0, 1) : drawSome(words, 0.5, this.#pick, param);
      this.#add({ [param]: some.join(",") });
    }
  }
}

type ChosenFault = Pick<PossibleFault, "params"> & { readonly kind: string };

const NAMED_SHARE = 0.6;

/** A shorter run would hardly get beyond its first trial. */
const RUN_MIN_MS = 5000;

/** Draws each item with the probability `share`, and at least one if there is any. */
function drawSome<T>(
  all: readonly T[],
  share: number,
  pick: LabelledDraw,
  label: string,
): readonly T[] {
  const some = all.filter((_, i) => pick(`${label}/${i}`) < share);
  return some.length > 0 || all.length === 0 ? some : [pickOne(all, pick(label))];
}

/**
 * The kind of a test is the checker of its workload. The workloads for single anomalies of
 * transactions count as one kind, apart from the one that checks for all anomalies.
 */
function findKind({ workload: { name, check } }: TestSpec): string {
  const checker = check && checkerForWorkload(check.name);
  const isNarrow = checker !== "isolation" && WORKLOADS.get(name)?.().mapping !== undefined;
  return isNarrow ? "anomalies" : (checker ?? "registers");
}

/** Maps `share`, from 0 to 1, to a workload, so that each kind of workload is equally likely. */
function chooseWorkload(tests: readonly TestSpec[], share: number): string {
  const kinds = Object.values(groupBy(tests, findKind));
  return pickOne(pickOne(kinds, share), (share * kinds.length) % 1).workload.name;
}

/** Rounds to two significant digits, to keep commands readable. */
function formatMs(ms: number): string {
  const rounded = Math.max(1, Math.round(Number(ms.toPrecision(2))));
  return rounded < 1000 ? `${rounded}ms` : `${rounded / 1000}s`;
}
