/** Runs asynchronous work several times at once. */

import { readFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";

/**
 * The files with the quota of processor time and its period, in versions 2 and 1 of control groups.
 */
const QUOTA_FILES = [["cpu.max"], ["cpu/cpu.cfs_quota_us", "cpu/cpu.cfs_period_us"]];

/**
 * How many cores this process can keep busy. In a container that may be a fraction of one; Node.js
 * 20 ignores such a limit.
 */
export function countCores(controlGroup = "/sys/fs/cgroup"): number {
  const quotas = QUOTA_FILES.map((files) => {
    try {
      const text = files.map((file) => readFileSync(join(controlGroup, file), "utf8")).join(" ");
      const [quota, period] = text.split(/\s+/);
      return Number(quota) / Number(period);
    } catch {
      return Infinity;
    }
  });

  // Without a limit, the quota is "max" or -1.
  return Math.min(availableParallelism(), ...quotas.filter((cores) => cores > 0));
}

/**
 * Calls `work` `jobs` times at once, and waits for all calls. Each call can raise that number with
 * `grow`.
 */
export async function runSideBySide(
  jobs: number,
  work: (grow: (jobs: number) => void) => Promise<void>,
): Promise<void> {
  const calls: Promise<void>[] = [];
  const grow = (count: number): void => {
    while (calls.length < count) calls.push(Promise.resolve(grow).then(work));
  };
  grow(jobs);

  // More calls may start while the earlier ones are awaited.
  let awaited = 0;
  while (awaited < calls.length) {
    awaited = calls.length;
    await Promise.all(calls);
  }
}
