/**
 * Runs a step of a build in a network of its own, so that it cannot reach the services on 127.0.0.1
 * of this machine. Compilers download libraries, so slirp4netns connects that network to the
 * outside, as it does for podman without root.
 */

import { once } from "node:events";
import { closeSync, openSync } from "node:fs";
import { execa } from "execa";
import { findExecutable } from "../../../nemesis/host/run-program.js";
import type { wrapProgram } from "../../../nemesis/host/sandbox.js";

/** This subnet is reserved for documentation, so it hides no real network. */
const SUBNET = "--cidr=198.51.100.0/24";
/**
 * The resolv.conf of a build step. It names slirp4netns, which passes queries on to the name server
 * of this machine, which may listen on its loopback.
 */
export const RESOLV_CONF = "nameserver 198.51.100.3\n";

/**
 * A script that prints a line to show that the namespaces exist, and starts the command when its
 * own input ends.
 */
const AWAIT_NETWORK = 'PATH=$PATH:/usr/sbin:/sbin ip link set lo up; echo; read -r _; exec "$@"';
const END_WITH_PARENT = ["--pdeathsig", "KILL"];

export interface StepResult {
  readonly failed: boolean;
  readonly output: string;
}

/**
 * Runs a command in its own network and PID namespaces. Everything that the command starts ends
 * with it, and with this process.
 */
export async function runContained({
  words,
  env,
}: ReturnType<typeof wrapProgram>): Promise<StepResult> {
  const unshare = ["unshare", "--map-root-user", "--net", "--pid", "--kill-child", "--mount-proc"];
  const args = [...END_WITH_PARENT, ...unshare, "sh", "-c", AWAIT_NETWORK, "sh", ...words];
  const step = execa("setpriv", args, { reject: false, all: true, env, extendEnv: false });
  await Promise.race([once(step.stdout, "data"), step]);

  // The namespaces exist now, so slirp4netns can connect them.
  const connect = [
    "slirp4netns",
    "--configure",
    SUBNET,
    "--disable-host-loopback",
    "--ready-fd=3",
    String(step.pid),
    "tap0",
  ];
  const slirp = execa("setpriv", [...END_WITH_PARENT, ...connect], {
    reject: false,
    stdio: ["ignore", "ignore", "pipe", "pipe"],
  });
  await Promise.race([once(slirp.stdio[3], "data"), slirp]);

  // The network is ready, so the command may start.
  step.stdin.end();
  const { failed, all } = await step;
  slirp.kill("SIGKILL");
  await slirp;
  return { failed, output: all };
}

/** Says why build steps cannot reach other machines, or returns null if they can. */
export function explainOfflineBuild(): string | null {
  if (findExecutable("slirp4netns") === null) return "slirp4netns is not installed";
  try {
    closeSync(openSync("/dev/net/tun", "r+"));
    return null;
  } catch {
    return "this user cannot open /dev/net/tun";
  }
}
