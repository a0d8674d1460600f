/** Finds and starts other programs, such as the system tools ip, nft and mount. */

import { delimiter } from "node:path";
import { execa, type Options, type Subprocess } from "execa";
import which from "which";

/** System tools take milliseconds, so a tool that takes this long is taken to hang. */
export const TOOL_TIMEOUT_MS = 10_000;

/**
 * Runs a tool and resolves with its standard output.
 * @throws with the standard error if the tool fails
 */
export async function runSystemTool(
  program: string,
  args: readonly string[],
  input = "",
): Promise<string> {
  const file = findExecutable(program) ?? program;
  const result = await runWithin(TOOL_TIMEOUT_MS, [file, ...args], { input });
  if (result.exitCode === 0) return result.stdout;
  throw new Error(`${program} ${args.join(" ")}: ${quoteFailure(result)}`, { cause: result.cause });
}

/**
 * Runs a command, and ends it after `timeoutMs`. A failure is a result too, so this never rejects.
 * Without `input`, the standard input is empty. `env` replaces the environment of this process.
 */
export function runWithin(
  timeoutMs: number,
  [file = "", ...args]: readonly string[],
  options: { readonly input?: string } & Pick<Options, "env" | "forceKillAfterDelay"> = {},
) {
  const child = execa(file, args, {
    input: "",
    ...options,
    timeout: timeoutMs,
    reject: false,
    extendEnv: false,
    stripFinalNewline: false,
    // A command that reverts a fault must not be killed because this process ends.
    cleanup: false,
  });

  // Even after its timeout, execa waits for the end of the output, which a daemon may keep open.
  const timer = setTimeout(() => {
    child.stdout.destroy();
    child.stderr.destroy();
  }, timeoutMs);
  void child.finally(() => clearTimeout(timer));
  return child;
}

/**
 * Starts a program that runs for long. It leads a process group of its own, so neither Ctrl-C nor
 * the exit handlers of execa end it. Its output is discarded unless it is read at once, and a
 * failure is a result too.
 */
export const startDetached = execa({ detached: true, buffer: false, reject: false });

/**
 * Kills a child, unless it could not be started. Node.js would then send the signal to the group
 * of this process.
 */
export function killChild(child: Pick<Subprocess, "pid" | "kill">): void {
  if (child.pid !== undefined) child.kill("SIGKILL");
}

/** The part of a result of execa that says how a program has ended. */
interface ProgramEnd {
  readonly exitCode?: number;
  readonly signal?: string;
  /** Why the program could not be started. */
  readonly originalMessage?: string;
  readonly stderr?: unknown;
}

/**
 * Returns "exit code 3", "SIGKILL", or why the program could not be started. Use this instead of
 * the messages of execa, which quote the arguments with any secrets in them.
 */
export function describeEnd({ exitCode, signal, originalMessage }: ProgramEnd): string {
  if (exitCode !== undefined) return `exit code ${exitCode}`;
  return signal ?? originalMessage ?? "no exit code";
}

/** Returns the standard error of a program, or how it has ended if it has printed nothing there. */
export function quoteFailure(end: ProgramEnd): string {
  const printed = typeof end.stderr === "string" ? end.stderr.trim() : "";
  return printed || describeEnd(end);
}

/** Looks for a program on PATH and in the folders for root's tools; null if it is not installed. */
export function findExecutable(name: string): string | null {
  // A path may be meant for an image, and `which` would look for it on this machine.
  if (name.includes("/")) return null;

  const folders = [...(process.env["PATH"] ?? "").split(delimiter), "/usr/sbin", "/sbin"];
  return which.sync(name, { path: folders.filter(Boolean).join(delimiter), nothrow: true });
}

/** The same command, which on Linux ends with this process, even if this process is killed. */
export function endWithParent(
  command: string,
  args: readonly string[],
): [command: string, args: string[]] {
  const setpriv = findExecutable("setpriv");
  return setpriv === null
    ? [command, [...args]]
    : [setpriv, ["--pdeathsig", "KILL", "--", command, ...args]];
}
