/** The program of a `TestWorker`: runs the tests that another process of kvtest sends. */

import { errorMessage } from "../checker/base/text.js";
import { shareGuardian } from "./cluster/local-host.js";
import type { Guardian } from "./cluster/guardian.js";
import { NodeStartError } from "./cluster/node.js";
import { runTest } from "./harness/run-test.js";
import {
  ALL_JOBS,
  type Numbered,
  type MessageFromWorker,
  type MessageToWorker,
  unpackTest,
  type WorkerJob,
} from "./harness/worker.js";
import type { PickTrial, Trial } from "./core/trial.js";
import { isUsageError } from "./core/usage-error.js";
import { isForeignCode } from "./core/foreign-code.js";
import { ClusterKeeper } from "./run/cluster-session.js";

/** The clusters that jobs have left running, by their seats. */
const keepers = new Map<number, ClusterKeeper>();
/** The guardian of all clusters, if this worker runs several at once. */
let guardian: Guardian | undefined;

/** How the other process reaches a job that runs. */
interface JobControls {
  readonly aborted: AbortController;
  onPicked?: (picked: Trial | null) => void;
  goOn?: () => void;
}
const jobs = new Map<number, JobControls>();

process.on("message", (message: Numbered<MessageToWorker>) => {
  const { id } = message;
  if (message.kind === "abort") jobs.get(id)?.aborted.abort();
  else if (message.kind === "picked") jobs.get(id)?.onPicked?.(message.picked);
  else if (message.kind === "go-on") jobs.get(id)?.goOn?.();
  else if (message.kind === "job") {
    work(id, message.job, message)
      .finally(() => jobs.delete(id))
      .catch((error: unknown) => fail(message.job.sharesWorker === true ? id : ALL_JOBS, error));
  } else if (message.kind === "release") {
    releaseCluster(message.seat).then(
      () => send({ id, kind: "done", result: null, takesMore: true }),
      (error: unknown) => fail(id, error),
    );
  } else {
    void Promise.all([...keepers.keys()].map(releaseCluster))
      .then(() => guardian?.close())
      .finally(() => process.exit());
  }
});
process.on("uncaughtException", (error) => {
  if (!isForeignCode()) fail(ALL_JOBS, error);
});
// The other process has ended, perhaps by SIGKILL.
process.on("disconnect", () => process.exit());

async function releaseCluster(seat: number): Promise<void> {
  const keeper = keepers.get(seat);
  keepers.delete(seat);
  await keeper?.release();
}

/** Runs one job and sends its result. Then the process exits, unless it can take another job. */
async function work(
  id: number,
  { test, options, evaluation, seat, needsNewCluster, sharesWorker = false }: WorkerJob,
  { picksTrials, givesWay }: { readonly picksTrials: boolean; readonly givesWay: boolean },
): Promise<void> {
  const controls: JobControls = { aborted: new AbortController() };
  jobs.set(id, controls);
  if (sharesWorker) guardian ??= shareGuardian(process.argv[2] ?? "");

  const { signal } = controls.aborted;
  const observer = forwardEvents(id);
  const pickTrial: PickTrial = (measured) =>
    new Promise((resolve) => {
      controls.onPicked = resolve;
      send({ id, kind: "pick", measured });
    });
  const giveWay = (ms: number): Promise<void> =>
    new Promise((resolve) => {
      controls.goOn = resolve;
      send({ id, kind: "give-way", ms });
    });
  const control = { signal, observer, giveWay: givesWay ? giveWay : undefined };

  const planned = await unpackTest(test);
  const keeper = seat === undefined ? undefined : (keepers.get(seat) ?? new ClusterKeeper());
  if (seat !== undefined) keepers.set(seat, keeper!);
  if (needsNewCluster === true) await keeper?.release();

  let result;
  if (evaluation === undefined) {
    const picking = picksTrials && { pickTrial };
    result = await runTest(planned, { ...options, ...control, ...picking });
  } else {
    const { evaluateTest } = await import("./batch/evaluations.js");
    const runOptions = options && { ...options, ...control, keeper };
    result = await evaluateTest(planned, runOptions, evaluation);
  }

  const takesMore = sharesWorker || test.test.simulated === true || keeper?.hasCluster === true;
  send({ id, kind: "done", result, takesMore }, () => {
    if (!takesMore) process.exit();
  });
}

function fail(id: number, error: unknown): void {
  let type: "start" | "usage" | "defect" = "defect";
  if (error instanceof NodeStartError) type = "start";
  else if (isUsageError(error)) type = "usage";

  const stack = error instanceof Error ? error.stack : undefined;
  const takesMore = id !== ALL_JOBS;
  send({ id, kind: "failed", type, message: errorMessage(error), stack, takesMore }, () => {
    if (!takesMore) process.exit();
  });
}

function send(message: Numbered<MessageFromWorker>, onSent?: () => void): void {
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
  "waitContinues",
  "waitEnded",
  "lateness",
  "progress",
] as const;

const forwardEvents = (id: number) =>
  Object.fromEntries(
    FORWARDED.map((name) => [
      name,
      (...args: readonly unknown[]) => send({ id, kind: "event", name, args }),
    ]),
  );
