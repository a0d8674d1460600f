/**
 * Runs the smoke test on a cluster that has just started, and decides whether the run goes on. The
 * smoke test sends a few requests (probes) to find mistakes in the definition of the database.
 */

import { isEqual } from "es-toolkit";
import { errorMessage } from "../../../../checker/base/text.js";
import { quoteCause } from "../../../../checker/run/exit-cause.js";
import { REPAIR_MS, type StartContext } from "../../../core/database.js";
import { findConvergenceLimit } from "../../../core/expectation.js";
import type { TestSpec } from "../../../core/test-spec.js";
import type { Suspicion } from "../../../core/usage-error.js";
import { followFailures } from "../../../result/directory/node-logs.js";
import type { ChosenDatabase } from "../configure.js";
import type { DatabaseDefinition } from "../definition.js";
import type { ReachableCluster } from "../reachable-cluster.js";
import { listShellLimits } from "../templates/shell.js";
import { listWarnings } from "./diagnose.js";
import { DefinitionError, type Mistake } from "./mistake.js";
import { runProbes } from "./probes.js";
import { type SmokeTestOptions, Survey } from "./survey.js";

export interface SmokeTestResult {
  readonly survey: Survey;
  /** Null if the definition fits. */
  readonly mistake: Mistake | null;
  /** What looked like a mistake at first. */
  readonly doubted: readonly Mistake[];
}

/** The last lines of a node's log usually say why it has exited. */
const EXIT_LINES = 8;

/**
 * Runs the probes, and adds to a mistake what the cluster knows about its cause. A crash is the
 * database's failure and explains what follows, so it ends the probes, and no mistake is reported.
 */
export async function inspectCluster(
  cluster: ReachableCluster,
  options: SmokeTestOptions,
): Promise<SmokeTestResult> {
  const { survey, mistake, doubted } = await probeUntilConfirmed(cluster, options);
  if (mistake === null || survey.hasFailed) return { survey, mistake: null, doubted };

  const [exit] = survey.exits;
  const evidence = [...(mistake.evidence ?? [])];
  if (exit !== undefined) {
    const output = quoteCause(exit, EXIT_LINES).map((line) => `  ${line}`);
    evidence.push(`${exit.node} exited (${exit.status}):`, ...output);
  }
  const hint =
    mistake.correction === undefined ? cluster.explainFiles?.(evidence.join("\n")) : null;
  return { survey, mistake: { ...mistake, evidence, hint }, doubted };
}

/**
 * A node that is in an election, or has just lost one, refuses what it would otherwise do. So a mistake
 * that rests on a failed request counts only if the probes show it again. They begin by finding the
 * nodes that accept writes now.
 */
async function probeUntilConfirmed(
  cluster: ReachableCluster,
  options: SmokeTestOptions,
): Promise<SmokeTestResult> {
  const surveys: Survey[] = [];
  const stopWatching = cluster.watchExits?.((exit) => {
    for (const survey of surveys) {
      survey.exits.push(exit);
      survey.endAfterCrash();
    }
  });

  const probe = async (doubted: readonly Mistake[]): Promise<SmokeTestResult> => {
    const survey = new Survey(cluster, { ...options, round: surveys.length });
    surveys.push(survey);

    let later: SmokeTestResult | undefined;
    const mistake = await runProbes(survey, async (doubt) => {
      if (doubted.some(({ field }) => isEqual(field, doubt.field))) return false;

      // If the store no longer works at all, only this survey knows that it once did.
      const again = await probe([...doubted, doubt]);
      if (again.survey.hasWorked) later = again;
      return later !== undefined;
    });
    return later ?? { survey, mistake, doubted };
  };
  return probe([]).finally(stopWatching);
}

/**
 * Runs the smoke test of a test. Resolves with null if the test has none, or was interrupted.
 * @throws DefinitionError if the definition does not fit the database
 */
export async function checkDefinition(
  cluster: ReachableCluster,
  { definition, locate, cwd }: ChosenDatabase,
  context: StartContext,
  edgeCaseOptions: Partial<SmokeTestOptions>,
): Promise<Survey | null> {
  const { test, keyPrefix, observer, signal = new AbortController().signal } = context;
  const { client, shell, smokeTest = true } = definition;
  for (const limit of shell === undefined ? [] : listShellLimits(shell)) observer.warning(limit);

  // In a custom workload, the methods of a client may mean anything.
  const hasOwnMeaning = client !== undefined && !test.workload.isBuiltIn;
  if (!smokeTest || context.skipsSmokeTest === true || hasOwnMeaning) return null;

  const findLogged = followFailures(context.dir);
  const options = { definition, cwd, keyPrefix, signal, observer, findLogged, ...edgeCaseOptions };
  try {
    const { survey, mistake, doubted } = await inspectCluster(cluster, {
      ...options,
      endsAtHang: true,
      // Only other clusters can show that the store is to blame for a missed write, and not the definition.
      allowedLagMs: context.allowsLag === true ? findAllowedLag(test, definition) : undefined,
      onMissedWrite: (leftMs) => observer.waiting("missed first write", leftMs),
    });
    if (mistake !== null) {
      const error = new DefinitionError(definition.name, mistake, locate);
      throw Object.assign(error, { suspicion: findSuspicion(survey, mistake) });
    }
    // Without the prefix of its keys, a warning is the same for all clusters, and is printed once.
    const warnings = listWarnings(survey);
    const passed = doubted
      .filter(({ field }) => !warnings.some(({ doubt }) => isEqual(doubt?.field, field)))
      .map(({ evidence = [] }) => ({
        warning: `smoke test: a second try did not get this reply again: ${evidence.join("; ")}`,
      }));
    for (const { warning } of [...passed, ...warnings]) {
      observer.warning(keyPrefix === "" ? warning : warning.replaceAll(keyPrefix, "…"));
    }
    if (survey.hang !== null) {
      const { f, error } = survey.hang;
      observer.warning(
        `the smoke test ends early, because ${f}s have worked and now get ${errorMessage(error)}`,
      );
    }
    return survey;
  } catch (error) {
    if (signal.aborted) return null;
    throw error;
  }
}

/** For how long the test lets reads miss an acknowledged write, in ms. Undefined if it sets no limit. */
function findAllowedLag(
  { expectedChecks, limits = [] }: TestSpec,
  { clientNodes }: DatabaseDefinition,
): number | undefined {
  const isFresh = expectedChecks.includes("linearizable");
  // The smoke test also reads at followers, which only have to converge if clients use the leader.
  if (isFresh && clientNodes !== "leader") return 0;
  if (!isFresh && !expectedChecks.includes("converges")) return undefined;
  return findConvergenceLimit(limits) ?? REPAIR_MS;
}

/** What the store is to blame for, if the definition works on other clusters. */
function findSuspicion(survey: Survey, mistake: Mistake): Suspicion | undefined {
  const exit = survey.exits.find(({ allowed }) => allowed === null);
  if (exit !== undefined) return { exit };

  const { problem: what, evidence: exchanges = [], missed } = mistake;
  const { allowedLagMs = Infinity } = survey.options;
  if (missed !== undefined && missed.waitedMs >= allowedLagMs) {
    return { missed: { what, node: missed.node, exchanges } };
  }
  return survey.hasMissedWrite ? {} : undefined;
}
