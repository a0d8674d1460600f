/** Describes the tested configuration as text. */

import type { RunConfig } from "../config/config.js";
import { definitionOf } from "../workload/workload.js";
import { formatDuration, formatList } from "./chart/format.js";
import { formatCount } from "../../checker/base/text.js";
import type { RunVerdict } from "../../checker/judge.js";

/** `etcd 3.4.23; reads=linearizable`. */
export const describeStore = ({ database: { name, version, settings } }: RunConfig): string =>
  [version === null ? name : `${name} ${version}`, ...settings].join("; ");

export const describeWorkloadName = ({ maelstrom, workload }: Pick<RunConfig, "maelstrom" | "workload">): string =>
  maelstrom?.workload ?? (workload.name === "custom" ? workload.title : workload.name);

/** `register, 5 keys, values 0 to 4`. */
export const describeWorkload = ({ workload }: RunConfig): string =>
  workload.name === "custom"
    ? `${workload.title}: ${Object.keys(workload.operations).join(", ")}`
    : [
        workload.name,
        ...(definitionOf(workload)?.describe?.(workload) ?? Object.entries(workload).flatMap(setting)),
      ].join(", ");

/** `maxTxnLength: 4` -> `max txn length 4`. */
const setting = ([name, value]: readonly [string, unknown]): readonly string[] =>
  name === "name" ? [] : [`${name.replace(/[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`)} ${String(value)}`];

export const describeNemesis = (config: RunConfig): string => {
  const { faults, partitions, intervalMs } = config.nemesis;
  if (faults.length === 0) return "no faults";
  const names = faults.map((f) =>
    f === "custom"
      ? (config.nemesis.custom ?? []).join(", ")
      : f === "partition" && partitions.length > 0
        ? `partition (${partitions.join(", ")})`
        : f,
  );
  return `${formatList(names)}, one of a kind about every ${formatDuration(intervalMs)}`;
};

/** What a verdict is about. */
export interface Subject {
  readonly database: string;
  /** Null: not known. */
  readonly version: string | null;
  readonly nodes: number;
  readonly settings: readonly string[];
  readonly expected: readonly string[];
}

export function describeSubject(config: RunConfig, verdict: RunVerdict | null = null): Subject {
  const { database, nodes, workload, claims, limits = [], checkers = [] } = config;
  const models = "consistency" in workload ? (workload.consistency ?? []) : [];
  const named = claims.flatMap((claim) =>
    ["consistency", "isolation"].includes(claim) && models.length > 0 ? models : claim,
  );
  // The run may have found nodes that serve no clients but answer reads.
  if (verdict?.claims.includes("converges") === true) named.push("converges");
  const { name, version, settings } = database;
  return {
    database: name,
    version,
    settings,
    nodes: nodes.length,
    expected: [...new Set([...named, ...checkers, ...limits])],
  };
}

/** `etcd 3.4.23, 3 nodes (reads=linearizable)`. */
export const formatSubject = ({ database, version, nodes, settings }: Subject): string =>
  `${database}${version === null ? "" : ` ${version}`}, ${formatCount(nodes, "node")}${settings.length === 0 ? "" : ` (${settings.join("; ")})`}`;
