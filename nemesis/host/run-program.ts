/** Runs system tools: ip, nft, mount. */

import { execFile } from "node:child_process";
import { accessSync, constants } from "node:fs";
import { delimiter, join } from "node:path";

/** Timeout for every tool, ms. */
const PROGRAM_MAX_MS = 10_000;

/**
 * Runs a tool and resolves with its standard output.
 * @throws with the standard error if the tool fails
 */
export function runSystemTool(
  program: string,
  args: readonly string[],
  input?: string,
): Promise<string> {
  return new Promise((resolve, reject) => {
    const child = execFile(
      findExecutable(program) ?? program,
      [...args],
      { timeout: PROGRAM_MAX_MS },
      (error, stdout, stderr) => {
        if (error === null) {
          resolve(stdout);
          return;
        }
        const why = stderr.trim() || error.message;
        reject(new Error(`${program} ${args.join(" ")}: ${why}`, { cause: error }));
      },
    );
    child.stdin?.on("error", () => undefined);
    child.stdin?.end(input ?? "");
  });
}

/** Looks for a program on PATH and in the folders for root's tools; null if it is not installed. */
export function findExecutable(name: string): string | null {
  const folders = [...(process.env["PATH"] ?? "").split(delimiter), "/usr/sbin", "/sbin"].filter(
    Boolean,
  );
  return folders.map((folder) => join(folder, name)).find(isExecutable) ?? null;
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

/** The same command, which on Linux ends with this process, even if that is killed. */
export function endWithParent(
  command: string,
  args: readonly string[],
): [command: string, args: string[]] {
  const setpriv = findExecutable("setpriv");
  return setpriv === null
    ? [command, [...args]]
    : [setpriv, ["--pdeathsig", "KILL", "--", command, ...args]];
}
