/** The `Database` of nodes that were written for Maelstrom. They bring their own workloads. */

import { accessSync, constants, existsSync } from "node:fs";
import { basename, delimiter, join, resolve } from "node:path";
import { toKebabCase } from "../../checker/base/text.js";
import type { TestConfig } from "../config/config.js";
import { type ParseResult, parseRunFlags, type RunFlags } from "../config/flags.js";
import { invalidValue } from "../config/invalid-value.js";
import { NEMESIS_OPTIONS } from "../config/nemesis-flags.js";
import { formatDuration } from "../report/chart/format.js";
import type { ClusterClients, Database } from "../run/database.js";
import type { Workload } from "../workload/definition.js";
import { once } from "../workload/generate-ops.js";
import { emptyGenerator } from "../workload/step.js";
import { eachThread } from "../workload/threads.js";
import { type ClusterObserver, MaelstromCluster, type Program } from "./cluster.js";
import { formatProblem } from "./node-problem.js";
import { type MaelstromTest, parseMaelstromFlags } from "./options.js";
import type { MaelstromWorkload, WorkloadParameters } from "./workload.js";
import { MAELSTROM_WORKLOADS } from "./workloads.js";

/** `observer`: default: problems of the nodes become warnings of the run. */
export function createMaelstromDatabase(program: Program, observer?: ClusterObserver): Database {
  const name = basename(program.file);
  return {
    name,
    plan: (flags, freshSeed) => planTest(program, flags, freshSeed),
    async describe(test) {
      const { workload, latencyMs, latencyDistribution, topology } = requireSettings(test);
      const settings = [
        "written for Maelstrom",
        latencyMs === 0 ? "no latency" : `latency ${formatDuration(latencyMs)} (${latencyDistribution})`,
        ...(workload === "broadcast" ? [`topology ${topology}`] : []),
      ];
      return { test, info: { name, version: null, settings, logs: "end", hasOwnClient: true } };
    },
    async start({ test, dir, journal, faults, observer: runObserver }) {
      const settings = requireSettings(test);
      const workload: MaelstromWorkload = MAELSTROM_WORKLOADS[settings.workload];
      const cluster = new MaelstromCluster({
        nodes: test.nodes,
        seed: test.seed,
        latency: { meanMs: settings.latencyMs, distribution: settings.latencyDistribution },
        program,
        faultKinds: new Set(faults.map(({ f }) => f)),
        dir,
        journal,
        setup: workload.setup?.(listParameters(test)) ?? null,
        observer: observer ?? { problem: (problem) => runObserver.warning(formatProblem(problem)) },
      });
      await cluster.start().catch(async (error: unknown) => {
        await cluster.stop();
        throw error;
      });
      const { isRead, createExecutor, final } = workload;
      const clients: ClusterClients = {
        homes: test.nodes,
        // Without a proxy, only the leader of a consensus protocol serves clients.
        serving: final.kind === "once" ? "leader" : "each",
        open: (home) => cluster.openClient(home, { execute: createExecutor(), isRead, timeoutMs: test.timeoutMs }),
        hasCas: true,
        state: "none",
        replicas: null,
      };
      return { cluster, clients };
    },
    createWorkload,
  };
}

/** Returns an absolute path; null: there is no such file. A name without a slash is also searched for in PATH. */
export function findNodeProgram(bin: string, cwd = "."): string | null {
  if (existsSync(resolve(cwd, bin))) return resolve(cwd, bin);
  if (bin.includes("/")) return null;
  const candidates = (process.env["PATH"] ?? "").split(delimiter).map((dir) => join(dir, bin));
  return candidates.find(isExecutable) ?? null;
}

function isExecutable(file: string): boolean {
  try {
    accessSync(file, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

const TIMEOUT_MS = 5000;

export function toTestConfig(test: MaelstromTest): TestConfig {
  const { workload, nodes, seed, concurrency, rate, timeLimitMs, latency, availability } = test;
  const { topology, keyCount, maxTxnLength, maxWritesPerKey, consistencyModels } = test;
  const { claim, config: createConfig } = MAELSTROM_WORKLOADS[workload];
  return {
    seed,
    nodes,
    protocol: { mode: "external", database: basename(test.bin) },
    fsync: true,
    workload: createConfig(test),
    concurrency,
    timeLimitMs,
    rate,
    timeoutMs: workload === "lin-kv" ? Math.max(10 * latency.meanMs, 1000) : TIMEOUT_MS,
    nemesis: { faults: test.faults, partitions: test.partitions, intervalMs: test.nemesisIntervalMs },
    claims: [claim, "protocol", ...(availability === null ? [] : ["available" as const])],
    maelstrom: {
      workload,
      latencyMs: latency.meanMs,
      latencyDistribution: latency.distribution,
      topology,
      availability,
      keyCount,
      maxTxnLength,
      maxWritesPerKey,
      consistencyModels,
    },
  };
}

/** The options of `kvtest maelstrom test` that `kvtest run` takes as settings. */
const SETTINGS = [
  "latency",
  "latencyDist",
  "topology",
  "availability",
  "consistencyModels",
  "keyCount",
  "maxTxnLength",
  "maxWritesPerKey",
];
const GENERAL_OPTIONS = [
  "nodes",
  "timeLimit",
  "operations",
  "concurrency",
  "rate",
  "timeout",
  "seed",
  "allowVacuous",
  "custom",
  ...Object.keys(NEMESIS_OPTIONS),
];

/** A test from the options of `kvtest run`. */
function planTest({ file }: Program, flags: RunFlags, freshSeed: number): ParseResult<TestConfig> {
  const { db: _, workload, set = [], expect, ...general } = flags;
  const problems = Object.entries(general)
    .filter(([name, value]) => value !== undefined && !GENERAL_OPTIONS.includes(name))
    .map(([name]) => `--${toKebabCase(name)} has no effect on Maelstrom nodes`);
  if (flags.custom?.workload !== undefined) problems.push("Maelstrom nodes support only Maelstrom's workloads");
  const settings = set.flatMap((text) => {
    const [, written, value] = /^([^=]*)=(.*)$/.exec(text) ?? [];
    const name = SETTINGS.find((known) => toKebabCase(known) === written);
    if (name === undefined)
      problems.push(invalidValue("--set", text, `expected one of ${SETTINGS.map(toKebabCase).join(", ")}`));
    return name === undefined ? [] : [[name, value] as const];
  });
  const common = parseRunFlags({ nodes: "3", rate: "50", ...general, expect }, freshSeed);
  if (!common.ok) return { ok: false, problems: [...problems, ...common.problems] };
  const { nodes, concurrency, seed, timeLimitMs, operations, rate, timeoutMs, nemesis, claims, limits } = common.value;
  if (expect !== undefined && claims.length > 0)
    problems.push(`--expect ${expect}: the workload decides what Maelstrom nodes must provide (expected only limits)`);
  const own = parseMaelstromFlags(
    {
      ...Object.fromEntries(settings),
      ...(workload && { workload }),
      bin: file,
      nodes: nodes.join(","),
      concurrency: String(concurrency),
    },
    seed,
  );
  if (!own.ok || problems.length > 0) return { ok: false, problems: [...problems, ...(own.ok ? [] : own.problems)] };
  const given = {
    timeLimitMs,
    ...(operations && { operations }),
    rate,
    nemesis,
    ...(flags.timeout !== undefined && { timeoutMs }),
    ...(limits && { limits }),
  };
  return { ok: true, value: { ...toTestConfig(own.value), ...given } };
}

/** With the types of the options that set them. @throws if `config.json` was changed */
function requireSettings({ maelstrom, nodes }: TestConfig) {
  const { workload, latencyDistribution: latencyDist, topology } = maelstrom ?? {};
  const parsed = parseMaelstromFlags({ bin: "", workload, latencyDist, topology, nodes: nodes.join(",") }, 0);
  if (maelstrom === undefined || !parsed.ok) throw new Error("the configuration is not that of a Maelstrom test");
  const { value } = parsed;
  return {
    ...maelstrom,
    workload: value.workload,
    latencyDistribution: value.latency.distribution,
    topology: value.topology,
  };
}

function listParameters(test: TestConfig): WorkloadParameters {
  const { seed, nodes, concurrency } = test;
  return { ...requireSettings(test), seed, nodes, concurrency };
}

function createWorkload(test: TestConfig): Workload {
  const { main, final }: MaelstromWorkload = MAELSTROM_WORKLOADS[requireSettings(test).workload];
  return {
    main: main(listParameters(test), test.workload),
    final: (keys) => {
      if (final.kind === "none") return emptyGenerator;
      return final.kind === "once"
        ? final.reads(keys, test.concurrency, test.nodes.length)
        : eachThread(once(final.read(keys)));
    },
    ...(final.kind === "until-converged" && { hasConverged: final.hasConverged }),
    mapping: null,
    keysOf: ({ key }) => (key === null ? [] : [key]),
  };
}
