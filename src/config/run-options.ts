/** All options of a test, for the command line, suites and the library. */

import { toKebabCase } from "../../checker/base/text.js";
import { CLUSTER_OPTIONS, DATABASE_OPTIONS, HOST_OPTIONS, type RunFlags, TEST_OPTIONS } from "./flags.js";
import { NEMESIS_OPTIONS } from "./nemesis-flags.js";
import type { Inputs, OptionSpec, OptionSpecs } from "./option.js";
import { WORKLOAD_OPTIONS, type WorkloadFlags } from "./workload-flags.js";

const DECLARED = { ...TEST_OPTIONS, ...NEMESIS_OPTIONS, ...DATABASE_OPTIONS, ...CLUSTER_OPTIONS, ...HOST_OPTIONS };

export const RUN_OPTIONS: OptionSpecs = { ...DECLARED, ...WORKLOAD_OPTIONS };

/** The options of `kvtest run` that describe a test, in camel case: `{ nodes: 3, timeLimit: "10s", set: { wait: 1 } }`. */
export type TestOptions = Inputs<typeof DECLARED> & {
  readonly [name in Exclude<keyof WorkloadFlags, "consistency" | "custom">]?: WorkloadFlags[name] | number;
};

/**
 * Converts options from a file or a program to the form of the command line. Names may be in camel case or kebab case. Reports
 * those that are unknown or have the wrong form; their values are validated later.
 */
export function readRunOptions(given: object, report: (name: string, problem: string) => void): RunFlags {
  const flags = new Map<string, unknown>();
  for (const [written, value] of Object.entries(given)) {
    if (value === undefined) continue;
    const kebab = toKebabCase(written.replace(/^--/, ""));
    const [name, spec] =
      Object.entries(RUN_OPTIONS).find(([known, { alias }]) => [toKebabCase(known), alias].includes(kebab)) ?? [];
    if (name === undefined || spec === undefined) {
      report(written, `unknown option (expected one of ${Object.keys(RUN_OPTIONS).map(toKebabCase).join(", ")})`);
    } else if (flags.has(name)) report(written, "is set twice");
    else if ((spec.type.form === "switch") !== (typeof value === "boolean"))
      report(written, spec.type.form === "switch" ? "expected true or false" : "expected a value, not true or false");
    else flags.set(name, toFlagValue(value, spec));
  }
  return Object.fromEntries(flags);
}

function toFlagValue(value: unknown, { type: { form } }: OptionSpec): unknown {
  if (form === "switch") return value;
  const isRecord = typeof value === "object" && value !== null && !Array.isArray(value);
  const texts = isRecord ? Object.entries(value).map((pair) => pair.join("=")) : [value].flat().map(String);
  return form === "repeated" ? texts : texts.join(",");
}

/** The settings of a test replace those of the suite that have the same name. */
export function mergeSettings(shared: readonly string[], own: readonly string[]): readonly string[] {
  const split = (texts: readonly string[]): readonly string[] => texts.flatMap((text) => text.split(","));
  const names = split(own).map((text) => text.split("=")[0]);
  return [...split(shared).filter((text) => !names.includes(text.split("=")[0])), ...own];
}
