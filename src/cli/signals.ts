/**
 * Handles Ctrl-C, SIGTERM, a closed terminal and crashes, so that cleanup happens before the
 * process exits.
 */

import { isForeignCode } from "../core/foreign-code.js";
import { EXIT } from "./exit.js";

export interface Shutdown {
  /** Aborted by the first signal. */
  readonly signal: AbortSignal;
  /**
   * Registers an action for the second signal or a crash. The action must be synchronous, because
   * the process exits right after it.
   */
  onEmergency(act: () => void): void;
  release(): void;
}

/**
 * Listens for signals until `release` is called. The first signal aborts `signal`, so that the
 * command can end in order. The second signal runs the emergency actions and exits.
 */
export function handleShutdown(onFirstSignal: (name: string) => void): Shutdown {
  const controller = new AbortController();
  const emergencyActions: (() => void)[] = [];
  const emergency = (): void => {
    for (const act of emergencyActions) act();
  };

  const onSignal = (name: string): void => {
    if (!controller.signal.aborted) {
      onFirstSignal(name);
      controller.abort();
      return;
    }
    emergency();
    process.exit(EXIT.crash);
  };
  const signals = ["SIGINT", "SIGTERM", "SIGHUP"] as const;
  for (const signal of signals) process.on(signal, onSignal);

  const onCrash = (): void => {
    if (!isForeignCode()) emergency();
  };
  // `onCrash` must run before the listener of `runProgram`, which exits.
  process.prependListener("uncaughtException", onCrash);

  return {
    signal: controller.signal,
    onEmergency: (act) => void emergencyActions.push(act),
    release() {
      for (const signal of signals) process.off(signal, onSignal);
      process.off("uncaughtException", onCrash);
    },
  };
}
