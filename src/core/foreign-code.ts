/**
 * Keeps exceptions in other people's code from ending kvtest.
 *
 * A client library may throw in a callback of its own, for example of a socket, where no caller can
 * catch it. Node.js then reports an uncaught exception for the whole process. The asynchronous
 * context shows which client it came from.
 *
 * Before Node.js 24, that context slows down every promise of the process from its first use on. So
 * our own code runs without it.
 */

import { AsyncLocalStorage } from "node:async_hooks";

const errorHandlers = new AsyncLocalStorage<(error: unknown) => void>();
let isListening = false;

/**
 * Calls `work`. `onError` receives what is thrown or rejected later, in callbacks that `work`
 * caused and nobody awaits.
 */
export function runForeignCode<T>(onError: (error: unknown) => void, work: () => T): T {
  if (!isListening) {
    isListening = true;
    process.on("uncaughtException", (error) => handle(error, "uncaughtException"));
    process.on("unhandledRejection", (error) => handle(error, "unhandledRejection"));
  }
  return errorHandlers.run(onError, work);
}

/** Takes the place of `runForeignCode` where no foreign code is involved. */
export const runOwnCode: typeof runForeignCode = (_, work) => work();

/**
 * Whether foreign code has caused what runs now. In a listener for uncaught exceptions, this means
 * that the exception is handled.
 */
export const isForeignCode = (): boolean => errorHandlers.getStore() !== undefined;

function handle(error: unknown, event: "uncaughtException" | "unhandledRejection"): void {
  const onError = errorHandlers.getStore();
  if (onError !== undefined) return onError(error);

  // Without another listener, Node.js would have ended the process.
  if (process.listenerCount(event) === 1) throw error;
}

/**
 * Ignores what a function of a definition throws later, in a callback. Such an error only means
 * that the function does not answer, and its callers have timeouts for that.
 */
export const ignoreLaterErrors = (): void => undefined;
