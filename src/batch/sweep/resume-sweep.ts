/** Reads the plan of an interrupted sweep, whose directory may come from somebody else. */

import { toKebabCase } from "../../../checker/base/text.js";
import { isBuiltIn } from "../../config/load.js";
import { CLUSTER_OPTIONS, LOAD_OPTIONS, NEMESIS_OPTIONS } from "../../config/options.js";
import { HIDDEN } from "../../core/secrets.js";
import { UsageError } from "../../core/usage-error.js";
import { PLAIN_VALUE } from "../../database/configure.js";
import { REFERENCE } from "../../reference/reference.js";
import {
  PROBLEMS_MAX,
  type PreparedSweep,
  resolveSettings,
  type SweepFlags,
} from "./plan-sweep.js";
import {
  formatArguments,
  loadDatabases,
  readAxes,
  type Setting,
  SWEPT_OPTIONS,
} from "./settings.js";
import { readPlan, SWEEP_FILES, type SweepPlan } from "./sweep-plan.js";

/** Reads the plan of an interrupted sweep, for --resume. */
export async function readSweep(flags: SweepFlags, dir: string): Promise<PreparedSweep> {
  const stored = readPlan(dir);
  if ("problem" in stored) throw new UsageError("cannot continue this sweep:", [stored.problem]);

  // Secrets were not stored, so the user repeats them.
  const secrets = Object.entries(readAxes(flags, []).fixed).filter(([field]) =>
    stored.fixed[field]?.includes(HIDDEN),
  );
  const plan = { ...stored, fixed: { ...stored.fixed, ...Object.fromEntries(secrets) } };

  const settings = plan.settings.map((setting) => ({ ...plan.fixed, ...setting }));
  const foreign = [...findForeignFlags(plan), ...findUnnamedPrograms(settings, flags)];
  if (foreign.length > 0) throw new UsageError("cannot continue this sweep:", foreign);
  const problems: string[] = [];
  const databases = await loadDatabases(settings);
  const tests = resolveSettings(databases, plan, problems);
  if (problems.length > 0) {
    throw new UsageError("cannot continue this sweep:", problems.slice(0, PROBLEMS_MAX));
  }
  return { plan, databases, tests, mayRepeat: false };
}

/**
 * The options that can choose a program. The directory of a sweep may come from somebody else, so
 * the user must repeat these options with --resume.
 */
export const PROGRAM_OPTIONS = ["db", "dbBin", "dbImage", "hosts", "via", "set"];

/**
 * Checks that the flags repeat every stored option that can run a program, and name no value that
 * the sweep does not test. Returns the problems.
 */
function findUnnamedPrograms(settings: readonly Setting[], flags: SweepFlags): readonly string[] {
  const problems: string[] = [];
  const { axes, fixed } = readAxes(flags, problems);
  const given = [
    fixed,
    ...axes.flatMap(({ flag, values }) => values.map((value) => ({ [flag]: value }))),
  ];
  const tested = settings.map((setting): Setting => ({ db: REFERENCE, ...setting }));

  for (const field of listProgramFields(given)) {
    for (const value of listValues(given, field)) {
      if (!listValues(tested, field).includes(value)) {
        problems.push(`${formatArguments({ [field]: value })}: the sweep does not test it`);
      }
    }
  }

  for (const { field, values, args } of listPrograms(settings)) {
    if (values.every((value) => listValues(given, field).includes(value))) continue;
    problems.push(
      `${SWEEP_FILES.plan} has a ${args.split(" ")[0]} that can run a program; to allow it, add ${args}`,
    );
  }
  return problems;
}

/** The values in these settings that can run a program, with the arguments that allow them. */
export function listPrograms(settings: readonly Setting[]) {
  const programs = listProgramFields(settings).map((field) => {
    // A user's definition may put a setting into a command. Built-in databases only accept listed
    // values.
    const isSetting = field.startsWith("set ");
    const risky = settings.filter(
      ({ db = REFERENCE }) => !(field === "db" || isSetting) || !isBuiltIn(db),
    );
    const values = listValues(risky, field).filter(
      (value) => !isSetting || !PLAIN_VALUE.test(value),
    );
    const list = values.map((value) => value.replaceAll(",", "+")).join(",");
    return { field, values, args: formatArguments({ [field]: list }) };
  });
  return programs.filter(({ values }) => values.length > 0);
}

const listProgramFields = (settings: readonly Setting[]): readonly string[] =>
  [...new Set(settings.flatMap(Object.keys))].filter((field) =>
    PROGRAM_OPTIONS.includes(field.split(" ")[0]!),
  );

const listValues = (settings: readonly Setting[], field: string): readonly string[] => [
  ...new Set(settings.flatMap((setting) => setting[field] ?? [])),
];

/**
 * The options that the directory of a sweep may set, since it may come from somebody else. Other
 * ways to place nodes are refused, including any that are added to kvtest later.
 */
const RESUMED_OPTIONS = [
  ...Object.keys({ ...LOAD_OPTIONS, ...NEMESIS_OPTIONS, ...CLUSTER_OPTIONS }).filter(
    (name) => name in SWEPT_OPTIONS,
  ),
  "simulate",
  "network",
  ...PROGRAM_OPTIONS,
];

/** Returns a problem for each option in a stored plan that a sweep may not set. */
const findForeignFlags = ({ fixed, settings }: SweepPlan): readonly string[] =>
  [...new Set([fixed, ...settings].flatMap(Object.keys))]
    .filter((field) => field === "set" || !RESUMED_OPTIONS.includes(field.split(" ")[0]!))
    .map((field) => `${SWEEP_FILES.plan}: --${toKebabCase(field)} is not a flag of a sweep`);
