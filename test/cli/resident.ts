/**
 * Runs commands in *residents*: processes of kvtest that stay for the next command. Half of a short
 * run is the time that Node.js takes to load and compile kvtest, and a resident spends that only once.
 *
 * Use this for claims about verdicts and their text. A claim about the process needs `kvtest`: about
 * signals, the terminal, the progress, notes on the machine, or what its end cleans up. So does one about
 * secrets, which a process remembers.
 */

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { execa } from "execa";
import { FLAGS_OF_WORKERS } from "../support/compiler-flags.js";
import { isSoakRun } from "../support/rounds.js";
import { type CommandResult, freshDir, program, repoRoot } from "./kvtest.js";
import { kvtestAsUser, prepareUser } from "./ordinary-user.js";
import type { Order } from "./resident-program.js";

type Variables = { readonly [name: string]: string };

/** Like `kvtest`, with further variables. The soak starts a process for each command, as users do. */
export const askKvtest = (
  args: readonly string[],
  cwd = repoRoot,
  env: Variables = {},
): Promise<CommandResult> =>
  isSoakRun
    ? execa(process.execPath, [program, ...args], { cwd, env, reject: false })
    : ask(OWN, args, cwd, { ...process.env, ...env });

/** Like `kvtestAsUser`. */
export const askKvtestAsUser = async (
  args: readonly string[],
  dir: string,
): Promise<CommandResult> =>
  isSoakRun ? kvtestAsUser(args, dir) : ask(OF_USER, args, dir, prepareUser(dir).env);

interface Pool {
  readonly idle: ChildProcess[];
  /** The words before the program. */
  readonly listPrefix: () => readonly string[];
}

const OWN: Pool = { idle: [], listPrefix: () => ["env"] };
const OF_USER: Pool = {
  idle: [],
  // Node.js finds the channel for messages by that variable.
  listPrefix: () => [...prepareUser(freshDir()).prefix, "NODE_CHANNEL_FD=3"],
};

function startResident({ listPrefix }: Pool): ChildProcess {
  // See ../support/compile-sources.mjs.
  const file = join(process.env["FOLDER_OF_TESTS"]!, "compiled/test/cli/resident-program.js");
  const node = [process.execPath, ...FLAGS_OF_WORKERS, file, join(repoRoot, "dist/chunks")];
  const [command, ...words] = [...listPrefix(), "NODE_OPTIONS=", ...node];
  return spawn(command!, words, { stdio: ["ignore", "ignore", "inherit", "ipc"] });
}

/**
 * These commands would start a process to get a private network. The others stay outside: a search
 * gives each worker a network of its own, and `--network` asks for another kind.
 */
const needsPrivateNetwork = (args: readonly string[]): boolean =>
  ["run", "init", "maelstrom"].includes(args[0]!) &&
  !args.some((word) => word === "--like" || word === "--network");

async function ask(
  pool: Pool,
  args: readonly string[],
  cwd: string,
  env: Order["env"],
): Promise<CommandResult> {
  const resident = pool.idle.pop() ?? startResident(pool);
  const order: Order = {
    words: [program, ...args],
    cwd,
    env,
    isPrivate: needsPrivateNetwork(args),
  };

  const ended = new AbortController();
  const onExit = (): void => ended.abort(`the resident ended during kvtest ${args.join(" ")}`);
  resident.once("exit", onExit).send(order);
  const [result] = await once(resident, "message", { signal: ended.signal });
  pool.idle.push(resident.off("exit", onExit));
  return result as CommandResult;
}
