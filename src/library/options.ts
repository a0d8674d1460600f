/** The options that the functions of the library share, and their validation for JavaScript. */

import { invalidValue } from "../../checker/base/text.js";
import { completeObserver, type ProgressObserver } from "../core/observer.js";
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
  const problems = unknown.map(
    (name) => `${name}: unknown option (expected some of ${known.join(", ")})`,
  );

  const { signal, observer = {} } = options;
  if (signal !== undefined && typeof signal.aborted !== "boolean") {
    problems.push("signal: expected an AbortSignal, such as controller.signal");
  }
  if (typeof observer !== "object") problems.push("observer: expected an object with methods");
  if (problems.length > 0) throw new UsageError("invalid options:", problems);
}

/**
 * On the command line, a plain number is seconds for some options and ms for others, so a program
 * must say which it means.
 * @throws UsageError if one of these options is a time without a unit
 */
export function requireUnits(options: object): void {
  const problems = ["timeLimit", "timeout", "recoveryTimeout", "replicationDelay", "for"].flatMap(
    (name) =>
      [Reflect.get(options, name)]
        .flat()
        .map(String)
        .filter((text) => /\d$/.test(text))
        .map((text) =>
          invalidValue(name, text, `expected a unit, as in "${text}s" or "${text}ms"`),
        ),
  );
  if (problems.length > 0) throw new UsageError("invalid options:", problems);
}

/** @throws UsageError unless the test is an object */
export function requireObject(test: unknown): void {
  if (typeof test === "object" && test !== null) return;
  throw new UsageError("invalid test:", [
    `${String(test)}: expected an object, such as { database: "etcd" }`,
  ]);
}

/** Returns an observer that also keeps warnings and notes, because a library prints nothing. */
export function collectWarnings(given: Observer | undefined) {
  const warnings = new Set<string>();
  const warning = (text: string): void => {
    warnings.add(text);
    given?.warning?.(text);
  };
  // A note may say, for example, that the definition does not know a variable.
  const note = (text: string): void => {
    warnings.add(text);
    given?.note?.(text);
  };
  return { observer: { ...completeObserver(given), warning, note }, warnings };
}
