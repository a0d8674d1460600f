/** Describes the tested configuration as text. */

import type * as z from "zod";
import { formatCount } from "../../../checker/base/text.js";
import type { RunVerdict } from "../../../checker/judge.js";
import type { RunConfig, TestSpec } from "../../core/test-spec.js";
import { formatList } from "./format.js";
import type { subjectSchema } from "./result-schemas.js";

/** Describes the database and its settings, as in `etcd 3.4.23; reads=linearizable`. */
export const describeStore = ({
  database: { name, title = name, version, description },
}: RunConfig): string =>
  [version === null ? title : `${title} ${version}`, ...description].join("; ");

/** Describes the workload, as in `register, 5 keys, values 0 to 4`. */
export const describeWorkload = ({
  workload: { name, operations, description },
}: RunConfig): string =>
  operations === undefined
    ? [name, ...description].join(", ")
    : `${name}: ${Object.keys(operations).join(", ")}`;

/** Lists the kinds of faults. */
export const describeNemesis = (config: RunConfig): string => {
  const { faults, partitions } = config.nemesis;
  if (faults.length === 0) return "no faults";

  const names = faults.map((f) =>
    f === "partition" && partitions.length > 0 ? `partition (${partitions.join(", ")})` : f,
  );
  return formatList(names);
};

/** What a verdict is about. */
export type TestedSystem = Readonly<z.output<typeof subjectSchema>>;

/** Says what was tested, and what was expected of it. */
export function describeSubject(config: TestSpec, verdict: RunVerdict | null = null): TestedSystem {
  const { database, nodes, workload, expectedChecks, limits = [], checkers = [] } = config;
  const models = workload.check?.consistency ?? [];
  const named = expectedChecks.flatMap((checkName) =>
    ["consistency", "isolation"].includes(checkName) && models.length > 0 ? models : checkName,
  );

  // The run may have found nodes that serve no clients but answer reads.
  if (verdict?.expectedChecks.includes("converges") === true) named.push("converges");
  if (verdict?.expectedChecks.includes("durable") === true) named.push("durable");

  const { name, title = name, version, description } = database;
  return {
    database: title,
    version,
    settings: description,
    nodes: nodes.length,
    simulated: config.simulated,
    expected: [...new Set([...named, ...checkers, ...limits])],
  };
}

/** Names the database and its size, as in `etcd 3.4.23, 3 nodes`. */
export function formatSubject({ database, version, nodes, simulated }: TestedSystem): string {
  const name = version === null ? database : `${database} ${version}`;
  return `${name}, ${formatCount(nodes, "node")}${simulated ? ", simulated" : ""}`;
}
