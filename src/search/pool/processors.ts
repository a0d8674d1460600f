/** How many processors this process may use, and how much of their time is free. */

import { readFileSync } from "node:fs";
import { availableParallelism, cpus } from "node:os";
import { join } from "node:path";
import { attempt, range, sumBy } from "es-toolkit";

const CONTROL_GROUP = "/sys/fs/cgroup";

/** Returns "" if the system has no such file. */
const readIfAny = (file: string): string => attempt(() => readFileSync(file, "utf8"))[1] ?? "";

/**
 * The files with the quota of processor time and its period, in versions 2 and 1 of control groups.
 */
const QUOTA_FILES = [["cpu.max"], ["cpu/cpu.cfs_quota_us", "cpu/cpu.cfs_period_us"]];

/** The processor time that a container may use, in cores. It is infinite without a limit. */
function readQuota(controlGroup: string): number {
  const quotas = QUOTA_FILES.map((files) => {
    const text = files.map((file) => readIfAny(join(controlGroup, file))).join(" ");
    const [quota, period] = text.split(/\s+/);
    return Number(quota) / Number(period);
  });

  // Without a limit, the quota is "max" or -1.
  return Math.min(...quotas.filter((cores) => cores > 0));
}

/**
 * How many cores this process can keep busy. In a container that may be a fraction of one; Node.js
 * 20 ignores such a limit.
 */
export const countCores = (controlGroup = CONTROL_GROUP): number =>
  Math.min(availableParallelism(), readQuota(controlGroup));

/** The numbers of the cores on which this process may run, as `taskset` or a container has set them. */
export function listAllowedCores(status = readIfAny("/proc/self/status")): readonly number[] {
  const list = /^Cpus_allowed_list:\s*(\S+)/m.exec(status)?.[1];
  if (list === undefined) return range(cpus().length);

  return list.split(",").flatMap((span) => {
    const [first, last = first] = span.split("-").map(Number);
    return range(first!, last! + 1);
  });
}

/** The processor time that the container has used so far, in versions 2 and 1 of control groups. */
function readUsedMs(controlGroup: string): number {
  const microseconds = /^usage_usec (\d+)/m.exec(readIfAny(join(controlGroup, "cpu.stat")))?.[1];
  if (microseconds !== undefined) return Number(microseconds) / 1e3;
  return Number(readIfAny(join(controlGroup, "cpuacct/cpuacct.usage"))) / 1e6;
}

/**
 * Returns a function that says how many cores this process could have used besides, since the previous
 * call. Idle cores do not count if it may not run on them, or if its container has used up its quota.
 */
export function watchFreeCores(controlGroup = CONTROL_GROUP): () => number {
  const allowed = listAllowedCores();
  const quota = readQuota(controlGroup);
  const read = () => ({
    atMs: performance.now(),
    idleMs: sumBy([...cpus().entries()], ([core, { times }]) =>
      allowed.includes(core) ? times.idle : 0,
    ),
    usedMs: readUsedMs(controlGroup),
  });

  let latest = read();
  return () => {
    const earlier = latest;
    latest = read();
    const elapsedMs = latest.atMs - earlier.atMs;
    const idle = (latest.idleMs - earlier.idleMs) / elapsedMs;
    const unused = quota - (latest.usedMs - earlier.usedMs) / elapsedMs;
    return Math.max(0, Math.min(idle, unused));
  };
}
