/** Gets the cluster of `kvtest shell`: a new one, that of another shell, or one that replays a defect. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { invalidValue } from "../../checker/base/text.js";
import { NodeStartError } from "../cluster/node.js";
import { requireDatabase } from "../config/load.js";
import { withOptions } from "../config/options.js";
import { restoreTest } from "../config/resolve-test.js";
import type { GivenOptions } from "../core/option.js";
import { KVTEST } from "../core/own-command.js";
import { requireValue } from "../core/usage-error.js";
import {
  joinCluster,
  listClusters,
  type SharedCluster,
  shareCluster,
} from "../debug/shell/channel.js";
import { ClusterGone, describeCluster, HeldRun } from "../debug/shell/held-run.js";
import { type PlainTest, resolvePlainTest } from "../debug/shell/plain-test.js";
import { planReplay, type Replay } from "../debug/shell/replay.js";
import { ReplayedCluster } from "../debug/shell/replayed-cluster.js";
import { openShellFolder } from "../debug/shell/shell-folder.js";
import { type SessionOptions, StoreSession } from "../debug/shell/store-session.js";
import { requireResourcesOfAll } from "../run/placement/requirements.js";
import { EXIT, UsageError, warn } from "./exit.js";
import { planRepetition, splitLike } from "./like.js";
import { print, runPrompt } from "./shell-prompt.js";
import { handleShutdown } from "./signals.js";

export interface StoreShellFlags {
  readonly db?: string;
  readonly like?: string;
  readonly join?: string;
  readonly step?: boolean;
  readonly out?: string;
  readonly node: string | undefined;
  readonly timeoutMs: number;
  readonly forMs: number;
  readonly options: GivenOptions;
}

interface OpenedShell extends StoreShellFlags, SessionOptions {
  readonly out: string;
}

/** Resolves with the exit code, which is 2 if the defect was to show and has not. */
export async function runStoreShell(flags: StoreShellFlags): Promise<number> {
  const attend = await prepare(flags);
  const folder = openShellFolder(flags.out);
  const shutdown = handleShutdown(() => undefined);
  const { signal } = shutdown;
  try {
    return await attend({ ...flags, ...folder, signal, hasTerminal: process.stdin.isTTY });
  } catch (error) {
    if (error instanceof ClusterGone && signal.aborted) return EXIT.unknown;
    if (!(error instanceof NodeStartError || error instanceof ClusterGone)) throw error;
    const hint = (flags.out ?? flags.join) === undefined ? ["--out DIR keeps the logs"] : [];
    throw new UsageError(
      flags.join === undefined ? "cannot open a shell:" : "the other shell has left:",
      [error.message, ...hint],
    );
  } finally {
    await folder.guardian.close();
    shutdown.release();
  }
}

/** Checks the flags before anything starts, and returns what runs their kind of shell. */
async function prepare(flags: StoreShellFlags): Promise<(shell: OpenedShell) => Promise<number>> {
  const { db, like, join: id, options, node } = flags;
  if (id !== undefined) {
    await requireOpenShell(id);
    return (shell) => attendJoined(id, shell);
  }

  const source =
    like === undefined
      ? resolvePlainTest(await requireDatabase(db), options)
      : await readReplay(like, flags);
  const { resolved } = "buildTest" in source ? source.buildTest(0) : source;
  requireNode(node, resolved.test.nodes);
  await requireResourcesOfAll([resolved], warn);
  return (shell) =>
    "buildTest" in source ? attendReplay(source, shell) : attendNew(source, shell);
}

async function requireOpenShell(id: string): Promise<void> {
  const ids = await listClusters();
  if (ids.includes(id)) return;
  const hint = ids.length === 0 ? "no other shell is open" : `expected ${ids.join(" or ")}`;
  throw new UsageError("invalid options:", [invalidValue("--join", id, hint)]);
}

function requireNode(node: string | undefined, names: readonly string[]): void {
  if (node === undefined || names.includes(node)) return;
  throw new UsageError("cannot open a shell:", [
    `no node ${node} (expected one of ${names.join(", ")})`,
  ]);
}

async function readReplay(path: string, { db, options }: StoreShellFlags): Promise<Replay> {
  const like = splitLike(path);
  const { set, ...others } = options;
  const recorded = await planRepetition(like.dir, db, others);
  if (recorded.test.simulated === true) {
    throw new UsageError("cannot open a shell:", [
      `${like.dir} was simulated, and so has no processes (expected a run without --simulate)`,
    ]);
  }

  // A setting such as the level of the log replaces the recorded one.
  const changed = set && restoreTest(withOptions(recorded.loaded, { set }), recorded);
  return planReplay(changed ? requireValue(changed, "invalid options:") : recorded, like);
}

async function attendNew({ resolved, controls }: PlainTest, shell: OpenedShell): Promise<number> {
  const { out, signal, hasTerminal } = shell;
  const run = new HeldRun(resolved, { ...controls, out, signal, observer: { warning: warn } });
  const session = new StoreSession(run, shell, shell.node);
  let shared: SharedCluster | undefined;
  try {
    await run.started;
    if (resolved.test.database.isBuiltIn) {
      shared = await shareCluster(run);
      const addresses = await writeAddresses(run, out);
      const title = resolved.test.database.description.join("; ");
      const invitation = `Another client: ${KVTEST} shell --join ${shared.id}`;
      if (hasTerminal) print([title, ...addresses, invitation]);
    } else {
      // The output of a script is only what its commands return.
      const nodes = await session.do({ kind: "nodes" });
      if (hasTerminal) print(nodes);
      else process.stderr.write(`${nodes.join("\n")}\n`);
    }

    await runPrompt(session, signal);
    return EXIT.valid;
  } finally {
    shared?.close();
    await run.end().catch(() => undefined);
  }
}

/** A script finds the HTTP addresses of the reference store in a file. Returns its lines. */
async function writeAddresses(run: HeldRun, out: string): Promise<readonly string[]> {
  const { nodes } = await describeCluster(run);
  const lines = nodes.map(
    ({ name, address }) => `  ${name}  http://${address?.host}:${address?.port}`,
  );
  writeFileSync(join(out, "addresses.txt"), `${lines.join("\n")}\n`);
  return lines;
}

async function attendJoined(id: string, shell: OpenedShell): Promise<number> {
  const cluster = await joinCluster(id);
  try {
    requireNode(shell.node, cluster.nodes);
    await runPrompt(new StoreSession(cluster, shell, shell.node), shell.signal);
    return EXIT.valid;
  } finally {
    cluster.close();
  }
}

async function attendReplay(replay: Replay, shell: OpenedShell): Promise<number> {
  const { step, node, signal } = shell;
  const observer = { warning: warn, note: warn };
  const cluster = new ReplayedCluster(replay, { ...shell, observer });
  const session = new StoreSession(cluster, shell);
  try {
    if (!step) warn("rerunning the story until the defect shows");
    await cluster.start();

    if (step) print(await session.do({ kind: "story" }));
    const greeting = await session.do({ kind: step ? "nodes" : "continue" });
    if (!step && cluster.defect === null) {
      warn(`${greeting.join()}. If this code still has it, allow more time, or use --step`);
      return EXIT.unknown;
    }
    print(greeting);

    if (node !== undefined) session.at = node;
    await runPrompt(session, signal);
    return EXIT.valid;
  } finally {
    await cluster.end().catch(() => undefined);
  }
}
