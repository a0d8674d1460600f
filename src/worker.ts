/** The program of a `TestWorker`: runs the tests that another process of kvtest sends. */

import { setFlagsFromString } from "node:v8";
import { createBirpc } from "birpc";
import { errorMessage } from "../checker/base/text.js";
import type { Guardian } from "./cluster/guardian.js";
import { shareGuardian } from "./cluster/local-host.js";
import { NodeStartError } from "./cluster/node.js";
import { listCompilerFlags } from "./core/compiler-flags.js";
import { isForeignCode } from "./core/foreign-code.js";
import type { Attend } from "./core/hold.js";
import type { PickTrial } from "./core/trial.js";
import { isUsageError, readSuspicion, UsageError } from "./core/usage-error.js";
import { runResolvedTest } from "./run/placement/run-test.js";
import {
  type CallerFunctions,
  type JobOutcome,
  unpackTest,
  type WorkerFunctions,
  type WorkerJob,
} from "./run/placement/worker.js";

/** The guardian of all clusters, if this worker may run several. */
let guardian: Guardian | undefined;

/** What aborts each job that runs, by its number. */
const jobs = new Map<number, AbortController>();

const functions: WorkerFunctions = {
  async run(id, job, picksTrials) {
    try {
      return await work(id, job, picksTrials);
    } catch (error) {
      const failure = describeFailure(error);
      return job.sharesWorker === true ? failure : await exitWith(failure);
    } finally {
      jobs.delete(id);
    }
  },
  abort: (id) => jobs.get(id)?.abort(),
  close() {
    void Promise.resolve(guardian?.close()).finally(() => process.exit());
  },
};
const caller = createBirpc<CallerFunctions, WorkerFunctions>(functions, {
  // This resolves once the message is written, so that an exit cannot cut it off.
  post: (message) => new Promise((resolve) => process.send?.(message, resolve)),
  on: (receive) => void process.on("message", receive),
  eventNames: ["notify", "announceExit"],
  timeout: -1,
});

process.on("uncaughtException", (error) => {
  if (!isForeignCode()) void exitWith(describeFailure(error));
});
// The other process has ended, perhaps by SIGKILL.
process.on("disconnect", () => process.exit());

/** Runs one job. Then the process exits, unless it can take another job. */
async function work(
  id: number,
  { test, options, sharesWorker = false, isAttended }: WorkerJob,
  picksTrials: boolean,
): Promise<JobOutcome> {
  const aborted = new AbortController();
  jobs.set(id, aborted);
  if (sharesWorker) guardian ??= shareGuardian(process.argv[2] ?? "");

  const attend: Attend | undefined = isAttended ? (event) => caller.attend(id, event) : undefined;
  // The other process has printed the notes on this machine.
  const control = {
    signal: aborted.signal,
    observer: forwardEvents(id),
    attend,
    notesMachine: false,
  };

  const resolved = await unpackTest(test);
  // A simulation spends its time in few functions.
  if (picksTrials && !test.test.simulated) setFlagsFromString(listCompilerFlags().join(" "));

  const picking = picksTrials && {
    pickTrial: await connectSearch(id, test.test.simulated),
    makeRoom: test.test.simulated
      ? undefined
      : (stopsParked?: boolean) => caller.makeRoom(id, stopsParked),
  };
  const result = await runResolvedTest(resolved, { ...options, ...control, ...picking });

  const takesMore = sharesWorker || test.test.simulated === true;
  const outcome: JobOutcome = { kind: "done", result };
  return takesMore ? outcome : exitWith(outcome);
}

/**
 * Virtual time would pass while a simulation waits for the other process, and it could then not be
 * repeated. So it gets a single trial, before it starts.
 */
async function connectSearch(id: number, isSimulated = false): Promise<PickTrial> {
  if (!isSimulated) return (ended) => caller.pickTrial(id, ended);

  const only = await caller.pickTrial(id, null);
  return (ended) => {
    if (ended !== null) void caller.pickTrial(id, { ...ended, isLast: true });
    return Promise.resolve(ended === null ? only : null);
  };
}

async function exitWith(outcome: JobOutcome): Promise<never> {
  await caller.announceExit(outcome);
  process.exit();
}

function describeFailure(error: unknown): JobOutcome {
  const message = errorMessage(error);
  const shown = { message, suspicion: readSuspicion(error) };
  if (error instanceof NodeStartError) return { kind: "start", ...shown };
  if (error instanceof UsageError) {
    return { kind: "usage", ...shown, problems: error.problems, observation: error.observation };
  }
  if (isUsageError(error)) return { kind: "usage", message };
  return { kind: "defect", message, stack: error instanceof Error ? error.stack : undefined };
}

/** The notifications of a run that are passed on to the other process. */
const FORWARDED = [
  "phase",
  "fault",
  "violation",
  "clientError",
  "warning",
  "note",
  "trialEnded",
  "measured",
  "waiting",
  "waitContinues",
  "waitEnded",
  "eventLoopLag",
  "processorTime",
  "progress",
] as const;

const forwardEvents = (id: number) =>
  Object.fromEntries(
    FORWARDED.map((name) => [
      name,
      (...args: readonly unknown[]) => void caller.notify(id, name, args),
    ]),
  );
