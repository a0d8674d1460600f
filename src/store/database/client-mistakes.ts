/**
 * Finds mistakes in the code of a user's client that would otherwise look like violations of the
 * database.
 */

import { AsyncLocalStorage } from "node:async_hooks";
import { promiseHooks } from "node:v8";
import { hideSecrets } from "../../core/secrets.js";
import { type Suspicion, UsageError } from "../../core/usage-error.js";

/** Ends the run without a verdict. */
export class ClientMistake extends UsageError {
  readonly suspicion: Suspicion = {};

  constructor(problem: string, what = "the client has a mistake") {
    super(`${what}, so the database was not judged:`, [problem]);
  }
}

/**
 * Recognises an exception that no reply of a database justifies: a name that is not defined, or a
 * value that is used as what it is not. `fetch` and libraries also throw a TypeError if a connection
 * fails, so only one from the user's own lines counts. Returns null for any other error.
 */
export function findMistake(f: string, thrown: unknown): ClientMistake | null {
  // What a callback has thrown arrives as the cause of another error.
  for (const error of thrown instanceof Error ? [thrown, thrown.cause] : []) {
    if (!(error instanceof Error)) continue;

    const place = /^[ \t]+(at .*:\d+:\d+\)?)$/m.exec(error.stack ?? "")?.[1];
    const isOwnLine = place !== undefined && !/node_modules|\bnode:/.test(place);
    const isSlip =
      error.name === "ReferenceError" ||
      (error.name === "TypeError" && error.cause === undefined && isOwnLine);
    if (!isSlip) continue;

    const where = place === undefined ? "" : `, ${place}`;
    return new ClientMistake(hideSecrets(`${f} threw "${error.name}: ${error.message}"${where}`));
  }
  return null;
}

/**
 * Checks the result of an operation. A write need not have a result.
 * @throws ClientMistake
 */
export function checkResult(f: string, result: unknown, isRead: boolean): void {
  if (result === undefined && isRead) {
    throw new ClientMistake(
      `${f} returned nothing (expected what it has read, or null if it found nothing)`,
    );
  }

  const nonJson = findNonJson(result);
  if (nonJson === null) return;
  const hint =
    nonJson === "a Promise" ? "an await is missing" : "expected a value that JSON can hold";
  throw new ClientMistake(`${f} returned ${nonJson} in its result (${hint})`);
}

/**
 * Names the first part of a value that the history would record as something else, such as a Map,
 * which would become {}. Returns null if JSON can hold the whole value.
 */
function findNonJson(value: unknown): string | null {
  if (typeof value === "number") return Number.isFinite(value) ? null : String(value);
  if (typeof value === "bigint" || typeof value === "function") return `a ${typeof value}`;
  if (typeof value !== "object" || value === null || "toJSON" in value) return null;
  const kind = Object.prototype.toString.call(value).slice("[object ".length, -1);
  if (kind !== "Object" && kind !== "Array") return `a ${kind}`;
  const findings = Object.values(value).map(findNonJson);
  return findings.find((finding) => finding !== null) ?? null;
}

/**
 * Calls a write, and checks that it waits for its reply. No reply can arrive before the event loop
 * goes on. So a write that succeeds sooner, while a promise that it has created is still pending,
 * did not wait for its request. A client with blocking calls leaves no such promise.
 *
 * @throws ClientMistake
 */
export async function requireWaiting<Result>(
  f: string,
  write: () => Promise<Result>,
): Promise<Result> {
  const pending = new Set<Promise<unknown>>();
  const isInWrite = new AsyncLocalStorage<true>();
  const stopWatching = promiseHooks.createHook({
    init: (promise) => void (isInWrite.getStore() && pending.add(promise)),
    settled: (promise) => void pending.delete(promise),
  });

  const done = isInWrite.run(true, write);
  let hasSucceeded = false;
  done.then(
    () => (hasSucceeded = true),
    () => undefined,
  );

  // A tick that is requested by a microtask runs after all microtasks, and before any I/O.
  await new Promise((resolve) => queueMicrotask(() => process.nextTick(resolve)));
  stopWatching();
  isInWrite.disable();

  if (!hasSucceeded || pending.size === 0) return done;
  throw new ClientMistake(
    `${f} returned before its request was answered (an await or a return is missing; if that is intended, set smokeTest: false)`,
  );
}
