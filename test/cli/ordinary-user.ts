/**
 * Runs the built command line as an ordinary user with an ordinary PATH, also when the tests run as
 * root.
 */

import { chmodSync } from "node:fs";
import { dirname } from "node:path";
import { execa } from "execa";
import { explainNoSandbox } from "../../nemesis/host/sandbox.js";
import { findObstacle } from "../../src/cluster/private-network.js";
import { prepareWithoutRoot } from "../../src/cluster/without-root.js";
import { program, type RunningCommand, repoRoot } from "./kvtest.js";

const obstacle = (await findObstacle())?.why ?? (await explainNoSandbox());
if (obstacle !== null) console.log(`skipped: private namespaces: ${obstacle}`);
/** CI has everything, so nothing is skipped there. */
export const HAS_NAMESPACES = obstacle === null || process.env["CI"] === "true";

/** Below a user namespace that may have no others, as on systems that forbid them. */
const DENY = [
  ..."unshare --user --map-current-user --keep-caps sh -ec".split(" "),
  'echo 0 >/proc/sys/user/max_user_namespaces; exec setpriv --inh-caps=-all "$@"',
  "sh",
];

/**
 * `dir`: the working directory and home, which is given to the user. The process number is that of
 * kvtest, or of another `main`.
 */
export function kvtestAsUser(
  args: readonly string[],
  dir: string,
  { deniesNamespaces = false, main = program, env: variables = [] as readonly string[] } = {},
): RunningCommand & { readonly pid: number } {
  return runAsUser(
    [...(deniesNamespaces ? DENY : []), process.execPath, main, ...args],
    dir,
    variables,
  );
}

/** Stops at the first command that fails. */
export const shellAsUser = (
  script: string,
  dir: string,
  variables: readonly string[],
): RunningCommand => runAsUser(["sh", "-ec", script], dir, variables);

/**
 * Gives the folder to the user. Returns the user's variables, and the words before a command that runs
 * there with them. Further variables may follow those words.
 */
export function prepareUser(dir: string) {
  const asUser = prepareWithoutRoot(dir, repoRoot);
  chmodSync(dir, 0o755);
  const env = {
    HOME: dir,
    PATH: `${dirname(process.execPath)}:/usr/bin:/bin`,
    NODE_OPTIONS: process.env["NODE_OPTIONS"] ?? "",
  };
  const settings = Object.entries(env).map(([name, value]) => `${name}=${value}`);
  return { env, prefix: [...asUser, "env", "-i", "-C", dir, ...settings] };
}

function runAsUser(
  line: readonly string[],
  dir: string,
  variables: readonly string[],
): ReturnType<typeof kvtestAsUser> {
  const [command, ...words] = [...prepareUser(dir).prefix, ...variables, ...line];
  // As in `kvtest`.
  return execa(command!, words, { reject: false, cwd: repoRoot }) as unknown as ReturnType<
    typeof kvtestAsUser
  >;
}
