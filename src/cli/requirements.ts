/** Checks that this machine has what a test needs, before anything starts. */

import { existsSync, readFileSync } from "node:fs";
import { choosePrograms } from "../adapter/choose-programs.js";
import { ProgramError } from "../definition/installed-program.js";
import { hideSecrets } from "../core/secrets.js";
import { HAS_PRIVATE_NETWORK } from "../cluster/private-network.js";
import type { TestConfig } from "../config/flags.js";
import { UsageError } from "./exit.js";
import { listMissing } from "../doctor/packages.js";
import { enterPrivateNetwork, type Placed } from "./private-network.js";

type Demand = Pick<TestConfig, "nodes" | "concurrency" | "simulated"> &
  Placed & {
    /** The value of --hosts. Absent: not given. */
    readonly hosts?: string | undefined;
  };

/**
 * Call it before any other output, because the command may start again in private namespaces.
 *
 * @throws UsageError with everything that is missing; AlreadyDone, see `enterPrivateNetwork`
 */
export async function requireResources(tests: readonly Demand[], { runsHere = true } = {}): Promise<void> {
  const real = tests.filter(({ simulated }) => simulated !== true);
  const problems = new Set(
    real.map((test) => findFileLimitProblem(test, readFileLimit())).filter((text) => text !== null),
  );
  const said = new Set<string>();
  const say = (text: string): void => {
    // The process outside has said the same.
    if (!said.has(text) && !HAS_PRIVATE_NETWORK) process.stderr.write(`${hideSecrets(text)}\n`);
    said.add(text);
  };
  for (const { database, network } of real) {
    if (database === undefined || database === null) continue;
    try {
      for (const note of database.notes ?? []) say(note);
      for (const note of (await choosePrograms(database, say)).notes ?? []) say(note);
    } catch (error) {
      if (!(error instanceof ProgramError)) throw error;
      problems.add(error.message);
      continue;
    }
    const programs = network === "hosts" ? [] : database.programs;
    for (const problem of listMissing({ programs, packages: database.packages })) problems.add(problem);
  }
  for (const { network, nodes, hosts } of real)
    if (network === "hosts" && hosts?.split(",").length !== nodes.length)
      problems.add(`its nodes run on remote hosts: add --hosts with ${nodes.length} names to kvtest run`);
  if (problems.size > 0) throw new UsageError("this machine cannot run the test:", [...problems]);
  await enterPrivateNetwork(real, runsHere);
}

/**
 * Without enough file descriptors connections fail, which would look like a fault of the database. The number is an upper
 * estimate: a hundred for kvtest itself, two connections for each client, and four for each pair of nodes.
 */
function findFileLimitProblem({ nodes, concurrency }: Demand, limit: number): string | null {
  const needed = 100 + 2 * concurrency + 4 * nodes.length ** 2;
  if (needed <= limit) return null;
  return `${concurrency} clients and ${nodes.length} nodes need about ${needed} open files, but the limit is ${limit} (raise it with ulimit -n, or use fewer clients)`;
}

/** The limit of open files of this process. Node raises the soft limit to the hard one when it starts. */
function readFileLimit(): number {
  const file = "/proc/self/limits";
  const limit = existsSync(file) ? /^Max open files\s+(\d+)/m.exec(readFileSync(file, "utf8"))?.[1] : undefined;
  return limit === undefined ? Number.POSITIVE_INFINITY : Number(limit);
}
