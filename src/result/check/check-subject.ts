/** Determines the workload and the expected consistency models for `kvtest check`. */

import { parseDecimal } from "../../../checker/base/numbers.js";
import { invalidValue, toKebabCase } from "../../../checker/base/text.js";
import { CONSISTENCY_NAMES, parseConsistencyName } from "../../../checker/consistency/models.js";
import { levelProblems } from "../../../checker/isolation/levels.js";
import type { CheckName } from "../../../checker/judge.js";
import { DELIVERIES } from "../../../checker/workload/total-queue.js";
import {
  type CheckableWorkload,
  checkerForWorkload,
  WORKLOAD_CHECKERS,
} from "../../../checker/workload/workload.js";
import { readExpected } from "../../core/expectation.js";
import type { RunConfig } from "../../core/test-spec.js";

export const CHECKABLE_NAMES: readonly CheckableWorkload["name"][] = [
  "register",
  "unique-register",
  "list-append",
  "rw-register",
  ...WORKLOAD_CHECKERS.filter((name) => name !== "isolation"),
];

export interface SubjectFlags {
  readonly workload?: string;
  readonly expect?: string;
  readonly model?: string;
  readonly stepsMax?: string;
  readonly initial?: string;
  /** Such as "workload.total=100". */
  readonly set?: readonly string[];
}

export interface CheckSubject {
  /** The workload, or null for registers with read, write and cas. */
  readonly workload: CheckableWorkload | null;
  /** Additional models that are expected for registers; null if there are none. */
  readonly consistency: readonly string[] | null;
  /** The checks that decide the verdict, or null for the default. */
  readonly expectedChecks: readonly CheckName[] | null;
  /** Such as "p99 < 50ms". */
  readonly limits: readonly string[];
  /** Whether no value may be written twice to a key. */
  readonly distinctValues: boolean;
}

type Name = CheckableWorkload["name"];

interface CheckSetting {
  readonly workload: Name;
  readonly expected: string;
  /** Returns the options of the checker, or null if the text is invalid. */
  readonly parse: (text: string) => object | null;
}

/** The settings of workloads that a history does not show. */
export const CHECK_SETTINGS: { readonly [name: string]: CheckSetting } = {
  "workload.total": {
    workload: "bank",
    expected: "a number",
    parse: (text) => (/^-?\d+(?:\.\d+)?$/.test(text) ? { total: parseDecimal(text) } : null),
  },
  "workload.negative-balances": {
    workload: "bank",
    expected: "on or off",
    parse: (text) =>
      /^(?:on|off|true|false)$/.test(text) ? { negative: text === "on" || text === "true" } : null,
  },
  "workload.delivery": {
    workload: "total-queue",
    expected: `one of ${DELIVERIES.join(", ")}`,
    parse: (text) => (DELIVERIES.some((delivery) => delivery === text) ? { delivery: text } : null),
  },
};

/** Reads one value of `--set` as options of a checker, and adds what is wrong to `problems`. */
function readSetting(text: string, workload: Name, problems: string[]): object | null {
  const [name = "", value = ""] = text.split("=");
  const setting = Object.hasOwn(CHECK_SETTINGS, name) ? CHECK_SETTINGS[name] : undefined;
  const options = setting?.parse(value) ?? null;
  if (setting === undefined) {
    problems.push(
      invalidValue("--set", text, `expected one of ${Object.keys(CHECK_SETTINGS).join(", ")}`),
    );
  } else if (setting.workload !== workload) {
    problems.push(`--set ${name}: has no effect with --workload ${workload}`);
  } else if (options === null) {
    problems.push(invalidValue(`--set ${name}`, value, `expected ${setting.expected}`));
  }
  return options;
}

/**
 * Decides what is checked, and adds what is wrong with the flags to `problems`. `config` is that of
 * the checked run, or null for a file. `detected` is the workload according to the operations,
 * which is used if no flag selects one.
 */
export function parseCheckSubject(
  flags: SubjectFlags,
  config: RunConfig | null,
  detected: CheckableWorkload | null,
  problems: string[],
): CheckSubject {
  const problemsBefore = problems.length;
  const recorded = config?.workload.check ?? undefined;
  let own = recorded ?? null;
  if (recorded === undefined) own = detected;
  else if (checkerForWorkload(recorded.name) === null) own = null;

  const name =
    CHECKABLE_NAMES.find((known) => known === flags.workload) ??
    own?.name ??
    recorded?.name ??
    "register";
  if (flags.workload !== undefined && name !== flags.workload) {
    problems.push(
      invalidValue("--workload", flags.workload, `expected one of ${CHECKABLE_NAMES.join(", ")}`),
    );
  }

  const hasLevels = name === "list-append" || name === "rw-register";
  const expected =
    flags.expect === undefined ? null : readExpected(flags.expect, hasLevels, problems);
  const models = expected === null || expected.models.length === 0 ? null : expected.models;
  if (models !== null) problems.push(...modelProblems(models, name));
  if (hasLevels && expected?.expectedChecks.includes("linearizable") === true) {
    problems.push(...modelProblems(["linearizable"], name));
  }

  const ofRegisters = checkerForWorkload(name) === null;
  const effects = [
    ["model", ofRegisters],
    ["stepsMax", ofRegisters || hasLevels],
    ["initial", ofRegisters || name === "rw-register"],
  ] as const;
  for (const [flag, hasEffect] of effects) {
    if (flags[flag] !== undefined && !hasEffect) {
      problems.push(`--${toKebabCase(flag)}: has no effect with --workload ${name}`);
    }
  }

  const settings = (flags.set ?? []).map((text) => readSetting(text, name, problems));
  const chosen = problems.length > problemsBefore ? null : workloadOf(name, own, models);
  const workload =
    chosen &&
    settings.reduce<CheckableWorkload>((merged, setting) => ({ ...merged, ...setting }), chosen);
  return {
    workload,
    consistency: ofRegisters ? models : null,
    expectedChecks: expected?.expectedChecks ?? null,
    limits: expected?.limits ?? config?.limits ?? [],
    distinctValues: name === "unique-register",
  };
}

/**
 * The workload with the options of its checker, or null for registers. `own` is the recorded or
 * detected workload, whose options are kept where they apply.
 */
function workloadOf(
  name: Name,
  own: CheckableWorkload | null,
  models: readonly string[] | null,
): CheckableWorkload | null {
  if (name === "register" || name === "unique-register") return null;
  if (name === "list-append" || name === "rw-register") {
    const defaultModels =
      own !== null && "consistency" in own ? own.consistency : ["strict-serializable"];
    return { name, consistency: models ?? defaultModels };
  }
  if (own?.name === name) return own;
  // For a file, the accounts are determined when it has been read.
  return name === "bank" ? { name, accounts: [], total: 0, negative: false } : { name };
}

/** Why these consistency models or isolation levels cannot be expected of the workload. */
function modelProblems(models: readonly string[], name: Name): readonly string[] {
  if (name === "list-append" || name === "rw-register") {
    return levelProblems(models).map((problem) => `--expect ${problem}`);
  }
  if (name !== "register" && name !== "unique-register") {
    return [
      `--expect ${models.join(",")}: requires registers, list-append or rw-register, not ${name}`,
    ];
  }
  const unknown = models.filter((model) => parseConsistencyName(model).kind === "problem");
  return unknown.length === 0
    ? []
    : [
        `--expect ${unknown.map((model) => JSON.stringify(model)).join(", ")}: expected some of ${CONSISTENCY_NAMES.join(", ")}`,
      ];
}
