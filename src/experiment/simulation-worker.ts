/** The program of a worker process: simulates one run after another and returns what is kept of each. */

import { errorMessage } from "../../checker/base/text.js";
import type { FaultSchedule } from "../config/config.js";
import type { TestConfig } from "../config/flags.js";
import { simulateRun } from "../reference/simulate.js";
import { EVALUATIONS, type EvaluationName } from "./evaluations.js";

export interface SimulationJob {
  readonly test: TestConfig;
  readonly schedule: FaultSchedule;
  readonly allowVacuous: boolean;
  readonly evaluation: EvaluationName;
}

export type SimulationReply =
  /** `cpuMs`: processor time of the run, its checks and its evaluation. */
  | { readonly kind: "done"; readonly result: unknown; readonly cpuMs: number }
  | { readonly kind: "failed"; readonly error: string };

process.on("message", (job: SimulationJob) => {
  void simulate(job).then((reply) => process.send?.(reply));
});
// The harness has ended, perhaps by SIGKILL.
process.on("disconnect", () => process.exit());

async function simulate({ test, schedule, allowVacuous, evaluation }: SimulationJob): Promise<SimulationReply> {
  const before = process.cpuUsage();
  try {
    const { evaluate, checkers } = EVALUATIONS[evaluation];
    const { history, verdict } = await simulateRun(test, schedule, { allowVacuous, informational: checkers });
    const result = evaluate({ config: test, history, verdict });
    const { user, system } = process.cpuUsage(before);
    return { kind: "done", result, cpuMs: (user + system) / 1000 };
  } catch (error) {
    return { kind: "failed", error: errorMessage(error) };
  }
}
