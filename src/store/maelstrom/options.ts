/**
 * Translates the options of `maelstrom test` into those of a test. Names and defaults are
 * Maelstrom's.
 */

import { NODES_MIN, type PartitionPattern } from "../../../nemesis/schedule/grudge.js";
import { type Given, integer, list, option, readOptions, text } from "../../core/option.js";
import { NAMED_NODES_MAX } from "../../core/test-spec.js";
import { MAELSTROM_SETTINGS } from "./create-database.js";

export const MAELSTROM_OPTIONS = {
  bin: option("the program of a node", text(), { placeholder: "<file>" }),
  nodeCount: option(
    "number of nodes, called n0, n1, ... (default: see --nodes)",
    integer({ min: 1, max: NAMED_NODES_MAX }),
  ),
  nodes: option("names of the nodes", list(), {
    placeholder: "<names>",
    default: "n1,n2,n3,n4,n5",
  }),
  rate: option("requests per second of all clients together", text(), {
    placeholder: "<ops/s>",
    default: 5,
  }),
  timeLimit: option("duration of the main phase", text(), { placeholder: "<s>", default: 60 }),
  recoveryTimeout: option(
    "how long the nodes may take to serve and to agree at the end (default: 60 s to agree)",
    text(),
    { placeholder: "<s>" },
  ),
  concurrency: option("number of clients; 2n: two per node", text(), {
    placeholder: "<n>",
    default: "1n",
  }),
  nemesis: option("partition, kill, pause, delay, packet, clock, disk, ...", list(), {
    placeholder: "<faults>",
    default: "none",
  }),
  testCount: option(
    "number of tests; with --seed, all of them use this seed",
    integer({ min: 1, max: 1e6 }),
    {
      default: 1,
    },
  ),
  seed: option("seed of the requests, faults and latencies (default: random)", text(), {
    placeholder: "<n>",
  }),
};

const NETWORK_FAULTS = ["partition", "delay", "packet"];
/** The partitions that Maelstrom draws from. */
const PARTITIONS: readonly PartitionPattern[] = [
  "one",
  "minority-third",
  "majority",
  "majorities-ring",
];

/**
 * Translates the command line of `maelstrom test`. `given` has the options of `MAELSTROM_OPTIONS`,
 * and also the workload, `node` and the settings. The returned options are validated later, with
 * the test.
 */
export function translateMaelstromOptions(
  given: Given,
  problems: string[],
): { readonly options: Given; readonly bin: string | undefined; readonly testCount: number } {
  const { bin, nodeCount, testCount, ...options } = readOptions(
    MAELSTROM_OPTIONS,
    { ...given, nodes: given["node"] ?? given["nodes"] },
    problems,
  );
  if (bin === undefined) {
    problems.push("--bin is missing (expected the program of a node, such as --bin ./echo.py)");
  }

  const nodes =
    nodeCount === undefined ? options.nodes : Array.from({ length: nodeCount }, (_, i) => `n${i}`);
  const perNode = /^(\d+)n$/.exec(options.concurrency)?.[1];
  // A single node has no links, so its network faults are dropped. They are no error, because
  // Maelstrom accepts `--node-count 1 --nemesis partition`.
  const nemesis = options.nemesis.filter(
    (kind) => kind !== "none" && (nodes.length > 1 || !NETWORK_FAULTS.includes(kind)),
  );

  // Each setting is validated here, so that its problems name it as a flag and not as `--set`.
  const settings = Object.entries(MAELSTROM_SETTINGS).flatMap(([name, schema]) => {
    const problemsBefore = problems.length;
    readOptions({ [name]: schema }, given, problems);
    const isUsable = given[name] !== undefined && problems.length === problemsBefore;
    return isUsable ? [[name, given[name]] as const] : [];
  });

  const patterns = PARTITIONS.filter((pattern) => NODES_MIN[pattern] <= nodes.length);
  return {
    bin,
    testCount,
    options: {
      ...options,
      workload: given["workload"],
      nodes,
      concurrency: perNode === undefined ? options.concurrency : Number(perNode) * nodes.length,
      nemesis: nemesis.length === 0 ? "none" : nemesis,
      set: {
        ...Object.fromEntries(settings),
        ...(nemesis.includes("partition") && { "partition.patterns": patterns }),
      },
    },
  };
}
