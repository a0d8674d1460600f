/** Runs an external database on remote hosts, where its programs must be installed. */

import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { listOwnFiles } from "../../../nemesis/host/files.js";
import { WORKING_DIRECTORY } from "../../cluster/host-directory.js";
import { OWN_PORT_BASE } from "../../cluster/network.js";
import { createPlainHardware } from "../../cluster/node-hardware.js";
import type { NodeProgram } from "../../cluster/node-program.js";
import type { RemoteHost } from "../../cluster/remote-host.js";

export interface HostProgramOptions {
  /** The host of each node. */
  readonly hosts: readonly RemoteHost[];
  /** The working directory on this machine. */
  readonly cwd: string;
  /** Files and folders in `cwd` that the program needs. Default: none. */
  readonly files?: readonly string[];
  readonly warn: (text: string) => void;
}

/** Adapts a program so that its files are copied to the host of each node, where it starts. */
export const createHostProgram = (
  program: NodeProgram,
  { hosts, cwd, files: needed = [], warn }: HostProgramOptions,
): NodeProgram => ({
  ...program,
  launch: (spec, ready) => {
    const { result, files } = collectFiles(spec.dataDir, () => program.launch(spec, ready));
    const given = [...hosts[spec.index]!.variables, ...Object.keys(result.env ?? {})];
    const lacking = describeLacking(Object.keys(process.env), given);
    if (lacking !== null && ready === null && spec.index === 0) warn(lacking);

    // If the definition names a working directory of its own, that is a path on the host.
    const directory =
      result.cwd === cwd ? join(hosts[spec.index]!.dir, WORKING_DIRECTORY) : result.cwd;
    return { ...result, cwd: directory, files };
  },
  ports: (count) => Promise.resolve(Array.from({ length: count }, () => OWN_PORT_BASE)),
  openHardware: async ({ name, index }) => {
    const host = hosts[index]!;
    for (const path of needed) await upload(host, cwd, path);
    const { wipe } = await host.openReferenceHardware(name, 0);
    return createPlainHardware({ wipe });
  },
});

/** Variables that describe the user's session, or that npm and kvtest have set for themselves. */
const OF_SESSION =
  /^(_|npm_.*|KVTEST_.*|XDG_.*|SSH_.*|DBUS_.*|LC_.*|LS_COLORS|(COLOR)?TERM.*|(NO_)?COLOR|DISPLAY|EDITOR|INIT_CWD|NODE|OLDPWD|SHLVL)$/;

/**
 * Names the variables that a local node would inherit, and that one on a host lacks. They are not sent,
 * because they may be secrets of this machine. Returns null if there are none.
 */
export function describeLacking(local: readonly string[], given: readonly string[]): string | null {
  const lacking = local.filter((name) => !given.includes(name) && !OF_SESSION.test(name)).sort();
  if (lacking.length === 0) return null;
  return `nodes on hosts lack these variables, which local ones get: ${lacking.join(", ")} (to set one, add it to start.env of the definition)`;
}

/** How shells and runtimes say that a program, a script or a module is not there. */
const MISSING_FILE =
  /no such file|ENOENT|not found|cannot find|could not find|no module named|unable to access/i;

/** Returns advice if this output of nodes on hosts says that a file is missing, and otherwise null. */
export const explainMissingFile = (output: string): string | null =>
  MISSING_FILE.test(output)
    ? "a host gets only those files of the project that the definition lists; if one is missing, add it as in `files: [store.py, lib]`"
    : null;

/** Copies a file, or everything in a folder. */
async function upload(host: RemoteHost, cwd: string, path: string): Promise<void> {
  const from = join(cwd, path);
  const { mode } = statSync(from);
  if (statSync(from).isDirectory()) {
    for (const name of readdirSync(from)) await upload(host, cwd, join(path, name));
  } else {
    await host.agent.writeFile(join(WORKING_DIRECTORY, path), readFileSync(from, "base64"), mode);
  }
}

/**
 * Calls a function that may write configuration files to the node's data directory. The directory
 * is on another machine, so it exists here during the call only.
 */
function collectFiles<T>(
  dataDir: string,
  act: () => T,
): { result: T; files: { [path: string]: string } } {
  // The directory exists already if the host is a container that shares files with this machine.
  if (existsSync(dataDir)) return { result: act(), files: {} };

  const topmost = mkdirSync(dataDir, { recursive: true }) ?? dataDir;
  try {
    const result = act();
    const paths = listOwnFiles(dataDir);
    return {
      result,
      files: Object.fromEntries(paths.map((path) => [path, readFileSync(path, "utf8")])),
    };
  } finally {
    rmSync(topmost, { recursive: true });
  }
}
