/** The options that the functions of the library share, and their validation for JavaScript. */

import { describeUnusedFields } from "../config/load.js";
import { completeObserver, type ProgressObserver } from "../core/observer.js";
import type { TestSource } from "../core/resolved-test.js";
import { UsageError } from "../core/usage-error.js";

/** Follows a run. Every method is optional. */
export type Observer = Partial<ProgressObserver>;

/** Where results go, and how a call is followed or stopped. None of this changes what is tested. */
export interface CallOptions {
  /** The directory that gets a folder with the results. Default: "runs". */
  readonly out?: string;
  /** When aborted, faults are reverted, and what was recorded is checked. That is never valid. */
  readonly signal?: AbortSignal;
  /** Receives the progress. Default: nothing is printed. */
  readonly observer?: Observer;
}

/** @throws UsageError unless each option is one of `CallOptions` or of `own` */
export function requireKnownOptions<Given extends CallOptions>(
  options: Given,
  own: readonly (keyof Given & string)[],
): void {
  const known = ["out", "signal", "observer", ...own];
  const unknown = Object.keys(options).filter((name) => !known.includes(name));
  if (unknown.length > 0) {
    throw new UsageError("invalid options:", [
      `${unknown.join(", ")}: expected some of ${known.join(", ")}`,
    ]);
  }
}

/** @throws UsageError unless the test is an object */
export function requireObject(test: unknown): void {
  if (typeof test === "object" && test !== null) return;
  throw new UsageError("invalid test:", [
    `${String(test)}: expected an object, such as { database: "etcd" }`,
  ]);
}

/**
 * Returns an observer that also keeps each warning, because a library prints nothing. The first ones
 * are about the fields of these sources that have no effect.
 */
export function collectWarnings(given: Observer | undefined, sources: readonly TestSource[] = []) {
  const warnings = new Set<string>();
  const warning = (text: string): void => {
    warnings.add(text);
    given?.warning?.(text);
  };
  for (const text of sources.flatMap((source) => describeUnusedFields(source) ?? [])) {
    warning(text);
  }
  return { observer: { ...completeObserver(given), warning }, warnings };
}
