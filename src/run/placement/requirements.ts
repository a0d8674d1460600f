/** Checks that this machine has what a test needs, before anything starts. */

import { existsSync, readFileSync } from "node:fs";
import { canMount } from "../../../nemesis/host/privileges.js";
import { explainNoSandbox } from "../../../nemesis/host/sandbox.js";
import { announceNoBoundary } from "../../cluster/node-files.js";
import { describeFix } from "../../cluster/packages.js";
import { findObstacle, HAS_PRIVATE_NETWORK, type Obstacle } from "../../cluster/private-network.js";
import { HOST_OPTIONS } from "../../config/options.js";
import type { PreparedPrograms } from "../../core/database.js";
import type { NetworkKind } from "../../core/network.js";
import { readOptions, spell } from "../../core/option.js";
import type { ResolvedTest } from "../../core/resolved-test.js";
import { hideSecrets } from "../../core/secrets.js";
import type { TestSpec } from "../../core/test-spec.js";
import { UsageError } from "../../core/usage-error.js";
import { escapeInvisible } from "../../result/diagnosis/format.js";
import { REFERENCE } from "../../store/reference/reference.js";

/** The open files of kvtest itself, including the connections that slow clients open in addition. */
const OWN_FILES = 250;
const FILES_PER_CLIENT = 2;
/** The open files for each pair of nodes that have links. */
const FILES_PER_PAIR = 4;

/**
 * Checks the limit of open files and the hosts, and finds the programs of the database. `say` is
 * called before anything that can take long.
 * @throws UsageError with what is missing
 */
export async function requireResources(
  resolved: ResolvedTest,
  say: (text: string) => void,
): Promise<PreparedPrograms | undefined> {
  const { test, database, loaded } = resolved;
  if (test.simulated === true) return undefined;
  requireLinux([resolved]);
  const { nodes, concurrency, network } = test;

  // Without enough file descriptors connections fail, which would look like a fault of the
  // database. The number is an upper estimate.
  // Maelstrom nodes talk through kvtest over their pipes, so they have no links to each other.
  const linkedPairs = test.database.messages === "maelstrom" ? nodes.length : nodes.length ** 2;
  const needed = OWN_FILES + FILES_PER_CLIENT * concurrency + FILES_PER_PAIR * linkedPairs;
  const limit = readFileLimit();
  const problems: string[] = [];
  if (needed > limit) {
    problems.push(
      `${concurrency} clients and ${nodes.length} nodes need about ${needed} open files, but the limit is ${limit} (raise it with ulimit -n, or use fewer clients)`,
    );
  }

  if (network === "hosts") {
    const { hosts } = readOptions(HOST_OPTIONS, loaded.options, []);
    if (hosts?.length !== nodes.length) {
      problems.push(
        `its nodes run on remote hosts: add --hosts with ${nodes.length} names to kvtest run`,
      );
    }
  }

  if (problems.length > 0) throw new UsageError(CANNOT_RUN, problems);
  return database.prepare?.((text) => say(escapeInvisible(hideSecrets(text))));
}

/**
 * Checks the resources of many tests, so that none starts unless all can.
 * @throws UsageError with what is missing
 */
export async function requireResourcesOfAll(
  tests: readonly ResolvedTest[],
  say: (text: string) => void,
): Promise<void> {
  requireLinux(tests);
  for (const resolved of tests) {
    await requireResources(resolved, say);
    await chooseNetwork(resolved.test, null, say);
  }
}

export const CANNOT_RUN = "this machine cannot run the test:";

/** The command line answers this error by offering to run all `tests` in a container. */
export class NeedsLinux extends UsageError {
  readonly tests: readonly ResolvedTest[];

  constructor(problem: string, tests: readonly ResolvedTest[]) {
    super(CANNOT_RUN, [problem]);
    this.name = "NeedsLinux";
    this.tests = tests;
  }
}

/** @throws NeedsLinux if one of the tests cannot run on this operating system */
function requireLinux(tests: readonly ResolvedTest[]): void {
  if (process.platform === "linux") return;

  for (const { test } of tests) {
    const { simulated, network, database } = test;
    if (simulated === true) continue;
    if (network === "namespaces" || database.image !== undefined) {
      throw new NeedsLinux(`this test of ${database.name} requires Linux`, tests);
    }
    if (process.platform === "win32") {
      const hint = database.name === REFERENCE ? ` (with ${spell("simulate")} it needs none)` : "";
      throw new NeedsLinux(
        `Windows lacks the signals with which this test controls its nodes${hint}`,
        tests,
      );
    }
  }
}

/**
 * The limit of open files of this process. Node raises the soft limit to the hard one when it
 * starts.
 */
function readFileLimit(): number {
  const file = "/proc/self/limits";
  const limit = existsSync(file)
    ? /^Max open files\s+(\d+)/m.exec(readFileSync(file, "utf8"))?.[1]
    : undefined;
  return limit === undefined ? Number.POSITIVE_INFINITY : Number(limit);
}

let machineObstacle: Promise<Obstacle | null> | undefined;

/**
 * Resolves with the network of a test that runs in this process, or with "outside" if the test must
 * move into a private network first. Warns if the test must do without a private network.
 * `cannotMove` says why the test cannot leave this process.
 *
 * @throws UsageError if the test requires namespaces and they are unavailable
 */
export async function chooseNetwork(
  { network, database }: TestSpec,
  cannotMove: Obstacle | null,
  warn: (text: string) => void,
): Promise<NetworkKind | "outside"> {
  if (network !== undefined && network !== "namespaces") return network;
  if (HAS_PRIVATE_NETWORK) return "namespaces";

  machineObstacle ??= findObstacle();
  const ofMachine = await machineObstacle;
  const obstacle = ofMachine ?? cannotMove;
  if (obstacle === null) return "outside";

  if (network === undefined) {
    // A machine without namespaces may lack sandboxes too. One warning then names both limits.
    const lacksSandbox = ofMachine !== null && (await explainNoSandbox()) !== null;
    const aboutFiles = lacksSandbox ? ` and ${announceNoBoundary()}` : "";
    // "{peers}" is printed as it is: users know it as a placeholder of their definition.
    warn(
      `no private namespaces (${obstacle.why}), so partitions cut only the links to {peers}${aboutFiles}; to fix it: ${describeFix(obstacle)}`,
    );
    return "proxies";
  }

  // Root can create the namespaces of the nodes from here.
  if (ofMachine === null && canMount()) return network;
  throw new UsageError(CANNOT_RUN, [
    `${database.name === REFERENCE ? `${spell("network")} namespaces` : database.name} requires a network namespace for each node: ${obstacle.why}`,
    `to fix it: ${describeFix(obstacle)}`,
  ]);
}
