/** Decides whether a command continues in private namespaces, and waits for it there. */

import { once } from "node:events";
import { constants } from "node:os";
import { canMount } from "../../nemesis/host/privileges.js";
import { exportChoices } from "../adapter/choose-programs.js";
import type { DatabaseDefinition } from "../definition/database.js";
import {
  findObstacle,
  HAS_PRIVATE_NETWORK,
  type Obstacle,
  restartInPrivateNetwork,
} from "../cluster/private-network.js";
import type { TestConfig } from "../config/flags.js";
import { AlreadyDone, UsageError } from "./exit.js";
import { openReport } from "./open-report.js";
import { describeFix } from "../doctor/packages.js";

export type Placed = Pick<TestConfig, "network"> & {
  /** Absent: the reference store. */
  readonly database?: DatabaseDefinition | null | undefined;
};

const isExternal = ({ database }: Placed): boolean => database !== undefined && database !== null;

/**
 * Returns if the tests can run in this process, after saying so if they must do without namespaces.
 *
 * @param runsHere false: they run in child processes, which decide again
 * @throws AlreadyDone when the command has run in private namespaces; UsageError if a test requires them in vain
 */
export async function enterPrivateNetwork(tests: readonly Placed[], runsHere: boolean): Promise<void> {
  const required = tests.find(({ network }) => network === "namespaces");
  const prefers = tests.some((test) => test.network === undefined && isExternal(test));
  if (HAS_PRIVATE_NETWORK || (required === undefined && !prefers)) return;
  const obstacle = await findObstacle();
  const conflict = obstacle === null && runsHere ? findConflict(tests) : null;
  const problem = obstacle ?? conflict;
  if (problem === null) {
    if (runsHere) throw new AlreadyDone(await continueInPrivateNetwork());
    return;
  }
  if (required !== undefined && (conflict === null || !canMount()))
    throw new UsageError("this machine cannot run the test:", [
      `${required.database?.name ?? "--network namespaces"} requires a network namespace for each node: ${problem.why}`,
      `to fix it: ${describeFix(problem)}`,
    ]);
  if (prefers)
    process.stderr.write(
      `no private namespaces (${problem.why}), so partitions cut only the links to {peers}; to fix it: ${describeFix(problem)}\n`,
    );
}

/** Why this command cannot be started again in another network; null: it can. */
function findConflict(tests: readonly Placed[]): Obstacle | null {
  const needsThisNetwork = (test: Placed): boolean =>
    test.network === "hosts" || (isExternal(test) && (test.network === "links" || test.network === "direct"));
  if (tests.some(needsThisNetwork))
    return {
      why: "other tests need the network of this machine",
      fix: "run them separately with --only",
      packages: [],
    };
  const pipe = process.argv.find((argument) => /(?:^|=)\/(?:dev\/stdin|dev\/fd\/|proc\/self\/fd\/)/.test(argument));
  return pipe === undefined ? null : { why: `${pipe} can be read only once`, fix: "use a file", packages: [] };
}

/** Resolves with the exit code. */
async function continueInPrivateNetwork(): Promise<number> {
  const child = restartInPrivateNetwork(exportChoices());
  const signals = ["SIGINT", "SIGTERM", "SIGHUP", "SIGWINCH"] as const;
  const forward = (signal: NodeJS.Signals): void => void child.kill(signal);
  for (const signal of signals) process.on(signal, forward);
  const opened: Promise<void>[] = [];
  // Sent by `openReport`.
  child.on("message", (file) => void opened.push(openReport(file as string)));
  const [code, signal] = (await once(child, "close")) as [number | null, NodeJS.Signals | null];
  for (const one of signals) process.off(one, forward);
  await Promise.all(opened);
  // As a shell reports it. 1 would mean a violation.
  return code ?? 128 + constants.signals[signal!];
}
