/** The program of a `TestWorker`: runs the tests that another process of kvtest sends. */

import { errorMessage } from "../checker/base/text.js";
import { NodeStartError } from "./cluster/node.js";
import { runTest } from "./config/run-test.js";
import {
  type MessageFromWorker,
  type MessageToWorker,
  unpackTest,
  type WorkerJob,
} from "./config/worker.js";
import type { PickTrial } from "./core/trial.js";
import { isUsageError } from "./core/usage-error.js";
import { isForeignCode } from "./core/foreign-code.js";
import { ClusterKeeper } from "./run/cluster-session.js";

const keeper = new ClusterKeeper();
let aborted = new AbortController();
let onPicked: (index: number | null) => void;

process.on("message", (message: MessageToWorker) => {
  if (message.kind === "abort") aborted.abort();
  else if (message.kind === "picked") onPicked(message.index);
  else if (message.kind === "job") work(message.job, message.picksTrials).catch(fail);
  else void keeper.release().finally(() => process.exit());
});
process.on("uncaughtException", (error) => {
  if (!isForeignCode()) fail(error);
});
// The other process has ended, perhaps by SIGKILL.
process.on("disconnect", () => process.exit());

/** Runs one job and sends its result. Then the process exits, unless it can take another job. */
async function work(
  { test, options, evaluation, keepsCluster, needsNewCluster }: WorkerJob,
  picksTrials: boolean,
): Promise<void> {
  aborted = new AbortController();
  const { signal } = aborted;
  const planned = await unpackTest(test);
  if (needsNewCluster === true) await keeper.release();

  let result;
  if (evaluation === undefined) {
    const picking = picksTrials && { pickTrial };
    result = await runTest(planned, { ...options, signal, observer, ...picking });
  } else {
    const { evaluateTest } = await import("./batch/evaluations.js");
    const keeping = keepsCluster === true && { keeper };
    const runOptions = options && { ...options, signal, observer, ...keeping };
    result = await evaluateTest(planned, runOptions, evaluation);
  }

  const takesMore = test.test.simulated === true || keeper.hasCluster;
  send({ kind: "done", result, takesMore }, () => {
    if (!takesMore) process.exit();
  });
}

function fail(error: unknown): void {
  let type: "start" | "usage" | "defect" = "defect";
  if (error instanceof NodeStartError) type = "start";
  else if (isUsageError(error)) type = "usage";

  const stack = error instanceof Error ? error.stack : undefined;
  send({ kind: "failed", type, message: errorMessage(error), stack }, () => process.exit());
}

function send(message: MessageFromWorker, onSent?: () => void): void {
  process.send?.(message, () => onSent?.());
}

/** The notifications of a run that are passed on to the other process. */
const FORWARDED = [
  "phase",
  "fault",
  "violation",
  "clientError",
  "warning",
  "note",
  "learned",
  "waiting",
  "progress",
] as const;

const observer = Object.fromEntries(
  FORWARDED.map((name) => [
    name,
    (...args: readonly unknown[]) => send({ kind: "event", name, args }),
  ]),
);

const pickTrial: PickTrial = (trials) =>
  new Promise((resolve) => {
    onPicked = resolve;
    send({ kind: "pick", trials });
  });
