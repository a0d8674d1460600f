/** The options that the functions of the library share, and their validation for JavaScript. */

import { invalidValue } from "../../checker/base/text.js";
import { FAULT_SETTINGS } from "../config/faults.js";
import { TEST_OPTIONS, WORKLOAD_PREFIX } from "../config/options.js";
import { completeObserver, type ProgressObserver, type RunObserver } from "../core/observer.js";
import { findOption, findPresetCall, type Option, type Options, readMeta } from "../core/option.js";
import { UsageError } from "../core/usage-error.js";
import { WORKLOADS } from "../core/workload/presets.js";
import { REFERENCE } from "../store/reference/reference.js";
import { findStoreSetting } from "../store/reference/settings.js";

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
 * @throws UsageError if an option or a setting, or one of its compared values, is a time without a unit
 */
export function requireUnits(given: {
  readonly database?: unknown;
  readonly set?: object;
  readonly for?: unknown;
}): void {
  const isTime = (option: Option | undefined) => option !== undefined && readMeta(option).isTime;
  const times = [
    ...Object.entries(given).filter(
      ([name]) => name === "for" || isTime(lookUp(TEST_OPTIONS, name)),
    ),
    ...Object.entries(given.set ?? {}).filter(([name]) =>
      isTime(findSetting(name, given.database)),
    ),
  ];

  const problems = times.flatMap(([name, values]) =>
    [values]
      .flat()
      .map(String)
      .filter((text) => /\d$/.test(text))
      .map((text) => invalidValue(name, text, `expected a unit, as in "${text}s" or "${text}ms"`)),
  );
  if (problems.length > 0) throw new UsageError("invalid options:", problems);
}

const lookUp = (options: Options, name: string): Option | undefined =>
  options[findOption(options, name) ?? ""];

/** The settings of a user's database are passed on as they are, so they are not found here. */
function findSetting(name: string, database: unknown): Option | undefined {
  if (name.startsWith(WORKLOAD_PREFIX)) {
    const own = name.slice(WORKLOAD_PREFIX.length);
    return [...WORKLOADS.values()].map(({ options }) => lookUp(options, own)).find(Boolean);
  }
  const isReference = (findPresetCall(database)?.name ?? database) === REFERENCE;
  return lookUp(FAULT_SETTINGS, name) ?? (isReference ? findStoreSetting(name) : undefined);
}

/** @throws UsageError unless the test is an object */
export function requireObject(test: unknown): void {
  if (typeof test === "object" && test !== null) return;
  throw new UsageError("invalid test:", [
    `${String(test)}: expected an object, such as { database: "etcd" }`,
  ]);
}

/** Returns an observer that also keeps warnings and notes, because a library prints nothing. */
export function collectWarnings(given: Observer | undefined): {
  readonly observer: RunObserver;
  readonly warnings: ReadonlySet<string>;
} {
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
