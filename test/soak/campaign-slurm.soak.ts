/**
 * A campaign as an array job of Slurm, with the script of the documentation. The controller and two
 * nodes run in namespaces that end with this process. Requires root and the Debian packages
 * slurm-wlm and munge.
 */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { chmodSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { execa } from "execa";
import { afterEach, beforeEach, expect, test } from "vitest";
import { freshDir, kvtest, listProcesses, program, repoRoot, until } from "../cli/kvtest.js";
import { listDrawnClusters, readResultFiles } from "../cli/suite-results.js";

/** Prints "up", and ends with standard input. */
const SCRIPT = `
set -eu
start() {
mount -t tmpfs kvtest /run
mkdir /run/slurm /run/state
cd /run/slurm
ip link set lo up
# Slurm resolves addresses, even this one, only if there is another device than loopback.
ip link add slurm type bridge
ip addr add 198.19.78.1/24 dev slurm
ip link set slurm up
hostname kvtest
head -c 1024 /dev/urandom > key
chmod 400 key
munged --foreground --force --key-file=/run/slurm/key --socket=/run/slurm/munge \
  --pid-file=/run/slurm/munged.pid --seed-file=/run/slurm/seed --log-file=/run/slurm/munged.log &
cat > slurm.conf <<END
ClusterName=kvtest
SlurmctldHost=kvtest(198.19.78.1)
SlurmUser=root
SlurmdUser=root
AuthType=auth/munge
CredType=cred/munge
# A task that is requeued starts when its credential has expired, by default after two minutes.
AuthInfo=socket=/run/slurm/munge,cred_expire=5
StateSaveLocation=/run/state
SlurmdSpoolDir=/run/slurm/spool-%n
SlurmctldPidFile=/run/slurm/slurmctld.pid
SlurmdPidFile=/run/slurm/%n.pid
ProctrackType=proctrack/linuxproc
TaskPlugin=task/none
SlurmdTimeout=10
SelectType=select/cons_tres
SelectTypeParameters=CR_Core
AccountingStorageType=accounting_storage/none
JobAcctGatherType=jobacct_gather/none
NodeName=a[1-2] NodeHostname=kvtest NodeAddr=198.19.78.1 Port=[26821-26822] CPUs=1 RealMemory=1000 State=UNKNOWN
PartitionName=all Nodes=a[1-2] Default=YES State=UP
END
export SLURM_CONF=/run/slurm/slurm.conf
until test -S munge; do sleep 0.1; done
slurmctld -D >slurmctld.log 2>&1 &
for node in a1 a2; do
  mkdir spool-$node
  # A node dies with everything that runs on it. The shell reaps orphans, which would count as processes of a task.
  unshare --pid --fork --kill-child --mount-proc sh -c "slurmd -D -N $node; exit" >$node.log 2>&1 &
done
until test "$(sinfo -h -N -t idle | wc -l)" = 2; do sleep 0.2; done
echo up
}
which munged slurmctld slurmd >/dev/null
start </dev/null &
exec cat >/dev/null
`;

let dir: string;
let slurm: Awaited<ReturnType<typeof startSlurm>>;
beforeEach(async () => {
  dir = freshDir();
  slurm = await startSlurm();
}, 60_000);
afterEach(async () => {
  await slurm.close();
  rmSync(dir, { recursive: true });
});

async function startSlurm() {
  const flags = ["--mount", "--net", "--uts", "--pid", "--fork", "--kill-child", "--mount-proc"];
  const lab = spawn("unshare", [...flags, "sh", "-c", SCRIPT], {
    stdio: ["pipe", "pipe", "inherit"],
  });
  const ended = once(lab, "exit");
  const failed = ended.then(() => {
    throw new Error("Slurm did not start");
  });
  await Promise.race([once(lab.stdout, "data"), failed]);
  const pid = readFileSync(`/proc/${lab.pid}/task/${lab.pid}/children`, "utf8").trim();
  const enter = [`--target=${pid}`, "--mount", "--net", "--uts", "--pid", `--wd=${dir}`, "--"];
  const env = {
    SLURM_CONF: "/run/slurm/slurm.conf",
    PATH: `${dirname(process.execPath)}:${process.env["PATH"] ?? ""}`,
  };
  return {
    run: async (...command: readonly string[]) =>
      (await execa("nsenter", [...enter, ...command], { env })).stdout,
    async close() {
      lab.stdin.end();
      await ended;
    },
  };
}

/** The Slurm script of the documentation, for four tasks instead of sixteen. */
function readScript(): string {
  const page = readFileSync(join(repoRoot, "src/docs/guide/several-machines.md"), "utf8");
  const [, script] = /```sh\n(#!\/bin\/sh\n#SBATCH.*?)```/s.exec(page) ?? [];
  if (script === undefined) throw new Error("no Slurm script in the documentation");
  return script.replaceAll("16", "4").replace("0-15", "0-3");
}

const countRecords = (part: number): number =>
  readResultFiles(join(dir, "results")).find(({ header }) => header.part.index === part - 1)
    ?.records.length ?? 0;

test("requeued tasks and tasks of a killed node continue, and the campaign is complete", async () => {
  const bin = join(dir, "node_modules/.bin");
  mkdirSync(bin, { recursive: true });
  writeFileSync(join(bin, "kvtest"), `#!/bin/sh\nexec '${process.execPath}' '${program}' "$@"\n`);
  chmodSync(join(bin, "kvtest"), 0o755);
  writeFileSync(
    join(dir, "kvtest.config.yaml"),
    "tests: [{ name: raft, run: { simulate: true, mode: raft, nodes: 3, nemesis: partition, time-limit: 2 } }]",
  );
  writeFileSync(join(dir, "campaign.sh"), readScript());

  const submitted = await slurm.run("sbatch", "--parsable", "campaign.sh", "--runs", "400");
  await until(
    "both nodes have records",
    () => [countRecords(1), countRecords(2)],
    (found) => Math.min(...found) >= 1,
  );
  await slurm.run("scontrol", "requeue", `${submitted}_0`);
  const before = countRecords(2);
  await slurm.run("pkill", "-KILL", "-f", "^unshare .* -N a2");
  const running = () => slurm.run("squeue", "-h", "-r", "-o", "%K %T %N");
  await until("all tasks have ended", running, (tasks) => tasks === "", 1_200_000);
  expect(countRecords(2)).toBeGreaterThan(before);

  const { exitCode, stdout } = await kvtest(["campaign", "--merge", "results", "--json"], dir);
  expect(exitCode, stdout).toBe(0);
  expect(listDrawnClusters(join(dir, "results"))).toHaveLength(400);
  expect(listProcesses(dir)).toEqual([]);
});
