/**
 * Exit codes, as in Jepsen, and the errors behind them. `invalid` is only for a violation with a
 * proof. `usage` stands for invalid input and for an environment that does not let kvtest work: a
 * full disk, a missing permission, an unknown host.
 */

import type { Validity } from "../../checker/verdict.js";
import { isUsageError, UsageError } from "../core/usage-error.js";

export { UsageError };

export const EXIT = { valid: 0, invalid: 1, unknown: 2, usage: 254, crash: 255 } as const;

export const exitCodeOf = (status: Validity): number => EXIT[status];

/** Thrown when a child process has run the command instead. kvtest exits with the child's code. */
export class AlreadyDone extends Error {
  readonly exitCode: number;

  constructor(exitCode: number) {
    super("the command has run in another process");
    this.exitCode = exitCode;
  }
}

/**
 * The exit code and the message for an error that ends kvtest. Only defects of kvtest have a stack
 * trace.
 */
export function describeFailure(error: unknown): {
  readonly exitCode: number;
  readonly text: string;
} {
  if (isUsageError(error)) return { exitCode: EXIT.usage, text: error.message };
  return {
    exitCode: EXIT.crash,
    text: `failed: ${error instanceof Error ? (error.stack ?? error.message) : String(error)}`,
  };
}

export const warn = (line: string): void => void process.stderr.write(`kvtest: ${line}\n`);
