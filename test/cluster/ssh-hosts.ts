/**
 * Hosts on this machine: each has its own network, processes, host name, /tmp and SSH server. All
 * of it is in namespaces that end with this process, so nothing can be left behind, and no packet
 * leaves the machine.
 */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { userInfo } from "node:os";
import { dirname } from "node:path";
import { execa } from "execa";
import { findExecutable } from "../../nemesis/host/run-program.js";
import { program, type RunningCommand, repoRoot } from "../cli/kvtest.js";

/**
 * Arguments: number of hosts, directory of Node.js, user, repository. Prints "up", and ends with
 * standard input.
 */
const SCRIPT = `
set -eu
mount -t tmpfs kvtest /run
mkdir -p /run/sshd /run/netns /run/lab
cd /run/lab
ip link set lo up
ip link add hosts type bridge
ip addr add 198.19.77.254/24 dev hosts
ip link set hosts up
ssh-keygen -q -t ed25519 -N '' -f key
cat > sshd_config <<END
HostKey /run/lab/key
AuthorizedKeysFile /run/lab/key.pub
PidFile none
UsePAM no
StrictModes no
SetEnv PATH=$2:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
END
for i in $(seq $1); do
  ip netns add h$i
  ip link add v$i type veth peer name eth0 netns h$i
  ip link set v$i master hosts up
  ip -n h$i link set lo up
  ip -n h$i addr add 198.19.77.$i/24 dev eth0
  ip -n h$i link set eth0 up
  # Without the repository, so that a file that was not copied is missing.
  ip netns exec h$i unshare --uts --ipc --pid --fork --kill-child --mount --mount-proc sh -c "
    hostname db-$i
    mount -t tmpfs kvtest /tmp
    mount -t tmpfs kvtest $4
    exec $5 -D -f /run/lab/sshd_config -E /run/lab/sshd-$i.log" </dev/null >/dev/null &
  cat >> ssh_config <<END
Host db-$i
  HostName 198.19.77.$i
  User $3
  IdentityFile /run/lab/key
  IdentitiesOnly yes
  StrictHostKeyChecking no
  UserKnownHostsFile /dev/null
  LogLevel ERROR
END
done
for i in $(seq $1); do until grep -q listening sshd-$i.log 2>/dev/null; do sleep 0.02; done; done
echo up
cat
`;

const LIST = `
ps -ww -eo args= | grep -E '^kvtest-host|^[^ ]*node .*(kvtest-guardian|reference/server/main)' | cut -c1-300
for pid in $(pgrep -f '^sshd.*listener'); do
  ls -d /proc/$pid/root/tmp/* 2>/dev/null
  nsenter --target=$pid --net nft list ruleset
  nsenter --target=$pid --net tc qdisc show | grep -v 'qdisc noqueue 0:'
done`;

const SSHD = findExecutable("sshd");

/** Why the hosts cannot be started; null if they can. */
export const explainNoHosts = (): string | null => {
  if (process.getuid?.() !== 0) return "requires root";
  const missing = ["sshd", "ssh", "ip", "nft", "unshare"].filter(
    (name) => findExecutable(name) === null,
  );
  return missing.length === 0 ? null : `not installed: ${missing.join(", ")}`;
};

export interface SshHosts {
  readonly names: readonly string[];
  /** The value of `--via` that reaches them. */
  readonly via: string;
  addressOf(name: string): string;
  /** Runs a program on the machine of kvtest. Never rejects. */
  run(command: string, ...args: readonly string[]): RunningCommand;
  kvtest(...args: readonly string[]): RunningCommand;
  /** Runs a shell command in the network of a host, without a connection. */
  inNetwork(name: string, script: string): RunningCommand;
  /** Lists what kvtest has on the hosts: processes, directories and firewall rules. */
  listResources(): Promise<readonly string[]>;
  close(): Promise<void>;
}

export async function startSshHosts(count: number): Promise<SshHosts> {
  const args = [
    String(count),
    dirname(process.execPath),
    userInfo().username,
    repoRoot,
    SSHD ?? "sshd",
  ];
  const lab = spawn(
    "unshare",
    [
      "--mount",
      "--net",
      "--pid",
      "--fork",
      "--kill-child",
      "--mount-proc",
      "sh",
      "-c",
      SCRIPT,
      "lab",
      ...args,
    ],
    { stdio: ["pipe", "pipe", "inherit"] },
  );
  const ended = once(lab, "exit");
  await Promise.race([
    once(lab.stdout, "data"),
    ended.then(() => {
      throw new Error("the hosts did not start");
    }),
  ]);
  const pid = readFileSync(`/proc/${lab.pid}/task/${lab.pid}/children`, "utf8").trim();
  const enter = [`--target=${pid}`, "--mount", "--net", "--pid", `--wd=${repoRoot}`, "--"];
  // As in `kvtest`, whose type this is.
  const run: SshHosts["run"] = (...command) =>
    execa("nsenter", [...enter, ...command], { reject: false });
  return {
    names: Array.from({ length: count }, (_, i) => `db-${i + 1}`),
    via: "ssh -F /run/lab/ssh_config {}",
    addressOf: (name) => name.replace("db-", "198.19.77."),
    run,
    kvtest: (...words) => run(process.execPath, program, ...words),
    inNetwork: (name, script) =>
      run("ip", "netns", "exec", name.replace("db-", "h"), "sh", "-c", script),
    async listResources() {
      // The init process of a host is sshd, through whose root the files of the host are visible.
      const { stdout } = await run("sh", "-c", LIST);
      return stdout.split("\n").filter(Boolean);
    },
    async close() {
      lab.stdin.end();
      await ended;
    },
  };
}
