/** Runs the preflight on a cluster that has just started, and decides whether the run goes on. */

import type { NodeExit } from "../../../checker/run/run-record.js";
import type { ShapeName } from "../../../checker/shapes.js";
import type { StartContext } from "../../core/database.js";
import { PROBE_PREFIX } from "../../run/prober.js";
import type { ChosenDatabase } from "../configure.js";
import { findEndpoint, listEndpoints, type ReachableCluster } from "../reachable-cluster.js";
import { listShellLimits } from "../templates/shell.js";
import {
  DefinitionError,
  type PreflightOptions,
  type PreflightResult,
  runPreflight,
} from "./preflight.js";
import type { TriedShapes } from "./try-shapes.js";

const EXIT_LINES = 8;

/**
 * Runs the preflight while it watches for exits. If a node exits after the requests have worked,
 * that is the database's failure and explains what follows, so no mistake is reported.
 */
export async function inspectCluster(
  cluster: ReachableCluster,
  {
    definition,
    keyPrefix,
    ...options
  }: Omit<PreflightOptions, "endpoints" | "findEndpoint" | "boundary" | "time">,
): Promise<PreflightResult & { readonly exits: readonly NodeExit[] }> {
  const exits: NodeExit[] = [];
  const stopWatching = cluster.watchExits?.((exit) => void exits.push(exit));
  const result = await runPreflight({
    definition,
    endpoints: listEndpoints(cluster),
    boundary: cluster.boundary,
    findEndpoint: (url) => findEndpoint(cluster, definition, url),
    keyPrefix: `${keyPrefix}${PROBE_PREFIX}P`,
    ...options,
    exits,
    time: cluster.time,
  }).finally(stopWatching);

  const [exit] = exits;
  const { mistake } = result;
  if (mistake === null || (result.hasWorked && exit?.allowed === null)) {
    return { ...result, mistake: null, exits };
  }

  const output = exit
    ? [
        `${exit.node} exited (${exit.status}):`,
        ...exit.log.slice(-EXIT_LINES).map((line) => `  ${line}`),
      ]
    : [];
  const evidence = [...(mistake.evidence ?? []), ...output];
  const hint =
    mistake.correction === undefined ? (cluster.explainFiles?.(evidence.join("\n")) ?? null) : null;
  return { ...result, mistake: { ...mistake, evidence, ...(hint !== null && { hint }) }, exits };
}

/**
 * Runs the preflight if the test has one. Without it, `writers` is null.
 * @throws DefinitionError if the definition does not fit the database
 */
export async function checkDefinition(
  cluster: ReachableCluster,
  { definition, locate, cwd }: ChosenDatabase,
  {
    test,
    keyPrefix,
    observer,
    skipsPreflight = false,
    signal = new AbortController().signal,
  }: StartContext,
  shapes: readonly ShapeName[],
  isOneByOne: boolean,
): Promise<{
  readonly writers: readonly string[] | null;
  readonly unreadable: readonly string[];
  readonly exits: readonly NodeExit[];
  /** Null if the shapes were not tried. */
  readonly data: TriedShapes | null;
}> {
  const skipped = { writers: null, unreadable: [], exits: [], data: null };
  const { client, shell, preflight = true, clientNodes = test.nodes, writeNodes } = definition;
  for (const limit of shell === undefined ? [] : listShellLimits(shell)) observer.warning(limit);
  // In a custom workload, the methods of a client may mean anything.
  if (!preflight || skipsPreflight || (client !== undefined && !test.workload.isBuiltIn)) {
    return skipped;
  }

  const options = {
    cwd,
    keyPrefix,
    signal,
    shapes,
    isOneByOne,
    isFresh: test.claims.includes("linearizable"),
  };
  const result = await inspectCluster(cluster, { definition, ...options }).catch(
    (error: unknown) => {
      if (!signal.aborted) throw error;
      return null;
    },
  );
  if (result === null) return skipped;

  const { mistake, warnings, writers } = result;
  if (mistake !== null) throw new DefinitionError(definition.name, mistake, locate);
  for (const warning of warnings) observer.warning(warning);
  const hasFollowers =
    writeNodes === undefined &&
    clientNodes !== "leader" &&
    writers.length > 0 &&
    writers.length < clientNodes.length;
  if (hasFollowers) {
    observer.warning(
      `only ${writers.join(", ")} accepted writes, so they go to the nodes that do (writeNodes: leader)`,
    );
  }
  return result;
}
