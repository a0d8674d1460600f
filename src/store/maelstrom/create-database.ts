/**
 * Presents a program that was written for Maelstrom to the harness as a `Database`. Such a database
 * has its own workloads, those of Maelstrom, instead of kvtest's.
 */

import { existsSync } from "node:fs";
import { basename, resolve } from "node:path";
import which from "which";
import { formatDuration, invalidValue, toKebabCase } from "../../../checker/base/text.js";
import { levelProblems } from "../../../checker/isolation/levels.js";
import { NodeStartError } from "../../cluster/node.js";
import { NodeFiles } from "../../cluster/node-files.js";
import type { ClusterClients, Database } from "../../core/database.js";
import {
  choice,
  decimal,
  duration,
  formatValue,
  integer,
  list,
  nameOption,
  option,
  orWord,
  readSettings,
  type Values,
} from "../../core/option.js";
import { nameNodes } from "../../core/test-spec.js";
import { once } from "../../core/workload/generate-ops.js";
import { eachThread } from "../../core/workload/threads.js";
import type { Workload } from "../../core/workload/workload.js";
import {
  type ClusterObserver,
  describeMaelstromSupport,
  MaelstromCluster,
  type Program,
} from "./cluster.js";
import { CLIENT_NAME, LATENCY_DISTRIBUTIONS } from "./network.js";
import { formatProblem, NodeFailure } from "./node-problem.js";
import { drawIntervals } from "./schedule.js";
import { TOPOLOGIES } from "./topology.js";
import type { MaelstromWorkload } from "./workload.js";
import { MAELSTROM_WORKLOADS, type MaelstromWorkloadName } from "./workloads.js";

const count = (max: number) => integer({ min: 1, max });

/** The settings of the nodes, with the names and defaults of the options of `maelstrom test`. */
export const MAELSTROM_SETTINGS = {
  nemesisInterval: option(
    "mean time between two faults of the same kind",
    duration({ min: 0.01, max: 86_400 }, "s"),
    { default: 10 },
  ),
  latency: option("mean latency between nodes", duration({ min: 0, max: 60_000 }, "ms"), {
    default: 0,
  }),
  latencyDist: option("distribution of the latency", choice(LATENCY_DISTRIBUTIONS), {
    default: "constant",
  }),
  topology: option("neighbours in the broadcast workload", choice(TOPOLOGIES), { default: "grid" }),
  availability: option(
    "required share of successful requests (default: any)",
    orWord("total", decimal({ min: 0, max: 1 })),
  ),
  consistencyModels: option("models to check in the txn workloads", list(), {
    placeholder: "<models>",
    default: "strict-serializable",
  }),
  keyCount: option(
    "number of keys in use at the same time (default: depends on the workload)",
    count(10_000),
  ),
  maxTxnLength: option("maximum number of operations per transaction", count(1000), { default: 4 }),
  maxWritesPerKey: option("txn and kafka workloads: writes before a key is replaced", count(1e6), {
    default: 16,
  }),
};

const TIMEOUT_MS = 5000;
/** The timeout of `lin-kv` is this multiple of the latency, but at least the minimum. */
const LIN_KV_TIMEOUT_FACTOR = 10;
const LIN_KV_TIMEOUT_MIN_MS = 1000;

/** Without an `observer`, problems of the nodes become warnings of the run. */
export function createMaelstromDatabase(program: Program, observer?: ClusterObserver): Database {
  const name = basename(program.file);
  return {
    name,
    configure(given, { nodes = nameNodes(3), ...placement }, problems) {
      const settings = readSettings(MAELSTROM_SETTINGS, given, problems, {
        owner: "a Maelstrom node",
      });
      const { latency, latencyDist, topology } = settings;
      // The option is null for the word "total", which means that all requests must succeed.
      const availability = settings.availability === null ? 1 : settings.availability;

      problems.push(
        ...levelProblems(settings.consistencyModels).map(
          (problem) => `--consistency-models: ${problem}`,
        ),
      );
      if (nodes.some((node) => CLIENT_NAME.test(node))) {
        problems.push(
          invalidValue(
            nameOption("nodes"),
            nodes.join(","),
            "expected names such as n1,n2,n3; c1, c2, ... are clients",
          ),
        );
      }

      const { network = "proxies", ...others } = placement;
      if (network !== "proxies" || Object.values(others).some(Boolean)) {
        problems.push(
          "Maelstrom nodes run on this machine as they are, with a network that kvtest simulates",
        );
      }

      const formatSetting = ([setting, value]: [string, unknown]): [string, string] => [
        toKebabCase(setting),
        setting === "latency" ? String(latency) : formatValue(value),
      ];
      const description = [
        "written for Maelstrom",
        latency === 0 ? "no latency" : `latency ${formatDuration(latency)} (${latencyDist})`,
      ];
      if (given["topology"] !== undefined) description.push(`topology ${topology}`);

      return {
        info: {
          name,
          isBuiltIn: false,
          version: null,
          settings: Object.fromEntries(Object.entries(given).map(formatSetting)),
          description,
          logs: "end",
          messages: "maelstrom",
          ...(availability !== undefined && { availability }),
        },
        nodes,
        network,
        support: { operations: ["cas"], faults: describeMaelstromSupport(), clientNodes: "all" },
        promises: {
          registers: "linearizable",
          transactions: null,
          underFaults: true,
          always: availability === undefined ? ["protocol"] : ["protocol", "available"],
        },
        defaults: { workload: "lin-kv", rate: 50 },
        workloads: Object.fromEntries(
          Object.entries(MAELSTROM_WORKLOADS).map(([title, workload]) => [
            title,
            createWorkload(title, workload, { ...settings, nodes }),
          ]),
        ),
        tolerance: {},
        writeSchedule(test) {
          return drawIntervals({ test, database: this }, settings.nemesisInterval);
        },
        guarantees: () => ({}),
        async start({ test, dir, journal, needs, log, observer: runObserver }) {
          // The workload of the test is one of `workloads` above.
          const workload: MaelstromWorkload =
            MAELSTROM_WORKLOADS[test.workload.name as MaelstromWorkloadName];

          const cluster = new MaelstromCluster({
            nodes,
            seed: test.seed,
            latency: { meanMs: latency, distribution: latencyDist },
            program,
            faultKinds: new Set(needs.kinds),
            dir,
            files: await NodeFiles.open({ dir, project: ".", warn: runObserver.warning }),
            journal,
            log,
            setup: workload.setup?.({ ...settings, ...test }) ?? null,
            observer: observer ?? {
              problem: (problem) => runObserver.warning(formatProblem(problem)),
            },
          });
          await cluster.start().catch(async (error: unknown) => {
            throw error instanceof NodeFailure
              ? new NodeStartError(formatProblem(error.problem))
              : error;
          });

          const { isRead, createExecutor, final } = workload;
          const clients: ClusterClients = {
            homes: nodes,
            // The workloads that read once at the end need consensus. Their nodes need not forward
            // requests to the leader, so only the leader is sure to serve clients.
            serving: final.kind === "once" ? "leader" : "each",
            open: (home) =>
              cluster.openClient(home, {
                execute: createExecutor(),
                isRead,
                timeoutMs: test.timeoutMs,
              }),
            replicas: null,
          };
          return { cluster, clients };
        },
      };
    },
  };
}

function createWorkload(
  name: string,
  { check, main, final }: MaelstromWorkload,
  settings: Values<typeof MAELSTROM_SETTINGS> & { readonly nodes: readonly string[] },
): Workload {
  const linKvTimeoutMs = Math.max(LIN_KV_TIMEOUT_FACTOR * settings.latency, LIN_KV_TIMEOUT_MIN_MS);
  return {
    name,
    check: check(settings),
    methods: [],
    timeoutMs: name === "lin-kv" ? linKvTimeoutMs : TIMEOUT_MS,
    generator: (parameters) => main({ ...settings, ...parameters }),
    ...(final.kind === "once" && {
      readBack: (keys, { concurrency }) => final.reads(keys, concurrency, settings.nodes.length),
    }),
    ...(final.kind === "until-converged" && {
      final: (keys) => eachThread(once(final.read(keys))),
      hasConverged: final.hasConverged,
    }),
  };
}

/**
 * Returns the absolute path of a program, or null if there is no such file. A name without a slash
 * is also searched for in PATH.
 */
export function findNodeProgram(bin: string, cwd = "."): string | null {
  if (existsSync(resolve(cwd, bin))) return resolve(cwd, bin);
  if (bin.includes("/")) return null;
  return which.sync(bin, { nothrow: true });
}
