/** Tests a real database from the command line. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import type { RunVerdict } from "../../../checker/judge.js";
import type { RunConfig } from "../../../src/core/test-spec.js";
import { type CommandResult, freshDir, listProcesses } from "../../cli/kvtest.js";
import { kvtestAsUser } from "../../cli/ordinary-user.js";
import { askKvtest, askKvtestAsUser } from "../../cli/resident.js";

export const runDatabase = (seed: number, ...flags: readonly string[]) =>
  runWith((args) => askKvtest(args), seed, flags);

/** The same as an ordinary user with an ordinary PATH. */
export const runDatabaseAsUser = (seed: number, ...flags: readonly string[]) =>
  runWith(askKvtestAsUser, seed, flags);

/** The same on a system that forbids user namespaces. */
export const runDatabaseWithoutNamespaces = (seed: number, ...flags: readonly string[]) =>
  runWith((args, dir) => kvtestAsUser(args, dir, { deniesNamespaces: true }), seed, flags);

async function runWith(
  run: (args: readonly string[], dir: string) => PromiseLike<CommandResult>,
  seed: number,
  flags: readonly string[],
) {
  const out = freshDir();
  const startMs = performance.now();
  const { exitCode, stdout, stderr } = await run(
    ["run", ...flags, "--seed", String(seed), "--out", out, "--json"],
    out,
  );
  if (!stdout.startsWith("{")) throw new Error(stderr);
  expect(listProcesses(out)).toEqual([]);
  const verdict = JSON.parse(stdout) as RunVerdict & { readonly dir: string };
  const { database, network } = JSON.parse(
    readFileSync(join(verdict.dir, "config.json"), "utf8"),
  ) as RunConfig;
  const version = database.version ?? "";
  return { ...verdict, exitCode, version, network, seconds: (performance.now() - startMs) / 1000 };
}
