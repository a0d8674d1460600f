/** The program that runs one test inside a private network, for `runTest` outside. */

import { errorMessage } from "../../checker/base/text.js";
import { NodeStartError } from "../cluster/node.js";
import { isUsageError } from "../core/usage-error.js";
import { isForeignError } from "../database/foreign-code.js";
import { type WorkerMessage, type WorkerJob, runTest, unpackTest } from "./run-test.js";

const aborted = new AbortController();
const send = (message: WorkerMessage, onSent?: () => void): void => void process.send?.(message, () => onSent?.());

// What a client left open, such as a connection, must not keep the process alive.
const finish = (message: WorkerMessage): void => send(message, () => process.exit());

function fail(error: unknown): void {
  const type = error instanceof NodeStartError ? "start" : isUsageError(error) ? "usage" : "defect";
  finish({
    kind: "failed",
    type,
    message: errorMessage(error),
    stack: error instanceof Error ? error.stack : undefined,
  });
}

async function work({ test, options }: WorkerJob): Promise<void> {
  const names = ["phase", "fault", "violation", "clientError", "warning", "note", "progress"] as const;
  const observer = Object.fromEntries(
    names.map((name) => [name, (...args: readonly unknown[]) => send({ kind: "event", name, args })]),
  );
  finish({
    kind: "done",
    result: await runTest(await unpackTest(test), { ...options, observer, signal: aborted.signal }),
  });
}

process.on("uncaughtException", (error) => {
  if (!isForeignError()) fail(error);
});
process.on("message", (message: WorkerJob | "abort") => {
  if (message === "abort") aborted.abort();
  else work(message).catch(fail);
});
