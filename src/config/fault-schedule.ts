/** Reads how the faults of a test are drawn, draws them or reads their schedule, and checks that the database supports them. */

import { resolve } from "node:path";
import { invalidValue } from "../../checker/base/text.js";
import { type TimedFault, nameFault } from "../../nemesis/fault.js";
import { listSupportedParams, explainUnsupported } from "../../nemesis/inject/capabilities.js";
import type { FaultParams } from "../../nemesis/schedule/fault-params.js";
import { type PartitionShape, DEFAULT_SHAPES, NODES_MIN } from "../../nemesis/schedule/grudge.js";
import { DRAWN_KINDS, drawSchedule } from "../../nemesis/schedule/schedule.js";
import type { ConfiguredDatabase, DatabaseSupport } from "../core/database.js";
import {
  AIMED_CLIENTS,
  aimsAtClients,
  hasRandomTrials,
  type TestSpec,
  type NemesisConfig,
  type ParseResult,
} from "../core/test-spec.js";
import { readOptions, someOf, parseValue, readSettings, formatValue } from "../option.js";
import { readFaultsFile, isStatement, readRecordedPlan } from "./faults-file.js";
import { FAULT_SETTINGS, findKinds } from "./faults.js";
import { type GivenOptions, DRAW_OPTIONS, NEMESIS_OPTIONS, splitSettings, formatOptions } from "./options.js";
import { type Plan, planTrials, type Scheduled } from "./trials.js";

type Cluster = Pick<TestSpec, "nodes" | "datacenters" | "timeLimitMs">;

/** `own`: the names of the faults that the test brings. `leaseMs`: as its workload says. */
export function readNemesis(
  options: GivenOptions,
  {
    nodes,
    datacenters,
    timeLimitMs,
    own,
    leaseMs,
  }: Cluster & { readonly own: readonly string[]; readonly leaseMs?: number },
  problems: string[],
): NemesisConfig {
  const {
    nemesis,
    faults: script,
    nemesisInterval,
    faultLength,
    schedule,
    target,
    after,
    trials,
  } = readOptions(NEMESIS_OPTIONS, options, problems);
  const written = nemesis.join();
  const known = someOf([...DRAWN_KINDS, ...own], 'or "all" or "none"');
  const faults = written === "none" ? [] : (parseValue("--nemesis", written, known, problems) ?? []);
  if (script !== undefined && options["nemesis"] !== undefined)
    problems.push(
      `--faults ${script} cannot be combined with --nemesis ${written} (a schedule names all its faults, so leave these out of nemesis)`,
    );
  const given = splitSettings(options).faults;
  const settings = readSettings(FAULT_SETTINGS, given, problems, { owner: "the nemesis" });
  for (const [name, value] of Object.entries(given))
    if (name in FAULT_SETTINGS && !findKinds(name).some((kind) => nemesis.includes(kind)))
      problems.push(`--set ${name}=${formatValue(value)} requires --nemesis ${findKinds(name).join(" or ")}`);
  const drawing = Object.keys(DRAW_OPTIONS).filter((name) => options[name] !== undefined);
  const format = (name: string): string => formatOptions({ [name]: options[name] }).join(" ");
  if (written === "none") for (const name of drawing) problems.push(`${format(name)} requires --nemesis`);
  if (trials !== undefined)
    for (const name of [...drawing, ...(script === undefined ? [] : ["faults"])])
      problems.push(`--trials cannot be combined with ${format(name)} (each trial has its own faults)`);
  // As their schemas return them.
  const {
    "partition.shapes": shapes,
    "partition.between": between,
    ...rest
  } = settings as FaultParams & {
    readonly "partition.shapes"?: readonly PartitionShape[];
    readonly "partition.between"?: readonly string[];
  };
  const usual = DEFAULT_SHAPES.filter((shape) => NODES_MIN[shape] <= Math.max(2, nodes.length));
  const partitions = shapes ?? (datacenters === undefined ? usual : ["datacenter"]);
  const breaksPeers = partitions.some((shape) => shape !== "clients");
  const hitsClients = leaseMs !== undefined || target === "client";
  if (nodes.length < 2 && !hitsClients && ((faults.includes("partition") && breaksPeers) || faults.includes("delay"))) {
    const or = faults.includes("delay") ? "" : ", or --set partition.shapes=clients";
    problems.push(`--nemesis ${written} requires --nodes 2 or more${or} (a single node has no peers)`);
  }
  // A delayed link would lose its distance when the fault ends.
  if (datacenters !== undefined && faults.includes("delay"))
    problems.push("--nemesis delay cannot be combined with --datacenters (use --wan-delay and --wan-jitter)");
  const places = Object.keys(datacenters?.nodes ?? {});
  if (between !== undefined && (between.length !== 2 || places.filter((place) => between.includes(place)).length !== 2))
    problems.push(
      places.length < 2
        ? `--set partition.between=${between.join()} requires --datacenters`
        : invalidValue("--set partition.between", between.join(), `expected two of ${places.join(", ")}`),
    );
  const params = Object.entries(rest).filter(([, value]) => value !== undefined);
  return {
    faults,
    ...(own.length > 0 && { own }),
    partitions,
    // Short runs get a fault of each kind, long runs get many.
    intervalMs: nemesisInterval ?? Math.min(5000, timeLimitMs / 3),
    ...(between && { between }),
    ...(faultLength && { lengthMs: faultLength }),
    ...(drawing.length > 0 && { timing: schedule }),
    ...(target && { target }),
    ...(after && { after }),
    ...(leaseMs !== undefined && { leaseMs }),
    ...(params.length > 0 && { params: Object.fromEntries(params) }),
    ...(trials && { trials }),
    ...(script !== undefined && { script }),
  };
}

/**
 * Plans the trials, draws the faults, or reads their script. `cwd`: the folder that it is named from. `hasDefaultTime`: the trials
 * of an earlier run take as long as they did there.
 */
export function createSchedule(
  test: Scheduled & { readonly hasDefaultTime?: boolean },
  database: Pick<ConfiguredDatabase, "support" | "campaign">,
  cwd: string,
): ParseResult<Plan> {
  const { nodes, timeLimitMs, seed, nemesis } = test;
  const { script } = nemesis;
  const draw = (changes: Partial<Scheduled> = {}) => drawFaults({ ...test, ...changes }, database.support);
  const asOneTrial = (found: ParseResult<readonly TimedFault[]>): ParseResult<Plan> =>
    found.ok ? { ok: true, value: { timeLimitMs, schedule: { format: 1, faults: found.value } } } : found;
  const options = { nodes, durationMs: timeLimitMs, seed };
  const path = script === undefined || cwd === "." || isStatement(script) ? script : resolve(cwd, script);
  const found =
    path !== undefined
      ? (readRecordedPlan(path, nodes, test.hasDefaultTime ? null : timeLimitMs) ??
        asOneTrial(readFaultsFile(path, options)))
      : hasRandomTrials(test)
        ? asOneTrial(drawExamples(test, database.support))
        : (planTrials(test, database, draw) ?? asOneTrial(draw()));
  if (!found.ok) return found;
  const problems = findUnsupportedFaults(test, database.support, found.value.schedule.faults).map((problem) =>
    script === undefined ? problem : `${script}: ${problem}`,
  );
  return problems.length > 0 ? { ok: false, problems } : found;
}

/** Faults like those of random trials: enough of each kind that the cluster is set up for all its variants. */
function drawExamples(test: Scheduled, support: DatabaseSupport): ParseResult<readonly TimedFault[]> {
  const timeLimitMs = test.simulated === true ? 1000 : 40_000;
  const examples: TimedFault[] = [];
  for (const kind of test.nemesis.faults) {
    const nemesis = { ...test.nemesis, faults: [kind], intervalMs: 1000 };
    const drawn = drawFaults({ ...test, timeLimitMs, nemesis }, support);
    if (!drawn.ok) return drawn;
    examples.push(...drawn.value);
  }
  return { ok: true, value: examples.map((fault, i) => ({ ...fault, id: `f${i + 1}` })) };
}

export function drawFaults(
  { nemesis, nodes, seed, runSeed, timeLimitMs, datacenters }: Scheduled & { readonly runSeed?: number },
  { faults: supported, hub }: DatabaseSupport,
): ParseResult<readonly TimedFault[]> {
  const { faults, own = [], between, params, leaseMs, ...timing } = nemesis;
  if (faults.length === 0) return { ok: true, value: [] };
  const drawn = drawSchedule({
    ...timing,
    kinds: faults.flatMap((name) => DRAWN_KINDS.filter((kind) => kind === name)),
    custom: own.filter((name) => faults.includes(name)),
    nodes,
    seed,
    runSeed,
    durationMs: timeLimitMs,
    hasLeader: supported.hasLeader,
    hasWrites: true,
    hub,
    ...(aimsAtClients(nemesis) && { clients: { names: AIMED_CLIENTS, kinds: supported.clientKinds ?? [] } }),
    datacenters:
      datacenters && (between ?? Object.keys(datacenters.nodes)).map((name) => datacenters.nodes[name] ?? []),
    // Effects that the nodes and the network do not support are not drawn, unless they were chosen explicitly.
    params: {
      ...listSupportedParams(supported),
      ...(leaseMs !== undefined && { "delay.latency": [0.1 * leaseMs, 1.5 * leaseMs] }),
      ...params,
    },
  });
  if (drawn.ok) return { ok: true, value: drawn.faults };
  return { ok: false, problems: drawn.problems.map((problem) => `--nemesis ${faults.join(",")}: ${problem}`) };
}

/** The reasons why the database does not support the schedule, without duplicates. */
export function findUnsupportedFaults(
  { nemesis: { own }, simulated }: Pick<TestSpec, "nemesis" | "simulated">,
  { faults: supported, fixedLeader }: DatabaseSupport,
  faults: readonly TimedFault[],
): readonly string[] {
  const support = { ...supported, own };
  const instead = `${simulated === true ? "a simulated cluster" : "this cluster"} supports ${[...supported.kinds, ...(own ?? [])].join(", ") || "no faults"}`;
  const reasons = faults.flatMap((timed) => {
    if (timed.after === "election" && fixedLeader !== undefined)
      return `after election: there are no elections, because ${fixedLeader} always leads`;
    const why = explainUnsupported(support, timed);
    return why === null ? [] : `${timed.fault.f}: ${why}; ${instead}`;
  });
  return [...new Set(reasons)];
}

/** The kinds of faults in a schedule, and the names of the user's own. */
export const listFaultNames = (faults: readonly TimedFault[]): readonly string[] => [
  ...new Set(faults.map(({ fault }) => nameFault(fault))),
];
