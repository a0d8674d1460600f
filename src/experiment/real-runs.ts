/** Executes runs of real clusters, each in a process of its own. */

import { rmSync } from "node:fs";
import { execa } from "execa";
import { Guardian } from "../cluster/guardian.js";
import { evaluateDirectory, type EvaluationName, type EvaluationResult } from "./evaluations.js";

/** Time for a stopped run to revert its faults before it is killed. */
const STOP_TIMEOUT_MS = 15_000;
const ERROR_MAX = 300;

export type RealRun<Result> =
  | { readonly kind: "done"; readonly result: Result; readonly dir: string }
  | { readonly kind: "failed"; readonly error: string }
  /** Interrupted. Nothing is left of the run. */
  | { readonly kind: "stopped" };

export class RealRuns {
  readonly #program: string;
  /** Kills the runs if this process is killed. Each run has its own guardian for its nodes. */
  readonly #guardian: Guardian;
  readonly #stops = new Set<() => void>();
  #isStopped = false;

  /** `program`: path of kvtest's main.js. `label` appears in the process list. */
  constructor(program: string, label: string) {
    this.#program = program;
    this.#guardian = new Guardian(label);
  }

  /** `args`: of `kvtest run` or of `kvtest ci` with a single test. Never rejects. */
  async run<Name extends EvaluationName>(
    args: readonly string[],
    evaluation: Name,
  ): Promise<RealRun<EvaluationResult<Name>>> {
    if (this.#isStopped) return { kind: "stopped" };
    // In its own process group, so that Ctrl-C reaches only this process, which forwards it once.
    const child = execa(process.execPath, [this.#program, ...args, "--json"], {
      stdin: "ignore",
      detached: true,
      cleanup: false,
      reject: false,
    });
    const { pid } = child;
    if (pid !== undefined) this.#guardian.watch(pid, { group: pid });
    let killTimer: NodeJS.Timeout | null = null;
    const stop = (): void => {
      child.kill("SIGINT");
      killTimer ??= setTimeout(() => child.kill("SIGKILL"), STOP_TIMEOUT_MS);
    };
    this.#stops.add(stop);
    const { stdout, stderr, exitCode } = await child;
    this.#stops.delete(stop);
    if (killTimer !== null) clearTimeout(killTimer);
    if (pid !== undefined) this.#guardian.forget(pid);
    const dir = parseRunDirectory(stdout);
    if (this.#isStopped) {
      if (dir !== null) rmSync(dir, { recursive: true, force: true });
      return { kind: "stopped" };
    }
    if (dir === null) {
      const text = stderr.trim().split("\n").slice(0, 3).join(" ").slice(0, ERROR_MAX);
      return { kind: "failed", error: `${text} (exit code ${exitCode ?? "none"})`.trim() };
    }
    const evaluated = await evaluateDirectory(dir, evaluation);
    return "problem" in evaluated
      ? { kind: "failed", error: evaluated.problem }
      : { kind: "done", result: evaluated.result, dir };
  }

  /** Interrupts the runs in progress. Further runs do not start. */
  stop(): void {
    this.#isStopped = true;
    for (const stop of this.#stops) stop();
  }

  close(): Promise<void> {
    return this.#guardian.close();
  }
}

/** The folder in the output of `kvtest run --json`, or of the last attempt in that of `kvtest ci --json`; null: none. */
function parseRunDirectory(stdout: string): string | null {
  try {
    // Written by kvtest itself.
    const output = JSON.parse(stdout) as {
      readonly dir?: string;
      readonly results?: readonly { readonly attempts: readonly { readonly dir: string | null }[] }[];
    };
    return output.dir ?? output.results?.[0]?.attempts.at(-1)?.dir ?? null;
  } catch {
    return null;
  }
}
