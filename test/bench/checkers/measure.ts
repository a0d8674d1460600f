/** Runs a program, and measures it with GNU time. */

import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";

export interface Usage {
  /** What the exit code says, or "too slow". */
  readonly verdict: string;
  /** In user and system mode, with all threads. */
  readonly cpuSeconds: number;
  readonly peakBytes: number;
}

const VERDICTS: { readonly [code: number]: string } = {
  0: "valid",
  1: "invalid",
  2: "unknown",
  124: "too slow",
};

/** `folder` is the working directory. The program is stopped after `limitSeconds`. */
export function measure(
  command: readonly string[],
  { folder, limitSeconds }: { readonly folder: string; readonly limitSeconds: number },
): Usage {
  const file = join(folder, "usage");
  const limited = ["timeout", "--foreground", `${limitSeconds}`, ...command];
  const { status, error } = spawnSync("time", ["-f", "%U %S %M", "-o", file, ...limited], {
    cwd: folder,
    stdio: "ignore",
    // Loading further certificates would be most of the time of a short check.
    env: { ...process.env, NODE_EXTRA_CA_CERTS: undefined },
  });
  if (error !== undefined) throw new Error("the benchmark needs GNU time", { cause: error });

  const figures = readFileSync(file, "utf8").trim().split("\n").at(-1)!;
  const [user, system, kibibytes] = figures.split(" ").map(Number);
  return {
    verdict: VERDICTS[status!] ?? `exit ${status}`,
    cpuSeconds: user! + system!,
    peakBytes: 1024 * kibibytes!,
  };
}
