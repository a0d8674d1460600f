/**
 * Starts a process of kvtest in network and mount namespaces of its own, and for an ordinary user
 * in a user namespace. There it may give each node a network, and nobody else on the machine can
 * connect to the nodes. A new process is needed, because the clients must be in the namespaces too,
 * and a running process with threads cannot enter a user namespace.
 */

import { existsSync, readFileSync } from "node:fs";
import { errorMessage } from "../../checker/base/text.js";
import { addHosts, ONLY_OUTSIDE } from "../../nemesis/host/enclosure.js";
import { listUserOptions } from "../../nemesis/host/privileges.js";
import { findExecutable, runSystemTool, startDetached } from "../../nemesis/host/run-program.js";
import { explainNoSandbox } from "../../nemesis/host/sandbox.js";
import {
  ALLOW_TRANSLATION,
  NAMESPACE_PROGRAMS,
  privateHostOf,
} from "../../nemesis/network/namespaces.js";
import { KVTEST } from "../core/own-command.js";
import { NODES_MAX } from "../core/test-spec.js";

/**
 * This variable holds the number of the process that waits outside. Further children inherit it,
 * but they have another parent.
 */
const PARENT_VARIABLE = "KVTEST_OUTSIDE";

export const HAS_PRIVATE_NETWORK = process.env[PARENT_VARIABLE] === String(process.ppid);

/**
 * Prepares the namespaces:
 * - It mounts /proc again if /proc/sys is protected, as it is in containers.
 * - Shared mounts let nodes see the disks that are mounted and unmounted later.
 * - From Linux 6.1 on, each node can have its own table of TCP connections. Otherwise every look at
 *   its sockets searches the table of the whole machine.
 */
const SET_UP = `
PATH=$PATH:/usr/sbin:/sbin
[ -w /proc/sys/net/ipv4/ip_forward ] || mount -t proc proc /proc
mount --make-rshared /
ip link set lo up
{ echo 16384 >/proc/sys/net/ipv4/tcp_child_ehash_entries; } 2>/dev/null || true
${ALLOW_TRANSLATION}`;

/**
 * The arguments of unshare that run a script in the namespaces. A failed command exits with 255,
 * because exit code 1 would mean a violation.
 */
const enter = (script: string): readonly string[] => [
  ...listUserOptions(),
  "--net",
  "--mount",
  "--propagation=slave",
  "sh",
  "-ec",
  `trap 'exit 255' EXIT\n(${SET_UP})\n${script}`,
  "kvtest",
];

/**
 * Runs Node.js with these arguments. The child is killed when this process ends, and has a channel
 * for messages.
 */
export function startInPrivateNetwork(
  args: readonly string[],
  env: { readonly [name: string]: string },
  stdio: "inherit" | "ignore" = "inherit",
) {
  // The names of the nodes go into /etc/hosts, because nodes may refer clients to these names.
  const lines = Array.from(
    { length: NODES_MAX },
    (_, i) => `${privateHostOf(i)} n${i + 1} ${ONLY_OUTSIDE}`,
  );
  const hosts = lines.join("\n");

  // setpriv has the kernel kill the child when this process ends. This process may have ended even
  // before that, so the child then checks who its parent is.
  const runIfParentLives = `[ $PPID = $${PARENT_VARIABLE} ] && exec "$@"`;
  const endWithParent = `exec setpriv --pdeathsig KILL sh -c '${runIfParentLives}' sh "$@"`;
  const script = [addHosts(`"${hosts}"`), endWithParent].join("\n");

  // The child is detached, because it must get Ctrl-C only once, from this process.
  return startDetached("unshare", [...enter(script), process.execPath, ...args], {
    env: { ...env, [PARENT_VARIABLE]: String(process.pid) },
    stdio,
    ipc: true,
  });
}

export interface Obstacle {
  readonly why: string;
  /**
   * A command or instruction that removes the obstacle, or null if `packages` must be installed.
   */
  readonly fix: string | null;
  readonly packages: readonly string[];
}

const PACKAGES: { readonly [program: string]: string } = {
  ip: "iproute2",
  tc: "iproute2",
  nft: "nftables",
};

/** A script that tries the kernel features that the networks of nodes need. */
const PROBE = `
PATH=$PATH:/usr/sbin:/sbin
ip link add name kvtest type veth
nft 'add table ip t; add chain ip t c { type nat hook output priority -100; }; add rule ip t c dnat to 127.0.0.1; add table inet t'
trap - EXIT`;

/** Why nodes cannot have private namespaces on this machine; null: they can. */
export async function findObstacle(): Promise<Obstacle | null> {
  if (process.platform !== "linux") {
    return {
      why: "namespaces require Linux",
      fix: "use a Linux machine, directly or with --hosts, or a container with --network namespaces",
      packages: [],
    };
  }

  const missing = [...NAMESPACE_PROGRAMS, "setpriv"].filter(
    (program) => findExecutable(program) === null,
  );
  if (missing.length > 0) {
    const packages = [...new Set(missing.map((program) => PACKAGES[program] ?? "util-linux"))];
    return { why: `not installed: ${missing.join(", ")}`, fix: null, packages };
  }

  // The error quotes the command, whose last word is "kvtest", and then what that has printed.
  const quoteFirstLine = (error: unknown): string =>
    errorMessage(error).split(" kvtest: ").at(-1)!.split("\n")[0]!;
  const [noSandbox, noNetwork] = await Promise.all([
    explainNoSandbox(),
    runSystemTool("unshare", enter(PROBE)).then(() => null, quoteFirstLine),
  ]);
  const why = noSandbox ?? noNetwork;
  return why === null ? null : { why, fix: suggestFix(why), packages: [] };
}

/**
 * Settings of the kernel that forbid user namespaces: the name, the value that forbids them, and a
 * value that allows them.
 */
const SETTINGS = [
  ["kernel.apparmor_restrict_unprivileged_userns", "1", "0"],
  ["kernel.unprivileged_userns_clone", "0", "1"],
  ["user.max_user_namespaces", "0", "15000"],
] as const;

const PRIVILEGED = "start the container with: docker run --privileged";

function suggestFix(why: string): string {
  const isContainer = existsSync("/.dockerenv") || existsSync("/run/.containerenv");
  const status = existsSync("/proc/self/status") ? readFileSync("/proc/self/status", "utf8") : "";
  const hasSeccompFilter = /^Seccomp:\s*2/m.test(status);
  if (isContainer && hasSeccompFilter) return PRIVILEGED;

  for (const [name, forbidding, allowing] of SETTINGS) {
    const file = `/proc/sys/${name.replace(".", "/")}`;
    if (existsSync(file) && readFileSync(file, "utf8").trim() === forbidding) {
      return `sudo sysctl -w ${name}=${allowing}`;
    }
  }

  // The kernel reports a limit on namespaces as "no space left". Any other error than a refusal
  // points to a missing module.
  const isRefused = /permitted|denied|space left/i.test(why);
  if (!isRefused) {
    return "sudo modprobe -a veth nf_tables nft_chain_nat nft_nat";
  }
  if (isContainer) return PRIVILEGED;
  return process.getuid?.() === 0
    ? "run it with the capabilities SYS_ADMIN and NET_ADMIN"
    : `sudo env "PATH=$PATH" ${KVTEST} ...`;
}
